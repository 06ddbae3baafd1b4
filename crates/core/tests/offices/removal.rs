//! Removing members: what counts of what they wrote, and that every node finds the same.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeSet;

use common::history::History;
use common::mallory::shown;
use common::{World, signer};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::command::{
    Approve, CheckAccess, FormerMemberView, FormerMembers, MemberView, Members, NewResource,
    Resources,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Run, Signer};
use fasti_replication::statement::{Remove, Role, Statement, Succeed};
use serde_json::json;

use crate::common;

fn members(world: &mut World, id: OfficeId) -> Vec<MemberView> {
    world.ask(id, Members).unwrap()
}

fn former(world: &mut World, id: OfficeId) -> Vec<FormerMemberView> {
    world.ask(id, FormerMembers).unwrap()
}

fn remove(world: &mut World, by: OfficeId, office: OfficeId) {
    world.ask(by, Remove { office }).unwrap();
}

fn title(world: &mut World, id: OfficeId, uid: &str) -> Option<String> {
    Some(world.event(id, uid)?.event["title"].as_str()?.to_owned())
}

/// A founder, Denver who is an admin, Boston and Chicago, all linked.
fn four() -> (World, [OfficeId; 4]) {
    let (mut world, founder) = World::new();
    let denver = world.join_as(founder, 2, &[Role::Admin, Role::Office]);
    let boston = world.join_as(founder, 3, &[Role::Office]);
    let chicago = world.join_as(founder, 4, &[Role::Office]);
    let all = [founder, denver, boston, chicago];
    for a in all {
        for b in all {
            world.link(a, b);
        }
    }
    world.settle();
    world.publish(boston, "A", "2024-04-01");
    world.settle();
    (world, all)
}

fn part(world: &mut World, a: &[OfficeId], b: &[OfficeId]) {
    for a in a {
        for b in b {
            world.cut(*a, *b);
        }
    }
}

fn heal(world: &mut World, all: &[OfficeId]) {
    for a in all {
        for b in all {
            world.link(*a, *b);
        }
    }
    world.settle();
}

#[test]
fn a_removed_office_is_gone_at_once_and_what_was_known_of_it_stays() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    remove(&mut world, founder, boston);
    world.deliver();
    for id in [founder, denver, chicago] {
        assert!(members(&mut world, id).iter().all(|member| member.office != boston));
        let gone = former(&mut world, id);
        assert_eq!((gone[0].office, gone[0].removed_by, gone[0].cut), (boston, founder, 0));
        assert!(!world.status(id).peers.contains(&boston), "still linked");
        assert_eq!(title(&mut world, id, "policy-A").unwrap(), "A");
    }
    // It has heard of it, and says so to who tries to write.
    let refused = world.try_patch(boston, "policy-A", json!({"title": "B"})).unwrap_err();
    assert!(refused.to_string().contains("was removed from the network by Core"), "{refused}");
    // Its ticket and its key are worth nothing any more.
    let ticket = signer(103);
    assert!(matches!(world.admit(denver, &ticket, boston), Err(CommandError::Ticket(_))));
    world.offices.remove(&boston);
    world.settle();
    world.assert_agreed();
}

#[test]
fn a_restored_node_learns_of_a_removal_before_it_has_caught_up() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    let backup = world.offices[&chicago].disk.restored();
    part(&mut world, &[boston], &[founder, denver, chicago]);
    remove(&mut world, founder, boston);
    world.publish(founder, "B", "2024-05-01");
    world.settle();

    // The removed office is the first to connect.
    part(&mut world, &[chicago], &[founder, denver]);
    world.restore(chicago, backup);
    world.link(chicago, boston);
    world.settle_for(2);
    assert!(world.ask(chicago, CheckAccess).unwrap().is_catching_up);

    world.link(chicago, denver);
    world.settle();
    assert!(!world.ask(chicago, CheckAccess).unwrap().is_catching_up);
    world.publish(chicago, "C", "2024-06-01");
    world.settle();
    for uid in ["policy-B", "policy-C"] {
        assert!(world.event(chicago, uid).is_some(), "{uid}");
        assert!(world.event(boston, uid).is_none(), "{uid}");
    }
}

