//! Each oracle without a mutation accepts a node's real output, and finds a fault in a falsified copy of it.

use serde_json::{Value, json};

use super::icalendar::Calendar;
use super::listener::{Listener, NAIVE};
use super::oracles::conflicts::{self, Open};
use super::oracles::copies::{self, Originals};
use super::oracles::documents::{self, Unadopted};
use super::oracles::erasure::Texts;
use super::oracles::evidence::{self, Audits};
use super::oracles::invitations::{self, InviteeEdit, Responses};
use super::oracles::network_document::Served;
use super::oracles::occupancy::{self, Consent, RoomRequest, Shown};
use super::oracles::outcomes::{self, Sent, SentTimes};
use super::oracles::refusals::{self, Untouched};
use super::oracles::resends::Publication;
use super::oracles::rooms::{self, Locations};
use super::oracles::surprises::{self, Act, Write};
use super::oracles::{Fault, Findings, Rule, naive, ordinary, read_back, types};
use super::step::Office::{Boston, Core};
use super::step::{
    Actor, Connection, Edit, FIRST_DAY, Fields, Filter, Format, Invitation, Office, ROOM, User,
    Version, ZONE,
};
use super::views::{self, Snapshot};
use super::world::{Response, World, items};

const BOB: Actor = Actor(Core, User::Bob);

#[test]
fn a_booking_of_another_zones_day_is_found() {
    let mut world = World::new();
    world.add_room(Core);
    let day = FIRST_DAY.last_of_month();
    let event =
        json!({ "start": format!("{day}T00:00:00"), "duration": "P1D", "showWithoutTime": true });
    assert_finds(rooms::WRONG_DAY, [None, Some("UTC")], |zone, findings| {
        world.expect(
            BOB,
            "POST /v1/bookings",
            &json!({ "resource": ROOM, "uid": "course", "event": event, "zone": zone }),
        );
        world.settle();
        rooms::check_day(&mut world, ROOM, Core.zone(), day, findings);
    });
}

#[test]
fn a_label_that_a_refusal_could_have_prevented_is_found() {
    let mut world = World::new();
    world.add_room(Core);
    let start = format!("{}T09:00:00", FIRST_DAY.last_of_month());
    let event = json!({ "title": "Talk", "start": start, "duration": "PT1H", "timeZone": ZONE });
    let [before, after] = ["first", "later"].map(|uid| {
        let body = json!({ "resource": ROOM, "uid": uid, "event": event });
        world.expect(BOB, "POST /v1/bookings?confirm=true", &body);
        world.settle();
        [Shown::read(&mut world, Core)]
    });

    // The oracle is told whether the second booking was confirmed, and which one came first.
    let real = (Consent::Confirmed, "first");
    for (fault, falsified) in [
        (occupancy::NOT_REFUSED, (Consent::Missing, "first")),
        (occupancy::ROOM_LOST, (Consent::Confirmed, "later")),
        (occupancy::ROOM_LOST, (Consent::Needless, "later")),
    ] {
        assert_finds(fault, [real, falsified], |(consent, earlier), findings| {
            let request = RoomRequest {
                moves: None,
                frees_time: true,
                consent,
                is_public: true,
                is_earlier_booking: &|object| object.uid() == earlier,
            };
            occupancy::check_request(&request, &before, &after, findings);
        });
    }
}

#[test]
fn a_label_elsewhere_excuses_no_move_into_a_taken_time() {
    let mut world = World::new();
    world.add_room(Core);
    let start = |hour: &str| format!("{}T{hour}:00", FIRST_DAY.last_of_month());
    for (uid, hour) in [("morning", "09:00"), ("noon", "12:00"), ("waiting", "09:00")] {
        let event =
            json!({ "title": uid, "start": start(hour), "duration": "PT1H", "timeZone": ZONE });
        let body = json!({ "resource": ROOM, "uid": uid, "event": event });
        world.expect(BOB, "POST /v1/bookings?confirm=true", &body);
    }
    world.settle();
    let before = [Shown::read(&mut world, Core)];

    assert_finds(occupancy::NOT_REFUSED, ["09:30", "12:00"], |hour, findings| {
        let patch = json!({ "start": start(hour) });
        world.expect(BOB, "PATCH /v1/events/waiting?confirm=true", &patch);
        world.settle();
        let request = RoomRequest {
            moves: Some("waiting"),
            frees_time: true,
            consent: Consent::Missing,
            is_public: false,
            is_earlier_booking: &|_| false,
        };
        occupancy::check_request(&request, &before, &[Shown::read(&mut world, Core)], findings);
    });
}

