//! Splits a paragraph or list item into sentences, for the text merge.
//!
//! The text is first cut into *fragments* after every *stop*: a period, question mark or exclamation mark. Fragments are
//! then joined again wherever the stop may not end a sentence, as in "Due Mar. 15." At such a doubtful boundary the
//! sentence continues, which costs a conflict at worst.
//!
//! These rules are part of the protocol, and `docs/reference/text-merge.md` specifies them. Characters are classified by
//! fixed ranges, because Unicode's tables change between releases.

use std::iter;
use std::ops::Range;

use super::prefixes::LinePrefix;
use super::similarity::is_alphabetic;
use super::spans::{Span, is_space};

pub(super) const STOPS: [char; 3] = ['.', '?', '!'];
pub(super) const FULL_WIDTH_STOPS: [char; 3] = ['。', '？', '！'];

/// The most letters of an unlisted abbreviation that starts with a capital, as "Environ." does.
const CAPITALIZED_LETTERS_MAX: usize = 7;
/// The most letters of one that does not, such as "admin."
const LOWERCASE_LETTERS_MAX: usize = 5;
/// The most letters of one without any other sign, such as "temp." Longer words, such as "water" and "cents", end many sentences.
const BARE_LETTERS_MAX: usize = 4;

/// Abbreviations that their spelling does not reveal, sorted.
pub(super) const ABBREVIATIONS: &[&str] = &[
    "abs", "adm", "anl", "approx", "apr", "art", "assoc", "asst", "aug", "ave", "ca", "capt", "co",
    "col", "corp", "dec", "dept", "dez", "dipl", "dir", "div", "esp", "etc", "evtl", "excl",
    "exec", "feb", "fed", "fig", "fri", "gem", "gen", "gov", "hon", "inc", "incl", "ing", "inkl",
    "insb", "jan", "jul", "jun", "mar", "max", "min", "mind", "mio", "mme", "mon", "no", "nov",
    "oct", "okt", "prof", "pub", "reg", "rep", "rev", "sat", "sec", "sen", "sep", "sept", "sog",
    "sra", "stat", "sun", "supp", "thu", "thurs", "tue", "tues", "univ", "usw", "viz", "vol",
    "wed",
];
/// After these words, a letter is a name and not an initial: "See Appendix B."
pub(super) const BEFORE_LETTER: &[&str] = &[
    "annex",
    "appendix",
    "clause",
    "exhibit",
    "item",
    "line",
    "office",
    "option",
    "paragraph",
    "part",
    "plan",
    "rule",
    "schedule",
    "section",
    "sentence",
];
/// German writes an ordinal with a period, and the noun after it with a capital: "am 3. Werktag".
pub(super) const BEFORE_ORDINAL: &[&str] = &[
    "ab", "am", "beim", "bis", "das", "dem", "den", "der", "des", "die", "im", "jede", "jedem",
    "jeden", "oder", "und", "vom", "zum", "zur",
];
/// A number before a German month is an ordinal too: "1. Mai".
pub(super) const AFTER_ORDINAL: &[&str] = &[
    "Januar",
    "Februar",
    "März",
    "April",
    "Mai",
    "Juni",
    "Juli",
    "August",
    "September",
    "Oktober",
    "November",
    "Dezember",
];

/// A block's sentences. One that `is_known` from the base also starts after a doubtful end.
pub(super) fn split<'a>(text: &'a str, is_known: &dyn Fn(&str) -> bool) -> Vec<Span<'a>> {
    let mut sentences: Vec<Span<'a>> = Vec::new();
    let mut start = 0;
    let mut previous = 0..0;
    for fragment in fragments(text) {
        let before = &text[previous.clone()];
        let next = &text[fragment.clone()];
        if !is_boundary(before, next, is_known)
            && let Some(last) = sentences.last_mut()
        {
            last.text = &text[start..fragment.end];
        } else {
            start = fragment.start;
            let gap = &text[previous.end..start];
            sentences.push(Span { gap, prefix: LinePrefix::default(), text: next });
        }
        previous = fragment;
    }
    sentences
}

