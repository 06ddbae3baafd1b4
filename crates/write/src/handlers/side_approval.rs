//! The command that settles a conflict by approving one side.
//!
//! It writes the choice and then the approval. Only the result of the first shows whether the second is allowed, and entries
//! cannot be taken back, so the dispatcher first tries the command on a copy of the state.
//!
//! A conflict's card is what the approver saw of its sides. The approval covers as little as possible beyond the card. If it needs
//! *other terms* too, the request must allow that.
//!
//! For example, Boston proposes a limit of $50 while Denver proposes $60 and a new title. Approving $60 adopts that limit, and the
//! title stays pending. A first proposal can only be approved whole, so there the title is among the other terms.
//!
//! A [`ConflictTopic`] has the fields and edits that a conflict is about. A [`Change`] is one pending change, and its `after` names
//! the changes to earlier periods that it builds on.
//!
//! [`approve`] takes these steps:
//!
//! 1. It checks that the actor may approve, and that `keep` names one of the card's choices.
//! 2. It writes that choice as an edit, which ends the conflict and leaves the chosen value pending.
//! 3. It builds a version from the adopted one and the pending changes that the choice needs. The four-eyes rule refuses an author
//!    of those changes. An outdated amendment can block the version too.
//! 4. It compares that version with the card, and signs it unless it has other terms that the request does not allow.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::WarningKind;
use fasti_events::event;
use fasti_events::status::Status;
use fasti_model::{ApproveSide, ApprovedSide, ChangedTerm, Conflict};
use fasti_policy::{carry, marks};
use fasti_query::views::cards::shown::ShownFields;
use fasti_query::views::{self, cards, terms};
use fasti_replication::log::graph::Index;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated::{self, AS_WRITTEN};
use fasti_state::rules::conflicts::sides;
use fasti_state::rules::conflicts::subject::ConflictTopic;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::pending::Change;
use fasti_state::rules::{four_eyes, permissions, side_approval};
use serde_json::Value;

use super::conflicts;
use super::policies::{approvals, selection};
use crate::interpret::check_condition;
use crate::open_conflicts::Resolution;
use crate::transaction::Transaction;

/// The limit on the labels in an error message.
const LISTED_MAX: usize = 10;

/// Settles a conflict for one side, and approves that choice.
pub fn approve(
    tx: &mut Transaction<'_>,
    request: &ApproveSide,
) -> Result<ApprovedSide, CommandError> {
    let choice = Choice::check(tx, request)?;
    // The card exists only until the choice is written.
    let mut others = choice.omitted_from_card(tx)?;
    let shown = ShownFields::of(Scope::now(tx.state()), &choice.conflict);
    choice.write(tx)?;

    let uid = choice.uid.clone();
    let record = tx.policy(&uid);
    let whole = !record.stage().is_adopted();
    let Some(version) = choice.version_to_approve(tx, &record)? else {
        return Ok(ApprovedSide {
            uid,
            approved: false,
            whole,
            others: Vec::new(),
            _non_exhaustive: (),
        });
    };

    others.extend(other_terms(&record, &choice.subject, &shown, &version)?);
    if !others.is_empty() && !request.with_others {
        return Err(approves_more(&others));
    }

    approvals::sign_version(tx, &uid, version, &[])?;
    Ok(ApprovedSide { uid, approved: true, whole, others, _non_exhaustive: () })
}

/// An offered choice that the actor may approve.
struct Choice {
    uid: String,
    conflict: Conflict,
    subject: ConflictTopic,
    /// Identifies the choice among those offered.
    keep: Value,
    /// The edits that the chosen value comes from. It repeats only the changes to earlier periods that they knew.
    /// `None` if it takes in those periods as they are now.
    sources: Option<Vec<Index>>,
}

impl Choice {
    fn check(tx: &mut Transaction<'_>, request: &ApproveSide) -> Result<Self, CommandError> {
        permissions::check_approver(tx.log(), tx.actor(), "approve policies")?;
        let conflict = conflicts::find(tx, &request.conflict)?;
        let scope = Scope::now(tx.state());
        permissions::check_decision(scope.state, tx.actor(), &conflict, &request.keep)?;

        let uid = conflict.event().ok_or_else(nothing_to_approve)?.to_owned();
        let subject = ConflictTopic::of(scope, &conflict).ok_or_else(nothing_to_approve)?;
        let record = tx.policy(&uid);
        if !side_approval::is_awaited(&record, &subject) {
            return Err(nothing_to_approve());
        }
        side_approval::check(&record, tx.actor(), &subject)?;
        check_condition(&request.condition, Some(record.working()))?;

        let keep = conflicts::offered(tx, &conflict, &request.keep)?;
        let sources = sources(scope, &conflict, &subject, &keep);
        Ok(Self { uid, conflict, subject, keep, sources })
    }

    /// The changes within the chosen value that the card does not show.
    ///
    /// A text or a list is approved whole, with its pending edits that do not clash.
    fn omitted_from_card(&self, tx: &Transaction<'_>) -> Result<Vec<ChangedTerm>, CommandError> {
        let path = match &self.conflict {
            Conflict::Field { path, .. } if !marks::is_mark(path) => path,
            _ => return Ok(Vec::new()),
        };
        let record = tx.policy(&self.uid);
        let Some(version) = record.version_to_restore() else { return Ok(Vec::new()) };
        let adopted = carry::value_at(&event::flatten(version)?, path);

        let card = views::conflicts::view(tx.context(), &self.conflict)
            .and_then(|view| cards::describe(tx.context(), &view))
            .ok_or_else(nothing_to_approve)?;
        Ok(cards::omitted::changes(card, &self.keep, &adopted))
    }

