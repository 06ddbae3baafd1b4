//! Once receipts have settled, every count in a schedule is true of the receivers' records at its time, or has a note. A report
//! about the past changes only if earlier entries arrive.
//!
//! The oracle reads no receipt. It compares the records of webhooks and mailing lists with the terms that their own office shows.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, holders, tables};
use crate::histories::step::{Format, Office, POLICIES, Version, policy_uid};
use crate::histories::systems::Record;
use crate::histories::views;
use crate::histories::world::{World, items, text};

pub(crate) const OVERCOUNT: Fault =
    Fault(Rule::ReportsAreTrue, "a confirmation of terms that a system lacks");
pub(crate) const UNDERCOUNT: Fault =
    Fault(Rule::ReportsAreTrue, "no confirmation of terms that all systems have");
pub(crate) const CHANGED: Fault = Fault(Rule::ReportsAreTrue, "a report about the past changes");
pub(crate) const UNQUALIFIED: Fault = Fault(Rule::ReportsAreTrue, "a row without its note");
const OVERVIEW: Fault = Fault(Rule::ReportsAreTrue, "the overview differs from the schedule");

/// The number of past days whose overview each reading checks.
const OVERVIEWS_MAX: usize = 4;

/// The terms that the oracle compares.
const TERMS: [&str; 4] = ["title", "limit", "start_date", "end_date"];

/// The office at which the auditor reads.
const READER: Office = Office::Denver;

type Row = BTreeMap<String, String>;

/// The earlier readings of one history.
#[derive(Default)]
pub(crate) struct Audits {
    /// The schedules as of earlier times, by query.
    past: BTreeMap<String, Vec<Row>>,
    /// The number of offices that had received a policy on a past day, by query and policy.
    received: BTreeMap<[String; 2], String>,
    /// The days that have ended, even during a partition.
    past_days: Vec<Date>,
    /// The last reading.
    last: Option<Reading>,
    /// The readings after which nothing happened on their day.
    ends_of_days: Vec<Reading>,
}

/// The receivers' state at one time.
struct Reading {
    day: Date,
    /// The number of the history's step.
    step: usize,
    /// By policy, for each office in its audience.
    holdings: BTreeMap<&'static str, Vec<OfficeHolding>>,
}

/// How one office's receivers compare with a policy's terms.
#[derive(Debug)]
struct OfficeHolding {
    office: Office,
    /// One of the office's systems, even a former one, may have accepted the policy.
    has_receiver: bool,
    /// A system that gets only adopted versions has other terms, or has not dropped the policy.
    has_outdated_copy: bool,
    /// The same for a system that gets the working copy.
    has_other_working_copy: bool,
    /// The office has webhooks, they and its lists hold the terms, and no system is down.
    is_complete: bool,
}

/// One webhook's newest record of a policy.
struct Held {
    record: Option<Record>,
    is_working_copy: bool,
    /// Whether its records state revocations and supersessions beside the terms.
    sees_decisions: bool,
}

impl Audits {
    pub(crate) fn check(&mut self, world: &mut World, findings: &mut Findings) {
        // The reader may lack entries.
        if !world.network.is_connected() {
            return;
        }
        let reading = Reading::take(world, findings.steps);

        let overview = world.get(READER.operator(), "/v1/report/overview");
        for row in schedule(world, "") {
            reading.check_row(&row, "Today's schedule", findings);
            reading.check_complete(&row, findings);
            check_notes(world, &row, findings);
            check_overview_counts(&overview, &row, reading.day, findings);
            check_overview_notes(&overview, &row, findings);
        }
        self.check_past_times(world, &reading, findings);
        self.check_past_days(world, findings);
        self.check_range(world, findings);
        self.check_overviews(world, findings);
        self.last = Some(reading);
    }

    /// Call before days pass in this step.
    pub(crate) fn end_day(&mut self, step: usize, day: Date) {
        self.past_days.push(day);
        self.ends_of_days.extend(self.last.take().filter(|last| last.step + 1 == step));
    }

    /// An erasure destroys the past, as its user asked.
    pub(crate) fn note_erasure(&mut self) {
        *self = Self::default();
    }

