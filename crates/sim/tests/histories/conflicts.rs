//! Histories of a text's conflict with each kind of writer, of two decisions in each order, and of rival proposals.

use serde_json::{Value, json};

use super::oracles::Findings;
use super::oracles::requests::{self, Requests, UNLISTED, UNTOLD};
use super::passages::{LIST, TEXT};
use super::run::run;
use super::sample::{approve, bob, replace, start, webhook};
use super::step::Office::{Boston, Core, Denver};
use super::step::{Actor, Edit, Item, Place, Revision, Step, User, Writer};
use super::world::{World, items, text};

#[test]
fn a_conflict_outlasts_each_writers_edit_of_another_sentence() {
    let in_calendar = |place| Step::EditCalendar {
        place,
        item: Item::Policy("A"),
        edit: Edit::Revise(vec![Revision::Replace(
            2,
            format!("From {}.", if matches!(place, Place::App(_)) { "an app" } else { "a server" }),
        )]),
    };
    let edit = |writer| replace(writer, TEXT, 2, None);
    for edits in [
        vec![edit(Writer::Publication(bob(Boston))), edit(Writer::WriteBack(Core, 0))],
        vec![
            in_calendar(Place::App(bob(Boston))),
            in_calendar(Place::Synced(Boston)),
            edit(Writer::Proposal(bob(Denver))),
        ],
        vec![edit(Writer::WriteBack(Core, 2))],
        // The server's edit is concurrent with the publication.
        vec![
            Step::Outage(Boston),
            replace(Writer::Publication(bob(Core)), TEXT, 1, None),
            in_calendar(Place::Synced(Boston)),
            Step::Check,
        ],
    ] {
        let setup = [webhook(), Step::SyncCalendar(Boston), start(), Step::Isolate(Denver)];
        let clash =
            [Core, Denver].map(|office| replace(Writer::Publication(bob(office)), TEXT, 0, None));
        // Only an edit of the clashing sentence ends the conflict.
        let last = replace(Writer::Publication(bob(Boston)), TEXT, 0, None);
        let outcome =
            run(&[&setup[..], &clash, &[Step::Reconnect], &edits, &[last]].concat(), None);
        assert_eq!(outcome.findings.found, []);
        let mut notes =
            Vec::from_iter(outcome.responses.into_iter().flatten().map(|(_, notes)| notes));
        assert!(notes.pop().unwrap().contains("ends the open conflict"), "{edits:?}");
        assert!(!notes.concat().contains("conflict"), "{notes:?}");
    }
}

#[test]
fn a_passage_that_waits_for_earlier_conflicts_is_offered_in_its_turn() {
    let amend = |by, position, days| replace(Writer::Publication(by), LIST, position, Some(days));
    let setup = vec![
        start(),
        Step::Isolate(Denver),
        amend(bob(Core), 0, 7),
        amend(bob(Denver), 2, 14),
        // The last amendment lacks this item, and the first conflict does not offer it.
        amend(bob(Core), 1, 21),
        amend(Actor(Denver, User::Ann), 2, 28),
        Step::Reconnect,
    ];
    let count = setup.len();
    let resolutions = vec![Step::Resolve { by: Core.operator(), choice: 0 }; 3];
    let outcome = run(&[setup, resolutions].concat(), None);
    assert_eq!(outcome.findings.found, []);
    let responses = &outcome.responses[count..count + 3];
    assert!(responses.iter().all(|response| matches!(response, Some((200, _)))), "{responses:?}");
}

#[test]
fn no_order_of_decisions_adopts_an_undecided_or_rejected_passage() {
    let amend =
        |office, position, days| replace(Writer::Proposal(bob(office)), TEXT, position, Some(days));
    for verdicts in [[false, true], [true, true], [true, false]] {
        for first in 0..2 {
            let decide = |nth: usize, choice| Step::DecideOne {
                by: Actor(Denver, User::Ann),
                policy: "A",
                approves: verdicts[nth],
                choice,
            };
            let history = [
                start(),
                approve(),
                amend(Core, 0, 7),
                amend(Boston, 2, 14),
                decide(first, first),
                decide(1 - first, 0),
                decide(first, 0),
            ];
            let outcome = run(&history, None);
            assert_eq!(outcome.findings.found, []);
            let refusals = outcome.responses.iter().flatten().filter(|(status, _)| *status >= 400);
            assert_eq!(refusals.count(), usize::from(first == 1 && verdicts[1]));
        }
    }
}

/// Bob at Boston and then Bob at Core have proposed a change to an approved policy during a partition.
fn with_rivals(edits: [&Value; 2]) -> (World, Requests) {
    let mut world = World::new();
    let payload = json!({
        "policy_id": "A", "start_date": "2090-04-01", "limit": 1, TEXT: "Ask HR. Pay 1.",
        "fasti:amendments": { "2090-08-01": { "limit": 9 } },
    });
    world.expect(
        Core.operator(),
        "POST /v1/publish",
        &json!({ "type": "policy_start", "payload": payload }),
    );
    world.expect(Actor(Core, User::Ann), "POST /v1/policies/A/approve", &json!({}));
    world.settle();
    world.network.cut(Boston, Core);
    world.network.cut(Boston, Denver);

    let mut requests = Requests::default();
    for (office, edit) in [Boston, Core].into_iter().zip(edits) {
        let mut body = json!({ "type": "policy_update", "payload": edit });
        body["payload"]["policy_id"] = json!("A");
        world.wait(2);
        let known = requests::sentences(&mut world, office, "A");
        let written = world.expect(bob(office), "POST /v1/publish", &body);
        requests.add(&mut world, bob(office), "A", &written["entry"], &known);
    }
    world.reconnect();
    world.settle();
    (world, requests)
}

