//! A policy's `state` says that it is adopted for as long as it is in force, in every view and delivery.

use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{Act, AsOf, Call, Policy, ReportQuery, Reported, Request, Revoke};

use super::dated::DAY;
use super::*;

impl Network {
    /// Checks policy A's state at the branch: in the policy, in the report and on its event.
    #[track_caller]
    fn assert_state(&mut self, expected: &str) {
        let policy = self.world.ask(self.branch, Policy { policy: "A".into() }).unwrap();
        assert_eq!(json!(policy.state), expected, "the policy");

        let query = ReportQuery { policy: Some("A".into()), as_of: AsOf::Now, after: None };
        let Reported::Report(report) = self.world.ask(self.branch, query).unwrap() else {
            panic!("expected a report");
        };
        assert_eq!(json!(report.policies[0].policy.state), expected, "the report");

        // A policy that approvers have never seen has no approval status.
        if let Some(approval) = self.world.event(self.branch, "policy-A").unwrap().approval {
            assert_eq!(json!(approval.state), expected, "the event");
        }
    }

    /// Runs commands, and returns the `approval.state` of policy A's last delivery.
    #[track_caller]
    fn delivered_state<const N: usize>(&mut self, commands: [Command; N]) -> Value {
        let deliveries = self.run(commands);
        let last = deliveries.iter().rfind(|delivery| delivery.uid == "policy-A");
        json!(last.expect("a delivery").approval)["state"].clone()
    }
}

#[test]
fn a_published_policy_stays_published_while_approvers_decide_on_a_change() {
    let mut network = Network::with(WEBHOOK, WORKING, Filter::default());
    network.run([start()]);
    network.assert_state("published");

    let change = update(json!({"budget": 1, "fasti:review": "proposal"}));
    assert_eq!(network.delivered_state([change]), "published");
    network.assert_state("published");

    assert_eq!(network.delivered_state([reject()]), "published");
    network.assert_state("published");

    assert_eq!(network.delivered_state([approve()]), "approved");
    network.assert_state("approved");
}

#[test]
fn a_predecessor_keeps_its_state_until_its_successor_starts() {
    for (adoption, state) in [(start(), "published"), (approve(), "approved")] {
        let mut network = Network::with(WEBHOOK, "{}", Filter::default());
        network.run([start(), adoption]);
        let successor = supersede(&network.day_after_tomorrow());
        assert_eq!(network.delivered_state(successor), state);
        network.assert_state(state);

        network.world.sleep(DAY);
        network.assert_state(state);

        network.world.sleep(DAY);
        assert_eq!(network.delivered_state([]), "superseded");
        network.assert_state("superseded");
    }
}

#[test]
fn a_successor_for_another_office_changes_the_state_on_its_first_day() {
    let mut network = Network::new();
    network.run([start(), approve()]);
    let [successor, approval] = supersede(&network.day_after_tomorrow());
    let audience = update(
        json!({"policy_id": "B", "start_date": network.day_after_tomorrow(), "fasti:offices": ["Core"]}),
    );
    network.run([successor, audience, approval]);
    network.assert_state("approved");

    network.world.sleep(2 * DAY);
    network.world.settle();
    network.assert_state("superseded");
}

#[test]
fn a_successor_that_is_revoked_before_it_starts_supersedes_nothing() {
    let mut network = Network::new();
    network.run([start(), approve()]);
    network.run(supersede(&network.day_after_tomorrow()));
    network.run([Revoke { policy: "B".into() }.into()]);

    network.world.sleep(3 * DAY);
    network.assert_state("approved");
}

#[test]
fn an_approver_can_still_undo_a_supersession_that_has_not_started() {
    let mut network = Network::new();
    network.run([start(), approve()]);
    network.run(supersede(&network.day_after_tomorrow()));

    let person = Person { name: "ann".into(), role: PersonRole::Approver };
    let command = Policy { policy: "A".into() };
    let reply = network.world.call(network.core, Call::by(person, command));
    let actions = Policy::from_reply(reply).unwrap().may.unwrap();
    assert!(actions.contains(&Act::Approve), "{actions:?}");
}
