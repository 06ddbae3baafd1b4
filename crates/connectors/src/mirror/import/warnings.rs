//! Words the import problems that an operator sees on the subscription.

use fasti_model::systems::Direction;
use fasti_state::calendars::copies::edit_notes;

use super::Importer;
use crate::mirror::{SyncRecord, guard, lock};

/// How many events a warning names.
const EXAMPLES_MAX: usize = 5;

impl Importer {
    /// The subscription's most important problem: held changes, or else refused items, or else minor warnings.
    pub(super) fn warning(&mut self) -> Option<String> {
        let held = self.holds.refresh(&self.mirror, self.subscription.id);
        if !held.is_empty() {
            return Some(self.held_warning(&held));
        }

        let mut refusals = self.queue.refusals();
        if let Some((href, reason)) = refusals.next() {
            let more = match refusals.len() {
                0 => String::new(),
                more => format!(" (and {more} more)"),
            };
            return Some(format!("cannot import {href}: {reason}{more}"));
        }

        let meetings = lock(&self.mirror.meeting_warnings);
        let meeting = meetings.first_key_value().map(|(uid, reason)| format!("{uid} {reason}"));
        let warnings = [meeting.or_else(|| self.undone_edits()), self.added_rooms.warning()];
        warnings.into_iter().flatten().reduce(|first, next| format!("{first}; {next}"))
    }

    /// Counts the held changes by kind, and says how to decide on them.
    fn held_warning(&self, held: &[SyncRecord]) -> String {
        let (policies, events): (Vec<_>, Vec<_>) =
            held.iter().partition(|record| record.trail.is_held_alone);
        let deleted = events.iter().filter(|record| record.etag.is_none()).count();
        let reverted = events.len() - deleted;
        let counts = [
            (policies.len(), "policies were deleted or canceled in the remote calendar"),
            (
                deleted,
                "events were deleted from the remote calendar within a short time or by a restore",
            ),
            (reverted, "events were reverted to an older version in the remote calendar"),
        ];
        let counts = counts.iter().filter(|(count, _)| *count > 0);
        let counts: Vec<_> = counts.map(|(count, kind)| format!("{count} {kind}")).collect();

        let examples: Vec<_> = self.holds.uids().take(EXAMPLES_MAX).cloned().collect();
        let name = &self.subscription.name;
        let mut warning = format!(
            "held for a decision: {} (such as {}). An operator can resolve the subscription, and keep Fasti's versions or the remote changes",
            counts.join(", and "),
            examples.join(", ")
        );
        let applied = self.deletions.recent_count();
        if applied > 0 {
            warning += &format!(
                ". {applied} recent deletions were already applied; to revert them, undo the edits of \"system:{name}\""
            );
        }
        warning
    }

    /// Lists the edits that were undone in the last day.
    fn undone_edits(&self) -> Option<String> {
        let mut notes = edit_notes(&*self.mirror.disk, &self.subscription.name).ok()?;
        notes.retain(|note| note.is_undone && guard::now() - note.time < guard::DAY_MS);
        if notes.is_empty() || self.mirror.options.direction != Direction::Both {
            return None;
        }

        let examples = notes.iter().take(EXAMPLES_MAX);
        let mut lines: Vec<_> =
            examples.map(|note| format!("an edit of {} {}", note.uid, note.text)).collect();
        if notes.len() > EXAMPLES_MAX {
            let more = notes.len() - EXAMPLES_MAX;
            lines.push(format!("And {more} more"));
        }
        Some(lines.join(". "))
    }
}
