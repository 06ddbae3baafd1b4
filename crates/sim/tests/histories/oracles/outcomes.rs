//! A save, a write-back or a publication with a time states a true outcome for each change, and the newer change wins.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;

use super::{Fault, Findings, read_back, stages};
use crate::histories::step::{Actor, FIRST_DAY, Fields, Office, User};
use crate::histories::stored::{AMENDMENTS, DAYS, FROM, STATUS, field_name};
use crate::histories::views;
use crate::histories::world::{Response, World, items, text};

pub(crate) const NOT_PENDING: Fault = read_back::fault(PENDING);

const PENDING: &str = "a pending outcome";

/// A request that has outcomes.
pub(crate) struct Sent<'a> {
    pub(crate) by: Actor,
    pub(crate) policy: &'a str,
    /// With `fasti:status` for a start or a cancellation.
    pub(crate) fields: &'a Fields,
    pub(crate) time: Option<Timestamp>,
    pub(crate) has_base: bool,
    /// The entries in the policy's history before it.
    pub(crate) entries: &'a [Value],
}

/// The times that each user has sent, by policy.
#[derive(Default)]
pub(crate) struct SentTimes(BTreeMap<(Office, User, String), Times>);

#[derive(Default)]
struct Times {
    latest: Option<Timestamp>,
    /// The latest time of each field, in any request.
    by_field: BTreeMap<String, Timestamp>,
    /// The latest time of each field, in publications without a base or a day.
    fields: BTreeMap<String, Timestamp>,
}

impl SentTimes {
    /// A restored node has only the times in its backup, and an erased policy starts over.
    pub(crate) fn forget(&mut self, office: Office) {
        let own = self.0.iter_mut().filter(|((at, ..), _)| *at == office);
        own.for_each(|(_, times)| times.fields.clear());
    }

    /// `terms` are those on the request's day, after it.
    pub(crate) fn check(
        &mut self,
        sent: &Sent<'_>,
        response: &Response,
        terms: &Value,
        findings: &mut Findings,
    ) {
        let Sent { by: Actor(office, user), policy, fields, time, has_base, entries } = *sent;
        if !response.is_success() || time.is_none() && !has_base {
            return;
        }
        let fault = read_back::fault("an outcome");
        let last_entry = entries.iter().filter_map(|entry| millisecond(&entry["time"])).max();
        let overtaken =
            Vec::from_iter(fields.keys().filter(|name| time < self.last_change(sent, name, terms)));
        // A newer change from any source holds a publication back.
        let sent_times = self.0.iter().filter(|((.., id), _)| id == policy && last_entry.is_some());
        let newest = sent_times.filter_map(|(_, times)| times.latest).chain(last_entry).max();
        let times = self.0.entry((office, user, policy.into())).or_default();
        let is_plain = !has_base && !fields.contains_key("fasti:from");
        let is_late = time.is_some() && time < times.latest.max(newest);
        let is_ancient =
            time.is_some_and(|time| time.to_string() < FIRST_DAY.first_of_year().to_string());
        let is_comparable = |(name, value): &(&String, &Value)| {
            !value.is_object() && !["fasti:from", "fasti:review"].contains(&name.as_str())
        };
        for (name, value) in fields.iter().filter(is_comparable) {
            let outcome = response.outcome(name);
            let is_superseded = is_plain && times.fields.get(name).copied() > time;
            let is_right = match outcome {
                "not_applied" => has_base || is_late && overtaken.contains(&name),
                _ if is_superseded => false,
                // `still_pending` checks it, unless the whole write is pending.
                "pending" => true,
                // Beside a pending change, a publication can repeat a term that is in force.
                "applied" => !(has_base && response.is_pending()),
                "conflict" => has_base && !is_ancient,
                // A write-back can repeat an earlier one.
                _ => has_base,
            };
            if !is_right {
                findings.add(fault, format!("{name} is {outcome:?}: {}", response.json));
            }
            // The write's read-back covers the outcomes of a response that is not pending.
            if outcome == "applied" && !has_base && response.is_pending() && name == "limit" {
                let field = Fields::from_iter([(name.clone(), value.clone())]);
                read_back::terms("an outcome", &field, terms, findings);
            }
            if let Some(time) = time.filter(|_| is_plain && outcome != "not_applied") {
                times.fields.insert(name.clone(), time);
            }
        }
        times.latest = times.latest.max(time);
        for (name, time) in fields.keys().filter_map(|name| Some((name, time?))) {
            let latest = times.by_field.entry(name.clone()).or_insert(time);
            *latest = time.max(*latest);
        }
    }

