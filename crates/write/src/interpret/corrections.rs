//! Directs the edits of a correction to the periods that supply their fields.

use fasti_base::error::Object;
use fasti_events::event::{FieldEdits, Leaf};
use fasti_policy::amendments;
use fasti_policy::carry::forward;
use fasti_policy::fields::TITLE;
use jiff::civil::Date;
use serde_json::Value;

/// Each edit goes to the period that supplies its field on `day`, or on a later `first` day that the same write sets.
///
/// A policy starts in March, and an amendment sets its title from April. A write that delays it until May and corrects the title changes
/// the amendment, because the original title never applies. A text stays in its period, and its changed sentences are carried forward.
pub(super) fn direct(
    event: &Object,
    edits: FieldEdits,
    day: Date,
    first: Option<Date>,
) -> FieldEdits {
    let Some(first) = first.filter(|first| *first > day) else {
        return amendments::correct(event, edits, day);
    };

    let (carried, plain): (FieldEdits, FieldEdits) =
        edits.into_iter().partition(|(path, leaf)| is_carried(path, leaf.as_ref()));
    let mut directed = amendments::correct(event, carried, day);
    directed.extend(amendments::correct(event, plain, first));
    directed
}

/// A title has no sentences that an amendment's own title could take over.
fn is_carried(path: &str, leaf: Option<&Leaf>) -> bool {
    let Some((_, name)) = amendments::locate(path) else { return false };
    let value = leaf.map_or(Value::Null, Leaf::to_json);
    name != TITLE.name && forward::is_carried(name, &value)
}
