//! Reads the text conflicts that edits left open.
//!
//! Denver writes "Pay $10" while Boston writes "Pay $20". Austin has both edits, and corrects a typo in another sentence. Its
//! edit replaces both values, but decides nothing about the amount. So it has an [`undecided::mark`] that names the two edits,
//! and stores the text with the other amount as its rival. This module turns those back into the two sides of a conflict.
//!
//! A [`Side`] is a value with the [`Index`] of its edit in the log. The rival is stored in the edit's [`Annotation`].

use std::collections::BTreeSet;

use fasti_events::event::{Leaf, LeafExt as _};
use fasti_events::merge::Shape;
use fasti_events::{overwrite, undecided};
use fasti_policy::carry;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;

use super::edits::{Edits, Side};

/// A conflict that an edit left open.
struct OpenConflict {
    /// The edit that first wrote the value which is shown.
    shown_origin: Index,
    /// The edit that first wrote the other value.
    rival_origin: Index,
    rival: Leaf,
}

/// The origins that an edit names for a field. Each must be one of its accepted ancestors.
pub(crate) fn origins<const N: usize>(
    edits: &Edits<'_>,
    at: Index,
    path: &str,
) -> Option<[Index; N]> {
    let graph = edits.rules.graph;
    let fields = edits.set.read(at)?.fields;
    let named = undecided::origins::<N>(path, fields.iter().map(|(path, _)| path))?;

    let is_valid = |origin: &Index| {
        edits.rules.lowest_level([at]) >= undecided::LEVEL
            && edits.set.entries.contains(origin)
            && graph.is_ancestor(*origin, &[at])
            && edits.set.read(*origin).is_some()
    };
    let found = named.iter().filter_map(|origin| graph.index_by_prefix(origin));
    Vec::from_iter(found.filter(is_valid)).try_into().ok()
}

/// The fields with a conflict that an edit left open.
pub fn paths(edits: &Edits<'_>) -> BTreeSet<String> {
    let with_rivals =
        edits.set.with_rivals().into_iter().filter(|at| edits.rules.authorship(*at).has_rival);
    let notes = with_rivals.flat_map(|at| Annotation::read(edits.rules.graph, at).fields);
    let mut paths = BTreeSet::from_iter(notes.filter_map(|(path, note)| note.rival.map(|_| path)));

    paths.retain(|path| {
        Shape::of(path).is_some() && !open_conflicts(edits, path, &edits.variants(path)).is_empty()
    });
    paths
}

/// Adds the values that the edits of these sides left open, under their original authors.
pub(crate) fn complete(edits: &Edits<'_>, path: &str, mut sides: Vec<Side>) -> Vec<Side> {
    let conflicts = open_conflicts(edits, path, &sides);

    // Sides with equal values are one side of the open conflict. It is Denver's, although Austin wrote it last.
    if let Some(conflict) = conflicts.first()
        && sides.windows(2).all(|pair| pair[0].1 == pair[1].1)
    {
        sides.truncate(1);
        sides[0].0 = conflict.shown_origin;
    }

    for OpenConflict { rival_origin, rival, .. } in conflicts {
        let is_listed = sides
            .iter()
            .any(|(edit, value)| *edit == rival_origin || value.as_ref() == Some(&rival));
        if !is_listed {
            sides.push((rival_origin, Some(rival)));
        }
    }
    sides
}

/// The conflicts that one of these sides left open, and that none has ended.
fn open_conflicts(edits: &Edits<'_>, path: &str, sides: &[Side]) -> Vec<OpenConflict> {
    sides
        .iter()
        .filter_map(|side| left_open_by(edits, path, side))
        .filter(|conflict| !sides.iter().any(|side| ends(edits, path, side, conflict)))
        .collect()
}

fn left_open_by(edits: &Edits<'_>, path: &str, (edit, value): &Side) -> Option<OpenConflict> {
    if !edits.rules.authorship(*edit).has_rival {
        return None;
    }
    let [shown_origin, rival_origin] = origins(edits, *edit, path)?;
    let note = Annotation::read(edits.rules.graph, *edit).fields.remove(path)?;
    let stored_rival = note.rival?.to_json();

    // The rival also gets the edits that this side has merged with since. Otherwise, choosing it would undo them.
    let as_written = field_edit(edits, *edit, path).flatten()?.to_json();
    let as_merged = value.as_ref()?.to_json();
    let level = edits.rules.lowest_level([*edit]);
    let rival = match carry::variants(level, Shape::Text, &as_written, &as_merged, &stored_rival) {
        Some([updated_rival, _]) => updated_rival,
        None => stored_rival,
    };

    Some(OpenConflict { shown_origin, rival_origin, rival: Leaf::of(&rival)? })
}

/// A side ends a conflict if it has the rival's value, or if its edit follows both origins without a mark that keeps it open.
fn ends(edits: &Edits<'_>, path: &str, (edit, value): &Side, conflict: &OpenConflict) -> bool {
    if value.as_ref() == Some(&conflict.rival) {
        return true;
    }

    let graph = edits.rules.graph;
    graph.is_ancestor(conflict.shown_origin, &[*edit])
        && graph.is_ancestor(conflict.rival_origin, &[*edit])
        && origins::<2>(edits, *edit, path).is_none()
        && field_edit(edits, *edit, &overwrite::mark(path)).is_none()
}

/// What an edit did to a field: `None` if it did not touch it, and `Some(None)` if it removed it.
fn field_edit(edits: &Edits<'_>, edit: Index, path: &str) -> Option<Option<Leaf>> {
    let fields = edits.set.read(edit)?.fields;
    fields.into_iter().find(|(other, _)| other == path).map(|(_, value)| value)
}
