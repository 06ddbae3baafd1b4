//! Finds the data that a node holds about a person, for legal requests for access and for erasure.
//!
//! A *record* is a log entry that the person wrote, or an entry or a private event that mentions them. Its content is readable
//! JSON, in `RecordView::said`. A report redacts other people's names.
//!
//! The *subject* is the person in question, and the *terms* are the normalized names and addresses to search for. An *author
//! name* is the user name in an entry. A *bookable* person is a resource of the kind `person`, which is booked like a room.
//!
//! `index` narrows the search with the Bloom filters of `word_filter`. `quotes` avoids repeated work on a policy's amendments.

mod index;
mod quotes;
mod word_filter;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use fasti_base::account::Account;
use fasti_base::actor::is_user_name;
use fasti_base::disk::{DiskError, Table, read};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::names::{Names, compose, normalize, tokens};
use fasti_base::person::{Tag, User};
use fasti_events::people::{RESOURCE_UIDS, Search};
use fasti_events::place::is_calendar;
use fasti_events::{address, event};
use fasti_replication::bodies::resource::{Define, Describe, Description, Reservation};
use fasti_replication::log::Entries;
use fasti_replication::log::entry::Link;
use fasti_replication::statement::annotation::Annotation;
use fasti_replication::statement::{Statement, is_erasable};
use serde_json::{Value, json};

use self::index::Identifiers;
pub use self::index::RecordsIndex;
use self::quotes::{Mentions, Quoted};
use self::word_filter::Words;
use super::Reader;
use crate::model::RecordView;
use crate::model::lists::Page;
use crate::state::approvals::{Approval, object};
use crate::state::calendars::cleanup;
use crate::state::calendars::people::read_people;
use crate::state::calendars::private::Overlay;

/// The maximum number of records in a response.
pub const RECORDS_MAX: usize = 10_000;

/// Replaces another person's name.
const REDACTED: &str = "█████";

/// Where a node's data mentions a person.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PersonMatches {
    /// The given name or address, and the addresses of participants with exactly that name.
    pub names: BTreeSet<String>,
    /// The events, including this office's private ones, the calendars whose text names the person, and the resources
    /// that had their name, as `fasti:resource/ID`.
    pub uids: BTreeSet<String>,
    /// The number of records that erasing events does not remove, such as bookings and invitations.
    pub other_records: u64,
}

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
    /// bookable person. Other users' addresses are left out. `people` is the result of `index.people()`.
    fn search_terms(
        &self,
        index: &RecordsIndex,
        people: &BTreeSet<&Identifiers>,
    ) -> BTreeSet<String> {
        let found = self.names.iter().flat_map(|name| aliases(name, people));
        // Calendar apps book a person by inviting this address.
        let bookable = index.bookable(&Names::new(&self.names));
        let found = found.chain(bookable.iter().map(|(_, name)| address::of_resource(name, None)));
        let all = found.chain(self.addresses.iter().map(|address| normalize(address)));
        all.filter(|term| !self.excludes(term)).collect()
    }

    /// Like [`Self::search_terms`]. A report by address also covers the names used with that address.
    fn report_terms(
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
            let used = people.iter().copied().filter(|names| names.contains(&given)).flatten();
            terms.extend(used.filter(|name| !self.excludes(name)).cloned());
        }
        terms
    }

    /// The normalized names under which the person writes entries, at any office.
    fn author_names(&self, index: &RecordsIndex) -> Vec<String> {
        let of_account = self.account.iter().flat_map(|account| &account.authors);
        let in_log = index.authors().iter().filter(|(office, name)| self.wrote(office, name));
        of_account.chain(in_log.map(|(_, name)| name)).map(|name| normalize(name)).collect()
    }

    /// Whether a normalized address belongs to another user.
    fn excludes(&self, normalized: &str) -> bool {
        self.excluded.iter().any(|address| compose(address) == normalized)
    }

    /// Whether an entry with this signing key and author name is the subject's. Another office's entries match by the author's
    /// internal address, and this office's by the account.
    fn wrote(&self, office: &OfficeId, author: &str) -> bool {
        if let Some(name) = self.offices.get(office) {
            return is_user_name(author)
                && self.addresses.contains(&address::of_person(author, name));
        }
        self.keys.contains(office)
            && self.account.as_ref().is_some_and(|account| account.has_author(author))
    }
}

