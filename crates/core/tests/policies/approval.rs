//! Policies are proposed, approved, changed, superseded and withdrawn, also in two parts of a divided network at
//! once, and every node says the same of them.
#![allow(missing_docs, clippy::unwrap_used)]

use common::mallory::Mallory;
use common::{World, signer};
use fasti_base::error::{CommandError, Condition, Who};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    self, Act, Answer, Call, Command, ConflictsQuery, Policy, PolicyState, PolicyView, Resolve,
};
use fasti_replication::bodies::approval::{self, Approval, Approve, FourEyes, Propose, Withdraw};
use fasti_replication::statement::{Invite, Role, Statement};
use serde_json::json;

use crate::common;

/// In seconds. By then, every policy in these tests has started.
const YEAR: u64 = 365 * 24 * 60 * 60;

/// The founder, who is an approver, and one more approver and one office that isn't.
fn world() -> (World, [OfficeId; 3]) {
    let (mut world, founder) = World::new();
    let mut join = |seed: u8, roles: &[Role]| {
        let ticket = signer(seed + 100);
        let invite = Invite {
            ticket: TicketId(ticket.office().0),
            name: format!("Office {seed}"),
            roles: roles.to_vec(),
            expires: i64::MAX,
        };
        world.ask(founder, invite).unwrap();
        let id = world.start_with(founder, seed, &ticket);
        world.link(id, founder);
        world.settle();
        id
    };
    let second = join(2, &[Role::Approver, Role::Office]);
    let office = join(3, &[Role::Office]);
    world.link(second, office);
    world.settle();
    world.publish(office, "A", "2024-04-01");
    world.settle();
    (world, [founder, second, office])
}

#[track_caller]
fn policy(world: &mut World, at: OfficeId) -> PolicyView {
    world.ask(at, Policy { policy: "A".into() }).unwrap()
}

fn propose(world: &mut World, at: OfficeId) -> Result<PolicyView, CommandError> {
    world.ask(at, command::Propose { policy: "A".into(), condition: Condition::Always })
}

fn approve(
    world: &mut World,
    at: OfficeId,
    supersedes: &[&str],
) -> Result<PolicyView, CommandError> {
    let supersedes = supersedes.iter().map(|it| (*it).to_owned()).collect();
    let condition = world.reviewed(at, "A");
    world.ask(at, command::Approve { policy: "A".into(), supersedes, condition })
}

fn retract(world: &mut World, at: OfficeId) -> Result<PolicyView, CommandError> {
    world.ask(at, command::RetractProposal { policy: "A".into() })
}

fn revoke(world: &mut World, at: OfficeId) -> Result<PolicyView, CommandError> {
    world.ask(at, command::Revoke { policy: "A".into() })
}

/// All say the same of the policy, however they came to know it.
#[track_caller]
fn agreed(world: &mut World, all: &[OfficeId]) -> PolicyView {
    world.settle();
    let first = policy(world, all[0]);
    for other in all {
        assert_eq!(policy(world, *other), first);
        world.restart(*other);
        assert_eq!(policy(world, *other), first);
    }
    world.settle();
    first
}

#[test]
fn a_policy_lives_from_draft_to_approval_and_a_change_shows_everywhere() {
    let (mut world, all) = world();
    let [founder, second, office] = all;
    assert_eq!(policy(&mut world, second).state, PolicyState::Published);
    propose(&mut world, office).unwrap();
    let proposed = agreed(&mut world, &all);
    assert_eq!(proposed.state, PolicyState::Proposed);
    assert_eq!(proposed.proposed[0].by[0].office, office);
    let refused = approve(&mut world, office, &[]).unwrap_err();
    assert!(matches!(&refused, CommandError::Only { who: Who::ApprovingOffices, .. }));

    let approved = approve(&mut world, second, &[]).unwrap();
    assert_eq!((approved.state, approved.changed), (PolicyState::Approved, false));
    let approved = agreed(&mut world, &all);
    assert_eq!(approved.approved[0].by[0].name, "Office 2");
    assert_eq!(approved.approved[0].content["title"], "A");
    assert!(approved.proposed.is_empty() && !approved.approved[0].content.contains_key("updated"));

    world.patch(office, "policy-A", json!({"title": "Moved"}));
    let changed = agreed(&mut world, &all);
    assert_eq!((changed.state, changed.changed), (PolicyState::Approved, true));
    assert_eq!((&*changed.title, &changed.approved[0].content["title"]), ("Moved", &json!("A")));
    // What is as it was approved is not changed.
    world.patch(office, "policy-A", json!({"title": "A"}));
    assert!(!agreed(&mut world, &all).changed);
    world.patch(office, "policy-A", json!({"title": "Moved"}));
    world.settle();
    approve(&mut world, founder, &[]).unwrap();
    let again = agreed(&mut world, &all);
    assert_eq!((again.changed, again.approved.len()), (false, 1));
    assert_eq!(again.approved[0].content["title"], "Moved");
}

