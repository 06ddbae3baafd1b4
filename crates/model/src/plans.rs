//! The effect of a retention change or an erasure, before or after it is carried out.

use std::collections::BTreeMap;

use fasti_base::warning::{Warning, WarningLists};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::SignatureView;

/// The maximum number of examples in an [`EventSample`].
const EXAMPLES_MAX: usize = 20;
/// The length to which an example's title is cut.
const TITLE_CHARS_MAX: usize = 80;

/// The events that an operation affects, and those that it spares.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErasurePlan {
    /// Events that lose data.
    pub erased: EventSample,
    /// The UID of every such event that has a proposal, an approval or a sign-off, which is erased too.
    pub approvals: Vec<String>,
    /// Events that are kept, by reason: `held`, `in_effect`, `moved`, `conflict`, `supersedes`, `private`,
    /// `expires_soon`, `approved`, `text` or `unavailable`.
    #[schemars(with = "BTreeMap<String, EventSample>")]
    pub kept: BTreeMap<KeepReason, EventSample>,
}

/// The plan for one batch, and each of its events by UID.
#[derive(Default)]
pub struct ListedPlan {
    /// The totals and examples.
    pub summary: ErasurePlan,
    /// What would happen to each one.
    pub events: Vec<PlannedEvent>,
}

/// One event in a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedEvent {
    /// The event's UID.
    pub uid: String,
    /// The title, as the caller sees it. Empty for another user's confidential event.
    pub title: String,
    /// The day on which it starts or is due, in its own time zone. For a series, that of the first occurrence.
    #[schemars(extend("format" = "date"))]
    pub date: Option<String>,
    /// The calendar's ID. Null for a calendar's own properties, a resource, or an event that cannot be read.
    pub calendar: Option<String>,
    /// What happens to it.
    pub action: ErasureAction,
    /// Why it is kept, as in a plan's `kept`. With `erase_person`, it is `text` if the event still names the person.
    #[schemars(with = "Option<String>")]
    pub reason: Option<KeepReason>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// What a plan does to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ErasureAction {
    /// The event is destroyed with its history.
    Erase,
    /// The event remains, without its history.
    EraseHistory,
    /// The event remains, without the person and its history.
    ErasePerson,
    /// Nothing is erased.
    Keep,
}

/// The effect of erasing a person. `destroyed` and `edited` divide the events in `erased`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserErasurePlan {
    /// The affected events.
    #[serde(flatten)]
    pub plan: ErasurePlan,
    /// The user's own private appointments, which are erased entirely.
    pub destroyed: EventSample,
    /// Events that remain, without the person and their history.
    pub edited: EventSample,
    /// Every event of one batch, by UID. Merging plans drops them, so that a summary stays small.
    #[serde(skip)]
    pub events: Vec<PlannedEvent>,
    /// Names the policies that go out of force, and the pending changes that are discarded.
    #[serde(skip)]
    pub warnings: Vec<Warning>,
    /// The audit log's label for each private event that was examined, by UID.
    #[serde(skip)]
    pub private: BTreeMap<String, String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The effect of changing a retention period or a legal hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RetentionPreview {
    /// The affected events.
    #[serde(flatten)]
    pub plan: ErasurePlan,
    /// The calendar IDs or event UIDs that the name matched.
    pub matched: Vec<String>,
    /// For a legal hold that is placed or released: the number of this office's events that it covers.
    pub held: u64,
    /// The reasons of the legal holds that the change ends.
    pub released: Vec<String>,
    /// Identifies all periods and holds before the change. With `If-Match`, the change applies only while they are the same.
    #[serde(default)]
    pub etag: String,
    /// Explains a name that matched nothing, or the release of several holds. The change then needs a confirmation.
    #[serde(flatten, with = "WarningLists")]
    pub warnings: Vec<Warning>,
}

