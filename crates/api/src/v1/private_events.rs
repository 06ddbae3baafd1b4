//! Lists a user's private and confidential events without their text, so that an operator can place a legal hold on one.

use axum::{Extension, Json};
use fasti_base::account::Account;
use fasti_base::disk::DiskError;
use fasti_events::parsed::Event;
use fasti_events::schedule;
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::Serialize;

use crate::access::people::PeopleError;
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

/// A private or confidential event, without its text.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PrivateEvent {
    uid: String,
    /// The local start of its first occurrence. Null for a task without a date.
    start: Option<String>,
    /// The time zone of `start`. Null for an all-day or floating event.
    time_zone: Option<String>,
    /// Whether it lasts whole days.
    all_day: bool,
    /// Whether it is a series.
    recurs: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PrivateEventList {
    /// Sorted by `start`.
    events: Vec<PrivateEvent>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc =
    Doc::new("listPrivateEvents", "List a user's private events, without their text")
        .details(
            "For a legal hold on one of them. It includes confidential and past events, and the user may be removed. The audit \
             log records the request.",
        )
        .errors(&[404]);

pub(crate) async fn list(
    app: AppState,
    Id(name): Id,
    paging: Paging,
) -> Result<(Extension<Did>, Json<PrivateEventList>), Problem> {
    let user = app
        .people
        .change(move |people| people.resolve_any(&name)?.ok_or(PeopleError::Unknown))
        .await?;
    let account = user.account;
    let read = move |reader: Reader<'_>| Ok::<_, Problem>(events_of(&reader, &account)?);
    let mut all = app.handle.read(read).await?;

    all.sort_by_cached_key(PrivateEvent::key);
    let (events, next) = paging.page(all, PrivateEvent::key)?;

    let uids: Vec<String> = events.iter().map(|event| event.uid.clone()).collect();
    let done = audit::did(format!("listed private events {}", audit::uids(&uids)));
    Ok((done, Json(PrivateEventList { events, next })))
}

fn events_of(reader: &Reader<'_>, account: &Account) -> Result<Vec<PrivateEvent>, DiskError> {
    // The caller's own reader does not find a confidential event.
    let office = Reader::office(reader.disk());
    let mut events = Vec::new();
    for uid in office.private_events_of(account)? {
        if let Some(view) = office.event(&uid)? {
            events.push(PrivateEvent::of(uid, &Event::new(view.event)));
        }
    }
    Ok(events)
}

impl PrivateEvent {
    fn of(uid: String, event: &Event) -> Self {
        Self {
            uid,
            start: schedule::anchor(event.object()).map(|start| start.to_string()),
            time_zone: event.schedule().time_zone().map(str::to_owned),
            all_day: event.schedule().is_all_day(),
            recurs: event.schedule().has_rules(),
        }
    }

    fn key(&self) -> String {
        format!("{}\0{}", self.start.as_deref().unwrap_or_default(), self.uid)
    }
}
