//! Finds the log entries and private events that are by or about one person.
//!
//! The search terms are that person's normalized names and addresses. Each match becomes a record, with its content as JSON. If
//! the person is also a resource, their bookings match too.
//!
//! An entry passes three tests, from the cheapest to the exact one: the index's filter for its group of entries, a search of
//! its raw bytes, and a search of its decoded content.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use fasti_base::disk::{DiskError, Table, read};
use fasti_base::ids::OfficeId;
use fasti_base::names::{Names, compose, tokens};
use fasti_base::person::{Tag, User};
use fasti_events::{address, event};
use fasti_model::RecordView;
use fasti_replication::log::Entries;
use fasti_replication::statement::is_erasable;
use fasti_state::calendars::people::read_people;
use fasti_state::calendars::private::Overlay;
use serde_json::json;

use super::describe;
use super::index::RecordsIndex;
use super::quotes::Mentions;
use super::subject::Subject;
use super::word_filter::Words;
use crate::reader::Reader;

/// A record by or about the subject. It is not redacted yet.
pub(super) struct Found {
    pub(super) record: RecordView,
    /// Whether erasing its event removes it.
    pub(super) is_erasable: bool,
}

impl Reader<'_> {
    /// Visits the records by or about a person, until `visit` returns false: first the log's entries in order of arrival, then
    /// the private events.
    ///
    /// `time` only narrows the search, so the caller must still filter the records by time.
    pub(super) fn each_record(
        &self,
        index: &RecordsIndex,
        subject: &Subject,
        terms: &BTreeSet<String>,
        time: &RangeInclusive<i64>,
        mut visit: impl FnMut(Found) -> bool,
    ) -> Result<(), DiskError> {
        let names = Names::new(terms);
        let mut mentions = Mentions::new(&names);
        let resource_ids: BTreeSet<String> =
            index.bookable(&names).iter().map(|person| person.id.clone()).collect();
        let author_names = subject.author_names(index);

        let all_names = terms.iter().chain(&author_names).chain(&resource_ids);
        let words: Vec<Words> = all_names.map(|name| Words::of_name(name)).collect();
        let first_words: Vec<&str> = terms.iter().filter_map(|term| first_word(term)).collect();

        let mut entries = Entries::new(self.disk);
        for at in index.entries(&words, time) {
            let row = entries.row(at)?;
            let link = &row.entry.link;
            let office = row.entry.log.author;
            let Ok(body) = &link.body else { continue };
            let is_author = names.contains(&body.person) || subject.wrote(&office, &body.person);

            // Searching the raw bytes rules out most entries without decoding them. A booking has its resource's ID in binary,
            // and no name, so this shortcut cannot be used for a bookable person.
            let must_name_subject = !is_author && resource_ids.is_empty();
            if must_name_subject && !has_any_word(&body.statement, &first_words) {
                continue;
            }

            let mut content = describe(row.hash, link);
            if content.is_null() {
                continue;
            }
            let is_booked =
                content["resource"].as_str().is_some_and(|id| resource_ids.contains(id));
            let is_match = is_author || is_booked || mentions.is_in(&mut content);
            if !is_match {
                continue;
            }

            let event = content["event"].as_str().map(str::to_owned);
            let person = body.person.to_string();
            let record = RecordView { time: link.time, office, person, event, said: content };
            if !visit(Found { record, is_erasable: is_erasable(link.kind) }) {
                return Ok(());
            }
        }

        self.each_private_record(index, subject, &words, &mut mentions, |record| {
            visit(Found { record, is_erasable: true })
        })
    }

    /// Visits the private events that a person owns or that mention them, until `visit` returns false.
    fn each_private_record(
        &self,
        index: &RecordsIndex,
        subject: &Subject,
        words: &[Words],
        mentions: &mut Mentions<'_>,
        mut visit: impl FnMut(RecordView) -> bool,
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
            if !visit(record) {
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
    pub(super) fn private_record(&self, uid: &str) -> Result<Option<RecordView>, DiskError> {
        let Some(overlay) = read::<Overlay>(self.disk, Table::Own, uid.as_bytes())? else {
            return Ok(None);
        };
        // A legal request covers every user's private events.
        let stored = Reader::office(self.disk).event(uid)?;
        let office = stored.as_ref().and_then(|stored| stored.office).unwrap_or(OfficeId([0; 32]));
        let event = match stored {
            Some(stored) => stored.event,
            None => event::unflatten(&overlay.apply(event::Flat::new())),
        };

        Ok(Some(RecordView {
            time: overlay.updated(),
            office,
            person: String::new(),
            event: Some(uid.to_owned()),
            said: json!({ "event": uid, "private": true, "set": event }),
        }))
    }
}

fn first_word(term: &str) -> Option<&str> {
    let range = tokens(term).first()?.clone();
    term.get(range)
}

/// Whether encoded bytes contain one of these normalized words, ignoring case and the way that accents are encoded.
fn has_any_word(bytes: &[u8], words: &[&str]) -> bool {
    let has_word = |text: &str| words.iter().any(|word| text.contains(word));
    // No word spans invalid bytes. Most of the parts between them are ASCII, which is cheap to convert.
    bytes.utf8_chunks().any(|chunk| {
        let text = chunk.valid().to_lowercase();
        has_word(&text) || has_word(&compose(&text))
    })
}
