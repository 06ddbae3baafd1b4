//! The HTTP server. It uses hyper directly, because unauthenticated clients can reach the port, and axum's `serve` has
//! no timeouts or connection limit. The node supplies the TLS certificate.

use std::future::Future;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream, UnixListener};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::Handle;
use crate::access::places::{ConnectionPermit, ConnectionPermits};
use crate::access::sessions::SessionStore;
use crate::guard::auth::Peer;
use crate::http::unread_body;
use crate::routes::router;
use crate::state::{Guard, ServerState};
use crate::v1::{departures, revocations};

/// The most TCP connections. A further one evicts another: see [`ConnectionPermits`]. Each costs at most about 100 kB, besides the body
/// that it sends.
const CONNECTIONS_MAX: usize = 512;

/// The most connections through the Unix socket in the data directory. They do not count toward [`CONNECTIONS_MAX`].
const LOCAL_MAX: usize = 64;

/// How long a client may take for the TLS handshake: two round trips over the worst line.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client may take for a request's head, and how long a connection may be idle.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The limit on a request's head, and on the buffer for its body.
const BUFFER_BYTES_MAX: usize = 64 * 1024;

/// How long running requests may take once the server stops. A commit takes milliseconds, and a slow upload is aborted.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// How often the times of last use are stored. A crash loses the later ones.
const SAVE_USES_EVERY: Duration = Duration::from_secs(3600);
/// The longest time for which an erased policy stays in the cached duties.
const DROP_DUTIES_EVERY: Duration = Duration::from_secs(5);

/// The pause after a failure to accept a connection. The usual cause, too many open files, is temporary.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// The minimum interval between warnings about such failures.
const ACCEPT_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The address that clients of the Unix socket count as having.
const LOCAL_PEER: Peer = Peer(IpAddr::V4(Ipv4Addr::LOCALHOST));

/// Serves HTTP until `shutdown` completes. It then stops accepting connections, ends event streams, and gives requests
/// in progress up to five seconds.
///
/// `local` is for clients on this machine. It has its own connection limit, so that other clients cannot lock them out.
///
/// # Errors
/// If a listener cannot be used, or the stored users, tokens or feeds cannot be read.
pub async fn serve(
    listener: std::net::TcpListener,
    local: Option<std::os::unix::net::UnixListener>,
    handle: Handle,
    guard: Guard,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    let local = match local {
        Some(local) => {
            local.set_nonblocking(true)?;
            Some(UnixListener::from_std(local)?)
        }
        None => None,
    };

    let (stop, stopping) = watch::channel(false);
    let app = ServerState::new(handle, &guard, stopping.clone())?;
    // Access to private events depends on the accounts, so the core needs them before the first request.
    if let Err(error) = app.people.announce().await {
        tracing::warn!(%error, "cannot provide the accounts to the core");
    }

    departures::finish_interrupted(app.clone()).await;

    // Dropping the set ends these tasks.
    let mut background = JoinSet::new();
    background.spawn(revocations::Reconciler::start(app.clone()).await.run());
    background.spawn(Arc::clone(&app.people).follow_erasures());
    let sessions = SessionStore::open(
        Arc::clone(&app.sessions),
        Arc::clone(&app.people),
        Arc::clone(&app.node.services().access),
        &app.token,
    );
    background.spawn(Arc::clone(&sessions).follow());
    background.spawn(departures::disable_expired(app.clone()));
    background.spawn(save_uses_regularly(app.clone()));
    background.spawn(drop_outdated_duties(app.clone()));

    let acceptor =
        Acceptor { router: router(app.clone()), tls: guard.tls.map(TlsAcceptor::from), stopping };
    let mut connections = acceptor.accept_until(&listener, local.as_ref(), shutdown).await;

    drop(listener);
    stop.send_replace(true);
    let finished = async { while connections.join_next().await.is_some() {} };
    if tokio::time::timeout(STOP_TIMEOUT, finished).await.is_err() {
        tracing::warn!("aborted HTTP requests that did not finish in time");
    }

    // A disk that does not respond must not delay the shutdown.
    let saving = async { tokio::join!(sessions.save(), app.save_uses()) };
    let _ = tokio::time::timeout(STOP_TIMEOUT, saving).await;
    Ok(())
}

/// Accepts connections, and has what each needs.
#[derive(Clone)]
struct Acceptor {
    router: axum::Router,
    tls: Option<TlsAcceptor>,
    stopping: watch::Receiver<bool>,
}

