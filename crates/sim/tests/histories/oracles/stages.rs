//! A policy's stage follows users' acts as `docs/concepts.md` draws them, and agrees with its standing at every office.
//!
//! The product derives the stage from all entries. This knows only one request, and the stages before and after it.

use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Office, POLICIES, policy_uid};
use crate::histories::world::{World, text};

pub(crate) const TRANSITION: Fault = Fault(Rule::WritesReadBack, "a policy's next stage");
pub(crate) const STANDING: Fault = Fault(Rule::OutputsAgree, "a policy's stage and standing");
const OFFICES: Fault = Fault(Rule::OutputsAgree, "a policy's stage at each office");
const CALENDAR: Fault = Fault(Rule::OutputsAgree, "a policy's stage and its event");

/// The act for any change of a policy's terms. The other acts have the names of their routes.
pub(crate) const EDIT: &str = "edit";

/// Null if the office does not have the policy.
pub(crate) fn read(world: &mut World, office: Office, policy: &str) -> Value {
    world.find(office.operator(), &format!("/v1/policies/{policy}"))
}

/// Checks an act that succeeded.
pub(crate) fn check_act(before: &Value, act: &str, after: &Value, findings: &mut Findings) {
    let old = text(&before["stage"]);
    let new = text(&after["stage"]);
    let mut allowed = next_stages(old, act);
    // A refused policy that has a successor cannot be proposed again.
    if act == "propose" && !before["superseded_by"].is_null() {
        allowed.push(old);
    }

    if !allowed.contains(&new) {
        let policy = &after["policy"];
        findings.add(
            TRANSITION,
            format!("{policy} was {old:?}. After {act} it is {new:?}, and none of {allowed:?}"),
        );
    }
    check_standing(after, findings);
}

/// In a settled network, all offices have the same stage, and their calendars show it.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    for id in POLICIES {
        let first = read(world, Office::Core, id);
        for office in Office::ALL {
            let policy = read(world, office, id);
            for fact in ["stage", "change_pending", "disputed"] {
                findings.compare(
                    OFFICES,
                    &format!("{fact} of {id} at {office}"),
                    &first[fact],
                    &policy[fact],
                );
            }
            check_standing(&policy, findings);

            let path = format!("/v1/events/{}?version=effective", policy_uid(id));
            check_event(&policy, &world.find(office.operator(), &path), findings);
        }
    }
}

/// A policy that does not exist has the empty stage.
fn next_stages<'a>(stage: &'a str, act: &str) -> Vec<&'a str> {
    match (act, stage) {
        ("approve", _) => vec!["approved"],
        ("revoke", _) => vec!["revoked"],
        ("reject", "proposed") => vec!["rejected"],
        ("propose", "draft" | "rejected") => vec!["proposed"],
        // It stays if the policy counts as adopted, which makes the proposal a change.
        ("propose", "published" | "revoked") => vec![stage, "proposed"],
        // It returns to the stage before the proposal, unless another office has proposed it too.
        ("retract", "proposed") => vec!["draft", "published", "rejected", "revoked", "proposed"],
        (EDIT, "") => vec!["", "draft", "proposed", "published"],
        (EDIT | "reinstate", "draft" | "rejected" | "revoked") => vec![stage, "proposed"],
        ("reinstate", "published") => vec![stage, "proposed"],
        _ => vec![stage],
    }
}

fn check_standing(policy: &Value, findings: &mut Findings) {
    let stage = text(&policy["stage"]);
    let Some(standing) = policy["terms"]["standing"].as_str() else { return };
    let agrees = match stage {
        "draft" | "proposed" => standing == "draft",
        "rejected" | "revoked" => ["cancelled", "draft", "not_applicable"].contains(&standing),
        "published" | "approved" => standing != "draft",
        _ => false,
    };
    if !agrees {
        findings.add(
            STANDING,
            format!("{} is {stage:?} with the standing {standing}", policy["policy"]),
        );
    }
}

fn check_event(policy: &Value, event: &Value, findings: &mut Findings) {
    if event.is_null() {
        return;
    }

    let stage = text(&policy["stage"]);
    let is_labeled = text(&event["title"]).starts_with("[Proposed]");
    let is_canceled = event["status"] == "cancelled";
    let description = text(&event["description"]);
    let agrees = match stage {
        "draft" | "proposed" => is_labeled,
        "rejected" => is_canceled && description.contains("Rejected by"),
        "revoked" => is_canceled && description.contains("Revoked by"),
        _ => !is_labeled,
    };
    if !agrees {
        findings.add(CALENDAR, format!("It is {stage}, but calendars show {event}"));
    }
}
