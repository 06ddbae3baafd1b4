//! Carries a change to a policy's text or documents into a later amendment, which stores them whole.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::amendments::locate;
use super::documents::{self, Document};
use super::fields::DOCUMENTS;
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
