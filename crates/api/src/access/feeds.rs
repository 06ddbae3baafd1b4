//! The secret URLs of calendar feeds and Automerge clients. Only hashes are stored, so a leaked list grants no access.
//!
//! Each URL is stored as a [`Feed`], which has one of three forms:
//!
//! | Form | `calendar` | `user` |
//! |---|---|---|
//! | A calendar's iCalendar feed | Its ID | None |
//! | A personal feed | A fixed name for its file | The user whose events it has |
//! | An Automerge URL | [`AUTOMERGE`] | Its creator, or none for the node's token |

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use axum::http::StatusCode;
use fasti_base::account::Account;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use crate::Handle;
use crate::http::problem::Problem;

/// Far above what an office needs. Each change stores the whole list.
pub(crate) const FEEDS_MAX: usize = 1000;
/// The limit on one user's named Automerge URLs.
pub(crate) const NAMED_URLS_MAX: usize = 16;

/// Stands in for the calendar in a URL for Automerge clients. Calendar IDs have no slash.
pub(crate) const AUTOMERGE: &str = "/automerge";

/// A feed, apart from its secret.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Feed {
    pub(crate) calendar: String,
    /// SHA-256 of the secret. The secret is random, so a slow hash is not needed.
    pub(crate) hash: String,
    /// Milliseconds since 1970.
    pub(crate) added: i64,
    /// For a personal feed: the user whose own events it has, from all calendars. For an Automerge URL: its creator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) user: Option<String>,
    /// The author name of the user who created it.
    #[serde(default)]
    pub(crate) creator: String,
    #[serde(flatten)]
    pub(crate) kind: UrlKind,
    /// For an Automerge URL: the device or app that it is for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) name: Option<String>,
}

/// The kind of an Automerge URL.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct UrlKind {
    /// Whether it accepts drafts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) edit: bool,
    /// False in a stored URL of the office's own document, which release 0.8 had. Such a URL opens nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) network: bool,
}

impl Feed {
    /// Whether creating it, as the user with this account, revokes an older one. For example, Ann's new Automerge URL named
    /// "phone" revokes her earlier one of that name and kind, but not Bob's, and not her "laptop".
    pub(crate) fn replaces(&self, old: &Self, account: &Account) -> bool {
        let is_replaceable = match self.user {
            Some(_) => old.belongs_to(account),
            // Without a user, any number of unnamed URLs can exist side by side.
            None => old.user.is_none() && old.name.is_some(),
        };
        let is_same_kind =
            old.is_automerge() == self.is_automerge() && old.kind.edit == self.kind.edit;
        is_replaceable && is_same_kind && old.name == self.name
    }

    pub(crate) fn is_automerge(&self) -> bool {
        self.calendar == AUTOMERGE
    }

    pub(crate) fn is_personal_feed_of(&self, account: &Account) -> bool {
        self.belongs_to(account) && !self.is_automerge()
    }

    pub(crate) fn belongs_to(&self, account: &Account) -> bool {
        self.user.as_ref().is_some_and(|user| account.has_author(user))
    }
}

/// All feeds, by ID.
#[derive(Clone, Default)]
pub(crate) struct Feeds {
    feeds: Arc<Mutex<BTreeMap<String, Feed>>>,
    changed: watch::Sender<()>,
}

impl Feeds {
    /// Reads the stored feeds.
    pub(crate) fn load(handle: &Handle) -> io::Result<Self> {
        let feeds = match handle.services().access.load_feeds()? {
            Some(bytes) => serde_json::from_slice(&bytes)?,
            None => BTreeMap::new(),
        };
        Ok(Self { feeds: Arc::new(Mutex::new(feeds)), changed: watch::Sender::default() })
    }

    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    pub(crate) fn list(&self) -> BTreeMap<String, Feed> {
        self.feeds.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Changes the feeds and stores them. After an error, they are unchanged. Blocks on the disk.
    pub(crate) fn change<T>(
        &self,
        handle: &Handle,
        change: impl FnOnce(&mut BTreeMap<String, Feed>) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let mut feeds = self.feeds.lock().unwrap_or_else(PoisonError::into_inner);
        let mut changed = feeds.clone();
        let result = change(&mut changed)?;

        let bytes = serde_json::to_vec(&changed).map_err(io::Error::from);
        bytes.and_then(|bytes| handle.services().access.save_feeds(&bytes)).map_err(|error| {
            let detail = format!("the change could not be stored: {error}; try again");
            Problem::new(StatusCode::INSUFFICIENT_STORAGE, "storage", detail)
        })?;

        *feeds = changed;
        self.changed.send_replace(());
        Ok(result)
    }

    /// The feed that a URL opens.
    pub(crate) fn find(&self, calendar: &str, secret: &str) -> Option<Feed> {
        let hash = hash(secret);
        let feeds = self.feeds.lock().unwrap_or_else(PoisonError::into_inner);
        let of_calendar = feeds.values().filter(|feed| feed.calendar == calendar);
        // Compare with every feed, even after a match, so that the time reveals nothing.
        let opened = of_calendar.filter(|feed| feed.hash.as_bytes().ct_eq(hash.as_bytes()).into());
        opened.fold(None, |_, feed| Some(feed.clone()))
    }
}

pub(crate) fn hash(secret: &str) -> String {
    hex::encode(Sha256::digest(secret))
}
