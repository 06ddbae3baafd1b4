//! Generates an organization's policies and meetings from a seed, and fills them into the steps of tasks.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use anyhow::{Context as _, ensure};
use fastrand::Rng;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::task::Step;

const POLICY_BYTES: usize = 5_000;
const POLICIES_PER_REQUEST: usize = 100;
const GUESTS: usize = 4;
const BOOKINGS_PER_ROOM: usize = 20;
/// A larger calendar reaches further into the past, so the coming month is the same at every size.
const MEETINGS_PER_DAY: usize = 6;
const MONTH_DAYS: usize = 30;

const WORDS: &str = "the the a each any every staff office district manager board school contractor applicant must may shall will not \
    submit approve review pay claim report keep return inspect sign publish funding grant receipt invoice permit equipment travel record \
    budget deadline within before after for from under with without and or of to unless if days weeks percent annual written lodging";
static VOCABULARY: LazyLock<Vec<&str>> = LazyLock::new(|| WORDS.split_whitespace().collect());
const SUBJECTS: [&str; 8] =
    ["Travel", "Procurement", "Overtime", "Remote work", "Grants", "Safety", "Records", "Leave"];

/// The values of one run of a task.
#[derive(Clone)]
pub(super) struct Scope {
    /// Selects an item of each list.
    pub(super) index: usize,
    /// No other run has the same.
    pub(super) serial: usize,
    pub(super) values: BTreeMap<String, String>,
}

pub(super) struct Inputs {
    lists: BTreeMap<&'static str, Vec<String>>,
    today: Date,
    rng: Rng,
    directory: TempDir,
}

impl Inputs {
    /// `size` is the number of policies.
    pub(super) fn generate(seed: u64, size: usize) -> anyhow::Result<Self> {
        let mut inputs = Self {
            lists: BTreeMap::new(),
            today: Timestamp::now().to_zoned_datetime(TimeZone::UTC).date(),
            rng: Rng::with_seed(seed),
            directory: tempfile::tempdir()?,
        };
        for number in 0..GUESTS.max(size / 10) {
            inputs.push("user", format!("person{number}"));
        }

        inputs.add_policies(size)?;
        inputs.add_spreadsheet(size / 5)?;
        inputs.add_edits(size * 3 / 2);
        inputs.add_meetings(size)?;
        inputs.add_series(size / 2)?;
        inputs.add_bookings(size);
        Ok(inputs)
    }

    pub(super) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(super) fn list(&self, name: &str) -> anyhow::Result<&[String]> {
        self.lists
            .get(name)
            .map(Vec::as_slice)
            .with_context(|| format!("no list or value is named {name}"))
    }

