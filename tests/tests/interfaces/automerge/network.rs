//! The network's document on real nodes, with the stock JavaScript libraries, the client module and the example app.
//! The scenarios are scripts in `tests/automerge`.

use super::scripts::{run, run_from};
use crate::compatibility::compat::Release;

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
fn an_edit_of_the_synced_handle_is_logged_once_and_listed_by_the_doctor() {
    run("network.mjs", "editedHandle", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn a_client_and_its_draft_survive_a_crash_of_the_node() {
    run("network.mjs", "crash", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn the_references_javascript_needs_only_the_stock_libraries() {
    run("network.mjs", "reference", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_never_returns_to_a_replaced_document() {
    run("module-following.mjs", "officeBehind", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_stays_on_its_document_without_evidence_of_a_newer_one() {
    run("module-following.mjs", "unknownOrder", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reports_changes_that_a_restored_office_has_lost() {
    run("module-following.mjs", "restoredOffice", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_keeps_editing_after_a_restore_and_offers_the_lost_values() {
    run("module-following.mjs", "editsAfterRestore", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_offers_the_drafts_that_need_lost_changes() {
    run("module-following.mjs", "draftsThatNeedLostChanges", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_withdraws_an_offer_of_values_that_were_only_delayed() {
    run("module-following.mjs", "resetInPartition", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reports_an_office_that_was_restored_to_a_replaced_document() {
    run("module-following.mjs", "restoredBeforeErasure", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_returns_with_a_restored_office_that_catches_up() {
    run("module-following.mjs", "restoredToUnknownDocument", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reports_no_divergence_in_a_partition_or_restart() {
    run("module-following.mjs", "noFalseAlarm", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reports_a_revoked_url_and_stops_reconnecting() {
    run("module-following.mjs", "revokedUrl", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_explains_urls_of_the_wrong_kind() {
    run("module-following.mjs", "wrongUrls", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_waits_for_an_office_that_imports_or_builds() {
    run("module-following.mjs", "busyOffice", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_survives_an_update_with_a_shutdown_and_a_crash() {
    run("module-following.mjs", "shutdownAndCrash", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_refuses_changes_of_its_copy() {
    run("module-following.mjs", "readOnlyCopy", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_agrees_with_the_api_on_the_terms_of_a_day() {
    run("module-following.mjs", "termsOfADay", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_shows_a_submits_result_when_it_resolves() {
    run("module-drafts.mjs", "ownWrites", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn a_clients_older_value_loses_and_its_newer_one_wins() {
    run("module-drafts.mjs", "olderEdit", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_continues_its_drafts_after_a_demotion() {
    run("module-drafts.mjs", "demotion", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_submits_a_draft_while_its_offices_are_partitioned() {
    run("module-drafts.mjs", "editInPartition", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_edits_a_list_as_an_array() {
    run("module-drafts.mjs", "lists", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reads_and_writes_large_integers_exactly() {
    run("module-drafts.mjs", "largeIntegers", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_keeps_a_draft_open_until_its_effects_are_confirmed() {
    run("module-drafts.mjs", "confirmation", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_resolves_a_pending_submit_and_keeps_its_draft() {
    run("module-drafts.mjs", "pendingDraft", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reports_the_decision_on_a_pending_draft() {
    run("module-drafts.mjs", "decisions", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_checks_a_pending_draft_only_at_the_office_that_wrote_it() {
    run("module-drafts.mjs", "checksInPartition", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_refuses_a_storage_that_another_calendar_uses() {
    run("module-drafts.mjs", "sharedStorage", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_learns_of_a_revert_only_if_another_office_may_have_the_value() {
    run("module-drafts.mjs", "reverts", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_bounds_its_wait_for_a_result() {
    run("module-drafts.mjs", "resultNeverArrives", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_retries_a_stored_submit_at_another_office() {
    run("module-drafts.mjs", "retries", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_survives_damaged_and_unwritable_storage() {
    run("module-drafts.mjs", "damagedStorage", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_offers_the_unsent_values_of_a_replaced_draft() {
    run("module-drafts.mjs", "replacement", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_settles_only_the_conflicts_that_its_user_chooses() {
    run("module-drafts.mjs", "keptConflicts", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_reads_whole_strings_and_converts_one_at_its_second_edit() {
    run("module-drafts.mjs", "wholeStrings", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn two_apps_edits_of_a_whole_string_or_a_text_merge_by_sentence() {
    run("module-drafts.mjs", "concurrentTexts", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_submits_edits_of_128_long_policies() {
    run("module-size.mjs", "largeDraft", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn slow_an_app_opens_2000_policies_in_400_megabytes() {
    run("module-size.mjs", "twoThousandPolicies", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn slow_an_app_opens_and_edits_10000_policies() {
    run("module-size.mjs", "tenThousandPolicies", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn slow_an_app_opens_and_edits_a_policy_with_3000_edits() {
    run("module-size.mjs", "oldPolicy", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_client_installs_from_its_tarball_with_types() {
    run("module-usage.mjs", "tarball", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_readmes_javascript_moves_a_date() {
    run("module-usage.mjs", "readmes", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_guides_javascript_edits_settles_and_recovers() {
    run("module-usage.mjs", "guide", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and the JavaScript client"]
fn the_read_only_example_follows_a_new_id_until_its_url_is_revoked() {
    run("module-usage.mjs", "follower", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_submits_an_offline_draft_at_another_office_as_one_entry_and_one_delivery() {
    run("network-app.mjs", "offlineDraft", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_submits_an_offline_draft_after_an_erasure_and_one_confirmation() {
    run("network-app.mjs", "erasure", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_keeps_the_typed_text_of_an_id_with_a_slash() {
    run("network-app.mjs", "slashInId", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_shows_amended_terms_and_settles_a_conflict() {
    run("network-app.mjs", "amendmentAndConflict", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_shows_the_rejection_and_the_approval_of_a_draft() {
    run("network-app.mjs", "rejection", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_waits_for_another_tab_and_continues_its_draft() {
    run("network-app.mjs", "twoTabs", &["Ohio"]);
    run("network-app.mjs", "twoTabsOnPlainHttp", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_offers_a_fresh_copy_and_reports_a_revoked_url() {
    run("network-app.mjs", "restoreAndRevocation", &["Ohio"]);
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn the_app_of_the_previous_release_keeps_its_drafts_through_a_rolling_upgrade() {
    let previous = Release::previous().binary();
    run_from(&previous, "upgrade-app.mjs", "rollingUpgrade", &["Ohio", "Texas"]);
}
