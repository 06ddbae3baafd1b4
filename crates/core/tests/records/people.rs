//! Reporting on a person, and erasing one.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use fasti_base::account::Account;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::ical;
use fasti_model::command::{
    Call, Erase, ImportCopy, ImportEdit, KeepReason, Observation, PersonErasures, Policy,
    PolicyState, Put, RequestPersonErasure, SetAccounts, Unsubscribe,
};
use fasti_model::systems::{Attempt, NewSubscription, Secret, Start, Target};
use fasti_policy::PolicyEvent;
use fasti_query::{Reader, RecordsIndex, Subject};
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::records::{
    approve, erase_person, heal, hold, isolate, network, old, set, set_unmatched, stores,
};
use crate::common::systems::{confirm_all, sent};

const KIM: &str = "ATTENDEE;CN=Kim Lee;X-NUM-GUESTS=0:mailto:kim@example.org";

/// A series with one changed occurrence, as a calendar app sends it.
fn meeting(class: &str, attendee: &str) -> Value {
    let common = format!(
        "BEGIN:VEVENT\nUID:a\nSUMMARY:Talk\nCLASS:{class}\n{attendee}\nATTENDEE;CN=Ann Ortega;X-SEAT=4:mailto:joakim@example.org"
    );
    let changed = common.replace("ATTENDEE", "ATTENDEE;PARTSTAT=DECLINED");
    let text = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\n{common}\nDTSTART:20240401T090000Z\nRRULE:FREQ=DAILY\nEND:VEVENT\n\
         {changed}\nRECURRENCE-ID:20240402T090000Z\nDTSTART:20240402T100000Z\nEND:VEVENT\nEND:VCALENDAR\n"
    );
    let mut event = ical::read(text.replace('\n', "\r\n").as_bytes()).events.remove(0).1;
    event.shift_remove("uid");
    Value::Object(event)
}

fn report(world: &World, at: OfficeId, person: &str) -> String {
    let reader = Reader::office(&*world.offices[&at].disk.0);
    let subject = Subject::named(person);
    let page = reader.records(&mut RecordsIndex::default(), &subject, &(0..=i64::MAX), 0, 1000);
    json!(page.unwrap().items).to_string()
}

#[test]
fn only_whole_names_and_addresses_match() {
    for (person, mut event, expected) in [
        ("Eva", json!({"title": "Evaluation rules"}), false),
        ("Eva", json!({"title": "Ask EVA's team"}), true),
        ("Eva", json!({"participants": {"1": {"name": "Eva Novak"}}}), false),
        ("Kim Lee", json!({"title": "Kim Lee-Park"}), false),
        ("Kim Lee", json!({"keywords": {"kim  lee": true}}), true),
        ("kim@example.org", json!({"title": "jo.kim@example.org, kim@example.org.uk"}), false),
        ("kim@example.org", json!({"title": "Write to Kim@Example.org."}), true),
        ("Sofia", json!({"timeZone": "Europe/Sofia"}), false),
        ("Émile", json!({"title": "avec éMILE"}), true),
        ("İlker Aksoy", json!({"title": "Lunch with İlker Aksoy"}), true),
        ("Rene", json!({"title": "Lunch with Rene\u{301}e"}), false),
        ("Dana M\u{fc}ller", json!({"title": "Dana MU\u{308}LLER"}), true),
        ("Jose\u{301} Ruiz", json!({"title": "Jos\u{e9} Ruiz"}), true),
        ("Jos\u{e9}", json!({"description": "Guests:\\nJose\u{301}"}), true),
        ("Jose", json!({"title": "Jose\u{301}"}), false),
        ("O'Neil", json!({"title": "O’Neil’s review"}), true),
        ("O’Neil", json!({"title": "O'Neil"}), true),
        ("か\u{305a}", json!({"title": "かす\u{3099}さん"}), true),
        ("\u{ae40}", json!({"title": "\u{1100}\u{1175}\u{11b7}"}), true),
        ("Κώστας", json!({"title": "ΚΏΣΤΑΣ, 9:00"}), true),
        ("Kim Lee", json!({"description": "Guests:\\nKim Lee"}), true),
        ("山田太郎", json!({"title": "山田太郎さんと面談"}), true),
    ] {
        let (mut world, at) = World::new();
        event["start"] = json!("2024-04-01T09:00:00");
        world.put(at, "a", event.clone());
        assert_eq!(report(&world, at, person) != "[]", expected, "{person} in {event}");
    }
}

