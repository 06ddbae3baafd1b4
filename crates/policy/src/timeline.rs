//! A policy's standing at an office on a day. All outputs derive standings from this module.
//!
//! The standing depends on the policy's first and last day, its audience, its stays, its cancellations and its successors.
//! Amendments can change the audience and the stays from a given day.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_events::policy_terms::{Policy, office_keys};
use fasti_events::schedule::Schedule;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::amendments;
use super::fields::{OFFICES, SUSPENDED, Term};

/// Whether a policy binds an office on a day. The most binding standing sorts first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// Its terms apply.
    InForce,
    /// Its first day is still to come.
    Upcoming,
    /// A stay applies.
    Suspended,
    /// A successor applies instead.
    Superseded,
    /// Its last day has passed.
    Ended,
    /// It was canceled, revoked, or rejected as a first proposal.
    Cancelled,
    /// It is not adopted: a draft or a first proposal.
    Draft,
    /// The office is outside its audience.
    NotApplicable,
}

impl Standing {
    /// Whether the office has to implement the policy: it is in force or upcoming.
    pub fn binds(self) -> bool {
        self <= Self::Upcoming
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(match self {
            Self::InForce => "in force",
            Self::Upcoming => "upcoming",
            Self::Suspended => "suspended",
            Self::Superseded => "superseded",
            Self::Ended => "ended",
            Self::Cancelled => "canceled",
            Self::Draft => "draft",
            Self::NotApplicable => "not applicable",
        })
    }
}

/// The dated facts of one version of a policy.
#[derive(Clone, Debug)]
pub struct Timeline {
    /// The policy's first day.
    pub first: Date,
    /// The policy's last day, if it has one.
    pub last: Option<Date>,
    /// Whether it has never been adopted.
    pub is_draft: bool,
    /// Whether the policy is canceled from each of these days on. False reinstates it.
    pub cancellations: BTreeMap<Date, bool>,
    /// The policies that supersede it, including the successors of successors.
    pub successors: Vec<Successor>,
    /// The first day of each amendment.
    pub amendments: BTreeSet<Date>,
    /// Whether a stay extends the time for signing off. False only for a bundle that an earlier release exported.
    pub has_stay_grace: bool,
    /// The day on which each former office closed, and so left the audience. Only reports set this.
    pub closures: BTreeMap<OfficeIdentity, Date>,
    /// The offices that it applies to, by the day from which each list holds.
    audiences: BTreeMap<Date, Offices>,
    /// The offices at which it is suspended, likewise.
    stays: BTreeMap<Date, Offices>,
}

/// A policy that supersedes another.
#[derive(Clone, Debug)]
pub struct Successor {
    /// Its policy ID.
    pub id: String,
    /// Its title.
    pub title: String,
    /// Its own timeline, which decides where and when it replaces the predecessor.
    pub timeline: Timeline,
}

/// Consecutive days with the same terms and standing.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Period {
    /// The first day.
    pub from: Date,
    /// The last day. `None` for the final period.
    pub until: Option<Date>,
    /// The standing on all of these days.
    pub standing: Standing,
}

impl Period {
    /// Whether the policy is in force on a day, given all of an office's periods.
    pub fn is_in_force(periods: &[Self], day: Date) -> bool {
        let period = periods.iter().rfind(|period| period.from <= day);
        period.is_some_and(|period| period.standing == Standing::InForce)
    }
}

/// The days on which a policy is suspended at one office.
pub(crate) struct Stay {
    pub(crate) from: Date,
    /// The first day without it. `None` if it has no end.
    pub(crate) lifted: Option<Date>,
}

/// `None` stands for all offices.
type Offices = Option<Vec<OfficeIdentity>>;

