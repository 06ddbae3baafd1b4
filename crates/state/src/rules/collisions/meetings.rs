//! The meetings that a policy requires, and of which offices.
//!
//! A policy's terms can have a meeting, which becomes one or more series. They differ between offices, because amendments, stays
//! and successors decide in which periods the policy binds each.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_booking::Span;
use fasti_events::parsed::Event;
use fasti_model::{Candidate, MeetingTime, OfficeSchedule, OfficeSchedules};
use fasti_policy::fields::MEETING;
use fasti_policy::{self as policy, amendments, parts};

use crate::State;
use crate::calendars::required::MeetingSeries;
use crate::present::Outlet;
use crate::rules::record::PolicyRecord;
use crate::rules::{effective, meeting_rooms};

/// The limit on the meetings that are named for one occurrence.
const MEETINGS_MAX: usize = 5;

/// One series of a policy's meeting.
pub(super) struct AttendedSeries {
    pub(super) uid: String,
    pub(super) event: Event,
    /// The offices that attend it, sorted.
    pub(super) offices: Vec<OfficeIdentity>,
}

/// The time zone and the meetings that each of some users at other offices has in their own calendar.
pub fn schedules(state: State<'_>, query: &OfficeSchedules) -> Vec<OfficeSchedule> {
    let range = Span { start: query.from, end: query.to };
    let of_user = |address: &String| {
        let Some(office) = state.calendars.directory().office_of(address) else {
            return OfficeSchedule::default();
        };
        refresh(state);

        let mut times = BTreeSet::new();
        state.calendars.required().each_overlapping(range, |Span { start, end }, meeting| {
            if meeting.offices.contains(&office) {
                let uid = meeting.uid.clone();
                times.insert(MeetingTime { start, end, uid, is_tentative: !meeting.is_adopted });
            }
            true
        });
        let zone = state.calendars.directory().zone_of(&office.first_key());
        OfficeSchedule { zone: zone.map(str::to_owned), meetings: times.into_iter().collect() }
    };
    query.addresses.iter().map(of_user).collect()
}

/// The series of a policy's meeting that take place at any office.
pub fn at_any_office(state: State<'_>, policy: &str) -> Vec<Event> {
    let Some(record) = PolicyRecord::now(state, policy).existing() else { return Vec::new() };
    of(&record).into_iter().map(|series| series.event).collect()
}

/// The UIDs whose bookings a request about this name concerns. Each office books a policy's meeting under its own series' UIDs.
pub fn booked_uids(state: State<'_>, name: &str) -> Vec<String> {
    let mut uids = BTreeSet::from([name.to_owned()]);
    if let Some(base) = meeting_rooms::find(state, name) {
        uids.extend(meeting_rooms::series(state.calendars, &base));
        let policy = meeting_rooms::policy_of(state.calendars, &base);
        if let Some(record) = policy.and_then(|uid| PolicyRecord::now(state, &uid).existing()) {
            uids.extend(of(&record).into_iter().map(|series| series.uid));
        }
        uids.insert(base);
    }
    uids.into_iter().collect()
}

/// The IDs of the policies that require a meeting of any of these offices during an occurrence, after a Unix time in seconds.
pub(super) fn overlapping(
    state: State<'_>,
    occurrence: &Candidate,
    offices: &[OfficeIdentity],
    is_own: &dyn Fn(&str) -> bool,
    now: i64,
) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let span = Span { start: occurrence.span.start.max(now), ..occurrence.span };
    if !occurrence.is_busy || span.start >= span.end {
        return found;
    }

    // The search goes on while the closure returns true.
    state.calendars.required().each_overlapping(span, |_, meeting| {
        let attends = |office| meeting.offices.binary_search(office).is_ok();
        if meeting.is_adopted && !is_own(&meeting.uid) && offices.iter().any(attends) {
            found.insert(meeting.policy_id.clone());
        }
        found.len() < MEETINGS_MAX
    });
    found
}

/// Whether a policy's terms have a meeting in any period.
pub(super) fn has_meeting(terms: &Object) -> bool {
    amendments::values(terms, &MEETING).next().is_some()
}

/// The series that take place, in the version that calendars show.
pub(super) fn of(record: &PolicyRecord<'_>) -> Vec<AttendedSeries> {
    let timeline = record.shown_timeline();
    let Some(content) = record.version(Outlet::Agenda) else { return Vec::new() };
    if !has_meeting(content) && !record.lifecycle.shows_proposal() {
        return Vec::new();
    }

    // Offices with the same periods have the same series.
    let mut groups: Vec<(_, Vec<OfficeIdentity>)> = Vec::new();
    for office in BTreeSet::from_iter(record.scope.state.log.roster().identities()) {
        let periods = timeline.periods(&office);
        match groups.iter_mut().find(|(other, _)| *other == periods) {
            Some((_, offices)) => offices.push(office),
            None => groups.push((periods, vec![office])),
        }
    }

    let mut all = Vec::new();
    for (_, offices) in groups {
        let Some(office) = offices.first() else { continue };
        for (uid, part) in effective::parts_at(record, office) {
            let event = Event::new(part);
            if parts::is_meeting(&uid) && !event.is_canceled() {
                all.push(AttendedSeries { uid, event, offices: offices.clone() });
            }
        }
    }
    all
}

/// Updates the cache of required meetings. Returns whether there are any.
pub(super) fn refresh(state: State<'_>) -> bool {
    // A change of the membership or the settings, or a new day, outdates the whole cache.
    let entries =
        state.log.membership().statements().len() + state.calendars.settings().entries().count();
    let generation = (entries, state.calendars.today());
    state.calendars.required().refresh(
        generation,
        || policies_with_meetings(state),
        |uid: &str| required(state, uid).unwrap_or_default(),
    )
}

/// The UIDs of the policies that have a meeting.
fn policies_with_meetings(state: State<'_>) -> BTreeSet<String> {
    let mut series = Vec::new();
    // The UIDs of all policies' meetings and deadlines share a prefix. The scan ends at the first UID without it.
    state.calendars.projection().each_uid(parts::UID_PREFIX, |uid| {
        let is_part = parts::is_part(&uid);
        if parts::is_meeting(&uid) {
            series.push(uid);
        }
        is_part
    });
    series.iter().map(|uid| effective::source(state.calendars, uid)).collect()
}

/// The series of a policy that calendars show. Agendas name the policy to all users, so it must not be private.
fn required(state: State<'_>, uid: &str) -> Option<Vec<MeetingSeries>> {
    let policy_id = policy::candidate_id(uid)?;
    if state.calendars.private().contains(uid) {
        return None;
    }
    let record = PolicyRecord::now(state, uid).existing()?;
    let is_adopted = record.lifecycle.was_adopted();
    if !is_adopted && !record.lifecycle.shows_proposal() {
        return None;
    }

    let mut all = Vec::new();
    for AttendedSeries { uid, event, offices } in of(&record) {
        let Ok(series) = event.series() else { continue };
        let policy_id = policy_id.to_owned();
        all.push(MeetingSeries { uid, policy_id, offices, series: series.clone(), is_adopted });
    }
    Some(all)
}