#[test]
fn only_what_was_seen_is_approved() {
    let (mut world, [founder, _, office]) = world();
    let seen = policy(&mut world, founder).etag;
    world.patch(office, "policy-A", json!({"title": "Moved"}));
    world.settle();
    let condition = Condition::Matches(vec![seen]);
    let reply = world
        .ask(founder, command::Approve { policy: "A".into(), supersedes: Vec::new(), condition });
    assert!(matches!(reply, Err(CommandError::Precondition { .. })), "{reply:?}");
    assert_eq!(policy(&mut world, founder).state, PolicyState::Published);
}

#[test]
fn a_proposal_can_be_retracted_and_an_approval_revoked() {
    let (mut world, all) = world();
    let [founder, _, office] = all;
    assert!(retract(&mut world, founder).is_err(), "there is nothing to retract");
    propose(&mut world, office).unwrap();
    world.settle();
    retract(&mut world, office).unwrap();
    assert_eq!(agreed(&mut world, &all).state, PolicyState::Published);
    propose(&mut world, founder).unwrap();
    approve(&mut world, founder, &[]).unwrap();
    world.settle();
    assert!(retract(&mut world, founder).is_err(), "the approval has ended the proposal");
    revoke(&mut world, founder).unwrap();
    assert_eq!(agreed(&mut world, &all).state, PolicyState::Withdrawn);
    approve(&mut world, founder, &[]).unwrap();
    assert_eq!(agreed(&mut world, &all).state, PolicyState::Approved);
}

#[test]
fn a_policy_takes_the_place_of_another() {
    let (mut world, all) = world();
    let [founder, second, office] = all;
    world.publish(office, "B", "2024-05-01");
    world.settle();
    let b = command::Approve {
        policy: "B".into(),
        supersedes: Vec::new(),
        condition: Condition::Always,
    };
    world.ask(second, b).unwrap();
    world.settle();
    approve(&mut world, founder, &["B"]).unwrap();
    world.sleep(YEAR);
    world.settle();
    let b = world.ask(office, Policy { policy: "B".into() }).unwrap();
    assert_eq!((b.state, b.superseded_by.as_deref()), (PolicyState::Superseded, Some("A")));
    assert_eq!(agreed(&mut world, &all).state, PolicyState::Approved);
    let unknown = approve(&mut world, founder, &["C"]).unwrap_err();
    assert!(matches!(unknown, CommandError::UnknownPolicy(_)));
    assert!(approve(&mut world, founder, &["A"]).is_err());
}

/// Found by the simulator: each node named the one that it had heard of first.
#[test]
fn a_policy_that_two_take_the_place_of_says_the_same_everywhere() {
    let (mut world, all) = world();
    let [founder, second, office] = all;
    world.publish(office, "B", "2024-05-01");
    world.publish(office, "C", "2024-05-01");
    world.settle();
    world.cut(founder, second);
    world.cut(founder, office);
    for (at, policy) in [(founder, "B"), (second, "C")] {
        let (supersedes, condition) = (vec!["A".into()], Condition::Always);
        world.ask(at, command::Approve { policy: policy.into(), supersedes, condition }).unwrap();
    }
    world.link(founder, second);
    world.link(founder, office);
    world.sleep(YEAR);
    assert_eq!(agreed(&mut world, &all).state, PolicyState::Superseded);
}

#[test]
fn two_approvers_in_a_divided_network_come_to_the_same() {
    for other_title in [false, true] {
        let (mut world, all) = world();
        let [founder, second, office] = all;
        world.cut(founder, second);
        world.cut(founder, office);
        if other_title {
            world.patch(office, "policy-A", json!({"title": "Theirs"}));
            world.settle();
        }
        approve(&mut world, founder, &[]).unwrap();
        approve(&mut world, second, &[]).unwrap();
        world.settle();
        world.link(founder, second);
        world.link(founder, office);
        let view = agreed(&mut world, &all);
        assert_eq!(view.state, PolicyState::Approved);
        assert_eq!(view.disputed, other_title);
        let signatures: usize = view.approved.iter().map(|it| it.by.len()).sum();
        assert_eq!((view.approved.len(), signatures), (1 + usize::from(other_title), 2));
        if other_title {
            // One of them looks, and decides.
            approve(&mut world, founder, &[]).unwrap();
            let view = agreed(&mut world, &all);
            assert_eq!((view.disputed, view.changed, view.approved.len()), (false, false, 1));
            assert_eq!(view.approved[0].content["title"], "Theirs");
        }
    }
}

