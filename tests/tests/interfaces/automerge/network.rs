//! The network's document on real nodes, with the stock JavaScript client. The scenarios are scripts in `tests/automerge`.

use super::editing::run;

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_moves_between_offices_and_reads_authors_times_and_reasons() {
    run("network.mjs", "moving", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_of_two_partitioned_offices_falls_quiet_and_gets_the_merge() {
    run("network.mjs", "partition", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_and_its_draft_survive_a_crash_of_the_node() {
    run("network.mjs", "crash", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn the_read_only_example_follows_a_new_id() {
    run("network.mjs", "follower", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn the_guides_javascript_submits_a_draft() {
    run("network.mjs", "guide", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_submits_an_offline_draft_at_another_office_as_one_entry_and_one_delivery() {
    run("network-app.mjs", "offlineDraft", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_keeps_a_draft_of_a_replaced_document_and_does_not_resubmit_it() {
    run("network-app.mjs", "erasure", &["Ohio"]);
}
