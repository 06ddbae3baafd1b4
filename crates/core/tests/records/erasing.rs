//! Erasing: what was said of an event is gone at every office once all have heard of it, and not before.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeSet;

use common::World;
use fasti_base::disk::{Disk as _, Table};
use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningList as _;
use fasti_core::Input;
use fasti_model::command::{
    Approve, Cancel, Erase, ErasureState, ErasureView, Erasures, History, KeepEdit, Policy,
    PolicyState,
};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::Run;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::{Remove, Role};
use serde_json::json;

use crate::common;

const SECRET: &str = "Kim's operation";

fn erase(world: &mut World, at: OfficeId, uid: &str, keep: bool) -> ErasureView {
    world.ask(at, Erase { uids: BTreeSet::from([uid.into()]), keep }).unwrap()
}

fn state(world: &mut World, at: OfficeId) -> ErasureState {
    world.ask(at, Erasures).unwrap()[0].state
}

/// Whether some row of an office's disk has this text.
fn holds(world: &World, at: OfficeId, text: &str) -> bool {
    let has = |bytes: &[u8]| bytes.windows(text.len()).any(|it| it == text.as_bytes());
    let mut found = false;
    for table in Table::ALL {
        let mut look = |key: &[u8], row: &[u8]| {
            found |= has(key) || has(row);
            !found
        };
        world.offices[&at].disk.0.range(table, &[], &mut look).unwrap();
    }
    found
}

fn event(title: &str) -> serde_json::Value {
    json!({ "title": title, "start": "2024-04-01T09:00:00", "duration": "PT1H" })
}

/// More entries than fit into a block, on both sides of those that are of interest.
fn others(world: &mut World, at: OfficeId) {
    for number in 0..70 {
        world.patch(at, "other", json!({ "priority": number % 9 }));
    }
    world.settle();
}

#[test]
fn an_erased_event_is_gone_from_every_disk() {
    let (mut world, ids) = World::of(3);
    world.put(ids[1], "other", event("Round"));
    world.settle();
    others(&mut world, ids[0]);
    world.put(ids[1], "a", event(SECRET));
    world.settle();
    world.patch(ids[2], "a", json!({ "description": "in room 7" }));
    others(&mut world, ids[2]);
    assert!(ids.iter().all(|id| holds(&world, *id, SECRET)));

    let erasure = erase(&mut world, ids[0], "a", false);
    assert_eq!((erasure.state, erasure.events), (ErasureState::Pending, 1));
    assert_eq!(erasure.waits_for, ["Office 2", "Office 3"]);
    assert_eq!(world.event(ids[0], "a"), None);
    world.settle();
    for id in &ids {
        assert_eq!(world.event(*id, "a"), None);
        assert_eq!(state(&mut world, *id), ErasureState::Done);
        assert!(!holds(&world, *id, SECRET) && !holds(&world, *id, "in room 7"));
        assert!(world.event(*id, "other").is_some());
    }
    world.assert_agreed();
    // And whoever starts again finds no more.
    world.restart(ids[1]);
    world.settle();
    world.assert_agreed();

    // Its name can be used again.
    world.put(ids[2], "a", event("Lunch"));
    world.settle();
    world.assert_agreed();
    assert_eq!(world.event(ids[0], "a").unwrap().event["title"], "Lunch");
}

#[test]
fn nothing_is_destroyed_while_an_office_may_still_object() {
    let (mut world, ids) = World::of(3);
    world.put(ids[1], "a", event(SECRET));
    world.settle();
    world.cut(ids[0], ids[2]);
    world.cut(ids[1], ids[2]);
    erase(&mut world, ids[0], "a", false);
    // Somebody who hasn't heard of it goes on.
    world.patch(ids[2], "a", json!({ "title": format!("{SECRET}, again") }));
    world.settle();
    let waiting = &world.ask(ids[1], Erasures).unwrap()[0];
    assert_eq!(
        (waiting.state, &waiting.waits_for[..]),
        (ErasureState::Pending, &["Office 3".into()][..])
    );
    assert_eq!(world.event(ids[1], "a"), None);
    assert!(ids.iter().all(|id| holds(&world, *id, SECRET)));

    world.link(ids[0], ids[2]);
    world.link(ids[1], ids[2]);
    world.settle();
    world.assert_agreed();
    for id in &ids {
        assert_eq!(world.event(*id, "a"), None);
        assert!(!holds(&world, *id, SECRET));
    }
}

