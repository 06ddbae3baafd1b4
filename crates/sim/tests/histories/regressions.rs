//! Shrunk histories that once broke a rule.

use serde_json::json;

use super::passages::TEXT;
use super::run::run;
use super::sample::{approve, bob, replace, start, update, webhook};
use super::step::Office::{Boston, Core, Denver};
use super::step::{Actor, Edit, Item, Place, Revision, Step, User, Writer};

#[test]
fn choosing_the_earlier_passages_reaches_later_amendments() {
    let by = Actor(Denver, User::Ann);
    assert_passes(&[
        start(),
        replace(Writer::Proposal(bob(Boston)), TEXT, 0, Some(7)),
        Step::Revise {
            by: Writer::Proposal(bob(Core)),
            policy: "A",
            field: TEXT,
            from: Some("2090-04-03".parse().unwrap()),
            revisions: vec![Revision::Move(0, 2)],
        },
        replace(Writer::Proposal(bob(Core)), TEXT, 0, Some(21)),
        Step::DecideOne { by, policy: "A", approves: false, choice: 0 },
        Step::Resolve { by, choice: 1 },
        approve(),
    ]);
}

#[test]
fn an_amendment_from_an_outdated_record_keeps_the_changes_that_it_lacks() {
    assert_passes(&[
        webhook(),
        start(),
        replace(Writer::Publication(bob(Denver)), TEXT, 0, None),
        replace(Writer::WriteBack(Core, 1), TEXT, 2, Some(7)),
    ]);
}

#[test]
fn an_app_is_told_that_its_save_replaced_a_pending_passage() {
    let edit = Edit::Revise(vec![Revision::Replace(0, "Mine.".into())]);
    assert_passes(&[
        start(),
        approve(),
        replace(Writer::Proposal(bob(Denver)), TEXT, 0, None),
        Step::EditCalendar { place: Place::App(bob(Boston)), item: Item::Policy("A"), edit },
    ]);
}

#[test]
fn an_edit_in_a_synced_calendar_keeps_pending_passages() {
    let edit = |position| Step::EditCalendar {
        place: Place::Synced(Boston),
        item: Item::Policy("A"),
        edit: Edit::Revise(vec![Revision::Replace(position, format!("Mine {position}."))]),
    };
    let pending = replace(Writer::Proposal(bob(Denver)), TEXT, 0, None);
    assert_passes(&[Step::SyncCalendar(Boston), start(), approve(), pending, edit(2), edit(0)]);
}

#[test]
fn a_publication_names_the_field_that_only_repeats_a_pending_change() {
    assert_passes(&[
        start(),
        update(&json!({ "limit": 2, "fasti:review": "proposal" })),
        update(&json!({ "limit": 2, "title": "New" })),
    ]);
}

#[track_caller]
fn assert_passes(steps: &[Step]) {
    let history = [&[Step::ActivateLevel4], steps].concat();
    assert_eq!(run(&history, None).findings.found, []);
}
