//! An Automerge client: the stock library and its sync protocol.

use std::collections::BTreeMap;

use automerge::sync::{Message, State, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, ObjId, ObjType, Prop, ROOT, ReadDoc as _, ScalarValue};
use fasti_api::testing::AutomergeConnection;
use serde_json::{Value, json};

use super::oracles::own_values::OwnValues;
use super::passages::{self, TEXT};
use super::step::{Actor, Operation, Revision};
use super::world::World;

const ROUNDS_MAX: usize = 20;

#[derive(Clone)]
pub(crate) struct Client {
    by: Actor,
    /// Whether it has a text URL.
    pub(crate) is_text: bool,
    url: String,
    copy: AutoCommit,
    /// The number of changes that it has made in this document.
    changes: usize,
    /// The copy after the last sync.
    pub(crate) shown: Value,
    /// The values that its user knows to be their own pending ones, by policy, path and `fasti:from`.
    pub(crate) pending: BTreeMap<[String; 3], Value>,
    /// The values that a text document shows until their decision.
    pub(crate) own: OwnValues,
}

/// One Automerge change.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub(crate) hash: String,
    /// Its position among the client's changes, from 1.
    pub(crate) number: usize,
    /// The policy's terms before and after it, or null.
    pub(crate) terms: [Value; 2],
    /// The paths outside of the terms that it changed.
    pub(crate) read_only: Vec<String>,
}

/// A document as JSON.
#[derive(Clone, Default)]
pub(crate) struct Content {
    pub(crate) json: Value,
    /// The paths that have several values.
    pub(crate) conflicts: Vec<String>,
    /// The paths of the strings that cannot be spliced.
    pub(crate) immutable: Vec<String>,
}

impl Client {
    /// Starts with empty storage, and syncs.
    pub(crate) fn join(world: &mut World, by: Actor) -> Self {
        let mut client = Self::empty(by, world.text_offices.contains(&by.0), String::new());
        client.sync(world);
        client
    }

    /// Whether the node still has the document that this is a copy of.
    pub(crate) fn is_current(&self, world: &mut World) -> bool {
        let path = world.editing_url(self.by);
        world.serve(self.by.0, async |server| server.connect(&path).await.unwrap().url())
            == self.url
    }

    /// Sends its changes, which the node does not answer yet.
    pub(crate) fn upload(&mut self, world: &mut World) {
        let path = world.editing_url(self.by);
        world.serve(self.by.0, async |server| {
            self.exchange(&mut server.connect(&path).await.unwrap(), &mut State::new()).await;
        });
    }

    /// Sends its changes and gets the answers. It first discards a copy of a replaced document.
    pub(crate) fn sync(&mut self, world: &mut World) {
        let path = world.editing_url(self.by);
        world.serve(self.by.0, async |server| {
            let (mut connection, mut state) = (server.connect(&path).await.unwrap(), State::new());
            if connection.url() != self.url {
                *self = Self::empty(self.by, self.is_text, connection.url());
            }
            self.exchange(&mut connection, &mut state).await;
            server.answer_edits().await.unwrap();
            self.exchange(&mut connection, &mut state).await;
        });
        self.shown = self.content().json;
        super::transcript::add_client_copy(self.by, &self.shown);
    }

    pub(crate) fn content(&self) -> Content {
        Content::of(&self.copy)
    }

    /// Every value that the copy has ever had, uncompressed. A text document gives only its current values, because the
    /// node's splices within words would form other markers.
    pub(crate) fn history(&mut self) -> Vec<u8> {
        if self.is_text {
            self.content().json.to_string().into()
        } else {
            self.copy.save_nocompress()
        }
    }