#[test]
fn an_outcome_for_one_member_excuses_no_other() {
    let fields = Fields::from_iter([("rates".to_owned(), json!({ "lunch": 1, "dinner": 2 }))]);
    let response =
        success(json!({ "outcomes": [{ "field": "rates/lunch", "outcome": "not_applied" }] }));
    assert_finds(read_back::fault("a publication"), [2, 3], |dinner, findings| {
        let terms = json!({ "payload": { "rates": { "lunch": 9, "dinner": dinner } } });
        let applied = read_back::applied(&fields, &response);
        read_back::terms("a publication", &applied, &terms, findings);
    });
}

#[test]
fn a_confirmation_of_terms_that_a_receiver_lacks_is_found() {
    let mut world = start();
    world.add_webhook(Boston, Version::Effective, Format::Plain, Filter::default());
    world.wait(10);
    assert_finds(evidence::OVERCOUNT, [1, 2], |limit, findings| {
        let mut systems = world.systems.borrow_mut();
        let records = systems.webhooks[0].records.get_mut("policy-A").unwrap();
        records.last_mut().unwrap().body["payload"]["limit"] = json!(limit);
        drop(systems);
        Audits::default().check(&mut world, findings);
    });
}

#[test]
fn a_wrong_row_of_the_naive_user_is_found() {
    let mut world = start();
    let listener = Listener::new(Boston, Format::Plain);
    let settings = json!({ "name": NAIVE, "callback_url": listener.url() });
    world.systems.borrow_mut().listener = Some(listener);
    world.expect(Boston.operator(), "POST /v1/subscriptions", &settings);
    world.settle();

    for fault in [naive::DELAYED, naive::DIVERGED, naive::MISREPORTED] {
        assert_finds(fault, [1, 2], |limit, findings| {
            world.listener().table.get_mut("policy-A").unwrap()["limit"] = json!(limit);
            naive::check_now(&mut world, findings);
            naive::check_end(&mut world, findings);
        });
    }

    world.expect(Actor(Office::Denver, User::Ann), "POST /v1/policies/A/approve", &json!({}));
    world.settle();
    publish(&mut world, &json!({ "limit": 999 }));
    world.settle();
    assert_finds(naive::UNADOPTED, [1, 999], |limit, findings| {
        world.listener().new_rows.push(("policy-A".into(), json!({ "limit": limit })));
        naive::AdoptedValues::default().check(&mut world, findings);
    });
}

#[test]
fn a_false_type_is_found() {
    let mut world = start();
    world.add_webhook(Boston, Version::Effective, Format::CloudEvents, Filter::default());
    world.expect(Core.operator(), "DELETE /v1/events/policy-A", &Value::Null);
    world.settle();
    assert_finds(types::FALSE_TYPE, ["policy_cancel", "policy_start"], |kind, findings| {
        let mut systems = world.systems.borrow_mut();
        let records = systems.webhooks[0].records.get_mut("policy-A").unwrap();
        records.last_mut().unwrap().body["type"] = json!(kind);
        drop(systems);
        types::check(&world, findings);
    });
}

#[test]
fn an_unadopted_edit_in_the_document_is_found() {
    let mut world = start();
    let mut unadopted = Unadopted::default();
    for (title, review) in [("zq1qz", None), ("zq2qz", Some("proposal"))] {
        publish(&mut world, &json!({ "title": title, "fasti:review": review }));
        world.settle();
        unadopted.add("A", &Value::Null, &json!(title));
        unadopted.update(&mut world);
    }

    let real = Served::read(&mut world, Core).unwrap().document.save_nocompress();
    assert_finds(documents::LEAK, [real, b"zq2qz".to_vec()], |history, findings| {
        unadopted.check(&history, findings);
    });
}

