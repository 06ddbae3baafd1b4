//! Rooms that are booked by inviting them.

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_booking::BookingState;
use fasti_model::command::Attendance::{self, Accepted, Declined, Partly, Waiting};
use fasti_model::command::{
    BookingsQuery, CancelBooking, EditResource, NewResource, ResourceEdit, Resources, Rsvp, Save,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};

use super::{Apps, World, event, place};

const ROOM: &str = "ATTENDEE;PARTSTAT=ACCEPTED:MAILTO:Room-1@fasti.invalid";

/// Denver has Room 1; the third office has nothing to do with it.
fn offices() -> (Apps, [OfficeId; 3]) {
    let (world, ids) = World::of(3);
    let mut apps = Apps { world, denver: ids[0], boston: ids[1] };
    apps.add("Room 1");
    (apps, [ids[0], ids[1], ids[2]])
}

impl Apps {
    fn add(&mut self, name: &str) {
        let terms = Terms { capacity: 1, before: 0, after: 0 };
        let description = Description { name: name.into(), kind: ResourceKind::Room, terms };
        self.world.ask(self.denver, NewResource { description, owner: None }).unwrap();
        self.world.settle();
    }

    /// Saves an hour in April 2024, such as `01T09`.
    fn plan(
        &mut self,
        at: OfficeId,
        uid: &str,
        when: &str,
        lines: &str,
    ) -> Result<(), CommandError> {
        let text = format!(
            "BEGIN:VEVENT\nUID:{uid}\nDTSTART:202404{when}0000Z\nDURATION:PT1H\n{lines}\nEND:VEVENT\n"
        );
        let (event, place) = (event(&text), place("default", uid));
        self.world
            .ask(at, Save { uid: uid.into(), event, place, condition: Condition::Always })
            .map(drop)
    }

    fn rsvps(&self, at: OfficeId, uid: &str) -> Vec<Rsvp> {
        self.reader(at).item_of(uid).unwrap().unwrap().rsvps
    }

    fn answers(&self, at: OfficeId, uid: &str) -> Vec<Attendance> {
        self.rsvps(at, uid).iter().map(|it| it.attendance).collect()
    }

    /// The hours that an event has or wants, once all is said.
    fn booked(&mut self, uid: &str) -> Vec<String> {
        self.world.settle_for(10);
        let query = BookingsQuery { uid: Some(uid.into()), limit: 100, ..Default::default() };
        let all = self.world.ask(self.denver, query).unwrap().0.into_iter();
        let live = all.filter(|it| it.state != BookingState::Cancelled);
        let mut hours: Vec<String> = live.map(|it| it.start[8..13].to_owned()).collect();
        hours.sort();
        hours
    }
}

#[test]
fn two_invite_one_room_and_the_app_of_the_second_hears_each_answer() {
    let (mut apps, [denver, boston, third]) = offices();
    apps.world.cut(denver, boston);
    apps.world.cut(third, boston);
    apps.plan(boston, "b", "01T09", ROOM).unwrap();
    apps.plan(denver, "d", "01T09", ROOM).unwrap();
    assert_eq!([apps.answers(denver, "d"), apps.answers(boston, "b")], [[Accepted], [Waiting]]);
    let told = |apps: &Apps, since| {
        let news = apps.changed(boston, "default", since);
        (apps.last_number(boston), news.into_iter().find(|it| it.uid == "b").unwrap().etag)
    };
    let (since, waiting) = told(&apps, 0);

    apps.world.link(denver, boston);
    apps.world.settle();
    let lost = apps.rsvps(boston, "b").remove(0);
    assert_eq!(
        (lost.attendance, lost.next_free.as_deref()),
        (Declined, Some("2024-04-01 10:00 Etc/UTC"))
    );
    let (since, declined) = told(&apps, since);
    assert_ne!(waiting, declined);

    apps.plan(denver, "d", "01T09", "").unwrap();
    apps.world.settle();
    assert_eq!(apps.answers(boston, "b"), [Accepted]);
    assert_ne!(told(&apps, since).1, declined);
}

#[test]
fn a_third_office_neither_books_twice_nor_takes_the_room_away() {
    let (mut apps, [_, boston, third]) = offices();
    apps.plan(boston, "b", "01T09", ROOM).unwrap();
    apps.world.settle();
    apps.plan(third, "b", "01T09", &format!("{ROOM}\nSUMMARY:Walk")).unwrap();
    assert!(matches!(apps.plan(third, "b", "01T09", ""), Err(CommandError::NotAllowed(_))));
    assert_eq!(apps.answers(third, "b"), [Accepted]);
    apps.plan(third, "b", "01T14", ROOM).unwrap();
    assert_eq!(apps.booked("b"), ["01T14"]);
    assert_eq!(apps.answers(boston, "b"), [Accepted]);
}

