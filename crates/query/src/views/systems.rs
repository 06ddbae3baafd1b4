//! The external systems of all offices, as their status notices describe them.

use fasti_base::ids::OfficeId;
use fasti_model::SystemView;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::systems::Systems;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;

/// All external systems, ordered by office.
pub(crate) fn systems(log: &Replica, gossip: &Gossip) -> Vec<SystemView> {
    let mut all = Vec::new();
    for (office, member) in log.roster().members() {
        let systems = said(gossip, office).map_or_else(Vec::new, |notice| notice.systems);
        all.extend(systems.into_iter().map(|system| SystemView {
            office: *office,
            office_name: member.name.clone(),
            unconfirmed_since: system.unconfirmed.iter().map(|(_, since)| *since).min(),
            kind: system.scheme().to_owned(),
            name: system.name,
            state: system.state,
            pending: system.pending,
            dead: system.dead,
        }));
    }
    all
}

/// An office's latest notice about its systems.
pub fn said(gossip: &Gossip, office: &OfficeId) -> Option<Systems> {
    gossip.latest.about(office, Topic::Systems).and_then(SignedNotice::systems)
}
