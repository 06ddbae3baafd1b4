//! Edits of a policy's meeting from a synced calendar, a calendar app and the API.
#![allow(clippy::unwrap_used)]

mod pasted;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::person::PersonRole;
use fasti_base::warning::WarningList as _;
use fasti_calendar::ical;
use fasti_core::Input;
use fasti_events::collection::{CalendarObject, Place};
use fasti_model::command::{
    AgendaQuery, Answer, Approve, ApproveChanges, CopyOutcome, CopyOwner, ImportCopy, ImportEdit,
    NewResource, Observation, Put, PutObject, Reject, RejectChanges, Resolve, Split, Version,
};
use fasti_model::systems::SubscriptionId;
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::notice::systems::Filter;
use fasti_state::calendars::copies::edit_notes;
use serde_json::{Value, json};

use crate::common::records::{heal, isolate};
use crate::common::systems::confirm_all;
use crate::policies::effective::offices::{Offices, reject};

/// The clock is on Tuesday, November 14, 2023.
const MONDAYS: [&str; 7] =
    ["11-06 09", "11-13 09", "11-20 09", "11-27 09", "12-04 09", "12-11 09", "12-18 09"];
const START: &str = "DTSTART;TZID=America/Denver:20231106T090000";
const END: &str = "END:VEVENT";
const SERVER: &str = "caldavs://calendar.example";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Route {
    Synced,
    App,
    Api,
}

const ROUTES: [Route; 3] = [Route::Synced, Route::App, Route::Api];

struct Meeting {
    offices: Offices,
    route: Route,
    subscription: SubscriptionId,
    uid: String,
    /// The series as its editor last fetched it.
    text: String,
}

impl Meeting {
    fn new(route: Route, rule: &str) -> Self {
        Self::among(Offices::new(), route, rule)
    }

    fn among(mut offices: Offices, route: Route, rule: &str) -> Self {
        let meeting = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": rule, "title": "Sync"});
        let payload =
            json!({"start_date": "2023-11-06", "end_date": "2023-12-24", "fasti:meeting": meeting});
        offices.publish("policy_update", payload).unwrap();
        let subscription = offices.subscribe(1, SERVER, "{}", Filter::default());
        offices.world.settle();
        let items = offices.reader(1).items("policies", "", 10).unwrap().items;
        let uid = items.into_iter().find(|item| item.uid.ends_with("meeting")).unwrap().uid;
        let mut meeting = Self { offices, route, subscription, uid, text: String::new() };
        meeting.fetch();
        meeting
    }

    fn weekly(route: Route) -> Self {
        Self::new(route, "FREQ=WEEKLY;BYDAY=MO")
    }

    fn fetch(&mut self) {
        let mut event = self.offices.reader(1).item_of(&self.uid).unwrap().unwrap().event;
        event.retain(|name, _| !name.starts_with("fasti:"));
        let text = ical::write(&[event]).replace("\r\n ", "").replace("\r\n", "\n");
        self.text = text.replace("DTEND;TZID=America/Denver:20231106T100000", "DURATION:PT1H");
    }

    fn edited(&self, replacements: &[(&str, &str)]) -> String {
        let (head, event) = self.text.split_once("BEGIN:VEVENT").unwrap();
        let replace = |text: String, (old, new): &(&str, &str)| {
            assert!(text.contains(old), "{old}: {text}");
            text.replacen(old, new, 1)
        };
        format!("{head}BEGIN:VEVENT{}", replacements.iter().fold(event.to_owned(), replace))
    }

    /// An exception that follows the series' component.
    fn exception(&self, regular: &str, start: &str) -> String {
        format!(
            "{END}\nBEGIN:VEVENT\nUID:{}\nSUMMARY:Sync\nDESCRIPTION:Required by policy YSP.\nSTATUS:CONFIRMED\n\
             RECURRENCE-ID{regular}\nDTSTART{start}\nDURATION:PT1H\n{END}",
            self.uid
        )
    }

    /// Returns everything that the editor is told.
    fn save(&mut self, replacements: &[(&str, &str)]) -> String {
        self.save_as(&self.uid.clone(), &self.edited(replacements))
    }

    /// Saves through the API, with a confirmation.
    fn put_confirmed(&mut self, replacements: &[(&str, &str)]) {
        let mut event = read(&self.edited(replacements));
        event.insert("fasti:calendar".into(), json!("policies"));
        let put = Put { uid: self.uid.clone(), event, condition: Condition::Always };
        self.offices.world.confirm(self.offices.all[1], put).unwrap();
        self.offices.world.settle();
    }