#[test]
fn what_the_owner_cancelled_is_asked_for_again_by_a_new_time_and_follows_from_then_on() {
    let (mut apps, [denver, boston, _]) = offices();
    apps.plan(boston, "b", "01T09", ROOM).unwrap();
    apps.world.settle();
    apps.world
        .ask(denver, CancelBooking { uid: "b".into(), resource: Some("Room 1".into()) })
        .unwrap();
    apps.world.settle();
    apps.plan(boston, "b", "01T09", &format!("{ROOM}\nSUMMARY:Walk")).unwrap();
    assert!(apps.booked("b").is_empty());
    assert_eq!(apps.answers(boston, "b"), [Declined]);
    for when in ["01T11", "01T12"] {
        apps.plan(boston, "b", when, ROOM).unwrap();
        assert_eq!(apps.booked("b"), [when]);
        assert_eq!(apps.answers(boston, "b"), [Accepted]);
    }
}

#[test]
fn the_one_occurrence_that_lost_its_room_invites_another() {
    let (mut apps, [denver, ..]) = offices();
    apps.add("Room 2");
    apps.plan(denver, "first", "08T09", ROOM).unwrap();
    let series = format!("{ROOM}\nRRULE:FREQ=WEEKLY;COUNT=3");
    apps.plan(denver, "s", "01T09", &series).unwrap();
    let rsvp = apps.rsvps(denver, "s").remove(0);
    assert_eq!((rsvp.attendance, &*rsvp.reason), (Partly, "taken on 2024-04-08"));
    let elsewhere = format!(
        "{series}\nEND:VEVENT\nBEGIN:VEVENT\nUID:s\nRECURRENCE-ID:20240408T090000Z\n\
         DTSTART:20240408T090000Z\nDURATION:PT1H\nATTENDEE:mailto:room-2@fasti.invalid"
    );
    apps.plan(denver, "s", "01T09", &elsewhere).unwrap();
    assert_eq!(apps.booked("s"), ["01T09", "08T09", "15T09"]);
    assert_eq!(apps.answers(denver, "s"), [Accepted; 3]);
    assert_eq!(apps.world.conflicts(denver), []);

    apps.plan(denver, "s", "01T14", &series).unwrap();
    assert_eq!(apps.booked("s"), ["01T14", "08T14", "15T14"]);
    assert_eq!(apps.answers(denver, "s"), [Accepted]);
}

#[test]
fn a_private_event_books_and_a_confidential_one_tells_nobody() {
    let (mut apps, [denver, boston, _]) = offices();
    let entries = apps.world.status(boston).entries;
    apps.plan(boston, "b", "01T09", &format!("{ROOM}\nCLASS:CONFIDENTIAL")).unwrap();
    assert_eq!(apps.world.status(boston).entries, entries);
    assert!(apps.rsvps(boston, "b")[0].reason.contains("make it private"));
    apps.plan(boston, "b", "01T09", &format!("{ROOM}\nCLASS:PRIVATE")).unwrap();
    assert_eq!(apps.booked("b"), ["01T09"]);
    assert_eq!((apps.answers(boston, "b"), apps.answers(denver, "b")), (vec![Accepted], vec![]));
}

#[test]
fn a_room_stays_invited_when_it_is_renamed_and_like_names_are_told_apart() {
    let (mut apps, [denver, ..]) = offices();
    apps.plan(denver, "old", "01T09", ROOM).unwrap();
    let edit = ResourceEdit { name: Some("Attic".into()), ..ResourceEdit::default() };
    apps.world.ask(denver, EditResource { resource: "Room 1".into(), edit }).unwrap();
    apps.add("Room 1");
    apps.add("room #1");
    apps.plan(denver, "old", "01T10", ROOM).unwrap();
    let rsvp = apps.rsvps(denver, "old").remove(0);
    assert_eq!((rsvp.attendance, &*rsvp.resource.unwrap().0), (Accepted, "Attic"));
    apps.plan(denver, "new", "01T10", ROOM).unwrap();
    assert_eq!(apps.answers(denver, "new"), [Declined]);
    let address = apps.world.ask(denver, Resources).unwrap().remove(1).address;
    apps.plan(denver, "new", "01T10", &format!("ATTENDEE:mailto:{address}")).unwrap();
    assert_eq!(apps.answers(denver, "new"), [Accepted]);
}
