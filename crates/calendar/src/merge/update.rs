//! Merges a reimported event into the stored one, part by part.
//!
//! Each JSON member of the event merges separately, as do each override, each participant, and the time fields as a whole.
//! The [`Baseline`] has a hash of each part as it was last imported. "Ours" is the stored value, and "theirs" is the
//! file's.
//!
//! For example, if a user changed the title here and the file changes the location, both changes stay. If both changed the
//! title, the file wins only if it has a higher sequence or is at least as recent.

use std::cell::{LazyCell, OnceCell};
use std::collections::BTreeSet;

use serde_json::Value;

use super::baseline::Baseline;
use super::parts::{self, Parts, SCHEDULE};
use super::{Incoming, Merged, Note, PRIVACY, is_export_of, is_later, sequence};
use crate::ical::KEPT;
use crate::object::Object;
use crate::occurrences::lost::lost;
use crate::three_way::{self, Outcome};

/// Merges a whole event, part by part. With `overwrite`, the file wins over later edits and higher sequences.
pub(super) fn update(stored: &Object, incoming: &Incoming, overwrite: bool) -> Merged {
    let ours = Parts::of(stored);
    let theirs = Parts::of(&incoming.event);
    let found = sequence(&incoming.event);
    let current = sequence(stored);

    if found < current && !overwrite {
        // Calendar apps raise the sequence too, so a file that repeats its last one is not outdated.
        let baseline = Baseline::of(stored);
        let repeats_sequence =
            baseline.is_known() && baseline.has("sequence", theirs.get("sequence"));
        if !repeats_sequence {
            return Note::Outdated { found, stored: current }.into();
        }
    }

    // Finding the stored event's time writes it as iCalendar, and only a conflict needs that.
    let is_file_newer = LazyCell::new(|| found > current || is_later(stored, incoming));
    let file_wins_conflicts = || *is_file_newer;
    let mut update = Update {
        stored,
        file: &incoming.event,
        baseline: OnceCell::new(),
        file_wins_all: overwrite || is_export_of(stored, incoming),
        file_wins_conflicts: &file_wins_conflicts,
        same: Vec::new(),
        taken: BTreeSet::new(),
        kept: Vec::new(),
        replaced: Vec::new(),
    };
    // The schedule comes first, because overrides depend on it.
    let mut names: BTreeSet<&str> = ours.names().chain(theirs.names()).collect();
    names.remove(SCHEDULE);
    for name in std::iter::once(SCHEDULE).chain(names) {
        update.decide(name, ours.get(name), theirs.get(name));
    }

    let event = update.apply(&theirs);
    let mut notes = Vec::new();
    notes.extend(labels(&update.kept).map(Note::Kept));
    notes.extend(labels(&update.replaced).map(Note::Replaced));
    Merged { event, notes }
}

/// The decisions about one event's parts.
struct Update<'a> {
    stored: &'a Object,
    file: &'a Object,
    /// Only a part that differs needs it.
    baseline: OnceCell<Baseline>,
    file_wins_all: bool,
    file_wins_conflicts: &'a dyn Fn() -> bool,
    /// The parts that already have the file's value.
    same: Vec<&'a str>,
    /// The parts that take the file's value.
    taken: BTreeSet<&'a str>,
    /// The parts that keep a stored value which differs from the file's.
    kept: Vec<&'a str>,
    /// The parts whose stored edits are lost.
    replaced: Vec<&'a str>,
}

impl<'a> Update<'a> {
    fn baseline(&self) -> &Baseline {
        self.baseline.get_or_init(|| Baseline::of(self.stored))
    }

    /// Adds a part to `same`, `taken` or `kept`, unless it survives its omission.
    fn decide(&mut self, name: &'a str, our: Option<&Value>, their: Option<&Value>) {
        if their.is_none() && self.survives_omission(name) {
            return;
        }
        let outcome = three_way::merge(our, their, |value| self.baseline().has(name, value));
        if outcome == Outcome::Same {
            self.same.push(name);
            return;
        }

        let is_override = Parts::occurrence(name).is_some();
        // The schedule is decided first.
        let is_schedule_kept = self.kept.first() == Some(&SCHEDULE);
        let is_moved_here = is_schedule_kept && self.stored.get("start") != self.file.get("start");
        let last_message = self.baseline().message(name).filter(|message| message.wrote(our));
        let take = match last_message {
            _ if self.file_wins_all => true,
            // The file's overrides belong to the file's schedule, which was not taken.
            _ if is_override && is_moved_here => false,
            // A scheduling message wrote this override, so the sequences decide.
            Some(message) => {
                let own = their.and_then(|patch| patch["sequence"].as_u64());
                let own = own.unwrap_or_else(|| sequence(self.file));
                if own == message.sequence { their.is_some() } else { own > message.sequence }
            }
            // Without a baseline, any difference counts as a conflict.
            None if !self.baseline().is_known() => (self.file_wins_conflicts)(),
            None if outcome == Outcome::Conflict && (self.file_wins_conflicts)() => {
                self.replaced.push(name);
                true
            }
            None => outcome == Outcome::Applied,
        };

        if take {
            self.taken.insert(name);
        } else {
            self.kept.push(name);
        }
    }

    /// Whether a part that the file lacks stays without a note.
    fn survives_omission(&self, name: &str) -> bool {
        let is_timed = |part: &&str| *part == SCHEDULE || Parts::occurrence(part).is_some();
        match name {
            // Only an explicit null removes the privacy.
            PRIVACY => !self.file.contains_key(PRIVACY),
            // Times that were edited here may still need their zone's definition.
            "timeZones" => self.kept.iter().any(is_timed),
            // Other programs do not know Fasti's own members.
            _ => Parts::is_own(name),
        }
    }

    /// The stored event with the taken parts, or `None` if there are none.
    fn apply(&mut self, theirs: &Parts<'_>) -> Option<Object> {
        if self.taken.is_empty() {
            return None;
        }
        let mut merged = self.stored.clone();
        self.taken.iter().for_each(|name| parts::copy(name, self.file, &mut merged));

        // An edit of an occurrence that the new schedule lacks would add a second occurrence.
        let orphans = if self.taken.contains(SCHEDULE) { lost(&merged) } else { Vec::new() };
        let orphans: BTreeSet<String> = orphans.into_iter().collect();
        let is_orphan = |name: &str| Parts::occurrence(name).is_some_and(|id| orphans.contains(id));
        for name in self.kept.extract_if(.., |name| is_orphan(name)) {
            parts::copy(name, self.file, &mut merged);
            self.replaced.push(name);
        }

        parts::adopt_lines(self.file, &self.kept, &mut merged);
        let mut baseline = Baseline::of(self.stored);
        for name in self.same.iter().chain(&self.taken) {
            baseline.record(name, theirs.get(name));
        }
        baseline.store(&mut merged);
        Some(merged)
    }
}

/// The parts' names for a note, without preserved lines. `None` if that leaves none.
fn labels(parts: &[&str]) -> Option<Vec<String>> {
    let shown = parts.iter().copied().filter(|name| !name.starts_with(KEPT));
    let mut labels: Vec<String> = shown.map(Parts::label).collect();
    labels.dedup();
    (!labels.is_empty()).then_some(labels)
}
