//! The output of `fasti join` and `fasti recover`.
//!
//! `join` makes a new office a member, with a ticket. `recover` recreates the node of an existing office from its saved key. Both only
//! prepare the data directory, so the output ends with the command that starts the node.

use std::path::Path;

use fasti_replication::membership::join::Admitted;
use fasti_replication::membership::ticket::Ticket;
use fasti_runtime::embed::Recovered;
use serde_json::json;

use super::member::roles;
use crate::cli::print::{self, clean};

/// The data that only the office's own node and its backups had.
const LOST: [&str; 6] = [
    "changes that had not reached another office",
    "users, app passwords, feeds, and users' reminders and settings",
    "subscriptions and their credentials",
    "confidential events, and the details of private events",
    "the audit log",
    "the API token and the self-signed HTTPS certificate",
];

pub(crate) fn joined(dir: &Path, ticket: &Ticket, admitted: &Admitted, json: bool) -> String {
    let network = ticket.network;
    let Admitted { name, was_member, .. } = admitted;
    if json {
        return print::pretty(
            &json!({ "network": network, "name": name, "roles": admitted.roles, "was_member": was_member }),
        );
    }

    let name = clean(name);
    let outcome = match was_member {
        true => format!(
            "this key already belongs to {name} ({}) in network {network}\n\
             a ticket changes neither name nor roles; an admin can run `fasti member edit`\n",
            roles(&admitted.roles),
        ),
        false => format!("{name} is now a member of network {network}\n"),
    };
    outcome + &start_hint(dir)
}

/// `has_contacted_peer` is false with `--wait-for`, where neither the key nor the IDs could be checked.
pub(crate) fn recovered(
    dir: &Path,
    recovered: &Recovered,
    has_contacted_peer: bool,
    json: bool,
) -> String {
    let Recovered { office, network, peer, .. } = recovered;
    if json {
        return print::pretty(
            &json!({ "office": office, "network": network, "peer": peer, "lost": LOST }),
        );
    }
    let lost: String = LOST.iter().map(|item| format!("  - {item}\n")).collect();
    let (outcome, advice) = match has_contacted_peer {
        true => ("recovered", "compare that network ID with `fasti status` at another office"),
        false => (
            "prepared",
            "the node must listen at its previous address, and is not ready until the other office has dialed in\n\
             if that does not happen, check the key and both IDs, and start again with an empty directory",
        ),
    };
    format!(
        "{outcome} office {office}\nin network {network}\n{advice}\n\n\
         The node will fetch the shared calendar, and keeps its name, roles and rooms.\n\
         Without a backup, this local data is gone:\n{lost}\n{}",
        start_hint(dir)
    )
}

fn start_hint(dir: &Path) -> String {
    format!("start its node: fasti run --dir {}\n", dir.display())
}
