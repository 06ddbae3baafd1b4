//! An approver settles a conflict by approving one side, and gets only the value that its card showed.

use fasti_model::command::{ApproveSide, ApprovedSide, CardChoice, Policy};
use fasti_replication::bodies::approval::FourEyes;

use super::lasting::{FEBRUARY, MARCH, TRAVEL, TYPO, travel};
use super::*;

impl Network {
    /// Ana at Core and then Dana at Erie propose a change during a partition.
    fn with_rivals(is_approved: bool, [older, newer]: [&Value; 2]) -> Self {
        let original = json!({
            "start_date": "2024-01-01", "description": TRAVEL, "budget": 1, "contact": "HR", "steps": ["Ask", "Book"],
            "limits": {"meals": 5, "taxi": 6}, "fasti:amendments": {MARCH: {"budget": 9}},
        });
        let mut network = Self::new(original);
        network.world.ask(network.core, FourEyes { on: true }).unwrap();
        if is_approved {
            network.approve(&[]).unwrap();
        }

        network.partition();
        network.propose(network.core, "ana", older.clone());
        network.propose(network.erie, "dana", newer.clone());
        network.heal();
        network
    }

    /// A refusal must write nothing.
    fn approve_side(
        &mut self,
        user: &str,
        conflict: &ConflictView,
        keep: &Value,
        with_others: bool,
    ) -> Result<ApprovedSide, String> {
        let before = self.world.conflicts(self.core);
        let condition = Condition::Matches(Vec::from_iter(self.card(conflict).etag));
        let request = ApproveSide {
            conflict: conflict.id.clone(),
            keep: keep.clone(),
            condition,
            with_others,
        };

        let result = self.ask_as(self.core, user, request);
        if result.is_err() {
            assert_eq!(self.world.conflicts(self.core), before);
        }
        result.map_err(|error| error.to_string())
    }

    /// The approved terms at an office that wrote nothing, with the amendments under their days.
    fn approved_terms(&mut self) -> Option<Value> {
        let policy = self.world.ask(self.reno, Policy { policy: "A".into() }).unwrap();
        let content = &policy.approved.first()?.content;
        let mut terms = published_fields(content).unwrap();
        terms.extend(published_amendments(content));
        Some(terms.into())
    }

    fn choice_by(&mut self, conflict: &ConflictView, user: &str) -> CardChoice {
        let is_by_user = |choice: &CardChoice| json!(choice.by)["person"] == user;
        self.card(conflict).choices.into_iter().find(is_by_user).unwrap()
    }
}

/// Approves each choice of the conflict between each pair of edits, beside another user's pending change.
fn approve_each_choice(is_approved: bool, edits: &Value) {
    let edits = edits.as_array().unwrap();
    let unedited = json!({"budget": 1});
    let original = Network::with_rivals(true, [&unedited; 2]).approved_terms().unwrap();

    let mut count = 0;
    for (position, older) in edits.iter().enumerate() {
        for newer in &edits[position + 1..] {
            for nth in 0.. {
                let mut network = Network::with_rivals(is_approved, [older, newer]);
                let Some(conflict) = network.conflicts_at(network.core).pop() else { break };
                println!("{older} against {newer}, choice {nth}");
                network.propose(network.waco, "kim", json!({"contact": "Legal"}));
                check_choice(&mut network, &conflict, nth, &original);
                count += 1;
                if nth + 1 == conflict.choices.len() {
                    break;
                }
            }
        }
    }
    assert!(count >= edits.len(), "only {count} choices");
}

