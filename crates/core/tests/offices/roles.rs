//! Changing an office's roles and name, and the outcome of concurrent changes.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::level::Level;
use fasti_core::Input;
use fasti_model::command::{
    Approve, AsOf, EditMember, Members, Policy, PolicyState, Propose, ReceiptProofQuery,
    ReportQuery, ReportView, Reported, Revoke,
};
use fasti_query::Reader;
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Erased, Run};
use fasti_replication::statement::Role::{self, Admin, Approver, Auditor, Office};
use fasti_replication::statement::{Admit, Amend, Invite, Remove, Statement, Succeed};
use fasti_reports::past;
use serde_json::json;

use crate::common::history::History;
use crate::common::{World, signer};

/// The founder, a second admin, an approver and an office, with the policy `A`.
fn network() -> (World, [OfficeId; 4]) {
    let (mut world, founder) = World::new();
    world.ask(founder, FourEyes { on: false }).unwrap();
    let others = [(2, Admin), (3, Approver), (4, Office)]
        .map(|(seed, role)| world.join_as(founder, seed, &[role]));
    let all = [founder, others[0], others[1], others[2]];
    world.publish(founder, "A", "2024-04-01");
    heal(&mut world, &all);
    (world, all)
}

fn heal(world: &mut World, all: &[OfficeId]) {
    for a in all {
        all.iter().for_each(|b| world.link(*a, *b));
    }
    world.settle();
}

fn isolate(world: &mut World, all: &[OfficeId]) {
    for a in all {
        all.iter().for_each(|b| world.cut(*a, *b));
    }
}

fn change(office: OfficeId) -> EditMember {
    EditMember { office, name: None, role: None, approver: None }
}

fn set_role(world: &mut World, by: OfficeId, office: OfficeId, role: Role) {
    world.ask(by, EditMember { role: Some(role), ..change(office) }).unwrap();
}

fn set_approver(world: &mut World, by: OfficeId, office: OfficeId, approver: bool) {
    world.ask(by, EditMember { approver: Some(approver), ..change(office) }).unwrap();
}

fn rename(world: &mut World, by: OfficeId, office: OfficeId, name: &str) {
    world.ask(by, EditMember { name: Some(name.into()), ..change(office) }).unwrap();
}

/// Empty if the office is not a member.
fn roles(world: &mut World, at: OfficeId, office: OfficeId) -> Vec<Role> {
    let mut members = world.ask(at, Members).unwrap().into_iter();
    members.find(|member| member.office == office).map(|member| member.roles).unwrap_or_default()
}

fn approve(world: &mut World, by: OfficeId) -> Result<(), CommandError> {
    let request =
        Approve { policy: "A".into(), supersedes: Vec::new(), condition: Condition::Always };
    world.ask(by, request).map(drop)
}

fn state(world: &mut World, at: OfficeId) -> PolicyState {
    world.ask(at, Policy { policy: "A".into() }).unwrap().state
}

fn push(world: &mut World, from: OfficeId, to: OfficeId, runs: Vec<Run>) {
    world.input(to, Input::Received(from, Message::Push(runs).encode()));
}

fn invitation(ticket: u8, role: Role) -> Invite {
    let ticket = TicketId(signer(ticket).office().0);
    Invite { ticket, name: "Newcomer".into(), roles: vec![role], expires: i64::MAX }
}

fn amend(office: OfficeId, grant: &[Role], revoke: &[Role]) -> Statement {
    Statement::Amend(Amend { office, name: None, grant: grant.into(), revoke: revoke.into() })
}

#[test]
fn edits_need_level_two() {
    let (mut world, founder) = World::at_level(Level(1));
    let refused = world
        .ask(founder, EditMember { name: Some("Denver".into()), ..change(founder) })
        .unwrap_err();
    assert!(matches!(refused, CommandError::FeatureInactive { .. }));
    assert!(refused.to_string().contains("role or name"), "{refused}");
}

#[test]
fn a_promoted_office_takes_over_and_its_invitations_are_provable() {
    let (mut world, all @ [founder, _, _, office]) = network();
    let refused =
        world.ask(founder, EditMember { role: Some(Office), ..change(founder) }).unwrap_err();
    assert!(refused.to_string().contains("its own admin role"), "{refused}");
    set_role(&mut world, founder, office, Admin);
    world.settle();
    set_role(&mut world, office, founder, Office);
    let newcomer = world.join(office, 5, "Newcomer");
    world.link(office, newcomer);
    world.settle();
    for id in all {
        world.restart(id);
        assert_eq!(roles(&mut world, id, founder), [Approver, Office]);
        assert_eq!(roles(&mut world, id, office), [Admin, Office]);
    }
    assert!(world.ask(founder, invitation(150, Office)).is_err());

    approve(&mut world, founder).unwrap();
    world.settle();
    let proof =
        world.ask(office, ReceiptProofQuery { policy: "A".into(), as_of: AsOf::Now }).unwrap();
    let proven = proof.verify().unwrap();
    assert!(proven.entries[0].claims.iter().any(|claim| claim.by.office == newcomer));
}

