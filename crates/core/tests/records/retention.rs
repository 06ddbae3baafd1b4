//! Retention periods and legal holds, combined with privacy, policies, moves, partitions and synced calendars.
#![allow(clippy::unwrap_used)]

use fasti_model::command::{
    Discard, Erase, ErasurePlan, Erasures, ImportEdit, KeepEdit, KeepReason, ListRetentionPlan,
    PreviewRetention, Propose, Revoke, Split,
};
use fasti_model::systems::{NewSubscription, Outcome, Secret, Start, Target};
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::retention::Kept;
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use crate::common::World;
use crate::common::records::{
    approve, heal, hold, isolate, network, old, pass_days, period, set, set_unmatched, stores,
};
use crate::common::systems::{answer, sent};

#[test]
fn private_events_expire_only_at_the_request_of_their_office() {
    let (mut world, ids) = World::of(2);
    let (admin, boston) = (ids[0], ids[1]);
    for calendar in ["legal", "staff", "default"] {
        world.put(boston, calendar, old(&format!("zebra-{calendar}"), calendar, "private"));
    }
    for uid in ["annotated", "relabeled", "rewritten"] {
        world.put(boston, uid, old("Review", "staff", "private"));
    }
    world.put(admin, "own", old("Dentist", "default", "private"));
    world.settle();
    world.ask(admin, Erase { uids: ["rewritten".into()].into(), keep: true }).unwrap();
    world.patch(admin, "rewritten", json!({"description": "a local note"}));
    world.patch(admin, "annotated", json!({"description": "a local note"}));
    world.patch(admin, "relabeled", json!({"privacy": "public"}));
    set_unmatched(&mut world, admin, hold("legal", Some("case 12")));
    set_unmatched(&mut world, admin, period("legal", 1));
    set(&mut world, admin, period("default", 1));
    pass_days(&mut world, 40);
    assert!(world.event(admin, "own").is_none());
    world.settle();
    assert!(world.event(admin, "default").is_none() && !stores(&world, boston, "zebra-default"));
    for uid in ["legal", "staff", "annotated", "relabeled", "rewritten"] {
        assert_ne!(world.event(boston, uid).expect(uid).event["title"], "Busy");
    }
    let refused = world.ask(admin, Erase { uids: ["legal".into()].into(), keep: false });
    assert!(refused.unwrap_err().to_string().contains("legal hold"));
}

#[test]
fn a_revoked_proposal_expires_unless_it_is_proposed_again() {
    let (mut world, admin) = World::new();
    let propose = |policy: &str| Propose { policy: policy.into(), condition: Default::default() };
    for policy in ["REVOKED", "OPEN"] {
        world.publish(admin, policy, "2010-04-01");
        world.ask(admin, propose(policy)).unwrap();
        world.ask(admin, Revoke { policy: policy.into() }).unwrap();
    }
    world.ask(admin, propose("OPEN")).unwrap();

    set(&mut world, admin, period("policies", 1));
    pass_days(&mut world, 80);

    assert!(world.event(admin, "policy-REVOKED").is_none());
    assert!(world.event(admin, "policy-OPEN").is_some());
}

#[test]
fn policies_in_effect_do_not_expire() {
    let (mut world, admin) = World::new();
    for policy in ["PUBLISHED", "APPROVED", "ENDED", "END-PENDING"] {
        world.publish(admin, policy, "2010-04-01");
    }
    world.put(admin, "unreadable", old("Terms", "policies", "public"));
    world.patch(admin, "unreadable", json!({"fasti:policy": "YSP-2024"}));
    approve(&mut world, admin, "APPROVED");
    approve(&mut world, admin, "END-PENDING");
    for policy in ["ENDED", "END-PENDING"] {
        let end = json!({"type": "policy_end", "payload": {"policy_id": policy, "end_date": "2011-01-01"}});
        world.ask(admin, PolicyEvent::from_json(end).unwrap()).unwrap();
    }
    set(&mut world, admin, period("policies", 84));
    pass_days(&mut world, 40);
    assert!(world.event(admin, "policy-ENDED").is_none());
    for uid in ["policy-PUBLISHED", "policy-APPROVED", "policy-END-PENDING", "unreadable"] {
        assert!(world.event(admin, uid).is_some(), "{uid}");
    }
}

