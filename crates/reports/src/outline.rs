//! Reads policies' days and duties at this office, for an index that follows the change feed.
//!
//! An outline also lists the work that users lost: to a rejection, to another user's discard or retraction, or to another user's
//! edit that overruled it.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::decisions::StatementKind;
use fasti_model::read_plan::{EndedWork, PolicyCalendarPlan, PolicyOutline, SeparateRejection};
use fasti_policy::duties::Request;
use fasti_policy::timeline::Period;
use fasti_policy::{self as policy, Standing};
use fasti_query::views::overruled;
use fasti_query::views::terms::stated;
use fasti_replication::log::graph::Index;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::{PolicyRecord, approval, endings};
use fasti_state::rules::{history, policies};
use jiff::civil::Date;

use crate::opened::open;

/// The number of earlier rejections that an outline examines.
const REJECTIONS_MAX: usize = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    /// Only the facts that follow from the policy's present state.
    Current,
    /// Also the lost work, which needs its earlier states.
    History,
}

/// The requested policies and their predecessors, by ID. `None` stands for a missing or private event, or one that is no policy.
///
/// # Errors
/// If the disk cannot be read.
pub fn outlines(
    calendar_plan: &PolicyCalendarPlan,
    disk: &Arc<dyn Disk>,
) -> Result<Vec<(String, Option<PolicyOutline>)>, CommandError> {
    read_outlines(calendar_plan, disk, Depth::History)
}

/// Like [`outlines`], without the lists that need earlier states of a policy: `rejected_authors`, `ended`,
/// `overruled` and `separate_rejections`.
///
/// # Errors
/// If the disk cannot be read.
pub fn brief_outlines(
    calendar_plan: &PolicyCalendarPlan,
    disk: &Arc<dyn Disk>,
) -> Result<Vec<(String, Option<PolicyOutline>)>, CommandError> {
    read_outlines(calendar_plan, disk, Depth::Current)
}

fn read_outlines(
    calendar_plan: &PolicyCalendarPlan,
    disk: &Arc<dyn Disk>,
    depth: Depth,
) -> Result<Vec<(String, Option<PolicyOutline>)>, CommandError> {
    open(&calendar_plan.plan, disk)?.finish(|state| {
        let scope = Scope::now(state);
        let ids = calendar_plan.plan.uids.iter().filter_map(|uid| policy::candidate_id(uid));
        Ok(ids.map(|id| (id.to_owned(), outline(scope, &policy::uid(id), depth))).collect())
    })
}

fn outline(scope: Scope<'_>, uid: &str, depth: Depth) -> Option<PolicyOutline> {
    let state = scope.state;
    let id = policies::id_of(state, uid)?;
    if state.calendars.private().contains(uid) {
        return None;
    }

    let record = PolicyRecord::now(state, uid).existing()?;
    let view = record.reviewed();
    let timeline = record.timeline();
    let today = record.today;
    let requests = if timeline.is_draft { Vec::new() } else { Request::all(stated(&record)) };
    let duties = requests.iter().map(|request| record.duty(state.log.origin(), request, today));

    let rejection = match view {
        // A new first proposal supersedes the rejection of an earlier one.
        Some(view) if timeline.is_draft && !view.proposed.is_empty() => None,
        Some(view) => view.rejected.last(),
        // The policy was simply published.
        None => None,
    };
    let rejection_entry =
        rejection.and_then(|rejection| state.log.graph().index(&rejection.by.entry));

    let mut outline = PolicyOutline {
        title: record.title_in(stated(&record), today).unwrap_or(id).to_owned(),
        disputed: view.is_some_and(|view| view.disputed),
        spans: spans(&timeline.periods(&state.log.origin())),
        duties: duties.collect(),
        changed: view.is_some_and(|view| view.changed),
        discarded: !approval::discarded(&record).is_empty(),
        ended: Vec::new(),
        overruled: Vec::new(),
        rejection: rejection.map(|rejection| (rejection.by.clone(), rejection.reason.clone())),
        rejected_authors: Vec::new(),
        separate_rejections: Vec::new(),
        contributors: contributors(&record),
    };

    if depth == Depth::History {
        outline.ended = ended_work(&record);
        outline.overruled = overruled::notices(&record, &outline.ended);
        if let Some(at) = rejection_entry {
            outline.rejected_authors = approval::refused(&record, at).authors;
        }
        outline.separate_rejections = separate_rejections(&record, rejection_entry);
    }
    Some(outline)
}

/// Everyone who edited, proposed or refused the policy. Empty if none of them can have lost work to another.
fn contributors(record: &PolicyRecord<'_>) -> BTreeSet<(OfficeId, Option<String>)> {
    let graph = record.scope.state.log.graph();
    let statements = &record.statements.accepted;
    let has_rejection = statements
        .values()
        .any(|statement| matches!(statement.kind, StatementKind::Rejected { .. }));
    if !has_rejection && !endings::has_recent_entries(record) {
        return BTreeSet::new();
    }

    let proposes_or_refuses = |at: &Index| {
        statements
            .get(at)
            .is_some_and(|statement| !matches!(statement.kind, StatementKind::Approved(_)))
    };
    let mut users = BTreeSet::new();
    // Entries with one footprint have the same key and user, so none of them needs to be read.
    for (footprint, entries) in record.scope.footprints(&record.uid).groups() {
        if footprint.is_edit || entries.iter().any(proposes_or_refuses) {
            users.insert((graph.author(entries[0]), footprint.person.clone()));
        }
    }

    let can_have_lost_work = has_rejection || users.len() > 1;
    if can_have_lost_work { users } else { BTreeSet::new() }
}

/// The drafts, proposals and pending changes that another user retracted or discarded.
fn ended_work(record: &PolicyRecord<'_>) -> Vec<EndedWork> {
    let log = record.scope.state.log;
    let view = |ending: endings::Ending| EndedWork {
        by: history::signature(log, ending.entry),
        is_discarded: !ending.loss.parts.is_empty(),
        is_draft: !record.lifecycle.was_adopted(),
        authors: approval::authors(log, ending.authors.into_iter()),
    };
    endings::of(record).into_iter().map(view).collect()
}

/// The recent rejections of only some changes, except the `last` rejection.
fn separate_rejections(record: &PolicyRecord<'_>, last: Option<Index>) -> Vec<SeparateRejection> {
    let newest_first = record.statements.accepted.iter().rev();
    let rejections = newest_first.filter_map(|(at, statement)| match &statement.kind {
        StatementKind::Rejected { reason, .. } if Some(*at) != last => Some((*at, reason)),
        _ => None,
    });

    let mut separate = Vec::new();
    for (at, reason) in rejections.take(REJECTIONS_MAX) {
        let approval::Refused { authors, is_partial } = approval::refused(record, at);
        let by = history::signature(record.scope.state.log, at);
        if is_partial {
            separate.push(SeparateRejection { by, reason: reason.clone(), authors });
        }
    }
    separate
}

/// The first and last day of each span in which the policy is in force.
fn spans(periods: &[Period]) -> Vec<(Date, Option<Date>)> {
    periods
        .chunk_by(|a, b| a.standing == b.standing)
        .filter_map(|run| run.first().zip(run.last()))
        .filter(|(first, _)| first.standing == Standing::InForce && first.from > Date::MIN)
        .map(|(first, last)| (first.from, last.until))
        .collect()
}
