//! Reads a database file without redb, which verifies its pages only while it opens the file, and then refuses all of it.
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

use crate::error::OpenError;
use crate::sealed::unseal;

/// The key of the only row that has no checksum.
pub(crate) const META_FORMAT: &str = "format";

const MAGIC: &[u8] = b"redb";
const FILE_FORMAT: u8 = 3;
const SLOTS: [usize; 2] = [64, 192];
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
        let header = self.read(0, 320);
        let [Some(first), Some(second)] = SLOTS.map(|at| header.get(at..at + 128)) else {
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
        let header = self.read(0, 320);
        let slot = |at: usize| {
            let slot = header.get(at..at + 128)?;
            let id = u64::from_le_bytes(array(slot, 104)?);
            Some((id, pointer(slot, 8, 16).filter(|_| is_intact(slot) && slot[1] != 0)?))
        };
        let mut slots: Vec<_> = SLOTS.into_iter().filter_map(slot).collect();
        slots.sort_by_key(|(id, _)| *id);
        slots.into_iter().rev().map(|(_, root)| root).collect()
    }

    /// `None` if the commit's table list is damaged.
    pub(crate) fn tables(&mut self, commit: Pointer) -> Option<Tables> {
        let mut tables = Tables::new();
        let is_intact = self.walk(commit, &mut |name, table| {
            let root = pointer(table, 10, 18).filter(|_| table[9] != 0);
            tables.extend(root.map(|root| (String::from_utf8_lossy(name).into_owned(), root)));
            true
        });
        is_intact.then_some(tables)
    }

    /// Visits a tree's readable rows in order. Returns false if it met a damaged page.
    pub(crate) fn walk(&mut self, root: Pointer, visit: &mut Visit<'_>) -> bool {
        let (mut stack, mut is_intact) = (vec![root], true);
        while let Some(Pointer { page: number, checksum: expected }) = stack.pop() {
            let order = number >> 59;
            let (region, index) = ((number >> 20) & 0xf_ffff, number & (0xf_ffff >> order));
            let size = PAGE_BYTES << order;
            let mut page = self.read(PAGE_BYTES + (region << 32) + index * size, size);
            let is_verified =
                checksum(&page) == Some(expected) || self.correct(&mut page, expected);
            is_intact &= is_verified;
            if is_verified && page[0] == BRANCH {
                let children = count(&page) + 1;
                let child = |nth| pointer(&page, 8 + 16 * children + 8 * nth, 8 + 16 * nth);
                stack.extend((0..children).rev().filter_map(child));
                continue;
            }
            // If every row is intact and yet the page is wrong, it is an older page or belongs elsewhere.
            let is_format =
                |key: &Range<usize>| page.get(key.clone()) == Some(META_FORMAT.as_bytes());
            if !is_verified && rows(&page).all(|row| is_sealed(&page, &row) || is_format(&row[0])) {
                continue;
            }
            for row in rows(&page).filter(|row| is_verified || is_sealed(&page, row)) {
                if let [Some(key), Some(value)] = row.map(|part| page.get(part))
                    && !visit(key, value)
                {
                    return is_intact;
                }
            }
        }
        is_intact
    }

    /// Looks for the one bit whose change gives the page its checksum.
    fn correct(&mut self, page: &mut [u8], expected: u128) -> bool {
        let has_intact_rows = rows(page).any(|row| is_sealed(page, &row));
        let damaged = rows(page).find(|row| !is_sealed(page, row));
        let suspects = match damaged {
            Some([key, value]) if has_intact_rows => [0..4 + 8 * count(page), key, value],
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

fn checksum(page: &[u8]) -> Option<u128> {
    let last_end = match *page.first()? {
        LEAF => 8 * count(page),
        BRANCH => 28 * (count(page) + 1),
        _ => return None,
    };
    Some(XxHash3_128::oneshot(page.get(..offset(page, last_end))?))
}

/// The positions of a leaf's keys and values. On a damaged page they may be out of bounds.
fn rows(page: &[u8]) -> impl Iterator<Item = [Range<usize>; 2]> {
    let rows = if page.first() == Some(&LEAF) { count(page) } else { 0 };
    let start = move |part| if part == 0 { 4 + 8 * rows } else { offset(page, 4 * part) };
    (0..rows).map(move |row| [row, rows + row].map(|part| start(part)..start(part + 1)))
}

fn is_sealed(page: &[u8], row: &[Range<usize>; 2]) -> bool {
    match row.clone().map(|part| page.get(part)) {
        // Four zeros are the checksum of nothing.
        [Some(key @ [_, ..]), Some(value)] => unseal(key, value).is_ok(),
        _ => false,
    }
}

fn pointer(bytes: &[u8], page: usize, checksum: usize) -> Option<Pointer> {
    Some(Pointer {
        page: u64::from_le_bytes(array(bytes, page)?),
        checksum: u128::from_le_bytes(array(bytes, checksum)?),
    })
}

fn count(page: &[u8]) -> usize {
    array(page, 2).map_or(0, |bytes| u16::from_le_bytes(bytes).into())
}

fn offset(page: &[u8], at: usize) -> usize {
    array(page, at).map_or(usize::MAX, |bytes| u32::from_le_bytes(bytes) as usize)
}

fn array<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}
