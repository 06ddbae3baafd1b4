//! Finds the headings above each unit, for the checks of level 6. Titles and lead-ins count as headings.
//!
//! Units nest as in `outline`, except that a lead-in does not end the section of a title:
//!
//! ```text
//! Travel
//!
//! Bring these documents along:
//! - Your ticket                    headings: "Travel" and "Bring these documents along:"
//! ```

use std::iter;

use super::sentences;
use super::similarity::{Words, is_word_character};
use super::units::{Dictionary, Rank, Unit, Wording};

/// A longer line without a stop is a paragraph that lacks its period.
const TITLE_WORDS_MAX: usize = 16;
/// A lead-in such as "Travel:" may be a title, and then applies to all paragraphs after it.
const SHORT_LEAD_IN_WORDS_MAX: usize = 3;

/// One version's units, nested under their headings.
pub(super) struct Tree(Vec<Node>);

struct Node {
    role: Role,
    /// The position of the nearest preceding unit of a lower nesting.
    parent: Option<usize>,
}

#[derive(Clone, Copy)]
pub(super) struct Role {
    pub(super) nesting: Nesting,
    /// Whether it names the subject of the units under it.
    pub(super) is_heading: bool,
}

/// Orders units, outermost first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Nesting {
    indent: usize,
    tier: Tier,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Heading(usize),
    /// A title between blank lines, which no lead-in introduces.
    SectionTitle,
    ShortLeadIn,
    Other(Rank),
}

/// Identifies a heading by its words, without capitals and punctuation. Of a lead-in, only the last sentence counts.
pub(super) fn name(dictionary: &Dictionary, unit: &Unit<'_>) -> Wording {
    let sentences = sentences::split(&unit.text, &|_| false);
    let text = match sentences.last() {
        Some(last) if unit.text.ends_with(':') => last.text,
        _ => &unit.text,
    };
    let words = text.replace(|letter| !is_word_character(letter), " ");
    dictionary.wording(&words.to_ascii_lowercase())
}

impl Tree {
    pub(super) fn new(units: &[Unit<'_>]) -> Self {
        let mut nodes: Vec<Node> = Vec::with_capacity(units.len());
        // The positions of the previous unit and its ancestors, outermost first.
        let mut open: Vec<usize> = Vec::new();
        for (position, unit) in units.iter().enumerate() {
            let role = Role::of(units[..position].last(), unit, units.get(position + 1));
            while open.pop_if(|other| nodes[*other].role.nesting >= role.nesting).is_some() {}
            nodes.push(Node { role, parent: open.last().copied() });
            open.push(position);
        }
        Self(nodes)
    }

    pub(super) fn role(&self, position: usize) -> Role {
        self.0[position].role
    }

    pub(super) fn has_children(&self, position: usize) -> bool {
        self.0.get(position + 1).is_some_and(|next| next.parent == Some(position))
    }

    /// The positions of a unit's ancestors, innermost first.
    pub(super) fn ancestors(&self, position: usize) -> impl Iterator<Item = usize> {
        iter::successors(self.0[position].parent, |ancestor| self.0[*ancestor].parent)
    }
}

impl Role {
    pub(super) fn of(
        previous: Option<&Unit<'_>>,
        unit: &Unit<'_>,
        next: Option<&Unit<'_>>,
    ) -> Self {
        let starts_section = previous
            .is_none_or(|previous| unit.gap.has_blank_line() && !previous.text.ends_with(':'));
        let stands_alone = starts_section && next.is_some_and(|next| next.gap.has_blank_line());
        let ends_with_word = unit.text.ends_with(is_word_character);
        let is_short = || Words::of(&unit.text).len() <= SHORT_LEAD_IN_WORDS_MAX;

        let rank = unit.depth().rank;
        let (tier, is_heading) = match rank {
            Rank::Heading(level) => (Tier::Heading(level), true),
            Rank::Title if !is_phrase(unit) => (Tier::Other(Rank::Prose), false),
            Rank::Title if stands_alone => (Tier::SectionTitle, true),
            // Inside a paragraph, it is a line of an address or of a list without bullets.
            Rank::Title => (Tier::Other(rank), starts_section),
            // At the start of a text, "1. Travel" has no blank line before it, and so ranks as an item.
            Rank::Numbered if stands_alone && ends_with_word && is_phrase(unit) => {
                (Tier::SectionTitle, true)
            }
            Rank::LeadIn if is_short() => (Tier::ShortLeadIn, true),
            // A whole sentence introduces its list, and not the paragraphs after that.
            Rank::LeadIn => (Tier::Other(Rank::Prose), true),
            _ => (Tier::Other(rank), false),
        };
        let indent = if matches!(tier, Tier::Heading(_)) { 0 } else { unit.prefix.indent };
        Self { nesting: Nesting { indent, tier }, is_heading }
    }
}

/// Whether a unit could be a title: it is short, has no second sentence, and is no markup such as `</div>`.
fn is_phrase(unit: &Unit<'_>) -> bool {
    let is_markup = unit.text.starts_with(['<', '\\', '{']);
    let is_short = (1..=TITLE_WORDS_MAX).contains(&Words::of(&unit.text).len());
    !is_markup && is_short && sentences::split(&unit.text, &|_| false).len() == 1
}
