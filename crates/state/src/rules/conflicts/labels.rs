//! The names by which users know the subject of a conflict.

use fasti_events::time_fields::{self, EXCLUDED_RULES, RULES};
use fasti_events::{event, overrides};
use fasti_model::Conflict;
use fasti_policy::fields::DEADLINES;
use fasti_policy::{candidate_id, path_label};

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
