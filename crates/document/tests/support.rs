//! A node whose log is a map, and a client that uses Automerge's own sync protocol.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use automerge::sync::{Message, State, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _, Transaction};
use automerge::{Automerge, ChangeHash, ObjId, ObjType, ROOT, ReadDoc};
use fasti_base::level::Level;
use fasti_document::{
    Catalog, Chunk, Connection, Edit, Editor, Error, FieldResult, Host, Library, OutcomeKind,
    Owner, Source, Strings, WorkingCopy, WriteResult,
};
use fasti_events::merge::{Shape, merge_at, while_typing};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

/// A write with a value that contains this is refused.
pub(crate) const REFUSED: &str = "refused";
/// These control a write, and are not stored in the terms.
const DIRECTIVES: [&str; 2] = ["fasti:from", "fasti:review"];

pub(crate) struct Node {
    pub(crate) library: Library,
    pub(crate) machine: Machine,
    pub(crate) policies: BTreeMap<String, Map<String, Value>>,
    /// Each write once, in order.
    pub(crate) log: Vec<Edit>,
    /// Whether a write merges with the current value. Otherwise it replaces it.
    pub(crate) merges: bool,
    pub(crate) needs_approval: bool,
    /// Each value that a field has had, and whether it came from a clash.
    pub(crate) values: Vec<(Value, bool)>,
    strings: Strings,
    results: BTreeMap<String, WriteResult>,
    catalog: Catalog,
}

pub(crate) struct Machine {
    pub(crate) chunks: Vec<Chunk>,
    /// The policies that have pending changes.
    pub(crate) working: BTreeMap<String, Map<String, Value>>,
    pub(crate) now: Instant,
    ids: u32,
}

pub(crate) struct Client {
    pub(crate) copy: Automerge,
    pub(crate) connection: Connection,
    pub(crate) user: &'static str,
    state: State,
}

pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.0 = u64::from_le_bytes(Sha256::digest(self.0.to_le_bytes())[..8].try_into().unwrap());
        self.0 as usize % end
    }
}

impl Host for Machine {
    fn read(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> Result<(), Error> {
        self.chunks
            .iter()
            .filter(|(number, _)| *number == document)
            .for_each(|(_, chunk)| visit(chunk));
        Ok(())
    }

    fn working_copy(&self, policy: &str) -> Result<Option<WorkingCopy>, Error> {
        Ok(self
            .working
            .get(policy)
            .map(|terms| WorkingCopy { terms: json!(terms), is_draft: policy != "A" }))
    }

    fn new_id(&mut self) -> Result<String, Error> {
        self.ids += 1;
        Ok(self.ids.to_string())
    }

    fn now(&self) -> Instant {
        self.now
    }
}

impl Node {
    /// Has the policy `A`.
    pub(crate) fn new() -> Self {
        Self::of(Strings::Scalar)
    }

    pub(crate) fn of(strings: Strings) -> Self {
        let terms = json!({ "title": "Meals", "limit": 100, "steps": ["Ask", "Pay"], "limits": { "meals": 40 } });
        let policies = [("A".to_owned(), terms.as_object().unwrap().clone())].into();
        let mut machine =
            Machine { chunks: Vec::new(), working: BTreeMap::new(), now: Instant::now(), ids: 0 };
        let library = Library::new(&mut machine).unwrap();
        let (log, results, catalog, values, merges, needs_approval) = Default::default();
        let mut node = Self {
            library,
            machine,
            policies,
            log,
            merges,
            needs_approval,
            values,
            strings,
            results,
            catalog,
        };
        node.update();
        node
    }

    /// Merges its writes, and has this value in the field `x`.
    pub(crate) fn merging(strings: Strings, value: impl Into<Value>) -> Self {
        let mut node = Self { merges: true, ..Self::of(strings) };
        node.publish("x", value);
        node
    }

