//! Reads the indentation, bullet and label at the start of a line.

const BLANKS: [char; 2] = [' ', '\t'];
const BULLETS: [char; 4] = ['-', '*', '+', '•'];
const HEADING_LEVEL_MAX: usize = 6;

/// The start of a block, which says where the block belongs. A sentence has an empty mark.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Mark<'a> {
    /// The whole mark, with its whitespace.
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

impl<'a> Mark<'a> {
    /// The mark and the rest of a line that has no trailing whitespace.
    pub(super) fn parse(line: &'a str) -> (Self, &'a str) {
        let rest = line.trim_start_matches(BLANKS);
        let indent = line.len() - rest.len();
        let (symbol, rest) = symbol(rest).map_or((None, rest), |(found, rest)| (Some(found), rest));
        let label = label(rest);
        let rest = label.map_or(rest, |label| rest[label.len()..].trim_start_matches(BLANKS));
        (Self { text: &line[..line.len() - rest.len()], indent, symbol, label }, rest)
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

fn label(text: &str) -> Option<&str> {
    if text.starts_with('§') {
        let rest = text.trim_start_matches('§');
        let (number, rest) = rest.strip_prefix(' ').unwrap_or(rest).split_once(BLANKS)?;
        let is_number = starts_with_digit(number)
            && consists_of(number, |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'.'));
        return is_number.then(|| &text[..text.len() - rest.len() - 1]);
    }
    let (word, _) = text.split_once(BLANKS)?;
    let is_label = match word.strip_suffix(['.', ')']) {
        Some(counter) => is_counter(counter.strip_prefix('(').unwrap_or(counter)),
        None => {
            word.contains('.')
                && word.split('.').all(|part| consists_of(part, |byte| byte.is_ascii_digit()))
        }
    };
    is_label.then_some(word)
}

/// A letter, a Roman numeral, or a number such as `3`, `2.1` or `A4b+`.
fn is_counter(text: &str) -> bool {
    let number = text.strip_prefix(|first: char| first.is_ascii_alphabetic());
    let is_number = starts_with_digit(number.unwrap_or(text))
        && consists_of(text, |byte| byte.is_ascii_alphanumeric() || b".+".contains(&byte));
    let is_roman = [b"ivx", b"IVX"].iter().any(|all| consists_of(text, |byte| all.contains(&byte)));
    number == Some("") || is_number || is_roman
}

fn starts_with_digit(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit())
}

fn consists_of(text: &str, accepts: impl Fn(u8) -> bool) -> bool {
    !text.is_empty() && text.bytes().all(accepts)
}
