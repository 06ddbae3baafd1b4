//! Copies the offices' time zones from their presence notices to the directory, where booking rules read them.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_calendar::Zone;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{Presence, Topic};
use fasti_replication::replica::Replica;
use fasti_state::calendars::directory::Directory;

pub(crate) struct OfficeZones {
    /// This office's zone, which applies before the node has announced it.
    own: Option<String>,
    /// `None` before the first update.
    last_inputs: Option<Inputs>,
}

/// Counters that change whenever an office's zone may have changed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Inputs {
    presences: u64,
    member_count: usize,
}

impl OfficeZones {
    /// `version` is the tagged version that this node announces.
    pub(crate) fn new(version: &str) -> Self {
        Self { own: zone_in(version), last_inputs: None }
    }

    pub(crate) fn update(&mut self, log: &Replica, gossip: &Gossip, directory: &mut Directory) {
        let members = log.roster().members();
        let inputs = Inputs { presences: gossip.latest.presences(), member_count: members.len() };
        if self.last_inputs.replace(inputs) == Some(inputs) {
            return;
        }

        let mut zones = BTreeMap::new();
        for key in members.keys() {
            let zone = if *key == log.office() { self.own.clone() } else { announced(gossip, key) };
            if let Some(zone) = zone {
                zones.insert(log.roster().identity(key).first_key(), zone);
            }
        }
        directory.set_zones(zones);
    }
}

fn announced(gossip: &Gossip, office: &OfficeId) -> Option<String> {
    let presence = gossip.latest.about(office, Topic::Presence)?.presence()?;
    zone_in(&presence.version)
}

fn zone_in(version: &str) -> Option<String> {
    // Another release may have zones that this node's database lacks.
    Presence::zone_in(version).filter(|name| Zone::iana(name).is_some())
}
