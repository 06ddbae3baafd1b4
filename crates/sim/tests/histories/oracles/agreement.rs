//! Terms, calendars, feeds, reports and every system agree. An office's terms are the reference.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, adopted, copies, meetings, skipped, tables};
use crate::histories::step::{Actor, Format, Office, POLICIES, User, Version, policy_uid};
use crate::histories::stored::Terms;
use crate::histories::systems::{Record, Webhook};
use crate::histories::views::{self, Periods, Snapshot, plain, without_label};
use crate::histories::world::{World, day, items, text};

const fn fault(output: &'static str) -> Fault {
    Fault(Rule::OutputsAgree, output)
}

/// One policy at one office, today.
struct Subject {
    office: Office,
    id: &'static str,
    name: String,
    /// The policy's resource, or null.
    policy: Value,
    terms: Value,
    periods: Periods,
    today: Date,
    /// The policy in the report, or null for a draft.
    report: Value,
}

/// Needs a connected and settled network.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    let snapshots = Office::ALL.map(|office| Snapshot::take(world, office));
    for (office, snapshot) in Office::ALL.into_iter().zip(&snapshots) {
        calendars(world, office, snapshot, findings);
        events_in_systems(world, office, findings);
        for id in POLICIES {
            let policy = world.find(office.operator(), &format!("/v1/policies/{id}"));
            let terms = views::terms(world, office, id, snapshot.today);
            let (name, periods) = (format!("{id} at {office}"), Periods::parse(&terms["timeline"]));
            let report = snapshot.policies.get(id).cloned().unwrap_or_default();
            adopted::check_holders(&report, findings);
            let subject =
                Subject { office, id, name, policy, terms, periods, today: snapshot.today, report };
            snapshots.iter().for_each(|snapshot| subject.check_report(snapshot, findings));
            subject.check_labels(snapshot, findings);
            subject.check_sign_offs(snapshot, findings);
            if !subject.standing().is_empty() && !subject.is_proposal() {
                subject.check_span(snapshot, findings);
                subject.check_meetings(world, snapshot, findings);
                subject.check_deadlines(world, snapshot, findings);
            }
            let systems = world.systems.borrow();
            let webhooks = systems
                .webhooks
                .iter()
                .filter(|webhook| webhook.office == office && !webhook.is_filtered());
            webhooks.for_each(|webhook| subject.check_webhook(webhook, snapshot, findings));
        }
    }
    offices(world, findings);
    skipped::check(world, &snapshots[0], findings);
    tables::check(world, Office::Denver, &snapshots[Office::Denver as usize], findings);
    super::effects::dated_lists(world, &snapshots[0], findings);
}

fn calendars(world: &mut World, office: Office, snapshot: &Snapshot, findings: &mut Findings) {
    let app = views::occurrences(views::app_calendar(world, Actor(office, User::Rita)).values());
    let feeds = views::occurrences(&views::feeds(world, office));
    let agenda = &snapshot.agenda.occurrences | &snapshot.agenda.sign_offs;
    for (name, shown) in [("a calendar app", app), ("a feed", feeds)] {
        let subject = format!("Compared with the agenda at {office}, it");
        findings.compare_sets(fault(name), &subject, &agenda, &shown);
    }
    copies::check_times(world, office, &snapshot.agenda, findings);
    meetings::check_claims(office, &snapshot.agenda, findings);
}

/// Every office has the same working copies, decisions, terms and public events.
fn offices(world: &mut World, findings: &mut Findings) {
    let [core, others @ ..] = Office::ALL.map(|office| {
        let policies = world.get(office.operator(), "/v1/policies");
        let summary = |policy: &Value| {
            let terms = plain(&policy["terms"]["payload"]);
            json!([policy["policy"], policy["version"], policy["state"], policy["changed"], terms])
                .to_string()
        };
        let events = ordinary_events(world, office);
        (office, items(&policies["policies"]).iter().map(summary).chain(events).collect())
    });
    for (office, shown) in others {
        findings.compare_sets(
            fault("another office"),
            &format!("Compared with Core, {office}"),
            &core.1,
            &shown,
        );
    }
}