impl Reader<'_> {
    /// A page of the records by or about a person, after skipping some in order of arrival. Only a new index reads the whole log.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn records(
        &self,
        index: &mut RecordsIndex,
        subject: &Subject,
        time: &RangeInclusive<i64>,
        skip: usize,
        limit: usize,
    ) -> Result<Page<RecordView, usize>, DiskError> {
        index.update(Reader::office(self.disk))?;
        let people = index.people();
        let own = subject.report_terms(index, &people);

        // The person's user names are not redacted, even if the search does not use them.
        let mut visible = own.clone();
        visible.extend(subject.author_names(index));
        let others =
            Names::new(people.iter().copied().flatten().filter(|name| !visible.contains(*name)));
        let names = Names::new(&own);

        let mut records = Vec::new();
        let mut more = false;
        let mut matches = 0;
        let mut quoted = Quoted::default();
        self.each_record(index, subject, &own, time, |mut record, _| {
            if !time.contains(&record.time) {
                return true;
            }
            matches += 1;
            if matches <= skip {
                return true;
            }
            if records.len() >= limit.min(RECORDS_MAX) {
                more = true;
                return false;
            }

            quoted.omit_repeats(&mut record.said);
            redact(&mut record.said, &others, &names);
            record.event = record.said["event"].as_str().map(str::to_owned);
            // Redact the author too, unless the subject wrote the entry.
            let is_by_other = !record.person.is_empty()
                && !names.contains(&record.person)
                && !subject.wrote(&record.office, &record.person);
            if is_by_other {
                record.person = REDACTED.into();
            }
            records.push(record);
            true
        })?;

        records.sort_by_key(|record| record.time);
        Ok(Page { next: more.then(|| skip + records.len()), items: records })
    }

    /// The addresses that events use with these names, and the display names that they use with these addresses.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn known_as(
        &self,
        index: &mut RecordsIndex,
        terms: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, DiskError> {
        index.update(Reader::office(self.disk))?;
        let people = index.people();

        let mut found = BTreeSet::new();
        for term in terms.iter().map(|term| normalize(term)) {
            if term.contains('@') {
                let used = people.iter().copied().filter(|names| names.contains(&term)).flatten();
                found.extend(used.filter(|name| !name.contains('@')).cloned());
            } else {
                found.extend(aliases(&term, &people).into_iter().filter(|alias| *alias != term));
            }
        }
        Ok(found)
    }

    /// The addresses of the other users, current or former and at any office, who wrote entries under one of the subject's names.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn namesakes(
        &self,
        index: &mut RecordsIndex,
        subject: &Subject,
    ) -> Result<Vec<String>, DiskError> {
        index.update(Reader::office(self.disk))?;
        let names = Names::new(&subject.names);
        let own_office = self.office_name()?;

        let others = index
            .authors()
            .iter()
            .filter(|(key, author)| names.contains(author) && !subject.wrote(key, author));
        Ok(others
            .map(|(key, author)| {
                address::of_person(author, subject.offices.get(key).unwrap_or(&own_office))
            })
            .collect())
    }

    /// The names of the users who wrote entries under these keys.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn user_names(
        &self,
        index: &mut RecordsIndex,
        keys: &BTreeSet<OfficeId>,
    ) -> Result<BTreeSet<String>, DiskError> {
        index.update(Reader::office(self.disk))?;
        let own =
            index.authors().iter().filter(|(key, name)| keys.contains(key) && is_user_name(name));
        Ok(own.map(|(_, name)| name.clone()).collect())
    }

    /// When another office's request erased each of this office's users, by user ID (Unix milliseconds).
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn erased_accounts(&self) -> Result<BTreeMap<String, i64>, DiskError> {
        cleanup::erased_accounts(self.disk)
    }

    /// Finds the events from which to erase a person, given a name or an address.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn find_person(&self, subject: &Subject) -> Result<PersonMatches, DiskError> {
        let mut index = RecordsIndex::default();
        index.update(*self)?;
        let names = subject.search_terms(&index, &index.people());
        let person = Names::new(&names);
        let search = Search::new(&person, &Value::Null);

        let mut uids = BTreeSet::new();
        let mut other_records = 0;
        self.each_record(&index, subject, &names, &(i64::MIN..=i64::MAX), |record, can_erase| {
            if record.event.is_none()
                && let Some(id) = record.said["resource"].as_str()
            {
                uids.insert(format!("{RESOURCE_UIDS}{id}"));
            }

            // A calendar counts only if its text names the person.
            let fields = &record.said["set"];
            let counts = |uid: &str| {
                !is_calendar(uid)
                    || search.mentions(&fields["title"])
                    || search.mentions(&fields["description"])
            };
            match record.event {
                Some(uid) if can_erase && counts(&uid) => drop(uids.insert(uid)),
                _ => other_records += 1,
            }
            true
        })?;
        Ok(PersonMatches { names, uids, other_records })
    }

    /// Visits the records by or about a person, until `each` returns false: first the log's entries in order of arrival, then the
    /// private events. The second argument of `each` says whether the record is erasable.
    ///
    /// `person` has the terms. `time` only narrows the search, so the caller must still filter the records by time.
    fn each_record(
        &self,
        index: &RecordsIndex,
        subject: &Subject,
        person: &BTreeSet<String>,
        time: &RangeInclusive<i64>,
        mut each: impl FnMut(RecordView, bool) -> bool,
    ) -> Result<(), DiskError> {
        let names = Names::new(person);
        let mut mentions = Mentions::new(&names);
        let booked = BTreeSet::from_iter(index.bookable(&names).iter().map(|(id, _)| id.clone()));
        let authors = subject.author_names(index);
        let words: Vec<Words> =
            person.iter().chain(&authors).chain(&booked).map(|name| Words::of_name(name)).collect();
        let first_words: Vec<&str> =
            person.iter().filter_map(|name| name.get(tokens(name).first()?.clone())).collect();

        let mut entries = Entries::new(self.disk);
        for at in index.entries(&words, time) {
            let row = entries.row(at)?;
            let link = &row.entry.link;
            let office = row.entry.log.author;
            let Ok(body) = &link.body else { continue };
            let is_author = names.contains(&body.person) || subject.wrote(&office, &body.person);

            // Searching the raw bytes rules out most entries without decoding them.
            let text = String::from_utf8_lossy(&body.statement).to_lowercase();
            let has_word = |text: &str| first_words.iter().any(|word| text.contains(word));
            // A booking has its resource's ID in binary, and no name, so this shortcut cannot be used for a bookable person.
            if !is_author && booked.is_empty() && !has_word(&text) && !has_word(&compose(&text)) {
                continue;
            }

            let mut said = describe(row.hash, link);
            let is_booked = said["resource"].as_str().is_some_and(|id| booked.contains(id));
            if said.is_null() || !(is_author || is_booked || mentions.is_in(&mut said)) {
                continue;
            }

            let event = said["event"].as_str().map(str::to_owned);
            let person = body.person.to_string();
            let record = RecordView { time: link.time, office, person, event, said };
            if !each(record, is_erasable(link.kind)) {
                return Ok(());
            }
        }

        self.each_private_record(index, subject, &words, &mut mentions, |record| each(record, true))
    }

    /// Visits the private events that a person owns or that mention them, until `each` returns false.
    fn each_private_record(
        &self,
        index: &RecordsIndex,
        subject: &Subject,
        words: &[Words],
        mentions: &mut Mentions<'_>,
        mut each: impl FnMut(RecordView) -> bool,
    ) -> Result<(), DiskError> {
        let (user, owned) = match &subject.account {
            Some(account) => {
                let user = address::user(account, &self.office_name()?);
                let owned = self.private_uids_of(&user)?;
                (user, owned)
            }
            None => (User::public(), BTreeSet::new()),
        };

        let uids: BTreeSet<&str> =
            index.private_uids(words).chain(owned.iter().map(String::as_str)).collect();
        for uid in uids {
            let Some(mut record) = self.private_record(uid)? else { continue };
            if !owned.contains(uid) {
                // The mention may be of an earlier user of the same address.
                let is_about_person = mentions.is_in(&mut record.said)
                    && !read_people(self.disk, Tag::of(uid))?.is_predecessors(&user);
                if !is_about_person {
                    continue;
                }
            }
            if !each(record) {
                break;
            }
        }
        Ok(())
    }

    fn private_uids_of(&self, user: &User) -> Result<BTreeSet<String>, DiskError> {
        let mut found = BTreeSet::new();
        for uid in self.private_uids()? {
            if read_people(self.disk, Tag::of(&uid))?.belongs_to(user) {
                found.insert(uid);
            }
        }
        Ok(found)
    }

    /// This office's private details of an event, which are not in the log, as a record without an author. `None` if it has none.
    fn private_record(&self, uid: &str) -> Result<Option<RecordView>, DiskError> {
        let Some(own) = read::<Overlay>(self.disk, Table::Own, uid.as_bytes())? else {
            return Ok(None);
        };
        // A legal request covers every user's private events.
        let stored = Reader::office(self.disk).event(uid)?;
        let office = stored.as_ref().and_then(|stored| stored.office).unwrap_or(OfficeId([0; 32]));
        let event = stored.map_or_else(
            || event::unflatten(&own.apply(event::Flat::new())),
            |stored| stored.event,
        );
        Ok(Some(RecordView {
            time: own.updated(),
            office,
            person: String::new(),
            event: Some(uid.to_owned()),
            said: json!({ "event": uid, "private": true, "set": event }),
        }))
    }
}

