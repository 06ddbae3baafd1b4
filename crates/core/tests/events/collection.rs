//! Calendars as apps see them: what two people change at once, what has changed, what left, and who did it.
#![allow(missing_docs, clippy::unwrap_used)]

use crate::common;
mod invited;
mod objects;

use common::World;
use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::ical;
use fasti_events::collection::{Place, content, uid_beside};
use fasti_model::command::{
    AgendaQuery, Call, Cancel, Command, Discard, EditCalendar, History, Patch, Put, Resolve, Save,
    Version,
};
use fasti_query::{ItemHead, News, Reader};
use fasti_replication::statement::Remove;
use serde_json::{Value, json};

const TALK: &str = "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//App//EN\nBEGIN:VEVENT\nUID:talk@app\nDTSTAMP:20300101T000000Z\n\
                    DTSTART;TZID=America/Denver:20300401T090000\nDURATION:PT1H\nSUMMARY:Talk\nLOCATION:Room 1\n\
                    X-APP-MOOD;X-P=1:good\nEND:VEVENT\nEND:VCALENDAR\n";

fn place(calendar: &str, name: &str) -> Place {
    Place { calendar: calendar.into(), name: name.into() }
}

fn event(text: &str) -> Object {
    let mut events = ical::read(text.as_bytes()).events;
    assert_eq!(events.len(), 1, "{text}");
    events.remove(0).1
}

/// Two offices whose people have calendar apps.
struct Apps {
    world: World,
    denver: OfficeId,
    boston: OfficeId,
}

impl Apps {
    fn new() -> Self {
        let (world, offices) = World::of(2);
        Self { world, denver: offices[0], boston: offices[1] }
    }

    fn try_save(
        &mut self,
        office: OfficeId,
        text: &str,
        place: Place,
        condition: Condition,
    ) -> Result<Written, CommandError> {
        let uid = "talk@app".to_owned();
        let save = Save { uid, event: event(text), place, condition };
        self.world.ask(office, save)
    }

    fn save(&mut self, office: OfficeId, text: &str) -> Written {
        let place = place("default", "talk@app.ics");
        self.try_save(office, text, place, Condition::Always).unwrap()
    }

    fn discard(&mut self, office: OfficeId) -> Result<Written, CommandError> {
        let (uid, condition) = ("talk@app".to_owned(), Condition::Always);
        self.world.ask(office, Discard { uid, condition })
    }

    /// As an app gets it.
    fn text(&mut self, office: OfficeId) -> String {
        let view = self.world.event(office, "talk@app").unwrap();
        ical::write(&[content(&view.event)]).replace("\r\n", "\n")
    }

    fn reader(&self, office: OfficeId) -> Reader<'_> {
        Reader::office(&*self.world.offices[&office].disk.0)
    }

    fn last_number(&self, office: OfficeId) -> u64 {
        self.reader(office).last_number().unwrap()
    }

    fn news(&self, office: OfficeId, calendar: &str, since: u64) -> Vec<News> {
        let last = self.last_number(office);
        let (news, end) = self.reader(office).news(calendar, since, last, 100).unwrap();
        assert_eq!(end, last);
        news.into_iter().map(|it| it.1).collect()
    }

    fn changed(&self, office: OfficeId, calendar: &str, since: u64) -> Vec<ItemHead> {
        let news = self.news(office, calendar, since).into_iter();
        news.filter_map(|it| if let News::Changed(head) = it { Some(head) } else { None }).collect()
    }

    fn departed(&self, office: OfficeId, calendar: &str, since: u64) -> Vec<String> {
        let news = self.news(office, calendar, since).into_iter();
        news.filter_map(|it| if let News::Departed(name) = it { Some(name) } else { None })
            .collect()
    }
}

#[test]
fn two_people_change_parts_of_one_event_apart_and_lose_nothing() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    apps.world.cut(denver, boston);
    let before = apps.text(denver);
    assert!(before.contains("X-APP-MOOD;X-P=1:good"), "{before}");
    // Each app writes the whole event, and one of them in its own way.
    apps.save(denver, &TALK.replace("SUMMARY:Talk", "SUMMARY:A better talk"));
    apps.save(
        boston,
        &before.replace("LOCATION:Room 1", "LOCATION:Room 2").replace("PT1H", "PT2H"),
    );
    apps.world.link(denver, boston);
    apps.world.settle();
    apps.world.assert_agreed();
    let text = apps.text(denver);
    for line in
        ["SUMMARY:A better talk", "LOCATION:Room 2", "DURATION:PT2H", "X-APP-MOOD;X-P=1:good"]
    {
        assert!(text.contains(line), "{line}: {text}");
    }
    assert_eq!(apps.world.conflicts(denver), []);
}

