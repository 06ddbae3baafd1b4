//! Which members support which feature level.

use crate::gossip::Gossip;
use crate::ledger::Ledger;
use crate::level::{Level, LevelView, OfficeLevel};
use crate::notice::{SignedNotice, Topic};

pub(crate) fn view(ledger: &Ledger, gossip: &Gossip) -> LevelView {
    let supported = ledger.supported_level();
    LevelView { active: ledger.level(), supported, waiting_for: below(ledger, gossip, supported) }
}

/// The other members that are not known to support a level, sorted by name.
pub(crate) fn below(ledger: &Ledger, gossip: &Gossip, level: Level) -> Vec<OfficeLevel> {
    let mut offices = Vec::new();
    for (&office, member) in ledger.roster().members() {
        let presence = gossip.latest.about(&office, Topic::Presence);
        let (version, supported) = match presence.and_then(SignedNotice::presence) {
            Some(presence) => {
                let (version, supported) = Level::untag(&presence.version);
                (Some(version.to_owned()), supported)
            }
            // An office supports the level at which it joined or last wrote.
            None => {
                let entries: Vec<_> =
                    member.admissions().chain(ledger.graph.last_of(office)).collect();
                (None, ledger.level_at(&entries))
            }
        };
        if supported < level && office != ledger.office() {
            offices.push(OfficeLevel { office, name: member.name.clone(), supported, version });
        }
    }
    offices.sort_by(|a, b| a.name.cmp(&b.name));
    offices
}
