//! The period of a policy that a spreadsheet's row describes.
//!
//! A row with a day in its "Amended from" column is an amendment. With that cell empty, it has the policy's original terms.
//! Without the column, it has today's.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event;
use fasti_events::policy_terms::Policy;
use fasti_policy::cells::{REMOVED, mark_removals};
use fasti_policy::fields::{AMENDMENTS, END, FROM, ID, START, TITLE};
use fasti_policy::{self as policy, amendments, dating};
use jiff::civil::Date;
use serde_json::{Value, json};

#[derive(Clone, Copy)]
pub(super) enum Period {
    /// The terms on this day, in a file without a column for amendments.
    Current(Date),
    Original,
    Amendment(Date),
}

impl Period {
    /// Takes the period out of a row's cells. `empty` names the fields whose cells are empty.
    pub(super) fn take(
        cells: &mut Object,
        empty: &[String],
        today: Date,
    ) -> Result<Self, CommandError> {
        let Some(from) = cells.shift_remove(FROM.name) else {
            let has_column = empty.iter().any(|name| name == FROM.name);
            return Ok(if has_column { Self::Original } else { Self::Current(today) });
        };
        mark_removals(cells);
        Ok(Self::Amendment(dating::day(FROM.name, &from)?))
    }

    /// The day, if the row is an amendment.
    pub(super) fn amendment(self) -> Option<String> {
        if let Self::Amendment(day) = self { Some(day.to_string()) } else { None }
    }

    /// The policy without its amendments, if it has some and the row must correct only the original terms.
    pub(super) fn corrected(self, mut event: Object) -> Option<Object> {
        let terms = event.get_mut(Policy::FIELD)?.as_object_mut()?;
        let had_amendments = terms.shift_remove(AMENDMENTS.member).is_some();
        (had_amendments && matches!(self, Self::Original)).then_some(event)
    }

    /// The values that the row is compared with. `None` if there is no such policy or amendment.
    pub(super) fn fields(self, event: &Object) -> Option<Object> {
        match self {
            Self::Current(day) => policy::published(&amendments::on(event, day)),
            Self::Original => policy::published(event),
            Self::Amendment(day) => {
                let mut fields = policy::amended_fields(amendments::all(event).get(&day)?);
                mark_removals(&mut fields);
                Some(fields)
            }
        }
    }

    /// Whether an empty cell may clear this field. A policy needs its ID, title and first day.
    pub(super) fn can_clear(self, name: &str) -> bool {
        matches!(self, Self::Amendment(_)) || ![ID.name, TITLE.name, START.name].contains(&name)
    }

    /// Turns the changed cells into a payload. Returns the paths of the fields that an amendment loses.
    pub(super) fn make_payload(
        self,
        cells: &mut Object,
        original: &Object,
    ) -> Result<Vec<String>, CommandError> {
        let Self::Amendment(day) = self else { return Ok(Vec::new()) };

        // An empty cell means that the amendment no longer sets the field. `REMOVED` means that it removes the field's value.
        let mut fields = Object::new();
        let mut cleared = Object::new();
        for (name, cell) in std::mem::take(cells) {
            if [START.name, END.name].contains(&name.as_str()) {
                // A copy of the policy's row repeats its dates.
                if cell != *original.get(&name).unwrap_or(&json!("")) {
                    return Err(invalid(
                        &name,
                        "an amendment cannot change this date; edit it in the policy's own row",
                    ));
                }
            } else if cell.is_null() {
                cleared.insert(name, json!(true));
            } else {
                fields.insert(name, if cell == REMOVED { Value::Null } else { cell });
            }
        }

        cells.insert(AMENDMENTS.name.into(), json!({ day.to_string(): fields }));
        Ok(event::flatten(&cleared)?.keys().map(|name| amendments::path_in(day, name)).collect())
    }
}

/// The fields of the original terms, and then of each amendment.
pub(super) fn all(event: &Object) -> Vec<Object> {
    let amended = amendments::all(event).into_values().map(policy::amended_fields);
    policy::published(event).into_iter().chain(amended).collect()
}

/// All fields under their names in a report. They omit the type of the last publication, which alone is no change.
pub(super) fn labeled(event: &Object) -> Object {
    let mut labeled = policy::published(event).unwrap_or_default();
    for (day, fields) in amendments::all(event) {
        let fields = policy::amended_fields(fields).into_iter();
        labeled.extend(fields.map(|(name, value)| (format!("{name} from {day}"), value)));
    }
    labeled
}
