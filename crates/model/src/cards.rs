//! The one description of a conflict that the web UI and the command line show.

use fasti_events::merge::{self, Passage};
use fasti_policy::carry;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::SignatureView;
use crate::conflicts::ConflictView;
use crate::timeline::PendingChange;

requests! {
    /// Describe conflicts for display.
    ConflictCards {
        /// A few conflicts from a list. Each one reads its event's history.
        conflicts: Vec<ConflictView>,
    } for Anyone, query = true;
}

/// A conflict's subject, and the author and the result of each choice.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConflictCard {
    /// The subject in English, such as `Text from 2027-03-01`, `budget` or a room's name.
    pub label: String,
    /// A code for the common subjects: `title`, `description`, `location`, `status`, `time`, or a policy's `dates`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub subject: Option<String>,
    /// For a policy's field: its name in a payload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub field: Option<String>,
    /// The first day of the amendment that has the conflict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub amendment: Option<String>,
    /// The recurrence ID of the occurrence that has the conflict. Omitted if it concerns the whole event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub recurrence_id: Option<String>,
    /// A one-sentence explanation.
    pub problem: String,
    /// Whether an approval that includes the subject is refused until the conflict is resolved.
    pub blocks_approval: bool,
    /// Whether an approver can settle it by approving one side.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_approval: bool,
    /// Whether the caller may do that. The four-eyes rule bars the authors of all sides.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_approve: bool,
    /// With `awaits_approval`: the ETag of the working copy that the card describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub etag: Option<String>,
    /// Whether an amendment had this conflict when the policy's history was erased. The choice `earlier` then takes a whole value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outlasted_erasure: bool,
    /// Whether one side is a plain value and another is an object.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub value_and_object: bool,
    /// For a pending change: the policy's open conflicts, of which the working copy shows only one side.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<CardConflict>,
    /// For a pending change: whether all of its parts are in `conflicts`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_conflicts: bool,
    /// For a pending change: its authors, without those whose values the working copy does not show.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub authors: Vec<SignatureView>,
    /// For a pending change that the four-eyes rule bars the caller from approving: a part that they may approve separately.
    #[serde(skip)]
    pub approvable_part: Option<PendingChange>,
    /// The places where the choices' texts or lists differ. Their values are in the order of `choices`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub passages: Vec<Passage>,
    /// In the order of the conflict's choices.
    pub choices: Vec<CardChoice>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// Another conflict of the same policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CardConflict {
    /// Its ID.
    pub id: String,
    /// Its subject in English.
    pub label: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A choice and its result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CardChoice {
    /// The value to send as `keep`.
    pub keep: Value,
    /// For whole days: a readable name that is accepted in place of `keep`, such as `2027-10-01` or `2027-10-01..2027-12-31`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub name: Option<String>,
    /// Whether the caller may choose it.
    pub may: bool,
    /// The author of this version. Omitted if no one wrote it, as for a combination or a free time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "SignatureView")]
    pub by: Option<SignatureView>,
    /// The other users who have since added a sentence or an item that choosing another side would drop.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub continued_by: Vec<SignatureView>,
    /// Whether the working copy has this result now. Among a policy's versions, whether it is the adopted one. At most one choice is shown.
    pub shown: bool,
    /// Whether a policy's adopted version has this result.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub adopted: bool,
    /// The first day of the amendment in which its author wrote it. Omitted for the original terms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub from: Option<String>,
    /// Whether its author rejected a change, which the other choices may contain.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rejection: bool,
    /// Whether choosing it counts as writing under the four-eyes rule.
    pub makes_author: bool,
    /// The result in English. Prefer `time` and `days` if they are present.
    pub text: String,
    /// The field's resulting value, if the choice sets one. Null if it clears the field.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// The resulting time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "CardTime")]
    pub time: Option<CardTime>,
    /// A policy's resulting days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "CardDays")]
    pub days: Option<CardDays>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// When an event or an occurrence takes place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CardTime {
    /// The local start.
    pub start: String,
    /// The local end, which is exclusive. Omitted without a duration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub end: Option<String>,
    /// The IANA zone of both times. Without one, they must not be converted to the reader's zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub zone: Option<String>,
    /// Whether it covers whole days.
    pub all_day: bool,
    /// The rest of the result in English, such as a recurrence rule.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The days on which a policy is in effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CardDays {
    /// The first day.
    pub first: String,
    /// The last day, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub last: Option<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl ConflictCard {
    /// Fills in the passages. The core leaves that to its caller, because texts can be long.
    #[must_use]
    pub fn with_passages(mut self) -> Self {
        // There is nothing to compare unless every choice has a value.
        let values: Option<Vec<_>> =
            self.choices.iter().map(|choice| choice.value.as_ref()).collect();

        // Offices, documents and meetings read better as `text`.
        let field = self.field.as_deref().filter(|name| !name.starts_with("fasti:"));
        let path = field.map(carry::path_of).unwrap_or_default();

        self.passages = merge::passages(&path, &values.unwrap_or_default());
        self
    }
}

/// Tells null from an absent field.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}