    /// `None` if the operations change nothing. `time` is in Unix seconds.
    pub(crate) fn change(
        &mut self,
        policy: &str,
        operations: &[Operation],
        uses_text: bool,
        time: i64,
    ) -> Option<Change> {
        let terms = |copy: &AutoCommit| Content::of(copy).json["policies"][policy]["terms"].clone();
        let (before, mut read_only) = (terms(&self.copy), Vec::new());
        let mut editor = Editor {
            copy: &mut self.copy,
            uses_text: uses_text || self.is_text,
            splices: self.is_text.then_some(uses_text),
        };
        let in_terms = |path: &str| format!("policies/{policy}/terms/{path}");
        for operation in operations {
            let current = terms(editor.copy);
            match operation {
                Operation::Add(terms) => {
                    editor.set(&format!("policies/{policy}"), &json!({ "terms": terms }));
                }
                _ if current.is_null() => {}
                Operation::Set(path, value) => editor.set(&in_terms(path), value),
                Operation::Revise(name, revisions) => {
                    editor.revise(&in_terms(name), &current[name], revisions);
                }
                Operation::SetReadOnly(path, value) => {
                    let count = editor.copy.pending_ops();
                    editor.set(path, value);
                    read_only.extend((editor.copy.pending_ops() > count).then(|| path.clone()));
                }
            }
        }
        let hash = self.copy.commit_with(CommitOptions::default().with_time(time))?.to_string();
        self.changes += 1;
        Some(Change { hash, number: self.changes, terms: [before, terms(&self.copy)], read_only })
    }

    fn empty(by: Actor, is_text: bool, url: String) -> Self {
        // Automerge breaks ties by actor, so some sort before the node's and some after it.
        let actor = ActorId::from([[1, 255][by.0 as usize % 2], by.0 as u8, by.1 as u8]);
        let copy = AutoCommit::new().with_actor(actor);
        Self {
            by,
            is_text,
            url,
            copy,
            changes: 0,
            shown: Value::Null,
            pending: BTreeMap::new(),
            own: OwnValues::default(),
        }
    }

    async fn exchange(&mut self, connection: &mut AutomergeConnection, state: &mut State) {
        for _ in 0..ROUNDS_MAX {
            let sent = self.copy.sync().generate_sync_message(state).map(Message::encode);
            match connection.exchange(sent.as_deref()).await.unwrap() {
                Some(bytes) => {
                    let message = Message::decode(&bytes).unwrap();
                    self.copy.sync().receive_sync_message(state, message).unwrap();
                }
                None if sent.is_none() => return,
                None => {}
            }
        }
        panic!("the sync of {} never ends", self.by);
    }
}

/// Makes one change of a policy's terms in a draft. It only adds a policy that the draft lacks.
pub(crate) fn edit_terms(copy: &mut AutoCommit, policy: &str, operations: &[Operation]) {
    let mut editor = Editor { copy, uses_text: true, splices: Some(true) };
    for operation in operations {
        let terms = Content::of(editor.copy).json["policies"][policy]["terms"].take();
        let path_of = |path: &str| format!("policies/{policy}/terms/{path}");
        match operation {
            Operation::Add(new) if terms.is_null() => {
                editor.set(&format!("policies/{policy}"), &json!({ "terms": new }));
            }
            Operation::Add(_) => {}
            _ if terms.is_null() => {}
            Operation::Set(path, value) => editor.set(&path_of(path), value),
            Operation::Revise(name, revisions) => {
                editor.revise(&path_of(name), &terms[name], revisions);
            }
            Operation::SetReadOnly(..) => panic!("{operation:?} is no edit of terms"),
        }
    }
    copy.commit_with(CommitOptions::default().with_time(0));
}

/// Assigns a value to a path in a draft, and never splices it.
pub(crate) fn assign(copy: &mut AutoCommit, path: &str, value: &Value) {
    Editor { copy, uses_text: true, splices: None }.set(path, value);
    copy.commit_with(CommitOptions::default().with_time(0));
}

impl Content {
    pub(crate) fn of(document: &AutoCommit) -> Self {
        let mut content = Self::default();
        content.json = content.object(document, &ROOT, "");
        content
    }

    pub(crate) fn object(&mut self, document: &AutoCommit, id: &ObjId, path: &str) -> Value {
        let mut member = |key: Prop| {
            let (path, mut all) = (format!("{path}/{key}"), document.get_all(id, key).unwrap());
            self.conflicts.extend((all.len() > 1).then(|| path.clone()));
            match all.pop().unwrap() {
                (automerge::Value::Scalar(scalar), _) => {
                    self.immutable.extend(json!(scalar).is_string().then_some(path));
                    json!(scalar)
                }
                (_, id) => self.object(document, &id, &path),
            }
        };
        match document.object_type(id).unwrap() {
            ObjType::Text => json!(document.text(id).unwrap()),
            ObjType::List => (0..document.length(id)).map(|index| member(index.into())).collect(),
            _ => document.keys(id).map(|key| (key.clone(), member(key.into()))).collect(),
        }
    }
}

