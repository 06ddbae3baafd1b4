//! An in-memory index of the people in the log and in private events. Each report updates it, so writes do not pay for it.
//!
//! The log is divided into groups of consecutive entries. Each group has a time range and a Bloom filter of its words, so a
//! search reads only the groups that may match. Each private event has a filter of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use fasti_base::disk::DiskError;
use fasti_base::ids::OfficeId;
use fasti_base::names::{Names, normalize};
use fasti_events::people::{identifiers, participants};
use fasti_replication::log::{self, Entries};
use serde_json::Value;

use super::describe;
use super::quotes::Quoted;
use super::word_filter::{WordFilter, Words};
use crate::reader::Reader;

/// The number of entries that share a filter. It matches the blocks on disk, which are read whole.
const GROUP: u32 = 64;

/// The normalized name and addresses of one user or participant.
pub(super) type Identifiers = Vec<String>;

/// Lets [`Reader::records`] skip the entries and private events that cannot mention a person.
#[derive(Debug, Default)]
pub struct RecordsIndex {
    /// `None` if the index is new or its last update failed. The next update then rebuilds it.
    position: Option<Position>,
    groups: Vec<Group>,
    people_in_log: BTreeSet<Identifiers>,
    authors: BTreeSet<Author>,
    bookable: BTreeSet<Bookable>,
    /// The events that have private details, by UID.
    private: BTreeMap<String, PrivateEvent>,
}

/// A user or a system that has written an entry.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Author {
    /// The key that signed the entry.
    pub(super) key: OfficeId,
    pub(super) name: String,
}

/// A resource that is a person, under one of its current or former names.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Bookable {
    pub(super) id: String,
    pub(super) name: String,
}

/// The state of the disk that the index reflects.
#[derive(Clone, Copy, Debug)]
struct Position {
    /// Identifies the sequence of change numbers. If it differs, `last_change` cannot be compared.
    numbering: u64,
    last_change: u64,
    entries: u32,
    /// A counter that increases when an entry's body is erased or arrives late.
    replaced_bodies: u64,
}

#[derive(Debug)]
struct Group {
    entries: Range<u32>,
    earliest: i64,
    latest: i64,
    words: WordFilter,
}

#[derive(Debug)]
struct PrivateEvent {
    people: BTreeSet<Identifiers>,
    words: WordFilter,
}

impl RecordsIndex {
    /// Brings the index to the state that a reader sees. After an error, the next call starts over.
    pub(super) fn update(&mut self, reader: Reader<'_>) -> Result<(), DiskError> {
        let now = Position {
            numbering: reader.numbering()?,
            last_change: reader.last_number()?,
            entries: log::count(reader.disk)?,
            replaced_bodies: log::replaced_bodies(reader.disk)?,
        };

        // The index can only be extended. It is rebuilt if a body was erased, because its names must go, or if a body arrived
        // late, because its names belong in a finished group.
        let has_only_grown = |before: &Position| {
            before.numbering == now.numbering
                && before.replaced_bodies == now.replaced_bodies
                && before.entries <= now.entries
                && before.last_change <= now.last_change
        };
        let before = self.position.take().filter(has_only_grown);
        if before.is_none() {
            *self = Self::default();
        }

        if before.is_none_or(|before| before.entries < now.entries) {
            self.extend_to(reader, now.entries)?;
        }
        for uid in private_uids_since(reader, before)? {
            self.refresh_private(reader, uid)?;
        }
        self.position = Some(now);
        Ok(())
    }

    /// The authors, participants and bookable people in the log, and the participants of private events.
    pub(super) fn people(&self) -> BTreeSet<&Identifiers> {
        let in_private = self.private.values().flat_map(|event| &event.people);
        self.people_in_log.iter().chain(in_private).collect()
    }

    pub(super) fn authors(&self) -> &BTreeSet<Author> {
        &self.authors
    }

    /// The bookable people who have or had one of these names.
    pub(super) fn bookable(&self, names: &Names) -> Vec<&Bookable> {
        self.bookable.iter().filter(|person| names.contains(&person.name)).collect()
    }

