//! Decides when an event expires. Plans and the automatic scan use the same decision.
//!
//! Each calendar can have a *retention period* in months, which begins when an event ends. The event is then erased, unless a
//! legal hold or another [`KeepReason`] protects it. A private event's *owners* are the offices that have its details.

use fasti_base::ids::OfficeIdentity;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR, says_when};
use fasti_events::policy_terms::Policy;
use fasti_events::privacy::Privacy;
use fasti_policy::duties::Request;
use fasti_policy::fields::{DEADLINES, DUE, OFFICES, Term};
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use super::adoption::Scope;
use super::record::{self, PolicyRecord};
use super::{conflicts, history, holds, policies, privacy};
use crate::model::KeepReason;
use crate::state::CalendarState;
use crate::state::calendars::documents::edit_of;
use crate::state::retention::{Kept, Rules};

const DAY: i64 = 86_400;
/// How far ahead expiry is announced, and how long a moved event is kept, in seconds.
const NOTICE: i64 = 30 * DAY;

pub(crate) enum Expiry {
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

/// When an event expires, or why it is kept. `clock` is a Unix time in seconds.
pub(crate) fn assess(
    log: &Replica,
    calendars: &CalendarState,
    rules: &Rules,
    uid: &str,
    clock: i64,
) -> Expiry {
    // A part disappears with its policy.
    if parts::is_part(uid) {
        return Expiry::Distant;
    }
    let Some(event) = calendars.event(log, uid).map(|copy| copy.event) else {
        return Expiry::Distant;
    };

    // Most events are too young for even the shortest period.
    let Some(&shortest) = rules.months.values().min() else { return Expiry::Distant };
    let earliest = last_second(&event).and_then(|end| months_after(end, shortest));
    if earliest.is_none_or(|second| second > clock.saturating_add(NOTICE)) {
        return Expiry::Distant;
    }

    let is_secret = calendars.private().is_secret(uid);
    let others =
        if is_secret { Default::default() } else { privacy::other_owners(log, calendars, uid) };
    // Only the offices with a private event's details know its calendar, and so its period.
    let is_foreign = !others.is_empty() && !is_owner(log, calendars, uid);
    let is_policy =
        || calendars.approvals().knows(uid) || policies::id_of(log, calendars, uid).is_some();

    // An office cannot shorten the life of a policy by declaring it private.
    let expiry = if is_foreign && !is_policy() {
        let is_old = earliest.max(grace_end(log, calendars, uid, shortest)) <= Some(clock);
        let is_requested =
            is_old && others.iter().all(|owner| has_requested(log, calendars, uid, *owner, clock));
        if !is_requested {
            return Expiry::Kept(KeepReason::Private);
        }
        Expiry::Requested
    } else if is_foreign {
        Expiry::Kept(KeepReason::Private)
    } else {
        by_period(log, calendars, rules, uid, event, clock).unwrap_or(Expiry::Distant)
    };

    unless_protected(log, calendars, rules, uid, expiry)
}

/// Whether this office has a private event's details, and made it private.
fn is_owner(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    calendars.private().contains(uid)
        && privacy::owners(log, calendars, uid).contains(&log.origin())
}

/// Keeps an event that has a legal hold, that supersedes another policy, or whose move is in conflict.
fn unless_protected(
    log: &Replica,
    calendars: &CalendarState,
    rules: &Rules,
    uid: &str,
    expiry: Expiry,
) -> Expiry {
    let has_contested_move = || {
        conflicts::has_conflicting_edits(log, calendars, uid)
            && calendars.documents().contested(log.graph(), uid).iter().any(|path| is_move(path))
    };
    match expiry {
        Expiry::Distant => expiry,
        _ if !holds::on_event(log, calendars, rules, uid).is_empty() => {
            Expiry::Kept(KeepReason::Held)
        }
        Expiry::Kept(_) => expiry,
        _ if record::superseded_by(log, calendars, uid).is_some() => {
            Expiry::Kept(KeepReason::Supersedes)
        }
        _ if has_contested_move() => Expiry::Kept(KeepReason::Conflict),
        _ => expiry,
    }
}

/// Whether an event that is not stored yet would expire at once. `clock` is a Unix time in seconds.
pub(crate) fn is_past_period(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    event: &Event,
    clock: i64,
) -> bool {
    let calendar = Kept::Calendar(event.calendar().to_owned());
    let months = calendars.retention().rule(log.graph(), &calendar).months;
    let end = months.and_then(|months| months_after(last_second(event)?, months));
    if end.is_none_or(|end| end > clock) {
        return false;
    }

    let held = holds::rules(log, calendars).holds;
    !held.contains_key(&calendar) && !held.contains_key(&Kept::Event(uid.to_owned()))
}

/// Whether an office requested the expiry within the last day, knowing every edit and every retention rule.
pub(crate) fn has_requested(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    office: OfficeIdentity,
    clock: i64,
) -> bool {
    let retention = calendars.retention();
    retention.expiry_requests(&calendars.documents().about(uid)).iter().any(|request| {
        let mut known = history::edits(log, calendars, uid).into_iter().chain(retention.entries());
        log.is_accepted(*request)
            && log.origin_of(*request) == office
            && written_at(log, *request) > clock.saturating_sub(DAY)
            && known.all(|at| !log.is_accepted(at) || log.graph().is_ancestor(at, &[*request]))
    })
}

/// The working copy and every approved version must each outlive the period of its own calendar.
fn by_period(
    log: &Replica,
    calendars: &CalendarState,
    rules: &Rules,
    uid: &str,
    event: Event,
    clock: i64,
) -> Option<Expiry> {
    let record = PolicyRecord::now(log, calendars, uid);
    let approved = record.reviewed().into_iter().flat_map(|view| &view.approved);
    let approved = approved.map(|version| &version.content).chain(record.protected()).cloned();
    let calendar = event.calendar().to_owned();

    let mut second = i64::MIN;
    let mut longest = 0;
    for version in [event].into_iter().chain(approved.map(Event::new)) {
        let months = *rules.months.get(version.calendar())?;
        let mut end = last_second(&version)?;
        // Even terms that cannot be read protect the event, because expiry cannot be undone.
        let has_terms = version.object().contains_key(Policy::FIELD);
        if has_terms || policies::id_of(log, calendars, uid).is_some() {
            match policy_end(&record, &version) {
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
    Some(match grace_end(log, calendars, uid, longest) {
        Some(end) if end > clock.saturating_add(NOTICE) => Expiry::Kept(KeepReason::Moved),
        end => Expiry::At { second: second.max(end.unwrap_or(second)), calendar },
    })
}

/// The end of a policy's last day, or of a later due date. `None` if it has no end.
fn policy_end(record: &PolicyRecord<'_>, version: &Event) -> Option<i64> {
    let last_day = version.policy().and_then(Policy::end);
    let end =
        last_day.and_then(|day| end_of_day(record.scope, day)).or_else(|| retired_at(record))?;
    Some(due_times(record.scope, version).fold(end, i64::max))
}

/// A policy's deadlines and its due dates for sign-offs, which can follow its last day.
fn due_times(scope: Scope<'_>, version: &Event) -> impl Iterator<Item = i64> {
    let deadlines = parts::deadlines(version.object()).into_iter().map(|(_, day)| day);
    let days =
        deadlines.chain(Request::all(version.object()).into_iter().map(|request| request.due));
    days.map(move |day| end_of_day(scope, day).unwrap_or(i64::MAX))
}

fn end_of_day(scope: Scope<'_>, day: Date) -> Option<i64> {
    let zone = scope.calendars.settings().zone(scope.log.graph(), scope.includes);
    Some(zone.to_timestamp(day.at(23, 59, 59, 0))?.as_second())
}

/// When a policy stopped binding every office for good, or else when that was last decided.
fn retired_at(record: &PolicyRecord<'_>) -> Option<i64> {
    let scope = record.scope;
    let uid = &record.uid;
    let Scope { log, calendars, .. } = scope;
    let tips: Vec<Index> = log.graph().tips().collect();
    let offices =
        log.roster().members().keys().map(|key| log.roster().origin(log.graph(), *key, &tips));

    let mut timeline = record.timeline().clone();
    // A draft or proposal lasts until it is canceled, and a pending change may remove the last day.
    timeline.is_draft = false;
    timeline.last = None;
    let from = timeline.retired_from(&Vec::from_iter(offices))?;

    let decided = scope
        .edits(uid)
        .into_iter()
        .chain(calendars.approvals().last(uid))
        .map(|at| written_at(log, at));
    decided.chain(from.yesterday().ok().and_then(|last| end_of_day(scope, last))).max()
}

/// A moved event is kept for [`NOTICE`]. If another office moved it, it is also kept for a whole period.
fn grace_end(log: &Replica, calendars: &CalendarState, uid: &str, months: u16) -> Option<i64> {
    // Private details and erased history do not show whether a change was a move.
    let overlay =
        calendars.private().get(uid).filter(|overlay| overlay.updated() != overlay.created());
    let private = overlay.map(|overlay| overlay.updated() / 1000);
    let rewrites = history::erasures(log, calendars, uid).into_iter().map(|at| written_at(log, at));
    let edits = history::edits(log, calendars, uid);
    let split = split_at(log, calendars, uid, &edits);
    let mut end =
        rewrites.chain(private).chain(split).max().map(|second| second.saturating_add(NOTICE));

    for at in edits.iter().skip(1) {
        let moves = edit_of(log.graph(), *at)
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| is_move(path)));
        if moves {
            let moved = written_at(log, *at);
            end = end.max(Some(moved.saturating_add(NOTICE)));
            if log.origin_of(*at) != log.origin_of(edits[0]) {
                end = end.max(months_after(moved, months));
            }
        }
    }
    end
}

/// When a split created this series. Its first edit does not show whether the occurrences moved.
fn split_at(log: &Replica, calendars: &CalendarState, uid: &str, edits: &[Index]) -> Option<i64> {
    let continues = |path: &String| {
        path.strip_prefix("relatedTo/").is_some_and(|rest| rest.ends_with("/relation/first"))
    };
    if !calendars.local_fields(log.graph(), uid).keys().any(continues) {
        return None;
    }
    match edits.first() {
        Some(first) => Some(written_at(log, *first)),
        None => Some(calendars.private().get(uid)?.created() / 1000),
    }
}

/// Whether an edit of this field can change when an event expires.
fn is_move(path: &str) -> bool {
    says_when(path)
        || [CALENDAR, Privacy::FIELD, Policy::END_PATH].contains(&path)
        || Term::at(path)
            .is_some_and(|term| [DUE.name, DEADLINES.name, OFFICES.name].contains(&term.name))
}

/// An entry's Unix time, but no earlier than that of its parents.
fn written_at(log: &Replica, at: Index) -> i64 {
    let node = log.graph().node(at);
    let parents = node.parents.iter().map(|parent| log.graph().node(*parent).time);
    parents.fold(node.time, i64::max).div_euclid(1000)
}

fn last_second(event: &Event) -> Option<i64> {
    event.series().ok()?.last_second()
}

fn months_after(second: i64, months: u16) -> Option<i64> {
    let end = Timestamp::from_second(second).ok()?.to_zoned_datetime(TimeZone::UTC);
    Some(end.checked_add(i32::from(months).months()).ok()?.timestamp().as_second())
}