/// An entry's content as readable JSON. Null if it is erased, or if this release cannot decode it.
fn describe(entry: EntryHash, link: &Link) -> Value {
    let Ok(body) = &link.body else { return Value::Null };
    let Ok((statement, annotation)) = Statement::decode_annotated(link.kind, &body.statement)
    else {
        return Value::Null;
    };
    let mut record = describe_statement(entry, &statement);
    for (name, value) in annotation.iter().flat_map(Annotation::content) {
        record[name] = value;
    }
    record
}

fn describe_statement(entry: EntryHash, statement: &Statement) -> Value {
    let resource = |id: Value, Description { name, kind, .. }: &Description| json!({ "about": "resources", "resource": id, "name": name, "kind": kind });
    match statement {
        Statement::Edit(edit) => {
            let set = edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
            let removed = edit.fields.iter().filter(|(_, leaf)| leaf.is_none());
            let removed: Vec<&String> = removed.map(|(path, _)| path).collect();
            json!({ "event": edit.uid, "set": event::unflatten(set), "removed": removed })
        }
        Statement::Approval(approval) => match approval {
            Approval::Propose(proposal) => {
                json!({ "event": proposal.uid, "proposed": object(&proposal.content) })
            }
            Approval::Approve(approval) => {
                json!({ "event": approval.uid, "approved": object(&approval.content) })
            }
            Approval::Withdraw(withdrawal) | Approval::Retract(withdrawal) => {
                json!({ "event": withdrawal.uid, "withdrawn": true })
            }
            Approval::Reject(reject) => {
                let content = object(&reject.content);
                json!({ "event": reject.uid, "rejected": content, "reason": reject.reason })
            }
        },
        Statement::RetractSignOff(retraction) => {
            json!({ "event": retraction.uid, "signed_off": false, "note": retraction.note })
        }
        Statement::SignOff(sign_off) | Statement::SignOffRequests(sign_off, _) => {
            json!({ "event": sign_off.uid, "signed_off": true, "note": sign_off.note })
        }
        Statement::Revocations(_) => json!({ "about": "access" }),
        Statement::Receipt(_) => json!({ "about": "receipts" }),
        Statement::Reservation(Reservation::Book(book)) => {
            let times =
                book.claims.iter().map(|claim| json!({ "start": claim.start, "end": claim.end }));
            json!({ "event": book.uid, "resource": book.resource, "booked": times.collect::<Vec<_>>() })
        }
        Statement::Reservation(Reservation::Define(Define { description, .. })) => {
            resource(json!(entry), description)
        }
        Statement::Reservation(Reservation::Describe(Describe { resource: id, description })) => {
            resource(json!(id), description)
        }
        Statement::Reservation(_) => json!({ "about": "resources" }),
        Statement::Invite(invite) => json!({ "about": "members", "invited": invite.name }),
        Statement::Amend(amend) => {
            json!({ "about": "members", "renamed": amend.name, "granted": amend.grant, "revoked": amend.revoke })
        }
        Statement::Replace(replace) => {
            json!({ "about": "members", "replaced_key": replace.office, "new_key": replace.request.key })
        }
        Statement::Keep(keep) => json!({ "about": "retention", "hold": keep.hold }),
        Statement::Cleanup(_) | Statement::Erase(_) => json!({ "about": "retention" }),
        Statement::FourEyes(_) | Statement::Setting(_) => json!({ "about": "approval" }),
        Statement::Activate(activate) => json!({ "about": "members", "level": activate.level }),
        _ => json!({ "about": "members" }),
    }
}

