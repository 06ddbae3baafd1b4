//! The part of a series from which each of its occurrences starts.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use serde_json::Value;

use crate::object::{KEPT, Object, occurrence_of_lines, without};
use crate::recurrence::local_date_time;

/// An event without its recurrence. Its size does not depend on the number of overrides.
#[derive(Clone, Debug)]
pub struct Template {
    /// Of the preserved lines, it has only those of the series itself.
    shared: Object,
    /// The preserved lines of each changed occurrence, by recurrence ID.
    own_lines: BTreeMap<DateTime, Object>,
}

impl Template {
    /// Removes the rules and overrides of an event.
    pub fn of(event: &Object) -> Self {
        let recurrence = ["recurrenceRules", "excludedRecurrenceRules", "recurrenceOverrides"];
        let mut shared = without(event, &recurrence);
        let mut own_lines: BTreeMap<DateTime, Object> = BTreeMap::new();

        if let Some(Value::Object(series_lines)) = shared.get_mut(KEPT) {
            for (key, lines) in std::mem::take(series_lines) {
                if let Some(id) = occurrence_of_lines(&key).and_then(local_date_time) {
                    own_lines.entry(id).or_default().insert(key, lines);
                } else if key.contains('#') {
                    // A key without a `#` holds hashes of the whole series, which say nothing about one occurrence.
                    series_lines.insert(key, lines);
                }
            }
        }
        Self { shared, own_lines }
    }

    /// The members of one occurrence, before its times and its patch are applied.
    pub fn occurrence(&self, id: DateTime) -> Object {
        let mut event = self.shared.clone();
        if let Some(own) = self.own_lines.get(&id)
            && let Some(Value::Object(lines)) = event.get_mut(KEPT)
        {
            lines.extend(own.clone());
        }
        event
    }
}
