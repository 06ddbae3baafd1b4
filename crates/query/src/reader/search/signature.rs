//! A Bloom filter of the three-byte sequences in an event's words. It can rule an event out, but never confirm a match.

use super::text::{Searchable, plain};

/// About a fifth of the bits are set, so a trigram passes by chance for 5% of events. A word may have only one rare trigram, as
/// `INV000007` has among similar numbers.
const BITS_PER_TRIGRAM: usize = 8;
/// Longer texts make the filter less selective instead of larger.
const BYTES_MAX: usize = 512;
const BYTES_MIN: usize = 16;
/// Marks a trigram of the title. The title's trigrams are also present without it.
const IN_TITLE: u32 = 1 << 24;

#[derive(Debug)]
pub(super) struct Signature {
    bits: Box<[u8]>,
    /// Differs between events, so that common text does not cause the same false positives in all.
    salt: u32,
}

impl Signature {
    pub(super) fn new(text: &Searchable, salt: u32) -> Self {
        let mut all = Vec::new();
        for word in plain(&text.title).split_whitespace() {
            all.extend(trigrams(word).flat_map(|trigram| [trigram, trigram | IN_TITLE]));
        }
        for detail in text.details() {
            all.extend(plain(detail).split_whitespace().flat_map(trigrams));
        }
        all.sort_unstable();
        all.dedup();

        let length = (all.len() * BITS_PER_TRIGRAM / 8).clamp(BYTES_MIN, BYTES_MAX);
        let mut signature = Self { bits: vec![0; length].into(), salt };
        for trigram in all {
            for bit in signature.positions(trigram) {
                signature.bits[bit / 8] |= 1 << (bit % 8);
            }
        }
        signature
    }

    pub(super) fn may_have(&self, trigrams: &[u32]) -> bool {
        trigrams.iter().all(|trigram| self.has(*trigram))
    }

    pub(super) fn may_have_in_title(&self, trigrams: &[u32]) -> bool {
        trigrams.iter().all(|trigram| self.has(trigram | IN_TITLE))
    }

    fn has(&self, trigram: u32) -> bool {
        self.positions(trigram).iter().all(|bit| self.bits[bit / 8] & 1 << (bit % 8) != 0)
    }

    /// The two bits that a trigram sets.
    fn positions(&self, trigram: u32) -> [usize; 2] {
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        let mixed = (u64::from(self.salt) << 32 | u64::from(trigram)).wrapping_mul(GOLDEN_RATIO);
        let hash = (mixed ^ mixed >> 32).wrapping_mul(GOLDEN_RATIO);
        let halves = [hash >> 32, hash & u64::from(u32::MAX)];
        halves.map(|half| ((half * (self.bits.len() as u64 * 8)) >> 32) as usize)
    }
}

/// None for a word of fewer than three bytes, which therefore rules nothing out.
pub(super) fn trigrams(word: &str) -> impl Iterator<Item = u32> {
    word.as_bytes().windows(3).map(|bytes| u32::from_be_bytes([0, bytes[0], bytes[1], bytes[2]]))
}