#[test]
fn an_auditor_can_be_promoted_and_demoted_again() {
    let (mut world, [founder, _, _, office]) = network();
    for (role, expected) in
        [(Auditor, &[Auditor][..]), (Approver, &[Approver, Office]), (Auditor, &[Auditor])]
    {
        set_role(&mut world, founder, office, role);
        world.settle();
        assert_eq!(roles(&mut world, office, office), expected);
        assert_eq!(
            world.try_patch(office, "policy-A", json!({ "title": "B" })).is_ok(),
            role != Auditor
        );
        world.settle();
    }
    let refused = world.ask(founder, EditMember { approver: Some(true), ..change(office) });
    assert!(matches!(refused, Err(CommandError::Invalid { .. })));
    assert_eq!(world.status(founder).rejected, 0);
}

#[test]
fn a_demotion_voids_concurrent_approvals_but_not_known_ones_or_edits() {
    for is_known in [true, false] {
        let (mut world, all @ [founder, _, approver, _]) = network();
        if !is_known {
            isolate(&mut world, &all);
        }
        approve(&mut world, approver).unwrap();
        world.publish(approver, "B", "2024-05-01");
        world.settle();
        set_approver(&mut world, founder, approver, false);
        heal(&mut world, &all);
        for id in all {
            assert_eq!(state(&mut world, id) == PolicyState::Approved, is_known);
            assert!(world.event(id, "policy-B").is_some());
            assert_eq!(roles(&mut world, id, approver), [Office]);
        }
        assert!(approve(&mut world, approver).is_err());
        // A later promotion does not revive the approval.
        set_approver(&mut world, founder, approver, true);
        world.settle();
        assert_eq!(state(&mut world, approver) == PolicyState::Approved, is_known);
    }
}

#[test]
fn a_demoted_proposers_concurrent_withdrawal_does_not_end_an_approval() {
    let (mut world, all @ [founder, _, approver, _]) = network();
    world.ask(approver, Propose { policy: "A".into(), condition: Condition::Always }).unwrap();
    world.settle();
    approve(&mut world, founder).unwrap();
    world.settle();
    isolate(&mut world, &all);
    world.ask(approver, Revoke { policy: "A".into() }).unwrap();
    assert_eq!(state(&mut world, approver), PolicyState::Withdrawn);
    set_approver(&mut world, founder, approver, false);
    heal(&mut world, &all);
    assert_eq!(all.map(|id| state(&mut world, id)), [PolicyState::Approved; 4]);
}

#[test]
fn the_senior_admin_wins_a_mutual_demotion_or_removal() {
    for (senior_removes, junior_removes) in [(false, false), (false, true), (true, false)] {
        let (mut world, all @ [founder, admin, _, office]) = network();
        isolate(&mut world, &all);
        for (by, target, removes) in
            [(admin, founder, junior_removes), (founder, admin, senior_removes)]
        {
            match removes {
                true => world.ask(by, Remove { office: target }).unwrap(),
                false => set_role(&mut world, by, target, Office),
            }
        }
        let last = |id| world.offices[&id].disk.rows().pop().unwrap();
        let runs = fasti_replication::log::bundle(vec![last(admin)])
            .into_iter()
            .chain(fasti_replication::log::bundle(vec![last(founder)]));
        let runs: Vec<Run> = runs.collect();
        world.link(all[2], office);
        push(&mut world, all[2], office, runs.clone());
        push(&mut world, office, all[2], runs.into_iter().rev().collect());
        for id in [all[2], office] {
            assert_eq!(roles(&mut world, id, founder), [Admin, Approver, Office]);
            assert_eq!(
                roles(&mut world, id, admin),
                if senior_removes { vec![] } else { vec![Office] }
            );
        }
    }
}

#[test]
fn concurrent_changes_to_different_roles_and_names_merge() {
    let (mut world, all @ [founder, admin, approver, _]) = network();
    isolate(&mut world, &all);
    set_role(&mut world, founder, approver, Admin);
    set_approver(&mut world, admin, approver, false);
    rename(&mut world, founder, approver, "Reno");
    rename(&mut world, admin, approver, "Austin");
    heal(&mut world, &all);
    let name = world.status(approver).name;
    assert!(["Reno", "Austin"].contains(&&*name));
    for id in all {
        assert_eq!(roles(&mut world, id, approver), [Admin]);
        assert!(world.status(id).members.iter().any(|member| member.name == name));
    }
    rename(&mut world, admin, approver, "Tulsa");
    world.settle();
    assert_eq!(world.status(approver).name, "Tulsa");
    let address_name = Reader::office(&*world.offices[&approver].disk.0).office_name().unwrap();
    assert_eq!(address_name, "Office 3", "calendar addresses must not change");
}

