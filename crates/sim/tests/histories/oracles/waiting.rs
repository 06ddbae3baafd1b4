//! A field's conflicts are resolved in date order. A passage that an amendment lacks meanwhile is shown or offered in its turn.

use jiff::civil::Date;
use serde_json::Value;

use super::conflicts::DISCARDED;
use super::merges::is_about_amendment;
use super::{Fault, Findings, Rule};
use crate::histories::passages::{Field, WorkingCopies};
use crate::histories::world::{Response, text};

const NEVER_OFFERED: Fault = Fault(Rule::MergesKeepPassages, "a waiting passage is never offered");

/// A passage that a merge took from a day, and that no conflict offers yet.
#[derive(Debug)]
pub(crate) struct Waiting {
    /// The policy and the field's name.
    pub(super) key: (&'static str, &'static str),
    pub(super) day: Date,
    pub(super) passage: String,
    /// The state after the merge or the last resolution.
    pub(super) field: Field,
}

impl Waiting {
    /// Whether an earlier period shows the passage, and a listed conflict has to be resolved first.
    pub(super) fn has_cause(&self) -> bool {
        let own = self.field.periods.range(..=self.day).next_back().map(|(from, _)| *from);
        let comes_first = |conflict: &Value| {
            amendment(conflict).is_some_and(|from| {
                Some(from) == own || from <= self.day && is_about_amendment(conflict)
            })
        };
        self.is_in_earlier_period() && self.field.conflicts.iter().any(comes_first)
    }

    /// Checks a resolution, given the working copies before and after it. Returns whether the passage still waits.
    pub(crate) fn check(
        &mut self,
        copies: [&WorkingCopies; 2],
        resolved: &Value,
        response: &Response,
        findings: &mut Findings,
    ) -> bool {
        let [before, after] = copies.map(|all| all.field(self.key.0, self.key.1));
        // Another write has changed the field, so the expected result is unknown.
        if before.periods != self.field.periods || ids(before) != ids(&self.field) {
            return false;
        }
        if !ids(before).contains(&text(&resolved["id"])) {
            return true;
        }
        self.field.clone_from(after);
        // Keeping a removed amendment keeps its values. Choosing a value is an edit, which can end a conflict if its writer confirms that.
        let is_decided = text(&resolved["path"]).ends_with("removed")
            || !is_about_amendment(resolved) && response.has_confirmed(DISCARDED);
        let is_offered = after.on(self.day).contains(&self.passage)
            || after.rivals().any(|rival| rival.contains(&self.passage));
        if is_decided || is_offered || !self.is_in_earlier_period() {
            return false;
        }
        let waits = after.conflicts.iter().filter_map(amendment).any(|from| from <= self.day);
        if !waits {
            findings.add(NEVER_OFFERED, format!("{self:?}\n  after resolving {resolved}"));
        }
        waits
    }

    fn is_in_earlier_period(&self) -> bool {
        self.field.periods.range(..self.day).any(|(_, all)| all.contains(&self.passage))
    }
}

/// The day of the amendment that a conflict is in.
fn amendment(conflict: &Value) -> Option<Date> {
    text(&conflict["path"]).split('/').find_map(|key| key.parse().ok())
}

fn ids(field: &Field) -> Vec<&str> {
    field.conflicts.iter().map(|conflict| text(&conflict["id"])).collect()
}