#[test]
fn erased_text_in_a_response_is_found() {
    let mut world = start();
    publish(&mut world, &json!({ "title": "zq1qz" }));
    world.settle();
    let fault = Fault(Rule::HiddenTextStaysHidden, "erased text in a response");
    assert_finds(fault, ["zq2qz", "zq1qz"], |marker, findings| {
        let mut texts = Texts::default();
        texts.send("policy-A", marker);
        texts.erase("policy-A", "");
        texts.check(&mut world, findings);
    });
}

#[test]
fn a_newer_change_of_one_field_excuses_no_other() {
    let mut world = start();
    let time = Some(world.now());
    world.wait(2);
    publish(&mut world, &json!({ "limit": 2 }));
    let history = world.get(BOB, "/v1/events/policy-A/history");
    let (entries, terms) = (items(&history["edits"]), world.get(BOB, "/v1/policies/A/terms"));
    assert_finds(read_back::fault("an outcome"), ["limit", "title"], |name, findings| {
        let fields = &[(name.to_owned(), json!("3"))].into_iter().collect();
        let response =
            success(json!({ "outcomes": [{ "field": name, "outcome": "not_applied" }] }));
        let sent = Sent { by: BOB, policy: "A", fields, time, has_base: false, entries };
        SentTimes::default().check(&sent, &response, &terms, findings);
    });
}

#[test]
fn a_pending_outcome_for_a_dropped_or_adopted_value_is_found() {
    let mut world = start();
    publish(&mut world, &json!({ "limit": 2, "fasti:review": "proposal" }));
    let outcome = json!({ "field": "limit", "outcome": "pending", "reason": "It awaits approval" });
    let response = success(json!({ "outcomes": [outcome] }));

    for wrong in [1, 3] {
        assert_finds(outcomes::NOT_PENDING, [2, wrong], |limit, findings| {
            let fields = Fields::from_iter([("limit".to_owned(), json!(limit))]);
            outcomes::still_pending(&mut world, BOB, "A", &fields, &response, findings);
        });
    }
}

#[test]
fn only_a_confirmation_of_its_kind_excuses_a_rewritten_past() {
    let mut world = start();
    let yesterday = Snapshot::take(&mut world, Core);
    world.skip_days(1);
    world.settle();
    let before = Snapshot::take(&mut world, Core);

    let payload = json!({ "policy_id": "A", "fasti:offices": ["Denver"] });
    let body = json!({ "type": "policy_update", "payload": payload });
    world.expect(Core.operator(), "POST /v1/publish?confirm=true", &body);
    let after = Snapshot::take(&mut world, Core);

    let act = Act { policy: "A", yesterday: Some(&yesterday), before: &before, after: &after };
    let write = Write {
        act,
        fields: payload.as_object().unwrap(),
        old_terms: &Fields::new(),
        says_canceled: false,
    };
    assert_finds(surprises::PAST_STANDING, ["past_changed", "duty_cleared"], |code, findings| {
        let warned =
            json!({ "warnings": ["this changes the past"], "warning_codes": ["past_changed"] });
        let response = Response { confirmed: vec![code.to_owned()], ..success(warned) };
        surprises::unless_confirmed(&response, findings, |found| write.check(found));
    });
}

#[test]
fn new_days_for_a_policy_that_stays_canceled_are_found() {
    assert_finds(surprises::STAYS_CANCELED, ["policy_start", "policy_update"], |kind, findings| {
        let mut world = start();
        world.expect(Core.operator(), "DELETE /v1/events/policy-A", &Value::Null);
        let before = Snapshot::take(&mut world, Core);

        let payload = json!({ "policy_id": "A", "start_date": "2090-05-01" });
        let body = json!({ "type": kind, "payload": payload });
        world.expect(Core.operator(), "POST /v1/publish?confirm=true", &body);
        let after = Snapshot::take(&mut world, Core);

        let act = Act { policy: "A", yesterday: None, before: &before, after: &after };
        let fields = payload.as_object().unwrap();
        Write { act, fields, old_terms: &Fields::new(), says_canceled: false }.check(findings);
    });
}

