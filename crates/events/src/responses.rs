//! The response layer: each attendee's answer to a series or to one occurrence.
//!
//! A response is the field `participationStatus`. An edit that reschedules resets the responses among its ancestors. To
//! catch concurrent ones, each response has a *stamp* that names the time it was given for. Readers never see stamps,
//! and see a response to another time as unanswered.
//!
//! For example, Ann accepts a meeting at 9:00 while another office moves it to 10:00. After the merge, her stamp still
//! names 9:00, so she is asked again.
//!
//! The functions work on an event's flat fields, by path. An *override* is the patch for one occurrence. Its keys are
//! paths themselves, so they appear escaped: `recurrenceOverrides/ID/participants~11~1participationStatus`.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_base::person::User;

use super::event::{self, FieldEdits, Flat, Leaf};
use super::meeting::Meeting;
use super::overrides::{self, OVERRIDES};
use super::participant::{PARTICIPANTS, Response};
use super::place::says_when;
use super::privacy::Privacy;
use super::timing;

/// The member that holds the stamps, by the path of their response.
pub(crate) const STAMPS: &str = "fasti:responses";
/// Release 0.1 would show stamps as content.
pub(crate) const STAMPS_LEVEL: Level = Level(2);
const STATUS: &str = "participationStatus";

/// Identifies one response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Slot {
    /// The recurrence ID. `None` for the series.
    pub occurrence: Option<String>,
    /// The participant's ID.
    pub participant: String,
}

impl Slot {
    /// A participant's response to one occurrence, or to the series for `None`.
    pub fn new(occurrence: Option<&str>, participant: &str) -> Self {
        Self { occurrence: occurrence.map(str::to_owned), participant: participant.to_owned() }
    }

    /// The response that a field path holds. `None` for other fields.
    pub fn parse(path: &str) -> Option<Self> {
        if !path.ends_with(STATUS) {
            return None;
        }

        let mut keys: Vec<String> = event::keys(path).collect();
        let mut occurrence = None;
        if let [first, id, pointer, rest @ ..] = &keys[..]
            && first == OVERRIDES
        {
            occurrence = Some(id.clone());
            keys = event::keys(pointer).chain(rest.iter().cloned()).collect();
        }
        match &keys[..] {
            [first, id, last] if first == PARTICIPANTS && last == STATUS => {
                Some(Self { occurrence, participant: id.clone() })
            }
            _ => None,
        }
    }

    /// The response's field path. It depends on whether the override replaces all participants, one participant, or
    /// only the response.
    pub fn path(&self, fields: &Flat) -> String {
        let participant = format!("{PARTICIPANTS}/{}", escape(&self.participant));
        let Some(id) = &self.occurrence else { return format!("{participant}/{STATUS}") };
        let prefix = overrides::prefix(id);
        let has = |member: &str| has_fields(fields, &format!("{prefix}{member}"));
        if has(PARTICIPANTS) {
            format!("{prefix}{participant}/{STATUS}")
        } else if has(&escape(&participant)) {
            format!("{prefix}{}/{STATUS}", escape(&participant))
        } else {
            prefix + &escape(&format!("{participant}/{STATUS}"))
        }
    }

    /// The edits that set this response.
    pub fn set(&self, fields: &Flat, response: Response) -> FieldEdits {
        event::carried_over(fields, &FieldEdits::from([(self.path(fields), Some(leaf(response)))]))
    }
}

/// The responses that an event states. Other occurrences inherit those of the series.
pub fn stated(fields: &Flat) -> impl Iterator<Item = (Slot, &String, &Leaf)> {
    fields.iter().filter_map(|(path, leaf)| Some((Slot::parse(path)?, path, leaf)))
}

/// Whether a field belongs to the response layer.
pub fn is_response(path: &str) -> bool {
    stamped_path(path).is_some() || Slot::parse(path).is_some()
}

