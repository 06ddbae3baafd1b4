//! The effects of a change to a policy: each term, standing and duty in which two states differ.
//!
//! A [`Comparison`] lists the effects, and finds those that the request did not name.

mod named;
mod offices;
pub mod succession;
mod surprises;
mod terms;

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_base::warning::Warning;
use fasti_events::status::Status;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub use self::named::Named;
use self::offices::{Duty, OfficeChanges};
pub use self::surprises::{changes_days, may_need_confirmation};
use super::fields::AMENDMENTS;
use super::timeline::Timeline;
use crate::standing_words::StandingWords;

/// The maximum length of a list of effects.
const EFFECTS_MAX: usize = 100;
/// The size of the whole values in a list of effects, as JSON.
const VALUES_BYTES_MAX: usize = 4 << 20;
/// The number of offices that a line of text names.
const NAMES_MAX: usize = 10;

/// A bounded list of effects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Effects {
    /// Up to 100 changes to policies: each policy's terms, then its standings, then its duties. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<PolicyEffect>,
    /// The number of further effects. Absent if the list is complete.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub omitted_effects: u64,
}

/// A change to one term, standing or duty of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Effect")]
#[non_exhaustive]
pub struct PolicyEffect {
    /// The policy ID.
    pub policy: String,
    /// The kind of change.
    pub kind: EffectKind,
    /// A term's payload field, such as `title` or `fasti:deadlines/Inspect`; `standing`; or a sign-off request's name.
    pub field: String,
    /// The offices' names. Null for all offices.
    pub offices: Option<Vec<String>>,
    /// The first day that it affects. Null if there is no limit.
    pub from: Option<String>,
    /// The last day that it affects. Null if there is no limit.
    pub until: Option<String>,
    /// The old value as text, shortened if it is long. Null if there was none.
    pub before: Option<String>,
    /// The new value. Null if it was removed.
    pub after: Option<String>,
    /// Only for a standing: the old and the new one, such as `in_force`. An approver's `cancelled` is `revoked` or `rejected`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub codes: Vec<Option<String>>,
    /// Whether it applies only after an approval.
    pub pending: bool,
    /// The effect in one line, such as `Erie, from 2027-03-01: suspended -> in force`.
    pub text: String,
    /// Only on request, and for up to 4 MiB in a list: the whole old and new value. A term has its form in a payload, and a
    /// duty has `state`, `due` and `signed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<Vec<Value>>,
}

/// A term in which two versions differ.
#[doc(hidden)]
pub struct Difference {
    /// Its name in English, with the days if the values differ only on some.
    pub label: String,
    /// As in [`PolicyEffect::field`], or `status`.
    pub field: String,
    /// The first day on which the values differ. `None` if there is no limit.
    pub from: Option<String>,
    /// The last such day.
    pub until: Option<String>,
    /// The old value as text.
    pub before: String,
    /// The new value as text.
    pub after: String,
}

/// Whether effects have their whole values beside the text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Only the text.
    Text,
    /// Also [`PolicyEffect::values`].
    Values,
}

/// The part of a policy that an effect changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum EffectKind {
    /// A field.
    Term,
    /// Whether the policy binds an office.
    Standing,
    /// The state of a sign-off request at an office.
    Duty,
}

impl Effects {
    /// Appends another list, as far as it fits.
    pub fn append(&mut self, other: Self) {
        self.omitted_effects += other.omitted_effects;
        for effect in other.effects {
            self.push(|| effect);
        }
    }

    /// One line for each effect, and one for the omitted ones.
    pub fn lines(&self) -> Vec<String> {
        let omitted = self.omitted_effects;
        let rest = (omitted > 0).then(|| format!("and {omitted} more effects"));
        self.effects.iter().map(|effect| effect.text.clone()).chain(rest).collect()
    }

    /// Marks the effects as awaiting approval.
    pub fn into_pending(mut self) -> Self {
        for effect in &mut self.effects {
            effect.pending = true;
            effect.text.push_str(" (if approved)");
        }
        self
    }

