//! The faults that the product still has, by rule, each with a seed or a history that shows it. A test fails if that passes, so remove
//! an entry together with its fix.

use serde_json::json;

use super::long_text;
use super::oracles::{Fault, merges};
use super::passages::TEXT;
use super::prose::Operation;
use super::run::run;
use super::sample::{approve, publish, update};
use super::step::{Edit, Item, Office, Place, Revision, Step};

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[];

pub(crate) fn is_known(fault: Fault, seed: u64) -> bool {
    is_frequent(fault) || rare().any(|rare| rare == (fault, seed))
}

pub(crate) fn is_frequent(fault: Fault) -> bool {
    KNOWN.iter().any(|(known, _)| *known == fault)
}

pub(crate) fn rare() -> impl Iterator<Item = (Fault, u64)> {
    RARE.iter().flat_map(|(fault, seeds)| seeds.iter().map(|seed| (*fault, *seed)))
}

/// The old and the new paragraph share 1,400 words of padding, so the merge takes one for an edit of the other. It appends the
/// calendar's sentence there, without a conflict. The result is pending, and level 5's merge is frozen.
#[test]
fn a_sentence_lands_in_a_new_text_with_the_same_padding() {
    let approved = "Appeals zqs1101qz:\n\n\
        Suppliers should always share new repairs as Sec.\n28 of this handbook requires zqs1102qz.\n\n\
        Interns must not return any badges unless Dr. Lee\nobjects within 25 days zqs1103qz.";
    let pending = "## Travel zqs2501qz\n\n\
        Never inspect gifts that cost approx. 100 euros zqs2502qz. The front desk will record all tools by Mar. 10 zqs2503qz.";
    assert_damages(
        &long_text::lengthen(approved, "zqs1102qz"),
        &long_text::lengthen(pending, "zqs2503qz"),
        Revision::Prose { operation: Operation::InsertSentence, seed: 225_671, last_marker: 2700 },
    );
}

/// Both texts have a table with the same header, so the new row lands under the old heading. The conflict is listed, and the
/// result is pending.
#[test]
fn a_new_texts_row_lands_in_an_old_table_with_the_same_header() {
    let approved = "## 1. Leave zqs701qz\n\n\
        Suppliers must inspect permits on form No. 4\nzqs702qz.\n\n\
        a. Never report contracts after 10 p.m. in room 200\n   zqs703qz.\n   \
        a. The front desk will submit all tools that cost\n      approx. 100 euros zqs704qz.\n   \
        b. Nurses may approve their own badges zqs705qz.\n   \
        c. Clubs must not sign any refunds on form No. 4 zqs1601qz. \
        The front desk will return all tools unless Dr. Lee objects within 12 days zqs1602qz.\n\
        b. Interns must not share any keys through the U.S.\n   Treasury each shift zqs706qz.\n\n\
        ## 2. Allowed zqs707qz\n\n\
        | Item | Limit | Code |\n|---|---|---|\n| Laptops | 99.95 U.S. dollars a month | zqs709qz |\n\n\
        Visitors may report their own invoices that cost approx. 50 euros zqs1501qz.";
    let pending = "Privacy zqs1701qz:\n\n\
        | Item | Limit | Code |\n|---|---|---|\n| Taxis | 500 U.S. dollars a month | zqs1702qz |";
    assert_damages(
        approved,
        &long_text::lengthen(pending, "zqs1701qz"),
        Revision::Prose { operation: Operation::InsertBlock, seed: 738_959, last_marker: 1800 },
    );
}

/// One user proposes a whole new text, while another edits the approved one in a calendar.
#[track_caller]
fn assert_damages(approved: &str, pending: &str, revision: Revision) {
    let place = Place::Synced(Office::Core);
    let history = [
        Step::SyncCalendar(Office::Core),
        publish("policy_start", &json!({ "start_date": "2090-03-13", TEXT: approved })),
        approve(),
        update(&json!({ TEXT: pending })),
        Step::EditCalendar { place, item: Item::Policy("A"), edit: Edit::Revise(vec![revision]) },
    ];
    let findings = run(&history, Some(merges::DAMAGED)).findings;
    assert!(findings.get(merges::DAMAGED).is_some(), "it passes now, so move it to regressions.rs");
}
