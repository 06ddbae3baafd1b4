//! The text of a mail about duties, such as a conflict or a sign-off.

use std::fmt::Write as _;

use fasti_api::{Duty, DutyKind, Ended};
use fasti_calendar::Zone;
use fasti_calendar::encoding::one_line;
use fasti_model::command::{ConflictKind, ConflictView, Decision};
use jiff::Timestamp;
use serde_json::Value;

/// The number of free times that are suggested for a displaced booking.
const CHOICES_MAX: usize = 3;
/// The length at which one side of a conflict is cut off.
const VALUE_CHARS_MAX: usize = 200;

/// One duty in a notice.
#[derive(Clone, PartialEq)]
pub(super) struct NoticeDuty {
    /// Each key is mailed once. A sign-off has a new key for each reminder.
    pub(super) key: String,
    pub(super) kind: DutyKind,
    pub(super) subject: String,
    pub(super) text: String,
    pub(super) link: String,
}

impl NoticeDuty {
    pub(super) fn of(duty: Duty, zone: &Zone) -> Self {
        let action = match duty.kind {
            DutyKind::SignOff if duty.days_left < Some(0) => "Sign-off overdue",
            DutyKind::SignOff => "Sign-off due",
            DutyKind::Revise if duty.ended == Some(Ended::Retracted) => "Retracted",
            DutyKind::Revise if duty.ended.is_some() => "Discarded",
            DutyKind::Revise if !duty.overruled.is_empty() => "Overruled",
            DutyKind::Revise => "Rejected",
            DutyKind::Repair if duty.expires.is_some() => "Replace API token",
            DutyKind::Repair => "Integration failing",
            _ => "Needs a decision",
        };
        let title = one_line(&duty.title);
        let mut text = format!("{title}\n  {}\n", one_line(&duty.summary));
        if duty.kind == DutyKind::Resolve
            && let Some(conflict) = &duty.conflict
        {
            text.push_str(&sides(conflict, zone));
        }
        let key = duty.id + &duty.days_left.map(reminder).unwrap_or_default();
        let subject = format!("{action}: {title}");
        Self { key, kind: duty.kind, subject, text, link: duty.link }
    }

    pub(super) fn without_details(self) -> Self {
        let text = "An event has a conflict. Open it to see the details.\n".into();
        Self { subject: "Needs a decision".into(), text, ..self }
    }
}

/// The subject and body of a notice. `web_url` is the node's address, if it serves the web UI.
pub(super) fn message(items: &[&NoticeDuty], web_url: Option<&str>) -> (String, String) {
    let subject = match items {
        [only] => only.subject.clone(),
        _ => format!("{} items need your attention", items.len()),
    };
    let mut body = String::new();
    for item in items {
        body.push_str(&item.text);
        body.extend(web_url.map(|url| format!("  {url}{}\n", item.link)));
        body.push('\n');
    }
    body.extend(web_url.map(|url| format!("All open items: {url}/#/today\n")));
    (subject, body)
}

/// Names the latest reminder of a sign-off: a week before its due date, a day before, the day after, and then weekly.
fn reminder(days_left: i64) -> String {
    match days_left {
        8.. => String::new(),
        2..=7 => " week".into(),
        0..=1 => " day".into(),
        _ => format!(" overdue {}", (-days_left - 1) / 7),
    }
}

fn sides(conflict: &ConflictView, zone: &Zone) -> String {
    let ConflictView { values, choices, .. } = conflict;
    let mut text = String::new();
    for value in values {
        let shown = describe(conflict.kind, &value.value, zone);
        let who = signer(&value.name, value.person.as_deref());
        let is_revocation = value.decision == Some(Decision::Withdrawn);
        let act = if is_revocation { "revoked" } else { value.what.as_str() };
        let _ = writeln!(text, "  - {}", one_line(&format!("{who}: {shown} ({act})")));
    }
    if conflict.kind == ConflictKind::Booking {
        let free =
            choices.iter().filter_map(|choice| choice.keep.as_str()?.parse::<Timestamp>().ok());
        let free = free.filter(|start| *start > Timestamp::now()).take(CHOICES_MAX);
        let free: Vec<String> = free.map(|start| local_time(start, zone)).collect();
        if !free.is_empty() {
            let _ = writeln!(text, "  Next available: {}", free.join("; "));
        }
    }
    text
}

/// One side of a conflict. Bookings and schedules are JSON objects, which mail shows in words.
fn describe(kind: ConflictKind, value: &Value, zone: &Zone) -> String {
    let start = value["start"].as_str().and_then(|start| start.parse().ok());
    match (kind, value["title"].as_str(), start) {
        (ConflictKind::Booking, Some(title), Some(start)) => {
            format!("{title}, {}", local_time(start, zone))
        }
        _ => match value["summary"].as_str().or(value.as_str()) {
            Some(text) => excerpt(text),
            None if value.is_null() => "no value".into(),
            None if value.is_object() || value.is_array() => "their version".into(),
            None => value.to_string(),
        },
    }
}

fn excerpt(text: &str) -> String {
    let start: String = text.chars().take(VALUE_CHARS_MAX).collect();
    if start.len() < text.len() { start + "..." } else { start }
}

fn local_time(time: Timestamp, zone: &Zone) -> String {
    format!("{} {}", zone.to_local(time).strftime("%a, %b %-d, %H:%M"), zone.name())
}

fn signer(office: &str, person: Option<&str>) -> String {
    person.map_or_else(|| office.to_owned(), |person| format!("{person} ({office})"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn sign_offs_are_recalled_before_and_after_the_due_date() {
        let days = (-16..60).rev().filter(|left| reminder(*left) != reminder(left + 1));
        assert_eq!(Vec::from_iter(days), [7, 1, -1, -8, -15]);
    }

    #[test]
    fn the_sides_of_a_conflict_are_described_without_json() {
        let booking = json!({ "title": "Review", "uid": "a", "start": "2027-05-15T12:00:00Z" });
        let zone = Zone::iana("Pacific/Auckland").unwrap();
        let describe = |kind, value: &Value| describe(kind, value, &zone);
        let text = describe(ConflictKind::Booking, &booking);
        assert_eq!(text, "Review, Sun, May 16, 00:00 Pacific/Auckland");
        let schedule = json!({ "start": "2027-05-15T12:00:00", "summary": "all day" });
        assert_eq!(describe(ConflictKind::Field, &schedule), "all day");
        assert_eq!(describe(ConflictKind::Field, &json!("Room 2")), "Room 2");
        assert_eq!(describe(ConflictKind::Field, &json!(12)), "12");
        assert_eq!(describe(ConflictKind::Dispute, &json!({ "a/b": 1 })), "their version");
    }
}
