//! The changes inside a chosen text or list that its card does not show.
//!
//! A card shows only where the choices differ. If two authors clashed over meals and one also raised the hotel limit, every
//! choice has the new limit, so the card omits it. An approver must still see that change before approving the choice.
//!
//! A [`Passage`] is one place at which texts or lists differ, with each choice's wording of it.

use fasti_events::merge::{self, Passage};
use fasti_model::{CardChoice, ChangedTerm, ConflictCard};
use fasti_policy::{carry, text};
use serde_json::Value;

use super::of_fields::describe;

/// The length up to which a card without passages shows a text whole. The web UI shortens longer ones.
const WHOLE_CHARS_MAX: usize = 400;

/// Every passage that a choice changes in the adopted value of its field. Empty if the card shows them all.
pub fn changes(card: ConflictCard, keep: &Value, adopted: &Value) -> Vec<ChangedTerm> {
    let card = card.with_passages();
    let Some(side) = card.choices.iter().position(|choice| choice.keep == *keep) else {
        return Vec::new();
    };
    let Some(chosen) = &card.choices[side].value else { return Vec::new() };

    let is_long = chosen.as_str().is_some_and(|text| text.chars().count() > WHOLE_CHARS_MAX);
    let is_shown_whole = card.passages.is_empty() && !is_long;
    if is_shown_whole || chosen == adopted {
        return Vec::new();
    }

    let term = |before: &Value, after: &Value| ChangedTerm {
        label: card.label.clone(),
        field: card.field.clone(),
        from: card.amendment.clone(),
        until: None,
        before: wording(before),
        after: wording(after),
        _non_exhaustive: (),
    };
    let passages = passages_with(&card, adopted);
    if passages.is_empty() {
        return vec![term(adopted, chosen)];
    }

    let mut terms = Vec::new();
    let mut shows_all = true;
    for passage in &passages {
        let Some((old, offered)) = passage.values.split_last() else { continue };
        if *old != offered[side] {
            shows_all &= is_shown(&card, old, offered);
            terms.push(term(old, &offered[side]));
        }
    }
    if shows_all { Vec::new() } else { terms }
}

/// The passages that the card would have with the adopted value as its last choice.
fn passages_with(card: &ConflictCard, adopted: &Value) -> Vec<Passage> {
    let mut extended = card.clone();
    extended.choices.push(CardChoice { value: Some(adopted.clone()), ..CardChoice::default() });
    extended.with_passages().passages
}

/// Whether the card accounts for a place at which the offered wordings replace an old one.
fn is_shown(card: &ConflictCard, old: &Value, offered: &[Value]) -> bool {
    let is_on_card = card.passages.iter().any(|shown| shown.values == offered);
    // A sentence that was deleted next to the clash is in the same place, but in no choice.
    let hides_deletion = offered.iter().all(|new| count_parts(new) < count_parts(old));
    is_on_card && !hides_deletion
}

fn count_parts(passage: &Value) -> usize {
    match passage {
        Value::Array(items) => items.len(),
        _ => merge::parts(merge::BLOCKS_LEVEL, &carry::path_of(text::FIELD), passage).len(),
    }
}

fn wording(passage: &Value) -> String {
    let is_empty = passage.as_str() == Some("") || passage.as_array().is_some_and(Vec::is_empty);
    if is_empty { describe("", &Value::Null) } else { describe("", passage) }
}
