//! Writes a publication, and collects the warnings about it.
//!
//! Most publications are ordinary edits of the policy's working copy. One that the publisher adopts also changes the adopted
//! version.

use fasti_base::error::{CommandError, Object, Written};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{Flat, Leaf};
use fasti_policy::marks::under;
use fasti_policy::write_back::record_of;
use fasti_policy::{
    FieldOutcome, OutcomeKind, PolicyEvent, advice, amendments, dating, name_in_payload, outcomes,
    paths,
};
use fasti_state::rules::office_names;

use crate::handlers::adoption::repeats::sent_value;
use crate::handlers::adoption::{publisher, submission};
use crate::handlers::events::write;
use crate::interpret::Change;
use crate::transaction::Transaction;

const STILL_PENDING: &str = "a change to this field still awaits approval";

/// Writes all of a publication's fields, whatever its time.
pub(in crate::handlers) fn apply(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
) -> Result<Written, CommandError> {
    apply_as(tx, publication, Change::Publish(publication))
}

/// `change` says how to write the publication's fields.
pub(super) fn apply_as(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
    change: Change<'_>,
) -> Result<Written, CommandError> {
    let uid = publication.uid();
    let mut warnings = publication.warnings.clone();
    warnings.extend(office_names::warnings(tx.log(), &publication.terms));
    warnings.extend(advice_before(tx, publication));

    let written = match change {
        Change::Publish(fields) if publisher::adopts(tx, publication) => {
            publisher::adopt(tx, publication, || Change::Publish(fields))
        }
        Change::WriteBack(fields) if publisher::adopts(tx, publication) => {
            publisher::adopt(tx, publication, || Change::WriteBack(fields))
        }
        change => write(tx, &uid, change, &publication.condition),
    };
    let mut written = written.map_err(with_payload_name)?;
    if dating::asks_for_review(publication) {
        written.warnings.retain(|warning| warning.kind != WarningKind::Pending);
    }

    let pending_fields = still_pending(tx, publication, &written).unwrap_or_default();
    warnings.extend(outcomes::warnings(&pending_fields));

    if dating::is_proposal(publication) {
        submission::submit(tx, &uid, true)?;
    }
    Ok(Written { warnings: [warnings, written.warnings].concat(), ..written })
}

/// Makes an error name the field as the publisher sent it, instead of by its stored path.
fn with_payload_name(error: CommandError) -> CommandError {
    match error {
        CommandError::Invalid { path, problem } => {
            CommandError::Invalid { path: name_in_payload(&path).unwrap_or(path), problem }
        }
        other => other,
    }
}

/// The warnings that follow from comparing a publication with the policy that it is about to change.
fn advice_before(tx: &Transaction<'_>, publication: &PolicyEvent) -> Vec<Warning> {
    if publication.terms.is_empty() {
        return Vec::new();
    }
    let uid = publication.uid();
    let Ok(working) = tx.event(&uid) else { return Vec::new() };
    let mut warnings = advice::on_publication(publication, working.event.object());

    // A publisher also changes the adopted version, so a warning must be true of both.
    if !warnings.is_empty()
        && publisher::adopts(tx, publication)
        && let Some(adopted) = tx.policy(&uid).lifecycle.separate_content()
    {
        let on_adopted = advice::on_publication(publication, adopted);
        warnings.retain(|warning| on_adopted.contains(warning));
    }
    warnings
}

/// The fields of an applied publication that still have a pending change. Those that only repeat it did not take effect.
///
/// Suppose that the adopted limit is $50, and a change to $60 is pending. A publication of $60 gets the outcome `Pending`. One of
/// $50 gets `Applied`, with a note that the change still awaits approval.
pub(super) fn still_pending(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    written: &Written,
) -> Option<Vec<FieldOutcome>> {
    if !written.leaves_pending {
        return None;
    }

    // Compare both versions on the day from which the publication applies.
    let record = tx.policy(&publication.uid());
    let fields = paths::flatten(publication.fields()).ok()?;
    let day = paths::from_day(&fields).unwrap_or(record.today);
    let terms_on_day = |version: &Object| record_of(&amendments::on(version, day), version);
    let adopted = terms_on_day(record.version_to_restore()?);
    let working = terms_on_day(record.working().event.object());

    let differs = |path: &String| adopted.get(path) != working.get(path);
    // Null also removes an object's members.
    let removes_member = |path: &String| {
        fields[path] == amendments::null() && under(&adopted, &format!("{path}/")).any(differs)
    };
    let pending = fields.keys().filter(|path| differs(path) || removes_member(path));

    let outcomes = pending.map(|path| {
        let sent = &fields[path];
        let repeats_pending =
            has_value(tx, &working, path, sent) && !has_value(tx, &adopted, path, sent);
        let kind = if repeats_pending { OutcomeKind::Pending } else { OutcomeKind::Applied };
        kind.of(path, Some(STILL_PENDING))
    });
    Some(outcomes.collect())
}

/// Whether a version has the value that was sent for a field, and no members below it.
fn has_value(tx: &Transaction<'_>, version: &Flat, path: &str, sent: &Leaf) -> bool {
    let stored = version.get(path).and_then(|leaf| sent_value(tx, path, leaf));
    stored == sent_value(tx, path, sent) && under(version, &format!("{path}/")).next().is_none()
}
