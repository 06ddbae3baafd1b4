//! Finds the bases of a field's concurrent values in an event's history, and merges the values, from level 4 on.
//!
//! This is a three-way merge. If nothing clashes, all sides get the same variant. Some values cannot be merged by parts at all,
//! such as two numbers, and then clash as a whole.
//!
//! For example, Boston and Denver each reword a text's first paragraph, and Denver also rewords the last. Both variants have
//! Denver's last paragraph, and each keeps its own first one. Users then choose between the variants.
//!
//! [`merge::merge_at`] does that for given values and a given base. A field's [`Shape`] says how its values split into parts.
//! This file supplies the base:
//!
//! 1. It picks the sides that diverged last. If Boston and Denver both built on Erie's edit and Waco did not, it picks those two.
//! 2. It reads the field's value from only their common ancestors. If that is itself concurrent values, it merges them first.
//! 3. It joins those sides into one [`Group`], and repeats until one group is left.
//!
//! A `within` argument selects the edits that a search may use.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_base::level::Level;
use fasti_events::event::{Leaf, LeafExt as _};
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
    /// The variant of each writer, in the same order.
    variants: Vec<Value>,
}

/// Two groups, by their positions.
struct Pair {
    first: usize,
    second: usize,
    /// The latest writes that both descend from. A later one compares as greater.
    common: Vec<(u32, EntryHash)>,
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
        let is_removed_and_set = removals > 0 && removals < sides.len();
        if Shape::of(path) != Some(Shape::Documents) || !is_removed_and_set {
            return None;
        }

        let variants = self.merge(path, sides)?;
        let has_clash = variants.windows(2).any(|pair| pair[0] != pair[1]);
        if has_clash { None } else { Leaf::of(&variants[0]) }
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
        if have_one_value(&sides) {
            return Ok(sides.into_iter().map(|(_, value)| value).collect());
        }
        if !sides.iter().all(|(_, value)| shape.accepts(value)) {
            return Err(Failure::Clash);
        }

        // Each side starts as its own group. Join the closest groups until one is left.
        let deeper = Search { depth: search.depth + 1, ..search };
        let mut groups = Vec::from_iter(sides.into_iter().map(Group::of_side));
        while groups.len() > 1 {
            let closest = self.closest(path, &groups);
            let members = Vec::from_iter(closest.iter().map(|index| &groups[*index]));
            let bases = self.values(path, &|at| self.is_common(at, &members), deeper)?;
            let base = choose_base(&bases, &members).ok_or(Failure::Clash)?;
            let joined = Group::join(level, shape, base, &members).ok_or(Failure::Clash)?;

            groups[closest[0]] = joined;
            for index in closest[1..].iter().rev() {
                groups.remove(*index);
            }
        }

