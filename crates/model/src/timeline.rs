//! Requests about a policy's terms over time and its sign-off duties, and their responses. Days are `YYYY-MM-DD`.

use std::collections::BTreeMap;

use fasti_base::error::{Condition, Object};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_policy::{ChangedParagraph, DutyState, Effects, Standing, StandingWords, text};
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    ApprovalView, Approve, PeriodConfirmation, PolicyStage, PolicyView, ReasonView, Reject,
    SignOff, SignOffView, SignatureView,
};

requests! {
    /// End this office's proposal. It never ends the policy.
    RetractProposal {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Office;
    /// Undo another user's retraction or discard of a draft, a proposal or a pending change.
    Reinstate {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Office;
    /// Revoke a policy from today on.
    Revoke {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Approver;
    /// Approve some of a policy's pending changes. The others stay pending.
    ApproveChanges {
        /// The policy, its predecessors and the precondition.
        approve: Approve,
        /// Names of [`PendingChange`]s, or days of amendments.
        only: Vec<String>,
    } for Approver;
    /// Revert some of a policy's pending changes. The others stay pending.
    RejectChanges {
        /// The policy, the reason and the precondition.
        reject: Reject,
        /// Names of [`PendingChange`]s, or days of amendments.
        only: Vec<String>,
    } for Approver;
    /// Sign off a policy in answer to its sign-off requests.
    AnswerRequests {
        /// The policy, its version and the note.
        sign_off: SignOff,
        /// The requests' names. Empty for those whose period has begun or that are due within 30 days.
        requests: Vec<String>,
    } for Office;
    /// Retract this office's latest sign-off of a policy.
    RetractSignOff {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The reason, which all offices can read. May be empty.
        note: String,
        /// The precondition on the hash of that sign-off's entry.
        condition: Condition,
    } for Office;
    /// Change the network's settings for policies.
    EditPolicySettings(EditPolicySettings) for Admin;
    /// The network's settings for policies.
    PolicySettings {} for Anyone, query = true;
    /// Whether a policy has a change, a draft or a first proposal that awaits approval.
    AwaitsApproval {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
}

/// Changes the network's settings for policies, all or none. `None` leaves a setting as it is.
#[derive(Clone, Debug, Default)]
pub struct EditPolicySettings {
    /// An IANA time zone.
    pub time_zone: Option<String>,
    /// Whether later policy edits await approval.
    pub require_approval: Option<bool>,
    /// Whether users are barred from approving policies that they wrote or proposed.
    pub four_eyes: Option<bool>,
    /// A condition on [`PolicySettingsView::etag`].
    pub condition: Condition,
}

/// The network's settings for policies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PolicySettings")]
pub struct PolicySettingsView {
    /// The IANA time zone in which policies' days begin.
    pub time_zone: String,
    /// The current day in that zone.
    pub today: String,
    /// Whether every policy edit awaits approval.
    pub require_approval: bool,
    /// Whether users are barred from approving policies that they wrote or proposed.
    #[serde(default)]
    pub four_eyes: bool,
    /// Identifies these settings, for `If-Match`.
    #[serde(default)]
    pub etag: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The day and the office that a list of policies describes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Viewpoint {
    /// A past or future day. The default is today, or a report's day.
    pub on: Option<Date>,
    /// An office's name or key. The default is this office in a list, and all offices in a report.
    pub office: Option<String>,
}

/// The terms of a policy for one office on one day.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PolicyTerms")]
pub struct TermsView {
    /// The publisher's policy ID, or the event's UID.
    pub policy: String,
    /// The office's name.
    pub office: String,
    /// The day.
    pub on: String,
    /// The time zone in which days begin.
    pub time_zone: String,
    /// What approvers have decided.
    pub stage: PolicyStage,
    /// Whether the terms bind the office on that day.
    pub standing: Standing,
    /// Whether approvers decided differently at the same time. The terms then lack changes that only the other decision
    /// has. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disputed: bool,
    /// The policy's fields on that day, or on its first day if that is later.
    #[schemars(with = "std::collections::BTreeMap<String, serde_json::Value>")]
    pub payload: Object,
    /// The same fields for display, without the ID.
    pub fields: Vec<FieldView>,
    /// The day on which this version was approved or published, if that is after `on`. Offices may have had other terms then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub adopted_later: Option<String>,
    /// For a past day, says that the deadlines are today's, or that the version was adopted later. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Each day on which the terms or this office's standing change, starting with the first day.
    pub timeline: Vec<PeriodView>,
}

/// A policy field for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PolicyField")]
pub struct FieldView {
    /// Its name in a payload.
    pub name: String,
    /// Its name in English.
    pub label: String,
    /// Its value as text.
    pub text: String,
}

/// Consecutive days with the same terms and standing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Period")]
pub struct PeriodView {
    /// The first day.
    pub from: String,
    /// The last day. Null for the last period.
    pub until: Option<String>,
    /// The office's standing.
    pub standing: Standing,
    /// The successor that applies instead, if the standing is `superseded`.
    pub superseded_by: Option<String>,
    /// The days of the amendments that take effect with this period. They can precede the policy's first day.
    pub amendments: Vec<String>,
    /// The fields that those amendments set.
    pub changes: Vec<FieldView>,
    /// The paragraphs of the text that those amendments remove and add. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paragraphs: Vec<ChangedParagraph>,
}

impl std::fmt::Display for PeriodView {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.write(f, StandingWords::Released)
    }
}

impl PeriodView {
    /// One line, such as `from 2025-01-01: in force; weekly: 1128`. Long values are shortened.
    pub fn line(&self, words: StandingWords) -> String {
        std::fmt::from_fn(|f| self.write(f, words)).to_string()
    }

    fn write(&self, f: &mut std::fmt::Formatter<'_>, words: StandingWords) -> std::fmt::Result {
        const CHARS_MAX: usize = 200;
        const PARAGRAPHS_MAX: usize = 20;

        match &self.until {
            Some(until) => write!(f, "{} to {until}: {}", self.from, words.of(self.standing))?,
            None => write!(f, "from {}: {}", self.from, words.of(self.standing))?,
        }
        if let Some(successor) = &self.superseded_by {
            write!(f, " by {successor}")?;
        }

        for paragraph in self.paragraphs.iter().take(PARAGRAPHS_MAX) {
            write!(f, "; {paragraph}")?;
        }
        if self.paragraphs.len() > PARAGRAPHS_MAX {
            write!(f, "; {} more changed paragraphs", self.paragraphs.len() - PARAGRAPHS_MAX)?;
        }

        for FieldView { name, label, text: value, .. } in &self.changes {
            // The changed paragraphs take the place of the whole text.
            if name == text::FIELD && !self.paragraphs.is_empty() {
                continue;
            }
            let ellipsis = if value.chars().nth(CHARS_MAX).is_some() { "..." } else { "" };
            write!(f, "; {label}: {value:.CHARS_MAX$}{ellipsis}")?;
        }
        Ok(())
    }
}

/// A policy, its approval, and its terms for this office today, or for the office and day that a list names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Policy")]
pub struct DatedPolicy {
    /// Its approval.
    #[serde(flatten)]
    pub policy: PolicyView,
    /// What approvers have decided.
    pub stage: PolicyStage,
    /// Whether a change to a published, approved or revoked policy awaits a decision. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_pending: bool,
    /// Null for an event without a first day.
    pub terms: Option<TermsView>,
    /// The version that applies while a change is pending, unless `approved` has it. For a revoked policy with
    /// changes, the version that last applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ApprovalView")]
    pub adopted: Option<ApprovalView>,
    /// The approval of a superseded or revoked version, which `approved` no longer has. Absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "SignatureView")]
    pub former_approval: Option<SignatureView>,
    /// `content` with the amendments that apply today. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "crate::EventText")]
    pub content_today: Option<Object>,
    /// The proposed changes that were discarded without a decision, until the next change. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub discarded: Vec<ApprovalView>,
    /// The day of an amendment that conflicts with an earlier period or with its rejection, which prevents approval. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub outdated_amendment: Option<String>,
    /// The pending changes that a decision can name in `only`. Empty without an adopted version, and in a dispute.
    pub pending_changes: Vec<PendingChange>,
    /// The terms in which the working copy differs from the adopted version. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_terms: Vec<ChangedTerm>,
    /// The terms in which the working copy differs from the closest open proposal. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_since_proposal: Vec<ChangedTerm>,
    /// The reasons for the pending changes, the open proposals, the decisions in effect and the latest entry, oldest first.
    /// Absent in a list of policies, and if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<ReasonView>,
    /// The taken rooms and required meetings that it would collide with after an approval. Only the request for one policy
    /// has them. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collisions: Vec<String>,
    /// The current name of the office that created it, which can suspend it like an approver office. Absent in a list of policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub created_by: Option<String>,
    /// Who retracted the request for a change that is still pending. Absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "SignatureView")]
    pub retracted_by: Option<SignatureView>,
    /// What the caller takes over by proposing with `If-Match`. Absent in a list of policies, and if there is nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "TakeOver")]
    pub take_over: Option<TakeOver>,
    /// Like `etag`, but it also changes with each proposal and decision. The routes under this policy accept it in `If-Match`.
    /// Absent in a list of policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub revision: Option<String>,
    /// What the caller may do. Absent in a list of policies, and if the request has no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "crate::RightsView")]
    pub rights: Option<crate::RightsView>,
}

/// Other users' work on a rejected policy. The user who takes it over replaces them as its author, so they can approve it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TakeOver {
    /// Those users, each with their last edit or proposal, oldest first.
    pub authors: Vec<SignatureView>,
    /// Whether one of them created the policy, so that `changes` has all of its terms.
    pub whole: bool,
    /// The terms that have changed since just before their first edit.
    pub changes: Vec<ChangedTerm>,
}

/// A term that has another value in the working copy, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChangedTerm {
    /// Its name in English, with the days if the values differ only on some.
    pub label: String,
    /// Its payload field, as in an effect, or `status`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub field: Option<String>,
    /// The first day on which the values differ. Absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub from: Option<String>,
    /// The last day on which they differ. Absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub until: Option<String>,
    /// The earlier value. Of a policy's text, only the paragraphs that differ.
    pub before: String,
    /// The working copy's value.
    pub after: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A pending change that can be approved or rejected separately.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PendingChange {
    /// A field such as `limit`, or an amendment's field such as `2027-07-01/limit`. The day alone names the whole amendment.
    pub name: String,
    /// Its name in English.
    pub label: String,
    /// Its authors, each with their last edit, oldest first.
    pub by: Vec<SignatureView>,
    /// The pending changes to earlier periods that it builds on. It can be approved only with them, or after their decision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A sign-off, and the requests that it answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SignOff")]
pub struct AnsweredRequests {
    /// The sign-off.
    #[serde(flatten)]
    pub sign_off: SignOffView,
    /// The requests that it answers.
    // The response to a retraction has neither list.
    #[serde(default)]
    pub answered: Vec<RequestView>,
    /// The requests that this office has not answered.
    #[serde(default)]
    pub open: Vec<RequestView>,
    /// The version's documents, in all of its periods.
    #[serde(skip)]
    pub documents: Vec<fasti_policy::documents::Document>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A request that offices sign off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SignOffRequest")]
pub struct RequestView {
    /// `original`, or the day of the amendment that it is for.
    pub request: String,
    /// The last day for signing off.
    pub due: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// How much of each policy's history a report has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportDetail {
    /// Everything.
    Full,
    /// The newest and the signed versions, without `written` and `holders`.
    Overview,
    /// Each office's periods, duties and evidence for the latest version. With a given day, also for the earlier versions.
    Schedule,
}

/// Where a policy binds on a report's day, and what each office owes.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Compliance {
    /// The report's day.
    pub day: String,
    /// The time zone in which days begin.
    pub time_zone: String,
    /// The policy's title on that day.
    pub title: String,
    /// What approvers have decided. Absent in a bundle from release 0.6 or earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PolicyStage")]
    pub stage: Option<PolicyStage>,
    /// Whether a change to a published, approved or revoked policy awaits a decision. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_pending: bool,
    /// The standing at the office that it binds most.
    pub standing: Standing,
    /// How its terms were adopted, even if it has been revoked since. Absent in a bundle from release 0.5 or earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "AdoptionBasis")]
    pub basis: Option<AdoptionBasis>,
    /// The digest of the version that was last adopted. Absent for a first proposal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub adopted_version: Option<String>,
    /// The withdrawal that revoked it. The policy's `holders` then have this entry. Absent unless it is revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "SignatureView")]
    pub revoked: Option<SignatureView>,
    /// The position in `versions` of the one that was last adopted, or else of the first proposal.
    #[serde(skip)]
    pub latest: Option<usize>,
    /// Each version's title, days, meeting and deadlines on the report's day, as in an event. Empty in an overview.
    #[serde(skip)]
    pub version_terms: Vec<Object>,
    /// The adopted content with that day's terms. An overview has only the original terms, the status and that day's text.
    #[serde(skip)]
    pub content: Object,
    /// The earliest due date of an unanswered sign-off request, or else that of the last request.
    #[serde(skip)]
    pub next_due: Option<String>,
    /// The days of the adopted amendments.
    #[serde(skip)]
    pub amendments: Vec<String>,
    /// The course with the most binding standing among the offices. Empty unless this is an overview.
    #[serde(skip)]
    pub course: Course,
    /// The terms in which the working copy differs from the approved version. Empty in an overview.
    #[serde(skip)]
    pub changed_terms: Vec<ChangedTerm>,
    /// Whether the text counts sign-offs even if none was requested or given, as in a bundle from release 0.8 or earlier.
    #[serde(skip)]
    pub always_counts_sign_offs: bool,
    /// The terms on that day. Empty in an overview.
    pub fields: Vec<FieldView>,
    /// The periods, each with the most binding standing among the offices. Empty in an overview.
    pub timeline: Vec<PeriodView>,
    /// The number of each of the policy's `versions`, in the same order. Empty in an overview.
    pub version_numbers: Vec<u64>,
    /// The effects of each version on its day, in the same order. Absent in an overview, and in a bundle from release 0.3.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub version_effects: Vec<Effects>,
    /// The members that it applies to on any day, or that have signed it off, sorted by name.
    pub offices: Vec<OfficeDuties>,
    /// The same for the offices that had closed by the report's day. Absent in an overview, and if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_offices: Vec<OfficeDuties>,
    /// Whether each office's systems took the adopted terms, each amendment and each ending so far. Absent if there are none, and
    /// in a bundle from release 0.7 or earlier.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub confirmations: Vec<PeriodConfirmation>,
    /// The names of the offices whose last confirmation is of unapproved values. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unapproved_at: Vec<String>,
    /// The edits that an auditor should review, oldest first.
    pub flags: Vec<FlagView>,
    /// The labels of the fields whose concurrent values await a decision.
    pub conflicts: Vec<String>,
    /// The keys that admins gave to offices in place of stolen or lost ones, oldest first. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key_replacements: Vec<KeyReplacement>,
    /// The key that signed an entry in `holders`, `confirmations` or a version's evidence, by the entry's hash. Only for entries
    /// that were not signed with the listed office's key. Absent if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, OfficeId>")]
    pub evidence_keys: BTreeMap<EntryHash, OfficeId>,
    /// The approvals that were given while the four-eyes rule was off, oldest first. Absent in an overview, and if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_four_eyes: Vec<UncheckedApproval>,
    /// The proposals by which users took over others' rejected edits as their own, by each edit's hash. The four-eyes rule then
    /// lets the edit's writer approve. Absent in an overview, and if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, SignatureView>")]
    pub taken_over: BTreeMap<EntryHash, SignatureView>,
    /// All withdrawals and rejections by approvers, oldest first. Absent in an overview, and if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<PolicyRefusal>,
    /// The reasons in the latest 1,000 edits and decisions other than rejections, oldest first. Absent in an overview, and if
    /// there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<ReasonView>,
}

/// A policy's standings over time, and the deadlines that apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Course {
    /// From the policy's first day on. An amendment also begins a period.
    pub periods: Vec<StandingPeriod>,
    /// The days of the deadlines that calendars show, by name. A stay, a successor or a cancellation removes some.
    pub deadlines: BTreeMap<String, String>,
}

/// Consecutive days with the same standing and terms, without those terms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct StandingPeriod {
    /// The first day.
    pub from: String,
    /// The last day. Null for the last period.
    pub until: Option<String>,
    /// The standing on these days.
    pub standing: Standing,
    /// The successor that applies instead, if the standing is `superseded`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub superseded_by: Option<String>,
}

/// How a policy's terms were adopted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum AdoptionBasis {
    /// An approver signed them.
    Approved,
    /// They took effect without an approval.
    Published,
    /// They were never adopted.
    Proposed,
}

/// An approver's withdrawal of a policy, or rejection of a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PolicyRefusal {
    /// The approver, and the time.
    pub by: SignatureView,
    /// The digest of the rejected version. Null for a withdrawal.
    pub version: Option<String>,
    /// The reason for a rejection. Empty for a withdrawal, whose reason is in `reasons`.
    pub reason: String,
    /// The effects that the rejected change would have had on that day. Absent in a bundle from release 0.3.
    #[serde(flatten)]
    pub effects: Effects,
}