#[test]
fn a_conflict_says_what_people_changed_and_not_how_their_apps_wrote_it() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    apps.world.cut(denver, boston);
    apps.discard(denver).unwrap();
    apps.save(boston, &TALK.replace("SUMMARY:Talk", "SUMMARY;LANGUAGE=en:Walk"));
    apps.world.link(denver, boston);
    apps.world.settle();
    let conflict = apps.world.conflicts(denver).remove(0);
    let values: Vec<Value> = conflict.values.into_iter().map(|it| it.value).collect();
    assert_eq!(values, [json!({ "status": "cancelled" }), json!({ "title": "Walk" })]);
}

#[test]
fn moved_by_one_and_lengthened_by_the_other_asks_with_both_whole_times() {
    let single = TALK.replace("DURATION:PT1H", "DTEND;TZID=America/Denver:20300401T100000");
    let series = "UID:talk@app\nDTSTART;TZID=America/Denver:20300325T090000\nDURATION:PT1H\nRRULE:FREQ=WEEKLY\n\
                  END:VEVENT\nBEGIN:VEVENT\nUID:talk@app\nRECURRENCE-ID:20300401T150000Z";
    let occurrence = single.replace("UID:talk@app", series);
    let hours = [("14", "15"), ("09", "12"), ("14", "17")];
    for (text, kept) in
        [&single, &occurrence].into_iter().flat_map(|it| [(it, 0), (it, 1), (it, 2)])
    {
        let at = |(from, to): (&str, &str)| {
            text.replace("01T09", &format!("01T{from}")).replace("01T10", &format!("01T{to}"))
        };
        let mut apps = Apps::new();
        let (denver, boston) = (apps.denver, apps.boston);
        apps.save(denver, text);
        apps.world.settle();
        apps.world.cut(denver, boston);
        apps.save(denver, &at(hours[0]));
        apps.save(boston, &at(hours[1]));
        apps.world.link(denver, boston);
        apps.world.settle();
        let open = apps.world.conflicts(denver);
        assert_eq!(open, apps.world.conflicts(boston));
        let [conflict] = &open[..] else { panic!("{open:?}") };
        let ends: Vec<&Value> = conflict.values.iter().map(|it| &it.value["end"]).collect();
        assert_eq!(ends, ["2030-04-01T15:00:00", "2030-04-01T12:00:00"]);

        let keep = conflict.choices[kept].keep.clone();
        apps.world.ask(boston, Resolve { conflict: conflict.id.clone(), keep }).unwrap();
        apps.world.settle();
        apps.world.assert_agreed();
        assert_eq!(apps.world.conflicts(denver), []);
        let shown = apps.text(denver);
        for line in at(hours[kept]).lines().filter(|it| it.contains("Denver:20300401")) {
            assert!(shown.contains(line), "{line}: {shown}");
        }
    }
}

#[test]
fn what_an_app_never_heard_of_stays() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    apps.save(denver, TALK);
    apps.world.patch(
        denver,
        "talk@app",
        json!({ "fasti:policy/id": "YSP", "example.com:cost": 3 }),
    );
    let written = apps.save(denver, &TALK.replace("Talk", "Walk"));
    assert!(!written.created);
    let view = apps.world.event(denver, "talk@app").unwrap();
    assert_eq!(view.event["fasti:policy/id"], "YSP");
    assert_eq!(view.event["example.com:cost"], 3);
    assert_eq!(view.event["title"], "Walk");
    // What is said again is no change.
    let again = apps.save(denver, &TALK.replace("Talk", "Walk"));
    assert_eq!((again.entry, again.etag), (written.entry, view.etag));
}

#[test]
fn what_was_deleted_is_gone_from_its_calendar_and_cancelled_elsewhere() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.discard(denver).unwrap();
    apps.world.settle();
    assert_eq!(apps.world.event(boston, "talk@app").unwrap().event["status"], "cancelled");
    let query = AgendaQuery {
        from: "2030-01-01T00:00:00".into(),
        to: "2031-01-01T00:00:00".into(),
        zone: "America/Denver".into(),
        limit: 10,
        version: Version::Working,
    };
    assert_eq!(apps.world.ask(boston, query).unwrap().occurrences, []);
    assert_eq!(apps.reader(boston).items("default", "", 10).unwrap().items, []);
    assert_eq!(apps.reader(boston).item("default", "talk@app.ics").unwrap(), None);
    assert_eq!(apps.departed(boston, "default", 0), ["talk@app.ics"]);
    assert_eq!(apps.discard(denver).unwrap_err(), CommandError::UnknownEvent("talk@app".into()));
    // Put in anew, it is what it is put in as, with nothing of what it was.
    let anew = TALK.replace("LOCATION:Room 1\n", "");
    let place = place("default", "talk@app.ics");
    let written = apps.try_save(denver, &anew, place, Condition::Absent).unwrap();
    assert!(written.created);
    let view = apps.world.event(denver, "talk@app").unwrap();
    assert_eq!(view.event.get("status"), None);
    assert_eq!(view.event.get("locations"), None);
}

