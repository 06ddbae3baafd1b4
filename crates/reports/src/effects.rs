//! The effects of a policy's versions and changes, as they were on their day, and the comparison of two versions.
//!
//! An effect is a difference between two states of a policy. For example, "the limit is 200 instead of 100 at Denver from July 1".
//! A state is given as [`Facts`], which *has applied* unless it is only a draft or a first proposal. A [`Snapshot`] has two: the
//! adopted state, and the one that approving the pending change would give.

mod history_page;
mod states;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, Object};
use fasti_base::ids::EntryHash;
use fasti_base::person::PersonRole;
use fasti_model::decisions::StatementKind;
use fasti_model::read_plan::ReadPlan;
use fasti_model::{ChangeName, PolicyRefusal, VersionName};
use fasti_policy::effects::{Comparison, Detail, Effects, Facts, effects};
use fasti_policy::{amendments, selection};
use fasti_query::views::terms::stated;
use fasti_replication::log::graph::Index;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::snapshot::Snapshot;
use jiff::civil::Date;

pub use self::history_page::history_with_effects;
use self::states::{Moment, Past, snapshot};
use crate::opened::with_policy;

/// The number of rejections whose effects a report lists.
const REFUSALS_MAX: usize = 100;

/// A version of a policy, with the standings and duties that it would give today.
pub struct VersionState {
    facts: Option<Facts>,
    today: Date,
}

/// A version of the policy in scope, for [`VersionState::effects_since`]. `None` if the viewer has no such version.
///
/// # Errors
/// If the disk cannot be read, or the policy is unknown or private.
pub fn version_state(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    name: VersionName,
) -> Result<Option<VersionState>, CommandError> {
    with_policy(plan, disk, |record| {
        let PolicyRecord { scope, ref uid, today, .. } = *record;
        let content = match name {
            VersionName::Adopted | VersionName::Working => record.working().event.object().clone(),
            VersionName::Number(number) => {
                let all = record.versions();
                let mut numbered = all.numbers(scope).into_iter().zip(&all.listed);
                numbered.find(|(found, _)| *found == number)?.1.content.clone()
            }
            VersionName::Entry(hash) => {
                Past::new(scope, uid).content_after(&hash, sees_drafts(plan))?
            }
        };

        let Snapshot { adopted, pending, .. } = snapshot(scope, uid, content, today)?;
        let facts = match name {
            VersionName::Adopted => adopted.has_applied.then_some(adopted),
            _ => Some(pending.unwrap_or(adopted)),
        };
        Some(VersionState { facts, today })
    })
}

/// The effects of one change to the policy in scope, with their values. `None` if the viewer has no such change.
///
/// # Errors
/// As for [`version_state`].
pub fn change_effects(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    name: &ChangeName,
) -> Result<Option<Effects>, CommandError> {
    with_policy(plan, disk, |record| match name {
        ChangeName::Entry(hash) => entry_effects(plan, record, hash),
        ChangeName::Amendment(day) => of_amendment(record, *day),
        ChangeName::Pending(names) => of_pending_changes(record, names),
    })
}

/// The effects of one entry in the policy's history. For a proposal or a rejection, editors get those of the submitted content.
fn entry_effects(plan: &ReadPlan, record: &PolicyRecord<'_>, hash: &EntryHash) -> Option<Effects> {
    let mut past = Past::new(record.scope, &record.uid);
    let at = past.find(hash)?;
    if sees_drafts(plan)
        && let Some(effects) = of_submitted(record, at, Detail::Values)
    {
        return Some(effects);
    }
    Some(past.effects_of(at, sees_drafts(plan), Detail::Values))
}

fn sees_drafts(plan: &ReadPlan) -> bool {
    plan.actor.has_role(PersonRole::Editor)
}

impl VersionState {
    /// The effects of replacing an older version, or another policy's, with this one today. They have their values.
    pub fn effects_since(self, older: Self) -> Effects {
        let mut before = older.facts;
        let mut after = self.facts;
        if let (Some(old), Some(new)) = (&mut before, &mut after) {
            old.has_applied = true;
            new.has_applied = true;
            // Otherwise a predecessor would differ from its successor by being superseded.
            if old.id != new.id {
                old.timeline.successors.clear();
                new.timeline.successors.clear();
            }
        }
        Comparison::new(before.as_ref(), after.as_ref(), self.today).effects(Detail::Values)
    }
}