#[test]
fn what_nobody_had_seen_of_a_removed_office_counts_for_nothing_anywhere() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    part(&mut world, &[founder, denver], &[boston, chicago]);
    world.patch(boston, "policy-A", json!({"title": "unseen"}));
    world.publish(boston, "B", "2024-05-01");
    world.settle();
    // Chicago has it and writes nothing: nothing hangs on it.
    assert_eq!(title(&mut world, chicago, "policy-A").unwrap(), "unseen");
    remove(&mut world, founder, boston);
    world.cut(boston, chicago);
    heal(&mut world, &[founder, denver, chicago]);
    for id in [founder, denver, chicago] {
        assert_eq!(title(&mut world, id, "policy-A").unwrap(), "A");
        assert!(world.event(id, "policy-B").is_none());
        assert_eq!(former(&mut world, id)[0].cut, 2);
    }
    world.offices.remove(&boston);
    world.assert_agreed();
}

#[test]
fn what_others_wrote_upon_it_stays_and_what_it_wrote_itself_does_not() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    part(&mut world, &[founder, denver], &[boston, chicago]);
    world.publish(boston, "B", "2024-05-01");
    world.patch(boston, "policy-A", json!({"title": "unseen", "color": "red"}));
    world.settle();
    world.patch(chicago, "policy-B", json!({"description": "Chicago's"}));
    world.patch(chicago, "policy-A", json!({"title": "Chicago's"}));
    world.settle();
    remove(&mut world, founder, boston);
    world.patch(founder, "policy-A", json!({"description": "after the removal"}));
    world.cut(boston, chicago);
    heal(&mut world, &[founder, denver, chicago]);
    for id in [founder, denver, chicago] {
        // Nobody vouches for what he built upon.
        let event = world.event(id, "policy-B").unwrap().event;
        assert_eq!((&event["description"], event.get("start")), (&json!("Chicago's"), None));
        let event = world.event(id, "policy-A").unwrap().event;
        assert_eq!((&event["title"], event.get("color")), (&json!("Chicago's"), None));
        assert_eq!(event["description"], "after the removal");
        assert_eq!(former(&mut world, id)[0].cut, 3, "two edits, and a receipt for Chicago's");
    }
    world.offices.remove(&boston);
    world.assert_agreed();
    for id in [founder, denver, chicago] {
        let before = shown(&mut world, id);
        world.restart(id);
        world.settle();
        assert_eq!(shown(&mut world, id), before, "not the same after a restart");
    }
}

/// The ticket proves that he was meant.
#[test]
fn whom_it_had_admitted_on_somebody_elses_invitation_stays() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    let ticket = signer(150);
    world.invite(founder, &ticket, "Late", i64::MAX).unwrap();
    world.settle();
    part(&mut world, &[founder, denver], &[boston, chicago]);
    let late = world.start_with(boston, 50, &ticket);
    world.link(late, boston);
    world.link(late, chicago);
    world.settle();
    world.publish(late, "L", "2024-05-01");
    world.publish(boston, "B", "2024-05-01");
    world.settle();
    remove(&mut world, founder, boston);
    world.cut(boston, chicago);
    world.cut(boston, late);
    let left = [founder, denver, chicago, late];
    heal(&mut world, &left);
    world.offices.remove(&boston);
    for id in left {
        let members: BTreeSet<_> = members(&mut world, id).iter().map(|it| it.office).collect();
        assert_eq!(members, BTreeSet::from(left));
        assert_eq!(title(&mut world, id, "policy-L").unwrap(), "L");
        assert!(world.event(id, "policy-B").is_none());
    }
    world.assert_agreed();
}

/// Events are folded anew a few at a time, and approvals are compared with what shows once that is done.
#[test]
fn a_removal_that_changes_more_than_is_done_at_once_is_carried_out_to_the_end() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    let policies: Vec<String> = (0..40).map(|at| format!("P{at}")).collect();
    for policy in &policies {
        world.publish(founder, policy, "2024-05-01");
        let (policy, supersedes, condition) = (policy.clone(), Vec::new(), Default::default());
        world.ask(founder, Approve { policy, supersedes, condition }).unwrap();
    }
    world.settle();
    part(&mut world, &[founder, denver], &[boston, chicago]);
    for policy in &policies {
        world.patch(boston, &format!("policy-{policy}"), json!({"title": "unseen"}));
    }
    world.settle();
    assert_eq!(world.conflicts(chicago).len(), 40, "edited since they were approved");
    remove(&mut world, founder, boston);
    world.cut(boston, chicago);
    heal(&mut world, &[founder, denver, chicago]);
    world.offices.remove(&boston);
    assert_eq!(world.conflicts(chicago), []);
    assert_eq!(title(&mut world, chicago, "policy-P39").unwrap(), "P39");
    world.assert_agreed();
}

