//! External systems, as their offices say.

use fasti_base::ids::OfficeId;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;

use crate::model::SystemView;
use crate::model::systems::Systems;

/// All external systems, by office, as their offices say.
pub(crate) fn systems(log: &Replica, gossip: &Gossip) -> Vec<SystemView> {
    let mut all = Vec::new();
    for (office, member) in log.roster().members() {
        let said = said(gossip, office).map_or_else(Vec::new, |it| it.systems);
        all.extend(said.into_iter().map(|it| SystemView {
            office: *office,
            office_name: member.name.clone(),
            unconfirmed_since: it.unconfirmed.iter().map(|it| it.1).min(),
            kind: it.scheme().to_owned(),
            name: it.name,
            state: it.state,
            pending: it.pending,
            dead: it.dead,
        }));
    }
    all
}

pub(crate) fn said(gossip: &Gossip, office: &OfficeId) -> Option<Systems> {
    gossip.latest.about(office, Topic::Systems).and_then(SignedNotice::systems)
}
