//! What somebody did is taken back by new edits, at every office; what others did since stays.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    self, Answer, Approve, AsOf, Call, Cancel, Command, Event, Patch, PolicyState, Put, Restore,
    Undo, UndoneView,
};
use fasti_replication::bodies::approval::FourEyes;
use serde_json::{Value, json};

use crate::common;

fn by(name: &str, role: PersonRole, command: impl Into<Command>) -> Call {
    let person = Person { name: name.into(), role };
    Call::by(person, command)
}

fn put(uid: &str, title: &str) -> Put {
    let event = json!({ "title": title, "start": "2030-04-01T09:00:00", "duration": "PT1H" });
    Put { uid: uid.into(), event: event.as_object().unwrap().clone(), condition: Condition::Always }
}

fn patch(uid: &str, patch: &Value) -> Patch {
    let patch = patch.as_object().unwrap().clone();
    Patch { uid: uid.into(), patch, condition: Condition::Always }
}

fn anns(preview: bool) -> Undo {
    Undo { person: "Ann".into(), since: 0, until: i64::MAX, after: String::new(), preview }
}

fn undone(world: &mut World, at: OfficeId, call: Call) -> Vec<UndoneView> {
    let Ok(Answer::Undone((events, false))) = world.call(at, call) else { panic!() };
    events
}

fn field(world: &mut World, at: OfficeId, uid: &str, name: &str) -> Value {
    let event = world.ask(at, Event { uid: uid.into() }).unwrap().event;
    event.get(name).cloned().unwrap_or(Value::Null)
}

#[test]
fn what_somebody_did_is_taken_back_and_what_others_did_since_stays() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    for uid in ["cancelled", "edited", "moved"] {
        world.ask(denver, put(uid, "Before")).unwrap();
    }
    let ann = |command: Command| by("Ann", PersonRole::Editor, command);
    let edit = json!({ "title": "Ann's", "description": "Hers" });
    for command in [
        put("made", "Ann's").into(),
        put("shared", "Ann's").into(),
        patch("edited", &edit).into(),
        patch("moved", &json!({ "start": "2030-04-02T09:00:00" })).into(),
        Cancel { uid: "cancelled".into(), condition: Condition::Always }.into(),
    ] {
        world.call(denver, ann(command)).unwrap();
    }
    world.settle();
    world.patch(boston, "edited", json!({ "title": "Boston's" }));
    world.patch(boston, "shared", json!({ "title": "Boston's" }));
    world.settle();

    let before = world.status(denver).entries;
    let told = undone(&mut world, denver, ann(anns(true).into()));
    assert_eq!(world.status(denver).entries, before, "a preview writes nothing");
    let uids: Vec<&str> = told.iter().map(|it| &*it.uid).collect();
    assert_eq!(uids, ["cancelled", "edited", "made", "moved", "shared"]);

    // Others' edits are not for everybody to take back.
    let bob = by("Bob", PersonRole::Approver, anns(false));
    assert!(matches!(world.call(denver, bob), Err(CommandError::Only { .. })));
    let operator = by("Bob", PersonRole::Operator, anns(false));
    assert_eq!(undone(&mut world, denver, operator), told);
    world.settle();
    for at in [denver, boston] {
        for (uid, name, value) in [
            ("cancelled", "status", json!(null)),
            ("edited", "title", json!("Boston's")),
            ("edited", "description", json!(null)),
            ("made", "status", json!("cancelled")),
            ("moved", "start", json!("2030-04-01T09:00:00")),
            ("shared", "title", json!("Boston's")),
            ("shared", "status", json!(null)),
        ] {
            assert_eq!(field(&mut world, at, uid, name), value, "{uid}/{name}");
        }
    }
    let kept = |uid: &str| {
        let event = told.iter().find(|it| it.uid == uid).unwrap();
        event.kept.iter().map(|it| (&*it.field, it.by.office)).collect::<Vec<_>>()
    };
    assert_eq!(kept("edited"), [("title", boston)]);
    assert_eq!(kept("shared"), [("title", boston)]);
    // It is done: once more does nothing.
    let again = undone(&mut world, denver, ann(anns(false).into()));
    assert!(again.iter().all(|it| it.fields.is_empty()), "{again:?}");
}

#[test]
fn more_than_are_looked_at_at_once_are_taken_back_one_after_the_other() {
    let (mut world, ids) = World::of(1);
    for number in 0..150 {
        let made = by("Ann", PersonRole::Editor, put(&format!("e{number:03}"), "A"));
        world.call(ids[0], made).unwrap();
    }
    let (mut asked, mut count) = (anns(false), 0);
    loop {
        let (some, more) = world.ask(ids[0], asked.clone()).unwrap();
        asked.after = some.last().unwrap().uid.clone();
        count += some.len();
        if !more {
            break;
        }
    }
    assert_eq!(count, 150);
}

