//! Offices and the history of their keys.
//!
//! An office can rotate or replace its key. Its [`OfficeIdentity`] stays the same, and is named by its first key.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_model::{KeyView, OfficeView};
use fasti_replication::replica::Replica;
use fasti_state::rules::history::signature;

/// Every office that was admitted, sorted by ID.
pub fn all(log: &Replica) -> Vec<OfficeView> {
    let roster = log.roster();
    let admitted = roster.offices().filter(|key| roster.is_admitted(key));
    let ids: BTreeSet<OfficeIdentity> = admitted.map(|key| roster.identity(key)).collect();
    ids.iter().map(|id| one(log, &id.first_key())).collect()
}

/// The office that has or had a key.
pub fn one(log: &Replica, key: &OfficeId) -> OfficeView {
    let roster = log.roster();
    let identity = roster.identity(key);
    let key = roster.current_key(key);
    OfficeView {
        id: identity.first_key(),
        name: log.name_of(&key),
        key,
        member: roster.member(&key).is_some(),
        keys: keys(log, &identity),
        _non_exhaustive: (),
    }
}

/// An office's keys, oldest first.
fn keys(log: &Replica, id: &OfficeIdentity) -> Vec<KeyView> {
    let roster = log.roster();
    let mut keys = Vec::new();
    for key in roster.keys(id) {
        let Some(member) = roster.known(&key) else { continue };
        let Some(at) = member.admissions().next() else { continue };
        let view = KeyView {
            key,
            by: signature(log, at),
            replacement: roster.replacements().contains_key(&at),
            revoked: !member.removals.is_empty(),
            _non_exhaustive: (),
        };
        keys.push((log.graph().node(at).depth, view));
    }
    keys.sort_by_key(|(depth, _)| *depth);
    keys.into_iter().map(|(_, view)| view).collect()
}
