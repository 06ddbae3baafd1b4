//! Three offices keep their own calendar servers, and any of them changes a policy's weekly meeting for all.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::{Series, Zone, ical};
use fasti_tests::{Cluster, Radicale, fasti_with_faults, wait_for};
use jiff::civil::{Date, DateTime, Weekday};
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

const ZONE: &str = "America/Denver";
const OFFICES: [&str; 3] = ["Core", "Denver", "Boston"];
const CORE: usize = 0;
const DENVER: usize = 1;
const BOSTON: usize = 2;

struct Network {
    cluster: Cluster,
    servers: Vec<Radicale>,
    /// The policy's first day, a Monday. It runs for eight weeks.
    first: Date,
    home: tempfile::TempDir,
}

impl Network {
    fn new(offices: &[&str]) -> Self {
        let cluster = Cluster::of(&fasti_with_faults(), offices).unwrap();
        let (home, tmp) = (tempfile::tempdir().unwrap(), Path::new(env!("CARGO_TARGET_TMPDIR")));
        let start = |name: &&str| Radicale::start(&home.path().join(name), tmp).unwrap();
        let servers = Vec::from_iter(offices.iter().map(start));
        let today = zone().to_local(Timestamp::now()).date();
        let first = today.nth_weekday(2, Weekday::Monday).unwrap();
        let network = Self { cluster, servers, first, home };
        network.run(CORE, "policy four-eyes off");
        network.run(CORE, "resource add Hall");
        for (office, server) in network.servers.iter().enumerate() {
            let options = "--option look_every_s=1 --from beginning";
            network.run(office, &format!("subscription add Own {} {options}", server.target()));
        }
        network.run(
            CORE,
            &format!(
                "policy publish policy_start --policy A --title Safety --start {first} --end {} --meeting FREQ=WEEKLY;BYDAY=MO \
                 --meeting-time 09:00 --meeting-zone {ZONE} --meeting-title Review --meeting-room Hall",
                first + 55.days()
            ),
        );
        network
    }

    fn run(&self, office: usize, command: &str) -> String {
        self.cluster.nodes[office].call(&Vec::from_iter(command.split(' '))).unwrap()
    }

    fn get(&self, office: usize, path: &str) -> Value {
        self.cluster.nodes[office].api().get(path).unwrap()
    }

    /// An hour on a day of the policy, counted from 0.
    fn at(&self, day: i32, hour: i8) -> DateTime {
        (self.first + day.days()).at(hour, 0, 0, 0)
    }

    /// The names and unfolded texts of a calendar's items.
    fn items(&self, office: usize) -> Vec<(String, String)> {
        let files = fs::read_dir(self.servers[office].folder()).unwrap().flatten();
        let names = files.map(|file| file.file_name().into_string().unwrap());
        let read = |name: String| {
            let text = fs::read_to_string(self.servers[office].folder().join(&name)).ok()?;
            Some((name, text.replace("\r\n", "\n").replace("\n ", "")))
        };
        names.filter(|name| !name.starts_with('.')).filter_map(read).collect()
    }

    fn has(&self, office: usize, words: &str) -> bool {
        self.items(office).iter().any(|(_, text)| text.contains(words))
    }

    /// The item of the series that begins at a time.
    fn series(&self, office: usize, start: DateTime) -> (String, String) {
        let line = format!("DTSTART{}", local(start));
        let is_series =
            |(_, text): &(String, String)| text.contains(&line) && text.contains("BYDAY");
        self.items(office).into_iter().find(is_series).unwrap()
    }

