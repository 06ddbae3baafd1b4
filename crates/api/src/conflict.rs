//! The JSON form of a conflict, which every response uses.

use fasti_events::merge::Passage;
use fasti_model::command::{ConflictCard, ConflictView};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

/// A conflict, which stays open at every office until one of them resolves it.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Conflict {
    #[serde(flatten)]
    view: ConflictView,
    /// The places where a field's texts or lists differ, in order. There are at most 50, and the last one covers any further
    /// differences. Omitted for other values, and if the values have nothing in common or are too large to compare.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    passages: Vec<Passage>,
    /// The description to display. Omitted if the conflict ended during the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ConflictCard")]
    card: Option<ConflictCard>,
}

impl Conflict {
    /// Compares the values. They can be long, so call it through `Handle::aside`.
    pub(crate) fn new(view: ConflictView) -> Self {
        Self { passages: view.passages(), card: None, view }
    }

    /// Serializes a field whose public type has no passages.
    pub(crate) fn serialize_view<S: Serializer>(
        view: &Option<ConflictView>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        view.clone().map(Self::new).serialize(serializer)
    }
}