#[test]
fn conditions_are_about_what_is_in_the_calendar() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    let here = || place("default", "talk@app.ics");
    let missing = apps.try_save(denver, TALK, here(), Condition::Exists).unwrap_err();
    assert_eq!(missing, CommandError::Precondition { now: None });
    let written = apps.try_save(denver, TALK, here(), Condition::Absent).unwrap();
    assert!(apps.try_save(denver, TALK, here(), Condition::Absent).is_err());
    let stale = Condition::Matches(vec!["0".into()]);
    assert_eq!(
        apps.try_save(denver, TALK, here(), stale).unwrap_err(),
        CommandError::Precondition { now: Some(written.etag.clone()) }
    );
    let fresh = Condition::Matches(vec![written.etag]);
    apps.try_save(denver, &TALK.replace("Talk", "Walk"), here(), fresh).unwrap();
    for bad in [place("", "a.ics"), place("default", ".."), place("default", &"x".repeat(260))] {
        let refused = apps.try_save(denver, TALK, bad, Condition::Always).unwrap_err();
        assert!(matches!(refused, CommandError::Invalid { .. }), "{refused:?}");
    }
}

#[test]
fn what_left_a_calendar_is_known_to_have_been_there() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    let start = apps.last_number(denver);
    apps.try_save(denver, TALK, place("work", "1.ics"), Condition::Absent).unwrap();
    let known = apps.last_number(denver);
    // Under another name, into another calendar, and changed there.
    apps.try_save(denver, TALK, place("work", "2.ics"), Condition::Always).unwrap();
    apps.try_save(denver, TALK, place("home", "2.ics"), Condition::Always).unwrap();
    apps.save_at_home("SUMMARY:Elsewhere");
    assert_eq!(apps.departed(denver, "work", known), ["1.ics", "2.ics"]);
    assert_eq!(apps.departed(denver, "home", known), [""; 0]);
    assert_eq!(apps.departed(denver, "other", known), [""; 0]);
    // Who never heard of it there may be told, and may not; but never of other calendars.
    assert_eq!(apps.departed(denver, "home", start), [""; 0]);
    let changed = apps.changed(denver, "home", known);
    assert_eq!(changed.iter().map(|it| &*it.name).collect::<Vec<_>>(), ["2.ics"]);
    apps.discard(denver).unwrap();
    assert_eq!(apps.departed(denver, "home", known), ["2.ics"]);
}

impl Apps {
    fn save_at_home(&mut self, summary: &str) {
        let text = TALK.replace("SUMMARY:Talk", summary);
        let denver = self.denver;
        self.try_save(denver, &text, place("home", "2.ics"), Condition::Always).unwrap();
    }
}

#[test]
fn changes_come_in_their_order_page_by_page() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    let mut since = apps.last_number(denver);
    for at in 0..7 {
        apps.world.put(
            denver,
            &format!("e{at}"),
            json!({ "title": "T", "start": "2030-04-01T09:00:00" }),
        );
    }
    apps.world.patch(denver, "e2", json!({ "title": "Later" }));
    let (mut seen, mut pages, last) = (Vec::new(), 0, apps.last_number(denver));
    while since < last {
        let (news, end) = apps.reader(denver).news("default", since, last, 3).unwrap();
        assert!(news.len() <= 3);
        seen.extend(news.into_iter().map(|it| match it.1 {
            News::Changed(head) => head.uid,
            News::Departed(name) => panic!("{name} is there"),
        }));
        (since, pages) = (end, pages + 1);
    }
    assert_eq!(seen, ["e0", "e1", "e3", "e4", "e5", "e6", "e2"]);
    assert_eq!(pages, 3);
}

