//! An index of the fields that each of an event's entries writes. It tells a rule which bodies it need not read.
//!
//! A footprint depends only on its entry's body, and has neither values nor a verdict. So a late edit, a removal or a new
//! day cannot make it wrong. Paths and names are users' data, so an erasure [removes](remove) the stored footprints. Any
//! that are missing are read from their entries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use fasti_base::disk::{Pages, Table};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::Statement;
use serde::{Deserialize, Serialize};

use super::past::Past;

/// In [`Table::Meta`], followed by an [`About`] and a big-endian number: a [`Row`].
pub(crate) const ROWS: &[u8] = b"footprints/";

const ENTRIES_PER_ROW: usize = 64;

/// An entry without its values. A user's repeated edits of one text all have the same footprint.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Footprint {
    /// The entry's branch in the graph.
    branch: u32,
    /// The user or system that asked for the entry.
    pub person: Option<String>,
    /// False for any other statement about the event, such as an approval.
    pub is_edit: bool,
    /// Whether its annotation has the other result of a merge.
    pub(crate) has_rival: bool,
    /// Sorted, like `removed` and the fields of every valid edit.
    set: Vec<String>,
    pub(crate) removed: Vec<String>,
}

/// An event's entries that have a body, with any verdict, grouped by footprint.
#[derive(Clone, Default)]
pub struct Footprints {
    /// The entries of a group share a branch, so each descends from all earlier ones.
    groups: BTreeMap<Footprint, Vec<Index>>,
    /// Ancestors first.
    edits: Vec<Index>,
    /// The number of the event's entries that were examined.
    count: usize,
    /// Whether each edit descends from the previous one.
    is_linear: OnceLock<bool>,
}

/// The footprints of consecutive entries about one event.
#[derive(Default, Serialize, Deserialize)]
struct Row {
    distinct: Vec<Footprint>,
    /// Each entry's position in `distinct`. `None` if it had no body, which may still arrive.
    positions: Vec<Option<usize>>,
}

impl Footprint {
    /// The paths that it sets or removes.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.set.iter().chain(&self.removed).map(String::as_str)
    }

    /// Whether the entry sets or removes the field at exactly this path.
    pub fn writes(&self, path: &str) -> bool {
        [&self.set, &self.removed]
            .iter()
            .any(|paths| paths.binary_search_by_key(&path, String::as_str).is_ok())
    }

    fn read(graph: &Graph, at: Index) -> Option<Self> {
        let node = graph.node(at);
        let body = graph.body(at)?;
        let (statement, annotation) =
            Statement::decode_annotated(node.kind, &body.statement).ok()?;
        let notes = annotation.unwrap_or_default().fields;

        let mut footprint = Self {
            branch: node.branch,
            person: (!body.person.is_empty()).then(|| body.person.into()),
            is_edit: matches!(statement, Statement::Edit(_)),
            has_rival: notes.values().any(|note| note.rival.is_some()),
            set: Vec::new(),
            removed: Vec::new(),
        };
        if let Statement::Edit(edit) = statement {
            for (path, leaf) in edit.fields {
                match leaf {
                    Some(_) => footprint.set.push(path),
                    None => footprint.removed.push(path),
                }
            }
        }
        Some(footprint)
    }
}

impl Footprints {
    /// Each footprint with its entries, of which each descends from the previous one.
    pub fn groups(&self) -> impl Iterator<Item = (&Footprint, &[Index])> {
        self.groups.iter().map(|(footprint, entries)| (footprint, &entries[..]))
    }

    /// `None` for an entry without a body, or about another event.
    pub fn of(&self, at: Index) -> Option<&Footprint> {
        let group = self.groups().find(|(_, entries)| entries.binary_search(&at).is_ok());
        group.map(|(footprint, _)| footprint)
    }

    /// The entries with a selected footprint, in order of arrival.
    pub fn matching(&self, selects: impl Fn(&Footprint) -> bool) -> Vec<Index> {
        let mut found = Vec::new();
        for (_, entries) in self.groups().filter(|(footprint, _)| selects(footprint)) {
            found.extend_from_slice(entries);
        }
        found.sort_unstable();
        found
    }

    /// Like [`Self::matching`], without the `known` entries and their ancestors.
    pub fn matching_after(
        &self,
        graph: &Graph,
        known: &[Index],
        selects: impl Fn(&Footprint) -> bool,
    ) -> Vec<Index> {
        let mut found = Vec::new();
        for (_, entries) in self.groups().filter(|(footprint, _)| selects(footprint)) {
            found.extend(after(graph, known, entries));
        }
        found.sort_unstable();
        found
    }

    /// Whether two of the included edits are concurrent.
    pub(super) fn has_concurrent_edits(
        &self,
        graph: &Graph,
        includes: &dyn Fn(Index) -> bool,
    ) -> bool {
        let is_chain = |includes: &dyn Fn(Index) -> bool| {
            let newest_first = self.edits.iter().rev().filter(|at| includes(**at));
            newest_first.is_sorted_by(|new, old| graph.is_ancestor(**old, &[**new]))
        };
        let is_linear = *self.is_linear.get_or_init(|| is_chain(&|_| true));
        !is_linear && !is_chain(includes)
    }

