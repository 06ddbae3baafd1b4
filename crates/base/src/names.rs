//! Finds whole names and mail addresses in text, given either the names or their salted hashes.
//!
//! A text is split into tokens: words and mail addresses. A name matches a sequence of whole tokens, so `Dana` is not found in
//! `Danae`. Names are compared in a normalized form, which ignores case and the way that accents are encoded.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use crate::person::Tag;

/// Names in a form that can be replicated. It confirms a guess, but cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashedNames {
    salt: [u8; 16],
    /// The token count and hash of each name, sorted.
    hashes: Vec<(u8, [u8; 32])>,
}

/// The maximum number of hashes in a [`HashedNames`].
pub const NAMES_MAX: usize = 64;
/// The maximum number of [`tokens`] in a name.
pub const TOKENS_MAX: usize = 16;

impl HashedNames {
    /// Normalizes and hashes the names.
    #[must_use]
    pub fn new(salt: [u8; 16], names: &BTreeSet<String>) -> Self {
        let entry = |name: &String| {
            (u8::try_from(tokens(name).len()).unwrap_or(u8::MAX), hash(&salt, name))
        };
        let names: Vec<String> = names.iter().map(|name| normalize(name)).collect();
        let mut sorted: BTreeSet<_> = names.iter().map(entry).collect();

        // A search tries only the listed token counts. `o'neil@a.org` is one token, but two with a typographic apostrophe.
        for name in &names {
            for form in other_forms(name) {
                let count = tokens(&form).len();
                let is_needed = count != tokens(name).len() && count <= TOKENS_MAX;
                if is_needed && sorted.len() < NAMES_MAX {
                    sorted.insert(entry(&form));
                }
            }
        }
        Self { salt, hashes: sorted.into_iter().collect() }
    }

    /// Whether the hashes are strictly ascending, and their number and token counts are nonzero and within the limits.
    pub fn is_sound(&self) -> bool {
        (1..=NAMES_MAX).contains(&self.hashes.len())
            && self.hashes.is_sorted_by(|a, b| a < b)
            && self.hashes.iter().all(|(count, _)| (1..=TOKENS_MAX).contains(&usize::from(*count)))
    }
}

/// A set of names and addresses to search for.
#[derive(Clone, Debug, Default)]
pub struct Names {
    plain: BTreeSet<String>,
    hashed: Option<HashedNames>,
    /// The lengths of the names. Only runs of this many tokens can match.
    token_counts: BTreeSet<usize>,
}

impl Names {
    /// A set of plaintext names. See [`Self::add`].
    pub fn new(names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut all = Self::default();
        names.into_iter().for_each(|name| all.add(name.as_ref()));
        all
    }

    /// A set that matches names by their hashes.
    pub fn from_hashes(hashed: &HashedNames) -> Self {
        let token_counts = hashed.hashes.iter().map(|(count, _)| usize::from(*count)).collect();
        Self { plain: BTreeSet::new(), hashed: Some(hashed.clone()), token_counts }
    }

    /// Adds a name, unless it has no tokens or more than [`TOKENS_MAX`].
    pub fn add(&mut self, name: &str) {
        let count = tokens(name).len();
        if (1..=TOKENS_MAX).contains(&count) {
            self.token_counts.insert(count);
            let name = normalize(name);
            self.token_counts
                .extend(other_forms(&name).iter().chain([&name]).map(|form| tokens(form).len()));
            self.plain.insert(name);
        }
    }

    /// Whether the entire text is one of the names.
    pub fn contains(&self, text: &str) -> bool {
        let name = normalize(text);
        if self.plain.contains(&name) {
            return true;
        }
        let Some(HashedNames { salt, hashes }) = &self.hashed else { return false };

        // A stored request of release 0.2 has the hash of a name in the form that was typed.
        let mut forms = other_forms(&name);
        if !text.is_ascii() {
            forms.insert(simplify(text));
        }
        forms.insert(name);
        let mut wanted = forms.iter().map(|form| hash(salt, form));
        wanted.any(|wanted| hashes.iter().any(|(_, known)| *known == wanted))
    }

    /// The byte ranges of all matches, except those inside a longer name from `others`.
    pub fn find(&self, text: &str, others: &Self) -> Vec<Range<usize>> {
        let tokens = tokens(text);
        let mut found = self.matches(text, &tokens);
        if !found.is_empty() {
            let longer = others.matches(text, &tokens);
            // With `Dana Smith` among the others, `Dana` is not found in that name.
            let is_inside = |own: &Range<usize>, other: &Range<usize>| {
                other != own && other.start <= own.start && own.end <= other.end
            };
            found.retain(|own| !longer.iter().any(|other| is_inside(own, other)));
        }
        found.sort_by_key(|range| range.start);
        found
    }

    fn matches(&self, text: &str, tokens: &[Range<usize>]) -> Vec<Range<usize>> {
        let windows = self.token_counts.iter().flat_map(|count| tokens.windows((*count).max(1)));
        // A token can end before a mark that belongs to its last letter, as in decomposed kana.
        let with_marks = |range: Range<usize>| {
            range.start..text.len() - text[range.end..].trim_start_matches(is_combining_mark).len()
        };
        windows
            .filter_map(span)
            .map(with_marks)
            .filter(|range| self.contains(&text[range.clone()]))
            .collect()
    }
}

/// The name by which an erasure request selects the user with an address. Its other addresses may be a namesake's.
pub fn account_term(address: Tag) -> String {
    format!("fasti-account-{}", hex::encode(address.0))
}

/// The form in which names are compared.
pub fn normalize(name: &str) -> String {
    // Some letters have a composed form only in lowercase.
    if name.is_ascii() { simplify(name) } else { compose(&simplify(&compose(name))) }
}

