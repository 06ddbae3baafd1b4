//! Wherever two versions of a text meet, level 5 keeps a sentence whole, and level 4 keeps its released result.

use super::*;

const BASE: &str = "Apply by Mar. 15 each year. Ask HR.";
const LATER_DAY: &str = "Apply by Mar. 31 each year. Ask HR.";
const LATER_MONTH: &str = "Apply by Apr. 15 each year. Ask HR.";
/// The result of level 4.
const MIXED: &str = "Apply by Apr. 31 each year. Ask HR.";
const FEBRUARY: &str = "2024-02-01";
const MARCH: &str = "2024-03-01";

/// Each level, with the text that it shows and the values of its conflicts.
fn expectations() -> [(u16, &'static str, Value); 2] {
    [(4, MIXED, json!([])), (5, LATER_MONTH, json!([[LATER_MONTH, LATER_DAY]]))]
}

#[test]
fn concurrent_edits_merge_by_the_rules_of_their_level() {
    for (level, shown, disputed) in expectations() {
        let mut network = Network::at_level(level, text(BASE));
        network.diverge(text(LATER_DAY), text(LATER_MONTH));
        assert_eq!(network.terms()["description"], shown);
        assert_eq!(network.disputed(), disputed);
    }
}

#[test]
fn one_side_of_level_4_decides_the_rules_also_for_a_later_base() {
    let mut network = Network::at_level(4, text(BASE));
    network.partition();
    network.update(network.erie, text(LATER_DAY));
    network.activate(5);
    network.exchange(network.core, network.waco);
    network.update(network.waco, text(LATER_MONTH));
    assert_eq!(network.terms()["description"], MIXED);
    assert_eq!(network.writing_offices("description"), network.all()[..3]);

    network.diverge(text(&MIXED.replace("31", "30")), text(&MIXED.replace("HR", "Legal")));
    assert_eq!(network.terms()["description"], "Apply by Apr. 30 each year. Ask Legal.");
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_write_back_merges_by_the_active_level() {
    let mut network = Network::at_level(4, text(BASE));
    let delivery = network.subscribe(network.erie, Filter::default());
    network.update(network.core, text(LATER_DAY));
    network.activate(5);
    network.world.settle_for(2);
    network.write_back(network.erie, (&delivery, None), text(LATER_MONTH));
    assert_eq!(network.terms()["description"], LATER_MONTH);
    assert_eq!(network.disputed(), json!([[LATER_MONTH, LATER_DAY]]));
}

#[test]
fn a_rejection_takes_no_part_of_a_sentence_out_of_a_later_amendment() {
    let march = "Apply by Apr. 30 each year. Ask HR.";
    let mut network = Network::new(text(BASE));
    network.propose(network.erie, "dana", amended(FEBRUARY, "description", LATER_MONTH));
    network.propose(network.waco, "maria", amended(MARCH, "description", march));
    assert_eq!(network.reject(FEBRUARY).len(), 1);
    assert_eq!(network.terms()[MARCH], text(march));
    assert_eq!(network.conflicts_at(network.core).len(), 1);
}

#[test]
fn concurrent_amendments_combine_by_the_rules_of_their_own_level() {
    for (level, shown, _) in expectations() {
        let mut network = Network::at_level(level, text(BASE));
        network.diverge(
            amended(FEBRUARY, "description", LATER_DAY.replace("HR", "Legal")),
            amended(MARCH, "description", LATER_MONTH),
        );
        network.heal();
        if level < 5 {
            network.activate(5);
        }
        network.resolve(network.core, "both");
        assert_eq!(network.terms()[MARCH], text(&shown.replace("HR", "Legal")));
    }
}

#[test]
fn an_unknown_base_is_a_conflict_and_loses_no_edit() {
    let gate =
        |state: &str, fee: usize| format!("The gate is {state}.\n\nThe fee is {fee} dollars.");
    let state = |round: usize| ["shut", "open"][round % 2];
    let mut network = Network::new(text(&gate(state(0), 0)));
    for round in 1..=5 {
        network.diverge(text(&gate(state(round - 1), round)), text(&gate(state(round), round - 1)));
        assert_eq!(network.terms()["description"], gate(state(round), round));
        assert_eq!(network.disputed(), json!([]));
    }
    let (older, newer) = (gate("open", 6), gate("shut", 5));
    network.diverge(text(&older), text(&newer));
    assert_eq!(network.disputed(), json!([[newer, older]]));
}

#[test]
fn rewrapping_a_sentence_takes_no_credit_for_it() {
    let wrapped = "Visitors must not enter the\nlab after six.\n\nAsk HR.";
    let mut network = Network::new(text("Ask HR."));
    let rewrapped = wrapped.replace("the\nlab ", "the lab\n");
    let extended = format!("{rewrapped} Sign in.");
    for (office, version) in
        [(network.erie, wrapped), (network.waco, &rewrapped), (network.reno, &extended)]
    {
        network.update(office, text(version));
        network.heal();
    }
    assert_eq!(network.writing_offices("description"), [network.core, network.erie, network.reno]);
}
