//! The progress of erasures across the network.
//!
//! An erasure is in progress until every office is known to have it, and only then is the content of its events destroyed. A
//! *person erasure* asks each office to remove a person from its private events, and to report the result.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::actor::RETENTION;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::lists::{Batch, ListErasures, Page};
use fasti_model::{AwaitedOffice, ErasureDetails, ErasureState, ErasureView, PersonErasureView};
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::known::awaited_revoked_keys;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::{Role, Statement};
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history::{count_erased, signature};

use super::ITEMS_PER_STEP;
use crate::viewer::Context;

/// The number of erasures that one step sorts. Each may need a block of the log from the disk.
const SCANNED_PER_STEP: usize = 16;

/// An erasure's state, and the offices that it waits for.
pub fn one(cx: Context<'_>, gossip: &Gossip, at: Index) -> ErasureView {
    let now = cx.now;
    let State { log, calendars } = cx.state;
    let is_open = log.erasures().open().contains(&at);
    let unaware = if is_open { gossip.unaware_of(log, at, now) } else { Vec::new() };
    ErasureView {
        by: signature(log, at),
        events: count_erased(log, at),
        state: match (log.is_accepted(at), is_open) {
            (false, _) => ErasureState::Void,
            (true, true) => ErasureState::Pending,
            (true, false) => ErasureState::Done,
        },
        waits_for: unaware.iter().map(|office| awaited_name(cx, office)).collect(),
        held: calendars.cleanup().held_events(at),
    }
}

/// How many of an erasure's events lost only their history, and when this node finished it.
pub fn details(cx: Context<'_>, entry: &EntryHash) -> ErasureDetails {
    let history_only = cx.state.log.graph().index(entry).map_or(0, |at| count_rewritten(cx, at));
    ErasureDetails {
        history_only,
        destroyed: cx.state.calendars.cleanup().finished_at(entry),
        _non_exhaustive: (),
    }
}

/// The number of events that an erasure's own transaction wrote again, so that they lost only their history.
fn count_rewritten(cx: Context<'_>, erasure: Index) -> u64 {
    let State { log, calendars } = cx.state;
    if log.person_of(erasure).as_deref() == Some(RETENTION) {
        return 0;
    }
    let Some(Statement::Erase(erase)) = log.statement(erasure) else { return 0 };

    let graph = log.graph();
    let is_rewrite = |at: &Index| *at > erasure && graph.is_same_transaction(*at, erasure);
    let histories = erase.events.iter().map(|subject| calendars.documents().past(subject));
    histories.filter(|entries| entries.iter().any(is_rewrite)).count() as u64
}

/// The offices that open erasures wait for, each with the number that it lacks.
pub fn backlog(cx: Context<'_>, gossip: &Gossip) -> Vec<AwaitedOffice> {
    let now = cx.now;
    let log = cx.state.log;
    let open = log.erasures().open().iter().copied().filter(|at| log.is_accepted(*at)).collect();

    // By the name and whether the key is revoked. Several keys can have one name, and the one that lacks the most counts.
    let mut by_name: BTreeMap<(String, bool), u64> = BTreeMap::new();
    for (office, unknown) in gossip.objectors(log, &open, now) {
        let is_revoked = log.roster().member(office).is_none();
        let count = by_name.entry((awaited_name(cx, office), is_revoked)).or_default();
        *count = (*count).max(unknown.len() as u64);
    }

    by_name.retain(|_, count| *count > 0);
    by_name
        .into_iter()
        .map(|((name, is_revoked), erasures)| AwaitedOffice {
            name,
            erasures,
            is_revoked,
            _non_exhaustive: (),
        })
        .collect()
}

/// A revoked key must not look like its office, which may be up to date under a new key.
fn awaited_name(cx: Context<'_>, key: &OfficeId) -> String {
    let Context { state, now, .. } = cx;
    let name = state.log.current_name(key);
    match awaited_revoked_keys(state.log, now).find(|(revoked, _)| *revoked == key) {
        Some((_, until)) => {
            format!("{name}'s revoked key (until {})", Scope::now(state).day_at(until))
        }
        None => name,
    }
}

/// One step of a page. A page is built in short steps, so that writes can run in between.
///
/// The log has erasures in order of arrival, and the list is by time. So the first steps collect the sort keys of all erasures,
/// and the later ones each describe a few of those on the page.
pub fn list(
    cx: Context<'_>,
    gossip: &Gossip,
    mut list: ListErasures,
) -> Batch<ListErasures, ErasureView> {
    let selected = &mut list.selected.items;
    let mut items = Vec::new();
    if let Some(from) = list.from {
        let mut rest = cx.state.log.erasures().all().range(from..).copied();
        selected.extend(rest.by_ref().take(SCANNED_PER_STEP).map(|at| (sort_key(cx, at), at)));
        list.from = rest.next();
        if list.from.is_none() {
            list.selected = list.range.select(list.selected.items, |(key, _)| key.to_string());
        }
    } else {
        let batch = selected.drain(selected.len().saturating_sub(ITEMS_PER_STEP)..);
        items.extend(batch.map(|(_, at)| one(cx, gossip, at)));
    }

    if list.from.is_some() || !list.selected.items.is_empty() {
        return Batch::Partial(items, list);
    }
    Batch::Last(Page { items, next: list.selected.next })
}

/// An entry's time and hash, as text that sorts by time even before 1970.
fn sort_key(cx: Context<'_>, at: Index) -> Arc<str> {
    let node = cx.state.log.graph().node(at);
    format!("{:016x}{}", node.time.abs_diff(i64::MIN), node.hash).into()
}

/// The accepted requests to erase a person, with their progress.
pub fn of_people(cx: Context<'_>) -> Vec<PersonErasureView> {
    let requests = cx
        .state
        .calendars
        .retention()
        .person_requests()
        .filter(|(at, _)| cx.state.log.is_accepted(*at));
    requests.map(|(at, _)| of_person(cx, at)).collect()
}

/// The offices that have not answered a person erasure, and those whose events still mention the person.
pub fn of_person(cx: Context<'_>, request: Index) -> PersonErasureView {
    let State { log, calendars } = cx.state;
    let by = signature(log, request);
    let results =
        calendars.retention().completions(&by.entry).filter(|(at, _)| log.is_accepted(*at));
    let results: BTreeMap<_, u64> = results.map(|(at, count)| (log.origin_of(at), count)).collect();
    let tips: Vec<Index> = log.graph().tips().collect();

    let mut pending = Vec::new();
    let mut remaining = BTreeMap::new();
    for (office, member) in log.roster().members_in_use() {
        match results.get(&log.roster().origin(log.graph(), *office, &tips)) {
            // An auditor writes no events, so its answer is not awaited.
            None if member.roles != [Role::Auditor] => pending.push(member.name.clone()),
            None | Some(0) => {}
            Some(count) => {
                remaining.insert(member.name.clone(), *count);
            }
        }
    }
    pending.sort();
    PersonErasureView { by, pending, remaining }
}
