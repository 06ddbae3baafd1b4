//! Turns edits of a policy's meeting into publications, for calendar apps, the API and synced calendars.
//!
//! A policy's meeting is derived from its terms, so it cannot be edited itself. A [`MeetingEdit`] is the change of the terms that
//! an edit amounts to. What the terms cannot express is *dropped*, and the editor's calendar gets a note that says why.
//!
//! Calendars save "this and following" and "cut and paste" as a series with fewer meetings and a new event. Together, the
//! halves are one change to the terms. A half by itself is undone.

mod copies;
mod halves;

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_events::edit_note::{EditNote, SUBMITTED_IN_PLACE};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::personal::use_defaults;
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use fasti_policy::meeting_edit::{Dropped, MeetingEdit, MeetingSeries};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, TIMELINES, parts, pasted};
use jiff::civil::{Date, DateTime};
use serde_json::json;

pub(crate) use self::copies::Claim;
use self::halves::{NewEvent, Removal};
use crate::model::EventView;
use crate::model::command::Save;
use crate::state::calendars::open_edits::Action;
use crate::state::calendars::working_copy::{WorkingCopy, ignored_times};
use crate::state::present::{Audience, present};
use crate::state::rules::{effective, history, staff};
use crate::write::handlers::{ended_conflicts, events};
use crate::write::interpret::Change;
use crate::write::interpret::meeting::{MeetingInput, as_in_calendars, patched, without_additions};
use crate::write::transaction::Transaction;

const SUBMITTED: &str = "was submitted for approval, and takes effect if it is approved";

/// What became of an edit.
pub(crate) struct Outcome {
    /// The UID of the edited series.
    uid: String,
    /// The UID of its policy.
    policy: String,
    edit: MeetingEdit,
    /// The publication, if the edit changed the terms.
    written: Option<Written>,
    /// Whether the edit is both halves of a split, or of a cut and paste.
    is_joined: bool,
}

/// Like [`events::write`], for a request that may name a policy's meeting.
pub(crate) fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let ignored = match &change {
        Change::Replace(event) | Change::Patch(event) => {
            ignored_times(event, || tx.working_copy(uid))
        }
        _ => Vec::new(),
    };
    let mut written = match try_write(tx, uid, &change, condition)? {
        Some(written) => written,
        None => events::write(tx, uid, change, condition)?,
    };
    tx.report(ignored, false, &mut written.warnings);
    Ok(written)
}

/// Like [`events::upload`], for an app's copy of a policy's meeting or a new event that continues or copies it.
pub(crate) fn upload(
    tx: &mut Transaction<'_>,
    mut request: Save,
    merges_responses: bool,
) -> Result<Written, CommandError> {
    let Save { uid, event, place, condition } = &request;
    if parts::is_meeting(uid) {
        let change =
            Change::Upload { event: event.clone(), place: place.clone(), merges_responses };
        if let Some(written) = try_write(tx, uid, &change, condition)? {
            return Ok(written);
        }
    } else if condition.holds(None)
        && let Some(outcome) = absorb(tx, uid, event)?
    {
        outcome.tell_app(tx);
        tx.list_as_deleted(uid, place);
        return Ok(Written { created: true, ..outcome.into_written(tx) });
    }

    let Some(claim) = Claim::of(tx, uid, event) else {
        return events::upload(tx, request, merges_responses);
    };
    claim.detach(tx, &mut request.event);
    let written = events::upload(tx, request, merges_responses)?;
    claim.leave_note(tx, &written.uid, written.created);
    events::show_note(tx, &written.uid);
    Ok(written)
}