#[test]
fn an_event_a_field_and_an_occurrence_are_what_they_were() {
    let (mut world, ids) = World::of(1);
    let at = ids[0];
    let weekly = json!([{ "@type": "RecurrenceRule", "frequency": "weekly" }]);
    let second = "2030-04-08T09:00:00";
    let event = json!({
        "title": "Round", "start": "2030-04-01T09:00:00", "duration": "PT1H", "recurrenceRules": weekly,
        "recurrenceOverrides": { second: { "title": "Long round" } },
    });
    world.put(at, "round", event);
    let made = world.event(at, "round").unwrap();
    let then = world.wall();
    world.pass(1000);
    let moved =
        json!({ second: { "title": "Short round" }, "2030-04-15T09:00:00": { "excluded": true } });
    world.patch(at, "round", json!({ "title": "Ring", "recurrenceOverrides": moved }));
    world.patch(at, "round", json!({ "status": "cancelled" }));
    let entry =
        world.ask(at, command::History { uid: "round".into(), limit: 10 }).unwrap().0[0].by.entry;
    let restore = |world: &mut World, as_of: AsOf, fields: &[&str]| {
        let fields = fields.iter().map(|it| (*it).to_owned()).collect();
        world.ask(at, Restore { uid: "round".into(), as_of, fields, condition: Condition::Always })
    };
    let occurrence = format!("recurrenceOverrides/{second}");
    restore(&mut world, AsOf::Time(then), &[&occurrence]).unwrap();
    let now = world.event(at, "round").unwrap().event;
    assert_eq!(now["recurrenceOverrides"][second]["title"], "Long round");
    assert_eq!((&now["title"], &now["status"]), (&json!("Ring"), &json!("cancelled")));
    restore(&mut world, AsOf::Entries(vec![entry]), &["title"]).unwrap();
    assert_eq!(field(&mut world, at, "round", "title"), "Round");
    restore(&mut world, AsOf::Entries(vec![entry]), &[]).unwrap();
    let mut now = world.event(at, "round").unwrap().event;
    now.insert("updated".into(), made.event["updated"].clone());
    assert_eq!(now, made.event);
    let before = restore(&mut world, AsOf::Time(0), &[]).unwrap_err();
    assert!(before.to_string().contains("event \"round\" did not exist"), "{before}");
}

#[test]
fn what_somebody_approved_is_withdrawn_again() {
    let (mut world, at) = World::new();
    world.ask(at, FourEyes { on: false }).unwrap();
    world.publish(at, "YSP", "2030-04-01");
    let approve =
        Approve { policy: "YSP".into(), supersedes: vec![], condition: Condition::Always };
    world.call(at, by("Ann", PersonRole::Approver, approve)).unwrap();
    let told = undone(&mut world, at, by("Ann", PersonRole::Approver, anns(false)));
    assert_eq!((told.len(), told[0].withdrawn, told[0].made), (1, true, false), "{told:?}");
    let state = world.ask(at, command::Policy { policy: "YSP".into() }).unwrap().state;
    assert_eq!(state, PolicyState::Withdrawn);
    assert_eq!(undone(&mut world, at, by("Ann", PersonRole::Approver, anns(false))), []);
}

#[test]
fn an_undo_that_would_end_a_policy_before_its_start_is_refused() {
    // Ann's edit made room for Bob's last one.
    for edits in [
        [
            ("Bob", "end_date", "2030-12-31"),
            ("Ann", "start_date", "2030-01-01"),
            ("Bob", "end_date", "2030-02-01"),
        ],
        [
            ("Bob", "end_date", "2030-05-01"),
            ("Ann", "end_date", "2030-12-31"),
            ("Bob", "start_date", "2030-06-01"),
        ],
    ] {
        let (mut world, ids) = World::of(1);
        let mut publish = |name: &str, kind: &str, field: &str, day: &str| {
            let body = json!({ "type": kind, "payload": { "policy_id": "A", field: day } });
            let publication = fasti_policy::PolicyEvent::from_json(body).unwrap();
            world.call(ids[0], by(name, PersonRole::Editor, publication)).unwrap();
        };
        publish("Bob", "policy_start", "start_date", "2030-04-01");
        for (name, field, day) in edits {
            publish(name, "policy_update", field, day);
        }
        let before = world.event(ids[0], "policy-A").unwrap().event;
        let result = undone(&mut world, ids[0], Call::new(anns(false)));
        let after = world.event(ids[0], "policy-A").unwrap().event;
        assert_eq!(after, before, "{result:?}");
        assert_eq!(result[0].problem.as_deref(), Some("the policy would end before it starts"));
    }
}
