//! The three-way merge of one field's values, from feature level 4 on.
//!
//! Given the base and the sides, the merge returns one variant for each side. If the sides cannot be combined at all,
//! they *clash whole*. The network's feature level selects the rules.
//!
//! Texts merge by block and then by sentence, and lists by item. Offices, documents and skipped days merge as sets.
//! The result is part of the protocol: "Merging values" in `docs/protocol.md` specifies it.
//!
//! For example, the base is "Pay $50. Ask HR." The newer side has "Pay $60. Ask HR." and the older "Pay $70. Ask IT." The
//! amounts clash, so the variants are "Pay $60. Ask IT." and "Pay $70. Ask IT.", and a user chooses between them.
//!
//! | Value | Modules |
//! |---|---|
//! | A text, from level 5 on | `text` |
//! | A list, or a text at level 4 | `tokens`, `diff`, `hunks` and `sequence`, in this order. `stored` adds a text's whitespace. |
//! | A set | `sets` |

#[cfg(test)]
mod benchmarks;
mod diff;
mod groups;
mod hunks;
mod passages;
mod sequence;
mod sets;
pub mod stored;
#[cfg(test)]
mod tests;
mod text;
mod tokens;

use std::borrow::Cow;

use fasti_base::level::Level;
use fasti_base::mutation::{Mutation, is};
use serde_json::Value;

use self::hunks::Hunks;
pub use self::passages::Passage;
pub use self::passages::passages;
pub use self::sets::{DOCUMENTS_MAX, SKIPPED_DAYS_MAX};
use self::tokens::Tokens;
use super::event::{AMENDMENTS, canonical};

/// The level from which values merge by their parts.
pub const PARTS_LEVEL: Level = Level(4);
/// The level from which texts merge by block, and no side stands in for an unknown base.
pub const BLOCKS_LEVEL: Level = Level(5);
/// The level from which a text's passages stay in a context that one of their authors saw.
pub const CONTEXTS_LEVEL: Level = Level(6);
/// The limit on concurrent values that are merged.
pub const SIDES_MAX: usize = 8;
/// The limit on the base, each side and each result, which must fit into an entry when it is edited.
const BYTES_MAX: usize = 120 * 1024;

/// How a field's values merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// An event's or occurrence's description, or an amendment's title.
    Text,
    /// A publisher's own field, or `description` in a payload or amendment: a text or a list, depending on its value.
    Custom,
    /// The offices that a policy applies to. Null means all.
    Audience,
    /// The offices for which a policy is suspended. `true` means all.
    Stay,
    /// A policy's documents.
    Documents,
    /// A list of one recurring meeting.
    Meeting,
}

impl Shape {
    /// The shape of a stored field. `None` if its values never merge.
    pub fn of(path: &str) -> Option<Self> {
        if let Some(rest) = path.strip_prefix(AMENDMENTS) {
            return match rest.split_once('/')?.1 {
                "title" => Some(Self::Text),
                "fasti:offices" => Some(Self::Audience),
                "fasti:suspended" => Some(Self::Stay),
                "fasti:documents" => Some(Self::Documents),
                "fasti:meeting" => Some(Self::Meeting),
                "fasti:implement_by" | "fasti:request" | "fasti:edited" | "fasti:removed" => None,
                _ => Some(Self::Custom),
            };
        }
        if let Some(rest) = path.strip_prefix("recurrenceOverrides/") {
            return (rest.split_once('/')?.1 == "description").then_some(Self::Text);
        }
        match path {
            "description" => Some(Self::Text),
            "fasti:policy/offices" => Some(Self::Audience),
            "fasti:policy/documents" => Some(Self::Documents),
            "fasti:policy/meetings" => Some(Self::Meeting),
            _ => path.starts_with("fasti:policy/payload/").then_some(Self::Custom),
        }
    }

    /// Whether an author can change one part of the value and leave another. A doubtful boundary in a text counts at
    /// every level, so that an amendment is checked against earlier periods even if the result is a conflict.
    pub fn has_parts(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Text | Self::Custom, Value::String(text)) => {
                tokens::sentences(text).nth(1).is_some()
            }
            (Self::Text | Self::Custom, _) => value.is_array() && self.accepts(value),
            _ => true,
        }
    }

    /// Whether the value has a type that merges. Numbers and booleans in a list are positional.
    pub fn accepts(self, value: &Value) -> bool {
        match (self, value) {
            (_, Value::Null)
            | (Self::Text | Self::Custom, Value::String(_))
            | (Self::Stay, Value::Bool(_)) => true,
            (Self::Text, _) => false,
            (_, Value::Array(items)) => {
                items.iter().all(|item| item.is_string() || item.is_object())
            }
            _ => false,
        }
    }

    /// Whether the value is one of the spellings of an absent field.
    fn is_absent(self, value: &Value) -> bool {
        match value {
            Value::Null | Value::Bool(false) => true,
            Value::Array(items) => items.is_empty() && self != Self::Custom,
            _ => false,
        }
    }
}

