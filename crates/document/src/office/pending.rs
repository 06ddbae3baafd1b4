//! Decides whether a user's edit still awaits approval, so that their own Automerge document shows it until the decision.
//!
//! The node is not told of decisions here. It infers them, for example for a limit that the user has changed from 50 to 60:
//!
//! | Adopted | Working copy | The user's edit is |
//! |---|---|---|
//! | 50 | 60 | pending |
//! | 60 | 60 | approved |
//! | 50 | 50 | rejected |
//!
//! The working copy can also have other users' pending changes. So it is never shown, and it is compared with the user's value
//! sentence by sentence, or item by item for a list.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::merge::{merge_field, parts};
use super::texts;
use crate::paths::{STANDING, TERMS};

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
pub(crate) struct PendingFields {
    fields: BTreeMap<String, Field>,
    /// The user's `fasti:review`. It stays in the terms, so that further typing cannot publish the proposal.
    pub(crate) review: Option<Value>,
}

/// A field of the user's document. Null stands for an absent value.
pub(crate) struct UserValue {
    pub(crate) shown: Value,
    /// The last value that reached the policy. It differs from `shown` after a refusal, for example.
    pub(crate) written: Value,
    /// Whether the user has just edited the field, so that it must keep `shown` for now.
    pub(crate) is_paused: bool,
}

/// A field with a pending value. The value itself is in the user's document. Stored as JSON.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Field {
    /// The adopted value that the user's value is an edit of.
    base: Value,
    /// The digest of the working copy's value, if that is the form in which the node has stored the user's.
    respelled: Option<[u8; 32]>,
    /// `[refused, hidden]`: a refused value that the document still shows, and the pending one that it hides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refused: Option<[Value; 2]>,
    /// The value from which the user's edits since the last [`Field::compare`] started. `None` if there are no such edits.
    #[serde(skip)]
    edited_from: Option<Value>,
}

/// The result of comparing a user's value with the policy.
enum ValueComparison {
    /// It was approved, rejected or replaced.
    Decided,
    /// It is still pending, and the field must not be updated while the user types.
    Paused,
    /// It is still pending, and the field should show this value.
    Show(Value),
}

impl PendingFields {
    pub(crate) fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    /// Notes a pending edit of the value `base`. A field that is pending already keeps its base, unless
    /// [`Field::compare`] finds that its earlier value was approved.
    pub(crate) fn add(&mut self, name: &str, base: &Value) {
        let new_field =
            || Field { base: base.clone(), respelled: None, refused: None, edited_from: None };
        let field = self.fields.entry(name.to_owned()).or_insert_with(new_field);
        field.edited_from.get_or_insert_with(|| base.clone());
    }

    /// The document's entry for a policy that the user has proposed, and that has no adopted version.
    pub(crate) fn placeholder(&self, id: &str) -> Value {
        json!({
            STANDING: "draft", TERMS: { "policy_id": id }, "timeline": [], "meetings": [], "deadlines": [],
            "pending": Vec::from_iter(self.fields.keys()), "conflicts": [],
        })
    }

    /// Forgets the fields that are decided, and returns the name and the value to show for the others that are not paused.
    /// `policy` is the document's entry for the adopted policy.
    pub(crate) fn values(
        &mut self,
        policy: &Value,
        working_terms: &Value,
        mut read_field: impl FnMut(&str) -> UserValue,
    ) -> Vec<(String, Value)> {
        let mut values = Vec::new();
        self.fields.retain(|name, field| {
            match field.compare(name, policy, &working_terms[name], read_field(name)) {
                ValueComparison::Decided => false,
                ValueComparison::Paused => true,
                ValueComparison::Show(value) => {
                    values.push((name.clone(), value));
                    true
                }
            }
        });
        values
    }
}

impl Field {
    /// Compares the user's value with the adopted `policy`, and with the field's value in the working copy.
    fn compare(
        &mut self,
        name: &str,
        policy: &Value,
        working: &Value,
        user: UserValue,
    ) -> ValueComparison {
        let adopted = &policy[TERMS][name];
        let is_paused = user.is_paused;

        let own = self.pending_value(user);
        let is_new = self.edited_from.is_some();

        // An approval can precede the user's next edit unnoticed. If 60 has replaced 50, and they then type 50, that is an
        // edit of 60, and not the end of their first edit.
        if let Some(earlier) = self.edited_from.take()
            && self.with_adopted_changes(name, &earlier, adopted) == *adopted
        {
            self.base = earlier;
        }
        let mut value = self.with_adopted_changes(name, &own, adopted);

        // Right after a write, the working copy has the user's value. If it looks different, the node has respelled it.
        let working_digest = Some(Sha256::digest(working.to_string()).into());
        let is_included = includes(working, adopted, &value);
        if is_new {
            self.respelled = if is_included { None } else { working_digest };
        }

        let conflicts = policy["conflicts"].as_array();
        let has_conflict = conflicts.is_some_and(|names| names.contains(&json!(name)));
        let is_respelled =
            self.respelled == working_digest || includes_offices(working, adopted, &value);
        let is_in_working_copy = is_included || has_conflict || is_respelled;
        let is_pending = adopted != working && *adopted != value && is_in_working_copy;
        if !is_pending {
            return ValueComparison::Decided;
        }
        if is_paused {
            return ValueComparison::Paused;
        }

        if !is_included && !has_conflict {
            value = without_rejected(name, working, adopted, &value).unwrap_or(value);
        }
        self.base = adopted.clone();
        ValueComparison::Show(value)
    }

    /// A value of the user, with the changes that were adopted since its base.
    fn with_adopted_changes(&self, name: &str, own: &Value, adopted: &Value) -> Value {
        let mut value = merge_field(name, &self.base, own, adopted);
        texts::use_line_feeds(&mut value);
        value
    }

    /// The user's pending value. Remembers it for as long as a paused field shows a refused value in its place.
    fn pending_value(&mut self, user: UserValue) -> Value {
        let pending = match self.refused.take() {
            Some([refused, hidden]) if refused == user.shown && self.edited_from.is_none() => {
                hidden
            }
            _ => user.written,
        };

        if user.is_paused && user.shown != pending {
            self.refused = Some([user.shown, pending.clone()]);
        }
        pending
    }
}

/// Whether the working copy has all the parts that `own` adds to the adopted value, and none that it removes.
fn includes(working: &Value, adopted: &Value, own: &Value) -> bool {
    if working == own {
        return true;
    }

    let [working, adopted, own] = [working, adopted, own].map(parts);
    let has = |sorted: &[String], part| sorted.binary_search(part).is_ok();
    for part in own.iter().chain(&adopted) {
        let is_changed_by_user = has(&own, part) != has(&adopted, part);
        if is_changed_by_user && has(&working, part) != has(&own, part) {
            return false;
        }
    }
    true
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

/// Like [`includes`], for a list of offices. A user types `"Denver"`, and the node stores `{"office": KEY, "name": "Denver"}`.
fn includes_offices(working: &Value, adopted: &Value, own: &Value) -> bool {
    if working[0]["office"].is_null() || own[0].is_null() {
        return false;
    }

    let [working, adopted, own] = [working, adopted, own].map(office_names);
    let mut changed = own.symmetric_difference(&adopted);
    own != adopted && changed.all(|office| working.contains(office) == own.contains(office))
}

/// The names in a typed or stored list of offices, in a form for comparing.
fn office_names(list: &Value) -> BTreeSet<String> {
    let offices = list.as_array().into_iter().flatten();
    offices.map(|office| office.get("name").unwrap_or(office).to_string().to_lowercase()).collect()
}
