//! Finds the data that a node holds about a person, for legal requests for access and for erasure.
//!
//! A *record* is a log entry that the person wrote, or an entry or a private event that mentions them. Its content is readable
//! JSON from [`describe`], in `RecordView::said`. A report takes three steps:
//!
//! 1. `subject` works out the search terms: the person's normalized names and addresses.
//! 2. `matching` finds the records. `index` narrows that search with the Bloom filters of `word_filter`, and `quotes` avoids
//!    repeated work on a policy's amendments.
//! 3. `redaction` hides other people's names.

mod index;
mod matching;
mod quotes;
mod redaction;
mod subject;
mod word_filter;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use fasti_base::actor::is_user_name;
use fasti_base::disk::DiskError;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::names::{Names, normalize};
use fasti_events::people::{RESOURCE_UIDS, Search};
use fasti_events::place::is_calendar;
use fasti_events::{address, event};
use fasti_model::RecordView;
use fasti_model::lists::Page;
use fasti_replication::bodies::approval::{Approval, object};
use fasti_replication::bodies::resource::{Define, Describe, Description, Reservation};
use fasti_replication::log::entry::Link;
use fasti_replication::statement::Statement;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::calendars::cleanup;
use serde_json::{Value, json};

use self::index::Author;
pub use self::index::RecordsIndex;
use self::matching::Found;
use self::quotes::Quoted;
use self::redaction::{REDACTED, redact};
pub use self::subject::Subject;
use self::subject::{aliases, used_with};
use super::Reader;

/// The maximum number of records in a response.
pub const RECORDS_MAX: usize = 10_000;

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
        let terms = subject.report_terms(index, &people);
        let own_names = Names::new(&terms);

        // The person's user names are not redacted, even if the search does not use them.
        let mut visible = terms.clone();
        visible.extend(subject.author_names(index));
        let all_names = people.iter().copied().flatten();
        let other_names = Names::new(all_names.filter(|name| !visible.contains(*name)));

        let mut records = Vec::new();
        let mut has_more = false;
        let mut matches = 0;
        let mut quoted = Quoted::default();
        self.each_record(index, subject, &terms, time, |Found { mut record, .. }| {
            if !time.contains(&record.time) {
                return true;
            }
            matches += 1;
            if matches <= skip {
                return true;
            }
            if records.len() >= limit.min(RECORDS_MAX) {
                has_more = true;
                return false;
            }

            quoted.omit_repeats(&mut record.said);
            redact_record(&mut record, subject, &other_names, &own_names);
            records.push(record);
            true
        })?;

        records.sort_by_key(|record| record.time);
        Ok(Page { next: has_more.then(|| skip + records.len()), items: records })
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
                found.extend(used_with(&term, &people).filter(|name| !name.contains('@')).cloned());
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

        let mut addresses = Vec::new();
        for Author { key, name } in index.authors() {
            if names.contains(name) && !subject.wrote(key, name) {
                let office = subject.offices.get(key).unwrap_or(&own_office);
                addresses.push(address::of_person(name, office));
            }
        }
        Ok(addresses)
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
        let authors = index.authors().iter().filter(|author| keys.contains(&author.key));
        let users = authors.filter(|author| is_user_name(&author.name));
        Ok(users.map(|author| author.name.clone()).collect())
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
    pub fn find_person(
        &self,
        index: &mut RecordsIndex,
        subject: &Subject,
    ) -> Result<PersonMatches, DiskError> {
        index.update(Reader::office(self.disk))?;
        let names = subject.search_terms(index, &index.people());
        let person = Names::new(&names);
        let search = Search::without_event(&person);

        let mut uids = BTreeSet::new();
        let mut other_records = 0;
        let all_time = i64::MIN..=i64::MAX;
        self.each_record(index, subject, &names, &all_time, |Found { record, is_erasable }| {
            if record.event.is_none()
                && let Some(id) = record.said["resource"].as_str()
            {
                uids.insert(format!("{RESOURCE_UIDS}{id}"));
            }

            match record.event {
                Some(uid) if is_erasable && needs_erasure(&uid, &record.said, &search) => {
                    uids.insert(uid);
                }
                _ => other_records += 1,
            }
            true
        })?;
        Ok(PersonMatches { names, uids, other_records })
    }
}

/// Hides other people's names in a record's content, in its event's UID, and as its author.
fn redact_record(record: &mut RecordView, subject: &Subject, others: &Names, own: &Names) {
    redact(&mut record.said, others, own);
    record.event = record.said["event"].as_str().map(str::to_owned);

    let is_by_other = !record.person.is_empty()
        && !own.contains(&record.person)
        && !subject.wrote(&record.office, &record.person);
    if is_by_other {
        record.person = REDACTED.into();
    }
}

/// Whether a record is a reason to erase its event. A calendar counts only if its text names the person.
fn needs_erasure(uid: &str, content: &Value, search: &Search<'_>) -> bool {
    let fields = &content["set"];
    !is_calendar(uid)
        || search.mentions(&fields["title"])
        || search.mentions(&fields["description"])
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
        // A resource's ID is the hash of the entry that defines it.
        Statement::Reservation(Reservation::Define(Define { description, .. })) => {
            describe_resource(json!(entry), description)
        }
        Statement::Reservation(Reservation::Describe(Describe { resource: id, description })) => {
            describe_resource(json!(id), description)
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

fn describe_resource(id: Value, Description { name, kind, .. }: &Description) -> Value {
    json!({ "about": "resources", "resource": id, "name": name, "kind": kind })
}