#[test]
fn whoever_is_removed_by_somebody_who_had_not_heard_of_it_erases_nothing() {
    let (mut world, founder) = World::new();
    let denver = world.join_as(founder, 2, &[Role::Admin, Role::Office]);
    let boston = world.join(founder, 3, "Boston");
    for (a, b) in [(founder, denver), (founder, boston), (denver, boston)] {
        world.link(a, b);
    }
    world.settle();
    world.put(boston, "a", event(SECRET));
    world.settle();
    world.cut(founder, denver);
    world.cut(founder, boston);
    erase(&mut world, denver, "a", false);
    world.settle();
    assert_eq!(world.event(boston, "a"), None);
    world.ask(founder, Remove { office: denver }).unwrap();
    world.link(founder, boston);
    world.settle();
    assert_eq!(state(&mut world, boston), ErasureState::Void);
    for id in [founder, boston] {
        assert_eq!(world.event(id, "a").unwrap().event["title"], SECRET);
    }
}

#[test]
fn a_newcomer_takes_what_is_left_and_an_auditor_who_was_away_loses_what_it_had() {
    let (mut world, ids) = World::of(2);
    let auditor = world.join_as(ids[0], 9, &[Role::Auditor]);
    world.link(ids[0], auditor);
    world.settle();
    world.put(ids[1], "a", event(SECRET));
    world.put(ids[1], "b", event("Lunch"));
    world.settle();
    assert!(holds(&world, auditor, SECRET));
    world.cut(ids[0], auditor);
    erase(&mut world, ids[0], "a", false);
    world.settle();
    // Who writes nothing is not waited for.
    assert_eq!(state(&mut world, ids[1]), ErasureState::Done);

    let newcomer = world.join(ids[0], 5, "Newcomer");
    world.link(ids[0], newcomer);
    world.link(ids[1], newcomer);
    world.link(ids[0], auditor);
    world.link(ids[1], auditor);
    world.link(newcomer, auditor);
    world.settle();
    world.assert_agreed();
    for id in [newcomer, auditor] {
        assert!(!holds(&world, id, SECRET));
        assert_eq!(state(&mut world, id), ErasureState::Done);
    }
}

#[test]
fn the_past_can_go_and_the_present_stay() {
    let (mut world, ids) = World::of(2);
    world.put(ids[1], "a", event(SECRET));
    world.patch(ids[1], "a", json!({ "title": "Away", "description": "all day" }));
    world.settle();
    erase(&mut world, ids[0], "a", true);
    world.settle();
    world.assert_agreed();
    for id in &ids {
        let event = world.event(*id, "a").unwrap().event;
        assert_eq!((&event["title"], &event["description"]), (&json!("Away"), &json!("all day")));
        assert!(!holds(&world, *id, SECRET));
        let (history, _) = world.ask(*id, History { uid: "a".into(), limit: 9 }).unwrap();
        assert_eq!(history.len(), 1);
    }
    world.patch(ids[1], "a", json!({ "title": "Back" }));
    world.settle();
    world.assert_agreed();
    assert_eq!(world.event(ids[0], "a").unwrap().event["title"], "Back");
}

#[test]
fn approvals_go_with_their_policy_and_none_comes_back_by_that() {
    let (mut world, ids) = World::of(2);
    // Both have started, so the succession takes effect at once.
    for policy in ["OLD", "NEW"] {
        world.publish(ids[1], policy, "2023-04-01");
    }
    world.settle();
    let approve = |policy: &str, supersedes: &[&str]| Approve {
        policy: policy.into(),
        supersedes: supersedes.iter().map(|it| (*it).into()).collect(),
        condition: Default::default(),
    };
    world.ask(ids[0], approve("OLD", &[])).unwrap();
    world.ask(ids[0], approve("NEW", &["OLD"])).unwrap();
    let uids = BTreeSet::from(["policy-NEW".to_owned()]);
    let refused = world.ask(ids[0], Erase { uids, keep: false }).unwrap_err();
    assert!(refused.to_string().contains("revoke OLD first"), "{refused}");

    world.settle();
    erase(&mut world, ids[0], "policy-OLD", true);
    world.settle();
    world.assert_agreed();
    let policy = world.ask(ids[1], Policy { policy: "OLD".into() }).unwrap();
    // What was said of it by the approval of another one stands.
    assert_eq!((policy.state, policy.approved.len()), (PolicyState::Superseded, 0));
}

