//! An event without a location shows its booked room, which is never stored as an edit.

use fasti_base::disk::{Disk as _, Table, Write};
use fasti_base::error::Object;
use fasti_calendar::ical;
use fasti_model::command::{
    CancelBooking, CopyOwner, EditResource, ImportEdit, ResourceEdit, Version,
};
use fasti_model::systems::Attempt;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use super::{HALL, offices, weekly};
use crate::common::systems::confirm_all;
use crate::policies::effective::offices::Offices;

const CALENDAR: &str = "caldavs://calendar.example";
const WEBHOOK: &str = "https://hook.example";

fn place(event: &Object) -> Value {
    event.get("locations").map(|places| places["1"]["name"].clone()).unwrap_or_default()
}

impl Offices {
    fn app_copy(&self, office: usize, uid: &str) -> String {
        ical::write(&[self.reader(office).item_of(uid).unwrap().unwrap().event])
    }

    fn stored(&mut self, uid: &str) -> Object {
        self.world.settle();
        self.world.event(self.all[0], uid).unwrap().event
    }

    fn release(&mut self, office: usize, uid: &str) {
        let cancel = CancelBooking { uid: uid.into(), resource: Some("Hall".into()) };
        self.world.ask(self.all[office], cancel).unwrap();
    }

    /// Each delivery's target and location.
    fn delivered_places(&mut self, office: usize) -> Value {
        let all = confirm_all(&mut self.world, self.all[office]).into_iter();
        all.map(|attempt| (attempt.subscription.name.clone(), place(&attempt.delivery.event)))
            .collect()
    }
}

#[test]
fn calendars_show_the_room_that_an_event_has() {
    let mut offices = offices();
    for url in [CALENDAR, WEBHOOK] {
        offices.subscribe(2, url, "{}", Filter::default());
    }
    offices.plan(1, "plan", "09T0900", 60, "");
    offices.delivered_places(2);
    let etag = |offices: &Offices| offices.reader(2).item_of("plan").unwrap().unwrap().etag;
    let before = etag(&offices);
    offices.book_for(1, "Hall", "plan");
    assert_eq!(offices.delivered_places(2), json!({ CALENDAR: "Hall", WEBHOOK: null }));
    assert_ne!(etag(&offices), before);
    assert!(offices.app_copy(2, "plan").contains("\r\nLOCATION:Hall\r\n"));
    assert_eq!(offices.feed(2, "plan")["locations"]["1"]["name"], "Hall");
    let effective = offices.reader(2).event_in("plan", Version::Effective).unwrap().unwrap();
    assert_eq!(
        (place(&effective.event), place(&offices.stored("plan"))),
        (json!("Hall"), json!(null))
    );

    let edit = ResourceEdit { name: Some("Aula, east".into()), ..ResourceEdit::default() };
    offices.world.ask(offices.all[0], EditResource { resource: "Hall".into(), edit }).unwrap();
    assert_eq!(offices.delivered_places(2), json!({ CALENDAR: "Aula, east" }));
    offices.book_for(1, "Annex", "plan");
    offices.world.settle();
    assert_eq!(offices.feed(2, "plan")["locations"]["1"]["name"], "Annex, Aula, east");
    let stored = offices.stored("plan");
    offices.put_text(1, "plan", &offices.app_copy(1, "plan"));
    assert_eq!(offices.stored("plan"), stored);
}

#[test]
fn a_displaced_located_or_private_event_names_no_room() {
    let mut offices = offices();
    offices.plan(0, "holder", "09T0900", 60, HALL);
    offices.plan(1, "rival", "09T0900", 60, HALL);
    offices.plan(1, "located", "10T0900", 60, &format!("{HALL}\nLOCATION:Garden"));
    offices.plan(1, "private", "11T0900", 60, &format!("{HALL}\nCLASS:PRIVATE"));
    offices.world.settle_for(10);
    let shown = |office, uid| offices.feed(office, uid)["locations"]["1"]["name"].clone();
    let places = ["holder", "rival", "located", "private"].map(|uid| shown(1, uid));
    assert_eq!(json!(places), json!(["Hall", null, "Garden", null]));
    let has_room = |office| offices.app_copy(office, "private").contains("LOCATION");
    assert_eq!([has_room(1), has_room(2)], [true, false]);
}

#[test]
fn an_apps_save_never_stores_the_room() {
    let mut offices = offices();
    offices.plan(1, "series", "09T0900", 60, &weekly(3));
    offices.world.settle_for(10);
    let copy = offices.app_copy(1, "series").replace("LOCATION:", "LOCATION;LANGUAGE=en:");
    assert!(copy.contains(":Hall\r\n"), "{copy}");
    let occurrence = |day: &str, place: &str| {
        format!(
            "BEGIN:VEVENT\r\nUID:series\r\nRECURRENCE-ID:202401{day}T090000Z\r\nDTSTART:202401{day}T100000Z\r\n\
             DURATION:PT1H\r\nSUMMARY:series\r\n{HALL}\r\nLOCATION:{place}\r\nEND:VEVENT\r\n"
        )
    };
    let end = occurrence("16", "Hall") + &occurrence("23", "Garden") + "END:VCALENDAR";
    offices.put_text(1, "series", &copy.replace("END:VCALENDAR", &end));
    let stored = offices.stored("series");
    let text = ical::write(std::slice::from_ref(&stored));
    let places = Vec::from_iter(text.lines().filter(|line| line.starts_with("LOCATION")));
    assert_eq!(places, ["LOCATION:Garden"], "{stored:?}");

    offices.world.settle_for(10);
    let copy = offices.app_copy(1, "series");
    assert_eq!(copy.matches("LOCATION:Hall").count(), 2, "{copy}");
    offices.put_text(1, "series", &copy);
    assert_eq!(offices.stored("series")["recurrenceOverrides"], stored["recurrenceOverrides"]);
    offices.put_text(1, "series", &copy.replace("LOCATION:Hall", "LOCATION:Cafe"));
    assert_eq!(place(&offices.stored("series")), "Cafe");
}

