//! Struck-through text and footnote signs, which are not part of a cell's value (ECMA-376, part 1, sections 18.4 and 18.8.22).
//!
//! People strike through an old value and type the new one beside it, or add a raised number for a footnote. Read as plain text, a
//! limit of 100 with footnote 1 would become 1001. A cell's *style* names its font, and its string can have pieces with other fonts
//! (`FontSpan`).

use std::collections::BTreeMap;

use calamine::Style;

use super::xml::{self, Node, Tag};
use crate::archive::Archive;
use crate::error::Error;
use crate::table::sheet::Markup;

/// Raised text that belongs to the word before it.
const SUFFIXES: [&str; 14] =
    ["st", "nd", "rd", "th", "er", "re", "e", "ème", "o", "º", "ª", "tm", "™", "®"];
/// Units whose raised 2 or 3 is a power.
const UNITS: [&str; 8] = ["m", "cm", "mm", "km", "ft", "in", "yd", "mi"];
/// Longer raised text is no footnote mark.
const MARK_CHARS_MAX: usize = 8;

pub(super) struct Fonts {
    /// The shared strings that have runs, by index.
    shared: BTreeMap<usize, Vec<FontSpan>>,
}

/// A part of a string that has one font.
#[derive(Default)]
pub(super) struct FontSpan {
    text: String,
    /// `None` if it has the cell's font.
    is_struck: Option<bool>,
    is_raised: bool,
}

/// Collects the runs of one string from its elements.
#[derive(Default)]
pub(super) struct FontSpans {
    done: Vec<FontSpan>,
    open: Option<FontSpan>,
}

impl Fonts {
    pub(super) fn read(archive: &mut Archive<'_>) -> Result<Self, Error> {
        let mut shared = BTreeMap::new();
        let mut runs = FontSpans::default();
        let mut index = 0;
        xml::walk(archive, "xl/sharedStrings.xml", |node| match node {
            Node::Close("si", _) => {
                shared.extend(runs.take().map(|runs| (index, runs)));
                index += 1;
            }
            other => runs.visit(&other),
        })?;
        Ok(Self { shared })
    }

    pub(super) fn shared(&self, index: usize) -> Option<&[FontSpan]> {
        self.shared.get(&index).map(Vec::as_slice)
    }

    /// The live text of a cell that is not empty, and the kind of text that it lost. `None` if its font changes nothing.
    pub(super) fn apply(
        runs: Option<&[FontSpan]>,
        style: Option<&Style>,
    ) -> Option<(String, Option<Markup>)> {
        let font = style.and_then(|style| style.font.as_ref());
        let is_struck = font.is_some_and(|font| font.strikethrough);
        let Some(runs) = runs else {
            return is_struck.then(|| (String::new(), Some(Markup::Struck)));
        };

        let mut text = String::new();
        let mut markup = None;
        // Whether struck text was removed since the last ordinary run.
        let mut follows_gap = false;
        for run in runs {
            let mark = run.text.trim();
            let is_mark = run.may_be_footnote_mark();

            if run.is_struck.unwrap_or(is_struck) && !mark.is_empty() {
                markup = Some(Markup::PartlyStruck);
                follows_gap = true;
            } else if is_mark && is_power(&text, mark) {
                text += &run.text.replace('2', "²").replace('3', "³");
            } else if is_mark {
                markup = markup.or(Some(Markup::Footnote));
                // Keep only the whitespace after the mark.
                text += &run.text[run.text.trim_end().len()..];
            } else {
                // Removing a word must not leave two spaces.
                let has_space = std::mem::take(&mut follows_gap) && text.ends_with(' ');
                text += if has_space { run.text.trim_start_matches(' ') } else { &run.text };
            }
        }

        if markup == Some(Markup::PartlyStruck) && text.trim().is_empty() {
            markup = Some(Markup::Struck);
        }
        let is_affected = markup.is_some() || is_struck || runs.iter().any(|run| run.is_raised);
        is_affected.then_some((text, markup))
    }
}

impl FontSpan {
    fn may_be_footnote_mark(&self) -> bool {
        let mark = self.text.trim();
        self.is_raised
            && (1..=MARK_CHARS_MAX).contains(&mark.chars().count())
            && !SUFFIXES.contains(&mark.to_lowercase().as_str())
    }
}

/// Whether raised text is the power of the unit before it, as in m².
fn is_power(before: &str, raised: &str) -> bool {
    let unit = before.rsplit(|c: char| !c.is_alphabetic()).next().unwrap_or_default();
    ["2", "3"].contains(&raised) && UNITS.contains(&unit)
}

impl FontSpans {
    pub(super) fn visit(&mut self, node: &Node<'_>) {
        match (node, &mut self.open) {
            (Node::Open("r", _), open) => *open = Some(FontSpan::default()),
            (Node::Open("rPr", _), Some(run)) => run.is_struck = Some(false),
            (Node::Open("strike", tag), Some(run)) => run.is_struck = Some(is_on(tag)),
            (Node::Open("vertAlign", tag), Some(run)) => {
                run.is_raised = tag.get("val").as_deref() == Some("superscript");
            }
            (Node::Close("t", text), Some(run)) => run.text += &unescaped(text),
            (Node::Close("r", _), open) => self.done.extend(open.take()),
            _ => {}
        }
    }

    /// Ends the string. `None` if it has no runs.
    pub(super) fn take(&mut self) -> Option<Vec<FontSpan>> {
        (!self.done.is_empty()).then(|| std::mem::take(&mut self.done))
    }
}

/// A property such as `<strike/>` is on unless its `val` says otherwise.
fn is_on(tag: &Tag<'_>) -> bool {
    tag.get("val").is_none() || tag.flag("val")
}

/// Decodes characters such as `_x000D_` (section 22.9.2.19).
fn unescaped(mut text: &str) -> String {
    let mut plain = String::new();
    while let Some((before, rest)) = text.split_once("_x") {
        let code =
            rest.get(..5).and_then(|code| u32::from_str_radix(code.strip_suffix('_')?, 16).ok());
        let escaped = code.and_then(char::from_u32);
        plain += before;
        plain += &escaped.map_or_else(|| "_x".into(), String::from);
        text = if escaped.is_some() { &rest[5..] } else { rest };
    }
    plain + text
}
