//! The four-eyes rule: users cannot approve content that they wrote or proposed.
//!
//! An approval covers all of a policy's pending changes, or a *selection* of them. If Dana changes the budget and Maria the title,
//! Maria may approve the budget, but not the whole policy.
//!
//! This file finds the *contributions*, which are the edits and proposals that an approval would be the first to review, and
//! refuses their authors. An author is identified by a pair: the key of the office that signed the entry, and the user's name
//! there.
//!
//! If every approver is an author, the change is in a [`deadlock`]. The way out is a rejection, and then a [`take_over`].

pub mod deadlock;
pub mod take_over;

use std::collections::BTreeSet;

use fasti_base::actor::{Actor, is_user_name};
use fasti_base::error::{CommandError, Who, only};
use fasti_base::ids::OfficeId;
use fasti_base::person::Tag;
use fasti_events::address;
use fasti_policy::selection;
use fasti_replication::log::graph::Index;

use super::adoption::{Scope, rejections_in};
use super::record::pending::{self, Change, Pending};
use super::record::{PolicyRecord, discards};
use crate::State;
use crate::calendars::seen_addresses;

/// Refuses an approval by an author of the selected changes, or without a selection, of any unreviewed edit.
pub fn check(
    record: &PolicyRecord<'_>,
    actor: &Actor,
    selected: Option<&[&Change]>,
) -> Result<(), CommandError> {
    if !applies(record.scope, actor) {
        return Ok(());
    }
    check_entries(record.scope, actor, contributions(record, selected))
}

/// A pending change that the actor may approve by itself, although the rule bars them from the whole working copy.
pub fn approvable_part<'r>(record: &'r PolicyRecord<'_>, actor: &Actor) -> Option<&'r Change> {
    let is_barred = check(record, actor, None).is_err();
    if !is_barred || !record.stage().is_adopted() {
        return None;
    }

    // A change that builds on an earlier one has to wait for that decision.
    let mut independent = record.pending().changes.iter().filter(|change| change.after.is_empty());
    independent.find(|change| check(record, actor, Some(&[change])).is_ok())
}

/// Whether the rule is on, and the actor is a user.
pub fn applies(scope: Scope<'_>, actor: &Actor) -> bool {
    let State { log, calendars } = scope.state;
    !actor.is_node() && calendars.approvals().is_four_eyes_on(log.graph())
}

/// Refuses the author of any of these entries, whether or not the rule [applies].
pub(super) fn check_entries(
    scope: Scope<'_>,
    actor: &Actor,
    entries: BTreeSet<Index>,
) -> Result<(), CommandError> {
    if is_among(scope, actor, &authors(scope, entries)) {
        return Err(only(Who::Others, "approve a change that you wrote or proposed"));
    }
    Ok(())
}

/// The keys and users who cannot approve the whole working copy. Empty if the rule is off.
pub fn barred(record: &PolicyRecord<'_>) -> BTreeSet<(OfficeId, String)> {
    let scope = record.scope;
    if !scope.state.calendars.approvals().is_four_eyes_on(scope.state.log.graph()) {
        return BTreeSet::new();
    }
    authors(scope, contributions(record, None))
}

/// Whether the actor is one of these users.
pub fn is_among(scope: Scope<'_>, actor: &Actor, authors: &BTreeSet<(OfficeId, String)>) -> bool {
    authors.iter().any(|(office, author)| is_author(scope, actor, office, author))
}

fn authors(scope: Scope<'_>, entries: BTreeSet<Index>) -> BTreeSet<(OfficeId, String)> {
    let log = scope.state.log;
    let author = |at| (log.graph().author(at), log.person_of(at).unwrap_or_default());
    entries.into_iter().map(author).collect()
}

/// Whether the actor is an author: by name at this office, or by an address at any office.
fn is_author(scope: Scope<'_>, actor: &Actor, office: &OfficeId, author: &str) -> bool {
    let state = scope.state;
    let log = state.log;
    let is_own_office = log.roster().keys(&log.origin()).contains(office);
    // A proxy can pass one person's name in several spellings, and each gets an account.
    let has_name =
        actor.wrote(author) || actor.account().is_some_and(|account| account.resembles(author));
    if is_own_office && has_name {
        return true;
    }

    // Under another name, the same person is recognized by an address that both accounts have had.
    let Some(account) = actor.account() else { return false };
    let own_office = log.address_name_of(&log.office());
    let mut own = BTreeSet::from_iter(address::user(account, &own_office).address_tags);
    for name in &account.authors {
        own.extend(addresses_of(state, &address::of_person(name, &own_office)));
    }
    !own.is_disjoint(&addresses_of_author(scope, office, author))
}