/// The byte ranges between all possible ends of sentences. There is at least one.
pub(super) fn fragments(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut next = Some(0);
    iter::from_fn(move || {
        let start = next?;
        let gap = first_gap(&text[start..]);
        next = gap.as_ref().map(|gap| start + gap.end);
        Some(start..gap.map_or(text.len(), |gap| start + gap.start))
    })
}

/// Whether a text starts with a capital, or with a letter of a script that has none.
pub(super) fn can_start(text: &str) -> bool {
    let text = text.trim_start_matches(['"', '\'', '*', '_', '“', '„', '«', '¿', '¡']);
    text.starts_with(|first| {
        matches!(
            first,
            'A'..='Z'
                | '\u{c0}'..='\u{de}' // Latin capitals with accents
                | '\u{386}'..='\u{3ab}' // Greek capitals
                | '\u{400}'..='\u{42f}' // Cyrillic capitals
                | '\u{5d0}'..='\u{1dff}' // Hebrew, Arabic, Indic and other scripts
                | '\u{3040}'..='\u{d7a3}' // Japanese, Chinese and Korean
        )
    })
}

/// Whether a text ends with a stop, apart from closing punctuation.
pub(super) fn has_stop(text: &str) -> bool {
    let text = text.trim_end_matches(['"', '\'', ')', '*', '_', '”', '»']);
    text.ends_with(STOPS) || text.ends_with(FULL_WIDTH_STOPS)
}

/// Whether a text ends with a stop that belongs to no abbreviation or ordinal.
pub(super) fn surely_ends(text: &str, following: &str) -> bool {
    let mut words = text.rsplit(is_space).filter(|word| !word.is_empty());
    let Some(stem) = words.next().and_then(|word| word.strip_suffix('.')) else {
        return has_stop(text);
    };
    let stem = stem.trim_start_matches(['(', '"', '\'', '*', '_', '“', '„', '«', '[']);
    let before = words.next().unwrap_or_default();

    // The stem is the last word without its period.
    match stem.as_bytes() {
        [b'0'..=b'9'] | [b'0'..=b'9', b'0'..=b'9'] => {
            !is_listed(BEFORE_ORDINAL, before)
                && !AFTER_ORDINAL.iter().any(|month| following.starts_with(month))
        }
        [_] if is_listed(BEFORE_LETTER, before) => true,
        _ => !is_abbreviation(stem),
    }
}

/// Whether a sentence may continue from one fragment to the next. It doubts more periods than [`surely_ends`] does.
pub(super) fn may_continue(fragment: &str, next: &str) -> bool {
    let Some(before_period) = fragment.strip_suffix('.') else { return fragment.ends_with(':') };
    let mut words = before_period.rsplit(|letter| !is_alphabetic(letter));
    let last = words.next().unwrap_or_default();
    let before = words.find(|word| !word.is_empty()).unwrap_or_default();

    let follows_article = before.eq_ignore_ascii_case("the") || is_listed(BEFORE_ORDINAL, before);
    !surely_ends(fragment, next) || looks_abbreviated(last, follows_article)
}

/// Whether a new sentence starts between two fragments.
fn is_boundary(before: &str, next: &str, is_known: &dyn Fn(&str) -> bool) -> bool {
    if before.ends_with(FULL_WIDTH_STOPS) {
        return true;
    }
    if !can_start(next) {
        return false;
    }
    surely_ends(before, next) || is_known(next)
}

/// The whitespace after the first possible end of a sentence.
fn first_gap(text: &str) -> Option<Range<usize>> {
    for (index, byte) in text.bytes().enumerate() {
        // Testing bytes spares decoding each character.
        if matches!(byte, b' ' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z') {
            continue;
        }
        let Some((before, after)) = text.split_at_checked(index + 1) else { continue };
        let is_full_width = before.ends_with(FULL_WIDTH_STOPS);
        if !is_full_width && !before.ends_with(STOPS) && !ends_quotation(before) {
            continue;
        }

        let rest = after.trim_start_matches(is_space);
        let may_end = if is_full_width {
            // It needs no whitespace after it, but closing punctuation stays with its sentence.
            !rest.starts_with(['」', '』', '）']) && !rest.starts_with(FULL_WIDTH_STOPS)
        } else {
            after.starts_with(is_space)
        };
        if may_end && !rest.is_empty() {
            return Some(before.len()..text.len() - rest.len());
        }
    }
    None
}

