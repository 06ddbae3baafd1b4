//! A policy's pending changes, and the edits that no decision has reviewed.
//!
//! A decision reviews the edits before it only if it contains or reverts them. One that names some changes, a publisher
//! token's approval and an undo all leave others pending. That shows in the result: up to the decision, the edits of such
//! a part do not merge to its adopted value.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, Flat};
use fasti_policy::{carry, selection};
use fasti_replication::log::graph::Index;

use super::{PolicyRecord, discards};
use crate::state::approvals::{Ignoring, What, substance};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{last_approval, matching};
use crate::state::rules::history;

/// The limit on the edits of one part that are examined. Beyond it, all its authors remain authors.
const EXAMINED_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Pending {
    /// The decisions that reviewed their ancestors, except `left_over`.
    pub(crate) reviews: Vec<Index>,
    /// The edits that a later decision left pending.
    pub(crate) left_over: BTreeSet<Index>,
    /// The discarded edits, and those that discarded them.
    pub(crate) discarded: BTreeSet<Index>,
    /// By key. Empty unless a version is adopted.
    pub(crate) changes: Vec<Change>,
}

/// A part in which the working copy differs from the adopted version.
pub(crate) struct Change {
    /// See [`selection`].
    pub(crate) key: String,
    pub(crate) name: String,
    pub(crate) label: String,
    /// The unreviewed edits that wrote it.
    pub(crate) edits: BTreeSet<Index>,
    /// Those of `edits` that wrote an earlier period, whose value this part only repeats.
    pub(crate) carried: BTreeSet<Index>,
    /// The names of the changes to earlier periods that its value can repeat.
    pub(crate) after: Vec<String>,
}

/// The edits of each group, ancestors first, with the keys of the parts that they wrote in it.
type Writes = BTreeMap<String, Vec<(Index, Vec<String>)>>;

impl Change {
    fn amends(&self, field: &str) -> bool {
        self.key.split_once('/').is_some_and(|(_, name)| name == field)
    }
}

impl Pending {
    pub(super) fn of(record: &PolicyRecord<'_>) -> Self {
        let reviews = reviews(record);
        let discarded = discards::edits(record, &reviews);
        let mut pending = Self { reviews, discarded, ..Self::default() };
        if record.scope.rules.has_selections {
            pending.find_changes(record);
        }
        pending
    }

    fn find_changes(&mut self, record: &PolicyRecord<'_>) {
        let (scope, graph) = (record.scope, record.scope.log.graph());
        let Some(adopted) = record.protected() else { return };
        let fields = |event: &_| substance(event, Ignoring::ResponsesAndForm).unwrap_or_default();
        let (adopted, working) = (fields(adopted), fields(record.working().event.object()));
        let mut parts = selection::differences(&adopted, &working);
        // In a dispute, a part of any approved version has been reviewed.
        for at in record.statements.approvals().filter(|_| record.statements.decisions.len() > 1) {
            if let What::Approved(content) = &record.statements.said[&at].what {
                let others = selection::differences(&fields(&content.object(graph)), &working);
                parts.retain(|key, _| others.contains_key(key));
            }
        }
        if parts.is_empty() {
            return;
        }
        let mut settled = self.last_decisions(record);
        settled.extend(&self.discarded);
        let awaits = |at: &Index| record.lifecycle.needs_approval(*at);
        let (writes, mut merged) = (writes(record), BTreeMap::<Vec<Index>, Flat>::new());
        for (key, paths) in parts {
            let group = writes.get(group_of(&key)).map_or(&[][..], Vec::as_slice);
            let (earlier, later): (Vec<Index>, Vec<Index>) = group
                .iter()
                .map(|(at, _)| *at)
                .partition(|at| !awaits(at) || graph.is_ancestor(*at, &settled));
            let is_adopted = |count: &usize| {
                let (old, new) = earlier.split_at(*count);
                let result = merged.entry(old.to_vec()).or_insert_with(|| {
                    let found = scope.fields(&record.uid, |at| old.contains(&at));
                    fields(&event::unflatten(&found.unwrap_or_default()))
                });
                // A later choice can keep a losing value, whose authors must remain authors.
                let has_loser = || {
                    let contested = || {
                        history::contested_at(scope.log, scope.calendars, &record.uid, |at| {
                            old.contains(&at)
                        })
                    };
                    new.iter().any(|at| scope.is_choice(&record.uid, *at))
                        && contested().iter().any(|path| paths.contains(path))
                };
                // A concurrent edit can bring a removed amendment back.
                paths.iter().all(|path| result.get(path) == adopted.get(path))
                    && new.iter().all(|new| old.iter().all(|old| scope.precedes(*old, *new)))
                    && !has_loser()
            };
            let reviewed = (1..=earlier.len()).rev().take(EXAMINED_MAX).find(is_adopted);
            let wrote = |at: &&Index| {
                let keys =
                    group.iter().filter(|(other, _)| other == *at).flat_map(|(_, keys)| keys);
                awaits(at)
                    && keys.into_iter().any(|name| selection::covers(name, &key))
                    && !scope.has_no_author(&record.uid, **at)
            };
            let mut edits = BTreeSet::from_iter(
                earlier[reviewed.unwrap_or_default()..].iter().filter(wrote).copied(),
            );
            self.left_over.extend(&edits);
            edits.extend(later.iter().filter(wrote));
            let (name, label) = selection::describe(&key, &paths);
            self.changes.push(Change {
                key,
                name,
                label,
                edits,
                carried: BTreeSet::new(),
                after: Vec::new(),
            });
        }
        self.find_order(record, &working, &writes);
        self.add_carried_edits(record, &working);
    }

