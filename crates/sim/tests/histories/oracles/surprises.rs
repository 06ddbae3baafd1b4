//! A write ends or rewrites nothing that it does not name, unless its writer has confirmed that kind of effect. The effect is the
//! difference between two snapshots. No warning excuses it.
//!
//! A value that was adopted today has no past to protect. So the past, a mark and a running policy count only if they are as they
//! were at the end of an earlier day.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime};
use serde_json::Value;

use super::resends::Publication;
use super::{Fault, Findings, Rule, read_back};
use crate::histories::icalendar::Occurrence;
use crate::histories::step::{Fields, Office};
use crate::histories::stored::{AMENDMENTS, AUDIENCE, DAYS, DUE, MEETING, STATUS, STAY, Terms};
use crate::histories::views::{Agenda, Snapshot, plain};
use crate::histories::world::{Response, day, items, text};

pub(crate) const PAST_STANDING: Fault = fault("a past standing changes");
pub(crate) const PAST_MEETING: Fault = fault("a past meeting changes");
const OUT_OF_FORCE: Fault = fault("a running policy goes out of force");
pub(crate) const MARK: Fault = fault("a mark is cleared");
pub(crate) const OTHER_FIELD: Fault = fault("a field that the request lacks changes");
const PAST_DEADLINE: Fault = fault("a past deadline changes");
const EARLIER_DEADLINE: Fault = fault("a dated write changes earlier deadlines");
const STAY_LIFTED: Fault = fault("a stay is lifted");
const SIGN_OFF: Fault = fault("a sign-off stops counting");
const BOTH_IN_FORCE: Fault = fault("both a policy and its successor are in force");
const OTHER_DEADLINE: Fault = fault("another policy's deadline is canceled");
const EARLY_CANCELLATION: Fault = fault("a cancellation does not wait for its last day");
pub(crate) const STAYS_CANCELED: Fault = fault("a policy with new days stays canceled");
pub(crate) const NEITHER_IN_FORCE: Fault =
    fault("neither a policy nor its predecessor is in force");
const IGNORED_STATUS: Fault = Fault(Rule::WritesReadBack, "a status is ignored");

const fn fault(effect: &'static str) -> Fault {
    Fault(Rule::NothingElseChanges, effect)
}

/// Reports the surprises that `check` finds, except for those that the writer was asked about and confirmed.
pub(crate) fn unless_confirmed(
    response: &Response,
    findings: &mut Findings,
    check: impl FnOnce(&mut Findings),
) {
    let mut surprises = Findings::default();
    check(&mut surprises);

    for surprise in surprises.found {
        let is_confirmed = codes_of(surprise.fault).iter().any(|code| response.has_confirmed(code));
        // A late `policy_start` can lose against the cancellation, while its days apply.
        let has_outcome =
            surprise.fault == STAYS_CANCELED && read_back::is_held_back(STATUS, response);
        if !is_confirmed && !has_outcome {
            let evidence = format!("{}\n  confirmed {:?}", surprise.evidence, response.confirmed);
            findings.add(surprise.fault, evidence);
        }
    }
}

/// The codes by which a question can ask about a surprise.
fn codes_of(surprise: Fault) -> &'static [&'static str] {
    match surprise {
        // Meetings and deadlines follow the standing.
        PAST_STANDING | PAST_MEETING | PAST_DEADLINE => {
            &["past_changed", "out_of_force", "stay_lifted"]
        }
        OUT_OF_FORCE | EARLY_CANCELLATION => &["out_of_force"],
        STAY_LIFTED => &["stay_lifted"],
        MARK | SIGN_OFF => &["duty_cleared"],
        BOTH_IN_FORCE => &["both_in_force"],
        NEITHER_IN_FORCE => &["neither_in_force"],
        STAYS_CANCELED => &["stays_canceled"],
        EARLIER_DEADLINE | OTHER_DEADLINE => &["deadline_canceled"],
        _ => &[],
    }
}

/// An office's view of one policy around an act.
#[derive(Clone, Copy)]
pub(crate) struct Act<'a> {
    pub(crate) policy: &'a str,
    /// At the end of the last earlier day on which anything happened. `None` on the first day.
    pub(crate) yesterday: Option<&'a Snapshot>,
    pub(crate) before: &'a Snapshot,
    pub(crate) after: &'a Snapshot,
}

