//! The person whom a report or an erasure is about, and the names under which a node's data may know them.
//!
//! The search terms are normalized names and addresses. They grow from the given names: if an event lists "Kim Lee
//! <kim@example.com>", a search for Kim Lee also looks for that address. `people` is always the result of
//! [`RecordsIndex::people`], with one such group of names and addresses for each participant.
//!
//! A *bookable* person is a resource of the kind `person`, which is booked like a room.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::Account;
use fasti_base::actor::is_user_name;
use fasti_base::ids::OfficeId;
use fasti_base::names::{Names, compose, normalize, tokens};
use fasti_events::address;

use super::index::{Identifiers, RecordsIndex};

/// The person whom a report or an erasure is about.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Subject {
    /// The names and addresses to search for, together with the addresses that events give them.
    pub names: BTreeSet<String>,
    /// Further addresses, which are searched for exactly.
    pub addresses: BTreeSet<String>,
    /// The addresses of other users.
    pub excluded: BTreeSet<String>,
    /// The person's account at this office, whose entries and private events match too.
    pub account: Option<Account>,
    /// This office's current and former keys.
    pub keys: BTreeSet<OfficeId>,
    /// The other offices' names in internal addresses, by key. Their users' entries match by these addresses.
    pub offices: BTreeMap<OfficeId, String>,
}

impl Subject {
    /// A person without an account.
    pub fn named(person: &str) -> Self {
        Self { names: [person.to_owned()].into(), ..Self::default() }
    }

    /// The subject's names and addresses, the addresses that events use with those names, and the subject's addresses as a
    /// bookable person. Other users' addresses are left out.
    pub(super) fn search_terms(
        &self,
        index: &RecordsIndex,
        people: &BTreeSet<&Identifiers>,
    ) -> BTreeSet<String> {
        let mut terms = BTreeSet::new();
        for name in &self.names {
            terms.extend(aliases(name, people));
        }
        // Calendar apps book a person by inviting this address.
        for person in index.bookable(&Names::new(&self.names)) {
            terms.insert(address::of_resource(&person.name, None));
        }
        terms.extend(self.addresses.iter().map(|address| normalize(address)));

        terms.retain(|term| !self.excludes(term));
        terms
    }

    /// Like [`Self::search_terms`]. A report by address also covers the names used with that address.
    pub(super) fn report_terms(
        &self,
        index: &RecordsIndex,
        people: &BTreeSet<&Identifiers>,
    ) -> BTreeSet<String> {
        let mut terms = self.search_terms(index, people);
        if self.names.is_empty() {
            return terms;
        }

        let addresses = self.addresses.difference(&self.excluded);
        for given in self.names.iter().chain(addresses).map(|name| normalize(name)) {
            terms.extend(used_with(&given, people).filter(|name| !self.excludes(name)).cloned());
        }
        terms
    }

    /// The normalized names under which the person writes entries, at any office.
    pub(super) fn author_names(&self, index: &RecordsIndex) -> Vec<String> {
        let of_account = self.account.iter().flat_map(|account| &account.authors);
        let in_log = index.authors().iter().filter(|author| self.wrote(&author.key, &author.name));
        of_account.chain(in_log.map(|author| &author.name)).map(|name| normalize(name)).collect()
    }

    /// Whether a normalized address belongs to another user.
    fn excludes(&self, normalized: &str) -> bool {
        self.excluded.iter().any(|address| compose(address) == normalized)
    }

    /// Whether an entry with this signing key and author name is the subject's. Another office's entries match by the author's
    /// internal address, and this office's by the account.
    pub(super) fn wrote(&self, office: &OfficeId, author: &str) -> bool {
        if let Some(name) = self.offices.get(office) {
            return is_user_name(author)
                && self.addresses.contains(&address::of_person(author, name));
        }
        self.keys.contains(office)
            && self.account.as_ref().is_some_and(|account| account.has_author(author))
    }
}

/// The normalized name or address `person`, and the addresses that events use with it.
///
/// An address that also appears under an unrelated name is a shared mailbox and does not identify the person. For example, if
/// both "Kim Lee" and "Ann Roe" appear with `desk@example.com`, that address is an alias of neither.
pub(super) fn aliases(person: &str, people: &BTreeSet<&Identifiers>) -> BTreeSet<String> {
    let person = normalize(person);
    let own_words = words_of(&person);
    let addresses: BTreeSet<&String> =
        used_with(&person, people).filter(|name| name.contains('@')).collect();

    let mut found = BTreeSet::new();
    for address in addresses {
        let names: BTreeSet<&String> = used_with(address, people).collect();
        if names.iter().all(|name| may_be_same_person(name, &own_words)) {
            found.insert(address.clone());
        }
    }
    found.insert(person);
    found
}

/// The names and addresses of each participant who has this one. They can repeat.
pub(super) fn used_with<'a>(
    known: &String,
    people: &BTreeSet<&'a Identifiers>,
) -> impl Iterator<Item = &'a String> {
    people.iter().copied().filter(move |names| names.contains(known)).flatten()
}

/// Whether a name or an address can belong to the person whose name has `own_words`.
fn may_be_same_person(name: &str, own_words: &BTreeSet<String>) -> bool {
    if name.contains('@') {
        return true;
    }

    // For "Kim Lee", a shorter form is "Lee, K." and a longer one "Dr. Kim Lee".
    let words = words_of(name);
    let is_shorter_form = words.iter().all(|word| word.len() == 1 || own_words.contains(word));
    is_shorter_form || words.is_superset(own_words)
}

fn words_of(name: &str) -> BTreeSet<String> {
    tokens(name).into_iter().map(|range| name[range].to_owned()).collect()
}
