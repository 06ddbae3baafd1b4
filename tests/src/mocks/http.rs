//! Runs an HTTP server on a background thread.

use std::net::{SocketAddr, TcpListener};

use axum::Router;
use tokio::sync::oneshot;

#[derive(Debug)]
pub(super) struct HttpServer {
    pub(super) address: SocketAddr,
    /// Dropping the sender ends the thread.
    _stop: oneshot::Sender<()>,
}

impl HttpServer {
    pub(super) fn start(router: Router) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        runtime.spawn(async { axum::serve(listener, router).await });
        let (stop, stopped) = oneshot::channel();
        std::thread::spawn(move || runtime.block_on(stopped));
        Ok(Self { address, _stop: stop })
    }
}