    /// Changes a field of `A` as another user.
    pub(crate) fn publish(&mut self, name: &str, value: impl Into<Value>) {
        self.policies.get_mut("A").unwrap().insert(name.into(), value.into());
        self.update();
    }

    pub(crate) fn update(&mut self) {
        let entry = |id: &String| {
            let terms = self.policies.get(id);
            (
                id.clone(),
                terms.map(|terms| json!({ "standing": "in_force", "terms": terms, "pending": [] })),
            )
        };
        let ids = self.policies.keys().chain(self.machine.working.keys());
        self.library.update("2030-04-01", "UTC", ids.map(entry).collect()).unwrap();
        self.store();
    }

    /// Lets time pass.
    pub(crate) fn wait(&mut self, millis: u64) {
        self.machine.now += Duration::from_millis(millis);
        self.library.maintain(&mut self.machine).unwrap();
        self.store();
    }

    pub(crate) fn restart(&mut self) {
        let catalog = serde_json::from_value(json!(self.catalog)).unwrap();
        self.library = Library::load(catalog, &mut self.machine).unwrap();
        self.update();
    }

    pub(crate) fn owner(&self, user: &str) -> Owner {
        Owner { user: user.into(), strings: self.strings }
    }

    pub(crate) fn id(&mut self, user: &str) -> String {
        self.library.assign_id(&self.owner(user), &mut self.machine).unwrap()
    }