    /// The starts of all meetings in a calendar, with any duplicates.
    fn meetings(&self, office: usize) -> Vec<DateTime> {
        let items = self.items(office).into_iter();
        let events = items.flat_map(|(_, text)| ical::read(text.as_bytes()).events);
        let mut starts = Vec::new();
        for (_, event) in events.filter(|(_, event)| event.contains_key("recurrenceRules")) {
            if event.get("status").is_none_or(|status| status != "cancelled") {
                let series = Series::new(Arc::new(event)).unwrap();
                let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &zone(), 100);
                starts.extend(found.occurrences.iter().map(|one| one.start));
            }
        }
        starts.sort();
        starts
    }

    /// The starts of the bookings that hold the room.
    fn bookings(&self, office: usize) -> Vec<DateTime> {
        let all = self.get(office, "/v1/bookings?state=settled");
        let start = |booking: &Value| zone().to_local(text(&booking["start"]).parse().unwrap());
        let mut starts = Vec::from_iter(all["bookings"].as_array().unwrap().iter().map(start));
        starts.sort();
        starts
    }

    /// Every calendar and the room have these meetings, and every office's report has these terms.
    #[track_caller]
    fn assert_all_follow(&self, meetings: &[DateTime], terms: &[String]) {
        for office in 0..self.servers.len() {
            self.becomes(|| self.meetings(office), meetings.to_vec());
            self.becomes(|| self.bookings(office), meetings.to_vec());
        }
        for office in 0..self.servers.len() {
            let report = || self.get(office, "/v1/report?policy=A")["policies"][0].take();
            let confirmations = || {
                let versions = report()["versions"].as_array().unwrap().clone();
                let current = versions.iter().find(|version| version["current"] == true);
                current.map(|version| version["totals"]["confirmed"].clone())
            };
            self.becomes(confirmations, Some(json!(self.servers.len())));
            let adopted = self.adopted_terms(office);
            assert!(terms.iter().all(|term| adopted.contains(term)), "{terms:?}: {adopted}");
        }
    }

    #[track_caller]
    fn becomes<T: PartialEq + Debug>(&self, read: impl Fn() -> T, expected: T) {
        let is_so = || {
            std::thread::sleep(Duration::from_millis(100));
            Ok(read() == expected)
        };
        if wait_for("a result", is_so).is_err() {
            let offices = 0..self.servers.len();
            let states = offices.map(|office| self.run(office, "subscription show Own"));
            assert_eq!(read(), expected, "{}", String::from_iter(states));
        }
    }

    /// Saves an exception, as RFC 5545, section 3.8.4.4 describes.
    fn move_one(&self, office: usize, series: DateTime, regular: DateTime, start: DateTime) {
        let (name, item) = self.series(office, series);
        let exception = main_component(&item, &["RRULE", "DTSTART", "DTEND", "DURATION"]);
        let (regular, start) = (local(regular), local(start));
        let exception = format!(
            "{exception}RECURRENCE-ID{regular}\nDTSTART{start}\nDURATION:PT1H\nEND:VEVENT\n"
        );
        let item = item.replace("END:VCALENDAR", &(exception + "END:VCALENDAR"));
        self.servers[office].write(&name, &item).unwrap();
    }

    /// "This and following": ends the series on the eve of `cut`, and saves a new one on Wednesdays.
    fn move_to_wednesdays(&self, office: usize, cut: DateTime, start: DateTime) {
        let (name, item) = self.series(office, self.at(0, 9));
        let old_rule = item.lines().find(|line| line.starts_with("RRULE:FREQ=WEEKLY")).unwrap();
        let until = zone().to_timestamp(cut - 1.day()).unwrap().strftime("%Y%m%dT%H%M%SZ");
        let replaced = ["RRULE", "DTSTART", "DTEND", "DURATION", "UID", "X-FASTI"];
        let following = format!(
            "{}{}UID:following\nDTSTART{}\nDURATION:PT1H\n{}\nEND:VEVENT\nEND:VCALENDAR\n",
            item.split("BEGIN:VEVENT").next().unwrap(),
            main_component(&item, &replaced),
            local(start),
            old_rule.replace("BYDAY=MO", "BYDAY=WE"),
        );
        let shortened =
            item.replace(old_rule, &format!("RRULE:FREQ=WEEKLY;BYDAY=MO;UNTIL={until}"));
        self.servers[office].write(&name, &shortened).unwrap();
        self.servers[office].write("following.ics", &following).unwrap();
    }

    /// The terms and amendments in an office's report.
    fn adopted_terms(&self, office: usize) -> String {
        let report = &self.get(office, "/v1/report?policy=A")["policies"][0]["compliance"];
        format!("{} {}", report["fields"], report["timeline"])
    }

    fn problem(&self, office: usize) -> String {
        text(&self.get(office, "/v1/subscriptions/Own")["problem"]).to_owned()
    }

    fn status(&self, uid: &str) -> Value {
        self.cluster.nodes[CORE].api().event(uid).unwrap().unwrap_or_default()["status"].take()
    }
}

