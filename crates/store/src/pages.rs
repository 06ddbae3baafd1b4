//! Reads a database file without redb, which verifies its pages only while it opens the file, and then refuses all of it.
//!
//! The file is a set of B-trees. Its header has two *commit slots*, each of which points to a tree that lists the tables.
//! Each page's checksum is in its parent. Fasti also gives each row a checksum of its own, so that the intact rows
//! of a damaged page can be told apart.
//!
//! This follows file format 3 in redb's `docs/design.md`, for keys and values of variable width. Integers are little-endian.
//!
//! ```text
//! commit slot   at 64 and 192: file format at 0, root of the table list at 8, transaction ID at 104, XXH3-128 of the slot at 112
//! table         in the table list, by name: 1 at 9 unless it is empty, its root at 10
//! root          page number (8) | XXH3-128 of the page's used bytes (16)
//! leaf          1 | 0 | n (2) | n key ends (4) | n value ends (4) | keys | values
//! branch        2 | 0 | n (2) | 0 (4) | n + 1 checksums (16) | n + 1 page numbers (8) | n key ends (4) | keys
//! ```

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::path::Path;

use twox_hash::XxHash3_128;

use crate::checksum::strip_checksum;
use crate::error::OpenError;

/// The key of the only row that has no checksum.
pub(crate) const META_FORMAT: &str = "format";

const MAGIC: &[u8] = b"redb";
const FILE_FORMAT: u8 = 3;
const SLOTS: [usize; 2] = [64, 192];
const SLOT_BYTES: usize = 128;
const HEADER_BYTES: u64 = 320;
const PAGE_BYTES: u64 = 4096;
const LEAF: u8 = 1;
const BRANCH: u8 = 2;

/// The bytes that may be hashed in search of flipped bits. One page of 4 kB takes at most 128 MB.
const CORRECTION_BYTES_MAX: usize = 2 << 30;

/// Takes a key and its stored value, and returns whether to continue.
pub(crate) type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> bool + 'a;

/// The root of each table that has rows.
pub(crate) type Tables = BTreeMap<String, Pointer>;

/// A page, and the checksum that its parent has for it.
#[derive(Clone, Copy)]
pub(crate) struct Pointer {
    page: u64,
    checksum: u128,
}

pub(crate) struct PageFile {
    file: File,
    correction_budget: usize,
    /// The number of pages in which a flipped bit was corrected.
    pub(crate) corrected: u64,
}

impl PageFile {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { file: File::open(path)?, correction_budget: 0, corrected: 0 })
    }

    /// Makes reads correct pages with one flipped bit. The file does not change.
    pub(crate) fn correcting(self) -> Self {
        Self { correction_budget: CORRECTION_BYTES_MAX, ..self }
    }

    /// Fails for a file format that this reader would misread.
    pub(crate) fn check_format(&mut self, known: u32) -> Result<(), OpenError> {
        let header = self.read(0, HEADER_BYTES);
        let [Some(first), Some(second)] = SLOTS.map(|at| header.get(at..at + SLOT_BYTES)) else {
            return Ok(());
        };
        // Another format may have another checksum. Damage does not give both slots the same wrong number.
        let slots_agree = header.starts_with(MAGIC) && first[0] == second[0];
        let trusted = [first, second].into_iter().filter(|slot| slots_agree || is_intact(slot));
        match trusted.map(|slot| slot[0]).max() {
            None | Some(0 | FILE_FORMAT) => Ok(()),
            Some(..FILE_FORMAT) => Err(OpenError::Older { found: 0, known }),
            Some(_) => Err(OpenError::Newer { found: 0, known }),
        }
    }

    /// The table lists of the last two commits, newest first, without those whose slot is damaged.
    pub(crate) fn commits(&mut self) -> Vec<Pointer> {
        let header = self.read(0, HEADER_BYTES);
        let slot = |at: usize| {
            let slot = header.get(at..at + SLOT_BYTES)?;
            let id = u64::from_le_bytes(array(slot, 104)?);
            let has_tables = slot[1] != 0;
            if !is_intact(slot) || !has_tables {
                return None;
            }
            Some((id, pointer(slot, 8, 16)?))
        };
        let mut slots: Vec<_> = SLOTS.into_iter().filter_map(slot).collect();
        slots.sort_by_key(|(id, _)| *id);
        slots.into_iter().rev().map(|(_, root)| root).collect()
    }

    /// `None` if the commit's table list is damaged.
    pub(crate) fn tables(&mut self, commit: Pointer) -> Option<Tables> {
        let mut tables = Tables::new();
        let is_intact = self.walk(commit, &mut |name, table| {
            if let Some(root) = pointer(table, 10, 18)
                && table[9] != 0
            {
                tables.insert(String::from_utf8_lossy(name).into_owned(), root);
            }
            true
        });
        is_intact.then_some(tables)
    }

    /// Visits a tree's readable rows in order. Returns false if it met a damaged page.
    pub(crate) fn walk(&mut self, root: Pointer, visit: &mut Visit<'_>) -> bool {
        let mut stack = vec![root];
        let mut is_intact = true;
        while let Some(Pointer { page: number, checksum: expected }) = stack.pop() {
            let mut page = self.read_page(number);
            let is_verified =
                checksum(&page) == Some(expected) || self.correct(&mut page, expected);
            is_intact &= is_verified;

            if is_verified && page[0] == BRANCH {
                stack.extend(children(&page).rev());
                continue;
            }
            // If every row is intact and yet the page is wrong, it is an older page or belongs elsewhere.
            if !is_verified && has_only_intact_rows(&page) {
                continue;
            }

            for row in rows(&page).filter(|row| is_verified || has_checksums(&page, row)) {
                if let Some(key) = page.get(row.key)
                    && let Some(value) = page.get(row.value)
                    && !visit(key, value)
                {
                    return is_intact;
                }
            }
        }
        is_intact
    }

    /// A page number has the page's order (its size as a power of two) in the top 5 bits, its region in bits 20 to 39, and
    /// its index within the region below those. Regions have 4 GiB, and follow the header's page.
    fn read_page(&mut self, number: u64) -> Vec<u8> {
        let order = number >> 59;
        let region = (number >> 20) & 0xf_ffff;
        let index = number & (0xf_ffff >> order);
        let size = PAGE_BYTES << order;
        self.read(PAGE_BYTES + (region << 32) + index * size, size)
    }

    /// Looks for the one bit whose change gives the page its checksum.
    fn correct(&mut self, page: &mut [u8], expected: u128) -> bool {
        let has_intact_rows = rows(page).any(|row| has_checksums(page, &row));
        let damaged = rows(page).find(|row| !has_checksums(page, row));
        // If only some rows are damaged, the bit is in the first of them or in the leaf's offsets.
        let suspects = match damaged {
            Some(Row { key, value }) if has_intact_rows => [0..4 + 8 * count(page), key, value],
            None if has_intact_rows => return false,
            _ => [0..page.len(), 0..0, 0..0],
        };

        let length = page.len();
        let suspects = suspects.map(|range| range.start..range.end.min(length));
        let bits = 8 * suspects.iter().map(ExactSizeIterator::len).sum::<usize>();
        let Some(left) = self.correction_budget.checked_sub(bits.saturating_mul(length)) else {
            return false;
        };
        self.correction_budget = left;

        for at in suspects.into_iter().flatten() {
            for bit in 0..8 {
                page[at] ^= 1 << bit;
                if checksum(page) == Some(expected) {
                    self.corrected += 1;
                    return true;
                }
                page[at] ^= 1 << bit;
            }
        }
        false
    }

    /// A bad sector or the end of the file gives a short result, which then fails its checksum.
    fn read(&mut self, offset: u64, length: u64) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(PAGE_BYTES as usize);
        if self.file.seek(SeekFrom::Start(offset)).is_ok() {
            let _ = (&self.file).take(length).read_to_end(&mut bytes);
        }
        bytes
    }
}

