//! Lists and previews deliveries to external systems.

use axum::Json;
use axum::extract::State;
use fasti_core::command::{
    self, DeliveriesQuery, DeliveryStatus, DeliveryView, SubscriptionView, Subscriptions,
    Unconfirmed, UnconfirmedView,
};
use fasti_core::outbox::{Confirmed, SubscriptionId, confirmed, confirmed_after};
use fasti_core::{CommandError, Reader};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::responses;
use crate::listing::text;
use crate::state::AppState;
use crate::v1::subscriptions::{NAME, find, invalid, redact};

const PAGE: usize = 100;
const PAGE_MAX: usize = 1000;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// An office's name or key. Lists the oldest unconfirmed deliveries of its systems, and ignores all other parameters.
    office: Option<String>,
    /// Only deliveries to this subscription, by name or ID.
    system: Option<String>,
    /// Only deliveries of this event.
    uid: Option<String>,
    /// By default, confirmed deliveries are listed only with `uid`.
    status: Option<DeliveryStatus>,
    /// The `next` value of the previous page.
    after: Option<String>,
    /// The page size, which is capped at 1,000.
    #[schemars(extend("default" = PAGE))]
    limit: Option<usize>,
}

/// The delivery of an event to an external system.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Delivery {
    #[serde(flatten)]
    delivery: DeliveryView,
    /// The event's title, or its UID if it has none.
    title: String,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DeliveryPage {
    /// Sorted by subscription and event.
    deliveries: Vec<Delivery>,
    /// The `after` value for the next page. Null on the last page.
    next: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct UnconfirmedList {
    deliveries: Vec<UnconfirmedView>,
    /// The number of further unconfirmed deliveries.
    more: u64,
}

responses! {
    pub(crate) enum DeliveriesResponse {
        Local(Json<DeliveryPage>),
        OfOffice(Json<UnconfirmedList>),
    }
}

pub(crate) const DELIVERIES: Doc =
    Doc::new("listDeliveries", "List deliveries to external systems")
        .outcomes(&[(
            200,
            "This node's deliveries, or with `office` the unconfirmed deliveries that it reports.",
        )])
        .errors(&[404, 422]);

pub(crate) async fn deliveries(
    State(app): State<AppState>,
    Query(asked): Query<ListQuery>,
) -> Result<DeliveriesResponse, Problem> {
    if let Some(office) = asked.office {
        return unconfirmed(&app, office).await;
    }
    let limit = asked.limit.unwrap_or(PAGE).clamp(1, PAGE_MAX);
    let after = asked.after.as_deref().map(place).transpose()?;
    if asked.status == Some(DeliveryStatus::Confirmed) {
        return all_confirmed(&app, &asked, after, limit).await;
    }
    let query = DeliveriesQuery {
        system: asked.system.clone(),
        uid: asked.uid.clone(),
        status: asked.status,
        after,
        limit,
    };
    let (mut deliveries, more) = app.handle.ask(query).await?;
    if asked.uid.is_some() && asked.status.is_none() {
        let is_owed =
            |it: &DeliveryView| deliveries.iter().any(|owed| owed.subscription == it.subscription);
        let confirmed = rows(&app, &asked, None, limit).await?;
        let confirmed: Vec<_> = confirmed.into_iter().filter(|it| !is_owed(it)).collect();
        deliveries.extend(confirmed);
    }
    page(&app, deliveries, more).await
}

/// What systems of any office have not confirmed.
async fn unconfirmed(app: &AppState, office: String) -> Result<DeliveriesResponse, Problem> {
    let (deliveries, more) = app.handle.ask(Unconfirmed { office }).await?;
    Ok(DeliveriesResponse::OfOffice(Json(UnconfirmedList { deliveries, more })))
}

/// A delivery and the message that its next attempt would send.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DeliveryPreview {
    #[serde(flatten)]
    delivery: Delivery,
    content_type: &'static str,
    /// The message, such as a CloudEvent or an iCalendar object.
    body: String,
}

pub(crate) const DELIVERY_OF: Doc =
    Doc::new("readDelivery", "Preview an unconfirmed delivery").path(NAME).errors(&[404]);

