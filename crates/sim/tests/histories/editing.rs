//! Handwritten histories of Automerge clients, with the outcomes that their users expect.

use serde_json::json;

use super::oracles::answers::{FROM, INVALID_DAY, REVIEW};
use super::passages::TEXT;
use super::run::{ANSWERED, run};
use super::sample::{bob, replace, start, update};
use super::step::Office::{Boston, Core, Denver};
use super::step::{ClientEdit, Ending, Operation, Revision, Session, Step, Writer};

#[test]
fn a_time_counts_only_where_both_sides_changed_a_field() {
    let edit = in_old_copy(vec![Operation::set("limit", 3), Operation::set("title", "New")]);
    let history = [sync(), update(&json!({ "limit": 2 })), Step::Timed(3600, Box::new(edit))];
    assert_outcomes(&history, &["not_applied, applied"]);
}

#[test]
fn an_older_edit_merges_the_passages_that_do_not_clash() {
    let edit = in_old_copy(vec![reword(0, "Mine."), reword(2, "Also mine.")]);
    let other = replace(Writer::Publication(bob(Denver)), TEXT, 0, None);
    assert_outcomes(&[sync(), other, Step::Timed(3600, Box::new(edit))], &["not_applied"]);
}

#[test]
fn correcting_own_pending_passages_is_no_conflict() {
    let propose = |operation| in_old_copy(vec![operation, Operation::set(REVIEW, "proposal")]);
    let history = [reword(0, "First."), reword(2, "Second."), reword(0, "Third.")].map(propose);
    assert_outcomes(&history, &["pending"; 3]);
}

#[test]
fn editing_an_amendment_that_the_timeline_shows_is_no_conflict() {
    let amendment = replace(Writer::Publication(bob(Denver)), TEXT, 0, Some(7));
    let amend = |operation| in_old_copy(vec![operation, Operation::set(FROM, "2090-03-27")]);
    assert_outcomes(
        &[amendment, amend(reword(2, "Mine.")), amend(reword(0, "Too."))],
        &["applied"; 2],
    );
}

#[test]
fn correcting_an_own_pending_edit_of_a_merged_amendment_is_no_conflict() {
    let amend = |office, at| replace(Writer::Publication(bob(office)), TEXT, at, Some(7));
    let propose = |operation| {
        let directives = [Operation::set(FROM, "2090-03-27"), Operation::set(REVIEW, "proposal")];
        in_old_copy([&[operation], &directives[..]].concat())
    };
    let history = [
        Step::Isolate(Denver),
        amend(Denver, 0),
        amend(Core, 1),
        Step::Reconnect,
        propose(reword(2, "First.")),
        propose(reword(2, "Second.")),
    ];
    assert_outcomes(&history, &["pending"; 2]);
}

#[test]
fn an_invalid_change_spares_an_earlier_change_of_another_field() {
    let changes = [("title", "New"), ("end_date", INVALID_DAY)]
        .map(|(name, value)| vec![Operation::set(name, value)]);
    let edit = ClientEdit {
        session: Session::new(bob(Boston)),
        policy: "A",
        changes: changes.into(),
        pause: 1,
    };
    assert_outcomes(&[Step::EditInClient(edit)], &["applied, not_applied"]);
}

#[test]
fn refused_edits_change_nothing() {
    let title = |text| vec![Operation::set("title", text)];
    let ending = |ending, text| {
        Step::EditInClient(Session { ending, ..Session::new(bob(Boston)) }.edit("A", title(text)))
    };
    let draft = json!({ "start_date": "2090-03-01", REVIEW: "draft" }).as_object().unwrap().clone();
    let history = [
        in_old_copy([title("zq1qz"), vec![Operation::set("end_date", INVALID_DAY)]].concat()),
        ending(Ending::Demoted, "zq2qz"),
        Step::Publish { by: bob(Core), policy: "B", kind: "policy_start", fields: draft.clone() },
        Step::EditInClient(Session::new(bob(Boston)).edit("B", vec![Operation::Add(draft)])),
        ending(Ending::Erased, "zq3qz"),
    ];
    assert_outcomes(&history, &["not_applied, not_applied", "not_applied", "not_applied"]);
}

/// The steps follow the start of policy A at level 4. `expected` has the outcomes of each edit.
#[track_caller]
fn assert_outcomes(steps: &[Step], expected: &[&str]) {
    let outcome = run(&[&[Step::ActivateLevel4, start()], steps].concat(), None);
    assert_eq!(outcome.findings.found, []);
    let notes =
        outcome.responses.iter().flatten().filter_map(|(_, notes)| notes.split_once(ANSWERED));
    assert_eq!(Vec::from_iter(notes.map(|(_, outcomes)| outcomes.trim())), expected);
}

fn sync() -> Step {
    Step::SyncClient(bob(Boston))
}

fn in_old_copy(operations: Vec<Operation>) -> Step {
    Step::EditInClient(
        Session { is_stale: true, ..Session::new(bob(Boston)) }.edit("A", operations),
    )
}

fn reword(position: usize, sentence: &str) -> Operation {
    Operation::Revise(TEXT, vec![Revision::Replace(position, sentence.into())])
}
