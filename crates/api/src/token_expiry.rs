//! The named API tokens that have expired or expire soon, for `fasti doctor` and operators' duties. A system whose token has
//! expired can no longer publish.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fasti_base::error::CommandError;
use jiff::Timestamp;
use serde_json::Value;

use crate::Handle;
use crate::doctor::{Check, list};

/// The same notice as for certificates: 21 days.
const NOTICE_MS: i64 = 21 * 86_400_000;

/// A token that needs a replacement.
pub(crate) struct Expiring {
    pub(crate) name: String,
    pub(crate) expires: Timestamp,
    pub(crate) has_expired: bool,
}

impl Expiring {
    /// Sorted by name. It reads the stored JSON of `access::tokens` and not the server's copy, because
    /// duties are also mailed without a server.
    pub(crate) async fn all(handle: &Handle) -> Result<Vec<Self>, CommandError> {
        let access = Arc::clone(&handle.services().access);
        let load = move || -> io::Result<BTreeMap<String, Value>> {
            let stored = access.load_tokens()?.map(|bytes| serde_json::from_slice(&bytes));
            Ok(stored.transpose()?.unwrap_or_default())
        };
        let tokens = handle.aside(load).await?.map_err(|error| {
            CommandError::Unavailable(format!("the API tokens cannot be read: {error}"))
        })?;

        let now = Timestamp::now().as_millisecond();
        let expiring = |(name, token): (String, Value)| {
            // A token without a hash is being removed.
            if token["hash"] == "" {
                return None;
            }
            let end = token["expires"].as_i64()?;
            let expires = Timestamp::from_millisecond(end).ok()?;
            (end - now < NOTICE_MS).then_some(Self { name, expires, has_expired: end <= now })
        };
        Ok(tokens.into_iter().filter_map(expiring).collect())
    }

    /// Such as `expires on 2027-03-01 at 09:00 UTC`.
    pub(crate) fn describe(&self) -> String {
        let verb = if self.has_expired { "expired" } else { "expires" };
        format!("{verb} on {}", self.expires.strftime("%Y-%m-%d at %H:%M UTC"))
    }
}

/// The check of `fasti doctor`.
pub(crate) async fn check(handle: &Handle) -> Check {
    const ID: &str = "tokens";
    const REMEDY: &str = "Give each program a new token from `fasti token add`, then run `fasti token remove NAME`. After an expiry, \
                          add a token of the same name instead, which resumes its subscriptions, and have the program send its \
                          refused changes again.";
    let mut tokens = match Expiring::all(handle).await {
        Ok(tokens) => tokens,
        Err(error) => {
            return Check::error(ID, format!("Not checked: {error}."), "See the database check.");
        }
    };

    tokens.sort_by_key(|token| token.expires);
    let listed = list(tokens.iter().map(|token| format!("{} {}", token.name, token.describe())));
    let summary = format!("API tokens need to be replaced: {listed}.");
    match tokens.first() {
        None => Check::ok(ID, "No API token has expired or expires soon."),
        Some(first) if first.has_expired => Check::error(ID, summary, REMEDY),
        Some(_) => Check::warning(ID, summary, REMEDY),
    }
}