    fn check_past_times(&mut self, world: &mut World, reading: &Reading, findings: &mut Findings) {
        for (query, before) in &self.past {
            findings.compare(CHANGED, query, before, &schedule(world, query));
        }

        let now = Timestamp::from_second(world.now().as_second()).unwrap();
        // The time means the end of its second, which no later entry may share.
        world.wait(2);
        let query = format!("&as_of={now}");
        let rows = schedule(world, &query);
        for row in &rows {
            reading.check_row(row, &query, findings);
            reading.check_complete(row, findings);
        }
        self.past.insert(query, rows);
    }

    fn check_past_days(&mut self, world: &mut World, findings: &mut Findings) {
        for reading in &self.ends_of_days {
            let query = format!("&on={}", reading.day);
            for row in schedule(world, &query) {
                // Such a row says that it has other terms than those of that day.
                let has_later_terms = row["notes"].contains("for the schedule as known then");
                if has_later_terms {
                    continue;
                }
                reading.check_row(&row, &query, findings);

                let key = [query.clone(), row["policy"].clone()];
                if let Some(before) = self.received.insert(key, row["received"].clone()) {
                    findings.compare(
                        CHANGED,
                        &format!("Receipts of{query}"),
                        &before,
                        &row["received"],
                    );
                }
            }
        }
    }

    /// The overview of a past day counts the same offices as that day's schedule.
    fn check_overviews(&self, world: &mut World, findings: &mut Findings) {
        for day in self.past_days.iter().rev().take(OVERVIEWS_MAX) {
            let overview = world.get(READER.operator(), &format!("/v1/report/overview?on={day}"));
            for row in schedule(world, &format!("&on={day}")) {
                check_overview_counts(&overview, &row, *day, findings);
            }
        }
    }

    /// A row for several days is true of each of them since its approval.
    fn check_range(&self, world: &mut World, findings: &mut Findings) {
        let [first, .., last] = &self.ends_of_days[..] else { return };
        let query = format!("&from={}&to={}", first.day, last.day);

        for row in schedule(world, &query) {
            let approved = row["approved_at"].get(..10).and_then(|day| day.parse::<Date>().ok());
            let Some(approved) = approved else { continue };
            for reading in self.ends_of_days.iter().filter(|reading| reading.day >= approved) {
                // The row also counts the offices that are in its audience only on other days.
                let audience: usize = row["office_count"].parse().unwrap();
                let absent = audience.saturating_sub(reading.holdings[&*row["policy"]].len());
                let count = confirmed(&row).saturating_sub(absent);
                reading.check_count(count, &row, &format!("{query}, on {}", reading.day), findings);
            }
        }
    }
}

impl Reading {
    fn take(world: &mut World, step: usize) -> Self {
        let mut holdings = BTreeMap::new();
        for policy in POLICIES {
            let offices = Office::ALL.into_iter();
            let all = offices.filter_map(|office| OfficeHolding::read(world, office, policy));
            holdings.insert(policy, all.collect());
        }
        Self { day: world.today(), step, holdings }
    }

    fn check_row(&self, row: &Row, schedule: &str, findings: &mut Findings) {
        self.check_count(confirmed(row), row, schedule, findings);
    }

    /// The count has no office with a wrong copy, unless a note of the row names that office for it.
    fn check_count(&self, count: usize, row: &Row, schedule: &str, findings: &mut Findings) {
        let holdings = &self.holdings[row["policy"].as_str()];
        let unapproved = note(row, "unapproved");
        let late = note(row, "confirmed late");
        let may_count = |holding: &&OfficeHolding| {
            let office = holding.office.to_string();
            let has_unnoted_copy = holding.has_other_working_copy && !unapproved.contains(&office);
            let has_terms = holding.has_receiver && !holding.has_outdated_copy && !has_unnoted_copy;
            has_terms || late.contains(&office)
        };

        if count > holdings.iter().filter(may_count).count() {
            findings.add(OVERCOUNT, format!("{schedule} has {row:?}\n  but found {holdings:?}"));
        }
    }

    /// The row counts each office whose systems all have the terms.
    fn check_complete(&self, row: &Row, findings: &mut Findings) {
        let holdings = &self.holdings[row["policy"].as_str()];
        let complete = holdings.iter().filter(|holding| holding.is_complete);

        // Another system of that office may be named as missing.
        let has_note = row["notes"].contains("replay");
        if confirmed(row) < complete.count() && !has_note {
            findings.add(UNDERCOUNT, format!("A schedule has {row:?}\n  but found {holdings:?}"));
        }
    }
}

