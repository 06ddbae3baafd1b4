//! One proxy server: its URL, and CONNECT tunnels through it (RFC 9110, section 9.3.6).

use std::net::Ipv6Addr;
use std::str::FromStr;
use std::time::Duration;
use std::{fmt, io};

use data_encoding::BASE64;
use percent_encoding::percent_decode_str;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use url::Url;

/// Short enough to leave time for a direct attempt within a peer's handshake timeout.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The largest response to CONNECT, without its body.
const HEAD_BYTES_MAX: usize = 16 << 10;
const HEADERS_MAX: usize = 100;

/// An HTTP proxy, parsed from `http://[USER:PASSWORD@]HOST:PORT`. It displays as `HOST:PORT`.
#[derive(Clone)]
pub struct Server {
    address: String,
    authorization: Option<String>,
}

/// A proxy URL cannot be used. The message omits the URL, which may contain a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidProxy {
    /// The URL names a SOCKS proxy or one that is reached over TLS.
    #[error("only http:// proxies are supported, such as http://proxy.example.org:3128")]
    Scheme,
    /// The URL cannot be parsed, or has a path.
    #[error(
        "expected a URL such as http://USER:PASSWORD@proxy.example.org:3128, with special characters in the \
         credentials percent-encoded"
    )]
    Syntax,
}

/// A connection through a proxy failed.
#[derive(Debug, thiserror::Error)]
#[error("proxy {proxy}: {failure}")]
pub struct ProxyError {
    /// The proxy's host and port.
    pub proxy: String,
    /// The cause.
    pub failure: Failure,
}

/// Why a connection through a proxy failed. It never quotes the proxy's response, which may repeat the credentials.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Failure {
    /// The proxy cannot be reached.
    #[error("cannot connect: {0}")]
    Unreachable(io::Error),
    /// The proxy requires other credentials.
    #[error("authentication failed; check the user name and password in the proxy URL")]
    Authentication,
    /// The proxy forbids the target, or cannot reach it.
    #[error(
        "no tunnel to {target} (status {status}); allow that host and port at the proxy, or list it in no-proxy"
    )]
    Refused {
        /// The host and port.
        target: String,
        /// The HTTP status.
        status: u16,
    },
    /// The proxy did not open the tunnel in time.
    #[error("no tunnel to {0} within the timeout")]
    Timeout(String),
    /// The connection broke, or the server does not speak HTTP.
    #[error("no valid HTTP response: {0}")]
    Response(io::Error),
    /// The target's host name cannot be sent in a request.
    #[error("{0:?} is not a valid host name")]
    InvalidHost(String),
    /// The proxy offers only other authentication schemes than Basic.
    #[error("it does not offer Basic authentication; Negotiate, NTLM and Digest are not supported")]
    UnsupportedAuthentication,
}

impl Server {
    /// The value of the `Proxy-Authorization` header, which is a secret.
    pub fn authorization(&self) -> Option<&str> {
        self.authorization.as_deref()
    }

    /// Connects to the proxy itself, for requests that it forwards.
    ///
    /// # Errors
    /// [`Failure::Unreachable`]
    pub async fn connect(&self) -> Result<TcpStream, ProxyError> {
        let connected = tokio::time::timeout(TIMEOUT, self.connect_to_any()).await;
        connected
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
            .and_then(|stream| stream.set_nodelay(true).map(|()| stream))
            .map_err(|error| self.error(Failure::Unreachable(error)))
    }

    /// Each address gets its share of the time, so that a silent one does not hide the others.
    async fn connect_to_any(&self) -> io::Result<TcpStream> {
        let addresses = Vec::from_iter(tokio::net::lookup_host(&self.address).await?);
        let share = TIMEOUT / u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
        let mut failure = io::ErrorKind::TimedOut.into();
        for address in addresses {
            match tokio::time::timeout(share, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = error,
                Err(_) => {}
            }
        }
        Err(failure)
    }

