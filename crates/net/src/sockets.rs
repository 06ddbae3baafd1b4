//! The lowest layer of the transport: TCP, directly or through a proxy, with WebSocket on top if the address says so.

use std::collections::HashSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use fasti_proxy::{Failure, Proxy, ProxyError, Traffic};
use futures::future::{BoxFuture, select_ok};
use futures::{FutureExt as _, TryFutureExt as _};
use libp2p::core::transport::{DialOpts, ListenerId, TransportEvent};
use libp2p::multiaddr::Protocol;
use libp2p::tcp::tokio::TcpStream;
use libp2p::{Multiaddr, Transport, TransportError, tcp};

use crate::endpoint::Endpoint;
use crate::resolve;
use crate::websocket::{self, Socket};

type Connecting = BoxFuture<'static, io::Result<Box<dyn Socket>>>;

/// Wraps each TCP stream before any other layer does.
type Wrap = Arc<dyn Fn(TcpStream) -> Box<dyn Socket> + Send + Sync>;

pub(crate) struct Sockets {
    tcp: tcp::tokio::Transport,
    websocket_listeners: HashSet<ListenerId>,
    dialer: Arc<Dialer>,
}

impl Sockets {
    pub(crate) fn new(proxy: Proxy, wrap: Wrap) -> Self {
        let dialer = Dialer { proxy, wrap, websocket: Default::default(), warned: false.into() };
        Self {
            // A push is one small write: waiting to fill a segment would cost up to 40 ms.
            tcp: tcp::tokio::Transport::new(tcp::Config::new().nodelay(true)),
            websocket_listeners: HashSet::new(),
            dialer: Arc::new(dialer),
        }
    }
}

impl Transport for Sockets {
    type Output = Box<dyn Socket>;
    type Error = io::Error;
    type ListenerUpgrade = Connecting;
    type Dial = Connecting;

    fn listen_on(
        &mut self,
        id: ListenerId,
        mut address: Multiaddr,
    ) -> Result<(), TransportError<io::Error>> {
        if let Some(Protocol::Ws(_)) = address.iter().last() {
            address.pop();
            self.websocket_listeners.insert(id);
        }
        self.tcp.listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.tcp.remove_listener(id)
    }

    fn dial(
        &mut self,
        address: Multiaddr,
        options: DialOpts,
    ) -> Result<Connecting, TransportError<io::Error>> {
        let Some(endpoint) = Endpoint::of(&address) else {
            return Err(TransportError::MultiaddrNotSupported(address));
        };
        let tcp_address: Multiaddr = address.iter().take(2).collect();
        // Neither future connects before it is polled.
        let direct = if resolve::has_name(&address) {
            connect_by_name(tcp_address).boxed()
        } else {
            match self.tcp.dial(tcp_address, options) {
                Ok(dial) => dial.boxed(),
                // The proxy may support an address family that this machine lacks.
                Err(TransportError::Other(error)) => std::future::ready(Err(error)).boxed(),
                Err(unsupported) => return Err(unsupported),
            }
        };
        let dialer = Arc::clone(&self.dialer);
        Ok(async move { dialer.connect(&endpoint, direct).await }.boxed())
    }

    fn poll(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<TransportEvent<Connecting, io::Error>> {
        let mut event = ready!(Pin::new(&mut self.tcp).poll(cx));
        let mut is_websocket = false;
        if let TransportEvent::NewAddress { listener_id, listen_addr: address }
        | TransportEvent::AddressExpired { listener_id, listen_addr: address }
        | TransportEvent::Incoming { listener_id, send_back_addr: address, .. } = &mut event
            && self.websocket_listeners.contains(listener_id)
        {
            address.push(Protocol::Ws("/".into()));
            is_websocket = true;
        }
        Poll::Ready(event.map_upgrade(|accepted| {
            let wrap = Arc::clone(&self.dialer.wrap);
            let socket = accepted.map_ok(move |stream| wrap(stream));
            if is_websocket { socket.and_then(websocket::accept).boxed() } else { socket.boxed() }
        }))
    }
}

struct Dialer {
    proxy: Proxy,
    wrap: Wrap,
    websocket: websocket::Client,
    /// Whether the proxy's current outage is in the log.
    warned: AtomicBool,
}

impl Dialer {
    async fn connect(
        &self,
        endpoint: &Endpoint,
        direct: BoxFuture<'static, io::Result<TcpStream>>,
    ) -> io::Result<Box<dyn Socket>> {
        let Endpoint { host, port, websocket } = endpoint;
        let stream = match self.proxy.server_for(Traffic::Encrypted, host, *port) {
            None => direct.await?,
            Some(server) => match server.tunnel(host, *port).await {
                Ok(stream) => {
                    self.warned.store(false, Relaxed);
                    TcpStream(stream)
                }
                Err(error) if self.proxy.is_optional() => {
                    self.report(&error);
                    let both = |direct| io::Error::other(format!("{error}; without it: {direct}"));
                    direct.await.map_err(both)?
                }
                Err(error) => {
                    self.report(&error);
                    return Err(io::Error::other(error));
                }
            },
        };
        let socket = (self.wrap)(stream);
        match websocket {
            Some(websocket) => self.websocket.connect(socket, endpoint, websocket).await,
            None => Ok(socket),
        }
    }

    /// Refused targets are normal, because peers announce all their addresses. A broken proxy gets one warning.
    fn report(&self, error: &ProxyError) {
        let is_broken = matches!(error.failure, Failure::Unreachable(_) | Failure::Authentication);
        if is_broken && !self.warned.swap(true, Relaxed) {
            tracing::warn!(%error, "cannot dial peers through the proxy");
        }
    }
}

/// Tries all addresses of a name at once.
async fn connect_by_name(address: Multiaddr) -> io::Result<TcpStream> {
    let resolved = resolve::lookup(&address).await;
    let attempts: Vec<_> = resolved
        .iter()
        .filter_map(Endpoint::of)
        .map(|Endpoint { host, port, .. }| tokio::net::TcpStream::connect((host, port)).boxed())
        .collect();
    if attempts.is_empty() {
        return Err(io::Error::other("the host name cannot be resolved"));
    }
    let (stream, _) = select_ok(attempts).await?;
    stream.set_nodelay(true)?;
    Ok(TcpStream(stream))
}
