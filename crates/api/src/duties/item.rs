//! One duty: something that a user must act on, with its wording and its link into the web UI.
//!
//! There is a constructor for each cause of a duty. The parent module decides who gets it.

use fasti_model::command::{
    ConflictKind, ConflictView, DutyView, EndedWork, OverruledValue, Overruling, PendingChange,
    PolicyView, SignatureView, SubscriptionView,
};
use fasti_replication::notice::systems::SystemState;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::conflict::Conflict;
use crate::http::extract::path_segment;
use crate::token_expiry::Expiring;

/// The prefix of a policy's UID.
pub(super) const POLICY_PREFIX: &str = "policy-";

/// The action that a duty asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DutyKind {
    /// Approve or reject a proposal or a pending change.
    Approve,
    /// Revise rejected or overruled work, reinstate retracted or discarded work, or dismiss the duty.
    Revise,
    /// Record that this office has implemented a policy.
    SignOff,
    /// Resolve a conflict.
    Resolve,
    /// Fix a failing integration, or replace an API token that expires.
    Repair,
}

/// How another user ended a draft, a proposal or a pending change without a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Ended {
    /// The content remains, but is no longer proposed.
    Retracted,
    /// The draft was canceled.
    DraftDiscarded,
    /// The pending change was reverted.
    ChangeDiscarded,
}

/// Something that a user must act on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "UserDuty")]
#[non_exhaustive]
pub struct Duty {
    /// An opaque ID, which stays the same while the duty is open.
    pub id: String,
    /// The requested action.
    pub kind: DutyKind,
    /// The policy ID, the conflict ID, the subscription's name or `token:NAME`.
    pub subject: String,
    /// The title of the policy or event, or the name of the subscription or token.
    pub title: String,
    /// An explanation in English.
    pub summary: String,
    /// The item's URL in the web UI, relative to the node's address.
    pub link: String,
    /// The user and office that proposed the policy, or rejected, overruled, retracted or discarded the work.
    pub by: Option<String>,
    /// The reason for a rejection, or for overruling a value. Null if there is none.
    pub reason: Option<String>,
    /// How the work ended without a decision. `POST /v1/policies/{id}/reinstate` undoes that.
    pub ended: Option<Ended>,
    /// The user's values that lost a conflict, or that were replaced while they awaited approval.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overruled: Vec<OverruledValue>,
    /// For `approve`: whether every approver is an author, so that the request must be rejected and proposed again. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub send_back: bool,
    /// The sign-off request: `original`, or the day of an amendment.
    pub request: Option<String>,
    /// The last day for a sign-off.
    pub due: Option<String>,
    /// The days until `due` in the network's time zone. Negative if the sign-off is overdue.
    pub days_left: Option<i64>,
    /// The number of deliveries that a failing subscription is retrying.
    pub retrying: Option<u64>,
    /// When the API token expires or expired (Unix milliseconds). Absent for other duties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i64")]
    pub expires: Option<i64>,
    /// The conflict or pending change.
    #[serde(serialize_with = "Conflict::serialize_view")]
    #[schemars(with = "Option<Conflict>")]
    pub conflict: Option<ConflictView>,
}

impl Duty {
    fn new(kind: DutyKind, id: String, subject: &str, title: &str, summary: String) -> Self {
        let link = match kind {
            DutyKind::Repair => "/#/systems".into(),
            DutyKind::Resolve => format!("/#/today/{}", path_segment(subject)),
            DutyKind::Approve => format!("/#/policies/{}/review", path_segment(subject)),
            _ => format!("/#/policies/{}", path_segment(subject)),
        };
        Self {
            id,
            kind,
            subject: subject.into(),
            title: title.into(),
            summary,
            link,
            by: None,
            reason: None,
            ended: None,
            overruled: Vec::new(),
            send_back: false,
            request: None,
            due: None,
            days_left: None,
            retrying: None,
            expires: None,
            conflict: None,
        }
    }

