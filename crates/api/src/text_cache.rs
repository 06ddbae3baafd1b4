//! Caches the rendered text of each policy, compressed in memory, so that long responses need not read every policy again.
//! There is one cache for the items of the list of policies, and one for the rows of the schedule report.
//!
//! Each text is stored with its [`Basis`], the inputs from which it was made. This file does not interpret that: the core
//! compares it to decide which texts are current, and drops the whole cache at an erasure.
//!
//! Texts repeat each other's field names and many values, so the first one is the dictionary for compressing all of them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use fasti_model::read_cache::{Basis, CachedText, TextCache};
use lz4_flex::block;

/// Enough for about 15,000 policies of 2 kB.
const LIST_BYTES_MAX: usize = 40 << 20;
/// Enough for about 15,000 policies at a few offices.
const SCHEDULE_BYTES_MAX: usize = 12 << 20;
/// A longer text has embedded documents, and would take the room of many others.
const TEXT_BYTES_MAX: usize = 512 << 10;
/// An estimate for a text's key, its basis and its place in the map.
const OVERHEAD_BYTES: usize = 256;
/// Room after a text, so that a reader can append the user's actions without copying it.
const SPARE_BYTES: usize = 128;
/// Compressing a text takes time in proportion to the dictionary too.
const DICTIONARY_BYTES_MAX: usize = 4 << 10;

pub(crate) fn for_list() -> Box<dyn TextCache> {
    Box::new(Compressed::new(LIST_BYTES_MAX))
}

pub(crate) fn for_schedule() -> Box<dyn TextCache> {
    Box::new(Compressed::new(SCHEDULE_BYTES_MAX))
}

struct Compressed {
    /// Each lock covers one access to the map, and no work on a text.
    texts: Mutex<Budgeted<Arc<Stored>>>,
    /// The start of the first text that is not empty. It stays when that text is replaced.
    dictionary: OnceLock<Box<[u8]>>,
}

struct Stored {
    basis: Arc<Basis>,
    /// LZ4 needs half as much memory again as Zstandard, and a quarter of its time to decompress.
    compressed: Box<[u8]>,
    /// The text's length.
    length: usize,
}

impl Compressed {
    fn new(bytes_max: usize) -> Self {
        let texts = Budgeted { values: BTreeMap::new(), free_bytes: bytes_max };
        Self { texts: Mutex::new(texts), dictionary: OnceLock::new() }
    }

    fn lock(&self) -> MutexGuard<'_, Budgeted<Arc<Stored>>> {
        self.texts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn dictionary(&self) -> &[u8] {
        self.dictionary.get().map_or(&[], |bytes| bytes)
    }

    /// `None` if the text is too long.
    fn compress(&self, CachedText { basis, text }: &CachedText) -> Option<Stored> {
        if text.len() > TEXT_BYTES_MAX {
            return None;
        }

        // An empty text refers to no dictionary, so it can precede the one that provides it.
        let text = text.as_bytes();
        if !text.is_empty() {
            self.dictionary.get_or_init(|| text[..text.len().min(DICTIONARY_BYTES_MAX)].into());
        }

        // The copy has no spare capacity.
        let compressed = block::compress_with_dict(text, self.dictionary()).as_slice().into();
        Some(Stored { basis: Arc::clone(basis), compressed, length: text.len() })
    }

    fn decompress(&self, Stored { compressed, length, .. }: &Stored) -> Option<String> {
        let bytes =
            block::decompress_with_dict(compressed, length + SPARE_BYTES, self.dictionary());
        String::from_utf8(bytes.ok()?).ok()
    }
}

impl TextCache for Compressed {
    fn get(&self, uid: &str) -> Option<CachedText> {
        let stored = Arc::clone(self.lock().get(uid)?);
        Some(CachedText { text: self.decompress(&stored)?, basis: Arc::clone(&stored.basis) })
    }

    fn insert(&self, uid: &str, cached: &CachedText) {
        self.lock().remove(uid);
        if let Some(stored) = self.compress(cached) {
            let bytes = stored.compressed.len() + OVERHEAD_BYTES;
            self.lock().insert(uid, Arc::new(stored), bytes);
        }
    }

    fn texts(&self) -> Vec<String> {
        let mut texts = vec![String::from_utf8_lossy(self.dictionary()).into_owned()];
        texts.extend(self.lock().values.values().filter_map(|(stored, _)| self.decompress(stored)));
        texts
    }
}

/// A map that refuses new values when it is full. Lists read their policies in order, so evicting the oldest value would
/// always evict the one that is needed next.
struct Budgeted<T> {
    /// Each with its size.
    values: BTreeMap<String, (T, usize)>,
    free_bytes: usize,
}

impl<T> Budgeted<T> {
    fn get(&self, key: &str) -> Option<&T> {
        self.values.get(key).map(|(value, _)| value)
    }

    fn insert(&mut self, key: &str, value: T, bytes: usize) {
        self.remove(key);
        if bytes <= self.free_bytes {
            self.free_bytes -= bytes;
            self.values.insert(key.to_owned(), (value, bytes));
        }
    }

    fn remove(&mut self, key: &str) {
        if let Some((_, bytes)) = self.values.remove(key) {
            self.free_bytes += bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_map_keeps_its_values_and_reuses_the_room_of_a_replaced_one() {
        let mut map = Budgeted { values: BTreeMap::new(), free_bytes: 10 };
        map.insert("a", 1, 6);
        map.insert("b", 2, 6);
        assert_eq!([map.get("a"), map.get("b")], [Some(&1), None]);

        map.insert("a", 3, 4);
        map.insert("b", 4, 6);
        assert_eq!([map.get("a"), map.get("b")], [Some(&3), Some(&4)]);

        map.insert("a", 5, 5);
        assert_eq!([map.get("a"), map.get("b")], [None, Some(&4)]);
    }
}
