//! Lists and previews the deliveries to subscriptions.

use std::collections::BTreeMap;

use axum::Json;
use fasti_base::error::CommandError;
use fasti_model::command::{
    self, DeliveriesQuery, DeliveryStatus, DeliveryView, Subscriptions, Unconfirmed,
    UnconfirmedView,
};
use fasti_model::lists::{ListDeliveries, Page};
use fasti_model::systems::SubscriptionId;
use fasti_outbox::confirmed_deliveries;
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::http::response::responses;
use crate::listing::text;
use crate::state::AppState;
use crate::v1::subscriptions::{NAME, find, redact};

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
    app: AppState,
    Query(ListQuery { office, system, uid, status, after, limit }): Query<ListQuery>,
) -> Result<DeliveriesResponse, Problem> {
    if let Some(office) = office {
        let (deliveries, more) = app.handle.ask(Unconfirmed { office }).await?;
        return Ok(DeliveriesResponse::OfOffice(Json(UnconfirmedList { deliveries, more })));
    }

    let limit = limit.unwrap_or(PAGE).clamp(1, PAGE_MAX);
    let after = after.as_deref().map(parse_cursor).transpose()?;
    let page = local_page(&app, DeliveriesQuery { system, uid, status, after, limit }).await?;

    let next = page.next.map(|(subscription, uid)| format!("{subscription}/{uid}"));
    let deliveries = titled(&app, page.items).await?;
    Ok(DeliveriesResponse::Local(Json(DeliveryPage { deliveries, next })))
}

async fn local_page(
    app: &AppState,
    query: DeliveriesQuery,
) -> Result<Page<DeliveryView, (SubscriptionId, String)>, Problem> {
    if query.status == Some(DeliveryStatus::Confirmed) {
        return confirmed(app, query).await;
    }
    let queued = app.handle.ask(ListDeliveries { query: query.clone() }).await?;
    if query.uid.is_none() || query.status.is_some() {
        return Ok(queued);
    }

    // For one event, the list also has the subscriptions that have confirmed it. A queued delivery replaces a confirmed one.
    let limit = query.limit;
    let done = confirmed(app, query).await?;
    let has_more = queued.next.is_some() || done.next.is_some();
    let mut by_subscription = BTreeMap::new();
    for view in done.items.into_iter().chain(queued.items) {
        by_subscription.insert(view.subscription, view);
    }

    let cursor = |view: &DeliveryView| (view.subscription, view.uid.clone());
    let mut page = Page::cut(by_subscription.into_values().collect(), limit, cursor);
    if has_more {
        page.next = page.items.last().map(cursor);
    }
    Ok(page)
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
    app: AppState,
    Id((system, uid)): Id<(String, String)>,
) -> Result<Json<DeliveryPreview>, Problem> {
    let request = command::Delivery { system: system.clone(), uid: uid.clone() };
    let (subscription, delivery) = app.handle.ask(request).await?;

    let query = DeliveriesQuery {
        system: Some(subscription.id.to_string()),
        uid: Some(delivery.uid.clone()),
        limit: 1,
        ..DeliveriesQuery::default()
    };
    let listed = app.handle.ask(ListDeliveries { query }).await?.items;
    let view = titled(&app, listed).await?.pop();
    // The system may have confirmed it between the two requests.
    let view = view.ok_or(CommandError::NotOwed { system, uid })?;

    let (kind, body) = app.handle.services().targets.preview(&subscription.target, &delivery);
    Ok(Json(DeliveryPreview { delivery: view, content_type: kind, body }))
}

/// Adds the events' titles, and redacts the errors of the subscriptions whose details the caller may not see.
async fn titled(
    app: &AppState,
    mut deliveries: Vec<DeliveryView>,
) -> Result<Vec<Delivery>, Problem> {
    let mut visible = app.handle.ask(Subscriptions).await?;
    visible.retain(|subscription| !redact::applies_to(&app.handle.viewer, &subscription.url));
    for delivery in &mut deliveries {
        if !visible.iter().any(|subscription| subscription.id == delivery.subscription) {
            delivery.problem = delivery.problem.as_deref().map(redact::problem);
        }
    }

    let add_titles = |reader: Reader<'_>| {
        let titled = deliveries.into_iter().map(|delivery| {
            let event = reader.event(&delivery.uid)?.map(|view| view.event).unwrap_or_default();
            let title = text(&event, "title").unwrap_or(&delivery.uid).to_owned();
            Ok(Delivery { delivery, title })
        });
        titled.collect()
    };
    app.handle.read(add_titles).await
}

async fn confirmed(
    app: &AppState,
    query: DeliveriesQuery,
) -> Result<Page<DeliveryView, (SubscriptionId, String)>, Problem> {
    let systems = match query.system.clone() {
        Some(system) => vec![find(app, system).await?],
        None => app.handle.ask(Subscriptions).await?,
    };
    app.handle.read(move |reader| Ok(confirmed_deliveries(reader, systems, &query)?)).await
}

/// Parses `after`: the previous page's last subscription ID in hex, a slash, and a UID.
fn parse_cursor(text: &str) -> Result<(SubscriptionId, String), Problem> {
    if let Some((id, uid)) = text.split_once('/')
        && let Ok(id) = u64::from_str_radix(id, 16)
    {
        return Ok((SubscriptionId(id), uid.to_owned()));
    }
    Err(invalid("after", "expected the value of \"next\" from the previous page"))
}