#[test]
fn of_admins_who_remove_each_other_at_once_the_senior_stays() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    part(&mut world, &[founder, boston], &[denver, chicago]);
    remove(&mut world, founder, denver);
    remove(&mut world, denver, founder);
    let ticket = signer(150);
    world.invite(denver, &ticket, "Late", i64::MAX).unwrap();
    let late = world.start_with(denver, 50, &ticket);
    world.link(late, denver);
    world.settle();
    world.publish(denver, "D", "2024-05-01");
    world.deliver();
    world.cut(denver, chicago);
    world.cut(denver, late);
    heal(&mut world, &[founder, boston, chicago]);
    // Chicago had taken the founder for removed, and ended the connection: it is made anew.
    world.cut(founder, chicago);
    heal(&mut world, &[founder, boston, chicago]);
    world.offices.remove(&denver);
    // Whom the junior admin had admitted is no member; nor does its work count.
    world.offices.remove(&late);
    for id in [founder, boston, chicago] {
        let left: BTreeSet<_> = members(&mut world, id).iter().map(|it| it.office).collect();
        assert_eq!(left, BTreeSet::from([founder, boston, chicago]));
        assert!(world.event(id, "policy-D").is_none());
    }
    world.assert_agreed();
}

/// Found by the simulator: it went on asking its sponsor.
#[test]
fn whom_only_a_removed_office_admitted_lets_nobody_connect_once_it_knows() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    part(&mut world, &[founder, boston], &[denver, chicago]);
    remove(&mut world, founder, denver);
    let ticket = signer(150);
    world.invite(denver, &ticket, "Late", i64::MAX).unwrap();
    let late = world.start_with(denver, 50, &ticket);
    world.link(late, denver);
    world.settle();
    assert!(world.offices[&late].admits.contains(&denver));
    world.cut(denver, chicago);
    world.cut(denver, late);
    heal(&mut world, &[founder, boston, chicago]);
    assert!(!world.offices[&chicago].admits.contains(&late));
    world.link(late, chicago);
    world.settle();
    assert!(!world.offices[&late].admits.contains(&denver), "it waits for its sponsor");
}

/// Found by the simulator: whoever was admitted by what a removal cuts off could still remove one office.
#[test]
fn whom_a_removed_admin_makes_an_admin_removes_nobody() {
    let (mut world, all) = four();
    let [founder, denver, boston, chicago] = all;
    part(&mut world, &[founder, boston], &[denver, chicago]);
    remove(&mut world, founder, denver);
    world.settle();
    let accomplice = world.join_as(denver, 50, &[Role::Admin]);
    world.link(accomplice, denver);
    world.settle();
    remove(&mut world, accomplice, boston);
    world.settle();
    // Chicago has heard all of it, and wrote nothing.
    world.cut(denver, chicago);
    heal(&mut world, &[founder, boston, chicago]);
    world.link(accomplice, founder);
    world.link(accomplice, chicago);
    world.settle();
    for id in [founder, boston, chicago] {
        let left: BTreeSet<_> = members(&mut world, id).iter().map(|it| it.office).collect();
        assert_eq!(left, BTreeSet::from([founder, boston, chicago]));
    }
}

/// Found by the simulator: a leave was decided before, and what lay under it with it.
#[test]
fn who_leaves_has_no_say_in_which_admin_stays() {
    let (mut world, founder) = World::new();
    let admin = [Role::Admin, Role::Office];
    let roles = [&[Role::Office][..], &admin, &admin];
    let mut all = vec![founder];
    for (seed, roles) in (2..).zip(roles) {
        world.pass(1000);
        all.push(world.join_as(founder, seed, roles));
        world.settle();
    }
    // Boston was invited before both, and Denver before Chicago.
    let [_, boston, denver, chicago] = all[..] else { unreachable!() };
    heal(&mut world, &all);
    part(&mut world, &[founder, denver], &[boston, chicago]);
    remove(&mut world, denver, chicago);
    remove(&mut world, chicago, denver);
    world.deliver();
    remove(&mut world, boston, boston);
    world.settle();
    // Chicago hands all it has to the others, by way of Boston's old link.
    world.link(boston, founder);
    world.link(chicago, founder);
    world.settle();
    let left: BTreeSet<_> = members(&mut world, founder).iter().map(|it| it.office).collect();
    let gone: BTreeSet<_> = former(&mut world, founder).iter().map(|it| it.office).collect();
    assert_eq!(left, BTreeSet::from([founder, denver]));
    assert_eq!(gone, BTreeSet::from([boston, chicago]));
}

