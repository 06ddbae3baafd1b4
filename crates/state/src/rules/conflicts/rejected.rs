//! The conflicts between a rejection and a concurrent edit. That edit can have the rejected passages, so they block approval.
//!
//! A rejection is written together with an edit that restores the adopted values. For example, an approver rejects a new sentence
//! while Denver, which has not heard of that, edits the same sentence. Denver's text still has the rejected wording.
//!
//! - A path is contested if its field has a conflict.
//! - Each part of the policy, such as the dates or one field of an amendment, is a group of paths with a key that names it.
//! - Each edit of an amendment writes its mark `EDITED`, and each removal its mark `REMOVED`. A conflict between the two is listed
//!   at the path of `REMOVED`.

use fasti_events::event::{AMENDMENTS, Leaf};
use fasti_events::merge::Shape;
use fasti_model::decisions::StatementKind;
use fasti_policy::amendments::{ORIGINAL, locate, path_in};
use fasti_policy::{marks, selection};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use super::labels;
use super::sides::{self, Side};
use crate::calendars::documents::edit_of;
use crate::rules::adoption::{Scope, matching};
use crate::rules::history;

/// A conflict in an amendment, or in a text or list, that one of its authors edited without knowing of its rejection.
pub struct Rejected {
    /// The stored path of the conflicting value.
    pub path: String,
    /// `None` for the original terms.
    pub amendment: Option<Date>,
    /// The edit that reverted the rejected change.
    pub revert: Index,
}

impl Rejected {
    /// The sentence that explains the conflict to users.
    pub fn problem(&self, uid: &str) -> String {
        let subject = match marks::removal(&self.path) {
            Some(day) => format!("the amendment from {day}"),
            None => format!("a change to {:?}", labels::of_field(uid, &self.path)),
        };
        format!("{subject} was rejected while another office edited it")
    }
}

/// A policy's conflicts of this kind. Uses no stored list of conflicts, and merges the history only if an edit is concurrent
/// with a rejection.
pub fn find(scope: Scope<'_>, uid: &str) -> Vec<Rejected> {
    let reverts = concurrent_reverts(scope, uid);
    if reverts.is_empty() {
        return Vec::new();
    }

    let contested = history::contested_at(scope.state, uid, scope.includes);
    // Fasti chooses the values of bookkeeping fields, such as the review state, so their conflicts need no decision.
    let paths = contested.into_iter().filter(|path| !marks::is_bookkeeping(path));
    paths.filter_map(|path| at_path(scope, uid, path, &reverts)).collect()
}

/// The conflict at a contested path, if one of the `reverts` takes part in it.
fn at_path(scope: Scope<'_>, uid: &str, path: String, reverts: &[Index]) -> Option<Rejected> {
    let part_key = selection::key_of(&path)?;
    let sides = sides::of(scope, uid, &path);
    if !may_keep_rejected_content(&path, &sides) {
        return None;
    }

    let mut writers = Vec::from_iter(sides.iter().map(|(at, _)| *at));
    if let Some(day) = marks::removal(&path) {
        // The removal of an amendment competes with the edits of that amendment.
        writers.extend(sides::writers(scope, uid, &path_in(day, marks::EDITED)));
    }
    let competes = |revert: Index| {
        writers.iter().any(|at| *at == revert || scope.state.log.is_concurrent(*at, &[revert]))
    };
    let revert =
        reverts.iter().copied().rfind(|at| competes(*at) && writes_part(scope, *at, &part_key))?;

    let amendment = locate(&path).map(|(day, _)| day).filter(|day| *day != ORIGINAL);
    Some(Rejected { path, amendment, revert })
}

/// Whether an edit of this field can bring back rejected content that its author did not write.
///
/// An edit of one sentence or list item stores the others again, and an edit of one field of an amendment keeps the whole
/// amendment. A plain value elsewhere is replaced entirely: if $50 is rejected while Denver writes $60, nothing of the $50
/// remains, so that is an ordinary conflict.
fn may_keep_rejected_content(path: &str, sides: &[Side]) -> bool {
    // Only a field with a shape merges piece by piece, and a text of one sentence has no pieces.
    let is_divisible =
        |leaf: &Leaf| Shape::of(path).is_some_and(|shape| shape.has_parts(&leaf.to_json()));
    let mut values = sides.iter().flat_map(|(_, leaf)| leaf);
    path.starts_with(AMENDMENTS) || values.any(is_divisible)
}

/// Whether an edit writes the part of a policy that has this key, or a part that contains it.
fn writes_part(scope: Scope<'_>, edit: Index, key: &str) -> bool {
    let fields = edit_of(scope.state.log.graph(), edit).into_iter().flat_map(|edit| edit.fields);
    let mut written = fields.filter_map(|(path, _)| selection::key_of(&path));
    written.any(|part| selection::covers(&part, key))
}

/// The reverts that some other edit is concurrent with.
fn concurrent_reverts(scope: Scope<'_>, uid: &str) -> Vec<Index> {
    let statements = scope.statements(uid);
    let rejections = Vec::from_iter(matching(&statements, |kind| {
        matches!(kind, StatementKind::Rejected { .. })
    }));
    if rejections.is_empty() {
        return Vec::new();
    }

    let edits = scope.edits(uid);
    let is_linear = edits.is_sorted_by(|old, new| scope.precedes(*old, *new));
    if is_linear {
        return Vec::new();
    }

    let is_concurrent_revert = |edit: &Index| {
        rejections.iter().any(|at| scope.is_written_with(*edit, *at))
            && edits.iter().any(|other| scope.state.log.is_concurrent(*other, &[*edit]))
    };
    edits.iter().copied().filter(is_concurrent_revert).collect()
}
