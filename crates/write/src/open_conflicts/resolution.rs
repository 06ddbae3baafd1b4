//! Adjusts the edit by which a user resolves a conflict, so that a mere choice neither makes the user an author nor skips an
//! approval.

use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_model::Conflict;
use fasti_policy::marks;
use fasti_replication::statement::annotation::Cause;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::subject::ConflictTopic;
use fasti_state::rules::record::PolicyRecord;

use crate::interpret::EditImpact;

/// The conflict that a command resolves.
pub(crate) struct Resolution {
    pub(crate) conflict: Conflict,
    /// Whether its user [only chooses](fasti_state::rules::conflicts::choosing), and becomes no author.
    pub(crate) is_choice: bool,
    /// The fields that the conflict is about, if the command keeps one of the offered values.
    pub(crate) offered: Option<ConflictTopic>,
}

impl Resolution {
    /// Records in an edit that it is a choice. If the chosen value awaited approval, the edit awaits it too.
    pub(crate) fn annotate(
        &self,
        scope: Scope<'_>,
        edits: &mut FieldEdits,
        effect: &mut EditImpact,
    ) {
        if effect.cause != Cause::Authored {
            return;
        }

        if self.is_choice {
            effect.cause = Cause::Chosen;
        }
        if self.keeps_proposed_value(scope, effect) {
            edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
        }
    }

    /// Whether one of the conflict's values was only proposed, and the result differs from the adopted policy in its fields.
    fn keeps_proposed_value(&self, scope: Scope<'_>, effect: &EditImpact) -> bool {
        let (Conflict::Field { uid, .. } | Conflict::Time { uid, .. }) = &self.conflict else {
            return false;
        };
        let Some(subject) = &self.offered else { return false };

        let record = PolicyRecord::now(scope.state, uid);
        let Some(adopted) = record.version_to_restore() else { return false };
        if !subject.has_proposed_side(&record) {
            return false;
        }

        let adopted = event::flatten(adopted).unwrap_or_default();
        let chosen = event::flatten(effect.after.object()).unwrap_or_default();
        let differences = event::replace(&adopted, &chosen);
        differences.keys().any(|path| subject.has_path(path))
    }
}