    /// Writes the edit that resolves the conflict, and passes on its warnings.
    fn write(&self, tx: &mut Transaction<'_>) -> Result<(), CommandError> {
        // The authors of all sides were refused, so an earlier decision does not make this choice count as writing.
        let offered = Some(self.subject.clone());
        tx.set_resolution(Resolution { conflict: self.conflict.clone(), is_choice: true, offered });

        let mut written = conflicts::apply(tx, &self.conflict, &self.keep)?;
        // The choice awaits only the approval that follows.
        written.warnings.retain(|warning| warning.kind != WarningKind::Pending);
        for warning in written.warnings {
            tx.warn(warning);
        }
        Ok(())
    }

    /// The version with the written choice, and as few other changes as possible. `None` if it is already adopted.
    fn version_to_approve(
        &self,
        tx: &Transaction<'_>,
        record: &PolicyRecord<'_>,
    ) -> Result<Option<Object>, CommandError> {
        let changes = self.needed_changes(record);
        if record.stage().is_adopted() && changes.is_empty() {
            return Ok(None);
        }

        let selected = selection::is_separable(record).then_some(changes.as_slice());
        four_eyes::check(record, tx.actor(), selected)?;

        // The choice can itself outdate an amendment, which has no mark until this step ends.
        let outdated = outdated::all(record.scope, &self.uid);
        approvals::check_unblocked(record, &outdated, selected)?;

        approvals::version_with(record, selected).map(Some)
    }

    /// The pending changes that the chosen side consists of, and those that it builds on.
    fn needed_changes<'r>(&self, record: &'r PolicyRecord<'_>) -> Vec<&'r Change> {
        let all = &record.pending().changes;
        let mut names = BTreeSet::new();
        let mut queue = Vec::from_iter(all.iter().filter(|change| self.consists_of(change)));

        while let Some(change) = queue.pop() {
            if !names.insert(&change.name) {
                continue;
            }

            // The chosen value needs only the earlier changes that it repeats. Any other change needs all that it builds on.
            let is_chosen = self.subject.has_change(change);
            let earlier = all.iter().filter(|other| change.after.contains(&other.name));
            queue.extend(earlier.filter(|other| !is_chosen || self.repeats(record.scope, other)));
        }

        all.iter().filter(|change| names.contains(&change.name)).collect()
    }

    /// The side that opposes a cancellation consists of the concurrent edits.
    fn consists_of(&self, change: &Change) -> bool {
        if self.subject.has_change(change) {
            return true;
        }
        let reinstates =
            matches!(self.conflict, Conflict::Canceled { .. }) && self.keep != Status::CANCELED;
        reinstates && self.subject.sides.iter().any(|side| change.edits.contains(side))
    }

    /// Whether the chosen value can have passages of a change to an earlier period.
    fn repeats(&self, scope: Scope<'_>, earlier: &Change) -> bool {
        let Some(sources) = &self.sources else { return true };
        earlier.edits.iter().any(|edit| scope.state.log.graph().is_ancestor(*edit, sources))
    }
}

/// The edits that the chosen value comes from, for [`Choice::sources`].
///
/// An outdated amendment is either kept as written, or takes in the earlier periods as they are, which gives `None`.
fn sources(
    scope: Scope<'_>,
    conflict: &Conflict,
    subject: &ConflictTopic,
    keep: &Value,
) -> Option<Vec<Index>> {
    let Conflict::Field { uid, path } = conflict else { return None };
    let writers = sides::writers(scope, uid, path);
    if outdated::is_listed(scope.state.calendars, uid, path) {
        return (keep == AS_WRITTEN).then_some(writers);
    }
    Some([writers, subject.sides.clone()].concat())
}

/// The terms that approving a version adopts in addition to those on the card.
fn other_terms(
    record: &PolicyRecord<'_>,
    subject: &ConflictTopic,
    shown: &ShownFields,
    version: &Object,
) -> Result<Vec<ChangedTerm>, CommandError> {
    let Some(adopted) = record.version_to_restore() else {
        return Ok(terms::all(record.scope, version));
    };

    // Compare the version with the one that would result if only the card's fields were approved.
    let is_on_card = |path: &str| subject.has_path(path) && shown.contains(path);
    let mut only_card = event::flatten(adopted)?;
    only_card.retain(|path, _| !is_on_card(path));
    only_card.extend(event::flatten(version)?.into_iter().filter(|(path, _)| is_on_card(path)));
    Ok(terms::changes(record.scope, &event::unflatten(&only_card), version))
}

fn nothing_to_approve() -> CommandError {
    let problem = "this is no conflict between values that await approval; resolve it instead";
    CommandError::NotAllowed(problem.into())
}

fn approves_more(others: &[ChangedTerm]) -> CommandError {
    let mut labels = Vec::from_iter(others.iter().map(|term| &term.label));
    labels.dedup();
    labels.truncate(LISTED_MAX);
    CommandError::NotAllowed(format!(
        "this side can be approved only together with other terms, including {labels:?}; review them in a dry run with \"with_others\""
    ))
}
