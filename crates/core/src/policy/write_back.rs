//! Three-way write-backs: what a system changed in a record that it was delivered, and what changed in Fasti meanwhile.

mod copies;
mod fingerprint;
mod periods;
mod schedule;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) use self::copies::Copies;
pub(crate) use self::fingerprint::Salt;
use self::fingerprint::{Digest, Fingerprint};
use self::periods::Periods;
pub(crate) use self::schedule::Schedule;
use super::fields::{AMENDMENTS, END, FROM, ID, REVIEW, START, Scope, Term};
use super::{BASE, PolicyEvent, PolicyKind, STATUS, amendments, parse_day, published};
use crate::base::error::{CommandError, Object, invalid};
use crate::events::status::Status;

/// The member of a delivered CloudEvent's data that has the whole payload.
const PAYLOAD: &str = "fasti:payload";
/// The other members of that data that are not the policy's fields.
const METADATA: [&str; 6] = ["uid", "version", "state", "event", "approval", "fasti:conflict"];

/// The record that a system holds: a delivery, and then its own write-backs of that delivery. Stored with postcard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Base {
    fields: Fingerprint,
    /// For each field, the days of the amendments that had set it by the day of the delivered terms.
    periods: BTreeMap<Digest, Vec<String>>,
    /// The delivered type.
    kind: String,
    /// Whether the system has dropped the policy.
    is_ended: bool,
    /// The policy's own last day, if the delivered one came from a successor.
    own_end: Option<Fingerprint>,
    /// The days that earlier write-backs of this delivery gave as `fasti:from`.
    amended: BTreeSet<String>,
    /// The amendments that the system has seen or made. Stored separately.
    /// It is empty for a delivery of release 0.3.0, so every amendment then counts as unseen.
    #[serde(skip)]
    pub(crate) schedule: Schedule,
    /// The same without the changes made with `fasti:from`, which the system's `fasti:amendments` need not repeat.
    #[serde(skip)]
    pub(crate) listed: Schedule,
}

/// The facts about a delivery that a [`Base`] records.
#[derive(Clone, Copy)]
pub(crate) struct Delivered<'a> {
    /// The delivered version, with the terms of `day`.
    pub(crate) terms: &'a Object,
    pub(crate) day: Date,
    pub(crate) kind: &'a str,
    pub(crate) is_ended: bool,
    /// The working copy, if a successor ends the delivered version.
    pub(crate) uncut: Option<&'a Object>,
}

/// The changes in a write-back.
pub(crate) struct WriteBack {
    /// Has only the fields that the system changed.
    pub(crate) publication: PolicyEvent,
    /// Has those among them that also changed in Fasti, to another value.
    pub(crate) collisions: PolicyEvent,
    pub(crate) periods: Periods,
    /// Whether the system has changed this delivery before.
    pub(crate) is_repeat: bool,
    /// The system's record from now on.
    pub(crate) after: Base,
}

impl Base {
    pub(crate) fn new(salt: Salt, delivered: Delivered<'_>) -> Self {
        let Delivered { terms, day, kind, is_ended, uncut } = delivered;
        let mut periods: BTreeMap<Digest, Vec<String>> = BTreeMap::new();
        for (from, fields) in amendments::begun(terms, day) {
            for name in fields.keys() {
                periods.entry(salt.digest(name)).or_default().push(from.to_string());
            }
        }
        let schedule = Schedule::of(salt, terms);
        Self {
            fields: Fingerprint::of(salt, &published(terms).unwrap_or_default()),
            periods,
            kind: kind.to_owned(),
            is_ended,
            own_end: uncut.map(|event| Fingerprint::of(salt, &last_day(event))),
            amended: BTreeSet::new(),
            listed: schedule.clone(),
            schedule,
        }
    }

    /// Whether both describe the same record.
    pub(crate) fn matches(&self, other: &Self) -> bool {
        (&self.fields, self.is_ended) == (&other.fields, other.is_ended)
            && self.schedule.matches(&other.schedule)
    }

