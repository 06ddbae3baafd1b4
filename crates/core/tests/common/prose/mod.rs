//! Policy documents whose sentences have identities, for testing text merges.
//!
//! Each sentence, heading and table row ends with a unique marker, which it keeps when it is reworded or moved:
//!
//! ```text
//! ## 1. Travel zqs1qz
//!
//! a. Interns must submit receipts by Mar. 31 zqs2qz. Drivers may
//!    approve repairs up to 100 U.S. dollars a day zqs3qz.
//!    - Helmets zqs4qz
//! ```
//!
//! The oracle follows the markers, so it needs no rule about abbreviations, and shares no mistake with the product.
//! The generated histories include this module too, so it uses only the standard library.

mod editing;
mod generator;
pub mod oracle;
mod reader;
mod renderer;

use std::ops::Range;

pub use self::editing::Operation;
pub use self::generator::Author;
pub use self::reader::read;
pub use self::renderer::render;

/// Blocks that have no marker, because real policies repeat them word for word.
pub const BOILERPLATE: [&str; 2] = ["Keep the receipt.", "Repealed."];
const TABLE_HEAD: [&str; 2] = ["| Item | Limit | Code |", "|---|---|---|"];

/// A text's structure. Labels and table heads follow from it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Document {
    blocks: Vec<Block>,
    has_crlf: bool,
}

#[derive(Clone, Debug, PartialEq)]
struct Block {
    kind: Kind,
    /// Never empty. Words are separated by single spaces.
    sentences: Vec<String>,
    /// The positions of the words that start a wrapped line.
    breaks: Vec<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Heading { has_hashes: bool, is_numbered: bool },
    Paragraph,
    Item(Label),
    Subitem(Label),
    Row,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Label {
    Bullet,
    Number,
    Letter,
}

/// Whether a text has a sentence by an [`Author`].
pub fn is_in(text: &str) -> bool {
    text.contains("zqs")
}

/// The marker at the end of a sentence.
pub fn identity(sentence: &str) -> Option<&str> {
    let word = sentence.rsplit(' ').next()?.trim_end_matches(['.', ':']);
    (word.starts_with("zq") && word.ends_with("qz")).then_some(word)
}

impl Document {
    /// The sentences, headings and rows, without boilerplate.
    pub fn sentences(&self) -> impl Iterator<Item = &String> {
        let blocks = self.blocks.iter().filter(|block| !block.is_boilerplate());
        blocks.flat_map(|block| &block.sentences)
    }

    fn headings(&self) -> impl Iterator<Item = &Block> {
        self.blocks.iter().filter(|block| block.is_heading())
    }

    /// The positions of each section's blocks. Only the first section can lack a heading.
    fn sections(&self) -> Vec<Range<usize>> {
        let mut end = 0;
        let range = |section: &[Block]| {
            end += section.len();
            end - section.len()..end
        };
        self.blocks.chunk_by(|_, next| !next.is_heading()).map(range).collect()
    }
}

impl Block {
    fn new(kind: Kind, sentences: Vec<String>) -> Self {
        Self { kind, sentences, breaks: Vec::new() }
    }

    fn is_heading(&self) -> bool {
        matches!(self.kind, Kind::Heading { .. })
    }

    fn is_listed(&self) -> bool {
        matches!(self.kind, Kind::Item(_) | Kind::Subitem(_))
    }

    fn is_boilerplate(&self) -> bool {
        matches!(&self.sentences[..], [only] if BOILERPLATE.contains(&only.as_str()))
    }

    /// Whether it consists of full sentences, and can take more.
    fn is_prose(&self) -> bool {
        !self.is_boilerplate() && self.sentences.iter().all(|sentence| sentence.ends_with('.'))
    }

    fn words(&self) -> impl Iterator<Item = &str> {
        self.sentences.iter().flat_map(|sentence| sentence.split(' '))
    }

    /// Fills lines of this many bytes, or a single line.
    fn wrap(&mut self, width: Option<usize>) {
        let (mut breaks, mut length) = (Vec::new(), 0);
        if let Some(width) = width.filter(|_| self.is_prose()) {
            for (position, word) in self.words().enumerate() {
                if length + word.len() > width {
                    breaks.push(position);
                    length = 0;
                }
                length += word.len() + 1;
            }
        }
        self.breaks = breaks;
    }
}