/// `None` if the change is no edit of a meeting's shared fields.
fn try_write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: &Change<'_>,
    condition: &Condition,
) -> Result<Option<Written>, CommandError> {
    let input = MeetingInput::of(tx.log(), tx.calendars(), tx.actor(), uid, change, condition)?;
    let Some(MeetingInput { before, after, personal }) = input else { return Ok(None) };
    let is_from_app = matches!(change, Change::Upload { .. });
    let outcome = edit(tx, uid, &before, &after, is_from_app)?;

    // An app that is refused the first half of a split may not send the second.
    let awaits_half = is_from_app && outcome.edit.cut.is_some();
    if outcome.written.is_none() && !outcome.edit.dropped.is_empty() && !awaits_half {
        return Err(outcome.refusal());
    }

    if let Some(personal) = personal {
        tx.set_personal(uid, &personal);
    }
    if is_from_app {
        outcome.tell_app(tx);
    }
    Ok(Some(outcome.into_written(tx)))
}

/// Changes the meeting from one occurrence on. Returns the series before and after it, or twice the unchanged one if the
/// change is pending. The response has no outcomes, so all of the patch must apply.
pub(crate) fn split(
    tx: &mut Transaction<'_>,
    uid: &str,
    recurrence_id: DateTime,
    (following, patch): (&Object, &Object),
    dry_run: bool,
) -> Result<Option<[EventView; 2]>, CommandError> {
    let series = load(tx, uid)?;
    let following = patched(following, &without_additions(patch))?;
    let edit = series.continuation(recurrence_id.date(), &series.event, &following);
    let mut outcome =
        Outcome::new(tx, uid, edit.unwrap_or_else(|| MeetingEdit::dropped(Dropped::Past)));
    if !outcome.edit.dropped.is_empty() {
        return Err(outcome.refusal());
    }
    if dry_run {
        return Ok(None);
    }
    outcome.publish(tx)?;

    let approval = effective::of(tx.log(), tx.calendars(), &tx.event(&outcome.policy)?).approval;
    let view = |series: Option<WorkingCopy>| {
        let shown = series.and_then(|copy| present(copy.into_versions(), Audience::Office));
        let view = shown.ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))?.into_view();
        Ok::<_, CommandError>(EventView { approval, ..view })
    };
    let [own, next] = outcome.series(tx);
    let preceding = view(own.clone().or_else(|| next.clone()))?;
    let following = view(next.or(own))?;
    Ok(Some([preceding, following]))
}

/// Writes what the terms can hold of an edit. With `may_be_half`, a new event can take the place of removed meetings.
pub(crate) fn edit(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: &Object,
    after: &Object,
    may_be_half: bool,
) -> Result<Outcome, CommandError> {
    let series = load(tx, uid)?;
    let edit = series.edit(before, after);
    let removes_meetings = edit.cut.is_some() || !edit.deleted.is_empty();
    if !may_be_half || !removes_meetings {
        let mut outcome = Outcome::new(tx, uid, edit);
        outcome.publish(tx)?;
        return Ok(outcome);
    }

    // The other half may have come first. If not, this one is remembered for it.
    let shown = as_in_calendars(tx.log(), tx.calendars(), &tx.event(uid)?);
    let created = halves::new_events(tx, uid, &shown, after);
    let outcome = paste(tx, &series, edit, &created)?;
    if let Some(cut) = outcome.edit.cut {
        for following in &created {
            if let Some(outcome) = continue_with(tx, uid, cut, following)? {
                return Ok(outcome);
            }
        }
        halves::remember(tx, uid, Action::Shortened(cut.to_string()));
    }
    for day in &outcome.edit.deleted {
        halves::remember(tx, uid, Action::Cut(day.to_string()));
    }
    Ok(outcome)
}

