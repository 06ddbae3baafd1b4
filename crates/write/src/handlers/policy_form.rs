//! The command that saves a policy's form: its edits, and the proposal or rejection that follows them.
//!
//! Any step can fail after an earlier one has written, so the core first tries the command on a copy of the state.

use fasti_base::error::{CommandError, Condition, Object, Written, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_model::{AfterSave, Reject, SavePolicy};
use fasti_policy::fields::{ID, REVIEW};
use fasti_policy::last_sent::SentBy;
use fasti_policy::{PolicyEvent, marks};
use fasti_state::rules::permissions::check_approver;
use fasti_state::rules::{history, policies};
use serde_json::{Value, json};

use crate::handlers::adoption::submission;
use crate::handlers::events::own_etag;
use crate::handlers::meetings::meeting_edits;
use crate::handlers::policies::approvals::{self, check_rejectable, find_public};
use crate::handlers::publications;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// The policy that a save writes, once the request's precondition is known to hold.
struct Target {
    uid: String,
    /// `None` for an ordinary event that has been proposed or approved.
    id: Option<String>,
    is_new: bool,
    /// The type with which terms are published.
    kind: PolicyKind,
    /// Whether the author has seen the values that the edits replace.
    is_seen: bool,
    /// The value of `fasti:review` that keeps the edits from taking effect.
    review: Option<&'static str>,
}

/// Writes the terms and the patch, and takes the next step.
pub fn save(tx: &mut Transaction<'_>, request: SavePolicy) -> Result<Written, CommandError> {
    let target = Target::find(tx, &request)?;
    let uid = &target.uid;
    let SavePolicy { terms, patch, next, .. } = request;
    let has_edits = terms.is_some() || patch.is_some();

    let mut warnings = Vec::new();
    if let Some(terms) = terms {
        warnings.extend(target.publish(tx, terms)?);
    }
    if let Some(patch) = patch {
        warnings.extend(target.patch(tx, patch)?);
    }
    if next != AfterSave::Nothing {
        warnings.retain(|warning| warning.kind != WarningKind::Pending);
    }

    match next {
        AfterSave::Nothing => {}
        AfterSave::Propose => submission::submit(tx, uid, true)?,
        AfterSave::SendBack { reason } => {
            if has_edits {
                propose_correction(tx, uid)?;
            }
            let rejection = Reject { policy: uid.clone(), reason, condition: Condition::Always };
            approvals::reject(tx, &rejection, None)?;
        }
    }

    let entry = history::last_entry(tx.state(), uid);
    let etag = own_etag(tx, uid, tx.event(uid)?.etag);
    let pending = tx.policy(uid).awaits_approval();
    Ok(Written { warnings, pending, ..Written::new(uid, entry, etag, target.is_new) })
}

/// An edit just before a rejection counts as its revert, which has no author. The proposal keeps the two apart.
fn propose_correction(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    submission::submit(tx, uid, true)?;
    if tx.policy(uid).view().can_be_rejected() {
        return Ok(());
    }
    let problem = "the correction undoes the whole change; reject the change instead";
    Err(CommandError::NotAllowed(problem.into()))
}

/// Makes a patch await approval.
fn mark_for_review(patch: &mut Object, review: &str) {
    let terms = patch.entry(Policy::FIELD).or_insert_with(|| json!({}));
    if let Value::Object(terms) = terms {
        terms.insert(REVIEW.name.to_owned(), review.into());
    }
}

impl Target {
    fn find(tx: &Transaction<'_>, request: &SavePolicy) -> Result<Self, CommandError> {
        let sends_back = matches!(request.next, AfterSave::SendBack { .. });
        if sends_back {
            check_approver(tx.log(), tx.actor(), "send policies back")?;
        }
        if request.condition == Condition::Absent && !sends_back {
            return Self::unused(tx, request);
        }

        let uid = find_public(tx, &request.policy, &request.condition)?.uid;
        if sends_back {
            check_rejectable(&tx.policy(&uid))?;
        }
        Ok(Self {
            id: policies::id_of(tx.state(), &uid).map(str::to_owned),
            uid,
            is_new: false,
            kind: request.kind.unwrap_or(PolicyKind::Update),
            is_seen: matches!(request.condition, Condition::Matches(_)),
            review: (request.next != AfterSave::Nothing).then_some(marks::PROPOSAL),
        })
    }

    fn unused(tx: &Transaction<'_>, request: &SavePolicy) -> Result<Self, CommandError> {
        if request.terms.is_none() {
            return Err(invalid("terms", "a new policy needs terms, with a start_date"));
        }
        if let Ok(existing) = policies::find(tx.state(), &request.policy) {
            return Err(CommandError::Precondition { now: Some(existing.etag) });
        }
        Ok(Self {
            uid: fasti_policy::uid(&request.policy),
            id: Some(request.policy.clone()),
            is_new: true,
            kind: request.kind.unwrap_or(PolicyKind::Start),
            is_seen: false,
            // As a draft, it reaches no calendar or system before its approval.
            review: (request.next != AfterSave::Nothing).then_some(marks::DRAFT),
        })
    }

    fn publish(
        &self,
        tx: &mut Transaction<'_>,
        mut terms: Object,
    ) -> Result<Vec<Warning>, CommandError> {
        let Some(id) = &self.id else {
            return Err(invalid("terms", "an ordinary event has no terms; send a patch"));
        };
        terms.insert(ID.name.to_owned(), id.as_str().into());
        if let Some(review) = self.review {
            terms.insert(REVIEW.name.to_owned(), review.into());
        }

        let kind = self.kind.as_str();
        let parsed = PolicyEvent::from_json(json!({ "type": kind, "payload": terms }))?;
        if parsed.base().is_some() {
            return Err(invalid("terms", "a write-back must be sent as a publication"));
        }
        if parsed.uid() != self.uid {
            return Err(invalid("policy", format!("{id:?} is not a valid policy ID")));
        }

        let condition = self.condition(tx)?;
        let publication = PolicyEvent { condition, sent_by: SentBy::User, ..parsed };
        Ok(publications::publish(tx, &publication)?.warnings)
    }

    fn patch(
        &self,
        tx: &mut Transaction<'_>,
        mut patch: Object,
    ) -> Result<Vec<Warning>, CommandError> {
        if let Some(review) = self.review_of_patch() {
            mark_for_review(&mut patch, review);
        }

        let condition = self.condition(tx)?;
        Ok(meeting_edits::write(tx, &self.uid, Change::Patch(patch), &condition)?.warnings)
    }

    /// The value of `fasti:review` that the patch needs, if any.
    fn review_of_patch(&self) -> Option<&'static str> {
        // Its terms have made a new policy a draft already.
        if self.is_new {
            return None;
        }
        // An ordinary event has no place for the mark.
        if self.id.is_none() { None } else { self.review }
    }

    /// The precondition of the next edit. An ETag tells the rules for edits that its author has seen the current values.
    fn condition(&self, tx: &Transaction<'_>) -> Result<Condition, CommandError> {
        if !self.is_seen {
            return Ok(Condition::Always);
        }
        Ok(Condition::Matches(vec![tx.event(&self.uid)?.etag]))
    }
}
