//! Sample events for the current week, so that the demo's web UI has content and open decisions.
//!
//! `fasti demo --keep` calls [`fill`] after its last act. The first node plays the core platform, which approves
//! policies.

use std::sync::LazyLock;

use fasti_calendar::Zone;
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Node};

/// ID, title and color.
const CALENDARS: [(&str, &str, &str); 4] = [
    ("staff", "Staff", "#2f7de1"),
    ("sports", "Sports", "#1f9d63"),
    ("finance", "Finance", "#e08a1e"),
    ("public", "Public", "#8b5cd6"),
];

const HALL: &str = "Town hall";
const HARBOR: &str = "Harbor room";

/// The weekly events: days after Monday, start, minutes, title, calendar.
const WEEKLY: [(i64, &str, u32, &str, &str); 11] = [
    (0, "08:30", 15, "Stand-up", "staff"),
    (0, "10:00", 90, "Coaches’ meeting", "sports"),
    (0, "13:00", 60, "Payroll", "finance"),
    (1, "09:00", 120, "Office hours for clubs", "public"),
    (1, "12:00", 60, "Team lunch", "staff"),
    (2, "08:30", 15, "Stand-up", "staff"),
    (2, "09:30", 150, "Grant interviews", "finance"),
    (3, "08:00", 90, "Gym inspection", "sports"),
    (3, "11:00", 60, "Press briefing", "public"),
    (4, "08:30", 15, "Stand-up", "staff"),
    (4, "10:30", 90, "Swimming lessons", "sports"),
];

/// A sample policy. Days count from this week's Monday.
struct Policy {
    id: &'static str,
    title: &'static str,
    text: &'static str,
    /// Its first and last day.
    days: (i64, i64),
    sign_off_due: i64,
    /// The name and day of a deadline.
    deadline: (&'static str, i64),
    /// How many nodes have not signed off.
    missing_sign_offs: usize,
}

const PARK_HOURS: &str = "\
# Purpose

This policy sets when parks are open, and what staff do at closing time.

# Hours

Parks open at 6 AM and close at 9 PM.

Lighted courts may stay open **one hour longer** for a booked league game.

# Closing

1. Announce the closing 15 minutes ahead.
2. Check the restrooms and playgrounds.
3. Lock the gates, and record the time.";

const POLICIES: [Policy; 5] = [
    Policy {
        id: "SNOW",
        title: "Snow Closure",
        text: "Outdoor courts close when two inches have fallen.",
        days: (-40, 60),
        sign_off_due: 14,
        deadline: ("Signs posted", 2),
        missing_sign_offs: 0,
    },
    Policy {
        id: "CHECK",
        title: "Background Checks for Coaches",
        text: "Every coach passes a background check before working with children. The form is at https://example.org/checks.",
        days: (-21, 344),
        sign_off_due: -3,
        deadline: ("Rosters due", 25),
        missing_sign_offs: 1,
    },
    Policy {
        id: "PARK",
        title: "Park Hours",
        text: PARK_HOURS,
        days: (-14, 180),
        sign_off_due: 16,
        deadline: ("Website updated", 4),
        missing_sign_offs: 0,
    },
    Policy {
        id: "POOL",
        title: "Lifeguard Certification",
        text: "Each pool has two certified lifeguards on duty while it is open.",
        days: (45, 410),
        sign_off_due: 39,
        deadline: ("Training complete", 32),
        missing_sign_offs: 2,
    },
    Policy {
        id: "GEAR",
        title: "Equipment Grants",
        text: "Clubs get half of what they spend on children’s gear.",
        days: (21, 110),
        sign_off_due: 30,
        deadline: ("Applications due", 53),
        missing_sign_offs: 0,
    },
];

/// Writes the samples, at several offices. The core platform is left with an amendment to approve, and a displaced booking.
pub(crate) fn fill(cluster: &Cluster) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let office = &cluster.nodes[1];
    let (zone, today) = local_day();
    let monday = today - today.weekday().to_monday_zero_offset().days();
    let week = Week { zone, monday };

    week.add_calendars_and_series(cluster)?;
    week.propose_policies(office)?;

    let tomorrow = today.tomorrow()?;
    let booking = |room: &str, start: &str, title: &str, calendar: &str| {
        let event = week.event(tomorrow, start, 60, title, calendar);
        json!({ "resource": room, "zone": week.zone, "event": event })
    };
    for room in [HALL, HARBOR] {
        post(office, "/v1/resources", &json!({ "name": room }))?;
    }
    post(office, "/v1/bookings", &booking(HARBOR, "13:00", "Board meeting", "staff"))?;
    post(office, "/v1/bookings", &booking(HALL, "16:00", "Hearing on park hours", "public"))?;
    cluster.wait_until_equal()?;
    // It overlaps the board meeting, and its booker chooses to wait for the room.
    post(core, "/v1/bookings?confirm=true", &booking(HARBOR, "13:30", "Budget review", "finance"))?;

