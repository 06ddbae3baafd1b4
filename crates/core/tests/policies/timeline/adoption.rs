//! Drafts, proposals and required approval.

use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{Call, Command, EditSubscription, Propose, Reject, RetractProposal};
use fasti_model::systems::SubscriptionEdit;

use super::*;

impl Network {
    fn propose(&mut self, at: OfficeId) {
        self.world.ask(at, Propose { policy: "A".into(), condition: Condition::Always }).unwrap();
        self.world.settle_for(2);
    }

    fn reject(&mut self) {
        self.world
            .ask(
                self.core,
                Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always },
            )
            .unwrap();
    }

    fn assert_in_force(&mut self, limit: u32) {
        let (standing, payload) = self.terms("");
        assert_eq!((standing, &payload["limit"]), (Standing::InForce, &json!(limit)));
        let calls = self.calls("limit");
        assert!(
            calls
                .as_array()
                .unwrap()
                .iter()
                .all(|call| call[0] != "policy_cancel" && call[1] == limit),
            "{calls}"
        );
    }
}

#[test]
fn only_an_approval_ends_a_draft() {
    let mut network =
        Network::new(json!({"fasti:review": "draft", "fasti:deadlines": {"Due": "2023-12-01"}}));
    network.subscribe("working copy", r#"{"format":"plain"}"#);
    assert!(network.update_at_branch(json!({"limit": 50})).unwrap().pending);
    network.propose(network.core);
    network
        .world
        .confirm(network.core, Erase { uids: ["policy-A".into()].into(), keep: true })
        .unwrap();
    assert_eq!(network.terms("").0, Standing::Draft);
    assert!(
        network.days("").is_empty() && confirm_all(&mut network.world, network.branch).is_empty()
    );
    approve(&mut network.world, network.core, "A");
    assert_eq!(network.calls("limit"), json!([["policy_start", 50], ["policy_start", 50]]));
    assert_eq!(network.days(""), ["11-01", "12-01"]);
}

#[test]
fn a_proposed_change_leaves_the_published_version_in_force() {
    let mut network = Network::new(json!({"limit": 50, "fasti:implement_by": "2023-11-02"}));
    assert!(network.update(json!({"limit": 75, "fasti:review": "proposal"})).pending);
    network.assert_in_force(50);
    assert_eq!(network.duties(), [DutyState::Overdue]);
    network.update(json!({"cap": 9}));
    network.reject();
    network.assert_in_force(50);
    let working_copy = network.world.event(network.branch, "policy-A").unwrap().event;
    assert_eq!(working_copy["fasti:policy"]["payload"], json!({"limit": 50, "cap": 9}));
    network.update(json!({"limit": 80, "fasti:review": "proposal"}));
    network.assert_in_force(50);
    approve(&mut network.world, network.core, "A");
    assert_eq!(network.calls("limit"), json!([["policy_update", 80]]));
}

#[test]
fn a_new_first_day_does_not_put_a_pending_last_day_in_calendars() {
    let mut network = Network::new(json!({"end_date": "2023-11-30"}));
    assert!(network.update(json!({"end_date": "2023-12-31", "fasti:review": "proposal"})).pending);
    assert!(!network.update(json!({"start_date": "2023-11-11"})).pending);
    let stored = disk(&network.world, network.branch);
    let shown = Reader::office(&*stored).event_in("policy-A", Version::Effective).unwrap().unwrap();
    assert_eq!(shown.event["start"], "2023-11-11T00:00:00");
    assert_eq!(shown.event["duration"], "P20D");

    network.reject();
    assert_eq!(network.world.event(network.core, "policy-A").unwrap().event["duration"], "P20D");
    assert!(network.world.conflicts(network.core).is_empty());
}

#[test]
fn a_bare_proposal_takes_only_its_authors_own_policy_out_of_force() {
    let mut network = Network::new(json!({"limit": 50}));
    network.propose(network.branch);
    network.assert_in_force(50);
    assert!(network.world.ask(network.core, RetractProposal { policy: "A".into() }).is_err());
    network.reject();
    network.assert_in_force(50);
    network.propose(network.core);
    assert_eq!(network.terms("").0, Standing::Draft);
    network.world.ask(network.core, RetractProposal { policy: "A".into() }).unwrap();
    network.assert_in_force(50);
}

#[test]
fn required_approval_holds_back_later_edits_and_flags_concurrent_ones() {
    let mut network = Network::new(json!({"limit": 50}));
    network.calls("");
    isolate(&mut network.world, network.branch);
    let require =
        || EditPolicySettings { require_approval: Some(true), ..EditPolicySettings::default() };
    assert!(network.world.ask(network.branch, require()).is_err());
    network.world.ask(network.core, require()).unwrap();
    network.update_at_branch(json!({"limit": 60})).unwrap();
    heal(&mut network.world);
    assert!(
        network.world.patch(network.branch, "policy-A", json!({"status": "cancelled"})).pending
    );
    network.world.restart(network.branch);
    heal(&mut network.world);
    network.assert_in_force(60);
    let flags = network.compliance().flags;
    assert_eq!((flags.len(), flags[0].concurrent), (1, true));
    network.reject();
    network.assert_in_force(60);
    assert!(network.world.conflicts(network.branch).is_empty());
}

#[test]
fn an_event_does_not_shadow_a_policy() {
    let mut network = Network::new(json!({"limit": 50}));
    network.world.put(
        network.branch,
        "A",
        json!({"title": "Lunch", "start": "2024-01-01T12:00:00"}),
    );
    network.sign_off();
    network.assert_in_force(50);
}

#[test]
fn rejecting_a_change_does_not_make_the_approver_an_author() {
    let mut network = Network::new(json!({"limit": 50}));
    let reject = Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always };
    let approve =
        Approve { policy: "A".into(), supersedes: Vec::new(), condition: Condition::Always };
    for command in [Command::from(reject), approve.into()] {
        // The second proposal repeats the rejected one on purpose.
        let payload = json!({"policy_id": "A", "limit": 75, "fasti:review": "proposal"});
        let proposal = PolicyEvent::from_json(json!({"type": "policy_update", "payload": payload}));
        network.world.confirm(network.branch, proposal.unwrap()).unwrap();
        network.world.settle_for(2);

        let person = Person { name: "ann".into(), role: PersonRole::Approver };
        network.world.call(network.core, Call::by(person, command)).unwrap();
        network.world.settle_for(2);
    }
    assert_eq!(network.terms("").1["limit"], 75);
}

#[test]
fn a_system_that_switches_to_approved_versions_drops_a_rejected_proposal() {
    let mut network = Network::new(json!({"fasti:review": "proposal"}));
    assert_eq!(network.calls("fasti:status"), json!([["policy_start", "proposed"]]));
    let filter = Some(Filter { approved: true, ..Filter::default() });
    let edit = SubscriptionEdit { filter, ..SubscriptionEdit::default() };
    network.world.ask(network.branch, EditSubscription { system: "crm".into(), edit }).unwrap();
    network.reject();
    assert_eq!(network.calls("policy_id"), json!([["policy_cancel", "A"]]));
}
