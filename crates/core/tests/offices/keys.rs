//! An office keeps its identity when its key is rotated or replaced, and outdated peers learn the new key.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_core::Input;
use fasti_model::command::{
    AcceptIntroduction, AsOf, EditMember, Erase, ErasureBacklog, Introduce, Members, Offices,
    Policy, Propose, Reach, ReceiptProofQuery, ReplaceKey, RetractProposal, StatusWithoutConflicts,
};
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_replication::gossip::message::Message;
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::{KeyRequest, Remove, Replace, Role, Statement, Succeed};
use fasti_state::backup;
use serde_json::json;

use crate::common::history::History;
use crate::common::systems::confirm_all;
use crate::common::{World, signer};

/// The founder, a junior admin and two branches.
fn network() -> (World, [OfficeId; 4]) {
    let (mut world, founder) = World::new();
    let [admin, erie, waco] = [(2, Role::Admin), (3, Role::Office), (4, Role::Office)]
        .map(|(seed, role)| world.join_as(founder, seed, &[role]));
    let all = [founder, admin, erie, waco];
    link(&mut world, &all);
    (world, all)
}

fn link(world: &mut World, all: &[OfficeId]) {
    for one in all {
        all.iter().for_each(|other| world.link(*one, *other));
    }
    world.settle();
}

fn isolate(world: &mut World, offices: &[OfficeId]) {
    for other in Vec::from_iter(world.offices.keys().copied()) {
        offices.iter().for_each(|office| world.cut(*office, other));
    }
}

fn replace(
    world: &mut World,
    admin: OfficeId,
    office: OfficeId,
    seed: u8,
) -> Result<OfficeId, CommandError> {
    let request = KeyRequest::new(office, &signer(seed));
    Ok(world.ask(admin, ReplaceKey { office, request })?.key)
}

/// Restarts a node with a new key and no links.
fn restart_as(world: &mut World, old: OfficeId, seed: u8) -> OfficeId {
    isolate(world, &[old]);
    let disk = world.offices.remove(&old).unwrap().disk;
    disk.0.commit(&[backup::remember_key(old)]);
    world.start_again_as(seed, disk)
}

fn rotate(world: &mut World, old: OfficeId, seed: u8) -> OfficeId {
    world.ask(old, Succeed::new(&world.network, &old, &signer(seed))).unwrap();
    let new = restart_as(world, old, seed);
    world.ask(new, Remove { office: old }).unwrap();
    new
}

/// An office's valid keys as one node sees them, which a restart must not change.
fn valid_keys(world: &mut World, at: OfficeId, id: OfficeId) -> Vec<OfficeId> {
    let offices = world.ask(at, Offices).unwrap();
    world.restart(at);
    assert_eq!(world.ask(at, Offices).unwrap(), offices);
    let keys = offices.into_iter().find(|office| office.id == id).unwrap().keys;
    keys.into_iter().filter(|key| !key.revoked).map(|key| key.key).collect()
}

/// Gives a node all entries of another, as a third office would relay them.
fn relay(world: &mut World, from: OfficeId, to: OfficeId) {
    let (courier, bundle) =
        (signer(99).office(), fasti_replication::log::bundle(world.offices[&from].disk.rows()));
    world.input(to, Input::Connected(courier));
    world.input(to, Input::Received(courier, Message::Push(bundle).encode()));
    world.input(to, Input::Disconnected(courier));
    world.lose_mail();
}

fn introduce(world: &mut World, dialer: OfficeId, listener: OfficeId) {
    let message = world.ask(dialer, Introduce { peer: listener }).unwrap();
    let message = world.ask(listener, AcceptIntroduction { message, dialed: None }).unwrap();
    let dialed = Some((listener, "/memory/1".into()));
    world.ask(dialer, AcceptIntroduction { message, dialed }).unwrap();
}

fn admits(world: &World, at: OfficeId, key: OfficeId) -> bool {
    world.offices[&at].admits.contains(&key)
}