/// Removes the stamps, and shows each response to another time as unanswered.
pub fn settle(mut fields: Flat) -> Flat {
    let stamps: Vec<(String, String, Leaf)> = stamps_in(&fields)
        .map(|(stamp_path, path, stamp)| (stamp_path.clone(), path, stamp.clone()))
        .collect();
    if stamps.is_empty() {
        return fields;
    }
    for (stamp_path, ..) in &stamps {
        fields.remove(stamp_path);
    }

    let event = event::unflatten(&fields);
    let moved = moved(&event);
    for (_, path, stamp) in stamps {
        let Some(slot) = Slot::parse(&path) else { continue };
        if !fields.contains_key(&path) {
            continue;
        }
        let Some(stamp) = Stamp::parse(&stamp, &event, &slot) else {
            fields.insert(path, leaf(Response::NeedsAction));
            continue;
        };
        for occurrence in stamp.unseen(&slot, &moved) {
            let path = occurrence.path(&fields);
            fields.entry(path).or_insert_with(|| leaf(Response::NeedsAction));
        }
        // Concurrent responses may leave the status of one and the stamp of another.
        fields.insert(path, Leaf::Text(stamp.status.to_owned()));
    }

    for path in dangling(&fields) {
        fields.remove(&path);
    }
    fields
}

/// Extends an edit so that it resets the responses to the times that it changes (RFC 6638, section 3.2.8).
///
/// The `editor` keeps their response. With `keeps_written`, so do attendees whose response the edit sets.
pub fn reset(before: &Flat, edits: &mut FieldEdits, editor: Option<&User>, keeps_written: bool) {
    let after = event::edited(before.clone(), edits);
    edits.extend(dangling(&after).into_iter().map(|path| (path, None)));
    if !edits.keys().any(|path| says_when(path) && !is_response(path)) {
        return;
    }

    let old = event::unflatten(before);
    let new = event::unflatten(&after);
    let meeting = Meeting::of(&new);
    let is_rescheduled = timing::is_rescheduled(&old, &new);
    let is_editor = |address: &str| editor.is_some_and(|user| user.has_address(address));

    for occurrence in changed_times(&old, &new, is_rescheduled) {
        for attendee in meeting.at(occurrence).iter().filter(|one| meeting.is_attendee(one)) {
            let slot = Slot::new(occurrence, attendee.id());
            let path = slot.path(&after);

            let is_unanswered = attendee.response() == Response::NeedsAction;
            let is_kept_by_edit = keeps_written && edits.contains_key(&path);
            // An occurrence without a response of its own inherits the series' reset.
            let inherits_reset = is_rescheduled && !after.contains_key(&path);
            let keeps = is_unanswered
                || attendee.address().is_some_and(is_editor)
                || is_kept_by_edit
                || inherits_reset;
            if !keeps {
                edits.extend(slot.set(&after, Response::NeedsAction));
            }
        }
    }
}

/// The parts of an event that need new responses: the series, as `None`, and overrides by recurrence ID.
fn changed_times<'a>(old: &Object, new: &'a Object, is_rescheduled: bool) -> Vec<Option<&'a str>> {
    let mut changed = Vec::new();
    if is_rescheduled {
        changed.push(None);
    }
    for (id, patch) in overrides::all(new) {
        if overrides::is_excluded(patch) {
            continue;
        }
        let existed = old.get(OVERRIDES).is_some_and(|all| all.get(id).is_some());
        let is_new_in_rescheduled_series = is_rescheduled && !existed;
        if is_new_in_rescheduled_series || !timing::is_same_time(old, new, Some(id)) {
            changed.push(Some(id.as_str()));
        }
    }
    changed
}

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

    let mut by_member: BTreeMap<(String, String), Vec<OverrideWrite>> = BTreeMap::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| path.starts_with(OVERRIDES)) {
        let Some(leaf) = leaf else { continue };
        if let Some((member, write)) = series_edit.classify(path, leaf) {
            by_member.entry(member).or_default().push(write);
        }
    }

    // A member that only repeats the series' old value is left out of the override, so that it inherits the new one.
    let repeated = by_member.into_values().filter(|writes| writes.iter().all(|write| write.is_old));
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