/// A number of events, with the first few as examples.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventSample {
    /// The total.
    pub count: u64,
    /// Up to 20 titles, by UID.
    pub examples: BTreeMap<String, String>,
}

/// Why an event is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeepReason {
    /// A legal hold covers it, or may cover it.
    Held,
    /// It is a policy that has not ended.
    InEffect,
    /// It was moved recently.
    Moved,
    /// Its dates or its calendar have an open conflict.
    Conflict,
    /// Erasing it would reinstate the policy that it superseded.
    Supersedes,
    /// It is private, and only its own office knows its calendar.
    Private,
    /// It expires within 30 days.
    ExpiresSoon,
    /// It has a proposal, an approval or a sign-off that the request did not name.
    Approved,
    /// Its free text or its UID mentions the person, or it is a resource whose name does.
    Text,
    /// It exists only in entries that this node cannot rewrite.
    Unavailable,
}

/// The progress of removing a person from every office's private events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PersonErasure")]
pub struct PersonErasureView {
    /// The request.
    #[serde(flatten)]
    pub by: SignatureView,
    /// The offices that have not reported a result.
    pub pending: Vec<String>,
    /// The number of private events that still mention the person, for each office that has any.
    pub remaining: BTreeMap<String, u64>,
}

impl ListedPlan {
    /// Counts an event. One that is first kept and then edited is listed once, with the reason.
    pub fn add(&mut self, mut event: PlannedEvent) {
        let sample = match event.reason {
            Some(reason) => self.summary.kept.entry(reason).or_default(),
            None => &mut self.summary.erased,
        };
        sample.add(&event);
        if let Some(kept) = self.events.pop_if(|last| last.uid == event.uid) {
            event.reason = kept.reason;
        }
        self.events.push(event);
    }
}

impl ErasurePlan {
    /// Adds the plan for another batch of events.
    pub fn merge(&mut self, other: Self) {
        self.erased.merge(other.erased);
        self.approvals.extend(other.approvals);
        for (reason, sample) in other.kept {
            self.kept.entry(reason).or_default().merge(sample);
        }
    }
}

impl UserErasurePlan {
    /// Adds the plan for another batch of events.
    pub fn merge(&mut self, other: Self) {
        self.plan.merge(other.plan);
        self.destroyed.merge(other.destroyed);
        self.edited.merge(other.edited);
        self.warnings.extend(other.warnings);
        self.private.extend(other.private);
    }

    /// The private events among the examples, for the audit log. A UID that names the person is replaced by its hash.
    pub fn private_examples(&self) -> Vec<String> {
        let is_shown = |uid: &String| {
            let erased = [&self.plan.erased, &self.destroyed, &self.edited];
            self.plan.kept.values().chain(erased).any(|sample| sample.examples.contains_key(uid))
        };
        self.private
            .iter()
            .filter(|(uid, _)| is_shown(uid))
            .map(|(_, label)| label.clone())
            .collect()
    }
}

impl RetentionPreview {
    /// Adds the preview for another batch of events.
    pub fn merge(&mut self, other: Self) {
        self.plan.merge(other.plan);
        self.held += other.held;
        // A rule can change between two batches. The first batch's tag then fails, as it should.
        if self.etag.is_empty() {
            self.etag = other.etag;
        }
        self.released = other.released;
        self.matched = other.matched;
        self.warnings = other.warnings;
    }
}

impl EventSample {
    /// Counts an event, and offers its shortened title as an example.
    pub fn add(&mut self, PlannedEvent { uid, title, .. }: &PlannedEvent) {
        let title = title.chars().take(TITLE_CHARS_MAX).collect();
        self.merge(Self { count: 1, examples: BTreeMap::from([(uid.clone(), title)]) });
    }

    fn merge(&mut self, other: Self) {
        self.count += other.count;
        let room = EXAMPLES_MAX.saturating_sub(self.examples.len());
        self.examples.extend(other.examples.into_iter().take(room));
    }
}