    pub(crate) fn with<T>(
        &mut self,
        user: &str,
        work: impl FnOnce(&mut Editor, &Source<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let (owner, id) = (self.owner(user), self.id(user));
        let result = self.library.with((&owner, &id), &mut self.machine, work);
        self.store();
        result
    }

    pub(crate) fn has_backlog(&mut self) -> bool {
        self.with("kim", |editor, _| Ok(editor.has_backlog())).unwrap()
    }

    /// Writes a user's next batch, and answers it unless the node crashes first.
    pub(crate) fn write(&mut self, user: &str, crashes: bool) -> bool {
        let Some(mut batch) = self.with(user, |editor, _| Ok(editor.unanswered())).unwrap() else {
            return false;
        };
        while let Some(edit) = batch.next_edit() {
            batch.record(self.write_once(&edit));
        }
        if crashes {
            self.restart();
        } else {
            self.update();
            self.with(user, |editor, source| editor.answer(source, batch)).unwrap();
        }
        true
    }

    fn store(&mut self) {
        if self.library.differs_from(&self.catalog) {
            let (catalog, chunks) = self.library.take_unstored();
            self.machine.chunks.extend(chunks);
            self.machine.chunks.retain(|(number, _)| !catalog.obsolete.contains(number));
            self.catalog = catalog;
        }
    }

    fn write_once(&mut self, edit: &Edit) -> WriteResult {
        let is_refused = json!(edit.terms).to_string().contains(REFUSED);
        match (edit.problem().or(is_refused.then(|| "no".into())), &edit.parts()[..]) {
            (Some(reason), []) => return WriteResult::Refused(reason),
            (Some(_), parts) => {
                return WriteResult::Parts(
                    parts.iter().map(|part| self.write_once(part)).collect(),
                );
            }
            (None, _) => {}
        }
        let write = || {
            let (id, mut fields) = (edit.policy.clone(), Vec::new());
            let adopted = self.policies.get(&id).cloned().unwrap_or_default();
            let all =
                if self.needs_approval { &mut self.machine.working } else { &mut self.policies };
            let terms = all.entry(id).or_insert(adopted);
            let removed = edit.base.keys().filter(|name| !edit.terms.contains_key(*name));
            let is_field = |name: &&String| !DIRECTIVES.contains(&name.as_str());
            for name in edit.terms.keys().chain(removed).filter(is_field) {
                let [base, own, current] = [&edit.base, &edit.terms, &*terms]
                    .map(|all| all.get(name).cloned().unwrap_or_default());
                if base == own {
                    continue;
                }
                let (value, mut clashes) =
                    if self.merges { merge(&base, &own, &current) } else { (own, false) };
                clashes &= !edit.seen.contains(&(name.clone(), current));
                terms.shift_remove(name);
                terms.extend((!value.is_null()).then(|| (name.clone(), value.clone())));
                self.values.push((value, clashes));
                let outcome = match (clashes, self.needs_approval) {
                    (true, _) => OutcomeKind::Conflict,
                    (_, true) => OutcomeKind::Pending,
                    _ => OutcomeKind::Applied,
                };
                fields.push(FieldResult { field: name.clone(), outcome, reason: None });
            }
            self.log.push(edit.clone());
            WriteResult::Written { fields, is_pending: self.needs_approval, warnings: Vec::new() }
        };
        self.results.entry(edit.key.clone()).or_insert_with(write).clone()
    }

    pub(crate) fn exchange(
        &mut self,
        client: &mut Client,
        message: Option<Message>,
    ) -> Option<Message> {
        let response = self.with(client.user, |editor, source| {
            client.connection.exchange(editor, source, message)
        });
        response.unwrap().map(|message| Message::decode(&message.encode()).unwrap())
    }

    pub(crate) fn json(&self) -> Value {
        read(self.library.shared.document(), &ROOT)
    }
}

/// A write-back's merge, and whether it clashes.
fn merge(base: &Value, own: &Value, current: &Value) -> (Value, bool) {
    if let [Some(base), Some(own), Some(current)] = [base, own, current].map(Value::as_array)
        && let Some(pushed) = own.strip_prefix(&base[..])
    {
        return ([current, pushed].concat().into(), false);
    }
    match while_typing([base, own, current], |[base, sides @ ..]| {
        merge_at(Level::NEWEST, Shape::Custom, base, &sides)
    }) {
        Some(variants) => (variants[0].clone(), variants[0] != variants[1]),
        None => (own.clone(), base != current && own != current),
    }
}

/// An object as JavaScript shows it.
pub(crate) fn read(document: &Automerge, id: &ObjId) -> Value {
    let values = document.values(id).map(|(value, id)| match value {
        automerge::Value::Scalar(scalar) => json!(scalar),
        automerge::Value::Object(_) => read(document, &id),
    });
    match document.object_type(id).unwrap() {
        ObjType::Text => json!(document.text(id).unwrap()),
        ObjType::List => values.collect(),
        _ => document.keys(id).zip(values).collect(),
    }
}

impl Client {
    pub(crate) fn new(user: &'static str, node: &mut Node) -> Self {
        let mut client = Self::unsynced(user);
        client.sync(node);
        client
    }

    pub(crate) fn unsynced(user: &'static str) -> Self {
        let copy = Automerge::new();
        let connection = Connection::new(&copy.get_actor().to_string());
        Self { connection, copy, state: State::new(), user }
    }

    pub(crate) fn peer(&self) -> String {
        self.copy.get_actor().to_string()
    }

    pub(crate) fn reconnect(&mut self) {
        (self.connection, self.state) = (Connection::new(&self.peer()), State::new());
    }

    pub(crate) fn generate(&mut self) -> Option<Message> {
        self.copy.generate_sync_message(&mut self.state)
    }

    pub(crate) fn receive(&mut self, message: Message) {
        assert_eq!(message.flags, None);
        self.copy.receive_sync_message(&mut self.state, message).unwrap();
    }

    /// Exchanges messages until both sides are silent. Returns the number of rounds.
    pub(crate) fn sync(&mut self, node: &mut Node) -> usize {
        for round in 0..100 {
            let message = self.generate();
            let is_silent = message.is_none();
            match node.exchange(self, message) {
                Some(response) => self.receive(response),
                None if is_silent && !self.connection.is_preparing() => return round,
                None => {}
            }
        }
        panic!("the sync does not end");
    }