/// Compares the policy without and with its amendment from `day`. `None` if it has no such amendment.
fn of_amendment(record: &PolicyRecord<'_>, day: Date) -> Option<Effects> {
    let content = stated(record);
    if !amendments::all(content).contains_key(&day) {
        return None;
    }
    let without = amendments::without(content, std::iter::once(day));
    Some(between(record, without, content.clone()))
}

/// The effects of approving only the pending changes with these names. `None` if one is unknown, or they cannot be applied.
fn of_pending_changes(record: &PolicyRecord<'_>, names: &[String]) -> Option<Effects> {
    let adopted = stated(record);
    let changes = &record.pending().changes;
    let mut keys = BTreeSet::new();
    for name in names {
        let change = changes.iter().find(|change| change.name == *name)?;
        keys.insert(change.key.clone());
    }

    let working = record.working().event.object();
    let with_changes = selection::combine(adopted, working, &keys).ok()?;
    Some(between(record, adopted.clone(), with_changes))
}

/// The effects of replacing one content of a policy with another today.
fn between(record: &PolicyRecord<'_>, older: Object, newer: Object) -> Effects {
    let today = record.today;
    let state = |content| {
        let facts = snapshot(record.scope, &record.uid, content, today).map(Snapshot::into_version);
        VersionState { facts, today }
    };
    let older = state(older);
    state(newer).effects_since(older)
}

/// The effects that approving the working copy would have today.
pub(crate) fn of_approval(record: &PolicyRecord<'_>, detail: Detail) -> Option<Effects> {
    let Snapshot { adopted, pending, .. } = Snapshot::of(record)?;
    let approved = Facts { has_applied: true, ..pending? };
    let comparison = Comparison::new(Some(&adopted), Some(&approved), record.today);
    Some(comparison.effects(detail).into_pending())
}

/// The effects of each listed version on its day, compared with the previous one.
pub(crate) fn of_versions(record: &PolicyRecord<'_>) -> Vec<Effects> {
    let scope = record.scope;
    let uid = &record.uid;
    let versions = record.versions();
    let lists_first_version = versions.numbers(scope).first() == Some(&1);

    let mut past = Past::new(scope, uid);
    let mut all = Vec::new();
    for (position, version) in versions.listed.iter().enumerate() {
        let source = &version.sources[0];
        let day = source.iter().map(|at| scope.day_of(*at)).max().unwrap_or(Date::MIN);
        let previous = match position.checked_sub(1) {
            Some(previous) => Some(versions.listed[previous].content.clone()),
            None if lists_first_version => None,
            // The list omits earlier versions, so the preceding content must be merged again.
            None => past.working_copy(source, Moment::Before),
        };

        let facts = |content, moment| -> Option<Facts> {
            let state = past.at(source, moment, |scope| snapshot(scope, uid, content, day));
            Some(state?.into_version())
        };
        let before = previous.and_then(|content| facts(content, Moment::Before));
        let before = before.map(|facts| Facts { has_applied: true, ..facts });
        let after = facts(version.content.clone(), Moment::After);

        let list = effects(before.as_ref(), after.as_ref(), day);
        let has_applied = after.is_some_and(|facts| facts.has_applied);
        all.push(if has_applied { list } else { list.into_pending() });
    }
    all
}

/// Gives the latest rejections the effects that the refused content would have had on their day.
pub(crate) fn add_to_refusals(record: &PolicyRecord<'_>, refusals: &mut [PolicyRefusal]) {
    for refusal in refusals.iter_mut().rev().take(REFUSALS_MAX) {
        let at = record.scope.state.log.graph().index(&refusal.by.entry);
        refusal.effects =
            at.and_then(|at| of_submitted(record, at, Detail::Text)).unwrap_or_default();
    }
}

/// The effects that approving a proposal's or a rejection's content would have had on its day.
fn of_submitted(record: &PolicyRecord<'_>, at: Index, detail: Detail) -> Option<Effects> {
    let (StatementKind::Proposed(content) | StatementKind::Rejected { content, .. }) =
        &record.statements.accepted.get(&at)?.kind
    else {
        return None;
    };

    let scope = record.scope;
    let uid = &record.uid;
    let includes = |other| other != at && scope.precedes(other, at);
    let before = Scope { includes: &includes, ..scope };
    let submitted = WorkingCopy::new(uid, None, content.object(scope.state.log.graph()));
    of_approval(&PolicyRecord::at(before, uid, scope.day_of(at)).with_working(submitted), detail)
}
