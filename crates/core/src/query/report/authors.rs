//! The edits that wrote the fields of a reported version.

mod parts;

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::policy_terms::Policy;
use fasti_policy::amendments::path_in;
use fasti_policy::marks;
use fasti_policy::selection::{self, covers};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use crate::model::WrittenView;
use crate::state::approvals::{What, substance};
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::Scope;
use crate::state::rules::history;
use crate::state::rules::record::PolicyRecord;

/// A field of the reported version.
struct Field {
    path: String,
    value: Leaf,
    /// Its last edit. `None` for an approved merge that a pending change has replaced.
    last: Option<Index>,
}

/// The fields of `content`, by the edit that wrote each. `includes` selects the version's edits. Reports of releases 0.1 and 0.2
/// list the fields as stored.
pub(super) fn written(
    record: &PolicyRecord<'_>,
    includes: &dyn Fn(Index) -> bool,
    content: &Object,
    is_approved: bool,
) -> Vec<WrittenView> {
    let (Scope { log, calendars, .. }, uid) = (record.scope, &record.uid);
    let graph = log.graph();
    let mut fields = history::values_at(log, calendars, uid, includes).unwrap_or_default();
    // The approved values of the parts whose changes the approval left pending.
    let mut unchanged = Flat::new();
    let merged = (is_approved && record.scope.rules.has_selections)
        .then(|| event::unflatten(&history::visible(fields.clone())));
    if let Some(merged) = merged.filter(|merged| merged != content) {
        let [old, new] = [content, &merged]
            .map(|version| substance(version, record.scope.rules.ignoring).unwrap_or_default());
        let left = selection::differences(&old, &new);
        let is_left = |path: &String| {
            selection::key_of(path).is_some_and(|key| left.keys().any(|part| covers(&key, part)))
        };
        fields.retain(|path, _| !is_left(path) && (left.is_empty() || path != Policy::KIND_PATH));
        unchanged.extend(
            old.into_iter().filter(|(path, _)| is_left(path) && !marks::is_bookkeeping(path)),
        );
    }
    let mut reverts = Vec::new();
    if record.scope.rules.has_timelines {
        let visible = marks::visible(
            fields.iter().map(|(path, value)| (path.clone(), value.leaf.clone())).collect(),
        );
        let is_gone = |day| marks::under(&visible, &path_in(day, "")).next().is_none();
        fields.retain(|path, _| {
            visible.contains_key(path) && !marks::is_bookkeeping(path)
                || marks::removal(path).is_some_and(is_gone)
        });
        reverts = rejection_reverts(record);
    }
    // A rejection restores a value that an earlier edit wrote.
    let original = |later: Option<Index>, field: (String, Option<Leaf>)| {
        let wrote_it = |at: &Index| {
            !reverts.contains(at)
                && includes(*at)
                && later.is_none_or(|later| graph.is_ancestor(*at, &[later]))
                && edit_of(graph, *at).is_some_and(|edit| edit.fields.contains(&field))
        };
        let writers = history::edits(log, calendars, uid).into_iter().filter(wrote_it);
        writers.max_by_key(|at| (graph.node(*at).counter, graph.node(*at).hash))
    };
    let mut reported = Vec::new();
    for (path, value) in unchanged {
        let last = original(None, (path.clone(), Some(value.clone())));
        reported.push(Field { path, value, last });
    }
    for (path, value) in fields {
        let Some(mut at) = graph.index_by_prefix(&value.by) else { continue };
        if reverts.contains(&at) {
            match original(Some(at), (path.clone(), Some(value.leaf.clone()))) {
                Some(earlier) => at = earlier,
                // A rejected amendment never applied.
                None if marks::removal(&path).is_some() => continue,
                None => {}
            }
        }
        reported.push(Field { path, value: value.leaf, last: Some(at) });
    }
    let by_edit = with_coauthors(record, includes, &reverts, &reported);
    let view =
        |(at, fields)| WrittenView { by: history::signature(log, at), fields, decision: None };
    let mut written: Vec<WrittenView> = by_edit.into_iter().map(view).collect();
    // The order of arrival differs between nodes.
    written.sort_by_key(|edit| (edit.by.time, edit.by.entry));
    written
}

/// Groups fields by their last edit. From level 4, a field also belongs to each edit that introduced one of its parts.
fn with_coauthors(
    record: &PolicyRecord<'_>,
    includes: &dyn Fn(Index) -> bool,
    reverts: &[Index],
    fields: &[Field],
) -> BTreeMap<Index, Vec<String>> {
    let (Scope { log, calendars, .. }, graph) = (record.scope, record.scope.log.graph());
    let rules = calendars.documents().rules(graph);
    let mut edits = history::edits(log, calendars, &record.uid);
    edits.retain(|at| includes(*at));
    let has_level_4 = edits.len() > 1 && edits.iter().any(|at| rules.is_level_4(*at));
    // A value that the first edit wrote cannot have another author's parts.
    let first = edits
        .first()
        .copied()
        .filter(|first| edits.iter().all(|at| record.scope.precedes(*first, *at)));
    let may_inherit = |at: Index| Some(at) != first && rules.is_level_4(at);
    let traced = fields.iter().filter(|field| has_level_4 && field.last.is_none_or(may_inherit));
    let is_authored = |at| rules.authorship(at).cause == Cause::Authored && !reverts.contains(&at);
    let mut origins = parts::origins(graph, rules, edits, traced, &is_authored);
    let mut by_edit: BTreeMap<Index, Vec<String>> = BTreeMap::new();
    for Field { path, last, .. } in fields {
        let mut writers = origins.remove(path.as_str()).unwrap_or_default();
        let withdraws =
            |at: &Index| reverts.contains(at) || record.scope.has_no_author(&record.uid, *at);
        writers.extend(last.filter(|at| writers.is_empty() || !withdraws(at)));
        for at in writers {
            by_edit.entry(at).or_default().push(path.clone());
        }
    }
    by_edit
}

/// The edits by which rejections restored earlier values.
fn rejection_reverts(record: &PolicyRecord<'_>) -> Vec<Index> {
    let (Scope { log, calendars, .. }, graph) = (record.scope, record.scope.log.graph());
    let rejections = record
        .statements
        .said
        .iter()
        .filter(|(_, said)| matches!(said.what, What::Rejected { .. }));
    let revert = |rejection: Index| {
        let mut edits = history::edits(log, calendars, &record.uid).into_iter();
        edits.rfind(|edit| {
            graph.is_same_transaction(*edit, rejection)
                && graph.is_ancestor(*edit, &[rejection])
                && !record.scope.is_carried(*edit)
        })
    };
    rejections.filter_map(|(at, _)| revert(*at)).collect()
}
