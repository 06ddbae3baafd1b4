//! Builds the first entries of a new network, and the rows that store them.
//!
//! No node runs yet, so this file signs the entries itself, in a log in memory. The first entry founds the network, and its hash is
//! the network's ID. A second one activates its feature level. The caller writes the rows to an empty disk.

use std::sync::Arc;

use fasti_base::disk::{Memory, Pages, Table, Write};
use fasti_base::error::CommandError;
use fasti_base::ids::{Incarnation, LogId, NAME_BYTES_MAX, NetworkId, is_name};
use fasti_base::level::{Activate, Level};
use fasti_replication::log::entry::{About, Body, Entry, Link, RULES, Signer, first_prev};
use fasti_replication::log::graph::Graph;
use fasti_replication::log::graph::bodies::Said;
use fasti_replication::log::row::{Header, Verdict};
use fasti_replication::log::writer::INCARNATION;
use fasti_replication::statement::{Found, Statement};
use fasti_state::calendars::people;
use fasti_state::calendars::rows::{ChangeRow, LAST_NUMBER, NUMBERING, change_place};

use super::levels::check_supported;

/// Founds a network at [`Level::NEWEST`]. Returns its ID, and the first rows for the founder's disk.
///
/// `name` is the founding office's, `nonce` must be random, and `wall` is the Unix time in milliseconds.
///
/// # Errors
/// [`CommandError::Invalid`] for an invalid name.
pub fn found(
    signer: &Signer,
    name: &str,
    nonce: [u8; 16],
    wall: i64,
) -> Result<(NetworkId, Vec<Write>), CommandError> {
    found_at_level(signer, name, nonce, wall, Level::NEWEST)
}

/// Like [`found`], but the network starts at this feature level. Only tests need another level.
///
/// # Errors
/// [`CommandError::Invalid`] for an invalid name or an unsupported level.
pub fn found_at_level(
    signer: &Signer,
    name: &str,
    nonce: [u8; 16],
    wall: i64,
    level: Level,
) -> Result<(NetworkId, Vec<Write>), CommandError> {
    check_name(name)?;
    check_supported(level, Level::NEWEST)?;

    // The nonce's halves also supply two IDs: that of the founder's log, and that of the change feed's numbering.
    let incarnation = Incarnation(number_from(&nonce[..8]));
    let numbering = number_from(&nonce[8..]);
    let log = LogId { author: signer.office(), incarnation };

    let mut statements = vec![Statement::Found(Found { name: name.into(), nonce })];
    if level > Level::BASE {
        statements.push(Statement::Activate(Activate { level }));
    }

    let mut graph = Graph::default();
    let mut pages = Pages::new(Arc::new(Memory::default()));
    let mut prev = first_prev(None);
    let mut changes = Vec::new();
    for (seq, statement) in (1..).zip(statements) {
        let (kind, statement) = statement.encode();
        let body = Ok(Body { salt: nonce, person: "".into(), statement });
        let about = About::NOTHING;
        let link =
            Link { rules: RULES, parents: Vec::new(), time: wall, kind, about, counter: 0, body };
        let entry = Entry { log, seq, prev, link };

        // Sign the entry, and store its header and its body.
        let hash = entry.hash();
        let signature = Some(signer.sign(&hash.0));
        let parents = graph.tips().collect();
        let at = graph.append(&Header::of(hash, &entry, Verdict::Accepted), parents);
        graph.say(at, &Said { signature, about, body: entry.link.body });
        pages.put(Table::Statements, &at.to_be_bytes(), Vec::new());
        // The change feed lists every entry.
        changes.push(ChangeRow { entry: Some(at), uids: Some(Vec::new()) });
        prev = hash;
    }

    // Store which log the founder continues, and the change feed with its last number.
    pages.put_as(Table::Meta, INCARNATION.as_bytes(), &log.incarnation);
    pages.put_as(Table::Changes, &change_place(1).0, &changes);
    pages.put_as(Table::Meta, LAST_NUMBER.as_bytes(), &(changes.len() as u64));
    pages.put_as(Table::Meta, NUMBERING.as_bytes(), &numbering);

    let network = NetworkId(graph.node(0).hash.0);
    Ok((network, [graph.save()?, pages.take()?, people::initial_rows().into()].concat()))
}

/// Reads exactly eight bytes as a big-endian number.
fn number_from(half: &[u8]) -> u64 {
    let mut bytes = [0; 8];
    bytes.copy_from_slice(half);
    u64::from_be_bytes(bytes)
}

/// Checks a name for an office.
///
/// # Errors
/// [`CommandError::Invalid`]
pub fn check_name(name: &str) -> Result<(), CommandError> {
    if is_name(name) {
        Ok(())
    } else {
        let problem = format!(
            "an office name must be 1 to {NAME_BYTES_MAX} bytes without control characters"
        );
        Err(CommandError::Invalid { path: "name".into(), problem })
    }
}