#[test]
fn a_replacement_keeps_the_office_and_cuts_off_the_old_key() {
    let (mut world, [founder, admin, erie, waco]) = network();
    let edit =
        EditMember { office: erie, name: Some("Erie".into()), role: None, approver: Some(true) };
    world.ask(founder, edit).unwrap();
    world.publish(erie, "KNOWN", "2030-04-01");
    world.settle();
    isolate(&mut world, &[erie]);
    world.publish(erie, "UNKNOWN", "2030-04-01");

    let new = restart_as(&mut world, erie, 60);
    assert_eq!(world.status(new).name, "Erie");
    let refused = world.try_patch(new, "policy-KNOWN", json!({ "title": "Early" })).unwrap_err();
    assert!(refused.to_string().contains("member replace-key"), "{refused}");

    // The second request is a retry.
    for _ in 0..2 {
        assert_eq!(replace(&mut world, admin, erie, 60).unwrap(), new);
    }
    link(&mut world, &[founder, admin, new, waco]);
    world.publish(new, "LATER", "2030-04-01");
    world.settle();
    world.assert_agreed();
    let member =
        world.ask(waco, Members).unwrap().into_iter().find(|member| member.office == new).unwrap();
    assert_eq!((&*member.name, &*member.roles), ("Erie", &[Role::Approver, Role::Office][..]));
    let proof =
        world.ask(waco, ReceiptProofQuery { policy: "LATER".into(), as_of: AsOf::Now }).unwrap();
    assert_eq!(proof.verify().unwrap().entries[0].by.office, new);

    // A second replacement descends from the rejected entry, and must not revive it.
    let newest = replace(&mut world, founder, erie, 61).unwrap();
    assert_eq!(valid_keys(&mut world, founder, erie), [newest]);
    let exists = ["KNOWN", "UNKNOWN", "LATER"]
        .map(|id| world.event(founder, &format!("policy-{id}")).is_some());
    assert_eq!(exists, [true, false, true]);
}

#[test]
fn invalid_replacements_are_refused_and_rejected() {
    let (mut world, [founder, admin, erie, waco]) = network();
    let mut unsigned = KeyRequest::new(erie, &signer(60));
    unsigned.key = signer(61).office();
    assert_eq!(KeyRequest::from_text(&unsigned.to_text()), None);
    let cases = [
        (waco, erie, KeyRequest::new(erie, &signer(60)), "only admins"),
        (admin, admin, KeyRequest::new(admin, &signer(60)), "its own key"),
        (admin, erie, KeyRequest::new(waco, &signer(60)), "it is for Office 4"),
        (admin, erie, KeyRequest::new(erie, &signer(4)), "used before"),
        (admin, erie, unsigned, "signature"),
    ];
    isolate(&mut world, &[erie, admin]);
    let mut history = History::of(&world, founder);
    for (count, (by, office, request, expected)) in (1..).zip(cases) {
        let error = world.ask(by, ReplaceKey { office, request: request.clone() }).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
        let statement = Statement::Replace(Replace { office, request });
        let run = history.write(&world.offices[&by].signer, &statement, history.all(), 0);
        world.input(founder, Input::Received(waco, Message::Push(vec![run]).encode()));
        assert_eq!(world.status(founder).rejected, count);
    }
    let (mut world, old) = World::of_at_level(2, Level(2));
    assert!(matches!(
        replace(&mut world, old[0], old[1], 60),
        Err(CommandError::FeatureInactive { .. })
    ));
}

#[test]
fn a_replacement_revokes_concurrent_rotations_in_either_order() {
    // The founder's rotations are decided before the replacement, and a branch's after it.
    for target in [0, 2] {
        let (mut world, all @ [_, admin, _, waco]) = network();
        isolate(&mut world, &all);
        let thief = rotate(&mut world, all[target], 50);
        let thief = rotate(&mut world, thief, 51);
        world.publish(thief, "FORGED", "2030-04-01");
        let new = replace(&mut world, admin, all[target], 60).unwrap();
        introduce(&mut world, thief, admin);
        assert!(!admits(&world, admin, thief));
        assert!(world.offices[&thief].core.not_admitted().is_some());
        for (from, to) in [(thief, waco), (admin, waco), (thief, admin)] {
            relay(&mut world, from, to);
        }
        assert_eq!(world.status(admin).frontier, world.status(waco).frontier);
        world.settle();
        for at in [admin, waco] {
            assert_eq!(valid_keys(&mut world, at, all[target]), [new]);
            assert!(admits(&world, at, new) && world.event(at, "policy-FORGED").is_none());
        }
    }
}