/// An approval that needed no second user, because the four-eyes rule was off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct UncheckedApproval {
    /// The approval.
    pub by: SignatureView,
    /// The admin that had turned the rule off, and the time.
    pub disabled_by: SignatureView,
}

/// An admin's replacement of an office's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct KeyReplacement {
    /// The office's permanent ID.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The new key.
    pub key: OfficeId,
    /// The admin, and the time.
    pub by: SignatureView,
}

/// One office's standing and duties under a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OfficeDuties {
    /// The office's newest public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// Whether it is an auditor, which does not sign off.
    pub auditor: bool,
    /// Whether it joined the network after the report's day. Absent if it did not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joined_later: bool,
    /// Its standing on the report's day.
    pub standing: Standing,
    /// Its own periods, without `changes`, if they differ from the policy's. Empty in an overview.
    pub timeline: Vec<PeriodView>,
    /// Its own course, if that may differ from the policy's. Only in an overview.
    #[serde(skip)]
    pub course: Option<Course>,
    /// One item for each sign-off request. Empty for an auditor.
    pub duties: Vec<DutyView>,
    /// The earliest due date of its unanswered requests.
    #[serde(skip)]
    pub next_due: Option<String>,
    /// All its sign-offs, oldest first, including retracted ones.
    pub sign_offs: Vec<SignOffRecord>,
}

