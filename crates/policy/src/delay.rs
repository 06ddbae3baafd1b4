//! The corrections of a write that also delays a policy's first day past an amendment.
//!
//! A policy starts in March with a limit of 50, and an amendment raises that to 75 from April. A write delays it until May, and
//! corrects the limit to 80. The original limit will never apply, so the 80 goes to the amendment.
//!
//! | The corrected value | The amendment gets |
//! |---|---|
//! | A text or a list of documents | The changed parts, which win where both changed one. The value's own period is corrected too. |
//! | A meeting | The changed members |
//! | Any other | The value |

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use jiff::civil::Date;
use serde_json::{Value, json};

use crate::amendments::{self, ORIGINAL};
use crate::carry::forward;
use crate::fields::{MEETING, TITLE};
use crate::meeting::Meeting;
use crate::text;

/// The amendments that a new first day passes.
pub struct Delay {
    /// The policy with the terms that the write's author corrected.
    pub(crate) shown: Object,
    /// The policy with only those amendments.
    pub(crate) passed: Object,
}

impl Delay {
    /// For a write that corrects today's terms. `None` if every amendment up to the `first` day has begun already.
    pub fn of(version: &Object, first: Date, today: Date) -> Option<Self> {
        let begun = amendments::begun(version, today);
        let is_passed = |from: &Date| *from <= first && !begun.contains_key(from);
        let (passed, others): (Vec<Date>, Vec<Date>) =
            amendments::all(version).into_keys().partition(is_passed);
        if passed.is_empty() {
            return None;
        }

        Some(Self {
            shown: amendments::on(version, today),
            passed: amendments::without(version, others.into_iter()),
        })
    }

    /// Leaves out the amendments from these days, which the same write removes.
    #[must_use]
    pub fn without(self, days: impl Iterator<Item = Date>) -> Self {
        Self { passed: amendments::without(&self.passed, days), ..self }
    }

    /// The policy with the terms that the write's author corrected.
    pub fn shown(&self) -> &Object {
        &self.shown
    }

    /// The day of the last passed amendment that sets a field, which has this path in a payload.
    pub fn supplier(&self, name: &str) -> Option<Date> {
        let mut passed = amendments::all(&self.passed).into_iter();
        passed.rfind(|(_, fields)| amendments::sets(fields, name)).map(|(day, _)| day)
    }

    /// Moves the corrections that a passed amendment would override into that amendment.
    ///
    /// `corrections` are the write's changes to [`Self::shown`]. `edits` are its changes to the working copy, which differ from
    /// those if another change is pending.
    pub fn redirect(&self, level: Level, corrections: &FieldEdits, edits: &mut FieldEdits) {
        let shown = event::flatten(&self.shown).unwrap_or_default();
        let passed = event::flatten(&self.passed).unwrap_or_default();

        let mut moved = FieldEdits::new();
        for (path, leaf) in corrections {
            let is_copy = path == text::COPY_PATH && corrections.contains_key(text::FIELD);
            let Some((period, name)) = amendments::locate(path) else { continue };
            let Some(day) = self.supplier(name) else { continue };
            if is_copy || period != ORIGINAL {
                continue;
            }

            let values = Values {
                before: value_at(&shown, path),
                after: leaf.as_ref().map_or(Value::Null, Leaf::to_json),
                amended: value_at(&passed, &amendments::path_in(day, name)),
            };
            if is_carried(name, &values.after) {
                moved.extend(values.after_clash(level, name).map(|value| (path.clone(), value)));
                continue;
            }

            edits.remove(path);
            let meeting = if name == MEETING.name { values.merged_meeting() } else { None };
            moved.insert(path.clone(), meeting.or_else(|| leaf.clone()));
        }
        edits.extend(amendments::correct(&self.passed, moved, Date::MAX));
    }
}

/// Whether a corrected value stays in its period, from which its changed parts reach the amendments. A title has no parts that an
/// amendment's own title could take over.
pub(crate) fn is_carried(name: &str, value: &Value) -> bool {
    name != TITLE.name && forward::is_carried(name, value)
}

/// One corrected field. Null stands for no value.
struct Values {
    before: Value,
    after: Value,
    /// The value in the passed amendment.
    amended: Value,
}

impl Values {
    /// The amendment's new value, if it has changed a part that the correction changes. Otherwise carrying the correction suffices.
    fn after_clash(&self, level: Level, name: &str) -> Option<Option<Leaf>> {
        let Self { before, after, amended } = self;
        let value = match forward::variants_of(level, name, before, after, amended) {
            Some([amendment_wins, correction_wins]) if amendment_wins == correction_wins => {
                return None;
            }
            Some([_, correction_wins]) => correction_wins,
            None => after.clone(),
        };
        Some(if value.is_null() { None } else { Leaf::of(&value) })
    }

    /// The amendment's meeting with the corrected members. `None` unless all three values are meetings.
    fn merged_meeting(&self) -> Option<Leaf> {
        let before = MEETING.in_payload(&self.before).as_object()?;
        let after = MEETING.in_payload(&self.after).as_object()?;
        let mut meeting = MEETING.in_payload(&self.amended).as_object()?.clone();

        let is_corrected = |member: &&str| before.get(*member) != after.get(*member);
        for member in Meeting::MEMBERS.into_iter().filter(is_corrected) {
            match after.get(member) {
                Some(value) => meeting.insert(member.to_owned(), value.clone()),
                None => meeting.shift_remove(member),
            };
        }
        Leaf::of(&MEETING.stored(json!(meeting)))
    }
}

fn value_at(fields: &Flat, path: &str) -> Value {
    fields.get(path).map_or(Value::Null, Leaf::to_json)
}
