//! Reads every output of a node and compares it with the model.

use std::collections::BTreeMap;
use std::fmt::Debug;

use anyhow::{Context as _, ensure};
use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::Value;

use super::content::Content;
use super::events::{self, EPOCH, Event, Facts, HORIZON, fact};
use super::model::Model;
use super::network::{Network, eventually};
use super::report;
use super::step::{EVERY_OFFICE, OFFICES, PolicyId};
use super::table::{self, Row};

type Comparison = fn(&Network, &Model, usize) -> anyhow::Result<()>;

const OUTPUTS: [(&str, Comparison); 9] = [
    ("the agenda", compare_agenda),
    ("CalDAV", compare_caldav),
    ("the feed", compare_feed),
    ("the report", report::compare),
    ("mail", compare_mail),
    ("the synced calendar", compare_synced_calendar),
    ("the working copy webhook", compare_working_webhook),
    ("the approved webhook", compare_approved_webhook),
    ("the effective webhook", compare_effective_webhook),
];

pub(super) fn compare(network: &Network, model: &Model, offices: &[usize]) -> anyhow::Result<()> {
    for &office in offices {
        for (name, compare) in OUTPUTS {
            compare(network, model, office).context(format!("{name} at {}", OFFICES[office]))?;
        }
    }
    Ok(())
}

/// Like [`compare`], but gives deliveries time to arrive.
pub(super) fn wait_for_match(
    network: &Network,
    model: &Model,
    offices: &[usize],
) -> anyhow::Result<()> {
    for &office in offices {
        for (name, compare) in OUTPUTS {
            eventually(|| compare(network, model, office))
                .context(format!("{name} at {}", OFFICES[office]))?;
        }
    }
    Ok(())
}

/// Checks whether the network settled on the model's decision for one policy.
pub(super) fn compare_decision(
    network: &Network,
    model: &Model,
    id: PolicyId,
) -> anyhow::Result<()> {
    let view = network.node(0).api().get(&format!("/v1/policies/{id}"))?;
    report::compare_standing(id, &model.policies[&id], &view)?;
    EVERY_OFFICE.into_iter().try_for_each(|office| {
        let actual = events::facts(&agenda(network, office)?)?.remove(&id).unwrap_or_default();
        compare_facts(model, id, table::calendar(model, id, office), actual)
    })
}

pub(super) fn compare_synced_calendar(
    network: &Network,
    model: &Model,
    office: usize,
) -> anyhow::Result<()> {
    let text = network.offices[office].synced.resources().concat();
    compare_calendar(model, office, &Event::from_icalendar(&text)?)
}

fn compare_agenda(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    compare_calendar(model, office, &agenda(network, office)?)
}

fn agenda(network: &Network, office: usize) -> anyhow::Result<Vec<Event>> {
    let range = format!("from={EPOCH}&to={}", HORIZON + 1.day());
    let path = format!("/v1/events?expand=true&version=effective&limit=10000&{range}");
    Event::from_agenda(&network.node(office).api().get(&path)?)
}

fn compare_caldav(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let query = "<d:prop><c:calendar-data/></d:prop>\
                 <c:filter><c:comp-filter name=\"VCALENDAR\"/></c:filter>";
    let response = network.offices[office].caldav.ask("REPORT", "1", "c:calendar-query", query)?;
    ensure!(response.status == 207, "{response:?}");
    let events = Event::from_icalendar(&response.body.replace("&#13;", ""))?;
    // A calendar app shows a cancellation only if the event is still there.
    for (id, policy) in &model.policies {
        let mut versions = policy.approved.iter().chain([&policy.working]);
        if matches!(table::row(policy), Row::ProposalRejected | Row::Withdrawn)
            && versions.all(|content| content.is_active_at(office))
        {
            ensure!(events.iter().any(|event| event.uid == id.uid()), "{id} is missing");
        }
    }
    compare_calendar(model, office, &events)
}

fn compare_feed(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let text = network.node(office).api().text(&network.offices[office].feed_path)?;
    ensure!(text.starts_with("BEGIN:VCALENDAR"), "{text}");
    compare_calendar(model, office, &Event::from_icalendar(&text)?)
}

/// A mail client keeps the invitation with the highest SEQUENCE (RFC 5546, 2.1.5).
fn compare_mail(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let mut events = Vec::new();
    for invitation in network.offices[office].mailbox.invitations() {
        events.extend(Event::from_icalendar(&invitation)?);
    }
    events.sort_by_key(|event| event.sequence);
    let latest: BTreeMap<_, _> =
        events.into_iter().map(|event| (event.uid.clone(), event)).collect();
    compare_calendar(model, office, &latest.into_values().collect::<Vec<_>>())
}