    /// Compares a returned record with this base, which began as `delivered`. `None` for an echo.
    pub(crate) fn compare(
        &self,
        salt: Salt,
        delivered: &Self,
        request: &PolicyEvent,
        working_copy: &Object,
    ) -> Result<Option<WriteBack>, CommandError> {
        let record = delivered.record(salt, request)?;
        let mut changes = self.field_changes(salt, delivered, &record);
        let listed = self.listed_changes(salt, &record);
        if record.get(AMENDMENTS.name).is_some_and(Value::is_object) {
            set_amendments(&mut changes, listed.clone());
        }
        let kind = self.kind_of(request.kind, &changes, working_copy);
        let has_changes = changes.keys().any(|name| name != FROM.name && name != REVIEW.name);
        if !has_changes && kind == PolicyKind::Update {
            return Ok(None);
        }
        if !self.fields.has(salt, ID.name) {
            let problem = "this delivery had no terms to compare with, because the policy does not apply to this office; publish the change without a base";
            return Err(invalid(BASE, problem));
        }
        keep_days_in_order(&mut changes, &record, working_copy);
        let periods = self.periods_of(salt, &changes);
        let current = published(&amendments::on(&periods.select(working_copy), Date::MAX));
        let current = Fingerprint::of(salt, &current.unwrap_or_default());
        let mut collisions =
            self.fields.differences(salt, &current, &current.changes(salt, &changes));
        if self.own_end == Some(Fingerprint::of(salt, &last_day(working_copy))) {
            collisions.shift_remove(END.name);
        }
        // The system's own removal of an amendment is not a change that it missed.
        collisions.retain(|name, _| {
            let period = self.periods.get(&salt.digest(name)).and_then(|days| days.last());
            period.is_none_or(|day| !self.schedule.has_removed(day))
        });
        let (amended, current) = (amendments_in(&changes), Schedule::of(salt, working_copy));
        let unseen = self.schedule.differences(salt, &current, &current.changes(salt, &amended));
        set_amendments(&mut collisions, unseen);

        let (mut after, mut held) = (self.clone(), changes.clone());
        after.schedule.apply(salt, &amended);
        after.listed.apply(salt, &listed);
        held.retain(|name, _| Term::named(name).is_none_or(Term::is_delivered));
        after.fields.apply(salt, &held);
        after.amended.extend(from_day(&changes).map(|day| day.to_string()));
        after.is_ended = kind == PolicyKind::Cancel || self.is_ended && kind != PolicyKind::Start;
        // Parsed as an update, because a reinstatement need not repeat the first day.
        let parse = |mut fields: Object| {
            fields.insert(ID.name.into(), json!(request.policy));
            PolicyEvent::new(PolicyKind::Update, fields)
        };
        Ok(Some(WriteBack {
            publication: PolicyEvent {
                kind,
                condition: request.condition.clone(),
                ..parse(changes)?
            },
            collisions: parse(collisions)?,
            periods,
            is_repeat: self != delivered,
            after,
        }))
    }

    /// Whether the system reinstated the record `before`, although its `subscribed` version is still canceled.
    pub(crate) fn failed_to_reinstate(&self, before: &Self, subscribed: &Self) -> bool {
        before.is_ended && !self.is_ended && subscribed.is_ended
    }

    /// The fields that the system changed. A dated record also takes over its earlier changes from the amendments that it removes.
    fn field_changes(&self, salt: Salt, delivered: &Self, record: &Object) -> Object {
        let (mut changes, listed) =
            (self.fields.changes(salt, record), self.listed_changes(salt, record));
        if from_day(record).is_some() {
            let is_moved = |name: &str| {
                listed
                    .iter()
                    .any(|(day, fields)| fields.is_null() && self.schedule.sets(salt, day, name))
            };
            changes.extend(
                delivered
                    .fields
                    .changes(salt, record)
                    .into_iter()
                    .filter(|(name, _)| is_moved(name)),
            );
        }
        changes
    }

    /// The part of a record's `fasti:amendments` that the system changed.
    fn listed_changes(&self, salt: Salt, record: &Object) -> Object {
        let Some(Value::Object(listed)) = record.get(AMENDMENTS.name) else { return Object::new() };
        let mut changes = self.listed.changes(salt, listed);
        changes.retain(|day, fields| !(fields.is_null() && self.schedule.has_removed(day)));
        changes
    }

