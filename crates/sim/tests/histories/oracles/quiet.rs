//! An echo writes nothing, and traffic stops.

use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, GATHERINGS, Office, POLICIES, ROOM_ADDRESS, User, policy_uid};
use crate::histories::views;
use crate::histories::world::{World, items, text};

pub(crate) const SAVE_WITH_ROOM: &str = "an app's unchanged save of an event that invites a room";
pub(crate) const SAVE_WITH_GUESTS: &str = "an app's unchanged save of a meeting with guests";
const IDLE_SECONDS: u32 = 12;

/// Needs a connected and settled network.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    let before = world.writes();
    world.wait(IDLE_SECONDS);
    findings.compare(
        Fault(Rule::TrafficStops, "an idle network"),
        "entries and deliveries",
        before,
        world.writes(),
    );

    echo_deliveries(world, findings);

    let by = Actor(Office::Boston, User::Bob);
    for (path, object) in views::app_calendar(world, by) {
        let input = match object.response(ROOM_ADDRESS) {
            Some(_) => SAVE_WITH_ROOM,
            None if GATHERINGS.contains(&object.uid()) && object.has_guests() => SAVE_WITH_GUESTS,
            None => "an app's unchanged save",
        };
        echo(world, input, &path, findings, |world| {
            world.request(
                by,
                &format!("PUT {path}"),
                &[("content-type", "text/calendar")],
                object.to_string(),
            );
        });
    }
    for uid in POLICIES.map(policy_uid) {
        let event = world.find(by, &format!("/v1/events/{uid}"));
        if !event.is_null() {
            echo(world, "an unchanged PUT", &uid, findings, |world| {
                world.send(by, &format!("PUT /v1/events/{uid}"), &event);
            });
        }
    }
    echo(world, "a synced calendar's reformatting", "every item", findings, |world| {
        for server in world.systems.borrow_mut().calendars.values_mut() {
            server.reformat();
        }
        world.settle();
    });
}

pub(crate) fn echo(
    world: &mut World,
    input: &'static str,
    subject: &str,
    findings: &mut Findings,
    send: impl FnOnce(&mut World),
) {
    let before = world.network.entries();
    send(world);
    if world.network.entries() != before {
        world.settle();
        let change = last_change_of_event(world);
        let uid = text(&change["uids"][0]);
        let edit =
            world.find(Office::Core.operator(), &format!("/v1/events/{uid}/history?limit=1"));
        findings
            .add(Fault(Rule::TrafficStops, input), format!("{subject}\n  wrote to {uid}: {edit}"));
    }
}

/// A system that echoes an outdated record is sent the current one. Its office may then sign a receipt, and nothing else.
fn echo_deliveries(world: &mut World, findings: &mut Findings) {
    let input = "a system's echo";
    let (entries, deliveries) = world.writes();
    let last_change = last_change_of_event(world);

    for (office, body) in unedited_deliveries(world) {
        echo(world, input, &body.to_string(), findings, |world| {
            world.send(office.operator(), "POST /v1/publish", &body);
        });
    }
    world.wait(IDLE_SECONDS);

    let fault = Fault(Rule::TrafficStops, input);
    findings.compare(fault, "The last change", last_change, last_change_of_event(world));
    let (entries_after, deliveries_after) = world.writes();
    if deliveries_after == deliveries {
        findings.compare(fault, "The entries without a delivery", entries, entries_after);
    }
}

/// Null if there is none.
fn last_change_of_event(world: &mut World) -> Value {
    let changes = world.get(Office::Core.operator(), "/v1/changes");
    let of_events =
        items(&changes["changes"]).iter().filter(|change| change["uids"][0].is_string());
    of_events.max_by_key(|change| change["number"].as_u64()).cloned().unwrap_or_default()
}

/// Each system's oldest and newest delivery of each policy, unless the system has changed it.
fn unedited_deliveries(world: &World) -> Vec<(Office, Value)> {
    let mut all = Vec::new();
    for webhook in &world.systems.borrow().webhooks {
        for records in POLICIES.iter().filter_map(|id| webhook.records.get(&policy_uid(id))) {
            let edited = Vec::from_iter(
                records
                    .iter()
                    .filter(|record| record.edits.is_some())
                    .map(|record| &record.body["base"]),
            );
            let ends = records.first().into_iter().chain(records.last());
            let echoes = ends.filter(|record| {
                record.body["base"].is_string() && !edited.contains(&&record.body["base"])
            });
            all.extend(echoes.map(|record| (webhook.office, record.body.clone())));
        }
    }
    all
}
