//! Compares two texts by paragraph, in time proportional to their length.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A paragraph that only one of two texts has at its position. A reworded paragraph is removed and added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ChangedParagraph {
    /// False if it was removed.
    pub added: bool,
    /// The nearest Markdown heading above it.
    pub heading: Option<String>,
    /// The paragraph.
    pub text: String,
}

impl fmt::Display for ChangedParagraph {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CHARS_MAX: usize = 2000;
        let Self { added, heading, text } = self;
        f.write_str(if *added { "Text added" } else { "Text removed" })?;
        if let Some(heading) = heading {
            write!(f, " under {heading}")?;
        }
        let rest = if text.chars().nth(CHARS_MAX).is_some() { "..." } else { "" };
        write!(f, ": {text:.CHARS_MAX$}{rest}")
    }
}

/// Every paragraph repeats its heading, so longer ones are cut off.
const HEADING_CHARS_MAX: usize = 80;

/// The paragraphs that were removed or added. Each line is a paragraph. Moving one can also list the paragraphs that it
/// passes.
pub fn changed(old: &str, new: &str) -> Vec<ChangedParagraph> {
    // How many more times the rest of the old text has each line than the rest of the new one.
    let mut surplus: BTreeMap<&str, isize> = BTreeMap::new();
    for line in paragraphs(old) {
        *surplus.entry(line).or_default() += 1;
    }
    for line in paragraphs(new) {
        *surplus.entry(line).or_default() -= 1;
    }

    let mut old = TextCursor { lines: paragraphs(old).peekable(), heading: None };
    let mut new = TextCursor { lines: paragraphs(new).peekable(), heading: None };
    let mut changes = Vec::new();
    loop {
        let (line, added) = match (old.lines.peek().copied(), new.lines.peek().copied()) {
            (None, None) => return changes,
            (Some(old_line), Some(new_line)) if old_line == new_line => {
                old.advance();
                new.advance();
                continue;
            }
            (Some(old_line), Some(_)) if surplus[old_line] > 0 => (old_line, false),
            (_, Some(new_line)) => (new_line, true),
            (Some(old_line), None) => (old_line, false),
        };
        *surplus.entry(line).or_default() += if added { 1 } else { -1 };

        let reader = if added { &mut new } else { &mut old };
        let heading = if heading_in(line).is_some() { None } else { reader.heading };
        let heading = heading.map(|heading| heading.chars().take(HEADING_CHARS_MAX).collect());
        changes.push(ChangedParagraph { added, heading, text: line.to_owned() });
        reader.advance();
    }
}

/// A position in one of the two texts.
struct TextCursor<'a, Lines: Iterator<Item = &'a str>> {
    lines: Peekable<Lines>,
    /// The last heading before the position.
    heading: Option<&'a str>,
}

impl<'a, Lines: Iterator<Item = &'a str>> TextCursor<'a, Lines> {
    fn advance(&mut self) {
        if let Some(heading) = self.lines.next().and_then(heading_in) {
            self.heading = Some(heading);
        }
    }
}

fn paragraphs(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim().is_empty())
}

/// The text of a Markdown heading. `None` for any other line.
fn heading_in(line: &str) -> Option<&str> {
    line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' ')
}
