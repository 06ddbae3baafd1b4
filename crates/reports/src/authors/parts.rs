//! Finds the edit that introduced each sentence of a text, or each item of a list. An edit stores a whole value, which can have
//! other authors' sentences or items.
//!
//! For example, Boston writes two sentences, and Denver changes the second. Denver's edit stores both, but only repeats the first,
//! so both edits count as having written the text.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use fasti_base::level::Level;
use fasti_events::event::Leaf;
use fasti_events::merge;
use fasti_policy::amendments::path_in;
use fasti_policy::marks;
use fasti_replication::log::graph::{Graph, Index};
use fasti_state::calendars::documents::edit_of;
use fasti_state::calendars::documents::ranking::Rules;

use super::Field;

/// The writes that led to one field's reported value, ancestors first.
struct History<'a> {
    field: &'a Field,
    /// The feature level whose rules split its values into parts.
    level: Level,
    /// The distinct parts of the value, in its order.
    parts: Vec<String>,
    /// The position of each part in `parts`.
    positions: BTreeMap<String, usize>,
    writes: Vec<Write>,
}

/// One edit's value for the field.
struct Write {
    at: Index,
    /// Whether it has each of the reported value's parts.
    has: Vec<bool>,
    /// Equal for writes with equal values.
    digest: u64,
}

/// The edits that introduced the parts of each field. Only those that `is_authored` accepts can introduce any.
pub(super) fn origins<'a>(
    graph: &Graph,
    rules: Rules<'_>,
    mut edits: Vec<Index>,
    fields: impl Iterator<Item = &'a Field>,
    is_authored: &dyn Fn(Index) -> bool,
) -> BTreeMap<&'a str, BTreeSet<Index>> {
    let mut fields = fields.peekable();
    if fields.peek().is_none() {
        return BTreeMap::new();
    }
    // The order of arrival differs between nodes.
    edits.sort_by_cached_key(|at| (graph.node(*at).counter, graph.node(*at).hash));

    let mut all = empty_histories(graph, rules, &edits, fields);
    for at in edits {
        for (path, leaf) in edit_of(graph, at).into_iter().flat_map(|edit| edit.fields) {
            // A mark removes a whole amendment.
            if leaf.is_some()
                && let Some(day) = marks::removal(&path)
            {
                let prefix = path_in(day, "");
                for (_, history) in all.iter_mut().filter(|(other, _)| other.starts_with(&prefix)) {
                    history.push(graph, at, None);
                }
            } else if let Some(history) = all.get_mut(path.as_str()) {
                history.push(graph, at, leaf);
            }
        }
    }
    all.into_iter().map(|(path, history)| (path, history.origins(graph, is_authored))).collect()
}

/// Starts a history for each field, by its path.
fn empty_histories<'a>(
    graph: &Graph,
    rules: Rules<'_>,
    edits: &[Index],
    fields: impl Iterator<Item = &'a Field>,
) -> BTreeMap<&'a str, History<'a>> {
    // Fields with the same last edit have the same level.
    let mut levels = BTreeMap::new();
    let mut histories = BTreeMap::new();
    for field in fields {
        let last = field.last.or(edits.last().copied());
        // The value can be a merge with any edit that its last one did not know.
        let is_side = |at: &Index| Some(*at) == last || !graph.is_ancestor(*at, last.as_slice());
        let lowest = || rules.lowest_level(edits.iter().copied().filter(is_side));
        let level = *levels.entry(last).or_insert_with(lowest);
        histories.insert(field.path.as_str(), History::new(field, level));
    }
    histories
}

impl<'a> History<'a> {
    fn new(field: &'a Field, level: Level) -> Self {
        let mut parts = Vec::new();
        let mut positions = BTreeMap::new();
        for part in merge::parts(level, &field.path, &field.value.to_json()) {
            positions.entry(part.into_owned()).or_insert_with_key(|part: &String| {
                parts.push(part.clone());
                parts.len() - 1
            });
        }
        Self { field, level, parts, positions, writes: Vec::new() }
    }

    /// Records the value that the edit `at` wrote. `None` if it removed the field.
    fn push(&mut self, graph: &Graph, at: Index, value: Option<Leaf>) {
        // Later writes are pending or were rejected.
        if self.field.last.is_some_and(|last| last != at && graph.is_ancestor(last, &[at])) {
            return;
        }

        let value = value.map(|leaf| leaf.to_json());
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);

        let mut has = vec![false; self.parts.len()];
        let mut next = 0;
        for part in value.iter().flat_map(|value| merge::parts(self.level, &self.field.path, value))
        {
            // Most parts keep their order, which spares a search.
            let in_order = self.parts.get(next).is_some_and(|own| *own == part).then_some(next);
            if let Some(position) = in_order.or_else(|| self.positions.get(&*part).copied()) {
                has[position] = true;
                next = position + 1;
            }
        }
        self.writes.push(Write { at, has, digest: hasher.finish() });
    }

    /// Follows each part back from the last write that has it, to the write that did not inherit it.
    fn origins(&self, graph: &Graph, is_authored: &dyn Fn(Index) -> bool) -> BTreeSet<Index> {
        // The parts that are still being followed, by the position of the write that they have reached.
        let mut open: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for part in 0..self.parts.len() {
            if let Some(last) = self.writes.iter().rposition(|write| write.has[part]) {
                open.entry(last).or_default().push(part);
            }
        }

        let mut origins = BTreeSet::new();
        while let Some((position, mut parts)) = open.pop_last() {
            let write = &self.writes[position];
            let is_own = is_authored(write.at);
            let earlier = &self.writes[..position];
            let earlier = if is_own { earlier } else { write.up_to_original(graph, earlier) };

            // Pass each part on to the latest write from which this one inherited it.
            for (source, old) in earlier.iter().enumerate().rev() {
                // An author inherits only from a write that was still current. Typing a removed sentence again introduces it.
                let replaces =
                    |other: &Write| old.precedes(graph, other) && other.precedes(graph, write);
                let is_out_of_reach = || is_own && earlier[source + 1..].iter().any(replaces);
                let shares_part = parts.iter().any(|part| old.has[*part]);
                if shares_part && old.precedes(graph, write) && !is_out_of_reach() {
                    let inherited = parts.extract_if(.., |part| old.has[*part]);
                    open.entry(source).or_default().extend(inherited);
                }
                if parts.is_empty() {
                    break;
                }
            }

            // This write introduced the parts that remain.
            if is_own && !parts.is_empty() {
                origins.insert(write.at);
            }
        }
        origins
    }
}

impl Write {
    fn precedes(&self, graph: &Graph, other: &Self) -> bool {
        graph.is_ancestor(self.at, &[other.at])
    }

    /// If this write restores the value of an `earlier` one, the writes up to that. A restored value has the authors that it had then.
    fn up_to_original<'a>(&self, graph: &Graph, earlier: &'a [Self]) -> &'a [Self] {
        let is_original = |old: &Self| old.digest == self.digest && old.precedes(graph, self);
        match earlier.iter().rposition(is_original) {
            Some(original) => &earlier[..=original],
            None => earlier,
        }
    }
}