#[test]
fn an_event_moved_into_the_past_is_kept_for_30_days() {
    let (mut world, [admin, _, boston]) = network();
    let all = ["public", "private", "secret"];
    for privacy in all {
        world.put(boston, privacy, json!({"start": "2027-04-01T09:00:00", "privacy": privacy}));
        world.put(boston, &format!("created-{privacy}"), old("Imported", "default", privacy));
        world.settle();
        world.patch(boston, privacy, json!({"start": "2017-04-01T09:00:00"}));
    }
    set(&mut world, admin, period("default", 12));
    assert_eq!(
        all.map(|privacy| world.event(boston, &format!("created-{privacy}")).is_some()),
        [false; 3]
    );
    world.restart(boston);
    pass_days(&mut world, 29);
    assert_eq!(all.map(|uid| world.event(boston, uid).is_some()), [true; 3]);
    pass_days(&mut world, 3);
    assert_eq!(all.map(|uid| world.event(boston, uid).is_some()), [false; 3]);
}

#[test]
fn occurrences_that_a_split_moves_into_the_past_are_kept_for_30_days() {
    let (mut world, [admin, _, boston]) = network();
    let all = ["public", "private", "secret"];
    for privacy in all {
        let series = json!({
            "start": "2027-04-01T09:00:00", "privacy": privacy,
            "recurrenceRules": [{"frequency": "weekly", "count": 10}],
        });
        world.put(boston, &format!("series-{privacy}"), series);
        let split = Split {
            uid: format!("series-{privacy}"),
            recurrence_id: "2027-04-15T09:00:00".parse().unwrap(),
            new_uid: privacy.into(),
            patch: json!({"start": "2017-04-15T09:00:00"}).as_object().cloned().unwrap(),
            condition: Default::default(),
            dry_run: false,
        };
        world.ask(boston, split).unwrap();
    }
    set(&mut world, admin, period("default", 12));
    pass_days(&mut world, 29);
    assert_eq!(all.map(|uid| world.event(boston, uid).is_some()), [true; 3]);
    pass_days(&mut world, 3);
    assert_eq!(all.map(|uid| world.event(boston, uid).is_some()), [false; 3]);
}

#[test]
fn editors_cannot_end_a_hold() {
    let (mut world, [admin, _, boston]) = network();
    let away = json!({"fasti:calendar": "default"});
    for privacy in ["public", "private", "secret"] {
        world.put(boston, privacy, old("Evidence", "legal", privacy));
    }
    world.put(boston, "left-earlier", old("Lunch", "legal", "public"));
    world.patch(boston, "left-earlier", away.clone());
    world.settle();
    set(&mut world, admin, hold("legal", Some("case 12")));
    world.patch(boston, "public", away.clone());
    for uid in ["private", "secret"] {
        for patch in [away.clone(), json!({"title": "Nothing"}), json!({"title": null})] {
            assert!(
                world.try_patch(boston, uid, patch).unwrap_err().to_string().contains("case 12")
            );
        }
        world.patch(boston, uid, json!({"description": "an addition"}));
    }
    let discard = |uid: &str| Discard { uid: uid.into(), condition: Default::default() };
    assert!(world.ask(boston, discard("secret")).is_err());
    world.ask(boston, discard("private")).unwrap();
    set(&mut world, admin, period("default", 1));
    set_unmatched(&mut world, admin, period("legal", 1));
    pass_days(&mut world, 40);
    assert!(world.event(boston, "left-earlier").is_none());
    for uid in ["public", "private", "secret"] {
        assert_eq!(world.event(boston, uid).expect(uid).event["title"], "Evidence");
    }
    set(&mut world, admin, hold("legal", None));
    assert!(!stores(&world, boston, "Evidence"));
}

