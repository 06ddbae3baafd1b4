//! Compares a policy before and after a draft's changes, and refuses the differences that cannot be written.
//!
//! A policy in the network's document is a map, of which three keys can be edited: `terms` has its fields, `amendments` has
//! changes to them by the day from which they apply, and `status` tells whether it is canceled.
//!
//! Most refusals leave out one change. A probable mistake in the terms, such as a blank title, refuses the policy's whole edit.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::fork::Fork;
use super::touches::{Kept, Span, Touch};
use crate::ancestors::Ancestors;
use crate::json::{self, NotJson};
use crate::paths::{DAYS, DESCRIPTION, FROM, POLICIES, REVIEW, TERMS, TITLE};
use crate::unfinished;

const AMENDMENTS: &str = "amendments";
const STATUS: &str = "status";
/// The start of the names of Fasti's own terms.
const OWN_PREFIX: &str = "fasti:";

const NO_TERMS: &str =
    "a policy must have terms, and cannot be deleted; set its status to \"cancelled\"";
const NOT_JSON: &str =
    "expected a JSON value, and not a date, counter, byte array or infinite number";
const NOT_A_MAP: &str =
    "expected a map from days to fields; to remove an amendment, delete its day";
const REQUIRED: &str = "a policy needs this field";
const NOT_A_STRING: &str = "expected a string";
const UNFINISHED: &str = "a year below 1000 counts as unfinished";
const DIRECTIVE: &str = "to amend a policy in a draft, set amendments[DAY]";
const READ_ONLY: &str = "only a policy's terms, amendments and status can be edited";
const FIXED_STATUS: &str =
    "a draft can only switch an existing policy between \"active\" and \"cancelled\"";
const STAYS_AMENDED: &str =
    "an amendment keeps its fields; set the value that should apply, or delete the whole amendment";

type Object = Map<String, Value>;

/// The unwritten part of a draft for one policy.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PolicyEdit {
    /// The policy ID.
    pub policy: String,
    /// False if nothing of the policy can be written. Then only `refused` is set.
    pub is_valid: bool,
    /// The policy at the draft's base. `None` if the draft adds it.
    pub cloned: Option<PolicyVersion>,
    /// Whether this edit adds the policy.
    pub is_new: bool,
    /// All terms before the edit.
    pub base_terms: Object,
    /// All terms after it.
    pub terms: Object,
    /// All amendments before the edit, by day. Empty if it touches none.
    pub base_amendments: Object,
    /// The same after it.
    pub amendments: Object,
    /// The new status, if the edit switches it.
    pub status: Option<Status>,
    /// Whether the draft has changed the status, and shows the policy as canceled.
    pub is_canceled: bool,
    /// The conflicts whose shown values it assigns.
    pub kept: Vec<Kept>,
    /// The paths in the policy of the fields that had a value in between which another office may have written.
    pub reverted: Vec<String>,
    /// The changes that cannot be written. The other members lack them.
    pub refused: Vec<Refused>,
}

/// A policy in one version of a draft.
#[derive(Clone, Debug, Default)]
pub struct PolicyVersion {
    /// All terms.
    pub terms: Object,
    /// All amendments, by day. Empty if the draft touches none.
    pub amendments: Object,
    /// Whether it is canceled. False if the draft does not touch the status.
    pub is_canceled: bool,
}

/// How much of a draft the log has for one policy. A *position* is an index among the draft's changes.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// The positions of the changes whose salts entries have.
    pub written: Vec<usize>,
    /// The fields that are written only up to an earlier position, or not at all, by their paths in the policy.
    pub exceptions: BTreeMap<String, Option<usize>>,
}

/// A status that a draft can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// `active`
    Active,
    /// `cancelled`
    Cancelled,
}

/// A change that cannot be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// Its path in the policy, such as `terms/title`.
    pub field: String,
    /// Why, with the remedy.
    pub reason: &'static str,
}

/// The versions of one policy in a draft.
pub(super) struct Versions<'a> {
    pub(super) id: &'a str,
    /// The version with all changes.
    pub(super) head: Fork<'a>,
    /// By position, the version that ends with that change.
    pub(super) versions: &'a [Ancestors],
    pub(super) touches: &'a [Touch],
    pub(super) progress: &'a Progress,
    /// See [`Span::sent`].
    pub(super) sent: Option<&'a BTreeSet<usize>>,
}

