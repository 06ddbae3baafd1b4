//! HTTP connections through an outbound proxy, subject to [`Reach`].
//!
//! A proxy resolves names itself, so the node's own lookup may fail or give other addresses:
//!
//! | Restriction | The name resolves here | It does not |
//! |---|---|---|
//! | [`Reach::Any`] | Checked; the proxy gets the name | Only HTTPS: no link-local service has a certificate for the name |
//! | [`Reach::Public`] | Checked; the proxy gets the checked address | Refused |
//! | [`Proxy::checks_targets`] | Checked; the proxy gets the name | The proxy gets the name |

use std::error::Error;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use fasti_proxy::{Proxy, Server, Traffic};
use hyper::Uri;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tower_service::Service;

use crate::dial;
use crate::error::AddressError;
use crate::reach::Reach;

/// For a lookup that must succeed.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// For a lookup that may fail. Networks with a proxy often drop queries for external names.
const OPTIONAL_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

type BoxError = Box<dyn Error + Send + Sync>;

/// Connects hyper's client to a proxy.
#[derive(Clone)]
pub(crate) struct Connector {
    reach: Reach,
    proxy: Proxy,
    /// The time that the proxy has to open a tunnel.
    timeout: Duration,
}

impl Connector {
    /// `None` if there is no proxy.
    pub(crate) fn new(reach: Reach, proxy: &Proxy, request_timeout: Duration) -> Option<Self> {
        // Leaves time for an error that names the proxy.
        let timeout = request_timeout * 9 / 10;
        let is_set = proxy.server(Traffic::Encrypted).or(proxy.server(Traffic::Plain)).is_some();
        is_set.then(|| Self { reach, proxy: proxy.clone(), timeout })
    }

    /// The proxy for a URL, unless its host is bypassed.
    pub(crate) fn server_for(&self, uri: &Uri) -> Option<&Server> {
        self.proxy.server_for(traffic(uri), host(uri), port(uri))
    }

    /// Whether the proxy reads and forwards requests for this URL, instead of opening a tunnel. Most proxies allow tunnels
    /// only to port 443.
    pub(crate) fn forwards(&self, uri: &Uri) -> bool {
        traffic(uri) == Traffic::Plain && !self.pins_addresses()
    }

    /// Whether the proxy gets addresses instead of names, so that its own lookup cannot lead to a private network.
    fn pins_addresses(&self) -> bool {
        self.reach == Reach::Public && !self.proxy.checks_targets
    }

    async fn connect(self, uri: Uri) -> Result<Stream, BoxError> {
        let server = self.server_for(&uri).ok_or("the target bypasses the proxy")?;
        let addresses = self.check(&uri).await?;
        let forwards = self.forwards(&uri);
        let stream = if forwards {
            server.connect().await?
        } else if self.pins_addresses() {
            tunnel_to_any(server, &addresses, port(&uri), self.timeout).await?
        } else {
            server.tunnel_within(host(&uri), port(&uri), self.timeout).await?
        };
        Ok(Stream { io: TokioIo::new(stream), forwards })
    }

    /// The target's addresses, which are all allowed. Empty if the proxy may resolve the name instead.
    async fn check(&self, uri: &Uri) -> Result<Vec<IpAddr>, BoxError> {
        let is_verified_by_tls = self.reach == Reach::Any && traffic(uri) == Traffic::Encrypted;
        let may_be_unknown = self.proxy.checks_targets || is_verified_by_tls;
        let timeout = if may_be_unknown { OPTIONAL_LOOKUP_TIMEOUT } else { LOOKUP_TIMEOUT };
        let addresses = lookup(host(uri), timeout).await;
        if let Some(refusal) = addresses.iter().find_map(|ip| self.reach.refuses(*ip)) {
            return Err(refusal.into());
        }
        if addresses.is_empty() && !may_be_unknown {
            return Err(AddressError::Unchecked.into());
        }
        Ok(addresses)
    }
}

impl Service<Uri> for Connector {
    type Response = Stream;
    type Error = BoxError;
    type Future = Pin<Box<dyn Future<Output = Result<Stream, BoxError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(self.clone().connect(uri))
    }
}

/// The proxy may lack a route to some addresses, such as those of IPv6.
async fn tunnel_to_any(
    server: &Server,
    addresses: &[IpAddr],
    port: u16,
    timeout: Duration,
) -> Result<TcpStream, BoxError> {
    let delay = dial::spread(timeout, addresses.len());
    let timeout = if addresses.len() > 1 { timeout / 2 } else { timeout };
    let connect =
        |ip: IpAddr| async move { Ok(server.tunnel_within(&ip.to_string(), port, timeout).await?) };
    dial::first(addresses.to_vec(), delay, connect).await
}

/// Empty if the name cannot be resolved in time.
async fn lookup(host: &str, timeout: Duration) -> Vec<IpAddr> {
    match tokio::time::timeout(timeout, tokio::net::lookup_host((host, 0))).await {
        Ok(Ok(found)) => found.map(|address| address.ip()).collect(),
        _ => Vec::new(),
    }
}

fn traffic(uri: &Uri) -> Traffic {
    if uri.scheme_str() == Some("https") { Traffic::Encrypted } else { Traffic::Plain }
}

fn host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

fn port(uri: &Uri) -> u16 {
    uri.port_u16().unwrap_or(if traffic(uri) == Traffic::Encrypted { 443 } else { 80 })
}

/// A connection to the proxy. It tells hyper whether requests need absolute URLs (RFC 9112, section 3.2.2).
pub(crate) struct Stream {
    io: TokioIo<TcpStream>,
    forwards: bool,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().proxy(self.forwards)
    }
}

impl Read for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buffer)
    }
}

impl Write for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
