//! A write that has a surprising effect says so. The effect is the difference between two snapshots.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::icalendar::Occurrence;
use crate::histories::step::{Fields, Office};
use crate::histories::views::{Snapshot, plain};
use crate::histories::world::{Response, day, items, text};

const fn fault(effect: &'static str) -> Fault {
    Fault(Rule::SurprisesAreReported, effect)
}

/// The words by which a warning announces another standing. Meetings and deadlines follow the standing.
const STANDING: [&str; 3] = ["changes the standing", "out of force", "lifts a stay"];

/// Reports the surprises that `check` finds, except for those that a warning announces (effects.md, "Surprising effects").
pub(crate) fn unless_announced(
    response: &Response,
    findings: &mut Findings,
    check: impl FnOnce(&mut Findings),
) {
    let (warnings, mut surprises) = (response.warnings(), Findings::default());
    check(&mut surprises);
    let says = |words: &str| warnings.contains(words);
    let changes_standing = STANDING.into_iter().any(says);
    for surprise in surprises.found {
        let is_announced = match surprise.fault.1 {
            "a past standing changes" => changes_standing,
            "a running policy goes out of force" => says("out of force"),
            "a stay is lifted" => says("lifts a stay"),
            "a past meeting changes" => changes_standing || says("changes past meetings"),
            "a past deadline changes" => changes_standing || says("the deadline"),
            "a mark is cleared" => says("clears a late") || says("stops a sign-off"),
            "a sign-off stops counting" => says("stops a sign-off"),
            "a dated write changes earlier deadlines" => says("deadlines are never dated"),
            "an amendment is overwritten" => says("in the existing amendment"),
            "a cancellation does not wait for its last day" => says("not after its last day"),
            "a policy with new days stays canceled" => says("stays canceled"),
            "a status is ignored" => says("\"fasti:status\": ignored"),
            "neither a policy nor its predecessor is in force" => says("leaves neither"),
            "both a policy and its successor are in force" => says("puts both"),
            "another policy's deadline is canceled" => says("cancels the deadline"),
            _ => false,
        };
        if !is_announced {
            findings.add(surprise.fault, surprise.evidence);
        }
    }
}

/// A write that took effect.
pub(crate) struct Write<'a> {
    pub(crate) policy: &'a str,
    /// The request's fields, named as in a publication.
    pub(crate) fields: &'a Fields,
    pub(crate) before: &'a Snapshot,
    pub(crate) after: &'a Snapshot,
    /// The terms before the write, today or on the day of `fasti:from`.
    pub(crate) old_terms: &'a Fields,
}

