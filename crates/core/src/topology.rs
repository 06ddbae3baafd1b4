//! Decides which peers the transport admits, and which it connects to.
//!
//! The members and their keys come from the roster. The network's topology, the overlay, determines which of them are this node's
//! neighbors. Presence notices announce their addresses.
//!
//! Two kinds of peer are outside the overlay. Sponsors are dialed until this node's own key is admitted. Guests, whose keys this
//! node's roster lacks, may connect if they have proved their admission: see `introductions`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_base::time::Now;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::overlay::Overlay;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::calendars::rows::{DISPLAY_NAME, OFFICE_COUNT, OFFICE_NAME};

use crate::introductions::Introductions;
use crate::step::Effect;

type Addresses = BTreeMap<OfficeId, Vec<String>>;

/// The number of removed offices that a node looks for, and of addresses for each.
const FORMER_MAX: usize = 4;

pub(crate) struct Topology {
    pub(crate) introductions: Introductions,
    /// The members from the ticket with which this node joined.
    bootstrap: Addresses,
    /// The contents of the last [`Effect::Admit`].
    admitted: Option<Admitted>,
    /// The contents of the last [`Effect::Neighbours`].
    neighbors: Option<Addresses>,
    /// The version of the presence notices at the last update.
    presences: Option<u64>,
    /// The peers that replaced unreachable neighbors at the last update.
    substitutes: BTreeSet<OfficeId>,
    /// Keys that are members but are left out of the overlay.
    surplus: BTreeSet<OfficeId>,
}

/// The peers that may connect, and the tickets with which new ones may join.
#[derive(PartialEq, Eq)]
struct Admitted {
    members: BTreeSet<OfficeId>,
    tickets: BTreeSet<TicketId>,
}

impl Topology {
    pub(crate) fn new(bootstrap: Addresses) -> Self {
        Self {
            introductions: Introductions::new(bootstrap.keys().copied().collect()),
            bootstrap,
            admitted: None,
            neighbors: None,
            presences: None,
            substitutes: BTreeSet::new(),
            surplus: BTreeSet::new(),
        }
    }

    /// A member from the ticket.
    pub(crate) fn sponsor(&self) -> Option<OfficeId> {
        self.bootstrap.keys().next().copied()
    }

    /// Emits the effects whose contents have changed.
    pub(crate) fn update(
        &mut self,
        log: &mut Replica,
        gossip: &mut Gossip,
        pages: &mut Pages,
        now: Now,
        effects: &mut Vec<Effect>,
        alarms: &mut Vec<String>,
    ) {
        let presences = Some(gossip.latest.presences());
        let has_new_roster = log.take_roster_changed();
        let has_new_guests = self.introductions.take_changed();
        let has_other_peers = has_new_roster || has_new_guests;
        let has_other_routes =
            self.presences != presences || self.substitutes != gossip.substitutes;
        if !has_other_peers && !has_other_routes {
            return;
        }
        self.presences = presences;
        self.substitutes.clone_from(&gossip.substitutes);
        forget_removed_keys(log, gossip, pages);

        let sponsors = self.sponsors(log);
        if has_other_peers {
            let members = log.roster().places();
            gossip.overlay = Overlay::new(members.iter(), &log.office());
            self.warn_of_surplus(log, &members, alarms);
            effects.extend(self.admit(log, members, &sponsors, now));
            store_office_name(log, pages);
            store_office_count(log, pages);
        }

        let neighbors = self.peers_to_dial(log, gossip, pages, &sponsors);
        if self.neighbors.as_ref() != Some(&neighbors) {
            self.neighbors = Some(neighbors.clone());
            effects.push(Effect::Neighbours(neighbors));
        }
    }