fn zone() -> Zone {
    Zone::iana(ZONE).unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn local(time: DateTime) -> String {
    format!(";TZID={ZONE}:{}", time.strftime("%Y%m%dT%H%M%S"))
}

/// The series' own component, without these properties and its last line.
fn main_component(item: &str, without: &[&str]) -> String {
    let component = item.split("BEGIN:VEVENT\n").skip(1).find(|one| one.contains("RRULE")).unwrap();
    let lines = component.lines().take_while(|line| *line != "END:VEVENT");
    let kept = lines.filter(|line| !without.iter().any(|name| line.starts_with(name)));
    format!("BEGIN:VEVENT\n{}\n", Vec::from_iter(kept).join("\n"))
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn any_office_moves_the_weekly_meeting_and_all_follow() {
    let network = Network::new(&OFFICES);
    let at = |day, hour| network.at(day, hour);
    let term = |time: DateTime| time.strftime("%FT%R").to_string();
    let mut meetings = Vec::from_iter((0..8).map(|week| at(7 * week, 9)));
    let mut terms = vec!["BYDAY=MO".to_owned()];
    network.assert_all_follow(&meetings, &terms);

    // During a partition, Boston moves one meeting, and Denver changes the weekday from the fifth week on.
    network.cluster.divide(&[&[CORE, BOSTON], &[DENVER]]).unwrap();
    network.move_one(BOSTON, at(0, 9), at(7, 9), at(8, 14));
    network.move_to_wednesdays(DENVER, at(28, 9), at(30, 10));
    let mut in_denver = meetings.clone();
    in_denver[4..].copy_from_slice(&[30, 37, 44, 51].map(|day| at(day, 10)));
    meetings[1] = at(8, 14);
    network.becomes(|| network.meetings(CORE), meetings.clone());
    network.becomes(|| network.has(DENVER, "UID:following"), false);
    network.becomes(|| network.meetings(DENVER), in_denver.clone());
    network.cluster.divide(&[&[CORE, DENVER, BOSTON]]).unwrap();
    meetings[4..].copy_from_slice(&in_denver[4..]);
    terms.extend([term(at(8, 14)), "BYDAY=WE".to_owned()]);
    network.assert_all_follow(&meetings, &terms);
    assert_eq!(network.get(CORE, "/v1/conflicts")["conflicts"], json!([]));
    assert_eq!(network.status("following"), Value::Null, "no second series reached the network");
    network.becomes(
        || [CORE, DENVER, BOSTON].map(|office| network.problem(office)).concat(),
        String::new(),
    );

    // With approval required, a move waits, and the editor's copy says so.
    network.run(CORE, "policy approve A --yes");
    network.run(CORE, "policy require-approval on");
    network.assert_all_follow(&meetings, &terms);
    network.move_one(BOSTON, at(30, 10), at(37, 10), at(38, 15));
    network.becomes(|| network.has(BOSTON, "was submitted for approval"), true);
    network.becomes(|| network.has(DENVER, "is pending approval"), true);
    network.assert_all_follow(&meetings, &terms);
    let adopted = network.adopted_terms(DENVER);
    assert!(!adopted.contains(&term(at(38, 15))), "{adopted}");
    network.cluster.wait_until_equal().unwrap();
    network.run(CORE, "policy approve A");
    meetings[5] = at(38, 15);
    terms.push(term(at(38, 15)));
    network.assert_all_follow(&meetings, &terms);
    assert!(!network.has(BOSTON, "was submitted"));

    // A meeting that is moved onto another booking does not get the room.
    let taken = at(15, 9);
    network.run(CORE, "policy require-approval off");
    network
        .run(CORE, &format!("booking add Hall --start {taken} --time-zone {ZONE} --title Choir"));
    network.cluster.wait_until_equal().unwrap();
    network.move_one(DENVER, at(0, 9), at(14, 9), taken);
    network.becomes(|| network.has(DENVER, "was submitted for approval"), true);
    network.cluster.wait_until_equal().unwrap();
    network.run(CORE, "policy approve A");
    meetings[2] = taken;
    for office in [CORE, DENVER, BOSTON] {
        network.becomes(|| network.meetings(office), meetings.clone());
        network.becomes(|| network.has(office, "[Room taken"), true);
        network.becomes(|| network.bookings(office), meetings.clone());
    }
    assert_eq!(BTreeSet::from_iter(network.bookings(CORE)).len(), meetings.len());
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_pasted_meeting_is_a_move_or_no_required_meeting() {
    let network = Network::new(&OFFICES[..2]);
    let mut meetings = Vec::from_iter((0..8).map(|week| network.at(7 * week, 9)));
    network.assert_all_follow(&meetings, &[]);
    let (name, series) = network.series(DENVER, meetings[0]);
    let paste = |uid: &str, start: DateTime, title: &str| {
        let replaced = ["RRULE", "DTSTART", "DTEND", "DURATION", "UID", "SUMMARY"];
        let item = format!(
            "{}{}UID:{uid}\nSUMMARY:{title}\nDTSTART{}\nDURATION:PT1H\nEND:VEVENT\nEND:VCALENDAR\n",
            series.split("BEGIN:VEVENT").next().unwrap(),
            main_component(&series, &replaced),
            local(start),
        );
        network.servers[DENVER].write(&format!("{uid}.ics"), &item).unwrap();
    };

    // The paste is synced before the cut.
    paste("pasted", network.at(9, 9), "Review");
    network.becomes(
        || network.has(DENVER, "cannot be copied") && !network.has(DENVER, "UID:pasted"),
        true,
    );
    let cut = format!("EXDATE{}\nEND:VEVENT", local(meetings[1]));
    let noted = network.series(DENVER, meetings[0]).1;
    network.servers[DENVER].write(&name, &noted.replace("END:VEVENT", &cut)).unwrap();
    meetings[1] = network.at(9, 9);
    network.assert_all_follow(&meetings, &[]);
    network.becomes(|| network.has(DENVER, "undone"), false);
    assert_eq!(network.status("pasted"), Value::Null);

    // A renamed copy reaches all calendars, and none shows it as required.
    paste("own", network.at(17, 9), "Prep");
    for office in [CORE, DENVER] {
        let claims = || {
            let (_, text) =
                network.items(office).into_iter().find(|(_, text)| text.contains("UID:own"))?;
            Some(text.contains("Required by") || text.contains("Hall"))
        };
        network.becomes(claims, Some(false));
    }
    assert!(network.has(DENVER, "not part of policy") && !network.has(CORE, "not part of policy"));
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn deletions_restores_and_reminders_stay_at_their_office() {
    let mut network = Network::new(&OFFICES[..2]);
    let meetings = Vec::from_iter((0..8).map(|week| network.at(7 * week, 9)));
    network.assert_all_follow(&meetings, &[]);

    // A reminder and a color are no edit, and outlast the next one.
    let personal = "COLOR:teal\nBEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:Soon\nTRIGGER:-PT15M\nEND:VALARM\nEND:VEVENT";
    let (name, series) = network.series(DENVER, meetings[0]);
    let policy = network.servers[DENVER].read("policy-A.ics").unwrap().unwrap().1;
    let history = || network.run(CORE, "event history policy-A");
    let before = history();
    network.servers[DENVER].write("policy-A.ics", &policy.replace("END:VEVENT", personal)).unwrap();
    // Deleting a meeting may only mean staying away.
    let skipped = format!("EXDATE{}\n{personal}", local(meetings[1]));
    network.servers[DENVER].write(&name, &series.replace("END:VEVENT", &skipped)).unwrap();
    network.becomes(|| network.has(DENVER, "An edit in this calendar was undone"), true);
    network.becomes(|| network.problem(DENVER).contains("cannot be deleted"), true);
    network.assert_all_follow(&meetings, &[]);
    assert_eq!(history(), before);
    network.run(CORE, "policy publish policy_update --policy A --title Fire --meeting-title Drill");
    network.becomes(|| network.has(DENVER, "SUMMARY:Fire") && !network.has(DENVER, "undone"), true);
    for (name, text) in network.items(DENVER) {
        assert!(text.contains("TRIGGER:-PT15M") && text.contains("COLOR:teal"), "{name}: {text}");
    }
    assert!(!network.has(CORE, "VALARM") && !network.has(CORE, "teal"));
    network.assert_all_follow(&meetings, &[]);

    // The server returns to a backup that lacks a newer policy and an appointment.
    let (folder, backup) = (network.servers[DENVER].folder(), network.home.path().join("backup"));
    let copy = |from: &Path, to: &Path| {
        assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
    };
    copy(&folder, &backup);
    network.run(CORE, "policy publish policy_start --policy B --title Newer --start 2090-01-01");
    network.becomes(|| network.has(DENVER, "Newer"), true);
    // Once the appointment is imported, the node has a sync token that the backup lacks.
    let lunch = "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:lunch\nSUMMARY:Lunch\nSTATUS:CONFIRMED\n\
                 DTSTAMP:20260101T000000Z\nDTSTART:20900102T120000Z\nEND:VEVENT\nEND:VCALENDAR\n";
    network.servers[DENVER].write("lunch.ics", lunch).unwrap();
    network.becomes(|| network.status("lunch"), json!("confirmed"));
    for is_node_stopped in [false, true] {
        network
            .becomes(|| network.get(DENVER, "/v1/subscriptions/Own")["pending"].take(), json!(0));
        if is_node_stopped {
            network.cluster.nodes[DENVER].stop().unwrap();
        }
        network.servers[DENVER].end();
        fs::remove_dir_all(&folder).unwrap();
        copy(&backup, &folder);
        network.servers[DENVER].go_on().unwrap();
        if is_node_stopped {
            network.cluster.nodes[DENVER].start().unwrap();
        }
        network.becomes(|| network.problem(DENVER).contains("2 events were deleted"), true);
        network.cluster.wait_until_equal().unwrap();
        assert_eq!([network.status("policy-B"), network.status("lunch")], ["confirmed"; 2]);
        network.run(DENVER, "subscription resolve Own --keep fasti");
        network.becomes(|| network.has(DENVER, "Newer") && network.has(DENVER, "Lunch"), true);
    }
    network.becomes(|| network.get(DENVER, "/v1/subscriptions/Own")["pending"].take(), json!(0));

    // Canceling a policy's copy is held, and the operator rejects it.
    let policy = network.servers[DENVER].read("policy-B.ics").unwrap().unwrap().1;
    network.servers[DENVER]
        .write("policy-B.ics", &policy.replace("CONFIRMED", "CANCELLED"))
        .unwrap();
    network
        .becomes(|| network.problem(DENVER).contains("1 policies were deleted or canceled"), true);
    network.run(DENVER, "subscription resolve Own --keep fasti");
    network.becomes(|| network.has(DENVER, "CANCELLED"), false);
    network.becomes(|| network.problem(DENVER).contains("held"), false);

    // Deleting a policy needs an operator, and holds no other deletion.
    network.servers[DENVER].delete("policy-B.ics").unwrap();
    network.becomes(|| network.problem(DENVER).contains("1 policies were deleted"), true);
    // The server reports this deletion after a restart, so it is no restore.
    network.cluster.nodes[DENVER].stop().unwrap();
    network.servers[DENVER].delete("lunch.ics").unwrap();
    network.cluster.nodes[DENVER].start().unwrap();
    network.becomes(|| network.status("lunch"), json!("cancelled"));
    assert_eq!(network.status("policy-B"), "confirmed");
    network.run(DENVER, "subscription resolve Own --keep remote");
    network.becomes(|| network.status("policy-B"), json!("cancelled"));
}
