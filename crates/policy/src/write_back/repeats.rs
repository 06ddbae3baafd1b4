//! Finds the values in a write-back that may only repeat its delivery, if the delivered record is unknown.
//!
//! A limit went from 50 to 60, and a system returns 50. If it was delivered 50, writing that would revert a colleague's change.

use fasti_base::error::Object;
use fasti_events::event::Flat;
use jiff::civil::Date;

use super::base::{Base, record_of};
use super::fingerprint::Salt;
use crate::amendments;
use crate::outcomes::FieldOutcome;
use crate::outcomes::OutcomeKind::NotApplied;

const EARLIER_VALUE: &str = "the base of this write-back was lost, and this is an earlier value of the field, which the record may only repeat; to restore it, edit the next delivery";

/// Removes the fields with a value from one of the base's alternatives. Returns an outcome for each that differs from the policy.
pub(super) fn remove(
    salt: Salt,
    delivered: &Base,
    record: &mut Flat,
    working_copy: &Object,
    today: Date,
) -> Vec<FieldOutcome> {
    if delivered.alternatives.is_empty() {
        return Vec::new();
    }

    let mut repeats = delivered.changes(salt, record);
    let mut certain_edits = repeats.clone();
    for alternative in &delivered.alternatives {
        certain_edits = alternative.changes(salt, &certain_edits);
    }
    repeats.retain(|path, _| !certain_edits.contains_key(path));
    record.retain(|path, _| !repeats.contains_key(path));

    let terms = record_of(&amendments::on(working_copy, today), working_copy);
    let differing = Base::of_periods(salt, &terms, false).changes(salt, &repeats);
    differing.keys().map(|path| NotApplied.of(path, Some(EARLIER_VALUE))).collect()
}