impl Write<'_> {
    pub(crate) fn check(&self, findings: &mut Findings) {
        // Creating a policy is never surprising.
        if !self.before.is_adopted(self.policy) {
            return;
        }
        for office in Office::ALL {
            self.check_standings(office, findings);
        }
        self.check_calendar(findings);
        self.check_cancellation(findings);
        succession(self.policy, self.before, self.after, findings);
        marks(self.policy, self.before, self.after, findings);
    }

    fn check_standings(&self, office: Office, findings: &mut Findings) {
        let (policy, today) = (self.policy, self.before.today);
        let [before, after] =
            [self.before, self.after].map(|snapshot| snapshot.periods(policy, office));
        let (old, new) = (before.in_force(), after.in_force());
        if let Some(day) = old.symmetric_difference(&new).find(|day| self.is_unnamed_past(**day)) {
            let (old, new) = (before.standing(*day), after.standing(*day));
            findings.add(
                fault("a past standing changes"),
                format!("{policy} at {office} on {day}: {old:?} -> {new:?}"),
            );
        }
        let standing = text(&self.after.row(policy, office)["standing"]);
        if old.contains(&today) && ["upcoming", "draft"].contains(&standing) {
            findings.add(
                fault("a running policy goes out of force"),
                format!("{policy} at {office} is {standing}"),
            );
        }
        // `false` names every office, but a list names only those that it suspends.
        if self.fields.get("fasti:suspended").is_some_and(Value::is_array)
            && let Some(day) = before.days("suspended").intersection(&new).next()
        {
            findings.add(
                fault("a stay is lifted"),
                format!("{policy} is in force at {office} again from {day}"),
            );
        }
    }

    /// A request that names days or a status expects them to count.
    fn check_cancellation(&self, findings: &mut Findings) {
        let today = self.before.today;
        let is_canceled = |snapshot: &Snapshot| {
            let mut offices = Office::ALL.into_iter();
            offices.any(|office| snapshot.row(self.policy, office)["standing"] == "cancelled")
        };
        let new_day = |name: &str| {
            let sent = self.fields.get(name).filter(|sent| self.old_terms.get(name) != Some(*sent));
            // A newer change can win over it.
            let adopted = &self.after.policies.get(self.policy)?["compliance"]["content"];
            let stored = &adopted["fasti:policy"][name.trim_end_matches("_date")];
            day(sent.filter(|sent| *sent == stored)?)
        };
        let mut add = |effect| findings.add(fault(effect), format!("{:?}", self.fields));

        if !is_canceled(self.after) {
            if self.fields.get("fasti:status").is_some_and(|status| status == "cancelled") {
                add("a status is ignored");
            }
            return;
        }
        let has_future_last_day = new_day("end_date") >= Some(today);
        let has_future_first_day = new_day("start_date") >= Some(today);
        match is_canceled(self.before) {
            false if has_future_last_day => add("a cancellation does not wait for its last day"),
            true if has_future_first_day || has_future_last_day => {
                add("a policy with new days stays canceled");
            }
            _ => {}
        }
    }

    fn check_calendar(&self, findings: &mut Findings) {
        let starts = |all: &mut dyn Iterator<Item = &Occurrence>| {
            BTreeSet::from_iter(
                all.map(|item| item.start).filter(|start| self.is_unnamed_past(start.date())),
            )
        };
        let [before, after] = [self.before, self.after].map(|snapshot| &snapshot.agenda);
        let [old, new] = [before, after].map(|agenda| starts(&mut agenda.meetings(self.policy)));
        findings.compare_sets(fault("a past meeting changes"), self.policy, &old, &new);
        let [old, new] = [before, after].map(|agenda| starts(&mut agenda.deadlines(self.policy)));
        findings.compare_sets(fault("a past deadline changes"), self.policy, &old, &new);
    }

    /// A request names the days between an old and a new date, and the days from that of an amendment on.
    fn is_unnamed_past(&self, subject: Date) -> bool {
        let old = Value::Object(self.old_terms.clone());
        let is_between = |old: &Value, new: &Value| match (day(old), day(new)) {
            (Some(old), Some(new)) => (old.min(new)..=old.max(new)).contains(&subject),
            (old, new) => old.or(new) == Some(subject),
        };
        let names = |(name, new): (&String, &Value)| match name.as_str() {
            "fasti:from" => day(new) <= Some(subject),
            "fasti:amendments" => members(new).any(|(from, _)| *from <= subject.to_string()),
            "start_date" => is_between(&old[name], new),
            "end_date" => {
                [day(&old[name]), day(new)].into_iter().flatten().any(|last| last < subject)
            }
            "fasti:deadlines" => members(&old[name]).chain(members(new)).any(|(key, _)| {
                (new.is_null() || new.get(key).is_some()) && is_between(&old[name][key], &new[key])
            }),
            "fasti:moved_meetings" => {
                members(&old[name]).chain(members(new)).any(|(regular, moved)| {
                    *regular == subject.to_string() || day(moved) == Some(subject)
                })
            }
            _ => false,
        };
        subject < self.before.today && !self.fields.iter().any(names)
    }
}

/// An act on a policy leaves exactly one of it and its predecessor or successor in force.
pub(crate) fn succession(
    policy: &str,
    before: &Snapshot,
    after: &Snapshot,
    findings: &mut Findings,
) {
    let successor_of = |id: &str| before.policies.get(id)?["superseded_by"].as_str();
    for office in Office::ALL {
        let was = |id: &str, standing: &str| before.row(id, office)["standing"] == standing;
        let is = |id: &str, standing: &str| after.row(id, office)["standing"] == standing;

        let is_canceled = was(policy, "in_force") && is(policy, "cancelled");
        let stays_superseded =
            |id: &String| successor_of(id) == Some(policy) && is(id, "superseded");
        let is_any_in_force = after.policies.keys().any(|id| is(id, "in_force"));
        if is_canceled && !is_any_in_force && after.policies.keys().any(stays_superseded) {
            let effect = "neither a policy nor its predecessor is in force";
            findings.add(fault(effect), format!("{policy} at {office}"));
        }

        let returns = was(policy, "superseded") && is(policy, "in_force");
        if returns && successor_of(policy).is_some_and(|successor| is(successor, "in_force")) {
            let effect = "both a policy and its successor are in force";
            findings.add(fault(effect), format!("{policy} at {office}"));
        }
    }
}

