//! Gives a departing user's meetings to another user, who becomes their organizer (`NewOrganizer`).
//!
//! This module finds both users and the events that have not ended. The core hands them over in one command. The
//! result can reveal private events to the operator, so the audit log names those.

use axum::{Extension, Json};
use fasti_base::account::Account;
use fasti_base::error::Condition;
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningKind, WarningLists};
use fasti_events::address;
use fasti_model::command::{
    HandOver, HandOverOutcome, HandedEvent, PrivateHandOver, Subscriptions, UserAddresses,
};
use fasti_model::systems::TargetKind;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::people::{PeopleError, User};
use crate::guard::audit::{self, Did};
use crate::guard::private_access;
use crate::http::conditions::{self, Precondition};
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

/// The new organizer.
pub(super) struct NewOrganizer {
    pub(super) address: String,
    /// Their author name, if they are a user of this office.
    pub(super) author: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HandOverBody {
    /// The new organizer: a user's name or ID, or the address of a user at any office.
    to: String,
    /// The default is `keep`.
    private: Option<PrivateHandOver>,
    /// List the events and change nothing.
    #[serde(default)]
    dry_run: bool,
}

/// The result of handing over a user's events.
#[derive(Serialize, JsonSchema)]
pub(crate) struct HandedOver {
    /// The new organizer's address.
    to: String,
    /// Sorted by UID.
    events: Vec<HandedEvent>,
    /// After a dry run: the `If-Match` value with which the request hands over exactly these events, or none.
    etag: String,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
}

pub(crate) const HAND_OVER: Doc = Doc::new("handOver", "Give a user's meetings to another user")
    .details("Replaces the organizer of each meeting that has not ended, and sets one on the user's public events that have none. Responses and rooms stay. The user may be disabled or removed. Repeating the request is safe.")
    .errors(&[404, 422]);

pub(crate) async fn hand_over(
    app: AppState,
    Id(name): Id,
    Precondition(condition): Precondition,
    JsonBody(body): JsonBody<HandOverBody>,
) -> Result<(Extension<Did>, Json<HandedOver>), Problem> {
    let from = app
        .people
        .change(move |people| people.resolve_any(&name)?.ok_or(PeopleError::Unknown))
        .await?;
    let successor = successor(&app, &from, &body.to).await?;
    let to = successor.address.clone();
    let private = body.private.unwrap_or_default();
    let warning = mail_warning(&app, &from.account).await?;

    let events = run(&app, &from.account, successor, private, body.dry_run, condition).await?;
    let count = events.iter().filter(|event| event.outcome != HandOverOutcome::Kept).count();

    let action = if body.dry_run { "previewed handing over" } else { "handed over" };
    let access = describe_access(&app, &events, body.dry_run).await?;
    let done = audit::did(format!(
        "{action} {count} events of {} to {to}; private events: {private:?}{access}",
        from.label()
    ));
    let warnings = if count > 0 { Vec::from_iter(warning) } else { Vec::new() };
    let etag = HandedEvent::etag(&events);
    Ok((done, Json(HandedOver { to, events, etag, warnings })))
}

/// Names the private events of a result for the audit log.
async fn describe_access(
    app: &AppState,
    events: &[HandedEvent],
    dry_run: bool,
) -> Result<String, Problem> {
    let mut listed = Vec::new();
    let mut changed = Vec::new();
    for event in events {
        if dry_run || event.outcome == HandOverOutcome::Kept {
            listed.push(event.uid.clone());
        } else {
            changed.push(event.uid.clone());
        }
    }

    let mut text = String::new();
    for (verb, uids) in [("; listed", listed), ("; changed", changed)] {
        let access = app.handle.read(move |reader| private_access::describe(&reader, verb, &uids));
        text.extend(access.await?);
    }
    Ok(text)
}

/// Mailed invitations keep their first organizer, because apps reject updates from another.
async fn mail_warning(app: &AppState, from: &Account) -> Result<Option<Warning>, Problem> {
    let subscriptions = app.handle.ask(Subscriptions).await?;
    let sends_mail = subscriptions
        .iter()
        .any(|subscription| TargetKind::from_scheme(&subscription.url) == Some(TargetKind::Mail));
    if !sends_mail {
        return Ok(None);
    }

    let mailbox =
        address::of_account(from, "").into_iter().find(|own| !address::is_of_network(own));
    Ok(mailbox.map(|mailbox| {
        Warning::new(WarningKind::Remainder, format!("guests who were invited by mail still reply to {mailbox}, unless the mail subscription has the option replies; forward that mailbox"))
    }))
}

/// Hands over each of a user's events that has not ended, and returns the result for each.
pub(super) async fn run(
    app: &AppState,
    from: &Account,
    NewOrganizer { address, author }: NewOrganizer,
    private: PrivateHandOver,
    dry_run: bool,
    condition: Condition,
) -> Result<Vec<HandedEvent>, Problem> {
    let account = from.clone();
    let uids = app
        .handle
        .read(move |reader| Ok::<_, Problem>(reader.events_of(&account, Timestamp::now())?));
    let uids = Vec::from_iter(uids.await?);

    let request =
        HandOver { uids, from: from.clone(), address, author, private, dry_run, condition };
    app.handle.ask(request).await.map_err(|error| conditions::problem("the user's events", error))
}

/// Finds the user whom `text` names: one of this office who can edit meetings, or else one of another office.
async fn successor(app: &AppState, from: &User, text: &str) -> Result<NewOrganizer, Problem> {
    let office = app.address_name().await?;
    let typed = address::in_uri(text);
    let has_address = |user: &User| {
        user.removed.is_none() && address::of_account(&user.account, &office).contains(&typed)
    };
    let local =
        app.people.current(text).ok().or_else(|| app.people.list().into_iter().find(has_address));

    let addresses = match &local {
        Some(user) if user.account.id() == from.account.id() => {
            return Err(invalid("to", "expected another user"));
        }
        Some(user) if user.is_disabled() => {
            return Err(invalid("to", format!("{} is disabled", user.label())));
        }
        Some(user) if user.role < PersonRole::Staff => {
            return Err(invalid(
                "to",
                format!("{} is a reader, and cannot edit meetings", user.label()),
            ));
        }
        Some(user) => address::of_account(&user.account, &office),
        None => app.handle.ask(UserAddresses { addresses: vec![typed] }).await?.concat(),
    };

    let Some(address) = addresses.into_iter().next() else {
        return Err(invalid(
            "to",
            format!("no user at this office has the name or address {text:?}"),
        ));
    };
    Ok(NewOrganizer { address, author: local.map(|user| user.account.author().to_owned()) })
}
