//! The names that legal holds accept, and records that retention must not lose.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    Call, Command, Discard, EditCalendar, EditRetention, ErasePerson, KeepEdit, PreviewRetention,
    Request as _,
};
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::retention::Kept;
use fasti_replication::statement::Role;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::records::{
    activate, heal, hold, isolate, network, old, pass_days, period, set, set_unmatched, stores,
};

fn calendar(id: &str, title: &str, privacy: &str) -> EditCalendar {
    let patch = json!({ "title": title, "privacy": privacy }).as_object().cloned();
    EditCalendar { calendar: id.into(), patch }
}

fn hold_event(name: &str, reason: Option<&str>) -> KeepEdit {
    KeepEdit { what: Kept::Event(name.into()), ..hold("", reason) }
}

fn publish_ended(world: &mut World, at: OfficeId, mut payload: Value) {
    (payload["start_date"], payload["end_date"]) = (json!("2015-01-01"), json!("2016-01-01"));
    let publication = json!({ "type": "policy_start", "payload": payload });
    world.ask(at, PolicyEvent::from_json(publication).unwrap()).unwrap();
}

fn rules(world: &mut World, at: OfficeId) -> Value {
    let kept = world.status(at).kept.into_iter();
    kept.map(|rule| (rule.calendar.or(rule.event).unwrap(), json!([rule.months, rule.holds])))
        .collect()
}

/// A name that matches nothing yet is stored as typed, like every name in release 0.2.
fn with_misnamed_holds() -> (World, [OfficeId; 3]) {
    let (mut world, ids @ [admin, _, boston]) = network();
    set_unmatched(&mut world, admin, hold("Procurement", Some("case 5")));
    set_unmatched(&mut world, admin, hold_event("YSP", Some("case 6")));
    for (id, months) in [("Procurement", 1), ("bids", 12), ("policies", 12)] {
        set_unmatched(&mut world, admin, period(id, months));
    }
    for id in ["bids", "orders"] {
        world.confirm(boston, calendar(id, "Procurement", "public")).unwrap();
        world.put(boston, id, old("Evidence", id, "public"));
    }
    world.put(boston, "secret", old("Evidence", "bids", "secret"));
    publish_ended(&mut world, boston, json!({ "policy_id": "YSP" }));
    world.settle();
    (world, ids)
}

fn restart_all(world: &mut World, ids: [OfficeId; 3]) {
    ids.into_iter().for_each(|id| world.restart(id));
    pass_days(world, 2);
}

#[test]
fn stored_holds_are_copied_to_each_id_before_anything_expires() {
    let (mut world, ids @ [admin, _, boston]) = with_misnamed_holds();
    restart_all(&mut world, ids);
    let expected = json!({
        "Procurement": [1, ["case 5"]], "bids": [12, ["case 5"]], "orders": [null, ["case 5"]],
        "policies": [12, []], "YSP": [null, ["case 6"]], "policy-YSP": [null, ["case 6"]],
    });
    assert_eq!(rules(&mut world, admin), expected);
    world.ask(boston, calendar("bids", "Renamed", "public")).unwrap();
    restart_all(&mut world, ids);
    for uid in ["bids", "orders", "secret", "policy-YSP"] {
        assert!(world.event(boston, uid).is_some(), "{uid}");
    }
}

#[test]
fn a_stored_hold_stays_released_under_either_name() {
    for is_copied in [false, true] {
        for (calendars, policy) in
            [(&["Procurement"][..], "YSP"), (&["bids", "orders"], "policy-YSP")]
        {
            let (mut world, ids @ [admin, _, boston]) = with_misnamed_holds();
            if is_copied {
                restart_all(&mut world, ids);
            }
            for name in calendars {
                set(&mut world, admin, hold(name, None));
                restart_all(&mut world, ids);
                assert!(world.event(boston, "bids").is_none());
            }
            set(&mut world, admin, hold_event(policy, None));
            restart_all(&mut world, ids);
            // Another office's private calendar may have that title.
            let on_title = if calendars == ["Procurement"] { json!([]) } else { json!(["case 5"]) };
            let expected =
                json!({ "Procurement": [1, on_title], "bids": [12, []], "policies": [12, []] });
            assert_eq!(rules(&mut world, boston), expected);
            assert!(world.event(boston, "policy-YSP").is_none());
            assert!(world.event(boston, "orders").is_some(), "a misnamed period is inert");
        }
    }
}

#[test]
fn releasing_a_misnamed_hold_keeps_the_ids_own_hold() {
    let (mut world, ids @ [admin, ..]) = with_misnamed_holds();
    set(&mut world, admin, hold("bids", Some("audit")));
    assert_eq!(rules(&mut world, admin)["bids"], json!([12, ["case 5", "audit"]]));
    set(&mut world, admin, hold("Procurement", None));
    restart_all(&mut world, ids);
    assert_eq!(rules(&mut world, admin)["bids"], json!([12, ["audit"]]));
}

