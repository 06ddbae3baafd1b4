//! Turns edits of a policy's meeting into publications, for calendar apps, the API and synced calendars.
//!
//! Calendars save "this and following" as a shorter series and a new event, in either order. The new event counts as the
//! meeting only if both come from one editor within minutes. By itself, it may be a user's own duplicate.

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_calendar::ical;
use fasti_events::edit_note::{EditNote, SUBMITTED_IN_PLACE};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::personal::use_defaults;
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use fasti_policy::meeting_edit::{Dropped, MeetingEdit, MeetingSeries};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, TIMELINES, parts};
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use serde_json::json;

use super::events;
use crate::model::EventView;
use crate::model::command::Save;
use crate::state::calendars::copies;
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::recent::WINDOW;
use crate::state::calendars::working_copy::{WorkingCopy, ignored_times};
use crate::state::present::{Audience, present};
use crate::state::rules::{effective, history, meetings};
use crate::write::interpret::Change;
use crate::write::interpret::meeting::{MeetingInput, as_in_calendars, patched, without_additions};
use crate::write::transaction::Transaction;

/// How many of the log's last entries are searched for the new series of a split.
const ENTRIES_MAX: usize = 1000;

/// What became of an edit.
pub(super) struct Outcome {
    /// The UID of the edited series.
    uid: String,
    /// The UID of its policy.
    policy: String,
    edit: MeetingEdit,
    /// The publication, if the edit changed the terms.
    written: Option<Written>,
    /// Whether the edit is both halves of a split.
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
    let mut written = try_write(tx, uid, &change, condition)?
        .map_or_else(|| events::write(tx, uid, change, condition), Ok)?;
    tx.report(ignored, false, &mut written.warnings);
    Ok(written)
}

