//! The derivation of the network's document, on a model of the log. Stock Automerge judges the changes.

use std::collections::{BTreeMap, BTreeSet};

use automerge::legacy::{Key, OpType};
use automerge::{Automerge, Change, ObjId, ObjType, PatchLog, ROOT, ReadDoc as _, hydrate};
use fasti_document::Error;
use fasti_document::network::{
    Adopted, Authorship, Clock, Deriver, Entry, Log, Place, Position, Progress, Rival, RowBatch,
    RowSource, Subject, read_change,
};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

const OFFICES: u32 = 4;
const CLAUSES: usize = 12;
const PROTOCOL: &str = include_str!("../../../docs/protocol.md");

/// A policy, and the fields to set in it.
type Edit = (&'static str, Value);

/// An entry. Its number in [`World::entries`] is also its time.
#[derive(Clone)]
struct Signed {
    place: Place,
    clock: Clock,
    parents: Vec<usize>,
    /// The policy and the fields that it sets. Null removes a field. A receipt has none.
    edit: Option<(&'static str, Map<String, Value>)>,
}

#[derive(Default)]
struct World {
    entries: Vec<Signed>,
    /// The entries from which each office's next one descends.
    known: BTreeMap<u32, BTreeSet<usize>>,
}

/// A node that has received some of the world's entries.
struct Node {
    rows: Stored,
    progress: Progress,
    /// The numbers of its entries, in order of arrival.
    arrived: Vec<usize>,
    document: Automerge,
    applied: u32,
}

/// A client that stays open, and gets changes in batches of one size.
struct OpenCopy {
    document: Automerge,
    shown: hydrate::Value,
    batch_size: usize,
}

struct NodeLog<'a> {
    world: &'a World,
    arrived: &'a [usize],
}

#[derive(Default)]
struct Stored(RowBatch);

struct Random(u64);

#[test]
fn every_order_of_arrival_gives_the_same_document() {
    let mut merges = 0;
    for seed in 0..12 {
        let mut random = Random(seed);
        let world = World::generate(&mut random, 140, Random::edit);

        let node = world.assert_order_is_irrelevant(&mut random, seed);
        merges += node.messages().iter().filter(|message| message["merges"].is_array()).count();
    }
    assert!(merges > 100, "only {merges} merges were tested");
}

/// The concurrent edits begin shortly before or after the string becomes a text.
#[test]
fn every_order_of_arrival_turns_a_string_into_a_text_at_the_same_edit() {
    let mut splices = 0;
    for seed in 0..16 {
        let mut random = Random(seed);
        let mut world = World::with_long_string(24 + seed as usize);
        (1..OFFICES).for_each(|peer| world.send(0, peer));
        world.continue_to(&mut random, 70, Random::edit);

        let node = world.assert_order_is_irrelevant(&mut random, seed);
        let changes = node.document.get_changes(&[]);
        splices += changes.iter().filter(|change| deletes_characters(change)).count();
    }
    assert!(splices > 50, "only {splices} splices were tested");
}

/// Each office edits its own passage, so Automerge's mix is right, and the text stays.
#[test]
fn concurrent_splices_of_one_text_need_no_new_value() {
    for seed in 0..4 {
        let mut random = Random(seed);
        let mut world = World::with_long_string(32);
        let clause = |office: u32, amount: usize| {
            (format!("clause 1{office}"), json!(format!("Office {office} pays {amount} dollars. ")))
        };
        world.write(0, Some(("A", (0..OFFICES).map(|office| clause(office, 0)).collect())));
        (1..OFFICES).for_each(|peer| world.send(0, peer));

        for amount in 100..140 {
            let office = random.below(OFFICES as usize) as u32;
            world.send(random.below(OFFICES as usize) as u32, office);
            world.write(office, Some(("A", [clause(office, amount)].into_iter().collect())));
        }
        (0..OFFICES).for_each(|peer| world.send(peer, 0));
        world.write(0, None);

        let node = world.assert_order_is_irrelevant(&mut random, seed);
        let changes = node.document.get_changes(&[]);
        assert_eq!(changes.iter().filter(|change| deletes_characters(change)).count(), 40);
    }
}

#[test]
fn a_long_string_is_whole_32_times_and_then_a_text_until_it_is_rewritten() {
    let mut world = World::with_long_string(40);
    world.write(0, Some(("A", json!({ "clause 00": "Ask first. ".repeat(400) }))));

    let mut node = Node::new();
    let mut texts = Vec::new();
    for entry in 0..=40 {
        node.receive(&world, &[entry]);
        node.assert_shows_adopted(&world, 0);
        let description = node.object(&["policies", "A", "terms", "description"]).unwrap();
        texts.push(node.document.object_type(&description).is_ok().then_some(description));
    }

    assert_eq!(texts[..32], vec![None; 32]);
    assert!(texts[32].is_some());
    assert_eq!(texts[32..40], vec![texts[32].clone(); 8]);
    assert_eq!(texts[40], None);
}

/// An app renders an object that only Automerge's patches update. Any batch can leave it with a mix, but no later merge may.
#[test]
fn patches_keep_an_open_copy_equal_to_a_fresh_load() {
    for seed in 0..600 {
        let mut random = Random(seed);
        // In a long history, a later edit usually overwrites a wrong value before a copy gets it.
        let world = match seed % 30 {
            0 => World::generate(&mut random, 60, Random::edit),
            1 => {
                let mut world = World::with_long_string(31);
                (1..OFFICES).for_each(|peer| world.send(0, peer));
                world.continue_to(&mut random, 50, Random::edit);
                world
            }
            _ => World::generate(&mut random, 10, Random::edit_of_one_field),
        };

        let mut node = Node::new();
        let mut copies = [1, 2, 5, usize::MAX].map(OpenCopy::new);
        for entry in world.order_at(0) {
            node.receive(&world, &[entry]);
            for copy in &mut copies {
                if random.below(2) == 0 {
                    copy.catch_up(&node.document);
                    assert_eq!(copy.shown(), plain(&node.document.hydrate(None)), "seed {seed}");
                }
            }
        }
    }
}

#[test]
fn an_open_copy_shows_a_value_that_survives_a_concurrent_set_and_clear() {
    let mut world = World::default();
    world.write(0, Some(("A", json!({ "limit": 100 }))));
    world.send(0, 1);
    for fine in [json!(10), json!(20), Value::Null] {
        world.write(0, Some(("A", json!({ "fine": fine }))));
    }
    world.write(1, Some(("A", json!({ "fine": 50 }))));
    world.send(0, 1);
    world.write(1, None);

    let mut node = Node::new();
    let mut copy = OpenCopy::new(usize::MAX);
    for (entries, fine) in [([0, 1, 2], 20), ([3, 4, 5], 50)] {
        node.receive(&world, &entries);
        copy.catch_up(&node.document);
        assert_eq!(copy.shown()["policies"]["A"]["terms"]["fine"], fine);
    }
}

#[test]
fn a_message_names_its_policy() {
    let world = World::generate(&mut Random(0), 60, Random::edit);
    let mut node = Node::new();
    node.receive(&world, &world.any_order(&mut Random(0)));

    let changes = node.document.get_changes(&[]);
    for (change, message) in changes.iter().zip(node.messages()).skip(1) {
        let before = node.document.fork_at(change.deps()).unwrap().hydrate(None);
        let after = node.document.fork_at(&[change.hash()]).unwrap().hydrate(None);
        let differs = |id: &&str| plain(&before)["policies"][id] != plain(&after)["policies"][id];

        let changed: Vec<_> = ["A", "B"].into_iter().filter(differs).collect();
        assert_eq!(changed, [message["policy"].as_str().unwrap()]);
    }
}

#[test]
fn changes_are_held_back_until_an_entry_joins_concurrent_edits() {
    let mut world = World::default();
    world.write(0, Some(("A", json!({ "limit": 100 }))));
    world.send(0, 1);
    world.write(0, Some(("A", json!({ "limit": 200 }))));
    world.write(1, Some(("A", json!({ "limit": 300 }))));

    let mut node = Node::new();
    assert!(node.receive(&world, &[0, 1]));
    assert!(!node.receive(&world, &[2]));
    assert_eq!(node.policy("A")["terms"]["limit"], 200);

    world.send(0, 1);
    world.write(1, None);
    assert!(node.receive(&world, &[3]));
    assert_eq!(node.policy("A")["terms"]["limit"], 300);
    assert_eq!(node.rivals("A"), [("limit".to_owned(), "200".to_owned())].into());
}

#[test]
fn history_grows_with_the_edit_and_not_with_the_text() {
    let mut world = World::default();
    let clauses = (0..CLAUSES)
        .map(|clause| (format!("clause {clause}"), json!("Pay 0 dollars. ".repeat(110))));
    world.write(0, Some(("A", clauses.collect())));
    let mut node = Node::new();
    node.receive(&world, &[0]);
    assert!(node.progress.released().operation_count < 10);

    let mut size_as_text = 0;
    let mut largest_history = 0;
    for edit in 1..=200 {
        let clause = format!("Pay {edit} dollars. {}", "Pay 0 dollars. ".repeat(109));
        world.write(0, Some(("A", json!({ "clause 3": clause }))));
        node.receive(&world, &[edit]);
        if edit == 32 {
            size_as_text = node.progress.released().size;
        }
        if edit >= 64 {
            largest_history = largest_history.max(node.rows.history_bytes());
        }
    }
    node.assert_shows_adopted(&world, 0);

    // The whole copies take as much as the text. Each later edit inserts and deletes up to three digits, and writes `version`.
    assert!(size_as_text < 2 * 20_000);
    assert!(node.progress.released().size <= size_as_text + 168 * 7);
    // The row that each edit reads and writes has the text and the recent steps, whatever the policy's age.
    assert!(largest_history < 32_000, "{largest_history} bytes");
}

#[test]
fn a_huge_value_is_written_without_an_operation_for_each_character() {
    let mut world = World::default();
    world.write(0, Some(("A", json!({ "annex": vec!["x".repeat(200); 3000] }))));
    let mut node = Node::new();
    node.receive(&world, &[0]);
    node.assert_shows_adopted(&world, 0);
    assert!(node.progress.released().operation_count < 3100);
}

#[test]
fn no_key_can_become_a_prototype_in_javascript() {
    let mut world = World::default();
    let fields = json!({ "__proto__": { "a": 1 }, "rates": [{ "__proto__": 1, "": 2 }] });
    world.write(0, Some(("A", fields)));
    world.write(0, Some(("__proto__", json!({ "limit": 1 }))));
    let mut node = Node::new();
    node.receive(&world, &[0, 1]);

    assert_eq!(node.policy("A")["terms"], json!({ "rates": [{ "": 2 }] }));
    assert_eq!(node.policy("__proto__"), Value::Null);
}

/// The expected hashes come from JavaScript Automerge, which encoded the operations that the protocol describes.
#[test]
fn the_protocols_vectors_hold() {
    let mut world = World::default();
    world.write(0, Some(("A", json!({ "limit": 100 }))));
    world.send(0, 1);
    world.write(0, Some(("A", json!({ "limit": 200 }))));
    world.write(1, Some(("A", json!({ "limit": 300 }))));
    world.send(0, 1);
    world.write(1, None);

    world.send(1, 0);
    for fine in [json!(10), json!(20), Value::Null] {
        world.write(0, Some(("A", json!({ "fine": fine }))));
    }
    world.write(1, Some(("A", json!({ "fine": 50 }))));
    world.send(0, 1);
    world.write(1, None);

    let mut node = Node::new();
    node.receive(&world, &[0, 1, 2, 3, 4, 5, 6, 7, 8]);

    let vectors = PROTOCOL.split("```changes\n").nth(1).unwrap().split("```").next().unwrap();
    let expected =
        Vec::from_iter(vectors.lines().map(|line| line.split_whitespace().nth(1).unwrap()));
    let changes = (0..node.applied).map(|number| read_change(&mut node.rows, number).unwrap());
    assert_eq!(Vec::from_iter(changes.map(|change| change.hash().to_string())), expected);
}

impl World {
    /// Offices edit, and exchange entries rarely. The last office is cut off for long stretches. It ends with a receipt.
    fn generate(random: &mut Random, length: usize, edit: fn(&mut Random) -> Edit) -> Self {
        let mut world = Self::default();
        // Otherwise offices create the first policy concurrently, each with a map of its own.
        if random.below(4) > 0 {
            world.write(0, Some(edit(random)));
            (1..OFFICES).for_each(|peer| world.send(0, peer));
        }

        world.continue_to(random, length, edit);
        world
    }

    /// One office writes the text of policy `A` this many times.
    fn with_long_string(writes: usize) -> Self {
        let mut world = Self::default();
        for number in 0..writes {
            let clause = format!("Pay {number} dollars. {}", "Keep the receipts. ".repeat(20));
            let fields = json!({ "clause 00": clause, "clause 99": "End. ".repeat(60) });
            world.write(0, Some(("A", fields)));
        }
        world
    }

    fn continue_to(&mut self, random: &mut Random, length: usize, edit: fn(&mut Random) -> Edit) {
        while self.entries.len() < length {
            let office = random.below(OFFICES as usize) as u32;
            for peer in 0..OFFICES {
                let odds = if peer.max(office) == OFFICES - 1 { 60 } else { 2 };
                if random.below(odds) == 0 {
                    self.send(peer, office);
                }
            }
            let edit = (random.below(4) > 0).then(|| edit(random));
            self.write(office, edit);
        }

        (0..OFFICES).for_each(|peer| self.send(peer, 0));
        self.write(0, None);
    }

    /// Three nodes get the entries in different orders and batches. Returns one of them.
    fn assert_order_is_irrelevant(&self, random: &mut Random, seed: u64) -> Node {
        let nodes = [1, 7, 1000].map(|batch| {
            let mut node = Node::new();
            for entries in self.any_order(random).chunks(batch) {
                if node.receive(self, entries) {
                    node.assert_shows_adopted(self, seed);
                }
            }
            node
        });

        for node in &nodes {
            assert_eq!(node.progress.released(), node.progress.derived(), "seed {seed}");
            assert_eq!(node.document.get_heads(), nodes[0].document.get_heads(), "seed {seed}");
        }
        let [first, ..] = nodes;
        first
    }

    fn send(&mut self, from: u32, to: u32) {
        let sent = self.known.entry(from).or_default().clone();
        self.known.entry(to).or_default().extend(sent);
    }

    fn write(&mut self, office: u32, edit: Option<Edit>) {
        let known = self.known.entry(office).or_default();
        let parents = Vec::from_iter(std::mem::replace(known, [self.entries.len()].into()));

        let mut clock = Clock::new();
        for (branch, count) in parents.iter().flat_map(|parent| &self.entries[*parent].clock) {
            let highest = clock.entry(*branch).or_default();
            *highest = (*highest).max(*count);
        }
        let place = Place { branch: office, nth: clock.get(&office).copied().unwrap_or_default() };
        clock.insert(office, place.nth + 1);

        let edit = edit.map(|(policy, fields)| (policy, fields.as_object().unwrap().clone()));
        self.entries.push(Signed { place, clock, parents, edit });
    }

    /// A random order in which parents come first.
    fn any_order(&self, random: &mut Random) -> Vec<usize> {
        let mut order = Vec::new();
        let mut waiting = Vec::from_iter(0..self.entries.len());
        while !waiting.is_empty() {
            let is_ready = |number: &usize| {
                self.entries[*number].parents.iter().all(|parent| !waiting.contains(parent))
            };
            let ready = Vec::from_iter(waiting.iter().copied().filter(is_ready));
            let next = ready[random.below(ready.len())];
            waiting.retain(|number| *number != next);
            order.push(next);
        }
        order
    }

    /// The order in which an office gets the entries. It has each of its own before any that it had not seen.
    fn order_at(&self, office: u32) -> Vec<usize> {
        let numbers = 0..self.entries.len();
        let own = numbers.clone().filter(|number| self.entries[*number].place.branch == office);

        let mut order: Vec<usize> = numbers.collect();
        order.sort_by_key(|number| own.clone().find(|entry| self.precedes(*number, *entry)));
        order
    }

    fn precedes(&self, old: usize, new: usize) -> bool {
        let Place { branch, nth } = self.entries[old].place;
        self.entries[new].clock.get(&branch).is_some_and(|count| *count > nth)
    }

    /// Each field is a multi-value register, in which the newest value shows. The clauses form one text.
    fn adopted(&self, policy: &str, heads: &[usize]) -> Option<Adopted> {
        let mut registers: BTreeMap<&str, Vec<(usize, &Value)>> = BTreeMap::new();
        for (number, entry) in self.entries.iter().enumerate() {
            let Some((_, fields)) = entry.edit.as_ref().filter(|(id, _)| *id == policy) else {
                continue;
            };
            if !heads.iter().any(|head| self.precedes(number, *head)) {
                continue;
            }
            for (name, value) in fields {
                let register = registers.entry(name).or_default();
                register.retain(|(old, _)| !self.precedes(*old, number));
                register.push((number, value));
            }
        }

        let is_withdrawn =
            registers.remove("withdrawn").is_some_and(|all| all[all.len() - 1].1 == true);
        if registers.is_empty() || is_withdrawn {
            return None;
        }

        let mut terms = Map::new();
        let mut rivals = Vec::new();
        let mut text = String::new();
        for (name, mut register) in registers {
            let (_, shown) = register.pop().unwrap();
            if name.starts_with("clause") {
                text += shown.as_str().unwrap();
            } else if !shown.is_null() {
                terms.insert(name.to_owned(), shown.clone());
                register.retain(|(_, value)| *value != shown && !value.is_null());
                for (_, value) in register {
                    rivals.push(Rival {
                        path: vec!["terms".into(), name.into()],
                        value: value.clone(),
                    });
                }
            }
        }
        if !text.is_empty() {
            terms.insert("description".into(), text.into());
        }
        Some(Adopted { members: Map::from_iter([("terms".to_owned(), terms.into())]), rivals })
    }
}

impl Node {
    fn new() -> Self {
        let mut rows = Stored::default();
        let (progress, first) = Progress::start("example", &mut rows);
        rows.0.extend(first);
        Self { rows, progress, arrived: Vec::new(), document: Automerge::new(), applied: 0 }
    }

    /// Derives some entries in one round, and returns whether all changes are released.
    fn receive(&mut self, world: &World, entries: &[usize]) -> bool {
        let first = self.arrived.len();
        self.arrived.extend(entries);

        let log = NodeLog { world, arrived: &self.arrived };
        let mut deriver = Deriver::new(&log, &mut self.rows, self.progress.clone());
        for at in first as Position..self.arrived.len() as Position {
            let entry = log.entry(at);
            let joined = deriver.joined_by(at, &entry).unwrap();
            deriver.add(at, &entry, &joined).unwrap();
        }
        let missing = deriver.missing_merges().unwrap();
        let (progress, rows) = deriver.finish().unwrap();
        self.progress = progress;
        self.rows.0.extend(rows);

        let released = self.progress.released().change_count;
        let changes =
            (self.applied..released).map(|number| read_change(&mut self.rows, number).unwrap());
        self.document.apply_changes(Vec::from_iter(changes)).unwrap();
        self.applied = released;

        let heads = BTreeSet::from_iter(self.document.get_heads().into_iter().map(|hash| hash.0));
        assert_eq!(heads, self.progress.released().heads);
        missing.policies.is_empty()
    }

    fn assert_shows_adopted(&self, world: &World, seed: u64) {
        for id in ["A", "B"] {
            let Some(adopted) = world.adopted(id, &self.arrived) else {
                assert_eq!(self.policy(id), Value::Null, "seed {seed}");
                continue;
            };
            assert_eq!(self.policy(id)["terms"], adopted.members["terms"], "seed {seed}");

            let rivals = adopted
                .rivals
                .into_iter()
                .map(|rival| (rival.path[1].clone(), rival.value.to_string()));
            assert_eq!(self.rivals(id), rivals.collect(), "seed {seed}");

            let policy = self.object(&["policies", id]).unwrap();
            assert_eq!(self.document.get_all(policy, "version").unwrap().len(), 1, "seed {seed}");
        }
    }

    fn object(&self, path: &[&str]) -> Option<ObjId> {
        path.iter().try_fold(ROOT, |map, key| Some(self.document.get(map, *key).unwrap()?.1))
    }

    fn policy(&self, id: &str) -> Value {
        let policy = self.object(&["policies", id]);
        policy.map_or(Value::Null, |map| self.json((automerge::Value::map(), map)))
    }

    fn rivals(&self, id: &str) -> BTreeSet<(String, String)> {
        let terms = self.object(&["policies", id, "terms"]).unwrap();
        let mut rivals = BTreeSet::new();
        for name in self.document.keys(&terms) {
            let mut values = self.document.get_all(&terms, &name).unwrap();
            values.pop();
            rivals.extend(
                values.into_iter().map(|value| (name.clone(), self.json(value).to_string())),
            );
        }
        rivals
    }

    fn json(&self, (value, id): (automerge::Value<'_>, ObjId)) -> Value {
        let document = &self.document;
        match value {
            automerge::Value::Scalar(scalar) => json!(scalar),
            automerge::Value::Object(ObjType::Text) => document.text(&id).unwrap().into(),
            automerge::Value::Object(ObjType::List) => {
                let items =
                    (0..document.length(&id)).map(|index| document.get(&id, index).unwrap());
                items.flatten().map(|item| self.json(item)).collect()
            }
            automerge::Value::Object(_) => {
                let member = |key: &String| self.json(document.get(&id, key).unwrap().unwrap());
                document.keys(&id).map(|key| (key.clone(), member(&key))).collect()
            }
        }
    }

    fn messages(&self) -> Vec<Value> {
        let changes = self.document.get_changes(&[]);
        changes
            .iter()
            .map(|change| serde_json::from_str(change.message().unwrap()).unwrap())
            .collect()
    }
}

impl OpenCopy {
    fn new(batch_size: usize) -> Self {
        Self { document: Automerge::new(), shown: hydrate::Value::map(), batch_size }
    }

    fn catch_up(&mut self, source: &Automerge) {
        for batch in source.get_changes(&self.document.get_heads()).chunks(self.batch_size) {
            let mut log = PatchLog::active();
            self.document.apply_changes_log_patches(batch.to_vec(), &mut log).unwrap();

            // A wrong patch about a mix may not fit the object. Whether that lasts shows at the end.
            for patch in self.document.make_patches(&mut log) {
                let _ = self.shown.apply_patches(self.document.text_encoding(), [patch]);
            }
        }
    }

    fn shown(&self) -> Value {
        plain(&self.shown)
    }
}

fn deletes_characters(change: &Change) -> bool {
    let operations = change.decode().operations;
    operations.iter().any(|op| matches!((&op.action, &op.key), (OpType::Delete, Key::Seq(_))))
}

/// The values without their conflict flags.
fn plain(value: &hydrate::Value) -> Value {
    match value {
        hydrate::Value::Scalar(scalar) => json!(scalar),
        hydrate::Value::Text(text) => String::from(text).into(),
        hydrate::Value::List(items) => items.iter().map(|item| plain(&item.value)).collect(),
        hydrate::Value::Map(members) => {
            members.iter().map(|(key, member)| (key.clone(), plain(&member.value))).collect()
        }
    }
}

impl NodeLog<'_> {
    fn signed(&self, at: Position) -> &Signed {
        &self.world.entries[self.arrived[at as usize]]
    }

    fn entry(&self, at: Position) -> Entry {
        let signed = self.signed(at);
        let position =
            |number| self.arrived.iter().position(|own| own == number).unwrap() as Position;
        Entry {
            place: signed.place,
            parents: signed.parents.iter().map(position).collect(),
            policy: signed.edit.as_ref().map(|(policy, _)| (*policy).to_owned()),
            superseded: Vec::new(),
        }
    }
}

impl Log for NodeLog<'_> {
    fn clock(&self, at: Position) -> Clock {
        self.signed(at).clock.clone()
    }

    fn authorship(&self, at: Position) -> Authorship {
        let number = self.arrived[at as usize];
        let office = self.signed(at).place.branch;
        Authorship {
            hash: Sha256::digest(number.to_string()).into(),
            chain: vec![office as u8],
            time: number as i64 * 1000,
            office: ["Core", "Denver", "Boston", "Austin"][office as usize].into(),
            person: None,
            reason: None,
            is_approval: false,
            adopted_edits: Vec::new(),
        }
    }

    fn subject(&self, policy: &str) -> Subject {
        [policy.as_bytes()[0]; 16]
    }

    fn adopted(&self, policy: &str, heads: &[Position]) -> Option<Adopted> {
        self.world
            .adopted(policy, &Vec::from_iter(heads.iter().map(|at| self.arrived[*at as usize])))
    }
}

