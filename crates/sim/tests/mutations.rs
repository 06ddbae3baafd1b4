//! The oracles bite: each bug made on purpose is found within a few seeds, as the invariant that it breaks.
//! (`Mutation::HashOrder` breaks none; `determinism.rs` finds it.)
#![allow(clippy::unwrap_used)]

use std::path::Path;

use fasti_sim::{Invariant, Mutation, Options, Scenario, run};

/// Runs with a bug until a seed fails; says as what.
fn found(name: &str, mutation: Mutation, seeds: u64) -> Option<Invariant> {
    violations(name, mutation, seeds).next()
}

/// The first violated invariant of each seed that fails.
fn violations(name: &str, mutation: Mutation, seeds: u64) -> impl Iterator<Item = Invariant> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios").join(name);
    let scenario = Scenario::load(&path).unwrap();
    let options = Options { mutation, ..Options::default() };
    let failures = (1..=seeds).filter_map(move |seed| run(&scenario, seed, options).result.err());
    failures.map(|failure| failure.invariant)
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn an_answer_before_the_write_is_durable_is_found() {
    let found = found("crashes.toml", Mutation::AckBeforeDurable, 3);
    assert_eq!(found, Some(Invariant::AnsweredIsKept));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_write_that_is_called_durable_and_is_not_is_found() {
    // What is lost is missed by whoever was answered, or had read it.
    let found = found("crashes.toml", Mutation::LyingDisk, 10).unwrap();
    let either = [Invariant::AnsweredIsKept, Invariant::ReadersMissNothing];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_missing_range_that_is_skipped_is_found() {
    let found = found("partitions.toml", Mutation::SkipRange, 10);
    assert_eq!(found, Some(Invariant::AllAgreeInTheEnd));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn conflicts_that_a_restart_forgets_are_found() {
    // Such an office differs from the others, and from who hears all that it holds anew.
    let found = found("crashes.toml", Mutation::ForgetConflicts, 20).unwrap();
    let either = [Invariant::EqualFrontiersShowTheSame, Invariant::AnyOrderShowsTheSame];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_node_that_panics_over_garbage_is_found() {
    let found = found("garbage.toml", Mutation::PanicOnGarbage, 3);
    assert_eq!(found, Some(Invariant::NothingStopsANode));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_network_that_never_falls_silent_is_found() {
    let found = found("calm.toml", Mutation::Chatter, 3);
    assert_eq!(found, Some(Invariant::NothingStopsANode));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_a_removed_member_wrote_and_came_first_is_found_if_it_counts() {
    // So it hangs on what came first: either may be seen first.
    let found = found("members.toml", Mutation::KeepRemoved, 20).unwrap();
    let either = [Invariant::RemovedCountsForNothing, Invariant::AnyOrderShowsTheSame];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn an_entry_that_outlives_a_concurrent_demotion_is_found() {
    let found = found("roles.toml", Mutation::KeepDemoted, 10);
    assert_eq!(found, Some(Invariant::RemovedCountsForNothing));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_junior_admin_who_wins_a_mutual_demotion_is_found() {
    let found = found("roles.toml", Mutation::JuniorStays, 40);
    assert_eq!(found, Some(Invariant::RemovedCountsForNothing));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_junior_admin_who_stays_is_found() {
    let found = found("members.toml", Mutation::JuniorStays, 40);
    assert_eq!(found, Some(Invariant::RemovedCountsForNothing));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_member_who_goes_as_who_let_it_in_was_removed_is_found() {
    let found = found("sponsors.toml", Mutation::GuestsGo, 10).unwrap();
    // The bug rejects the admission only where it arrived before the removal.
    let either = [Invariant::RemovedCountsForNothing, Invariant::AnyOrderShowsTheSame];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn an_event_that_hangs_on_the_order_in_which_its_edits_came_is_found() {
    // Offices that took the same in another order differ; each differs from itself when it takes it again.
    // In some seeds, a forgotten edit first breaks the rule that the newer one wins.
    let mut found = violations("partitions.toml", Mutation::ForgetBeside, 20);
    let either = [Invariant::EqualFrontiersShowTheSame, Invariant::AnyOrderShowsTheSame];
    assert!(found.any(|invariant| either.contains(&invariant)));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn half_a_transaction_that_shows_is_found() {
    let found = found("calm.toml", Mutation::Torn, 3);
    assert_eq!(found, Some(Invariant::ReadersMissNothing));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_booking_that_is_displaced_and_nobody_is_told_is_found() {
    let found = found("bookings.toml", Mutation::Untold, 20);
    assert_eq!(found, Some(Invariant::ReadersMissNothing));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_fetch_that_is_trusted_to_have_brought_all_is_found() {
    // An office then lacks entries for good. If a client got an answer for one of them, that shows first.
    let found = found("liars.toml", Mutation::TrustLast, 20).unwrap();
    let either = [Invariant::AllAgreeInTheEnd, Invariant::AnsweredIsKept];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_an_owner_wrote_after_its_time_is_found_if_it_counts() {
    // A room declines a settled booking that exceeds its capacity, so in some seeds a reader sees the bug first.
    let mut violations = violations("bookings.toml", Mutation::NoTenure, 40);
    let found = violations.find(|invariant| *invariant != Invariant::ReadersMissNothing);
    assert_eq!(found, Some(Invariant::SettledIsKept));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_takeover_that_stands_as_it_came_first_is_found() {
    // Who shows another owner also shows others as settled: either may be seen first.
    // The owner depends on the order of arrival, so a replay in another order finds it too.
    let found = found("bookings.toml", Mutation::FirstComes, 40).unwrap();
    let either = [
        Invariant::EqualFrontiersShowTheSame,
        Invariant::SettledIsKept,
        Invariant::AnyOrderShowsTheSame,
    ];
    assert!(either.contains(&found), "{found}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_booking_that_waits_and_pushes_out_another_is_found() {
    let found = found("bookings.toml", Mutation::PushOut, 10);
    assert_eq!(found, Some(Invariant::SettledIsKept));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_is_owed_and_a_restart_forgets_is_found() {
    let found = found("deliveries.toml", Mutation::ForgetOwed, 5);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_was_told_to_be_tentative_and_a_restart_forgets_is_found() {
    let found = found("deliveries.toml", Mutation::ForgetWatched, 5);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn versions_that_fall_back_in_a_restart_are_found() {
    let found = found("deliveries.toml", Mutation::VersionsFallBack, 5);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_confirmation_that_ends_what_is_newer_is_found() {
    let found = found("deliveries.toml", Mutation::ConfirmOld, 5);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_delivery_that_overtakes_another_is_found() {
    let found = found("deliveries.toml", Mutation::Overtake, 5);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_is_destroyed_before_all_have_heard_of_it_is_found() {
    // Seldom: somebody must be cut off just then, and come back while nobody else has it.
    assert!(found("erasing.toml", Mutation::DestroyAtOnce, 100).is_some());
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_start_hidden_by_a_later_publication_is_found() {
    let found = found("deliveries.toml", Mutation::LastTypeOnly, 20);
    assert_eq!(found, Some(Invariant::NothingOwedVanishes));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_confirmation_of_a_version_that_was_not_sent_is_found() {
    let found = found("replicas.toml", Mutation::ConfirmUnsent, 5);
    assert_eq!(found, Some(Invariant::EvidenceIsTrueAndLasts));
}

#[test]
fn ranking_by_arrival_breaks_newer_edit_wins() {
    let found = found("authors.toml", Mutation::RankByArrival, 5);
    assert_eq!(found, Some(Invariant::NewerEditWins));
}