fn is_intact(slot: &[u8]) -> bool {
    XxHash3_128::oneshot(&slot[..112]).to_le_bytes() == slot[112..]
}

/// The checksum of a page's used bytes, which end with its last key or value.
fn checksum(page: &[u8]) -> Option<u128> {
    // The position of the last entry in the page's list of ends: see the layout above.
    let last_end = match *page.first()? {
        LEAF => 8 * count(page),
        BRANCH => 28 * (count(page) + 1),
        _ => return None,
    };
    Some(XxHash3_128::oneshot(page.get(..offset(page, last_end))?))
}

fn children(branch: &[u8]) -> impl DoubleEndedIterator<Item = Pointer> {
    let children = count(branch) + 1;
    let page_numbers_start = 8 + 16 * children;
    (0..children).filter_map(move |nth| pointer(branch, page_numbers_start + 8 * nth, 8 + 16 * nth))
}

/// The position of a key and its value in a leaf. On a damaged page they may be out of bounds.
struct Row {
    key: Range<usize>,
    value: Range<usize>,
}

fn rows(page: &[u8]) -> impl Iterator<Item = Row> {
    let rows = if page.first() == Some(&LEAF) { count(page) } else { 0 };
    // The parts are all keys and then all values. Each begins where the previous one ends.
    let start = move |part| if part == 0 { 4 + 8 * rows } else { offset(page, 4 * part) };
    let range = move |part| start(part)..start(part + 1);
    (0..rows).map(move |row| Row { key: range(row), value: range(rows + row) })
}

fn has_only_intact_rows(page: &[u8]) -> bool {
    let is_format = |row: &Row| page.get(row.key.clone()) == Some(META_FORMAT.as_bytes());
    rows(page).all(|row| has_checksums(page, &row) || is_format(&row))
}

/// Whether a row has its own valid checksum.
fn has_checksums(page: &[u8], row: &Row) -> bool {
    match (page.get(row.key.clone()), page.get(row.value.clone())) {
        // An empty key would let zeroed bytes pass, because four zeros are the checksum of nothing.
        (Some(key), Some(value)) if !key.is_empty() => strip_checksum(key, value).is_ok(),
        _ => false,
    }
}

/// Reads a page number and a checksum from these two offsets.
fn pointer(bytes: &[u8], page: usize, checksum: usize) -> Option<Pointer> {
    Some(Pointer {
        page: u64::from_le_bytes(array(bytes, page)?),
        checksum: u128::from_le_bytes(array(bytes, checksum)?),
    })
}

/// A page's number of keys.
fn count(page: &[u8]) -> usize {
    array(page, 2).map_or(0, |bytes| u16::from_le_bytes(bytes).into())
}

/// The offset that a page stores at `at`. It is out of bounds if the page is too short.
fn offset(page: &[u8], at: usize) -> usize {
    array(page, at).map_or(usize::MAX, |bytes| u32::from_le_bytes(bytes) as usize)
}

fn array<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}
