//! Chooses the entries that store a command's *reason*: the text with which a user explains a change to a policy.
//!
//! Only the command's first entry about each policy has it. History therefore shows it once. It also cannot make a later
//! entry too large, which would fail the command after its first entry is written.

use std::collections::BTreeSet;

use fasti_base::mutation::{Mutation, is};
use fasti_model::command::ReasonOutcome;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::State;
use fasti_state::rules::history;

/// The number of a policy's latest entries in which a repeated reason is found.
const RECENT_MAX: usize = 16;

/// The reason of the current command.
pub struct PendingReason {
    text: String,
    /// The UIDs of the policies that have it.
    recorded: BTreeSet<String>,
    /// What the response tells the user about the reason. It only rises, in the order of the variants.
    outcome: ReasonOutcome,
}

impl PendingReason {
    /// A reason that no entry has stored yet.
    pub fn new(text: String) -> Self {
        Self { text, recorded: BTreeSet::new(), outcome: ReasonOutcome::Unchanged }
    }

    /// The reason for the next entry about an event. Empty if that entry gets none.
    pub(crate) fn for_entry(&mut self, uid: &str, is_public_policy: bool) -> String {
        if !is_public_policy {
            self.outcome = self.outcome.max(ReasonOutcome::NotPolicy);
        }
        let is_first =
            is_public_policy && !self.recorded.contains(uid) && !is(Mutation::DropReason);
        if is_first { self.text.clone() } else { String::new() }
    }

    /// Notes an entry that was given the reason.
    pub(crate) fn note_entry(&mut self, uid: &str) {
        self.recorded.insert(uid.to_owned());
        self.outcome = self.outcome.max(ReasonOutcome::Recorded);
    }

    /// Returns what became of the reason. `uid` is the command's event, if it has one.
    ///
    /// A repeated request changes nothing and so stores no reason. It still counts as recorded if a recent entry has that reason.
    pub fn outcome(&self, state: State<'_>, uid: Option<&str>) -> ReasonOutcome {
        let is_repeat = |uid| {
            let mut recent =
                history::entries(state.calendars, uid).into_iter().rev().take(RECENT_MAX);
            recent.any(|at| Annotation::read(state.log.graph(), at).reason == self.text)
        };
        match self.outcome {
            ReasonOutcome::Unchanged if uid.is_some_and(is_repeat) => ReasonOutcome::Recorded,
            outcome => outcome,
        }
    }
}
