//! Publishes the change to a policy's terms that an edit of its meeting amounts to, and reports the result.
//!
//! The change can apply, await approval, or be dropped in whole or in part because the terms cannot express it. The API then gets
//! a refusal. A calendar shows no warnings, so its copy of the meeting gets an edit note, and it must fetch the meeting again.
//!
//! A policy's meeting can be several series, because an amendment of the meeting ends one series and begins another.

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::edit_note::{EditNote, SUBMITTED_IN_PLACE};
use fasti_events::schedule::Schedule;
use fasti_policy::meeting_edit::MeetingEdit;
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, parts};
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::{effective, history};
use jiff::civil::Date;
use serde_json::json;

use crate::handlers::publications::applying;
use crate::handlers::{ended_conflicts, events};
use crate::transaction::Transaction;

const SUBMITTED: &str = "was submitted for approval, and takes effect if it is approved";

/// What became of an edit.
pub(crate) struct Outcome {
    /// The UID of the edited series.
    pub(super) uid: String,
    /// The UID of its policy.
    pub(super) policy: String,
    pub(super) edit: MeetingEdit,
    /// The publication, if the edit changed the terms.
    pub(super) written: Option<Written>,
    /// Whether the edit is both halves of a split, or of a cut and paste.
    pub(super) is_joined: bool,
}

/// The series of a meeting that an edit concerns, as the transaction leaves them.
#[derive(Default)]
pub(super) struct ResultingSeries {
    /// `None` if the edited series no longer exists.
    pub(super) edited: Option<WorkingCopy>,
    /// The series that the edit's amendment begins, if that is in effect.
    pub(super) amended: Option<WorkingCopy>,
}

impl Outcome {
    /// An edit that is not yet published.
    pub(super) fn new(tx: &Transaction<'_>, uid: &str, edit: MeetingEdit) -> Self {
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
        let Some(series) = self.first_series(tx) else {
            tx.set_note(&self.uid, None);
            return self.uid.clone();
        };

        // The note is also about the user's earlier edits of this meeting, which may still await approval.
        let is_submitted = self.is_submitted();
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

        let Some(reasons) = self.reasons() else { return applied };
        Some(match applied {
            Some(applied) => format!("{applied}. Part of it was undone: {reasons}"),
            None if self.written.is_some() => format!("was partly undone: {reasons}"),
            None => format!("was undone: {reasons}"),
        })
    }

    /// Whether the edit was published, and awaits approval.
    fn is_submitted(&self) -> bool {
        self.written.as_ref().is_some_and(|written| written.pending)
    }

    /// Writes the change to the terms, if there is one.
    pub(super) fn write_terms(&mut self, tx: &mut Transaction<'_>) -> Result<(), CommandError> {
        let mut payload = self.edit.payload();
        if !payload.is_empty() {
            payload.insert("policy_id".into(), json!(self.id()));
            let mut publication = PolicyEvent::new(PolicyKind::Update, payload)?;
            // The editor has seen the adopted meeting, so replacing it in an amendment is no surprise.
            publication.condition = Condition::Matches(vec![tx.event(&self.policy)?.etag]);
            self.written = Some(applying::apply(tx, &publication)?);
        }
        Ok(())
    }

    /// The policy's ID, by which users know it.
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

    /// Calendars show the adopted meeting, so an editor may not know of a pending change that the edit replaces.
    pub(super) fn discarded_changes(&self) -> Vec<Warning> {
        if !self.edit.replaces_pending {
            return Vec::new();
        }
        let text = "this replaces a pending change to the same meetings";
        vec![Warning::new(WarningKind::ChangeDiscarded, text)]
    }

    pub(super) fn refusal(&self) -> CommandError {
        CommandError::NotAllowed(self.reasons().unwrap_or_default())
    }

    pub(super) fn series(&self, tx: &Transaction<'_>) -> ResultingSeries {
        let Ok(policy) = tx.event(&self.policy) else { return ResultingSeries::default() };
        let all = effective::of(tx.state(), &policy).parts;

        let edited = all.iter().find(|part| part.uid == self.uid).cloned();
        let amended = match &self.edit.amendment {
            Some((from, _)) if !self.is_submitted() => {
                all.iter().find(|part| is_meeting_from(part, *from)).cloned()
            }
            _ => None,
        };
        ResultingSeries { edited, amended }
    }

    /// The edited series or, if the amendment has replaced it, the new one.
    fn first_series(&self, tx: &Transaction<'_>) -> Option<WorkingCopy> {
        let ResultingSeries { edited, amended } = self.series(tx);
        edited.or(amended)
    }

    /// An app has changed its own copy, and must fetch the true one.
    pub(super) fn tell_app(&self, tx: &mut Transaction<'_>) {
        let uid = self.leave_note(tx);
        if let Some(outdated) = self.outdated_copy() {
            events::show_note(tx, &uid);
            tx.list_again(outdated);
        }
    }

    /// The response, which describes the meeting and names the policy's last entry.
    pub(super) fn into_written(self, tx: &Transaction<'_>) -> Written {
        let (uid, etag) = match self.first_series(tx) {
            Some(series) => (series.uid, series.etag),
            None => (self.uid.clone(), String::new()),
        };
        let entry = history::last_entry(tx.state(), &self.policy);
        let mut written = Written::new(&uid, entry, events::own_etag(tx, &uid, etag), false);

        if let Some(why) = self.reasons() {
            written.warnings.push(Warning::new(
                WarningKind::NotApplied,
                format!("a change was not applied: {why}"),
            ));
        }
        if self.edit.reaches_back
            && let Some((from, _)) = self.edit.amendment
        {
            written.warnings.push(Warning::new(
                WarningKind::OtherTerms,
                format!("meetings before {from} keep their time"),
            ));
        }
        if !tx.is_confirmed() {
            written.warnings.extend(self.discarded_changes());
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