#[test]
fn renaming_a_private_calendar_does_not_end_a_hold_on_its_title() {
    let (mut world, [admin, _, boston]) = network();
    world.ask(boston, calendar("zebra", "Doctors", "private")).unwrap();
    world.put(boston, "visit", old("Evidence", "zebra", "secret"));
    set_unmatched(&mut world, admin, hold("Doctors", Some("case 5")));
    world.settle();

    let refusal = world.ask(boston, calendar("zebra", "Errands", "private")).unwrap_err();
    assert!(refusal.to_string().contains("legal hold (case 5)"), "{refusal}");
    assert!(world.try_patch(boston, "visit", json!({ "title": "Lunch" })).is_err());
    let patch = json!({ "color": "teal" }).as_object().cloned();
    world.ask(boston, EditCalendar { calendar: "zebra".into(), patch }).unwrap();

    set(&mut world, admin, hold("Doctors", None));
    world.settle();
    world.ask(boston, calendar("zebra", "Errands", "private")).unwrap();
}

#[test]
fn a_later_namesake_does_not_end_a_hold_on_a_private_calendars_title() {
    for (id, privacy) in [("clinic", "public"), ("Doctors", "public"), ("Doctors", "private")] {
        let (mut world, ids @ [admin, _, boston]) = network();
        world.ask(boston, calendar("zebra", "Doctors", "private")).unwrap();
        world.put(boston, "visit", old("Evidence", "zebra", "secret"));
        set_unmatched(&mut world, admin, hold("Doctors", Some("case 5")));
        set_unmatched(&mut world, admin, period("zebra", 12));

        world.confirm(boston, calendar(id, "Doctors", privacy)).unwrap();
        restart_all(&mut world, ids);
        if id == "clinic" {
            set(&mut world, admin, hold(id, None));
        }
        assert!(world.event(boston, "visit").is_some(), "{id}, {privacy}");

        set(&mut world, admin, hold("Doctors", None));
        assert!(world.event(boston, "visit").is_none(), "{id}, {privacy}");
    }
}

#[test]
fn a_hold_on_an_existing_id_spares_a_private_namesake() {
    let (mut world, [admin, _, boston]) = network();
    world.ask(boston, calendar("zebra", "Sales", "private")).unwrap();
    world.put(boston, "visit", old("Lunch", "zebra", "secret"));
    world.ask(admin, calendar("sales", "Sales team", "public")).unwrap();
    world.settle();
    set(&mut world, admin, hold("sales", Some("case 5")));

    world.patch(boston, "visit", json!({ "title": "Dinner" }));
    assert!(world.ask(admin, EditCalendar { calendar: "sales".into(), patch: None }).is_err());
}

#[test]
fn only_its_exact_title_reveals_another_users_private_calendar_to_an_operator() {
    let (mut world, [admin, _, boston]) = network();
    let by = |name: &str, command: Command| {
        Call::by(Person { name: name.into(), role: PersonRole::Operator }, command)
    };
    let visibility = fasti_model::command::PrivateVisibility::User;
    world.ask(admin, fasti_model::command::SetPrivateVisibility { visibility }).unwrap();
    world.call(admin, by("dana", calendar("zebra", "Doctors", "private").into())).unwrap();
    let plan = |world: &mut World, user, title| {
        let request = PreviewRetention {
            edit: hold(title, Some("case 5")),
            only: None,
            after: String::new(),
        };
        PreviewRetention::from_reply(world.call(admin, by(user, request.into()))).unwrap().0
    };
    for operator in ["dana", "omar"] {
        assert_eq!(plan(&mut world, operator, "Doctors").matched, ["zebra"]);
    }
    let mistyped = plan(&mut world, "omar", "Doctor");
    assert!(
        mistyped.matched.is_empty() && !mistyped.warnings.texts()[0].contains("zebra"),
        "{mistyped:?}"
    );
    world.confirm(admin, calendar("clinic", "Doctors", "public")).unwrap();
    assert_eq!(plan(&mut world, "dana", "Doctors").matched, ["clinic"]);
    world.call(admin, by("omar", hold("Doctors", Some("case 5")).into())).unwrap();
    pass_days(&mut world, 2);
    assert!(!stores(&world, boston, "zebra"));
}