    /// A request to approve a policy's first proposal.
    pub(super) fn approve(policy: &PolicyView) -> Self {
        let by = policy.proposed.iter().flat_map(|version| &version.by).next();
        let by = by.map(|by| signer(&by.name, by.person.as_deref()));
        let summary = format!("{} requests your approval.", by.as_deref().unwrap_or("A user"));
        let id = format!("{} {}", policy.uid, policy.version);
        Self { by, ..Self::new(DutyKind::Approve, id, &policy.policy, &policy.title, summary) }
    }

    /// A request to end a deadlock, in which the four-eyes rule bars every approver. `version` identifies what they wrote.
    pub(super) fn send_back(policy: &str, title: &str, version: &str) -> Self {
        let summary = "No approver can approve this, because each one wrote or proposed part of it. Send it back: reject it, and approve it once another author has proposed it again.";
        let id = format!("send-back {policy} {version}");
        Self { send_back: true, ..Self::new(DutyKind::Approve, id, policy, title, summary.into()) }
    }

    /// Words a request to approve a pending change, whose proposal a user has retracted.
    pub(super) fn retracted_by(self, by: &SignatureView) -> Self {
        let by = signer(&by.name, by.person.as_deref());
        let summary = format!(
            "{by} retracted the request, but the change is still pending. Reject it, unless it is still wanted."
        );
        Self { summary, ..self }
    }

    pub(super) fn rejected(policy: &str, title: &str, by: &SignatureView, reason: &str) -> Self {
        let duty = Self::revise(policy, title, by, &format!("rejected the proposal: {reason}"));
        Self { reason: Some(reason.to_owned()), ..duty }
    }

    pub(super) fn ended(policy: &str, title: &str, work: &EndedWork) -> Self {
        let (ended, action) = match (work.is_discarded, work.is_draft) {
            (false, _) => (Ended::Retracted, "retracted the proposal."),
            (true, true) => (Ended::DraftDiscarded, "discarded the draft."),
            (true, false) => (Ended::ChangeDiscarded, "discarded the proposed change."),
        };
        Self { ended: Some(ended), ..Self::revise(policy, title, &work.by, action) }
    }

    /// `values` are those that the assignee answers for. `None` without any.
    pub(super) fn overruled(
        policy: &str,
        title: &str,
        edit: &Overruling,
        values: Vec<OverruledValue>,
    ) -> Option<Self> {
        let OverruledValue { label, value, kept, .. } = values.first()?;
        let more = match values.len() - 1 {
            0 => String::new(),
            count => format!(", and {count} more"),
        };
        let reason =
            edit.reason.as_ref().map(|reason| format!(" Reason: {reason}")).unwrap_or_default();
        let action =
            format!("chose \"{kept}\" instead of your \"{value}\" ({label}{more}).{reason}");

        let duty = Self::revise(policy, title, &edit.by, &action);
        Some(Self {
            id: format!("{}-overruled", duty.id),
            reason: edit.reason.clone(),
            overruled: values,
            ..duty
        })
    }

    /// A notice of another user's act on the assignee's work. `action` completes a sentence that starts with that user.
    fn revise(policy: &str, title: &str, by: &SignatureView, action: &str) -> Self {
        let id = by.entry.to_string();
        let by = signer(&by.name, by.person.as_deref());
        let summary = format!("{by} {action}");
        Self { by: Some(by), ..Self::new(DutyKind::Revise, id, policy, title, summary) }
    }