fn check_choice(network: &mut Network, conflict: &ConflictView, nth: usize, original: &Value) {
    let card = network.card(conflict);
    let choice = &card.choices[nth];
    let keep = choice.name.as_ref().map_or_else(|| choice.keep.clone(), |name| json!(name));
    for author in ["ana", "dana"] {
        assert!(!network.choice_by(conflict, author).makes_author, "{card:#?}");
    }
    let refusal = network.approve_side("ana", conflict, &keep, true).unwrap_err();
    assert!(refusal.contains("wrote or proposed"), "{refusal}");

    let working = network.terms_at(network.core);
    let mut expected = original.clone();
    match (card.amendment.as_deref(), card.field.as_deref(), &choice.days) {
        (.., Some(days)) => {
            set(&mut expected, "start_date", &json!(days.first));
            set(&mut expected, "end_date", &json!(days.last));
        }
        (Some(day), None, _) if keep == "remove" => set(&mut expected, day, &Value::Null),
        (Some(day), None, _) => set(&mut expected, day, &working[day]),
        (Some(day), Some(field), _) => expected[day][field] = choice.value.clone().unwrap(),
        (None, field, _) => set(&mut expected, field.unwrap(), choice.value.as_ref().unwrap()),
    }

    // These choices put an earlier period's pending passages into the amendment, so that period is approved too.
    let needs_earlier = keep == "both" || keep == "earlier";
    // The card does not show a correction that every choice has.
    let hides_typo =
        card.choices.iter().all(|choice| json!(choice.value).to_string().contains(TYPO.1));
    let has_others = needs_earlier || hides_typo;
    if has_others {
        let refusal = network.approve_side("pat", conflict, &keep, false).unwrap_err();
        assert!(refusal.contains("only together with"), "{refusal}");
    }
    if needs_earlier {
        let earlier = card.choices.last().unwrap().from.as_deref().unwrap_or("description");
        set(&mut expected, earlier, &working[earlier]);
    }
    let side = network.approve_side("pat", conflict, &keep, has_others).unwrap();

    assert_eq!(side.others.is_empty(), !has_others, "{side:?}");
    assert_eq!(network.approved_terms(), Some(expected), "{card:#?}");
    assert_eq!(network.terms_at(network.reno)["contact"], "Legal");
    assert_eq!(network.conflicts_at(network.reno), []);
}