#[test]
fn a_policys_period_begins_after_its_last_deadline() {
    let (mut world, [admin, ..]) = network();
    for (id, day) in [("FUTURE", "2027-09-30"), ("RECENT", "2022-09-30"), ("OLD", "2017-09-30")] {
        publish_ended(
            &mut world,
            admin,
            json!({ "policy_id": id, "fasti:deadlines": { "Report": day } }),
        );
    }
    publish_ended(
        &mut world,
        admin,
        json!({ "policy_id": "DUE", "fasti:implement_by": "2027-09-30" }),
    );
    set(&mut world, admin, period("policies", 36));
    let exists = |id| world.event(admin, &format!("policy-{id}")).is_some();
    assert_eq!(["FUTURE", "RECENT", "DUE", "OLD"].map(exists), [true, true, true, false]);
}

#[test]
fn a_restored_node_destroys_no_private_details_until_it_has_caught_up() {
    let (mut world, [admin, other, _]) = network();
    for calendar in ["legal", "default"] {
        let mut event = old("Evidence", calendar, "secret");
        event["participants"] = json!({ "1": { "name": "Kim Lee" } });
        world.put(other, calendar, event);
    }
    let backup = world.offices[&other].disk.restored();
    set_unmatched(&mut world, admin, hold("legal", Some("case 12")));
    isolate(&mut world, other);
    world.restore(other, backup);
    let discard = |uid: &str| Discard { uid: uid.into(), condition: Default::default() };
    let erase = ErasePerson {
        names: ["Kim Lee".into()].into(),
        uids: ["legal".into()].into(),
        void_approvals: Default::default(),
        dry_run: false,
    };
    for error in [
        world.ask(other, discard("legal")).unwrap_err(),
        world.try_patch(other, "legal", json!({ "title": "Nothing" })).unwrap_err(),
        world.ask(other, erase).unwrap_err(),
    ] {
        assert!(matches!(error, CommandError::Unavailable(_)), "{error}");
    }
    world.patch(other, "legal", json!({ "description": "an addition" }));
    heal(&mut world);
    assert!(world.ask(other, discard("legal")).unwrap_err().to_string().contains("case 12"));
    world.ask(other, discard("default")).unwrap();
}

fn release(calendar: &str, reason: &str) -> EditRetention {
    let edit = KeepEdit { what: Kept::Calendar(calendar.into()), months: None, hold: Some(None) };
    EditRetention { only: Some(reason.into()), edit, condition: Condition::Always }
}

#[test]
fn an_event_stays_until_its_last_hold_is_released() {
    let (mut world, [admin, other, boston]) = network();
    world.put(boston, "bid", old("Evidence", "bids", "public"));
    world.settle();
    set(&mut world, admin, hold("bids", Some("A")));
    isolate(&mut world, other);
    set(&mut world, admin, hold("bids", Some("B")));
    set(&mut world, other, hold("bids", Some("C")));
    heal(&mut world);
    assert_eq!(rules(&mut world, boston)["bids"], json!([null, ["A", "B", "C"]]));
    set(&mut world, admin, period("bids", 12));
    assert!(world.ask(admin, release("bids", "D")).is_err());
    assert!(world.ask(boston, release("bids", "A")).is_err());
    assert!(world.ask(admin, EditCalendar { calendar: "bids".into(), patch: None }).is_err());
    for (office, reason) in [(other, "B"), (admin, "A"), (admin, "C")] {
        assert!(world.event(boston, "bid").is_some(), "{reason}");
        world.ask(office, release("bids", reason)).unwrap();
        pass_days(&mut world, 2);
    }
    assert!(world.event(boston, "bid").is_none());
}

#[test]
fn long_reasons_never_displace_a_hold() {
    let (mut world, [admin, other, _]) = network();
    let [first, second] = ["a", "b"].map(|letter| letter.repeat(200));
    isolate(&mut world, other);
    set(&mut world, admin, hold("default", Some(&first)));
    assert!(world.ask(admin, hold("default", Some("C"))).is_err());
    set(&mut world, other, hold("default", Some(&second)));
    heal(&mut world);
    assert!(world.ask(admin, period("default", 12)).is_err());
    world.ask(admin, release("default", &first)).unwrap();
    assert_eq!(rules(&mut world, admin)["default"], json!([null, [second]]));
}

#[test]
fn a_release_by_reason_covers_misnamed_holds() {
    for (reason, left) in [("audit", "case 5"), ("case 5", "audit")] {
        let (mut world, ids @ [admin, ..]) = with_misnamed_holds();
        set(&mut world, admin, hold("bids", Some("audit")));
        world.ask(admin, release("bids", reason)).unwrap();
        restart_all(&mut world, ids);
        assert_eq!(rules(&mut world, admin)["bids"], json!([12, [left]]));
        world.ask(admin, release("orders", "case 5")).unwrap();
        let rules = rules(&mut world, admin);
        assert_eq!(json!([rules["orders"], rules["Procurement"]]), json!([null, [1, ["case 5"]]]));
    }
}