#[test]
fn a_junior_admin_removes_a_senior_one_but_never_the_last() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    let refused = world.ask(boston, Remove { office: chicago }).unwrap_err();
    assert!(refused.to_string().contains("only admins can remove other offices"), "{refused}");
    let refused = world.ask(founder, Remove { office: founder }).unwrap_err();
    assert!(refused.to_string().contains("an admin cannot remove its own office"), "{refused}");
    let nobody = signer(99).office();
    assert!(matches!(
        world.ask(founder, Remove { office: nobody }),
        Err(CommandError::UnknownMember(_))
    ));
    // Who is no admin may leave.
    remove(&mut world, chicago, chicago);
    remove(&mut world, denver, founder);
    world.settle();
    let left: Vec<_> = members(&mut world, denver).iter().map(|it| it.name.clone()).collect();
    assert_eq!(left.len(), 2, "{left:?}");
    let again = world.ask(denver, Remove { office: founder }).unwrap_err();
    assert!(again.to_string().contains("there is nothing to do: Core was removed"), "{again}");
}

#[test]
fn tickets_of_a_removed_admin_are_void() {
    let (mut world, [founder, denver, boston, _]) = four();
    let ticket = signer(150);
    world.invite(denver, &ticket, "Back door", i64::MAX).unwrap();
    world.settle();
    remove(&mut world, founder, denver);
    world.settle();
    match world.admit(boston, &ticket, signer(50).office()) {
        Err(CommandError::Ticket(why)) => assert!(why.contains("removed"), "{why}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_office_goes_on_under_a_new_key_and_the_old_one_is_worth_nothing() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    let (old, new) = (world.offices[&denver].signer.clone(), signer(60));
    let succeed = Succeed::new(&world.network, &denver, &new);
    world.ask(denver, succeed).unwrap();
    world.settle();
    let disk = world.offices[&denver].disk.clone();
    world.offices.remove(&denver);
    let renewed = world.start_again_as(60, disk);
    assert_eq!(renewed, new.office());
    for other in [founder, boston, chicago] {
        world.cut(denver, other);
        world.link(renewed, other);
    }
    world.settle();
    remove(&mut world, renewed, denver);
    world.settle();
    for id in [founder, boston, chicago, renewed] {
        let all = members(&mut world, id);
        let found = all.iter().find(|it| it.office == renewed).unwrap();
        assert_eq!((&*found.name, &*found.roles), ("Office 2", &[Role::Admin, Role::Office][..]));
        assert!(all.iter().all(|it| it.office != denver));
    }
    // It may do what the old one might.
    let ticket = signer(150);
    world.invite(renewed, &ticket, "New", i64::MAX).unwrap();
    world.settle();
    world.assert_agreed();
    // A thief of the old key can't name another successor.
    let mut history = History::of(&world, founder);
    let thief = Succeed::new(&world.network, &denver, &signer(61));
    let entry = history.write(&old, &Statement::Succeed(thief), history.all(), 0);
    world.input(founder, Input::Received(boston, Message::Push(vec![entry]).encode()));
    assert_eq!(world.status(founder).rejected, 1);
    assert!(members(&mut world, founder).iter().all(|it| it.office != signer(61).office()));
}

/// Found by the simulator: the new key was used, and the old one not removed yet.
#[test]
fn an_office_that_changes_its_key_twice_removes_the_first_one_before() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    let mut key = denver;
    for seed in [60, 61] {
        let succeed = Succeed::new(&world.network, &key, &signer(seed));
        world.ask(key, succeed).unwrap();
        world.settle();
        let disk = world.offices.remove(&key).unwrap().disk;
        for other in [founder, boston, chicago] {
            world.cut(key, other);
        }
        key = world.start_again_as(seed, disk);
        for other in [founder, boston, chicago] {
            world.link(key, other);
        }
        world.settle();
    }
    assert!(world.offices[&founder].admits.contains(&key));
    let members: BTreeSet<_> = members(&mut world, founder).iter().map(|it| it.office).collect();
    assert!(!members.contains(&denver) && members.contains(&signer(60).office()));
    world.assert_agreed();
}

/// One office could make itself as many as it likes, and be everyone's neighbour.
#[test]
fn an_office_has_one_place_however_many_new_keys_it_has() {
    let (mut world, [founder, denver, boston, _]) = four();
    let old = world.offices[&denver].signer.clone();
    let tell = |world: &mut World, run: Run| {
        world.input(boston, Input::Received(founder, Message::Push(vec![run]).encode()));
        world.settle_for(10);
    };
    let succeed = |world: &World, old: &Signer, seed| {
        Statement::Succeed(Succeed::new(&world.network, &old.office(), &signer(seed)))
    };
    let history = History::of(&world, founder);
    let seeds = 60..66;
    for seed in seeds.clone() {
        // Side by side, each in a log of its own.
        let mut aside = History::of(&world, founder);
        aside.incarnation = u64::from(seed);
        let run = aside.write(&old, &succeed(&world, &old, seed), history.all(), 0);
        tell(&mut world, run);
    }
    let new: BTreeSet<_> = seeds.map(|seed| signer(seed).office()).collect();
    assert_eq!(members(&mut world, boston).len(), 4 + 6);
    let admits = world.offices[&boston].admits.clone();
    let placed: Vec<_> = admits.intersection(&new).copied().collect();
    assert_eq!((admits.len(), placed.len()), (4, 1), "the old key, one new key, and the others");
    assert!(world.alarms(boston).iter().any(|it| it.contains("several new keys")));
    // Nor one after the other, as long as the old ones stay.
    let seed = (60..66).find(|seed| signer(*seed).office() == placed[0]).unwrap();
    let mut history = History::of(&world, boston);
    let next = succeed(&world, &signer(seed), 70);
    let run = history.write(&signer(seed), &next, history.all(), 0);
    tell(&mut world, run);
    let third = signer(70).office();
    assert!(!world.offices[&boston].admits.contains(&third));
    // Who removes the office removes it with all of them.
    remove(&mut world, founder, denver);
    world.settle();
    assert_eq!(world.offices[&boston].admits.len(), 2, "the others");
}

/// Found by the simulator: whoever had heard of the new key before the removal took the room for the old key's.
#[test]
fn a_room_goes_to_the_new_key_in_any_order_of_removal() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    for other in [founder, boston, chicago] {
        world.cut(denver, other);
    }
    let new = signer(60);
    let succeed = Succeed::new(&world.network, &boston, &new);
    world.ask(boston, succeed).unwrap();
    world.settle();
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Room".into(), kind: ResourceKind::Room, terms };
    let room = NewResource { description, owner: Some(new.office()) };
    world.ask(founder, room).unwrap();
    remove(&mut world, denver, boston);
    world.offices.remove(&boston);
    for other in [founder, chicago] {
        world.link(denver, other);
    }
    world.settle();
    world.assert_agreed();
    for office in [founder, denver] {
        let rooms = world.ask(office, Resources).unwrap();
        assert_eq!(rooms[0].owner.office, new.office());
    }
}

