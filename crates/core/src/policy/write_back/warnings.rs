//! Warnings about a write-back that does less or more than its sender may expect.

use jiff::civil::Date;
use serde_json::Value;

use super::fingerprint::{Fingerprint, Salt};
use super::{Base, Schedule, from_day, is_dated};
use crate::base::error::Object;
use crate::policy::fields::{AMENDMENTS, END, START};
use crate::policy::{PolicyEvent, PolicyKind, amendments, published};

impl Base {
    /// A warning for each difference from this base that a write-back cannot apply as it may be meant.
    pub(crate) fn warnings(
        &self,
        salt: Salt,
        delivered: &Self,
        request: &PolicyEvent,
        working_copy: &Object,
    ) -> Vec<String> {
        let Ok(record) = delivered.record(salt, request) else { return Vec::new() };
        let (changes, mut warnings) = (self.field_changes(salt, delivered, &record), Vec::new());
        for (name, value) in &record {
            let problem = match changes.get(name) {
                Some(Value::Null) if name == START.name || name == "title" => "cannot be cleared",
                Some(_) if name == END.name && self.own_end.is_some() => {
                    "was set by a successor, which still applies. The new value changes the policy's own last day, for all offices"
                }
                _ if self.fields.omits_key(salt, name, value) => {
                    "keeps the keys that this write-back omits; to remove a key, set it to null"
                }
                _ if name == AMENDMENTS.name
                    && !has_removal(value)
                    && self.listed.is_partly_omitted(salt, value) =>
                {
                    "keeps the amendments and fields that this write-back omits; to remove an amendment, set its day to null"
                }
                _ => continue,
            };
            warnings.push(format!("{name:?} {problem}"));
        }
        let has_end = self.fields.has(salt, END.name) || changes.contains_key(END.name);
        if request.kind == PolicyKind::End && request.kind.as_str() != self.kind && !has_end {
            warnings.push("this policy_end has no end_date, so it does not end the policy".into());
        }
        let listed = self.listed_changes(salt, &record);
        match from_day(&record) {
            None => warnings.extend(self.remaining_amendment(&listed, working_copy)),
            Some(from) => {
                warnings.extend(unamended(salt, &record, &changes, from, working_copy));
                warnings.extend(self.redated(salt, delivered, &record, from));
            }
        }
        let current = Schedule::of(salt, working_copy);
        for (day, fields) in listed {
            if fields.is_null() && self.schedule.lacks(&current, &day) {
                warnings.push(format!("removed the amendment from {day} with changes that this record lacked; the policy's history has them"));
            }
        }
        warnings
    }

    /// A warning for the changes that an earlier write-back made from another day, or from none.
    /// The record may mean to move them, or only still have them.
    fn redated(&self, salt: Salt, delivered: &Self, record: &Object, from: Date) -> Option<String> {
        let (mut earlier, new) =
            (delivered.fields.changes(salt, record), self.field_changes(salt, delivered, record));
        earlier.retain(|name, _| !new.contains_key(name));
        let listed = Object::from_iter([(from.to_string(), earlier.into())]);
        let names =
            dated_names(self.schedule.changes(salt, &listed).values().next()?.as_object()?)?;
        Some(format!(
            "not amended from {from}, because an earlier write-back of this delivery made these changes from another day or from none: {names}. They were not moved. To move them, use fasti:amendments and undo the earlier change"
        ))
    }

    /// A warning for an undated write-back after a dated one. It may mean to undo the amendment, to advance it, or neither.
    fn remaining_amendment(&self, changed: &Object, working_copy: &Object) -> Option<String> {
        let all = AMENDMENTS.value(working_copy)?;
        let day = self.amended.iter().find(|day| {
            all.get(day).is_some() && !changed.contains_key(*day) && !self.schedule.has_removed(day)
        })?;
        Some(format!(
            "an earlier write-back of this delivery made an amendment from {day}. It stays, and its values do not apply before that day. To remove it, send \"fasti:amendments\": {{\"{day}\": null}}. To apply them today, edit a newer delivery"
        ))
    }
}

/// A warning for the fields of a dated write-back that were not written, although the policy has other values on that day.
/// A stale record looks the same as one that means to return to its base.
fn unamended(
    salt: Salt,
    record: &Object,
    changes: &Object,
    from: Date,
    working_copy: &Object,
) -> Option<String> {
    let mut terms = Fingerprint::of(salt, &published(&amendments::on(working_copy, from))?);
    terms.apply(salt, changes);
    let names = dated_names(&terms.changes(salt, record))?;
    Some(format!(
        "not amended from {from}, because the system's record already had these values: {names}. To set them from that day, publish them without a base"
    ))
}

/// A sender that removes an amendment with null does not expect an omission to do that.
fn has_removal(listed: &Value) -> bool {
    listed.as_object().is_some_and(|days| days.values().any(Value::is_null))
}

/// `None` if no field can be amended.
fn dated_names(fields: &Object) -> Option<String> {
    let names = fields.keys().filter(|name| is_dated(name)).map(|name| format!("{name:?}"));
    Some(Vec::from_iter(names).join(", ")).filter(|names| !names.is_empty())
}
