//! Decides which text conflicts outlast an edit, and what their other value becomes.
//!
//! A text with a conflict has a shown value and a rival. Suppose that they say "Pay $10" and "Pay $20". An edit that corrects
//! another sentence decides nothing, so the conflict lasts, and the rival gets the same correction. An edit of the amount ends the
//! conflict. If several passages clash and an edit replaces only some, it *narrows* the conflict.
//!
//! An [`Outdated`] amendment is the other kind of text conflict: its text lacks a change to the policy's earlier terms, and the
//! rival is the text with that change.

use std::collections::BTreeSet;

use fasti_events::event::{self, Leaf};
use fasti_events::merge::{self, Shape};
use fasti_events::undecided;
use fasti_policy::{carry, marks};
use fasti_replication::log::graph::Index;
use serde_json::Value;

use super::outdated::Outdated;
use super::sides;
use crate::calendars::conflicts::ConflictHint;
use crate::rules::adoption::Scope;
use crate::rules::record::PolicyRecord;

/// A text that is about to be written.
#[derive(Clone, Copy)]
pub struct TextEdit<'a> {
    scope: Scope<'a>,
    uid: &'a str,
    path: &'a str,
    text: &'a str,
    /// Whether it was made in a copy that does not show the other value, as in a calendar app. Then it settles no passage.
    pub is_from_copy: bool,
}

/// A conflict that stays open.
pub struct Lasting {
    /// The edits that first wrote the conflicting values. See [`undecided`].
    pub origins: Vec<Index>,
    /// The other value with the edit, unless it follows from an earlier period.
    pub rival: Option<Leaf>,
    /// Whether the edit replaces some of the passages that clashed.
    pub is_narrowed: bool,
}

impl<'a> TextEdit<'a> {
    /// `None` below level 5, and for a value that does not merge as a text.
    pub fn new(
        scope: Scope<'a>,
        uid: &'a str,
        path: &'a str,
        new: Option<&'a Leaf>,
    ) -> Option<Self> {
        if scope.state.log.levels().active() < undecided::LEVEL || Shape::of(path).is_none() {
            return None;
        }
        let text = new?.as_str()?;
        Some(Self { scope, uid, path, text, is_from_copy: false })
    }

    /// The conflict between two values of the field. `None` if there is none, or if this edit does not keep it open.
    ///
    /// `parents` are those of an edit that builds on an earlier state. With `None`, the edit replaces the current values.
    pub fn between_values(self, parents: Option<&[Index]>) -> Option<Lasting> {
        let Self { scope, uid, path, .. } = self;
        if !self.may_have_rival() {
            return None;
        }

        let values = match parents {
            Some(parents) => sides::under(scope, uid, path, parents),
            None => sides::of(scope, uid, path),
        };

        // Only a conflict between exactly two different texts can last.
        let (shown_origin, shown) = values.first()?;
        let (other_origin, other) = values.iter().find(|(_, leaf)| leaf != shown)?;
        if values.iter().any(|(_, leaf)| leaf != shown && leaf != other) {
            return None;
        }
        let shown = shown.as_ref()?.as_str()?;
        let other = other.as_ref()?.as_str()?;

        self.apply(vec![*shown_origin, *other_origin], shown, other)
    }

    /// The amendment's conflict with an earlier period, if it lasts.
    pub fn between_periods(self, found: &Outdated) -> Option<Lasting> {
        let other = found.with_earlier_passages();
        let lasting = self.apply(vec![found.writer], found.value.as_str()?, other.as_str()?)?;
        if found.is_stored() {
            return Some(lasting);
        }
        // A concurrent change is compared with the whole amendment again.
        Some(Lasting { rival: None, is_narrowed: false, ..lasting })
    }

    /// A quick test. The stored conflict hints lack the edits that the node has only just applied, so it also reads the document.
    fn may_have_rival(self) -> bool {
        let Self { scope, uid, path, .. } = self;
        let graph = scope.state.log.graph();
        let calendars = scope.state.calendars;

        let has_rival = |at| calendars.documents().rules(graph).authorship(at).has_rival;
        let is_possible =
            calendars.conflicts().has(uid, &ConflictHint::Overwritten(path.to_owned()))
                || calendars.documents().contested(graph, uid).contains(path)
                || sides::writers(scope, uid, path).into_iter().any(has_rival);
        is_possible && marks::visible(calendars.shared_fields(graph, uid)).contains_key(path)
    }

    /// Applies the edit of the shown text to the other one. `None` if that ends the conflict.
    fn apply(self, origins: Vec<Index>, shown: &str, other: &str) -> Option<Lasting> {
        let level = self.scope.state.log.levels().active();
        let shown_json = Value::from(shown);
        let edited_json = Value::from(self.text);
        let other_json = Value::from(other);

        // The passages that clash are those that only one of the two values has.
        let parts = |text| BTreeSet::from_iter(merge::parts(level, self.path, text));
        let shown_parts = parts(&shown_json);
        let edited_parts = parts(&edited_json);
        let other_parts = parts(&other_json);
        let leaves_clashes_alone = shown_parts
            .symmetric_difference(&other_parts)
            .all(|part| shown_parts.contains(part) == edited_parts.contains(part));

        // Merge the edit into the other value. If they clash as a whole, each wins as a whole.
        let variants = carry::variants(level, Shape::Text, &shown_json, &edited_json, &other_json);
        let [other_wins, edit_wins] = variants.unwrap_or_else(|| [other.into(), self.text.into()]);

        // An edit of other passages decides nothing, even if the merge cannot apply it.
        let decides_nothing = leaves_clashes_alone || self.is_from_copy;
        let rival = if decides_nothing { &other_wins } else { &edit_wins };
        let rival = rival.as_str()?;

        let has_same_words = rival.split_whitespace().eq(self.text.split_whitespace());
        if has_same_words || self.is_discard() {
            return None;
        }
        Some(Lasting {
            origins,
            rival: Some(Leaf::Text(rival.to_owned())),
            is_narrowed: !decides_nothing,
        })
    }

    /// Whether the edit restores the policy's adopted text.
    fn is_discard(self) -> bool {
        let record = PolicyRecord::now(self.scope.state, self.uid);
        let adopted = record.version_to_restore().and_then(|adopted| event::flatten(adopted).ok());
        adopted
            .is_some_and(|fields| fields.get(self.path).and_then(Leaf::as_str) == Some(self.text))
    }
}