/// The state of one sign-off request at one office.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Duty")]
pub struct DutyView {
    /// `original`, or the day of the amendment that it is for.
    pub request: String,
    /// This office's last day for signing off.
    pub due: String,
    /// The state on the report's day.
    pub state: DutyState,
    /// The day of the first sign-off that answers it.
    pub signed: Option<String>,
}

/// A sign-off in a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SignOffRecord {
    /// Who signed off, and when.
    pub by: SignatureView,
    /// The digest of the signed wording. Null if the report does not list that version.
    pub version: Option<String>,
    /// The current requests that it answers.
    pub requests: Vec<String>,
    /// The note, if there is one.
    pub note: Option<String>,
    /// Who retracted it, and when.
    pub retracted: Option<SignatureView>,
    /// The reason for the retraction, if one was given.
    pub retraction_note: Option<String>,
}

/// An edit that took effect without an approval, and that an auditor should review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Flag")]
pub struct FlagView {
    /// The edit.
    pub by: SignatureView,
    /// The labels of the fields in question.
    pub fields: Vec<String>,
    /// True if it is concurrent with the admin's decision to require approval. Otherwise, its office neither created the
    /// policy nor approves policies.
    pub concurrent: bool,
}

/// One version of a policy.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct NumberedVersion {
    /// Its position in the policy's history, from 1.
    pub number: u64,
    /// A digest of `content`.
    pub version: String,
    /// The content, with its amendments and documents.
    #[schemars(with = "crate::EventText")]
    pub content: Object,
}

/// The effect of approving a policy's working copy today.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PolicyReview {
    /// A digest of the working copy.
    pub version: String,
    /// The sign-offs that offices would then owe, by request and office name.
    pub sign_offs: Vec<OwedSignOff>,
    /// The taken rooms and required meetings that it would then collide with. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collisions: Vec<String>,
    /// The changes to terms, standings and duties.
    #[serde(flatten)]
    pub effects: Effects,
}

/// A sign-off that an office would owe after an approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OwedSignOff {
    /// The office's name.
    pub name: String,
    /// `original`, or the day of the amendment that it is for.
    pub request: String,
    /// This office's last day for signing off.
    pub due: String,
    /// Whether that day has passed.
    pub overdue: bool,
}

/// A policy that only editors see until it is approved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DraftSummary {
    /// The policy ID.
    pub policy: String,
    /// The title.
    pub title: String,
    /// The approval state.
    pub state: crate::PolicyState,
    /// What approvers have decided.
    pub stage: PolicyStage,
    /// The text, for searching.
    #[serde(skip)]
    pub text: String,
}
