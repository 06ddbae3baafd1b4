//! A user's own pending values, which their text document shows until the decision.
//!
//! A value is *pending* while it awaits approval. The *adopted* value is the one without pending changes, and the
//! *working copy* has all of them. The user's value stays pending while the working copy, but not the adopted value,
//! includes it. An approval puts it into both, and a rejection into neither.
//!
//! The values themselves are in the document. The working copy is only compared with them, because it can also have
//! other users' pending changes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::merge::{merge_field, parts};
use crate::paths::{STANDING, TERMS};
use crate::texts;

/// A policy's terms with all pending changes.
#[derive(Clone, Debug)]
pub struct WorkingCopy {
    /// Today's fields.
    pub terms: Value,
    /// Whether the policy has no adopted version.
    pub is_draft: bool,
}

/// The fields of one policy in which the user has a pending value.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Pending {
    fields: BTreeMap<String, Field>,
    /// The user's `fasti:review`. It stays in the terms, so that further typing cannot publish the proposal.
    pub(crate) review: Option<Value>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Field {
    /// The adopted value that the user's value is an edit of.
    base: Value,
    /// The digest of the working copy's value, if that is another spelling of the user's.
    respelled: Option<[u8; 32]>,
    /// A refused value that the document still shows, and the pending one that it hides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refused: Option<[Value; 2]>,
    /// Whether it was written since the last comparison.
    #[serde(skip)]
    is_new: bool,
}

impl Pending {
    pub(crate) fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    pub(crate) fn add(&mut self, name: &str, base: &Value) {
        let field = || Field { base: base.clone(), respelled: None, refused: None, is_new: true };
        self.fields.entry(name.to_owned()).or_insert_with(field).is_new = true;
    }

    /// The entry for a policy that the user has proposed, and that the shared document lacks.
    pub(crate) fn draft(&self, id: &str) -> Value {
        json!({
            STANDING: "draft", TERMS: { "policy_id": id }, "timeline": [], "meetings": [], "deadlines": [],
            "pending": Vec::from_iter(self.fields.keys()), "conflicts": [],
        })
    }

    /// Forgets the fields that are decided, and returns the others' values with the changes that were adopted since.
    /// `own` reads a field as the document shows it and as it was last written, and tells whether it is left alone for now.
    pub(crate) fn values(
        &mut self,
        policy: &Value,
        working: &Value,
        mut own: impl FnMut(&str) -> ([Value; 2], bool),
    ) -> Vec<(String, Value)> {
        let mut values = Vec::new();
        self.fields.retain(|name, field| {
            let adopted = &policy[TERMS][name];
            let working = &working[name];
            let ([shown, written], is_kept) = own(name);
            let own = match field.refused.take() {
                Some([refused, hidden]) if refused == shown && !field.is_new => hidden,
                _ => written,
            };
            field.refused = (is_kept && shown != own).then(|| [shown, own.clone()]);
            let mut value = merge_field(name, &field.base, &own, adopted);
            texts::use_line_feeds(&mut value);
            let digest = Some(Sha256::digest(working.to_string()).into());
            let is_included = includes(working, adopted, &value);
            // The node may have stored a new value in another spelling.
            if std::mem::take(&mut field.is_new) {
                field.respelled = if is_included { None } else { digest };
            }
            let has_conflict =
                policy["conflicts"].as_array().is_some_and(|all| all.contains(&json!(name)));
            let is_respelled =
                field.respelled == digest || includes_offices(working, adopted, &value);
            let is_in_working_copy = is_included || has_conflict || is_respelled;
            let is_pending = adopted != working && *adopted != value && is_in_working_copy;
            if is_pending && !is_kept {
                if !is_included && !has_conflict {
                    value = without_rejected(name, working, adopted, &value).unwrap_or(value);
                }
                field.base = adopted.clone();
                values.push((name.clone(), value));
            }
            is_pending
        });
        values
    }
}

/// Whether the working copy has all the parts that `own` adds to the adopted value, and none that it removes.
fn includes(working: &Value, adopted: &Value, own: &Value) -> bool {
    if working == own {
        return true;
    }
    let [working, adopted, own] = [working, adopted, own].map(parts);
    let has = |all: &[String], part| all.binary_search(part).is_ok();
    let mut changed =
        own.iter().chain(&adopted).filter(|part| has(&own, part) != has(&adopted, part));
    changed.all(|part| has(&working, part) == has(&own, part))
}

/// `own` with only the changes that the working copy has too. `None` if it has none of them, or if the result would show
/// another user's pending passage.
///
/// An approver rejects "Wine is free." while its author is adding "Laundry is paid." elsewhere. Her field stays pending, but
/// only with the second sentence.
fn without_rejected(name: &str, working: &Value, adopted: &Value, own: &Value) -> Option<Value> {
    // The node stores its own fields in other spellings, which would look like rejections.
    if name.starts_with("fasti:") {
        return None;
    }

    // Seen from the value with all changes, each side removes those that it lacks.
    let all = merge_field(name, adopted, own, working);
    let common = merge_field(name, &all, own, working);

    let known = BTreeSet::from_iter([adopted, own].into_iter().flat_map(parts));
    let is_own = parts(&common).iter().all(|part| known.contains(part));
    (is_own && common != *adopted).then_some(common)
}

/// Like [`includes`], for a change to an audience or a stay. Users type an office's name, which is stored with its key.
fn includes_offices(working: &Value, adopted: &Value, own: &Value) -> bool {
    if working[0]["office"].is_null() || own[0].is_null() {
        return false;
    }
    let name = |office: &Value| office.get("name").unwrap_or(office).to_string().to_lowercase();
    let [working, adopted, own] = [working, adopted, own]
        .map(|list| BTreeSet::from_iter(list.as_array().into_iter().flatten().map(name)));
    let mut changed = own.symmetric_difference(&adopted);
    own != adopted && changed.all(|office| working.contains(office) == own.contains(office))
}
