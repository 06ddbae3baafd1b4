//! Sign-off requests, and their state at an office.
//!
//! A due date in a policy's terms requests a sign-off from each office. An amendment can make another request. Each request is a
//! separate duty at each office. An office gets more time if it was added later, or if a stay suspended the policy there.

use std::collections::BTreeMap;
use std::fmt;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::policy_terms::Policy;
use jiff::ToSpan as _;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::amendments::{self, ORIGINAL};
use super::fields::{DUE, REQUEST};
use super::timeline::{Standing, Stay, Timeline};
use super::{comparable, parse_day};

/// The time that an office gets after it is added or its stay is lifted, and how early a sign-off answers a request by default.
const GRACE_DAYS: i32 = 30;

/// The state of a sign-off request at an office. The worst sorts first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum DutyState {
    /// The due date has passed.
    Overdue,
    /// It was overdue when the policy stopped binding the office.
    Missed,
    /// The office still has time.
    Open,
    /// The office signed off after the due date.
    Late,
    /// The office signed off in time.
    Signed,
    /// The policy does not bind the office.
    NotRequired,
}

impl fmt::Display for DutyState {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(match self {
            Self::Overdue => "overdue",
            Self::Missed => "missed",
            Self::Open => "open",
            Self::Late => "late",
            Self::Signed => "signed",
            Self::NotRequired => "not required",
        })
    }
}

/// A request to sign off the terms of one period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The value that sign-offs store. It changes when new terms come with a new due date.
    pub id: String,
    /// The first day of the amendment that made the request, or [`ORIGINAL`].
    pub period: Date,
    /// The last day on which a sign-off is on time.
    pub due: Date,
}

impl Request {
    /// The requests of a version, by period.
    pub fn all(event: &Object) -> Vec<Self> {
        // A stamp is a digest of the edit that opened a request. Moving only the due date keeps it, and so keeps the sign-offs.
        let stamps: BTreeMap<Date, &Value> = amendments::values(event, &REQUEST).collect();
        let read = |(period, due): (Date, &Value)| {
            let stamp = stamps.get(&period).and_then(|stamp| stamp.as_str()).unwrap_or_default();
            Some(Self {
                id: format!("{}/{stamp:.16}", name(period)),
                period,
                due: parse_day(due.as_str()?)?,
            })
        };
        amendments::values(event, &DUE).filter_map(read).collect()
    }

    /// The name that users see: `original`, or the amendment's day.
    pub fn name(&self) -> String {
        name(self.period)
    }

    /// Whether a sign-off that names no request answers this one.
    pub fn is_current(&self, timeline: &Timeline, today: Date) -> bool {
        self.period <= today.max(timeline.first) || self.due <= after_grace(today)
    }

    /// The request for an office that joined, or entered the audience, on a day after the first publication.
    pub fn extended(&self, added: Option<Date>) -> Self {
        Self {
            due: added.map_or(self.due, |added| self.due.max(after_grace(added))),
            ..self.clone()
        }
    }

    /// Like [`Self::extended`]. A stay that covers the due date, or ends shortly before it, gives the same time.
    ///
    /// A sign-off is due on March 31. Denver's stay from March 1 is lifted on April 10, so its sign-off is due on May 10.
    pub fn for_office(
        &self,
        timeline: &Timeline,
        office: &OfficeIdentity,
        added: Option<Date>,
    ) -> Self {
        let mut request = self.extended(added);
        for Stay { from, lifted } in self.stays(timeline, office) {
            if from <= request.due {
                request = request.extended(lifted);
            }
        }
        request
    }

    /// The state on a day of a request from [`Self::for_office`]. `signed` is the day of the office's first answer.
    pub fn state(
        &self,
        timeline: &Timeline,
        office: &OfficeIdentity,
        day: Date,
        signed: Option<Date>,
    ) -> DutyState {
        let binds = |on: Date| timeline.standing(office, on.max(self.period)).binds();
        let is_past_due = day > self.due;
        // The policy can bind the office again after the due date, as when it is reinstated.
        let has_resumed = || {
            let periods = timeline.periods(office);
            periods
                .iter()
                .any(|period| (self.due..day).contains(&period.from) && binds(period.from))
        };

        match signed {
            Some(signed) if signed > self.due && !self.is_stayed(timeline, office) => {
                DutyState::Late
            }
            Some(_) => DutyState::Signed,
            None if binds(day) && is_past_due => DutyState::Overdue,
            None if binds(day) => DutyState::Open,
            None if !is_past_due => DutyState::NotRequired,
            // It was overdue for a while, and the policy has stopped binding the office since.
            None if binds(self.due) || has_resumed() => DutyState::Missed,
            None => DutyState::NotRequired,
        }
    }

    /// Whether a stay without an end covers the due date, and so leaves no due date to miss.
    fn is_stayed(&self, timeline: &Timeline, office: &OfficeIdentity) -> bool {
        let stays = self.stays(timeline, office);
        stays.last().is_some_and(|stay| stay.from <= self.due && stay.lifted.is_none())
    }

    /// The stays that can extend the request.
    fn stays(&self, timeline: &Timeline, office: &OfficeIdentity) -> Vec<Stay> {
        if timeline.has_stay_grace { timeline.stays_of(office, self.period) } else { Vec::new() }
    }
}

/// Whether an office can sign off: the policy binds it now or later, or ran until its last day.
pub fn may_sign(timeline: &Timeline, office: &OfficeIdentity, today: Date) -> bool {
    // Standings sort from the most binding, so this is "in force or suspended".
    if timeline.nearest_standing(office, today) <= Standing::Suspended {
        return true;
    }
    timeline.periods(office).iter().any(|period| period.from > today && period.standing.binds())
}

/// Whether a version has a new due date together with other changes. Below feature level 3, only this shows a new request.
pub fn renews_request(before: &Object, after: &Object) -> bool {
    let (old_due, old_rest) = split_off_due_date(before);
    let (new_due, new_rest) = split_off_due_date(after);
    new_due.is_some() && old_due != new_due && old_rest != new_rest
}

/// A version's due date, and the rest of it in a form for comparing.
fn split_off_due_date(event: &Object) -> (Option<Value>, Object) {
    let mut rest = comparable(event);
    let terms = rest.get_mut(Policy::FIELD).and_then(Value::as_object_mut);
    let due = terms.and_then(|terms| terms.shift_remove(DUE.member));
    (due, rest)
}

fn name(period: Date) -> String {
    if period == ORIGINAL { "original".into() } else { period.to_string() }
}

fn after_grace(day: Date) -> Date {
    day.saturating_add(GRACE_DAYS.days())
}
