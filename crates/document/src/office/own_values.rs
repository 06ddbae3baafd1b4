//! Keeps a user's own values in their document, where the node would otherwise reset them.
//!
//! Users type directly into their own Automerge document of the policies. The node normally resets each term there to its
//! adopted value, which the document that all readers share has. [`OwnValues`] makes two exceptions:
//!
//! - A field that the user has just edited is *paused*: it keeps their value for a while. If they delete a title to retype
//!   it, the node refuses the empty title, but does not put the old one back under their caret.
//! - A field whose edit awaits approval shows their value until the decision. If they change a limit from 50 to 60, they see 60
//!   while other users see 50.
//!
//! [`OwnValues`] knows which fields are exceptions, and reads their values from the user's document. It is used in three steps:
//!
//! 1. [`OwnValues::note`] learns the result of an edit.
//! 2. [`OwnValues::apply`] puts the user's values into a policy that the node is about to write to their document.
//! 3. [`OwnValues::resume`] ends pauses, after which the caller writes those policies again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::outcomes::OutcomeKind;
use super::pending::{PendingFields, UserValue, WorkingCopy};
use super::versions::{Edit, Unwritten};
use crate::error::Error;
use crate::paths::{DAYS, FROM, REVIEW, TERMS, TITLE};

/// The usual pause, from the field's last edit.
const PAUSE: Duration = Duration::from_secs(2);
/// The pause of a refused title, first day or last day, which the user has probably not finished.
const UNFINISHED_FIELD_PAUSE: Duration = Duration::from_secs(60);
/// The pause of all fields of a refused new policy. When it ends, the policy disappears from the user's document.
const UNFINISHED_POLICY_PAUSE: Duration = Duration::from_secs(3600);

/// The first byte of a stored chunk with one policy's [`PendingFields`] in JSON. No Automerge chunk starts with it.
pub(crate) const PENDING_TAG: u8 = b'P';

/// One user's paused and pending fields, by policy ID. A restart keeps the pending fields, and ends all pauses.
#[derive(Default)]
pub(crate) struct OwnValues {
    /// When each field's pause ends, by the field's name.
    pauses: BTreeMap<String, BTreeMap<String, Instant>>,
    /// Has only policies with a pending field. Change an entry through [`Self::pending_mut`], so that the change is stored.
    pending: BTreeMap<String, PendingFields>,
    /// The stored state of each entry of `pending` that may have changed since [`Self::take_unstored`].
    last_stored: BTreeMap<String, PendingFields>,
}

impl OwnValues {
    /// Pauses the fields of an edit, and marks those that await approval as pending. `outcomes` is by field name.
    pub(crate) fn note(
        &mut self,
        edit: &Edit,
        outcomes: &BTreeMap<String, OutcomeKind>,
        now: Instant,
    ) {
        let pauses = self.pauses.entry(edit.policy.clone()).or_default();

        // An edit with `fasti:from` applies from that day, but the document shows today's terms. Its fields are reset at once.
        if edit.is_dated() {
            for name in edit.changed_fields() {
                pauses.remove(name);
            }
            return;
        }

        for name in edit.base.keys().chain(edit.terms.keys()) {
            if name != FROM {
                pauses.insert(name.clone(), now + pause_length(edit, outcomes, name));
            }
        }
        // A value that is not JSON, such as a counter, cannot be read back, and so cannot be kept.
        pauses.retain(|name, _| !edit.not_json.contains(name));

        for (name, outcome) in outcomes {
            if *outcome == OutcomeKind::Pending {
                let adopted = if edit.is_new { None } else { edit.base.get(name) };
                let pending = self.pending_mut(&edit.policy);
                pending.add(name, adopted.unwrap_or(&Value::Null));
                pending.review = edit.terms.get(REVIEW).cloned();
            }
        }
    }

    /// The policy as the user should see it: the `adopted` one with their own values. `None` stands for an absent policy.
    ///
    /// - `working` is the policy with all users' pending changes. It is needed only if [`Self::has_pending`].
    /// - `unwritten` knows which of the user's values did not reach today's terms.
    /// - `read_field` reads a field of this policy in the user's document. It returns null for an absent one.
    pub(crate) fn apply(
        &mut self,
        id: &str,
        adopted: Option<Value>,
        working: Option<WorkingCopy>,
        unwritten: &Unwritten,
        mut read_field: impl FnMut(&str) -> Value,
    ) -> Option<Value> {
        let pauses = self.pauses.get(id).cloned().unwrap_or_default();
        let mut policy = adopted;

        if self.has_pending(id) {
            self.apply_pending(id, &mut policy, working, |name| {
                let shown = read_field(name);
                let written = unwritten.written(id, name, shown.clone());
                UserValue { shown, written, is_paused: pauses.contains_key(name) }
            });
        }

        // Paused values come last, so that they override pending ones.
        for name in pauses.into_keys() {
            let value = read_field(&name);
            set_term(&mut policy, name, value);
        }
        policy
    }