impl PolicyEdit {
    /// Whether there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.base_terms == self.terms
            && self.base_amendments == self.amendments
            && self.status.is_none()
            && self.kept.is_empty()
    }

    /// The paths in the policy of the terms, amendments and status that it changes or keeps.
    pub fn changed_fields(&self) -> Vec<String> {
        let terms = changed(&self.base_terms, &self.terms).map(|name| path(TERMS, name));
        let days =
            changed(&self.base_amendments, &self.amendments).map(|day| path(AMENDMENTS, day));
        let status = self.status.map(|_| STATUS.to_owned());
        let kept = self.kept.iter().map(|kept| kept.field.clone());
        terms.chain(days).chain(status).chain(kept).collect()
    }

    /// A change that is likely to be half done. Writing the others without it could publish terms that nobody meant.
    fn mistake(&self) -> Option<Refused> {
        for name in changed(&self.base_terms, &self.terms) {
            let value = self.terms.get(name).unwrap_or(&Value::Null);
            if let Some(reason) = mistake_in_term(name, value) {
                return Some(Refused { field: path(TERMS, name), reason });
            }
        }
        if replaces_text(self.base_terms.get(DESCRIPTION), self.terms.get(DESCRIPTION)) {
            return Some(Refused { field: path(TERMS, DESCRIPTION), reason: NOT_A_STRING });
        }

        for day in changed(&self.base_amendments, &self.amendments) {
            let Some(Value::Object(fields)) = self.amendments.get(day) else { continue };
            let has_unfinished_day = fields.iter().any(|(name, value)| is_unfinished(name, value));
            if unfinished::is_day(day) || has_unfinished_day {
                return Some(Refused { field: path(AMENDMENTS, day), reason: UNFINISHED });
            }

            let old_text = self.base_amendments.get(day).and_then(|old| old.get(DESCRIPTION));
            if replaces_text(old_text.or(self.base_terms.get(DESCRIPTION)), fields.get(DESCRIPTION))
            {
                let field = path(&path(AMENDMENTS, day), DESCRIPTION);
                return Some(Refused { field, reason: NOT_A_STRING });
            }
        }
        None
    }

    fn refuse(&mut self, field: &str, reason: &'static str) {
        self.refused.push(Refused { field: field.to_owned(), reason });
    }
}

