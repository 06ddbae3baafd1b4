//! Matches the person in a report or an erasure with a user at this or another office.
//!
//! The result has a [`Subject`]: the names and addresses to search for. A name can mean several people, so such a name is not
//! searched for, or causes a warning. Author names are unique: the second user called `dana` has `dana (2)`.
//!
//! A user's addresses are their mail addresses, and one that Fasti builds from the user's name and the office's. In this file,
//! `office` is this office's name in those addresses, and `users` are its current and removed users.

use std::collections::BTreeSet;

use fasti_base::account::Account;
use fasti_base::person::Person;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::address;
use fasti_model::command::{AddressNames, OwnKeys, UserAddresses};
use fasti_query::Subject;

use crate::access::people::User;
use crate::http::problem::Problem;
use crate::state::AppState;

/// The person whom an operator's text names.
pub(super) struct Match {
    pub(super) subject: Subject,
    /// The person's account at this office.
    pub(super) user: Option<User>,
    /// The addresses that identify the person's account at any office.
    pub(super) account_addresses: Vec<String>,
    /// An address of each user at another office whom a name can mean, if it matched no user here.
    pub(super) remote_users: Vec<String>,
    pub(super) warnings: Vec<Warning>,
}

/// All addresses of one person, starting with the primary one.
type Addresses = Vec<String>;

/// `person` is a user name, a display name, an address or a user's ID.
pub(super) async fn find(app: &AppState, person: &str) -> Result<Match, Problem> {
    let office = app.address_name().await?;
    let users = app.people.list();
    let mut found = Match {
        subject: initial_subject(app, person).await?,
        user: None,
        account_addresses: Vec::new(),
        remote_users: Vec::new(),
        warnings: Vec::new(),
    };

    // First, `person` may identify a user of this office directly.
    let is_address = person.contains('@');
    if let Some(user) = local_user(app, person, &mut found.subject, &users, &office).await? {
        if !is_address {
            // Text never has the number of an author name such as `dana (2)`.
            let authors = user.account.authors.iter().filter(|author| !author.ends_with(')'));
            found.subject.names = authors.chain([&user.name]).cloned().collect();
        }
        return found.with_user(app, user, users, &office).await;
    }

    // Otherwise each candidate is one person whom it can mean, as a list of their addresses.
    let candidates = if is_address {
        group_by_user(app, vec![address::in_uri(person)], &users, &office).await?
    } else {
        people_named(app, &found.subject, &users, &office).await?
    };
    match &candidates[..] {
        [] => {}
        [addresses] => {
            for address in addresses {
                if let Some(user) = only_user(&users, address, &office)? {
                    return found.with_user(app, user, users, &office).await;
                }
            }
            found.subject.addresses.extend(addresses.iter().cloned());
            found.account_addresses.clone_from(addresses);
        }
        _ => {
            let first: Vec<&str> =
                candidates.iter().filter_map(|all| all.first()).map(String::as_str).collect();
            found.warnings.push(Warning::new(WarningKind::Coverage, format!(
                "this name is used with {}, who may be different people, so no user's own appointments are covered; give an address",
                first.join(" and ")
            )));
        }
    }

    // Names with a colon belong to systems and tokens, which have no address.
    if !is_address && !person.contains(':') {
        found.remote_users =
            remote_users(app, &found.subject, &candidates, &users, &office).await?;
    }
    if !found.remote_users.is_empty() {
        found.warnings.push(Warning::new(WarningKind::Coverage, format!(
            "this name can mean a user at another office ({}), and the records may be those of different people; give an address",
            found.remote_users.join(" or ")
        )));
    }
    Ok(found)
}

/// A subject with `person` as its name, this office's keys, and the other offices' names.
async fn initial_subject(app: &AppState, person: &str) -> Result<Subject, Problem> {
    let mut subject = Subject::named(person);
    subject.names.extend(Person::token_authors(person));
    subject.keys = app.handle.ask(OwnKeys).await?;
    subject.offices = app.handle.ask(AddressNames).await?;
    subject.offices.retain(|key, _| !subject.keys.contains(key));
    Ok(subject)
}