fn compare_calendar(model: &Model, office: usize, events: &[Event]) -> anyhow::Result<()> {
    let mut actual = events::facts(events)?;
    for &id in model.policies.keys() {
        let expected = table::calendar(model, id, office);
        compare_facts(model, id, expected, actual.remove(&id).unwrap_or_default())?;
    }
    ensure!(actual.is_empty(), "unknown policies: {actual:?}");
    Ok(())
}

fn compare_facts(
    model: &Model,
    id: PolicyId,
    mut expected: Facts,
    mut actual: Facts,
) -> anyhow::Result<()> {
    let policy = &model.policies[&id];
    if table::note_is_optional(policy) {
        for facts in [&mut expected, &mut actual] {
            facts.retain(|known| *known != fact::pending());
        }
    }
    let only_in = |one: &Facts, other: &Facts| -> Facts {
        one.iter().filter(|fact| !other.contains(fact)).take(6).cloned().collect()
    };
    ensure!(
        expected == actual,
        "{id} is {:?}\n  missing:    {:?}\n  unexpected: {:?}\n  model: {policy:?}",
        table::row(policy),
        only_in(&expected, &actual),
        only_in(&actual, &expected)
    );
    Ok(())
}

fn compare_working_webhook(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let deliveries = network.offices[office].working_webhook.latest();
    for (&id, policy) in &model.policies {
        let expected = Some(&policy.working).filter(|content| content.is_active_at(office));
        same(id, "content", expected, delivered(deliveries.get(&id.uid()))?.as_ref())?;
    }
    Ok(())
}

fn compare_approved_webhook(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let deliveries = network.offices[office].approved_webhook.latest();
    for (&id, policy) in &model.policies {
        let is_approved = policy.adopted().is_some();
        let expected = table::effective(model, id, office).filter(|_| is_approved);
        // The terms still name a deadline that a successor cancels.
        let deadline = policy.approved.as_ref().and_then(|content| content.deadline);
        let expected = expected.map(|content| Content { deadline, ..content });
        same(id, "content", expected, delivered(deliveries.get(&id.uid()))?)?;
    }
    Ok(())
}

fn compare_effective_webhook(
    network: &Network,
    model: &Model,
    office: usize,
) -> anyhow::Result<()> {
    let deliveries = network.offices[office].effective_webhook.latest();
    let mut events = Vec::new();
    for &id in model.policies.keys() {
        let delivery = deliveries.get(&id.uid());
        let terms =
            |content: Content| (content.first, content.last, content.meeting, content.audience);
        let expected = table::effective(model, id, office).map(terms);
        same(id, "terms", expected, delivered(delivery)?.map(terms))?;
        if let Some(data) = delivery.filter(|data| data["state"] != "cancelled") {
            events.push(Event::from_policy(&data["event"])?);
        }
    }
    // Programs read meetings and deadlines from the policy's terms.
    let mut actual = events::facts(&events)?;
    for &id in model.policies.keys() {
        let mut expected = table::calendar(model, id, office);
        expected.retain(|fact| !fact.starts_with("meeting") && !fact.starts_with("deadline"));
        compare_facts(model, id, expected, actual.remove(&id).unwrap_or_default())?;
    }
    Ok(())
}

/// The content of a delivery, or `None` if it is a cancellation. All its dates must describe one version.
fn delivered(data: Option<&Value>) -> anyhow::Result<Option<Content>> {
    let Some(data) = data.filter(|data| data["state"] != "cancelled") else { return Ok(None) };
    let content = Content::parse(&data["event"])?;
    // Subscribers get the publisher's way of saying "no end".
    let day = |name: &str| data[name].as_str()?.parse().ok().filter(|day| *day != Date::MAX);
    let is_consistent = Event::from_policy(&data["event"])?.days()
        == Some((content.first, content.last_shown()))
        && (day("start_date"), day("end_date")) == (Some(content.first), content.last)
        && data["title"].as_str().is_some_and(|title| content.title.ends_with(title));
    ensure!(is_consistent, "a delivery mixes versions: {data}");
    Ok(Some(content))
}

pub(super) fn same<T: PartialEq + Debug>(
    id: PolicyId,
    name: &str,
    expected: T,
    actual: T,
) -> anyhow::Result<()> {
    ensure!(expected == actual, "{id}'s {name}\n  expected: {expected:?}\n  actual:   {actual:?}");
    Ok(())
}