#[test]
fn an_approval_and_a_withdrawal_at_once_are_disputed() {
    let (mut world, all) = world();
    let [founder, second, office] = all;
    approve(&mut world, founder, &[]).unwrap();
    world.settle();
    world.cut(founder, second);
    world.cut(founder, office);
    world.patch(office, "policy-A", json!({"title": "Theirs"}));
    world.settle();
    revoke(&mut world, founder).unwrap();
    approve(&mut world, second, &[]).unwrap();
    world.link(founder, second);
    world.link(founder, office);
    let view = agreed(&mut world, &all);
    assert_eq!((view.state, view.disputed), (PolicyState::Approved, true));
    revoke(&mut world, second).unwrap();
    let view = agreed(&mut world, &all);
    assert_eq!((view.state, view.disputed), (PolicyState::Withdrawn, false));
}

/// A member that is no approver, and writes what it likes.
#[test]
fn what_is_no_approvers_to_say_counts_for_nothing() {
    let (mut world, ids) = World::of(3);
    world.publish(ids[0], "A", "2024-04-01");
    world.settle();
    world
        .ask(
            ids[0],
            command::Approve {
                policy: "A".into(),
                supersedes: Vec::new(),
                condition: Condition::Always,
            },
        )
        .unwrap();
    world.settle();
    let mut mallory = Mallory::in_world_of(&mut world, &ids);
    let before = policy(&mut world, ids[1]);
    let uid = "policy-A".to_owned();
    let good = approval::content(&serde_json::from_value(json!({"title": "x"})).unwrap());
    let lies = [
        Approval::Approve(Approve {
            uid: uid.clone(),
            content: good.clone(),
            supersedes: Vec::new(),
        }),
        Approval::Withdraw(Withdraw { uid: uid.clone() }),
        Approval::Propose(Propose { uid: uid.clone(), content: b"{ \"title\":\"x\"}".to_vec() }),
        Approval::Propose(Propose { uid, content: b"[]".to_vec() }),
        Approval::Propose(Propose { uid: " a".into(), content: good }),
    ];
    for (count, lie) in lies.into_iter().enumerate() {
        let link = mallory.saying(&Statement::Approval(lie));
        mallory.write(&mut world, ids[0], link);
        assert_eq!(world.status(ids[0]).rejected, count as u64 + 1);
    }
    world.settle();
    for id in &ids[..2] {
        assert_eq!(policy(&mut world, *id), before);
    }
}

fn by(name: &str, role: PersonRole, command: impl Into<Command>) -> Call {
    let person = Person { name: name.into(), role };
    Call::by(person, command)
}

fn approval(policy: &str) -> command::Approve {
    let (supersedes, condition) = (Vec::new(), Condition::Always);
    command::Approve { policy: policy.into(), supersedes, condition }
}

#[test]
fn only_people_who_are_approvers_approve_and_end_approvals() {
    let (mut world, [founder, _, office]) = world();
    let (policy, condition) = ("A".to_owned(), Condition::Always);
    let propose: Command = command::Propose { policy: policy.clone(), condition }.into();
    let retract: Command = command::RetractProposal { policy: policy.clone() }.into();
    let revoke: Command = command::Revoke { policy }.into();
    let approver = |command: &Command| by("Ann", PersonRole::Approver, command.clone());
    let editor = |command: &Command| by("Bob", PersonRole::Editor, command.clone());
    let refused = |world: &mut World, command: &Command| {
        let error = world.call(founder, editor(command)).unwrap_err();
        let is_for_approvers =
            matches!(error, CommandError::Only { who: Who::People(PersonRole::Approver), .. });
        assert!(is_for_approvers, "{error}");
    };
    // Editors ask for it, and take that back.
    for command in [&propose, &retract, &propose] {
        let reader = by("Eve", PersonRole::Reader, command.clone());
        assert!(matches!(world.call(founder, reader), Err(CommandError::Only { .. })));
        world.call(founder, editor(command)).unwrap();
    }
    let approve = approval("A").into();
    refused(&mut world, &approve);
    // A person can't have what the office hasn't.
    assert!(world.call(office, approver(&approve)).is_err());
    let Ok(Answer::Policy(approved)) = world.call(founder, approver(&approve)) else { panic!() };
    assert_eq!(approved.approved[0].by[0].person.as_deref(), Some("Ann"));
    refused(&mut world, &revoke);

    // Nor is there a way around, by what the list of conflicts offers.
    world.patch(founder, "policy-A", json!({ "title": "Ann's own" }));
    let conflict = world.conflicts(founder)[0].id.clone();
    refused(&mut world, &Resolve { conflict, keep: json!("approve") }.into());
    world.call(founder, approver(&revoke)).unwrap();
}

