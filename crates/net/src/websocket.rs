//! A byte stream in binary WebSocket messages, so that peers can link through HTTP reverse proxies.
//!
//! `libp2p-websocket` applies its message size limit only to inbound connections, so any address that a peer announces
//! could make a dialer allocate 256 MiB.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use async_tungstenite::WebSocketStream;
use async_tungstenite::tungstenite::protocol::WebSocketConfig;
use async_tungstenite::tungstenite::{Error, Message};
use bytes::Bytes;
use futures::{AsyncRead, AsyncWrite, SinkExt as _, StreamExt as _};
use futures_rustls::TlsConnector;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::sync::OnceCell;

use crate::endpoint::{Endpoint, WebSocket};

/// The largest message in either direction. A Noise frame has at most 64 KiB.
const MESSAGE_BYTES_MAX: usize = 128 << 10;

/// A connection of any kind.
pub(crate) trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Socket for S {}

/// Performs the server's handshake. A reverse proxy has already terminated TLS.
pub(crate) async fn accept(socket: Box<dyn Socket>) -> io::Result<Box<dyn Socket>> {
    let accepted = async_tungstenite::accept_async_with_config(socket, Some(config())).await;
    Ok(Box::new(ByteStream { messages: accepted.map_err(to_io)?, unread: Bytes::new() }))
}

/// Performs the client's handshakes.
#[derive(Default)]
pub(crate) struct Client {
    /// Loaded on first use, because most nodes never need it.
    tls: OnceCell<TlsConnector>,
}

impl Client {
    pub(crate) async fn connect(
        &self,
        mut socket: Box<dyn Socket>,
        Endpoint { host, port, .. }: &Endpoint,
        WebSocket { tls, path }: &WebSocket,
    ) -> io::Result<Box<dyn Socket>> {
        if *tls {
            let name = ServerName::try_from(host.clone()).map_err(io::Error::other)?;
            let load = || async { tokio::task::spawn_blocking(tls_connector).await? };
            socket = Box::new(self.tls.get_or_try_init(load).await?.connect(name, socket).await?);
        }
        let scheme = if *tls { "wss" } else { "ws" };
        let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
        let url = format!("{scheme}://{host}:{port}{path}");
        let connected = async_tungstenite::client_async_with_config(url, socket, Some(config()));
        let (messages, _) = connected.await.map_err(to_io)?;
        Ok(Box::new(ByteStream { messages, unread: Bytes::new() }))
    }
}

/// Trusts the system's certificate authorities.
fn tls_connector() -> io::Result<TlsConnector> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    #[expect(deprecated, reason = "ring lacks post-quantum algorithms; see docs/upstream.md")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()).into())
}

fn config() -> WebSocketConfig {
    WebSocketConfig::default()
        .read_buffer_size(16 << 10)
        // Pongs are queued too, and a peer that does not read must not accumulate them.
        .max_write_buffer_size(8 * MESSAGE_BYTES_MAX)
        .max_message_size(Some(MESSAGE_BYTES_MAX))
        .max_frame_size(Some(MESSAGE_BYTES_MAX))
}

fn to_io(error: Error) -> io::Error {
    match error {
        Error::Io(error) => error,
        Error::Http(response) => io::Error::other(format!(
            "the server responded with {} instead of a WebSocket upgrade; check its reverse proxy",
            response.status()
        )),
        error => io::Error::other(error),
    }
}

struct ByteStream {
    messages: WebSocketStream<Box<dyn Socket>>,
    unread: Bytes,
}

impl AsyncRead for ByteStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        while self.unread.is_empty() {
            match ready!(self.messages.poll_next_unpin(cx)).transpose().map_err(to_io)? {
                Some(Message::Binary(bytes)) => self.unread = bytes,
                Some(Message::Close(_)) | None => return Poll::Ready(Ok(0)),
                Some(_) => {}
            }
        }
        let len = buffer.len().min(self.unread.len());
        buffer[..len].copy_from_slice(&self.unread.split_to(len));
        Poll::Ready(Ok(len))
    }
}

impl AsyncWrite for ByteStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.messages.poll_ready_unpin(cx)).map_err(to_io)?;
        let len = bytes.len().min(MESSAGE_BYTES_MAX);
        let message = Message::Binary(Bytes::copy_from_slice(&bytes[..len]));
        Poll::Ready(self.messages.start_send_unpin(message).map(|()| len).map_err(to_io))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.messages.poll_flush_unpin(cx).map_err(to_io)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.messages.poll_close_unpin(cx).map_err(to_io)
    }
}

#[cfg(test)]
mod tests {
    use futures::AsyncReadExt as _;
    use futures::io::Cursor;

    use super::*;

    async fn read_all(frames: &[u8]) -> io::Result<Vec<u8>> {
        let socket: Box<dyn Socket> = Box::new(Cursor::new(frames.to_vec()));
        let role = async_tungstenite::tungstenite::protocol::Role::Client;
        let messages = WebSocketStream::from_raw_socket(socket, role, Some(config())).await;
        let mut bytes = Vec::new();
        ByteStream { messages, unread: Bytes::new() }.read_to_end(&mut bytes).await?;
        Ok(bytes)
    }

    /// Frames as in RFC 6455, section 5.2.
    #[tokio::test]
    async fn messages_are_joined_and_their_size_is_limited() {
        assert_eq!(read_all(b"\x82\x02ab\x82\x00\x82\x01c\x88\x00").await.unwrap(), b"abc");
        let error = read_all(b"\x82\x7f\0\0\0\0\x01\0\0\0").await.unwrap_err();
        assert!(error.to_string().contains("too long"), "{error}");
    }
}