#[test]
fn a_report_covers_private_events_and_hides_other_people() {
    let (mut world, at) = World::new();
    world.put(at, "named", meeting("CONFIDENTIAL", KIM));
    world.put(at, "address-only", meeting("PUBLIC", "ATTENDEE:mailto:KIM@example.org"));
    world.put(at, "text", old("Dismissal of Kim Lee", "default", "private"));
    let report = report(&world, at, "Kim Lee");
    for expected in ["\"named\"", "address-only", "Dismissal of Kim Lee", "X-NUM-GUESTS"] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
    assert!(!report.contains("Ortega") && !report.contains("joakim"), "{report}");
}

#[test]
fn a_person_is_erased_at_every_office_and_again_after_a_restore() {
    let (mut world, ids @ [admin, _, boston]) = network();
    world.put(admin, "public", meeting("PUBLIC", KIM));
    world.put(admin, "own", meeting("PRIVATE", KIM));
    world.put(boston, "private", meeting("PRIVATE", "ORGANIZER:mailto:kim@example.org"));
    world.put(boston, "secret", meeting("CONFIDENTIAL", KIM));
    world.settle();
    let backup = world.offices[&boston].disk.clone();
    let before = (world.status(admin).entries, world.event(admin, "own"));
    let plan = erase_person(&mut world, admin, "Kim Lee", &[], true);
    assert_eq!((plan.erased.count, plan.kept.len()), (2, 0), "{plan:?}");
    assert_eq!((world.status(admin).entries, world.event(admin, "own")), before);

    isolate(&mut world, boston);
    assert_eq!(erase_person(&mut world, admin, "Kim Lee", &[], false), plan);
    assert_eq!(world.ask(admin, PersonErasures).unwrap()[0].pending, ["Boston"]);
    for _ in 0..2 {
        heal(&mut world);
        let progress = world.ask(admin, PersonErasures).unwrap().remove(0);
        assert!(progress.pending.is_empty() && progress.remaining.is_empty(), "{progress:?}");
        for at in ids {
            assert!(!stores(&world, at, "Kim Lee") && !stores(&world, at, ":kim@example.org"));
        }
        for uid in ["public", "private", "secret"] {
            let text = ical::write(&[world.event(boston, uid).unwrap().event]);
            assert!(
                text.contains("CN=Ann Ortega;X-SEAT=4") && text.contains("SUMMARY:Talk"),
                "{text}"
            );
        }
        world.restore(boston, backup.clone());
    }
}

#[test]
fn a_restored_office_destroys_a_private_event_whose_history_was_erased_first() {
    let (mut world, [admin, _, boston]) = network();
    for uid in ["erased", "kept"] {
        world.put(boston, uid, old(&format!("Topic {uid}"), "default", "private"));
    }
    world.settle();
    let backup = world.offices[&boston].disk.clone();
    for (uid, keep) in [("kept", true), ("kept", true), ("erased", true), ("erased", false)] {
        world.ask(admin, Erase { uids: BTreeSet::from([uid.into()]), keep }).unwrap();
        heal(&mut world);
    }
    assert!(!stores(&world, boston, "Topic erased"));
    world.restore(boston, backup);
    heal(&mut world);
    assert!(!stores(&world, boston, "Topic erased"));
    assert_eq!(world.event(boston, "kept").unwrap().event["title"], "Topic kept");
}

