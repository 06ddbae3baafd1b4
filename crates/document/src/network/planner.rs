//! Finds the Automerge operations of one change: the difference between a policy's [`Table`] and the content that it should have.
//!
//! The table has the policy's current objects and their operation IDs. A map's key (`MapKey`) can have several live values:
//! Automerge shows the one with the highest ID, and the others are its rivals. Clients read rivals as a conflict, so the planner
//! keeps exactly those of Fasti's open conflicts.
//!
//! The planner reuses a live value that is equal, *splices* the changed words into a long text, and otherwise writes a new value.
//!
//! A text takes an operation for each character, so a long string is written *whole*, as one scalar. Each edit then adds another copy.
//! After [`WHOLE_WRITES_MAX`] copies, the string becomes a text. A text that cannot be spliced, as after a rewrite, starts again whole.
//!
//! **A shown value has the highest ID that its key has ever had.** Suppose that an open app shows Boston's budget, and one batch
//! deletes it and brings Denver's, which has a lower ID. Automerge then reports no change, and the app keeps showing Boston's
//! (see `docs/upstream.md`). So the planner writes Denver's budget again, instead of only uncovering it.

use std::collections::BTreeSet;

use automerge::ObjType;
use fasti_events::event::canonical;
use serde_json::Value;

use super::encoder::{Destination, Encoder, LONG_TEXT_BYTES, Whole};
use super::operation::{NewValue, OpId, Operation, WholeValue};
use super::table::Table;
use super::wanted::{Members, Wanted};
use super::words;

/// The member that every change of a policy writes.
const VERSION: &str = "version";

/// Each character is an operation, which takes about 200 bytes while it is encoded. Beyond this number of operations, a
/// change therefore writes its strings as scalars.
const TEXT_OPERATIONS_MAX: usize = 500_000;

/// This many copies of a string take about as much of a client's memory as one text.
const WHOLE_WRITES_MAX: u32 = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ChangeKind {
    Edit,
    /// It never splices. Two offices can merge different sets of edits at once. If both spliced "200" into "Pay  dollars",
    /// the text would read "Pay 200200 dollars".
    Merge,
}

/// The operations of one change, in both forms.
pub(super) struct PlannedChange {
    pub(super) encoder: Encoder,
    pub(super) operations: Vec<Operation>,
}

pub(super) struct Planner<'a> {
    table: &'a Table,
    kind: ChangeKind,
    plan: PlannedChange,
}

/// A key of a map.
#[derive(Clone, Copy)]
struct MapKey<'a> {
    map: OpId,
    key: &'a str,
}

impl<'a> Planner<'a> {
    pub(super) fn new(table: &'a Table, kind: ChangeKind, encoder: Encoder) -> Self {
        Self { table, kind, plan: PlannedChange { encoder, operations: Vec::new() } }
    }

    /// Makes a policy show `content`, or removes it. `None` if it shows that already.
    pub(super) fn policy(
        mut self,
        policies: OpId,
        id: &str,
        content: Option<&Members>,
        version: u64,
    ) -> Option<PlannedChange> {
        let slot = MapKey { map: policies, key: id };
        match content {
            None => self.set(slot, None),
            Some(members) => {
                let policy = self.map_in(slot);
                for (key, wanted) in members {
                    self.set(MapKey { map: policy, key }, Some(wanted));
                }
                self.set_version(policy, version);
            }
        }

        if self.plan.operations.is_empty() { None } else { Some(self.plan) }
    }

    /// Concurrent changes always conflict in `version`, which tells a client that its copy lacks their merge.
    fn set_version(&mut self, policy: OpId, version: u64) {
        let has_changed = !self.plan.operations.is_empty();
        let has_conflict = self.table.values(policy, VERSION).len() > 1;
        if has_changed || has_conflict {
            self.set_values(MapKey { map: policy, key: VERSION }, &version.into(), &[]);
        }
    }

    fn set(&mut self, slot: MapKey<'_>, wanted: Option<&Wanted>) {
        match wanted {
            None => self.remove(slot, self.live_except(slot, &[])),
            Some(Wanted::Values { shown, rivals }) => self.set_values(slot, shown, rivals),
            Some(Wanted::Map(members)) => {
                let map = self.map_in(slot);
                let mut keys = BTreeSet::from_iter(self.table.keys(map));
                keys.extend(members.keys().map(String::as_str));
                for key in keys {
                    self.set(MapKey { map, key }, members.get(key));
                }
            }
        }
    }

    /// Leaves one map in a slot: its highest value, or a new map.
    fn map_in(&mut self, slot: MapKey<'_>) -> OpId {
        match self.table.highest(slot.map, slot.key).filter(|id| self.table.is_map(*id)) {
            Some(map) => {
                self.remove(slot, self.live_except(slot, &[map]));
                map
            }
            None => {
                let live = self.live_except(slot, &[]);
                let map = self.plan.encoder.make(slot.target(&live), ObjType::Map);
                self.record_put(slot, map, NewValue::Map, live);
                map
            }
        }
    }

    /// Leaves exactly these values in a slot, with `shown` on top.
    fn set_values(&mut self, slot: MapKey<'_>, shown: &Value, rivals: &[Value]) {
        let mut kept = Vec::new();
        let mut missing = Vec::new();
        for rival in rivals {
            match self.find(slot, rival) {
                Some(id) => kept.push(id),
                None => missing.push(rival),
            }
        }

        if missing.is_empty()
            && let Some(top) = self.reuse(slot, shown, &kept)
        {
            kept.push(top);
            self.remove(slot, self.live_except(slot, &kept));
            return;
        }

        // The shown value comes last, so that it gets the highest ID.
        for rival in missing {
            self.put(slot, rival, Vec::new());
        }
        self.put(slot, shown, self.live_except(slot, &kept));
    }

