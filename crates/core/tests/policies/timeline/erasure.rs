//! An erasure never puts terms in force, by any route.

use fasti_base::warning::WarningKind;
use fasti_model::command::{HistoryErasureWarnings, KeepEdit, KeepReason, Policy, Propose};
use fasti_replication::bodies::retention::Kept;
use fasti_replication::statement::Role;

use super::*;
use crate::common::records::erase_person;

const UID: &str = "policy-A";
const DAYS: [&str; 6] =
    ["2023-11-02", "2023-11-15", "2023-11-17", "2023-11-19", "2023-11-25", "2024-06-01"];

/// Each history, and whether the policy is in force after its erasure if approval is optional.
const HISTORIES: [(&str, bool); 12] = [
    ("raise", true),
    ("approve", true),
    ("approve raise", true),
    ("submit", true),
    ("approve cancel", true),
    ("approve raise reject", true),
    ("propose", false),
    ("propose reject", false),
    ("approve revoke wait", false),
    ("approve revoke raise", false),
    ("cancel wait", false),
    ("approve revoke wait approve wait", false),
];

impl Network {
    /// The limit is 50 until `raise` or `submit` sets it to 5000.
    fn after(history: &str) -> Self {
        let (world, ids) = World::of(2);
        let mut network = Self { world, core: ids[0], branch: ids[1] };
        network.subscribe("crm", r#"{"format":"plain","effective":true}"#);
        let start = json!({"start_date": "2023-11-01", "limit": 50, "contact": "Kim Lee"});
        network.publish(ids[0], "policy_start", start).unwrap();
        network.update(json!({"contact": "Front desk"}));
        history.split(' ').for_each(|step| network.perform(step));
        network
    }

    fn perform(&mut self, step: &str) {
        let (core, policy, condition) = (self.core, "A".to_owned(), Condition::Always);
        match step {
            "approve" => approve(&mut self.world, core, "A"),
            "raise" => drop(self.update(json!({"limit": 5000}))),
            "submit" => drop(self.update(json!({"limit": 5000, "fasti:review": "proposal"}))),
            "cancel" => drop(self.publish(core, "policy_cancel", json!({})).unwrap()),
            "propose" => drop(self.world.ask(core, Propose { policy, condition }).unwrap()),
            "revoke" => drop(self.world.ask(core, Revoke { policy }).unwrap()),
            "reject" => {
                self.world.ask(core, Reject { policy, reason: "No".into(), condition }).unwrap();
            }
            "require" => {
                let edit = EditPolicySettings {
                    require_approval: Some(true),
                    ..EditPolicySettings::default()
                };
                self.world.ask(core, edit).unwrap();
            }
            "wait" => pass_days(&mut self.world, 2),
            other => panic!("unknown step {other}"),
        }
        self.world.settle_for(2);
    }

    fn in_force(&mut self) -> [Option<Value>; 6] {
        DAYS.map(|day| {
            let (standing, payload) = self.terms(day);
            (standing == Standing::InForce).then_some(payload)
        })
    }

    fn erase_by(&mut self, route: &str) {
        let (core, uids) = (self.core, [UID.to_owned()].into());
        match route {
            "history" => drop(self.world.confirm(core, Erase { uids, keep: true }).unwrap()),
            "person" => drop(erase_person(&mut self.world, core, "Kim Lee", &[UID], false)),
            _ => {
                let admin = self.world.join_as(core, 9, &[Role::Admin, Role::Office]);
                heal(&mut self.world);
                isolate(&mut self.world, admin);
                self.world.ask(admin, Erase { uids, keep: false }).unwrap();
                let hold = Some(Some("case 1".into()));
                set(
                    &mut self.world,
                    core,
                    KeepEdit { what: Kept::Event(UID.into()), months: None, hold },
                );
                heal(&mut self.world);
            }
        }
        self.world.settle();
        assert_eq!(stores(&self.world, self.branch, "Kim Lee"), route == "hold");
    }

    fn erasure_warnings(&mut self) -> String {
        let request = HistoryErasureWarnings { uids: [UID.to_owned()].into() };
        self.world.ask(self.core, request).unwrap().texts().concat()
    }
}

fn check_erasure(history: &str, route: &str, stays: bool) {
    let mut network = Network::after(history);
    let (before, warnings) = (network.in_force(), network.erasure_warnings());
    network.calls("limit");
    network.erase_by(route);
    let case = format!("{history}, by {route}");
    assert_eq!(
        network.in_force(),
        before.each_ref().map(|terms| terms.clone().filter(|_| stays)),
        "{case}"
    );
    let goes_out = !stays && before.iter().any(Option::is_some);
    assert_eq!(warnings.contains("out of force"), goes_out, "{case}: {warnings}");
    let policy = network.world.ask(network.branch, Policy { policy: "A".into() }).unwrap();
    assert_eq!(policy.approved, [], "{case}");
    let limit = before[5].as_ref().filter(|_| stays).map(|terms| &terms["limit"]);
    for call in network.calls("limit").as_array().unwrap() {
        assert!(call[0] == "policy_cancel" || Some(&call[1]) == limit, "{case}: {call}");
    }
}

#[test]
fn no_erasure_takes_a_policy_out_of_force_unasked() {
    let required = [("require", false), ("approve require", false)];
    for (history, stays) in HISTORIES.into_iter().chain(required) {
        let mut network = Network::after(history);
        let before = network.in_force();
        let core = network.core;

        erase_person(&mut network.world, core, "Kim Lee", &[], false);
        network.world.settle();
        assert_eq!(network.in_force(), before, "{history}");

        let mut network = Network::after(history);
        let reply = network.world.ask(core, Erase { uids: [UID.to_owned()].into(), keep: true });
        network.world.settle();
        assert_eq!(network.in_force(), before, "{history}");
        let goes_out = !stays && before.iter().any(Option::is_some);
        match reply {
            Err(CommandError::NeedsConfirmation(effects)) if goes_out => {
                assert!(effects.has_kind(WarningKind::OutOfForce), "{history}: {effects:?}");
            }
            reply => assert!(reply.is_ok() && !goes_out, "{history}: {reply:?}"),
        }
    }
}

#[test]
fn the_terms_stay_as_they_were_or_the_policy_goes_out_of_force() {
    for (history, stays) in HISTORIES {
        for route in ["history", "person", "hold"] {
            check_erasure(history, route, stays);
        }
    }
}

#[test]
fn with_required_approval_nothing_stays_in_force() {
    for (history, _) in HISTORIES {
        check_erasure(&format!("{history} require"), "history", false);
    }
}

#[test]
fn a_pending_change_still_awaits_approval() {
    for history in ["approve raise", "approve raise require"] {
        for route in ["history", "person", "hold"] {
            let mut network = Network::after(history);
            network.erase_by(route);
            let policy = network.world.ask(network.branch, Policy { policy: "A".into() }).unwrap();
            assert_eq!(policy.proposed.len(), 1, "{history}, by {route}");
            network.perform("approve");
            let (standing, terms) = network.terms("");
            assert_eq!((standing, &terms["limit"]), (Standing::InForce, &json!(5000)));
        }
    }
}

#[test]
fn a_name_in_the_approved_version_is_reported_until_its_removal_is_approved() {
    let mut network = Network::new(json!({"contact": "Kim Lee"}));
    network.perform("approve");
    network.update(json!({"contact": "Front desk"}));
    let plan = erase_person(&mut network.world, network.core, "Kim Lee", &[UID], false);
    assert_eq!(plan.kept[&KeepReason::Text].count, 1);
    assert_eq!(network.terms("").1["contact"], "Kim Lee");
    network.perform("approve");
    network.erase_by("person");
}

#[test]
fn a_successors_erasure_does_not_put_a_revoked_predecessor_in_force_on_past_days() {
    let mut network = Network::after("approve");
    network.supersede(json!({"start_date": "2023-11-10"}));
    network.perform("revoke");
    let erase = Erase { uids: ["policy-B".into()].into(), keep: true };
    let error = network.world.ask(network.core, erase.clone()).unwrap_err();
    assert!(error.to_string().contains("erase its history too"), "{error}");
    network.erase_by("history");
    network.world.confirm(network.core, erase).unwrap();
    assert_eq!(network.terms("2023-11-12").0, Standing::Draft);
}

#[test]
fn an_ordinary_event_keeps_its_approved_time_and_its_revocation() {
    for (is_revoked, status) in [(false, Value::Null), (true, json!("cancelled"))] {
        let Network { mut world, core, branch } = Network::new(json!({}));
        world.put(core, "gala", json!({"title": "Gala", "start": "2024-01-05T19:00:00"}));
        approve(&mut world, core, "gala");
        world.settle();
        if is_revoked {
            world.ask(core, Revoke { policy: "gala".into() }).unwrap();
        } else {
            world.patch(branch, "gala", json!({"start": "2024-02-05T19:00:00"}));
        }
        world.settle();
        world.confirm(core, Erase { uids: ["gala".into()].into(), keep: true }).unwrap();
        world.settle();
        let event = json!(world.event(branch, "gala").unwrap().event);
        assert_eq!((&event["start"], &event["status"]), (&json!("2024-01-05T19:00:00"), &status));
    }
}