/// The current or removed user of this office with this name, address or ID. For an address in this office's internal domain
/// that no account has, it also sets the subject's account.
async fn local_user(
    app: &AppState,
    person: &str,
    subject: &mut Subject,
    users: &[User],
    office: &str,
) -> Result<Option<User>, Problem> {
    let text = person.trim().to_owned();
    if let Some(user) = app.people.change(move |people| people.resolve_any(&text)).await? {
        return Ok(Some(user));
    }
    let typed = address::in_uri(person);
    if let Some(user) = only_user(users, &typed, office)? {
        return Ok(Some(user));
    }

    let internal_address = address::of_person("", office);
    let is_internal = typed.split('@').nth(1) == internal_address.split('@').nth(1);
    if !is_internal {
        return Ok(None);
    }
    let name = unlisted_name(app, subject, &typed, users, office).await?;
    subject.account = Some(Account::new(&name));
    app.people.change(move |people| people.resolve_any(&name)).await
}

/// The user name behind an internal address that no account has. Earlier releases kept no account after a removal.
/// If the name is lost, the address takes its place.
async fn unlisted_name(
    app: &AppState,
    subject: &Subject,
    typed: &str,
    users: &[User],
    office: &str,
) -> Result<String, Problem> {
    let keys = subject.keys.clone();
    let mut index = app.handle.records_index().await;
    let names =
        app.handle.read(move |reader| Ok::<_, Problem>(reader.user_names(&mut index, &keys)?));
    let mut names = names.await?;

    // Confidential events leave no log entries, so the address's local part is tried as their owner's name.
    let local_part = typed.split('@').next().unwrap_or_default().to_owned();
    let owner = app.people.change(move |people| people.resolve_any(&local_part)).await?;
    names.extend(owner.map(|user| user.name));

    names.retain(|name| {
        let has_account =
            users.iter().any(|user| user.name == *name || user.account.has_author(name));
        address::of_person(name, office) == typed && !has_account
    });
    if names.len() > 1 {
        return Err(Problem::unprocessable(format!(
            "person: {typed:?} matches the removed users {}; use a name",
            Vec::from_iter(names).join(" and ")
        )));
    }
    Ok(names.pop_first().unwrap_or_else(|| typed.to_owned()))
}

/// The addresses of other offices' current and former users who are among the candidates, or wrote under the subject's name.
async fn remote_users(
    app: &AppState,
    subject: &Subject,
    candidates: &[Addresses],
    users: &[User],
    office: &str,
) -> Result<Vec<String>, Problem> {
    let mut addresses = candidates.concat();
    let named = subject.clone();
    let mut index = app.handle.records_index().await;
    let authors =
        app.handle.read(move |reader| Ok::<_, Problem>(reader.namesakes(&mut index, &named)?));
    addresses.extend(authors.await?);

    // A current user is listed once, by their primary address.
    let current = app.handle.ask(UserAddresses { addresses: addresses.clone() }).await?;
    addresses.retain(|address| !current.iter().any(|all| all.contains(address)));
    let mut found: BTreeSet<String> =
        current.into_iter().filter_map(|all| all.into_iter().next()).collect();

    // Any other address is a former user's if it is in another office's internal domain.
    let is_at_other_office = |address: &String| {
        subject
            .offices
            .values()
            .any(|other| domain(&address::of_person("", other)) == domain(address))
    };
    found.extend(addresses.into_iter().filter(is_at_other_office));

    found.retain(|known| !users.iter().any(|user| user.all_addresses(office).contains(known)));
    Ok(found.into_iter().collect())
}

fn domain(address: &str) -> &str {
    address.rsplit('@').next().unwrap_or_default()
}

/// The addresses that events use with these names, and the display names that they use with these addresses.
pub(super) async fn known_as(
    app: &AppState,
    terms: BTreeSet<String>,
) -> Result<BTreeSet<String>, Problem> {
    let mut index = app.handle.records_index().await;
    app.handle.read(move |reader| Ok(reader.known_as(&mut index, &terms)?)).await
}

/// Identifies the person in the audit log, which must not keep an erased name.
pub(super) fn for_audit(user: Option<&User>) -> String {
    user.map(|user| format!(" (user ID {})", user.account.id())).unwrap_or_default()
}

