//! A Bloom filter of the words and mail addresses in some records. It can rule a name out, but never confirm a match.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use fasti_base::names::{compose, normalize, tokens};
use serde_json::Value;

/// With this size and `PROBES` bits set for each word, the false positive rate is about 0.1%.
const BYTES_PER_WORD: usize = 2;
const PROBES: u64 = 6;
/// Longer texts make the filter less selective instead of larger.
const BYTES_MAX: usize = 4096;
const BYTES_MIN: usize = 8;

/// Hashes of words, ignoring case.
#[derive(Debug, Default)]
pub(super) struct Words(Vec<u64>);

impl Words {
    /// The words that a text must contain to mention a normalized name.
    pub(super) fn of_name(name: &str) -> Self {
        let mut words = Self::default();
        words.add_tokens(name);
        words
    }

    pub(super) fn add_text(&mut self, text: &str) {
        self.add_tokens(text);
        if !text.is_ascii() {
            self.add_tokens(&compose(&text.to_lowercase()));
        }
        // Names are compared without backslashes, which can join two words.
        if text.contains('\\') {
            self.add_tokens(&normalize(text));
        }
    }

    /// Adds all strings and keys.
    pub(super) fn add_value(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.add_text(text),
            Value::Array(items) => items.iter().for_each(|item| self.add_value(item)),
            Value::Object(object) => {
                for (key, inner) in object {
                    self.add_text(key);
                    self.add_value(inner);
                }
            }
            _ => {}
        }
    }

    fn add_tokens(&mut self, text: &str) {
        let mut word = String::new();
        for range in tokens(text) {
            word.clear();
            for letter in text[range].chars().flat_map(char::to_lowercase) {
                // The lowercase form of a sigma depends on what follows the word.
                word.push(if letter == 'ς' { 'σ' } else { letter });
            }

            let mut hasher = DefaultHasher::new();
            word.hash(&mut hasher);
            self.0.push(hasher.finish());
        }
    }
}

#[derive(Debug)]
pub(super) struct WordFilter(Box<[u8]>);

impl WordFilter {
    pub(super) fn new(Words(mut words): Words) -> Self {
        words.sort_unstable();
        words.dedup();
        let mut bytes = vec![0; (words.len() * BYTES_PER_WORD).clamp(BYTES_MIN, BYTES_MAX)];
        for word in words {
            for bit in positions(word, bytes.len()) {
                bytes[bit / 8] |= 1 << (bit % 8);
            }
        }
        Self(bytes.into())
    }

    /// Whether all words of at least one name may be present.
    pub(super) fn may_have_any(&self, names: &[Words]) -> bool {
        let has = |word: &u64| {
            positions(*word, self.0.len()).all(|bit| self.0[bit / 8] & 1 << (bit % 8) != 0)
        };
        names.iter().any(|Words(words)| !words.is_empty() && words.iter().all(has))
    }
}

/// The bits that stand for a word's hash in a filter of this many bytes, by double hashing.
fn positions(word: u64, bytes: usize) -> impl Iterator<Item = usize> {
    let step = word.rotate_left(32) | 1;
    (0..PROBES).map(move |probe| {
        let hash = word.wrapping_add(step.wrapping_mul(probe)) >> 32;
        ((hash * (bytes as u64 * 8)) >> 32) as usize
    })
}