    /// The latest time at which a field was sent or written. A day also yields to the other day, which it may cross.
    fn last_change(&self, sent: &Sent<'_>, name: &str, terms: &Value) -> Option<Timestamp> {
        let concerns = |other: &str| {
            [name, AMENDMENTS].contains(&other) || DAYS.contains(&name) && DAYS.contains(&other)
        };
        // A history does not list the fields that an entry removed.
        let may_be_removed = name == STATUS || terms["payload"][name].is_null();
        let entries = sent.entries.iter().filter(|entry| {
            let mut written =
                items(&entry["fields"]).iter().filter_map(|path| field_name(text(path)));
            may_be_removed || written.any(concerns)
        });
        let written = entries.flat_map(|entry| [&entry["time"], &entry["changed"]]);
        let senders = self.0.iter().filter(|((.., policy), _)| policy == sent.policy);
        let times = senders.flat_map(|(_, times)| &times.by_field);
        let times = times.filter(|(other, _)| concerns(other)).map(|(_, time)| *time);
        times.chain(written.filter_map(millisecond)).max()
    }
}

fn millisecond(value: &Value) -> Option<Timestamp> {
    Timestamp::from_millisecond(value.as_i64()?).ok()
}

/// A write that took effect can repeat the value of a pending change. Only such a field is `pending`: the working copy has its value,
/// and the adopted terms do not. All values of a revoked policy or a draft await an approval.
pub(crate) fn still_pending(
    world: &mut World,
    by: Actor,
    policy: &str,
    fields: &Fields,
    response: &Response,
    findings: &mut Findings,
) {
    let day = read_back::day_of(fields, world.today());
    let is_pending = |(name, _): &(&String, &Value)| {
        let mut outcomes = read_back::outcomes_of(name, response);
        outcomes.any(|outcome| outcome == "pending")
    };

    for (name, value) in fields.iter().filter(is_pending) {
        let mut field = Fields::from_iter([(name.clone(), value.clone())]);
        field.extend(fields.get(FROM).map(|from| (FROM.to_owned(), from.clone())));
        read_back::working_copy(world, by, policy, PENDING, &field, findings);

        let resource = stages::read(world, by.0, policy);
        if !["published", "approved"].contains(&text(&resource["stage"])) {
            continue;
        }

        let mut differences = Findings::default();
        let adopted = views::terms(world, by.0, policy, day);
        read_back::terms(PENDING, &field, &adopted, &mut differences);
        if differences.found.is_empty() {
            findings.add(NOT_PENDING, format!("{name} is {value} already: {}", response.json));
        }
    }
}

/// Each text that a user changed in an existing event has an outcome, which reading the event confirms. Generated
/// texts are unique, so each one is a change.
pub(crate) fn save(patch: &Fields, response: &Response, event: &Value, findings: &mut Findings) {
    if !response.is_success() {
        return;
    }
    for name in ["title", "description"] {
        let Some(value) = patch.get(name) else { continue };
        let is_stored = event[name] == *value;
        let is_explained = !response.reason(name).is_empty();
        let is_right = match response.outcome(name) {
            "applied" => is_stored && !response.is_pending(),
            "pending" => is_stored && response.is_pending(),
            "conflict" => is_stored && is_explained,
            "not_applied" => !is_stored && is_explained,
            _ => false,
        };
        if !is_right {
            let evidence =
                format!("{name} was saved as {value}, and is {}: {}", event[name], response.json);
            findings.add(read_back::fault("a save's outcome"), evidence);
        }
    }
}
