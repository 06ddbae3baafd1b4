//! Tells apart events that have no UID and share their title and start.
//!
//! A reader numbers them by position. That changes when rows are added, removed or sorted, so each one takes the key
//! of the earlier row that it resembles. For example, a file has "Training" at 9:00 in Room A and in Room B. If the next edition
//! lists Room B first, that row must still update the event in Room B.
//!
//! An event's key is its generated UID, which begins with its *identity*: the hash of its title and start. Its *traits* are that
//! key and three hashes, of its location, its description and its other details.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_calendar::ical::NO_UID;

use crate::item::traits_hash;

/// Events by the hash of their title and start.
#[derive(Default)]
pub(crate) struct Twins(BTreeMap<String, Group>);

/// The events with one identity: the hashes of each one's location, description and other details, by its key.
type Group = BTreeMap<String, [String; 3]>;

/// The parts of the text from `Item::traits`.
struct Traits<'a> {
    identity: &'a str,
    key: &'a str,
    hashes: [&'a str; 3],
}

impl Twins {
    /// Ignores the traits of anything but an event with a generated UID.
    pub(crate) fn add(&mut self, traits: &str) {
        let Some(Traits { identity, key, hashes }) = Traits::parse(traits) else { return };
        let group = self.0.entry(identity.into()).or_default();
        group.insert(key.into(), hashes.map(str::to_owned));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The keys of the events that one with these traits may be.
    pub(crate) fn resembling(&self, traits: &str) -> Option<Vec<String>> {
        let Traits { identity, hashes: [location, ..], .. } = Traits::parse(traits)?;
        let group = self.0.get(identity)?;
        let similar = group.iter().filter(|(_, hashes)| group.len() == 1 || hashes[0] == location);
        Some(similar.map(|(key, _)| key.clone()).collect())
    }

    /// For each of these events whose identity an `earlier` one has: its key in this file, and the key that replaces it.
    pub(crate) fn match_with(self, earlier: &Self) -> BTreeMap<String, String> {
        let mut keys = BTreeMap::new();
        for (identity, mut new) in self.0 {
            let Some(old) = earlier.0.get(&identity) else { continue };
            keys.extend(take_matches(&mut new, old));

            // The remaining events are new, and get numbers that no earlier one had.
            let numbered = (1..).map(|number| format!("{identity}-{number}{NO_UID}"));
            keys.extend(new.into_keys().zip(numbered.filter(|key| !old.contains_key(key))));
        }
        keys
    }
}

/// Identifies an event's title, start, location and description, whatever its position in the file.
pub(crate) fn content_key(traits: &str) -> Option<String> {
    let Traits { identity, hashes: [location, description, _], .. } = Traits::parse(traits)?;
    Some(format!("{identity} {location} {description}"))
}

/// The hashes of an event's location and description.
pub(crate) fn location_and_description(traits: &str) -> Option<[&str; 2]> {
    let Traits { hashes: [location, description, _], .. } = Traits::parse(traits)?;
    Some([location, description])
}

/// Removes the events that resemble an `old` one from `new`, and returns the old key for each new one.
///
/// Closer matches go first: all three hashes, then the first two, then only the location.
fn take_matches(new: &mut Group, old: &Group) -> BTreeMap<String, String> {
    // An event without twins may change its location too, and a single one may get its first.
    let lacks_location = |[location, ..]: &[String; 3]| *location == traits_hash(&[None]);
    let may_change_location = match (old.len(), new.len()) {
        (1, 1) => true,
        (1, _) => old.values().all(lacks_location),
        _ => false,
    };
    let fewest_hashes = if may_change_location { 0 } else { 1 };

    let mut matches = BTreeMap::new();
    let mut taken = BTreeSet::new();
    for count in (fewest_hashes..=3).rev() {
        // The old events that have no match yet, by their first `count` hashes.
        let mut free: BTreeMap<&[String], VecDeque<&String>> = BTreeMap::new();
        for (key, hashes) in old.iter().filter(|(key, _)| !taken.contains(key)) {
            free.entry(&hashes[..count]).or_default().push_back(key);
        }
        // A shared location alone cannot decide between several events.
        free.retain(|_, candidates| count > 1 || candidates.len() == 1);

        new.retain(|key, hashes| {
            let Some(found) = free.get_mut(&hashes[..count]).and_then(VecDeque::pop_front) else {
                return true;
            };
            taken.insert(found);
            matches.insert(key.clone(), found.clone());
            false
        });
    }
    matches
}

impl<'a> Traits<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let [key, hashes @ ..] = <[&str; 4]>::try_from(Vec::from_iter(text.split(' '))).ok()?;
        // After the identity, a key has `-NUMBER` unless it is the first in its group, and then `NO_UID`.
        let identity = key.split(['-', '@']).next()?;
        Some(Self { identity, key, hashes })
    }
}
