//! Keeps a target's file operations off the network thread, and gives each a deadline.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;

use crate::error::DeliveryError;

/// Runs one operation at a time. A blocked one cannot be canceled, so a stalled mount holds one thread and no more.
pub struct FileAccess {
    turn: Arc<Mutex<()>>,
    timeout: Duration,
}

impl FileAccess {
    /// `timeout` applies to each operation.
    pub fn new(timeout: Duration) -> Self {
        Self { turn: Arc::default(), timeout }
    }

    /// An operation that times out may still complete later.
    pub async fn run<T: Send + 'static, E: Into<DeliveryError>>(
        &self,
        operation: impl FnOnce() -> Result<T, E> + Send + 'static,
    ) -> Result<T, DeliveryError> {
        let result = async {
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let task = tokio::task::spawn_blocking(move || {
                let _turn = turn;
                operation().map_err(Into::into)
            });
            task.await.unwrap_or(Err(DeliveryError::Panicked))
        };
        tokio::time::timeout(self.timeout, result)
            .await
            .unwrap_or(Err(DeliveryError::Timeout(self.timeout)))
    }
}
