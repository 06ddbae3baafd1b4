//! Recognizes the entries of a draft of the network's Automerge document by their salts.

use std::collections::BTreeMap;

use fasti_replication::replica::Replica;

use crate::model::DraftEntries;
use crate::state::CalendarState;
use crate::state::rules::history;

/// The accepted edits of a policy that have one of these salts, whichever office wrote them.
pub(crate) fn find(
    log: &Replica,
    calendars: &CalendarState,
    policy: &str,
    salts: &[[u8; 16]],
) -> DraftEntries {
    let graph = log.graph();
    let edits = history::edits(log, calendars, &fasti_policy::uid(policy));
    // Partitioned offices can each write one draft. Every office names the same one of those entries.
    let mut by_salt = BTreeMap::new();
    for at in edits {
        let Some(body) = graph.body(at) else { continue };
        let hash = graph.node(at).hash;
        let entry = by_salt.entry(body.salt).or_insert(hash);
        *entry = hash.min(*entry);
    }

    let found = salts.iter().enumerate().filter_map(|(at, salt)| Some((at, *by_salt.get(salt)?)));
    DraftEntries { entries: found.collect(), erasures: erasure_count(log, calendars) }
}

/// The number of erasures and of requests to erase a person.
pub(super) fn erasure_count(log: &Replica, calendars: &CalendarState) -> u64 {
    (log.erasures().all().len() + calendars.retention().person_requests().count()) as u64
}