/// A field that an edit sets in an override.
struct OverrideWrite {
    path: String,
    /// Whether it has the value that the series had before the edit.
    is_old: bool,
}

impl SeriesEdit<'_> {
    /// Describes a write to an override, and returns it with its recurrence ID and the member that it belongs to.
    /// `None` if that member does not follow the series.
    fn classify(&self, path: &str, leaf: &Leaf) -> Option<((String, String), OverrideWrite)> {
        let keys: Vec<String> = event::keys(path).collect();
        let [_, id, pointer, rest @ ..] = &keys[..] else { return None };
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

        let is_old = if is_removed_participant {
            true
        } else if member == "start" {
            has_shifted
        } else {
            self.series_had(&series_path, leaf)
        };
        Some(((id.clone(), member), OverrideWrite { path: path.to_owned(), is_old }))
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
                leaf.to_json().is_null() && !self.before.keys().any(|old| old.starts_with(path))
            }
        }
    }
}

/// The changes to stamps that go with an edit. `stored` has the stamps, and `after` is the visible result.
pub fn stamps(stored: &Flat, after: &Flat, edits: &FieldEdits, level: Level) -> FieldEdits {
    let event = event::unflatten(after);
    let meeting = Meeting::of(&event);
    let moved = moved(&event);
    let is_answered =
        |path: &str| after.get(path).is_some_and(|status| *status != leaf(Response::NeedsAction));

    // A response that survives a change of time holds for the new time.
    let surviving = stamps_in(stored)
        .filter(|(_, path, stamp)| {
            is_answered(path) && is_outdated(path, stamp, after, &event, &moved)
        })
        .map(|(_, path, _)| path);

    let mut changes = FieldEdits::new();
    for path in edits.keys().cloned().chain(surviving) {
        let Some(slot) = Slot::parse(&path) else { continue };
        let stamp_path = format!("{STAMPS}/{}", escape(&path));
        let participant = meeting.get(slot.occurrence.as_deref(), &slot.participant);
        let is_attendee = participant.is_some_and(|one| meeting.is_attendee(one));

        let needs_stamp = level >= STAMPS_LEVEL && is_answered(&path) && is_attendee;
        if needs_stamp && let Some(status) = after.get(&path).and_then(Leaf::as_str) {
            changes.insert(stamp_path, Some(new_stamp(status, &slot, after, &event, &moved)));
        } else if stored.contains_key(&stamp_path) {
            changes.insert(stamp_path, None);
        }
    }
    changes
}

/// Whether a stamp is for another time, or misses a moved occurrence that inherits its response.
fn is_outdated(
    path: &str,
    stamp: &Leaf,
    fields: &Flat,
    event: &Object,
    moved: &[(&str, String)],
) -> bool {
    let Some(slot) = Slot::parse(path) else { return false };
    let Some(stamp) = Stamp::parse(stamp, event, &slot) else { return true };
    stamp.unseen(&slot, moved).iter().any(|occurrence| is_inherited(occurrence, fields))
}

/// Writes a [`Stamp`] for the event's current time.
fn new_stamp(
    status: &str,
    slot: &Slot,
    fields: &Flat,
    event: &Object,
    moved: &[(&str, String)],
) -> Leaf {
    let mut words = vec![status.to_owned(), timing::digest(event, slot.occurrence.as_deref())];
    if slot.occurrence.is_none() {
        let inherits = |id: &str| is_inherited(&Slot::new(Some(id), &slot.participant), fields);
        let covered = moved.iter().filter(|(id, _)| inherits(id));
        words.extend(covered.map(|(_, digest)| digest.clone()));
    }
    Leaf::Text(words.join(" "))
}