/// Unicode Normalization Form C, with straight apostrophes.
pub fn compose(text: &str) -> String {
    if text.is_ascii() {
        return text.to_owned();
    }
    text.nfc().map(|character| if character == '’' { '\'' } else { character }).collect()
}

/// A normalized name with decomposed letters, typographic apostrophes, or both.
fn other_forms(name: &str) -> BTreeSet<String> {
    if name.is_ascii() && !name.contains('\'') {
        return BTreeSet::new();
    }
    let decomposed: String = name.nfd().collect();
    [name.replace('\'', "’"), decomposed.replace('\'', "’"), decomposed].into()
}

/// Lowercase, from the first token to the last, with single spaces and no backslashes.
fn simplify(name: &str) -> String {
    let name = name[span(&tokens(name)).unwrap_or_default()].replace('\\', "").to_lowercase();
    name.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The byte ranges of the words and mail addresses in a text.
pub fn tokens(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    // No address starts before `plain_until`. This keeps the scan linear.
    let mut plain_until = if text.contains('@') { 0 } else { text.len() };
    let mut at = 0;
    while let Some(first) = text[at..].chars().next() {
        let rest = &text[at..];
        if !first.is_alphanumeric() {
            // An escaped line break in iCalendar.
            at += if rest.starts_with("\\n") { 2 } else { first.len_utf8() };
            continue;
        }

        // The token is a word, unless a mail address starts here.
        let mut length = joined(rest, "-").max(first.len_utf8());
        if at >= plain_until {
            let local = joined(rest, "-._+%'");
            plain_until = at + local;
            let domain = rest[local..].strip_prefix('@').map_or(0, |domain| joined(domain, "-."));
            if domain > 0 {
                length = local + 1 + domain;
            }
        }
        found.push(at..at + length);
        at += length;
    }
    found
}

/// The length of the leading letters and digits, with single joiners between them.
fn joined(text: &str, joiners: &str) -> usize {
    let mut end = 0;
    for (at, character) in text.char_indices() {
        // Chinese and Japanese have no spaces, so each character is a token.
        let is_letter =
            character.is_alphanumeric() && !('\u{3040}'..='\u{9fff}').contains(&character);
        // A combining accent belongs to its letter. The lowercase form of `İ` has one.
        let is_accent = at == end && at > 0 && ('\u{300}'..='\u{36f}').contains(&character);
        if is_letter || is_accent {
            end = at + character.len_utf8();
        } else if at != end || !joiners.contains(character) {
            break;
        }
    }
    end
}

fn span(tokens: &[Range<usize>]) -> Option<Range<usize>> {
    Some(tokens.first()?.start..tokens.last()?.end)
}

fn hash(salt: &[u8; 16], name: &str) -> [u8; 32] {
    Sha256::new()
        .chain_update(b"fasti/person/1\0")
        .chain_update(salt)
        .chain_update(name)
        .finalize()
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Release 0.2 hashes each of these as it is.
    const FORMS: [&str; 4] =
        ["zo\u{eb} o'neil", "zoe\u{308} o'neil", "zo\u{eb} o’neil", "zoe\u{308} o’neil"];
    const SALT: [u8; 16] = [9; 16];

    #[test]
    fn a_request_of_this_release_or_of_0_2_matches_every_form() {
        for typed in FORMS {
            let old = HashedNames { salt: SALT, hashes: vec![(3, hash(&SALT, typed))] };
            let new = HashedNames::new(SALT, &[typed.to_owned()].into());
            for text in FORMS {
                assert_eq!(Names::from_hashes(&old).find(text, &Names::default()).len(), 1);
                assert_eq!(Names::from_hashes(&new).find(text, &Names::default()).len(), 1);
            }
        }
    }

    #[test]
    fn a_hashed_address_is_found_where_its_apostrophe_splits_it() {
        let hashed = HashedNames::new(SALT, &["o'neil@a.org".to_owned()].into());
        let text = "Ask o’neil@a.org today";

        let found = Names::from_hashes(&hashed).find(text, &Names::default());
        let found: Vec<&str> = found.into_iter().map(|range| &text[range]).collect();
        assert_eq!(found, ["o’neil@a.org"]);
    }

    /// Offices compare hashes of names, so all builds must find the same tokens and forms. These come from the Unicode tables of
    /// Rust and of `unicode-normalization`. See "Unicode tables" in `CONTRIBUTING.md`.
    #[test]
    fn names_keep_their_forms_in_unicode_18() {
        // The other planes are unassigned or private.
        let characters = ('\0'..='\u{3ffff}').chain('\u{e0000}'..='\u{e0fff}');
        let mut digest = Sha256::new();
        for character in characters {
            // The lowercase form of Σ depends on whether a cased letter precedes it.
            let name = format!("a{character}Σ {character}Σ");
            digest.update(format!("{} {}", tokens(&name).len(), normalize(&name)));
        }

        let recorded = "06093faa75ba49ddc2bd1a4913abea4a1b1cbaf92a3a1dcf2fbf9254211ea238";
        assert_eq!(
            hex::encode(digest.finalize()),
            recorded,
            "this build changes the hashes of some names"
        );
    }

    #[test]
    fn other_forms_never_displace_a_name() {
        let names: BTreeSet<_> =
            (0..NAMES_MAX).map(|number| format!("o'neil{number}@a.org")).collect();
        let hashed = HashedNames::new(SALT, &names);
        assert!(hashed.is_sound());
        assert!(names.iter().all(|name| Names::from_hashes(&hashed).contains(name)));
    }
}
