//! Applies a series' changes to an occurrence if it differs from the series only by attendees' responses.
//!
//! When Ann declines March 2, that day gets an override with only her response. iCalendar has no patches, so apps see a full
//! copy of the series there. If the organizer then renames the series from "Sync" to "Review", the app sends March 2 back
//! with the title "Sync". That looks like a deliberate title for one day. [`follow_series`] drops it, so that March 2 becomes
//! "Review" too.
//!
//! So an override follows its series in three cases:
//!
//! - It had only responses, as above.
//! - It had only responses, and the app has *shifted* it to a new recurrence ID because the series moved.
//! - A guest was removed from a private series. Even an override with other changes then loses that guest.
//!
//! An event is a map from field paths to values, and an edit maps paths to new values or `None`. An override's keys are paths
//! themselves, so they appear escaped: `recurrenceOverrides/ID/participants~11~1participationStatus`.

use std::collections::{BTreeMap, BTreeSet};

use super::{escape, has_fields, is_response};
use crate::event::{self, FieldEdits, Flat, Leaf};
use crate::meeting::Meeting;
use crate::overrides::{self, OVERRIDES};
use crate::participant::PARTICIPANTS;
use crate::privacy::Privacy;

/// Makes the occurrences that have only responses follow a change of their series.
///
/// iCalendar repeats all values in such an occurrence, so apps send it back with the series' old ones.
/// A guest who is removed from a private series also leaves its edited occurrences, which would let them read it.
pub fn follow_series(before: &Flat, edits: &mut FieldEdits) {
    if !edits.keys().any(|path| path.starts_with(OVERRIDES)) {
        return;
    }
    let after = event::edited(before.clone(), edits);
    let is_public = Privacy::of_fields(&after) == Privacy::Public;
    let private_guests = if is_public { BTreeSet::new() } else { guest_paths(before) };
    let series_edit = SeriesEdit { before, after: &after, edits, private_guests };

    let mut by_member: BTreeMap<OverrideMember, Vec<OverrideWrite>> = BTreeMap::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| path.starts_with(OVERRIDES)) {
        let Some(leaf) = leaf else { continue };
        if let Some((member, write)) = series_edit.classify(path, leaf) {
            by_member.entry(member).or_default().push(write);
        }
    }

    // A member that only repeats the series' old value is left out of the override, so that it inherits the new one.
    let repeated =
        by_member.into_values().filter(|writes| writes.iter().all(|write| write.repeats_series));
    for write in repeated.flatten() {
        if before.contains_key(&write.path) {
            edits.insert(write.path, None);
        } else {
            edits.remove(&write.path);
        }
    }
}

/// The edit that [`follow_series`] examines.
struct SeriesEdit<'a> {
    before: &'a Flat,
    after: &'a Flat,
    edits: &'a FieldEdits,
    /// The paths of the series' guests before the edit. Empty if the series is public after it.
    private_guests: BTreeSet<String>,
}

/// A part of an override that follows the series as a whole or not at all: a member such as `locations`, or one participant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OverrideMember {
    recurrence_id: String,
    /// Its path in the series.
    path: String,
}

/// A field that an edit sets in an override.
struct OverrideWrite {
    path: String,
    /// Whether it only repeats what the series gave the occurrence before the edit: a value, a participant who is now removed,
    /// or the start from before a shift.
    repeats_series: bool,
}

impl SeriesEdit<'_> {
    /// Describes a write to an override, and returns it with the member that it belongs to.
    /// `None` if that member does not follow the series.
    fn classify(&self, path: &str, leaf: &Leaf) -> Option<(OverrideMember, OverrideWrite)> {
        let keys: Vec<String> = event::keys(path).collect();
        let [_, id, pointer, rest @ ..] = &keys[..] else { return None };
        // The path of the same field in the series.
        let series_path =
            rest.iter().fold(pointer.clone(), |parent, key| format!("{parent}/{}", escape(key)));

        // Each participant follows separately.
        let is_participant = series_path.starts_with(PARTICIPANTS);
        let depth = if is_participant { 2 } else { 1 };
        let member = series_path.split('/').take(depth).collect::<Vec<_>>().join("/");
        let is_removed_participant =
            is_participant && has_fields(self.before, &member) && !has_fields(self.after, &member);
        if is_response(path) && !is_removed_participant {
            return None;
        }

        let has_shifted = self.has_shifted(id);
        let is_removed_guest = is_removed_participant
            && self.private_guests.contains(&member)
            && self.inherited(id, &member);
        let follows = has_shifted || self.had_only_responses(id) || is_removed_guest;
        if !follows {
            return None;
        }

        let repeats_series = if is_removed_participant {
            true
        } else if member == "start" {
            has_shifted
        } else {
            self.series_had(&series_path, leaf)
        };
        let member = OverrideMember { recurrence_id: id.clone(), path: member };
        Some((member, OverrideWrite { path: path.to_owned(), repeats_series }))
    }

    /// Whether an override is one with only responses, under a new recurrence ID. An app that moves the series also moves
    /// the recurrence ID, and keeps the old one as the start.
    fn has_shifted(&self, id: &str) -> bool {
        let start = self.edits.get(&(overrides::prefix(id) + "start"));
        let old_id = start.and_then(|start| start.as_ref()?.as_str());
        self.edits.contains_key("start") && old_id.is_some_and(|id| self.had_only_responses(id))
    }

    /// Whether an override existed, and held nothing but responses and a sequence number.
    fn had_only_responses(&self, id: &str) -> bool {
        let prefix = overrides::prefix(id);
        let from_prefix = self.before.range(prefix.clone()..).map(|(path, _)| path);
        let mut paths = from_prefix.take_while(|path| path.starts_with(&prefix)).peekable();
        paths.peek().is_some() && paths.all(|path| is_response(path) || path.ends_with("/sequence"))
    }

    /// Whether an override existed, and took this participant from the series.
    fn inherited(&self, id: &str, participant: &str) -> bool {
        let had =
            |member: &str| has_fields(self.before, &(overrides::prefix(id) + &escape(member)));
        let existed = has_fields(self.before, &format!("{OVERRIDES}/{id}"));
        existed && !had(PARTICIPANTS) && !had(participant)
    }

    /// Whether the series had this value before the edit. Null matches an absent member.
    fn series_had(&self, path: &str, leaf: &Leaf) -> bool {
        match self.before.get(path) {
            Some(old) => old == leaf,
            None => {
                let next = self.before.range(path.to_owned()..).next();
                leaf.to_json().is_null() && !next.is_some_and(|(old, _)| old.starts_with(path))
            }
        }
    }
}

/// The paths of the people who are invited to the series.
fn guest_paths(fields: &Flat) -> BTreeSet<String> {
    let event = event::unflatten(fields);
    let meeting = Meeting::of(&event);
    let guests = meeting.at(None).iter().filter(|one| meeting.is_attendee(one));
    guests.map(|guest| format!("{PARTICIPANTS}/{}", escape(guest.id()))).collect()
}
