//! Decides when an event expires. Erasure plans and the automatic scan use the same decision: [`assess`].
//!
//! Each calendar can have a retention period in months, which begins when an event ends. With 12 months, a meeting on March 1,
//! 2026 is erased on March 1, 2027. These cases delay that:
//!
//! - A policy's period begins only when it [no longer binds](mod@policy_end).
//! - An event that was moved gets a [grace period](grace).
//! - A private event's calendar is known only to the offices that made it private. Others wait until each of those requests the
//!   expiry in the log.
//! - A legal hold, or another [`KeepReason`], keeps the event.
//!
//! All times are Unix times in seconds. `clock` is the present.

mod grace;
mod policy_end;

use std::collections::BTreeSet;

use fasti_base::ids::OfficeIdentity;
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_model::KeepReason;
use fasti_policy::parts;
use fasti_replication::bodies::retention::Kept;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use self::grace::{grace_end, is_move};
use self::policy_end::policy_end;
use super::record::{self, PolicyRecord};
use super::{conflicts, history, holds, policies, privacy};
use crate::State;
use crate::retention::Rules;

const DAY: i64 = 86_400;
/// How far ahead expiry is announced, and how long a moved event is kept, in seconds.
const NOTICE: i64 = 30 * DAY;

/// Whether and when retention removes an event.
pub enum Expiry {
    /// No period ends within [`NOTICE`].
    Distant,
    /// It may be old enough to expire, but is protected.
    Kept(KeepReason),
    /// The event expires at this Unix time, which may have passed.
    At {
        /// Unix time in seconds.
        second: i64,
        /// The one whose retention period applies.
        calendar: String,
    },
    /// Another office's private event, whose owners have all requested its expiry.
    Requested,
}

/// When an event expires, or why it is kept. `rules` has the retention periods and legal holds.
pub fn assess(state: State<'_>, rules: &Rules, uid: &str, clock: i64) -> Expiry {
    // A policy's meeting or deadline disappears with that policy.
    if parts::is_part(uid) {
        return Expiry::Distant;
    }
    let Some(event) = state.event(uid).map(|copy| copy.event) else {
        return Expiry::Distant;
    };

    // Most events are too young for even the shortest period.
    let Some(&shortest) = rules.months.values().min() else { return Expiry::Distant };
    let earliest = last_second(&event).and_then(|end| months_after(end, shortest));
    if earliest.is_none_or(|second| second > clock.saturating_add(NOTICE)) {
        return Expiry::Distant;
    }

    let expiry = match foreign_owners(state, uid) {
        None => by_period(state, rules, uid, event, clock).unwrap_or(Expiry::Distant),
        // An office cannot shorten the life of a policy by declaring it private.
        Some(_) if is_policy(state, uid) => Expiry::Kept(KeepReason::Private),
        Some(owners) => {
            // Its period is unknown here, but even a request cannot make it shorter than the shortest one.
            let is_old = earliest.max(grace_end(state, uid, shortest)) <= Some(clock);
            let is_requested_by = |owner: &OfficeIdentity| has_requested(state, uid, *owner, clock);
            if !is_old || !owners.iter().all(is_requested_by) {
                return Expiry::Kept(KeepReason::Private);
            }
            Expiry::Requested
        }
    };

    unless_protected(state, rules, uid, expiry)
}

/// The owners of a private event whose calendar only they know. `None` if this office knows the calendar, and so the period.
fn foreign_owners(state: State<'_>, uid: &str) -> Option<BTreeSet<OfficeIdentity>> {
    // A secret event exists only at this office.
    if state.calendars.private().is_secret(uid) {
        return None;
    }

    let others = privacy::other_owners(state, uid);
    if others.is_empty() || is_owner(state, uid) { None } else { Some(others) }
}

/// Whether an event has a policy ID, or was ever proposed or decided on.
fn is_policy(state: State<'_>, uid: &str) -> bool {
    state.calendars.approvals().knows(uid) || policies::id_of(state, uid).is_some()
}

/// Whether this office has a private event's details, and made it private.
fn is_owner(state: State<'_>, uid: &str) -> bool {
    state.calendars.private().contains(uid)
        && privacy::owners(state, uid).contains(&state.log.origin())
}