/// A decision on one policy leaves the others' upcoming deadlines in the calendar, or has one of its own on that day.
pub(crate) fn other_deadlines(
    policy: &str,
    before: &Snapshot,
    after: &Snapshot,
    findings: &mut Findings,
) {
    let days = |snapshot: &Snapshot, id: &str| -> BTreeSet<Date> {
        let all = snapshot.agenda.deadlines(id).map(|deadline| deadline.start.date());
        all.filter(|day| *day >= snapshot.today).collect()
    };
    for other in before.policies.keys().filter(|id| *id != policy) {
        let kept = &days(after, other) | &days(after, policy);
        for day in days(before, other).difference(&kept) {
            findings.add(fault("another policy's deadline is canceled"), format!("{other}, {day}"));
        }
    }
}

/// A late, overdue or missed mark stays, and a sign-off keeps counting.
pub(crate) fn marks(policy: &str, before: &Snapshot, after: &Snapshot, findings: &mut Findings) {
    for office in Office::ALL {
        for old in items(&before.row(policy, office)["duties"]) {
            let mut duties = items(&after.row(policy, office)["duties"]).iter();
            let new = duties.find(|duty| duty["request"] == old["request"]).unwrap_or(&Value::Null);
            let is_marked =
                |duty: &Value| ["late", "overdue", "missed"].contains(&text(&duty["state"]));
            let is_unanswered = ["open", "overdue", "missed"].contains(&text(&new["state"]));
            if is_marked(old) && !is_marked(new) {
                findings.add(
                    fault("a mark is cleared"),
                    format!("{policy} at {office}: {old} -> {new}"),
                );
            } else if old["signed"].is_string() && is_unanswered {
                findings.add(
                    fault("a sign-off stops counting"),
                    format!("{policy} at {office}: {old} -> {new}"),
                );
            }
        }
    }
}

/// An amendment changes no earlier day, and overwrites no value of another amendment of its day.
/// It `may_overwrite` if it has a base, or its response names the other user's change.
/// `terms` has the payloads of [`days_around`], before and after the write.
pub(crate) fn amendment(
    fields: &Fields,
    may_overwrite: bool,
    terms: [[Value; 3]; 2],
    findings: &mut Findings,
) {
    // An amendment that precedes the first day leaves no earlier days.
    let from = day(&terms[1][2]["on"]);
    let has_earlier_days = day(&terms[1][2]["payload"]["start_date"]) < from;
    let [[old_past, old_eve, old], [new_past, _, new]] =
        terms.map(|all| all.map(|terms| plain(&terms["payload"])));
    let deadlines = |terms: &Fields| {
        let earlier = terms
            .get("fasti:deadlines")
            .into_iter()
            .flat_map(members)
            .filter(|(_, due)| day(due) < from);
        Vec::from_iter(earlier.map(|(name, due)| format!("{name}: {due}")))
    };
    if has_earlier_days && old_past.contains_key("fasti:deadlines") {
        findings.compare(
            fault("a dated write changes earlier deadlines"),
            "deadlines",
            deadlines(&old_past),
            deadlines(&new_past),
        );
    }
    for name in
        ["title", "description", "limit"].into_iter().filter(|name| fields.contains_key(*name))
    {
        let was_amended = old.contains_key(name) && old.get(name) != old_eve.get(name);
        if was_amended && !may_overwrite && old.get(name) != new.get(name) {
            findings.add(
                fault("an amendment is overwritten"),
                format!("{name}: {} -> {:?}", old[name], new.get(name)),
            );
        }
    }
}

/// A past day before an amendment, its eve, and its day.
pub(crate) fn days_around(from: Date, today: Date) -> [Date; 3] {
    [from.min(today) - 1.day(), from - 1.day(), from]
}

/// Restoring a calendar server is no request, so it cancels nothing.
pub(crate) fn calendar_restore(before: &Snapshot, after: &Snapshot, findings: &mut Findings) {
    let [old, new] = [before, after].map(|snapshot| {
        let events = snapshot.agenda.occurrences.iter().map(|occurrence| &occurrence.uid);
        BTreeSet::from_iter(events.filter(|uid| !uid.starts_with("fasti-part-")))
    });
    if let Some(uid) = old.difference(&new).next() {
        findings.add(
            fault("a restored calendar server cancels an event"),
            format!("{uid} is canceled"),
        );
    }
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}
