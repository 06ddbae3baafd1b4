//! Compares two texts by paragraph, in time proportional to their length.

use std::collections::BTreeMap;
use std::fmt;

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
    let mut sides =
        [old, new].map(|text| text.lines().filter(|line| !line.trim().is_empty()).peekable());
    // How many more times the rest of the old text has each line than the rest of the new one.
    let mut surplus: BTreeMap<&str, isize> = BTreeMap::new();
    for (side, sign) in sides.iter().zip([1, -1]) {
        side.clone().for_each(|line| *surplus.entry(line).or_default() += sign);
    }
    let (mut changes, mut headings) = (Vec::new(), [None::<&str>; 2]);
    loop {
        let (line, added) = match sides.each_mut().map(|side| side.peek().copied()) {
            [None, None] => return changes,
            [Some(old), Some(new)] if old == new => (old, None),
            [Some(old), Some(_)] if surplus[old] > 0 => (old, Some(false)),
            [_, Some(new)] => (new, Some(true)),
            [Some(old), None] => (old, Some(false)),
        };
        let title =
            line.strip_prefix('#').and_then(|rest| rest.trim_start_matches('#').strip_prefix(' '));
        if let Some(added) = added {
            *surplus.entry(line).or_default() += if added { 1 } else { -1 };
            let heading = headings[usize::from(added)].filter(|_| title.is_none());
            let heading = heading.map(|heading| heading.chars().take(HEADING_CHARS_MAX).collect());
            changes.push(ChangedParagraph { added, heading, text: line.to_owned() });
        }
        for (index, (side, heading)) in sides.iter_mut().zip(&mut headings).enumerate() {
            if added.is_none_or(|added| usize::from(added) == index) {
                side.next();
                *heading = title.or(*heading);
            }
        }
    }
}
