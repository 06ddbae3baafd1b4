//! Decides when an event expires. Plans and the automatic scan use the same decision.

use std::sync::Arc;

use fasti_calendar::Series;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::Value;

use crate::approvals::What;
use crate::error::Object;
use crate::events::event;
use crate::events::place::{CALENDAR, DEFAULT_CALENDAR, says_when};
use crate::ids::OfficeId;
use crate::ledger::Ledger;
use crate::ledger::events::edit_of;
use crate::log::graph::Index;
use crate::model::{KeepReason, PolicyState};
use crate::retention::Rules;

const DAY: i64 = 86_400;
/// How far ahead expiry is announced, and how long a moved event is kept, in seconds.
const NOTICE: i64 = 30 * DAY;

pub(super) enum Expiry {
    /// No period ends within [`NOTICE`].
    Distant,
    Kept(KeepReason),
    /// The event expires at this Unix time, which may have passed.
    At {
        second: i64,
        calendar: String,
    },
    /// A private event whose offices have requested its expiry.
    Requested,
}

/// `clock` is a Unix time in seconds.
pub(super) fn assess(ledger: &Ledger, rules: &Rules, uid: &str, clock: i64) -> Expiry {
    let Some(event) = ledger.event(uid).map(|view| view.event) else { return Expiry::Distant };
    let horizon = clock.saturating_add(NOTICE);
    let earliest =
        rules.months.values().min().and_then(|months| months_after(last_second(&event)?, *months));
    if earliest.is_none_or(|second| second > horizon) {
        return Expiry::Distant;
    }
    let is_alone = ledger.own(uid).is_some_and(|own| own.is_alone);
    let others = if is_alone { Default::default() } else { ledger.other_owners(uid) };
    let is_foreign = !others.is_empty()
        && (ledger.own(uid).is_none() || !ledger.private_owners(uid).contains(&ledger.origin()));
    // An office cannot shorten the life of a policy by declaring it private.
    let expiry = if is_foreign && !ledger.approvals.knows(uid) && ledger.policy_id(uid).is_none() {
        let shortest = rules.months.values().min().copied().unwrap_or_default();
        let is_old = earliest.max(grace_end(ledger, uid, shortest)) <= Some(clock);
        if !is_old || !others.iter().all(|owner| has_requested(ledger, uid, *owner, clock)) {
            return Expiry::Kept(KeepReason::Private);
        }
        Expiry::Requested
    } else if is_foreign {
        Expiry::Kept(KeepReason::Private)
    } else {
        by_period(ledger, rules, uid, event, clock).unwrap_or(Expiry::Distant)
    };
    let contested = || ledger.events.contested(&ledger.pages, &ledger.graph, uid);
    match expiry {
        Expiry::Distant => expiry,
        _ if !ledger.holds_on(rules, uid).is_empty() => Expiry::Kept(KeepReason::Held),
        Expiry::Kept(_) => expiry,
        _ if ledger.check_supersedes_none(uid).is_err() => Expiry::Kept(KeepReason::Supersedes),
        _ if ledger.has_conflicting_edits(uid) && contested().iter().any(|path| is_move(path)) => {
            Expiry::Kept(KeepReason::Conflict)
        }
        _ => expiry,
    }
}

/// Whether an office requested the expiry within the last day, knowing every edit and every retention rule.
pub(super) fn has_requested(ledger: &Ledger, uid: &str, office: OfficeId, clock: i64) -> bool {
    let requests = ledger.retention.expiry_requests.get(&ledger.events.about(uid));
    requests.into_iter().flatten().any(|request| {
        let mut known = ledger.history_of(uid).into_iter().chain(ledger.retention.entries());
        ledger.counts(*request)
            && ledger.origin_of(*request) == office
            && written_at(ledger, *request) > clock.saturating_sub(DAY)
            && known.all(|at| !ledger.counts(at) || ledger.graph.is_ancestor(at, &[*request]))
    })
}

/// The working copy and every approved version must each outlive the period of its own calendar.
fn by_period(
    ledger: &Ledger,
    rules: &Rules,
    uid: &str,
    event: Object,
    clock: i64,
) -> Option<Expiry> {
    let policy = ledger.approvals.knows(uid).then(|| ledger.policy_now(uid)).flatten();
    let is_retired = policy.as_ref().is_some_and(|policy| {
        matches!(policy.state, PolicyState::Superseded | PolicyState::Withdrawn)
    });
    let retired = is_retired.then(|| retired_at(ledger, uid)).flatten();
    let approved =
        policy.into_iter().flat_map(|policy| policy.approved).map(|version| version.content);
    let calendar = calendar_of(&event).to_owned();
    let (mut second, mut longest) = (i64::MIN, 0);
    for version in [event].into_iter().chain(approved) {
        let months = *rules.months.get(calendar_of(&version))?;
        let mut end = last_second(&version)?;
        if version.contains_key("fasti:policy") || ledger.policy_id(uid).is_some() {
            match policy_end(ledger, uid, &version).or(retired) {
                Some(last) if last <= clock => end = end.max(last),
                _ => return Some(Expiry::Kept(KeepReason::InEffect)),
            }
        }
        second = second.max(months_after(end, months)?);
        longest = longest.max(months);
    }
    if second > clock.saturating_add(NOTICE) {
        return None;
    }
    Some(match grace_end(ledger, uid, longest) {
        Some(end) if end > clock.saturating_add(NOTICE) => Expiry::Kept(KeepReason::Moved),
        end => Expiry::At { second: second.max(end.unwrap_or(second)), calendar },
    })
}