/// Whether an occurrence takes this response from the series, because it has none of its own.
fn is_inherited(occurrence: &Slot, fields: &Flat) -> bool {
    !fields.contains_key(&occurrence.path(fields))
}

/// A status, the digest of the time that it answers and, for a series, those of its moved occurrences. It is stored as
/// these words, separated by spaces.
struct Stamp<'a> {
    status: &'a str,
    moved: Vec<&'a str>,
}

impl<'a> Stamp<'a> {
    /// `None` unless the stamp is for the current time.
    fn parse(stamp: &'a Leaf, event: &Object, slot: &Slot) -> Option<Self> {
        let mut words = stamp.as_str()?.split(' ');
        let status = words.next()?;
        let digest = words.next()?;
        if digest != timing::digest(event, slot.occurrence.as_deref()) {
            return None;
        }
        Some(Self { status, moved: words.collect() })
    }

    /// The occurrences that were moved without the knowledge of an attendee who answered the series.
    fn unseen(&self, slot: &Slot, moved: &[(&str, String)]) -> Vec<Slot> {
        if slot.occurrence.is_some() {
            return Vec::new();
        }
        let unseen = moved.iter().filter(|(_, digest)| !self.moved.contains(&digest.as_str()));
        unseen.map(|(id, _)| Slot::new(Some(id), &slot.participant)).collect()
    }
}

/// The recurrence IDs and digests of the moved occurrences.
fn moved(event: &Object) -> Vec<(&str, String)> {
    timing::moved_occurrences(event).map(|id| (id, timing::digest(event, Some(id)))).collect()
}

/// Each stamp's path, the path of its response, and its value.
fn stamps_in(fields: &Flat) -> impl Iterator<Item = (&String, String, &Leaf)> {
    let from = fields.range(format!("{STAMPS}/")..);
    from.map_while(|(path, leaf)| Some((path, stamped_path(path)?, leaf)))
}

/// The path of the response that a stamp's path stands for. `None` for other fields.
fn stamped_path(path: &str) -> Option<String> {
    event::keys(path.strip_prefix(STAMPS)?.strip_prefix('/')?).next()
}

/// The responses to single occurrences from participants who were removed. They would invalidate their override.
fn dangling(fields: &Flat) -> Vec<String> {
    let dangling = stated(fields).filter(|(slot, path, _)| is_dangling(fields, slot, path));
    dangling.map(|(_, path, _)| path.clone()).collect()
}

fn is_dangling(fields: &Flat, slot: &Slot, path: &str) -> bool {
    let Some(id) = &slot.occurrence else { return false };
    let prefix = overrides::prefix(id);
    let participant = format!("{PARTICIPANTS}/{}", escape(&slot.participant));

    // A leaf, such as null, in place of the participant or of all participants removes them from the occurrence.
    let is_leaf = |member: &str| fields.contains_key(&format!("{prefix}{member}"));
    if is_leaf(&escape(&participant)) || is_leaf(PARTICIPANTS) {
        return true;
    }

    let patches_only_response = path == prefix + &escape(&format!("{participant}/{STATUS}"));
    patches_only_response && !has_fields(fields, &participant)
}

/// The paths of the people who are invited to the series.
fn guest_paths(fields: &Flat) -> BTreeSet<String> {
    let event = event::unflatten(fields);
    let meeting = Meeting::of(&event);
    let guests = meeting.at(None).iter().filter(|one| meeting.is_attendee(one));
    guests.map(|guest| format!("{PARTICIPANTS}/{}", escape(guest.id()))).collect()
}

/// Whether there is a field below a path.
fn has_fields(fields: &Flat, parent: &str) -> bool {
    let start = format!("{parent}/");
    fields.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start))
}

fn leaf(response: Response) -> Leaf {
    Leaf::Text(response.as_str().to_owned())
}

/// RFC 6901, section 3.
fn escape(key: &str) -> String {
    key.replace('~', "~0").replace('/', "~1")
}
