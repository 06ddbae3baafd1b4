//! Manages secret URLs, and serves read-only iCalendar feeds to apps that can only subscribe. `access::feeds` stores
//! the URLs.
//!
//! A [`Feed`] is one secret URL, of which only the hash is stored. There are three kinds: a calendar's feed, which has no user; a
//! user's own feed, with their events from all calendars; and a URL for Automerge clients, which `automerge` serves.

use std::collections::BTreeMap;

use axum::http::{StatusCode, header};
use axum::{Extension, Json};
use data_encoding::BASE64URL_NOPAD;
use fasti_base::account::Account;
use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_query::{Reader, Viewer};
use fasti_state::rules::names::calendar_title;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::Client;
use crate::access::feeds::{FEEDS_MAX, Feed, NAMED_URLS_MAX, UrlKind, hash};
use crate::guard::audit::{self, Did};
use crate::guard::auth;
use crate::http::conditions::{IfNoneMatch, typed_etag};
use crate::http::extract::{Id, Query, path_segment};
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::{Created, Directive, ETag, ICalendar, NotModified, responses};
use crate::listing::{self, Listing};
use crate::state::{AppState, ServerState};
use crate::v1::login::ClientAddress;

/// How often an app should refresh the feed (RFC 7986, section 5.7).
const REFRESH: &str = "PT15M";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddFeedBody {
    /// The calendar's ID or title, such as `default` or `policies`.
    calendar: String,
}

/// A read-only feed, without its secret.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Feed")]
pub(crate) struct FeedSummary {
    id: String,
    /// The calendar's ID, or `/automerge` for a URL for Automerge clients.
    calendar: String,
    /// The creation time (Unix milliseconds).
    added: i64,
    /// For a personal feed: the user whose events it has. For an Automerge URL: its creator.
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<String>,
    /// For an Automerge URL: whether its clients can edit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    edit: bool,
    /// For an Automerge URL: true if it works. Any other was for the office's own document, and can only be removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    network: bool,
    /// For an Automerge URL: the device or app that it is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FeedList {
    feeds: Vec<FeedSummary>,
    #[serde(flatten)]
    next: Next,
}