/// A policy's end date, or else the time of its cancellation.
fn policy_end(ledger: &Ledger, uid: &str, version: &Object) -> Option<i64> {
    let day =
        version.get("fasti:policy").and_then(|policy| policy["end"].as_str()?.parse::<Date>().ok());
    let end = day.and_then(|day| TimeZone::UTC.to_timestamp(day.at(23, 59, 59, 0)).ok());
    end.map(|end| end.as_second()).or_else(|| {
        let last_edit = ledger.history_of(uid).into_iter().map(|at| written_at(ledger, at)).max();
        last_edit.filter(|_| event::takes_no_place(version))
    })
}

/// When a policy's approval was withdrawn, or its successor took effect.
fn retired_at(ledger: &Ledger, uid: &str) -> Option<i64> {
    let policy = ledger.approvals.policies.get(uid)?;
    let successor_start = |at: &Index| {
        let What::Superseded(successor) = &policy.said.get(at)?.what else { return None };
        let event =
            ledger.approved_of(successor).or_else(|| Some(ledger.event(successor)?.event))?;
        Some(TimeZone::UTC.to_timestamp(event::local_span(&event)?.0).ok()?.as_second())
    };
    policy
        .decisions
        .iter()
        .filter_map(|at| successor_start(at).max(Some(written_at(ledger, *at))))
        .max()
}

/// A moved event is kept for [`NOTICE`]. If another office moved it, it is also kept for a whole period.
fn grace_end(ledger: &Ledger, uid: &str, months: u16) -> Option<i64> {
    // Private details and erased history do not show whether a change was a move.
    let private =
        ledger.own(uid).filter(|own| own.updated != own.created).map(|own| own.updated / 1000);
    let rewrites = ledger.erasures_of(uid).map(|at| written_at(ledger, at));
    let history = ledger.history_of(uid);
    let split = split_at(ledger, uid, &history);
    let mut end =
        rewrites.chain(private).chain(split).max().map(|second| second.saturating_add(NOTICE));
    for at in history.iter().skip(1) {
        let moves = edit_of(&ledger.graph, *at)
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| is_move(path)));
        if moves {
            let moved = written_at(ledger, *at);
            end = end.max(Some(moved.saturating_add(NOTICE)));
            if ledger.origin_of(*at) != ledger.origin_of(history[0]) {
                end = end.max(months_after(moved, months));
            }
        }
    }
    end
}

/// When a split created this series. Its first edit does not show whether the occurrences moved.
fn split_at(ledger: &Ledger, uid: &str, history: &[Index]) -> Option<i64> {
    let continues = |path: &String| {
        path.strip_prefix("relatedTo/").is_some_and(|rest| rest.ends_with("/relation/first"))
    };
    let shared = history.first().map(|at| written_at(ledger, *at));
    let created = shared.or_else(|| Some(ledger.own(uid)?.created / 1000));
    created.filter(|_| ledger.whole(uid).keys().any(continues))
}

fn is_move(path: &str) -> bool {
    says_when(path) || [CALENDAR, "privacy", "fasti:policy/end"].contains(&path)
}

/// An entry's Unix time, but no earlier than that of its parents.
fn written_at(ledger: &Ledger, at: Index) -> i64 {
    let node = ledger.graph.node(at);
    node.parents
        .iter()
        .map(|parent| ledger.graph.node(*parent).time)
        .fold(node.time, i64::max)
        .div_euclid(1000)
}

fn last_second(event: &Object) -> Option<i64> {
    Series::new(Arc::new(event.clone())).ok()?.last_second()
}

fn calendar_of(event: &Object) -> &str {
    event.get(CALENDAR).and_then(Value::as_str).unwrap_or(DEFAULT_CALENDAR)
}

fn months_after(second: i64, months: u16) -> Option<i64> {
    let end = Timestamp::from_second(second).ok()?.to_zoned_datetime(TimeZone::UTC);
    Some(end.checked_add(i32::from(months).months()).ok()?.timestamp().as_second())
}