#[test]
fn numbers_hold_over_restarts_and_not_in_copies() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    let numbering = |apps: &Apps, at| apps.reader(at).numbering().unwrap();
    let (last, before) = (apps.last_number(denver), numbering(&apps, denver));
    apps.world.restart(denver);
    assert_eq!((apps.last_number(denver), numbering(&apps, denver)), (last, before));
    assert_ne!(numbering(&apps, boston), before);
    // A copy, or what was made from a backup, doesn't know how it was numbered.
    let disk = apps.world.offices[&denver].disk.clone();
    disk.forget("numbering");
    apps.world.restore(denver, disk);
    assert_ne!(numbering(&apps, denver), before);
}

/// Apps ask what changed after a number, and no entry comes with it.
#[test]
fn what_a_removal_takes_away_is_a_change() {
    let (world, ids) = World::of(3);
    let [founder, denver, boston] = ids[..] else { unreachable!() };
    let mut apps = Apps { world, denver, boston };
    apps.world.cut(founder, denver);
    apps.world.cut(founder, boston);
    apps.save(boston, TALK);
    apps.world.settle();
    let known = apps.last_number(denver);
    apps.world.ask(founder, Remove { office: boston }).unwrap();
    apps.world.link(founder, denver);
    apps.world.settle();
    assert_eq!(apps.departed(denver, "default", known), ["talk@app.ics"]);
    assert_eq!(apps.world.status(denver).events, 0);
}

#[test]
fn a_calendar_has_a_name_and_a_color_that_offices_change_apart() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    let edit = |patch: Value| EditCalendar {
        calendar: "team".into(),
        patch: Some(patch.as_object().unwrap().clone()),
    };
    apps.world.ask(denver, edit(json!({ "title": "Team" }))).unwrap();
    apps.world.settle();
    apps.world.cut(denver, boston);
    apps.world.ask(denver, edit(json!({ "title": "The team" }))).unwrap();
    apps.world.ask(boston, edit(json!({ "color": "#ff0000" }))).unwrap();
    apps.world.link(denver, boston);
    apps.world.settle();
    let told = apps.reader(boston).calendar("team").unwrap().unwrap();
    assert_eq!((&told["title"], &told["color"]), (&json!("The team"), &json!("#ff0000")));
    let all =
        |apps: &Apps| apps.reader(boston).calendars().unwrap().into_keys().collect::<Vec<_>>();
    assert_eq!(all(&apps), ["default", "team"]);
    // Two names are a conflict like any other, and are decided like one.
    apps.world.cut(denver, boston);
    apps.world.ask(denver, edit(json!({ "title": "Denver's team" }))).unwrap();
    apps.world.ask(boston, edit(json!({ "title": "Boston's team" }))).unwrap();
    apps.world.link(denver, boston);
    apps.world.settle();
    let conflict = apps.world.conflicts(boston).remove(0);
    let keep = json!("Boston's team");
    apps.world.ask(boston, Resolve { conflict: conflict.id, keep }).unwrap();
    apps.world.settle();
    assert_eq!(apps.world.conflicts(denver), []);
    // It is no event, in no list and no count.
    assert_eq!(apps.world.status(boston).events, 0);
    let query = fasti_model::command::EventsQuery {
        limit: 10,
        version: Version::Working,
        ..Default::default()
    };
    assert_eq!(apps.world.ask(boston, query).unwrap().0, []);
    let put = Put {
        uid: "fasti:calendar/other".into(),
        event: Object::new(),
        condition: Condition::Always,
    };
    assert!(matches!(apps.world.ask(boston, put), Err(CommandError::Invalid { .. })));
    apps.world.ask(boston, EditCalendar { calendar: "team".into(), patch: None }).unwrap();
    assert_eq!(apps.reader(boston).calendar("team").unwrap(), None);
    assert_eq!(all(&apps), ["default"]);
}

#[test]
fn what_is_kept_after_a_deletion_is_back_in_every_calendar() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    apps.world.cut(denver, boston);
    apps.discard(denver).unwrap();
    apps.save(boston, &TALK.replace("Room 1", "Room 2"));
    apps.world.link(denver, boston);
    apps.world.settle();
    let place = |apps: &mut Apps, at| {
        let event = apps.world.event(at, "talk@app").unwrap().event;
        assert_eq!(event["locations"]["1"]["name"], "Room 2", "{event:?}");
        Place::of("talk@app", &event)
    };
    assert_eq!((place(&mut apps, denver), place(&mut apps, boston)), (None, None));

    let conflicts = apps.world.conflicts(denver);
    let [conflict] = &conflicts[..] else { panic!("{conflicts:?}") };
    let kept = conflict.choices.iter().find(|it| it.does.contains("restored")).unwrap();
    let (conflict, keep) = (conflict.id.clone(), kept.keep.clone());
    let since = apps.last_number(boston);
    apps.world.ask(denver, Resolve { conflict, keep }).unwrap();
    apps.world.settle();
    for office in [denver, boston] {
        assert_eq!(place(&mut apps, office).unwrap().name, "talk@app.ics");
        assert_eq!(apps.world.conflicts(office), []);
        assert_eq!(apps.departed(office, "default", since), Vec::<String>::new());
    }
    assert_eq!(apps.changed(boston, "default", since).len(), 1, "apps are told");
    // Cancelled later, and not deleted, it stays where people see that.
    let (uid, condition) = ("talk@app".to_owned(), Condition::Always);
    apps.world.ask(boston, Cancel { uid, condition }).unwrap();
    assert!(place(&mut apps, boston).is_some());
}

