//! Reads the list of policies and the schedule through the [caches](fasti_model::read_cache) of their texts.
//!
//! A batch works out only the policies whose text is missing or outdated. The caches hold today's texts for this office,
//! and none of a private event or of one that awaits a merge.
//!
//! A text is current if its policy's [`Stamp`] is the same: the day, and the number of entries about the policy and its
//! successors. A number suffices because entries are only added. Whatever voids or erases an entry also drops the caches. A row
//! of the schedule needs the same [`proofs`] too.

mod list;
mod proofs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_model::command::EvidenceQuery;
use fasti_model::lists::Page;
use fasti_model::policy_index::PolicyIndex;
use fasti_model::read_cache::{Basis, CachedText, Caches, Facts, Stamp, TextCache};
use fasti_model::read_plan::{PLANNED_POLICIES_MAX, PolicyRange, ReadPlan, ReadScope};
use fasti_model::{
    Act, AsOf, Compliance, DatedPolicy, DatedReport, PolicyReport, ReportDetail, ReportView,
    Viewpoint,
};
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use jiff::civil::Date;

use self::list::List;
use self::proofs::Proofs;
use crate::describe::{Described, Selection, describe};
use crate::opened::open_current;
use crate::planned::stored::{self, StoredPolicies};
use crate::planned::{self, Batch, is_policy};
use crate::{look, stands_alone};

/// How a reader turns policies into text, and where it keeps the results.
#[derive(Clone, Copy)]
pub struct Rendering<F> {
    /// Makes one policy's text, which must depend on nothing else.
    pub render: F,
    /// Makes an empty cache.
    pub new_cache: fn() -> Box<dyn TextCache>,
}

/// A policy in the list.
pub struct ListedPolicy {
    /// The same for every user.
    pub text: String,
    /// The actions that the user may take, which the text lacks.
    pub may: Option<Vec<Act>>,
}

/// A part of the schedule.
pub struct ScheduleBatch {
    /// Without its policies.
    pub report: ReportView,
    /// The texts that are not empty, in the order of their policies' UIDs.
    pub rows: Vec<String>,
}

/// Like [`planned::dated_policies_for`], as texts.
///
/// # Errors
/// As for [`planned::dated_policies_for`].
pub fn listed_policies(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    viewpoint: &Viewpoint,
    rendering: Rendering<impl Fn(&DatedPolicy) -> String>,
) -> Result<Page<ListedPolicy>, CommandError> {
    let Rendering { render, new_cache } = rendering;
    let is_for_here_and_now = viewpoint.on.is_none() && viewpoint.office.is_none();
    if is_for_here_and_now
        && let Some((range, Caches { slots, index })) = cached_range(plan)
        && let Some(opened) = open_current(plan, disk)?
    {
        let cache = &**slots.list.get_or_init(new_cache);
        return opened.finish(|state| {
            let scope = Scope::now(state);
            let stored = stored_policies(state, index, range);
            let list = List { scope, stored, actor: &plan.actor, range, cache, render: &render };
            let Batch { uids, next } =
                planned::select_batch(plan, state, stored, range, &BTreeSet::new());
            Ok(Page { items: uids.iter().filter_map(|uid| list.item(uid)).collect(), next })
        });
    }

    let (policies, next) = planned::dated_policies_for(plan, disk, viewpoint)?;
    let listed = |mut dated: DatedPolicy| {
        let may = dated.policy.may.take();
        ListedPolicy { text: render(&dated), may }
    };
    Ok(Page { items: policies.into_iter().map(listed).collect(), next })
}

/// Like [`planned::dated_report_for`] with [`ReportDetail::Schedule`], as texts.
///
/// # Errors
/// As for [`planned::report`].
pub fn schedule(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: AsOf,
    heads: Option<&[EntryHash]>,
    on: Option<Date>,
    rendering: Rendering<impl Fn(&PolicyReport, &Compliance) -> String>,
) -> Result<ScheduleBatch, CommandError> {
    let Rendering { render, new_cache } = rendering;
    let is_current = as_of == AsOf::Now && on.is_none();
    if is_current && let Some(batch) = cached_schedule(plan, disk, heads, &render, new_cache)? {
        return Ok(batch);
    }

    let viewpoint = Viewpoint { on, office: None };
    let mut dated =
        planned::dated_report_for(plan, disk, as_of, heads, ReportDetail::Schedule, &viewpoint)?;
    let texts = take_rows(&mut dated, &render).into_values();
    let rows = texts.filter(|text| !text.is_empty()).collect();
    Ok(ScheduleBatch { report: dated.report, rows })
}

/// Every text in the caches of the list and the schedule.
pub fn cached_texts(plan: &ReadPlan) -> Vec<String> {
    let slots = plan.caches.iter().flat_map(|caches| [&caches.slots.list, &caches.slots.schedule]);
    slots.filter_map(|slot| slot.get()).flat_map(|cache| cache.texts()).collect()
}