#[test]
fn concurrent_changes_of_one_rule_all_apply() {
    let whole = |edit| EditRetention { only: None, edit, condition: Condition::Always };
    let place = |reason| whole(hold("default", Some(reason)));
    let keep = |months| whole(period("default", months));
    let end = |reason| release("default", reason);
    for (one, other, expected) in [
        (vec![end("A")], vec![place("C")], json!([84, ["B", "C"]])),
        (vec![end("A")], vec![keep(120)], json!([120, ["B"]])),
        (vec![end("A")], vec![end("B")], json!([84, []])),
        (vec![keep(12)], vec![place("C")], json!([12, ["A", "B", "C"]])),
        (vec![keep(12)], vec![keep(24), end("B")], json!([24, ["A"]])),
        // A release ends no hold that was placed without its knowledge.
        (vec![end("A")], vec![place("A")], json!([84, ["A", "B"]])),
        (vec![end("A")], vec![end("A"), place("A")], json!([84, ["B", "A"]])),
    ] {
        let (mut world, ids @ [admin, second, _]) = network();
        for edit in [keep(84), place("A"), place("B")] {
            world.ask(admin, edit).unwrap();
        }
        world.settle();

        isolate(&mut world, second);
        for (office, edits) in [(admin, one), (second, other)] {
            edits.into_iter().for_each(|edit| world.ask(office, edit).unwrap());
        }
        heal(&mut world);
        for office in ids {
            assert_eq!(rules(&mut world, office)["default"], expected);
        }
    }
}

#[test]
fn a_stored_statement_of_level_5_keeps_the_hold_that_it_repeats() {
    let (mut world, admin) = World::at_level(Level(5));
    let second = world.join_as(admin, 2, &[Role::Admin, Role::Office]);
    heal(&mut world);
    set(&mut world, admin, hold("default", Some("A")));

    isolate(&mut world, second);
    set(&mut world, admin, hold("default", None));
    set(&mut world, second, period("default", 12));
    heal(&mut world);
    assert_eq!(rules(&mut world, admin)["default"], json!([null, ["A"]]));
}

/// A rule in the protocol's vectors, such as `84:A,B`.
struct VectorRule<'a> {
    months: Option<u16>,
    reasons: Vec<&'a str>,
}

impl<'a> VectorRule<'a> {
    fn parse(text: &'a str) -> Self {
        let (months, reasons) = text.split_once(':').unwrap();
        Self { months: months.parse().ok(), reasons: reasons.split_terminator(',').collect() }
    }

    /// Writes this rule with the one request that leads to it from `old`.
    fn write(&self, world: &mut World, at: OfficeId, old: &Self) {
        let released = old.reasons.iter().find(|reason| !self.reasons.contains(reason));
        let placed = self.reasons.iter().find(|reason| !old.reasons.contains(reason));
        if self.months != old.months {
            world.ask(at, KeepEdit { months: Some(self.months), ..period("default", 1) }).unwrap();
        } else if let Some(reason) = released {
            world.ask(at, release("default", reason)).unwrap();
        } else {
            let reason = placed.or(self.reasons.first());
            world.ask(at, hold("default", reason.copied())).unwrap();
        }
        self.assert_at(world, at, "the written rule");
    }

    fn assert_at(&self, world: &mut World, at: OfficeId, context: &str) {
        assert_eq!(rules(world, at)["default"], json!([self.months, self.reasons]), "{context}");
    }
}

/// The network is at level 5. An admin whose statements are of level 6 activates that during the partition.
#[test]
fn the_protocols_vectors_hold() {
    const PROTOCOL: &str = include_str!("../../../../docs/protocol.md");
    let block = PROTOCOL.split_once("```keeps\n").unwrap().1.split_once("```").unwrap().0;
    for line in block.lines() {
        let (sides, result) = line.split_once("=>").unwrap();
        let merged = VectorRule::parse(result.split_whitespace().next().unwrap());

        let (mut world, first) = World::at_level(Level(5));
        let second = world.join_as(first, 2, &[Role::Admin, Role::Office]);
        heal(&mut world);
        for edit in [period("default", 84), hold("default", Some("A")), hold("default", Some("B"))]
        {
            set(&mut world, first, edit);
        }

        isolate(&mut world, second);
        for (admin, side) in [first, second].into_iter().zip(sides.split('|')) {
            if side.trim().starts_with("6@") {
                activate(&mut world, admin);
            }
            let mut old = VectorRule::parse("84:A,B");
            for keep in side.split_whitespace() {
                let rule = VectorRule::parse(keep.split_once('@').unwrap().1);
                rule.write(&mut world, admin, &old);
                old = rule;
            }
        }
        heal(&mut world);

        world.offices[&second].disk.fold_anew();
        world.restart(second);
        for admin in [first, second] {
            merged.assert_at(&mut world, admin, line);
        }
    }
}
