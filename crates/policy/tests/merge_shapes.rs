//! The merge rules name the terms, because the protocol fixes them in a lower crate. They must agree with the table of terms.

use fasti_events::merge::Shape;
use fasti_policy::fields::{Kind, Scope, TERMS, Term};
use fasti_policy::{amendments, marks};
use jiff::civil::date;

/// "Merging values" in `docs/protocol.md`.
fn specified_shape(term: &Term) -> Option<Shape> {
    match term.kind {
        Kind::Text => Some(Shape::Text),
        Kind::Offices => Some(Shape::Audience),
        Kind::Stay => Some(Shape::Stay),
        Kind::Documents => Some(Shape::Documents),
        Kind::Meeting => Some(Shape::Meeting),
        Kind::Id
        | Kind::Day
        | Kind::LastDay
        | Kind::Deadlines
        | Kind::Moves
        | Kind::Amendments
        | Kind::Review
        | Kind::Internal => None,
    }
}

fn shape_in_amendment(name: &str) -> Option<Shape> {
    Shape::of(&amendments::path_in(date(2025, 1, 1), name))
}

#[test]
fn no_term_or_mark_of_an_amendment_merges_as_a_custom_field() {
    for term in TERMS.iter().filter(|term| term.scope == Scope::Dated) {
        assert_eq!(shape_in_amendment(term.name), specified_shape(term), "{}", term.name);
    }
    for mark in [marks::EDITED, marks::REMOVED] {
        assert_eq!(shape_in_amendment(mark), None, "{mark}");
    }
    assert_eq!(shape_in_amendment("limit"), Some(Shape::Custom));
}

#[test]
fn the_original_terms_merge_by_their_kind() {
    for term in TERMS {
        let path = if term.member.is_empty() { term.name.to_owned() } else { term.path() };
        // A title merges only in an amendment, and a stay is always one.
        let expected =
            specified_shape(term).filter(|shape| !matches!(shape, Shape::Text | Shape::Stay));
        assert_eq!(Shape::of(&path), expected, "{path}");
    }
}