    /// Syncs until every change is answered.
    pub(crate) fn settle(&mut self, node: &mut Node) {
        self.sync(node);
        while node.write(self.user, false) {
            self.sync(node);
        }
    }

    /// Changes the terms of `A`.
    pub(crate) fn edit(
        &mut self,
        time: i64,
        edit: impl FnOnce(&mut Transaction<'_>, &ObjId),
    ) -> ChangeHash {
        let mut tx = self.copy.transaction();
        let terms = object(&tx, &["policies", "A", "terms"]).unwrap();
        edit(&mut tx, &terms);
        tx.commit_with(CommitOptions::default().with_time(time)).0.unwrap()
    }

    pub(crate) fn set(&mut self, time: i64, name: &str, value: &str) -> ChangeHash {
        self.edit(time, |tx, terms| tx.put(terms, name, value).unwrap())
    }

    pub(crate) fn json(&self) -> Value {
        read(&self.copy, &ROOT)
    }

    /// A field of `A`.
    pub(crate) fn field(&self, name: &str) -> Value {
        read(&self.copy, &object(&self.copy, &["policies", "A", "terms"]).unwrap())[name].take()
    }

    pub(crate) fn text(&self) -> String {
        self.field("x").as_str().unwrap().to_owned()
    }

    /// Like JavaScript's `updateText`, for the field `x`.
    pub(crate) fn update_text(&mut self, text: &str) -> ChangeHash {
        self.edit(1, |tx, terms| {
            tx.update_text(&tx.get(terms, "x").unwrap().unwrap().1, text).unwrap();
        })
    }

    pub(crate) fn outcomes(&self, change: ChangeHash) -> Value {
        self.json()["edits"][change.to_string()]["outcomes"].take()
    }

    #[track_caller]
    pub(crate) fn assert_equals(&self, node: &Node) {
        let mut shown = read(&Automerge::load(&self.copy.save()).unwrap(), &ROOT);
        assert_eq!(shown, self.json());
        shown.as_object_mut().unwrap().shift_remove("edits");
        let mut expected = node.json();
        if node.strings == Strings::Text {
            for policy in expected["policies"].as_object_mut().unwrap().values_mut() {
                policy["terms"].as_object_mut().unwrap().entry("description").or_insert(json!(""));
            }
        }
        assert_eq!(shown, expected);
        assert_plain(&self.copy, &ROOT, node.strings);
    }
}

pub(crate) fn object(document: &impl ReadDoc, path: &[&str]) -> Option<ObjId> {
    path.iter().try_fold(ROOT, |map, key| {
        document.get(&map, *key).ok()?.filter(|(value, _)| value.is_object()).map(|(_, id)| id)
    })
}

/// Writes a string as collaborative text, as JavaScript does.
pub(crate) fn put_text(tx: &mut Transaction<'_>, map: &ObjId, key: &str, text: &str) {
    let id = tx.put_object(map, key, ObjType::Text).unwrap();
    tx.splice_text(id, 0, 0, text).unwrap();
}

pub(crate) fn history_has(document: &Automerge, text: &str) -> bool {
    String::from_utf8_lossy(&document.save_nocompress()).contains(text)
}

/// Each place has one value, and each string is of the document's kind.
fn assert_plain(document: &Automerge, id: &ObjId, strings: Strings) {
    let props: Vec<automerge::Prop> = match document.object_type(id).unwrap() {
        ObjType::Text => return assert_eq!(strings, Strings::Text),
        ObjType::List => (0..document.length(id)).map(Into::into).collect(),
        _ => document.keys(id).map(Into::into).collect(),
    };
    for prop in props {
        let values = document.get_all(id, prop.clone()).unwrap();
        let [(value, id)] = &values[..] else { panic!("{prop} has {values:?}") };
        assert!(strings == Strings::Scalar || !value.is_str(), "{prop} is no text");
        if value.is_object() {
            assert_plain(document, id, strings);
        }
    }
}