    fn save_as(&mut self, uid: &str, text: &str) -> String {
        let office = self.offices.all[1];
        let command = match self.route {
            Route::Synced => {
                // Each note has a later time than the last.
                self.offices.world.pass(1);
                let since = self.offices.world.wall();
                self.import(uid, text);
                let notes = edit_notes(&*self.offices.world.offices[&office].disk.0, SERVER);
                let new = notes.unwrap().into_iter().filter(|note| note.time >= since);
                return new.map(|note| note.text).collect();
            }
            Route::App => {
                let mut request = self.offices.put_request(&self.uid, &[]);
                if uid != self.uid {
                    request.place = Place { name: format!("{uid}.ics"), ..request.place };
                }
                let object = Box::new(CalendarObject::parse(text.as_bytes()).unwrap());
                PutObject { object, condition: Condition::Always, ..request }.into()
            }
            Route::Api => {
                let mut event = read(text);
                event.insert("fasti:calendar".into(), json!("policies"));
                Put { uid: uid.into(), event, condition: Condition::Always }.into()
            }
        };
        match self.offices.by(office, "bob", PersonRole::Editor, command) {
            Ok(_) if self.route == Route::App => {
                let item = self.offices.snapshot_for(1, "bob").reader().item_of(&self.uid);
                let text = item.unwrap().unwrap().event["description"].as_str().unwrap().to_owned();
                text.replace("Required by policy YSP.", "")
            }
            Ok(Answer::Written(written)) => written.warnings.texts().join(" "),
            Ok(_) => unreachable!(),
            Err(error) => format!("refused: {error}"),
        }
    }

    fn import(&mut self, uid: &str, text: &str) -> CopyOutcome {
        let edit = ImportEdit {
            subscription: self.subscription,
            uid: uid.into(),
            event: Some(read(text)),
            before: (uid == self.uid).then(|| (read(&self.text), Vec::new())),
            calendar: None,
            receipt: Vec::new(),
            owner: CopyOwner::Shared,
        };
        let office = self.offices.all[1];
        confirm_all(&mut self.offices.world, office);
        let outcome =
            self.offices.world.ask(office, ImportCopy { edit, observed: Observation::default() });
        self.offices.world.settle();
        assert!(matches!(outcome, Ok(CopyOutcome::Decided | CopyOutcome::Absorbed)), "{outcome:?}");
        outcome.unwrap()
    }

    /// The description of the series in the editor's calendar, after the deliveries that are due.
    fn shown_to_editor(&mut self) -> String {
        let event = if self.route == Route::App {
            self.offices.snapshot_for(1, "bob").reader().item_of(&self.uid).unwrap().unwrap().event
        } else {
            let office = self.offices.all[1];
            let mut all = confirm_all(&mut self.offices.world, office).into_iter();
            all.rfind(|attempt| attempt.delivery.uid == self.uid).unwrap().delivery.event
        };
        event["description"].as_str().unwrap().to_owned()
    }

    /// The day and hour of every timed occurrence at another office.
    fn starts(&self) -> Vec<String> {
        let (from, to) = ("2023-10-01T00:00:00".into(), "2024-02-01T00:00:00".into());
        let query = AgendaQuery {
            from,
            to,
            zone: "America/Denver".into(),
            limit: 1000,
            version: Version::Effective,
        };
        let reader = self.offices.reader(2);
        let all = reader.agenda(&query).unwrap().occurrences;
        let is_meeting = |uid: &str| {
            let event = reader.event(uid).unwrap().unwrap().event;
            event.contains_key("recurrenceRules")
                && event.get("status") != Some(&json!("cancelled"))
        };
        let start = |start: &str| start[5..13].replace('T', " ");
        all.iter().filter(|one| is_meeting(&one.uid)).map(|one| start(&one.start)).collect()
    }

    fn terms(&mut self) -> Value {
        self.offices.working_copy()["fasti:policy"].take()
    }

