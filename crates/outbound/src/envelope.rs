//! The JSON body of a delivery: a CloudEvent 1.0, or the plain format.
//!
//! Webhooks and brokers send these bodies, which `docs/receiving.md` specifies. Calendars and directories
//! get the event itself, from [`for_calendars`].

use fasti_base::ids::OfficeId;
use fasti_events::status::Status;
use fasti_model::systems::{Delivery, DeliveryState, Format};
use jiff::Timestamp;
use serde_json::{Map, Value, json};

/// CloudEvents' "structured mode": the whole event is in the body.
pub const CONTENT_TYPE: &str = "application/cloudevents+json";

/// Names in `data` that a publisher's field never takes, even when Fasti leaves them out.
const RESERVED: [&str; 7] =
    ["uid", "version", "state", "event", "approval", "fasti:payload", "fasti:conflict"];

/// The media type of a [`body`] in this format.
pub fn content_type(format: Format) -> &'static str {
    match format {
        Format::CloudEvents => CONTENT_TYPE,
        Format::Plain => "application/json",
    }
}

/// The message that a webhook or a broker receives.
pub fn body(format: Format, delivery: &Delivery) -> String {
    match format {
        Format::CloudEvents => cloud_event(delivery).to_string(),
        Format::Plain => plain(delivery).to_string(),
    }
}

/// The message's ID, which is the same for every attempt and replay. It has no dots, which separate the parts of a signed
/// webhook message.
pub fn id(delivery: &Delivery) -> String {
    let (_, office) = delivery.source;
    let office = office.to_string();
    format!("{}-{}", &office[..office.len().min(12)], delivery.version)
}

/// The CloudEvent's `data`. A policy's published fields stand beside Fasti's own, and never replace them.
pub fn data(delivery: &Delivery) -> Map<String, Value> {
    let mut data = Map::new();
    data.insert("uid".into(), json!(delivery.uid));
    data.insert("version".into(), json!(delivery.version));
    data.insert("state".into(), json!(delivery.state.as_str()));
    data.insert("event".into(), Value::Object(delivery.event.clone()));
    if let Some(approval) = &delivery.approval {
        data.insert("approval".into(), approval.clone());
    }
    let fields = delivery.policy.clone().into_iter().flatten();
    data.extend(fields.filter(|(name, _)| !RESERVED.contains(&name.as_str())));
    if let Some(payload) = &delivery.payload {
        data.insert("fasti:payload".into(), json!(payload));
    }
    if delivery.conflict {
        data.insert("fasti:conflict".into(), json!(true));
    }
    data
}

/// The event for calendar apps. It is also canceled if only this system must drop it, like a policy that is no longer
/// approved.
pub fn for_calendars(delivery: &Delivery) -> Map<String, Value> {
    let mut event = delivery.event.clone();
    mark_free(&mut event);
    if delivery.state == DeliveryState::Cancelled {
        Status::cancel(&mut event);
    }
    event
}

/// States that a policy's all-day event blocks no time. Without Fasti's own members, nothing else would show that.
pub fn mark_free(event: &mut Map<String, Value>) {
    if fasti_calendar::ical::is_always_free(event) {
        event.insert("freeBusyStatus".into(), json!("free"));
    }
}

/// The CloudEvent.
pub fn cloud_event(delivery: &Delivery) -> Value {
    let message = json!({
        "specversion": "1.0",
        "id": id(delivery),
        "source": source(delivery),
        "type": delivery.kind,
        "subject": delivery.uid,
        "time": time(delivery.made),
        "datacontenttype": "application/json",
        "data": data(delivery),
    });
    with_extensions(message, delivery)
}

/// The CloudEvent of a subscription's test.
pub fn test_event(id: &str) -> Value {
    json!({
        "specversion": "1.0",
        "id": id,
        "source": "/fasti/test",
        "type": "fasti_test",
        "time": time(Timestamp::now().as_second() * 1000),
        "datacontenttype": "application/json",
        "data": { "message": "This is a test delivery from Fasti." },
    })
}

/// The shape that `POST /v1/publish` accepts, with metadata beside the payload.
fn plain(delivery: &Delivery) -> Value {
    let mut body = json!({
        "type": delivery.kind,
        "payload": delivery.payload.as_ref().unwrap_or(&delivery.event),
        "id": id(delivery),
        "source": source(delivery),
        "time": time(delivery.made),
        "uid": delivery.uid,
        "version": delivery.version,
        "state": delivery.state.as_str(),
        "conflict": delivery.conflict,
        "approval": delivery.approval,
        "event": delivery.event,
    });
    let amendments = fasti_policy::published_amendments(&delivery.event);
    if !amendments.is_empty() {
        body["amendments"] = Value::Object(amendments);
    }
    with_extensions(body, delivery)
}

fn with_extensions(mut message: Value, delivery: &Delivery) -> Value {
    if let Some(changed) = delivery.changed.and_then(|time| Timestamp::from_microsecond(time).ok())
    {
        message["changed"] = json!(changed.to_string());
    }
    if let Some(base) = &delivery.base {
        message["base"] = json!(base);
    }
    message
}

/// The CloudEvent's `source`, which names the network and the delivering office.
pub fn source(delivery: &Delivery) -> String {
    let (_, office) = delivery.source;
    source_with(delivery, office)
}

/// Whether a source names the delivering office, by any of its keys.
pub fn is_own_source(delivery: &Delivery, source: &str) -> bool {
    let (_, current_key) = &delivery.source;
    let mut keys = delivery.source_keys.iter().chain([current_key]);
    keys.any(|key| source_with(delivery, *key) == source)
}

fn source_with(delivery: &Delivery, key: OfficeId) -> String {
    let (network, _) = &delivery.source;
    format!("/fasti/{network}/{key}")
}

fn time(millis: i64) -> String {
    Timestamp::from_millisecond(millis).unwrap_or(Timestamp::UNIX_EPOCH).to_string()
}