impl Match {
    /// Completes the match with a user of this office. Names that another person shares are dropped, with a warning.
    async fn with_user(
        mut self,
        app: &AppState,
        user: User,
        mut others: Vec<User>,
        office: &str,
    ) -> Result<Self, Problem> {
        let account = &user.account;
        others.retain(|other| other.account.id() != account.id());

        let subject = &mut self.subject;
        subject.account = Some(account.clone());
        subject.addresses = user.all_addresses(office).into_iter().collect();
        subject.excluded = others.iter().flat_map(|other| other.all_addresses(office)).collect();

        for name in std::mem::take(&mut subject.names) {
            let namesakes = namesakes(app, subject, &name, &others).await?;
            // A user has a numbered author name if another had their name, or a similar one.
            let had_earlier_namesake = name == user.name && !account.has_author(&name);
            let whom = if !namesakes.is_empty() {
                namesakes.join(" and ")
            } else if had_earlier_namesake {
                "an earlier user".into()
            } else {
                subject.names.insert(name);
                continue;
            };
            self.warnings.push(Warning::new(WarningKind::Coverage, format!("text was searched for the user's addresses but not for {name:?}, which can also mean {whom}")));
        }

        // An earlier release could give users with similar names the same internal address.
        if let Some(shared) = address::shared_by(account, office)
            && subject.excluded.contains(&shared)
        {
            self.warnings.push(Warning::new(WarningKind::Coverage, format!("{shared} was not searched for, because several users share it; assign it with fasti user addresses")));
        }

        self.account_addresses = address::of_account(account, office);
        self.account_addresses.retain(|address| !subject.excluded.contains(address));
        Ok(Self { user: Some(user), ..self })
    }
}

/// Describes the other people who have a name. The subject gains the addresses of its own accounts at other offices.
async fn namesakes(
    app: &AppState,
    subject: &mut Subject,
    name: &str,
    others: &[User],
) -> Result<Vec<String>, Problem> {
    let mut named = subject.clone();
    named.names = [name.to_owned()].into();

    // This search gets no local users, because `others` are compared by name below.
    let mut found = BTreeSet::new();
    for addresses in people_named(app, &named, &[], "").await? {
        let is_same_person = addresses.iter().any(|address| subject.addresses.contains(address));
        if is_same_person {
            subject.addresses.extend(addresses);
        } else {
            found.extend(addresses.into_iter().next());
        }
    }

    // Then the users at any office who wrote under this name.
    named.addresses.clone_from(&subject.addresses);
    let mut index = app.handle.records_index().await;
    let authors =
        app.handle.read(move |reader| Ok::<_, Problem>(reader.namesakes(&mut index, &named)?));
    found.extend(authors.await?);

    found.extend(others.iter().filter(|other| other.account.resembles(name)).map(User::label));
    Ok(found.into_iter().collect())
}

/// The user of this office with this lowercase name or address. It is an error if there are several.
fn only_user(users: &[User], text: &str, office: &str) -> Result<Option<User>, Problem> {
    let is_candidate = |user: &&User| {
        user.name.to_lowercase() == text || user.all_addresses(office).iter().any(|own| own == text)
    };
    let candidates: Vec<&User> = users.iter().filter(is_candidate).collect();
    if candidates.len() > 1 {
        let labels: Vec<String> = candidates.iter().map(|user| user.label()).collect();
        return Err(Problem::unprocessable(format!(
            "person: {text:?} matches {}; use an ID",
            labels.join(" and ")
        )));
    }
    Ok(candidates.first().copied().cloned())
}

/// The addresses of each person who has one of the subject's names in an event, or as a user name at another office.
async fn people_named(
    app: &AppState,
    subject: &Subject,
    users: &[User],
    office: &str,
) -> Result<Vec<Addresses>, Problem> {
    let names: BTreeSet<String> =
        subject.names.iter().filter(|name| !name.contains('@')).cloned().collect();

    // The internal address that a user with such a name would have at each other office.
    let mut possible = Vec::new();
    for name in &names {
        possible.extend(subject.offices.values().map(|other| address::of_person(name, other)));
    }

    let mut addresses = app.handle.ask(UserAddresses { addresses: possible }).await?.concat();
    addresses.extend(known_as(app, names).await?);
    group_by_user(app, addresses, users, office).await
}

/// Replaces each address with all addresses of its user, if it has one, and lists each user once.
async fn group_by_user(
    app: &AppState,
    addresses: Vec<String>,
    users: &[User],
    office: &str,
) -> Result<Vec<Addresses>, Problem> {
    let known = app.handle.ask(UserAddresses { addresses: addresses.clone() }).await?;
    let mut groups: Vec<Addresses> = Vec::new();
    for (address, known) in addresses.into_iter().zip(known) {
        // The network's directory, which `known` is from, lacks removed users and former addresses.
        let local =
            users.iter().map(|user| user.all_addresses(office)).find(|all| all.contains(&address));
        let all = match local {
            Some(all) => all,
            None if known.is_empty() => vec![address],
            None => known,
        };
        let is_listed = groups.iter().flatten().any(|other| all.contains(other));
        if !is_listed {
            groups.push(all);
        }
    }
    Ok(groups)
}
