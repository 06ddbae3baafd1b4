//! Finds the values that later amendments get when an edit changes an earlier period's text or documents.
//!
//! For example, July's amendment raises the mileage rate in the text, and a user then fixes a typo in the original's sentence about
//! meals. July's text gets that fix, and passes it on to the next amendment. Where both changed one passage, July's stays.
//!
//! Other values, such as a limit or an audience, are what an amendment says whatever precedes it.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::level::Level;
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::merge::Shape;
use jiff::civil::Date;
use serde_json::Value;

use super::{periods, preceding, shape, variants};
use crate::amendments::{self, ORIGINAL, locate};
use crate::text;

/// An amendment's value whose preceding one has changed.
pub struct Heir {
    /// The amendment's first day.
    pub day: Date,
    /// The field's path within the amendment.
    pub name: String,
    /// The value with the change. `None` if it stays as it is.
    pub value: Option<Leaf>,
    /// Whether it lacks some of the change.
    pub overrides: bool,
    /// Whether the edit removes an earlier amendment's value.
    pub follows_removal: bool,
}

/// An edit of one version of a policy.
pub struct Edit<'a> {
    /// The active feature level, which selects the rules for merging.
    pub level: Level,
    /// The version's fields.
    pub before: &'a Flat,
    /// The edits that were requested.
    pub edits: &'a FieldEdits,
    /// The adopted version's fields. Empty if there is none.
    pub adopted: &'a Flat,
    /// Whether the request itself states a field's value in the amendment from a day.
    pub is_stated: &'a dyn Fn(Date, &str) -> bool,
}

/// The result of one three-way merge, in which the amendment wins each clash.
struct Merged {
    value: Value,
    clashes: bool,
}

/// Whether later amendments follow a change that gives a field this value.
pub fn is_carried(name: &str, value: &Value) -> bool {
    match shape(name) {
        Some(Shape::Text | Shape::Documents) => true,
        Some(Shape::Custom) if name == text::FIELD => true,
        Some(Shape::Custom) => value.is_string() && Shape::Custom.has_parts(value),
        _ => false,
    }
}

impl Edit<'_> {
    /// The affected values, by field and then by day.
    pub fn heirs(&self) -> Vec<Heir> {
        let after = event::edited(self.before.clone(), self.edits);
        let mut heirs = Vec::new();
        for name in self.candidates(&after) {
            self.follow(name, &after, &mut heirs);
        }
        heirs
    }

    /// The edited fields that some amendment sets to a text or a list of documents.
    fn candidates<'a>(&self, after: &'a Flat) -> BTreeSet<&'a str> {
        let edited = self.edits.keys().filter_map(|path| locate(path));
        let edited: BTreeSet<&str> = edited.map(|(_, name)| name).collect();

        let mut names = BTreeSet::new();
        for (path, leaf) in after {
            let Some((day, name)) = locate(path) else { continue };
            let may_inherit = leaf.as_str().is_some() || is_carried(name, &Value::Null);
            if day != ORIGINAL && may_inherit && edited.contains(name) {
                names.insert(name);
            }
        }
        names
    }

    /// Visits one field's periods in order. Each inherits from the one before.
    fn follow(&self, name: &str, after: &Flat, heirs: &mut Vec<Heir>) {
        let old = periods(self.before, name);
        let new = periods(after, name);
        let adopted = periods(self.adopted, name);

        let mut previous = Value::Null;
        for (&day, &own) in &new {
            let inherited_before = preceding(&old, day);
            let inherited_after = std::mem::replace(&mut previous, own.to_json());
            let is_requested = old.get(&day) != Some(&own) || (self.is_stated)(day, name);
            if is_requested
                || inherited_before == inherited_after
                || !is_carried(name, &inherited_after)
            {
                continue;
            }

            // A user postpones March's text by publishing it from July, and then removing March. So a value that only repeats
            // the preceding one follows a correction, but not another schedule.
            let own = own.to_json();
            let has_new_predecessor = preceding_day(&old, day) != preceding_day(&new, day);
            let merged = if own == inherited_before && has_new_predecessor {
                Merged { value: own.clone(), clashes: true }
            } else {
                let inherited = [&inherited_before, &inherited_after];
                self.rebase(name, inherited, &own, (&adopted, day))
            };

            let has_changed = merged.value != own;
            heirs.push(Heir {
                day,
                name: name.to_owned(),
                value: has_changed
                    .then(|| Leaf::of(&merged.value).unwrap_or_else(amendments::null)),
                overrides: merged.clashes,
                follows_removal: old.range(..day).any(|(earlier, _)| !new.contains_key(earlier)),
            });
            previous = merged.value;
        }
    }

    /// An amendment's `own` value with the change to the preceding one. `adopted` has the field's adopted values.
    ///
    /// The adopted July raises meals from $50 to $80. A proposal for February raises them to $80 too, and is then revised to $60.
    /// Only the adopted version shows that July's $80 is its own, so the change is first applied to that.
    fn rebase(
        &self,
        name: &str,
        [before, after]: [&Value; 2],
        own: &Value,
        (adopted, day): (&BTreeMap<Date, &Leaf>, Date),
    ) -> Merged {
        let adopted_base = preceding(adopted, day);
        let adopted_own = match adopted.get(&day) {
            Some(leaf) if adopted_base != *before => leaf.to_json(),
            _ => return self.merge(name, before, after, own),
        };

        let so_far = self.merge(name, &adopted_base, before, &adopted_own);
        let wanted = self.merge(name, &adopted_base, after, &adopted_own);
        let merged = self.merge(name, &so_far.value, &wanted.value, own);
        Merged { value: merged.value, clashes: merged.clashes || wanted.clashes }
    }

    fn merge(&self, name: &str, before: &Value, after: &Value, own: &Value) -> Merged {
        let kept = |clashes| Merged { value: own.clone(), clashes };
        if before == after || after == own {
            return kept(false);
        }

        match variants_of(self.level, name, before, after, own) {
            Some([own_wins, earlier_wins]) => {
                Merged { clashes: own_wins != earlier_wins, value: own_wins }
            }
            None => kept(true),
        }
    }
}

/// The [`variants`] of an amendment's `own` value of a field.
pub(crate) fn variants_of(
    level: Level,
    name: &str,
    before: &Value,
    after: &Value,
    own: &Value,
) -> Option<[Value; 2]> {
    // An amendment that removes the field inherits nothing. Neither does a text if the earlier one is added or removed whole.
    let shape = shape(name)?;
    let has_passages = match shape {
        Shape::Documents => !own.is_null(),
        _ => [before, after, own]
            .iter()
            .all(|text| text.as_str().is_some_and(|text| !text.is_empty())),
    };
    if has_passages { variants(level, shape, before, after, own) } else { None }
}

/// The first day of the period before an amendment.
fn preceding_day(periods: &BTreeMap<Date, &Leaf>, day: Date) -> Option<Date> {
    periods.range(..day).next_back().map(|(from, _)| *from)
}
