//! Compares an external system's copy of an event with the version that the system last received.
//!
//! If the event has also changed here since then, the two changes are concurrent. They merge, or
//! conflict, like the edits of two offices.
//!
//! - `ImportEdit::event` is the system's copy. It is `None` if the system deleted the event.
//! - The *common version* is the last one that both sides shared, `ImportEdit::before`. It is `None` if it is unknown.
//! - `seen` names the latest edits that the system had when its user changed the copy.
//! - `wanted` holds the changes in the copy that count as that user's edits.
//! - A *sequential* edit follows the current version. A concurrent one goes on a branch whose parents are `seen`, because an
//!   entry in the main log descends from all earlier ones.
//!
//! What a copy may write depends on whose calendar has it:
//!
//! | Owner | The copy writes |
//! |---|---|
//! | An attendee or a room | Its owner's responses ([`invitee`]) |
//! | The organizer, if the meeting came from other calendars | All shared fields, without a merge ([`organizer`]) |
//! | The organizer otherwise, or an unknown owner | Its user's changes ([`wanted`]), in sequence or on a [`branch`] |

mod answered_time;
mod base;
mod invitee;
mod organizer;
mod responses;
mod wanted;

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::{EntryHash, Incarnation};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::origin::{INVITE, UNVERIFIED};
use fasti_events::place::{CALENDAR, says_when};
use fasti_events::responses::{follow_series, is_response, reset};
use fasti_events::series_edit;
use fasti_events::series_move::Move;
use fasti_events::status::Status;
use fasti_model::{CopyOwner, ImportEdit, Observation, Scheduling};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::erasures::is_erased;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::calendars::rows::Effective;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::names::check_uid;
use fasti_state::rules::privacy::has_private_part;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{effective, history};
use serde_json::json;

use self::answered_time::answers_earlier_time;
pub(super) use self::answered_time::stamps;
pub(super) use self::organizer::settles_conflicts;
pub(crate) use self::responses::Responses;
use self::wanted::{difference, drop_late_write, drop_resource_responses, keep_private_details};
use super::target::{EditTarget, Resolved};
use super::{branch, privacy, seen};

/// An import of an event that exists here.
struct Comparison<'a> {
    state: State<'a>,
    target: &'a EditTarget<'a>,
    current: &'a WorkingCopy,
    import: &'a ImportEdit,
    observed: &'a Observation,
    /// An unused log, in case the edit is concurrent.
    branch_log: Incarnation,
}

/// Turns a system's copy into edits of the current version, or of the earlier one that the system had.
pub(super) fn compare(
    state: State<'_>,
    target: &EditTarget<'_>,
    import: &ImportEdit,
    observed: &Observation,
    branch_log: Incarnation,
) -> Result<Resolved, CommandError> {
    check_uid(target.uid())?;
    let mut resolved = match target.current() {
        Some(current) => {
            Comparison { state, target, current, import, observed, branch_log }.resolve()?
        }
        None => create(state, target, import)?,
    };

    // A calendar with an unknown owner may hold only an invitation. `UNVERIFIED` lets the organizer's copy overrule it.
    if let Resolved::Current(edits) | Resolved::Concurrent { edits, .. } = &mut resolved
        && let Some(source) = &observed.calendar
        && observed.has_organizer
        && import.owner == CopyOwner::Shared
        && changes_content(target.fields(), edits)
    {
        edits.insert(format!("{UNVERIFIED}/{source}"), Some(Leaf::Bool(true)));
    }
    Ok(resolved)
}

