//! The response layer: each attendee's answer to a series or to one occurrence.
//!
//! A response is the field `participationStatus`. An edit that reschedules resets the responses among its ancestors. To
//! catch concurrent ones, each response has a *stamp* that names the time it was given for. Readers never see stamps,
//! and see a response to another time as unanswered.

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
    let stamps: Vec<(String, String, Leaf)> =
        stamps_in(&fields).map(|(path, of, leaf)| (path.clone(), of, leaf.clone())).collect();
    if stamps.is_empty() {
        return fields;
    }
    stamps.iter().for_each(|(path, ..)| drop(fields.remove(path)));
    let event = event::unflatten(&fields);
    let moved = moved(&event);
    for (_, path, stamp) in stamps {
        let Some(slot) = Slot::parse(&path).filter(|_| fields.contains_key(&path)) else {
            continue;
        };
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
    dangling(&fields).iter().for_each(|path| drop(fields.remove(path)));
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
    let (old, new) = (event::unflatten(before), event::unflatten(&after));
    let (meeting, is_rescheduled) = (Meeting::of(&new), timing::is_rescheduled(&old, &new));
    let is_moved = |id: &&str| {
        let existed = old.get(OVERRIDES).is_some_and(|all| all.get(id).is_some());
        is_rescheduled && !existed || !timing::is_same_time(&old, &new, Some(id))
    };
    let live = overrides::all(&new).filter(|(_, patch)| !overrides::is_excluded(patch));
    let occurrences = live.map(|(id, _)| id.as_str()).filter(is_moved).map(Some);
    for occurrence in is_rescheduled.then_some(None).into_iter().chain(occurrences) {
        for attendee in meeting.at(occurrence).iter().filter(|one| meeting.is_attendee(one)) {
            let slot = Slot::new(occurrence, attendee.id());
            let path = slot.path(&after);
            let keeps = attendee.response() == Response::NeedsAction
                || editor
                    .zip(attendee.address())
                    .is_some_and(|(user, address)| user.has_address(address))
                || keeps_written && edits.contains_key(&path)
                || is_rescheduled && !after.contains_key(&path);
            if !keeps {
                edits.extend(slot.set(&after, Response::NeedsAction));
            }
        }
    }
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
    let inherits = |id: &str, participant: &str| {
        let has = |member: &str| has_fields(before, &(overrides::prefix(id) + &escape(member)));
        has_fields(before, &format!("{OVERRIDES}/{id}")) && !has(PARTICIPANTS) && !has(participant)
    };
    let has_only_responses = |id: &str| {
        let prefix = overrides::prefix(id);
        let mut own = before
            .range(prefix.clone()..)
            .take_while(|(path, _)| path.starts_with(&prefix))
            .peekable();
        own.peek().is_some()
            && own.all(|(path, _)| is_response(path) || path.ends_with("/sequence"))
    };
    // By recurrence ID and member: each written path, and whether it has the series' old value.
    let mut written: BTreeMap<(String, String), Vec<(String, bool)>> = BTreeMap::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| path.starts_with(OVERRIDES)) {
        let keys: Vec<String> = event::keys(path).collect();
        let ([_, id, pointer, rest @ ..], Some(leaf)) = (&keys[..], leaf) else { continue };
        // An app that moves the series also moves the recurrence ID, and keeps the old one as the start.
        let start = edits
            .get(&(overrides::prefix(id) + "start"))
            .and_then(|start| start.as_ref()?.as_str());
        let has_shifted = edits.contains_key("start") && start.is_some_and(has_only_responses);
        let in_series =
            rest.iter().fold(pointer.clone(), |parent, key| format!("{parent}/{}", escape(key)));
        // Each participant follows separately.
        let depth = if in_series.starts_with(PARTICIPANTS) { 2 } else { 1 };
        let member = in_series.split('/').take(depth).collect::<Vec<_>>().join("/");
        let is_removed = depth == 2 && has_fields(before, &member) && !has_fields(&after, &member);
        let follows = has_shifted
            || has_only_responses(id)
            || is_removed && private_guests.contains(&member) && inherits(id, &member);
        if follows && (is_removed || !is_response(path)) {
            let is_old = match before.get(&in_series) {
                _ if is_removed => true,
                _ if member == "start" => has_shifted,
                Some(old) => old == leaf,
                None => {
                    leaf.to_json().is_null()
                        && !before.keys().any(|path| path.starts_with(&in_series))
                }
            };
            written.entry((id.clone(), member)).or_default().push((path.clone(), is_old));
        }
    }
    for paths in written.values().filter(|paths| paths.iter().all(|(_, is_old)| *is_old)) {
        for (path, _) in paths {
            if before.contains_key(path) {
                edits.insert(path.clone(), None);
            } else {
                edits.remove(path);
            }
        }
    }
}

