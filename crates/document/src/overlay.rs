//! The values in which a text document differs from the shared one: those being typed, and the user's pending ones.
//!
//! A *text document* is one user's Automerge copy of the policies, into which they type directly. The node normally
//! resets each field to the *shared* document's adopted value. The overlay makes two exceptions:
//!
//! - A field that the user has just edited is *paused*: it keeps their value for a while.
//! - A field whose edit awaits approval is *pending*: it shows their value until the decision.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::error::Error;
use crate::outcomes::OutcomeKind;
use crate::paths::{DAYS, FROM, REVIEW, TERMS, TITLE};
use crate::pending::{Pending, WorkingCopy};
use crate::versions::{Edit, Unwritten};

/// A field is left alone for this long after its last answer, so that a half-typed value is not reset.
const PAUSE: Duration = Duration::from_secs(2);
/// A refused title or day stays this long, because it is usually unfinished.
const UNFINISHED_FIELD: Duration = Duration::from_secs(60);
/// The same for a new policy.
const UNFINISHED_POLICY: Duration = Duration::from_secs(3600);

/// The first byte of a stored chunk with one policy's [`Pending`] in JSON. No Automerge chunk starts with it.
pub(crate) const PENDING_TAG: u8 = b'P';

/// One user's paused and pending fields. Only the pending ones are stored.
#[derive(Default)]
pub(crate) struct Overlay {
    /// The end of each field's pause, by policy.
    typed: BTreeMap<String, BTreeMap<String, Instant>>,
    pending: BTreeMap<String, Pending>,
    /// The stored state of each policy whose pending fields may have changed.
    changed: BTreeMap<String, Pending>,
}

impl Overlay {
    pub(crate) fn load(&mut self, json: &[u8]) -> Result<(), Error> {
        let (policy, pending) = serde_json::from_slice(json).map_err(|_| Error::Damaged)?;
        self.pending.insert(policy, pending);
        self.pending.retain(|_, pending| !pending.is_empty());
        Ok(())
    }

    /// A chunk for each policy whose pending fields have changed since the last call.
    pub(crate) fn take_unstored(&mut self) -> Vec<Vec<u8>> {
        let mut chunks = Vec::new();
        for (policy, stored) in std::mem::take(&mut self.changed) {
            let pending = self.pending.get(&policy).cloned().unwrap_or_default();
            if pending != stored {
                let json = json!([policy, pending]).to_string();
                chunks.push([&[PENDING_TAG], json.as_bytes()].concat());
            }
        }
        chunks
    }

    /// The policies with typed or pending values. One with both appears twice.
    pub(crate) fn policies(&self) -> impl Iterator<Item = &String> {
        self.typed.keys().chain(self.pending.keys())
    }

    pub(crate) fn has_pending(&self, policy: &str) -> bool {
        self.pending.contains_key(policy)
    }

    pub(crate) fn shows_pending(&self, policy: &str, name: &str) -> bool {
        self.pending.get(policy).is_some_and(|pending| pending.has(name))
    }

    /// Notes an answered edit, and its outcome in each field.
    pub(crate) fn note(
        &mut self,
        edit: &Edit,
        outcomes: &BTreeMap<String, OutcomeKind>,
        now: Instant,
    ) {
        let typed = self.typed.entry(edit.policy.clone()).or_default();
        // The terms are today's, so they never show an amendment.
        if edit.is_dated() {
            for name in edit.changed_fields() {
                typed.remove(name);
            }
            return;
        }

        let names = edit.base.keys().chain(edit.terms.keys()).filter(|name| *name != FROM);
        typed.extend(names.map(|name| (name.clone(), now + pause(edit, outcomes, name))));
        typed.retain(|name, _| !edit.not_json.contains(name));

        for (name, _) in outcomes.iter().filter(|(_, outcome)| **outcome == OutcomeKind::Pending) {
            let base = if edit.is_new { None } else { edit.base.get(name) };
            let state = self.pending_mut(&edit.policy);
            state.add(name, base.unwrap_or(&Value::Null));
            state.review = edit.terms.get(REVIEW).cloned();
        }
    }

    /// Ends the pauses that are over, and returns their policies.
    pub(crate) fn resume(&mut self, now: Instant) -> Vec<String> {
        let mut policies = Vec::new();
        self.typed.retain(|policy, fields| {
            let ended = fields.extract_if(.., |_, end| *end <= now).count();
            if ended > 0 {
                policies.push(policy.clone());
            }
            !fields.is_empty()
        });
        policies
    }

    /// Adds the user's own values to a policy of the shared document. `meant` reads a field of the user's document.
    pub(crate) fn apply(
        &mut self,
        id: &str,
        mut policy: Option<Value>,
        working: Option<WorkingCopy>,
        unwritten: &Unwritten,
        mut meant: impl FnMut(&str) -> Value,
    ) -> Option<Value> {
        let typed = self.typed.get(id).cloned().unwrap_or_default();
        let mut own = Vec::new();
        if self.has_pending(id) {
            let pending = self.pending_mut(id);
            match working.filter(|working| policy.is_some() || working.is_draft) {
                Some(working) => {
                    let entry = policy.clone().unwrap_or_else(|| pending.draft(id));
                    own = pending.values(&entry, &working.terms, |name| {
                        let shown = meant(name);
                        let written = unwritten.written(id, name, shown.clone());
                        let is_paused = typed.contains_key(name);
                        ([shown, written], is_paused)
                    });
                }
                None => *pending = Pending::default(),
            }
            if pending.is_empty() {
                self.pending.remove(id);
            } else {
                policy.get_or_insert_with(|| pending.draft(id));
                own.extend(pending.review.clone().map(|review| (REVIEW.to_owned(), review)));
            }
        }

        // A paused value comes last, so it overrides a pending one.
        own.extend(typed.keys().map(|name| (name.clone(), meant(name))));
        for (name, value) in own {
            if !value.is_null() {
                policy.get_or_insert_default()[TERMS][name] = value;
            } else if let Some(terms) =
                policy.as_mut().and_then(|policy| policy[TERMS].as_object_mut())
            {
                terms.retain(|other, _| *other != name);
            }
        }
        policy
    }

    /// Also remembers the stored state, for [`Self::take_unstored`].
    fn pending_mut(&mut self, policy: &str) -> &mut Pending {
        let pending = self.pending.entry(policy.to_owned()).or_default();
        self.changed.entry(policy.to_owned()).or_insert_with(|| pending.clone());
        pending
    }
}

/// How long a field is left alone after this edit.
fn pause(edit: &Edit, outcomes: &BTreeMap<String, OutcomeKind>, name: &str) -> Duration {
    let is_refused = |outcome: &OutcomeKind| *outcome == OutcomeKind::NotApplied;
    let is_title_or_day = name == TITLE || DAYS.contains(&name);
    if edit.is_new && outcomes.values().all(is_refused) {
        UNFINISHED_POLICY
    } else if is_title_or_day && outcomes.get(name).is_some_and(is_refused) {
        UNFINISHED_FIELD
    } else {
        PAUSE
    }
}
