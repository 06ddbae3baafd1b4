//! Compares the standings and duties of two states at each office, and groups the offices with equal changes.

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
        let mut listed = sides.into_iter().rev().flatten().map(|facts| &facts.offices[..]);
        let members = listed.find(|offices| !offices.is_empty()).unwrap_or_default();
        let timelines = sides.map(|side| side.map(|facts| &facts.timeline));
        let mut requests: BTreeMap<Date, [Option<Request>; 2]> = BTreeMap::new();
        for (side, facts) in sides.into_iter().enumerate() {
            for request in facts.into_iter().flat_map(|facts| Request::all(&facts.content)) {
                let period = request.period;
                requests.entry(period).or_default()[side] = Some(request);
            }
        }
        let existing = || timelines.into_iter().flatten();
        let first = existing().map(|timeline| timeline.first).min().unwrap_or(Date::MAX);
        let days =
            BTreeSet::from_iter(existing().flat_map(Timeline::standing_days)).split_off(&first);
        let groups = groups(sides, members);
        let (mut standings, mut duties) = (BTreeMap::new(), BTreeMap::new());
        for group in &groups {
            let both = timelines[0].zip(timelines[1]);
            let is_same =
                both.is_some_and(|(old, new)| old.has_same_standings(new, &group.identity));
            let changes = (!is_same).then(|| standing_changes(timelines, &days, &group.identity));
            for change in changes.into_iter().flatten() {
                let offices: &mut BTreeSet<usize> = standings.entry(change).or_default();
                offices.extend(&group.positions);
            }
            let may_differ = |[old, new]: &&[Option<Request>; 2]| {
                !is_same || old != new || group.answers[0] != group.answers[1]
            };
            for pair in requests.values().filter(may_differ) {
                let Some(change) = duty_change(timelines, pair, group, today) else { continue };
                let offices: &mut BTreeSet<usize> = duties.entry(change).or_default();
                offices.extend(&group.positions);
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
    let ([from, until], [before, after]) = (days.limits(), values);
    let (policy, field) = (policy.into(), field.into());
    PolicyEffect {
        policy,
        kind,
        field,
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

/// `days` are those on which a standing can change, from the earlier of the two first days on.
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
    let duties = [0, 1].map(|side| {
        let answers = group.answers[side].filter(|answers| !answers.is_auditor)?;
        let request =
            requests[side].as_ref()?.for_office(timelines[side]?, &group.identity, answers.added);
        let signed = answers.signed.get(&request.id).copied();
        let state = request.state(timelines[side]?, &group.identity, today, signed);
        Some(Duty { state, due: request.due, signed })
    });
    let is_owed = duties.iter().flatten().any(|duty| duty.state != DutyState::NotRequired);
    let request = requests.iter().flatten().next().filter(|_| is_owed && duties[0] != duties[1])?;
    Some(DutyChange { period: request.period, request: request.name(), duties })
}
