//! Reads and edits a copy of the network's Automerge document with the stock library.

use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{AutoCommit, ObjId, ObjType, Prop, ROOT, ReadDoc as _, ScalarValue};
use serde_json::{Value, json};

use super::passages;
use super::step::{Operation, Revision};

/// A document as JSON.
#[derive(Clone, Default)]
pub(crate) struct Content {
    pub(crate) json: Value,
    /// The paths that have several values.
    pub(crate) conflicts: Vec<String>,
    /// The paths of the short strings that JavaScript would not show as plain ones.
    pub(crate) immutable: Vec<String>,
}

/// The time of a change that states none.
pub(crate) const NO_TIME: i64 = 0;

/// Makes one change of a policy's terms in a draft, at a Unix time in seconds. It only adds a policy that the draft lacks.
pub(crate) fn edit_terms(copy: &mut AutoCommit, policy: &str, operations: &[Operation], time: i64) {
    let mut editor = Editor { copy, splices: true };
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
        }
    }
    copy.commit_with(CommitOptions::default().with_time(time));
}

/// Assigns a value to a path in a draft, and never splices it.
pub(crate) fn assign(copy: &mut AutoCommit, path: &str, value: &Value) {
    Editor { copy, splices: false }.set(path, value);
    copy.commit_with(CommitOptions::default().with_time(NO_TIME));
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
                    let is_short = json!(scalar).as_str().is_some_and(|string| string.len() < 256);
                    self.immutable.extend(is_short.then_some(path));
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
    /// Whether it changes strings as `updateText` does.
    splices: bool,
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
        if self.splices
            && let Some(new) = value.as_str()
            && let Some((automerge::Value::Object(ObjType::Text), id)) =
                self.copy.get(&map, key).unwrap()
        {
            self.copy.update_text(&id, new).unwrap();
        } else if let Some(new) = value.as_str()
            && self.splices
            && self.is_whole_string(&map, key)
        {
            self.copy.put(&map, key, new).unwrap();
        } else if !value.is_null() {
            self.write(&map, key.into(), value);
        } else if self.copy.get(&map, key).unwrap().is_some() {
            self.copy.delete(&map, key).unwrap();
        }
    }

    fn is_whole_string(&self, map: &ObjId, key: &str) -> bool {
        self.copy.get(map, key).unwrap().is_some_and(|(value, _)| value.as_str().is_some())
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
            _ => self.set(path, &new.value(name)),
        }
    }

    /// Sets a key of a map, or inserts an item into a list.
    fn write(&mut self, parent: &ObjId, key: Prop, value: &Value) {
        let kind = match value {
            Value::Object(_) => ObjType::Map,
            Value::Array(_) => ObjType::List,
            Value::String(_) => ObjType::Text,
            _ => {
                let scalar = match value {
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
