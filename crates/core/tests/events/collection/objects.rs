//! CalDAV writes that share one step. The preconditions of RFC 4791, section 5.3.2.1, must hold
//! although no reader has seen the earlier writes yet.

use fasti_base::error::CollectionError;
use fasti_events::collection::CalendarObject;
use fasti_model::command::{DeleteObject, MoveObject, PutObject, SchedulingContext};

use super::*;

fn put(uid: &str, title: &str, to: Place, condition: Condition) -> Command {
    let body = TALK.replace("talk@app", uid).replace("SUMMARY:Talk", &format!("SUMMARY:{title}"));
    let object = Box::new(CalendarObject::parse(body.as_bytes()).unwrap());
    let scheduling = SchedulingContext { user: "ann".into(), users: [].into(), zone: None };
    PutObject { place: to, object, condition, schedule_tag: None, scheduling }.into()
}

fn create(uid: &str, name: &str) -> Command {
    put(uid, uid, place("default", name), Condition::Absent)
}

fn relocate(from: Place, to: Place) -> Command {
    let condition = Condition::Always;
    MoveObject { from, to, is_copy: false, overwrite: true, condition, schedule_tag: None }.into()
}

/// Each name in a calendar with its event's title.
fn listing(apps: &Apps, calendar: &str) -> Vec<String> {
    let reader = apps.reader(apps.denver);
    let describe = |head: ItemHead| {
        let event = reader.item(calendar, &head.name).unwrap().unwrap().event;
        format!("{}={}", head.name, event["title"].as_str().unwrap())
    };
    reader.items(calendar, "", 100).unwrap().items.into_iter().map(describe).collect()
}

#[test]
fn a_uid_gets_one_name_and_a_name_one_uid() {
    let mut apps = Apps::new();
    let requests = [create("a", "first.ics"), create("a", "second.ics"), create("b", "first.ics")];
    let [first, same_uid, same_name] = apps.world.ask_at_once(apps.denver, requests);
    first.unwrap();
    let conflict =
        CollectionError::UidConflict { calendar: "default".into(), name: "first.ics".into() };
    assert_eq!(same_uid.unwrap_err(), conflict.clone().into());
    assert_eq!(same_name.unwrap_err(), conflict.into());
    assert_eq!(listing(&apps, "default"), ["first.ics=a"]);
}

#[test]
fn a_deleted_name_is_free_at_once() {
    let mut apps = Apps::new();
    apps.world.ask(apps.denver, create("z", "shared.ics")).unwrap();
    let (place, condition) = (place("default", "shared.ics"), Condition::Always);
    let delete = DeleteObject { place, condition, schedule_tag: None }.into();
    let replies = apps.world.ask_at_once(apps.denver, [delete, create("a", "shared.ics")]);
    assert!(replies.iter().all(Result::is_ok), "{replies:?}");
    assert_eq!(listing(&apps, "default"), ["shared.ics=a"]);
}

#[test]
fn two_events_can_swap_their_names() {
    let mut apps = Apps::new();
    apps.world.ask(apps.denver, create("a", "1.ics")).unwrap();
    apps.world.ask(apps.denver, create("b", "2.ics")).unwrap();
    let rename = |from, to| relocate(place("default", from), place("default", to));
    let moves =
        [rename("1.ics", "spare.ics"), rename("2.ics", "1.ics"), rename("spare.ics", "2.ics")];
    let replies = apps.world.ask_at_once(apps.denver, moves);
    assert!(replies.iter().all(Result::is_ok), "{replies:?}");
    assert_eq!(listing(&apps, "default"), ["1.ics=b", "2.ics=a"]);
}

#[test]
fn a_move_replaces_the_event_with_the_same_uid_in_another_calendar() {
    let mut apps = Apps::new();
    let team = EditCalendar { calendar: "team".into(), patch: Some(Object::new()) };
    apps.world.ask(apps.denver, team).unwrap();
    let (source, destination) = (place("team", "a.ics"), place("default", "a.ics"));
    apps.world.ask(apps.denver, put("z", "old", destination.clone(), Condition::Absent)).unwrap();
    apps.world.ask(apps.denver, put("z", "new", source.clone(), Condition::Absent)).unwrap();
    apps.world.ask(apps.denver, relocate(source, destination)).unwrap();
    assert_eq!(listing(&apps, "default"), ["a.ics=new"]);
    assert!(listing(&apps, "team").is_empty());
}

#[test]
fn a_moved_event_stays_listed_while_its_merge_is_postponed() {
    let mut apps = Apps::new();
    let (denver, boston) = (apps.denver, apps.boston);
    apps.world.ask(denver, create("zzz", "old.ics")).unwrap();
    apps.world.settle();
    // One bundle that is large enough to be merged over several steps.
    let edits: [Command; 60] = std::array::from_fn(|number| {
        let uid = if number == 59 { "zzz".to_owned() } else { format!("event-{number}") };
        put(
            &uid,
            "edited",
            place("default", if number == 59 { "old.ics" } else { &uid }),
            Condition::Always,
        )
    });
    assert!(apps.world.ask_at_once(boston, edits).iter().all(Result::is_ok));
    let rename = relocate(place("default", "old.ics"), place("default", "new.ics"));
    apps.world.ask_before_mail(denver, rename).unwrap();
    assert_eq!(listing(&apps, "default").iter().filter(|item| item.contains(".ics=")).count(), 1);
    apps.world.settle();
    assert!(listing(&apps, "default").contains(&"new.ics=edited".to_owned()));
}

#[test]
fn an_organizers_upload_keeps_unseen_responses_unless_the_due_date_changes() {
    let mut apps = Apps::new();
    let denver = apps.denver;
    let upload = |due: &str, response: &str, schedule_tag: Option<String>| {
        let body = format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//App//EN\nBEGIN:VTODO\nUID:task\nDTSTAMP:20300101T000000Z\n\
             DUE:{due}T090000Z\nSUMMARY:Report\nORGANIZER:mailto:ann@example.org\n\
             ATTENDEE;PARTSTAT={response}:mailto:bob@example.org\nEND:VTODO\nEND:VCALENDAR\n"
        );
        let object = Box::new(CalendarObject::parse(body.as_bytes()).unwrap());
        let scheduling = SchedulingContext { user: "ann".into(), users: [].into(), zone: None };
        let (place, condition) = (place("default", "task.ics"), Condition::Always);
        PutObject { place, object, condition, schedule_tag, scheduling }
    };
    apps.world.ask(denver, upload("20300401", "ACCEPTED", None)).unwrap();
    let stored = apps.reader(denver).item("default", "task.ics").unwrap().unwrap().event;
    let tag = fasti_events::scheduling::schedule_tag(&stored).unwrap();
    // RFC 6638, sections 3.2.10.1 and 3.2.8.
    for (due, sent, stored) in
        [("20300401", "NEEDS-ACTION", "ACCEPTED"), ("20300402", "ACCEPTED", "NEEDS-ACTION")]
    {
        apps.world.ask(denver, upload(due, sent, Some(tag.clone()))).unwrap();
        let text = ical::write(&[content(&apps.world.event(denver, "task").unwrap().event)]);
        assert!(text.contains(due) && text.contains(&format!("PARTSTAT={stored}")), "{text}");
    }
}