#[test]
fn a_split_cannot_take_occurrences_out_of_a_hold() {
    let (mut world, [admin, _, boston]) = network();
    for (uid, calendar, privacy) in [
        ("held", "default", "public"),
        ("held-private", "default", "private"),
        ("filed", "legal", "public"),
        ("filed-private", "legal", "private"),
        ("moved", "legal", "public"),
    ] {
        let mut series = old("Evidence", calendar, privacy);
        series["recurrenceRules"] = json!([{"frequency": "weekly", "count": 10}]);
        world.put(boston, uid, series);
    }
    world.settle();
    set(&mut world, admin, hold("legal", Some("case 12")));
    for uid in ["held", "held-private"] {
        let edit = KeepEdit { what: Kept::Event(uid.into()), ..hold("", Some("case 12")) };
        set(&mut world, admin, edit);
    }
    let away = json!({"fasti:calendar": "default"});
    world.patch(boston, "moved", away.clone());
    let split = |uid: &str, patch: &serde_json::Value| Split {
        uid: uid.into(),
        recurrence_id: "2010-04-15T09:00:00".parse().unwrap(),
        new_uid: "new".into(),
        patch: patch.as_object().cloned().unwrap(),
        condition: Default::default(),
        dry_run: false,
    };
    let before = world.status(boston).frontier;
    for request in [
        split("held", &json!({})),
        split("held", &json!({"fasti:calendar": "legal"})),
        split("held-private", &json!({})),
        split("filed", &away),
        split("filed", &json!({"fasti:calendar": null})),
        split("filed-private", &away),
        split("moved", &json!({})),
    ] {
        for dry_run in [true, false] {
            let error = world.ask(boston, Split { dry_run, ..request.clone() }).unwrap_err();
            assert!(error.to_string().contains("legal hold (case 12)"), "{request:?}: {error}");
        }
    }
    assert_eq!(world.status(boston).frontier, before);

    // A new series that stays in the held calendar is covered.
    world.ask(boston, split("filed", &json!({}))).unwrap();
    set(&mut world, admin, period("legal", 1));
    pass_days(&mut world, 70);
    assert_eq!(world.event(boston, "new").unwrap().event["title"], "Evidence");
}

#[test]
fn a_hold_wins_over_a_concurrent_erasure() {
    let (mut world, [admin, other, boston]) = network();
    world.put(boston, "public", old("First draft", "legal", "public"));
    world.patch(boston, "public", json!({"title": "Evidence"}));
    world.put(boston, "private", old("zebra", "legal", "private"));
    world.put(boston, "free", old("Lunch", "default", "public"));
    world.settle();
    isolate(&mut world, other);
    set(&mut world, other, hold("legal", Some("case 12")));
    let uids = ["public", "private", "free"].map(String::from).into();
    world.ask(admin, Erase { uids, keep: false }).unwrap();
    world.settle();
    world.restart(boston);
    heal(&mut world);
    for at in [admin, other, boston] {
        world.restart(at);
        world.settle();
        assert_eq!(world.event(at, "public").unwrap().event["title"], "Evidence");
        assert!(stores(&world, at, "First draft") && !stores(&world, at, "Lunch"));
    }
    assert_eq!(world.ask(boston, Erasures).unwrap()[0].held, 2);
    set(&mut world, other, hold("legal", None));
    assert!(!stores(&world, boston, "First draft"));
    assert_eq!(world.event(boston, "private").unwrap().event["title"], "zebra");
}

#[test]
fn a_restored_or_partitioned_node_expires_nothing_until_it_hears_from_the_admins() {
    let (mut world, [admin, _, boston]) = network();
    set_unmatched(&mut world, admin, period("legal", 1));
    world.put(boston, "secret", old("zebra", "legal", "secret"));
    let backup = world.offices[&boston].disk.clone();
    set_unmatched(&mut world, admin, hold("legal", Some("case 12")));
    isolate(&mut world, boston);
    world.restore(boston, backup);
    world.settle_for(700);
    assert!(world.alarms(boston).concat().contains("paused"));
    heal(&mut world);
    assert!(world.event(boston, "secret").is_some());
}