    /// The slot's highest value, if that equals `shown`, if necessary after a splice.
    fn reuse(&mut self, slot: MapKey<'_>, shown: &Value, rivals: &[OpId]) -> Option<OpId> {
        let highest = self.table.highest(slot.map, slot.key)?;
        if self.table.json(highest) == Some(canonical(shown)) {
            return Some(highest);
        }

        if self.kind == ChangeKind::Merge || rivals.contains(&highest) {
            return None;
        }
        self.splice(highest, shown.as_str()?)?;
        Some(highest)
    }

    /// The highest live value that equals this one. Every merge keeps that same one, so concurrent merges commute.
    fn find(&self, slot: MapKey<'_>, value: &Value) -> Option<OpId> {
        let json = Some(canonical(value));
        let live = self.table.values(slot.map, slot.key);
        live.iter().copied().rfind(|id| self.table.json(*id) == json)
    }

    /// Turns a text into another by words. `None`, without any operation, if it must be replaced whole.
    fn splice(&mut self, text: OpId, new: &str) -> Option<()> {
        let current = self.table.text(text)?;
        let old = current.string();
        let are_long = old.len().min(new.len()) >= LONG_TEXT_BYTES;
        if !are_long || !self.has_room(old.len() + new.len()) {
            return None;
        }

        for splice in words::splices(&old, new)? {
            let start = splice.range.start;
            let predecessor = current.ids(start.saturating_sub(1)..start).pop();
            self.insert(text, predecessor, &splice.inserted);
            self.delete(text, &current.ids(splice.range));
        }
        Some(())
    }

    fn put(&mut self, slot: MapKey<'_>, value: &Value, replaces: Vec<OpId>) {
        let json = canonical(value);
        let has_room = self.has_room(json.len());
        let long_string = value.as_str().filter(|string| string.len() >= LONG_TEXT_BYTES);
        let counts = replaces.iter().map(|id| self.table.whole_writes(*id));
        let earlier_writes = counts.max().unwrap_or_default();

        if let Some(characters) = long_string
            && earlier_writes >= WHOLE_WRITES_MAX
            && has_room
        {
            let text = self.plan.encoder.make(slot.target(&replaces), ObjType::Text);
            self.record_put(slot, text, NewValue::Text, replaces);
            self.insert(text, None, characters);
            return;
        }

        let whole = if has_room { Whole::Long } else { Whole::All };
        let id = self.plan.encoder.put(slot.target(&replaces), value, whole);
        let writes = if long_string.is_some() { earlier_writes + 1 } else { 0 };
        self.record_put(slot, id, NewValue::Whole(WholeValue { json, writes }), replaces);
    }

    fn record_put(&mut self, slot: MapKey<'_>, id: OpId, value: NewValue, replaces: Vec<OpId>) {
        let key = slot.key.to_owned();
        self.plan.operations.push(Operation::Put { map: slot.map, key, id, value, replaces });
    }

    fn remove(&mut self, slot: MapKey<'_>, replaces: Vec<OpId>) {
        if replaces.is_empty() {
            return;
        }
        self.plan.encoder.remove(slot.map, slot.key, &replaces);

        let key = slot.key.to_owned();
        self.plan.operations.push(Operation::Remove { map: slot.map, key, replaces });
    }

    fn insert(&mut self, text: OpId, after: Option<OpId>, characters: &str) {
        if characters.is_empty() {
            return;
        }
        let first = self.plan.encoder.next_id();
        self.plan.encoder.insert(text, after, characters);

        let characters = characters.to_owned();
        self.plan.operations.push(Operation::Insert { text, after, first, characters });
    }

    fn delete(&mut self, text: OpId, characters: &[OpId]) {
        for character in characters {
            self.plan.encoder.delete(text, *character);
        }
        for run in characters.chunk_by(|left, right| left.plus(1) == *right) {
            let count = run.len() as u64;
            self.plan.operations.push(Operation::Delete { text, first: run[0], count });
        }
    }

    fn live_except(&self, slot: MapKey<'_>, kept: &[OpId]) -> Vec<OpId> {
        let mut live = self.table.values(slot.map, slot.key).to_vec();
        live.retain(|id| !kept.contains(id));
        live
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.plan.encoder.operation_count() + bytes <= TEXT_OPERATIONS_MAX
    }
}

impl<'a> MapKey<'a> {
    fn target(self, replaces: &'a [OpId]) -> Destination<'a> {
        Destination::Member { map: self.map, key: self.key, replaces }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::network::encoder::Header;
    use crate::network::{Adopted, wanted};

    const PROTOCOL: &str = include_str!("../../../../docs/protocol.md");
    const POLICIES: OpId = OpId { counter: 1, actor: 1u128.to_be_bytes() };

    /// The expected hash comes from JavaScript Automerge.
    #[test]
    fn the_protocols_vector_of_a_whole_string_holds() {
        let terms = json!({ "title": "T", "description": "x".repeat(256) });
        let members = [("terms".to_owned(), terms)].into_iter().collect();
        let content = wanted::of_policy(Adopted { members, rivals: Vec::new() });

        let table = Table::new(POLICIES);
        let planner = Planner::new(&table, ChangeKind::Edit, Encoder::new([0; 16], 10_000_001));
        let plan = planner.policy(POLICIES, "A", Some(&content), 1).unwrap();
        // Six operations, and 256 bytes that count as eight.
        assert_eq!(plan.encoder.size(), 6 + 8);

        let header =
            Header { sequence: 1, dependencies: Vec::new(), time: 0, message: "{}".into() };
        let expected = PROTOCOL.split("```whole\n").nth(1).unwrap().lines().next().unwrap();
        assert_eq!(plan.encoder.finish(header).hash().to_string(), expected);
    }
}
