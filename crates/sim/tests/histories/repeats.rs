//! A proposal that is sent twice. The second one changes only the publication's type, which needs no approval.

use serde_json::json;

use super::run::run;
use super::sample::{bob, publish, start, update};
use super::step::Office::Denver;
use super::step::Step;

#[test]
fn a_repeated_proposal_drops_no_version_from_a_full_report() {
    check((2..23).map(|limit| update(&json!({ "limit": limit }))));
}

#[test]
fn a_repeated_proposal_keeps_the_receipts_of_a_merged_version() {
    let fields = json!({ "title": "Trips" }).as_object().unwrap().clone();
    check([
        Step::Isolate(Denver),
        update(&json!({ "limit": 2 })),
        Step::Publish { by: bob(Denver), policy: "A", kind: "policy_update", fields },
    ]);
}

fn check(edits: impl IntoIterator<Item = Step>) {
    let proposal =
        json!({ "title": "Cuts", "start_date": "2090-03-01", "fasti:review": "proposal" });
    let mut history = vec![start()];
    history.extend(edits);
    history.extend([Step::Check, publish("policy_start", &proposal), update(&proposal)]);
    assert_eq!(run(&history, None).findings.found, []);
}