impl Stored {
    fn history_bytes(&self) -> usize {
        self.0.iter().filter(|(key, _)| key[0] == b'p').map(|(_, row)| row.len()).sum()
    }
}

impl RowSource for Stored {
    fn row(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.0.get(key).cloned())
    }
}

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    /// It is often cleared, and its values have every type.
    fn edit_of_one_field(&mut self) -> Edit {
        let number = self.below(3);
        let value = match self.below(7) {
            0 => json!(number),
            1 => json!(format!("{number} dollars")),
            2 => json!({ "meals": number }),
            3 => json!([number]),
            _ => Value::Null,
        };
        ("A", json!({ "limit": value }))
    }

    fn edit(&mut self) -> Edit {
        let number = self.below(4);
        let fields = match self.below(20) {
            0 => json!({ "withdrawn": number == 0 }),
            1 | 2 => json!({ "limit": number }),
            3 => json!({ "limits": { "meals": number, "travel": { "rail": "2nd" } } }),
            4 => json!({ "limits": number }),
            5 => json!({ "tags": ["a", number, { "b": true }] }),
            6 => json!({ "title": format!("Travel {number}") }),
            7 => json!({ "limit": null }),
            8 => json!({ "limits": null }),
            _ => {
                let words = ["pay", "café", "200", "申請", "📎", "dollars", "\n\n", "within"];
                let clause =
                    String::from_iter((0..14).map(|_| format!("{} ", words[self.below(8)])));
                json!({ format!("clause {:02}", self.below(CLAUSES)): clause })
            }
        };
        (if self.below(5) == 0 { "B" } else { "A" }, fields)
    }
}
