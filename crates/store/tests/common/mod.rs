//! A disk that fails on cue, and stories to tell it.
#![allow(dead_code, unreachable_pub, clippy::unwrap_used)] // each test crate uses some of it

pub mod damage;
pub mod disk;
pub mod model;

use fasti_base::disk::{Table, Write};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_store::Meta;

pub const DENVER: OfficeId = OfficeId([0xd0; 32]);

pub fn meta() -> Meta {
    Meta { network: NetworkId([1; 32]), office: DENVER, name: "Denver".into() }
}

/// A row of `bytes` bytes that differ with its key.
pub fn row(table: Table, key: &str, bytes: usize) -> Write {
    let first = key.bytes().fold(bytes as u8, |sum, byte| sum.wrapping_mul(31) ^ byte);
    let value = (0..bytes).map(|at| first.wrapping_add(at as u8)).collect();
    Write { table, key: key.into(), value: Some(value) }
}

pub fn gone(table: Table, key: &str) -> Write {
    Write { table, key: key.into(), value: None }
}

/// What a step of the core writes for an event: rows of some tables, in their order.
pub fn event(number: u64, bytes: usize) -> Vec<Write> {
    // Spread over the table, as uids are.
    let uid = format!("{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let in_order = format!("{number:08}");
    vec![
        row(Table::Entries, &in_order, 250),
        row(Table::Bodies, &in_order, bytes),
        row(Table::Events, &uid, bytes),
        row(Table::Views, &uid, bytes),
        row(Table::Changes, &in_order, 20),
        row(Table::Times, &uid, 0),
    ]
}

/// Several, table by table.
pub fn events(numbers: std::ops::Range<u64>, bytes: usize) -> Vec<Write> {
    let mut writes: Vec<_> = numbers.flat_map(|number| event(number, bytes)).collect();
    writes.sort_by(|a, b| (a.table, &a.key).cmp(&(b.table, &b.key)));
    writes
}