    /// The two saves of "this and following", from December 4 on.
    fn halves(&self) -> [(String, String); 2] {
        let until = self.text.split("UNTIL=").last().unwrap()[..16].to_owned();
        let following = self.edited(&[
            (&self.uid, "next"),
            (START, "DTSTART;TZID=America/Denver:20231206T110000"),
            ("BYDAY=MO", "BYDAY=WE"),
        ]);
        [
            (self.uid.clone(), self.edited(&[(&until, "20231204T065959Z")])),
            ("next".into(), following),
        ]
    }
}

fn read(text: &str) -> Object {
    ical::read(text.as_bytes()).events.remove(0).1
}

fn denver(time: &str) -> String {
    format!(";TZID=America/Denver:2023{time}0000")
}

#[test]
fn one_meeting_moves_and_moves_back() {
    for route in ROUTES {
        let mut meeting = Meeting::weekly(route);
        assert_eq!(meeting.starts(), MONDAYS);
        let regular = meeting.text.clone();
        // The app states the new start in UTC.
        let exception = meeting.exception(&denver("1127T09"), ":20231128T210000Z");
        assert_eq!(meeting.save(&[(END, &exception)]), "", "{route:?}");
        assert_eq!(meeting.terms()["movedMeetings"], json!({"2023-11-27": "2023-11-28T14:00"}));
        assert_eq!(meeting.starts()[2..5], ["11-20 09", "11-28 14", "12-04 09"]);
        meeting.fetch();
        assert_eq!(meeting.save_as(&meeting.uid.clone(), &regular), "", "{route:?}");
        assert_eq!(meeting.starts(), MONDAYS, "{route:?}");
    }
}