    /// The neighbors, the substitutes for unreachable ones, the sponsors and the guests, with their addresses.
    fn peers_to_dial(
        &self,
        log: &Replica,
        gossip: &Gossip,
        pages: &Pages,
        sponsors: &BTreeSet<OfficeId>,
    ) -> Addresses {
        let mut peers = Addresses::new();
        for key in gossip.overlay.neighbours.iter().chain(sponsors).chain(&self.substitutes) {
            peers.insert(*key, self.addresses_of(log, gossip, pages, key));
        }
        for (guest, address) in self.introductions.guests(log) {
            peers.entry(guest).or_default().extend(address.map(str::to_owned));
        }
        peers
    }

    /// The peers that a node tries until its key is admitted. For a newcomer, those are the members from its ticket.
    fn sponsors(&self, log: &Replica) -> BTreeSet<OfficeId> {
        let roster = log.roster();
        let mut sponsors = BTreeSet::new();
        if log.is_newcomer() {
            sponsors
                .extend(self.bootstrap.keys().filter(|key| !roster.removed().contains_key(key)));
        }
        if log.admitted_key() != log.office() {
            // A new key has no place in the overlay yet.
            sponsors.extend(roster.members().keys().filter(|key| !log.is_own_key(key)));
        }
        sponsors
    }

    /// The effect that lists the peers and tickets that may connect, if they have changed.
    fn admit(
        &mut self,
        log: &Replica,
        mut members: BTreeSet<OfficeId>,
        sponsors: &BTreeSet<OfficeId>,
        now: Now,
    ) -> Option<Effect> {
        let mut tickets = log.roster().open_tickets(now.wall);
        members.extend(self.introductions.guests(log).into_keys());
        if log.is_newcomer() {
            members.extend(sponsors);
        } else if !members.contains(&log.office()) {
            // A removed office has no peers.
            members.clear();
            tickets.clear();
        }
        members.remove(&log.office());

        let admitted = Some(Admitted { members: members.clone(), tickets: tickets.clone() });
        if self.admitted == admitted {
            return None;
        }
        self.admitted = admitted;
        Some(Effect::Admit { members, tickets })
    }

    /// Warns once of each member key that has no place in the overlay. If one key has several successors, only one gets a place.
    fn warn_of_surplus(
        &mut self,
        log: &Replica,
        placed: &BTreeSet<OfficeId>,
        alarms: &mut Vec<String>,
    ) {
        let members = log.roster().members().keys().copied();
        let surplus: BTreeSet<OfficeId> =
            members.filter(|office| !placed.contains(office)).collect();
        for office in surplus.difference(&self.surplus) {
            let name = log.label(office);
            alarms.push(format!(
                "not connecting to {name}, one of several new keys of one office: copies of its data directory rotated the key, \
                 or the key was stolen; an admin should remove the extra keys"
            ));
        }
        self.surplus = surplus;
    }

    /// The addresses that a key advertises, then its office's addresses from the ticket. Until a new key advertises any, it
    /// is dialed where the office's other keys were.
    fn addresses_of(
        &self,
        log: &Replica,
        gossip: &Gossip,
        pages: &Pages,
        key: &OfficeId,
    ) -> Vec<String> {
        let mut addresses = advertised(gossip, pages, key);
        let has_advertised = !addresses.is_empty();
        addresses.extend_from_slice(self.ticket_addresses(key));

        let has_earlier_keys = log.roster().identity(key).first_key() != *key;
        if has_earlier_keys && !log.is_own_key(key) {
            for other in other_keys(log, key) {
                if !has_advertised {
                    let inherited = advertised(gossip, pages, &other);
                    addresses.extend(inherited.iter().map(|address| without_key(address)));
                }
                let from_ticket = self.ticket_addresses(&other);
                addresses.extend(from_ticket.iter().map(|address| without_key(address)));
            }
        }

        let mut distinct = BTreeSet::new();
        addresses.retain(|address| distinct.insert(address.clone()));
        addresses
    }

    fn ticket_addresses(&self, key: &OfficeId) -> &[String] {
        self.bootstrap.get(key).map_or(&[], Vec::as_slice)
    }
}