/// Handles a new event that must not be stored: it replaces meetings that the actor has just removed, or only copies one.
pub(crate) fn absorb(
    tx: &mut Transaction<'_>,
    uid: &str,
    event: &Object,
) -> Result<Option<Outcome>, CommandError> {
    let removals = halves::removals(tx, event);
    let is_unrelated = removals.is_empty() && pasted::claimed_ids(event).is_empty();
    if is_unrelated || tx.event(uid).is_ok() {
        return Ok(None);
    }
    let event = without_additions(event);
    let claim = Claim::of(tx, uid, &event);
    let mut new = NewEvent { uid: uid.to_owned(), event, is_copy: false, is_stored: false };

    // Try it as the second half of each recent removal: first as a continuation, then as a pasted meeting.
    let mut reason = Dropped::Copy;
    for Removal { series: series_uid, shortened, cuts } in removals {
        new.is_copy = claim.as_ref().is_some_and(|claim| claim.is_about(&series_uid));
        if let Some(cut) = shortened
            && let Some(outcome) = continue_with(tx, &series_uid, cut, &new)?
        {
            return Ok(Some(outcome));
        }

        let Ok(series) = load(tx, &series_uid) else { continue };
        let mut edit = MeetingEdit::dropped(Dropped::Deletion);
        edit.deleted.extend(cuts);
        let outcome = paste(tx, &series, edit, std::slice::from_ref(&new))?;
        if outcome.is_joined {
            return Ok(Some(outcome));
        }

        let refusals = [Dropped::Standing, Dropped::Level];
        reason =
            refusals.into_iter().find(|why| outcome.edit.dropped.contains(why)).unwrap_or(reason);
    }

    // It replaces nothing. A plain copy of a meeting is dropped, but remembered as a possible first half.
    let Some(original) = claim.as_ref().and_then(|claim| claim.original(tx, &new.event)) else {
        return Ok(None);
    };
    let outcome = Outcome::new(tx, original, MeetingEdit::dropped(reason));
    // A user who cannot move the meeting has no second half to send.
    if staff::check_target(tx.log(), tx.calendars(), tx.actor(), original).is_err() {
        return Err(outcome.refusal());
    }
    halves::remember_copy(tx, original, uid, &new.event);
    Ok(Some(outcome))
}

/// Publishes an edit, in which each deleted meeting that has a copy among the new events moves there.
fn paste(
    tx: &mut Transaction<'_>,
    series: &MeetingSeries,
    mut edit: MeetingEdit,
    created: &[NewEvent],
) -> Result<Outcome, CommandError> {
    let shown = as_in_calendars(tx.log(), tx.calendars(), &tx.event(&series.uid)?);
    let copies = created.iter().filter(|new| pasted::is_plain_copy(&new.event, &shown));
    let mut moved = Vec::new();
    for new in copies {
        if let Some(day) = series.paste(&mut edit, &new.event) {
            moved.push((day, new));
        }
    }

    let mut outcome = Outcome::new(tx, &series.uid, edit);
    outcome.publish(tx)?;
    for (day, new) in moved {
        if !outcome.edit.dropped.contains(&Dropped::Level) {
            halves::settle(tx, &series.uid, &Action::Cut(day.to_string()), new)?;
            outcome.is_joined = true;
        }
    }
    Ok(outcome)
}

/// Applies a new event as the continuation of a series that was ended before `cut`, if it is one.
fn continue_with(
    tx: &mut Transaction<'_>,
    uid: &str,
    cut: Date,
    new: &NewEvent,
) -> Result<Option<Outcome>, CommandError> {
    let Ok(copy) = tx.event(uid) else { return Ok(None) };
    let Ok(series) = load(tx, uid) else { return Ok(None) };
    let before = as_in_calendars(tx.log(), tx.calendars(), &copy);
    let mut following = without_additions(&new.event);

    // Apps copy the old series, and only some of them link the two.
    let is_related = new.is_copy
        || following.get("relatedTo").is_some_and(|all| all.get(uid).is_some())
        || following.get("title") == before.get("title");
    // Such a series is a user's own, and deleting it would lose more than a time.
    let is_personal =
        Privacy::of(&following) != Privacy::Public || following.contains_key(PARTICIPANTS);
    if !is_related || is_personal {
        return Ok(None);
    }

    following.retain(|name, _| !name.starts_with("fasti:"));
    use_defaults(&mut following, &before);
    let Some(edit) = series.continuation(cut, &before, &following) else { return Ok(None) };
    let mut outcome = Outcome::new(tx, uid, edit);
    // A user's own event stays if it changes no meeting.
    if new.is_stored && outcome.edit.payload().is_empty() && !outcome.edit.dropped.is_empty() {
        return Ok(None);
    }
    outcome.publish(tx)?;
    tx.set_note(uid, None);
    halves::settle(tx, uid, &Action::Shortened(cut.to_string()), new)?;
    Ok(Some(Outcome { is_joined: true, ..outcome }))
}