fn events_in_systems(world: &mut World, office: Office, findings: &mut Findings) {
    let expected = ordinary_events(world, office);
    let systems = world.systems.borrow();
    let takes_events = |webhook: &&Webhook| {
        (webhook.office, webhook.format) == (office, Format::CloudEvents)
            && webhook.version != Version::Approved
            && !webhook.is_filtered()
    };
    for webhook in systems.webhooks.iter().filter(takes_events) {
        let held =
            webhook.live().filter_map(|(_, record)| ordinary_event(record.event())).collect();
        findings.compare_sets(fault("a webhook's events"), &webhook.to_string(), &expected, &held);
    }
}

fn ordinary_events(world: &mut World, office: Office) -> BTreeSet<String> {
    let found = world.get(Actor(office, User::Rita), "/v1/events?limit=1000&version=working");
    items(&found["events"]).iter().filter_map(|view| ordinary_event(&view["event"])).collect()
}

fn ordinary_event(event: &Value) -> Option<String> {
    let of_policy = event.get("fasti:policy").or(event.get("fasti:partOf")).is_some();
    // A system that gets the effective version also gets the room's label.
    let title = without_label(text(&event["title"]));
    let shown = (title, ["uid", "description", "start", "duration"].map(|name| &event[name]));
    (!of_policy && event["status"] != "cancelled").then(|| json!(shown).to_string())
}

/// Generated meetings are weekly.
fn meets_on(meeting: &Value, day: Date) -> bool {
    text(&meeting["rule"]).ends_with(&day.strftime("%a").to_string()[..2].to_uppercase())
}

impl Subject {
    /// Empty if there is no such policy.
    fn standing(&self) -> &str {
        text(&self.terms["standing"])
    }

    /// A draft or a first proposal, even if it was rejected before.
    fn is_proposal(&self) -> bool {
        self.standing() == "draft"
            || self.report["compliance"]["basis"] == "proposed"
                && self.policy["state"] == "proposed"
    }

    /// Any office's report has this office's standing, and its receipt of the current version.
    fn check_report(&self, snapshot: &Snapshot, findings: &mut Findings) {
        let reported = snapshot.periods(self.id, self.office).in_force();
        findings.compare_sets(
            fault("a report's timeline"),
            &self.name,
            &self.periods.in_force(),
            &reported,
        );
        let row = snapshot.row(self.id, self.office);
        if !row.is_null() {
            findings.compare(
                fault("a report's standing"),
                &self.name,
                self.standing(),
                text(&row["standing"]),
            );
        }
        let versions =
            snapshot.policies.get(self.id).map_or(&[][..], |report| items(&report["versions"]));
        let current = versions.iter().filter(|version| version["current"] == true);
        for evidence in current.flat_map(|version| items(&version["offices"])) {
            if evidence["received"].is_null() {
                findings.add(
                    fault("a report's receipts"),
                    format!("{} has no receipt: {evidence}", self.id),
                );
            }
        }
    }

    /// The agenda has each request that the report holds against this office, on its due date.
    fn check_sign_offs(&self, snapshot: &Snapshot, findings: &mut Findings) {
        let duty = |duty: &Value| {
            let label = match text(&duty["state"]) {
                "open" => "Sign-off due",
                "overdue" => "Sign-off overdue",
                "missed" => "Sign-off missed",
                "signed" | "late" => "Signed off",
                _ => return None,
            };
            Some((day(&duty["due"])?, label))
        };
        let duties = items(&snapshot.row(self.id, self.office)["duties"]);
        let mut expected = Vec::from_iter(duties.iter().filter_map(duty));
        let mut shown = snapshot.agenda.sign_offs_of(self.id);
        expected.sort_unstable();
        shown.sort_unstable();
        findings.compare(fault("the agenda's sign-offs"), &self.name, expected, shown);
    }

