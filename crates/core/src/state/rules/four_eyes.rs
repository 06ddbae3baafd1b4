//! The four-eyes rule: users cannot approve content that they wrote or proposed.

use std::collections::BTreeSet;

use fasti_base::actor::{Actor, is_user_name};
use fasti_base::error::{CommandError, Who, only};
use fasti_events::address;
use fasti_policy::selection;
use fasti_replication::log::graph::Index;

use super::adoption::{Scope, matching};
use super::meetings;
use super::record::pending::{self, Change, Pending};
use super::record::{PolicyRecord, discards};
use crate::state::approvals::What;

/// Refuses an approval by an author of the selected changes, or without a selection, of any unreviewed edit.
pub(crate) fn check(
    record: &PolicyRecord<'_>,
    actor: &Actor,
    selected: Option<&[&Change]>,
) -> Result<(), CommandError> {
    if !applies(record.scope, actor) {
        return Ok(());
    }
    check_entries(record.scope, actor, contributions(record, selected))
}

/// Whether the rule is on, and the actor is a user.
pub(crate) fn applies(Scope { log, calendars, .. }: Scope<'_>, actor: &Actor) -> bool {
    !actor.is_node() && calendars.approvals().take_four_eyes(log.graph())
}

/// Refuses the author of any of these entries, whether or not the rule [applies].
pub(super) fn check_entries(
    scope: Scope<'_>,
    actor: &Actor,
    entries: BTreeSet<Index>,
) -> Result<(), CommandError> {
    if entries.into_iter().any(|at| is_author(scope, actor, at)) {
        return Err(only(Who::Others, "approve a change that you wrote or proposed"));
    }
    Ok(())
}

/// Whether the actor wrote an entry, here or under the same address at another office.
fn is_author(Scope { log, calendars, .. }: Scope<'_>, actor: &Actor, at: Index) -> bool {
    let author = log.person_of(at).unwrap_or_default();
    let office = log.graph().author(at);
    if log.roster().keys(&log.origin()).contains(&office) {
        // A proxy can pass one person's name in several spellings, and each gets an account.
        return actor.wrote(&author)
            || actor.account().is_some_and(|account| account.resembles(&author));
    }

    if !is_user_name(&author) {
        return false;
    }
    let Some(user) = meetings::user(log, actor) else { return false };
    let address = address::of_person(&author, &log.address_name_of(&office));
    let mut all = calendars.directory().addresses_of(&address).iter().chain([&address]);
    all.any(|address| user.has_address(address))
}

/// The edits and proposals that an approval would be the first to review.
fn contributions(record: &PolicyRecord<'_>, selected: Option<&[&Change]>) -> BTreeSet<Index> {
    let (graph, edits) = (record.scope.log.graph(), record.scope.edits(&record.uid));
    let Pending { reviews, left_over, discarded, .. } = record.pending();
    let is_open = |at: &Index| {
        !graph.is_ancestor(*at, reviews)
            && !discarded.contains(at)
            && !restores(record, *at)
            && !record.scope.has_no_author(&record.uid, *at)
    };
    let mut found = match selected {
        Some(changes) => changes.iter().flat_map(|change| change.edits.clone()).collect(),
        None => left_over.clone(),
    };
    found.extend(pending::first_proposals(record, &found));
    if selected.is_none() {
        // A proposal of a discarded change does not propose the edits after it.
        let is_obsolete = |proposal: &Index| {
            let proposed = edits.iter().rfind(|at| graph.is_ancestor(**at, &[*proposal]));
            proposed.is_some_and(|at| discarded.contains(at)) && proposed != edits.last()
        };
        let proposals = record.statements.proposals.iter().filter(|at| !is_obsolete(at));
        let unreviewed = record.scope.late_edits(&record.uid, |at| !graph.is_ancestor(at, reviews));
        found.extend(proposals.chain(&unreviewed).copied().filter(is_open));
    } else if record.lifecycle.was_only_published() {
        // A first approval also signs the published terms.
        found.extend(record.published_edits().into_iter().filter(is_open));
    }
    let is_selected = |key: &str| {
        selected
            .is_none_or(|changes| changes.iter().any(|change| selection::covers(key, &change.key)))
    };
    let returned = discards::returned(record)
        .into_iter()
        .filter(|(at, key)| is_selected(key) && !record.scope.has_no_author(&record.uid, *at));
    found.extend(returned.map(|(at, _)| at));
    found
}

/// Whether an edit belongs to the rejection of a change to a published policy. It has no new content.
fn restores(record: &PolicyRecord<'_>, edit: Index) -> bool {
    let mut rejections = matching(&record.statements, |what| matches!(what, What::Rejected { .. }));
    record.lifecycle.was_only_published()
        && rejections.any(|at| record.scope.is_written_with(edit, at))
        && record
            .lifecycle
            .held_back()
            .iter()
            .any(|other| *other != edit && record.scope.precedes(*other, edit))
}