pub(crate) async fn delivery_of(
    State(app): State<AppState>,
    Id((system, uid)): Id<(String, String)>,
) -> Result<Json<DeliveryPreview>, Problem> {
    let asked = command::Delivery { system: system.clone(), uid: uid.clone() };
    let (subscription, delivery) = app.handle.ask(asked).await?;
    let query = DeliveriesQuery {
        system: Some(subscription.id.to_string()),
        uid: Some(delivery.uid.clone()),
        limit: 1,
        ..DeliveriesQuery::default()
    };
    let view = titled(&app, app.handle.ask(query).await?.0).await?.pop();
    // The system may have confirmed it between the two requests.
    let view = view.ok_or(CommandError::NotOwed { system, uid })?;
    let (kind, body) = app.handle.services().targets.preview(&subscription.target, &delivery);
    Ok(Json(DeliveryPreview { delivery: view, content_type: kind, body }))
}

async fn all_confirmed(
    app: &AppState,
    asked: &ListQuery,
    after: Option<(SubscriptionId, String)>,
    limit: usize,
) -> Result<DeliveriesResponse, Problem> {
    let mut deliveries = rows(app, asked, after, limit + 1).await?;
    let more = deliveries.len() > limit;
    deliveries.truncate(limit);
    page(app, deliveries, more).await
}

async fn page(
    app: &AppState,
    deliveries: Vec<DeliveryView>,
    more: bool,
) -> Result<DeliveriesResponse, Problem> {
    let last = deliveries.last().filter(|_| more);
    let next = last.map(|it| format!("{}/{}", it.subscription, it.uid));
    let deliveries = titled(app, deliveries).await?;
    Ok(DeliveriesResponse::Local(Json(DeliveryPage { deliveries, next })))
}

async fn titled(
    app: &AppState,
    mut deliveries: Vec<DeliveryView>,
) -> Result<Vec<Delivery>, Problem> {
    let mut visible = app.handle.ask(Subscriptions).await?;
    visible.retain(|subscription| !redact::applies_to(&subscription.url));
    for delivery in &mut deliveries {
        if !visible.iter().any(|subscription| subscription.id == delivery.subscription) {
            delivery.problem = delivery.problem.as_deref().map(redact::problem);
        }
    }
    let titled = |reader: Reader<'_>| {
        let titled = deliveries.into_iter().map(|mut delivery| {
            let event = reader.event(&delivery.uid)?.map(|it| it.event).unwrap_or_default();
            if reader.hides(&delivery.uid)? {
                (delivery.uid, delivery.problem) = ("(confidential)".into(), None);
            }
            let title = text(&event, "title").unwrap_or(&delivery.uid).to_owned();
            Ok(Delivery { delivery, title })
        });
        titled.collect()
    };
    app.handle.read(titled).await
}

/// What was confirmed, as the disk has it.
async fn rows(
    app: &AppState,
    asked: &ListQuery,
    after: Option<(SubscriptionId, String)>,
    limit: usize,
) -> Result<Vec<DeliveryView>, Problem> {
    let mut systems = app.handle.ask(Subscriptions).await?;
    systems.sort_by_key(|it| it.id);
    if let Some(system) = &asked.system {
        let only = find(app, system.clone()).await?.id;
        systems.retain(|it| it.id == only);
    }
    let mut deliveries = Vec::new();
    for system in systems {
        let after = match &after {
            Some((id, _)) if system.id < *id => continue,
            Some((id, uid)) if system.id == *id => uid.clone(),
            _ => String::new(),
        };
        let room = limit - deliveries.len();
        let (id, uid) = (system.id, asked.uid.clone());
        let read = move |Reader(disk): Reader<'_>| {
            Ok::<_, Problem>(match uid {
                Some(uid) => confirmed(disk, id, &uid)?.map(|row| (uid, row)).into_iter().collect(),
                None => confirmed_after(disk, id, &after, room)?,
            })
        };
        let found = app.handle.read(read).await?;
        deliveries.extend(found.into_iter().map(|(uid, row)| delivery(&system, uid, row)));
    }
    Ok(deliveries)
}

fn delivery(system: &SubscriptionView, uid: String, row: Confirmed) -> DeliveryView {
    DeliveryView {
        subscription: system.id,
        system: system.name.clone(),
        uid,
        version: row.version,
        kind: row.kind,
        status: DeliveryStatus::Confirmed,
        state: row.state,
        attempts: row.attempts,
        since: None,
        next: None,
        confirmed_at: Some(row.at),
        applied: row.applied,
        problem: None,
    }
}

/// Where the page before ended: a subscription and a uid.
fn place(text: &str) -> Result<(SubscriptionId, String), Problem> {
    let parts = text.split_once('/');
    let id = parts.and_then(|it| u64::from_str_radix(it.0, 16).ok());
    match (id, parts) {
        (Some(id), Some((_, uid))) => Ok((SubscriptionId(id), uid.to_owned())),
        _ => Err(invalid("after", "expected the value of \"next\" from the previous page")),
    }
}
