//! Tells apart events that have no UID and share their title and start.
//!
//! A reader numbers them by position. That changes when rows are added, removed or sorted, so each one takes the key
//! of the earlier row that it resembles.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_calendar::ical::NO_UID;

use crate::item::traits_hash;

/// Events by the hash of their title and start.
#[derive(Default)]
pub(crate) struct Twins(BTreeMap<String, Group>);

/// The hashes from `Item::traits`, by key.
type Group = BTreeMap<String, [String; 3]>;

impl Twins {
    pub(crate) fn add(&mut self, traits: &str) {
        if let Some((identity, key, hashes)) = parse(traits) {
            self.0
                .entry(identity.into())
                .or_default()
                .insert(key.into(), hashes.map(str::to_owned));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The keys of the events that one with these traits may be.
    pub(crate) fn resembling(&self, traits: &str) -> Option<Vec<String>> {
        let (identity, _, [location, ..]) = parse(traits)?;
        let group = self.0.get(identity)?;
        let similar = group.iter().filter(|(_, hashes)| group.len() == 1 || hashes[0] == location);
        Some(similar.map(|(key, _)| key.clone()).collect())
    }

    /// The keys that replace those of these events.
    pub(crate) fn match_with(self, earlier: &Self) -> BTreeMap<String, String> {
        let mut keys = BTreeMap::new();
        for (identity, mut new) in self.0 {
            let Some(old) = earlier.0.get(&identity) else { continue };
            let mut taken = BTreeSet::new();
            // An event without twins may change its location too, and a single one may get its first.
            let lacks_location = |hashes: &[String; 3]| hashes[0] == traits_hash(&[None]);
            let is_single = old.len() == 1 && (new.len() == 1 || old.values().all(lacks_location));
            let fewest = usize::from(!is_single);
            for count in (fewest..=3).rev() {
                let mut free: BTreeMap<&[String], VecDeque<&String>> = BTreeMap::new();
                for (key, hashes) in old.iter().filter(|(key, _)| !taken.contains(key)) {
                    free.entry(&hashes[..count]).or_default().push_back(key);
                }
                // A shared location alone cannot decide between several events.
                free.retain(|_, candidates| count > 1 || candidates.len() == 1);
                new.retain(|key, hashes| {
                    let found = free.get_mut(&hashes[..count]).and_then(VecDeque::pop_front);
                    taken.extend(found);
                    keys.extend(found.map(|found| (key.clone(), found.clone())));
                    found.is_none()
                });
            }
            let numbered = (1..).map(|number| format!("{identity}-{number}{NO_UID}"));
            keys.extend(new.into_keys().zip(numbered.filter(|key| !old.contains_key(key))));
        }
        keys
    }
}

fn parse(traits: &str) -> Option<(&str, &str, [&str; 3])> {
    let [key, hashes @ ..] = <[&str; 4]>::try_from(Vec::from_iter(traits.split(' '))).ok()?;
    Some((key.split(['-', '@']).next()?, key, hashes))
}