    /// Ends the pauses that are over, and returns the IDs of their policies.
    pub(crate) fn resume(&mut self, now: Instant) -> Vec<String> {
        let mut resumed = Vec::new();
        for (policy, pauses) in &mut self.pauses {
            let count_before = pauses.len();
            pauses.retain(|_, end| *end > now);
            if pauses.len() < count_before {
                resumed.push(policy.clone());
            }
        }

        self.pauses.retain(|_, pauses| !pauses.is_empty());
        resumed
    }

    /// The IDs of the policies with paused or pending fields. One with both appears twice.
    pub(crate) fn policies(&self) -> impl Iterator<Item = &String> {
        self.pauses.keys().chain(self.pending.keys())
    }

    pub(crate) fn has_pending(&self, policy: &str) -> bool {
        self.pending.contains_key(policy)
    }

    pub(crate) fn shows_pending(&self, policy: &str, name: &str) -> bool {
        self.pending.get(policy).is_some_and(|pending| pending.has(name))
    }

    /// The chunks to append to the stored document: one for each policy whose pending fields have changed since the last call.
    pub(crate) fn take_unstored(&mut self) -> Vec<Vec<u8>> {
        let mut chunks = Vec::new();
        for (policy, stored) in std::mem::take(&mut self.last_stored) {
            let pending = self.pending.get(&policy).cloned().unwrap_or_default();
            if pending != stored {
                let json = json!([policy, pending]).to_string();
                chunks.push([&[PENDING_TAG], json.as_bytes()].concat());
            }
        }
        chunks
    }

    /// Reads a chunk of [`Self::take_unstored`], without its tag. It replaces the same policy's earlier chunks.
    pub(crate) fn load(&mut self, json: &[u8]) -> Result<(), Error> {
        let (policy, pending) = serde_json::from_slice(json).map_err(|_| Error::Damaged)?;
        self.pending.insert(policy, pending);
        self.pending.retain(|_, pending| !pending.is_empty());
        Ok(())
    }

    /// Forgets the pending fields that an approver has decided, and puts the others' values into the adopted `policy`.
    fn apply_pending(
        &mut self,
        id: &str,
        policy: &mut Option<Value>,
        working: Option<WorkingCopy>,
        read_field: impl FnMut(&str) -> UserValue,
    ) {
        let pending = self.pending_mut(id);
        let values = match (&*policy, working) {
            (Some(adopted), Some(working)) => pending.values(adopted, &working.terms, read_field),
            // The user has proposed a new policy, so a placeholder stands in for the adopted one.
            (None, Some(working)) if working.is_draft => {
                let placeholder = pending.placeholder(id);
                pending.values(&placeholder, &working.terms, read_field)
            }
            // The policy is gone, or it is adopted but not in the shared document, like one that applies only to other offices.
            (None, Some(_)) | (_, None) => {
                self.pending.remove(id);
                return;
            }
        };
        if pending.is_empty() {
            self.pending.remove(id);
            return;
        }

        policy.get_or_insert_with(|| pending.placeholder(id));
        for (name, value) in values {
            set_term(policy, name, value);
        }
        if let Some(review) = &pending.review {
            set_term(policy, REVIEW.to_owned(), review.clone());
        }
    }

    /// A policy's pending fields, for changing them. Remembers their stored state for [`Self::take_unstored`].
    fn pending_mut(&mut self, policy: &str) -> &mut PendingFields {
        let pending = self.pending.entry(policy.to_owned()).or_default();
        self.last_stored.entry(policy.to_owned()).or_insert_with(|| pending.clone());
        pending
    }
}

/// How long a field is paused after this edit.
fn pause_length(edit: &Edit, outcomes: &BTreeMap<String, OutcomeKind>, name: &str) -> Duration {
    let is_refused = |outcome: &OutcomeKind| *outcome == OutcomeKind::NotApplied;
    let is_title_or_day = name == TITLE || DAYS.contains(&name);

    if edit.is_new && outcomes.values().all(is_refused) {
        UNFINISHED_POLICY_PAUSE
    } else if is_title_or_day && outcomes.get(name).is_some_and(is_refused) {
        UNFINISHED_FIELD_PAUSE
    } else {
        PAUSE
    }
}

/// Sets a field of a policy's terms, or removes it if the value is null.
fn set_term(policy: &mut Option<Value>, name: String, value: Value) {
    if !value.is_null() {
        // An absent policy is created: a refused new one consists only of its paused fields.
        policy.get_or_insert_default()[TERMS][name] = value;
        return;
    }

    let Some(policy) = policy else { return };
    if let Some(terms) = policy[TERMS].as_object_mut() {
        terms.retain(|other, _| *other != name);
    }
}
