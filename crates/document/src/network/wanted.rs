//! The content that a change must leave: a policy's adopted values, each with the losing values of its conflict.

use std::collections::BTreeMap;

use fasti_events::event::canonical;
use serde_json::{Map, Value};

use super::log::{Adopted, Rival};
use crate::json::PROTOTYPE;

pub(super) type Members = BTreeMap<String, Wanted>;

/// The content of one key.
pub(super) enum Wanted {
    /// An object without a conflict of its own. Its members change one by one.
    Map(Members),
    Values {
        shown: Value,
        rivals: Vec<Value>,
    },
}

/// The members of a policy, in the same order on every node.
pub(super) fn of_policy(adopted: Adopted) -> Members {
    let Adopted { mut members, mut rivals } = adopted;
    members.values_mut().for_each(remove_prototypes);
    rivals.iter_mut().for_each(|rival| remove_prototypes(&mut rival.value));

    // An outer path sorts first, so a conflict about a whole object hides the conflicts inside it.
    rivals.sort_by_cached_key(|rival| (rival.path.clone(), canonical(&rival.value)));

    let mut policy = from_json(members);
    for Rival { path, value } in rivals {
        if let Some(wanted) = find(&mut policy, &path) {
            wanted.add_rival(value);
        }
    }
    policy
}

fn remove_prototypes(value: &mut Value) {
    match value {
        Value::Object(members) => {
            members.shift_remove(PROTOTYPE);
            members.values_mut().for_each(remove_prototypes);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_prototypes),
        _ => {}
    }
}

fn from_json(object: Map<String, Value>) -> Members {
    let member = |value| match value {
        Value::Object(inner) => Wanted::Map(from_json(inner)),
        shown => Wanted::Values { shown, rivals: Vec::new() },
    };
    object.into_iter().map(|(key, value)| (key, member(value))).collect()
}

fn find<'a>(members: &'a mut Members, path: &[String]) -> Option<&'a mut Wanted> {
    let (key, rest) = path.split_first()?;
    match members.get_mut(key)? {
        wanted if rest.is_empty() => Some(wanted),
        Wanted::Map(inner) => find(inner, rest),
        Wanted::Values { .. } => None,
    }
}

impl Wanted {
    fn add_rival(&mut self, rival: Value) {
        if let Self::Map(_) = self {
            *self = Self::Values { shown: self.shown(), rivals: Vec::new() };
        }
        if let Self::Values { shown, rivals } = self
            && *shown != rival
            && !rivals.contains(&rival)
        {
            rivals.push(rival);
        }
    }

    fn shown(&self) -> Value {
        match self {
            Self::Map(members) => {
                members.iter().map(|(key, member)| (key.clone(), member.shown())).collect()
            }
            Self::Values { shown, .. } => shown.clone(),
        }
    }
}
