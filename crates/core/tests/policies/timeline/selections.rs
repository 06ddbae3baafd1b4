//! Decisions that name some of the pending changes.

use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{ApproveChanges, Call, Policy, PolicyView, RejectChanges, Request};
use fasti_replication::statement::Role;
use fasti_reports::planned;

use super::*;

const STAY: &str = "2023-11-10";
const JULY: &str = "2024-07-01";

impl Network {
    /// Bob's amendment at the branch and Ann's stay at the core await approval.
    fn with_two_changes(basis: &str) -> Self {
        let mut network = Self::new(json!({"limit": 50}));
        if basis != "published" {
            approve(&mut network.world, network.core, "A");
        }
        if basis == "required" {
            let edit = EditPolicySettings {
                require_approval: Some(true),
                ..EditPolicySettings::default()
            };
            network.world.ask(network.core, edit).unwrap();
        }
        network.world.settle_for(2);
        network.edit_as(network.branch, "bob", json!({"fasti:from": JULY, "limit": 75}));
        network.edit_as(network.core, "ann", json!({"fasti:from": STAY, "fasti:suspended": true}));
        network
    }

    fn send_as<R: Request>(
        &mut self,
        at: OfficeId,
        user: &str,
        request: R,
    ) -> Result<R::Answer, CommandError> {
        let person = Person { name: user.into(), role: PersonRole::Operator };
        let reply = self.world.call(at, Call::by(person, request));
        self.world.settle_for(2);
        self.world.pass(1000);
        R::from_reply(reply)
    }

    fn edit_as(&mut self, at: OfficeId, user: &str, mut payload: Value) {
        (payload["policy_id"], payload["fasti:review"]) = (json!("A"), json!("proposal"));
        let kind = payload.as_object_mut().unwrap().remove("kind");
        let kind = kind.unwrap_or(json!("policy_update"));
        let publication = PolicyEvent::from_json(json!({"type": kind, "payload": payload}));
        self.send_as(at, user, publication.unwrap()).unwrap();
    }

    fn approve_only(&mut self, user: &str, only: &[&str]) -> Result<PolicyView, CommandError> {
        let approve = Approve {
            policy: "A".into(),
            supersedes: vec![],
            condition: self.world.reviewed(self.core, "A"),
        };
        let only = only.iter().map(|name| (*name).to_owned()).collect();
        self.send_as(self.core, user, ApproveChanges { approve, only })
    }

    fn reject_only(&mut self, user: &str, name: &str) -> Result<PolicyView, CommandError> {
        let reject =
            Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always };
        self.send_as(self.core, user, RejectChanges { reject, only: vec![name.into()] })
    }

    /// The authors of each pending change, as the branch lists them.
    fn pending(&mut self) -> Value {
        let plan = plan(&mut self.world, self.branch, ReadScope::One("A".into()));
        let policy =
            planned::dated_policies(&plan, &disk(&self.world, self.branch)).unwrap().0.remove(0);
        let changes = policy.pending_changes.into_iter();
        changes
            .map(|change| (change.name, Vec::from_iter(change.by.into_iter().map(|by| by.person))))
            .collect()
    }

    fn changed_by(&mut self) -> Value {
        let policy = self.world.ask(self.branch, Policy { policy: "A".into() }).unwrap();
        policy.changed_by.into_iter().map(|by| by.person).collect()
    }

    fn july(&mut self) -> (Standing, Value) {
        let (standing, payload) = self.terms(JULY);
        (standing, payload["limit"].clone())
    }
}

#[test]
fn an_urgent_stay_is_approved_while_another_offices_amendment_waits() {
    for basis in ["approved", "published", "required"] {
        let mut network = Network::with_two_changes(basis);
        let both = json!({"2023-11-10/fasti:suspended": ["ann"], "2024-07-01/limit": ["bob"]});
        assert_eq!(network.pending(), both, "{basis}");
        assert!(matches!(network.approve_only("ann", &[STAY]), Err(CommandError::Only { .. })));
        assert!(network.approve_only("pat", &[STAY]).unwrap().changed);
        assert_eq!(network.july(), (Standing::Suspended, json!(50)), "{basis}");
        assert_eq!(network.pending(), json!({"2024-07-01/limit": ["bob"]}), "{basis}");
        assert_eq!(network.changed_by(), json!(["bob"]), "{basis}");
        network.compliance();

        // Ann's own change has been reviewed, so she can approve Bob's.
        assert!(network.may_approve("ann"), "{basis}");
        assert!(!network.approve_only("ann", &["2024-07-01/limit"]).unwrap().changed);
        assert_eq!(network.july(), (Standing::Suspended, json!(75)), "{basis}");
    }
}