impl Timeline {
    /// The timeline of some content, without cancellations and successors. An ordinary event begins with its start.
    pub fn of(event: &Object) -> Self {
        let terms = Policy::of(event);
        let start = || Some(Schedule::of(event).local_span()?.0.date());
        let by_day = |term: &'static Term, read: fn(&Value) -> Offices| {
            amendments::values(event, term).map(|(day, value)| (day, read(value))).collect()
        };
        Self {
            first: terms.as_ref().and_then(Policy::start).or_else(start).unwrap_or(Date::MIN),
            last: terms.as_ref().and_then(Policy::end),
            is_draft: false,
            cancellations: BTreeMap::new(),
            successors: Vec::new(),
            amendments: amendments::all(event).into_keys().collect(),
            has_stay_grace: true,
            closures: BTreeMap::new(),
            audiences: by_day(&OFFICES, offices_in),
            stays: by_day(&SUSPENDED, suspended_offices),
        }
    }

    /// The standing at an office on a day. The first that applies wins: draft, not applicable, canceled, ended,
    /// superseded, suspended, upcoming, in force.
    pub fn standing(&self, office: &OfficeIdentity, day: Date) -> Standing {
        if self.is_draft {
            Standing::Draft
        } else if !self.covers(office, day) {
            Standing::NotApplicable
        } else if self.is_canceled(day) {
            Standing::Cancelled
        } else if self.last.is_some_and(|last| last < day) {
            Standing::Ended
        } else if self.successor(office, day).is_some() {
            Standing::Superseded
        } else if self.is_suspended(office, day) {
            Standing::Suspended
        } else if day < self.first {
            Standing::Upcoming
        } else {
            Standing::InForce
        }
    }

    /// The standing on the nearest day from the policy's first to its last, for deliveries and deadlines, which can lie outside them.
    /// It is never `Upcoming` or `Ended`.
    pub fn nearest_standing(&self, office: &OfficeIdentity, day: Date) -> Standing {
        let nearest = self.nearest_day(day);
        match self.standing(office, nearest) {
            standing @ (Standing::NotApplicable | Standing::Draft) => standing,
            _ if self.is_canceled(day) => Standing::Cancelled,
            standing @ (Standing::Superseded | Standing::Suspended) => standing,
            _ => Standing::InForce,
        }
    }

    /// Whether a deadline on this day binds an office. A stay or a cancellation leaves earlier deadlines alone, even before
    /// the first day.
    pub fn deadline_applies(&self, office: &OfficeIdentity, day: Date) -> bool {
        let nearest = self.nearest_day(day);
        let is_stayed = |day| listed_on(&self.stays, office, day).unwrap_or(false);
        // A deadline before the first day is suspended only if the stay had begun by then.
        let is_suspended = is_stayed(nearest) && is_stayed(day.min(nearest));
        let is_displaced = is_suspended || self.successor(office, nearest).is_some();
        !self.is_draft && self.covers(office, nearest) && !self.is_canceled(day) && !is_displaced
    }

    /// The latest successor that displaces this policy.
    pub fn successor(&self, office: &OfficeIdentity, day: Date) -> Option<&Successor> {
        let active = self.successors.iter().filter(|later| later.timeline.replaces(office, day));
        active.max_by_key(|later| (later.timeline.first, &later.id))
    }

    /// The periods from the first day on. Never empty.
    pub fn periods(&self, office: &OfficeIdentity) -> Vec<Period> {
        self.periods_among(&[*office])
    }

    /// The most binding standing among several offices.
    pub fn standing_among(&self, offices: &[OfficeIdentity], day: Date) -> Standing {
        offices
            .iter()
            .map(|office| self.standing(office, day))
            .min()
            .unwrap_or(Standing::NotApplicable)
    }

    /// Like [`Self::periods`], with each day's most binding standing.
    pub fn periods_among(&self, offices: &[OfficeIdentity]) -> Vec<Period> {
        let mut periods: Vec<Period> = Vec::new();
        for from in self.turning_days().split_off(&self.first) {
            let standing = self.standing_among(offices, from);
            match periods.last_mut() {
                Some(last) if last.standing == standing && !self.amendments.contains(&from) => {
                    continue;
                }
                Some(last) => last.until = from.yesterday().ok(),
                None => {}
            }
            periods.push(Period { from, until: None, standing });
        }
        periods
    }

    /// The first day of the supersession that applies on a day, or else of the next one.
    pub fn superseded_from(&self, office: &OfficeIdentity, day: Date) -> Option<Date> {
        if self.successors.is_empty() {
            return None;
        }
        let periods = self.periods(office);
        let day = day.min(self.last.unwrap_or(day));
        let mut runs = periods.chunk_by(|a, b| a.standing == b.standing);
        let run = runs.find(|run| {
            run[0].standing == Standing::Superseded
                && run[run.len() - 1].until.is_none_or(|until| day <= until)
        });
        Some(run?[0].from)
    }

    /// The last day before [`Self::superseded_from`].
    pub fn cutoff(&self, office: &OfficeIdentity, day: Date) -> Option<Date> {
        self.superseded_from(office, day)?.yesterday().ok()
    }

    /// The day of the latest amendment that has changed the terms since the first day.
    pub fn amended_on(&self, day: Date) -> Option<Date> {
        self.amendments.range(..=day).next_back().copied().filter(|from| *from > self.first)
    }

    /// The day from which the policy never again binds any of these offices.
    pub fn retired_from(&self, offices: &[OfficeIdentity]) -> Option<Date> {
        let mut latest = None;
        for office in offices {
            // A stay can be lifted, so only the standings that sort after `Suspended` are final.
            let from_the_end = self.periods(office).into_iter().rev();
            let final_periods =
                from_the_end.take_while(|period| period.standing > Standing::Suspended);
            let retired = final_periods.last()?.from;
            latest = latest.max(Some(retired));
        }
        latest
    }

    /// Whether it is in force at one of these offices on a day on which another timeline is not.
    pub fn exceeds(&self, other: &Self, offices: &[OfficeIdentity]) -> bool {
        (&self.turning_days() | &other.turning_days()).into_iter().any(|day| {
            offices.iter().any(|office| {
                self.standing(office, day) == Standing::InForce
                    && other.standing(office, day) != Standing::InForce
            })
        })
    }

    /// Whether an office is in the audience on any day.
    pub fn ever_covers(&self, office: &OfficeIdentity) -> bool {
        [&self.first].into_iter().chain(self.audiences.keys()).any(|day| self.covers(office, *day))
    }

    /// Whether a report lists an office's standings. A draft has its standing from the first day on, so an office that
    /// closed since then stays listed, even if it would have joined the audience only later.
    pub fn is_reported_for(&self, office: &OfficeIdentity) -> bool {
        if self.ever_covers(office) {
            return true;
        }
        let was_open = self.closures.get(office).is_some_and(|closed| self.first < *closed);
        let is_named = |day: &Date| self.includes(&self.audiences, office, *day) == Some(true);
        self.is_draft && was_open && self.audiences.keys().any(is_named)
    }

    /// An office in the first audience, if that is limited.
    pub fn some_office(&self) -> Option<OfficeIdentity> {
        let (_, audience) = self.audiences.range(..=self.first).next_back()?;
        audience.as_ref()?.first().copied()
    }

    /// Whether an office is in the audience on a day. Days before the first have the first day's audience.
    pub fn covers(&self, office: &OfficeIdentity, day: Date) -> bool {
        let is_open =
            self.closures.get(office).is_none_or(|closed| self.nearest_day(day) < *closed);
        is_open && self.includes(&self.audiences, office, day).unwrap_or(true)
    }

    /// Like [`Self::covers`], but a policy that has ended keeps the audience of its last day.
    pub fn covers_nearest(&self, office: &OfficeIdentity, day: Date) -> bool {
        self.covers(office, day.min(self.last.unwrap_or(day)))
    }

    /// Whether the policy has started by this day. It starts on its first day, or else when it is reinstated.
    pub fn has_started(&self, day: Date) -> bool {
        let mut starts = [&self.first].into_iter().chain(self.cancellations.keys());
        starts.any(|on| (self.first..=day).contains(on) && !self.is_canceled(*on))
    }

    /// Whether the policy was canceled by this day, and not reinstated.
    pub fn is_canceled(&self, day: Date) -> bool {
        self.cancellations.range(..=day).next_back().is_some_and(|(_, is_canceled)| *is_canceled)
    }

    /// Whether a day is before the first or after the last, or within a stay for all offices.
    pub(crate) fn excludes_all_offices(&self, day: Date) -> bool {
        day < self.first
            || self.last.is_some_and(|last| last < day)
            || self.stays.range(..=day).next_back().is_some_and(|(_, offices)| offices.is_none())
    }

    /// The stays of a period's terms at an office, in order. Like the standing, a stay on the period's first day also covers the
    /// days before it.
    pub(crate) fn stays_of(&self, office: &OfficeIdentity, period_start: Date) -> Vec<Stay> {
        let mut stays: Vec<Stay> = Vec::new();
        let changes = listing_changes(&self.stays, office).map(|(day, _)| day);
        for day in [Date::MIN].into_iter().chain(changes) {
            let is_stayed = listed_on(&self.stays, office, day).unwrap_or(false)
                || self.is_suspended(office, day.max(period_start));
            let ongoing = stays.last_mut().filter(|stay| stay.lifted.is_none());
            match ongoing {
                Some(stay) if !is_stayed => stay.lifted = Some(day),
                None if is_stayed => stays.push(Stay { from: day, lifted: None }),
                _ => {}
            }
        }
        stays
    }

    /// The day itself if it is from the first to the last day, or else the nearer of those.
    fn nearest_day(&self, day: Date) -> Date {
        day.min(self.last.unwrap_or(day)).max(self.first)
    }

    fn is_suspended(&self, office: &OfficeIdentity, day: Date) -> bool {
        self.includes(&self.stays, office, day).unwrap_or(false)
    }

    /// Like [`listed_on`], but days before the first have the first day's list.
    fn includes(
        &self,
        by_day: &BTreeMap<Date, Offices>,
        office: &OfficeIdentity,
        day: Date,
    ) -> Option<bool> {
        listed_on(by_day, office, day.max(self.first))
    }

    /// Whether this policy displaces its predecessors. One that was canceled after it started still does.
    fn replaces(&self, office: &OfficeIdentity, day: Date) -> bool {
        self.has_started(day) && self.covers(office, day) && !self.is_suspended(office, day)
    }

    /// Whether an office has the same standing on every day in both timelines. It can be false although it does.
    pub(crate) fn has_same_standings(&self, other: &Self, office: &OfficeIdentity) -> bool {
        let has_same_days = self.first == other.first && self.last == other.last;
        let lists_alike =
            |own, other| listing_changes(own, office).eq(listing_changes(other, office));
        let is_same_alone = has_same_days
            && self.is_draft == other.is_draft
            && lists_alike(&self.audiences, &other.audiences)
            && lists_alike(&self.stays, &other.stays)
            && self.cancellations == other.cancellations;
        if !is_same_alone || self.successors.len() != other.successors.len() {
            return false;
        }

        let mut successors = self.successors.iter().zip(&other.successors);
        successors.all(|(own, other)| own.timeline.has_same_standings(&other.timeline, office))
    }

    /// Whether its standing can differ between offices.
    pub fn lists_offices(&self) -> bool {
        self.lists().any(|offices| !offices.is_empty())
    }

    /// Whether each audience and stay lists an office. Offices with equal results always have the same standing.
    pub(crate) fn listings(&self, office: &OfficeIdentity) -> Vec<bool> {
        self.lists().map(|offices| offices.contains(office)).collect()
    }

    /// Each audience and stay that names offices, including those of the successors.
    fn lists(&self) -> impl Iterator<Item = &Vec<OfficeIdentity>> {
        let all = [self].into_iter().chain(self.successors.iter().map(|later| &later.timeline));
        all.flat_map(|timeline| timeline.audiences.values().chain(timeline.stays.values()))
            .flatten()
    }

    /// The days on which the terms or a standing can change.
    pub(crate) fn turning_days(&self) -> BTreeSet<Date> {
        &self.amendments | &self.standing_days()
    }

    /// The days on which a standing can change.
    pub(crate) fn standing_days(&self) -> BTreeSet<Date> {
        let mut days = BTreeSet::from([self.first]);
        days.extend(self.last.and_then(|last| last.tomorrow().ok()));
        days.extend(self.cancellations.keys().chain(self.closures.values()));
        days.extend(self.audiences.keys().chain(self.stays.keys()).filter(|day| **day > Date::MIN));
        days.extend(self.successors.iter().flat_map(|later| later.timeline.standing_days()));
        days
    }
}