#[test]
fn only_admins_erase_and_only_what_there_is() {
    let (mut world, ids) = World::of(2);
    world.put(ids[1], "a", event(SECRET));
    world.settle();
    let ask =
        |uids: &[&str]| Erase { uids: uids.iter().map(|it| (*it).into()).collect(), keep: false };
    assert!(matches!(world.ask(ids[1], ask(&["a"])), Err(CommandError::Only { .. })));
    assert!(matches!(world.ask(ids[0], ask(&["b"])), Err(CommandError::UnknownEvent(_))));
    assert!(matches!(world.ask(ids[0], ask(&[])), Err(CommandError::Invalid { .. })));
    world.ask(ids[0], Cancel { uid: "a".into(), condition: Default::default() }).unwrap();
    world.ask(ids[0], ask(&["a"])).unwrap();
}

/// A liar passes on what others wrote, and holds back what it says.
#[test]
fn whoever_holds_bodies_back_delays_and_changes_nothing() {
    let (mut world, ids) = World::of(3);
    world.put(ids[0], "a", event("Lunch"));
    world.settle();
    for other in [ids[0], ids[2]] {
        world.cut(ids[1], other);
    }
    world.patch(ids[0], "a", json!({ "title": "Late lunch" }));
    let row = world.offices[&ids[0]].disk.rows().pop().unwrap();
    let mut link = row.entry.link.clone();
    link.body = Err(fasti_replication::log::entry::Erased(link.body.unwrap().commitment()));
    let (log, first, prev) = (row.entry.log, row.entry.seq, row.entry.prev);
    let run = Run { log, first, prev, links: vec![link], signature: row.signature.unwrap() };
    // As if it came from the third.
    world.link(ids[1], ids[2]);
    world.lose_mail();
    world.input(ids[1], Input::Received(ids[2], Message::Push(vec![run]).encode()));
    let held = world.offices[&ids[1]].disk.rows().pop().unwrap();
    assert_eq!((held.hash, held.verdict), (row.hash, Verdict::Rejected(Rejection::Erased)));
    assert_eq!(world.event(ids[1], "a").unwrap().event["title"], "Lunch");
    world.settle();
    world.link(ids[0], ids[1]);
    world.settle();
    world.assert_agreed();
    assert_eq!(world.event(ids[1], "a").unwrap().event["title"], "Late lunch");
    assert_eq!(world.offices[&ids[1]].disk.rows().len(), world.offices[&ids[0]].disk.rows().len());
}

fn keep(world: &mut World, at: OfficeId, what: Kept, months: Option<u16>, hold: Option<&str>) {
    let hold = Some(hold.map(str::to_owned));
    world.ask(at, KeepEdit { what, months: Some(months), hold }).unwrap();
    world.settle();
}