    /// The policy's fields in a request. A CloudEvent's data has most of them twice, and the system may have edited either.
    fn record(&self, salt: Salt, request: &PolicyEvent) -> Result<Object, CommandError> {
        let mut record = request.data.clone();
        if let Some(Value::Object(payload)) = record.shift_remove(PAYLOAD) {
            record.retain(|name, _| !METADATA.contains(&name.as_str()));
            let [outer, inner] = [&record, &payload].map(|side| self.fields.changes(salt, side));
            for (name, value) in payload {
                match (outer.get(&name), inner.get(&name)) {
                    (None, _) => drop(record.insert(name, value)),
                    (Some(one), Some(other)) if one != other => {
                        let problem = format!("has another value in {PAYLOAD}; change only one");
                        return Err(invalid(&name, problem));
                    }
                    (Some(_), _) => {}
                }
            }
        }
        record
            .retain(|name, _| ![ID.name, BASE, STATUS, copies::ENVELOPE].contains(&name.as_str()));
        // Without a base, null keeps the last day. With one, it shows that the system cleared it.
        if let Some(end) = record.get_mut(END.name).filter(|end| end.is_null()) {
            *end = json!("");
        }
        Ok(record)
    }

    /// The type to write. A type that the system only repeats must neither cancel nor reinstate.
    fn kind_of(&self, sent: PolicyKind, changes: &Object, working_copy: &Object) -> PolicyKind {
        let is_meant = match sent {
            _ if sent.as_str() == self.kind => false,
            PolicyKind::Cancel => !self.is_ended,
            PolicyKind::Start if Status::has_cancellation(working_copy) => self.is_ended,
            PolicyKind::Start => self.is_ended || changes.contains_key(START.name),
            PolicyKind::End => changes.contains_key(END.name),
            PolicyKind::Update => true,
        };
        if is_meant { sent } else { PolicyKind::Update }
    }

    fn periods_of(&self, salt: Salt, changes: &Object) -> Periods {
        let mut periods = Periods::default();
        for name in changes.keys() {
            let days = self.periods.get(&salt.digest(name)).map_or(&[][..], Vec::as_slice);
            for day in days.iter().filter(|day| !self.schedule.has_removed(day)) {
                periods.add(day, name, days.last() == Some(day));
            }
        }
        periods
    }
}

/// If a changed day crosses one that changed in Fasti, the system's whole schedule wins.
fn keep_days_in_order(changes: &mut Object, record: &Object, working_copy: &Object) {
    let day = |term: &'static Term| {
        parse_day(changes.get(term.name).or(term.value(working_copy))?.as_str()?)
    };
    if day(&START).zip(day(&END)).is_some_and(|(first, last)| last < first) {
        for name in [START.name, END.name] {
            changes.extend(record.get(name).map(|day| (name.to_owned(), day.clone())));
        }
    }
}

/// The amendments that a write-back lists or dates, as a value of `fasti:amendments`.
fn amendments_in(changes: &Object) -> Object {
    let listed = changes.get(AMENDMENTS.name).and_then(Value::as_object);
    let mut all = listed.cloned().unwrap_or_default();
    if let Some(from) = from_day(changes)
        && let Value::Object(fields) = all.entry(from.to_string()).or_insert_with(|| json!({}))
    {
        fields.extend(changes.clone().into_iter().filter(|(name, _)| is_dated(name)));
    }
    all
}

fn set_amendments(fields: &mut Object, listed: Object) {
    match listed.is_empty() {
        true => fields.shift_remove(AMENDMENTS.name),
        false => fields.insert(AMENDMENTS.name.into(), listed.into()),
    };
}

fn is_dated(name: &str) -> bool {
    Term::named(name).is_none_or(|term| term.scope == Scope::Dated)
}

fn from_day(fields: &Object) -> Option<Date> {
    parse_day(fields.get(FROM.name)?.as_str()?)
}

fn last_day(event: &Object) -> Object {
    Object::from_iter(END.value(event).map(|day| (END.name.to_owned(), day.clone())))
}