    /// Calendars label a policy that binds no office yet, and one on which approvers disagree.
    fn check_labels(&self, snapshot: &Snapshot, findings: &mut Findings) {
        let uid = policy_uid(self.id);
        let Some(shown) =
            snapshot.agenda.occurrences.iter().find(|occurrence| occurrence.uid == uid)
        else {
            return;
        };
        let expected = match (self.is_proposal(), self.policy["disputed"] == true) {
            (true, _) => "[Proposed] ",
            (false, true) => "[Disputed] ",
            (false, false) => "",
        };
        let label = shown.title.strip_suffix(without_label(&shown.title)).unwrap();
        findings.compare(fault("a policy's label"), &self.name, expected, label);
    }

    /// The policy's own event covers the days on which it is in force, unless it is canceled.
    fn check_span(&self, snapshot: &Snapshot, findings: &mut Findings) {
        let (uid, in_force) = (policy_uid(self.id), self.periods.in_force());
        let shown = snapshot.agenda.occurrences.iter().find(|occurrence| occurrence.uid == uid);
        if self.standing() == "in_force" {
            let title = shown.map(|shown| without_label(&shown.title));
            let expected = self.terms["payload"]["title"].as_str().unwrap_or(self.id);
            findings.compare(
                fault("a policy's title in calendars"),
                &self.name,
                Some(expected),
                title,
            );
        }
        if ["in_force", "upcoming", "suspended", "ended"].contains(&self.standing()) {
            // A policy without an end appears on its first day only.
            let last_period = self.periods.0.iter().rfind(|period| period.2 == "in_force");
            let span = in_force.first().zip(last_period).map(|(first, (_, last, _))| {
                (*first, if *last == Date::MAX { *first } else { *last })
            });
            let shown = shown.map(|shown| (shown.start.date(), shown.end.date() - 1.day()));
            findings.compare(fault("a policy's days in calendars"), &self.name, span, shown);
        } else if self.standing() == "cancelled" {
            findings.compare(fault("a policy's days in calendars"), &self.name, None, shown);
        }
    }

    /// Meetings follow the terms and the standing of their own day.
    fn check_meetings(&self, world: &mut World, snapshot: &Snapshot, findings: &mut Findings) {
        let mut expected = BTreeSet::<DateTime>::new();
        for (first, last, _) in self.periods.0.iter().filter(|period| period.2 == "in_force") {
            let payload = views::terms(world, self.office, self.id, *first)["payload"].take();
            let meeting = &payload["fasti:meeting"];
            for day in views::compared_days().filter(|day| (first..=last).contains(&day)) {
                if meets_on(meeting, day) {
                    let regular = format!("{day}T{}", text(&meeting["time"]));
                    let moved = payload["fasti:moved_meetings"][day.to_string()].as_str();
                    expected.insert(moved.unwrap_or(&regular).parse().unwrap());
                }
            }
        }
        meetings::check_days(
            &self.name,
            snapshot.agenda.meetings(self.id),
            &self.periods,
            findings,
        );
        let is_bound = |start: &DateTime| self.periods.standing(start.date()) == "in_force";
        expected.retain(is_bound);
        let shown = snapshot.agenda.meetings(self.id).map(|meeting| meeting.start);
        let shown = BTreeSet::from_iter(shown.filter(is_bound));
        let moved_in = BTreeSet::from_iter(self.moved_from_unbound_days(world).filter(is_bound));
        findings.compare_sets(meetings::MOVED_IN, &self.name, &moved_in, &(&shown & &moved_in));
        let [expected, shown] = [expected, shown].map(|all| &all - &moved_in);
        findings.compare_sets(fault("a policy's meetings"), &self.name, &expected, &shown);
    }

