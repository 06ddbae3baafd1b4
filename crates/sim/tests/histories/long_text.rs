//! A sentence that is too long for some calendar servers, and whose every cut is recognizable.

const WORD: &str = "lorem ";
const WORDS: usize = 1400;

/// A sentence of over 8,400 characters.
pub(crate) fn sentence(beginning: &str) -> String {
    format!("{beginning} {}ipsum.", WORD.repeat(WORDS))
}

/// Makes a document's sentence that long. It still ends with its marker.
pub(crate) fn lengthen(document: &str, marker: &str) -> String {
    document.replace(marker, &format!("{}{marker}", WORD.repeat(WORDS)))
}

/// Whether a text has such a sentence, or a part of one.
pub(crate) fn is_in(text: &str) -> bool {
    text.contains(WORD)
}

pub(crate) fn is_cut(text: &str) -> bool {
    // A wrapped line ends without a space.
    !text.matches(WORD.trim_end()).count().is_multiple_of(WORDS)
}

/// Replaces the filler with its length, for a failure's description.
pub(crate) fn abbreviate(mut text: &str) -> String {
    let mut short = String::new();
    while let Some(start) = text.find(WORD) {
        let rest = text[start..].trim_start_matches(WORD);
        let count = (text.len() - start - rest.len()) / WORD.len();
        short += &format!("{}<{count} of {WORDS} words> ", &text[..start]);
        text = rest;
    }
    short + text
}