#[test]
fn rejecting_one_amendment_leaves_the_other_pending() {
    for basis in ["approved", "published", "required"] {
        let mut network = Network::with_two_changes(basis);
        let policy = network.reject_only("pat", JULY).unwrap();
        let refused = &policy.rejected[0].content["fasti:policy"]["amendments"];
        assert_eq!(*refused, json!({JULY: {"limit": 75}}), "{basis}");
        assert_eq!(network.july(), (Standing::InForce, json!(50)), "{basis}");
        assert_eq!(network.pending(), json!({"2023-11-10/fasti:suspended": ["ann"]}), "{basis}");
        assert_eq!(network.changed_by(), json!(["ann"]), "{basis}");
        assert_eq!(["ann", "pat"].map(|user| network.may_approve(user)), [false, true], "{basis}");
        approve(&mut network.world, network.core, "A");
        assert_eq!(network.july(), (Standing::Suspended, json!(50)), "{basis}");
    }
}

#[test]
fn deciding_on_another_change_does_not_review_the_approvers_own() {
    for basis in ["approved", "published", "required"] {
        for approves in [true, false] {
            let mut network = Network::with_two_changes(basis);
            match approves {
                true => network.approve_only("ann", &[JULY]).unwrap(),
                false => network.reject_only("ann", JULY).unwrap(),
            };
            network.edit_as(network.branch, "bob", json!({"cap": 9}));
            network.approve_only("ann", &["cap"]).unwrap();
            network.world.restart(network.core);
            assert!(!network.may_approve("ann"), "{basis}");
            assert!(network.approve_only("ann", &[STAY]).is_err(), "{basis}");
            assert_eq!(network.july().0, Standing::InForce);
        }
    }
}

/// Each change is decided alone, while all the others are pending.
#[test]
fn every_kind_of_change_is_decided_alone() {
    let changes = [
        ("limit", json!({"limit": 60}), "/limit", json!(60)),
        ("note", json!({"note": null}), "/note", Value::Null),
        ("title", json!({"title": "New"}), "/title", json!("New")),
        ("description", json!({"description": "New"}), "/description", json!("New")),
        ("end_date", json!({"end_date": "2025-01-01"}), "/end_date", json!("2025-01-01")),
        (
            "fasti:deadlines/Audit",
            json!({"fasti:deadlines": {"Audit": "2024-09-01"}}),
            "/fasti:deadlines/Audit",
            json!("2024-09-01"),
        ),
        (
            "fasti:implement_by",
            json!({"fasti:implement_by": "2024-03-01"}),
            "/fasti:implement_by",
            json!("2024-03-01"),
        ),
        ("2024-07-01/cap", json!({"fasti:from": JULY, "cap": 3}), "/cap", json!(3)),
        ("2024-07-01/rate", json!({"fasti:from": JULY, "rate": 4}), "/rate", json!(4)),
        ("2024-06-01/fee", json!({"fasti:amendments": {"2024-06-01": null}}), "/fee", Value::Null),
        ("fasti:status", json!({"kind": "policy_cancel"}), "/canceled", json!(true)),
    ];
    let terms = |network: &mut Network| {
        let (standing, mut payload) = network.terms(JULY);
        payload["canceled"] = json!(standing == Standing::Cancelled);
        Vec::from_iter(changes.iter().map(|change| json!(payload.pointer(change.2))))
    };
    for (chosen, (name, ..)) in changes.iter().enumerate() {
        for (approves, is_approved) in [(true, true), (false, true), (false, false)] {
            let amendments = json!({"2024-06-01": {"fee": 1}});
            let fields = json!({"limit": 50, "note": "Old", "fasti:amendments": amendments});
            let mut network = Network::new(fields);
            if is_approved {
                approve(&mut network.world, network.core, "A");
            }
            let old = terms(&mut network);
            let mut pending = serde_json::Map::new();
            for (position, (name, payload, ..)) in changes.iter().enumerate() {
                network.edit_as(network.branch, &format!("user{position}"), payload.clone());
                pending.insert((*name).to_owned(), json!([format!("user{position}")]));
            }
            assert_eq!(network.pending(), json!(pending));
            let mut expected = old.clone();
            if approves {
                network.approve_only("pat", &[name]).unwrap();
                expected[chosen] = changes[chosen].3.clone();
            } else {
                network.reject_only("pat", name).unwrap();
            }
            pending.remove(*name);
            assert_eq!(
                (terms(&mut network), network.pending()),
                (expected, json!(pending)),
                "{name}"
            );

            approve(&mut network.world, network.core, "A");
            let mut expected = Vec::from_iter(changes.iter().map(|change| change.3.clone()));
            if !approves {
                expected[chosen] = old[chosen].clone();
            }
            assert_eq!(terms(&mut network), expected, "{name}");
        }
    }
}

