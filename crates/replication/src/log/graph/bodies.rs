//! Stores the bodies of log entries separately from their headers.
//!
//! Entries are grouped into blocks by their indexes, like their headers. Each entry of the last block has its own row, in
//! [`Table::Young`]. Each earlier block has one columnar row in [`Table::Bodies`], which compresses well, unless its bodies
//! are large.
//!
//! A signature covers all earlier entries of its log, so a block needs only the last one of each log. But entries are sent
//! to peers in chunks, and a chunk can end only at a *cut*: a point at which every log's last entry is signed. The other
//! signatures are therefore dropped only as long as the entries between two cuts still fit into a chunk (see `chunks`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::Table;
use serde::{Deserialize, Serialize};
use serde_bytes::Bytes;

use crate::log::block::{BLOCK, Index};
use crate::log::entry::{About, Body, Erased, Signature};
use crate::log::graph::Graph;

/// The maximum bytes of bodies between two possible cuts, where this node drops signatures.
const STRETCH_BYTES_MAX: usize = 64 * 1024;

/// The largest row of bodies that fits into a backup.
const ROW_BYTES_MAX: usize = 1024 * 1024;

/// A longer body compresses well enough by itself.
const SMALL_BODY_BYTES_MAX: usize = 16 * 1024;

/// The limit on the longer bodies in one row, because reading any entry decodes its whole row.
const LARGE_BODIES_BYTES_MAX: usize = 128 * 1024;

/// The number of cached blocks. One event's entries are usually in a few of them.
pub(super) const CACHED_BLOCKS: usize = 8;

/// The limit on the bodies in the cache. A reader alternates between the blocks of a policy's edits and of its approvals,
/// so two of the largest must fit.
const CACHED_BYTES_MAX: usize = 2 * ROW_BYTES_MAX;

/// A key in [`Table::Meta`]: how often a stored body was erased or filled in. Absent means zero.
pub(in crate::log) const REPLACED: &[u8] = b"replaced bodies";

/// The part of an entry that is stored apart from its header: its signature, its subject (a hash of the UID of the event
/// that it concerns) and its body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Said {
    /// The author's signature. Without one, a later entry of the same log covers it.
    pub signature: Option<Signature>,
    /// The entry's subject.
    pub about: About,
    /// The body, or its commitment if it is erased or missing.
    pub body: Result<Body, Erased>,
}

/// Single entries that one snapshot has read. Another snapshot can use them while no body has been erased or has arrived.
#[derive(Clone, Default)]
pub struct SharedBodies(Arc<BTreeMap<Index, Said>>);

/// A columnar row in [`Table::Bodies`], keyed by the block's number. The maps are keyed by an entry's position in the block.
#[derive(Default, Serialize, Deserialize)]
struct Columns<'a> {
    signatures: BTreeMap<u8, Signature>,
    abouts: Vec<About>,
    erased: BTreeMap<u8, Erased>,
    /// This and the following columns omit erased bodies.
    salts: Vec<[u8; 16]>,
    #[serde(borrow)]
    people: Vec<&'a str>,
    #[serde(borrow)]
    statements: Vec<&'a Bytes>,
}

fn encode(all: &[Said]) -> Vec<u8> {
    let mut columns = Columns::default();
    for (place, Said { signature, about, body }) in (0..).zip(all) {
        if let Some(signature) = signature {
            columns.signatures.insert(place, *signature);
        }
        columns.abouts.push(*about);
        match body {
            Ok(Body { salt, person, statement }) => {
                columns.salts.push(*salt);
                columns.people.push(person);
                columns.statements.push(Bytes::new(statement));
            }
            Err(erased) => {
                columns.erased.insert(place, *erased);
            }
        }
    }
    postcard::to_vec(&columns).unwrap_or_default()
}

pub(in crate::log) fn decode(row: &[u8]) -> Option<Arc<[Said]>> {
    let (columns, trailing) = postcard::take_from_bytes::<Columns<'_>>(row).ok()?;
    let Columns { mut signatures, abouts, erased, salts, people, statements } = columns;
    let count = abouts.len().checked_sub(erased.len())?;
    let has_all_bodies = salts.len() == count && people.len() == count && statements.len() == count;
    if !trailing.is_empty() || abouts.len() != BLOCK as usize || !has_all_bodies {
        return None;
    }

    let mut bodies = salts.into_iter().zip(people).zip(statements);
    let said = (0..).zip(abouts).map(|(place, about)| {
        let body = match erased.get(&place) {
            Some(erased) => Err(*erased),
            None => {
                let ((salt, person), statement) = bodies.next()?;
                Ok(Body { salt, person: person.into(), statement: statement.to_vec() })
            }
        };
        Some(Said { signature: signatures.remove(&place), about, body })
    });
    said.collect()
}

impl Graph {
    /// Stores the body of the entry that was just appended.
    pub fn say(&mut self, at: Index, said: &Said) {
        self.pages.put_as(Table::Young, &at.to_be_bytes(), said);
    }

    /// Adds a signature to the last entry. It covers the earlier entries of that log.
    pub(crate) fn sign(&mut self, at: Index, signature: Signature) {
        let key = at.to_be_bytes();
        if let Some(said) = self.pages.read_as::<Said>(Table::Young, &key) {
            self.pages.put_as(Table::Young, &key, &Said { signature: Some(signature), ..said });
        }
    }

    pub(crate) fn shared_bodies(&self, entries: impl Iterator<Item = Index>) -> SharedBodies {
        let bodies = entries.filter_map(|at| Some((at, self.said(at)?)));
        SharedBodies(Arc::new(bodies.collect()))
    }

    pub(crate) fn borrow_bodies(&mut self, bodies: &SharedBodies) {
        self.borrowed_bodies = bodies.clone();
    }

