//! Finds the bases of a field's concurrent values in an event's history, and merges the values, from level 4 on.

use std::collections::BTreeSet;

use fasti_base::level::Level;
use fasti_events::event::Leaf;
use fasti_events::event::LeafExt as _;
use fasti_events::merge::{self, BLOCKS_LEVEL, PARTS_LEVEL, SIDES_MAX, Shape};
use fasti_policy::amendments::{ORIGINAL, locate, path_in};
use fasti_policy::{marks, text};
use fasti_replication::log::graph::Index;
use serde_json::Value;

use super::edit_set::EditSet;
use super::ranking::Rules;

/// The limit on nested bases: a base can be the merge of concurrent values, which has a base of its own.
const DEPTH_MAX: usize = 4;

/// An edit and the value that it wrote. A removal is null.
type Side = (Index, Value);

/// The accepted edits of one event, or some of them.
pub(super) struct Ancestry<'a> {
    pub(super) rules: Rules<'a>,
    pub(super) set: EditSet<'a>,
}

/// Sides that are merged with each other, newest first.
struct Group {
    writers: Vec<Index>,
    variants: Vec<Value>,
}

/// How far the search for a base has descended.
#[derive(Clone, Copy)]
struct Search {
    depth: usize,
    /// The level of the outermost merge.
    level: Level,
}

/// Why sides do not merge.
enum Failure {
    /// They clash whole, so users saw their own values.
    Clash,
    /// Their base is beyond [`DEPTH_MAX`]. Users may have seen a merge of them.
    TooDeep,
}

