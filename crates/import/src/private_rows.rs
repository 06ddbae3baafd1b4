//! Keeps a private event private when its row, which has no UID, gets a new title or start.
//!
//! For example, Ann imports "Hearing" on June 14, and makes it private in Fasti. The next edition calls it "Hearing: J. Doe". That is
//! a new event, because only its title and start identify the row. But the old row is gone and had the same start, so the new event
//! gets its privacy. The same title, description or location is such a [`Clue`] too.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_model::command::PrivateRow;

use crate::item::{Item, traits_hash};
use crate::survey::Survey;
use crate::twins::location_and_description;

/// The most private events that one row is compared with.
const CANDIDATES_MAX: usize = 64;
/// The hex digits of each of the [`PrivateRow::hashes`].
const HASH_DIGITS: usize = 8;

/// The UIDs of the private events whose rows a file no longer has, by those rows' cells.
#[derive(Default)]
pub(crate) struct DepartedRows(BTreeMap<Clue, BTreeSet<String>>);

/// The hash of a cell by which a revised row is recognized.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Clue {
    Start(String),
    Title(String),
    Description(String),
    Location(String),
}

impl DepartedRows {
    /// `private` has the private rows of the list's earlier editions, so an event can have several. `earlier` has all rows of the
    /// file's own source, as in [`Options::earlier_rows`](crate::Options::earlier_rows).
    pub(crate) fn new(private: &[PrivateRow], earlier: &[[String; 3]], file: &Survey) -> Self {
        let present = private.iter().filter(|row| file.has_content(&row.traits));
        let present: BTreeSet<&String> = present.map(|row| &row.uid).collect();

        let mut departed = Self::default();
        for row in private.iter().filter(|row| !present.contains(&row.uid)) {
            let hashes: Vec<&str> = row.hashes.split(' ').collect();
            let [_key, title, start] = hashes[..] else { continue };
            let identity = [Clue::Start(start.to_owned()), Clue::Title(title.to_owned())];
            for clue in identity.into_iter().chain(details(&row.traits)) {
                departed.0.entry(clue).or_default().insert(row.uid.clone());
            }
        }
        departed.forget_public_details(private, earlier);
        departed
    }

    /// See [`Item::may_revise`].
    pub(crate) fn resembling(&self, item: &Item) -> Vec<String> {
        if self.0.is_empty() || item.content.contains_key("privacy") {
            return Vec::new();
        }
        // An event with a UID of its own has no traits.
        let Some(traits) = item.traits() else { return Vec::new() };

        let start = cell_hash(item, "start").map(Clue::Start);
        let title = cell_hash(item, "title").map(Clue::Title);
        let clues = start.into_iter().chain(title).chain(details(&traits));
        let uids = clues.filter_map(|clue| self.0.get(&clue)).flatten();
        uids.take(CANDIDATES_MAX).cloned().collect()
    }

    /// A list may have all of its meetings in the Hall, so that location would make every new row private.
    fn forget_public_details(&mut self, private: &[PrivateRow], earlier: &[[String; 3]]) {
        if self.0.is_empty() {
            return;
        }
        let private: BTreeSet<&String> = private.iter().map(|row| &row.traits).collect();
        let all = earlier.iter().map(|[.., traits]| traits);
        let public = all.filter(|traits| !private.contains(traits));
        for clue in public.flat_map(|traits| details(traits)) {
            self.0.remove(&clue);
        }
    }
}

/// The description and the location of the row with these [traits](Item::traits), unless they are empty.
fn details(traits: &str) -> Vec<Clue> {
    let Some([location, description]) = location_and_description(traits) else { return Vec::new() };
    let empty = traits_hash(&[None]);
    let filled = |hash: &str| (hash != empty).then(|| hash.to_owned());

    let description = filled(description).map(Clue::Description);
    let location = filled(location).map(Clue::Location);
    description.into_iter().chain(location).collect()
}

fn cell_hash(item: &Item, member: &str) -> Option<String> {
    let mut hash = fingerprint(&[item.content.get(member)?.as_str()?]);
    hash.truncate(HASH_DIGITS);
    Some(hash)
}
