//! Reads a line's *prefix*: the indentation, symbol and label at its start. In `  - (a) Meals`, these are two spaces, the
//! bullet `-` and the label `(a)`.
//!
//! The text merge uses prefixes to tell how paragraphs and items nest. `docs/reference/text-merge.md` has their grammar.

const BLANKS: [char; 2] = [' ', '\t'];
const BULLETS: [char; 4] = ['-', '*', '+', '•'];
const HEADING_LEVEL_MAX: usize = 6;

/// The start of a block, which says where the block belongs. A sentence has an empty prefix.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct LinePrefix<'a> {
    /// The whole prefix, with its whitespace.
    pub(super) text: &'a str,
    /// The number of leading spaces and tabs.
    pub(super) indent: usize,
    pub(super) symbol: Option<Symbol>,
    /// For example `2.`, `(a)`, `4.1` or `§ 12`.
    pub(super) label: Option<&'a str>,
}

/// The Markdown syntax before a label.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Symbol {
    Heading(usize),
    Bullet,
    TableRow,
}

impl<'a> LinePrefix<'a> {
    /// The prefix and the rest of a line that has no trailing whitespace.
    pub(super) fn parse(line: &'a str) -> (Self, &'a str) {
        let rest = line.trim_start_matches(BLANKS);
        let indent = line.len() - rest.len();

        let (symbol, rest) = match symbol(rest) {
            Some((symbol, after_symbol)) => (Some(symbol), after_symbol),
            None => (None, rest),
        };
        let label = label(rest);
        let rest = match label {
            Some(label) => rest[label.len()..].trim_start_matches(BLANKS),
            None => rest,
        };

        let text = &line[..line.len() - rest.len()];
        (Self { text, indent, symbol, label }, rest)
    }

    /// Whether it has only indentation.
    pub(super) fn is_plain(self) -> bool {
        self.symbol.is_none() && self.label.is_none()
    }

    /// The same string for all labels of one numbering: each number becomes `0`, and each run of letters `a`.
    pub(super) fn pattern(self) -> String {
        let mut pattern = Vec::from_iter(self.text.trim_end().chars().map(|letter| match letter {
            '0'..='9' => '0',
            'A'..='Z' | 'a'..='z' => 'a',
            other => other,
        }));
        pattern.dedup_by(|next, last| next == last && next.is_ascii_alphanumeric());
        String::from_iter(pattern)
    }

    /// Whether its label is the first of a numbering.
    pub(super) fn starts_numbering(self) -> bool {
        self.label
            .is_some_and(|label| matches!(label.trim_matches(['(', '.', ')']), "1" | "a" | "A"))
    }
}

/// The symbol that starts a text, and the rest.
fn symbol(text: &str) -> Option<(Symbol, &str)> {
    let level = text.bytes().take(HEADING_LEVEL_MAX).take_while(|byte| *byte == b'#').count();
    if level > 0 {
        return Some((Symbol::Heading(level), text[level..].trim_start_matches(BLANKS)));
    }
    if let Some(rest) = text.strip_prefix('|') {
        return Some((Symbol::TableRow, rest));
    }
    let rest = text.strip_prefix(BULLETS)?.strip_prefix(BLANKS)?;
    Some((Symbol::Bullet, rest.trim_start_matches(BLANKS)))
}

/// The label that starts a text. A blank must follow it.
fn label(text: &str) -> Option<&str> {
    if text.starts_with('§') {
        return section_label(text);
    }
    let (word, _) = text.split_once(BLANKS)?;
    let is_label = match word.strip_suffix(['.', ')']) {
        Some(counter) => is_counter(counter.strip_prefix('(').unwrap_or(counter)),
        None => is_dotted_number(word),
    };
    is_label.then_some(word)
}

/// A label such as `§ 12` or `§§3a`.
fn section_label(text: &str) -> Option<&str> {
    let after_signs = text.trim_start_matches('§');
    let from_number = after_signs.strip_prefix(' ').unwrap_or(after_signs);
    let (number, _) = from_number.split_once(BLANKS)?;
    let is_number = starts_with_digit(number)
        && consists_of(number, |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'.'));

    let end = text.len() - from_number.len() + number.len();
    is_number.then(|| &text[..end])
}

/// As in `4.1` and `4.1.2`.
fn is_dotted_number(word: &str) -> bool {
    let is_digits = |part: &str| consists_of(part, |byte| byte.is_ascii_digit());
    word.contains('.') && word.split('.').all(is_digits)
}

/// A letter, a Roman numeral, or a number such as `3`, `2.1` or `A4b+`.
fn is_counter(text: &str) -> bool {
    let after_letter = text.strip_prefix(|first: char| first.is_ascii_alphabetic());
    let is_letter = after_letter == Some("");
    let is_number = starts_with_digit(after_letter.unwrap_or(text))
        && consists_of(
            text,
            |byte| matches!(byte, b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'.' | b'+'),
        );
    let is_roman = consists_of(text, |byte| b"ivx".contains(&byte))
        || consists_of(text, |byte| b"IVX".contains(&byte));
    is_letter || is_number || is_roman
}

fn starts_with_digit(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit())
}

fn consists_of(text: &str, accepts: impl Fn(u8) -> bool) -> bool {
    !text.is_empty() && text.bytes().all(accepts)
}