impl Versions<'_> {
    pub(super) fn compare(&self) -> PolicyEdit {
        let empty = PolicyEdit { policy: self.id.to_owned(), ..PolicyEdit::default() };
        match self.read_edit(empty.clone()) {
            Ok(edit) => edit,
            Err(refused) => PolicyEdit { refused: vec![refused], ..empty },
        }
    }

    /// Fails if nothing of the policy can be written.
    fn read_edit(&self, mut edit: PolicyEdit) -> Result<PolicyEdit, Refused> {
        let written = self.version_of(&self.progress.written);
        let before = self.written_policy(&written);
        let after = self.read(self.head.version)?;
        edit.reverted = self.reverted();

        if !after[TERMS].is_object() {
            // The draft has added the policy, and deleted it again.
            let exists = !self.head.values(&[POLICIES, self.id]).is_empty();
            if !before[TERMS].is_object() && !exists {
                return Ok(edit);
            }
            return Err(Refused { field: TERMS.into(), reason: NO_TERMS });
        }

        edit.is_new = !before[TERMS].is_object();
        edit.base_terms = terms_of(&before);
        edit.terms = terms_of(&after);
        edit.is_canceled = after[STATUS] == "cancelled";
        edit.compare_amendments(&before[AMENDMENTS], after.get(AMENDMENTS));
        for member in self.touched_members().filter(|member| ![TERMS, AMENDMENTS].contains(member))
        {
            edit.compare_member(member, before.get(member), after.get(member));
        }
        if let Some(mistake) = edit.mistake() {
            return Err(mistake);
        }

        let cloned = match self.progress.written[..] {
            [] => before,
            _ => self.read(&Ancestors::default()).unwrap_or_default(),
        };
        edit.cloned = cloned[TERMS].is_object().then(|| PolicyVersion {
            terms: terms_of(&cloned),
            amendments: cloned[AMENDMENTS].as_object().cloned().unwrap_or_default(),
            is_canceled: cloned[STATUS] == "cancelled",
        });
        edit.kept = self.span_after(&written).kept();
        edit.kept.retain(|kept| is_editable(&kept.field));
        edit.is_valid = true;
        Ok(edit)
    }

    /// The policy with the values that count as written.
    fn written_policy(&self, written: &Ancestors) -> Value {
        let mut policy = self.read(written).unwrap_or_default();

        let mut earlier = BTreeMap::new();
        for (field, position) in &self.progress.exceptions {
            let source = earlier.entry(*position).or_insert_with(|| {
                self.read(&self.version_of(position.as_slice())).unwrap_or_default()
            });
            let keys = Vec::from_iter(field.split('/').map(json::first_key));
            copy_field(source, &mut policy, &keys);
        }
        policy
    }

    fn reverted(&self) -> Vec<String> {
        // The response to the first attempt may be lost, so a retry finds the same fields.
        let mut earlier = self.progress.written.clone();
        earlier.retain(|position| position + 1 < self.versions.len());

        let reverted = self.span_after(&self.version_of(&earlier)).reverted();
        reverted.into_iter().filter(|field| is_editable(field)).collect()
    }

    /// The policy's terms, and the other members that the draft touches.
    fn read(&self, version: &Ancestors) -> Result<Value, Refused> {
        let fork = Fork { version, ..self.head };
        let mut names = BTreeSet::from_iter(self.touched_members());
        names.insert(TERMS);
        let is_replaced = self.touches.iter().any(|touch| touch.path.len() == 2);
        if is_replaced {
            names.insert(AMENDMENTS);
        }

        let mut policy = Object::new();
        for name in names {
            let keys = [POLICIES, self.id, name];
            let is_editable_map = [TERMS, AMENDMENTS].contains(&name);
            let value = match is_editable_map.then(|| fork.members(&keys)).flatten() {
                Some(members) => Some(json_map(name, members)?),
                // Any other value that is not JSON reads as null.
                None => fork.read(&keys).map(Result::unwrap_or_default),
            };
            policy.extend(value.map(|value| (name.to_owned(), value)));
        }
        Ok(policy.into())
    }

    fn touched_members(&self) -> impl Iterator<Item = &str> {
        let names = self.touches.iter().filter_map(|touch| touch.path.get(2));
        BTreeSet::from_iter(names.map(|name| &**name)).into_iter()
    }

    /// The version with the changes at these positions, and their ancestors.
    fn version_of(&self, positions: &[usize]) -> Ancestors {
        let versions = positions.iter().filter_map(|position| self.versions.get(*position));
        Ancestors::from_ranges(versions.flat_map(Ancestors::ranges))
    }

    fn span_after<'s>(&'s self, version: &'s Ancestors) -> Span<'s> {
        let before = Fork { version, ..self.head };
        Span {
            before,
            after: self.head,
            versions: self.versions,
            touches: self.touches,
            sent: self.sent,
        }
    }
}

impl PolicyEdit {
    fn compare_amendments(&mut self, before: &Value, after: Option<&Value>) {
        let base = before.as_object().cloned().unwrap_or_default();
        let Some(mut amendments) = after.and_then(Value::as_object).cloned() else {
            if after.is_some() || !base.is_empty() {
                self.refuse(AMENDMENTS, NOT_A_MAP);
            }
            self.amendments.clone_from(&base);
            self.base_amendments = base;
            return;
        };

        // An amendment that the draft leaves without fields counts as deleted.
        amendments.retain(|day, fields| {
            let is_empty = fields.is_null() || fields.as_object().is_some_and(Object::is_empty);
            !is_empty || base.get(day) == Some(fields)
        });
        for (day, fields) in &mut amendments {
            if let Some(old) = base.get(day) {
                restore_deleted(old, fields, &path(AMENDMENTS, day), self);
            }
        }
        self.base_amendments = base;
        self.amendments = amendments;
    }

    /// Compares a member other than the terms and the amendments.
    fn compare_member(&mut self, name: &str, before: Option<&Value>, after: Option<&Value>) {
        if before == after {
            return;
        }
        if name != STATUS {
            return self.refuse(&json::escape(name), READ_ONLY);
        }

        match (before.and_then(Value::as_str), after.and_then(Value::as_str)) {
            (Some("active"), Some("cancelled")) => self.status = Some(Status::Cancelled),
            (Some("cancelled"), Some("active")) => self.status = Some(Status::Active),
            // A new policy is active anyway.
            (None, Some("active")) => {}
            _ => self.refuse(STATUS, FIXED_STATUS),
        }
    }
}