    /// Replaces each `${name}`.
    pub(super) fn expand(&self, template: &str, scope: &Scope) -> anyhow::Result<String> {
        let mut parts = template.split("${");
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = part.split_once('}').context("a placeholder is not closed")?;
            text += &self.value(name, scope)?;
            text += rest;
        }
        Ok(text)
    }

    /// Fails unless an output is as its step expects.
    pub(super) fn check(&self, step: &Step, output: &str, scope: &Scope) -> anyhow::Result<()> {
        if let Some(template) = &step.has {
            let text = self.expand(template, scope)?;
            ensure!(output.contains(&text), "{text:?} is missing");
        }
        if let Some(template) = &step.lacks {
            let text = self.expand(template, scope)?;
            ensure!(!output.contains(&text), "{text:?} is present");
        }
        if let Some(list) = &step.every {
            let words = output.split(|letter: char| !letter.is_ascii_alphanumeric());
            let ids: HashSet<&str> = words
                .filter(|word| word.ends_with(|letter: char| letter.is_ascii_digit()))
                .collect();
            let missing = self.list(list)?.iter().filter(|id| !ids.contains(id.as_str())).count();
            ensure!(missing == 0, "{missing} of the list {list:?} are missing");
        }
        Ok(())
    }

    fn value(&self, name: &str, scope: &Scope) -> anyhow::Result<String> {
        if let Some(value) = scope.values.get(name) {
            return Ok(value.clone());
        }
        if let Some(offset) = name.strip_prefix("day") {
            return Ok(self.day(offset.parse()?).to_string());
        }
        if let Some(offset) = name.strip_prefix("ical") {
            return Ok(compact(self.day(offset.parse()?)));
        }
        Ok(match name {
            "inputs" => self.directory().display().to_string(),
            "new" => format!("NEW{:05}", scope.serial),
            "serial" => scope.serial.to_string(),
            "free_day" => self.day(100 + scope.serial as i64).to_string(),
            _ => {
                let items = self.list(name)?;
                items[scope.index % items.len()].clone()
            }
        })
    }

    /// A fifth are to be approved, and another fifth amended.
    fn add_policies(&mut self, count: usize) -> anyhow::Result<()> {
        let mut publications = Vec::new();
        for number in 0..count {
            let id = format!("POL{number:05}");
            let age = self.rng.i64(30..1000);
            let mut payload = json!({
                "policy_id": id,
                "title": format!("{} {id}", self.subject()),
                "description": self.policy_text(),
                "start_date": self.day(-age).to_string(),
                "limit": self.rng.u32(10..1000),
            });
            match number % 5 {
                0 => {
                    payload["fasti:implement_by"] = json!(self.day(20).to_string());
                    self.push("approved", id.clone());
                }
                1 => self.push("amended", id.clone()),
                _ => self.push("published", id.clone()),
            }
            self.push("policy", id);
            publications.push(json!({ "type": "policy_start", "payload": payload }));
        }

        for batch in publications.chunks(POLICIES_PER_REQUEST) {
            self.push("policy_batch", json!(batch).to_string());
        }
        self.write("policies.json", &Value::Array(publications).to_string())
    }

    fn add_spreadsheet(&mut self, rows: usize) -> anyhow::Result<()> {
        let mut csv = String::from("policy_id,title,start_date,description\n");
        for number in 0..rows {
            let id = format!("ROW{number:05}");
            let title = self.subject();
            let text = self.policy_text();
            csv += &format!("{id},{title},{},\"{text}\"\n", self.day(-100));
            self.push("row", id);
        }
        self.write("policies.csv", &csv)
    }

    /// Versions of one text as JSON strings, each of which replaces a word of the one before.
    fn add_edits(&mut self, count: usize) {
        let text = self.policy_text();
        self.push("text", json!(text).to_string());

        let mut words: Vec<String> = text.split(' ').map(str::to_owned).collect();
        for number in 0..count {
            let position = self.rng.usize(..words.len());
            words[position] = format!("form{number}");
            self.push("edit", json!(words.join(" ")).to_string());
        }
    }

    /// `meetings.ics` has ten meetings for each policy. `archive.ics` has one, so that it fits into a request.
    fn add_meetings(&mut self, size: usize) -> anyhow::Result<()> {
        let mut meetings = String::new();
        for number in 0..size * 10 {
            let uid = format!("MTG{number:06}");
            let days_ago = number / MEETINGS_PER_DAY;
            let day = self.day(MONTH_DAYS as i64 - days_ago as i64);
            meetings += &self.meeting(&uid, number, day);
            if days_ago < MONTH_DAYS {
                self.push("month_meeting", uid.clone());
            }
            self.push("meeting", uid);
        }
        self.write("meetings.ics", &calendar(&meetings))?;

        let mut archive = String::new();
        for number in 0..size {
            let uid = format!("OLD{number:06}");
            archive += &self.meeting(&uid, number, self.day(-5000 - number as i64));
            self.push("archived", uid);
        }
        self.write("archive.ics", &calendar(&archive))
    }

    fn meeting(&mut self, uid: &str, number: usize, day: Date) -> String {
        let users = &self.lists["user"];
        let guests = (number..number + GUESTS).map(|seat| attendee(&users[seat % users.len()]));
        let guests: String = guests.collect();
        let hour = 9 + number % MEETINGS_PER_DAY;
        let title = self.subject();
        let description = format!("{}\n  {}", self.sentence(), self.sentence());

        format!(
            "BEGIN:VEVENT\nUID:{uid}\nDTSTAMP:20240101T000000Z\nDTSTART;TZID=America/Denver:{}T{hour:02}0000\nDURATION:PT1H\n\
             SUMMARY:{title} {uid}\nDESCRIPTION:{description}\nORGANIZER:mailto:ed@example.org\n{guests}END:VEVENT\n",
            compact(day),
        )
    }

    /// A daily meeting of eight, whose last occurrences up to a month from now were each moved and given a topic.
    fn add_series(&mut self, changed: usize) -> anyhow::Result<()> {
        let guests: String = (0..8).map(|number| attendee(&format!("guest{number}"))).collect();
        let occurrence = |day: &str, hour: u8, lines: &str| {
            format!(
                "BEGIN:VEVENT\nUID:series\nDTSTAMP:20240101T000000Z\nDTSTART:{day}T{hour:02}0000Z\nDURATION:PT1H\n{lines}\n\
                 ORGANIZER:mailto:ed@example.org\n{guests}END:VEVENT\n"
            )
        };

        let first_day = compact(self.day(-(changed as i64)));
        let mut events = occurrence(&first_day, 9, "SUMMARY:Standup\nRRULE:FREQ=DAILY");
        for number in 0..changed {
            let topic = format!("TOP{number:05}");
            let day = compact(self.day(MONTH_DAYS as i64 - number as i64));
            events += &occurrence(
                &day,
                10,
                &format!("SUMMARY:Topic {topic}\nRECURRENCE-ID:{day}T090000Z"),
            );
            if number < MONTH_DAYS {
                self.push("month_topic", topic.clone());
            }
            self.push("topic", topic);
        }

        self.write("series.ics", &calendar(&events))?;
        self.write("series-edited.ics", &calendar(&events.replacen("Topic", "Budget", 1)))
    }

    /// A larger organization has more rooms, each with one booking on each of the next days.
    fn add_bookings(&mut self, count: usize) {
        for number in 0..count {
            let room = format!("Room{}", number / BOOKINGS_PER_ROOM);
            let slot = number % BOOKINGS_PER_ROOM;
            let uid = format!("BKG{number:05}");
            let event = json!({
                "uid": uid,
                "title": format!("{} {uid}", self.subject()),
                "start": format!("{}T09:00:00", self.day(40 + slot as i64)),
                "duration": "PT1H",
                "timeZone": "America/Denver",
            });
            self.push("booking_request", json!({ "resource": room, "event": event }).to_string());
            self.push("booking", uid);
            if slot == 0 {
                self.push("room", room);
            }
        }
    }

    /// Numbered sections, each with a paragraph and a list.
    fn policy_text(&mut self) -> String {
        let mut sections = Vec::new();
        let mut bytes = 0;
        while bytes < POLICY_BYTES {
            let heading = format!("## {}. {}", sections.len() + 1, self.subject());
            let paragraph = [(); 4].map(|()| self.sentence()).join(" ");
            let list = [(); 2].map(|()| format!("- {}", self.sentence())).join("\n");
            let section = format!("{heading}\n\n{paragraph}\n\n{list}");
            bytes += section.len();
            sections.push(section);
        }
        sections.join("\n\n")
    }

    fn sentence(&mut self) -> String {
        let length = self.rng.usize(8..16);
        let words: Vec<&str> =
            (0..length).map(|_| VOCABULARY[self.rng.usize(..VOCABULARY.len())]).collect();
        format!("{} {} per Sec. {}.", self.subject(), words.join(" "), self.rng.u32(1..100))
    }

    fn subject(&mut self) -> &'static str {
        SUBJECTS[self.rng.usize(..SUBJECTS.len())]
    }

    fn day(&self, offset: i64) -> Date {
        self.today + offset.days()
    }

    fn push(&mut self, list: &'static str, item: String) {
        self.lists.entry(list).or_default().push(item);
    }

    fn write(&self, name: &str, content: &str) -> anyhow::Result<()> {
        Ok(fs::write(self.directory().join(name), content)?)
    }
}

fn attendee(name: &str) -> String {
    format!("ATTENDEE;CN={name};PARTSTAT=NEEDS-ACTION:mailto:{name}@example.org\n")
}

fn calendar(events: &str) -> String {
    let text =
        format!("BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Bench//EN\n{events}END:VCALENDAR\n");
    text.replace('\n', "\r\n")
}

/// A day as iCalendar writes it.
fn compact(day: Date) -> String {
    day.strftime("%Y%m%d").to_string()
}
