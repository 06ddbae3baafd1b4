//! The server's routes without a socket.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::response::Response;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::sync::watch;

use crate::guard::auth::Peer;
use crate::routes::router;
use crate::state::ServerState;
use crate::{Guard, Handle, SignOn};

/// Answers requests as [`serve`](crate::serve) does, on the caller's runtime. It starts no background task.
pub struct InMemoryServer {
    router: Router,
    _stop: watch::Sender<bool>,
}

impl InMemoryServer {
    /// The operator's token.
    pub const TOKEN: &'static str = "test-token";

    /// `zone` is the office's time zone. The handle's core must answer requests meanwhile.
    ///
    /// # Errors
    /// If the stored users or feeds cannot be read, or the core refuses the accounts.
    pub async fn start(handle: Handle, zone: &str) -> io::Result<Self> {
        let guard = Guard {
            token: Arc::from(Self::TOKEN),
            tls: None,
            names: Vec::new(),
            behind_proxy: false,
            sign_on: SignOn::default(),
            staff_groups: [].into(),
            zone: zone.into(),
        };
        let (stop, stopping) = watch::channel(false);
        let app = ServerState::new(handle, &guard, stopping)?;
        app.people.announce().await.map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Self { router: router(app), _stop: stop })
    }

    /// Answers a request from this machine.
    pub async fn respond(&self, mut request: Request) -> Response {
        request.extensions_mut().insert(Peer(Ipv4Addr::LOCALHOST.into()));
        let Ok(response) = TowerToHyperService::new(self.router.clone()).call(request).await;
        response
    }
}