    /// The new starts of the meetings whose regular days are in a stay, or after the policy's end.
    fn moved_from_unbound_days(&self, world: &mut World) -> impl Iterator<Item = DateTime> {
        let payload = &self.terms["payload"];
        let moves = payload["fasti:moved_meetings"].as_object().into_iter().flatten();
        moves.filter_map(move |(regular, start)| {
            let regular: Date = regular.parse().unwrap();
            let terms = views::terms(world, self.office, self.id, regular);
            let is_unbound =
                Some(regular) >= day(&payload["start_date"]) && terms["standing"] != "in_force";
            (is_unbound && meets_on(&terms["payload"]["fasti:meeting"], regular))
                .then(|| start.as_str()?.parse().ok())?
        })
    }

    /// A deadline outside the policy's days follows the nearest of them (policies.md, "Meetings, deadlines and audience"),
    /// but a stay or a cancellation leaves earlier ones alone (timelines.md, "When the day arrives").
    fn check_deadlines(&self, world: &mut World, snapshot: &Snapshot, findings: &mut Findings) {
        let (payload, adopted) = (&self.terms["payload"], Terms::adopted(&self.policy));
        let is_stayed = |day: Date| adopted.has_stay(self.office, day);
        let applies = |due: &Date| {
            let nearest = adopted.nearest_day(*due);
            if nearest == *due {
                return self.periods.standing(nearest) == "in_force";
            }
            let mut standing_at =
                |office| views::terms(world, office, self.id, *due)["standing"].take();
            let own = standing_at(self.office);
            // Only the audience of that day shows a cancellation, which holds for every office.
            if own == "not_applicable"
                && Office::ALL.into_iter().any(|office| standing_at(office) == "cancelled")
            {
                return false;
            }
            match (text(&own), self.periods.standing(nearest)) {
                ("cancelled", _) | ("superseded", "cancelled") => false,
                (_, "suspended" | "cancelled") => {
                    !(is_stayed(nearest) && is_stayed(nearest.min(*due)))
                }
                (_, standing) => standing == "in_force",
            }
        };
        let all = payload["fasti:deadlines"].as_object().into_iter().flatten();
        let expected = all.filter_map(|(_, due)| day(due)).filter(applies).collect();
        let shown =
            snapshot.agenda.deadlines(self.id).map(|deadline| deadline.start.date()).collect();
        findings.compare_sets(fault("a policy's deadlines"), &self.name, &expected, &shown);
    }

    fn check_webhook(&self, webhook: &Webhook, snapshot: &Snapshot, findings: &mut Findings) {
        let uid = policy_uid(self.id);
        let record = webhook.live().find(|(held, _)| **held == uid).map(|(_, record)| record);
        let name = format!("{} in {webhook}", self.id);
        if self.policy.is_null() {
            return findings.compare(
                fault("a webhook's policies"),
                &name,
                None,
                record.map(Record::payload),
            );
        }
        // Only the offices in the audience deliver a policy's terms (policies.md, "Meetings, deadlines and audience").
        let version = match webhook.version {
            Version::Working => Terms::of(&self.policy["content"]),
            Version::Effective | Version::Approved => Terms::adopted(&self.policy),
        };
        let with_terms = webhook.newest(&uid).filter(|record| {
            version.has_in_audience(self.office, self.today) && !plain(record.payload()).is_empty()
        });
        if webhook.version == Version::Working {
            let content = self.policy.get("content_today").unwrap_or(&self.policy["content"]);
            if let Some(record) = record.or(with_terms) {
                let [expected, held] =
                    [content, record.event()].map(|event| [&event["title"], &event["start"]]);
                findings.compare(fault("a webhook's working copy"), &name, expected, held);
            }
            let is_live = self.is_working_copy_live(webhook.format);
            return findings.compare(
                fault("a webhook's live working copies"),
                &name,
                is_live,
                record.is_some(),
            );
        }
        let was_approved =
            items(&self.report["versions"]).iter().any(|version| version["approved"] == true);
        if webhook.version == Version::Approved && !was_approved {
            return findings.compare(
                fault("a webhook's policies"),
                &name,
                None,
                record.map(Record::payload),
            );
        }
        let subject = format!("{name}, which is {}, is live", self.standing());
        // An effective subscription gets the version that calendars show (receiving.md, "Which version a subscription gets").
        let is_dropped = webhook.version == Version::Effective && self.has_no_span(snapshot);
        let is_live = self.is_live() && !is_dropped;
        findings.compare(fault("a webhook's policies"), &subject, is_live, record.is_some());
        let Some(record) = record.or(with_terms.filter(|_| !self.is_proposal())) else { return };
        if self.is_proposal() {
            let status = text(&record.payload()["fasti:status"]);
            return findings.compare(fault("a webhook's policies"), &name, "proposed", status);
        }
        let (mut expected, mut held) = (plain(&self.terms["payload"]), plain(record.payload()));
        // A delivery has the fields as they were published, and the title is the ID by default.
        for terms in [&mut expected, &mut held] {
            terms.entry("title").or_insert(json!(self.id));
        }
        if let Some(last) = self.last_day_before_successor() {
            expected.insert("end_date".into(), json!(last.to_string()));
        }
        let output = if record.is_live() { "a webhook's terms" } else { "a cancellation's terms" };
        findings.compare(fault(output), &name, expected, held);
    }

