//! Measures how many words two units of a text merge have in common.
//!
//! Their *similarity* is the percentage of all their words that are common, in any order. "Pay 100 dollars" and
//! "Pay 200 dollars" share two words of three, so theirs is 66. The measure is part of the protocol.

/// The similarity, in percent, from which two units may be versions of each other.
pub(super) const SIMILAR: usize = 50;
/// The number of words from which two authors do not write the same ones by chance.
pub(super) const LONG_WORDS: usize = 8;
/// The limit on the pairs in one comparison. The shorter list then has at most 256 units, which bounds the work per word.
const PAIRS_MAX: usize = 65_536;

/// The first 16 bytes of a word, in ASCII lowercase.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Word(u128);

/// A text's words as a multiset, sorted.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Words(Vec<Word>);

/// The number of words that each text of one list shares with each text of another.
pub(super) struct Overlaps<'w> {
    rows: &'w [Words],
    columns: &'w [Words],
    /// The counts, row after row.
    common: Vec<usize>,
}

pub(super) fn is_word_character(letter: char) -> bool {
    is_alphabetic(letter) || is_syllabic(letter)
}

/// Whether two lists of these lengths are within the limit of one comparison.
pub(super) fn can_compare(rows: usize, columns: usize) -> bool {
    rows.saturating_mul(columns) <= PAIRS_MAX
}

impl Words {
    pub(super) fn of(text: &str) -> Self {
        let runs = text.split(|letter| !is_alphabetic(letter)).filter(|run| !run.is_empty());
        let mut words = Vec::from_iter(runs.chain(text.matches(is_syllabic)).map(Word::new));
        words.sort_unstable();
        Self(words)
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// The words that start with a digit.
    pub(super) fn numbers(&self) -> Self {
        Self(self.0.iter().copied().filter(Word::is_number).collect())
    }

    pub(super) fn without_numbers(mut self) -> Self {
        self.0.retain(|word| !word.is_number());
        self
    }

    /// The multiset difference: each word of `other` cancels one copy.
    pub(super) fn without(&self, other: &Self) -> Self {
        let mut others = other.0.iter().peekable();
        let remains = |word: &&Word| {
            while others.next_if(|other| other < word).is_some() {}
            others.next_if_eq(word).is_none()
        };
        Self(self.0.iter().filter(remains).copied().collect())
    }

    pub(super) fn similarity(&self, other: &Self) -> usize {
        let common = self.len() - self.without(other).len();
        dice(common, self, other)
    }

    /// Each distinct word, with its number of copies.
    fn counts(&self) -> impl Iterator<Item = (Word, usize)> {
        self.0.chunk_by(Word::eq).map(|copies| (copies[0], copies.len()))
    }
}

impl<'w> Overlaps<'w> {
    /// Counts through an inverted index. `None` beyond [`PAIRS_MAX`].
    pub(super) fn new(rows: &'w [Words], columns: &'w [Words]) -> Option<Self> {
        if !can_compare(rows.len(), columns.len()) {
            return None;
        }

        // Each word with a column that has it, and its number of copies there.
        let mut index = Vec::new();
        for (column, words) in columns.iter().enumerate() {
            index.extend(words.counts().map(|(word, count)| (word, column, count)));
        }
        index.sort_unstable_by_key(|(word, ..)| *word);

        let mut common = vec![0; rows.len() * columns.len()];
        for (words, row) in rows.iter().zip(common.chunks_mut(columns.len().max(1))) {
            for (word, count) in words.counts() {
                let start = index.partition_point(|(other, ..)| *other < word);
                let end = index.partition_point(|(other, ..)| *other <= word);
                for (_, column, copies) in &index[start..end] {
                    row[*column] += count.min(*copies);
                }
            }
        }
        Some(Self { rows, columns, common })
    }

    /// Each row with each column.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (usize, usize)> {
        (0..self.rows.len())
            .flat_map(|row| (0..self.columns.len()).map(move |column| (row, column)))
    }

    pub(super) fn common(&self, row: usize, column: usize) -> usize {
        self.common[row * self.columns.len() + column]
    }

    pub(super) fn similarity(&self, row: usize, column: usize) -> usize {
        dice(self.common(row, column), &self.rows[row], &self.columns[column])
    }

    /// The percentage of the shorter text's words that the other one has. It is 100 if a text has no words.
    pub(super) fn containment(&self, row: usize, column: usize) -> usize {
        let shorter = self.rows[row].len().min(self.columns[column].len());
        (100 * self.common(row, column)).checked_div(shorter).unwrap_or(100)
    }
}

impl Word {
    fn new(text: &str) -> Self {
        let mut bytes = [0; 16];
        for (slot, byte) in bytes.iter_mut().zip(text.bytes()) {
            *slot = byte.to_ascii_lowercase();
        }
        Self(u128::from_be_bytes(bytes))
    }

    fn is_number(&self) -> bool {
        self.0.to_be_bytes()[0].is_ascii_digit()
    }
}

/// The Dice coefficient, in percent, of two texts with this many common words.
fn dice(common: usize, one: &Words, other: &Words) -> usize {
    200 * common / (one.len() + other.len()).max(1)
}

pub(super) fn is_alphabetic(letter: char) -> bool {
    matches!(letter, '0'..='9' | 'A'..='Z' | 'a'..='z' | '\u{c0}'..='\u{1fff}')
}

/// Each Chinese, Japanese or Korean character counts as a word.
fn is_syllabic(letter: char) -> bool {
    matches!(letter, '\u{3040}'..='\u{d7a3}')
}