/// An edit that took effect.
pub(crate) struct Write<'a> {
    pub(crate) act: Act<'a>,
    /// The request's fields, named as in a publication.
    pub(crate) fields: &'a Fields,
    /// The terms before the write, today or on the day of `fasti:from`.
    pub(crate) old_terms: &'a Fields,
    /// Whether the request itself has the policy as canceled, so that its writer expects no reinstatement.
    pub(crate) says_canceled: bool,
}

impl Act<'_> {
    /// A running policy stays in force.
    pub(crate) fn check_in_force(&self, findings: &mut Findings) {
        let Self { policy, before, after, .. } = *self;
        let Some(yesterday) = self.settled() else { return };

        for office in Office::ALL {
            let binds = |snapshot: &Snapshot| {
                snapshot.periods(policy, office).standing(snapshot.today) == "in_force"
            };
            let standing = text(&after.row(policy, office)["standing"]);
            let is_unadopted = !after.is_adopted(policy) || standing == "upcoming";
            if binds(yesterday) && binds(before) && is_unadopted {
                findings.add(OUT_OF_FORCE, format!("{policy} at {office} is {standing:?}"));
            }
        }
    }

    /// A late, overdue or missed mark stays, and a sign-off keeps counting.
    pub(crate) fn check_marks(&self, findings: &mut Findings) {
        let Self { policy, before, after, .. } = *self;
        let Some(yesterday) = self.settled() else { return };
        if self.moves_days_but_keeps(&[DUE, AUDIENCE, STAY]) {
            return;
        }
        let is_marked =
            |duty: &Value| ["late", "overdue", "missed"].contains(&text(&duty["state"]));

        for office in Office::ALL {
            for old in items(&before.row(policy, office)["duties"]) {
                let [earlier, new] = [yesterday, after].map(|snapshot| {
                    let mut duties = items(&snapshot.row(policy, office)["duties"]).iter();
                    duties.find(|duty| duty["request"] == old["request"]).unwrap_or(&Value::Null)
                });
                let is_from_today = ["due", "signed"].iter().any(|name| earlier[name] != old[name]);
                if is_from_today {
                    continue;
                }

                let evidence = format!("{policy} at {office}: {old} -> {new}");
                let is_unanswered = ["open", "overdue", "missed"].contains(&text(&new["state"]));
                if is_marked(old) && !is_marked(new) {
                    findings.add(MARK, evidence);
                } else if old["signed"].is_string() && is_unanswered {
                    findings.add(SIGN_OFF, evidence);
                }
            }
        }
    }

    /// An act on a policy leaves exactly one of it and its predecessor or successor in force.
    pub(crate) fn check_succession(&self, findings: &mut Findings) {
        self.check_predecessors(findings);
        self.check_successor(findings);
    }

    /// A running successor does not end while its predecessor stays superseded, unless another successor applies.
    fn check_predecessors(&self, findings: &mut Findings) {
        let Self { policy, before, after, .. } = *self;
        let is_predecessor = |(_, report): &(&String, &Value)| report["superseded_by"] == policy;

        for (predecessor, _) in before.policies.iter().filter(is_predecessor) {
            for office in Office::ALL {
                let is = |id: &str, standing: &str| after.row(id, office)["standing"] == standing;
                let was_in_force = before.row(policy, office)["standing"] == "in_force";
                let has_ended = was_in_force && is(policy, "cancelled");

                // The report names only one successor, so any other policy may be a second one.
                let is_any_in_force = after.policies.keys().any(|id| is(id, "in_force"));
                if has_ended && is(predecessor, "superseded") && !is_any_in_force {
                    findings
                        .add(NEITHER_IN_FORCE, format!("{policy} and {predecessor} at {office}"));
                }
            }
        }
    }

    /// A superseded policy does not return beside its successor.
    fn check_successor(&self, findings: &mut Findings) {
        let Self { policy, before, after, .. } = *self;
        let Some(report) = before.policies.get(policy) else { return };
        let Some(successor) = report["superseded_by"].as_str() else { return };

        for office in Office::ALL {
            let is_in_force = |id: &str| after.row(id, office)["standing"] == "in_force";
            let was_superseded = before.row(policy, office)["standing"] == "superseded";
            if was_superseded && is_in_force(policy) && is_in_force(successor) {
                findings.add(BOTH_IN_FORCE, format!("{policy} at {office}"));
            }
        }
    }

    /// A decision leaves other policies' upcoming deadlines in the calendar, or its policy has one on that day.
    pub(crate) fn check_other_deadlines(&self, findings: &mut Findings) {
        let Self { policy, before, after, .. } = *self;
        let days = |snapshot: &Snapshot, id: &str| -> BTreeSet<Date> {
            let all = snapshot.agenda.deadlines(id).map(|deadline| deadline.start.date());
            all.filter(|day| *day >= snapshot.today).collect()
        };

        for other in before.policies.keys().filter(|id| *id != policy) {
            let kept = &days(after, other) | &days(after, policy);
            for day in days(before, other).difference(&kept) {
                findings.add(OTHER_DEADLINE, format!("{other}, {day}"));
            }
        }
    }

    /// A new first or last day names all that follows from it, also when it is approved or undone. It does not name what follows from
    /// another term, such as a mark that a new due date clears.
    fn moves_days_but_keeps(&self, terms: &[&str]) -> bool {
        let [old, new] = [self.before, self.after].map(|snapshot| {
            Terms::adopted(snapshot.policies.get(self.policy).unwrap_or(&Value::Null))
        });
        self.moves_days() && terms.iter().all(|name| old.values(name) == new.values(name))
    }

    fn moves_days(&self) -> bool {
        let [old, new] = [self.before, self.after].map(|snapshot| {
            let report = snapshot.policies.get(self.policy).unwrap_or(&Value::Null);
            let fields = items(&report["compliance"]["fields"]);
            DAYS.map(|name| fields.iter().find(|field| field["name"] == name))
        });
        old != new
    }

    /// Yesterday's snapshot, if the policy bound the same offices on the same days then as before the act.
    fn settled(&self) -> Option<&Snapshot> {
        let Self { policy, before, .. } = *self;
        let yesterday = self.yesterday?;
        let is_same = |office| {
            yesterday.periods(policy, office).in_force()
                == before.periods(policy, office).in_force()
        };
        let is_adopted = yesterday.is_adopted(policy) && before.is_adopted(policy);
        (is_adopted && Office::ALL.into_iter().all(is_same)).then_some(yesterday)
    }
}