        let all = groups.pop().ok_or(Failure::Clash)?;
        order.iter().map(|at| all.variant_of(*at).cloned().ok_or(Failure::Clash)).collect()
    }

    /// The positions of the groups that have the latest common write, ascending.
    fn closest(&self, path: &str, groups: &[Group]) -> Vec<usize> {
        if groups.len() == 2 {
            return vec![0, 1];
        }

        let mut pairs = Vec::new();
        for (first, one) in groups.iter().enumerate() {
            for (second, other) in groups.iter().enumerate().skip(first + 1) {
                let common = self.latest_common_writes(path, &[one, other]);
                pairs.push(Pair { first, second, common });
            }
        }

        // Of equal pairs, the first one counts.
        let Some(best) = pairs.iter().rev().max_by_key(|pair| &pair.common) else {
            return Vec::new();
        };
        let equally_close =
            pairs.iter().filter(|pair| pair.first == best.first && pair.common == best.common);

        let mut positions = vec![best.first];
        positions.extend(equally_close.map(|pair| pair.second));
        positions
    }

    /// The counter and hash of each latest write that all these groups descend from, highest first.
    fn latest_common_writes(&self, path: &str, groups: &[&Group]) -> Vec<(u32, EntryHash)> {
        let mut keys = Vec::new();
        for (at, _) in self.writes(path, &|at| self.is_common(at, groups)) {
            let node = self.rules.graph.node(at);
            keys.push((node.counter, node.hash));
        }
        keys.sort_by(|a, b| b.cmp(a));
        keys
    }

    /// Whether each of these groups has a side that descends from an edit.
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
        if !own.is_empty() {
            return Ok(own);
        }

        for earlier in self.earlier_paths(path, within).iter().rev() {
            let inherited = self.own_values(earlier, within, search)?;
            if !inherited.is_empty() {
                return Ok(inherited);
            }
        }
        Ok(vec![Value::Null])
    }

    /// The paths of the same term in the periods before an amendment, with the latest last. Empty outside an amendment.
    fn earlier_paths(&self, path: &str, within: &dyn Fn(Index) -> bool) -> Vec<String> {
        let Some((day, name)) = locate(path).filter(|(day, _)| *day != ORIGINAL) else {
            return Vec::new();
        };
        let is_earlier =
            |other: &str| locate(other).is_some_and(|(from, field)| from < day && field == name);

        let writers = self.set.live_within(within, &is_earlier).into_iter();
        let edits = writers.filter(|at| within(*at)).filter_map(|at| self.set.read(at));
        let written = edits.flat_map(|edit| edit.fields).map(|(other, _)| other);
        let distinct: BTreeSet<String> = written.filter(|other| is_earlier(other)).collect();

        // The original text follows its copy.
        let mut paths = Vec::from_iter(distinct);
        paths.sort_by_key(|path| (locate(path).map(|(from, _)| from), path != text::COPY_PATH));
        paths
    }

    /// Like [`Self::values`], without inheritance. Empty for an absent field, and for one of a removed amendment.
    fn own_values(
        &self,
        path: &str,
        within: &dyn Fn(Index) -> bool,
        search: Search,
    ) -> Result<Vec<Value>, Failure> {
        // An amendment exists only while its `EDITED` mark has a live value.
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
        if have_one_value(&sides) {
            return Ok(sides.into_iter().take(1).map(|(_, value)| value).collect());
        }

        // The base is itself a merge of concurrent values.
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

    /// Like [`Self::writes`], with JSON values.
    pub(super) fn latest_writes(&self, path: &str, within: &dyn Fn(Index) -> bool) -> Vec<Side> {
        self.writes(path, within).into_iter().map(side).collect()
    }

    /// The writes of a field that no other one among some edits replaces, newest first.
    pub(super) fn writes(
        &self,
        path: &str,
        within: &dyn Fn(Index) -> bool,
    ) -> Vec<(Index, Option<Leaf>)> {
        let mut writers = Vec::new();
        let mut writes = Vec::new();
        for at in self.set.live_within(within, &|other| other == path).into_iter().rev() {
            let is_replaced = self.rules.graph.is_ancestor(at, &writers);
            if is_replaced || !within(at) {
                continue;
            }
            let mut fields = self.set.read(at).into_iter().flat_map(|edit| edit.fields);
            if let Some((_, leaf)) = fields.find(|(other, _)| other == path) {
                writers.push(at);
                writes.push((at, leaf));
            }
        }

        self.rules.sort_newest_first(&mut writes, Some(path), |(at, _)| *at);
        writes
    }
}

impl Group {
    fn of_side((edit, value): Side) -> Self {
        Self { writers: vec![edit], variants: vec![value] }
    }

    fn variant_of(&self, edit: Index) -> Option<&Value> {
        let position = self.writers.iter().position(|writer| *writer == edit)?;
        Some(&self.variants[position])
    }

    /// Each side merges with the newest side of each other group.
    fn join(level: Level, shape: Shape, base: &Value, groups: &[&Self]) -> Option<Self> {
        let newest = Vec::from_iter(groups.iter().map(|group| &group.variants[0]));
        let of_newest = merge::merge_at(level, shape, base, &newest)?;

        let mut joined = Self { writers: Vec::new(), variants: Vec::new() };
        for (position, group) in groups.iter().enumerate() {
            for (writer, own) in group.writers.iter().zip(&group.variants) {
                let variant = if own == newest[position] {
                    of_newest[position].clone()
                } else {
                    let mut sides = newest.clone();
                    sides[position] = own;
                    merge::merge_at(level, shape, base, &sides)?.swap_remove(position)
                };
                joined.writers.push(*writer);
                joined.variants.push(variant);
            }
        }
        Some(joined)
    }
}

/// There are several `bases` if the common ancestors had a conflict. A side that kept one of its values made a decision, so it
/// must differ from the base.
fn choose_base<'v>(bases: &'v [Value], groups: &[&Group]) -> Option<&'v Value> {
    if let [only] = bases {
        return Some(only);
    }
    let is_kept = |value: &Value| groups.iter().any(|group| group.variants.contains(value));
    bases.iter().find(|base| !is_kept(base))
}

fn have_one_value(sides: &[Side]) -> bool {
    sides.windows(2).all(|pair| pair[0].1 == pair[1].1)
}

fn side((at, leaf): (Index, Option<Leaf>)) -> Side {
    (at, leaf.map_or(Value::Null, |leaf| leaf.to_json()))
}