#[test]
fn a_revoked_successor_that_leaves_no_policy_in_force_is_found() {
    // The predecessor applies until its successor starts.
    assert_finds(
        surprises::NEITHER_IN_FORCE,
        ["2090-05-01", "2090-03-10"],
        |first_day, findings| {
            let mut world = start();
            let payload = json!({ "policy_id": "B", "start_date": first_day });
            world.expect(
                BOB,
                "POST /v1/publish",
                &json!({ "type": "policy_start", "payload": payload }),
            );
            let approver = Actor(Core, User::Ann);
            world.expect(approver, "POST /v1/policies/B/approve", &json!({ "supersedes": ["A"] }));
            let before = Snapshot::take(&mut world, Core);

            world.expect(approver, "POST /v1/policies/B/revoke?confirm=true", &json!({}));
            let after = Snapshot::take(&mut world, Core);
            Act { policy: "B", yesterday: None, before: &before, after: &after }
                .check_succession(findings);
        },
    );
}

#[test]
fn a_moved_day_excuses_no_effect_of_another_term() {
    let meeting = |time: &str| json!({ "time": time, "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=TU" });
    let cases = [
        (surprises::PAST_MEETING, "fasti:meeting", [meeting("09:00"), meeting("13:00")]),
        (surprises::MARK, "fasti:implement_by", [json!("2090-03-10"), json!("2090-08-01")]),
    ];

    for (fault, name, values) in cases {
        assert_finds(fault, values.each_ref(), |value, findings| {
            let mut world = start();
            publish(&mut world, &json!({ name: values[0] }));
            let yesterday = Snapshot::take(&mut world, Core);
            world.skip_days(1);
            world.settle();
            let before = Snapshot::take(&mut world, Core);

            let payload = json!({ "policy_id": "A", "end_date": "2090-12-31", name: value });
            let body = json!({ "type": "policy_update", "payload": payload });
            world.expect(Core.operator(), "POST /v1/publish?confirm=true", &body);
            let after = Snapshot::take(&mut world, Core);

            let act =
                Act { policy: "A", yesterday: Some(&yesterday), before: &before, after: &after };
            let fields = payload.as_object().unwrap();
            Write { act, fields, old_terms: &Fields::new(), says_canceled: false }.check(findings);
        });
    }
}

#[test]
fn only_a_confirmation_of_its_kind_excuses_an_ended_conflict() {
    let check = |request: Value, response: Response, findings: &mut Findings| {
        let mut world = with_conflict_in_limit();
        let open = Open::before(&mut world, Core, "POST /v1/publish");
        publish(&mut world, &json!({ "limit": 4 }));
        open.check(&mut world, Core, &json!({ "payload": request }), &response, findings);
    };

    assert_finds(conflicts::UNNAMED, ["change_discarded", "past_changed"], |code, findings| {
        let response = Response { confirmed: vec![code.to_owned()], ..success(Value::Null) };
        check(json!({ "title": "Trips" }), response, findings);
    });
    assert_finds(conflicts::UNNOTICED, ["conflict", "name"], |code, findings| {
        let warned = json!({ "warnings": ["a conflict"], "warning_codes": [code] });
        check(json!({ "limit": 4 }), success(warned), findings);
    });
}

#[test]
fn a_deletion_reports_an_ended_conflict_only_with_its_code() {
    assert_finds(conflicts::UNNOTICED, ["conflict", "not_delivered"], |code, findings| {
        let mut world = with_conflict_in_limit();
        let open = Open::before(&mut world, Core, "DELETE /v1/events/policy-A");
        publish(&mut world, &json!({ "limit": 4 }));

        let mut response = success(Value::Null);
        response.headers.insert("fasti-warning", "Note".parse().unwrap());
        response.headers.insert("fasti-warning-codes", code.parse().unwrap());
        let mut all = Findings::default();
        open.check(&mut world, Core, &Value::Null, &response, &mut all);
        if all.get(conflicts::UNNOTICED).is_some() {
            findings.add(conflicts::UNNOTICED, code.to_owned());
        }
    });
}