fn cached_range(plan: &ReadPlan) -> Option<(&PolicyRange, &Caches)> {
    let ReadScope::Range(range) = &plan.scope else { return None };
    Some((range, plan.caches.as_ref()?))
}

/// `None` if the caches do not apply to the report's entries.
fn cached_schedule(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    heads: Option<&[EntryHash]>,
    render: &dyn Fn(&PolicyReport, &Compliance) -> String,
    new_cache: fn() -> Box<dyn TextCache>,
) -> Result<Option<ScheduleBatch>, CommandError> {
    let Some((range, Caches { slots, index })) = cached_range(plan) else { return Ok(None) };
    let Some(opened) = open_current(plan, disk)? else { return Ok(None) };

    opened.finish(|state| {
        let query = EvidenceQuery { policy: None, as_of: AsOf::Now };
        let (mut cut, question) = look(state, query, plan.time)?;
        if let Some(heads) = heads {
            cut = cut.again(state.log.graph(), heads);
        }
        let proofs = Proofs::new(state, &cut);
        let predates_cache = proofs.length < slots.since;
        if predates_cache || !stands_alone(state.log, &cut) {
            return Ok(None);
        }

        let cache = &**slots.schedule.get_or_init(new_cache);
        let stored = stored_policies(state, index, range);
        let Batch { uids, next } =
            planned::select_batch(plan, state, stored, range, &BTreeSet::new());

        // Take the current rows from the cache. An outdated policy without a stamp must not be cached.
        let mut rows = BTreeMap::new();
        let mut outdated = BTreeMap::new();
        for uid in uids {
            let stamp =
                state.calendars.stamp(state.log, &uid, proofs.length, |uid| stored.extent(uid));
            if let Some(text) = stamp.and_then(|stamp| current_row(cache, &proofs, &uid, stamp)) {
                rows.insert(uid, text);
            } else if is_policy(state, &cut, &uid) {
                outdated.insert(uid, stamp);
            }
        }

        // Make the other rows in one report, and cache them.
        let uids = Vec::from_iter(outdated.keys().cloned());
        let selection = Selection::of(&uids, ReportDetail::Schedule);
        let Described { mut dated, mut sources } =
            describe(state, &cut, &question, &selection, None)?;
        let mut fresh = take_rows(&mut dated, render);
        for (uid, stamp) in outdated {
            let mut text = fresh.remove(&uid).unwrap_or_default();
            if let Some(stamp) = stamp {
                let receipts = proofs.of_entries(sources.remove(&uid).unwrap_or_default());
                let basis = Basis { stamp, facts: Facts::Row(receipts) };
                text = keep(Scope::now(state), cache, &uid, basis, text);
            }
            rows.insert(uid, text);
        }

        let rows = rows.into_values().filter(|text| !text.is_empty()).collect();
        Ok(Some(ScheduleBatch { report: ReportView { next, ..dated.report }, rows }))
    })
}

/// A policy's cached row of the schedule, unless it is outdated.
fn current_row(
    cache: &dyn TextCache,
    proofs: &Proofs<'_>,
    uid: &str,
    stamp: Stamp,
) -> Option<String> {
    let CachedText { basis, text } = cache.get(uid)?;
    let Facts::Row(receipts) = &basis.facts else { return None };
    let is_current = basis.stamp == stamp && proofs.are_same(receipts);
    is_current.then_some(text)
}

/// The first read of whole batches fills the index. A shorter page would cost less than that scan.
fn stored_policies<'a>(
    state: State<'a>,
    index: &'a PolicyIndex,
    range: &PolicyRange,
) -> StoredPolicies<'a> {
    if range.limit == PLANNED_POLICIES_MAX && index.scan.get().is_none() {
        // Other readers do not wait for this scan. If one of them finishes its own first, that one stays.
        let scan = stored::scan(state);
        if !state.calendars.has_read_failed(state.log) {
            index.scan.get_or_init(|| scan);
        }
    }
    StoredPolicies::indexed(state, index)
}

/// Caches a text and returns it.
fn keep(scope: Scope<'_>, cache: &dyn TextCache, uid: &str, basis: Basis, text: String) -> String {
    let cached = CachedText { basis: Arc::new(basis), text };
    if !scope.state.calendars.has_read_failed(scope.state.log) {
        cache.insert(uid, &cached);
    }
    cached.text
}

/// Takes a report's policies, and returns their texts by UID.
fn take_rows(
    dated: &mut DatedReport,
    render: &dyn Fn(&PolicyReport, &Compliance) -> String,
) -> BTreeMap<String, String> {
    let policies = std::mem::take(&mut dated.report.policies);
    let mut rows = BTreeMap::new();
    for (policy, compliance) in policies.into_iter().zip(dated.compliance.drain(..)) {
        if let Some(compliance) = compliance {
            let text = render(&policy, &compliance);
            rows.insert(policy.policy.uid, text);
        }
    }
    rows
}
