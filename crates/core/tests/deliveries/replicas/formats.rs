//! The stored forms of the delivery row, byte for byte.

use fasti_base::disk::{Disk, Memory};
use fasti_model::systems::{Confirmed, SubscriptionId};
use fasti_outbox::{Mailing, confirmed};

use super::*;

/// Version 5 of type "x" was confirmed as settled at time 9, in one attempt.
const CONFIRMED: &[u8] = &[5, 1, b'x', 1, 18, 1, 0];

fn row(table: Table, key: &[&[u8]], value: &[&[u8]]) -> Write {
    Write { table, key: key.concat(), value: Some(value.concat()) }
}

fn assert_whole(disk: &dyn Disk, id: SubscriptionId) {
    let (kind, state) = ("x".into(), DeliveryState::Settled);
    let expected = Confirmed { version: 5, kind, state, at: 9, attempts: 1, applied: None };
    assert_eq!(confirmed(disk, id, "e").unwrap(), Some(expected));
    let mailing = Mailing::read(disk, id, "e").unwrap();
    assert_eq!((mailing.receipt, mailing.replay), (Some(b"{}".into()), Some(6)));
}

/// The row of event "e" in store format 9.
fn format_9(id: SubscriptionId) -> Write {
    let (header, sent): (&[u8], &[u8]) = (&[0, 1], &[0, 1, 7, 2, 0, 0]);
    let (holding, cursor, mailing): (&[u8], &[u8], &[u8]) = (&[0], &[1, 3], b"\x01\x02{}\x01\x06");
    let value: [&[u8]; 9] =
        [header, &[1], &[4; 32], sent, &[1], CONFIRMED, holding, cursor, mailing];
    row(Table::Confirmed, &[&id.0.to_be_bytes(), b"e"], &value)
}

#[test]
fn a_row_of_format_9_is_read() {
    let disk = Memory::default();
    disk.commit(&[format_9(SubscriptionId(1))]);
    assert_whole(&disk, SubscriptionId(1));
}

#[test]
fn the_rows_of_format_8_are_read_as_one_and_replaced_by_the_next_write() {
    let mut network = Network::with("smtp://mail.example", "{}", Filter::default());
    let disk = network.world.offices[&network.branch].disk.0.clone();
    let id = subscriptions(&*disk).unwrap()[0].id;
    let old: [(&str, &[u8]); 5] =
        [("ce", &[3]), ("de", &[7, 2]), ("me", b"\x02{}"), ("pe", &[6]), ("re", &[4; 32])];
    let old = old.map(|(name, value)| {
        row(Table::Meta, &[b"progress/", &id.0.to_be_bytes(), name.as_bytes()], &[value])
    });
    disk.commit(&old);
    disk.commit(&[row(Table::Confirmed, &[&id.0.to_be_bytes(), b"e"], &[CONFIRMED])]);
    network.world.offices[&network.branch].disk.forget("policies-reviewed-9");
    // A start converts no row, so its commit does not grow with them, and a crash cannot interrupt it.
    for _ in 0..2 {
        network.world.restart(network.branch);
        assert_eq!(network.run([]), []);
        assert_whole(&*disk, id);
        assert!(old.iter().all(|old| disk.get(old.table, &old.key).unwrap() == old.value));
    }

    network.world.put(network.core, "e", json!({"start": "2090-01-01T09:00:00"}));
    assert_ne!(network.run([]), []);
    assert!(disk.get(Table::Confirmed, &format_9(id).key).unwrap().unwrap().starts_with(&[0, 1]));
    assert!(old.iter().all(|old| disk.get(old.table, &old.key).unwrap().is_none()));
}
