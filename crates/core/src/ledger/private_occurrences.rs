//! An occurrence that is marked private makes its whole series private.
//!
//! JSCalendar has one privacy setting per series (RFC 8984, section 4.3.5), but calendar apps let
//! users mark one occurrence. Ignoring the mark would publish the text that it protects.

use super::Ledger;
use super::own::{PRIVACY, Privacy, edited};
use crate::error::CommandError;
use crate::events::event::{self, FieldEdits, Flat, Leaf};

/// The strictest mark on any occurrence.
pub(crate) fn strictest(fields: &Flat) -> Privacy {
    fields.iter().map(|(path, leaf)| mark(path, leaf)).max().unwrap_or(Privacy::Public)
}

impl Ledger {
    /// Extends an edit so that it publishes no private occurrence. Returns a warning if it did.
    pub(crate) fn protect_occurrences(
        &self,
        uid: &str,
        before: &Flat,
        edits: &mut FieldEdits,
    ) -> Result<Option<String>, CommandError> {
        if !edits.keys().any(|path| path == PRIVACY || path.starts_with("recurrenceOverrides/")) {
            return Ok(None);
        }
        let after = edited(before.clone(), edits);
        let wanted = strictest(&after);
        if wanted == Privacy::Public {
            return Ok(None);
        }
        let creator = self.event(uid).and_then(|view| view.office);
        let is_ours =
            creator.is_none_or(|office| self.roster().keys(&self.origin()).contains(&office));
        if !is_ours && self.privacy(uid, before) == Privacy::Public {
            let is_marked = |(path, leaf): (&String, &Option<Leaf>)| {
                leaf.as_ref().is_some_and(|leaf| mark(path, leaf) != Privacy::Public)
            };
            if !edits.iter().any(is_marked) {
                return Ok(None);
            }
            return Err(CommandError::Invalid {
                path: PRIVACY.into(),
                problem: "a private occurrence would hide this series from the office that created it; add a separate private event instead".into(),
            });
        }
        if Privacy::of(after.get(PRIVACY)) != Privacy::Public {
            return Ok(None);
        }
        let name = if wanted == Privacy::Secret { "secret" } else { "private" };
        edits.insert(PRIVACY.into(), Some(Leaf::Text(name.into())));
        Ok(Some(format!("the whole series is {name}, because one of its occurrences is")))
    }
}

fn mark(path: &str, leaf: &Leaf) -> Privacy {
    let occurrence =
        path.strip_prefix("recurrenceOverrides/").and_then(|rest| rest.split_once('/'));
    if occurrence.is_some_and(|(_, field)| field == PRIVACY) {
        return Privacy::of(Some(leaf));
    }
    // Fasti 0.1 stored the mark only as a preserved line: [lines as read, lines as written].
    if !event::is_kept(path) || !path.ends_with("#CLASS") || path.ends_with("/#CLASS") {
        return Privacy::Public;
    }
    let lines = leaf.to_json();
    let class = lines[0][0].as_str().and_then(|line| line.rsplit(':').next());
    match class.map(|class| class.trim().to_ascii_uppercase()).as_deref() {
        None | Some("PUBLIC") => Privacy::Public,
        Some("CONFIDENTIAL") => Privacy::Secret,
        Some(_) => Privacy::Private,
    }
}
