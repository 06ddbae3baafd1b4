//! The index that finds the policies whose IDs differ only in letter case, such as `HR-1` and `hr-1`.
//!
//! ```text
//! "policies/spellings"         no value; present once every stored policy is in the index
//! "policies/spellings/" | ID   the UIDs with that ID in any case. The key has it in upper case.
//! ```

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_policy as policy;

/// In [`Table::Meta`]: absent in the stores of releases up to 0.8.
pub(super) const COMPLETE: &[u8] = b"policies/spellings";
const SPELLINGS: &[u8] = b"policies/spellings/";

/// The most spellings of one ID in the index. One is enough to warn of the next.
const SPELLINGS_MAX: usize = 8;

/// The UIDs that have this policy ID in any letter case.
pub(super) fn of(pages: &Pages, id: &str) -> BTreeSet<String> {
    pages.read_as(Table::Meta, &key(id)).unwrap_or_default()
}

/// Ignores a UID that no policy can have.
pub(super) fn add(pages: &mut Pages, uid: &str) {
    let Some(id) = policy::candidate_id(uid) else { return };
    let mut uids = of(pages, id);
    if uids.len() < SPELLINGS_MAX && uids.insert(uid.to_owned()) {
        pages.put_as(Table::Meta, &key(id), &uids);
    }
}

/// Ignores a UID that is not in the index.
pub(super) fn remove(pages: &mut Pages, uid: &str) {
    let Some(id) = policy::candidate_id(uid) else { return };
    let mut uids = of(pages, id);
    if !uids.remove(uid) {
        return;
    }

    if uids.is_empty() {
        pages.remove(Table::Meta, &key(id));
    } else {
        pages.put_as(Table::Meta, &key(id), &uids);
    }
}

fn key(id: &str) -> Vec<u8> {
    [SPELLINGS, id.to_uppercase().as_bytes()].concat()
}