#[test]
fn the_senior_admin_decides_between_concurrent_replacements_and_removals() {
    // The seed of the key that each admin gives to the office, or `None` for a removal.
    for (senior, junior) in
        [(Some(60), Some(61)), (Some(60), Some(60)), (Some(60), None), (None, Some(61))]
    {
        let (mut world, all @ [founder, admin, erie, _]) = network();
        isolate(&mut world, &all);
        for (by, seed) in [(founder, senior), (admin, junior)] {
            match seed {
                Some(seed) => replace(&mut world, by, erie, seed).map(drop),
                None => world.ask(by, Remove { office: erie }),
            }
            .unwrap();
        }
        link(&mut world, &[founder, admin]);
        for at in [founder, admin] {
            assert_eq!(
                valid_keys(&mut world, at, erie),
                Vec::from_iter(senior.map(|seed| signer(seed).office()))
            );
        }
    }
}

#[test]
fn a_replacement_brings_back_a_removed_office() {
    let (mut world, [founder, admin, erie, _]) = network();
    world.ask(founder, Remove { office: erie }).unwrap();
    world.settle();
    let new = replace(&mut world, admin, erie, 60).unwrap();
    world.settle();
    assert_eq!(valid_keys(&mut world, founder, erie), [new]);
}

#[test]
fn a_replaced_founder_is_junior_but_its_stolen_key_is_not() {
    for is_thief in [false, true] {
        let (mut world, all @ [founder, admin, ..]) = network();
        isolate(&mut world, &all);
        let new = replace(&mut world, admin, founder, 60).unwrap();
        let rival = if is_thief { founder } else { restart_as(&mut world, founder, 60) };
        if !is_thief {
            relay(&mut world, admin, new);
            world.ask(admin, Remove { office: new }).unwrap();
        }
        world.ask(rival, Remove { office: admin }).unwrap();
        relay(&mut world, rival, admin);
        assert_eq!(valid_keys(&mut world, admin, admin).is_empty(), is_thief);
        assert_eq!(
            valid_keys(&mut world, admin, founder),
            Vec::from_iter(is_thief.then_some(founder))
        );
    }
}

