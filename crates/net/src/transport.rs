//! Sockets with Noise and yamux, authenticated by the office's key.
//! Knows nothing of members.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use fasti_proxy::Proxy;
use futures::future::BoxFuture;
use futures::{AsyncRead, AsyncWrite, FutureExt};
use libp2p::core::muxing::{StreamMuxer, StreamMuxerBox, StreamMuxerEvent};
use libp2p::core::transport::Boxed;
use libp2p::core::upgrade::Version;
use libp2p::identity::Keypair;
use libp2p::multiaddr::Protocol;
use libp2p::{Multiaddr, PeerId, Transport, noise, yamux};
use tokio::time::{Instant, Sleep};

use crate::proxy;
use crate::sockets::Sockets;
use crate::websocket::Socket;

/// A dial and its handshakes may take this long: several round trips of a satellite link.
const HANDSHAKE_TIME_MAX: Duration = Duration::from_secs(8);

/// How long a connection may take to close gracefully. One that died under load has full buffers, so closing would wait
/// for TCP to give up after a quarter of an hour, while libp2p still counts the peer as connected.
const CLOSE_TIME_MAX: Duration = Duration::from_millis(500);

/// The transport, with the proxy of the current task.
pub(crate) fn build(
    keys: &Keypair,
    silence: Duration,
    streams: u32,
) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    build_with_proxy(keys, silence, streams, proxy::current())
}

/// Builds the transport. A connection fails after receiving nothing for `silence`. Both sides ping, so a live one is never
/// silent.
pub(crate) fn build_with_proxy(
    keys: &Keypair,
    silence: Duration,
    streams: u32,
    proxy: Proxy,
) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    let mut yamux = yamux::Config::default();
    yamux.set_max_num_streams(streams as usize);
    let wrap = move |stream| Box::new(IdleTimeout::new(stream, silence)) as Box<dyn Socket>;
    let transport = Sockets::new(proxy, Arc::new(wrap))
        .upgrade(Version::V1Lazy)
        .authenticate(noise::Config::new(keys)?)
        .multiplex(yamux)
        .timeout(HANDSHAKE_TIME_MAX)
        .map(|(peer, muxer), _| (peer, StreamMuxerBox::new(CloseTimeout::new(muxer))));
    Ok(transport.boxed())
}

/// Fails if another process has this port. libp2p binds with `SO_REUSEPORT`, so two processes of one user would share the
/// port without an error, and each would get half of the connections.
pub(crate) fn probe(address: &Multiaddr) -> io::Result<()> {
    let mut parts = address.iter();
    let ip = match parts.next() {
        Some(Protocol::Ip4(ip)) => ip.into(),
        Some(Protocol::Ip6(ip)) => ip.into(),
        _ => return Ok(()),
    };
    match parts.next() {
        Some(Protocol::Tcp(port)) if port != 0 => {
            TcpListener::bind(SocketAddr::new(ip, port)).map(drop)
        }
        _ => Ok(()),
    }
}

/// A muxer whose closing takes at most [`CLOSE_TIME_MAX`].
struct CloseTimeout<M> {
    muxer: M,
    timeout: Option<BoxFuture<'static, ()>>,
}

impl<M> CloseTimeout<M> {
    fn new(muxer: M) -> Self {
        Self { muxer, timeout: None }
    }
}

impl<M> StreamMuxer for CloseTimeout<M>
where
    M: StreamMuxer + Unpin,
    M::Error: Send + Sync + 'static,
{
    type Substream = M::Substream;
    type Error = io::Error;

    fn poll_inbound(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Self::Substream>> {
        Pin::new(&mut self.muxer).poll_inbound(cx).map_err(io::Error::other)
    }

    fn poll_outbound(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Self::Substream>> {
        Pin::new(&mut self.muxer).poll_outbound(cx).map_err(io::Error::other)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if let Poll::Ready(closed) = Pin::new(&mut this.muxer).poll_close(cx) {
            return Poll::Ready(closed.map_err(io::Error::other));
        }
        let timeout =
            this.timeout.get_or_insert_with(|| tokio::time::sleep(CLOSE_TIME_MAX).boxed());
        timeout.poll_unpin(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<StreamMuxerEvent>> {
        Pin::new(&mut self.muxer).poll(cx).map_err(io::Error::other)
    }
}

/// A TCP stream that fails after receiving nothing for a while. Any data counts, not only answers to pings, because on a
/// slow line a ping can wait behind megabytes of a bulk transfer.
struct IdleTimeout<S> {
    stream: S,
    silence: Duration,
    last: Instant,
    check: Pin<Box<Sleep>>,
}

impl<S> IdleTimeout<S> {
    fn new(stream: S, silence: Duration) -> Self {
        let last = Instant::now();
        Self { stream, silence, last, check: Box::pin(tokio::time::sleep_until(last + silence)) }
    }

    /// Called whenever a read or write is pending, because a connection with full buffers may only be waiting to write. The
    /// timer is reset when it fires instead of at every read, which keeps reads cheap.
    fn poll_idle<T>(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<T>> {
        while self.check.poll_unpin(cx).is_ready() {
            let due = self.last + self.silence;
            if due <= Instant::now() {
                let what = format!("no data received for {:?}", self.silence);
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, what)));
            }
            self.check.as_mut().reset(due);
        }
        Poll::Pending
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for IdleTimeout<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let read = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if read.is_pending() {
            return self.poll_idle(cx);
        }
        self.last = Instant::now();
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for IdleTimeout<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        if written.is_pending() { self.poll_idle(cx) } else { written }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        if flushed.is_pending() { self.poll_idle(cx) } else { flushed }
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(cx)
    }
}