#[test]
fn a_change_of_an_unnamed_field_is_found() {
    let mut world = start();
    let before = world.get(BOB, "/v1/policies/A");
    publish(&mut world, &json!({ "limit": 2 }));
    let after = world.get(BOB, "/v1/policies/A");

    assert_finds(surprises::OTHER_FIELD, ["limit", "title"], |name, findings| {
        let fields = &Fields::from_iter([(name.to_owned(), json!(2))]);
        let sent =
            Publication { by: BOB, policy: "A", kind: "policy_update", fields, has_time: false };
        surprises::other_fields(&sent, [&before, &after], findings);
    });
}

#[test]
fn an_import_excuses_only_the_row_that_it_skips_or_refuses() {
    let mut world = start();
    let policy = world.get(BOB, "/v1/policies/A");
    let terms = world.get(BOB, "/v1/policies/A/terms");
    let cells = Fields::from_iter([("title".to_owned(), json!("Trips"))]);

    for list in ["warnings", "problems"] {
        assert_finds(read_back::fault("an import"), ["A", "B"], |item, findings| {
            let message = json!({ "item": item, "code": "row_skipped" });
            let report = success(json!({ "skipped": 1, list: [message] }));
            let applied = read_back::imported(&mut world, BOB, "A", [&policy; 2], &cells, &report);
            read_back::terms("an import", &applied, &terms, findings);
        });
    }
}

#[test]
fn a_refusal_that_writes_is_found() {
    let mut world = start();
    let refusal = Response { status: 409, ..success(Value::Null) };
    assert_finds(refusals::CHANGED, [None, Some(2)], |limit, findings| {
        let before = Untouched::read(&mut world, BOB, "POST /v1/publish");
        if let Some(limit) = limit {
            publish(&mut world, &json!({ "limit": limit }));
        }
        before.check(&mut world, &refusal, findings);
    });
}

#[test]
fn a_warning_about_an_ordinary_act_is_found() {
    assert_finds(ordinary::WARNED, ["collision", "pending"], |code, findings| {
        let response = success(json!({ "warnings": ["Note"], "warning_codes": [code] }));
        ordinary::check(&response, findings);
    });
}

#[test]
fn only_an_overlap_in_the_room_excuses_a_question_about_a_new_event() {
    let mut world = World::new();
    world.add_room(Core);
    world.expect(BOB, &format!("PATCH /v1/resources/{ROOM}"), &json!({ "after_s": 900 }));
    let hour = |time: &str, place: &str| {
        json!({
            "start": format!("2090-03-28T{time}:00"), "timeZone": ZONE, "duration": "PT1H",
            "locations": { "1": { "@type": "Location", "name": place } },
        })
    };
    world.expect(BOB, "PUT /v1/events/first", &hour("09:00", ROOM));
    world.settle();

    for (time, place, is_used) in [
        ("09:30", ROOM, true),
        ("10:00", ROOM, true),
        ("10:15", ROOM, false),
        ("09:30", "Roof", false),
    ] {
        let found = ordinary::takes_used_room(&mut world, BOB, "second", &hour(time, place));
        assert_eq!(found, is_used, "{place} at {time}");
    }
    assert_finds(ordinary::REFUSED, ["room_taken", "past_changed"], |code, findings| {
        let response = Response { confirmed: vec![code.to_owned()], ..success(Value::Null) };
        ordinary::check_in_used_room(&response, findings);
    });
}

#[test]
fn dropped_and_forged_responses_are_found() {
    let mut world = World::new();
    for office in [Core, Boston] {
        world.connect(Connection { has_address: true, ..Connection::new(office) });
    }
    let (start, organizer) = (FIRST_DAY.tomorrow().unwrap().at(9, 0, 0, 0), Core.address());
    let invitation =
        Invitation { title: "Audit".into(), start, organizer, attendees: vec![Boston.address()] };
    let save = |world: &mut World, host: Office, item: &Calendar| {
        let mut systems = world.systems.borrow_mut();
        systems.calendars.get_mut(&host).unwrap().store("/calendar/audit.ics", &item.to_string());
    };
    let edited =
        |item: &Calendar, edit| item.edited(edit, FIRST_DAY, "20900321T030000Z").unwrap().remove(0);
    let original = Calendar::invitation("audit", &invitation);
    save(&mut world, Core, &original);
    world.settle();
    let copy = views::synced_calendar(&world, Boston).unwrap().into_values().next().unwrap();
    let as_invitee = InviteeEdit::of(&world, Boston, &copy).unwrap();
    let edits = ["ACCEPTED", "DECLINED"].map(|status| Edit::Respond(Boston, status));
    save(&mut world, Boston, &edited(&copy, &edits[0]));
    world.settle();

    assert_finds(invitations::DROPPED, edits.each_ref(), |edit, findings| {
        as_invitee.check(&mut world, edit, findings);
    });
    assert_finds(invitations::FORGED, edits.each_ref(), |edit, findings| {
        let mut responses = Responses::default();
        responses.add(Boston, "audit", edit);
        responses.check(&mut world, findings);
    });
    let moves = [0, 7].map(Edit::Postpone);
    assert_finds(invitations::OVERWRITTEN, moves.each_ref(), |edit, findings| {
        save(&mut world, Core, &edited(&original, edit));
        as_invitee.check(&mut world, edit, findings);
    });
}