    /// The included edits that write a selected path, unless an included descendant `replaces` that path's values.
    pub(super) fn live(
        &self,
        graph: &Graph,
        includes: &dyn Fn(Index) -> bool,
        selects: &dyn Fn(&str) -> bool,
        replaces: &dyn Fn(&Footprint, &str) -> bool,
    ) -> BTreeSet<Index> {
        // In a group whose writes replace a path's values, only the last entry can be live. In other groups, any can.
        let mut replacing: BTreeMap<&str, Vec<Index>> = BTreeMap::new();
        let mut adding = Vec::new();
        for (footprint, entries) in self.groups().filter(|(group, _)| group.paths().any(selects)) {
            let Some(&last) = entries.iter().rfind(|at| includes(**at)) else { continue };
            for path in footprint.paths().filter(|path| selects(path)) {
                if replaces(footprint, path) {
                    add_head(graph, replacing.entry(path).or_default(), last);
                } else {
                    adding.push((path, entries));
                }
            }
        }

        let mut live = BTreeSet::from_iter(replacing.values().flatten().copied());
        for (path, entries) in adding {
            let heads = replacing.get(path).map_or(&[][..], Vec::as_slice);
            live.extend(after(graph, heads, entries).filter(|at| includes(*at)));
        }
        live
    }

    /// `entries` are all entries about the event, in order of arrival.
    pub(super) fn load(pages: &Pages, graph: &Graph, about: &About, entries: &[Index]) -> Self {
        let mut footprints = Self::default();
        for (number, entries) in entries.chunks(ENTRIES_PER_ROW).enumerate() {
            footprints.add(Row::read(pages, about, number).completed(graph, entries), entries);
        }
        footprints
    }

    /// Reads the bodies of those of the event's `entries` that it has not examined yet.
    pub(super) fn extended(mut self, graph: &Graph, entries: &[Index]) -> Self {
        for entries in entries[self.count..].chunks(ENTRIES_PER_ROW) {
            self.add(Row::default().completed(graph, entries), entries);
        }
        self
    }

    fn add(&mut self, row: Row, entries: &[Index]) {
        let mut groups =
            Vec::from_iter(row.distinct.into_iter().map(|footprint| (footprint, Vec::new())));
        for (&at, position) in entries.iter().zip(row.positions) {
            let Some((footprint, group)) = position.and_then(|nth| groups.get_mut(nth)) else {
                continue;
            };
            group.push(at);
            if footprint.is_edit {
                self.edits.push(at);
            }
        }

        for (footprint, group) in groups {
            self.groups.entry(footprint).or_default().extend(group);
        }
        self.count += entries.len();
        self.is_linear.take();
    }
}

impl Row {
    fn read(pages: &Pages, about: &About, number: usize) -> Self {
        pages.read_as(Table::Meta, &key(about, number)).unwrap_or_default()
    }

    /// Adds the footprints that it lacks.
    fn completed(mut self, graph: &Graph, entries: &[Index]) -> Self {
        self.positions.resize(entries.len(), None);
        for (position, &at) in self.positions.iter_mut().zip(entries) {
            if position.is_some() {
                continue;
            }
            let Some(footprint) = Footprint::read(graph, at) else { continue };

            let known = self.distinct.iter().position(|known| *known == footprint);
            *position = Some(known.unwrap_or(self.distinct.len()));
            if known.is_none() {
                self.distinct.push(footprint);
            }
        }
        self
    }
}

/// Completes an event's last stored row, and adds the later ones.
pub(super) fn store(pages: &mut Pages, graph: &Graph, about: &About, past: &Past) {
    let row_count = (past.count as usize).div_ceil(ENTRIES_PER_ROW);
    let first = (0..row_count).rfind(|number| has_row(pages, about, *number)).unwrap_or(0);
    let rest = past.after(pages, about, (first * ENTRIES_PER_ROW) as u32);
    let entries = Vec::from_iter(rest.iter().map(|entry| entry.at));

    for (number, entries) in (first..).zip(entries.chunks(ENTRIES_PER_ROW)) {
        let row = Row::read(pages, about, number).completed(graph, entries);
        pages.put_as(Table::Meta, &key(about, number), &row);
    }
}

pub(super) fn remove(pages: &mut Pages, about: &About) {
    pages.remove_all(Table::Meta, &[ROWS, &about.0].concat());
}

fn has_row(pages: &Pages, about: &About, number: usize) -> bool {
    pages.read(Table::Meta, &key(about, number)).is_some()
}

fn key(about: &About, number: usize) -> Vec<u8> {
    [ROWS, &about.0, &(number as u32).to_be_bytes()].concat()
}

/// A group's entries without the `known` ones and their ancestors, newest first.
fn after(graph: &Graph, known: &[Index], group: &[Index]) -> impl Iterator<Item = Index> {
    group.iter().rev().copied().take_while(move |at| !graph.is_ancestor(*at, known))
}

/// Keeps only the entries that no other one descends from.
fn add_head(graph: &Graph, heads: &mut Vec<Index>, new: Index) {
    if !graph.is_ancestor(new, heads) {
        heads.retain(|old| !graph.is_ancestor(*old, &[new]));
        heads.push(new);
    }
}