/// Keeps an event that has a legal hold, that supersedes another policy, or whose move is in conflict.
fn unless_protected(state: State<'_>, rules: &Rules, uid: &str, expiry: Expiry) -> Expiry {
    if matches!(expiry, Expiry::Distant) {
        return expiry;
    }

    // A hold is reported in preference to any other reason.
    if !holds::on_event(state, rules, uid).is_empty() {
        return Expiry::Kept(KeepReason::Held);
    }
    if matches!(expiry, Expiry::Kept(_)) {
        return expiry;
    }

    if record::superseded_by(state, uid).is_some() {
        return Expiry::Kept(KeepReason::Supersedes);
    }

    let has_contested_move = conflicts::has_conflicting_edits(state, uid)
        && state
            .calendars
            .documents()
            .contested(state.log.graph(), uid)
            .iter()
            .any(|path| is_move(path));
    if has_contested_move { Expiry::Kept(KeepReason::Conflict) } else { expiry }
}

/// Whether an event that is not stored yet would expire at once.
pub fn is_past_period(state: State<'_>, uid: &str, event: &Event, clock: i64) -> bool {
    let calendar = Kept::Calendar(event.calendar().to_owned());
    let months = state.calendars.retention().rule(state.log, &calendar).months;
    let end = months.and_then(|months| months_after(last_second(event)?, months));
    if end.is_none_or(|end| end > clock) {
        return false;
    }

    let held = holds::rules(state).holds;
    !held.contains_key(&calendar) && !held.contains_key(&Kept::Event(uid.to_owned()))
}

/// Whether an office requested the expiry within the last day, knowing every edit and every retention rule.
pub fn has_requested(state: State<'_>, uid: &str, office: OfficeIdentity, clock: i64) -> bool {
    let State { log, calendars } = state;
    let retention = calendars.retention();
    let requests = retention.expiry_requests(&calendars.documents().about(uid));

    requests.iter().any(|&request| {
        let is_recent_request = log.is_accepted(request)
            && log.origin_of(request) == office
            && written_at(log, request) > clock.saturating_sub(DAY);

        let edits_and_rules = history::edits(state, uid).into_iter().chain(retention.entries());
        let mut relevant = edits_and_rules.filter(|at| log.is_accepted(*at));
        is_recent_request && relevant.all(|at| log.graph().is_ancestor(at, &[request]))
    })
}

/// The expiry of an event whose calendar is known. `None` if it has no end or no period, or expires later than [`NOTICE`] from now.
///
/// A pending edit can change a policy's days or calendar. So the event with all edits, and every approved version, must each outlive
/// the period of its own calendar.
fn by_period(
    state: State<'_>,
    rules: &Rules,
    uid: &str,
    event: Event,
    clock: i64,
) -> Option<Expiry> {
    let record = PolicyRecord::now(state, uid);
    let approved = record.reviewed().into_iter().flat_map(|view| &view.approved);
    let approved =
        approved.map(|version| &version.content).chain(record.version_to_restore()).cloned();
    let calendar = event.calendar().to_owned();

    let mut periods_end = i64::MIN;
    let mut longest_months = 0;
    for version in [event].into_iter().chain(approved.map(Event::new)) {
        let months = *rules.months.get(version.calendar())?;
        let mut end = last_second(&version)?;

        // Even terms that cannot be read protect the event, because expiry cannot be undone.
        let has_terms = version.object().contains_key(Policy::FIELD);
        if has_terms || policies::id_of(state, uid).is_some() {
            match policy_end(&record, &version) {
                Some(last) if last <= clock => end = end.max(last),
                _ => return Some(Expiry::Kept(KeepReason::InEffect)),
            }
        }

        periods_end = periods_end.max(months_after(end, months)?);
        longest_months = longest_months.max(months);
    }

    let notice_end = clock.saturating_add(NOTICE);
    if periods_end > notice_end {
        return None;
    }
    Some(match grace_end(state, uid, longest_months) {
        Some(grace) if grace > notice_end => Expiry::Kept(KeepReason::Moved),
        Some(grace) => Expiry::At { second: periods_end.max(grace), calendar },
        None => Expiry::At { second: periods_end, calendar },
    })
}

/// An entry's time, but no earlier than that of its parents, in case its author's clock is behind.
fn written_at(log: &Replica, at: Index) -> i64 {
    let node = log.graph().node(at);
    let parents = node.parents.iter().map(|parent| log.graph().node(*parent).time);
    parents.fold(node.time, i64::max).div_euclid(1000)
}

/// The end of an event's last occurrence. `None` if it repeats forever, or has no readable time.
fn last_second(event: &Event) -> Option<i64> {
    event.series().ok()?.last_second()
}

fn months_after(second: i64, months: u16) -> Option<i64> {
    let end = Timestamp::from_second(second).ok()?.to_zoned_datetime(TimeZone::UTC);
    Some(end.checked_add(i32::from(months).months()).ok()?.timestamp().as_second())
}
