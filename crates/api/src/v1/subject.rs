//! Matches the person in a report or an erasure with one of this office's users.

use fasti_core::address;
use fasti_core::command::{OwnKeys, UserAddresses};
use fasti_core::query::Subject;

use crate::access::people::User;
use crate::http::problem::Problem;
use crate::state::AppState;

pub(super) struct Match {
    pub(super) subject: Subject,
    pub(super) user: Option<User>,
    pub(super) warnings: Vec<String>,
}

/// `person` is a name, an address or a user's ID.
pub(super) async fn find(app: &AppState, person: &str) -> Result<Match, Problem> {
    let (office, keys) = (app.address_name().await?, app.handle.ask(OwnKeys).await?);
    let (text, typed) = (person.trim().to_owned(), address::in_uri(person));
    let mut user = app.people.change(move |people| people.resolve_any(&text)).await?;
    let mut others = app.people.list();
    if user.is_none() {
        let is_candidate = |user: &&User| {
            user.name.to_lowercase() == typed || user.all_addresses(&office).contains(&typed)
        };
        let candidates: Vec<&User> = others.iter().filter(is_candidate).collect();
        if candidates.len() > 1 {
            return Err(Problem::unprocessable(format!(
                "person: {person:?} matches {}; use an ID",
                labels(&candidates)
            )));
        }
        user = candidates.first().copied().cloned();
    }
    let (mut subject, mut warnings) = (Subject::named(person), Vec::new());
    let Some(user) = user else {
        // It may be an address of a user at another office.
        let remote = app.handle.ask(UserAddresses { addresses: vec![typed] }).await?;
        subject.addresses.extend(remote.concat());
        return Ok(Match { subject, user: None, warnings });
    };
    let account = &user.account;
    others.retain(|other| other.account.id() != account.id());
    subject.addresses = user.all_addresses(&office).into_iter().collect();
    subject.excluded = others.iter().flat_map(|other| other.all_addresses(&office)).collect();
    let is_namesake =
        |other: &&User| other.account.authors.iter().any(|author| account.resembles(author));
    let namesakes: Vec<&User> = others.iter().filter(is_namesake).collect();
    if !namesakes.is_empty() {
        subject.names.clear();
        warnings.push(format!("text was searched for the user's addresses but not their name, which also belongs to {}", labels(&namesakes)));
    } else if !person.contains('@') {
        subject.names = account.authors.iter().chain([&user.name]).cloned().collect();
    }
    (subject.account, subject.keys) = (Some(account.clone()), keys);
    Ok(Match { subject, user: Some(user), warnings })
}

fn labels(users: &[&User]) -> String {
    users.iter().map(|user| user.label()).collect::<Vec<_>>().join(" and ")
}