/// Empty unless the author is a user.
fn addresses_of_author(scope: Scope<'_>, office: &OfficeId, author: &str) -> BTreeSet<Tag> {
    if !is_user_name(author) {
        return BTreeSet::new();
    }
    addresses_of(scope.state, &address::of_person(author, &scope.state.log.address_name_of(office)))
}

/// The current and former addresses of the user with this one.
fn addresses_of(state: State<'_>, address: &str) -> BTreeSet<Tag> {
    let mut all = seen_addresses::of(state.calendars.people().pages(), address);
    all.extend(
        state.calendars.directory().addresses_of(address).iter().map(|other| Tag::of(other)),
    );
    all.insert(Tag::of(address));
    all
}

/// The entries whose authors cannot give an approval.
fn contributions(record: &PolicyRecord<'_>, selected: Option<&[&Change]>) -> BTreeSet<Index> {
    take_over::apply(record, unreviewed(record, selected))
}

/// The edits and proposals that an approval would be the first to review.
fn unreviewed(record: &PolicyRecord<'_>, selected: Option<&[&Change]>) -> BTreeSet<Index> {
    // Edits that are known to be pending, and the proposals that first put them forward.
    let mut found = match selected {
        Some(changes) => changes.iter().flat_map(|change| change.edits.clone()).collect(),
        // These precede a decision that covered only other changes.
        None => record.pending().left_over.clone(),
    };
    found.extend(pending::first_proposals(record, &found));

    // Entries that count only if they still need a review.
    let candidates = match selected {
        None => proposals_and_new_edits(record),
        // A first approval also signs the published terms.
        Some(_) if record.lifecycle.was_only_published() => record.published_edits(),
        Some(_) => Vec::new(),
    };
    found.extend(candidates.into_iter().filter(|at| needs_review(record, *at)));

    // Ben discards Ana's change by restoring the approved value, and then undoes that. Ana is its author again.
    for (at, key) in discards::returned(record) {
        let is_selected = selected.is_none_or(|changes| {
            changes.iter().any(|change| selection::covers(&key, &change.key))
        });
        if is_selected && !record.scope.has_no_author(&record.uid, at) {
            found.insert(at);
        }
    }
    found
}

/// The open proposals, and the edits that no decision has seen.
fn proposals_and_new_edits(record: &PolicyRecord<'_>) -> Vec<Index> {
    let graph = record.scope.state.log.graph();
    let edits = record.scope.edits(&record.uid);
    let Pending { reviews, discarded, .. } = record.pending();

    // A proposal of a discarded change does not propose the edits after it.
    let is_obsolete = |proposal: &Index| {
        let proposed = edits.iter().rfind(|at| graph.is_ancestor(**at, &[*proposal]));
        proposed.is_some_and(|at| discarded.contains(at)) && proposed != edits.last()
    };
    let mut entries = record.scope.late_edits(&record.uid, |at| !graph.is_ancestor(at, reviews));
    entries.extend(record.statements.proposals.iter().filter(|at| !is_obsolete(at)));
    entries
}

/// Whether an entry has content of its own that was neither reviewed nor discarded.
fn needs_review(record: &PolicyRecord<'_>, at: Index) -> bool {
    let Pending { reviews, discarded, .. } = record.pending();
    !record.scope.state.log.graph().is_ancestor(at, reviews)
        && !discarded.contains(&at)
        && !is_revert_by_rejection(record, at)
        && !record.scope.has_no_author(&record.uid, at)
}

/// Whether an edit belongs to the rejection of a change to a published policy. It has no new content.
fn is_revert_by_rejection(record: &PolicyRecord<'_>, edit: Index) -> bool {
    let PolicyRecord { scope, lifecycle, statements, .. } = record;
    if !lifecycle.was_only_published() {
        return false;
    }

    let mut rejections = rejections_in(statements);
    if !rejections.any(|rejection| scope.is_written_with(edit, rejection)) {
        return false;
    }

    // There must have been an edit that awaited approval, for this one to revert.
    lifecycle.held_back().iter().any(|other| *other != edit && scope.precedes(*other, edit))
}
