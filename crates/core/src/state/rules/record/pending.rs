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
use crate::state::calendars::documents::footprints::Footprint;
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

/// A part with a pending change.
struct Part<'a> {
    record: &'a PolicyRecord<'a>,
    key: &'a str,
    paths: &'a [String],
    adopted: &'a Flat,
}

/// The fields that a group's decided edits merge to, by the group and the number of its last edits that are left out.
type Merges = BTreeMap<(String, usize), Flat>;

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
        let footprints = scope.footprints(&record.uid);
        let mut merges = Merges::new();
        for (key, paths) in parts {
            let is_in_group =
                |edit: &Footprint| keys(edit).any(|name| group_of(&name) == group_of(&key));
            let mut later = scope.edits_after(&record.uid, &settled, is_in_group);
            later.retain(awaits);
            later.sort_unstable();

            let group = footprints.matching(is_in_group);
            let is_earlier =
                |at: Index| group.binary_search(&at).is_ok() && later.binary_search(&at).is_err();
            let part = Part { record, key: &key, paths: &paths, adopted: &adopted };
            let left_over = part.left_over(&is_earlier, &mut merges);

            let wrote = |at: &Index| {
                let covers_part = |edit| keys(edit).any(|name| selection::covers(&name, &key));
                awaits(at)
                    && footprints.of(*at).is_some_and(covers_part)
                    && !scope.has_no_author(&record.uid, *at)
            };
            let mut edits = BTreeSet::from_iter(left_over.into_iter().filter(wrote));
            self.left_over.extend(&edits);
            edits.extend(later.into_iter().filter(wrote));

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
        self.find_order(record, &working);
        self.add_carried_edits(record, &working);
    }

    /// Unlike `carried`, the order also counts an edit that wrote both periods, and the edits that have no author.
    fn find_order(&mut self, record: &PolicyRecord<'_>, working: &Flat) {
        let present =
            BTreeSet::from_iter(working.keys().filter_map(|path| selection::key_of(path)));
        for field in fields_with_parts(working) {
            let original = self.changes.iter().filter(|change| change.key == field);
            let mut earlier =
                Vec::from_iter(original.map(|change| (change.name.clone(), change.edits.clone())));
            for change in self.changes.iter_mut().filter(|change| change.amends(&field)) {
                let writes_part = |edit: &Footprint| {
                    present.contains(&change.key) && keys(edit).any(|key| key == change.key)
                };
                let own = record.scope.edits_after(&record.uid, &[], writes_part);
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

impl Part<'_> {
    /// Of the group's edits before the last decision, those after the last one that leaves the adopted value.
    fn left_over(&self, is_earlier: &dyn Fn(Index) -> bool, merges: &mut Merges) -> Vec<Index> {
        // Most decisions leave nothing over, and showing that needs no list of the history.
        if self.is_adopted_without(&[], is_earlier, merges) {
            return Vec::new();
        }

        let mut earlier = self.record.scope.edits(&self.record.uid);
        earlier.retain(|at| is_earlier(*at));
        let mut counts = (1..earlier.len()).rev().take(EXAMINED_MAX - 1);
        let reviewed =
            counts.find(|count| self.is_adopted_without(&earlier[*count..], is_earlier, merges));
        earlier.split_off(reviewed.unwrap_or_default())
    }

    /// Whether the earlier edits merge to the adopted value without the `last` ones.
    fn is_adopted_without(
        &self,
        last: &[Index],
        is_earlier: &dyn Fn(Index) -> bool,
        merges: &mut Merges,
    ) -> bool {
        let PolicyRecord { scope, uid, .. } = self.record;
        let is_old = |at: Index| is_earlier(at) && !last.contains(&at) && scope.counts(at);
        let result =
            merges.entry((group_of(self.key).to_owned(), last.len())).or_insert_with(|| {
                let merged = event::unflatten(&scope.fields(uid, is_old).unwrap_or_default());
                substance(&merged, Ignoring::ResponsesAndForm).unwrap_or_default()
            });
        if self.paths.iter().any(|path| result.get(path) != self.adopted.get(path)) {
            return false;
        }

        // A concurrent edit can bring a removed amendment back.
        let unseen_by = |new: &Index| scope.late_edits(uid, |at| !scope.precedes(at, *new));
        if last.iter().flat_map(unseen_by).any(is_old) {
            return false;
        }

        // A later choice can keep a losing value, whose authors must remain authors.
        if !last.iter().any(|at| scope.is_choice(uid, *at)) {
            return true;
        }
        let contested = history::contested_at(scope.log, scope.calendars, uid, is_old);
        self.paths.iter().all(|path| !contested.contains(path))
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

/// The keys of the parts that an edit wrote.
fn keys(edit: &Footprint) -> impl Iterator<Item = String> {
    edit.paths().filter_map(selection::key_of)
}

/// An amendment's fields are merged together, because any edit of one undoes its removal.
fn group_of(key: &str) -> &str {
    key.split_once('/').map_or(key, |(group, _)| group)
}
