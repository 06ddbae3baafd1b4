//! Seeded damage to a store's files. The end-to-end tests use it too.

use std::fs;
use std::path::Path;

const BLOCK: usize = 4096;
pub(crate) const KINDS: u64 = 9;

/// Damages `file`, of which `earlier` is an older copy. `seed % KINDS` selects the kind, whose name is returned.
pub(crate) fn damage(file: &Path, earlier: &[u8], seed: u64) -> &'static str {
    let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % bound
    };
    let mut bytes = fs::read(file).unwrap();
    let blocks = (0..bytes.len()).step_by(BLOCK);
    let used: Vec<usize> = blocks.filter(|at| bytes[*at..at + BLOCK] != [0; BLOCK]).collect();
    let block = used[below(used.len())];
    let length = bytes[block..block + BLOCK].iter().rposition(|byte| *byte != 0).unwrap() + 1;
    let at = block + below(length);
    let name = match seed % KINDS {
        0 => {
            bytes[at] ^= 1 << below(8);
            "a flipped bit"
        }
        1 => {
            bytes[at - at % 512..][..512].fill_with(|| below(256) as u8);
            "a sector of noise"
        }
        2 => {
            (0..5).for_each(|_| bytes[used[below(used.len())]..][..BLOCK].fill(0));
            "zeroed blocks"
        }
        3 => {
            bytes.truncate(at);
            "truncation"
        }
        4 => {
            let other = used[below(used.len())];
            bytes.copy_within(other..other + BLOCK, block);
            "a misdirected write"
        }
        5 => {
            let old = earlier.get(block..block + BLOCK).unwrap_or(&[0; BLOCK]);
            bytes[block..block + BLOCK].copy_from_slice(old);
            "a lost write"
        }
        6 => {
            bytes = earlier.to_vec();
            "an earlier copy"
        }
        7 => {
            bytes[used[used.len().saturating_sub(1 + below(16))]..].fill(0);
            "a zeroed end"
        }
        _ => {
            bytes[below(320)] ^= 1 << below(8);
            "a flipped bit in the header"
        }
    };
    fs::write(file, bytes).unwrap();
    name
}