impl Acceptor {
    /// Serves each connection in its own task. After `shutdown`, it returns the tasks that are still running.
    async fn accept_until(
        &self,
        listener: &TcpListener,
        local: Option<&UnixListener>,
        shutdown: impl Future<Output = ()>,
    ) -> JoinSet<()> {
        let places = ConnectionPermits::new(CONNECTIONS_MAX);
        let local_slots = Arc::new(Semaphore::new(LOCAL_MAX));
        let mut connections = JoinSet::new();
        let mut shutdown = std::pin::pin!(shutdown);
        let mut next_warning = Instant::now();

        loop {
            let accept_local = async {
                let Some(local) = local else { return std::future::pending().await };
                let slot = Arc::clone(&local_slots).acquire_owned().await;
                (slot, local.accept().await)
            };
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((stream, address)) => {
                        let place = Arc::new(places.take(address.ip().into(), Instant::now()));
                        // A streamed event must not wait for the acknowledgment of the previous one.
                        let _ = stream.set_nodelay(true);
                        connections.spawn(self.clone().serve_until_evicted(stream, Peer(address.ip()), place));
                    }
                    Err(error) => {
                        if next_warning <= Instant::now() {
                            next_warning = Instant::now() + ACCEPT_WARNING_INTERVAL;
                            tracing::warn!(%error, "cannot accept HTTP connections; retrying");
                        }
                        tokio::time::sleep(ACCEPT_RETRY).await;
                    }
                },
                (slot, accepted) = accept_local => match accepted {
                    Ok((stream, _)) => {
                        let serving = serve_connection(stream, LOCAL_PEER, None, self.router.clone(), self.stopping.clone());
                        connections.spawn(async move {
                            let _slot = slot;
                            serving.await;
                        });
                    }
                    Err(_) => tokio::time::sleep(ACCEPT_RETRY).await,
                },
                () = &mut shutdown => return connections,
                // Removes a finished task from the set.
                Some(_) = connections.join_next() => {}
            }
        }
    }

    async fn serve_until_evicted(
        self,
        stream: TcpStream,
        peer: Peer,
        place: Arc<ConnectionPermit>,
    ) {
        tokio::select! {
            () = self.serve_tcp(stream, peer, Arc::clone(&place)) => {}
            () = place.evicted() => {
                tracing::debug!(from = %peer.0, "closing an HTTP connection: the connection limit is reached");
            }
        }
    }

    /// Serves a TCP connection, after a handshake if the server uses TLS.
    async fn serve_tcp(self, stream: TcpStream, peer: Peer, place: Arc<ConnectionPermit>) {
        let Self { router, tls, mut stopping } = self;
        let Some(tls) = tls else {
            return serve_connection(stream, peer, Some(place), router, stopping).await;
        };

        let handshake = tokio::select! {
            result = tokio::time::timeout(HANDSHAKE_TIMEOUT, tls.accept(stream)) => result,
            _ = stopping.wait_for(|stopping| *stopping) => return,
        };
        match handshake {
            Ok(Ok(stream)) => serve_connection(stream, peer, Some(place), router, stopping).await,
            Ok(Err(error)) => tracing::debug!(%error, "a TLS handshake failed"),
            Err(_) => tracing::debug!("TLS handshake timed out"),
        }
    }
}

async fn save_uses_regularly(app: ServerState) {
    loop {
        tokio::time::sleep(SAVE_USES_EVERY).await;
        app.save_uses().await;
    }
}

async fn drop_outdated_duties(app: ServerState) {
    loop {
        tokio::time::sleep(DROP_DUTIES_EVERY).await;
        if let Err(error) = app.duties.drop_outdated(&app.node).await {
            tracing::debug!(%error, "cannot check the cached duties; retrying");
        }
    }
}

/// Answers the requests of one connection.
async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: Peer,
    place: Option<Arc<ConnectionPermit>>,
    router: axum::Router,
    mut ending: watch::Receiver<bool>,
) {
    let router = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().insert(peer);
        if let Some(place) = &place {
            place.touch(Instant::now());
            request.extensions_mut().insert(Arc::clone(place));
        }
        router.call(unread_body::discard_on_drop(request))
    });

    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .max_buf_size(BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);

    let stopping = async { drop(ending.wait_for(|ending| *ending).await) };
    let result = tokio::select! {
        result = connection.as_mut() => result,
        () = stopping => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, "an HTTP connection failed");
    }
}

/// Answers one request as [`serve`] does, without a socket or its limits. A stream ends after the data that is
/// immediately available. For tests.
#[cfg(feature = "testing")]
pub async fn respond(
    handle: Handle,
    guard: Guard,
    mut request: axum::extract::Request,
) -> io::Result<axum::response::Response> {
    let (_, stopping) = watch::channel(false);
    let router = router(ServerState::new(handle, &guard, stopping)?);
    request.extensions_mut().insert(Peer(std::net::Ipv4Addr::LOCALHOST.into()));
    match TowerToHyperService::new(router).call(request).await {
        Ok(response) => Ok(response),
        Err(never) => match never {},
    }
}
