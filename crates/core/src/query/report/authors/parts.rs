//! Finds the edit that introduced each part of a value. An edit stores a whole value, which can have other authors' parts.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{Flat, Leaf};
use fasti_events::merge;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::Scope;

/// The history of one part, up to some edit.
#[derive(Default)]
struct Origin {
    added: Option<Index>,
    removed: Option<Index>,
}

/// The edits that introduced the parts of each field. Those that only restore or carry values introduce nothing.
pub(super) fn origins<'a>(
    scope: Scope<'_>,
    mut edits: Vec<Index>,
    fields: &'a Flat,
) -> BTreeMap<&'a str, BTreeSet<Index>> {
    let graph = scope.log.graph();
    let rules = scope.calendars.documents().rules(graph);
    let parts = |path: &str, leaf: &Leaf| merge::parts(path, &leaf.to_json());
    let mut all = BTreeMap::from_iter(fields.iter().map(|(path, leaf)| {
        let unknown = parts(path, leaf).into_iter().map(|part| (part, Origin::default()));
        (path.as_str(), Vec::from_iter(unknown))
    }));
    // Ancestors come first, in the same order on every node.
    edits.sort_by_cached_key(|at| (graph.node(*at).counter, graph.node(*at).hash));
    for at in edits {
        let is_authored = rules.authorship(at).cause == Cause::Authored;
        let follows = |other: Index| graph.is_ancestor(other, &[at]);
        for (path, leaf) in edit_of(graph, at).into_iter().flat_map(|edit| edit.fields) {
            let Some(origins) = all.get_mut(path.as_str()) else { continue };
            let written = leaf.map(|leaf| parts(&path, &leaf)).unwrap_or_default();
            for (part, Origin { added, removed }) in origins {
                if !written.contains(part) {
                    *removed = removed.or_else(|| added.is_some_and(follows).then_some(at));
                } else if (removed.take().is_some_and(follows) || added.is_none()) && is_authored {
                    *added = Some(at);
                }
            }
        }
    }
    let writers = |parts: Vec<(String, Origin)>| {
        parts.into_iter().filter_map(|(_, origin)| origin.added).collect()
    };
    all.into_iter().map(|(path, parts)| (path, writers(parts))).collect()
}