/// Sets a term, or a member such as `limits/meals`. Null removes it.
fn set(terms: &mut Value, path: &str, value: &Value) {
    match path.split_once('/') {
        Some((name, member)) => set(&mut terms[name], member, value),
        None if value.is_null() => drop(terms.as_object_mut().unwrap().shift_remove(path)),
        None => terms[path] = value.clone(),
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn each_choice_about_a_field_is_approved_alone() {
    for edits in [
        json!([{"budget": 2}, {"budget": {"amount": 100}}, {"budget": 3}, {"budget": null}]),
        json!([{"limits": {"meals": 7}}, {"limits": 20}, {"limits": {"meals": 8}}]),
        json!([{"steps": ["Ask", "Pay"]}, {"steps": ["Ask", "Fly"]}]),
        json!([{"fasti:deadlines": {"Audit": "2024-06-01"}}, {"fasti:deadlines": {"Audit": "2024-07-01"}}]),
    ] {
        approve_each_choice(true, &edits);
    }
}

#[test]
fn each_choice_about_dates_is_approved_alone() {
    let edits = json!([{"start_date": "2024-01-20"}, {"start_date": "2024-01-25"}, {"end_date": "2024-01-10"}, {"end_date": "2024-12-31"}]);
    for is_approved in [true, false] {
        approve_each_choice(is_approved, &edits);
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn each_choice_about_a_text_is_approved_with_only_what_it_builds_on() {
    let edits = json!([
        text(&travel(60, &[TYPO])),
        text(&travel(70, &[])),
        amended(FEBRUARY, "description", travel(80, &[])),
        amended(MARCH, "description", travel(90, &[])),
    ]);
    approve_each_choice(true, &edits);
}

#[test]
fn edits_that_every_side_has_are_listed_before_they_are_approved() {
    let rivals = |edit: (&str, &str)| [travel(60, &[edit]), travel(70, &[])];
    let in_text = |edit: (&str, &str)| rivals(edit).map(|wording| text(&wording));
    let cases = [
        (in_text(TYPO), "Atach", "Attach"),
        (in_text(("55 cents", "99 cents")), "55 cents", "99 cents"),
        (in_text(("\n- Book early.", "")), "Book early", ""),
    ];
    for (edits, before, after) in cases {
        let mut network = Network::with_rivals(true, edits.each_ref());
        let conflict = network.conflicts_at(network.core).remove(0);
        let keep = network.choice_by(&conflict, "dana").keep;

        let refusal = network.approve_side("pat", &conflict, &keep, false).unwrap_err();
        assert!(refusal.contains("only together with"), "{refusal}");

        let side = network.approve_side("pat", &conflict, &keep, true).unwrap();
        let term = side.others.last().unwrap();
        assert!(term.before.contains(before), "{term:?}");
        assert!(term.after.contains(after) && !term.after.contains(before), "{term:?}");
        assert_eq!(network.approved_terms().unwrap()["description"], keep);
    }
}

#[test]
fn a_shared_deletion_next_to_the_clash_and_a_shared_list_item_are_listed() {
    let deletion = (" Mileage is 55 cents.", "");
    let texts = [60, 70].map(|meals| text(&travel(meals, &[deletion])));
    let lists = ["Pay", "Fly"].map(|step| json!({"steps": ["Plan", "Ask", step]}));
    for (edits, omitted) in [(texts, "Mileage"), (lists, "Plan")] {
        let mut network = Network::with_rivals(true, edits.each_ref());
        let conflict = network.conflicts_at(network.core).remove(0);
        let keep = network.choice_by(&conflict, "dana").keep;

        let side = network.approve_side("pat", &conflict, &keep, true).unwrap();
        assert!(json!(side.others).to_string().contains(omitted), "{side:?}");
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn each_choice_about_an_amendment_is_approved_alone() {
    let edits = json!([
        amended(MARCH, "budget", 7),
        amended(MARCH, "budget", json!({"amount": 100})),
        amended(MARCH, "budget", Value::Null),
        {"fasti:amendments": {MARCH: null}},
    ]);
    for is_approved in [true, false] {
        approve_each_choice(is_approved, &edits);
    }
}

#[test]
fn terms_that_an_amendments_card_cuts_off_are_listed_before_they_are_approved() {
    const UNSEEN: &str = "Fly first class.";
    let mut many_fields = amended(MARCH, "upgrades", UNSEEN);
    for number in 1..=8 {
        many_fields[format!("rate{number}")] = json!(number);
    }
    let long_value = amended(MARCH, "upgrades", "Ask HR. ".repeat(30) + UNSEEN);
    let new_text = amended(MARCH, "description", travel(50, &[("Book early.", UNSEEN)]));
    let removal = json!({"fasti:amendments": {MARCH: null}});
    let keep = json!("keep");

    for edit in [many_fields, long_value, new_text] {
        let mut network = Network::with_rivals(true, [&edit, &removal]);
        let conflict = network.conflicts_at(network.core).remove(0);
        assert!(!network.choice_by(&conflict, "ana").text.contains(UNSEEN));

        let refusal = network.approve_side("pat", &conflict, &keep, false).unwrap_err();
        assert!(refusal.contains("only together with"), "{refusal}");

        let side = network.approve_side("pat", &conflict, &keep, true).unwrap();
        assert!(side.others.iter().any(|term| term.after.contains(UNSEEN)), "{side:?}");
        assert!(network.approved_terms().unwrap()[MARCH].to_string().contains(UNSEEN));
    }
}

#[test]
fn amendments_from_two_days_each_show_their_own_amount_day_and_author() {
    let sides = [("ana", FEBRUARY, 60), ("dana", MARCH, 70)];
    let edits = sides.map(|(_, day, meals)| amended(day, "description", travel(meals, &[])));
    let mut network = Network::with_rivals(true, edits.each_ref());
    let conflict = network.conflicts_at(network.core).remove(0);

    for (author, day, meals) in sides {
        let choice = network.choice_by(&conflict, author);
        assert_eq!(json!([choice.from, choice.value]), json!([day, travel(meals, &[])]));
    }
    assert_eq!(network.card(&conflict).with_passages().passages.len(), 1);
}

#[test]
fn an_earlier_decision_neither_locks_the_approver_out_nor_frees_an_author() {
    let edits = [("2024-01-20", 2), ("2024-01-25", 3)]
        .map(|(day, budget)| json!({"start_date": day, "budget": budget}));
    for approves_shown_first in [false, true] {
        let mut network = Network::with_rivals(true, edits.each_ref());
        if approves_shown_first {
            network.approve(&[]).unwrap();
        }

        for conflict in network.conflicts_at(network.core) {
            let keep = network.choice_by(&conflict, "ana").keep;
            assert!(network.approve_side("ana", &conflict, &keep, true).is_err());
            assert!(network.approve_side("pat", &conflict, &keep, false).unwrap().approved);
        }
        let terms = network.approved_terms().unwrap();
        assert_eq!(json!([terms["start_date"], terms["budget"]]), json!(["2024-01-20", 2]));
    }
}

#[test]
fn the_author_of_a_rejected_passage_cannot_approve_a_side_that_has_it() {
    let mut network = Network::with_rivals(true, [&text(&travel(60, &[])), &json!({"budget": 2})]);
    network.partition();
    network.reject("description");
    network.propose(network.erie, "dana", text(&travel(65, &[])));
    network.heal();

    let conflict = network.conflicts_at(network.core).remove(0);
    let keep = network.choice_by(&conflict, "dana").keep;
    assert!(network.approve_side("ana", &conflict, &keep, true).is_err());
    network.approve_side("pat", &conflict, &keep, false).unwrap();
    assert_eq!(network.approved_terms().unwrap()["description"], travel(65, &[]));
}

#[test]
fn a_first_proposal_is_approved_whole_and_only_on_request() {
    let mut network = Network::new(json!({"contact": "HR", "fasti:review": "proposal"}));
    network.partition();
    network.propose(network.core, "ana", json!({"budget": 2}));
    network.propose(network.erie, "dana", json!({"budget": 3}));
    network.heal();

    let conflict = network.conflicts_at(network.core).remove(0);
    assert!(network.approve_side("pat", &conflict, &json!(2), false).is_err());
    assert!(
        network
            .approve_side("pat", &conflict, &json!(4), true)
            .unwrap_err()
            .contains("one of 3, 2")
    );
    let side = network.approve_side("pat", &conflict, &json!(2), true).unwrap();
    assert!(side.whole && side.others.iter().any(|term| term.after == "HR"), "{side:?}");
    assert_eq!(network.approved_terms().unwrap()["budget"], 2);
}

#[test]
fn either_side_of_a_cancellation_can_be_approved() {
    for (keep, budget) in [("cancelled", 1), ("confirmed", 2)] {
        let mut network = Network::new(json!({"budget": 1}));
        network.approve(&[]).unwrap();
        network.partition();
        network.send(network.erie, json!({"type": "policy_cancel", "payload": {}}));
        network.propose(network.core, "ana", json!({"budget": 2}));
        network.heal();

        let conflict = network.conflicts_at(network.core).remove(0);
        network.approve_side("pat", &conflict, &json!(keep), keep == "confirmed").unwrap();
        let policy = network.world.ask(network.reno, Policy { policy: "A".into() }).unwrap();
        assert_eq!(policy.approved[0].content["status"], keep);
        assert_eq!(network.approved_terms().unwrap()["budget"], budget);
    }
}

#[test]
fn a_chosen_date_stays_pending_and_its_chooser_can_approve_it() {
    let edits = ["2024-01-20", "2024-01-25"].map(|day| json!({"start_date": day}));
    for is_approved in [true, false] {
        let mut network = Network::with_rivals(is_approved, edits.each_ref());
        let conflict = network.conflicts_at(network.core).remove(0).id;
        let resolve = Resolve { conflict, keep: json!("2024-01-20") };
        assert!(network.ask_as(network.core, "pat", resolve).unwrap().pending);

        network.approve(&[]).unwrap();
        assert_eq!(network.approved_terms().unwrap()["start_date"], "2024-01-20");
    }
}

#[test]
fn a_pending_change_names_its_conflicts_and_credits_only_the_shown_side() {
    for edits in [
        [2, 3].map(|budget| json!({"budget": budget})),
        ["2024-01-20", "2024-01-25"].map(|day| json!({"start_date": day})),
    ] {
        let mut network = Network::with_rivals(true, edits.each_ref());
        let [conflict, change] = &network.world.conflicts(network.core)[..] else { panic!() };

        let card = network.card(change);
        assert_eq!(card.conflicts[0].id, conflict.id);
        assert!(card.only_conflicts);
        assert_eq!(Value::from_iter(card.authors.into_iter().map(|by| by.person)), json!(["dana"]));
    }
}