impl Comparison<'_> {
    fn resolve(&self) -> Result<Resolved, CommandError> {
        let Self { state, target, current, import, observed, .. } = *self;
        let uid = target.uid();

        if let Some(address) = import.owner.invitee() {
            return self.invitees_edits(address).map(Resolved::Current);
        }
        if organizer::replaces_other_copies(current, import, observed) {
            let copy = import.event.as_ref();
            let edits = organizer::replace_external(state, target, current.event.object(), copy)?;
            return Ok(Resolved::Current(edits));
        }

        let Effective { event: effective, is_hidden, .. } = effective::of(state, current);
        // Fasti itself cancels the copy of a policy that this office must not show. A restored node has no record of that.
        let is_canceled = import.event.as_ref().is_some_and(Status::has_cancellation);
        if is_hidden && is_canceled && import.before.is_none() {
            return Ok(Resolved::Outdated(history::heads(state, uid)));
        }

        let mut wanted = self.wanted_edits(effective.as_ref())?;
        let seen = base::heads(state, import, observed);
        // The copy is from before an erasure, and must not bring back the erased content.
        let subject = state.calendars.documents().about(uid);
        if !seen.is_empty() && is_erased(state.log.graph(), state.calendars, &subject, &seen) {
            return Ok(Resolved::Outdated(self.hashes(&seen)));
        }
        if drop_late_write(state, target, &observed.unwritten_since, &mut wanted) {
            return Ok(Resolved::Outdated(observed.unwritten_since.clone()));
        }

        privacy::protect_occurrences(state, target, &mut wanted)?;
        self.place_in_history(wanted, &seen, effective.is_some())
    }

    /// Returns the edits from the copy of the attendee or room with this address. A copy from before the meeting moved
    /// gives none.
    fn invitees_edits(&self, address: &str) -> Result<FieldEdits, CommandError> {
        let Self { state, target, current, import, observed, .. } = *self;
        let event = current.event.object();
        if answers_earlier_time(state, event, import) {
            return Ok(FieldEdits::new());
        }

        let mut edits = invitee::edits(state, target, event, import, address)?;
        // These services ask again after a move, so a moved copy's response is to its new time.
        if observed.scheduling == Scheduling::Service && current.event.policy().is_none() {
            let meeting = event::edited(target.fields().clone(), &edits);
            edits.extend(answered_time::repeated_response(&meeting, import));
        }
        Ok(edits)
    }

    /// The changes in the copy that count as its user's edits.
    fn wanted_edits(&self, effective: Option<&WorkingCopy>) -> Result<FieldEdits, CommandError> {
        let Self { state, target, current, import, .. } = *self;
        let uid = target.uid();
        let shown = &effective.unwrap_or(current).event;
        let mut wanted = difference(shown, import)?;
        wanted.retain(|path, _| !path.starts_with(UNVERIFIED));

        // A response to the meeting's old time must not count for its new one.
        if import.owner == CopyOwner::Shared
            && wanted.keys().any(|path| is_response(path))
            && answers_earlier_time(state, current.event.object(), import)
        {
            wanted.retain(|path, leaf| leaf.is_none() || !is_response(path));
        }
        drop_resource_responses(shown.object(), &mut wanted);

        // The system's copy may have labels and notes from before the latest decision.
        let may_have_labels = effective.is_some() || state.calendars.approvals().knows(uid);
        if may_have_labels && let Some(after) = &import.event {
            let before = import.before.as_ref().map_or(shown.object(), |(before, _)| before);
            wanted = seen::rebase(state, target, before, after, wanted)?;
        }

        if import.before.is_none()
            && has_private_part(state, uid, target.fields(), &FieldEdits::new())
        {
            keep_private_details(state, target, &mut wanted)?;
        }
        organizer::complete(state, target.fields(), import, &mut wanted);
        Ok(wanted)
    }

    /// Decides whether the edits follow the current version, or are concurrent with the edits after `seen`.
    fn place_in_history(
        &self,
        mut wanted: FieldEdits,
        seen: &[Index],
        has_effective_version: bool,
    ) -> Result<Resolved, CommandError> {
        let Self { state, target, import, .. } = *self;
        let uid = target.uid();
        let fields = target.fields();
        let is_sequential = self.hashes(seen) == history::heads(state, uid)
            || self.rebase_over_responses(seen, &mut wanted);

        // Private details have no history, and so no concurrent values.
        if has_private_part(state, uid, fields, &wanted) {
            // If the series has moved here, its occurrences have other IDs than in the system's copy.
            if let Some((common_version, _)) = &import.before
                && !wanted.contains_key("start")
                && let Some(moved) = Move::between(&event::flatten(common_version)?, fields)
            {
                wanted = moved.rebase(&wanted);
            }
            return self.sequential(&wanted, FieldEdits::new());
        }

        let was_seen = |at: Index| state.log.graph().is_ancestor(at, seen);
        let base = if is_sequential {
            fields
        } else {
            &history::fields_at(state, uid, was_seen).unwrap_or_default()
        };
        let marks = if has_effective_version {
            self.merge_with_pending(base, &mut wanted)
        } else {
            FieldEdits::new()
        };
        if is_sequential {
            return self.sequential(&wanted, marks);
        }

        // Some concurrent edits of a series can be combined with the current version right away.
        let edits = event::carried_over(base, &wanted);
        match series_edit::combine(base, fields, &edits) {
            Some(combined) => self.sequential(&combined, marks),
            None => self.concurrent(base, seen, edits, marks),
        }
    }

    /// Returns true if the system has missed edits, and all of them are responses. Those conflict with nothing, so the
    /// import can be sequential.
    ///
    /// A missed response is newer than the organizer's record of it. For an organizer's copy, this therefore drops a
    /// differing response from `wanted`.
    fn rebase_over_responses(&self, seen: &[Index], wanted: &mut FieldEdits) -> bool {
        if seen.is_empty() {
            return false;
        }
        let mut latest = FieldEdits::new();
        for (path, leaf) in self.unseen_fields(seen) {
            if !is_response(&path) {
                return false;
            }
            latest.insert(path, leaf);
        }

        if self.import.owner == CopyOwner::Organizer {
            // A response on which both agree still has to replace a concurrent one.
            wanted.retain(|path, leaf| {
                leaf.is_none() || latest.get(path).is_none_or(|own| own == leaf)
            });
        }
        !latest.is_empty()
    }

    /// Merges an edit of a policy's text with a change that awaits approval. The copy shows the adopted text even if it was
    /// delivered after that change, so its user has not seen the change.
    ///
    /// Returns the mark that lists a replaced change as a conflict, or no edits if none was replaced.
    fn merge_with_pending(&self, base: &Flat, wanted: &mut FieldEdits) -> FieldEdits {
        let Self { state, target, current, import, .. } = *self;
        let Some((common_version, _)) = &import.before else { return FieldEdits::new() };
        let record = PolicyRecord::now(state, target.uid());
        if record.version_to_restore().is_none() {
            return FieldEdits::new();
        }

        let merges = !record.applies_edits_at_once();
        let merge_level = merges.then(|| state.log.levels().active());
        seen::merge_copy(common_version, current.event.object(), base, merge_level, wanted)
    }

    /// Returns `wanted` as edits of the current version, together with the conflict `marks` from `merge_with_pending`.
    fn sequential(&self, wanted: &FieldEdits, marks: FieldEdits) -> Result<Resolved, CommandError> {
        let fields = self.target.fields();
        let mut edits = self.target.complete(event::carried_over(fields, wanted))?;
        if self.server_keeps_responses() {
            follow_series(fields, &mut edits);
            reset(fields, &mut edits, None, false);
        }
        edits.extend(marks);
        Ok(Resolved::Current(edits))
    }

    /// Returns the edits on a branch from `seen`, or `Resolved::Outdated` if they add nothing.
    ///
    /// `base` is the version at `seen`. It is empty if the two sides have no common version.
    fn concurrent(
        &self,
        base: &Flat,
        seen: &[Index],
        mut edits: FieldEdits,
        marks: FieldEdits,
    ) -> Result<Resolved, CommandError> {
        let Self { state, target, import, branch_log, .. } = *self;
        let uid = target.uid();
        let fields = target.fields();

        if self.server_keeps_responses() {
            follow_series(base, &mut edits);
        }
        // Only the system's own version shows which occurrences it added.
        let own = if base.is_empty() { fields } else { base };
        let mut own_after = event::unflatten(&event::edited(own.clone(), &edits));
        series_edit::complete(own, &mut own_after, &mut edits);

        edits.retain(|path, leaf| fields.get(path) != leaf.as_ref());
        if edits.is_empty() {
            return Ok(Resolved::Outdated(match import.before {
                Some(_) => self.hashes(seen),
                None => history::heads(state, uid),
            }));
        }

        // A value written here since then reached the system in a delivery whose response was lost.
        for (path, leaf) in self.unseen_fields(seen) {
            if edits.get(&path) == Some(&leaf) {
                edits.remove(&path);
            }
        }
        let mut edits = target.complete(edits)?;
        let after = target.after(&edits)?;
        if edits.is_empty() {
            return Ok(Resolved::Outdated(self.hashes(seen)));
        }

        // A conflict shows each side's whole schedule, and this edit has no ancestor that supplies the rest.
        let is_schedule = |path: &str| path != "status" && says_when(path) && !is_response(path);
        if base.is_empty() && edits.keys().any(|path| is_schedule(path)) {
            for (path, leaf) in fields.iter().filter(|(path, _)| is_schedule(path)) {
                edits.entry(path.clone()).or_insert_with(|| Some(leaf.clone()));
            }
        }

        edits.extend(marks);
        let branch = branch::position(state, uid, seen, branch_log);
        Ok(Resolved::Concurrent { edits, branch, after })
    }

    /// Whether the copy may still have the responses to a meeting's old time. A CalDAV server may keep them when the
    /// meeting moves.
    fn server_keeps_responses(&self) -> bool {
        self.observed.scheduling != Scheduling::Service
            && self.import.before.is_some()
            && self.current.event.object().contains_key(INVITE)
    }

    /// The fields of the edits that the system has not seen.
    fn unseen_fields(&self, seen: &[Index]) -> impl Iterator<Item = (String, Option<Leaf>)> {
        let graph = self.state.log.graph();
        history::edits(self.state, self.target.uid())
            .into_iter()
            .filter(move |at| !graph.is_ancestor(*at, seen))
            .filter_map(move |at| edit_of(graph, at))
            .flat_map(|edit| edit.fields)
    }

    fn hashes(&self, entries: &[Index]) -> Vec<EntryHash> {
        entries.iter().map(|at| self.state.log.graph().node(*at).hash).collect()
    }
}