#[test]
fn an_office_is_removed_with_the_key_that_it_would_go_on_under() {
    let (mut world, [founder, denver, boston, chicago]) = four();
    let succeed = Succeed::new(&world.network, &boston, &signer(60));
    world.ask(boston, succeed).unwrap();
    world.settle();
    remove(&mut world, founder, boston);
    world.settle();
    for id in [founder, denver, chicago] {
        let left: BTreeSet<OfficeId> = members(&mut world, id).iter().map(|it| it.office).collect();
        assert_eq!(left, BTreeSet::from([founder, denver, chicago]));
    }
}

/// Found by the simulator: a removal that is decided first rejected the new key's admission, and one that is decided
/// last made it count again, when the new key's own removal had been found to remove nobody.
#[test]
fn a_new_key_stays_removed_when_its_admission_counts_again() {
    // Two keys, as they are removed in the order of their ids.
    for seed in [60, 61, 62, 63] {
        let (mut world, all) = four();
        let [founder, denver, boston, chicago] = all;
        part(&mut world, &[founder], &[denver, boston, chicago]);
        world.ask(boston, Succeed::new(&world.network, &boston, &signer(seed))).unwrap();
        world.settle();
        remove(&mut world, founder, boston);
        remove(&mut world, denver, boston);
        heal(&mut world, &all);
        for id in [founder, denver, chicago] {
            let left: BTreeSet<_> = members(&mut world, id).iter().map(|it| it.office).collect();
            assert_eq!(left, BTreeSet::from([founder, denver, chicago]), "key {seed}");
        }
        world.offices.remove(&boston);
        world.assert_agreed();
    }
}
