//! Reads a policy just before and just after one edit, and tells which of several competing values won.

use fasti_events::event::{FieldEdits, Flat, Leaf};
use fasti_events::merge;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use serde_json::Value;

use super::{Loser, candidates, is_same_user};
use crate::State;
use crate::calendars::documents::edit_of;
use crate::rules::adoption::Scope;
use crate::rules::conflicts::nested;
use crate::rules::conflicts::sides::Side;

/// A policy as the author of an edit found it and left it.
pub(super) struct Comparison<'a> {
    pub(super) uid: &'a str,
    pub(super) edit: Index,
    /// The edit's ancestors.
    pub(super) before: Scope<'a>,
    /// The edit and its ancestors.
    pub(super) after: Scope<'a>,
    /// The visible fields after the edit.
    pub(super) result: Flat,
}

impl Comparison<'_> {
    /// The sides whose authors did not get their value.
    pub(super) fn losers_among(&self, path: &str, sides: Vec<Side>) -> Vec<Loser> {
        let kept = nested::whole_value(&self.result, path);
        let values = Vec::from_iter(
            sides.iter().map(|(_, leaf)| leaf.as_ref().map_or(Value::Null, Leaf::to_json)),
        );
        // Each clash has one passage for each side, in the order of the sides.
        let clashes = merge::passages(path, &Vec::from_iter(&values));

        let mut winners = Vec::new();
        let mut losers = Vec::new();
        for (position, value) in values.into_iter().enumerate() {
            let (edit, _) = sides[position];
            // A text also wins if the result has its wording wherever the sides clashed.
            let wins_all_clashes = !clashes.is_empty()
                && clashes.iter().all(|clash| has_passage(&kept, &clash.values[position]));
            if value == kept || wins_all_clashes {
                winners.push(edit);
            } else {
                losers.push(Loser {
                    edit,
                    path: path.to_owned(),
                    value,
                    kept: kept.clone(),
                    bases: Vec::new(),
                });
            }
        }

        // A user with several sides has not lost if one of them won.
        losers.retain(|loser| !winners.iter().any(|at| is_same_user(self.before, *at, loser.edit)));
        losers
    }

    /// The writes of a field that no other ancestor of the edit replaced.
    pub(super) fn latest_writes(&self, path: &str) -> Vec<Side> {
        let includes = self.before.includes;
        let State { log, calendars } = self.before.state;
        let edits = calendars.documents().edits(log.graph(), self.uid).only(includes);
        let mut sides = Vec::new();
        for write in edits.latest(|other| other == path).into_values().flatten() {
            sides.extend(write.writers.iter().map(|at| (*at, write.leaf.clone())));
        }
        sides
    }

    /// Whether the values that the edit replaced in a field stay listed as a conflict.
    pub(super) fn keeps_overwritten(&self, path: &str) -> bool {
        candidates::keeps_conflict_in(path, &self.fields_of(self.edit).into_keys().collect())
    }

    pub(super) fn fields_of(&self, at: Index) -> FieldEdits {
        edit_of(self.before.state.log.graph(), at)
            .into_iter()
            .flat_map(|edit| edit.fields)
            .collect()
    }

    pub(super) fn cause(&self, at: Index) -> Cause {
        let State { log, calendars } = self.before.state;
        calendars.documents().rules(log.graph()).authorship(at).cause
    }
}

fn has_passage(text: &Value, passage: &Value) -> bool {
    match (text, passage) {
        (Value::String(text), Value::String(passage)) => {
            !passage.is_empty() && text.contains(passage)
        }
        _ => false,
    }
}
