//! Finds the edits that wrote the fields of a reported version, for a report's list `written`.
//!
//! A field's last edit is not always its author. A rejection is written with a *revert*, an edit that restores an earlier value. An
//! approval can leave some changes pending, so that the version has older values there. And an edit stores a whole text or list,
//! which may have other authors' sentences or items.
//!
//! For example, Alice sets a limit to 100, Bob proposes 200, and Carol rejects that. Carol's revert is the last edit of the limit,
//! but the report names Alice.

mod parts;

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_events::document::Written;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::policy_terms::Policy;
use fasti_model::WrittenView;
use fasti_model::decisions::StatementKind;
use fasti_policy::amendments::path_in;
use fasti_policy::marks;
use fasti_policy::selection::{self, covers};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use fasti_state::approvals::substance;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;

/// Merged values by path, each with a prefix of the hash of the edit that wrote it.
type Values = BTreeMap<String, Written>;

/// A field of the reported version.
struct Field {
    path: String,
    value: Leaf,
    /// Its last edit. `None` for an approved merge that a pending change has replaced.
    last: Option<Index>,
}

/// The edits of a policy that the reported version has.
struct VersionEdits<'a, 'r> {
    record: &'a PolicyRecord<'r>,
    /// Selects them.
    includes: &'a dyn Fn(Index) -> bool,
    /// The edits by which rejections restored earlier values.
    reverts: Vec<Index>,
}

/// The fields of `content`, by the edit that wrote each. `includes` selects the version's edits. Reports of releases 0.1 and 0.2
/// list the fields as stored.
pub(crate) fn written(
    record: &PolicyRecord<'_>,
    includes: &dyn Fn(Index) -> bool,
    content: &Object,
    is_approved: bool,
) -> Vec<WrittenView> {
    let state = record.scope.state;
    let mut values = history::values_at(state, &record.uid, includes).unwrap_or_default();

    // The rules of a bundle from an earlier release lack these steps, and its report must come out as it did then.
    let mut approved_values = Flat::new();
    if is_approved && record.scope.rules.has_selections {
        approved_values = remove_pending(record, content, &mut values);
    }
    let mut reverts = Vec::new();
    if record.scope.rules.has_timelines {
        remove_invisible(&mut values);
        reverts = rejection_reverts(record);
    }

    let edits = VersionEdits { record, includes, reverts };
    let reported = edits.reported_fields(approved_values, values);
    let by_edit = with_coauthors(&edits, &reported);
    let view = |(at, fields)| WrittenView {
        by: history::signature(state.log, at),
        fields,
        decision: None,
    };
    let mut written: Vec<WrittenView> = by_edit.into_iter().map(view).collect();
    // The order of arrival differs between nodes.
    written.sort_by_key(|edit| (edit.by.time, edit.by.entry));
    written
}

impl VersionEdits<'_, '_> {
    /// Finds the last edit of each field. `approved` has the values that pending changes have replaced, and `merged` all others.
    fn reported_fields(&self, approved: Flat, merged: Values) -> Vec<Field> {
        let mut reported = Vec::new();
        for (path, value) in approved {
            let last = self.original_edit(&path, &value, None);
            reported.push(Field { path, value, last });
        }

        for (path, value) in merged {
            let Some(mut at) = self.record.scope.state.log.graph().index_by_prefix(&value.by)
            else {
                continue;
            };
            if self.reverts.contains(&at) {
                match self.original_edit(&path, &value.leaf, Some(at)) {
                    Some(earlier) => at = earlier,
                    // A rejected amendment never applied.
                    None if marks::removal(&path).is_some() => continue,
                    None => {}
                }
            }
            reported.push(Field { path, value: value.leaf, last: Some(at) });
        }
        reported
    }