/// Whether a policy's audience or stay names an office, by its first key, on this day or a later one.
pub fn lists_office(policy: &Object, office: OfficeId, day: Date) -> bool {
    let timeline = Timeline::of(policy);
    let office = OfficeIdentity::from_first_key(office);
    let day = day.max(timeline.first);
    if timeline.last.is_some_and(|last| last < day) {
        return false;
    }

    [&timeline.audiences, &timeline.stays].into_iter().any(|by_day| {
        let current = by_day.range(..=day).next_back();
        let mut lists = current.into_iter().chain(by_day.range(day..));
        lists.any(|(_, offices)| offices.as_ref().is_some_and(|offices| offices.contains(&office)))
    })
}

/// Whether the list that applies on a day has an office. `None` before the first list.
fn listed_on(by_day: &BTreeMap<Date, Offices>, office: &OfficeIdentity, day: Date) -> Option<bool> {
    let (_, offices) = by_day.range(..=day).next_back()?;
    Some(is_listed(offices, office))
}

/// The days on which [`listed_on`] changes, each with its new result.
fn listing_changes(
    by_day: &BTreeMap<Date, Offices>,
    office: &OfficeIdentity,
) -> impl Iterator<Item = (Date, bool)> {
    let mut last = None;
    let all = by_day.iter().map(|(day, offices)| (*day, is_listed(offices, office)));
    all.filter(move |(_, listed)| last.replace(*listed) != Some(*listed))
}

fn is_listed(offices: &Offices, office: &OfficeIdentity) -> bool {
    offices.as_ref().is_none_or(|offices| offices.contains(office))
}

fn offices_in(list: &Value) -> Offices {
    Some(office_keys(list)?.into_iter().map(OfficeIdentity::from_first_key).collect())
}

/// Reads a stay, in which `true` means all offices, and anything but a list means none.
fn suspended_offices(stay: &Value) -> Offices {
    if stay == true { None } else { Some(offices_in(stay).unwrap_or_default()) }
}
