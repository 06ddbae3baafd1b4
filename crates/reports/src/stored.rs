//! The parts of Fasti 0.1's report that have changed since. Its bundles contain the report and are compared byte for byte,
//! so this logic must not change.

use fasti_base::ids::OfficeId;
use fasti_model::{HolderView, ReportView};
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::Topic;
use fasti_replication::replica::Replica;
use fasti_state::calendars::acknowledgments::stored_heads;
use serde_json::Value;

use crate::Cut;

/// The members of a policy in a 0.1 report.
const POLICY_FIELDS: [&str; 14] = [
    "policy",
    "uid",
    "title",
    "etag",
    "content",
    "version",
    "state",
    "changed",
    "disputed",
    "approved",
    "proposed",
    "superseded_by",
    "written",
    "holders",
];

/// The report without the fields that 0.1 lacks.
pub(crate) fn json(report: &ReportView) -> Value {
    let mut json = serde_json::to_value(report).unwrap_or_default();
    let policies = json.get_mut("policies").and_then(Value::as_array_mut).into_iter().flatten();
    for policy in policies.filter_map(Value::as_object_mut) {
        policy.retain(|name, _| POLICY_FIELDS.contains(&name.as_str()));
    }
    json
}

/// Every member, with its first descendant of an entry or else its one acknowledgment.
pub(crate) fn holders(
    log: &Replica,
    latest: &LatestNotices,
    cut: &Cut,
    members: &[OfficeId],
    entry: Index,
) -> Vec<HolderView> {
    let graph = log.graph();
    let holder = |office: &OfficeId| {
        let acknowledged = latest.about(office, Topic::Acknowledgement).and_then(|notice| {
            let time = i64::try_from(notice.counter).ok()?;
            let covers = graph.is_ancestor(entry, &stored_heads(graph, notice));
            (covers && time <= cut.until?).then_some(time)
        });
        let descendants = graph.first_descendant(*office, entry).filter(|at| cut.has(graph, *at));
        let first = descendants.map(|at| (graph.node(at).time, graph.node(at).hash)).min();
        HolderView {
            office: *office,
            name: log.name_of(office),
            since: first.map(|(time, _)| time).or(acknowledged),
            entry: first.map(|(_, hash)| hash),
        }
    };
    members.iter().map(holder).collect()
}