#[test]
fn a_restored_office_does_not_deliver_an_erased_person() {
    let (mut world, [admin, _, boston]) = network();
    let subscription = NewSubscription {
        name: "crm".into(),
        target: Target { url: "https://crm.example".into(), options: r#"{"private":true}"#.into() },
        filter: Filter::default(),
        start: Start::Beginning,
        secret: Secret(vec![7; 32]),
    };
    world.ask(boston, subscription).unwrap();
    world.put(boston, "private", meeting("PRIVATE", KIM));
    world.put(boston, "secret", meeting("CONFIDENTIAL", KIM));
    world.settle();
    let backup = world.offices[&boston].disk.restored();
    erase_person(&mut world, admin, "Kim Lee", &[], false);
    sent(&mut world);
    assert!(!stores(&world, boston, "Kim Lee"));

    world.restore(boston, backup);
    heal(&mut world);
    let attempts = confirm_all(&mut world, boston);
    let uids: BTreeSet<&str> = attempts.iter().map(|attempt| &*attempt.delivery.uid).collect();
    assert_eq!(uids, ["private", "secret"].into());
    for Attempt { delivery, .. } in &attempts {
        assert!(!json!(delivery.event).to_string().contains("Kim Lee"), "{}", delivery.uid);
    }
}

#[test]
fn approvals_holds_and_free_text_remain_and_are_reported() {
    let (mut world, [admin, _, boston]) = network();
    world.publish(admin, "YSP", "2024-04-01");
    world.patch(admin, "policy-YSP", json!({"description": "by Kim Lee"}));
    world.patch(admin, "policy-YSP", json!({"description": null}));
    approve(&mut world, admin, "YSP");
    for (at, class) in [(admin, "PUBLIC"), (boston, "PRIVATE")] {
        world.put(at, class, meeting(class, KIM));
        world.put(
            at,
            &format!("text-{class}"),
            old("Dismissal of Kim Lee", "staff", &class.to_lowercase()),
        );
    }
    set(&mut world, admin, hold("default", Some("case 12")));
    let plan = erase_person(&mut world, admin, "Kim Lee", &[], false);
    assert_eq!(plan.erased.count, 0);
    for (reason, uid) in [
        (KeepReason::Approved, "policy-YSP"),
        (KeepReason::Held, "PUBLIC"),
        (KeepReason::Text, "text-PUBLIC"),
    ] {
        assert_eq!(plan.kept[&reason].examples.keys().collect::<Vec<_>>(), [uid]);
    }
    assert_eq!(world.ask(admin, PersonErasures).unwrap()[0].remaining["Boston"], 2);
    let state =
        |world: &mut World| world.ask(boston, Policy { policy: "YSP".into() }).unwrap().state;
    assert_eq!(state(&mut world), PolicyState::Approved);
    assert_eq!(
        erase_person(&mut world, admin, "Kim Lee", &["policy-YSP"], false).approvals,
        ["policy-YSP"]
    );
    assert_eq!(state(&mut world), PolicyState::Published);
}

#[test]
fn namesakes_and_users_of_a_shared_mailbox_stay() {
    let (mut world, [admin, ..]) = network();
    world.put(admin, "kim", meeting("PUBLIC", KIM));
    world.put(admin, "namesake", meeting("PUBLIC", "ATTENDEE;CN=Kim Lee:mailto:desk@example.org"));
    world.put(admin, "colleague", meeting("PUBLIC", "ATTENDEE;CN=Pat Poe:mailto:desk@example.org"));
    for (person, expected) in [("kim@example.org", "kim"), ("Pat Poe", "colleague")] {
        let plan = erase_person(&mut world, admin, person, &[], false);
        assert_eq!(plan.erased.examples.keys().collect::<Vec<_>>(), [expected]);
    }
}

#[test]
fn a_users_office_destroys_their_appointments_except_held_and_later_ones() {
    const USER: &str = "kim@example.org";
    let (mut world, [admin, _, boston]) = network();
    let save = |world: &mut World, uid: &str, calendar: &str, privacy: &str| {
        let event = old(&format!("Topic {uid}"), calendar, privacy).as_object().unwrap().clone();
        let command = Put { uid: uid.into(), event, condition: Default::default() };
        let person = Person { name: USER.into(), role: PersonRole::Editor };
        world.call(boston, Call::by(person, command)).unwrap();
    };
    let stored = |world: &World| {
        ["private", "secret", "held", "later"]
            .map(|uid| stores(world, boston, &format!("Topic {uid}")))
    };
    world.ask(boston, SetAccounts { current: vec![Account::new(USER)], removed: vec![] }).unwrap();
    save(&mut world, "private", "default", "private");
    save(&mut world, "secret", "default", "secret");
    save(&mut world, "held", "cases", "secret");
    world.settle();
    let backup = world.offices[&boston].disk.restored();
    // The requests of earlier releases select no account.
    erase_person(&mut world, admin, USER, &[], false);
    assert_eq!(stored(&world), [true, true, true, false]);

    set_unmatched(&mut world, admin, hold("cases", Some("case 12")));
    isolate(&mut world, boston);
    let request = || RequestPersonErasure::with_account([USER.into()].into(), &[USER.into()]);
    world.ask(admin, request()).unwrap();
    world.settle();
    save(&mut world, "later", "default", "secret");
    heal(&mut world);
    assert_eq!(stored(&world), [false, false, true, true]);
    assert_eq!(world.ask(admin, PersonErasures).unwrap()[1].remaining["Boston"], 2);
    assert_eq!(world.event(admin, "private").unwrap().event["status"], "cancelled");

    world.restore(boston, backup);
    heal(&mut world);
    assert_eq!(stored(&world), [false, false, true, false]);
    set(&mut world, admin, hold("cases", None));
    world.ask(admin, request()).unwrap();
    world.settle();
    assert_eq!(stored(&world), [false; 4]);
    assert!(world.ask(admin, PersonErasures).unwrap()[2].remaining.is_empty());
}

#[test]
fn a_user_without_an_account_is_erased_by_an_unambiguous_address_and_otherwise_reported() {
    let (mut world, [admin, _, boston]) = network();
    for (name, uid, calendar, privacy) in [
        ("gone", "a", "default", "secret"),
        ("gone", "b", "default", "private"),
        ("Rex Roe", "c", "default", "secret"),
        ("pat@example.org", "d", "default", "secret"),
        ("pat@example.org", "e", "cases", "secret"),
        ("j.smith", "f", "default", "secret"),
        ("j_smith", "g", "default", "secret"),
    ] {
        let event = old(&format!("Topic {uid}"), calendar, privacy).as_object().unwrap().clone();
        let command = Put { uid: uid.into(), event, condition: Default::default() };
        let person = Person { name: name.into(), role: PersonRole::Editor };
        world.call(boston, Call::by(person, command)).unwrap();
    }
    set_unmatched(&mut world, admin, hold("cases", Some("case 12")));
    for (person, left, remaining) in [
        ("gone", "abcdefg", Some(2)),
        // The request alone leaves the shared entry that the user wrote.
        ("gone@boston.fasti.invalid", "cdefg", Some(1)),
        ("rex-roe@boston.fasti.invalid", "defg", None),
        ("pat@example.org", "efg", Some(1)),
        ("j-smith@boston.fasti.invalid", "efg", Some(2)),
    ] {
        let request = RequestPersonErasure::with_account([person.into()].into(), &[person.into()]);
        world.ask(admin, request).unwrap();
        world.settle();
        let stored = ('a'..='g').filter(|uid| stores(&world, boston, &format!("Topic {uid}")));
        assert_eq!(stored.collect::<String>(), left, "{person}");
        let result = world.ask(admin, PersonErasures).unwrap().pop().unwrap();
        assert_eq!(result.remaining.get("Boston").copied(), remaining, "{person}");
    }
}

#[test]
fn a_display_name_in_text_is_reported_until_it_is_edited() {
    let (mut world, [admin, _, boston]) = network();
    let events = [(admin, "public"), (boston, "private")];
    for (at, privacy) in events {
        let mut event = old("Kim Lee discipline", "default", privacy);
        event["participants"] = json!({"1": {"name": "Kim Lee", "email": "kim@example.org"}});
        world.put(at, privacy, event);
    }
    for request in 0..2 {
        let plan = erase_person(&mut world, admin, "kim@example.org", &[], false);
        assert_eq!(plan.kept[&KeepReason::Text].count, 1);
        assert_eq!(world.ask(admin, PersonErasures).unwrap()[request].remaining["Boston"], 1);
    }
    for (at, uid) in events {
        world.patch(at, uid, json!({"title": "Discipline"}));
    }
    assert!(erase_person(&mut world, admin, "kim@example.org", &[], false).kept.is_empty());
    assert!(!stores(&world, admin, "Kim Lee") && !stores(&world, boston, "Kim Lee"));
}

#[test]
fn an_audit_record_survives_a_crash_after_the_commit() {
    let (mut world, at) = World::new();
    world.put(at, "talk", old("Talk", "default", "public"));
    world.ask(at, Erase { uids: ["talk".into()].into(), keep: false }).unwrap();
    // A restart discards the effects so far, as a crash before them would.
    for expected in [1, 0] {
        world.restart(at);
        world.settle();
        assert_eq!(world.offices[&at].audits.concat().matches("[\"talk\"]").count(), expected);
    }
}

#[test]
fn a_name_is_redacted_and_erased_in_every_unicode_form() {
    let forms = ["Jos\u{e9} O'Neil", "Jose\u{301} O\u{2019}Neil"];
    for typed in forms {
        let (mut world, ids @ [admin, _, boston]) = network();
        for (number, name) in forms.into_iter().enumerate() {
            for (at, privacy) in [(admin, "public"), (boston, "private")] {
                let mut event = old("Talk", "default", privacy);
                event["participants"] = json!({"1": {"name": name}});
                world.put(at, &format!("{privacy}-{number}"), event);
            }
        }
        world.settle();
        assert_eq!(erase_person(&mut world, admin, typed, &[], false).erased.count, 2);
        heal(&mut world);
        assert!(ids.into_iter().all(|at| !stores(&world, at, "Neil")), "{typed}");
    }
    let (mut world, at) = World::new();
    let mut event = old(&format!("Sam meets {}", forms[1]), "default", "public");
    event["participants"] = json!({"1": {"name": forms[0]}});
    world.put(at, "a", event);
    let report = report(&world, at, "Sam");
    assert!(report.contains("Sam meets") && !report.contains("Neil"), "{report}");
}

/// A policy with approved amendments of 2 kB each. All of them name Kim Lee.
fn with_approved_amendments(count: usize) -> (World, OfficeId) {
    let (mut world, at) = World::new();
    world.ask(at, FourEyes { on: false }).unwrap();
    world.publish(at, "P", "2030-01-01");
    for number in 0..count {
        let text = format!("{}Rule {number} is by Kim Lee.", "Some words. ".repeat(170));
        let payload = json!({ "policy_id": "P", "fasti:from": format!("{}-01-01", 2031 + number), "rule": text });
        let update = PolicyEvent::from_json(json!({ "type": "policy_update", "payload": payload }));
        world.ask(at, update.unwrap()).unwrap();
        approve(&mut world, at, "P");
    }
    (world, at)
}

#[test]
fn a_report_has_every_approval_but_quotes_each_amendment_once() {
    let (world, at) = with_approved_amendments(12);
    let report = report(&world, at, "Kim Lee");
    assert_eq!(report.matches("\"approved\":").count(), 12);
    for number in 0..12 {
        // In its edit, and in its first approval.
        assert_eq!(report.matches(&format!("Rule {number} is by")).count(), 2, "{number}");
    }
    assert!(report.contains(r#""repeated_amendments":["2031-01-01","2032-01-01"]"#));
}

#[test]
#[ignore = "a benchmark"]
#[expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
fn measure_time_of_a_report_with_4_and_40_amendments() {
    let [few, many] = [4, 40].map(|count| {
        let (world, at) = with_approved_amendments(count);
        let time = |_| {
            let start = std::time::Instant::now();
            report(&world, at, "Kim Lee");
            start.elapsed()
        };
        (0..5).map(time).min().unwrap()
    });
    println!("4 amendments: {few:?}; 40 amendments: {many:?}");
    assert!(many < few * 25, "searching each quote again takes about 50 times as long");
}

#[test]
fn a_new_subscription_does_not_bring_back_an_erased_person() {
    for url in ["webcal://calendar.example/clinic.ics", "caldav://calendar.example"] {
        for class in ["PUBLIC", "PRIVATE", "CONFIDENTIAL"] {
            let (mut world, admin) = World::new();
            let mut item = meeting(class, KIM);
            item["description"] = json!("Kim Lee is ill");
            let subscribe_and_import = |world: &mut World, item: &Value| {
                let system = NewSubscription {
                    name: "clinic".into(),
                    target: Target { url: url.into(), options: "{}".into() },
                    filter: Filter::default(),
                    start: Start::Now,
                    secret: Secret(vec![7; 32]),
                };
                let edit = ImportEdit {
                    subscription: world.ask(admin, system).unwrap().id,
                    uid: "a".into(),
                    event: item.as_object().cloned(),
                    before: None,
                    calendar: None,
                    receipt: vec![1],
                    owner: Default::default(),
                };
                if url.starts_with("webcal") {
                    world.ask(admin, edit).unwrap();
                } else {
                    world
                        .ask(admin, ImportCopy { edit, observed: Observation::default() })
                        .unwrap();
                }
                world.ask(admin, Unsubscribe { system: "clinic".into() }).unwrap();
                world.settle();
            };
            subscribe_and_import(&mut world, &item);
            world.patch(admin, "a", json!({"description": "Redacted"}));
            erase_person(&mut world, admin, "kim@example.org", &[], false);

            subscribe_and_import(&mut world, &item);
            for text in ["Kim Lee", ":kim@example"] {
                assert!(!stores(&world, admin, text), "{url}, {class}: {text}");
            }
            let event = json!(world.event(admin, "a").unwrap().event);
            assert_eq!(event["description"], "Redacted", "{url}, {class}");
            assert!(event.to_string().contains("Ann Ortega"), "{url}, {class}");
        }
    }
}

#[test]
fn erasing_a_person_keeps_a_draft_whose_author_could_then_approve_it() {
    let (mut world, admin) = World::new();
    world.ask(admin, FourEyes { on: true }).unwrap();
    let drafted = json!({"start_date": "2090-04-01", "contact": "Kim Lee"});
    for (kind, mut payload) in
        [("policy_start", drafted), ("policy_update", json!({"contact": "Front desk"}))]
    {
        payload["policy_id"] = json!("A");
        payload["fasti:review"] = json!("draft");
        let draft = PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap();
        let author = Person { name: "pat".into(), role: PersonRole::Operator };
        world.call(admin, Call::by(author, draft)).unwrap();
    }

    let plan = erase_person(&mut world, admin, "Kim Lee", &[], false);
    assert_eq!(plan.kept[&KeepReason::Approved].count, 1);
    assert!(stores(&world, admin, "Kim Lee"));

    erase_person(&mut world, admin, "Kim Lee", &["policy-A"], false);
    assert!(!stores(&world, admin, "Kim Lee"));
}
