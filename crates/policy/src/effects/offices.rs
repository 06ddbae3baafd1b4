//! Compares the standings and duties of two states of a policy at each office, and groups the offices with equal changes.
//!
//! A *standing* tells whether the policy binds an office on a day. A *duty* is a request that an office sign off the terms.
//! Each array of two holds the state before the change and the one after it, with `None` if the policy does not exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Answers, Days, EffectKind, Facts, Office, PolicyEffect, office_list};
use crate::duties::{DutyState, Request};
use crate::standing_words::StandingWords;
use crate::timeline::{Standing, Timeline};

/// Each change has the positions of its offices among the members.
pub(super) struct OfficeChanges<'a> {
    members: &'a [Office],
    groups: Vec<Group<'a>>,
    words: [StandingWords; 2],
    pub(super) standings: BTreeMap<StandingChange, BTreeSet<usize>>,
    pub(super) duties: BTreeMap<DutyChange, BTreeSet<usize>>,
}

/// Offices that both states treat alike, so that one of them stands for all.
struct Group<'a> {
    identity: OfficeIdentity,
    answers: [Option<&'a Answers>; 2],
    /// The offices' positions among the members.
    positions: Vec<usize>,
}

/// A standing is `None` while the policy does not exist.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StandingChange {
    pub(super) days: Days,
    pub(super) standings: [Option<Standing>; 2],
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DutyChange {
    period: Date,
    request: String,
    pub(super) duties: [Option<Duty>; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Duty {
    pub(super) state: DutyState,
    due: Date,
    pub(super) signed: Option<Date>,
}

impl<'a> OfficeChanges<'a> {
    pub(super) fn between(sides: [Option<&'a Facts>; 2], today: Date) -> Self {
        // The members of the new state, unless it lists none.
        let mut listed = sides.into_iter().rev().flatten().map(|facts| &facts.offices[..]);
        let members = listed.find(|offices| !offices.is_empty()).unwrap_or_default();
        let groups = groups(sides, members);
        let timelines = sides.map(|side| side.map(|facts| &facts.timeline));
        let requests = requests_by_period(sides);
        let days = standing_days(timelines);

        let mut standings: BTreeMap<StandingChange, BTreeSet<usize>> = BTreeMap::new();
        let mut duties: BTreeMap<DutyChange, BTreeSet<usize>> = BTreeMap::new();
        for group in &groups {
            let keeps_standings = match timelines {
                [Some(old), Some(new)] => old.has_same_standings(new, &group.identity),
                _ => false,
            };
            if !keeps_standings {
                for change in standing_changes(timelines, &days, &group.identity) {
                    standings.entry(change).or_default().extend(&group.positions);
                }
            }

            let keeps_answers = group.answers[0] == group.answers[1];
            for pair @ [old, new] in requests.values() {
                if keeps_standings && keeps_answers && old == new {
                    continue;
                }
                if let Some(change) = duty_change(timelines, pair, group, today) {
                    duties.entry(change).or_default().extend(&group.positions);
                }
            }
        }

        let words = sides.map(|side| side.map_or(StandingWords::Plain, |facts| facts.words));
        Self { members, groups, words, standings, duties }
    }

    /// `None` for all offices.
    pub(super) fn names(&self, positions: &BTreeSet<usize>) -> Option<Vec<String>> {
        (positions.len() < self.members.len())
            .then(|| positions.iter().map(|at| self.members[*at].name.clone()).collect())
    }

    /// The offices that pass a test, unless there are none.
    pub(super) fn select(&self, test: impl Fn(&OfficeIdentity) -> bool) -> Option<BTreeSet<usize>> {
        let mut groups = self.groups.iter().filter(|group| test(&group.identity)).peekable();
        groups.peek()?;
        Some(groups.flat_map(|group| &group.positions).copied().collect())
    }

    /// The effect's text has the words for people, and its `before` and `after` keep the released ones.
    pub(super) fn standing_effect(
        &self,
        change: &StandingChange,
        policy: &str,
        positions: &BTreeSet<usize>,
    ) -> PolicyEffect {
        let offices = self.names(positions);
        let subject = format!("{}, {}", office_list(offices.as_deref()), change.days);
        let in_words = |words: [StandingWords; 2]| {
            let values = [0, 1].map(|side| Some(words[side].of(change.standings[side]?)));
            let field = (EffectKind::Standing, "standing");
            effect(policy, field, offices.clone(), change.days, &subject, values)
        };
        PolicyEffect { text: in_words(self.words).text, ..in_words([StandingWords::Released; 2]) }
    }
}

impl DutyChange {
    pub(super) fn effect(&self, policy: &str, offices: Option<Vec<String>>) -> PolicyEffect {
        let values = self.duties.map(|duty| duty.map(|duty| duty.to_string()));
        let subject =
            format!("{}, sign-off request {}", office_list(offices.as_deref()), self.request);
        let days = Days { from: self.period, ..Days::ALL };
        effect(policy, (EffectKind::Duty, &self.request), offices, days, &subject, values)
    }
}

impl Duty {
    pub(super) fn value(self) -> Value {
        json!({ "state": self.state, "due": self.due.to_string(), "signed": self.signed.as_ref().map(Date::to_string) })
    }
}

impl fmt::Display for Duty {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { state, due, signed } = self;
        match (state, signed) {
            (DutyState::Overdue, _) => write!(out, "overdue since {due}"),
            (DutyState::Open, _) => write!(out, "open until {due}"),
            (DutyState::Late, Some(day)) => write!(out, "signed late on {day} (due {due})"),
            (_, Some(day)) => write!(out, "signed on {day} (due {due})"),
            (_, None) => write!(out, "{state} (due {due})"),
        }
    }
}

fn effect(
    policy: &str,
    (kind, field): (EffectKind, &str),
    offices: Option<Vec<String>>,
    days: Days,
    subject: &str,
    values: [Option<String>; 2],
) -> PolicyEffect {
    let [old, new] = values.each_ref().map(|value| value.as_deref().unwrap_or("none"));
    let text = format!("{subject}: {old} -> {new}");
    let [from, until] = days.limits();
    let [before, after] = values;
    PolicyEffect {
        policy: policy.into(),
        kind,
        field: field.into(),
        offices,
        from,
        until,
        before,
        after,
        pending: false,
        text,
        values: None,
    }
}

/// Each period's sign-off request, before and after.
fn requests_by_period(sides: [Option<&Facts>; 2]) -> BTreeMap<Date, [Option<Request>; 2]> {
    let mut requests: BTreeMap<Date, [Option<Request>; 2]> = BTreeMap::new();
    for (side, facts) in sides.into_iter().enumerate() {
        let Some(facts) = facts else { continue };
        for request in Request::all(&facts.content) {
            let period = request.period;
            requests.entry(period).or_default()[side] = Some(request);
        }
    }
    requests
}

/// The days on which a standing can change in either state, from the earlier of the two first days on.
fn standing_days(timelines: [Option<&Timeline>; 2]) -> BTreeSet<Date> {
    let existing = || timelines.into_iter().flatten();
    let first = existing().map(|timeline| timeline.first).min().unwrap_or(Date::MAX);
    BTreeSet::from_iter(existing().flat_map(Timeline::standing_days)).split_off(&first)
}

/// Groups the members that have the same answers, and that each audience and stay lists alike. Without members, one
/// placeholder stands for all offices.
fn groups<'a>(sides: [Option<&'a Facts>; 2], members: &[Office]) -> Vec<Group<'a>> {
    if members.is_empty() {
        let identity = OfficeIdentity::from_first_key(OfficeId([0; 32]));
        return vec![Group { identity, answers: [None; 2], positions: Vec::new() }];
    }
    let answers = sides.map(|side| {
        let offices = side.into_iter().flat_map(|facts| &facts.offices);
        BTreeMap::from_iter(offices.map(|office| (office.identity, &office.answers)))
    });
    let mut groups = BTreeMap::new();
    for (position, &Office { identity, .. }) in members.iter().enumerate() {
        let answers = answers.each_ref().map(|all| all.get(&identity).copied());
        let listings = sides.map(|side| side.map(|facts| facts.timeline.listings(&identity)));
        let new = Group { identity, answers, positions: Vec::new() };
        groups.entry((listings, answers)).or_insert(new).positions.push(position);
    }
    groups.into_values().collect()
}