#[test]
fn a_new_time_or_rule_applies_from_today() {
    type Replacements<'a> = &'a [(&'a str, &'a str)];
    let cases: [(&str, Replacements<'_>, &[&str]); 5] = [
        (
            "FREQ=WEEKLY;BYDAY=MO",
            &[("1106T09", "1106T15")],
            &["11-06 09", "11-13 09", "11-20 15", "11-27 15", "12-04 15", "12-11 15", "12-18 15"],
        ),
        // Only the start names the weekday.
        (
            "FREQ=WEEKLY",
            &[("1106T09", "1109T09")],
            &[
                "11-06 09", "11-13 09", "11-16 09", "11-23 09", "11-30 09", "12-07 09", "12-14 09",
                "12-21 09",
            ],
        ),
        // This week has no meeting.
        (
            "FREQ=WEEKLY;INTERVAL=2;BYDAY=MO",
            &[("1106T09", "1108T09"), ("BYDAY=MO", "BYDAY=WE")],
            &["11-06 09", "11-22 09", "12-06 09", "12-20 09"],
        ),
        (
            "FREQ=WEEKLY;COUNT=4;BYDAY=MO",
            &[("1106T09", "1106T15")],
            &["11-06 09", "11-13 09", "11-20 15", "11-27 15"],
        ),
        (
            "FREQ=WEEKLY;BYDAY=MO",
            &[("FREQ=WEEKLY", "FREQ=MONTHLY"), ("BYDAY=MO", "BYDAY=1MO")],
            &["11-06 09", "11-13 09", "12-04 09"],
        ),
    ];
    for (route, (rule, edit, expected)) in
        ROUTES.into_iter().flat_map(|route| cases.map(|case| (route, case)))
    {
        let mut meeting = Meeting::new(route, rule);
        let told = meeting.save(edit);
        assert_eq!(meeting.starts(), expected, "{route:?} {rule}: {told}");
        assert!(
            told.contains("keep their time") && !told.contains("undone"),
            "{route:?} {rule}: {told}"
        );
    }
}

#[test]
fn this_and_following_leaves_one_meeting_in_either_order() {
    let expected = [&MONDAYS[..4], &["12-06 11", "12-13 11", "12-20 11"]].concat();
    for (route, is_reversed) in
        [Route::Synced, Route::App].into_iter().flat_map(|route| [(route, false), (route, true)])
    {
        let mut meeting = Meeting::weekly(route);
        let mut halves = meeting.halves();
        if is_reversed {
            halves.reverse();
        }
        let told = halves.map(|(uid, text)| meeting.save_as(&uid, &text));
        assert_eq!(meeting.starts(), expected, "{route:?} {told:?}");
        assert_eq!(told[1], "");
        assert!(meeting.offices.reader(2).event("next").unwrap().is_none());
        if (route, is_reversed) == (Route::App, false) {
            let news = meeting.offices.reader(1).news("policies", 0, u64::MAX, 1000).unwrap();
            assert!(format!("{news:?}").contains("next.ics"), "the app drops its own series");
        }
    }
    let mut meeting = Meeting::weekly(Route::Synced);
    let range = format!(";RANGE=THISANDFUTURE{}", denver("1204T09"));
    let exception = meeting.exception(&range, &denver("1206T11"));
    assert_eq!(meeting.save(&[(END, &exception)]), "");
    assert_eq!(meeting.starts(), expected);

    let mut meeting = Meeting::weekly(Route::Api);
    let rule =
        json!({"frequency": "weekly", "byDay": [{"day": "we"}], "until": "2023-12-24T23:59:59"});
    let patch = json!({"start": "2023-12-06T11:00:00", "recurrenceRules": [rule]});
    let split = Split {
        uid: meeting.uid.clone(),
        recurrence_id: "2023-12-04T09:00:00".parse().unwrap(),
        new_uid: "next".into(),
        patch: patch.as_object().unwrap().clone(),
        condition: Condition::Always,
        dry_run: false,
    };
    let [_, following] = meeting.offices.world.ask(meeting.offices.all[1], split).unwrap();
    meeting.offices.world.settle();
    assert_eq!(meeting.starts(), expected);
    assert_eq!(
        meeting.offices.reader(1).event(&following.uid).unwrap().unwrap().etag,
        following.etag
    );
}

#[test]
fn a_moved_meeting_keeps_its_moment_under_a_new_weekday_or_zone() {
    let moves = json!({"fasti:moved_meetings": {"2023-11-27": "2023-11-28T14:00"}});
    let wednesdays = [("1106T09", "1108T09"), ("BYDAY=MO", "BYDAY=WE")];
    let new_york = [(START, "DTSTART;TZID=America/New_York:20231106T090000")];
    for route in ROUTES {
        for (edit, expected) in [
            (&wednesdays[..], ["11-22 09", "11-28 14", "12-06 09"]),
            (&new_york[..], ["11-20 07", "11-28 14", "12-04 07"]),
        ] {
            let mut meeting = Meeting::weekly(route);
            meeting.offices.publish("policy_update", moves.clone()).unwrap();
            meeting.fetch();
            let told = meeting.save(edit);
            let starts = meeting.starts();
            assert!(
                starts.windows(3).any(|three| three == expected),
                "{route:?} {starts:?} {told}"
            );
        }
    }
}

#[test]
fn a_series_edit_passes_an_amendment_that_repeats_the_meeting() {
    let mut meeting = Meeting::weekly(Route::Synced);
    let same = meeting.terms()["meetings"][0].take();
    let amendment = json!({"fasti:from": "2023-12-04", "fasti:meeting": same});
    meeting.offices.publish("policy_update", amendment).unwrap();
    meeting.fetch();
    meeting.save(&[("1106T09", "1106T15")]);
    assert_eq!(meeting.starts()[2..], ["11-20 15", "11-27 15", "12-04 15", "12-11 15", "12-18 15"]);
}

#[test]
fn other_edits_are_refused_or_undone_with_a_reason() {
    let skip = format!("EXDATE{}\n{END}", denver("1127T09"));
    let add = format!("RDATE{}\n{END}", denver("1129T09"));
    let cases = [
        (END, skip.as_str(), "cannot be deleted"),
        ("STATUS:CONFIRMED", "STATUS:CANCELLED", "cannot be deleted"),
        ("UNTIL=20231225", "UNTIL=20231201", "cannot be deleted"),
        ("UNTIL=20231225", "UNTIL=20240301", "number of meetings"),
        (END, add.as_str(), "number of meetings"),
        ("SUMMARY:Sync", "SUMMARY:Mine", "only the time"),
        (START, "DTSTART:20231106T100000", "IANA time zone"),
        ("FREQ=WEEKLY", "FREQ=HOURLY", "daily to yearly"),
    ];
    for route in ROUTES {
        let mut meeting = Meeting::weekly(route);
        let terms = meeting.terms();
        for (old, new, reason) in cases {
            let told = meeting.save(&[(old, new)]);
            let is_refused = route == Route::Api || route == Route::App && new != "UNTIL=20231201";
            assert!(told.contains(reason), "{route:?} {new}: {told}");
            assert_eq!(told.starts_with("refused"), is_refused, "{route:?} {new}: {told}");
            assert_eq!(meeting.terms(), terms);
        }
        // The rest of a calendar's edit applies. A program's applies whole or not at all.
        let exception = meeting.exception(&denver("1127T09"), &denver("1128T14"));
        let told = meeting.save(&[("SUMMARY:Sync", "SUMMARY:Mine"), (END, &exception)]);
        let fourth = if route == Route::Api { "11-27 09" } else { "11-28 14" };
        assert!(told.contains("only the time") && meeting.starts()[3] == fourth, "{told}");
    }
}

#[test]
fn an_edit_of_an_approved_meeting_awaits_approval() {
    for route in ROUTES {
        let mut meeting = Meeting::weekly(route);
        meeting.offices.approve("YSP", &[]);
        meeting.fetch();
        let exception = meeting.exception(&denver("1127T09"), &denver("1128T14"));
        let told = meeting.save(&[(END, &exception)]);
        assert!(told.contains("approv"), "{route:?}: {told}");
        let exception = meeting.exception(&denver("1127T09"), &denver("1128T16"));
        let told = meeting.save(&[(END, &exception)]);
        if route == Route::Api {
            assert!(
                told.contains("needs a confirmation: this replaces a pending change"),
                "{told}"
            );
            meeting.put_confirmed(&[(END, &exception)]);
        } else {
            assert!(told.contains("in place of"), "{route:?}: {told}");
        }
        assert_eq!(meeting.starts(), MONDAYS);
        meeting.offices.approve("YSP", &[]);
        assert_eq!(meeting.starts()[3], "11-28 16");
        let item = meeting.offices.snapshot_for(1, "bob").reader().item_of(&meeting.uid);
        assert_eq!(item.unwrap().unwrap().event["description"], "Required by policy YSP.");
    }
}

#[test]
fn an_outdated_copy_does_not_overwrite_a_newer_move() {
    let mut meeting = Meeting::weekly(Route::Synced);
    let moves = json!({"fasti:moved_meetings": {"2023-11-27": "2023-11-29T08:00"}});
    meeting.offices.publish("policy_update", moves).unwrap();
    // Another office that shares the calendar wrote the same move.
    let same = meeting.exception(&denver("1127T09"), &denver("1129T08"));
    assert_eq!(meeting.save(&[(END, &same)]), "");
    let other = meeting.exception(&denver("1127T09"), &denver("1128T14"));
    assert!(meeting.save(&[(END, &other)]).contains("in the meantime"));
    assert_eq!(meeting.starts()[3], "11-29 08");
}

#[test]
fn a_reader_cannot_move_a_meeting() {
    let mut meeting = Meeting::weekly(Route::App);
    let request = meeting.offices.put_request(&meeting.uid, &[("20231106T09", "20231106T15")]);
    let office = meeting.offices.all[1];
    let refusal = meeting.offices.by(office, "rita", PersonRole::Reader, request.into());
    assert!(matches!(refusal, Err(ref error) if !matches!(error, CommandError::Invalid { .. })));
    assert_eq!(meeting.starts(), MONDAYS);
}

#[test]
fn a_restart_between_the_halves_of_a_split_leaves_one_meeting() {
    let expected = [&MONDAYS[..4], &["12-06 11", "12-13 11", "12-20 11"]].concat();
    for (route, is_reversed) in
        [Route::Synced, Route::App].into_iter().flat_map(|route| [(route, false), (route, true)])
    {
        let mut meeting = Meeting::weekly(route);
        let [mut first, mut second] = meeting.halves();
        if is_reversed {
            std::mem::swap(&mut first, &mut second);
        }
        let now = jiff::Timestamp::from_millisecond(meeting.offices.world.wall()).unwrap();
        let stamp = now.strftime("%Y%m%dT%H%M%SZ");
        let is_stamp =
            |line: &str| line.starts_with("DTSTAMP") || line.starts_with("LAST-MODIFIED");
        let lines = Vec::from_iter(second.1.lines().filter(|line| !is_stamp(line)));
        let stamped = format!("DTSTAMP:{stamp}\nLAST-MODIFIED:{stamp}\n{END}");
        meeting.save_as(&first.0, &first.1);
        // The calendar server has the second half while the node is down.
        meeting.offices.world.pass(if route == Route::Synced { 3_600_000 } else { 0 });
        meeting.offices.world.restart(meeting.offices.all[1]);
        meeting.offices.world.settle();
        meeting.save_as(&second.0, &lines.join("\n").replace(END, &stamped));
        assert_eq!(meeting.starts(), expected, "{route:?} {is_reversed}");
    }
}

#[test]
fn an_edit_of_a_meeting_leaves_its_policys_conflict_open() {
    let cases = [Route::Synced, Route::App].map(|route| [(route, false), (route, true)]);
    for (route, is_reversed) in cases.concat() {
        let mut meeting = Meeting::weekly(route);
        let halves = meeting.halves();
        let [core, denver, boston] = meeting.offices.all;
        // The newest edit restores the regular time, so the calendar still has one series.
        for (office, time) in [(core, "12:00"), (boston, "15:00"), (core, "09:00")] {
            if office == boston {
                meeting.offices.world.settle();
                isolate(&mut meeting.offices.world, boston);
            }
            let amended = json!({"time": time, "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "title": "Sync"});
            let amendments = json!({"2023-12-04": {"fasti:meeting": [amended]}});
            meeting.offices.world.pass(1000);
            meeting.offices.world.patch(
                office,
                "policy-YSP",
                json!({"fasti:policy": {"amendments": amendments}}),
            );
        }
        heal(&mut meeting.offices.world);
        assert_eq!(meeting.offices.world.conflicts(denver).len(), 1);

        for (uid, text) in [is_reversed, !is_reversed].map(|nth| &halves[usize::from(nth)]) {
            meeting.save_as(uid, text);
        }
        let conflicts = json!(meeting.offices.world.conflicts(denver)).to_string();
        assert!(conflicts.contains("15:00"), "{route:?} {is_reversed}: {conflicts}");
        assert!(!meeting.shown_to_editor().contains("ended a conflict"));
    }
}

#[test]
fn an_absorbed_series_stays_absorbed_until_it_is_deleted() {
    let mut meeting = Meeting::weekly(Route::Synced);
    let [(uid, shortened), (next, following)] = meeting.halves();
    meeting.import(&uid, &shortened);
    for _ in 0..2 {
        assert_eq!(meeting.import(&next, &following), CopyOutcome::Absorbed);
        meeting.offices.world.restart(meeting.offices.all[1]);
        meeting.offices.world.settle();
    }
    assert_eq!(meeting.starts().len(), MONDAYS.len());
}

#[test]
fn a_split_at_the_last_meeting_moves_it() {
    for (route, is_reversed) in
        [Route::Synced, Route::App].into_iter().flat_map(|route| [(route, false), (route, true)])
    {
        let mut meeting = Meeting::weekly(route);
        let rule = meeting.text.lines().rfind(|line| line.starts_with("RRULE")).unwrap();
        let single = meeting.edited(&[
            (&meeting.uid, "next"),
            (START, "DTSTART;TZID=America/Denver:20231220T110000"),
            (&format!("{rule}\n"), ""),
        ]);
        let shortened = meeting.edited(&[("UNTIL=20231225", "UNTIL=20231218")]);
        let mut halves = [(meeting.uid.clone(), shortened), ("next".into(), single)];
        if is_reversed {
            halves.reverse();
        }
        let told = halves.map(|(uid, text)| meeting.save_as(&uid, &text));
        assert_eq!(meeting.starts(), [&MONDAYS[..6], &["12-20 11"]].concat(), "{route:?} {told:?}");
        let next = meeting.offices.reader(2).event("next").unwrap();
        assert!(next.is_none_or(|next| next.event["status"] == "cancelled"), "{route:?}");
    }
}

#[test]
fn a_note_outlasts_a_restart_and_ends_with_a_rejection() {
    for route in [Route::Synced, Route::App] {
        let mut meeting = Meeting::weekly(route);
        meeting.offices.approve("YSP", &[]);
        meeting.fetch();
        meeting.save(&[(END, &meeting.exception(&denver("1127T09"), &denver("1128T14")))]);
        meeting.offices.world.attempts.clear();
        meeting.offices.world.restart(meeting.offices.all[1]);
        meeting.offices.world.settle();
        assert!(meeting.shown_to_editor().contains("was submitted for approval"), "{route:?}");
        let core = meeting.offices.all[0];
        meeting.offices.by(core, "ann", PersonRole::Approver, reject("Mondays stay")).unwrap();
        assert_eq!(meeting.shown_to_editor(), "Required by policy YSP.", "{route:?}");
    }
}

#[test]
fn a_pending_move_keeps_its_note_until_it_is_decided_itself() {
    for (decided, other) in [(Route::Synced, Route::App), (Route::App, Route::Synced)] {
        for is_approved in [true, false] {
            let mut meeting = Meeting::weekly(decided);
            // The other approver announces that it can decide changes separately.
            meeting.offices.world.input(meeting.offices.all[2], Input::Listening(Vec::new()));
            meeting.offices.world.settle_for(10);
            meeting.offices.approve("YSP", &[]);
            meeting.fetch();
            for (route, regular, start) in
                [(decided, "1127T09", "1128T14"), (other, "1204T09", "1205T14")]
            {
                meeting.route = route;
                meeting.save(&[(END, &meeting.exception(&denver(regular), &denver(start)))]);
            }
            let (policy, condition) = ("YSP".to_owned(), Condition::Always);
            let only = vec!["fasti:moved_meetings/2023-11-27".to_owned()];
            let decision = match is_approved {
                true => ApproveChanges {
                    approve: Approve { policy, supersedes: vec![], condition },
                    only,
                }
                .into(),
                false => RejectChanges {
                    reject: Reject { policy, reason: "No".into(), condition },
                    only,
                }
                .into(),
            };
            meeting
                .offices
                .by(meeting.offices.all[0], "ann", PersonRole::Approver, decision)
                .unwrap();
            let shown = meeting.shown_to_editor();
            assert!(
                shown.contains("was submitted for approval"),
                "{other:?} {is_approved}: {shown}"
            );
            meeting.route = decided;
            assert_eq!(
                meeting.shown_to_editor(),
                "Required by policy YSP.",
                "{decided:?} {is_approved}"
            );
        }
    }
}

#[test]
fn a_pending_move_keeps_its_note_beside_an_undone_edit() {
    let mut meeting = Meeting::weekly(Route::Synced);
    meeting.offices.approve("YSP", &[]);
    meeting.fetch();
    meeting.save(&[(END, &meeting.exception(&denver("1127T09"), &denver("1128T14")))]);
    let told = meeting.save(&[("SUMMARY:Sync", "SUMMARY:Mine")]);
    assert!(
        told.starts_with("was undone") && told.contains("An earlier edit was submitted"),
        "{told}"
    );
    meeting.offices.approve("YSP", &[]);
    assert_eq!(meeting.shown_to_editor(), "Required by policy YSP.");
}

#[test]
fn a_meeting_cannot_be_dragged_past_the_last_day() {
    for route in ROUTES {
        let mut meeting = Meeting::weekly(route);
        let told =
            meeting.save(&[(END, &meeting.exception(&denver("1218T09"), &denver("1227T09")))]);
        assert!(told.contains("only to days on which it is in force"), "{route:?}: {told}");
        assert_eq!(meeting.starts(), MONDAYS);
    }
}

#[test]
fn a_move_that_a_concurrent_weekday_leaves_without_its_day_is_a_conflict() {
    let wednesdays = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=WE"});
    for from in [None, Some("2023-12-04")] {
        let mut meeting = Meeting::weekly(Route::Api);
        let [core, denver, _] = meeting.offices.all;
        isolate(&mut meeting.offices.world, denver);
        let moved = json!({"recurrenceOverrides": {"2023-12-11T09:00:00": {"start": "2023-12-12T14:00:00"}}});
        meeting.offices.world.patch(core, &meeting.uid, moved);
        let mut payload = json!({"fasti:meeting": wednesdays});
        from.into_iter().for_each(|from| payload["fasti:from"] = json!(from));
        meeting.offices.publish("policy_update", payload).unwrap();
        heal(&mut meeting.offices.world);
        meeting.offices.world.settle();
        let conflicts = meeting.offices.world.conflicts(denver);
        assert_eq!(conflicts, meeting.offices.world.conflicts(core));
        let [conflict] = &conflicts[..] else { panic!("{from:?}: {conflicts:?}") };
        assert!(json!(conflict).to_string().contains("2023-12-12T14:00"), "{conflict:?}");
        let resolve = Resolve { conflict: conflict.id.clone(), keep: json!("as-written") };
        meeting.offices.world.ask(denver, resolve).unwrap();
        meeting.offices.world.settle();
        assert_eq!(meeting.offices.world.conflicts(core), []);
        assert!(meeting.starts().contains(&"12-13 09".to_owned()));
    }
}