impl OfficeHolding {
    /// `None` if the office is outside the policy's audience.
    fn read(world: &mut World, office: Office, policy: &str) -> Option<Self> {
        let today = world.today();
        let terms = views::terms(world, office, policy, today);
        let standing = terms["standing"].as_str().filter(|word| *word != "not_applicable")?;
        let status = world.find(office.operator(), &format!("/v1/policies/{policy}"));
        let is_pending = status["change_pending"] == true;

        let must_drop = ["cancelled", "superseded", "suspended"].contains(&standing);
        let is_wrong = |held: &Held| {
            let Some(record) = held.record.as_ref().filter(|record| record.is_live()) else {
                return false;
            };
            if must_drop {
                return !held.sees_decisions;
            }
            let [held, current] = [record.payload(), &terms["payload"]].map(views::plain);
            TERMS.iter().any(|name| held.get(*name) != current.get(*name))
        };
        let has_terms = |held: &Held| {
            let Some(record) = &held.record else { return false };
            let may_be_unapproved = held.is_working_copy && is_pending;
            record.is_live() != must_drop && !is_wrong(held) && !may_be_unapproved
        };

        let all = held_by(world, office, policy);
        let is_down = has_outage(world, office);
        // A policy that is over may also have been superseded before its end.
        let is_over = standing == "ended";

        // A calendar keeps a policy that no longer applies, so only a limit in force is compared.
        let uid = policy_uid(policy);
        let limit = terms["payload"].get("limit").map(Value::to_string);
        let has_old_limit = standing == "in_force"
            && holders::mailed_limits(world, office, &uid).iter().any(|mailed| *mailed != limit);
        let has_outdated_webhook = all.iter().any(|held| !held.is_working_copy && is_wrong(held));

        let webhooks_have_terms = !all.is_empty() && all.iter().all(has_terms);
        let is_complete = webhooks_have_terms
            && !is_down
            && !is_over
            && !holders::is_outdated_in_list(world, office, &uid)
            && !holders::is_named_as_filtered_out(world, office, policy);
        Some(Self {
            office,
            has_receiver: all.iter().any(|held| held.record.is_some())
                || has_other_receiver(world, office, policy),
            has_outdated_copy: has_outdated_webhook || has_old_limit,
            has_other_working_copy: all.iter().any(|held| held.is_working_copy && is_wrong(held)),
            is_complete,
        })
    }
}

/// Whether an office's systems are down, or another office's calendar server that it syncs. The naive user's system may
/// still be behind after its faults.
fn has_outage(world: &World, office: Office) -> bool {
    if world.naive_office() == Some(office) && world.listener().is_disturbed() {
        return true;
    }
    let systems = world.systems.borrow();
    let host = systems.connections.get(&office).map_or(office, |connection| connection.host);
    systems.down.contains(&office) || systems.down.contains(&host)
}

/// The record of each of an office's subscribed webhooks.
fn held_by(world: &World, office: Office, policy: &str) -> Vec<Held> {
    let systems = world.systems.borrow();
    let uid = policy_uid(policy);

    let mut all = Vec::new();
    for webhook in systems.webhooks.iter().filter(|webhook| webhook.office == office) {
        let is_working_copy = webhook.version == Version::Working;
        all.push(Held {
            record: webhook.newest(&uid).cloned(),
            is_working_copy,
            sees_decisions: is_working_copy && webhook.format == Format::CloudEvents,
        });
    }
    for trial in systems.trials.iter().filter(|trial| trial.office == office && trial.is_subscribed)
    {
        let record = trial.records.get(&uid).cloned();
        all.push(Held { record, is_working_copy: false, sees_decisions: false });
    }
    // The node cannot see a late commit, so `naive` checks such a row.
    if let Some(listener) = &systems.listener
        && listener.office == office
        && !listener.overwritten.contains_key(&uid)
    {
        let as_record = |row: &Value| Record { body: json!({ "payload": row }), edits: None };
        all.extend(listener.table.get(&uid).map(|row| Held {
            record: Some(as_record(row)),
            is_working_copy: false,
            sees_decisions: false,
        }));
    }
    all
}