#[test]
fn a_calendar_is_kept_for_as_long_as_an_admin_says() {
    let (mut world, ids) = World::of(3);
    let calendar = || Kept::Calendar("default".into());
    // It is November 2023.
    let old = json!({ "title": SECRET, "start": "2016-04-01T09:00:00", "duration": "PT1H" });
    world.put(ids[1], "old", old.clone());
    world.put(ids[1], "held", old);
    let series = json!({ "title": "Round", "start": "2010-04-01T09:00:00", "duration": "PT1H",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly" }] });
    world.put(ids[1], "series", series);
    let soon = json!({ "title": "Soon", "start": "2016-12-01T09:00:00", "duration": "PT1H" });
    world.put(ids[1], "soon", soon);
    world.publish(ids[1], "OLD", "2010-04-01");
    world.settle();
    assert!(world.ask(ids[1], KeepEdit { what: calendar(), months: None, hold: None }).is_err());
    keep(&mut world, ids[0], Kept::Event("held".into()), None, Some("case 12"));
    keep(&mut world, ids[0], calendar(), Some(84), Some("audit"));
    assert!(world.event(ids[2], "old").is_some());
    let uids = BTreeSet::from(["old".to_owned()]);
    let refused = world.ask(ids[0], Erase { uids, keep: false }).unwrap_err().to_string();
    assert!(refused.contains("must be kept: audit"), "{refused}");

    keep(&mut world, ids[0], calendar(), Some(84), None);
    for id in &ids {
        assert_eq!(world.event(*id, "old"), None);
        for uid in ["held", "series", "soon", "policy-OLD"] {
            assert!(world.event(*id, uid).is_some(), "{uid} is gone");
        }
        let kept = world.status(*id).kept;
        assert_eq!((kept.len(), kept[0].months, kept[0].going), (2, Some(84), 1), "{kept:?}");
        assert_eq!(kept[1].holds, ["case 12"]);
    }
    // And when its time has come, the next one; but not by a clock that nobody else confirms.
    world.sleep(20 * 86_400);
    world.settle_for(60);
    assert!(world.event(ids[1], "soon").is_some());
    world.patch(ids[2], "series", json!({ "title": "Round 2" }));
    world.settle_for(86_400);
    assert_eq!(world.event(ids[1], "soon"), None);
    let said = world.alarms(ids[0]).last().unwrap();
    assert!(said.starts_with("an event has passed the retention period"), "{said}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn nobody_gets_rid_of_others_events_by_moving_them_into_the_past() {
    let (mut world, ids) = World::of(2);
    let calendar = Kept::Calendar("default".into());
    world.put(ids[0], "ours", json!({ "title": "Ours", "start": "2030-04-01T09:00:00" }));
    world.publish(ids[0], "YSP", "2030-04-01");
    let approve =
        Approve { policy: "YSP".into(), supersedes: vec![], condition: Condition::Always };
    world.ask(ids[0], approve).unwrap();
    world.settle();
    for uid in ["ours", "policy-YSP"] {
        let past = json!({ "start": "2016-04-01T09:00:00", "fasti:calendar": null });
        world.patch(ids[1], uid, past);
    }
    world.settle();
    keep(&mut world, ids[0], calendar, Some(1), None);
    world.settle_for(2 * 86_400);
    assert!(["ours", "policy-YSP"].iter().all(|uid| world.event(ids[0], uid).is_some()));
    // What nobody minds for as long as it would be kept goes; but never what was approved.
    for _ in 0..40 {
        world.patch(ids[1], "policy-YSP", json!({ "description": format!("{}", world.wall()) }));
        world.settle_for(86_400);
    }
    assert_eq!(world.event(ids[0], "ours"), None);
    assert!(world.event(ids[0], "policy-YSP").is_some());
}

#[test]
fn erasing_a_history_warns_of_the_conflicting_values_that_it_discards() {
    let (mut world, ids) = World::of(2);
    world.put(ids[0], "lunch", json!({"title": "Lunch", "start": "2030-01-01T12:00:00"}));
    world.settle();
    let warnings = |world: &mut World| {
        let uids = ["lunch".to_owned()].into();
        world
            .ask(ids[0], fasti_model::command::HistoryErasureWarnings { uids })
            .unwrap()
            .texts()
            .concat()
    };
    assert_eq!(warnings(&mut world), "");
    world.cut(ids[0], ids[1]);
    world.patch(ids[0], "lunch", json!({"title": "Brunch"}));
    world.patch(ids[1], "lunch", json!({"title": "Dinner"}));
    world.link(ids[0], ids[1]);
    world.settle();
    assert!(warnings(&mut world).contains("discards the other values"));

    let refused = world.ask(ids[0], Erase { uids: ["lunch".into()].into(), keep: true });
    assert!(matches!(refused, Err(CommandError::NeedsConfirmation(_))), "{refused:?}");
    assert_eq!(world.conflicts(ids[0]).len(), 1);
}
