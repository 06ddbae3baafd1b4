//! Released items that Fasti itself no longer uses.

use std::time::Duration;

use fasti_proxy::Proxy;
use hyper::{Request, Response};

use crate::http::Http;
use crate::reach::Reach;
use crate::target::TargetError;

impl Http {
    /// Like [`Http::with_proxy`], without a proxy.
    ///
    /// # Errors
    /// If `ca` contains an invalid certificate, or none.
    pub fn new(reach: Reach, ca: Option<&str>, timeout: Duration) -> Result<Self, TargetError> {
        Self::with_proxy(reach, &Proxy::default(), ca, timeout)
    }

    /// Like [`Http::request`], with the error as text.
    ///
    /// # Errors
    /// The message of the [`DeliveryError`](crate::error::DeliveryError).
    pub async fn fetch(
        &self,
        request: Request<Vec<u8>>,
        body_max: usize,
    ) -> Result<Response<Vec<u8>>, String> {
        self.request(request, body_max).await.map_err(|error| error.to_string())
    }
}
