//! A working week around today, so that whoever opens a page of the demo finds something to look at and to decide.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Node};

/// Id, title and colour.
const CALENDARS: [(&str, &str, &str); 4] = [
    ("staff", "Staff", "#2f7de1"),
    ("sports", "Sports", "#1f9d63"),
    ("finance", "Finance", "#e08a1e"),
    ("public", "Public", "#8b5cd6"),
];

const HALL: &str = "Town hall";
const HARBOR: &str = "Harbor room";

/// What takes place every week: days after Monday, start, minutes, title, calendar.
const WEEKLY: [(i64, &str, u32, &str, &str); 11] = [
    (0, "08:30", 15, "Stand-up", "staff"),
    (0, "10:00", 90, "Coaches’ round", "sports"),
    (0, "13:00", 60, "Payroll", "finance"),
    (1, "09:00", 120, "Open door for clubs", "public"),
    (1, "12:00", 60, "Team lunch", "staff"),
    (2, "08:30", 15, "Stand-up", "staff"),
    (2, "09:30", 150, "Grant interviews", "finance"),
    (3, "08:00", 90, "Gym inspection", "sports"),
    (3, "11:00", 60, "Press hour", "public"),
    (4, "08:30", 15, "Stand-up", "staff"),
    (4, "10:30", 90, "Swimming lessons", "sports"),
];

/// Number, title, first and last day after Monday, text. The last one waits for approval.
const POLICIES: [(&str, &str, i64, i64, &str); 3] = [
    ("SNOW", "Snow Closure", -40, 60, "Outdoor courts close when five centimetres have fallen."),
    ("PARK", "Park Hours", 2, 180, "Parks open at six, and close an hour after sunset."),
    ("GEAR", "Equipment Grants", 21, 110, "Clubs get half of what they spend on children’s gear."),
];

/// Writes it, at several offices. The core platform is left with a policy to approve, and a room that it has lost.
pub(crate) fn fill(cluster: &Cluster) -> anyhow::Result<()> {
    let (core, office) = (&cluster.nodes[0], &cluster.nodes[1]);
    let zone = TimeZone::system();
    let now = zone.to_datetime(Timestamp::now());
    let zone = zone.iana_name().unwrap_or("Etc/UTC");
    let monday = now.date() - now.weekday().to_monday_zero_offset().days();
    let event = |day: Date, start: &str, minutes: u32, title: &str, calendar: &str| {
        json!({
            "@type": "Event", "title": title, "fasti:calendar": calendar,
            "start": format!("{day}T{start}:00"), "timeZone": zone, "duration": format!("PT{minutes}M"),
        })
    };

    for (id, title, color) in CALENDARS {
        let calendar = json!({ "title": title, "color": color });
        core.api().send("PATCH", &format!("/v1/calendars/{id}"), &calendar)?;
    }
    let writers = cluster.nodes.iter().cycle();
    for ((day, start, minutes, title, calendar), node) in WEEKLY.into_iter().zip(writers) {
        let mut series = event(monday - 4.weeks() + day.days(), start, minutes, title, calendar);
        series["recurrenceRules"] = json!([{ "@type": "RecurrenceRule", "frequency": "weekly" }]);
        post(node, "/v1/events", &series)?;
    }
    for (id, title, first, last, text) in POLICIES {
        let payload = json!({
            "policy_id": id, "title": title, "description": text,
            "start_date": (monday + first.days()).to_string(), "end_date": (monday + last.days()).to_string(),
        });
        post(office, "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))?;
        post(office, &format!("/v1/policies/{id}/propose"), &json!({}))?;
    }

    let tomorrow = now.date().tomorrow()?;
    let book = |node: &Node, room: &str, start: &str, title: &str, calendar: &str| {
        let event = event(tomorrow, start, 60, title, calendar);
        post(node, "/v1/bookings", &json!({ "resource": room, "zone": zone, "event": event }))
    };
    for room in [HALL, HARBOR] {
        post(office, "/v1/resources", &json!({ "name": room }))?;
    }
    book(office, HARBOR, "13:00", "Board meeting", "staff")?;
    book(office, HALL, "16:00", "Hearing on park hours", "public")?;
    cluster.wait_until_equal()?;

    book(core, HARBOR, "13:30", "Budget round", "finance")?;
    for (id, ..) in &POLICIES[..POLICIES.len() - 1] {
        post(core, &format!("/v1/policies/{id}/approve"), &json!({}))?;
    }
    cluster.wait_until_equal()?;
    Ok(())
}

fn post(node: &Node, path: &str, body: &Value) -> anyhow::Result<Value> {
    node.api().send("POST", path, body)
}
