//! Converts a component's VALARMs (RFC 5545, section 3.6.6) to JSCalendar alerts (RFC 8984, section 4.5.2).
//!
//! `reading` stores the alerts in the event, and `kept` preserves each alarm's original lines under the same ID.

use serde_json::{Value, json};

use super::properties::{hashed, is_id};
use crate::ical::lines::Component;
use crate::ical::values;

/// The most alarms of a component that are converted. The others are only preserved.
const ALARMS_MAX: usize = 64;

/// An alarm in both forms.
pub(in crate::ical) struct Alarm<'a> {
    /// Its key in the event's `alerts`.
    pub(in crate::ical) id: String,
    pub(in crate::ical) component: &'a Component,
    pub(super) alert: Value,
}

/// The alarms that can be converted, with distinct IDs.
pub(in crate::ical) fn alarms(component: &Component) -> Vec<Alarm<'_>> {
    let mut found: Vec<Alarm<'_>> = Vec::new();
    let all = component.components.iter().filter(|inner| inner.name == "VALARM");
    for alarm in all.take(ALARMS_MAX) {
        let Some(alert) = alert(alarm) else { continue };
        let mut id = preferred_id(alarm);
        while found.iter().any(|other| other.id == id) {
            id.push('_');
        }
        found.push(Alarm { id, component: alarm, alert });
    }
    found
}

/// The alarm's UID (RFC 9074, section 4), or else a hash of when and how it rings.
fn preferred_id(alarm: &Component) -> String {
    let value = |name: &str| alarm.line(name).map(|line| line.value.trim()).unwrap_or_default();
    let uid = value("UID");
    if is_id(uid) {
        return uid.to_owned();
    }
    hashed(&format!("{}/{}", value("TRIGGER"), value("ACTION").to_ascii_uppercase()))
}

/// `None` unless the trigger is a duration or a time in UTC (RFC 5545, section 3.8.6.3).
fn alert(alarm: &Component) -> Option<Value> {
    let line = alarm.line("TRIGGER")?;
    let trigger = if let Some(duration) = values::duration(&line.value) {
        let offset =
            if duration.is_negative { format!("-{}", duration.length) } else { duration.length };
        let mut trigger = json!({"@type": "OffsetTrigger", "offset": offset});
        if line.param("RELATED").is_some_and(|anchor| anchor.eq_ignore_ascii_case("END")) {
            trigger["relativeTo"] = json!("end");
        }
        trigger
    } else {
        let when = values::when(&line.value).filter(|when| when.is_utc)?;
        json!({"@type": "AbsoluteTrigger", "when": format!("{}Z", values::local(when.at))})
    };

    let mut alert = json!({"@type": "Alert"});
    alert["trigger"] = trigger;
    if alarm.line("ACTION").is_some_and(|line| line.value.trim().eq_ignore_ascii_case("EMAIL")) {
        alert["action"] = json!("email");
    }
    let acknowledged = alarm.line("ACKNOWLEDGED").and_then(|line| values::when(&line.value));
    if let Some(at) = acknowledged.filter(|when| when.is_utc) {
        alert["acknowledged"] = json!(format!("{}Z", values::local(at.at)));
    }
    Some(alert)
}
