//! No approval is a dead end: every pending change has someone with a duty that leads to its adoption or its end.
//!
//! It reads the two approvers' duties, and tries what each asks for as a dry run.

use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, Office, POLICIES, User, policy_uid};
use crate::histories::world::{Response, World, items};

pub(crate) const DEAD_END: Fault = Fault(Rule::RolesHold, "no duty leads to a decision");
pub(crate) const UNWARNED: Fault =
    Fault(Rule::RolesHold, "an edit bars every approver unannounced");
pub(crate) const NO_WAY_OUT: Fault = Fault(Rule::RolesHold, "sending back frees no approver");
pub(crate) const ALONE: Fault = Fault(Rule::RolesHold, "an approver can adopt their own text");
const NEEDLESS: Fault = Fault(Rule::RolesHold, "an approvable change is to be sent back");

const APPROVERS: [Actor; 2] = [Actor(Office::Core, User::Ann), Actor(Office::Denver, User::Ann)];

/// Needs connected offices.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    let lists = APPROVERS.map(|by| (by, world.get(by, "/v1/duties")["duties"].take()));

    for policy in POLICIES {
        let view = world.find(APPROVERS[0], &format!("/v1/policies/{policy}"));
        let awaits_decision = view["change_pending"] == true || view["stage"] == "proposed";
        if !awaits_decision {
            continue;
        }

        let mut has_way_out = false;
        for (by, list) in &lists {
            for duty in items(list).iter().filter(|duty| is_about(duty, policy)) {
                has_way_out |= can_be_done(world, *by, duty, policy, &view);

                let is_send_back = duty["send_back"] == true;
                if is_send_back && APPROVERS.iter().any(|by| !is_barred(world, *by, policy)) {
                    findings.add(NEEDLESS, format!("{by} has {duty}"));
                }
            }
        }
        if !has_way_out && !has_assigned_conflict(world, policy) {
            findings.add(DEAD_END, format!("The approvers have only {lists:?} for {view}"));
        }
    }
}

/// Whether the four-eyes rule refuses this user's approval.
pub(crate) fn is_barred(world: &mut World, by: Actor, policy: &str) -> bool {
    let response = dry_run(world, by, policy, "approve", &json!({}));
    response.status == 403 && response.text().contains("only other users can approve")
}

/// A conflict can block an approval. If none of its sides is a request, its authors are asked to resolve it.
fn has_assigned_conflict(world: &mut World, policy: &str) -> bool {
    let users = [User::Operator, User::Ann, User::Bob, User::Platform];
    let all = Office::ALL.into_iter().flat_map(|at| users.map(|user| Actor(at, user)));
    let editors: Vec<Actor> = all.filter(|by| world.has_user(*by)).collect();
    editors.into_iter().any(|by| {
        let list = world.get(by, "/v1/duties");
        items(&list["duties"]).iter().any(|duty| {
            is_about(duty, policy) && duty["conflict"]["card"]["blocks_approval"] == true
        })
    })
}

fn is_about(duty: &Value, policy: &str) -> bool {
    let is_request = duty["kind"] == "approve" && duty["subject"] == policy;
    is_request || duty["conflict"]["uid"] == policy_uid(policy)
}

fn can_be_done(world: &mut World, by: Actor, duty: &Value, policy: &str, view: &Value) -> bool {
    if duty["kind"] == "resolve" {
        return items(&duty["conflict"]["choices"]).iter().any(|choice| choice["may"] == true);
    }

    // An approver who is no author can also end a request that cannot be approved, such as one whose predecessor was erased.
    let may_end = duty["send_back"] == true || !is_barred(world, by, policy);
    if may_end && dry_run(world, by, policy, "reject", &json!({ "reason": "No" })).is_success() {
        return true;
    }

    let parts = items(&view["pending_changes"]).iter();
    let parts = parts.map(|change| json!({ "only": [change["name"]] }));
    let mut approvals = [json!({})].into_iter().chain(parts);
    approvals.any(|body| dry_run(world, by, policy, "approve", &body).is_success())
}

/// An act that needs a confirmation is possible.
fn dry_run(world: &mut World, by: Actor, policy: &str, action: &str, body: &Value) -> Response {
    world.send(by, &format!("POST /v1/policies/{policy}/{action}?dry_run=true&confirm=true"), body)
}