impl Ancestry<'_> {
    /// What each of these sides becomes. They are newest first. `None` if they clash whole.
    pub(super) fn merge(&self, path: &str, sides: Vec<Side>) -> Option<Vec<Value>> {
        let level = self.rules.lowest_level(sides.iter().map(|(at, _)| *at));
        self.merge_at(path, sides, Search { depth: 0, level }).ok()
    }

    /// The merge of a field's live values with a concurrent removal, if that counts as an empty set and nothing clashes.
    pub(super) fn merge_with_removal(&self, path: &str) -> Option<Leaf> {
        let sides = self.latest_writes(path, &|_| true);
        let removals = sides.iter().filter(|(_, value)| value.is_null()).count();
        if Shape::of(path) != Some(Shape::Documents) || [0, sides.len()].contains(&removals) {
            return None;
        }
        let variants = self.merge(path, sides)?;
        variants.windows(2).all(|pair| pair[0] == pair[1]).then(|| Leaf::of(&variants[0]))?
    }

    /// Sides that share more history than the others merge first, so that neither revives what the other has undone.
    fn merge_at(
        &self,
        path: &str,
        sides: Vec<Side>,
        search: Search,
    ) -> Result<Vec<Value>, Failure> {
        let shape = Shape::of(path).ok_or(Failure::Clash)?;
        let order = Vec::from_iter(sides.iter().map(|(at, _)| *at));
        let level = self.rules.lowest_level(order.iter().copied());
        if order.len() > SIDES_MAX || level < PARTS_LEVEL {
            return Err(Failure::Clash);
        }
        if sides.windows(2).all(|pair| pair[0].1 == pair[1].1) {
            return Ok(sides.into_iter().map(|(_, value)| value).collect());
        }
        if !sides.iter().all(|(_, value)| shape.accepts(value)) {
            return Err(Failure::Clash);
        }
        let deeper = Search { depth: search.depth + 1, ..search };
        let group = |(at, value)| Group { writers: vec![at], variants: vec![value] };
        let mut groups = Vec::from_iter(sides.into_iter().map(group));
        while groups.len() > 1 {
            let closest = self.closest(path, &groups);
            let members = Vec::from_iter(closest.iter().map(|index| &groups[*index]));
            let bases = self.values(path, &|at| self.is_common(at, &members), deeper)?;
            // A side that kept one value of a conflict made a decision, so it must differ from the base.
            let is_kept =
                |value: &Value| members.iter().any(|group| group.variants.contains(value));
            let base = bases.iter().find(|base| bases.len() == 1 || !is_kept(base));
            let joined = base.and_then(|base| Group::join(level, shape, base, &members));
            closest[1..].iter().rev().for_each(|index| drop(groups.remove(*index)));
            groups[closest[0]] = joined.ok_or(Failure::Clash)?;
        }
        let Group { writers, variants } = groups.pop().ok_or(Failure::Clash)?;
        let variant = |at| Some(variants[writers.iter().position(|other| other == at)?].clone());
        order.iter().map(variant).collect::<Option<_>>().ok_or(Failure::Clash)
    }

    /// The positions of the groups that have the latest common write, ascending.
    fn closest(&self, path: &str, groups: &[Group]) -> Vec<usize> {
        if groups.len() == 2 {
            return vec![0, 1];
        }
        let shared = |a: usize, b: usize| {
            let writes =
                self.latest_writes(path, &|at| self.is_common(at, &[&groups[a], &groups[b]]));
            let key = |(at, _): Side| {
                let node = self.rules.graph.node(at);
                (node.counter, node.hash)
            };
            let mut keys = Vec::from_iter(writes.into_iter().map(key));
            keys.sort_by(|a, b| b.cmp(a));
            keys
        };
        let pairs = (0..groups.len()).flat_map(|a| (a + 1..groups.len()).map(move |b| (a, b)));
        let pairs = Vec::from_iter(pairs.map(|(a, b)| (shared(a, b), a, b)));
        // Of equal pairs, the first one counts.
        let Some((latest, first, _)) = pairs.iter().rev().max_by_key(|(keys, ..)| keys) else {
            return Vec::new();
        };
        let others = pairs.iter().filter(|(keys, a, _)| keys == latest && a == first);
        [*first].into_iter().chain(others.map(|(.., b)| *b)).collect()
    }

    fn is_common(&self, at: Index, groups: &[&Group]) -> bool {
        groups.iter().all(|group| self.rules.graph.is_ancestor(at, &group.writers))
    }

    /// The distinct values that some edits merge to, newest first. An amendment without the field has those of the
    /// preceding period, and an absent field is null.
    fn values(
        &self,
        path: &str,
        within: &dyn Fn(Index) -> bool,
        search: Search,
    ) -> Result<Vec<Value>, Failure> {
        let own = self.own_values(path, within, search)?;
        let inherits = |(day, _): &(_, &str)| own.is_empty() && *day != ORIGINAL;
        let Some((day, name)) = locate(path).filter(inherits) else {
            return Ok(if own.is_empty() { vec![Value::Null] } else { own });
        };
        let is_earlier =
            |other: &str| locate(other).is_some_and(|(from, field)| from < day && field == name);
        let writers = self.set.live_within(within, &is_earlier).into_iter();
        let edits = writers.filter(|at| within(*at)).filter_map(|at| self.set.read(at));
        let mut earlier = BTreeSet::new();
        for (other, _) in edits.flat_map(|edit| edit.fields) {
            if is_earlier(&other) {
                earlier.insert(other);
            }
        }
        let mut earlier = Vec::from_iter(earlier);
        // The latest period is last, and the original text follows its copy.
        earlier.sort_by_key(|path| (locate(path).map(|(from, _)| from), path != text::COPY_PATH));
        for other in earlier.iter().rev() {
            let values = self.own_values(other, within, search)?;
            if !values.is_empty() {
                return Ok(values);
            }
        }
        Ok(vec![Value::Null])
    }

    /// Empty for an absent field, and for one of a removed amendment.
    fn own_values(
        &self,
        path: &str,
        within: &dyn Fn(Index) -> bool,
        search: Search,
    ) -> Result<Vec<Value>, Failure> {
        if let Some((day, _)) = locate(path).filter(|(day, _)| *day != ORIGINAL) {
            let edited = self.writes(&path_in(day, marks::EDITED), within);
            if edited.iter().all(|(_, leaf)| leaf.is_none()) {
                return Ok(Vec::new());
            }
        }
        let writes = self.writes(path, within);
        if writes.iter().all(|(_, leaf)| leaf.is_none()) {
            return Ok(Vec::new());
        }
        let sides = Vec::from_iter(writes.into_iter().map(side));
        if sides.windows(2).all(|pair| pair[0].1 == pair[1].1) {
            return Ok(sides.into_iter().take(1).map(|(_, value)| value).collect());
        }
        // Below level 4, the value that users saw may be the result of other rules.
        if !sides.iter().all(|(at, _)| self.rules.is_level_4(*at)) {
            return Err(Failure::Clash);
        }
        if search.depth > DEPTH_MAX {
            return Err(Failure::TooDeep);
        }
        let variants = match self.merge_at(path, sides.clone(), search) {
            Ok(variants) => variants,
            // With one side as the base, an edit that restores its wording would look like no edit.
            Err(Failure::TooDeep) if search.level >= BLOCKS_LEVEL => return Err(Failure::TooDeep),
            Err(_) => sides.into_iter().map(|(_, value)| value).collect(),
        };
        let mut distinct = Vec::new();
        for value in variants {
            if !distinct.contains(&value) {
                distinct.push(value);
            }
        }
        Ok(distinct)
    }

    pub(super) fn latest_writes(&self, path: &str, within: &dyn Fn(Index) -> bool) -> Vec<Side> {
        self.writes(path, within).into_iter().map(side).collect()
    }

    /// The writes of a field that no other one among some edits replaces, newest first.
    pub(super) fn writes(
        &self,
        path: &str,
        within: &dyn Fn(Index) -> bool,
    ) -> Vec<(Index, Option<Leaf>)> {
        let (mut writers, mut writes) = (Vec::new(), Vec::new());
        for at in self.set.live_within(within, &|other| other == path).into_iter().rev() {
            if !self.rules.graph.is_ancestor(at, &writers) && within(at) {
                let mut fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
                if let Some((_, leaf)) = fields.find(|(other, _)| other == path) {
                    writers.push(at);
                    writes.push((at, leaf));
                }
            }
        }
        self.rules.sort_newest_first(&mut writes, Some(path), |(at, _)| *at);
        writes
    }
}

impl Group {
    /// Each side merges with the newest side of each other group.
    fn join(level: Level, shape: Shape, base: &Value, groups: &[&Self]) -> Option<Self> {
        let newest = Vec::from_iter(groups.iter().map(|group| &group.variants[0]));
        let common = merge::merge_at(level, shape, base, &newest)?;
        let mut joined = Self { writers: Vec::new(), variants: Vec::new() };
        for (position, group) in groups.iter().enumerate() {
            for (writer, own) in group.writers.iter().zip(&group.variants) {
                let mut sides = newest.clone();
                sides[position] = own;
                joined.writers.push(*writer);
                joined.variants.push(match own == newest[position] {
                    true => common[position].clone(),
                    false => merge::merge_at(level, shape, base, &sides)?.swap_remove(position),
                });
            }
        }
        Some(joined)
    }
}

fn side((at, leaf): (Index, Option<Leaf>)) -> Side {
    (at, leaf.map_or(Value::Null, |leaf| leaf.to_json()))
}
