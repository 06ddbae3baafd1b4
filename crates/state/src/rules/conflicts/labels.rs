//! The names by which users know the subject of a conflict.

use fasti_events::time_fields::{self, EXCLUDED_RULES, RULES};
use fasti_events::{event, overrides};
use fasti_model::Conflict;
use fasti_policy::amendments::{ORIGINAL, locate};
use fasti_policy::fields::DEADLINES;
use fasti_policy::{candidate_id, marks, path_label, paths};

/// The subject of a conflict in the users' words, such as "Dates".
pub fn of(conflict: &Conflict) -> String {
    match conflict {
        Conflict::Field { uid, path } => of_field(uid, path),
        Conflict::Time { id, .. } if !id.is_empty() => of_occurrence("Time", id),
        Conflict::Time { uid, .. } if candidate_id(uid).is_some() => "Dates".into(),
        Conflict::Time { .. } => "Time".into(),
        Conflict::Dropped { id, .. } => of_occurrence("Status", id),
        Conflict::Orphan { id, .. } => of_occurrence("Occurrence", id),
        Conflict::Split { .. } => "Series".into(),
        Conflict::Guest { .. } => "Guest".into(),
        Conflict::Canceled { .. } => "Status".into(),
        Conflict::Moved { .. } | Conflict::Booking { .. } => "Booking".into(),
        Conflict::Policy { .. } => "Approval".into(),
        Conflict::Fork { .. } => "History".into(),
    }
}

/// The field at a stored path in the users' words.
pub fn of_field(uid: &str, path: &str) -> String {
    if let Some((id, field)) = overrides::recurrence_id(path).zip(overrides::field_of(path)) {
        return of_occurrence(&of_event_field(field), id);
    }
    if let Some(id) = overrides::recurrence_id(path) {
        return of_occurrence("Occurrence", id);
    }
    if DEADLINES.rest_of(path).is_some()
        && let Some(name) = event::keys(path).nth(2)
    {
        return format!("Deadline {name}");
    }
    if candidate_id(uid).is_some()
        && let Some(label) = path_label(path)
    {
        return label;
    }
    of_event_field(path)
}

/// The code for the subject of a conflict, if it is a common one of a whole event.
pub fn code(conflict: &Conflict) -> Option<&'static str> {
    match conflict {
        Conflict::Field { path, .. } => match path.split('/').next()? {
            member if time_fields::OF_OCCURRENCE.contains(&member) => Some("time"),
            "title" => Some("title"),
            "description" => Some("description"),
            "status" | "progress" => Some("status"),
            "locations" => Some("location"),
            _ => None,
        },
        Conflict::Time { id, .. } if !id.is_empty() => None,
        Conflict::Time { uid, .. } if candidate_id(uid).is_some() => Some("dates"),
        Conflict::Time { .. } => Some("time"),
        Conflict::Canceled { .. } => Some("status"),
        _ => None,
    }
}

/// The name in a payload of a policy's field at a stored path.
pub fn payload_field(uid: &str, path: &str) -> Option<String> {
    // A mark only describes an edit, such as the removal of an amendment, and has no name in a payload.
    if candidate_id(uid).is_none() || marks::is_mark(path) {
        return None;
    }
    paths::of_stored(path).map(|name| paths::split(&name).1.to_owned())
}

/// The first day of the amendment that has a stored path.
pub fn amendment(path: &str) -> Option<String> {
    let (day, _) = locate(path)?;
    (day != ORIGINAL).then(|| day.to_string())
}

/// For example, "Time on 2027-05-03". A recurrence ID starts with its day.
fn of_occurrence(label: &str, id: &str) -> String {
    format!("{label} on {}", id.get(..10).unwrap_or(id))
}

fn of_event_field(path: &str) -> String {
    let member = path.split('/').next().unwrap_or(path);
    let label = match member {
        _ if time_fields::OF_OCCURRENCE.contains(&member) => "Time",
        RULES | EXCLUDED_RULES => "Recurrence",
        "title" => "Title",
        "description" => "Description",
        "status" | "progress" => "Status",
        "locations" => "Location",
        "virtualLocations" => "Meeting link",
        "participants" => "Guest",
        "links" => "Link",
        "alerts" => "Reminder",
        "color" => "Color",
        "priority" => "Priority",
        "privacy" => "Privacy",
        "freeBusyStatus" => "Availability",
        "fasti:calendar" => "Calendar",
        _ => path,
    };
    label.to_owned()
}
