//! Chooses random steps that are valid in the model's current state.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use jiff::civil::{Date, Weekday, time};

use super::content::{Content, Field, Meeting};
use super::events::EPOCH;
use super::model::{Decision, Model, Policy};
use super::step::{APPROVERS, Action, Client, Input, PolicyId, Step};
use super::table::{self, Row};

/// Steps go to this many of the newest policies. Older ones keep their state and are still compared.
const ACTIVE_POLICIES: usize = 4;
/// The most steps that are drawn in search of one that adds coverage.
const CANDIDATES: usize = 12;
/// A node holds remote deletions for review from the fifth in a week.
const SYNCED_DELETIONS_MAX: usize = 4;

/// The rows that were not yet compared at all offices, and the inputs that were not yet used.
#[derive(Debug)]
pub(super) struct Uncovered {
    pub(super) rows: BTreeSet<Row>,
    pub(super) inputs: BTreeSet<Input>,
}

pub(super) struct Generator {
    state: u64,
    policies: usize,
    /// Makes every title and text unique.
    serial: usize,
    synced_deletions: usize,
    /// The policy that both sides of the current partition prefer, so that their steps collide.
    contested: Option<PolicyId>,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        Self { state: seed, policies: 0, serial: 0, synced_deletions: 0, contested: None }
    }

    pub(super) fn partition(&mut self, model: &Model) -> [&'static [usize]; 2] {
        self.contested = Some(self.active_policy(model));
        let between_approvers: [[&[usize]; 2]; 2] = [[&[0], &[1, 2]], [&[0, 2], &[1]]];
        if self.chance(15) { [&[0, 1], &[2]] } else { self.pick(&between_approvers) }
    }

    pub(super) fn heal(&mut self) {
        self.contested = None;
    }

    /// Prefers unused inputs and steps that lead to an unreached row.
    pub(super) fn step(&mut self, model: &Model, side: &[usize], uncovered: &Uncovered) -> Step {
        if model.policies.len() < 2 || self.chance(12) {
            return self.create(side);
        }
        let mut step = self.candidate(model, side, uncovered);
        for _ in 1..CANDIDATES {
            if self.adds_coverage(model, &step, uncovered) {
                break;
            }
            step = self.candidate(model, side, uncovered);
        }
        self.synced_deletions +=
            usize::from(matches!(step.action, Action::Edit(Input::SyncedDelete, _)));
        step
    }

    fn adds_coverage(&self, model: &Model, step: &Step, uncovered: &Uncovered) -> bool {
        let mut after = model.clone();
        after.apply(step);
        let [before, after] = [model, &after].map(|model| &model.policies[&step.policy]);
        if self.contested == Some(step.policy) && uncovered.rows.contains(&Row::Disputed) {
            return after.since_fork.decided && !before.since_fork.decided;
        }
        let is_reached =
            |policy| model.policies.values().any(|other| table::row(other) == table::row(policy));
        uncovered.rows.contains(&table::row(after)) && !is_reached(after)
    }

    fn candidate(&mut self, model: &Model, side: &[usize], uncovered: &Uncovered) -> Step {
        loop {
            let office = self.pick(side);
            let contested = self.contested.filter(|_| self.chance(60));
            let policy = contested.unwrap_or_else(|| self.active_policy(model));
            // A row counts only if a policy stays in it until the next comparison.
            let is_rare = uncovered.rows.contains(&table::row(&model.policies[&policy]));
            if is_rare && contested.is_none() && self.chance(80) {
                continue;
            }
            let action = match self.chance(30) {
                true => self.edit(model, policy, office, uncovered),
                false => self.decision(model, policy, office),
            };
            if let Some(action) = action {
                return Step { office, policy, action };
            }
        }
    }

    fn create(&mut self, side: &[usize]) -> Step {
        self.policies += 1;
        let policy = PolicyId(self.policies);
        let mut fields = vec![self.title(policy), self.text(), Field::First(self.first(policy))];
        let optional = [
            (80, Field::Last(Some(self.last(policy)))),
            (60, self.meeting()),
            (50, self.deadline(policy)),
            (30, self.audience()),
        ];
        for (percent, field) in optional {
            if self.chance(percent) {
                fields.push(field);
            }
        }
        let input = self.pick(&[Input::Publish, Input::CliPublish]);
        Step { office: self.pick(side), policy, action: Action::Edit(input, fields) }
    }

    fn decision(&mut self, model: &Model, id: PolicyId, office: usize) -> Option<Action> {
        let policy = &model.policies[&id];
        let client = self.pick(&[Client::Api, Client::Api, Client::Cli]);
        let (row, is_approver) = (table::row(policy), APPROVERS.contains(&office));
        let is_open = matches!(row, Row::UnderReview | Row::Proposed | Row::ChangePending);
        let needs_approval = row == Row::ChangePending
            || !matches!(row, Row::Approved | Row::ChangeRejected) && !policy.working.canceled;
        let (action, is_valid) = match self.below(9) {
            0..=2 => {
                let is_settled = matches!(row, Row::Superseded | Row::Disputed);
                let is_valid = needs_approval && !is_settled && policy.proposers.is_empty();
                (Action::Propose(client), is_valid)
            }
            3..=5 => {
                let is_wanted = policy.successors.is_empty()
                    || !policy.disputed && policy.has_pending_change()
                    || !policy.disputed
                        && policy.decision == Decision::Superseded
                        && self.chance(20);
                let superseded = self.predecessor(model, id);
                (Action::Approve(client, superseded), is_approver && needs_approval && is_wanted)
            }
            6 | 7 => (Action::Reject(client), is_approver && is_open),
            _ => {
                let can_end = is_approver && (is_open || policy.in_force().is_some());
                (Action::Withdraw(client), can_end || policy.proposers.contains(&office))
            }
        };
        is_valid.then_some(action)
    }

    /// Only older policies are superseded, which rules out cycles.
    fn predecessor(&mut self, model: &Model, successor: PolicyId) -> Option<PolicyId> {
        let is_replaceable = |policy: &Policy| {
            !policy.disputed && policy.in_force().is_some_and(|content| !content.canceled)
        };
        let mut older = model.policies.range(..successor).rev();
        let (id, _) = older.find(|(_, policy)| is_replaceable(policy))?;
        (!model.policies[&successor].working.canceled && self.chance(30)).then_some(*id)
    }

    fn edit(
        &mut self,
        model: &Model,
        id: PolicyId,
        office: usize,
        uncovered: &Uncovered,
    ) -> Option<Action> {
        let policy = &model.policies[&id];
        let unused: Vec<_> = uncovered.inputs.iter().copied().collect();
        let prefers_unused = !unused.is_empty() && self.chance(60);
        let input = self.pick(if prefers_unused { &unused } else { &Input::ALL });
        let is_publication = matches!(input, Input::Publish | Input::CliPublish);
        let seen = match input.is_calendar() {
            true => table::effective(model, id, office)?,
            false => policy.working.clone(),
        };
        let fields = match input {
            _ if seen.canceled && is_publication => {
                vec![Field::Canceled(false), Field::First(self.first(id))]
            }
            _ if seen.canceled => return None,
            Input::Delete | Input::CalDavDelete | Input::SyncedDelete => {
                // Frequent deletions would leave few policies to look at.
                self.chance(50).then(|| vec![Field::Canceled(true)])?
            }
            Input::CalDavPut | Input::Import | Input::Put if self.chance(15) => Vec::new(),
            Input::Publish | Input::CliPublish | Input::CliEvent if self.chance(10) => {
                vec![Field::Canceled(true)]
            }
            _ if is_publication && self.chance(50) => vec![self.term(id)],
            _ if self.chance(50) => {
                vec![if self.chance(60) { self.title(id) } else { self.text() }]
            }
            // Calendars show a superseded policy with an end that is not its own.
            _ if input.is_calendar() && !policy.successors.is_empty() => {
                return None;
            }
            _ => self.days(id, &seen),
        };
        // Restoring an earlier value is not a change that the model could predict: a publication also
        // records its type.
        let known = [Some(&policy.working), policy.approved.as_ref()].into_iter().flatten();
        let known: Vec<_> = known.flat_map(Content::fields).collect();
        let is_repeat = |field: &Field| *field != Field::Canceled(false) && known.contains(field);
        let is_ordered = |content: Content| content.first < content.last.unwrap_or(Date::MAX);
        if fields.iter().any(is_repeat) || !is_ordered(policy.working.with(&fields)) {
            return None;
        }
        let is_held = input == Input::SyncedDelete && self.synced_deletions == SYNCED_DELETIONS_MAX;
        (!is_held).then_some(Action::Edit(input, fields))
    }

    /// Changes the first day or the last day, or drags both.
    fn days(&mut self, id: PolicyId, seen: &Content) -> Vec<Field> {
        let first = self.first(id);
        match (self.below(3), seen.last) {
            (0, _) => vec![Field::Last(Some(self.last(id)))],
            (1, Some(last)) => {
                let dragged = last + (first - seen.first);
                vec![Field::First(first), Field::Last(Some(dragged.max(day(id, 50))))]
            }
            _ => vec![Field::First(first)],
        }
    }

    fn term(&mut self, id: PolicyId) -> Field {
        match self.below(10) {
            0..=2 => self.meeting(),
            3 | 4 => self.deadline(id),
            5 | 6 => self.audience(),
            _ => self.pick(&[
                Field::Meeting(None),
                Field::Deadline(None),
                Field::Audience(None),
                Field::Last(None),
            ]),
        }
    }

    fn title(&mut self, id: PolicyId) -> Field {
        self.serial += 1;
        Field::Title(format!("{id} title {}", self.serial))
    }

    fn text(&mut self) -> Field {
        self.serial += 1;
        Field::Text(format!("Text {}", self.serial))
    }

    /// Every first day is before every last day, so any merge of the two is valid.
    fn first(&mut self, id: PolicyId) -> Date {
        day(id, self.below(40))
    }

    fn last(&mut self, id: PolicyId) -> Date {
        day(id, 50 + self.below(50))
    }

    fn deadline(&mut self, id: PolicyId) -> Field {
        Field::Deadline(Some(day(id, self.below(100))))
    }

    fn meeting(&mut self) -> Field {
        let weekday = Weekday::Monday.wrapping_add(self.below(7) as i64);
        // An evening meeting in Denver is on the next day in UTC.
        let time = time(self.pick(&[8, 9, 14, 19, 22]), self.pick(&[0, 15, 30]), 0, 0);
        Field::Meeting(Some(Meeting { weekday, time }))
    }

    fn audience(&mut self) -> Field {
        Field::Audience(Some(self.pick(&[vec![0, 1], vec![0, 2], vec![1, 2], vec![2]])))
    }

    fn active_policy(&mut self, model: &Model) -> PolicyId {
        let active: Vec<_> = model.policies.keys().rev().take(ACTIVE_POLICIES).copied().collect();
        self.pick(&active)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// SplitMix64, so that a seed means the same steps with any version of any library.
    fn below(&mut self, bound: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }
}

/// Newer policies tend to start later, so that most successors start while their predecessor runs.
fn day(id: PolicyId, offset: usize) -> Date {
    EPOCH + (((id.0 * 10).min(200) + offset) as i64).days()
}
