//! Carries a change to a policy's text, documents or stay into a later amendment, which stores them whole.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::amendments::locate;
use super::documents::{self, Document};
use super::fields::{DOCUMENTS, SUSPENDED};
use super::text;
use crate::events::event::{Flat, Leaf};
use crate::events::text::merge;

/// The fields that authors change in part, by their names in an amendment.
pub(crate) const FIELDS: [&str; 2] = [text::FIELD, DOCUMENTS.name];

/// A field's value in each period that sets it.
pub(crate) fn periods<'a>(fields: &'a Flat, name: &str) -> BTreeMap<Date, &'a Leaf> {
    let mut periods = BTreeMap::new();
    for (path, leaf) in fields {
        if let Some((day, _)) = locate(path).filter(|(_, field)| *field == name) {
            // The original text sorts before its copy.
            periods.entry(day).or_insert(leaf);
        }
    }
    periods
}

/// `own` with the change from `before` to `after`. `None` if both change the same paragraph or document.
pub(crate) fn apply(name: &str, before: &Value, after: &Value, own: &Value) -> Option<Value> {
    if before == after || after == own {
        return Some(own.clone());
    }
    if name == SUSPENDED.name {
        return keep_stays(before, after, own);
    }
    if name == text::FIELD {
        let [before, after, own] =
            [before, after, own].map(|text| text.as_str().unwrap_or_default());
        return merge(([0; 16], before), &[([1; 16], after), ([2; 16], own)]).map(Value::from);
    }
    let [old, new, listed] =
        [before, after, own].map(|list| Vec::from_iter(documents::listed(list)));
    let (mut seen, mut merged) = (BTreeSet::new(), Vec::<Document>::new());
    for Document { name, .. } in listed.iter().chain(&new) {
        let [old, new, own] =
            [&old, &new, &listed].map(|list| list.iter().find(|file| file.name == *name));
        if own != old && new != old && new != own {
            return None;
        }
        if seen.insert(name) {
            merged.extend(if own == old { new.cloned() } else { own.cloned() });
        }
    }
    Some(if merged == listed { own.clone() } else { json!(merged) })
}

/// `own` with the offices that `after` newly suspends. `None` if that is all of them, and `own` ends the stay of some.
fn keep_stays(before: &Value, after: &Value, own: &Value) -> Option<Value> {
    if before == true || own == true {
        return Some(own.clone());
    }
    let [old, new, mut offices] = [before, after, own].map(|stay| {
        let listed = stay.as_array().into_iter().flatten();
        BTreeMap::from_iter(listed.map(|office| (office["office"].as_str(), office)))
    });
    if after == true {
        return old.keys().all(|key| offices.contains_key(key)).then(|| after.clone());
    }
    let count = offices.len();
    offices.extend(new.into_iter().filter(|(key, _)| !old.contains_key(key)));
    Some(if offices.len() == count {
        own.clone()
    } else {
        offices.into_values().cloned().collect()
    })
}