/// The changes to stamps that go with an edit. `stored` has the stamps, and `after` is the visible result.
pub fn stamps(stored: &Flat, after: &Flat, edits: &FieldEdits, level: Level) -> FieldEdits {
    let event = event::unflatten(after);
    let (meeting, moved) = (Meeting::of(&event), moved(&event));
    let is_answered =
        |path: &str| after.get(path).is_some_and(|status| *status != leaf(Response::NeedsAction));
    let is_unseen = |occurrence: &Slot| !after.contains_key(&occurrence.path(after));
    let is_outdated = |path: &str, stamp: &Leaf| {
        Slot::parse(path).is_some_and(|slot| {
            Stamp::parse(stamp, &event, &slot)
                .is_none_or(|stamp| stamp.unseen(&slot, &moved).iter().any(is_unseen))
        })
    };
    // A response that survives a change of time holds for the new time.
    let surviving = stamps_in(stored)
        .filter(|(_, path, stamp)| is_answered(path) && is_outdated(path, stamp))
        .map(|(_, path, _)| path);
    let mut changes = FieldEdits::new();
    for path in edits.keys().cloned().chain(surviving) {
        let Some(slot) = Slot::parse(&path) else { continue };
        let (key, occurrence) = (format!("{STAMPS}/{}", escape(&path)), slot.occurrence.as_deref());
        let attendee = meeting.get(occurrence, &slot.participant);
        let needs_stamp = level >= STAMPS_LEVEL
            && is_answered(&path)
            && attendee.is_some_and(|one| meeting.is_attendee(one));
        if let Some(status) = after.get(&path).and_then(Leaf::as_str).filter(|_| needs_stamp) {
            let mut words = vec![status.to_owned(), timing::digest(&event, occurrence)];
            let inherits = |id: &str| is_unseen(&Slot::new(Some(id), &slot.participant));
            let seen = moved.iter().filter(|(id, _)| occurrence.is_none() && inherits(id));
            words.extend(seen.map(|(_, digest)| digest.clone()));
            changes.insert(key, Some(Leaf::Text(words.join(" "))));
        } else if stored.contains_key(&key) {
            changes.insert(key, None);
        }
    }
    changes
}

/// A status, the digest of the time that it answers and, for a series, those of its moved occurrences.
struct Stamp<'a> {
    status: &'a str,
    moved: Vec<&'a str>,
}

impl<'a> Stamp<'a> {
    /// `None` unless the stamp is for the current time.
    fn parse(stamp: &'a Leaf, event: &Object, slot: &Slot) -> Option<Self> {
        let mut words = stamp.as_str()?.split(' ');
        let (status, digest) = (words.next()?, words.next()?);
        (digest == timing::digest(event, slot.occurrence.as_deref()))
            .then(|| Self { status, moved: words.collect() })
    }

    /// The occurrences that were moved without the knowledge of an attendee who answered the series.
    fn unseen(&self, slot: &Slot, moved: &[(&str, String)]) -> Vec<Slot> {
        let is_unseen = |digest: &str| slot.occurrence.is_none() && !self.moved.contains(&digest);
        let unseen = moved.iter().filter(|(_, digest)| is_unseen(digest));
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

fn stamped_path(path: &str) -> Option<String> {
    event::keys(path.strip_prefix(STAMPS)?.strip_prefix('/')?).next()
}

/// The responses to single occurrences from participants who were removed. They would invalidate their override.
fn dangling(fields: &Flat) -> Vec<String> {
    let is_dangling = |slot: &Slot, path: &str| {
        let Some(id) = &slot.occurrence else { return false };
        let participant = format!("{PARTICIPANTS}/{}", escape(&slot.participant));
        let (prefix, start) = (overrides::prefix(id), format!("{participant}/"));
        let is_in_series =
            fields.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start));
        let is_removed_here = [escape(&participant), PARTICIPANTS.to_owned()]
            .iter()
            .any(|member| fields.contains_key(&format!("{prefix}{member}")));
        is_removed_here || !is_in_series && path == prefix + &escape(&(start + STATUS))
    };
    let dangling = stated(fields).filter(|(slot, path, _)| is_dangling(slot, path));
    dangling.map(|(_, path, _)| path.clone()).collect()
}

/// The paths of the people who are invited to the series.
fn guest_paths(fields: &Flat) -> BTreeSet<String> {
    let event = event::unflatten(fields);
    let meeting = Meeting::of(&event);
    let guests = meeting.at(None).iter().filter(|one| meeting.is_attendee(one));
    guests.map(|guest| format!("{PARTICIPANTS}/{}", escape(guest.id()))).collect()
}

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