    /// Adds an effect, or only counts it if the list is full.
    fn push(&mut self, effect: impl FnOnce() -> PolicyEffect) {
        if self.effects.len() < EFFECTS_MAX {
            self.effects.push(effect());
        } else {
            self.omitted_effects += 1;
        }
    }
}

/// One version of a policy, with everything that decides its standings and duties.
pub struct Facts {
    /// The policy ID.
    pub id: String,
    /// The policy's event.
    pub content: Object,
    /// Its standings by office and day.
    pub timeline: Timeline,
    /// The members, sorted by name. May be empty if the policy treats all of them alike and requests no sign-off.
    pub offices: Vec<Office>,
    /// False for a draft or a first proposal, which has no past.
    pub has_applied: bool,
    /// The words for its standings in an effect's text.
    pub words: StandingWords,
}

/// A member of the network.
pub struct Office {
    /// The identity that audiences and stays list.
    pub identity: OfficeIdentity,
    /// Its display name.
    pub name: String,
    /// The facts that decide its duties.
    pub answers: Answers,
}

/// The facts about an office that decide its duties.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Answers {
    /// Auditors have no duties.
    pub is_auditor: bool,
    /// The day on which it joined or entered the audience, if that was after the first publication.
    pub added: Option<Date>,
    /// The day of its first sign-off, by request ID.
    pub signed: BTreeMap<String, Date>,
}

/// The effects of going from one state to another. `None` is a policy that does not exist.
pub fn effects(before: Option<&Facts>, after: Option<&Facts>, today: Date) -> Effects {
    Comparison::new(before, after, today).effects(Detail::Text)
}

/// The terms in which two versions differ. Unlike effects, these are not shortened, because approvers review them.
#[doc(hidden)]
pub fn differences(old: &Object, new: &Object) -> Vec<Difference> {
    let status_of = |version: &Object| {
        version.get("status").and_then(Value::as_str).unwrap_or("none").to_owned()
    };
    let before = status_of(old);
    let after = status_of(new);
    let status = (before != after).then(|| Difference {
        label: "Status".into(),
        field: "status".into(),
        from: None,
        until: None,
        before,
        after,
    });
    let changes = terms::changes(Some(old), Some(new));
    status.into_iter().chain(changes.iter().map(terms::Change::difference)).collect()
}

/// Whether two versions differ in a term or in their cancellation.
pub fn differs(old: &Object, new: &Object) -> bool {
    let amendments_differ = AMENDMENTS.value(old) != AMENDMENTS.value(new);
    let cancellation_differs = Status::has_cancellation(old) != Status::has_cancellation(new);
    if amendments_differ || cancellation_differs {
        return true;
    }
    old != new && !terms::changes(Some(old), Some(new)).is_empty()
}

/// Two states of a policy, and their differences at each office.
pub struct Comparison<'a> {
    sides: Pair<Option<&'a Facts>>,
    today: Date,
    offices: OfficeChanges<'a>,
}

impl<'a> Comparison<'a> {
    /// Compares two states. `None` is a policy that does not exist.
    pub fn new(before: Option<&'a Facts>, after: Option<&'a Facts>, today: Date) -> Self {
        let sides = Pair { before, after };
        Self { sides, today, offices: OfficeChanges::between(sides, today) }
    }

    /// Lists the changed terms, then the standings, then the duties.
    pub fn effects(&self, detail: Detail) -> Effects {
        let Pair { before, after } = self.sides;
        let mut list = Effects::default();
        let Some(policy) = after.or(before).map(|facts| &facts.id) else { return list };
        let mut budget = ValuesBudget { detail, bytes: 0 };

        // A draft's terms first apply with its approval.
        let is_adoption =
            before.is_some_and(|old| !old.has_applied) && after.is_some_and(|new| new.has_applied);
        let old_terms = if is_adoption { None } else { before.map(|facts| &facts.content) };
        let new_terms = after.map(|facts| &facts.content);
        for change in terms::changes(old_terms, new_terms) {
            list.push(|| budget.attach(change.effect(policy), || change.values.clone()));
        }

        for (change, offices) in &self.offices.standings {
            let values = || change.standings.map(|standing| json!(standing));
            list.push(|| {
                budget.attach(self.offices.standing_effect(change, policy, offices), values)
            });
        }
        for (change, offices) in &self.offices.duties {
            let values = || change.duties.map(|duty| duty.map_or(Value::Null, Duty::value));
            list.push(|| budget.attach(change.effect(policy, self.offices.names(offices)), values));
        }
        list
    }