/// A new feed, with its secret path.
#[derive(Serialize, JsonSchema)]
pub(crate) struct AddedFeed {
    id: String,
    calendar: String,
    /// The path and query, including the secret: `/feeds/policies.ics?token=...`.
    path: String,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RemovedFeed {
    id: String,
    calendar: String,
}

pub(crate) const LIST: Doc = Doc::new("listFeeds", "List read-only calendar feeds");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<FeedList>, Problem> {
    let summary = |(id, feed): (String, Feed)| FeedSummary {
        id,
        calendar: feed.calendar,
        added: feed.added,
        user: feed.user.map(|author| app.people.name_of(&author)),
        edit: feed.kind.edit,
        network: feed.kind.network,
        name: feed.name,
    };
    let all = app.feeds.list().into_iter().map(summary).collect();
    let (feeds, next) = paging.page(all, |feed| feed.id.clone())?;
    Ok(Json(FeedList { feeds, next }))
}

pub(crate) const ADD: Doc = Doc::new("addFeed", "Create a secret read-only URL for a calendar")
    .details("The URL is shown only in this response.");

pub(crate) async fn add(
    app: AppState,
    JsonObject(AddFeedBody { calendar }): JsonObject<AddFeedBody>,
) -> Result<(Extension<Did>, Created<Json<AddedFeed>>), Problem> {
    let names = super::calendars::names(&app).await?;
    let id = names
        .find(&calendar)
        .map_err(|error| Problem::unprocessable(format!("calendar: {error}")))?;
    let mut added = create(&app, id.to_owned(), None).await?;
    added.warnings.extend(names.namesake_warning(&calendar));
    let done = audit::did(format!("added feed {} of calendar {:?}", added.id, added.calendar));
    Ok((done, Created(Json(added))))
}

/// A user's new personal feed replaces their previous one.
pub(super) async fn create(
    app: &AppState,
    calendar: String,
    user: Option<String>,
) -> Result<AddedFeed, Problem> {
    let Stored { id, secret, .. } =
        store(app, calendar.clone(), user, UrlKind::default(), None).await?;
    let path = format!("/feeds/{}.ics?token={secret}", path_segment(&calendar));
    Ok(AddedFeed { id, calendar, path, warnings: Vec::new() })
}

/// A new feed or Automerge URL.
pub(super) struct Stored {
    pub(super) id: String,
    pub(super) secret: String,
    /// The IDs of those that it has revoked.
    pub(super) replaced: Vec<String>,
}

/// Creates a secret URL, and revokes those that it replaces.
pub(super) async fn store(
    app: &AppState,
    calendar: String,
    user: Option<String>,
    kind: UrlKind,
    name: Option<String>,
) -> Result<Stored, Problem> {
    let mut random = [0; 24];
    getrandom::fill(&mut random).map_err(|_| Problem::unexpected())?;
    let secret = BASE64URL_NOPAD.encode(&random);
    let id = hex::encode(&Sha256::digest(format!("id {secret}"))[..4]);

    let added = jiff::Timestamp::now().as_millisecond();
    let creator = app.handle.viewer.name().to_owned();
    let account = app.people.account(&creator);
    let feed = Feed { calendar, hash: hash(&secret), added, user, creator, kind, name };

    let feeds = app.feeds.clone();
    let handle = app.handle.clone();
    let key = id.clone();
    let storing = tokio::task::spawn_blocking(move || {
        feeds.change(&handle, |feeds| insert(feeds, key, feed, &account))
    });
    let result = storing.await.map_err(|_| Problem::unexpected())?;
    let replaced = result?;
    Ok(Stored { id, secret, replaced })
}

/// Adds a feed that `creator` made, within the limits on their number. Returns the IDs of the feeds that it replaces.
fn insert(
    feeds: &mut BTreeMap<String, Feed>,
    id: String,
    feed: Feed,
    creator: &Account,
) -> Result<Vec<String>, Problem> {
    let replaced = feeds.extract_if(.., |_, old| feed.replaces(old, creator));
    let replaced = Vec::from_iter(replaced.map(|(id, _)| id));

    let named = feeds.values().filter(|old| old.name.is_some() && old.belongs_to(creator));
    if feed.name.is_some() && named.count() >= NAMED_URLS_MAX {
        return Err(Problem::unprocessable(format!(
            "a user can have at most {NAMED_URLS_MAX} named URLs; revoke one, or use its name again"
        )));
    }
    let without_user = feeds.values().filter(|old| old.user.is_none());
    if feed.user.is_none() && without_user.count() >= FEEDS_MAX {
        return Err(Problem::unprocessable(format!(
            "a node can have at most {FEEDS_MAX} feeds; remove one first"
        )));
    }

    feeds.insert(id, feed);
    Ok(replaced)
}

/// The feed that a secret opens. A user's feed works only while the user has access.
pub(crate) fn find(app: &ServerState, calendar: &str, secret: &str) -> Option<Feed> {
    let mut feed = app.feeds.find(calendar, secret)?;
    if let Some(user) = &mut feed.user {
        *user = app.people.feed_user(user, feed.added)?;
    }
    Some(feed)
}

pub(crate) const REMOVE: Doc = Doc::new("removeFeed", "Remove a feed")
    .details("Its URL stops working immediately.")
    .errors(&[404]);

pub(crate) async fn remove(
    app: AppState,
    Id(id): Id,
) -> Result<(Extension<Did>, Json<RemovedFeed>), Problem> {
    let done = audit::did(format!("removed feed {id}"));
    let feeds = app.feeds.clone();
    let handle = app.handle.clone();
    let removed = tokio::task::spawn_blocking(move || {
        feeds.change(&handle, |feeds| match feeds.remove(&id) {
            Some(feed) => Ok(RemovedFeed { id, calendar: feed.calendar }),
            None => {
                let detail = "feed not found at this office; see fasti feed list";
                Err(Problem::new(StatusCode::NOT_FOUND, "unknown-feed", detail))
            }
        })
    });
    let result = removed.await.map_err(|_| Problem::unexpected())?;
    Ok((done, Json(result?)))
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct FeedQuery {
    /// The feed's secret.
    #[schemars(required)]
    pub(super) token: Option<String>,
}

responses! {
    pub(crate) enum FeedResponse {
        Current((Directive, ICalendar)),
        Cached(NotModified<()>),
    }
}

pub(crate) const READ: Doc = Doc::new("readFeed", "Download a calendar feed")
    .details(
        "Returns all the calendar's events in iCalendar format. The token is the only credential.",
    )
    .path("The calendar's ID, followed by `.ics`.")
    .errors(&[404, 429]);

pub(crate) async fn read(
    app: AppState,
    ClientAddress(source): ClientAddress,
    Id(file): Id,
    Query(query): Query<FeedQuery>,
    cached: Result<IfNoneMatch, Problem>,
) -> Result<(ETag, FeedResponse), Problem> {
    let calendar = file.strip_suffix(".ics").unwrap_or(&file).to_owned();
    let secret = query.token.unwrap_or_default();
    let Some(feed) = find(&app, &calendar, &secret).filter(|feed| !feed.is_automerge()) else {
        // Wrong secrets are throttled like wrong tokens. The response does not reveal which calendars exist.
        return Err(auth::wrong(&app, source, || {
            let detail = "feed not found; create one with fasti feed add CALENDAR";
            Problem::new(StatusCode::NOT_FOUND, "unknown-feed", detail)
        }));
    };

    // Feeds omit private details for every viewer.
    let user = feed.user.clone().map(|name| Person { name, role: PersonRole::Reader });
    let client = Client::new(&app.node, user.map_or(Viewer::Office, Viewer::Person));
    let Outline { name, calendars, etag } =
        client.read(move |reader| outline(reader, feed)).await?;
    if cached?.matches(&etag) {
        return Ok((typed_etag(&etag)?, FeedResponse::Cached(NotModified(()))));
    }

    let properties =
        vec![("X-WR-CALNAME", name.clone()), ("NAME", name), ("REFRESH-INTERVAL", REFRESH.into())];
    // Anyone may have the URL, so each event is read as it is shown outside this office.
    let read = |reader: Reader<'_>, uid: &str| reader.item_told(uid);
    // This limits a personal feed to its user's events. Other feeds have no user, and are not limited.
    let only_mine = true;
    let file = listing::file(&client, calendars, only_mine, properties, read).await?;

    // The URL contains a secret, so only the reader's own cache may store the response.
    let private = [(header::CACHE_CONTROL, "private, no-cache")];
    Ok((typed_etag(&etag)?, FeedResponse::Current((private, ICalendar(file)))))
}

/// The facts about a feed that are known before its events are written.
struct Outline {
    name: String,
    /// The IDs of its calendars.
    calendars: Vec<String>,
    /// Changes whenever its content does.
    etag: String,
}

fn outline(reader: Reader<'_>, feed: Feed) -> Result<Outline, Problem> {
    let (name, calendars): (_, Vec<_>) = match &feed.user {
        Some(_) => ("My events".to_owned(), reader.calendars()?.into_keys().collect()),
        None => {
            let about = reader.calendar(&feed.calendar)?.unwrap_or_default();
            (calendar_title(&feed.calendar, &about).to_owned(), vec![feed.calendar])
        }
    };

    // Another release may write the same events differently.
    let mut hash = Sha256::new_with_prefix(env!("CARGO_PKG_VERSION"));
    hash.update(&name);
    let mut listing = Listing::new(calendars.clone(), String::new());
    while let Some((_, head)) = listing.next(reader.with_only_mine(true))? {
        hash.update(format!("\0{}\0{}", head.name, head.etag));
    }
    Ok(Outline { name, calendars, etag: hex::encode(&hash.finalize()[..8]) })
}