/// Somebody's word that it takes place, at the same time, counts as soon as it shows.
#[test]
fn what_shows_as_taking_place_is_in_its_calendar() {
    let event = |status: &str| {
        let event = json!({ "@type": "Event", "status": status, "fasti:removed": true });
        Place::of("talk@app", event.as_object().unwrap())
    };
    assert_eq!(event("cancelled"), None);
    assert_eq!(event("tentative"), Some(place("default", "talk@app.ics")));
}

#[test]
fn one_uid_in_two_calendars_is_two_events() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    apps.try_save(denver, TALK, place("work", "1.ics"), Condition::Absent).unwrap();
    let uid = uid_beside("talk@app", "home");
    assert_ne!(uid, uid_beside("talk@app", "hom"));
    let other = event(&TALK.replace("Talk", "The same talk"));
    let save = Save {
        uid: uid.clone(),
        event: other,
        place: place("home", "1.ics"),
        condition: Condition::Absent,
    };
    apps.world.ask(denver, save).unwrap();
    let copy = apps.world.event(denver, &uid).unwrap();
    assert_eq!(content(&copy.event)["uid"], "talk@app");
    assert_eq!(apps.world.event(denver, "talk@app").unwrap().event["title"], "Talk");
    assert_eq!(apps.world.status(denver).events, 2);
}

#[test]
fn who_asked_is_named_in_what_is_written() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    apps.world.cut(denver, boston);
    let by = |person: &str, title: &str| {
        Call::by(
            Person { name: person.into(), role: PersonRole::Editor },
            Command::Patch(Patch {
                uid: "talk@app".into(),
                patch: json!({ "title": title }).as_object().unwrap().clone(),
                condition: Condition::Always,
            }),
        )
    };
    apps.world.call(denver, by("Ann", "Ann's")).unwrap();
    apps.world.call(boston, by("Bob", "Bob's")).unwrap();
    // What nobody asked for is nobody's.
    apps.world.patch(denver, "talk@app", json!({ "description": "D" }));
    apps.world.link(denver, boston);
    apps.world.settle();
    let conflicts = apps.world.conflicts(denver);
    let people: Vec<_> = conflicts[0].values.iter().map(|it| it.person.as_deref()).collect();
    assert_eq!(conflicts[0].path, "title");
    assert!(people.contains(&Some("Ann")) && people.contains(&Some("Bob")), "{people:?}");
    apps.world.restart(denver);
    assert_eq!(apps.world.conflicts(denver), conflicts);
    let long = "x".repeat(65);
    assert!(matches!(apps.world.call(denver, by(&long, "T")), Err(CommandError::Invalid { .. })));
}

#[test]
fn who_edited_an_event_is_told_edit_by_edit() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.save(denver, TALK);
    apps.world.settle();
    apps.world.pass(1000);
    apps.world.patch(boston, "talk@app", json!({ "title": "Boston's" }));
    apps.world.settle();
    apps.world.pass(1000);
    apps.world.patch(denver, "talk@app", json!({ "title": "Denver's", "description": "D" }));
    let history = |world: &mut World, limit| {
        let uid = "talk@app".to_owned();
        let (edits, more) = world.ask(denver, History { uid, limit }).unwrap();
        let told = edits.into_iter().map(|it| (it.by.office, it.fields.join(" ")));
        (told.collect::<Vec<_>>(), more)
    };
    let (all, more) = history(&mut apps.world, 10);
    assert!(!more && all[0].0 == denver && all[0].1.contains("@type"), "{all:?}");
    // What was written over since is told all the same.
    assert_eq!(all[1..], [(boston, "title".into()), (denver, "description title".into())]);
    let (latest, more) = history(&mut apps.world, 1);
    assert!(more && latest == all[2..]);
    let unknown = History { uid: "none".into(), limit: 1 };
    assert!(matches!(apps.world.ask(denver, unknown), Err(CommandError::UnknownEvent(_))));
}