    /// An entry's signature, subject and body.
    pub fn said(&self, at: Index) -> Option<Said> {
        if let Some(said) = self.borrowed_bodies.0.get(&at) {
            return Some(said.clone());
        }

        let number = at / BLOCK;
        let place = (at % BLOCK) as usize;
        let cache = &mut *self.bodies.borrow_mut();
        if let Some(bodies) = cache.get(&number) {
            return bodies.get(place).cloned();
        }
        if let Some(said) = self.pages.read_as(Table::Young, &at.to_be_bytes()) {
            return Some(said);
        }

        let row = self.pages.read(Table::Bodies, &number.to_be_bytes())?;
        let bodies = self.pages.sound(Table::Bodies, decode(&row))?;
        cache.put(number, Arc::clone(&bodies));
        while cache.iter().map(|(_, block)| size(block)).sum::<usize>() > CACHED_BYTES_MAX {
            cache.pop_lru();
        }
        bodies.get(place).cloned()
    }

    /// An entry's body, unless it is erased or missing.
    pub fn body(&self, at: Index) -> Option<Body> {
        self.said(at)?.body.ok()
    }

    /// Replaces a commitment with its body, or the reverse.
    pub(crate) fn replace_body(
        &mut self,
        at: Index,
        change: impl FnOnce(&mut Result<Body, Erased>),
    ) {
        self.revision += 1;
        let replaced: u64 = self.pages.read_as(Table::Meta, REPLACED).unwrap_or_default();
        self.pages.put_as(Table::Meta, REPLACED, &replaced.wrapping_add(1));
        let key = at.to_be_bytes();
        if let Some(mut said) = self.pages.read_as::<Said>(Table::Young, &key) {
            change(&mut said.body);
            self.pages.put_as(Table::Young, &key, &said);
            return;
        }

        let number = at / BLOCK;
        let place = (at % BLOCK) as usize;
        let Some(row) = self.pages.read(Table::Bodies, &number.to_be_bytes()) else { return };
        let Some(all) = self.pages.sound(Table::Bodies, decode(&row)) else { return };
        let mut all = all.to_vec();
        change(&mut all[place].body);
        self.pages.put(Table::Bodies, &number.to_be_bytes(), encode(&all));
        self.bodies.get_mut().clear();
    }

    /// Combines a full block's bodies into one row, unless the row would be too large.
    pub(super) fn pack_bodies(&mut self, number: u32) {
        let entries = || number * BLOCK..(number + 1) * BLOCK;
        let all = entries().map(|at| self.pages.read_as(Table::Young, &at.to_be_bytes()));
        let Some(mut all) = all.collect::<Option<Vec<Said>>>() else { return };
        let branches: Vec<u32> = entries().map(|at| self.node(at).branch).collect();
        let bytes = drop_covered_signatures(&mut all, &branches, &mut self.unsigned_branches);

        let sizes = all.iter().flat_map(|entry| &entry.body).map(Body::size);
        let large_bytes: usize = sizes.filter(|size| *size > SMALL_BODY_BYTES_MAX).sum();
        if bytes > ROW_BYTES_MAX || large_bytes > LARGE_BODIES_BYTES_MAX {
            return;
        }

        for at in entries() {
            self.pages.remove(Table::Young, &at.to_be_bytes());
        }
        self.pages.put(Table::Bodies, &number.to_be_bytes(), encode(&all));
    }
}

/// The size of these bodies in bytes.
fn size(all: &[Said]) -> usize {
    all.iter().map(|entry| entry.body.as_ref().map_or(32, Body::size)).sum()
}

/// Drops the signatures of a block that later ones cover, and returns the size of the bodies.
///
/// `branches` has each entry's branch. `open` has the branches whose last entry is unsigned, and advances from the start of
/// the block to its end. For example, if one office wrote and signed all entries separately, only the last signature stays.
fn drop_covered_signatures(all: &mut [Said], branches: &[u32], open: &mut BTreeSet<u32>) -> usize {
    let bytes = size(all);
    // A cut at position `n` lies before the block's entry `n`.
    let mut cuts = Vec::new();
    if open.is_empty() {
        cuts.push(0);
    }
    for (place, (entry, branch)) in all.iter().zip(branches).enumerate() {
        match entry.signature {
            Some(_) => open.remove(branch),
            None => open.insert(*branch),
        };
        if open.is_empty() {
            cuts.push(place + 1);
        }
    }

    let (Some(&first), Some(&last)) = (cuts.first(), cuts.last()) else { return bytes };
    if bytes > STRETCH_BYTES_MAX {
        return bytes;
    }

    // Between the first and the last cut, each branch keeps only its last signature.
    let stretch = &mut all[first..last];
    let mut signed = BTreeSet::new();
    for (said, branch) in stretch.iter_mut().zip(&branches[first..last]).rev() {
        let is_covered = said.signature.is_some() && !signed.insert(*branch);
        if is_covered {
            said.signature = None;
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_blocks_share_the_cache_up_to_its_size_limit() {
        let statement = vec![0; ROW_BYTES_MAX * 3 / 4 / BLOCK as usize];
        let body = Ok(Body { salt: [0; 16], person: "".into(), statement });
        let block = vec![Said { signature: None, about: About::default(), body }; BLOCK as usize];
        let mut graph = Graph::default();
        for number in 0..3_u32 {
            graph.pages.put(Table::Bodies, &number.to_be_bytes(), encode(&block));
            assert!(graph.body(number * BLOCK).is_some());
        }
        let cached = [0_u32, 1, 2].map(|number| graph.bodies.borrow().contains(&number));
        assert_eq!(cached, [false, true, true]);
    }
}
