//! Offices and the history of their keys.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_replication::replica::Replica;

use crate::model::{KeyView, OfficeView};
use crate::state::rules::history::signature;

pub(crate) fn all(log: &Replica) -> Vec<OfficeView> {
    let roster = log.roster();
    let admitted = roster.offices().filter(|key| roster.is_admitted(key));
    let ids: BTreeSet<OfficeIdentity> = admitted.map(|key| roster.identity(key)).collect();
    ids.iter().map(|id| one(log, &id.first_key())).collect()
}

/// The office that has or had a key.
pub(crate) fn one(log: &Replica, key: &OfficeId) -> OfficeView {
    let roster = log.roster();
    let (id, key) = (roster.identity(key), roster.current_key(key));
    let (keys, id) = (keys(log, &id), id.first_key());
    OfficeView { id, name: log.name_of(&key), key, member: roster.member(&key).is_some(), keys }
}

/// An office's keys, oldest first.
fn keys(log: &Replica, id: &OfficeIdentity) -> Vec<KeyView> {
    let (roster, mut keys) = (log.roster(), Vec::new());
    for key in roster.keys(id) {
        let Some(member) = roster.known(&key) else { continue };
        let Some(at) = member.admissions().next() else { continue };
        let view = KeyView {
            key,
            by: signature(log, at),
            replacement: roster.replacements().contains_key(&at),
            revoked: !member.removals.is_empty(),
        };
        keys.push((log.graph().node(at).depth, view));
    }
    keys.sort_by_key(|(depth, _)| *depth);
    keys.into_iter().map(|(_, view)| view).collect()
}
