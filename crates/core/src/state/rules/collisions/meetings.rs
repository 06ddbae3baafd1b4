//! The meetings that a policy requires, and of which offices.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::parsed::Event;
use fasti_policy::fields::MEETING;
use fasti_policy::{self as policy, amendments, parts};
use fasti_replication::replica::Replica;

use crate::state::CalendarState;
use crate::state::calendars::required::MeetingSeries;
use crate::state::present::Audience;
use crate::state::rules::effective;
use crate::state::rules::record::PolicyRecord;

/// Whether a policy's terms have a meeting in any period.
pub(super) fn has_meeting(terms: &Object) -> bool {
    amendments::values(terms, &MEETING).next().is_some()
}

/// The series that take place, each with its UID and the sorted offices that attend it.
pub(super) fn of(record: &PolicyRecord<'_>) -> Vec<(String, Event, Vec<OfficeIdentity>)> {
    let timeline = record.shown_timeline();
    let Some(content) = record.version(Audience::Agenda) else { return Vec::new() };
    if !has_meeting(content) && !record.lifecycle.shows_proposal() {
        return Vec::new();
    }
    // Offices with the same periods have the same series.
    let mut groups: Vec<(_, Vec<OfficeIdentity>)> = Vec::new();
    for office in BTreeSet::from_iter(record.scope.log.roster().identities()) {
        let periods = timeline.periods(&office);
        match groups.iter_mut().find(|(other, _)| *other == periods) {
            Some((_, offices)) => offices.push(office),
            None => groups.push((periods, vec![office])),
        }
    }
    let mut all = Vec::new();
    for (_, offices) in groups {
        for (uid, part) in
            offices.first().map(|office| effective::parts_at(record, office)).unwrap_or_default()
        {
            let event = Event::new(part);
            if parts::is_meeting(&uid) && !event.is_canceled() {
                all.push((uid, event, offices.clone()));
            }
        }
    }
    all
}

/// Updates the cache of required meetings. Returns whether there are any.
pub(super) fn refresh(log: &Replica, calendars: &CalendarState, now: i64) -> bool {
    let entries = log.membership().statements().len() + calendars.settings().entries().count();
    let all = || {
        let mut series = Vec::new();
        calendars.projection().each_uid(parts::UID_PREFIX, |uid| {
            series.extend(parts::is_meeting(&uid).then(|| uid.clone()));
            parts::is_part(&uid)
        });
        series.iter().map(|uid| effective::source(calendars, uid)).collect()
    };
    let load = |uid: &str| required(log, calendars, uid, now).unwrap_or_default();
    calendars.required().refresh((entries, calendars.today()), all, load)
}

/// The series of an adopted policy that have not ended. Marks name the policy to all users, so it must not be private.
fn required(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    now: i64,
) -> Option<Vec<MeetingSeries>> {
    let policy_id = policy::candidate_id(uid).filter(|_| !calendars.private().contains(uid))?;
    let record = PolicyRecord::now(log, calendars, uid).existing();
    let record = record.filter(|record| record.lifecycle.was_adopted())?;
    let upcoming = |(uid, event, offices): (String, Event, Vec<OfficeIdentity>)| {
        let series = event.series().ok()?;
        series.last_second().is_none_or(|last| last >= now.div_euclid(1000)).then(|| {
            MeetingSeries { uid, policy_id: policy_id.to_owned(), offices, series: series.clone() }
        })
    };
    Some(of(&record).into_iter().filter_map(upcoming).collect())
}
