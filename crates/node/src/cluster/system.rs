//! A mock webhook receiver that verifies signatures, detects repeated and stale deliveries, and fails at a configurable
//! rate.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context as _;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use fasti_webhook::{Message, News, Receiver, Secret, confirm};
use serde_json::Value;
use tokio::net::TcpSocket;
use tokio::sync::oneshot;

use super::ports;

/// A delivery can be many times as large as its event, which can have 3 MB.
const BODY_BYTES_MAX: usize = 64 << 20;

/// A receiver's stored events and request counts.
#[derive(Clone, Debug, Default)]
pub struct Taken {
    /// The newest version number, delivery state and content of each event.
    pub events: BTreeMap<String, (u64, String, Value)>,
    /// The `base` of each policy's newest version, by UID, for a write-back.
    pub bases: BTreeMap<String, String>,
    /// Requests with a valid signature, including those that got an injected failure.
    pub requests: u64,
    /// Requests that were answered with an error.
    pub failed: u64,
    /// Deliveries of a version that was already applied.
    pub repeats: u64,
    /// Deliveries that arrived after a newer version of their event.
    pub stale: u64,
    /// Requests without a valid signature.
    pub refused: u64,
}

struct Inner {
    receiver: Receiver,
    /// The number of requests in 1,000 that fail.
    failing: u64,
    /// The state of the generator that picks the failures.
    rng: u64,
    taken: Taken,
}

/// A mock webhook receiver on a thread of this process. Dropping it stops it.
pub struct System {
    /// The webhook's URL.
    pub url: String,
    secret: String,
    inner: Arc<Mutex<Inner>>,
    running: Option<Running>,
    /// Keeps the port while the receiver is stopped.
    _reservation: Option<TcpSocket>,
}

struct Running {
    stop: oneshot::Sender<()>,
    server: JoinHandle<()>,
}

impl System {
    /// Starts a receiver on a free port. It fails `failing` out of 1,000 requests.
    ///
    /// # Errors
    /// If the operating system cannot provide a port or another resource.
    pub fn start(failing: u64) -> anyhow::Result<Self> {
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let reservation = ports::reserve(any_port);
        let address = reservation.as_ref().map_or(Ok(any_port), TcpSocket::local_addr)?;
        let listener = TcpListener::bind(address)?;
        let url = format!("http://{}/fasti", listener.local_addr()?);
        let secret = Secret::new([7; 32]);
        let text = secret.to_text();
        let receiver = Receiver::new([secret]);
        let inner = Inner { receiver, failing, rng: 1, taken: Taken::default() };
        let mut system = Self {
            url,
            secret: text,
            inner: Arc::new(Mutex::new(inner)),
            running: None,
            _reservation: reservation,
        };
        system.serve(listener)?;
        Ok(system)
    }

    /// Stops serving, and keeps the received events.
    pub fn stop(&mut self) {
        if let Some(Running { stop, server }) = self.running.take() {
            drop(stop);
            let _ = server.join();
        }
    }

    /// Resumes serving at the same address.
    ///
    /// # Errors
    /// If the port is now in use.
    pub fn resume(&mut self) -> anyhow::Result<()> {
        self.stop();
        let address = self.url.trim_start_matches("http://").trim_end_matches("/fasti");
        self.serve(TcpListener::bind(address)?)
    }

    fn serve(&mut self, listener: TcpListener) -> anyhow::Result<()> {
        listener.set_nonblocking(true)?;
        let router = Router::new()
            .route("/fasti", post(take))
            .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
            .with_state(Arc::clone(&self.inner));
        let (stop, stopped) = oneshot::channel::<()>();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let serve = move || {
            runtime.block_on(async {
                let Ok(listener) = tokio::net::TcpListener::from_std(listener) else { return };
                let server = std::future::IntoFuture::into_future(axum::serve(listener, router));
                tokio::select! {
                    _ = server => {}
                    _ = stopped => {}
                }
            });
        };
        let server = std::thread::Builder::new().name("system".into()).spawn(serve);
        let server = server.context("no thread for a system")?;
        self.running = Some(Running { stop, server });
        Ok(())
    }

    /// The secret for signing deliveries.
    pub fn secret(&self) -> &str {
        &self.secret
    }

    /// Fails `failing` out of 1,000 requests from now on.
    pub fn fail(&self, failing: u64) {
        self.inner().failing = failing;
    }

    /// The events and request counts so far.
    pub fn taken(&self) -> Taken {
        self.inner().taken.clone()
    }

    /// Whether any version of the event has arrived.
    pub fn has(&self, uid: &str) -> bool {
        self.inner().taken.events.contains_key(uid)
    }

    /// The number of events, and the number of those that are not tentative.
    pub fn count(&self) -> (usize, usize) {
        let events = &self.inner().taken.events;
        (events.len(), events.values().filter(|(_, state, _)| state != "tentative").count())
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for System {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Handles one webhook request.
async fn take(
    State(inner): State<Arc<Mutex<Inner>>>,
    headers: HeaderMap,
    body: Bytes,
) -> (StatusCode, String) {
    let mut inner = inner.lock().unwrap_or_else(PoisonError::into_inner);
    let header = |name: &str| headers.get(name)?.to_str().ok();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let (state, attributes) = match inner.receiver.read(header, &body, now as i64) {
        Ok(Message::State(delivery)) => (delivery.data, delivery.more),
        Ok(Message::Test) => return (StatusCode::OK, String::new()),
        Err(refused) => {
            inner.taken.refused += 1;
            return (StatusCode::UNAUTHORIZED, refused.to_string());
        }
    };
    inner.taken.requests += 1;

    // A linear congruential generator (Knuth's MMIX) picks the failures. Half of them apply the delivery first, as if only the
    // response were lost.
    inner.rng = inner.rng.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
    let fails = (inner.rng >> 33) % 1000 < inner.failing;
    let applies = !fails || inner.rng >> 63 == 0;

    let known = inner.taken.events.get(&state.uid).map(|(version, ..)| *version);
    match state.news(known) {
        News::New if applies => {
            let word = serde_json::to_value(state.state).unwrap_or_default();
            let word = word.as_str().unwrap_or_default().to_owned();
            let event = Value::Object(state.event.clone().into_iter().collect());
            inner.taken.events.insert(state.uid.clone(), (state.version, word, event));
            if let Some(Value::String(base)) = attributes.get("base") {
                inner.taken.bases.insert(state.uid.clone(), base.clone());
            }
        }
        News::New => {}
        News::Repeat => inner.taken.repeats += 1,
        News::Stale => inner.taken.stale += 1,
    }
    if fails {
        inner.taken.failed += 1;
        return (StatusCode::SERVICE_UNAVAILABLE, "simulated failure".into());
    }
    (StatusCode::OK, confirm(state.version.max(known.unwrap_or(0))))
}