impl Write<'_> {
    pub(crate) fn check(&self, findings: &mut Findings) {
        // Creating a policy is never surprising.
        if !self.act.before.is_adopted(self.act.policy) {
            return;
        }
        self.check_stays(findings);
        self.check_cancellation(findings);
        self.act.check_succession(findings);

        let Some(yesterday) = self.act.settled() else { return };
        self.check_past_standings(findings);
        self.check_past_calendar(&yesterday.agenda, findings);
        self.act.check_marks(findings);
        if !self.postpones() {
            self.act.check_in_force(findings);
        }
    }

    /// Whether the policy stays adopted, with a future first day that the request names.
    fn postpones(&self) -> bool {
        let Act { policy, after, .. } = self.act;
        self.new_day("start_date") > Some(after.today) && after.is_adopted(policy)
    }

    /// The request's value for the first or the last day, if it is another day than before.
    fn new_day(&self, name: &str) -> Option<Date> {
        let sent = day(self.fields.get(name)?)?;
        self.changes(name).then_some(sent)
    }

    fn changes(&self, name: &str) -> bool {
        self.fields.get(name).is_some_and(|new| day(new) != self.old_terms.get(name).and_then(day))
    }

    fn check_past_standings(&self, findings: &mut Findings) {
        let Act { policy, before, after, .. } = self.act;
        for office in Office::ALL {
            let [old, new] = [before, after].map(|snapshot| snapshot.periods(policy, office));
            let changed = &old.in_force() ^ &new.in_force();
            if let Some(day) = changed.into_iter().find(|day| self.is_unnamed_past(*day)) {
                let [old, new] = [old.standing(day), new.standing(day)];
                let evidence = format!("{policy} at {office} on {day}: {old:?} -> {new:?}");
                findings.add(PAST_STANDING, evidence);
            }
        }
    }

    /// `false` names every office, but a list names only those that it suspends.
    fn check_stays(&self, findings: &mut Findings) {
        let Act { policy, before, after, .. } = self.act;
        if !self.fields.get(STAY).is_some_and(Value::is_array) {
            return;
        }

        for office in Office::ALL {
            let suspended = before.periods(policy, office).days("suspended");
            let in_force = after.periods(policy, office).in_force();
            if let Some(day) = suspended.intersection(&in_force).next() {
                let evidence = format!("{policy} is in force at {office} again from {day}");
                findings.add(STAY_LIFTED, evidence);
            }
        }
    }

    /// A request that names days or a status expects them to count.
    fn check_cancellation(&self, findings: &mut Findings) {
        let Act { policy, before, after, .. } = self.act;
        let [was_canceled, is_canceled] = [before, after].map(|snapshot| {
            let mut offices = Office::ALL.into_iter();
            offices.any(|office| snapshot.row(policy, office)["standing"] == "cancelled")
        });

        let asks_to_cancel = self.fields.get(STATUS).is_some_and(|status| status == "cancelled");
        if asks_to_cancel && !is_canceled {
            findings.add(IGNORED_STATUS, format!("{:?}", self.fields));
        }

        let has_later_last_day = self.new_day("end_date") > Some(before.today);
        if has_later_last_day && is_canceled && !was_canceled {
            findings.add(EARLY_CANCELLATION, format!("{:?}", self.fields));
        }

        let has_coming_day = DAYS.into_iter().any(|name| self.new_day(name) >= Some(before.today));
        let stays_canceled = was_canceled && is_canceled && !self.says_canceled;
        if has_coming_day && self.act.moves_days() && stays_canceled {
            findings.add(STAYS_CANCELED, format!("{:?}", self.fields));
        }
    }

    fn check_past_calendar(&self, yesterday: &Agenda, findings: &mut Findings) {
        let Act { policy, before, after, .. } = self.act;
        let agendas = [yesterday, &before.agenda, &after.agenda];
        let meetings = agendas.map(|agenda| self.unnamed_starts(agenda.meetings(policy)));
        let deadlines = agendas.map(|agenda| self.unnamed_starts(agenda.deadlines(policy)));

        // The first day anchors a meeting's rule, and its standing decides about the deadlines before it.
        let names_days = DAYS.into_iter().any(|name| self.changes(name));
        let kinds = [
            (PAST_MEETING, meetings, &[MEETING, AUDIENCE, STAY][..]),
            (PAST_DEADLINE, deadlines, &[AUDIENCE, STAY][..]),
        ];
        for (fault, [earlier, old, new], terms) in kinds {
            let follows_from_move = names_days && self.act.moves_days_but_keeps(terms);
            if earlier == old && !follows_from_move {
                findings.compare_sets(fault, policy, &old, &new);
            }
        }
    }

    fn unnamed_starts<'a>(&self, all: impl Iterator<Item = &'a Occurrence>) -> BTreeSet<DateTime> {
        all.map(|item| item.start).filter(|start| self.is_unnamed_past(start.date())).collect()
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
        subject < self.act.before.today && !self.fields.iter().any(names)
    }
}

