//! Exchanges the addresses of users with other offices.
//!
//! Each office announces its users' calendar addresses in a gossip notice. The *directory* has those of all offices, so that
//! rules can recognize a user under any of their addresses.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::time::Now;
use fasti_events::address;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{SignedNotice, Topic, Users};
use fasti_replication::replica::Replica;
use fasti_state::CalendarState;
use fasti_state::calendars::seen_addresses;

#[derive(Default)]
pub(crate) struct DirectorySync {
    /// The versions of all inputs at the last update.
    last_inputs: Option<Inputs>,
}

/// Counters that change whenever the addresses may have changed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Inputs {
    local_users: u64,
    remote_users: u64,
    member_count: usize,
}

impl DirectorySync {
    /// Announces this office's users, and gives the directory the addresses of all offices' users.
    pub(crate) fn update(
        &mut self,
        log: &Replica,
        calendars: &mut CalendarState,
        gossip: &mut Gossip,
        now: Now,
    ) {
        let directory = calendars.directory();
        let latest = &gossip.latest;
        let members = log.roster().members();
        let inputs = Inputs {
            local_users: directory.version(),
            remote_users: latest.user_lists(),
            member_count: members.len(),
        };
        let has_no_users = inputs.local_users == 0 && inputs.remote_users == 0;
        if has_no_users || self.last_inputs == Some(inputs) {
            return;
        }
        self.last_inputs = Some(inputs);

        let office = log.address_name_of(&log.office());
        let accounts = directory.accounts();
        let mut local = Vec::new();
        let mut local_approvers = Vec::new();
        for account in accounts.into_iter().flatten() {
            let addresses = address::of_account(account, &office);
            if account.is_approver {
                local_approvers.extend(addresses.first().cloned());
            }
            local.push(addresses);
        }

        // The accounts are unknown until the API server has stated them.
        if accounts.is_some() {
            gossip.announce_users(log, now, &Users::with_approvers(&local, &local_approvers));
        }

        let mut remote = Vec::new();
        let mut approvers = BTreeMap::from([(log.office(), local_approvers)]);
        for (office, users) in remote_users(log, gossip) {
            approvers.insert(office, users.approvers());
            let identity = log.roster().identity(&office);
            remote.extend(users.into_addresses().map(|addresses| (identity, addresses)));
        }

        let of_remote_users = remote.iter().map(|(_, addresses)| addresses);
        remember_new_addresses(log, calendars, local.iter().chain(of_remote_users));
        calendars.directory_mut().set_addresses(local, remote);
        calendars.directory_mut().set_approvers(approvers);
    }
}

/// The users that each other member has announced.
fn remote_users(log: &Replica, gossip: &Gossip) -> Vec<(OfficeId, Users)> {
    let others = log.roster().members().keys().filter(|office| **office != log.office());
    let announced = |office: &OfficeId| {
        let users = gossip.latest.about(office, Topic::Users).and_then(SignedNotice::users)?;
        Some((*office, users))
    };
    others.filter_map(announced).collect()
}

/// Skips the users that the directory already has, so that an outdated notice does not bring an erased person back.
fn remember_new_addresses<'a>(
    log: &Replica,
    calendars: &mut CalendarState,
    users: impl Iterator<Item = &'a Vec<String>>,
) {
    // An auditor approves nothing, and carries out no erasure of a person.
    if log.is_member() && !log.may_write() {
        return;
    }

    for addresses in users {
        let directory = calendars.directory();
        let is_known = addresses.iter().any(|address| directory.addresses_of(address) == addresses);
        if !is_known {
            seen_addresses::remember(calendars.people_mut().pages_mut(), addresses);
        }
    }
}