    /// Unlike `carried`, the order also counts an edit that wrote both periods, and the edits that have no author.
    fn find_order(&mut self, record: &PolicyRecord<'_>, working: &Flat, writes: &Writes) {
        let present =
            BTreeSet::from_iter(working.keys().filter_map(|path| selection::key_of(path)));
        for field in fields_with_parts(working) {
            let original = self.changes.iter().filter(|change| change.key == field);
            let mut earlier =
                Vec::from_iter(original.map(|change| (change.name.clone(), change.edits.clone())));
            for change in self.changes.iter_mut().filter(|change| change.amends(&field)) {
                let group =
                    writes.get(group_of(&change.key)).filter(|_| present.contains(&change.key));
                let own =
                    group.into_iter().flatten().filter(|(_, keys)| keys.contains(&change.key));
                let own = Vec::from_iter(own.map(|(at, _)| *at));
                let is_known = |at: &Index| record.scope.log.graph().is_ancestor(*at, &own);
                let known = earlier.iter().filter(|(_, edits)| edits.iter().any(is_known));
                change.after = known.map(|(name, _)| name.clone()).collect();
                earlier.push((change.name.clone(), change.edits.clone()));
            }
        }
    }

    /// Like `reviews`, or else the rejections of changes to a policy that was never approved.
    pub(super) fn last_decisions(&self, record: &PolicyRecord<'_>) -> Vec<Index> {
        match self.reviews.is_empty() {
            true => Vec::from_iter(record.statements.rejections.iter().copied()),
            false => self.reviews.clone(),
        }
    }

    /// An amendment stores its values whole, so it has the pending changes to earlier periods that its author saw.
    fn add_carried_edits(&mut self, record: &PolicyRecord<'_>, working: &Flat) {
        let graph = record.scope.log.graph();
        let rules = record.scope.calendars.documents().rules(graph);
        for field in fields_with_parts(working).iter().map(String::as_str) {
            let applies = |at: &Index| carry::FIELDS.contains(&field) || rules.is_level_4(*at);
            let original = self.changes.iter().filter(|change| change.key == field);
            let mut earlier = BTreeSet::from_iter(original.flat_map(|change| change.edits.clone()));
            for change in &mut self.changes {
                if change.amends(field) {
                    let own = Vec::from_iter(change.edits.iter().copied());
                    let is_known = |at: &&Index| applies(at) && graph.is_ancestor(**at, &own);
                    change.carried.extend(earlier.difference(&change.edits).filter(is_known));
                    change.edits.extend(&change.carried);
                    earlier.extend(own);
                }
            }
        }
    }
}

/// The proposals that were the first to include one of these edits.
pub(crate) fn first_proposals(record: &PolicyRecord<'_>, edits: &BTreeSet<Index>) -> Vec<Index> {
    let mut found = Vec::new();
    for at in matching(&record.statements, |what| matches!(what, What::Proposed(_))) {
        let is_new = |edit: &Index| {
            let is_known = |other: &Index| {
                record.scope.precedes(*edit, *other) && record.scope.precedes(*other, at)
            };
            record.scope.precedes(*edit, at) && !found.iter().any(is_known)
        };
        if edits.iter().any(is_new) {
            found.push(at);
        }
    }
    found
}

/// The approvals, and the rejections that restored one.
fn reviews(record: &PolicyRecord<'_>) -> Vec<Index> {
    let (log, policy) = (record.scope.log, &*record.statements);
    let mut approvals = Vec::from_iter(policy.approvals());
    if policy.decisions.iter().all(|at| matches!(policy.said[at].what, What::Superseded(_))) {
        approvals.extend(last_approval(log, policy).map(|(at, _)| at));
    }
    let restores = |at: &Index| {
        matches!(policy.said[at].what, What::Rejected { .. })
            && approvals.iter().any(|approval| log.graph().is_ancestor(*approval, &[*at]))
    };
    approvals.iter().copied().chain(policy.said.keys().copied().filter(restores)).collect()
}

/// The payload fields in which an amendment can repeat a part of an earlier period's value.
fn fields_with_parts(working: &Flat) -> BTreeSet<String> {
    let parts = carry::with_parts(working);
    let names = parts.keys().filter_map(|name| name.split('/').next());
    names.chain(carry::FIELDS).map(str::to_owned).collect()
}

fn writes(record: &PolicyRecord<'_>) -> Writes {
    let mut groups = Writes::new();
    for at in record.scope.edits(&record.uid) {
        let fields = edit_of(record.scope.log.graph(), at).into_iter().flat_map(|edit| edit.fields);
        for key in fields.filter_map(|(path, _)| selection::key_of(&path)) {
            let group = groups.entry(group_of(&key).to_owned()).or_default();
            match group.last_mut() {
                Some((last, keys)) if *last == at => keys.push(key),
                _ => group.push((at, vec![key])),
            }
        }
    }
    groups
}

/// An amendment's fields are merged together, because any edit of one undoes its removal.
fn group_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(group, _)| group)
}
