//! Separates a policy's published edits, which take effect at once, from those that are held back until an approval.
//!
//! An edit is held back in three cases:
//!
//! 1. It asks for a review: its author saved it as a draft or a proposal.
//! 2. It continues a draft or a proposal, before anything is published. Fixing a draft's typo publishes nothing.
//! 3. The network required approval when it was written.
//!
//! Proposals and decisions play no part here.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, Flat};
use fasti_policy as policy;
use fasti_policy::days::{self, Authority};
use fasti_replication::log::graph::Index;

use crate::calendars::dated::Notable;
use crate::rules::adoption::Scope;
use crate::rules::history;

/// The result of a policy's edits alone. The default is a policy whose edits were all published.
#[derive(Default)]
pub(super) struct Edits {
    pub(super) origin: Beginning,
    pub(super) held_back: BTreeSet<Index>,
}

/// How the policy began.
#[derive(Clone, Copy, Default)]
pub(super) enum Beginning {
    /// At least one edit took effect at once.
    #[default]
    Publication,
    /// Every edit is held back, and none was saved as a draft.
    Proposal,
    /// Every edit is held back, and at least one was saved as a draft.
    Draft,
}

/// Finds the edits that are held back. `notable` has those that ask for a review or change the status.
pub(super) fn classify(scope: Scope<'_>, uid: &str, notable: &BTreeMap<Index, Notable>) -> Edits {
    let asks_for_review = |at: &Index| notable.get(at).is_some_and(|edit| *edit != Notable::Status);

    // Most events can have no edit that is held back, which spares reading their history.
    let was_ever_required = scope.state.calendars.settings().requirements().next().is_some();
    let may_hold_back = was_ever_required || notable.keys().any(asks_for_review);
    if policy::candidate_id(uid).is_none() || !may_hold_back {
        return Edits::default();
    }

    let edits = scope.edits(uid);
    if !history::declares_policy(scope.state.log, uid, &edits) {
        return Edits::default();
    }

    // The edits are sorted with ancestors first, so an edit's ancestors are classified before it.
    let mut published = Vec::new();
    let mut held_back = BTreeSet::new();
    for edit in edits {
        let is_ancestor = |earlier: &Index| scope.precedes(*earlier, edit);
        let follows_publication = published.iter().any(is_ancestor);
        let continues_unadopted = !follows_publication && held_back.iter().any(is_ancestor);

        if asks_for_review(&edit) || continues_unadopted || requires_approval(scope, edit) {
            held_back.insert(edit);
        } else {
            published.push(edit);
        }
    }

    let is_all_held_back = published.is_empty() && !held_back.is_empty();
    let origin = if !is_all_held_back {
        Beginning::Publication
    } else if notable.values().any(|edit| *edit == Notable::Draft) {
        Beginning::Draft
    } else {
        Beginning::Proposal
    };
    Edits { origin, held_back }
}

/// The fields of a published policy without the edits that are held back. `None` if there are no such edits.
pub(super) fn published_fields(
    scope: Scope<'_>,
    uid: &str,
    held_back: &BTreeSet<Index>,
) -> Option<Flat> {
    if held_back.is_empty() {
        return None;
    }

    // A policy stores its days twice: in its terms, and as the event's start and duration.
    let days_disagree = |fields: &Flat| days::disagree(uid, &event::unflatten(fields));
    let published = scope.fields(uid, |at| !held_back.contains(&at))?;
    if !days_disagree(&published) {
        return Some(published);
    }

    // If the merge of all edits has a disagreement too, it is a conflict, which a user resolves.
    let working = scope.fields(uid, |_| true)?;
    if days_disagree(&working) {
        return Some(published);
    }

    // Ana proposes a new first day, and Ben then publishes a new last day. His edit counts the event's duration from
    // her pending day, so the duration is derived again from the published terms.
    days::repair(uid, &published, Authority::Terms).or(Some(published))
}

/// Whether the network required approval, as far as the entry's office knew when it wrote the entry.
pub(super) fn requires_approval(scope: Scope<'_>, entry: Index) -> bool {
    let was_known = |setting| scope.precedes(setting, entry);
    scope.state.calendars.settings().requires_approval(scope.state.log.graph(), &was_known)
}