    approve_and_sign_off(cluster)?;
    week.propose_amendment(office)?;
    cluster.wait_until_equal()?;
    Ok(())
}

/// The current week, in the demo's zone.
struct Week {
    zone: String,
    monday: Date,
}

impl Week {
    /// The day that is this many days after Monday.
    fn date(&self, days: i64) -> String {
        (self.monday + days.days()).to_string()
    }

    fn event(&self, day: Date, start: &str, minutes: u32, title: &str, calendar: &str) -> Value {
        json!({
            "@type": "Event", "title": title, "fasti:calendar": calendar,
            "start": format!("{day}T{start}:00"), "timeZone": self.zone, "duration": format!("PT{minutes}M"),
        })
    }

    /// The series began four weeks ago, and the offices take turns writing them.
    fn add_calendars_and_series(&self, cluster: &Cluster) -> anyhow::Result<()> {
        for (id, title, color) in CALENDARS {
            let calendar = json!({ "title": title, "color": color });
            cluster.nodes[0].api().send("PATCH", &format!("/v1/calendars/{id}"), &calendar)?;
        }

        let writers = cluster.nodes.iter().cycle();
        for ((day, start, minutes, title, calendar), node) in WEEKLY.into_iter().zip(writers) {
            let first_day = self.monday - 4.weeks() + day.days();
            let mut series = self.event(first_day, start, minutes, title, calendar);
            series["recurrenceRules"] =
                json!([{ "@type": "RecurrenceRule", "frequency": "weekly" }]);
            post(node, "/v1/events", &series)?;
        }
        Ok(())
    }

    fn propose_policies(&self, office: &Node) -> anyhow::Result<()> {
        for Policy { id, title, text, days, sign_off_due, deadline, .. } in POLICIES {
            let (first_day, last_day) = days;
            let (deadline_name, deadline_day) = deadline;
            let payload = json!({
                "policy_id": id, "title": title, "description": text,
                "start_date": self.date(first_day), "end_date": self.date(last_day),
                "fasti:implement_by": self.date(sign_off_due), "fasti:deadlines": { deadline_name: self.date(deadline_day) },
            });
            post(office, "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))?;
            post(office, &format!("/v1/policies/{id}/propose"), &json!({}))?;
        }
        Ok(())
    }

    /// Proposes later park hours, from four weeks ahead.
    fn propose_amendment(&self, office: &Node) -> anyhow::Result<()> {
        let amendment = json!({
            "policy_id": "PARK", "fasti:from": self.date(28), "fasti:implement_by": self.date(25), "fasti:review": "proposal",
            "description": PARK_HOURS.replace("9 PM", "11 PM"),
        });
        post(office, "/v1/publish", &json!({ "type": "policy_update", "payload": amendment }))?;
        Ok(())
    }
}

/// The core platform approves every policy. The sign-offs that are missing are those of the last offices.
fn approve_and_sign_off(cluster: &Cluster) -> anyhow::Result<()> {
    for Policy { id, .. } in POLICIES {
        post(&cluster.nodes[0], &format!("/v1/policies/{id}/approve"), &json!({}))?;
    }
    cluster.wait_until_equal()?;

    for Policy { id, missing_sign_offs, .. } in POLICIES {
        for node in cluster.nodes.iter().rev().skip(missing_sign_offs) {
            post(node, &format!("/v1/policies/{id}/sign-off"), &json!({}))?;
        }
    }
    Ok(())
}

/// The demo's zone, and the current day there. A host on UTC says nothing about its user, so it gets a zone of the offices.
pub(crate) fn local_day() -> (String, Date) {
    let system = crate::args::Zone::here();
    let name = system.as_ref().map(crate::args::Zone::as_str);
    let name = name.filter(|name| *name != "UTC" && !name.starts_with("Etc/"));
    let zone = Zone::iana(name.unwrap_or("America/Chicago")).unwrap_or_else(Zone::utc);
    (zone.name().to_owned(), zone.to_local(Timestamp::now()).date())
}

/// A day before the demo began. It stays the same if the demo runs past midnight.
pub(crate) fn days_ago(days: i64) -> String {
    static FIRST_DAY: LazyLock<Date> = LazyLock::new(|| local_day().1);
    (*FIRST_DAY - days.days()).to_string()
}

fn post(node: &Node, path: &str, body: &Value) -> anyhow::Result<Value> {
    node.api().send("POST", path, body)
}
