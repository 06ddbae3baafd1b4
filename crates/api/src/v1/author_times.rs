//! Adds the authors' times to conflicts' values, whose public type has no field for them.

use std::collections::BTreeMap;

use fasti_core::CommandError;
use fasti_core::command::{AuthorTimes, ConflictKind, ConflictView};
use serde_json::{Value, json};

use crate::Client;
use crate::conflict::Conflict;

/// The kinds of conflicts whose values rank by their authors' times.
const RANKED: [ConflictKind; 3] =
    [ConflictKind::Field, ConflictKind::Time, ConflictKind::Cancelled];
/// The entries that the core reads for one request, while writes wait.
const TIMES_AT_ONCE: usize = 16;

/// Unix times in milliseconds, by entry.
#[derive(Default)]
pub(crate) struct Times(BTreeMap<String, i64>);

impl Times {
    pub(crate) async fn of(
        client: &Client,
        conflicts: Vec<&ConflictView>,
    ) -> Result<Self, CommandError> {
        let ranked = conflicts.into_iter().filter(|conflict| RANKED.contains(&conflict.kind));
        let entries =
            Vec::from_iter(ranked.flat_map(|conflict| &conflict.values).map(|side| side.entry));
        let mut times = Self::default();
        for batch in entries.chunks(TIMES_AT_ONCE) {
            let found = client.ask(AuthorTimes::of(batch.to_vec())).await?;
            times.0.extend(found.into_iter().map(|(entry, time)| (entry.to_string(), time)));
        }
        Ok(times)
    }

    /// The JSON of a [`Conflict`], with `changed` in its values. Call it through `Handle::aside`.
    pub(crate) fn describe(&self, view: ConflictView) -> Value {
        let mut conflict = json!(Conflict::new(view));
        self.add_to(&mut conflict);
        conflict
    }

    /// Adds `changed` to the values of a serialized [`Conflict`].
    pub(crate) fn add_to(&self, conflict: &mut Value) {
        for side in conflict.get_mut("values").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(time) = side["entry"].as_str().and_then(|entry| self.0.get(entry)) {
                side["changed"] = json!(time);
            }
        }
    }
}