/// Like [`events::upload`], for an app's copy of a policy's meeting or a new series that continues it.
pub(crate) fn upload(
    tx: &mut Transaction<'_>,
    request: Save,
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
        && let Some(outcome) = continue_with(tx, uid, event)?
    {
        outcome.tell_app(tx);
        tx.list_as_deleted(uid, place);
        return Ok(Written { created: true, ..outcome.into_written(tx) });
    }
    events::upload(tx, request, merges_responses)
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
pub(super) fn split(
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
    Ok(Some([view(own.clone().or(next.clone()))?, view(next.or(own))?]))
}

/// Writes what the terms can hold of an edit. With `may_be_half`, a shortened series can be part of a split.
pub(super) fn edit(
    tx: &mut Transaction<'_>,
    uid: &str,
    before: &Object,
    after: &Object,
    may_be_half: bool,
) -> Result<Outcome, CommandError> {
    let mut outcome = Outcome::new(tx, uid, load(tx, uid)?.edit(before, after));
    outcome.publish(tx)?;
    let Some(cut) = outcome.edit.cut.filter(|_| may_be_half) else { return Ok(outcome) };
    for following in created_with(tx, after) {
        if let Some(outcome) = join(tx, uid, cut, following.event.object())? {
            events::write(tx, &following.uid, Change::Remove, &Condition::Always)?;
            return Ok(outcome);
        }
    }
    Ok(outcome)
}

/// Applies a new event as the continuation of a meeting that the actor has just shortened, if it is one.
pub(super) fn continue_with(
    tx: &mut Transaction<'_>,
    uid: &str,
    event: &Object,
) -> Result<Option<Outcome>, CommandError> {
    for note in copies::notes(tx.calendars().people().pages(), tx.editor(), parts::UID_PREFIX) {
        if let Some(cut) = note.cut.and_then(|day| day.parse().ok())
            && is_saved_near(tx, ical::modified(event), note.time)
            && tx.event(uid).is_err()
            && let Some(outcome) = join(tx, &note.uid, cut, event)?
        {
            return Ok(Some(outcome));
        }
    }
    Ok(None)
}

/// The live events that the actor created when it saved a shortened series, newest first.
fn created_with(tx: &Transaction<'_>, shortened: &Object) -> Vec<WorkingCopy> {
    let (log, graph, stamp) = (tx.log(), tx.log().graph(), ical::modified(shortened));
    let created = (0..graph.len()).rev().take(ENTRIES_MAX).filter_map(|at| {
        let is_near = is_saved_near(tx, stamp, graph.node(at).time) && tx.is_author_of(at);
        let uid = is_near.then(|| edit_of(graph, at))??.uid;
        (history::first_edit(log, tx.calendars(), &uid) == Some(at)).then(|| tx.event(&uid).ok())?
    });
    created.filter(|copy| !copy.event.is_canceled() && copy.event.policy().is_none()).collect()
}

/// Whether an event was saved within minutes of a time. Its time stamp counts too, because the node may have been down.
fn is_saved_near(tx: &Transaction<'_>, stamp: Option<Timestamp>, time: i64) -> bool {
    let mut saved = stamp.map(Timestamp::as_millisecond).into_iter().chain([tx.time()]);
    saved.any(|saved| saved.abs_diff(time) <= WINDOW.unsigned_abs())
}

fn join(
    tx: &mut Transaction<'_>,
    uid: &str,
    cut: Date,
    following: &Object,
) -> Result<Option<Outcome>, CommandError> {
    let (Ok(copy), Ok(series)) = (tx.event(uid), load(tx, uid)) else { return Ok(None) };
    let (before, mut following) =
        (as_in_calendars(tx.log(), tx.calendars(), &copy), without_additions(following));
    let text = |event: &Object| Some(event.get("description")?.as_str()?.to_owned());
    // Apps copy the old series, and only some of them link the two.
    let is_related = following.get("relatedTo").is_some_and(|all| all.get(uid).is_some())
        || text(&following).zip(text(&before)).is_some_and(|(new, old)| new.contains(&old))
        || following.get("title") == before.get("title");
    // Such a series is a user's own, and deleting it would lose more than a time.
    let is_personal =
        Privacy::of(&following) != Privacy::Public || following.contains_key(PARTICIPANTS);
    following.retain(|name, _| !name.starts_with("fasti:"));
    use_defaults(&mut following, &before);
    let edit = (is_related && !is_personal)
        .then(|| series.continuation(cut, &before, &following))
        .flatten();
    let Some(mut outcome) = edit.map(|edit| Outcome::new(tx, uid, edit)) else { return Ok(None) };
    outcome.publish(tx)?;
    tx.set_note(uid, None);
    Ok(Some(Outcome { is_joined: true, ..outcome }))
}

fn load(tx: &Transaction<'_>, uid: &str) -> Result<MeetingSeries, CommandError> {
    let event = tx.event(uid)?.event.into_object();
    let record = tx.policy(&effective::source(tx.calendars(), uid));
    let (shown, working) = (record.shown().into_owned(), record.working().event.object().clone());
    Ok(MeetingSeries { uid: uid.to_owned(), event, shown, working, today: record.today })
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
    pub(super) fn outdated_copy(&self) -> Option<&str> {
        let is_outdated = self.is_joined || self.written.is_some() || !self.edit.dropped.is_empty();
        is_outdated.then_some(self.uid.as_str())
    }

    /// Leaves a note for the editor's calendar, unless that shows the edit as it was saved. Returns the UID of its series.
    pub(super) fn leave_note(&self, tx: &mut Transaction<'_>) -> String {
        let note = self.note(tx);
        let uid = note.as_ref().map_or(&self.uid, |note| &note.uid).clone();
        // A save without effect keeps the last note, which the second half of a split needs.
        if self.outdated_copy().is_some() {
            tx.set_note(&uid, note.as_ref());
        }
        uid
    }

    fn note(&self, tx: &Transaction<'_>) -> Option<EditNote> {
        let applied = match (&self.written, &self.edit.amendment) {
            (Some(_), _) if self.edit.replaces_pending => Some(SUBMITTED_IN_PLACE.to_owned()),
            (Some(written), _) if written.pending => {
                Some("was submitted for approval, and takes effect if it is approved".to_owned())
            }
            (Some(_), Some((from, _))) if self.edit.reaches_back => {
                Some(format!("applies from {from}; earlier meetings keep their time"))
            }
            _ => None,
        };
        let text = match (applied, self.reasons()) {
            (Some(applied), Some(reasons)) => {
                format!("{applied}. Part of it was undone: {reasons}")
            }
            (None, Some(reasons)) if self.written.is_some() => {
                format!("was partly undone: {reasons}")
            }
            (None, Some(reasons)) => format!("was undone: {reasons}"),
            (applied, None) => applied?,
        };
        let series = self.series(tx).into_iter().flatten().next()?;
        let mut note = EditNote::new(&series.uid, series.event.object(), text, tx.time());
        note.is_undone = !self.edit.dropped.is_empty();
        note.cut = self.edit.cut.map(|day| day.to_string());
        note.is_pending = self.written.as_ref().is_some_and(|written| written.pending);
        Some(note)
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

    fn reasons(&self) -> Option<String> {
        let all = Vec::from_iter(self.edit.dropped.iter().map(ToString::to_string));
        (!all.is_empty()).then(|| {
            format!("this meeting is set by policy {:?}, and {}", self.id(), all.join("; "))
        })
    }

    fn refusal(&self) -> CommandError {
        CommandError::NotAllowed(self.reasons().unwrap_or_default())
    }

    /// The edited series and the one that the amendment begins, as this transaction leaves them.
    fn series(&self, tx: &Transaction<'_>) -> [Option<WorkingCopy>; 2] {
        let Ok(policy) = tx.event(&self.policy) else { return [None, None] };
        let all = effective::of(tx.log(), tx.calendars(), &policy).parts;
        let is_next = |part: &&WorkingCopy| {
            let start = Schedule::of(part.event.object()).local_span();
            let days = self.edit.amendment.as_ref().zip(start);
            parts::is_meeting(&part.uid)
                && days.is_some_and(|((from, _), (start, _))| start.date() >= *from)
        };
        let is_pending = self.written.as_ref().is_some_and(|written| written.pending);
        let next = all.iter().find(is_next).filter(|_| !is_pending);
        [all.iter().find(|part| part.uid == self.uid).cloned(), next.cloned()]
    }

    /// An app has changed its own copy, and must fetch the true one.
    fn tell_app(&self, tx: &mut Transaction<'_>) {
        let uid = self.leave_note(tx);
        if let Some(outdated) = self.outdated_copy() {
            // A note is read with the user's personal data, which may have no row yet.
            if let Some(user) = meetings::user(tx.log(), tx.actor()) {
                tx.set_personal(&uid, &tx.calendars().people().personal(&uid, &user));
            }
            tx.list_again(outdated);
        }
    }

    fn into_written(self, tx: &Transaction<'_>) -> Written {
        let series = self.series(tx).into_iter().flatten().next();
        let (uid, etag) =
            series.map_or((self.uid.clone(), String::new()), |one| (one.uid, one.etag));
        let entry = history::last_entry(tx.log(), tx.calendars(), &self.policy);
        let mut written = Written::new(&uid, entry, events::own_etag(tx, &uid, etag), false);
        written
            .warnings
            .extend(self.reasons().map(|why| format!("a change was not applied: {why}")));
        if let Some((from, _)) = self.edit.amendment.filter(|_| self.edit.reaches_back) {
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