    /// The indexes of the entries that may be from this time, and by or about one of these names, in order of arrival.
    pub(super) fn entries<'a>(
        &'a self,
        names: &'a [Words],
        time: &'a RangeInclusive<i64>,
    ) -> impl Iterator<Item = u32> + 'a {
        let may_match = move |group: &&Group| {
            group.earliest <= *time.end()
                && *time.start() <= group.latest
                && group.words.may_have_any(names)
        };
        self.groups.iter().filter(may_match).flat_map(|group| group.entries.clone())
    }

    /// In order, the private events that may be about one of these names.
    pub(super) fn private_uids<'a>(
        &'a self,
        names: &'a [Words],
    ) -> impl Iterator<Item = &'a str> + 'a {
        let candidates = self.private.iter().filter(|(_, event)| event.words.may_have_any(names));
        candidates.map(|(uid, _)| uid.as_str())
    }

    /// Indexes the log up to a length of `count` entries. An incomplete last group is built again.
    fn extend_to(&mut self, reader: Reader<'_>, count: u32) -> Result<(), DiskError> {
        self.groups.pop_if(|last| last.entries.len() < GROUP as usize);
        let first = self.groups.last().map_or(0, |last| last.entries.end);

        let mut log = Entries::new(reader.disk);
        for start in (first..count).step_by(GROUP as usize) {
            let entries = start..count.min(start.saturating_add(GROUP));
            let group = self.index_group(&mut log, entries)?;
            self.groups.push(group);
        }
        Ok(())
    }

    /// Reads one group's entries, and records the people in them.
    fn index_group(
        &mut self,
        log: &mut Entries<'_>,
        entries: Range<u32>,
    ) -> Result<Group, DiskError> {
        let mut words = Words::default();
        let mut earliest = i64::MAX;
        let mut latest = i64::MIN;
        let mut quoted = Quoted::default();

        for at in entries.clone() {
            let row = log.row(at)?;
            let key = row.entry.log.author;
            let link = row.entry.link;
            let Ok(body) = &link.body else { continue };
            earliest = earliest.min(link.time);
            latest = latest.max(link.time);

            let user = normalize(&body.person);
            words.add_text(&user);
            self.authors.insert(Author { key, name: body.person.to_string() });
            self.people_in_log.insert(vec![user]);

            let mut content = describe(row.hash, &link);
            quoted.omit_repeats(&mut content);
            words.add_value(&content);
            self.people_in_log.extend(people_in(&content));
            if let Some(person) = bookable_in(&content) {
                self.people_in_log.insert(vec![normalize(&person.name)]);
                self.bookable.insert(person);
            }
        }
        Ok(Group { entries, earliest, latest, words: WordFilter::new(words) })
    }

    fn refresh_private(&mut self, reader: Reader<'_>, uid: String) -> Result<(), DiskError> {
        let Some(record) = reader.private_record(&uid)? else {
            self.private.remove(&uid);
            return Ok(());
        };
        let mut words = Words::default();
        words.add_value(&record.said);
        let people = people_in(&record.said).collect();
        self.private.insert(uid, PrivateEvent { people, words: WordFilter::new(words) });
        Ok(())
    }
}

/// The UIDs of the events whose private details may have changed since `before`. If that is `None`, the UIDs of all events with
/// private details.
fn private_uids_since(
    reader: Reader<'_>,
    before: Option<Position>,
) -> Result<BTreeSet<String>, DiskError> {
    let mut found = BTreeSet::new();
    match before {
        Some(before) => reader.each_change(before.last_change, |change| {
            found.extend(change.uids);
            true
        })?,
        None => found.extend(reader.private_uids()?),
    }
    Ok(found)
}

fn people_in(content: &Value) -> impl Iterator<Item = Identifiers> {
    participants(content).into_iter().map(|participant| {
        identifiers(participant).map(normalize).filter(|name| !name.is_empty()).collect()
    })
}

/// The person that an entry defines or describes as a resource.
fn bookable_in(content: &Value) -> Option<Bookable> {
    if content["kind"] != "person" {
        return None;
    }
    let id = content["resource"].as_str()?;
    let name = content["name"].as_str()?;
    Some(Bookable { id: id.to_owned(), name: name.to_owned() })
}
