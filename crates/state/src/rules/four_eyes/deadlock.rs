//! Finds a *deadlock*: a request with several authors, of which every approver in the network is one.
//!
//! Each office announces its approvers. An office without any counts as one approver: its command line.
//!
//! A sole author's request is no deadlock, because there is no other author to send it back to.

use std::collections::BTreeSet;

use fasti_base::actor::is_user_name;
use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};
use fasti_base::person::{Tag, is_author};
use fasti_replication::bodies::approval::REJECTIONS;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::Role;

use super::{addresses_of, addresses_of_author, authors, contributions};
use crate::State;
use crate::rules::adoption::Scope;
use crate::rules::record::PolicyRecord;

/// Whether no approver can approve a policy's proposal, or one of its pending changes.
pub fn exists(record: &PolicyRecord<'_>) -> bool {
    let scope = record.scope;
    let State { log, calendars } = scope.state;
    let is_rule_on = calendars.approvals().is_four_eyes_on(log.graph());
    if !is_rule_on || log.levels().active() < REJECTIONS.level || is(Mutation::IgnoreDeadlock) {
        return false;
    }

    let is_request = record.reviewed().is_some_and(|view| view.can_be_rejected() && !view.disputed);
    if !is_request || !bars_all(scope, contributions(record, None)) {
        return false;
    }

    // If Ana changes the budget and Ben the title, each can approve the other's change.
    let changes = &record.pending().changes;

    // A change that builds on an earlier one has that change's authors only until it is decided.
    let mut independent = changes.iter().filter(|change| change.after.is_empty());
    changes.is_empty()
        || independent.any(|change| bars_all(scope, contributions(record, Some(&[change]))))
}

/// Whether these entries have several authors, and those include every approver.
fn bars_all(scope: Scope<'_>, entries: BTreeSet<Index>) -> bool {
    let authors = authors(scope, entries);

    // An office's command line, tokens and systems count as one author.
    let distinct = authors.iter().map(|(key, name)| (key, is_user_name(name).then_some(name)));
    if distinct.collect::<BTreeSet<_>>().len() < 2 {
        return false;
    }

    let mut offices = scope.state.log.roster().members_in_use();
    offices.all(|(key, member)| {
        !member.roles.contains(&Role::Approver) || bars_office(scope, key, &authors)
    })
}

/// Whether every approver at one office is an author.
fn bars_office(
    scope: Scope<'_>,
    office: &OfficeId,
    authors: &BTreeSet<(OfficeId, String)>,
) -> bool {
    let approvers = scope.state.calendars.directory().approvers_at(office);
    if approvers.is_empty() {
        return authors.iter().any(|(key, name)| key == office && is_author(name, ""));
    }

    let addresses = authors.iter().flat_map(|(key, name)| addresses_of_author(scope, key, name));
    let addresses: BTreeSet<Tag> = addresses.collect();
    approvers.iter().all(|address| !addresses_of(scope.state, address).is_disjoint(&addresses))
}