    /// Opens a tunnel. The proxy resolves `host` unless it is an IP address.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn tunnel(&self, host: &str, port: u16) -> Result<TcpStream, ProxyError> {
        self.tunnel_within(host, port, TIMEOUT).await
    }

    /// Like [`Self::tunnel`], with another timeout than five seconds.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn tunnel_within(
        &self,
        host: &str,
        port: u16,
        timeout: Duration,
    ) -> Result<TcpStream, ProxyError> {
        let deadline = tokio::time::Instant::now() + timeout;
        let target = authority(host, port).map_err(|failure| self.error(failure))?;
        let mut stream = self.connect().await?;
        match tokio::time::timeout_at(deadline, self.request_tunnel(&mut stream, &target)).await {
            Ok(Ok(())) => Ok(stream),
            Ok(Err(failure)) => Err(self.error(failure)),
            Err(_) => Err(self.error(Failure::Timeout(target))),
        }
    }

    /// Attributes a failure to this proxy.
    pub fn error(&self, failure: Failure) -> ProxyError {
        ProxyError { proxy: self.address.clone(), failure }
    }

    async fn request_tunnel(
        &self,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
        target: &str,
    ) -> Result<(), Failure> {
        let authorization =
            self.authorization().map(|value| format!("Proxy-Authorization: {value}\r\n"));
        let authorization = authorization.unwrap_or_default();
        let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{authorization}\r\n");
        stream.write_all(request.as_bytes()).await.map_err(Failure::Response)?;
        let (status, lacks_basic) = read_status(stream).await.map_err(Failure::Response)?;
        match status {
            407 if lacks_basic => Err(Failure::UnsupportedAuthentication),
            200..=299 => Ok(()),
            // Tinyproxy responds to a wrong password with 401.
            401 | 407 => Err(Failure::Authentication),
            status => Err(Failure::Refused { target: target.to_owned(), status }),
        }
    }
}

impl FromStr for Server {
    type Err = InvalidProxy;

    fn from_str(text: &str) -> Result<Self, InvalidProxy> {
        let text = text.trim();
        let scheme = if text.contains("://") { "" } else { "http://" };
        let url = Url::parse(&format!("{scheme}{text}")).map_err(|_| InvalidProxy::Syntax)?;
        if url.scheme() != "http" {
            return Err(InvalidProxy::Scheme);
        }
        // An unescaped delimiter in a password would make the credentials look like a host, which errors show.
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(InvalidProxy::Syntax);
        }
        let host = url.host_str().ok_or(InvalidProxy::Syntax)?;
        let credentials = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let credentials: Vec<u8> = percent_decode_str(&credentials).collect();
        Ok(Self {
            address: format!("{host}:{}", url.port().unwrap_or(80)),
            authorization: (credentials != b":")
                .then(|| format!("Basic {}", BASE64.encode(&credentials))),
        })
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.address)
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("address", &self.address).finish_non_exhaustive()
    }
}

