//! Each oracle finds a deliberate fault in the core, in a history that passes without it.

use serde_json::json;

use super::node::mutation::{self, Mutation};
use super::oracles::{
    Fault, dead_ends, filters, merges, read_back, reasons, rejections, resends, times,
};
use super::passages::{LIST, TEXT};
use super::run::run;
use super::sample::{approve, bob, replace, start, update, webhook};
use super::step::Office::{Boston, Core, Denver};
use super::step::{
    Actor, Channel, Edit, Filter, Format, Item, Office, Place, Race, Step, TimedWrite, User,
    Version, Writer,
};

#[test]
fn reading_back_finds_a_dropped_field() {
    let history = [start(), update(&json!({ "title": "New", "end": "Roof" }))];
    assert_finds(Mutation::DropTitleWithWarning, &[read_back::fault("a publication")], &history);
}

#[test]
fn an_old_note_excuses_no_new_edit() {
    let (place, item) = (Place::Synced(Boston), Item::MeetingOf("A"));
    let reschedule =
        |hour| Step::EditCalendar { place, item: item.clone(), edit: Edit::Reschedule(hour) };
    let history = [Step::SyncCalendar(Boston), start(), approve(), reschedule(11), reschedule(14)];
    let fault = read_back::fault("a policy's meeting in a synced calendar");
    assert_finds(Mutation::IgnoreEditAfterNote, &[fault], &history);
}

#[test]
fn a_race_finds_values_that_rank_by_arrival() {
    assert_finds(Mutation::RankByArrival, &[times::WINNER], &[start(), race(&[Boston])]);
}

#[test]
fn a_race_finds_a_late_publication_that_replaces_a_newer_value() {
    assert_finds(Mutation::IgnoreNewer, &[times::WINNER], &[start(), race(&[])]);
}

#[test]
fn a_race_finds_a_delivery_without_the_authors_time() {
    assert_finds(Mutation::DeliverEntryTime, &[times::CHANGED], &[webhook(), start(), race(&[])]);
}

#[test]
fn a_partition_finds_a_merge_that_loses_a_sentence() {
    let faults = [merges::LOST_IN_PARTITION, merges::UNMERGED];
    assert_finds(Mutation::MergeNewestOnly, &faults, &concurrent_revisions(TEXT));
}

#[test]
fn a_partition_finds_a_merge_that_loses_an_indentation() {
    let write = |office, text: &str| {
        let fields = json!({ TEXT: text }).as_object().unwrap().clone();
        Step::Publish { by: bob(office), policy: "A", kind: "policy_update", fields }
    };
    let base = "Apply by Mar. 31 zqs1qz.\n\n- Hotels zqs2qz\n- Meals zqs3qz";
    let history = [
        start(),
        write(Core, base),
        Step::Isolate(Boston),
        write(Boston, &base.replace("- Meals", "   - Meals")),
        write(Denver, &base.replace("Mar.", "Apr.")),
        Step::Reconnect,
    ];
    assert_finds(Mutation::MergeNewestOnly, &[merges::DAMAGED], &history);
}

#[test]
fn a_partition_finds_a_merge_that_doubles_an_item() {
    assert_finds(Mutation::ConcatenateLists, &[merges::INVENTED], &concurrent_revisions(LIST));
}

#[test]
fn a_write_back_finds_a_merge_that_loses_a_sentence() {
    let history = [
        webhook(),
        start(),
        replace(Writer::Publication(bob(Denver)), TEXT, 0, None),
        replace(Writer::WriteBack(Core, 1), TEXT, 2, None),
    ];
    assert_finds(Mutation::MergeNewestOnly, &[merges::fault("a write-back")], &history);
}

#[test]
fn a_rejection_finds_a_passage_that_stays_in_a_later_amendment() {
    let history = [
        start(),
        replace(Writer::Proposal(bob(Boston)), TEXT, 0, Some(7)),
        replace(Writer::Proposal(bob(Core)), TEXT, 2, Some(14)),
        Step::DecideOne { by: Actor(Denver, User::Ann), policy: "A", approves: false, choice: 0 },
        approve(),
    ];
    assert_finds(Mutation::KeepRejected, &[rejections::STAYS, rejections::IN_FORCE], &history);
}

#[test]
fn a_resend_finds_a_reverted_value() {
    let fields = json!({ "limit": 2 }).as_object().unwrap().clone();
    let change = Step::Publish { by: bob(Denver), policy: "A", kind: "policy_update", fields };
    assert_finds(Mutation::OverwriteSilently, &[resends::REVERTED], &[start(), change, start()]);
}

#[test]
fn a_filter_finds_a_start_that_an_update_hides() {
    let filter = Filter { types: vec!["policy_start"], ..Filter::default() };
    let filtered = Step::FilteredWebhook(Core, Version::Working, Format::Plain, filter);
    let history = [webhook(), filtered, start(), update(&json!({ "limit": 2 }))];
    assert_finds(Mutation::LastTypeOnly, &[filters::MISSED], &history);
}

#[test]
fn the_history_shows_a_dropped_reason() {
    let history = [Step::WithReason("Council vote".into(), Box::new(start()))];
    assert_finds(Mutation::DropReason, &[reasons::LOST], &history);
}

#[test]
fn the_history_shows_a_dead_end() {
    let approvers = [Office::Core, Office::Denver].map(|office| Actor(office, User::Ann));
    let titles = ["Torus", "Tours"].map(Into::into);
    let history = [Step::AfterReading(Box::new(Step::SendBack { approvers, policy: "A", titles }))];
    assert_finds(Mutation::IgnoreDeadlock, &[dead_ends::DEAD_END, dead_ends::UNWARNED], &history);
}

#[track_caller]
fn assert_finds(mutation: Mutation, faults: &[Fault], steps: &[Step]) {
    let [correct, mutated] = [None, Some(mutation)].map(|mutation| {
        mutation::make(mutation);
        run(steps, faults.last().copied()).findings
    });
    mutation::make(None);
    assert_eq!(correct.found, [], "without the mutation");
    for fault in faults {
        assert!(mutated.get(*fault).is_some(), "expected \"{fault}\", found {:#?}", mutated.found);
    }
}

fn concurrent_revisions(field: &'static str) -> [Step; 5] {
    let revise =
        |office, position| replace(Writer::Publication(bob(office)), field, position, None);
    [start(), Step::Isolate(Boston), revise(Boston, 0), revise(Denver, 2), Step::Reconnect]
}

/// Boston's change arrives last, but is older than Core's.
fn race(offline: &[Office]) -> Step {
    let write = |(office, offset)| TimedWrite {
        by: bob(office),
        channel: Channel::Publication,
        offset,
        value: json!(offset),
    };
    let writes = [(Core, 200), (Boston, 100)].map(write).into();
    Step::Race(Race {
        policy: "A",
        field: "limit",
        writes,
        offline: offline.into(),
        offline_writes: 2,
    })
}