/// One series of a meeting, with the versions of its policy.
fn load(tx: &Transaction<'_>, uid: &str) -> Result<MeetingSeries, CommandError> {
    let event = tx.event(uid)?.event.into_object();
    let record = tx.policy(&effective::source(tx.calendars(), uid));
    let shown = effective::unlabeled(&record).into_owned();
    let working = record.working().event.object().clone();
    let periods = record.shown_timeline().periods(&effective::office(&record));
    Ok(MeetingSeries { uid: uid.to_owned(), event, shown, working, periods, today: record.today })
}

impl Outcome {
    fn new(tx: &Transaction<'_>, uid: &str, mut edit: MeetingEdit) -> Self {
        if tx.log().levels().active() < TIMELINES.level && !edit.payload().is_empty() {
            edit = MeetingEdit::dropped(Dropped::Level);
        }
        let policy = effective::source(tx.calendars(), uid);
        Self { uid: uid.to_owned(), policy, edit, written: None, is_joined: false }
    }

    /// The UID of the edited series, if its copy may now differ from it.
    pub(crate) fn outdated_copy(&self) -> Option<&str> {
        let is_outdated = self.is_joined || self.written.is_some() || !self.edit.dropped.is_empty();
        is_outdated.then_some(self.uid.as_str())
    }

    /// Leaves a note for the editor's calendar, unless that shows the edit as it was saved. Returns the UID of its series.
    pub(crate) fn leave_note(&self, tx: &mut Transaction<'_>) -> String {
        // A save without effect keeps the last note.
        if self.outdated_copy().is_none() {
            return self.uid.clone();
        }
        let Some(series) = self.series(tx).into_iter().flatten().next() else {
            tx.set_note(&self.uid, None);
            return self.uid.clone();
        };

        let is_submitted = self.written.as_ref().is_some_and(|written| written.pending);
        let is_pending = tx.await_changes(&series.uid, self.edit.keys()) || is_submitted;
        let text = match self.note() {
            None if is_pending => Some(SUBMITTED.to_owned()),
            Some(text) if is_pending && !is_submitted => {
                Some(format!("{text}. An earlier edit {SUBMITTED}"))
            }
            text => text,
        };

        let note = ended_conflicts::added_to(tx, &self.policy, text).map(|text| {
            let mut note = EditNote::new(&series.uid, series.event.object(), text, tx.time());
            note.is_undone = !self.edit.dropped.is_empty();
            note.is_pending = is_pending;
            note
        });
        let uid = note.as_ref().map_or(&self.uid, |note| &note.uid).clone();
        tx.set_note(&uid, note.as_ref());
        uid
    }

    /// The text of the note, which continues a sentence about the user's edit.
    fn note(&self) -> Option<String> {
        let applied = match (&self.written, &self.edit.amendment) {
            (Some(_), _) if self.edit.replaces_pending => Some(SUBMITTED_IN_PLACE.to_owned()),
            (Some(written), _) if written.pending => Some(SUBMITTED.to_owned()),
            (Some(_), Some((from, _))) if self.edit.reaches_back => {
                Some(format!("applies from {from}; earlier meetings keep their time"))
            }
            _ => None,
        };
        Some(match (applied, self.reasons()) {
            (Some(applied), Some(reasons)) => {
                format!("{applied}. Part of it was undone: {reasons}")
            }
            (None, Some(reasons)) if self.written.is_some() => {
                format!("was partly undone: {reasons}")
            }
            (None, Some(reasons)) => format!("was undone: {reasons}"),
            (applied, None) => applied?,
        })
    }