/// The members of the policy's map `name`, if all are JSON.
fn json_map(
    name: &str,
    members: BTreeMap<String, Result<Value, NotJson>>,
) -> Result<Value, Refused> {
    let member = |(key, value): (String, Result<Value, NotJson>)| match value {
        Ok(value) => Ok((key, value)),
        Err(NotJson) => Err(Refused { field: path(name, &key), reason: NOT_JSON }),
    };
    members.into_iter().map(member).collect()
}

/// Gives `target` the value that `source` has at some keys, or removes it if that has none.
fn copy_field(source: &Value, target: &mut Value, keys: &[String]) {
    let Some((key, rest)) = keys.split_first() else { return };
    let Value::Object(members) = target else { return };
    let wanted = source.get(key);

    if rest.is_empty() {
        match wanted {
            Some(value) => members.insert(key.clone(), value.clone()),
            None => members.shift_remove(key),
        };
        return;
    }

    if wanted.is_some_and(Value::is_object) && !members.get(key).is_some_and(Value::is_object) {
        members.insert(key.clone(), Object::new().into());
    }
    let Some(inner) = members.get_mut(key) else { return };
    copy_field(wanted.unwrap_or(&Value::Null), inner, rest);
    if wanted.is_none() && inner.as_object().is_some_and(Object::is_empty) {
        members.shift_remove(key);
    }
}

/// Whether a path in a policy is that of a value which a draft can write.
fn is_editable(field: &str) -> bool {
    match field.split_once('/') {
        Some((TERMS, name)) => name != REVIEW,
        Some((member, _)) => member == AMENDMENTS,
        None => field == STATUS,
    }
}

/// The keys whose values differ.
fn changed<'a>(before: &'a Object, after: &'a Object) -> impl Iterator<Item = &'a str> {
    let keys = BTreeSet::from_iter(before.keys().chain(after.keys()).map(String::as_str));
    keys.into_iter().filter(|key| before.get(*key) != after.get(*key))
}

fn path(parent: &str, key: &str) -> String {
    format!("{parent}/{}", json::escape(key))
}

/// The document shows an empty description for a policy that has none, so these terms lack that.
fn terms_of(policy: &Value) -> Object {
    let mut terms = policy[TERMS].as_object().cloned().unwrap_or_default();
    terms.retain(|name, value| name != DESCRIPTION || value != "");
    terms
}

/// Whether a description becomes a value that is no text.
fn replaces_text(before: Option<&Value>, after: Option<&Value>) -> bool {
    let is_text = |value: &Value| value.is_string() || value.is_null();
    before.is_none_or(is_text) && !after.is_none_or(is_text)
}

/// Puts back the keys that a draft has deleted from an amendment. No publication can do that.
fn restore_deleted(old: &Value, new: &mut Value, parent: &str, edit: &mut PolicyEdit) {
    let (Value::Object(old), Value::Object(new)) = (old, new) else { return };
    for (key, value) in old {
        match new.get_mut(key) {
            // Fasti's own terms, such as a meeting, are replaced whole.
            Some(_) if key.starts_with(OWN_PREFIX) => {}
            Some(kept) => restore_deleted(value, kept, &path(parent, key), edit),
            None => {
                new.insert(key.clone(), value.clone());
                edit.refuse(&path(parent, key), STAYS_AMENDED);
            }
        }
    }
}

fn mistake_in_term(name: &str, value: &Value) -> Option<&'static str> {
    let is_blank = value.is_null() || value.as_str().is_some_and(|text| text.trim().is_empty());
    match name {
        FROM | "fasti:amendments" if !value.is_null() => Some(DIRECTIVE),
        TITLE | "start_date" if is_blank => Some(REQUIRED),
        _ => is_unfinished(name, value).then_some(UNFINISHED),
    }
}

/// Whether a term that Fasti interprets has a day whose year is still being typed.
fn is_unfinished(name: &str, value: &Value) -> bool {
    let is_interpreted = DAYS.contains(&name) || name.starts_with(OWN_PREFIX);
    is_interpreted && unfinished::contains_day(value)
}
