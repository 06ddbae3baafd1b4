//! Keeps the latest refresh token, for providers that issue a new one with each use (RFC 6749, section 6).
//!
//! Some providers revoke a token's successors if it is used twice. Therefore all users of one configured token share one
//! [`RefreshToken`], and take turns.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use fasti_base::disk::Disk;
use fasti_model::command::SaveRefreshToken;
use fasti_model::systems::{SUBSCRIPTIONS_MAX, Secret};
use fasti_outbox::rotated_refresh_token;
use tokio::sync::{mpsc, oneshot};

use crate::error::DeliveryError;
use crate::report::Report;

/// A token without a subscription is remembered up to this count, because adding one may follow its preview.
const REMEMBERED_MAX: usize = 2 * SUBSCRIPTIONS_MAX;

pub(super) type SharedRefreshToken = Arc<tokio::sync::Mutex<RefreshToken>>;

/// A node's refresh tokens. The default stores nothing. Cheap to clone.
#[derive(Clone, Default)]
pub struct RefreshTokens {
    store: Option<Store>,
    by_configured: Arc<Mutex<BTreeMap<String, SharedRefreshToken>>>,
}

#[derive(Clone)]
struct Store {
    disk: Arc<dyn Disk>,
    reports: mpsc::UnboundedSender<Report>,
}

pub(super) struct RefreshToken {
    configured: String,
    /// `None` until the store is read.
    latest: Option<String>,
    store: Option<Store>,
}

impl RefreshTokens {
    /// Reads stored tokens from `disk`, and has the core store new ones through `reports`.
    pub fn new(disk: Arc<dyn Disk>, reports: mpsc::UnboundedSender<Report>) -> Self {
        Self { store: Some(Store { disk, reports }), by_configured: Arc::default() }
    }

    pub(super) fn get(&self, configured: &str) -> SharedRefreshToken {
        let mut all = self.by_configured.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= REMEMBERED_MAX {
            all.retain(|_, token| Arc::strong_count(token) > 1);
        }
        let new = || RefreshToken {
            configured: configured.to_owned(),
            latest: None,
            store: self.store.clone(),
        };
        Arc::clone(all.entry(configured.to_owned()).or_insert_with(|| Arc::new(new().into())))
    }
}

impl RefreshToken {
    pub(super) fn latest(&mut self) -> Result<String, DeliveryError> {
        if let (None, Some(store)) = (&self.latest, &self.store) {
            let stored = rotated_refresh_token(&*store.disk, &secret(&self.configured))?;
            self.latest = stored.and_then(|token| String::from_utf8(token.0).ok());
        }
        Ok(self.latest.get_or_insert_with(|| self.configured.clone()).clone())
    }

    /// Takes the token from a provider's response, and returns once the latest one is durable.
    ///
    /// After a failure the token stays in memory, and the next response leads to another attempt.
    pub(super) async fn update(&mut self, issued: Option<&str>) {
        if let Some(issued) = issued.filter(|token| !token.is_empty()) {
            self.latest = Some(issued.to_owned());
        }
        let rotated = self.latest.as_deref().filter(|latest| *latest != self.configured);
        let (Some(latest), Some(store)) = (rotated, &self.store) else { return };
        let request =
            SaveRefreshToken { configured: secret(&self.configured), latest: secret(latest) };
        let (reply, saved) = oneshot::channel();
        let is_sent = store.reports.send(Report::Rotated(request, reply)).is_ok();
        if !is_sent || !matches!(saved.await, Ok(Ok(_))) {
            tracing::warn!(
                "a new OAuth refresh token could not be stored, and a restart would lose it"
            );
        }
    }
}

fn secret(token: &str) -> Secret {
    Secret(token.into())
}