#[test]
fn a_demoted_admin_gains_nothing_by_backdating() {
    let (mut world, [founder, admin, _, office]) = network();
    world.ask(admin, invitation(150, Admin)).unwrap();
    world.settle();
    let mut history = History::of(&world, founder);
    set_role(&mut world, founder, admin, Office);
    world.settle();
    let [puppet, new_key] = [60, 61].map(|seed| signer(seed).office());
    let refused = world.admit(office, &signer(150), puppet).unwrap_err();
    assert!(refused.to_string().contains("no longer an admin"), "{refused}");

    let backdated = [
        amend(admin, &[Admin], &[]),
        amend(office, &[Admin], &[]),
        amend(founder, &[], &[Admin]),
        Statement::Remove(Remove { office: founder }),
        Statement::Admit(Admit::new(&world.network, puppet, &signer(150))),
        Statement::Succeed(Succeed::new(&world.network, &admin, &signer(61))),
    ];
    let runs =
        backdated.iter().map(|statement| history.write(&signer(2), statement, history.all(), 0));
    let runs = runs.collect();
    push(&mut world, admin, office, runs);
    assert_eq!(world.status(office).rejected, 4);
    assert_eq!(roles(&mut world, office, founder), [Admin, Approver, Office]);
    for id in [admin, office, puppet, new_key] {
        assert_eq!(roles(&mut world, office, id), [Office]);
    }
}

#[test]
fn the_last_admin_cannot_leave_in_another_history() {
    let (mut world, [founder, admin, approver, office]) = network();
    let mut history = History::of(&world, founder);
    let before = history.all();
    let leave = history.write(&signer(4), &Statement::Remove(Remove { office }), before, 0);
    let mut runs = vec![leave, history.write(&signer(1), &amend(office, &[Admin], &[]), before, 0)];
    let promotion = 1 << (history.entries.len() - 1);
    history.incarnation += 1;
    for target in [founder, admin] {
        runs.push(history.write(&signer(4), &amend(target, &[], &[Admin]), promotion, 0));
    }
    push(&mut world, founder, approver, runs);
    assert_eq!(roles(&mut world, approver, founder), [Approver, Office]);
    assert_eq!(roles(&mut world, approver, office), [Admin, Office]);
}

#[test]
fn entries_wait_for_the_body_of_a_role_change() {
    let (mut world, [founder, _, approver, office]) = network();
    let mut history = History::of(&world, founder);
    let promotion = history.write(&signer(1), &amend(office, &[Admin], &[]), history.all(), 0);
    let by_promoted = history.write(&signer(4), &amend(approver, &[Admin], &[]), history.all(), 0);
    let mut stripped = promotion.clone();
    stripped.links[0].body = Err(Erased(promotion.links[0].body.as_ref().unwrap().commitment()));
    push(&mut world, founder, approver, vec![stripped, by_promoted]);
    assert_eq!(world.status(approver).deferred, 2);
    world.restart(approver);
    push(&mut world, founder, approver, vec![promotion]);
    assert_eq!(world.status(approver).deferred, 0);
    assert_eq!(roles(&mut world, approver, approver), [Admin, Approver]);
}

#[test]
fn a_past_report_shows_the_names_and_approvals_of_its_time() {
    let (mut world, all @ [founder, _, approver, _]) = network();
    let report = |world: &mut World, at: OfficeId, as_of: AsOf| -> ReportView {
        match world.ask(at, ReportQuery { policy: None, as_of, after: None }).unwrap() {
            Reported::Report(report) => report,
            Reported::Evidence(evidence) => {
                past::report(&evidence, world.offices[&at].disk.0.clone()).unwrap()
            }
        }
    };
    isolate(&mut world, &all);
    approve(&mut world, approver).unwrap();
    let then = report(&mut world, approver, AsOf::Now);
    assert_eq!(then.policies[0].policy.approved[0].by[0].name, "Office 3");
    set_role(&mut world, founder, approver, Auditor);
    rename(&mut world, founder, approver, "Reno");
    heal(&mut world, &all);
    assert!(report(&mut world, founder, AsOf::Now).policies[0].policy.approved.is_empty());
    let later = report(&mut world, founder, AsOf::Entries(then.heads.clone()));
    assert_eq!(later.policies[0].policy.approved, then.policies[0].policy.approved);
    assert_eq!(later.policies[0].versions, then.policies[0].versions);
}
