//! A conflict as `GET /v1/conflicts` lists it: a merge result that needs a user's decision.

use fasti_model::command::{ConflictCard, ConflictKind, ConflictView, Decision, SignatureView};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cli::client::read;
use crate::cli::response::Open;

#[derive(Deserialize)]
pub(crate) struct Conflict {
    pub(super) id: String,
    pub(crate) kind: Open<ConflictKind>,
    /// Empty if it concerns no event.
    #[serde(default)]
    pub(crate) uid: String,
    pub(super) title: String,
    /// The field, in a conflict of that kind.
    #[serde(default)]
    pub(crate) path: String,
    problem: String,
    #[serde(rename = "values")]
    pub(crate) sides: Vec<Side>,
    pub(super) choices: Vec<Choice>,
    card: Option<ConflictCard>,
}

/// One of the competing values, bookings or decisions.
#[derive(Deserialize)]
pub(crate) struct Side {
    pub(crate) value: Value,
    /// Its role in the conflict, such as `displaced`.
    pub(super) what: String,
    /// The approver's decision, if this side is one.
    pub(super) decision: Option<Open<Decision>>,
    #[serde(flatten)]
    pub(super) by: SignatureView,
    /// The time that its author stated for the change, if any.
    pub(super) changed: Option<i64>,
}

/// One way to resolve the conflict.
#[derive(Deserialize)]
pub(super) struct Choice {
    /// The value that selects it: a side's value, or a word such as `both`.
    pub(super) keep: Value,
    /// Its effect, as a sentence.
    does: String,
    /// Whether this office may choose it.
    may: bool,
}

impl Conflict {
    /// Whether it is resolved by keeping one of its values, and not by a word such as `both`.
    pub(super) fn offers_its_values(&self) -> bool {
        self.kind.is(ConflictKind::Field)
            && self.choices.iter().all(|choice| self.side_of(choice).is_some())
    }

    /// The problem, in the core's words for a reader.
    pub(crate) fn explanation(&self) -> String {
        // Only the problem and the path affect the text.
        let view = ConflictView {
            problem: self.problem.clone(),
            path: self.path.clone(),
            id: String::new(),
            kind: ConflictKind::Field,
            uid: String::new(),
            title: String::new(),
            resource: String::new(),
            values: Vec::new(),
            choices: Vec::new(),
        };
        view.explanation()
    }

    /// The conflict as the node prepared it for display. One that ended during the request has no card, so its choices
    /// have only their effects.
    pub(super) fn card(&self) -> anyhow::Result<ConflictCard> {
        if let Some(card) = &self.card {
            return Ok(card.clone());
        }
        let choices = Vec::from_iter(self.choices.iter().map(|choice| {
            json!({
                "keep": choice.keep,
                "may": choice.may,
                "text": choice.does,
                "by": self.side_of(choice).map(|side| &side.by),
                "shown": false,
                "makes_author": false,
            })
        }));
        // Another crate cannot construct a card in any other way.
        read(&json!({
            "label": self.kind,
            "problem": self.explanation(),
            "blocks_approval": false,
            "choices": choices,
        }))
    }

    fn side_of(&self, choice: &Choice) -> Option<&Side> {
        self.sides.iter().find(|side| side.value == choice.keep)
    }
}