/// Host names come from peers, so they must not be able to add lines to the request.
pub(crate) fn authority(host: &str, port: u16) -> Result<String, Failure> {
    if let Ok(ip) = host.trim_matches(['[', ']']).parse::<Ipv6Addr>() {
        return Ok(format!("[{ip}]:{port}"));
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if host.is_empty() || !host.bytes().all(is_allowed) {
        return Err(Failure::InvalidHost(host.to_owned()));
    }
    Ok(format!("{host}:{port}"))
}

/// The final status, and whether the response has challenges but none for Basic authentication.
/// Reads one byte at a time, because the bytes after the headers belong to the tunnel.
async fn read_status(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<(u16, bool)> {
    let mut head = Vec::new();
    for _ in 0..HEAD_BYTES_MAX {
        head.push(stream.read_u8().await?);
        if head.ends_with(b"\n") {
            let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
            let mut response = httparse::Response::new(&mut headers);
            if response.parse(&head).map_err(io::Error::other)?.is_complete() {
                let status = response.code.unwrap_or_default();
                // RFC 9110, section 15.2: interim responses may come first.
                if status < 200 {
                    head.clear();
                    continue;
                }
                let challenges = response
                    .headers
                    .iter()
                    .filter(|header| header.name.eq_ignore_ascii_case("proxy-authenticate"));
                let mut schemes = challenges
                    .flat_map(|header| header.value.split(|byte| *byte == b','))
                    .peekable();
                let is_basic =
                    |scheme: &[u8]| scheme.trim_ascii().to_ascii_lowercase().starts_with(b"basic");
                return Ok((status, schemes.peek().is_some() && !schemes.any(is_basic)));
            }
        }
    }
    Err(io::Error::other("the headers are too long"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of RFC 7617, section 2.
    const URL: &str = "http://Aladdin:open%20sesame@proxy.example.org:3128";
    const BASIC: &str = "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==";

    /// The result, the request, and the bytes that remain for the tunnel.
    async fn exchange(response: &str) -> (Result<(), Failure>, String, String) {
        let (mut client, mut proxy) = tokio::io::duplex(1 << 20);
        proxy.write_all(response.as_bytes()).await.unwrap();
        proxy.shutdown().await.unwrap();
        let server: Server = URL.parse().unwrap();
        let result = server.request_tunnel(&mut client, "example.com:443").await;
        let (mut request, mut rest) = (String::new(), String::new());
        client.read_to_string(&mut rest).await.unwrap();
        drop(client);
        proxy.read_to_string(&mut request).await.unwrap();
        (result, request, rest)
    }

    #[tokio::test]
    async fn a_tunnel_starts_right_after_the_headers() {
        let (result, request, rest) = exchange("HTTP/1.0 200 OK\r\nVia: x\r\n\r\nfirst").await;
        result.unwrap();
        let expected = format!(
            "CONNECT example.com:443 HTTP/1.1\r\nHost: example.com:443\r\nProxy-Authorization: {BASIC}\r\n\r\n"
        );
        assert_eq!((request, rest.as_str()), (expected, "first"));
    }

    #[tokio::test]
    async fn interim_responses_are_skipped() {
        let (result, _, rest) =
            exchange("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\nfirst").await;
        assert!(result.is_ok() && rest == "first", "{result:?}");
    }

    #[tokio::test]
    async fn the_password_is_blamed_only_if_basic_is_offered() {
        for (schemes, expected) in
            [("Negotiate", "does not offer Basic"), ("NTLM, Basic realm=x", "password")]
        {
            let response = format!("HTTP/1.1 407 No\r\nProxy-Authenticate: {schemes}\r\n\r\n");
            assert!(exchange(&response).await.0.unwrap_err().to_string().contains(expected));
        }
    }

    #[tokio::test]
    async fn failures_do_not_quote_the_response() {
        for (response, expected) in [
            (format!("HTTP/1.1 407 {BASIC}\r\n\r\n{BASIC}"), "authentication failed"),
            (format!("HTTP/1.1 403 {BASIC}\r\n\r\n"), "example.com:443 (status 403)"),
            (format!("{BASIC}\r\n"), "no valid HTTP response"),
            ("HTTP/1.1 200 OK\r\n".into(), "no valid HTTP response"),
            (format!("HTTP/1.1 200 {}", "x".repeat(HEAD_BYTES_MAX)), "too long"),
        ] {
            let message = exchange(&response).await.0.unwrap_err().to_string();
            assert!(message.contains(expected) && !message.contains("QWxh"), "{message}");
        }
    }

    #[test]
    fn credentials_are_never_printed() {
        let server: Server = URL.parse().unwrap();
        assert_eq!(server.to_string(), "proxy.example.org:3128");
        assert_eq!(format!("{server:?}"), r#"Server { address: "proxy.example.org:3128", .. }"#);
        for url in ["http://ann:12/34@proxy:1", "http://ann:12#34@proxy:1", "ann:secret", ""] {
            assert_eq!(url.parse::<Server>().unwrap_err(), InvalidProxy::Syntax, "{url}");
        }
    }

    #[test]
    fn scheme_port_and_credentials_are_optional() {
        for (url, address) in [("proxy:3128", "proxy:3128"), ("http://[::1]/", "[::1]:80")] {
            let server: Server = url.parse().unwrap();
            assert_eq!((server.to_string().as_str(), server.authorization()), (address, None));
        }
        assert_eq!("socks5://proxy:1".parse::<Server>().unwrap_err(), InvalidProxy::Scheme);
    }

    #[test]
    fn host_names_cannot_add_headers() {
        assert!(authority("a HTTP/1.1\r\nX: y", 443).is_err());
        assert_eq!(authority("2001:db8::1", 443).unwrap(), "[2001:db8::1]:443");
    }
}
