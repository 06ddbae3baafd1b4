//! Divides an event in Microsoft 365 or Google into the parts that a write sets. Attendees are never among them.
//!
//! A write's seal has a digest of each part, such as the title, the time or one occurrence. A part must therefore have the
//! same value before the write and after reading it back.

use serde_json::{Value, json};

use super::event::{Event, Fields};
use super::{Service, teams};
use crate::remote::parts::{Parts, TIME, occurrence, squeezed};

/// `None` if the service cannot store the event.
pub(super) fn of(event: &Event, service: &impl Service) -> Option<Parts> {
    let mut parts = of_fields(&event.main);

    // A service has its own spelling of a rule, and may use another name for the zone.
    let zone = event.main.zone.as_ref().map(|_| "Etc/UTC".to_owned());
    let body = service.body(&Fields { zone, ..event.main.clone() }).ok()?;
    parts.insert("recurrenceRules".into(), json!(body.get("recurrence")));

    parts.extend(event.main.recurrence.added.iter().map(|id| (occurrence(id), json!("added"))));
    for (id, fields) in &event.changed {
        let value = match fields {
            Some(fields) => difference(fields, &event.main.at(*id)),
            None => json!("excluded"),
        };
        parts.insert(occurrence(id), value);
    }
    Some(parts)
}

/// The parts in which an occurrence differs from the regular one, or null if there are none.
fn difference(occurrence: &Fields, regular: &Fields) -> Value {
    let regular = of_fields(regular);
    let mut own = of_fields(occurrence);
    own.retain(|name, value| regular.get(name) != Some(value));
    if own.is_empty() { Value::Null } else { json!(own) }
}

fn of_fields(fields: &Fields) -> Parts {
    let text = |text: &str| json!(Some(squeezed(text)).filter(|text| !text.is_empty()));
    let times = [fields.start, fields.end].map(|local| {
        let moment = fields.clock().and_then(|zone| zone.to_timestamp(local));
        moment.map_or_else(|| local.to_string(), |moment| moment.to_string())
    });
    let parts = [
        ("title", text(&fields.title)),
        ("description", text(&teams::without_instructions(&fields.description))),
        ("locations", text(&fields.location)),
        (TIME, json!(times)),
        ("freeBusyStatus", json!(fields.is_free.then_some("free"))),
        // Outlook has one field for both, in which free time wins.
        ("status", json!((fields.is_tentative && !fields.is_free).then_some("tentative"))),
        ("privacy", json!(fields.privacy)),
    ];
    parts.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}
