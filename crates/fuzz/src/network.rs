//! The initial network of the fuzz targets: a founder, an admin, two offices, an auditor and one event. A target can sign
//! with any of their keys.

use std::sync::LazyLock;

use fasti_base::disk::Memory;
use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use fasti_policy::PolicyEvent;
use fasti_replication::log::entry::Signer;
use fasti_replication::log::row::Row;
use fasti_replication::statement::{Admit, Invite, Role};
use fasti_state::backup::begin_anew;
use serde_json::json;

use crate::node::{Node, START};

/// The number of initial members. Their keys are [`signer`] of 1 up to this number.
pub(crate) const MEMBERS: u8 = 5;

pub(crate) struct Network {
    pub(crate) id: NetworkId,
    pub(crate) disk: Memory,
    /// Its log.
    pub(crate) rows: Vec<Row>,
}

/// A fixed key, for a member, a possible newcomer or a ticket.
pub(crate) fn signer(number: u8) -> &'static Signer {
    static SIGNERS: LazyLock<Vec<Signer>> =
        LazyLock::new(|| (0..=255).map(|number| Signer::from_seed(&[number; 32])).collect());
    &SIGNERS[usize::from(number)]
}

pub(crate) fn office(number: u8) -> OfficeId {
    static OFFICES: LazyLock<Vec<OfficeId>> =
        LazyLock::new(|| (0..=255).map(|number| signer(number).office()).collect());
    OFFICES[usize::from(number)]
}

impl Network {
    /// The network. It is built once, because that is slow.
    pub(crate) fn get() -> &'static Self {
        static NETWORK: LazyLock<Network> = LazyLock::new(Network::found);
        &NETWORK
    }

    fn found() -> Self {
        let (id, writes) = fasti_write::found(signer(1), "Core", [7; 16], START).expect("a name");
        let disk = Memory::default();
        disk.commit(&writes);
        let mut founder = Node::open(id, signer(1).clone(), disk, None).expect("opens");
        let roles: [&[Role]; 4] =
            [&[Role::Admin, Role::Office], &[Role::Office], &[Role::Office], &[Role::Auditor]];
        for (number, roles) in (2..=MEMBERS).zip(roles) {
            let ticket = signer(100 + number);
            let invite = Invite {
                ticket: TicketId(ticket.office().0),
                name: format!("Office {number}"),
                roles: roles.to_vec(),
                expires: i64::MAX,
            };
            founder.ask(invite).expect("invites");
            let admit = Admit::new(&id, office(number), ticket);
            founder.ask(admit).expect("admits");
        }
        let event = json!({"type": "policy_start",
            "payload": {"policy_id": "A", "start_date": "2024-04-01", "title": "A"}});
        let event = PolicyEvent::from_json(event).expect("a publication");
        founder.ask(event).expect("publishes");
        Self { id, disk: Memory::clone(&founder.disk), rows: founder.rows() }
    }

    /// A node that has the initial log and writes nothing. Its only peer is one that no entry removes.
    pub(crate) fn observer(&self) -> Node {
        let disk = Memory::clone(&self.disk);
        disk.commit(&begin_anew());
        Node::open(self.id, signer(90).clone(), disk, Some(office(91))).expect("opens")
    }
}
