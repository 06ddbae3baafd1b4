//! Keeps a resend from undoing the changes that others have made since.
//!
//! For example, a platform publishes its whole record every night, and Boston moves the first day. The platform's next record still
//! has the old day. That field is *outdated*: it repeats its sender's last value, and writing it would change the policy.
//!
//! | The publication has | Result |
//! |---|---|
//! | A time, a base, an ETag or a confirmation | No field is outdated |
//! | Outdated fields and others | Only the others are written |
//! | Only outdated fields | It needs a confirmation, because a deliberate revert looks the same |
//!
//! A sender is a credential, and [`record`] has its last values. If they may be incomplete, the policy's [`past`] decides.

mod past;
pub(super) mod record;
mod version;

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_base::mutation::{Mutation, is};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::Flat;
use fasti_policy::fields::{START, SUSPENDED};
use fasti_policy::last_sent::{Comparison, SentBy};
use fasti_policy::outcomes::OutcomeKind::NotApplied;
use fasti_policy::sender_time::{self, Sent};
use fasti_policy::{FieldOutcome, PolicyEvent, PolicyKind, STATUS, outcomes, paths};
use fasti_state::rules::meetings;

use self::version::Version;
use super::partial;
use crate::handlers::adoption::repeats::SentField;
use crate::transaction::Transaction;

const OUTDATED: &str =
    "not applied, because it repeats an earlier value that has been changed since";
const CROSSING: &str = "not applied, because the policy would end before it starts";
const REVERTS: &str = "this repeats an earlier value, and so reverts a later change";

/// A publication that has outdated fields.
pub struct Resend<'a> {
    request: &'a PolicyEvent,
    /// All of its fields, by their paths in the payload.
    fields: Flat,
    /// The paths of the outdated fields.
    outdated: BTreeSet<String>,
    /// The paths of the fields that would change the policy, including the outdated ones.
    changes: BTreeSet<String>,
    /// The working copy, whose first and last day a remaining day must not cross.
    working: Object,
}

impl<'a> Resend<'a> {
    /// `None` if the publication has no outdated field.
    pub fn find(tx: &Transaction<'_>, request: &'a PolicyEvent) -> Option<Self> {
        if !may_be_resend(tx, request) {
            return None;
        }
        let uid = request.uid();
        let last_values = record::load(tx, &uid)?;
        let fields = paths::flatten(request.fields()).ok()?;
        let sent = record::values_in(tx, request.kind, &fields);

        // Compare the values with the sender's last ones. For most edits, that is all.
        let mut repeats = Vec::new();
        let mut uncertain = Vec::new();
        let mut unknown = Vec::new();
        for field in &sent {
            let value = record::recorded_value(field, &fields);
            match last_values.compare(&field.target, value.as_ref()) {
                Comparison::Same => repeats.push(field),
                Comparison::Uncertain => uncertain.push(field),
                // Only a whole record is compared with the past, and that has a first day.
                Comparison::Unknown if request.start.is_some() => unknown.push(field),
                Comparison::Unknown | Comparison::Different => {}
            }
        }
        if repeats.is_empty() && uncertain.is_empty() && unknown.is_empty() {
            return None;
        }

        // Find the repeats that would change the policy.
        meetings::check_visible(tx.state(), tx.actor(), &uid).ok()?;
        let working = Version::new(tx, request, &fields, tx.working_copy(&uid)?.into_object());
        let adopted = Version::to_adopt(tx, request, &fields);
        repeats.extend(past::repeats_since_backup(tx, &uid, &last_values, &working, &uncertain));
        let mut outdated = working.changed_by(&repeats);
        outdated.extend(working.changed_by(&past::repeats(tx, request, &sent, &working, &unknown)));
        if let Some(adopted) = &adopted {
            outdated.extend(adopted.changed_by(&repeats));
        }
        if outdated.is_empty() {
            return None;
        }

        let is_change = |field: &&SentField| {
            !working.has(field) || adopted.as_ref().is_some_and(|adopted| !adopted.has(field))
        };
        let changes = sent.iter().filter(is_change).map(|field| field.path.clone()).collect();
        let working = working.into_event();
        Some(Self { request, fields, outdated, changes, working })
    }

    /// Writes the fields that are not outdated, and gives each field its outcome.
    pub fn apply(self, tx: &mut Transaction<'_>) -> Result<Written, CommandError> {
        let request = self.request;
        let is_outdated = |path: &str| self.outdated.contains(path);
        let mut kind = request.kind;
        let mut rest = self.fields.clone();
        let dropped = sender_time::drop_late(&mut kind, &mut rest, &self.working, &is_outdated);

        // Every start has a status and a first day. If they change nothing, they say nothing about its sender's intent.
        let is_implied = |path: &str| {
            let is_required =
                request.kind == PolicyKind::Start && [STATUS, START.name].contains(&path);
            is_required && !self.changes.contains(path)
        };
        let is_all_outdated = sender_time::set_by(kind, &rest).all(is_implied);
        if is_all_outdated && request.sent_by != SentBy::Queue {
            return Err(CommandError::NeedsConfirmation(self.reverts()));
        }

        let mut written = self.write_rest(tx, kind, rest.clone())?;
        tx.note_if_confirmed(self.reverts());
        record::store(tx, request, request.kind, &self.fields);

        let reason = |path: &str| if is_outdated(path) { OUTDATED } else { CROSSING };
        let mut outcomes: Vec<FieldOutcome> =
            dropped.iter().map(|path| NotApplied.of(path, Some(reason(path)))).collect();
        outcomes.extend(partial::outcomes(tx, &written, kind, &rest));
        tx.report(outcomes, false, &mut written.warnings);
        Ok(written)
    }

    fn write_rest(
        &self,
        tx: &mut Transaction<'_>,
        kind: PolicyKind,
        mut rest: Flat,
    ) -> Result<Written, CommandError> {
        // Systems act on an end even if they knew its day. Any other rest without a change would only write its type.
        let has_change = sender_time::set_by(kind, &rest).any(|path| self.changes.contains(path));
        if !has_change && kind != PolicyKind::End {
            return partial::apply(tx, self.request, PolicyKind::Update, &Flat::new());
        }

        // Without its first day, the rest does not look like a whole record, so a repeated stay would begin again today.
        if !self.changes.contains(SUSPENDED.name) {
            rest.remove(SUSPENDED.name);
        }
        partial::apply(tx, self.request, kind, &rest)
    }

    /// What a confirmation would do. It omits the values, because the sender may be unable to read them.
    fn reverts(&self) -> Vec<Warning> {
        let outcomes: Vec<FieldOutcome> =
            self.outdated.iter().map(|path| NotApplied.of(path, Some(REVERTS))).collect();
        let warnings = outcomes::warnings(&outcomes).into_iter();
        warnings.map(|warning| Warning::new(WarningKind::Resend, warning.text)).collect()
    }
}

/// Whether nothing shows that the sender means to replace the stored values.
fn may_be_resend(tx: &Transaction<'_>, request: &PolicyEvent) -> bool {
    // A delivery that is posted back has the time of that delivery, which orders nothing.
    let has_time = Sent::of(request).is_some_and(|sent| !sent.is_delivery);
    let has_precondition = matches!(request.condition, Condition::Matches(_) | Condition::Absent);
    let is_deliberate = request.sent_by == SentBy::User || tx.is_confirmed();
    !(has_time || has_precondition || is_deliberate || is(Mutation::OverwriteSilently))
}
