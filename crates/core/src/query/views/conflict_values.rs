//! The values in a policy's conflicts that anyone who may read its adopted terms may also see.
//!
//! The value of a published edit took effect without an approval, so it is no secret. Any other side of a conflict may be a draft
//! or a pending change.
//!
//! For example, Denver publishes a budget of 100 while Boston publishes 200, and the policy shows 200. The result is then
//! `{"budget": [100]}`, which a client can display beside the shown value.

use std::collections::BTreeMap;

use fasti_policy::fields::{END, START};
use fasti_policy::paths;
use fasti_replication::log::graph::Index;
use serde_json::Value;

use crate::model::ConflictView;
use crate::query::viewer::Context;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::conflicts::{self, Conflict, schedules};
use crate::state::rules::history;
use crate::state::rules::record::PolicyRecord;

type ValuesByPath = BTreeMap<String, Vec<Value>>;

/// The values that the policy does not show, by their paths in the terms. A merged value has passages of all sides, so
/// a conflict is left out if any side, or any edit that it has outlasted, has needed an approval.
pub(crate) fn of_policy(cx: Context<'_>, uid: &str) -> ValuesByPath {
    let Context { log, calendars, .. } = cx;
    let mut hidden = BTreeMap::new();
    for conflict in conflicts::of_event(log, calendars, uid) {
        let Some(view) = super::conflicts::view(cx, &conflict) else { continue };
        let record = PolicyRecord::now(log, calendars, uid);
        let published = record.published_edits();
        let Some(writers) = writers(cx, uid, &conflict, &view) else { continue };
        if !writers.iter().all(|at| published.contains(at)) {
            continue;
        }

        match &conflict {
            Conflict::Field { path, .. } => add_field_values(&mut hidden, path, &view),
            Conflict::Time { id, .. } => add_days(&mut hidden, &record, id),
            _ => {}
        }
    }
    hidden
}

/// Adds the sides of a conflict about the field at a stored path, if that field is one of the terms.
fn add_field_values(hidden: &mut ValuesByPath, stored_path: &str, view: &ConflictView) {
    let path = paths::of_stored(stored_path).unwrap_or_default();
    let (_, name) = paths::split(&path);
    if name.is_empty() {
        return;
    }
    // The first side is the one that shows.
    for side in &view.values {
        add(hidden, name, &side.value, &view.values[0].value);
    }
}

/// Adds the first and last day of each choice in a conflict about the schedule. `id` is an occurrence's, or empty.
fn add_days(hidden: &mut ValuesByPath, record: &PolicyRecord<'_>, id: &str) {
    for time in schedules::choices(record.scope.log, record.scope.calendars, &record.uid, id) {
        for term in [&START, &END] {
            let day = term.value(&time.schedule).unwrap_or(&Value::Null);
            let shown = term.value(super::terms::stated(record)).unwrap_or(&Value::Null);
            add(hidden, term.name, day, shown);
        }
    }
}

/// Adds a value, unless it is the shown one or already listed.
fn add(hidden: &mut ValuesByPath, path: &str, value: &Value, shown: &Value) {
    let is_listed = hidden.get(path).is_some_and(|values| values.contains(value));
    if value != shown && !is_listed {
        hidden.entry(path.to_owned()).or_default().push(value.clone());
    }
}

/// The edits whose content a conflict's values can have. `None` if this node lacks one.
fn writers(
    cx: Context<'_>,
    uid: &str,
    conflict: &Conflict,
    view: &ConflictView,
) -> Option<Vec<Index>> {
    let sides = view.values.iter().map(|side| cx.log.graph().index(&side.entry));
    let mut writers = sides.collect::<Option<Vec<_>>>()?;
    if let Conflict::Field { path, .. } = conflict {
        let later = edits_since(cx, uid, path, &writers);
        writers.extend(later);
    }
    Some(writers)
}

/// The edits of a field that do not precede all sides. A side keeps its original entry when it gets their passages.
fn edits_since(cx: Context<'_>, uid: &str, path: &str, sides: &[Index]) -> Vec<Index> {
    let graph = cx.log.graph();
    let is_later = |at: &Index| {
        !sides.iter().all(|side| graph.is_ancestor(*at, &[*side]))
            && edit_of(graph, *at)
                .is_some_and(|edit| edit.fields.iter().any(|(other, _)| other == path))
    };
    history::edits(cx.log, cx.calendars, uid).into_iter().filter(is_later).collect()
}
