//! The values in a policy's conflicts that anyone who may read its adopted terms may also see.

use std::collections::BTreeMap;

use fasti_policy::fields::{END, START};
use fasti_policy::paths;
use fasti_replication::log::graph::Index;
use serde_json::Value;

use crate::query::viewer::Context;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::conflicts::{self, Conflict, schedules};
use crate::state::rules::history;
use crate::state::rules::record::PolicyRecord;

/// The values that the policy does not show, by their paths in the terms. A merged value has passages of all sides, so
/// a conflict is left out if any side, or any edit that it has outlasted, has needed an approval.
pub(crate) fn of_policy(cx: Context<'_>, uid: &str) -> BTreeMap<String, Vec<Value>> {
    let (Context { log, calendars, .. }, mut all) = (cx, BTreeMap::<_, Vec<_>>::new());
    for conflict in conflicts::of_event(log, calendars, uid) {
        let Some(view) = super::conflicts::view(cx, &conflict) else { continue };
        let record = PolicyRecord::now(log, calendars, uid);
        let published = record.published_edits();
        let writers = view.values.iter().map(|side| log.graph().index(&side.entry));
        let Some(mut writers) = writers.collect::<Option<Vec<_>>>() else { continue };
        if let Conflict::Field { path, .. } = &conflict {
            let later = edits_since(cx, uid, path, &writers);
            writers.extend(later);
        }
        if !writers.iter().all(|at| published.contains(at)) {
            continue;
        }
        let mut add = |path: &str, value: &Value, shown: &Value| {
            if value != shown && all.get(path).is_none_or(|known| !known.contains(value)) {
                all.entry(path.to_owned()).or_default().push(value.clone());
            }
        };
        match &conflict {
            Conflict::Field { path, .. } => {
                let path = paths::of_stored(path).unwrap_or_default();
                let name = paths::split(&path).1;
                for side in view.values.iter().filter(|_| !name.is_empty()) {
                    add(name, &side.value, &view.values[0].value);
                }
            }
            Conflict::Time { id, .. } => {
                for (time, term) in schedules::choices(log, calendars, uid, id)
                    .iter()
                    .flat_map(|time| [(time, &START), (time, &END)])
                {
                    let [day, shown] = [&time.schedule, super::terms::stated(&record)]
                        .map(|version| term.value(version).unwrap_or(&Value::Null));
                    add(term.name, day, shown);
                }
            }
            _ => {}
        }
    }
    all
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
