//! Reads the text conflicts that edits left open. Such an edit has an [`undecided::mark`], and the other value as its rival.

use std::collections::BTreeSet;

use fasti_events::event::{Leaf, LeafExt as _};
use fasti_events::merge::Shape;
use fasti_events::{overwrite, undecided};
use fasti_policy::carry;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;

use super::edits::{Edits, Side};

/// The origins that an edit names for a field. Each must be one of its accepted ancestors.
pub(crate) fn origins<const N: usize>(
    edits: &Edits<'_>,
    at: Index,
    path: &str,
) -> Option<[Index; N]> {
    let (graph, fields) = (edits.rules.graph, (edits.read)(at)?.fields);
    let named = undecided::origins::<N>(path, fields.iter().map(|(path, _)| path))?;
    let is_valid = |origin: &Index| {
        edits.rules.lowest_level([at]) >= undecided::LEVEL
            && edits.entries.contains(origin)
            && graph.is_ancestor(*origin, &[at])
            && (edits.read)(*origin).is_some()
    };
    let found = named.iter().filter_map(|origin| graph.index_by_prefix(origin));
    Vec::from_iter(found.filter(is_valid)).try_into().ok()
}

/// The fields with a conflict that an edit left open.
pub(crate) fn paths(edits: &Edits<'_>) -> BTreeSet<String> {
    let with_rivals = edits.entries.iter().filter(|at| edits.rules.authorship(**at).has_rival);
    let notes = with_rivals.flat_map(|at| Annotation::read(edits.rules.graph, *at).fields);
    let mut paths = BTreeSet::from_iter(notes.filter_map(|(path, note)| note.rival.map(|_| path)));
    paths.retain(|path| {
        Shape::of(path).is_some() && !rivals(edits, path, &edits.variants(path)).is_empty()
    });
    paths
}

/// Adds the values that the edits of these sides left open, under their original authors.
pub(crate) fn complete(edits: &Edits<'_>, path: &str, mut sides: Vec<Side>) -> Vec<Side> {
    let rivals = rivals(edits, path, &sides);
    if let Some(([origin, _], _)) = rivals.first()
        && sides.windows(2).all(|pair| pair[0].1 == pair[1].1)
    {
        sides.truncate(1);
        sides[0].0 = *origin;
    }
    for ([_, origin], rival) in rivals {
        if sides.iter().all(|(at, leaf)| *at != origin && leaf.as_ref() != Some(&rival)) {
            sides.push((origin, Some(rival)));
        }
    }
    sides
}

/// The origins and the other value of each conflict that one of these sides left open, and that none has ended.
fn rivals(edits: &Edits<'_>, path: &str, sides: &[Side]) -> Vec<([Index; 2], Leaf)> {
    let graph = edits.rules.graph;
    let written = |at: Index, path: &str| {
        (edits.read)(at)?.fields.into_iter().find(|(other, _)| other == path).map(|(_, leaf)| leaf)
    };
    let ends = |at: Index, conflict: [Index; 2]| {
        conflict.iter().all(|origin| graph.is_ancestor(*origin, &[at]))
            && origins::<2>(edits, at, path).is_none()
            && written(at, &overwrite::mark(path)).is_none()
    };
    let rival = |(at, merged): &Side| {
        let conflict = origins(edits, *at, path)?;
        let stored = Annotation::read(graph, *at).fields.remove(path)?.rival?.to_json();
        // The other value also gets the edits that this side has merged with since.
        let (before, after) = (written(*at, path)??.to_json(), merged.as_ref()?.to_json());
        let level = edits.rules.lowest_level([*at]);
        let variants = carry::variants(level, Shape::Text, &before, &after, &stored);
        let rival = Leaf::of(&variants.map_or(stored, |[own, _]| own))?;
        let is_open = |(at, leaf): &Side| leaf.as_ref() != Some(&rival) && !ends(*at, conflict);
        sides.iter().all(is_open).then_some((conflict, rival))
    };
    sides.iter().filter(|(at, _)| edits.rules.authorship(*at).has_rival).filter_map(rival).collect()
}