    fn publish(&mut self, tx: &mut Transaction<'_>) -> Result<(), CommandError> {
        let mut payload = self.edit.payload();
        if !payload.is_empty() {
            payload.insert("policy_id".into(), json!(self.id()));
            let mut publication = PolicyEvent::new(PolicyKind::Update, payload)?;
            // The editor has seen the adopted meeting, so replacing it in an amendment is no surprise.
            publication.condition = Condition::Matches(vec![tx.event(&self.policy)?.etag]);
            self.written = Some(events::publish(tx, &publication)?);
        }
        Ok(())
    }

    fn id(&self) -> &str {
        policy::candidate_id(&self.policy).unwrap_or(&self.policy)
    }

    /// Why parts of the edit were dropped. `None` if none were.
    fn reasons(&self) -> Option<String> {
        let all = Vec::from_iter(self.edit.dropped.iter().map(ToString::to_string));
        let kind = if parts::is_meeting(&self.uid) { "meeting" } else { "date" };
        (!all.is_empty()).then(|| {
            format!("this {kind} is set by policy {:?}, and {}", self.id(), all.join("; "))
        })
    }

    fn refusal(&self) -> CommandError {
        CommandError::NotAllowed(self.reasons().unwrap_or_default())
    }

    /// The edited series and the one that the amendment begins, as this transaction leaves them.
    fn series(&self, tx: &Transaction<'_>) -> [Option<WorkingCopy>; 2] {
        let Ok(policy) = tx.event(&self.policy) else { return [None, None] };
        let all = effective::of(tx.log(), tx.calendars(), &policy).parts;
        let own = all.iter().find(|part| part.uid == self.uid).cloned();

        let is_pending = self.written.as_ref().is_some_and(|written| written.pending);
        let next = match &self.edit.amendment {
            Some((from, _)) if !is_pending => {
                all.iter().find(|part| is_meeting_from(part, *from)).cloned()
            }
            _ => None,
        };
        [own, next]
    }

    /// An app has changed its own copy, and must fetch the true one.
    fn tell_app(&self, tx: &mut Transaction<'_>) {
        let uid = self.leave_note(tx);
        if let Some(outdated) = self.outdated_copy() {
            events::show_note(tx, &uid);
            tx.list_again(outdated);
        }
    }

    fn into_written(self, tx: &Transaction<'_>) -> Written {
        let series = self.series(tx).into_iter().flatten().next();
        let (uid, etag) =
            series.map_or((self.uid.clone(), String::new()), |one| (one.uid, one.etag));
        let entry = history::last_entry(tx.log(), tx.calendars(), &self.policy);
        let mut written = Written::new(&uid, entry, events::own_etag(tx, &uid, etag), false);

        if let Some(why) = self.reasons() {
            written.warnings.push(format!("a change was not applied: {why}"));
        }
        if self.edit.reaches_back
            && let Some((from, _)) = self.edit.amendment
        {
            written.warnings.push(format!("meetings before {from} keep their time"));
        }
        if self.edit.replaces_pending {
            written.warnings.push("this replaces a pending change to the same meetings".into());
        }
        if let Some(publication) = self.written {
            written.warnings.extend(publication.warnings);
            written.pending = publication.pending;
        }
        written
    }
}

/// Whether an event that a policy derives is a series of its meeting that starts on or after a day.
fn is_meeting_from(part: &WorkingCopy, from: Date) -> bool {
    let span = Schedule::of(part.event.object()).local_span();
    parts::is_meeting(&part.uid) && span.is_some_and(|(start, _)| start.date() >= from)
}