    /// `None` if the due date or `today` is not a valid day.
    pub(super) fn sign_off(
        policy: &str,
        title: &str,
        view: &DutyView,
        today: &str,
    ) -> Option<Self> {
        let DutyView { request, due, .. } = view;
        let last_day = due.parse::<Date>().ok()?;
        let today = today.parse::<Date>().ok()?;
        let days_left = last_day.duration_since(today).as_hours() / 24;
        let terms = match request.as_str() {
            "original" => String::new(),
            day => format!(" of the amendment from {day}"),
        };
        let summary = match days_left {
            ..0 => format!("Your office's sign-off{terms} is overdue. It was due on {due}."),
            _ => format!("Your office's sign-off{terms} is due on {due}."),
        };
        let id = format!("sign-off {policy} {request} {due}");
        Some(Self {
            link: format!("/#/policies/{}/sign-off/{request}", path_segment(policy)),
            request: Some(request.clone()),
            due: Some(due.clone()),
            days_left: Some(days_left),
            ..Self::new(DutyKind::SignOff, id, policy, title, summary)
        })
    }

    /// `None` for a subscription that works or was paused on request. `cannot_read` says that reading from its system fails.
    ///
    /// It omits the error itself, which can quote a private event.
    pub(super) fn repair(subscription: &SubscriptionView, cannot_read: bool) -> Option<Self> {
        let SubscriptionView { id, name, state, pending, dead, .. } = subscription;
        let summary = match state {
            SystemState::Paused if subscription.has_user_left => {
                "The integration is paused, because the user who set it up has left. Check it, and resume or remove it."
            }
            SystemState::Gone => "The integration reports that it no longer exists.",
            SystemState::Failing if *pending == 0 => "The integration is not working.",
            SystemState::Failing => "Deliveries to the integration are failing.",
            SystemState::Active if *dead > 0 => "Some deliveries have been failing for five days.",
            SystemState::Active if cannot_read => "The integration reports a problem.",
            _ => return None,
        };
        let duty = Self::new(DutyKind::Repair, format!("repair {id}"), name, name, summary.into());
        Some(Self { retrying: (*state == SystemState::Failing).then_some(*pending), ..duty })
    }

    /// The ID changes when the token expires. That begins another duty, so that it is mailed too.
    pub(super) fn replace_token(token: &Expiring) -> Self {
        let subject = format!("token:{}", token.name);
        let expires = token.expires.as_millisecond();
        let (state, consequence) = match token.has_expired {
            true => ("expired", "Its requests are refused. Replace or remove it."),
            false => ("expiring", "Replace it before then."),
        };
        let summary = format!("The API token {}. {consequence}", token.describe());
        let id = format!("{state} {subject} {expires}");
        Self {
            link: "/#/tokens".into(),
            expires: Some(expires),
            ..Self::new(DutyKind::Repair, id, &subject, &token.name, summary)
        }
    }

    /// The core lists a pending change as a conflict of the kind `Approval`. It becomes a request to approve.
    pub(super) fn of_conflict(conflict: ConflictView) -> Self {
        let ConflictView { id, uid, title, values, .. } = &conflict;
        let duty = if conflict.kind == ConflictKind::Approval {
            let by = values.first().map(|value| signer(&value.name, value.person.as_deref()));
            let author = by.as_deref().unwrap_or("A user");
            let summary = format!("{author} requests your approval of a change.");
            let policy = uid.strip_prefix(POLICY_PREFIX).unwrap_or(uid);
            Self { by, ..Self::new(DutyKind::Approve, id.clone(), policy, title, summary) }
        } else {
            Self::new(
                DutyKind::Resolve,
                id.clone(),
                id,
                title,
                format!("Conflict: {}.", conflict.explanation()),
            )
        };
        Self { conflict: Some(conflict), ..duty }
    }

    /// A request to approve one of a policy's pending changes, for an approver who is an author of another.
    pub(super) fn approve_part(conflict: ConflictView, part: &PendingChange) -> Self {
        let by = part.by.last().map(|by| signer(&by.name, by.person.as_deref()));
        let author = by.as_deref().unwrap_or("A user");
        let summary = format!(
            "{author} requests your approval of a change to \"{}\". Approve it separately, because you wrote or proposed another.",
            part.label
        );
        Self { by, summary, ..Self::of_conflict(conflict) }
    }
}

fn signer(office: &str, person: Option<&str>) -> String {
    person.map_or_else(|| office.to_owned(), |person| format!("{person} ({office})"))
}
