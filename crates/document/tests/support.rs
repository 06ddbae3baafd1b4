//! A node whose log is a map, and a client that uses Automerge's own sync protocol.

use std::collections::BTreeMap;

use automerge::sync::{Message, State, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _, Transaction};
use automerge::{AutoSerde, Automerge, ChangeHash, ObjId, ObjType, ROOT, ReadDoc};
use fasti_document::{Connection, Document, Edit, FieldResult, Loader, OutcomeKind, WriteResult};
use serde_json::{Map, Value, json};

/// A write with a value that contains this is refused.
pub(crate) const REFUSED: &str = "refused";

pub(crate) struct Node {
    pub(crate) document: Document,
    pub(crate) policies: BTreeMap<String, Map<String, Value>>,
    /// Each write once, in order.
    pub(crate) log: Vec<Edit>,
    results: BTreeMap<String, WriteResult>,
    chunks: Vec<Vec<u8>>,
    starts: u8,
}

pub(crate) struct Client {
    pub(crate) copy: Automerge,
    pub(crate) connection: Connection,
    state: State,
    user: &'static str,
}

impl Node {
    /// Has the policy `A`.
    pub(crate) fn new() -> Self {
        let terms = json!({ "title": "Meals", "limit": 100, "steps": ["Ask", "Pay"], "limits": { "meals": 40 } });
        let policies = [("A".to_owned(), terms.as_object().unwrap().clone())].into();
        let (log, results, chunks) = Default::default();
        let mut node =
            Self { document: Document::new([0; 12]), policies, log, results, chunks, starts: 0 };
        node.update();
        node
    }

    pub(crate) fn update(&mut self) {
        let entry = |(id, terms): (&String, _)| {
            (id.clone(), Some(json!({ "standing": "in_force", "terms": terms, "pending": [] })))
        };
        self.document
            .update("2030-04-01", "UTC", &Vec::from_iter(self.policies.iter().map(entry)))
            .unwrap();
        self.chunks.extend(self.document.take_unstored());
    }

    pub(crate) fn restart(&mut self) {
        let mut loader = Loader::default();
        self.chunks.iter().for_each(|chunk| loader.push(chunk));
        self.starts += 1;
        self.document =
            loader.finish(self.chunks.len(), self.document.size(), [self.starts; 12]).unwrap();
        self.update();
    }

    /// Writes a user's next batch, and answers it unless the node crashes first.
    pub(crate) fn write(&mut self, user: &str, crashes: bool) -> bool {
        let Some(batch) = self.document.unanswered(user).unwrap() else { return false };
        let results = Vec::from_iter(batch.edits().iter().map(|edit| self.write_once(edit)));
        if crashes {
            self.restart();
        } else {
            self.update();
            self.document.answer(user, batch, results).unwrap();
            self.update();
        }
        true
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
            let (terms, mut fields) =
                (self.policies.entry(edit.policy.clone()).or_default(), Vec::new());
            let removed = edit.base.keys().filter(|name| !edit.terms.contains_key(*name));
            for name in edit.terms.keys().chain(removed).filter(|name| !name.starts_with("fasti:"))
            {
                if edit.base.get(name) != edit.terms.get(name) {
                    terms.shift_remove(name);
                    terms.extend(edit.terms.get(name).map(|value| (name.clone(), value.clone())));
                    fields.push(FieldResult {
                        field: name.clone(),
                        outcome: OutcomeKind::Applied,
                        reason: None,
                    });
                }
            }
            self.log.push(edit.clone());
            WriteResult::Written { fields, is_pending: false, warnings: Vec::new() }
        };
        self.results.entry(edit.key.clone()).or_insert_with(write).clone()
    }

    pub(crate) fn exchange(
        &mut self,
        connection: &mut Connection,
        message: Option<Message>,
    ) -> Option<Message> {
        let response = connection.exchange(&mut self.document, message).unwrap();
        self.chunks.extend(self.document.take_unstored());
        response.map(|message| Message::decode(&message.encode()).unwrap())
    }

    pub(crate) fn json(&self) -> Value {
        json!(AutoSerde::from(self.document.shared()))
    }
}

impl Client {
    pub(crate) fn new(user: &'static str, node: &mut Node) -> Self {
        let copy = Automerge::new();
        let mut client = Self {
            connection: Connection::new(user, &copy.get_actor().to_string()),
            copy,
            state: State::new(),
            user,
        };
        client.sync(node);
        client
    }

    pub(crate) fn peer(&self) -> String {
        self.copy.get_actor().to_string()
    }

    pub(crate) fn reconnect(&mut self) {
        (self.connection, self.state) = (Connection::new(self.user, &self.peer()), State::new());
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
            match node.exchange(&mut self.connection, message) {
                Some(response) => self.receive(response),
                None if is_silent => return round,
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
        json!(AutoSerde::from(&self.copy))
    }

    pub(crate) fn outcomes(&self, change: ChangeHash) -> Value {
        self.json()["edits"][change.to_string()]["outcomes"].take()
    }

    #[track_caller]
    pub(crate) fn assert_equals(&self, node: &Node) {
        let mut shown = json!(AutoSerde::from(&Automerge::load(&self.copy.save()).unwrap()));
        assert_eq!(shown, self.json());
        shown.as_object_mut().unwrap().shift_remove("edits");
        assert_eq!(shown, node.json());
        assert_no_conflict(&self.copy, &ROOT);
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

fn assert_no_conflict(document: &Automerge, map: &ObjId) {
    for key in document.keys(map) {
        let values = document.get_all(map, &key).unwrap();
        assert_eq!(values.len(), 1, "{key} has {values:?}");
        if values[0].0 == automerge::Value::Object(ObjType::Map) {
            assert_no_conflict(document, &values[0].1);
        }
    }
}
