//! The directory of users at all offices, for inviting them to meetings.

use std::collections::BTreeMap;

use axum::Json;
use fasti_events::address;
use fasti_model::command::{AddressNames, Members, RemoteUsers, UserAddresses};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

const LIMIT_DEFAULT: usize = 50;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PeopleQuery {
    /// Only people whose name, address or office contains each of these words, in any case.
    #[serde(default)]
    words: String,
    /// The maximum number of people. The default is 50.
    #[schemars(range(min = 1))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// A user at any office.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Colleague {
    /// The address by which meetings invite the user.
    address: String,
    /// The user name. Null for a user at another office, because offices share only addresses.
    name: Option<String>,
    /// The office's name. Null if the user is at another office and has only email addresses.
    office: Option<String>,
    /// The internal addresses of a user at another office. They have the words of the name, so searches match them too.
    #[serde(skip)]
    internal_addresses: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ColleagueList {
    /// Sorted by address.
    people: Vec<Colleague>,
    /// Whether more people match.
    more: bool,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listPeople", "Find users at all offices");

pub(crate) async fn list(
    app: AppState,
    Query(PeopleQuery { words, limit, after }): Query<PeopleQuery>,
) -> Result<Json<ColleagueList>, Problem> {
    let words = words.to_lowercase();
    let mut people = all_colleagues(&app).await?;
    people.retain(|person| person.matches(&words));
    people.sort_by(|a, b| a.address.cmp(&b.address));
    people.dedup_by(|a, b| a.address == b.address);

    let paging = Paging::new(limit.or(Some(LIMIT_DEFAULT)), after);
    let (people, next) = paging.page(people, |person| person.address.clone())?;
    Ok(Json(ColleagueList { people, more: next.is_some(), next }))
}

/// This office's enabled users, and then the users of other offices.
async fn all_colleagues(app: &AppState) -> Result<Vec<Colleague>, Problem> {
    let members = app.handle.ask(Members).await?;
    let here = app.handle.read(|reader| Ok::<_, Problem>(reader.office_name()?)).await?;

    // An address's domain keeps the office's first name, even after a rename.
    let first_names = app.handle.ask(AddressNames).await?;
    let mut office_by_domain: BTreeMap<String, &String> = BTreeMap::new();
    for member in &members {
        if let Some(first_name) = first_names.get(&member.office) {
            let address = address::of_person("user", first_name);
            office_by_domain.insert(domain(&address).to_owned(), &member.name);
        }
    }

    let own_name = members.iter().find(|member| member.this).map_or(&here, |member| &member.name);
    let enabled =
        app.people.list().into_iter().filter(|user| !user.is_disabled() && user.removed.is_none());
    let local = enabled.map(|user| Colleague {
        address: address::of_account(&user.account, &here).into_iter().next().unwrap_or_default(),
        name: Some(user.name),
        office: Some(own_name.clone()),
        internal_addresses: Vec::new(),
    });

    let primaries = app.handle.ask(RemoteUsers).await?;
    let addresses = app.handle.ask(UserAddresses { addresses: primaries.clone() }).await?;
    let remote = primaries.into_iter().zip(addresses).map(|(address, mut internal_addresses)| {
        internal_addresses.retain(|own| address::is_of_network(own));
        let office = internal_addresses.iter().find_map(|own| office_by_domain.get(domain(own)));
        let office = office.map(|name| (*name).clone());
        Colleague { address, name: None, office, internal_addresses }
    });
    Ok(local.chain(remote).collect())
}

impl Colleague {
    /// `words` is in lowercase.
    fn matches(&self, words: &str) -> bool {
        // Every internal address has this suffix, so it would match "a", "in" and "al".
        let address = match words.contains('@') {
            true => &self.address,
            false => self.address.trim_end_matches(".fasti.invalid"),
        };
        let parts = [Some(address), self.name.as_deref(), self.office.as_deref()];
        let mut parts: Vec<&str> = parts.into_iter().flatten().collect();
        parts.extend(self.internal_addresses.iter().filter_map(|own| own.split('@').next()));

        let text = parts.join(" ").to_lowercase();
        words.split_whitespace().all(|word| text.contains(word))
    }
}

fn domain(address: &str) -> &str {
    address.rsplit('@').next().unwrap_or_default()
}