#[test]
fn an_event_that_is_moved_during_a_partition_does_not_expire_under_its_old_date() {
    let (mut world, [admin, _, boston]) = network();
    for uid in ["moved", "old"] {
        world.put(admin, uid, old("Review", "default", "public"));
    }
    world.put(admin, "secret", old("Dentist", "default", "secret"));
    world.settle();

    isolate(&mut world, boston);
    world.patch(boston, "moved", json!({"start": "2030-04-01T09:00:00"}));
    set(&mut world, admin, period("default", 12));
    pass_days(&mut world, 3);
    assert!(world.event(admin, "secret").is_none(), "no other office can move it");

    heal(&mut world);
    world.settle();
    for at in [admin, boston] {
        assert_eq!(world.event(at, "moved").unwrap().event["start"], "2030-04-01T09:00:00");
        assert!(world.event(at, "old").is_none());
    }
}

#[test]
fn the_plan_predicts_the_expiry_and_the_audit_log_lists_it() {
    let (mut world, admin) = World::new();
    for number in 0..150 {
        world.put(admin, &format!("old-{number}"), old("zebra", "policies", "public"));
    }
    world.publish(admin, "YSP", "2010-04-01");
    let (mut plan, mut cursor) = (ErasurePlan::default(), Some(String::new()));
    let mut listed = Vec::new();
    while let Some(after) = cursor {
        let edit = period("policies", 12);
        let preview = PreviewRetention { only: None, edit, after };
        listed.extend(
            world.ask(admin, ListRetentionPlan { preview: preview.clone() }).unwrap().items,
        );
        let (page, next) = world.ask(admin, preview).unwrap();
        plan.merge(page.plan);
        cursor = next;
    }
    assert_eq!((plan.erased.count, plan.kept[&KeepReason::InEffect].count), (150, 1));
    assert_eq!((plan.erased.examples.len(), &*plan.erased.examples["old-0"]), (20, "zebra"));
    world.settle();
    assert_eq!(world.status(admin).events, 151);
    set(&mut world, admin, period("policies", 12));
    assert_eq!((world.status(admin).events, listed.len()), (1, 151));
    for event in listed {
        assert_eq!(world.event(admin, &event.uid).is_some(), event.reason.is_some(), "{event:?}");
    }
    assert_eq!(world.offices[&admin].audits.concat().matches("\"old-").count(), 150);
    assert!(!stores(&world, admin, "zebra"));
}

#[test]
fn expiry_does_not_delete_meetings_from_an_external_calendar() {
    let (mut world, [admin, _, boston]) = network();
    let target = Target { url: "caldav://calendar.example".into(), options: "{}".into() };
    let system = NewSubscription {
        name: "outlook".into(),
        target,
        filter: Filter::default(),
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    let subscription = world.ask(boston, system).unwrap().id;
    let canceled = |world: &mut World| {
        let mut uids = std::collections::BTreeSet::new();
        for _ in 0..3 {
            world.settle();
            for attempt in sent(world) {
                answer(
                    world,
                    boston,
                    &attempt,
                    Outcome::Confirmed { applied: None, receipt: vec![1] },
                );
                uids.extend(
                    (attempt.delivery.kind == "event_cancel").then_some(attempt.delivery.uid),
                );
            }
        }
        uids.into_iter().collect::<Vec<_>>()
    };
    let imports = [("a", "public"), ("b", "private"), ("c", "secret"), ("manual", "public")];
    for (uid, privacy) in imports {
        let event = old("Meeting", "default", privacy).as_object().cloned();
        world
            .ask(
                boston,
                ImportEdit {
                    subscription,
                    uid: uid.into(),
                    event,
                    before: None,
                    calendar: None,
                    receipt: vec![1],
                    owner: Default::default(),
                },
            )
            .unwrap();
    }
    world.put(admin, "exported", old("Meeting", "default", "public"));
    assert!(canceled(&mut world).is_empty());
    world.ask(admin, Erase { uids: ["manual".into()].into(), keep: false }).unwrap();
    set(&mut world, admin, period("default", 12));
    assert_eq!(canceled(&mut world), ["exported", "manual"]);
    assert!(imports.iter().all(|(uid, _)| world.event(boston, uid).is_none()));
}
