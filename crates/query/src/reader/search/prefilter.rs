//! Rules out events that cannot match a search, from their JSON text and without parsing it.

use super::text::plain;

/// Maps ASCII letters to lowercase, keeps digits, and maps other bytes to zero.
const FOLDED: [u8; 256] = {
    let mut table = [0; 256];
    let mut byte = 0_u8;
    while byte < 128 {
        if byte.is_ascii_alphanumeric() {
            table[byte as usize] = byte.to_ascii_lowercase();
        }
        byte += 1;
    }
    table
};

pub(super) struct Prefilter<'a> {
    words: Vec<&'a str>,
    buffer: Vec<u8>,
}

impl<'a> Prefilter<'a> {
    /// The words are in the form that [`plain`] returns.
    pub(super) fn new(words: impl Iterator<Item = &'a String>) -> Self {
        Self { words: words.map(String::as_str).collect(), buffer: Vec::new() }
    }

    /// False only if no string in the JSON contains one of the words, ignoring case, punctuation and Latin accents.
    pub(super) fn may_match(&mut self, json: &str) -> bool {
        self.buffer.clear();
        let mut rest = json;
        while let Some((text, escaped)) = rest.split_once('\\') {
            self.push(text);
            // Only `\u` can stand for a letter or a digit.
            match escaped.get(1..) {
                Some(after) if !escaped.starts_with('u') => rest = after,
                _ => return true,
            }
        }
        self.push(rest);

        let Ok(folded) = str::from_utf8(&self.buffer) else { return true };
        self.words.iter().all(|word| folded.contains(word))
    }

    fn push(&mut self, text: &str) {
        if !text.is_ascii() {
            for word in plain(text).split_whitespace() {
                self.buffer.extend_from_slice(word.as_bytes());
            }
            return;
        }

        let mut end = self.buffer.len();
        self.buffer.resize(end + text.len(), 0);
        // Without a branch, because letters and punctuation alternate unpredictably.
        for byte in text.bytes() {
            let folded = FOLDED[usize::from(byte)];
            self.buffer[end] = folded;
            end += usize::from(folded != 0);
        }
        self.buffer.truncate(end);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn may_match(words: &[&str], json: &str) -> bool {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        Prefilter::new(words.iter()).may_match(json)
    }

    #[test]
    fn only_events_that_lack_a_word_are_ruled_out() {
        assert!(may_match(&["standup", "q3"], r#"{"title":"Stand-up","description":"Q3"}"#));
        assert!(may_match(&["ubergabe"], r#"{"title":"ÜBER-GABE"}"#));
        assert!(may_match(&["ubergabe"], r#"{"title":"\u00dcbergabe"}"#));
        assert!(may_match(&["oneil"], r#"{"title":"O\"Ne\bil"}"#));
        assert!(may_match(&["cnew"], r#"{"title":"C:\\new"}"#));
        assert!(!may_match(&["standup", "q4"], r#"{"title":"Stand-up\nQ3"}"#));
        assert!(!may_match(&["budget"], r#"{"title":"Übergabe"}"#));
    }
}