/// Whether a text ends with two lowercase letters, a period and a closing quote, as in `"paid leave."`.
fn ends_quotation(text: &str) -> bool {
    let quoted = text.strip_suffix(['"', '”']).map(str::as_bytes);
    matches!(quoted, Some([.., b'a'..=b'z', b'a'..=b'z', b'.']))
}

/// Whether a word without its last period may be an abbreviation or an ellipsis.
fn is_abbreviation(stem: &str) -> bool {
    stem.ends_with('.') || is_initials(stem) || lacks_vowels(stem) || is_listed(ABBREVIATIONS, stem)
}

/// Whether a word could be an unlisted abbreviation. Many whole words could too, as in "by June" and "at the desk".
fn looks_abbreviated(word: &str, follows_article: bool) -> bool {
    let letters = word.chars().count();

    match *word.as_bytes() {
        _ if word.bytes().any(|byte| byte.is_ascii_digit()) => false,
        // An acronym, such as "HR".
        _ if letters <= 3 && word.bytes().all(|byte| byte.is_ascii_uppercase()) => false,
        // As in "May" and "Friday".
        [.., before, b'y'] if is_vowel(before) => false,
        // Few whole words end like "misc", "intl" or the German "entspr". Many end like "payroll".
        [.., before, last @ (b'c' | b'l' | b'r')] if is_consonant(before) && before != last => true,
        // As in "govt".
        [.., b'v', last] if is_consonant(last) => true,
        _ if can_start(word) => letters <= CAPITALIZED_LETTERS_MAX,
        _ if letters > LOWERCASE_LETTERS_MAX => false,
        // As in "the admin. Office".
        _ if follows_article => true,
        // Endings say nothing about other alphabets.
        [.., last] if !last.is_ascii() => true,
        _ => letters <= BARE_LETTERS_MAX && !ends_like_whole_word(word),
    }
}

/// Whether a short lowercase word has an ending that abbreviations seldom have.
fn ends_like_whole_word(word: &str) -> bool {
    match *word.as_bytes() {
        // As in "time" and "duty".
        [.., b'e' | b'y'] => true,
        // As in "days" and "tips", but not "apts".
        [.., first, second, b's'] => is_vowel(first) || is_vowel(second),
        // As in "year" and "week", but not "temp" or "ref".
        [.., first, second, _] => is_vowel(first) && is_vowel(second),
        _ => false,
    }
}

/// As in "J.", "U.S." and "Ph.D.".
fn is_initials(stem: &str) -> bool {
    let is_letter = |letter| matches!(letter, 'A'..='Z' | 'a'..='z' | '\u{c0}'..='\u{52f}');
    let is_initial = |part: &str| {
        matches!(part.len(), 1 | 2) && part.bytes().all(|byte| byte.is_ascii_alphabetic())
    };
    let mut parts = stem.rsplit('.');
    let ends_with_one_letter =
        parts.next().and_then(|last| last.strip_prefix(is_letter)) == Some("");
    ends_with_one_letter && parts.all(is_initial)
}

/// As in "Mr." and "bzw.", but not the acronym "HR".
fn lacks_vowels(stem: &str) -> bool {
    let [first, rest @ ..] = stem.as_bytes() else { return false };
    is_consonant(first.to_ascii_lowercase()) && rest.iter().copied().all(is_consonant)
}

fn is_vowel(byte: u8) -> bool {
    b"aeiouy".contains(&byte)
}

fn is_consonant(byte: u8) -> bool {
    byte.is_ascii_lowercase() && !is_vowel(byte)
}

fn is_listed(sorted: &[&str], word: &str) -> bool {
    let folded = || word.bytes().map(|byte| byte.to_ascii_lowercase());
    sorted.binary_search_by(|listed| listed.bytes().cmp(folded())).is_ok()
}