/// Writes JSON values to a copy.
struct Editor<'a> {
    copy: &'a mut AutoCommit,
    uses_text: bool,
    /// On a text URL, whether it changes strings as `updateText` does.
    splices: Option<bool>,
}

impl Editor<'_> {
    fn set(&mut self, path: &str, value: &Value) {
        let (parents, key) = path.rsplit_once('/').unwrap_or(("", path));
        let mut map = ROOT;
        for key in parents.split_terminator('/') {
            map = match self.copy.get(&map, key).unwrap() {
                Some((automerge::Value::Object(ObjType::Map), id)) => id,
                _ if value.is_null() => return,
                _ => self.copy.put_object(&map, key, ObjType::Map).unwrap(),
            };
        }
        if let (Some(true), Some(new)) = (self.splices, value.as_str())
            && let Some((automerge::Value::Object(ObjType::Text), id)) =
                self.copy.get(&map, key).unwrap()
        {
            self.copy.update_text(&id, new).unwrap();
        } else if !value.is_null() {
            self.write(&map, key.into(), value);
        } else if self.copy.get(&map, key).unwrap().is_some() {
            self.copy.delete(&map, key).unwrap();
        }
    }

    /// Splices a list or a Text, and replaces a scalar.
    fn revise(&mut self, path: &str, value: &Value, revisions: &[Revision]) {
        let old = passages::split(value);
        let new = old.revised(revisions);
        let name = path.rsplit('/').next().unwrap();
        let member = |map: ObjId, key| Some(self.copy.get(map, key).ok()??.1);
        let id = path.split('/').try_fold(ROOT, member).unwrap_or(ROOT);
        match self.copy.object_type(&id) {
            _ if new == old => {}
            Ok(ObjType::List) => {
                let first = old.iter().zip(new.iter()).take_while(|(old, new)| old == new).count();
                let ends = old[first..].iter().rev().zip(new[first..].iter().rev());
                let kept = ends.take_while(|(old, new)| old == new).count();
                (first..old.len() - kept).for_each(|_| self.copy.delete(&id, first).unwrap());
                for (index, item) in new[..new.len() - kept].iter().enumerate().skip(first) {
                    self.write(&id, index.into(), &json!(item));
                }
            }
            Ok(ObjType::Text) if self.splices.is_none() => {
                let (old, new) = (self.copy.text(&id).unwrap(), new.value(TEXT));
                let new = new.as_str().unwrap();
                let same = old.bytes().zip(new.bytes()).take_while(|(old, new)| old == new).count();
                // A splice within a word could leave another marker in the history.
                let first = new[..same].rfind(' ').unwrap_or(0);
                let removed = (old.len() - first).cast_signed();
                self.copy.splice_text(&id, first, removed, &new[first..]).unwrap();
            }
            _ => self.set(path, &new.value(name)),
        }
    }

    /// Sets a key of a map, or inserts an item into a list.
    fn write(&mut self, parent: &ObjId, key: Prop, value: &Value) {
        let kind = match value {
            Value::Object(_) => ObjType::Map,
            Value::Array(_) => ObjType::List,
            Value::String(_) if self.uses_text => ObjType::Text,
            _ => {
                let scalar = match value {
                    Value::String(text) => text.as_str().into(),
                    Value::Number(number) => number.as_i64().unwrap().into(),
                    _ => value.as_bool().map_or(ScalarValue::Null, ScalarValue::from),
                };
                return match key {
                    Prop::Seq(index) => self.copy.insert(parent, index, scalar).unwrap(),
                    Prop::Map(key) => self.copy.put(parent, key, scalar).unwrap(),
                };
            }
        };
        let id = match key {
            Prop::Seq(index) => self.copy.insert_object(parent, index, kind).unwrap(),
            Prop::Map(key) => self.copy.put_object(parent, key, kind).unwrap(),
        };
        match value {
            Value::Object(all) => {
                all.iter().for_each(|(key, member)| self.write(&id, key.into(), member));
            }
            Value::Array(all) => {
                all.iter().enumerate().for_each(|(at, item)| self.write(&id, at.into(), item));
            }
            _ => self.copy.splice_text(&id, 0, 0, value.as_str().unwrap()).unwrap(),
        }
    }
}
