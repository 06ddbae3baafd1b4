//! Each holder of a copy has the current version, or the status names it as behind.
//!
//! A webhook's current version is what its twin without a filter holds, which `agreement` compares with the terms. That of a
//! mailing list or a guest is what a calendar app shows. The only excuse is a status: a policy's at every office, and for any other event the
//! deliveries at the system's office.

use std::collections::BTreeSet;

use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::icalendar::Calendar;
use crate::histories::step::{Actor, Filter, Office, POLICIES, User, Version, policy_uid};
use crate::histories::stored::Terms;
use crate::histories::systems::{GUEST_MAIL, Record, Webhook};
use crate::histories::views::{self, plain, without_label};
use crate::histories::world::{World, items, text};

const WEBHOOK: Fault = Fault(Rule::HoldersAreCurrent, "a webhook with a filter");
const STANDING: Fault = Fault(Rule::HoldersAreCurrent, "a supersession or a stay");
pub(crate) const MAIL: Fault = Fault(Rule::HoldersAreCurrent, "a mailing list");
const GUEST: Fault = Fault(Rule::HoldersAreCurrent, "a guest who was mailed");

/// A copy that differs from the current version.
struct Difference {
    fault: Fault,
    system: String,
    uid: String,
    held: Value,
    current: Value,
}

/// Needs a connected and settled network.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    for office in Office::ALL {
        let mut differences = in_webhooks(world, office);
        differences.extend(in_lists(world, office));
        differences.extend(at_guests(world, office));

        for Difference { fault, system, uid, held, current } in differences {
            if let Some(asked) = silent_office(world, office, &system, &uid) {
                let subject = format!("{asked} does not name {office}'s {system} for {uid}");
                findings.compare(fault, &subject, current.to_string(), held.to_string());
            }
        }
    }
}

/// An office whose status does not name a system as behind.
fn silent_office(world: &mut World, office: Office, system: &str, uid: &str) -> Option<Office> {
    let Some(id) = POLICIES.into_iter().find(|id| policy_uid(id) == uid) else {
        let path = format!("/v1/deliveries?system={system}&limit=1000");
        let listed = world.get(office.operator(), &path);
        let is_named = items(&listed["deliveries"]).iter().any(|row| row["uid"] == uid);
        return (!is_named).then_some(office);
    };

    Office::ALL.into_iter().find(|asked| {
        let status = world.find(asked.operator(), &format!("/v1/status?policy={id}"));
        let policy = &status["policy"];
        let is_missing = items(&policy["missing"]).iter().any(|row| row["system"] == system);
        let mut rows = items(&policy["offices"]).iter().flat_map(|row| items(&row["systems"]));
        let is_unconfirmed = rows.any(|row| row["name"] == system && row["status"] != "confirmed");
        !is_missing && !is_unconfirmed
    })
}

fn in_webhooks(world: &mut World, office: Office) -> Vec<Difference> {
    let listed = world.get(office.operator(), "/v1/subscriptions");
    let names: BTreeSet<&str> =
        items(&listed["subscriptions"]).iter().map(|system| text(&system["name"])).collect();
    let standings = POLICIES.map(|id| (policy_uid(id), standing(world, office, id)));

    let systems = world.systems.borrow();
    let numbered = systems.webhooks.iter().enumerate();
    let webhooks: Vec<(String, &Webhook)> = numbered
        .map(|(number, webhook)| (format!("webhook-{number}"), webhook))
        .filter(|(name, _)| names.contains(name.as_str()))
        .collect();

    let mut differences = Vec::new();
    for (name, webhook) in &webhooks {
        let mut compare = |fault, uid: &str, held: Value, current: Value| {
            if held != current {
                let (system, uid) = (name.clone(), uid.to_owned());
                differences.push(Difference { fault, system, uid, held, current });
            }
        };

        let twin = webhooks.iter().find(|(_, other)| {
            !other.is_filtered()
                && (other.version, other.format) == (webhook.version, webhook.format)
        });
        for uid in webhook.records.keys().filter(|_| webhook.is_filtered()) {
            let current = twin.and_then(|(_, twin)| twin.newest(uid));
            // `filters` checks that the event of another calendar is removed.
            let current = current.filter(|record| webhook.follows_calendar_of(record));
            if let Some((held, current)) = webhook.newest(uid).zip(current) {
                compare(WEBHOOK, uid, summary(held), summary(current));
            }
        }

        // The other versions are canceled then, which `agreement` checks.
        for (uid, standing) in standings.iter().filter(|_| webhook.version == Version::Working) {
            let live = webhook.newest(uid).filter(|record| record.is_live());
            if let Some((held, current)) = live.zip(standing.clone()) {
                compare(STANDING, uid, held.payload()["fasti:status"].clone(), current);
            }
        }
    }
    differences
}

/// The status that a system needs in order to apply a policy today, or not to. `None` outside the policy's days.
fn standing(world: &mut World, office: Office, id: &str) -> Option<Value> {
    let today = world.today();
    let policy = world.find(office.operator(), &format!("/v1/policies/{id}"));
    if policy.is_null() || Terms::adopted(&policy).nearest_day(today) != today {
        return None;
    }

    match text(&views::terms(world, office, id, today)["standing"]) {
        "in_force" => Some(Value::Null),
        standing @ ("superseded" | "suspended") => Some(json!(standing)),
        _ => None,
    }
}

/// What a system acts on. Null for a cancellation.
fn summary(record: &Record) -> Value {
    if !record.is_live() {
        return Value::Null;
    }

    let event = record.event();
    let is_policy = event.get("fasti:policy").is_some();
    let terms = if is_policy { json!(plain(record.payload())) } else { Value::Null };
    let times = ["start", "duration", "recurrenceRules"].map(|name| &event[name]);
    let mut summary = json!([without_label(text(&event["title"])), times, terms]);
    summary.sort_all_objects();
    summary
}

