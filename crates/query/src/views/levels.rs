//! Which members support which feature level.

use fasti_base::level::{Level, LevelView, OfficeLevel};
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;

pub(crate) fn view(log: &Replica, gossip: &Gossip) -> LevelView {
    let supported = log.levels().supported();
    LevelView {
        active: log.levels().active(),
        supported,
        waiting_for: below(log, gossip, supported),
    }
}

/// The other members that are not known to support a level, sorted by name.
pub fn below(log: &Replica, gossip: &Gossip, level: Level) -> Vec<OfficeLevel> {
    let mut offices = Vec::new();
    for (&office, member) in log.roster().members() {
        let presence = gossip.latest.about(&office, Topic::Presence);
        let (version, supported) = match presence.and_then(SignedNotice::presence) {
            Some(presence) => {
                (Some(presence.program_version().to_owned()), Level::untag(&presence.version).1)
            }
            // An office supports the level at which it joined or last wrote.
            None => {
                let entries: Vec<_> =
                    member.admissions().chain(log.graph().last_of(office)).collect();
                (None, log.levels().at(log.graph(), &entries))
            }
        };
        if supported < level && office != log.office() {
            offices.push(OfficeLevel { office, name: member.name.clone(), supported, version });
        }
    }
    offices.sort_by(|a, b| a.name.cmp(&b.name));
    offices
}