/// Whether an office has a system whose records the oracle does not compare, or had a trial system that got the policy.
fn has_other_receiver(world: &World, office: Office, policy: &str) -> bool {
    let systems = world.systems.borrow();
    let mut trials = systems.trials.iter().filter(|trial| trial.office == office);
    systems.connections.contains_key(&office)
        || world.naive_office() == Some(office)
        || systems.lists.iter().any(|list| list.office == office)
        || trials.any(|trial| trial.records.contains_key(&policy_uid(policy)))
}

/// A row mentions the full report's open conflicts, and the sign-offs that it lacks for the row's version.
fn check_notes(world: &mut World, row: &Row, findings: &mut Findings) {
    let path = format!("/v1/report?policy={}", row["policy"]);
    let report = world.get(READER.operator(), &path)["policies"][0].take();
    let compliance = &report["compliance"];

    for label in items(&compliance["conflicts"]) {
        if !note(row, "conflict").contains(text(label)) {
            findings.add(UNQUALIFIED, format!("{label} has an open conflict, but found {row:?}"));
        }
    }

    let is_adopted = |version: &&Value| version["version"] == compliance["adopted_version"];
    let Some(version) = items(&report["versions"]).iter().rfind(is_adopted) else { return };
    let signed = version["totals"]["signed_off"].as_u64().unwrap();
    // The cell is empty unless a sign-off was requested or given.
    let cell = &row["signed_off"];
    let counted: u64 = if cell.is_empty() { 0 } else { cell.parse().unwrap() };
    if counted > signed && note(row, "another version").is_empty() {
        findings.add(UNQUALIFIED, format!("{signed} signed off this version, but found {row:?}"));
    }
}

fn check_overview_counts(overview: &Value, row: &Row, day: Date, findings: &mut Findings) {
    let listed = overview_row(overview, row);
    let in_schedule = ["office_count", "received", "confirmed"].map(|name| &row[name]);
    let in_overview = ["applies_to", "received", "confirmed"]
        .map(|list| count_in_audience(listed, list).to_string());
    let subject = format!("The counts of {} on {day}", row["policy"]);
    findings.compare(OVERVIEW, &subject, in_schedule, in_overview.each_ref());
}

/// For each office in its audience, the overview's row has the same notes as the schedule's.
fn check_overview_notes(overview: &Value, row: &Row, findings: &mut Findings) {
    let listed = overview_row(overview, row);
    let lists = [
        ("signed_other_version", "another version"),
        ("unapproved_at", "unapproved"),
        ("missing_at", "replay"),
    ];
    let standings = items(&listed["applies_to"]).iter().zip(items(&listed["standings"]));
    for (index, _) in standings.filter(|(_, standing)| *standing != "not_applicable") {
        let name = &items(&overview["offices"])[index.as_u64().unwrap() as usize]["name"];
        for (list, words) in lists {
            let is_listed = listed[list].as_array().is_some_and(|names| names.contains(name));
            if note(row, words).contains(text(name)) != is_listed {
                findings.add(OVERVIEW, format!("{list} is {} for {row:?}", listed[list]));
            }
        }
    }
}

fn overview_row<'a>(overview: &'a Value, row: &Row) -> &'a Value {
    let mut rows = items(&overview["policies"]).iter();
    rows.find(|listed| listed["policy"] == row["policy"]).unwrap()
}

fn schedule(world: &mut World, query: &str) -> Vec<Row> {
    tables::csv_rows(world, READER, &format!("&schedule=true{query}"))
}

/// The length of a list in an overview's row, without the offices that are listed only for an unanswered request.
fn count_in_audience(row: &Value, list: &str) -> usize {
    let offices = items(&row["applies_to"]).iter().zip(items(&row["standings"]));
    let audience = offices.filter(|(_, standing)| *standing != "not_applicable");
    audience.filter(|(office, _)| items(&row[list]).contains(office)).count()
}

fn confirmed(row: &Row) -> usize {
    row["confirmed"].parse().unwrap()
}

/// The row's note with these words, or the empty string.
fn note<'a>(row: &'a Row, words: &str) -> &'a str {
    row["notes"].split("; ").find(|note| note.contains(words)).unwrap_or_default()
}