/// The runs of days on which an office's standing differs. `days` is the result of [`standing_days`].
fn standing_changes(
    timelines: [Option<&Timeline>; 2],
    days: &BTreeSet<Date>,
    office: &OfficeIdentity,
) -> Vec<StandingChange> {
    let on = |day| (day, timelines.map(|side| side.map(|timeline| timeline.standing(office, day))));
    // A policy that begins or ceases to exist changes nothing outside its days and its audience.
    let is_idle = |one: Option<Standing>, other: Option<Standing>| {
        matches!(one, None | Some(Standing::Draft))
            && matches!(other, Some(Standing::Upcoming | Standing::Ended | Standing::NotApplicable))
    };
    let runs = Days::runs(days.iter().copied().map(on)).into_iter();
    runs.filter(|&(_, [old, new])| old != new && !is_idle(old, new) && !is_idle(new, old))
        .map(|(days, standings)| StandingChange { days, standings })
        .collect()
}

fn duty_change(
    timelines: [Option<&Timeline>; 2],
    requests: &[Option<Request>; 2],
    group: &Group<'_>,
    today: Date,
) -> Option<DutyChange> {
    let duty_in = |side: usize| {
        duty(
            timelines[side]?,
            requests[side].as_ref()?,
            &group.identity,
            group.answers[side]?,
            today,
        )
    };
    let duties = [duty_in(0), duty_in(1)];
    let is_required = duties.iter().flatten().any(|duty| duty.state != DutyState::NotRequired);
    if !is_required || duties[0] == duties[1] {
        return None;
    }

    let request = requests.iter().flatten().next()?;
    Some(DutyChange { period: request.period, request: request.name(), duties })
}

/// An office's duty under a request. `None` for an auditor.
fn duty(
    timeline: &Timeline,
    request: &Request,
    office: &OfficeIdentity,
    answers: &Answers,
    today: Date,
) -> Option<Duty> {
    if answers.is_auditor {
        return None;
    }
    let request = request.for_office(timeline, office, answers.added);
    let signed = answers.signed.get(&request.id).copied();
    let state = request.state(timeline, office, today, signed);
    Some(Duty { state, due: request.due, signed })
}