#[test]
fn nobody_approves_what_they_wrote_or_proposed_unless_an_admin_lets_them() {
    let (mut world, [founder, second, _]) = world();
    let as_approver = |name: &str, command: Command| by(name, PersonRole::Approver, command);
    let may = |world: &mut World, name: &str| {
        let asked = as_approver(name, Policy { policy: "A".into() }.into());
        let Ok(Answer::Policy(policy)) = world.call(founder, asked) else { panic!() };
        let approve = world.call(founder, as_approver(name, approval("A").into()));
        if let Err(error) = &approve {
            assert!(matches!(error, CommandError::Only { who: Who::Others, .. }), "{error}");
        }
        // What is offered is what is done.
        assert_eq!(policy.may.unwrap().contains(&Act::Approve), approve.is_ok(), "{name}");
        approve.is_ok()
    };
    let write = |title: &str| {
        let patch = json!({ "title": title }).as_object().unwrap().clone();
        command::Patch { uid: "policy-A".into(), patch, condition: Condition::Always }
    };
    // Another office published it: whoever approves here had no part in it.
    assert!(may(&mut world, "Ann"));
    world.call(founder, as_approver("Ann", write("Ann's").into())).unwrap();
    assert!(!may(&mut world, "Ann"));
    // Nor if others wrote after her; and nor does whoever has the token, if that was used to write.
    world.call(founder, as_approver("", write("Written with the token").into())).unwrap();
    assert!(!may(&mut world, "Ann") && !may(&mut world, ""));
    assert!(may(&mut world, "Bob"));
    // What was approved since is nobody's any more.
    world.call(founder, as_approver("Bob", write("Bob's").into())).unwrap();
    assert!(!may(&mut world, "Bob"));
    assert!(may(&mut world, "Ann"));
    // To propose is to have a part in it.
    world.settle();
    world.patch(second, "policy-A", json!({ "title": "Theirs" }));
    world.settle();
    let propose = command::Propose { policy: "A".into(), condition: Condition::Always };
    world.call(founder, as_approver("Ann", propose.into())).unwrap();
    assert!(!may(&mut world, "Ann"));

    assert!(world.ask(second, FourEyes { on: false }).is_err(), "it is no admin");
    world.ask(founder, FourEyes { on: false }).unwrap();
    world.settle();
    assert!(!world.status(second).four_eyes);
    assert!(may(&mut world, "Ann"));
    world.restart(founder);
    assert!(!world.status(founder).four_eyes);
    world.ask(founder, FourEyes { on: true }).unwrap();
    assert!(world.status(founder).four_eyes);
}

/// What is offered to whom: on the list of conflicts as well.
#[test]
fn a_conflict_says_who_may_decide_it() {
    let (mut world, [founder, ..]) = world();
    world.ask(founder, approval("A")).unwrap();
    world.patch(founder, "policy-A", json!({ "title": "Moved" }));
    let all = [
        (PersonRole::Reader, [false, false]),
        (PersonRole::Editor, [false, true]),
        (PersonRole::Approver, [true, true]),
    ];
    for (role, expected) in all {
        let Ok(Answer::Conflicts(found)) =
            world.call(founder, by("Ann", role, ConflictsQuery::default()))
        else {
            panic!()
        };
        let may: Vec<bool> = found[0].choices.iter().map(|it| it.may).collect();
        assert_eq!(may, expected, "{role:?}: {found:?}");
    }
}

#[test]
fn an_office_that_is_no_approver_ends_no_approval_by_a_proposal() {
    let (mut world, [founder, second, office]) = world();
    approve(&mut world, founder, &[]).unwrap();
    world.settle();
    propose(&mut world, office).unwrap();
    propose(&mut world, second).unwrap();
    world.settle();
    let taken_back = retract(&mut world, office).unwrap();
    assert_eq!((taken_back.state, taken_back.proposed.len()), (PolicyState::Approved, 1));
    assert!(matches!(revoke(&mut world, office), Err(CommandError::Only { .. })));
    assert_eq!(agreed(&mut world, &[founder, second, office]).state, PolicyState::Approved);
}

#[test]
fn what_is_private_is_neither_proposed_nor_approved() {
    let (mut world, [founder, ..]) = world();
    world.put(
        founder,
        "a",
        json!({"title": "Surgery", "start": "2030-01-02T10:00:00", "privacy": "private"}),
    );
    for refused in [
        world.ask(founder, command::Propose { policy: "a".into(), condition: Condition::Always }),
        world.ask(founder, approval("a")),
    ] {
        assert!(refused.unwrap_err().to_string().contains("make it public first"));
    }
    world.patch(founder, "a", json!({"privacy": "public"}));
    world.ask(founder, approval("a")).unwrap();
}