/// Ann at Denver finds the conflict on her list, and approves the side of one office.
fn approve_side_of(world: &mut World, office: &str) {
    let ann = Actor(Denver, User::Ann);
    let duties = world.get(ann, "/v1/duties");
    let duty = items(&duties["duties"]).iter().find(|duty| duty["kind"] == "resolve").unwrap();
    let card = &duty["conflict"]["card"];
    let choice =
        items(&card["choices"]).iter().find(|choice| choice["by"]["name"] == office).unwrap();

    let body = json!({ "keep": choice["keep"], "etag": card["etag"], "with_others": true, "reason": "Budget" });
    world.expect(ann, &format!("POST /v1/conflicts/{}/approve", text(&duty["id"])), &body);
    world.settle();
}

#[test]
fn only_the_overruled_author_of_each_kind_of_conflict_gets_a_notice() {
    let wording = |amount: u8, day: &str| json!({ TEXT: format!("Ask HR. Pay {amount}."), "fasti:from": day });
    let cases = json!([
        [{ "limit": 2 }, { "limit": null }, "2", "none"],
        [{ "limit": { "amount": 2 } }, { "limit": 3 }, "amount: 2", "3"],
        [{ "start_date": "2090-05-01" }, { "start_date": "2090-06-01" }, "2090-05-01", "2090-06-01"],
        [{ "start_date": "2090-06-01" }, { "end_date": "2090-05-01" }, "2090-06-01", "2090-05-01"],
        [wording(2, "2090-05-01"), wording(3, "2090-05-01"), "Pay 2.", "Pay 3."],
        [wording(2, "2090-05-01"), wording(3, "2090-06-01"), "Pay 2.", "Pay 3."],
        [{ "limit": 2, "fasti:from": "2090-08-01" }, { "fasti:amendments": { "2090-08-01": null } }, "kept", "removed"],
    ]);
    for case in items(&cases) {
        for (winner, loser, lost) in [(Core, Boston, &case[2]), (Boston, Core, &case[3])] {
            let (mut world, _) = with_rivals([&case[0], &case[1]]);
            approve_side_of(&mut world, &format!("{winner:?}"));

            assert_eq!(world.get(bob(winner), "/v1/duties")["duties"], json!([]), "{case}");
            let duties = world.get(bob(loser), "/v1/duties");
            let [notice] = items(&duties["duties"]) else { panic!("{case}: {duties}") };
            assert_eq!(notice["overruled"][0]["value"], *lost, "{case}: {notice}");
            assert_eq!([&notice["by"], &notice["reason"]], ["ann (Denver)", "Budget"]);

            let history = world.get(bob(loser), "/v1/events/policy-A/history?limit=2");
            assert_eq!(history["edits"][0]["overruled"], notice["overruled"], "{case}");
        }
    }
}

#[test]
fn an_author_is_told_if_a_pending_sentence_is_deleted_after_a_colleagues_edit() {
    let [first, second] =
        ["Ask Legal. Pay 1.", "Ask HR. Pay 1. Walk."].map(|text| json!({ TEXT: text }));
    let (mut world, _) = with_rivals([&first, &second]);
    let mut propose = |text: &str| {
        let payload = json!({ "policy_id": "A", TEXT: text });
        let body = json!({ "type": "policy_update", "payload": payload });
        world.expect(bob(Denver), "POST /v1/publish", &body);
        world.settle();
        [Boston, Core].map(|office| world.get(bob(office), "/v1/duties")["duties"].take())
    };
    assert_eq!(propose("Ask Legal. Pay 2. Walk."), [json!([]), json!([])]);

    let [at_boston, at_core] = propose("Ask Legal. Pay 2.");
    assert_eq!(at_boston, json!([]));
    assert!(text(&at_core[0]["overruled"][0]["value"]).contains("Walk."), "{at_core}");
}

#[test]
fn the_oracle_of_requests_finds_a_missing_duty_and_a_missing_notice() {
    check_oracle_of_requests([&json!({ "limit": 2 }), &json!({ "limit": 3 })]);
    check_oracle_of_requests([
        &json!({ TEXT: "Ask HR. Pay 2." }),
        &json!({ TEXT: "Ask HR. Pay 3." }),
    ]);
}

fn check_oracle_of_requests(edits: [&Value; 2]) {
    let (mut world, mut requests) = with_rivals(edits);
    // The losing value stays a request after an approval of the working copy.
    world.approve(Actor(Core, User::Ann));
    world.settle();
    for (user, is_fault) in [(User::Ann, false), (User::Bob, true)] {
        let mut findings = Findings::default();
        requests.check_lists(&mut world, Actor(Denver, user), &mut findings);
        assert_eq!(findings.get(UNLISTED).is_some(), is_fault);
    }

    approve_side_of(&mut world, "Core");
    for (user, is_fault) in [(User::Bob, false), (User::Ann, true)] {
        let mut findings = Findings::default();
        requests.0[0].by = Actor(Boston, user);
        requests.clone().check_results(&mut world, &mut findings);
        assert_eq!(findings.get(UNTOLD).is_some(), is_fault);
    }
}
