//! Warnings about the parts of a write-back that change nothing, although their sender may mean them as a change.
//!
//! Only fields that differ from the record that the external system holds are written. For example, leaving out a key does not
//! remove it. A record with `fasti:from` writes its changes as an amendment from that day.

use fasti_base::error::Object;
use fasti_events::event::{self, Flat};
use jiff::civil::Date;
use serde_json::Value;

use super::base::{Base, record_of, value};
use super::fingerprint::{Fingerprint, Salt};
use crate::fields::{AMENDMENTS, END};
use crate::outcomes::FieldOutcome;
use crate::outcomes::OutcomeKind::NotApplied;
use crate::{PolicyKind, amendments, paths};

const OMITS_KEYS: &str =
    "keeps the keys that this write-back omits; to remove a key, set it to null";
const OMITS_AMENDMENTS: &str = "keeps the amendments and fields that this write-back omits; to remove an amendment, set its day to null";
const NO_END: &str = "this policy_end has no end_date, so it does not end the policy";

/// A returned record, and the records that it is compared with.
pub(super) struct Returned<'a> {
    pub(super) salt: Salt,
    /// The record as it was delivered.
    pub(super) delivered: &'a Base,
    /// The same with the system's earlier write-backs of that delivery.
    pub(super) held: &'a Base,
    pub(super) record: &'a Flat,
    /// The fields of `record` that will be written.
    pub(super) changes: &'a Flat,
}

impl Returned<'_> {
    /// An outcome for each ignored part. `kind` is the type that was sent, and `payload` is the record before flattening.
    pub(super) fn outcomes(
        &self,
        kind: PolicyKind,
        payload: &Object,
        working_copy: &Object,
    ) -> Vec<FieldOutcome> {
        let Self { salt, held, changes, .. } = *self;
        let mut outcomes = match paths::from_day(self.record) {
            Some(from) => self.unamended(from, working_copy),
            None => Vec::from_iter(self.remaining_amendment(working_copy)),
        };
        for (name, given) in payload {
            if name == AMENDMENTS.name && self.omits_amendments(given) {
                outcomes.push(NotApplied.of(name, Some(OMITS_AMENDMENTS)));
            } else if held.fields.is_partly_omitted(salt, &event::join("", name), given) {
                outcomes.push(NotApplied.of(name, Some(OMITS_KEYS)));
            }
        }

        let has_end = !held.knows(salt, END.name, None) || changes.contains_key(END.name);
        if kind == PolicyKind::End && kind.as_str() != held.kind && !has_end {
            outcomes.push(NotApplied.of(END.name, Some(NO_END)));
        }
        outcomes
    }

    /// A sender that removes an amendment with null does not expect an omission to do that.
    fn omits_amendments(&self, listed: &Value) -> bool {
        let is_omitted = |(day, known): (&String, &Fingerprint)| match &listed[day] {
            given @ Value::Object(_) => known.is_partly_omitted(self.salt, "", given),
            _ => known != Fingerprint::EMPTY,
        };
        let removes_with_null =
            listed.as_object().is_some_and(|days| days.values().any(Value::is_null));
        !removes_with_null && self.held.listed.iter().any(is_omitted)
    }

    /// The unchanged fields of a dated record that the amendment lacks. A stale record looks the same as one that means to
    /// return to its base, or to move an earlier change.
    fn unamended(&self, from: Date, working_copy: &Object) -> Vec<FieldOutcome> {
        let Self { salt, delivered, held, record, changes } = *self;
        let mut terms = Base::default();
        for (path, leaf) in record_of(&amendments::on(working_copy, from), &Object::new()) {
            terms.set(salt, &path, &path, &leaf);
        }
        let differing_from_terms = terms.changes(salt, record);
        let changed_since_delivery = delivered.changes(salt, record);

        let mut outcomes = Vec::new();
        for (path, leaf) in record {
            let target = paths::target(path, Some(from));
            let is_undated = target == *path;
            if is_undated || changes.contains_key(path) {
                continue;
            }

            let was_written_elsewhere = changed_since_delivery.contains_key(path)
                && !held.knows(salt, &target, value(&target, leaf).as_ref());
            let cause = if was_written_elsewhere {
                "an earlier write-back of this delivery made this change from another day or from none. To move it, use fasti:amendments and undo the earlier change"
            } else if differing_from_terms.contains_key(path) {
                "the system's record already had this value. To set it from that day, publish it without a base"
            } else {
                continue;
            };
            let reason = format!("not amended from {from}, because {cause}");
            outcomes.push(NotApplied.of(path, Some(&reason)));
        }
        outcomes
    }

    /// An undated record after a dated one may mean to undo the amendment, to advance it, or neither.
    fn remaining_amendment(&self, working_copy: &Object) -> Option<FieldOutcome> {
        let all = AMENDMENTS.value(working_copy)?;
        let held = self.held;
        let is_changed =
            |day: &str| self.changes.keys().any(|path| paths::split(path).0 == Some(day));
        let remains =
            |day: &&String| all.get(day).is_some() && !is_changed(day) && !held.has_removed(day);
        let day = held.amended.iter().find(remains)?;
        let reason = format!(
            "an earlier write-back of this delivery made an amendment from {day}. It stays, and its values do not apply before that day. To remove it, send \"fasti:amendments\": {{\"{day}\": null}}. To apply them today, edit a newer delivery"
        );
        Some(NotApplied.of(AMENDMENTS.name, Some(&reason)))
    }
}