#[test]
fn an_apps_copy_may_show_a_released_room_for_a_week() {
    let mut offices = offices();
    offices.plan(0, "plan", "09T0900", 60, "");
    offices.book_for(0, "Hall", "plan");
    let copy = offices.app_copy(0, "plan");
    offices.release(0, "plan");
    assert!(!offices.app_copy(0, "plan").contains("LOCATION"));
    offices.put_text(0, "plan", &copy);
    assert_eq!(place(&offices.stored("plan")), Value::Null);
    offices.world.pass(8 * 86_400_000);
    offices.put_text(0, "plan", &copy);
    assert_eq!(place(&offices.stored("plan")), "Hall");
}

#[test]
fn a_synced_calendar_never_imports_the_room() {
    let mut offices = offices();
    let subscription = offices.subscribe(0, CALENDAR, "{}", Filter::default());
    offices.plan(0, "plan", "09T0900", 60, "");
    offices.book_for(0, "Hall", "plan");
    let last =
        |offices: &mut Offices| confirm_all(&mut offices.world, offices.all[0]).pop().unwrap();
    // Edits a delivered copy, and returns the stored title and location.
    let import = |offices: &mut Offices, sent: Attempt, has_base: bool, [old, new]: [&str; 2]| {
        let text = ical::write(std::slice::from_ref(&sent.delivery.event));
        assert!(text.contains(old), "{text}");
        let read = |text: &str| ical::read(text.as_bytes()).events.remove(0).1;
        let edit = ImportEdit {
            subscription,
            uid: "plan".into(),
            event: Some(read(&text.replace(old, new))),
            before: has_base.then(|| (read(&text), sent.heads.clone())),
            calendar: None,
            receipt: vec![1],
            owner: CopyOwner::Shared,
        };
        assert!(offices.world.ask(offices.all[0], edit).unwrap());
        let stored = offices.stored("plan");
        json!([stored["title"], place(&stored)])
    };
    let sent = last(&mut offices);
    // A restored node has no common version.
    assert_eq!(import(&mut offices, sent, false, ["LOCATION:Hall"; 2]), json!(["plan", null]));
    let sent = last(&mut offices);
    assert_eq!(import(&mut offices, sent, true, ["en:plan", "en:New"]), json!(["New", null]));
    offices.release(0, "plan");
    let sent = last(&mut offices);
    let typed = ["END:VEVENT", "LOCATION:Hall\r\nEND:VEVENT"];
    assert_eq!(import(&mut offices, sent, true, typed), json!(["New", "Hall"]));
}

#[test]
fn an_upgrade_adds_the_room_and_delivers_nothing() {
    let mut offices = offices();
    for url in [CALENDAR, WEBHOOK] {
        offices.subscribe(0, url, "{}", Filter::default());
    }
    let uids = ["single", "series", "approved"];
    offices.plan(0, "single", "09T0900", 60, "");
    offices.plan(0, "series", "10T0900", 60, "RRULE:FREQ=WEEKLY");
    offices.plan(1, "approved", "11T0900", 60, "");
    offices.approve("approved", &[]);
    offices.delivered_places(0);
    for uid in uids {
        offices.book_for(0, "Hall", uid);
        assert_eq!(offices.delivered_places(0)[CALENDAR], "Hall", "{uid}");
    }
    offices.world.settle_for(10);
    offices.delivered_places(0);

    // Each row ends with a list of one note, which was empty up to release 0.4.
    let disk = &offices.world.offices[&offices.all[0]].disk;
    for uid in uids {
        let mut row = disk.0.get(Table::Views, uid.as_bytes()).unwrap().unwrap();
        assert!(row.ends_with(b"\x04Hall\0"));
        row.truncate(row.len() - 11);
        row.push(0);
        disk.0.commit(&[Write { table: Table::Views, key: uid.into(), value: Some(row) }]);
    }
    disk.forget("labeled effective versions checked");
    assert!(!offices.app_copy(0, "single").contains("LOCATION"));
    offices.world.restart(offices.all[0]);
    offices.world.settle_for(10);
    assert_eq!(offices.delivered_places(0), json!({}));
    assert_eq!(uids.map(|uid| offices.app_copy(0, uid).contains("LOCATION:Hall")), [true; 3]);
}

#[test]
fn a_split_series_does_not_keep_the_room_as_its_location() {
    for is_ended_first in [true, false] {
        let mut offices = offices();
        offices.plan(0, "series", "09T0900", 60, "RRULE:FREQ=WEEKLY;COUNT=4");
        offices.book_for(0, "Hall", "series");
        let copy = offices.app_copy(0, "series").replace("COUNT=4", "COUNT=2");
        let next = copy.replace("UID:series", "UID:next").replace("20240109", "20240123");
        assert!(next.contains("LOCATION:Hall"), "{next}");
        let mut halves = [("series", copy), ("next", next)];
        halves.rotate_left(usize::from(!is_ended_first));
        halves.iter().for_each(|(uid, text)| offices.put_text(0, uid, text));
        assert_eq!(place(&offices.stored("next")), Value::Null);
        assert!(offices.app_copy(0, "next").contains("LOCATION:Hall"));
        offices.release(0, "next");
        assert!(!offices.app_copy(0, "next").contains("LOCATION"));
    }
}
