//! The response layer: each attendee's answer to a series or to one occurrence.
//!
//! A response is the field `participationStatus`, and a [`Slot`] identifies one. An edit that reschedules a meeting [`reset`]s
//! the responses that its author saw. To catch concurrent ones, each response also has a stamp that names the time it was
//! given for: see `stamping`.
//!
//! The functions work on an event's flat fields, by path. An override's keys are paths themselves, so they appear escaped,
//! with `~1` for `/`. Participant 1's response can therefore be in four places:
//!
//! | Path | Response to |
//! |---|---|
//! | `participants/1/participationStatus` | The series |
//! | `recurrenceOverrides/ID/participants/1/participationStatus` | An occurrence that replaces all participants |
//! | `recurrenceOverrides/ID/participants~11/participationStatus` | An occurrence that replaces this participant |
//! | `recurrenceOverrides/ID/participants~11~1participationStatus` | An occurrence that replaces only this response |

mod following;
mod stamping;

use fasti_base::error::Object;
use fasti_base::person::User;

pub use self::following::follow_series;
use self::stamping::stamped_path;
pub use self::stamping::{settle, stamps};
use super::event::{self, FieldEdits, Flat, Leaf};
use super::meeting::Meeting;
use super::overrides::{self, OVERRIDES};
use super::participant::{PARTICIPANTS, Response};
use super::place::says_when;
use super::timing;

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
