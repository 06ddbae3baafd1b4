//! Collects the warnings and other details that the import of one item reports, besides its outcome.

use std::collections::BTreeMap;

use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::{Advice, Remedy};
use fasti_model::{ItemBase, SourceOutcome};
use fasti_policy::timeline::Standing;
use fasti_state::State;
use fasti_state::rules::policies;

#[derive(Default)]
pub(super) struct Notes {
    pub(super) warnings: Vec<Warning>,
    /// See [`fasti_model::ItemImported::advice`].
    pub(super) advice: BTreeMap<String, Advice>,
    /// Whether later edits in Fasti were kept against the file.
    pub(super) kept_edits: bool,
    pub(super) policy: Option<AffectedPolicy>,
    /// The fingerprint of the key that the row had in an earlier import, if its UID or policy ID has changed.
    pub(super) former_key: Option<String>,
    pub(super) wants_base: bool,
    pub(super) base: Option<ItemBase>,
}

/// The policy that an item is about.
pub(super) struct AffectedPolicy {
    pub(super) uid: String,
    /// Whether it bound an office before the item was imported. `None` if it did not exist.
    pub(super) standing_before: Option<Standing>,
}

impl Notes {
    /// Records the state of the item's event, if the request asks for it. Call it before any write.
    pub(super) fn note_base(&mut self, state: State<'_>, uid: &str) {
        if !self.wants_base {
            return;
        }
        let Some(stored) = state.event(uid) else { return };
        let revision = policies::revision(state.calendars, &stored);
        self.base = Some(ItemBase { uid: stored.uid, revision });
    }

    /// Returns the text for a warning, and notes its remedy. `options` says that in the words of the command line.
    pub(super) fn advise(&mut self, cause: &str, remedy: Remedy, options: &str) -> String {
        let text = format!("{cause}; {options}");
        self.advice.insert(text.clone(), Advice { remedy, cause: cause.to_owned() });
        text
    }

    /// Reports why the item is skipped, and returns that outcome.
    pub(super) fn skip(&mut self, reason: String) -> SourceOutcome {
        self.warnings.push(Warning::new(WarningKind::RowSkipped, reason));
        SourceOutcome::Skipped
    }
}
