//! Every publication reaches the subscriptions that asked for its type. The expectation comes from
//! the requests that clients sent, and never from an event's merged state.

use std::collections::BTreeMap;

use fasti_core::EntryHash;
use fasti_core::command::Written;
use fasti_core::outbox::{Attempt, Filter, SubscriptionId};
use fasti_core::policy::PolicyKind;
use fasti_core::row::Verdict;

use crate::oracles::deliveries::{Known, is_draft};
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

    /// Describes a publication that the subscription wants and has not confirmed.
    pub(crate) fn lost(&self, world: &World, id: SubscriptionId, known: &Known) -> Option<String> {
        let types = &known.filter.types;
        // Plain callbacks get no call for a publication that lost, or that awaits approval.
        if types.is_empty()
            || world.scenario.systems.plain
            || known.filter != (Filter { types: types.clone(), ..Filter::default() })
        {
            return None;
        }
        let rows = &world.offices[known.at].disk.rows;
        let first = if known.since == Some(i64::MIN) { 0 } else { known.from };
        rows.iter().enumerate().skip(first).find_map(|(index, row)| {
            let (uid, kind) = self.0.get(&row.hash)?;
            let covers = |attempt: &Attempt| {
                types.contains(&attempt.delivery.kind)
                    && rows[index..].iter().any(|later| attempt.heads.contains(&later.hash))
            };
            let confirmed = world.systems.all.get(&id).and_then(|system| system.confirmed.get(uid));
            let is_lost = row.verdict == Verdict::Accepted
                && types.contains(kind.as_str())
                && !confirmed.is_some_and(|all| all.values().any(|attempt| covers(attempt)))
                && !is_draft(rows, uid);
            is_lost.then(|| {
                format!(
                    "{id} of office {} never got the {} of {uid} in entry {index}",
                    known.at,
                    kind.as_str()
                )
            })
        })
    }
}