/// The normalized name or address `person`, and the addresses that events use with it.
///
/// An address that also appears under an unrelated name is a shared mailbox and does not identify the person. For example, if
/// both "Kim Lee" and "Ann Roe" appear with `desk@example.com`, that address is an alias of neither.
fn aliases(person: &str, people: &BTreeSet<&Identifiers>) -> BTreeSet<String> {
    let person = normalize(person);
    let words = |name: &str| -> BTreeSet<String> {
        tokens(name).into_iter().map(|range| name[range].to_owned()).collect()
    };
    let used_with = |known: &String| -> BTreeSet<&String> {
        people.iter().copied().filter(|names| names.contains(known)).flatten().collect()
    };

    let own_words = words(&person);
    let is_related = |name: &&String| {
        // Ignores initials and word order, as in "Lee, K."
        name.contains('@')
            || words(name).iter().all(|word| word.len() == 1 || own_words.contains(word))
            || words(name).is_superset(&own_words)
    };

    let addresses = used_with(&person)
        .into_iter()
        .filter(|address| address.contains('@') && used_with(address).iter().all(is_related));
    addresses.cloned().chain([person.clone()]).collect()
}

/// Redacts `names` in all strings of a JSON value, except within the subject's names in `own`. A key that contains a name is
/// replaced whole, and gets its position as a suffix so that the keys stay distinct.
fn redact(value: &mut Value, names: &Names, own: &Names) {
    match value {
        Value::String(text) => *text = redact_text(text, names, own),
        Value::Array(items) => items.iter_mut().for_each(|item| redact(item, names, own)),
        Value::Object(object) => {
            for (index, (key, mut inner)) in std::mem::take(object).into_iter().enumerate() {
                redact(&mut inner, names, own);
                // Participant IDs and keywords can be addresses or names.
                let is_name = key.contains(['@', ' ']) && redact_text(&key, names, own) != key;
                object.insert(if is_name { format!("{REDACTED}{index}") } else { key }, inner);
            }
        }
        _ => {}
    }
}

/// Replaces each of `names` in a text with `REDACTED`, except where it is part of a name in `own`.
fn redact_text(text: &str, names: &Names, own: &Names) -> String {
    let mut out = String::new();
    let mut copied = 0;
    for range in names.find(text, own) {
        if range.start >= copied {
            out.push_str(&text[copied..range.start]);
            out.push_str(REDACTED);
        }
        copied = copied.max(range.end);
    }
    out + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_are_redacted() {
        assert_eq!(
            redact_text("Ann, Anna and Ann", &Names::new(["Ann"]), &Names::default()),
            format!("{REDACTED}, Anna and {REDACTED}")
        );
        assert_eq!(redact_text("Joann", &Names::new(["ann"]), &Names::default()), "Joann");
    }
}
