//! Compares the standings and duties of two states of a policy at each office, and groups the offices with equal changes.
//!
//! An office's `Answers` are the facts that decide its duties, such as its sign-offs. A side of a [`Pair`] is `None` if the policy
//! does not exist in that state.
//!
//! A policy usually treats most offices alike. So the offices are first put into groups, and only one of each group is compared.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Answers, Days, EffectKind, Facts, Office, Pair, PolicyEffect, office_list};
use crate::duties::{DutyState, Request};
use crate::standing_words::StandingWords;
use crate::timeline::{Standing, Timeline};

/// Each change has the positions of its offices among the members.
pub(super) struct OfficeChanges<'a> {
    members: &'a [Office],
    groups: Vec<Group<'a>>,
    words: Pair<StandingWords>,
    pub(super) standings: BTreeMap<StandingChange, BTreeSet<usize>>,
    pub(super) duties: BTreeMap<DutyChange, BTreeSet<usize>>,
}

/// Offices that both states treat alike, so that one of them stands for all.
struct Group<'a> {
    identity: OfficeIdentity,
    answers: Pair<Option<&'a Answers>>,
    /// The offices' positions among the members.
    positions: Vec<usize>,
}

/// A standing is `None` while the policy does not exist.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StandingChange {
    pub(super) days: Days,
    pub(super) standings: Pair<Option<Standing>>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DutyChange {
    pub(super) period: Date,
    request: String,
    pub(super) duties: Pair<Option<Duty>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Duty {
    pub(super) state: DutyState,
    due: Date,
    pub(super) signed: Option<Date>,
}

impl<'a> OfficeChanges<'a> {
    pub(super) fn between(sides: Pair<Option<&'a Facts>>, today: Date) -> Self {
        // The members of the new state, unless it lists none.
        let mut listed =
            [sides.after, sides.before].into_iter().flatten().map(|facts| &facts.offices[..]);
        let members = listed.find(|offices| !offices.is_empty()).unwrap_or_default();
        let groups = groups(sides, members);
        let timelines = sides.map(|side| side.map(|facts| &facts.timeline));
        let requests = requests_by_period(sides);
        let days = standing_days(timelines);

        let mut standings: BTreeMap<StandingChange, BTreeSet<usize>> = BTreeMap::new();
        let mut duties: BTreeMap<DutyChange, BTreeSet<usize>> = BTreeMap::new();
        for group in &groups {
            let keeps_standings = match timelines {
                Pair { before: Some(old), after: Some(new) } => {
                    old.has_same_standings(new, &group.identity)
                }
                _ => false,
            };
            if !keeps_standings {
                for change in standing_changes(timelines, &days, &group.identity) {
                    standings.entry(change).or_default().extend(&group.positions);
                }
            }

            let keeps_answers = !group.answers.differs();
            for request in requests.values() {
                if keeps_standings && keeps_answers && !request.differs() {
                    continue;
                }
                if let Some(change) = duty_change(timelines, request, group, today) {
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

    /// The offices at these positions. If neither state lists members, all offices are meant: the `known` ones, or else a
    /// placeholder.
    pub(super) fn identities(
        &self,
        positions: &BTreeSet<usize>,
        known: &[Office],
    ) -> Vec<OfficeIdentity> {
        match (self.members, known) {
            ([], []) => self.groups.iter().map(|group| group.identity).collect(),
            ([], known) => known.iter().map(|office| office.identity).collect(),
            (members, _) => positions.iter().map(|at| members[*at].identity).collect(),
        }
    }

    /// The offices that pass a test, unless there are none.
    pub(super) fn select(&self, test: impl Fn(&OfficeIdentity) -> bool) -> Option<BTreeSet<usize>> {
        let mut groups = self.groups.iter().filter(|group| test(&group.identity)).peekable();
        groups.peek()?;
        Some(groups.flat_map(|group| &group.positions).copied().collect())
    }

    /// The effect's text has the words for people, such as "revoked". Programs read its `before` and `after`, so those keep the
    /// words of earlier releases, such as "canceled".
    pub(super) fn standing_effect(
        &self,
        change: &StandingChange,
        policy: &str,
        positions: &BTreeSet<usize>,
    ) -> PolicyEffect {
        let offices = self.names(positions);
        let subject = format!("{}, {}", office_list(offices.as_deref()), change.days);
        let in_words = |words: Pair<StandingWords>| {
            let values = Pair {
                before: change.standings.before.map(|standing| words.before.of(standing)),
                after: change.standings.after.map(|standing| words.after.of(standing)),
            };
            let field = (EffectKind::Standing, "standing");
            effect(policy, field, offices.clone(), change.days, &subject, values)
        };

        let released = Pair { before: StandingWords::Released, after: StandingWords::Released };
        let codes = vec![
            change.standings.before.map(|standing| self.words.before.code(standing)),
            change.standings.after.map(|standing| self.words.after.code(standing)),
        ];
        PolicyEffect { text: in_words(self.words).text, codes, ..in_words(released) }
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
    values: Pair<Option<String>>,
) -> PolicyEffect {
    let old = values.before.as_deref().unwrap_or("none");
    let new = values.after.as_deref().unwrap_or("none");
    let text = format!("{subject}: {old} -> {new}");
    PolicyEffect {
        policy: policy.into(),
        kind,
        field: field.into(),
        offices,
        from: days.first_day_text(),
        until: days.last_day_text(),
        before: values.before,
        after: values.after,
        codes: Vec::new(),
        pending: false,
        text,
        values: None,
    }
}

/// Each period's sign-off request, before and after.
fn requests_by_period(sides: Pair<Option<&Facts>>) -> BTreeMap<Date, Pair<Option<Request>>> {
    let mut requests: BTreeMap<Date, Pair<Option<Request>>> = BTreeMap::new();
    let all = sides.map(|side| side.map_or_else(Vec::new, |facts| Request::all(&facts.content)));
    for request in all.before {
        let pair = requests.entry(request.period).or_default();
        pair.before = Some(request);
    }
    for request in all.after {
        let pair = requests.entry(request.period).or_default();
        pair.after = Some(request);
    }
    requests
}

/// The days on which a standing can change in either state, from the earlier of the two first days on.
fn standing_days(timelines: Pair<Option<&Timeline>>) -> BTreeSet<Date> {
    let existing = || timelines.both().into_iter().flatten();
    let first = existing().map(|timeline| timeline.first).min().unwrap_or(Date::MAX);
    BTreeSet::from_iter(existing().flat_map(Timeline::standing_days)).split_off(&first)
}

/// Groups the members that have the same answers, and that each audience and stay lists alike. Without members, one
/// placeholder stands for all offices.
fn groups<'a>(sides: Pair<Option<&'a Facts>>, members: &[Office]) -> Vec<Group<'a>> {
    if members.is_empty() {
        let identity = OfficeIdentity::from_first_key(OfficeId([0; 32]));
        return vec![Group { identity, answers: Pair::default(), positions: Vec::new() }];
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
    timelines: Pair<Option<&Timeline>>,
    days: &BTreeSet<Date>,
    office: &OfficeIdentity,
) -> Vec<StandingChange> {
    let on = |day| (day, timelines.map(|side| side.map(|timeline| timeline.standing(office, day))));

    let mut changes = Vec::new();
    for (days, standings) in Days::runs(days.iter().copied().map(on)) {
        if standings.differs() && !is_without_effect(standings) {
            changes.push(StandingChange { days, standings });
        }
    }
    changes
}

/// A policy that begins or ceases to exist changes nothing outside its days and its audience.
fn is_without_effect(Pair { before, after }: Pair<Option<Standing>>) -> bool {
    use Standing::{Draft, Ended, NotApplicable, Upcoming};
    matches!(
        (before, after),
        (None | Some(Draft), Some(Upcoming | Ended | NotApplicable))
            | (Some(Upcoming | Ended | NotApplicable), None | Some(Draft))
    )
}

/// How one period's request changes a group's duty. `None` if the duty stays, or is required in neither state.
fn duty_change(
    timelines: Pair<Option<&Timeline>>,
    requests: &Pair<Option<Request>>,
    group: &Group<'_>,
    today: Date,
) -> Option<DutyChange> {
    let office = &group.identity;
    let duties = Pair {
        before: duty(
            timelines.before,
            requests.before.as_ref(),
            office,
            group.answers.before,
            today,
        ),
        after: duty(timelines.after, requests.after.as_ref(), office, group.answers.after, today),
    };
    let is_required =
        duties.both().iter().flatten().any(|duty| duty.state != DutyState::NotRequired);
    if !is_required || !duties.differs() {
        return None;
    }

    let request = requests.before.as_ref().or(requests.after.as_ref())?;
    Some(DutyChange { period: request.period, request: request.name(), duties })
}

/// An office's duty in one state. `None` for an auditor, and if that state lacks the policy, the request or the office.
fn duty(
    timeline: Option<&Timeline>,
    request: Option<&Request>,
    office: &OfficeIdentity,
    answers: Option<&Answers>,
    today: Date,
) -> Option<Duty> {
    let timeline = timeline?;
    let answers = answers?;
    if answers.is_auditor {
        return None;
    }

    let request = request?.for_office(timeline, office, answers.added);
    let signed = answers.signed.get(&request.id).copied();
    let state = request.state(timeline, office, today, signed);
    Some(Duty { state, due: request.due, signed })
}