/// A publication changes no other field of the working copy, in any period. The values are the policy's resource.
pub(crate) fn other_fields(
    publication: &Publication<'_>,
    [before, after]: [&Value; 2],
    findings: &mut Findings,
) {
    // Removing an amendment names all of its fields.
    if before.is_null() || publication.fields.contains_key(AMENDMENTS) {
        return;
    }

    let [old, new] = [before, after].map(|policy| Terms::of(&policy["content"]));
    for name in old.differences(&new) {
        let is_named = match name.as_str() {
            STATUS => publication.sets_status(),
            _ => publication.fields.contains_key(&name),
        };
        if !is_named {
            let [old, new] = [old.values(&name), new.values(&name)];
            findings.add(OTHER_FIELD, format!("{name}: {old:?} -> {new:?}"));
        }
    }
}

/// An amendment keeps the deadlines before its day. The values are the terms of [`days_around`], before and after it.
pub(crate) fn amendment([old, new]: [&[Value; 2]; 2], findings: &mut Findings) {
    let [_, amended] = new;
    let from = day(&amended["on"]);
    // An amendment that precedes the first day leaves no earlier days.
    let has_earlier_days = day(&amended["payload"]["start_date"]) < from;

    let [old_past, new_past] = [old, new].map(|[past, _]| plain(&past["payload"]));
    let deadlines = |terms: &Fields| terms.get("fasti:deadlines").cloned().unwrap_or_default();
    let [old_days, new_days] = [deadlines(&old_past), deadlines(&new_past)];
    for (name, due) in members(&old_days) {
        if has_earlier_days && day(due) < from && new_days[name] != *due {
            findings.add(EARLIER_DEADLINE, format!("{name}: {due} -> {}", new_days[name]));
        }
    }
}

/// A past day before an amendment, and its day.
pub(crate) fn days_around(from: Date, today: Date) -> [Date; 2] {
    [from.min(today) - 1.day(), from]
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
