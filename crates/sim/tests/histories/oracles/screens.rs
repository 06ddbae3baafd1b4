//! An open app's live copy equals a fresh load and its office's API, unless the app is told that it cannot.

use serde_json::Value;

use super::{Fault, Findings, Rule, network_document};
use crate::histories::apps::{App, Screen};
use crate::histories::step::{Office, POLICIES, policy_uid};
use crate::histories::world::World;

const GARBLED: Fault = Fault(Rule::OutputsAgree, "an open app's live copy");
pub(crate) const HEADS: Fault = Fault(Rule::OutputsAgree, "an open app's heads");
const NOTICE: Fault = Fault(Rule::OutputsAgree, "an open app's notice of lost changes");

/// Holds at any time, even during a partition.
pub(crate) fn check(
    world: &mut World,
    app: App,
    office: Office,
    screen: &Screen,
    findings: &mut Findings,
) {
    let subject = format!("{app}, after a sync with {office}");
    findings.compare(GARBLED, &subject, &[][..], &screen.garbled);

    // While an office holds changes back, its status says so, and its API is ahead of the document.
    let status = document_status(world, office);
    if status["state"] != "current" || status["heads"] != screen.heads {
        return;
    }
    for id in POLICIES {
        let policy = world.find(office.operator(), &format!("/v1/policies/{}", policy_uid(id)));
        network_document::check_values(&screen.policies[id], &policy, findings);
    }
}

/// Once offices agree, an app has their heads. If a restore `has_lost` one of its changes, it is told instead.
pub(crate) fn check_heads(
    world: &mut World,
    office: Office,
    screen: &Screen,
    has_lost: bool,
    findings: &mut Findings,
) {
    let subject = format!("Whether an app of {office} is told of lost changes");
    findings.compare(NOTICE, &subject, has_lost, screen.has_lost_changes);

    if !has_lost {
        let status = document_status(world, office);
        findings.compare(HEADS, &format!("At {office}"), &status["heads"], &screen.heads);
    }
}

fn document_status(world: &mut World, office: Office) -> Value {
    world.get(office.operator(), "/v1/status")["automerge"].take()
}