/// The parts of a stored value that different authors can write, in a form for comparing. A value without parts is one.
pub fn parts<'a>(level: Level, path: &str, value: &'a Value) -> Vec<Cow<'a, str>> {
    let shape = Shape::of(path).filter(|shape| shape.accepts(value));
    match (shape, value) {
        (Some(Shape::Meeting), Value::Array(meetings)) => meeting_parts(meetings),
        (Some(_), Value::Array(items)) => items.iter().map(encode).collect(),
        (Some(_), Value::String(text)) if level >= BLOCKS_LEVEL => text::parts(text),
        (Some(_), Value::String(text)) => {
            tokens::sentences(text).map(|range| text[range].into()).collect()
        }
        _ => [encode(value)].into(),
    }
}

/// Like [`parts`], but a text has only whole sentences. Unrelated texts often share smaller parts, such as the label `1.`
pub fn whole_parts<'a>(path: &str, value: &'a Value) -> Vec<Cow<'a, str>> {
    match (Shape::of(path), value) {
        (Some(Shape::Text | Shape::Custom), Value::String(text)) => text::whole_sentences(text),
        _ => parts(BLOCKS_LEVEL, path, value),
    }
}

/// Merges stored values by the rules of a level. `base` is null if the field was absent, and `sides` are ordered newest first.
///
/// Returns one variant for each side: the merge in which that side wins the clashes. If all variants are equal, there is
/// no conflict. `None` means that the sides clash whole.
pub fn merge_at(level: Level, shape: Shape, base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    let values = || sides.iter().copied().chain([base]);
    if sides.len() > SIDES_MAX || !values().all(|value| shape.accepts(value)) {
        return None;
    }

    let changed = changed_sides(shape, base, sides);
    if changed.len() < 2 {
        let only_value: &Value = changed.first().or(sides.first())?;
        return Some(vec![only_value.clone(); sides.len()]);
    }
    if !values().all(fits) {
        return None;
    }

    let for_all = |merged: Value| vec![merged; changed.len()];
    let variants = match shape {
        // Mutations are deliberate faults, which tests enable to prove that they notice them.
        _ if is(Mutation::MergeNewestOnly) => for_all(changed[0].clone()),
        _ if is(Mutation::ConcatenateLists) && base.is_array() => {
            for_all(changed.iter().filter_map(|side| side.as_array()).flatten().cloned().collect())
        }
        Shape::Custom if base.is_array() => merge_lists(base, &changed)?,
        Shape::Text | Shape::Custom => merge_texts(level, base, &changed)?,
        Shape::Audience => for_all(sets::audience(base, &changed)?),
        Shape::Stay => for_all(sets::stay(base, &changed)?),
        Shape::Documents => for_all(sets::documents(base, &changed)?),
        Shape::Meeting => sets::meeting(base, &changed)?,
    };
    if !variants.iter().all(fits) {
        return None;
    }

    // An unchanged side has no clash to win, so it gets the newest side's variant.
    let variant_index = |side| changed.iter().position(|other| other == side).unwrap_or(0);
    Some(sides.iter().map(|side| variants[variant_index(side)].clone()).collect())
}

/// [`merge_at`] with the rules of level 4.
pub fn merge(shape: Shape, base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    merge_at(PARTS_LEVEL, shape, base, sides)
}

/// The distinct sides that differ from the base, newest first.
fn changed_sides<'a>(shape: Shape, base: &Value, sides: &[&'a Value]) -> Vec<&'a Value> {
    let mut changed = Vec::new();
    for &side in sides {
        let are_both_absent = shape.is_absent(side) && shape.is_absent(base);
        let is_unchanged = side == base || are_both_absent;
        if !is_unchanged && !changed.contains(&side) {
            changed.push(side);
        }
    }
    changed
}

/// One part, written `name:value`, for each member of a meeting. A member that is a list has one for each item.
fn meeting_parts(meetings: &[Value]) -> Vec<Cow<'static, str>> {
    let mut parts = Vec::new();
    for (name, member) in meetings.iter().filter_map(Value::as_object).flatten() {
        let items = member.as_array().map_or(std::slice::from_ref(member), Vec::as_slice);
        parts.extend(items.iter().map(|item| Cow::from(format!("{name}:{}", encode(item)))));
    }
    parts
}

/// A value as canonical JSON.
fn encode<'a>(value: &Value) -> Cow<'a, str> {
    Cow::from(String::from_utf8_lossy(&canonical(value)).into_owned())
}

/// Whether a value is within [`BYTES_MAX`].
fn fits(value: &Value) -> bool {
    let bytes = match value {
        Value::String(text) => text.len(),
        other => canonical(other).len(),
    };
    bytes <= BYTES_MAX
}

fn merge_texts(level: Level, base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    let sides: Vec<_> = sides.iter().map(|side| side.as_str()).collect::<Option<_>>()?;
    let base = base.as_str()?;
    let variants = if level >= BLOCKS_LEVEL {
        text::merge(level, base, &sides)?
    } else {
        stored::merge_sentences(base, &sides)?
    };
    Some(variants.into_iter().map(Value::from).collect())
}

fn merge_lists(base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    let base = tokens::encode_items(base)?;
    let sides: Vec<_> = sides.iter().copied().map(tokens::encode_items).collect::<Option<_>>()?;
    let sides = sides.iter().map(|side| Tokens::of_list(side)).collect();
    let hunks = Hunks::new(Tokens::of_list(&base), sides)?;
    let variants = sequence::merge(&hunks)?;
    variants.iter().map(|variant| tokens::decode_items(&variant.items(&hunks))).collect()
}
