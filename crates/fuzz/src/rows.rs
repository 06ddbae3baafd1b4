//! Fuzzes the core with a damaged row on its disk: damage that the store's checksums would not detect.

use std::sync::LazyLock;

use fasti_base::disk::{Disk as _, Memory, Table, Write};
use fasti_model::command::Status;

use crate::network::{Network, office, signer};
use crate::node::Node;

/// The first byte selects a row of the log, and the rest replaces it. If the rest starts with 0, each further three bytes
/// instead give a position in the original row and its new value.
pub(crate) fn rows(bytes: &[u8]) {
    static ROWS: LazyLock<Vec<Write>> = LazyLock::new(|| {
        let mut rows = Vec::new();
        for table in [Table::Entries, Table::Bodies] {
            let mut each = |key: &[u8], value: &[u8]| {
                rows.push(Write { table, key: key.into(), value: Some(value.into()) });
                true
            };
            Network::get().disk.range(table, &[], &mut each).expect("memory can be read");
        }
        rows
    });
    let Some((which, bytes)) = bytes.split_first() else { return };
    let Write { table, key, value } = ROWS[usize::from(*which) % ROWS.len()].clone();
    let value = match (bytes, value) {
        ([0, changes @ ..], Some(mut row)) => {
            for change in changes.as_chunks::<3>().0 {
                let at = usize::from(u16::from_le_bytes([change[0], change[1]])) % row.len();
                row[at] = change[2];
            }
            row
        }
        _ => bytes.to_vec(),
    };
    let network = Network::get();
    let disk = Memory::clone(&network.disk);
    disk.commit(&[Write { table, key, value: Some(value) }]);
    if let Ok(mut node) = Node::open(network.id, signer(90).clone(), disk, Some(office(91)))
        && node.ask(Status).is_ok()
    {
        node.shown();
    }
}
