//! The stored users, and the rules that keep their names and addresses apart.
//!
//! A user signs in with a name that may later pass to another user. Their changes and private events belong to their
//! author name, which never does. A new user called Sam therefore gets a numbered author name if there was a Sam before.
//!
//! Each author name implies a *derived address*, such as `sam@denver.fasti.invalid`. An operator can also assign real mail
//! addresses. An address gives access to its meetings, so it passes to another user only on request.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use fasti_base::account::Account;
use fasti_events::address;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{EACH_MAX, PeopleError, User, is_name};

/// RFC 5321, section 4.5.3.1.3.
const ADDRESS_BYTES_MAX: usize = 254;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Registry {
    /// By current author name. Releases up to 0.2 stored only this map, in which no key has a colon.
    #[serde(rename = "fasti:users")]
    pub(super) current: BTreeMap<String, User>,
    /// Oldest first, without passwords.
    pub(super) removed: Vec<User>,
    /// The [`digest`] of each address of an erased user.
    erased: BTreeSet<String>,
}

/// The facts from the calendar that a change of names needs.
#[derive(Default)]
pub(super) struct Office {
    pub(super) name: String,
    /// The [`digest`] of each name and address with private events. Earlier releases kept no other trace of a removed user.
    pub(super) private_owners: BTreeSet<String>,
}

impl Office {
    /// A stand-in for a user whom an earlier release removed without a record. `None` unless private events have this owner.
    pub(super) fn unlisted_user(&self, name: &str) -> Option<User> {
        let has_events = is_name(name)
            && !address::is_of_network(name)
            && self.private_owners.contains(&digest(name));
        has_events.then(|| User {
            name: name.into(),
            account: Account::new(name),
            removed: Some(0),
            ..User::default()
        })
    }
}

impl Registry {
    /// Reads the format of any release.
    pub(super) fn parse(bytes: &[u8]) -> io::Result<Self> {
        let stored: BTreeMap<String, Value> = serde_json::from_slice(bytes)?;
        if stored.contains_key("fasti:users") {
            return Ok(serde_json::from_slice(bytes)?);
        }
        Ok(Self::from_release_0_2(stored))
    }

    /// Converts the plain map of users that releases up to 0.2 stored.
    fn from_release_0_2(stored: BTreeMap<String, Value>) -> Self {
        let mut registry = Self::default();
        let mut by_address: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (name, user) in stored {
            let Ok(user) = serde_json::from_value::<User>(user) else {
                tracing::warn!(name, "has no app password left; create one with fasti user add");
                continue;
            };
            by_address.entry(address::of_person(&name, "")).or_default().push(name.clone());
            registry.put(User { account: Account::new(&name), name, ..user });
        }

        // Different names can have the same derived address. Each of those users gets a new author name.
        for name in by_address.into_values().filter(|names| names.len() > 1).flatten() {
            let Some(mut user) = registry.current.remove(&name) else { continue };
            user.account.is_ambiguous = true;
            user.account.authors.push(registry.free_author(&name, &[], &Office::default()));
            registry.put(user);
        }
        registry
    }

    pub(super) fn put(&mut self, user: User) {
        self.current.insert(user.account.author().to_owned(), user);
    }

    /// The current users, and then the removed ones from the latest to the earliest.
    pub(super) fn all(&self) -> impl Iterator<Item = &User> {
        self.current.values().chain(self.removed.iter().rev())
    }

    /// The current user who signs in with a name.
    pub(super) fn named(&self, name: &str) -> Option<&User> {
        // The sign-in name is usually the author name too, which saves the search.
        let likely = self.current.get(name);
        likely.into_iter().chain(self.current.values()).find(|user| user.name == name)
    }

    /// The current user whom a name in a sign-in form means. Phones capitalize it and add a space, so "Eve " means eve.
    /// If an office has both eve and Eve, each must type her own name.
    pub(super) fn signing_in(&self, typed: &str) -> Option<&User> {
        let typed = typed.trim();
        if let Some(user) = self.named(typed) {
            return Some(user);
        }

        let lowercase = typed.to_lowercase();
        let mut similar =
            self.current.values().filter(|user| user.name.to_lowercase() == lowercase);
        let first = similar.next()?;
        similar.next().is_none().then_some(first)
    }

    /// The current user who has or had an author name.
    pub(super) fn with_author(&self, author: &str) -> Option<&User> {
        self.current
            .get(author)
            .or_else(|| self.current.values().find(|user| user.account.has_author(author)))
    }

    /// Names a user who is not in the registry, and gives them an author name that no other user ever had.
    pub(super) fn set_name(
        &mut self,
        user: &mut User,
        name: &str,
        office: &Office,
    ) -> Result<(), PeopleError> {
        if !is_name(name) {
            return Err(PeopleError::Name);
        }
        if self.named(name).is_some() {
            return Err(PeopleError::Exists);
        }

        self.record_unlisted(name, &user.account, office);
        let own_addresses = address::of_account(&user.account, &office.name);
        let author = self.free_author(name, &own_addresses, office);

        // The current author name is the last in the list, so one that returns moves to the end. The first always stays,
        // because the user's local data is stored under it.
        let authors = &mut user.account.authors;
        if let Some(position) = authors.iter().rposition(|own| *own == author)
            && position > 0
        {
            authors.remove(position);
        }
        if authors.len() >= EACH_MAX {
            return Err(PeopleError::TooMany("names, including former ones"));
        }
        authors.push(author);
        name.clone_into(&mut user.name);
        Ok(())
    }