/// Whether a list of an office lacks the version of an event that calendars show there.
pub(super) fn is_outdated_in_list(world: &mut World, office: Office, uid: &str) -> bool {
    in_lists(world, office).iter().any(|difference| difference.uid == uid)
}

/// Whether an office has a filter, and the policy's status names an outdated system there. Such a system can have today's dates
/// and limit, and lack a later amendment or another term.
pub(super) fn is_named_as_filtered_out(world: &mut World, office: Office, policy: &str) -> bool {
    let has_filter = {
        let systems = world.systems.borrow();
        let lists = systems.lists.iter().map(|list| (list.office, &list.filter));
        let webhooks = systems.webhooks.iter().map(|webhook| (webhook.office, &webhook.filter));
        lists.chain(webhooks).any(|(at, filter)| at == office && *filter != Filter::default())
    };
    if !has_filter {
        return false;
    }

    let status = world.find(office.operator(), &format!("/v1/status?policy={policy}"));
    let mut missing = items(&status["policy"]["missing"]).iter();
    missing.any(|row| row["office_name"] == office.to_string() && !row["outdated"].is_null())
}

/// The `limit` in each invitation to a policy that an office's lists hold.
pub(super) fn mailed_limits(world: &World, office: Office, uid: &str) -> Vec<Option<String>> {
    let systems = world.systems.borrow();
    let lists = systems.lists.iter().filter(|list| list.office == office);
    lists.filter_map(|list| list.invitations.get(uid)).map(mailed_limit).collect()
}

fn in_lists(world: &mut World, office: Office) -> Vec<Difference> {
    if world.systems.borrow().lists.iter().all(|list| list.office != office) {
        return Vec::new();
    }
    let today = world.today();
    let app = views::app_calendar(world, Actor(office, User::Rita));
    let policies = POLICIES.map(|id| (policy_uid(id), views::terms(world, office, id, today)));

    let systems = world.systems.borrow();
    let lists = systems.lists.iter().enumerate().filter(|(_, list)| list.office == office);
    let mut differences = Vec::new();
    for (number, list) in lists {
        // Without a filter, the list should have every policy in force.
        let mut uids: BTreeSet<&String> = list.invitations.keys().collect();
        if list.filter == Filter::default() {
            let in_force = policies.iter().filter(|(_, terms)| terms["standing"] == "in_force");
            uids.extend(in_force.map(|(uid, _)| uid));
        }

        for uid in uids {
            let mailed = list.invitations.get(uid);
            let shown = app.values().find(|calendar| calendar.uid() == uid);
            let (held, current) = match policies.iter().find(|(policy, _)| policy == uid) {
                Some((_, terms)) => {
                    let limit = mailed.and_then(mailed_limit);
                    let current_limit = plain(&terms["payload"]).get("limit").map(Value::to_string);
                    (policy(mailed, limit), policy(shown, current_limit))
                }
                None => (upcoming(mailed, today), upcoming(shown, today)),
            };

            if held != current {
                let (system, uid) = (format!("list-{number}"), uid.clone());
                differences.push(Difference { fault: MAIL, system, uid, held, current });
            }
        }
    }
    differences
}

fn at_guests(world: &mut World, office: Office) -> Vec<Difference> {
    if world.systems.borrow().guest_mailer != Some(office) {
        return Vec::new();
    }
    let today = world.today();
    // Only Ann has private meetings.
    let app = views::app_calendar(world, Actor(office, User::Ann));

    let mut differences = Vec::new();
    for (address, invitations) in &world.systems.borrow().guests {
        for (uid, mailed) in invitations {
            let shown = app.values().find(|calendar| calendar.uid() == uid);
            let invited_to = shown.filter(|calendar| calendar.response(address).is_some());
            let held = upcoming(Some(mailed), today);
            let current = upcoming(invited_to, today);

            if held != current {
                let (system, uid) = (GUEST_MAIL.to_owned(), uid.clone());
                differences.push(Difference { fault: GUEST, system, uid, held, current });
            }
        }
    }
    differences
}

/// A policy's days, title, text and limit. Null if it is on no day.
fn policy(calendar: Option<&Calendar>, limit: Option<String>) -> Value {
    let Some(calendar) = calendar.filter(|calendar| !calendar.occurrences().is_empty()) else {
        return Value::Null;
    };
    // Each sentence of a generated text has a marker.
    let words = calendar.description().split("[Fasti] Terms").next().unwrap_or_default();
    let markers = words.split(|letter: char| !letter.is_ascii_alphanumeric());
    let markers: Vec<&str> = markers.filter(|word| word.ends_with("qz")).collect();
    json!([upcoming(Some(calendar), Date::MIN), markers, limit])
}

/// The number in a description's line for the custom field `limit`.
fn mailed_limit(invitation: &Calendar) -> Option<String> {
    let mut lines = invitation.description().split("\\n");
    lines.find_map(|line| line.strip_prefix("limit: ")).map(str::to_owned)
}

/// The occurrences that are still ahead. An invitation asks for attendance, so it says nothing about earlier ones.
fn upcoming(calendar: Option<&Calendar>, today: Date) -> Value {
    let occurrences = calendar.map(Calendar::occurrences).unwrap_or_default();
    let ahead = occurrences.iter().filter(|occurrence| occurrence.end.date() > today);
    ahead
        .map(|ahead| format!("{} to {}: {}", ahead.start, ahead.end, without_label(&ahead.title)))
        .collect()
}