    /// Whether calendars omit an adopted policy that binds this office on no day (timelines.md, "When the day arrives").
    fn has_no_span(&self, snapshot: &Snapshot) -> bool {
        let uid = policy_uid(self.id);
        !self.is_proposal()
            && self.periods.0.iter().all(|period| period.2 != "in_force")
            && snapshot.agenda.occurrences.iter().all(|occurrence| occurrence.uid != uid)
    }

    /// A successor that applies now or later sets the last day that a system sees.
    fn last_day_before_successor(&self) -> Option<Date> {
        let adopted = Terms::adopted(&self.policy);
        let (first, today) = (adopted.first_day(), adopted.nearest_day(self.today));
        let mut runs = self.periods.0.chunk_by(|one, next| one.2 == next.2);
        let run = runs
            .find(|run| run[0].2 == "superseded" && run.iter().any(|period| period.1 >= today))?;
        Some(run[0].0 - 1.day()).filter(|last| Some(*last) >= first)
    }

    /// Only a draft, a cancellation or another audience keeps the working copy from a system. In the plain format, so does a revocation.
    fn is_working_copy_live(&self, format: Format) -> bool {
        let content = &self.policy["content"];
        let is_listed = Terms::of(content).has_in_audience(self.office, self.today);
        let compliance = &self.report["compliance"];
        let is_refused = compliance["basis"] == "proposed" && compliance["standing"] == "cancelled";
        let is_revoked =
            (is_refused || !compliance["revoked"].is_null()) && self.policy["state"] != "proposed";
        let is_canceled = content["status"] == "cancelled" || is_revoked && format == Format::Plain;
        !self.report.is_null() && is_listed && !is_canceled
    }

    /// Whether a system has the effective version. Before the first day and after the last, it has that day's standing.
    fn is_live(&self) -> bool {
        let terms = Terms::adopted(&self.policy);
        let nearest = terms.nearest_day(self.today);
        if self.is_proposal() {
            return self.is_working_copy_live(Format::Plain)
                && !terms.has_stay(self.office, nearest);
        }
        // Only today's audience shows a cancellation, which holds for every office.
        if self.standing() == "not_applicable"
            && self.report["compliance"]["standing"] == "cancelled"
        {
            return false;
        }
        // A policy that is reinstated after its last day stays canceled on that day.
        self.standing() != "cancelled"
            && ["in_force", "cancelled"].contains(&self.periods.standing(nearest))
    }
}