    /// Assigns addresses to a user who is not in the registry. With `reuses`, their earlier users lose them.
    pub(super) fn set_addresses(
        &mut self,
        user: &mut User,
        typed: &[String],
        reuses: bool,
        office: &str,
    ) -> Result<(), PeopleError> {
        if typed.len() > EACH_MAX {
            return Err(PeopleError::TooMany("addresses"));
        }

        let mut addresses = Vec::new();
        for text in typed {
            let address = parse_address(text).ok_or_else(|| PeopleError::Address(text.clone()))?;
            if !addresses.contains(&address) {
                self.release(&address, &mut user.account, reuses, office)?;
                addresses.push(address);
            }
        }

        let mut former = std::mem::replace(&mut user.account.addresses, addresses);
        former.append(&mut user.former_addresses);
        former.retain(|address| !user.account.addresses.contains(address));
        former.truncate(EACH_MAX);
        user.former_addresses = former;
        Ok(())
    }

    /// Reduces a removed user to the digests that keep their author names from being used again.
    pub(super) fn forget(&mut self, account: &Account, office: &str) {
        self.removed.retain(|user| user.account.id() != account.id());
        self.erased.extend(derived(account, office).map(|address| digest(&address)));
    }

    /// Lists a user whom an earlier release removed, before their name passes to `heir` and no longer finds them.
    fn record_unlisted(&mut self, name: &str, heir: &Account, office: &Office) {
        let Some(former) = office.unlisted_user(name) else { return };
        let address = address::of_person(name, &office.name);
        let has_address =
            |account: &Account| derived(account, &office.name).any(|own| own == address);

        let is_known = has_address(heir) || self.all().any(|user| has_address(&user.account));
        if !is_known && !self.erased.contains(&digest(&address)) {
            self.removed.insert(0, former);
        }
    }

    /// Takes an address from every user who has or had it, so that `heir` can have it. That requires `reuses`, and is never
    /// possible for the address that a current user's author name implies.
    fn release(
        &mut self,
        address: &String,
        heir: &mut Account,
        reuses: bool,
        office: &str,
    ) -> Result<(), PeopleError> {
        let others = self.current.values_mut().chain(&mut self.removed);
        for other in others.filter(|other| other.all_addresses(office).contains(address)) {
            let is_fixed = other.removed.is_none()
                && address::of_person(other.account.author(), office) == *address;
            if is_fixed || !reuses {
                return Err(PeopleError::AddressTaken {
                    address: address.clone(),
                    by: other.label(),
                    is_fixed,
                });
            }

            // The heir's account keeps the digests of the earlier user's names, and of that user's own predecessors.
            let authors = other.account.authors.iter().cloned();
            let names = authors.chain(derived(&other.account, office));
            heir.predecessors.extend(names.map(|name| digest(&name)));
            heir.predecessors.extend(other.account.predecessors.clone());

            other.account.addresses.retain(|own| own != address);
            other.former_addresses.retain(|own| own != address);
            if derived(&other.account, office).any(|own| own == *address) {
                other.account.lost_addresses.push(address.clone());
            }
        }
        Ok(())
    }

    /// The first numbered form of `name` that no other user ever had as an author name. `own` has the addresses of the user
    /// who needs it, and who may take back a name with their own private events.
    fn free_author(&self, name: &str, own: &[String], office: &Office) -> String {
        let mut taken = BTreeSet::new();
        for user in self.all() {
            taken.extend(derived(&user.account, &office.name));
            taken.extend(user.all_addresses(&office.name));
        }

        let is_free = |author: &String| {
            let address = address::of_person(author, &office.name);
            let has_private_events = office.private_owners.contains(&digest(author))
                || office.private_owners.contains(&digest(&address));
            let has_events_of_another = has_private_events && !own.contains(&address);
            let was_erased = self.erased.contains(&digest(&address));
            !taken.contains(&address) && !was_erased && !has_events_of_another
        };
        (1..usize::MAX)
            .map(|number| Account::numbered(name, number))
            .find(is_free)
            .unwrap_or_default()
    }
}

/// A hash that recognizes a name or an address without storing it.
fn digest(text: &str) -> String {
    Account::new(text).id().to_string()
}

/// The derived address of each of an account's author names.
fn derived(account: &Account, office: &str) -> impl Iterator<Item = String> {
    account.authors.iter().map(move |author| address::of_person(author, office))
}

/// Normalizes a person's mail address. `None` if it is invalid, or has the form of a bookable resource's address.
fn parse_address(text: &str) -> Option<String> {
    let address = address::in_uri(text);
    let (name, domain) = address.split_once('@')?;

    let is_valid = is_dot_atom(name, "!#$%&'*+-/=?^_`{|}~")
        && is_dot_atom(domain, "-")
        && address.len() <= ADDRESS_BYTES_MAX
        && !address::is_of_resource(&address);
    is_valid.then_some(address)
}

/// Whether the text is runs of letters, digits and `symbols`, separated by single dots (RFC 5322, section 3.2.3).
fn is_dot_atom(text: &str, symbols: &str) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || symbols.contains(c);
    text.split('.').all(|atom| !atom.is_empty() && atom.chars().all(is_allowed))
}