#[test]
fn lost_fields_stored_rooms_and_double_bookings_are_found() {
    let mut world = World::new();
    world.add_room(Core);
    let event = json!({ "start": "2090-03-28T09:00:00", "timeZone": ZONE, "duration": "PT1H", "priority": 5 });
    world.expect(BOB, "PUT /v1/events/audit", &event);
    let mut originals = Originals::default();
    originals.add(BOB, "audit", &event);
    let place = json!({ "1": { "@type": "Location", "name": ROOM } });
    let falsifications = [
        (copies::DROPPED, json!({ "priority": null })),
        (rooms::STORED, json!({ "locations": place })),
    ];
    for (fault, patch) in falsifications {
        world.expect(BOB, "PUT /v1/events/audit", &event);
        assert_finds(fault, [json!({}), patch], |patch, findings| {
            world.expect(BOB, "PATCH /v1/events/audit", &patch);
            originals.check_fields(&mut world, findings);
            Locations::default().check(&mut world, findings);
        });
    }

    world.expect(BOB, "PUT /v1/events/audit", &event);
    // The oracle assumes that the room takes one booking at a time.
    world.expect(BOB, &format!("PATCH /v1/resources/{ROOM}"), &json!({ "capacity": 2 }));
    assert_finds(rooms::DOUBLE_BOOKED, ["one", "two"], |uid, findings| {
        world.expect(
            BOB,
            "POST /v1/bookings",
            &json!({ "resource": ROOM, "uid": uid, "event": event }),
        );
        world.settle();
        rooms::check(&mut world, findings);
    });
}

#[track_caller]
fn assert_finds<T>(fault: Fault, outputs: [T; 2], mut check: impl FnMut(T, &mut Findings)) {
    let [real, falsified] = outputs.map(|output| {
        let mut findings = Findings::default();
        check(output, &mut findings);
        findings
    });
    assert_eq!(real.found, [], "for the real output");
    assert!(falsified.get(fault).is_some(), "expected \"{fault}\", found {:#?}", falsified.found);
}

fn success(json: Value) -> Response {
    let headers = Default::default();
    Response { status: 200, headers, bytes: Vec::new(), json, confirmed: Vec::new() }
}

/// The operator has published policy A.
fn start() -> World {
    let mut world = World::new();
    let payload =
        json!({ "policy_id": "A", "title": "Travel", "start_date": "2090-03-01", "limit": 1 });
    let body = json!({ "type": "policy_start", "payload": payload });
    world.expect(Core.operator(), "POST /v1/publish", &body);
    world.settle();
    world
}

/// Boston and Core have changed the limit of policy A during a partition.
fn with_conflict_in_limit() -> World {
    let mut world = start();
    Office::ALL.into_iter().for_each(|other| world.network.cut(Boston, other));
    let body = json!({ "type": "policy_update", "payload": { "policy_id": "A", "limit": 2 } });
    world.expect(Boston.operator(), "POST /v1/publish", &body);
    publish(&mut world, &json!({ "limit": 3 }));
    world.reconnect();
    world.settle();
    world
}

fn publish(world: &mut World, fields: &Value) {
    let mut body = json!({ "type": "policy_update", "payload": fields });
    body["payload"]["policy_id"] = json!("A");
    world.expect(Core.operator(), "POST /v1/publish", &body);
}
