//! Adds cards and the authors' times to conflicts, whose public type has no fields for them. Both are added to the
//! conflict's JSON after it is serialized.

use std::collections::BTreeMap;

use fasti_base::error::CommandError;
use fasti_model::command::{AuthorTimes, ConflictCard, ConflictCards, ConflictKind, ConflictView};
use serde_json::{Value, json};

use crate::Client;
use crate::conflict::Conflict;

/// The kinds of conflicts whose values rank by their authors' times.
const RANKED: [ConflictKind; 3] =
    [ConflictKind::Field, ConflictKind::Time, ConflictKind::Cancelled];
/// The entries that the core reads for one request, while writes wait.
const TIMES_AT_ONCE: usize = 16;
/// The same for cards, some of which read an event's history.
const CARDS_AT_ONCE: usize = 4;

#[derive(Default)]
pub(crate) struct Details {
    /// Unix times in milliseconds, by entry.
    times: BTreeMap<String, i64>,
    /// By conflict ID.
    cards: BTreeMap<String, ConflictCard>,
}

impl Details {
    pub(crate) async fn of(
        client: &Client,
        conflicts: Vec<&ConflictView>,
    ) -> Result<Self, CommandError> {
        let ranked = conflicts.iter().filter(|conflict| RANKED.contains(&conflict.kind));
        let entries =
            Vec::from_iter(ranked.flat_map(|conflict| &conflict.values).map(|side| side.entry));

        let mut details = Self::default();
        for batch in entries.chunks(TIMES_AT_ONCE) {
            let found = client.ask(AuthorTimes::of(batch.to_vec())).await?;
            details.times.extend(found.into_iter().map(|(entry, time)| (entry.to_string(), time)));
        }

        for batch in conflicts.chunks(CARDS_AT_ONCE) {
            let request = ConflictCards { conflicts: batch.iter().copied().cloned().collect() };
            for (card, conflict) in client.ask(request).await?.into_iter().zip(batch) {
                if let Some(card) = card {
                    details.cards.insert(conflict.id.clone(), card);
                }
            }
        }
        Ok(details)
    }

    /// The JSON of a [`Conflict`] with its details. Call it through `Handle::aside`.
    pub(crate) fn describe(&self, view: ConflictView) -> Value {
        let mut conflict = json!(Conflict::new(view));
        self.add_to(&mut conflict);
        conflict
    }

    /// Adds `card` to a serialized [`Conflict`], and `changed` to its values.
    pub(crate) fn add_to(&self, conflict: &mut Value) {
        for side in conflict.get_mut("values").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(time) = side["entry"].as_str().and_then(|entry| self.times.get(entry)) {
                side["changed"] = json!(time);
            }
        }

        let Some(card) = conflict["id"].as_str().and_then(|id| self.cards.get(id)) else { return };
        // The passages are the parts in which the texts differ. The card reuses the conflict's own where it can.
        if offers_same_texts(card, conflict) {
            conflict["card"] = json!(card);
            if let Some(passages) = conflict.get("passages").cloned() {
                conflict["card"]["passages"] = passages;
            }
        } else {
            conflict["card"] = json!(card.clone().with_passages());
        }
    }
}

/// Whether a card's results are the conflict's own texts, which are already compared.
fn offers_same_texts(card: &ConflictCard, conflict: &Value) -> bool {
    let sides = conflict["values"].as_array().into_iter().flatten();
    let texts =
        card.choices.iter().map(|choice| choice.value.as_ref().filter(|value| value.is_string()));
    texts.eq(sides.map(|side| Some(&side["value"])))
}