    /// A warning for each effect that does not follow from the request. `yesterday` loads the policy without today's entries,
    /// and is called only if the change can reach the past.
    pub fn surprises(
        &self,
        named: &Named,
        yesterday: impl FnOnce() -> Option<Facts>,
    ) -> Vec<Warning> {
        surprises::find(self.sides, &self.offices, named, self.today, yesterday)
    }
}

/// Counts the whole values in a list of effects against [`VALUES_BYTES_MAX`].
struct ValuesBudget {
    detail: Detail,
    bytes: usize,
}

impl ValuesBudget {
    /// Gives an effect its old and new value, if they were requested and still fit.
    fn attach(
        &mut self,
        mut effect: PolicyEffect,
        values: impl FnOnce() -> Pair<Value>,
    ) -> PolicyEffect {
        if self.detail == Detail::Values && self.bytes <= VALUES_BYTES_MAX {
            let values = values().both();
            self.bytes += values.iter().map(|value| value.to_string().len()).sum::<usize>();
            if self.bytes <= VALUES_BYTES_MAX {
                effect.values = Some(Vec::from(values));
            }
        }
        effect
    }
}

/// A value before a change, and after it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Pair<T> {
    before: T,
    after: T,
}

impl<T> Pair<T> {
    fn map<U>(self, convert: impl Fn(T) -> U) -> Pair<U> {
        Pair { before: convert(self.before), after: convert(self.after) }
    }

    fn each_ref(&self) -> Pair<&T> {
        Pair { before: &self.before, after: &self.after }
    }

    fn both(self) -> [T; 2] {
        [self.before, self.after]
    }

    fn differs(&self) -> bool
    where
        T: PartialEq,
    {
        self.before != self.after
    }
}

/// Consecutive days. `Date::MIN` and `Date::MAX` mean that there is no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Days {
    from: Date,
    until: Date,
}

impl Days {
    const ALL: Self = Self { from: Date::MIN, until: Date::MAX };

    /// Joins consecutive days with equal values. `values` has each day from which another value can apply.
    fn runs<T: PartialEq>(values: impl Iterator<Item = (Date, T)>) -> Vec<(Self, T)> {
        let mut runs: Vec<(Self, T)> = Vec::new();
        for (from, value) in values {
            match runs.last_mut() {
                Some((_, last)) if *last == value => continue,
                Some((days, _)) => days.until = from.yesterday().unwrap_or(from),
                None => {}
            }
            runs.push((Self { from, ..Self::ALL }, value));
        }
        runs
    }

    fn contains(self, day: Date) -> bool {
        (self.from..=self.until).contains(&day)
    }

    fn intersection(self, other: Self) -> Option<Self> {
        let from = self.from.max(other.from);
        let until = self.until.min(other.until);
        (from <= until).then_some(Self { from, until })
    }

    /// `None` if there is no limit.
    fn first_day_text(self) -> Option<String> {
        (self.from != Date::MIN).then(|| self.from.to_string())
    }

    /// `None` if there is no limit.
    fn last_day_text(self) -> Option<String> {
        (self.until != Date::MAX).then(|| self.until.to_string())
    }
}

impl std::fmt::Display for Days {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.from, self.until) {
            (Date::MIN, Date::MAX) => out.write_str("all days"),
            (Date::MIN, until) => write!(out, "until {until}"),
            (from, Date::MAX) => write!(out, "from {from}"),
            (from, until) if from == until => write!(out, "on {from}"),
            (from, until) => write!(out, "{from} to {until}"),
        }
    }
}

/// `None` stands for all offices.
fn office_list(names: Option<&[String]>) -> String {
    match names.map(|names| names.split_at(names.len().min(NAMES_MAX))) {
        None => "All offices".into(),
        Some((first, [])) => first.join(", "),
        Some((first, rest)) => format!("{} and {} more", first.join(", "), rest.len()),
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}