#[test]
fn the_author_of_a_reviewed_value_can_approve_its_next_change() {
    let mut network = Network::with_two_changes("approved");
    network.edit_as(network.core, "dee", json!({"limit": 60}));
    network.approve_only("pat", &["limit"]).unwrap();
    network.edit_as(network.core, "eve", json!({"limit": 65}));
    network.approve_only("pat", &[STAY]).unwrap();
    assert_eq!(network.pending(), json!({"2024-07-01/limit": ["bob"], "limit": ["eve"]}));
    assert_eq!(["dee", "eve"].map(|user| network.may_approve(user)), [true, false]);
}

#[test]
fn an_amendments_text_has_the_authors_of_the_pending_text_before_it() {
    let mut network = Network::with_two_changes("approved");
    network.edit_as(network.core, "dee", json!({"fasti:from": "2024-05-01", "description": "A b"}));
    network.edit_as(network.core, "eve", json!({"fasti:from": JULY, "description": "A B"}));
    assert!(network.approve_only("dee", &["2024-07-01/description"]).is_err());
    network.approve_only("eve", &["2024-05-01"]).unwrap();
}

#[test]
fn a_report_credits_an_approved_version_to_the_authors_of_its_fields() {
    let mut network = Network::with_two_changes("approved");
    network.edit_as(network.core, "dee", json!({"limit": 60}));
    network.approve_only("pat", &[STAY]).unwrap();
    let report =
        crate::common::planned::report(&mut network.world, network.core, Some("A"), &AsOf::Now);
    let written = &report.policies[0].written;
    assert_eq!(
        json!(Vec::from_iter(written.iter().map(|edit| &edit.by.person))),
        json!([null, "ann"])
    );
    assert!(written[0].fields.contains(&"fasti:policy/payload/limit".to_owned()));
}

#[test]
fn a_selection_needs_pending_changes_to_an_adopted_version() {
    let mut network = Network::with_two_changes("approved");
    for only in [&[][..], &["limit"], &[STAY, "2024"]] {
        let error = network.approve_only("pat", only).unwrap_err().to_string();
        assert!(error.contains("2024-07-01/limit"), "{error}");
    }
    assert_eq!(network.july(), (Standing::InForce, json!(50)));
    for review in ["draft", "proposal"] {
        let mut network = Network::new(json!({"limit": 50, "fasti:review": review}));
        for result in [network.approve_only("pat", &["limit"]), network.reject_only("pat", "limit")]
        {
            assert!(result.unwrap_err().to_string().contains("no adopted version"));
        }
    }
}

#[test]
fn a_selection_does_not_wait_for_an_approver_office_that_has_announced_nothing() {
    let mut network = Network::with_two_changes("approved");
    network.world.join_as(network.core, 3, &[Role::Approver, Role::Office]);
    heal(&mut network.world);

    network.approve_only("pat", &[STAY]).unwrap();
}