#[test]
fn filters_and_proposals_follow_the_office() {
    let (mut world, [founder, _, erie, waco]) = network();
    let subscription = NewSubscription {
        name: "from-erie".into(),
        target: Target { url: "https://hr.example/hook".into(), options: "{}".into() },
        filter: Filter { offices: [erie].into(), ..Filter::default() },
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    world.publish(erie, "PROPOSED", "2030-04-01");
    world.ask(erie, Propose { policy: "PROPOSED".into(), condition: Condition::Always }).unwrap();
    world.settle();
    world.ask(waco, subscription).unwrap();
    let new = rotate(&mut world, erie, 50);
    link(&mut world, &[founder, new, waco]);
    world.publish(new, "WANTED", "2030-04-01");
    world.publish(founder, "OTHER", "2030-04-01");
    let mut sent: Vec<_> =
        confirm_all(&mut world, waco).iter().map(|attempt| attempt.delivery.uid.clone()).collect();
    sent.dedup();
    assert_eq!(sent, ["policy-WANTED"]);

    world.ask(new, RetractProposal { policy: "PROPOSED".into() }).unwrap();
    world.settle();
    world.restart(waco);
    for at in [founder, waco] {
        assert!(world.ask(at, Policy { policy: "PROPOSED".into() }).unwrap().proposed.is_empty());
    }
}

#[test]
fn offices_that_missed_each_others_rotations_connect_after_an_introduction() {
    let (mut world, all @ [founder, _, erie, _]) = network();
    isolate(&mut world, &all);
    let never_started = world.join(founder, 5, "Reno");
    let hub = rotate(&mut world, founder, 50);
    let hub = rotate(&mut world, hub, 51);
    let branch = rotate(&mut world, erie, 52);
    for office in [branch, never_started] {
        assert!(!admits(&world, office, hub));
        introduce(&mut world, hub, office);
        assert!(admits(&world, office, hub) && admits(&world, hub, office));
        assert_eq!(world.offices[&hub].core.not_admitted(), None);
        link(&mut world, &[hub, office]);
        assert_eq!(valid_keys(&mut world, office, founder), [hub]);
    }
}

#[test]
fn an_introduction_needs_the_signature_of_a_current_member() {
    let (mut world, all @ [founder, _, erie, _]) = network();
    isolate(&mut world, &all);
    let new = rotate(&mut world, erie, 50);
    let genuine = world.ask(new, Introduce { peer: founder }).unwrap();
    let (before, stranger) = (world.offices[&founder].admits.clone(), signer(70).office());
    // The key appears as the sender, and in the signed entry.
    let mut message = genuine.clone();
    while let Some(start) = message.windows(32).position(|bytes| bytes == new.0) {
        message[start..start + 32].copy_from_slice(&stranger.0);
        world
            .ask(founder, AcceptIntroduction { message: message.clone(), dialed: None })
            .unwrap_err();
    }
    for (message, dialed) in
        [(genuine[..40].to_vec(), None), (genuine, Some((stranger, String::new())))]
    {
        world.ask(founder, AcceptIntroduction { message, dialed }).unwrap_err();
    }
    assert_eq!(world.offices[&founder].admits, before);

    introduce(&mut world, new, founder);
    assert!(admits(&world, founder, new));
    world.ask(founder, Remove { office: erie }).unwrap();
    assert!(!admits(&world, founder, new));
}

#[test]
fn an_office_counts_once_between_its_rotation_and_its_restart() {
    let (mut world, [founder, _, erie, _]) = network();
    world.ask(erie, Succeed::new(&world.network, &erie, &signer(50))).unwrap();
    world.publish(erie, "P", "2030-04-01");
    world.settle();
    for at in [founder, erie] {
        let offices = world.ask(at, Reach { policy: "P".into() }).unwrap().offices;
        assert_eq!(offices.len(), 4);
        assert!(offices.iter().any(|office| office.office == erie && office.holds));
    }
}

#[test]
fn an_audience_takes_the_permanent_id_and_has_the_name_given_after_a_rotation() {
    let (mut world, [founder, _, erie, _]) = network();
    let new = rotate(&mut world, erie, 50);
    link(&mut world, &[founder, new]);
    let edit =
        EditMember { office: new, name: Some("Lakeside".into()), role: None, approver: None };
    world.ask(founder, edit).unwrap();
    for (id, name) in [("A", "Lakeside"), ("B", &erie.to_string()[..12])] {
        world.publish(founder, id, "2030-04-01");
        let patch = json!({ "fasti:policy": { "offices": [name] } });
        world.try_patch(founder, &format!("policy-{id}"), patch).unwrap();
        let content = world.ask(founder, Policy { policy: id.into() }).unwrap().content;
        assert_eq!(
            content["fasti:policy"]["offices"],
            json!([{ "office": erie, "name": "Lakeside" }])
        );
    }
}

#[test]
fn only_the_holder_of_a_key_gets_a_response_to_its_introduction() {
    let (mut world, all @ [founder, admin, erie, waco]) = network();
    isolate(&mut world, &all);
    world.ask(founder, Remove { office: waco }).unwrap();
    let for_another = world.ask(erie, Introduce { peer: admin }).unwrap();
    let genuine = world.ask(erie, Introduce { peer: founder }).unwrap();
    let naming = |key: OfficeId| [&key.0[..], &genuine[32..]].concat();

    // A stranger's own key and proof, before the chain of a removed office's rotation.
    let rotated = rotate(&mut world, waco, 50);
    let chain = world.ask(rotated, Introduce { peer: founder }).unwrap();
    let stranger = restart_as(&mut world, rotated, 70);
    let own = world.ask(stranger, Introduce { peer: founder }).unwrap();
    // Its empty chain and its absent revocation take one byte each.
    let borrowed = [&own[..own.len() - 2], &chain[own.len() - 2..]].concat();

    for message in [for_another, naming(admin), naming(waco), own, borrowed] {
        world.ask(founder, AcceptIntroduction { message, dialed: None }).unwrap_err();
    }
    for message in [genuine, chain] {
        world.ask(founder, AcceptIntroduction { message, dialed: None }).unwrap();
    }
}

#[test]
fn an_erasure_does_not_wait_for_an_unused_key() {
    let (mut world, all @ [founder, _, erie, _]) = network();
    world.publish(founder, "P", "2030-04-01");
    world.ask(erie, Succeed::new(&world.network, &erie, &signer(50))).unwrap();
    world.settle();
    isolate(&mut world, &[erie]);
    world.ask(founder, Erase { uids: ["policy-P".to_owned()].into(), keep: false }).unwrap();
    world.settle();
    assert_eq!(world.ask(founder, ErasureBacklog).unwrap().len(), 1, "the old key is awaited");
    link(&mut world, &all);
    for at in all {
        assert_eq!(world.ask(at, ErasureBacklog).unwrap(), []);
    }
}

#[test]
fn both_sides_of_a_takeover_name_the_revoked_key() {
    for thief_rotates in [false, true] {
        let (mut world, all @ [founder, admin, erie, waco]) = network();
        isolate(&mut world, &all);
        let stolen = world.offices[&founder].disk.clone();
        let new = restart_as(&mut world, founder, 60);
        replace(&mut world, admin, founder, 60).unwrap();
        link(&mut world, &[admin, new]);
        // An office that has only missed the replacement is no dispute.
        introduce(&mut world, new, erie);
        assert_eq!(world.ask(new, StatusWithoutConflicts).unwrap().disputes, []);
        assert_eq!(world.ask(erie, StatusWithoutConflicts).unwrap().disputes, []);

        let mut thief = world.start_again_as(1, stolen);
        assert_eq!(thief, founder);
        if thief_rotates {
            thief = rotate(&mut world, thief, 70);
        }
        world.ask(thief, Remove { office: admin }).unwrap();
        relay(&mut world, thief, erie);
        for genuine in [admin, new] {
            introduce(&mut world, genuine, erie);
            let [dispute] = &world.ask(genuine, StatusWithoutConflicts).unwrap().disputes[..]
            else {
                panic!("expected one")
            };
            assert_eq!(
                (dispute.office, dispute.revoked_key, dispute.rejected_key),
                (erie, founder, admin)
            );
        }
        let [dispute] = &world.ask(erie, StatusWithoutConflicts).unwrap().disputes[..] else {
            panic!("expected one")
        };
        assert_eq!((dispute.revoked_key, dispute.rejected_key), (admin, thief));
        introduce(&mut world, waco, admin);
        assert_eq!(world.ask(waco, StatusWithoutConflicts).unwrap().disputes, []);
    }
}

#[test]
fn removing_the_admin_after_its_replacement_of_a_key_is_no_dispute() {
    let (mut world, [founder, admin, erie, waco]) = network();
    let new = restart_as(&mut world, erie, 60);
    let junior = world.join_as(admin, 5, &[Role::Admin]);
    link(&mut world, &[founder, admin, junior]);
    replace(&mut world, junior, erie, 60).unwrap();
    let edit = EditMember { office: new, name: None, role: Some(Role::Admin), approver: None };
    link(&mut world, &[founder, admin, junior, new, waco]);
    world.ask(founder, edit).unwrap();
    world.settle();
    isolate(&mut world, &[waco, junior]);
    world.ask(new, Remove { office: junior }).unwrap();
    introduce(&mut world, new, waco);
    assert_eq!(world.ask(new, StatusWithoutConflicts).unwrap().disputes, []);
    assert_eq!(world.ask(waco, StatusWithoutConflicts).unwrap().disputes, []);
}
