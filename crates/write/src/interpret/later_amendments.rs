//! Carries a change to a policy's text or documents into its later amendments, which store whole values.
//!
//! The amendments' new values are part of the same edit, so they have its author, and await approval with it. A pending amendment
//! is written by a second edit in two cases, which `handlers::adoption::carry` commits:
//!
//! - The edit removes an earlier amendment. That is a withdrawal, which makes no one an author.
//! - The edit applies at once. It would otherwise put the pending value in force.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::Warning;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_policy::amendments::{self, path_in};
use fasti_policy::carry::forward::{self, Heir};
use fasti_policy::fields::AMENDMENTS;
use fasti_policy::{PolicyEvent, advice, marks};
use fasti_state::State;
use fasti_state::calendars::conflicts::ConflictHint;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;
use serde_json::Value;

use super::change::Change;
use super::target::EditTarget;

/// A request whose changes reach later amendments.
pub(super) struct Carrier {
    /// The fields that it lists by day. They get exactly those values.
    stated: Object,
}

/// The results of carrying, apart from the edits that were added.
#[derive(Default)]
pub(super) struct Carried {
    /// The new values of pending amendments, if the edit itself applies at once.
    pub(super) proposed: FieldEdits,
    pub(super) warnings: Vec<Warning>,
}

impl Carrier {
    /// `None` if the change only restores or chooses stored values.
    pub(super) fn of(change: &Change<'_>) -> Option<Self> {
        fn listed_in(publication: &PolicyEvent) -> Option<&Value> {
            publication.terms.get(AMENDMENTS.member)
        }

        let stated = match change {
            Change::Publish(publication)
            | Change::Adopt { publication, .. }
            | Change::PolicyRow { publication, .. } => listed_in(publication),
            Change::Patch(patch) => AMENDMENTS.value(patch),
            // A copy of the whole policy repeats the amendments that its editor has left alone.
            Change::WriteBack(_)
            | Change::Replace(_)
            | Change::ReplaceFromFile(_)
            | Change::Upload { .. }
            | Change::Import { .. } => None,
            _ => return None,
        };
        Some(Self { stated: stated.and_then(Value::as_object).cloned().unwrap_or_default() })
    }

    /// Adds the later amendments' new values to the edits.
    pub(super) fn carry(
        &self,
        state: State<'_>,
        target: &EditTarget<'_>,
        edits: &mut FieldEdits,
    ) -> Result<Carried, CommandError> {
        let working = target.fields();
        let has_amendments = marks::under(working, event::AMENDMENTS).next().is_some();
        if !has_amendments || !may_reach_amendments(edits) {
            return Ok(Carried::default());
        }

        let record = PolicyRecord::now(state, target.uid());
        let adopted = match record.adopted() {
            Some(adopted) => event::flatten(adopted.content())?,
            None => Flat::new(),
        };
        let requested = edits.clone();
        let heirs_in = |before: &Flat| {
            let level = state.log.levels().active();
            let is_stated = &|day, name: &str| self.states(day, name);
            let edit =
                forward::Edit { level, before, edits: &requested, adopted: &adopted, is_stated };
            let mut heirs = edit.heirs();
            spare_conflicts(state, target.uid(), &mut heirs);
            heirs
        };

        let heirs = heirs_in(working);
        let mut carried = Carried { warnings: warnings(&heirs), ..Carried::default() };
        let is_pending = |path: &String| adopted.get(path) != working.get(path);

        let is_proposal = requested.contains_key(marks::REVIEW_PATH);
        if is_proposal || !record.applies_edits_at_once() {
            for heir in heirs {
                let path = path_in(heir.day, &heir.name);
                let is_withdrawal = heir.follows_removal && is_pending(&path);
                if heir.value.is_some() && !is_withdrawal {
                    edits.insert(path, heir.value);
                }
            }
            return Ok(carried);
        }

        // The edit changes the adopted values. Where that replaces a pending one, the second edit brings it back.
        for heir in heirs_in(&adopted) {
            let path = path_in(heir.day, &heir.name);
            let (Some(value), Some(stored)) = (heir.value, working.get(&path)) else { continue };
            if is_pending(&path) {
                carried.proposed.insert(path.clone(), Some(stored.clone()));
            }
            edits.insert(path, Some(value));
        }
        for heir in heirs {
            let path = path_in(heir.day, &heir.name);
            let is_withdrawal = heir.follows_removal && !edits.contains_key(&path);
            if heir.value.is_some() && is_pending(&path) && !is_withdrawal {
                carried.proposed.insert(path, heir.value);
            }
        }

        carried.proposed.retain(|path, value| edits.get(path) != Some(&*value));
        Ok(carried)
    }

    fn states(&self, day: Date, name: &str) -> bool {
        let fields = self.stated.get(&day.to_string()).and_then(Value::as_object);
        fields.is_some_and(|fields| amendments::sets(fields, name))
    }
}

/// A quick test, which spares most edits from reading the policy's history. Removing a field can uncover an earlier text.
fn may_reach_amendments(edits: &FieldEdits) -> bool {
    edits.iter().any(|(path, leaf)| match (amendments::locate(path), leaf) {
        (Some((_, name)), Some(leaf)) => forward::is_carried(name, &leaf.to_json()),
        (Some(_), None) => true,
        (None, _) => false,
    })
}

/// Leaves the values with an open conflict as they are, because writing one would decide that.
fn spare_conflicts(state: State<'_>, uid: &str, heirs: &mut [Heir]) {
    if heirs.is_empty() {
        return;
    }
    let outdated = outdated::with_waiting(Scope::now(state), uid);

    for heir in heirs.iter_mut().filter(|heir| heir.value.is_some()) {
        let path = path_in(heir.day, &heir.name);
        let hints = [
            ConflictHint::Field(path.clone()),
            ConflictHint::Overwritten(path.clone()),
            ConflictHint::Field(path_in(heir.day, marks::REMOVED)),
        ];
        let has_hint = hints.iter().any(|hint| state.calendars.conflicts().has(uid, hint));
        if has_hint || outdated.iter().any(|conflict| conflict.path() == path) {
            heir.value = None;
            heir.overrides = true;
        }
    }
}

/// Names the first amendment that overrides each field's change. A withdrawal has its own warnings.
fn warnings(heirs: &[Heir]) -> Vec<Warning> {
    let mut named = BTreeSet::new();
    let overriding = heirs.iter().filter(|heir| heir.overrides && !heir.follows_removal);
    let first = overriding.filter(|heir| named.insert(heir.name.as_str()));
    first.map(|heir| advice::overridden_from(heir.day, &heir.name)).collect()
}