/// Whether edits change more than responses and preserved iCalendar lines.
fn changes_content(fields: &Flat, edits: &FieldEdits) -> bool {
    edits.iter().any(|(path, leaf)| {
        !is_response(path) && !event::is_kept(path) && fields.get(path) != leaf.as_ref()
    })
}

/// Imports an event that does not exist here. A deleted or canceled copy, or an invitee's declined one, creates nothing.
fn create(
    state: State<'_>,
    target: &EditTarget<'_>,
    import: &ImportEdit,
) -> Result<Resolved, CommandError> {
    // The system's copy of an erased event is about to be deleted.
    if import.before.is_some() && history::was_erased(state, target.uid()) {
        return Ok(Resolved::Absent);
    }
    let mut event = import.event.clone().filter(|event| Status::of(event) != Status::Canceled);
    if let Some(address) = import.owner.invitee() {
        event = event.and_then(|copy| invitee::external_meeting(copy, address));
    }
    let Some(mut event) = event else { return Ok(Resolved::Absent) };

    if event.contains_key("participants") {
        event.insert(INVITE.into(), json!(false));
    }
    if let Some(calendar) = &import.calendar {
        event.entry(CALENDAR).or_insert_with(|| json!(calendar));
    }
    target.replace_with(event, &Condition::Always).map(Resolved::Current)
}