/// The addresses of the offices that were removed last, while an admin is unreachable. That admin may have given one of them
/// a new key, and the only path to it may lead through that office.
pub(crate) fn former_addresses(log: &Replica, gossip: &Gossip, pages: &Pages) -> Addresses {
    let roster = log.roster();
    let is_reachable = |key: &OfficeId| {
        log.is_own_key(key) || gossip.is_in_touch(key) || gossip.seems_reachable(log, key, || 0)
    };
    let mut admins =
        roster.members().iter().filter(|(_, member)| member.roles.contains(&Role::Admin));
    if !log.is_member() || admins.all(|(key, _)| is_reachable(key)) {
        return Addresses::new();
    }

    // The last key of each removed office, with the latest removal first.
    let mut former =
        Vec::from_iter(roster.removed().iter().filter(|(key, _)| roster.current_key(key) == **key));
    former.sort_by_key(|(_, member)| Reverse(member.removal().map(|removal| removal.at)));

    let mut found = Addresses::new();
    for (key, _) in former.into_iter().take(FORMER_MAX) {
        let mut addresses = advertised(gossip, pages, key);
        addresses.truncate(FORMER_MAX);
        found.insert(*key, addresses);
    }
    found
}

/// Makes gossip drop the notices of removed keys. Their addresses are stored first, because the office's next key needs them.
fn forget_removed_keys(log: &Replica, gossip: &mut Gossip, pages: &mut Pages) {
    let removed = log.roster().removed();
    for notice in removed.keys().filter_map(|key| gossip.latest.about(key, Topic::Presence)) {
        pages.put(Table::Notices, &presence_row(&notice.office), notice.encode());
    }
    gossip.forget(removed.keys());
}

/// The other keys of a key's office. The newest comes first, because only a few addresses are dialed.
fn other_keys(log: &Replica, key: &OfficeId) -> Vec<OfficeId> {
    let roster = log.roster();
    let mut keys = Vec::from_iter(roster.office_keys(key));
    keys.sort_by_key(|key| Reverse(roster.known(key).and_then(|member| member.admissions().max())));
    keys.retain(|other| other != key);
    keys
}

/// An address without the suffix that names a peer's key, so that another key can be dialed there.
fn without_key(address: &str) -> String {
    address.split_once("/p2p/").map_or(address, |(location, _)| location).to_owned()
}

/// Returns the addresses in a key's presence notice. Gossip forgets the notices of a revoked key, so this falls back on the
/// stored row.
fn advertised(gossip: &Gossip, pages: &Pages, key: &OfficeId) -> Vec<String> {
    let stored = || {
        let row = pages.read(Table::Notices, &presence_row(key))?;
        SignedNotice::decode(&row).ok()?.presence()
    };
    let presence = gossip.latest.about(key, Topic::Presence).and_then(SignedNotice::presence);
    presence.or_else(stored).map(|presence| presence.addresses).unwrap_or_default()
}

fn presence_row(key: &OfficeId) -> Vec<u8> {
    [&key.0[..], &[Topic::Presence as u8]].concat()
}

/// Connectors divide a service's quota by it.
fn store_office_count(log: &Replica, pages: &mut Pages) {
    let count = log.roster().members().len() as u32;
    if pages.read_as(Table::Meta, OFFICE_COUNT.as_bytes()) != Some(count) {
        pages.put_as(Table::Meta, OFFICE_COUNT.as_bytes(), &count);
    }
}

/// Readers need the name for the calendar addresses of this office's users, and the current name for display.
fn store_office_name(log: &Replica, pages: &mut Pages) {
    let office = log.office();
    let names = [(OFFICE_NAME, log.address_name_of(&office)), (DISPLAY_NAME, log.name_of(&office))];
    for (key, name) in names {
        let stored: String = pages.read_as(Table::Meta, key.as_bytes()).unwrap_or_default();
        if stored != name {
            pages.put_as(Table::Meta, key.as_bytes(), &name);
        }
    }
}
