//! Every publication reaches the subscriptions that asked for its type. The expectation comes from
//! the requests that clients sent, and never from an event's merged state.
//!
//! For example, a client publishes a policy's start and then an update. A system that takes only starts must still get a
//! delivery, although the policy's latest type is an update. `delivered` calls [`Publications::lost`] at the end of a run.

use std::collections::BTreeMap;

use fasti_base::error::Written;
use fasti_base::ids::EntryHash;
use fasti_model::systems::{Attempt, SubscriptionId};
use fasti_policy::PolicyKind;
use fasti_replication::log::row::Verdict;
use fasti_replication::notice::systems::Filter;

use crate::oracles::deliveries::Coverage;
use crate::oracles::event_history::is_draft;
use crate::world::World;

/// The acknowledged publications, with their policy's UID, by the entry that each one wrote.
#[derive(Default)]
pub(crate) struct Publications(BTreeMap<EntryHash, (String, PolicyKind)>);

/// A publication that awaits its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Publishing {
    pub(crate) kind: PolicyKind,
    /// The number of entries that the office had stored when it got the request.
    pub(crate) entries: usize,
}

impl Publications {
    /// Records a successful publication at the office with the index `at`.
    pub(crate) fn acknowledged(
        &mut self,
        world: &World,
        at: usize,
        sent: Publishing,
        written: &Written,
    ) {
        let office = &world.offices[at];
        // A publication that changes nothing names an earlier entry.
        let mut new = office.disk.rows.iter().skip(sent.entries);
        if new.any(|row| row.hash == written.entry && row.entry.log.author == office.id) {
            self.0.entry(written.entry).or_insert_with(|| (written.uid.clone(), sent.kind));
        }
    }

    /// Describes a publication that the subscription wants and has not confirmed. No delivery may have a false type, so a
    /// canceled policy needs only its cancellation, and any other policy needs none.
    pub(crate) fn lost(
        &self,
        world: &World,
        id: SubscriptionId,
        coverage: &Coverage,
        is_canceled: impl Fn(&str) -> bool,
    ) -> Option<String> {
        let types = &coverage.filter.types;
        let types_only = Filter { types: types.clone(), ..Filter::default() };
        let filters_only_by_type = !types.is_empty() && coverage.filter == types_only;
        // Plain callbacks get no call for a publication that lost, or that awaits approval.
        if !filters_only_by_type || world.scenario.systems.plain {
            return None;
        }

        let rows = &world.offices[coverage.at].disk.rows;
        // A subscription that started from the beginning, or was replayed from there, covers the whole log.
        let first = if coverage.since == Some(i64::MIN) { 0 } else { coverage.from };
        rows.iter().enumerate().skip(first).find_map(|(index, row)| {
            let (uid, kind) = self.0.get(&row.hash)?;
            // A delivery covers the publication if it was made from that entry or a later one.
            let covers = |attempt: &Attempt| {
                let kind = &attempt.delivery.kind;
                let is_wanted = types.contains(kind) || kind == PolicyKind::Cancel.as_str();
                is_wanted && rows[index..].iter().any(|later| attempt.heads.contains(&later.hash))
            };
            let confirmed = world.systems.all.get(&id).and_then(|system| system.confirmed.get(uid));
            let is_lost = row.verdict == Verdict::Accepted
                && types.contains(kind.as_str())
                && (*kind == PolicyKind::Cancel) == is_canceled(uid)
                && !confirmed.is_some_and(|all| all.values().any(|attempt| covers(attempt)))
                && !is_draft(rows, uid);
            is_lost.then(|| {
                format!(
                    "{id} of office {} never got the {} of {uid} in entry {index}",
                    coverage.at,
                    kind.as_str()
                )
            })
        })
    }
}