    /// The last edit that set a field to a value, up to the edit `until`. Reverts do not count.
    fn original_edit(&self, path: &str, value: &Leaf, until: Option<Index>) -> Option<Index> {
        let state = self.record.scope.state;
        let graph = state.log.graph();
        let field = (path.to_owned(), Some(value.clone()));
        let wrote_it = |at: &Index| {
            !self.reverts.contains(at)
                && (self.includes)(*at)
                && until.is_none_or(|until| graph.is_ancestor(*at, &[until]))
                && edit_of(graph, *at).is_some_and(|edit| edit.fields.contains(&field))
        };

        let writers = history::edits(state, &self.record.uid).into_iter().filter(wrote_it);
        writers.max_by_key(|at| (graph.node(*at).counter, graph.node(*at).hash))
    }
}

/// Removes the values whose changes an approval left pending. Returns the `approved` values of those parts.
fn remove_pending(record: &PolicyRecord<'_>, approved: &Object, values: &mut Values) -> Flat {
    let merged = event::unflatten(&history::visible(values.clone()));
    if merged == *approved {
        return Flat::new();
    }

    let ignoring = record.scope.rules.ignoring;
    // Compare only the fields that need an approval. A key names a group of them that is approved as a whole.
    let mut old = substance(approved, ignoring).unwrap_or_default();
    let new = substance(&merged, ignoring).unwrap_or_default();
    let pending = selection::differences(&old, &new);
    let is_pending = |path: &String| {
        selection::key_of(path).is_some_and(|key| pending.keys().any(|part| covers(&key, part)))
    };

    values.retain(|path, _| !is_pending(path));
    if !pending.is_empty() {
        values.remove(Policy::KIND_PATH);
    }
    old.retain(|path, _| is_pending(path) && !marks::is_bookkeeping(path));
    old
}

/// Keeps the values that users see, and the mark of each amendment that is removed.
fn remove_invisible(values: &mut Values) {
    let stored = values.iter().map(|(path, value)| (path.clone(), value.leaf.clone()));
    let visible = marks::visible(stored.collect());
    let is_gone = |day| marks::under(&visible, &path_in(day, "")).next().is_none();

    values.retain(|path, _| {
        let is_term = visible.contains_key(path) && !marks::is_bookkeeping(path);
        is_term || marks::removal(path).is_some_and(is_gone)
    });
}

/// Groups fields by their last edit. From feature level 4, a field also belongs to each edit that introduced one of its
/// sentences or items.
fn with_coauthors(
    version: &VersionEdits<'_, '_>,
    fields: &[Field],
) -> BTreeMap<Index, Vec<String>> {
    let VersionEdits { record, includes, reverts } = version;
    let state = record.scope.state;
    let graph = state.log.graph();
    let rules = state.calendars.documents().rules(graph);
    let mut edits = history::edits(state, &record.uid);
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

    // An edit that only takes a value back is listed only if the field has no other writer.
    let withdraws =
        |at: Index| reverts.contains(&at) || record.scope.has_no_author(&record.uid, at);
    let mut by_edit: BTreeMap<Index, Vec<String>> = BTreeMap::new();
    for Field { path, last, .. } in fields {
        let mut writers = origins.remove(path.as_str()).unwrap_or_default();
        writers.extend(last.filter(|at| writers.is_empty() || !withdraws(*at)));
        for at in writers {
            by_edit.entry(at).or_default().push(path.clone());
        }
    }
    by_edit
}

/// The edits by which rejections restored earlier values.
fn rejection_reverts(record: &PolicyRecord<'_>) -> Vec<Index> {
    let state = record.scope.state;
    let graph = state.log.graph();
    let statements = record.statements.accepted.iter();
    let rejections = statements
        .filter(|(_, statement)| matches!(statement.kind, StatementKind::Rejected { .. }));

    let revert = |rejection: Index| {
        let mut edits = history::edits(state, &record.uid).into_iter();
        edits.rfind(|edit| {
            graph.is_same_transaction(*edit, rejection)
                && graph.is_ancestor(*edit, &[rejection])
                && !record.scope.is_carried(*edit)
        })
    };
    rejections.filter_map(|(at, _)| revert(*at)).collect()
}
