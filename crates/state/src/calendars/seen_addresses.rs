//! Remembers the addresses that this node has seen on one account, at any office.
//!
//! The four-eyes rule recognizes a person at two offices by a shared address. The log has no addresses, and the directory has only
//! the current ones. So without these rows, removing Dana's account at one office would let her approve her own change at another.
//!
//! The rows are in [`Table::Meta`], and have only [`Tag`]s. They stay until their person is erased.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_base::person::Tag;

/// The prefix of the rows. Each has one address, and those that were seen with it.
const ROWS: &[u8] = b"seen-addresses/";
/// The limit on the addresses in a row. The earliest ones stay.
const ADDRESSES_MAX: usize = 256;

/// The addresses that an account has had together with this one.
pub(crate) fn of(pages: &Pages, address: &str) -> BTreeSet<Tag> {
    pages.read_as(Table::Meta, &key(address)).unwrap_or_default()
}

/// Records the current addresses of one account.
pub fn remember(pages: &mut Pages, addresses: &[String]) {
    if addresses.len() < 2 {
        return;
    }

    for address in addresses {
        let mut seen = of(pages, address);
        let known_count = seen.len();
        for other in addresses {
            if seen.len() < ADDRESSES_MAX {
                seen.insert(Tag::of(other));
            }
        }
        if seen.len() > known_count {
            pages.put_as(Table::Meta, &key(address), &seen);
        }
    }
}

/// Removes the rows that have one of an erased person's addresses. Returns whether there were any.
pub fn forget(pages: &mut Pages, is_erased: impl Fn(Tag) -> bool) -> bool {
    let keys = pages.collect(Table::Meta, ROWS, |rest, row| {
        let seen: BTreeSet<Tag> = postcard::from_bytes(row).ok()?;
        seen.into_iter().any(&is_erased).then(|| [ROWS, rest].concat())
    });
    for key in &keys {
        pages.remove(Table::Meta, key);
    }
    !keys.is_empty()
}

fn key(address: &str) -> Vec<u8> {
    [ROWS, &Tag::of(address).0[..]].concat()
}
