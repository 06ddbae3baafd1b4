//! The parts that all brokers share: a cached connection that is opened and reopened on demand, timeouts, and the
//! message.

use std::sync::Arc;
use std::time::Duration;

use fasti_model::systems::Delivery;
use fasti_outbound::envelope;
use fasti_outbound::error::DeliveryError;
use tokio::sync::Mutex;

/// A cached connection. The broker's client never reconnects by itself, because the core decides when to retry.
pub(crate) struct CachedConnection<T>(Mutex<Option<Arc<T>>>);

impl<T> Default for CachedConnection<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> CachedConnection<T> {
    /// The cached connection if it `works`, or else a new one. Concurrent callers wait for the same one.
    pub(crate) async fn get(
        &self,
        works: impl Fn(&T) -> bool,
        connect: impl AsyncFnOnce() -> Result<T, DeliveryError>,
    ) -> Result<Arc<T>, DeliveryError> {
        let mut link = self.0.lock().await;
        if let Some(known) = link.as_ref().filter(|connection| works(connection)) {
            return Ok(Arc::clone(known));
        }
        // Drop the broken connection first, so that it does not count against the server's limit.
        *link = None;
        let new = Arc::new(connect().await?);
        *link = Some(Arc::clone(&new));
        Ok(new)
    }

    /// Whether there is a connection that passes a test. It does not wait for one that is being made.
    pub(crate) fn is(&self, test: impl Fn(&T) -> bool) -> bool {
        self.0.try_lock().is_ok_and(|link| link.as_deref().is_some_and(test))
    }

    /// Drops this connection, unless it has already been replaced. The next caller opens a new one.
    pub(crate) async fn forget(&self, broken: &Arc<T>) {
        let mut link = self.0.lock().await;
        if link.as_ref().is_some_and(|known| Arc::ptr_eq(known, broken)) {
            *link = None;
        }
    }
}

/// A delivery as a broker's message.
pub(crate) struct Message {
    /// The same at every attempt.
    pub(crate) id: String,
    pub(crate) body: Vec<u8>,
}

impl Message {
    pub(crate) fn new(delivery: &Delivery) -> Self {
        let body = envelope::cloud_event(delivery).to_string().into_bytes();
        Self { id: envelope::id(delivery), body }
    }
}

/// Applies a timeout.
pub(crate) async fn within<T>(
    timeout: Duration,
    work: impl Future<Output = Result<T, DeliveryError>>,
) -> Result<T, DeliveryError> {
    tokio::time::timeout(timeout, work).await.unwrap_or(Err(DeliveryError::Timeout(timeout)))
}
