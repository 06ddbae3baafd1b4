//! The node's HTTP server: its sockets, its certificate, and the `node.json` through which local clients find it.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use fasti_api::{Guard, Handle};
use fasti_base::person::PersonRole;

use super::certificate::Certificate;
use super::config::HttpConfig;
use super::error::{StartError, TlsError};
use crate::folder::{NodeFile, keys, local};

/// How often the certificate's files are checked for a renewal. A check costs two system calls.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

/// A server that is bound but does not serve yet.
pub(super) struct HttpServer {
    listener: TcpListener,
    /// The socket in the data directory, for the command line.
    local: Option<UnixListener>,
    /// The API's settings for TLS and authentication.
    guard: Guard,
    certificate: Option<Arc<Certificate>>,
    discovery: Discovery,
}

/// The files through which local clients find the server. Dropping it removes them.
struct Discovery {
    dir: PathBuf,
    file: NodeFile,
    /// Whether the last attempt to write `node.json` failed.
    is_outdated: bool,
}

impl HttpServer {
    /// `certificate` is the result of [`check_certificate`].
    pub(super) fn bind(
        config: HttpConfig,
        certificate: Option<Arc<Certificate>>,
        dir: &Path,
    ) -> Result<Self, StartError> {
        let own = self_signed_names(&config).map(|names| Certificate::own(dir, &names));
        let certificate = own.transpose()?.or(certificate);
        let tls = certificate.as_ref().map(Certificate::server_config).transpose()?;

        let bind_error = |error| StartError::Bind(config.address, error);
        let listener = TcpListener::bind(config.address).map_err(bind_error)?;
        let address = listener.local_addr().map_err(bind_error)?;
        let token = keys::find_or_draw_token(dir)?;
        let (local, socket) = match local::listen(dir) {
            Ok((listener, path)) => (Some(listener), Some(path)),
            Err(error) => {
                // The directory's path may be too long for a socket.
                tracing::info!(%error, "cannot create a socket in the data directory; the command line will use the HTTP port");
                (None, None)
            }
        };

        let file = NodeFile {
            http: url(address, certificate.is_some()),
            socket,
            address: public_url(&config, address),
            certificate: certificate.as_ref().map(|certificate| certificate.fingerprint()),
            token: token.to_string(),
            listen: Vec::new(),
            pid: std::process::id(),
        };
        let mut sign_on = config.sign_on;
        for group in config.staff_groups {
            let role = sign_on.roles.entry(group).or_insert(PersonRole::Staff);
            *role = PersonRole::Staff.max(*role);
        }
        let guard = Guard {
            token: token.as_str().into(),
            tls,
            names: config.names,
            behind_proxy: config.behind_proxy,
            sign_on,
            zone: config.time_zone,
        };
        let discovery = Discovery { dir: dir.to_owned(), file, is_outdated: false };
        Ok(Self { listener, local, guard, certificate, discovery })
    }

    /// Writes `node.json`, with the addresses at which peers reach the node.
    pub(super) fn write_node_file(&mut self, listen: Vec<String>) -> Result<(), StartError> {
        use io::ErrorKind::{QuotaExceeded, StorageFull};
        self.discovery.file.listen = listen;
        match self.discovery.write() {
            // The node can serve reads without it.
            Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded) => {
                tracing::warn!(%error, "cannot write node.json until the disk has room");
                // One that a crash left has the addresses of the previous run.
                let _ = NodeFile::remove(&self.discovery.dir);
                Ok(())
            }
            result => {
                result.map_err(|error| StartError::NodeFile(self.discovery.dir.clone(), error))
            }
        }
    }

    /// The URL for clients on this machine.
    pub(super) fn local_url(&self) -> String {
        self.discovery.file.http.clone()
    }

    /// The URL for links that users open on other machines.
    pub(super) fn web_url(&self) -> String {
        self.discovery.file.address.clone().unwrap_or_else(|| self.local_url())
    }

    pub(super) fn certificate(&self) -> Option<Arc<Certificate>> {
        self.certificate.clone()
    }

    pub(super) fn fingerprint(&self) -> Option<String> {
        self.certificate.as_ref().map(|certificate| certificate.fingerprint_for_people())
    }

    /// Serves until `stop` completes and the requests in progress are answered.
    pub(super) async fn serve(
        self,
        handle: Handle,
        stop: impl Future<Output = ()>,
    ) -> io::Result<()> {
        let Self { listener, local, guard, certificate, mut discovery } = self;
        tokio::select! {
            result = fasti_api::serve(listener, local, handle, guard, stop) => result,
            never = maintain(certificate.as_deref(), &mut discovery) => match never {},
        }
    }
}

impl Discovery {
    fn write(&mut self) -> io::Result<()> {
        let result = self.file.write(&self.dir);
        self.is_outdated = result.is_err();
        result
    }
}

impl Drop for Discovery {
    fn drop(&mut self) {
        let _ = NodeFile::remove(&self.dir);
        if let Some(socket) = &self.file.socket {
            let _ = fs::remove_file(socket);
        }
    }
}

/// The URL for other machines, if the node has a configured name. It has the listener's port, unless a proxy serves TLS.
fn public_url(config: &HttpConfig, listener: SocketAddr) -> Option<String> {
    let name = config.names.first()?;
    let is_proxied = config.behind_proxy || listener.ip().to_canonical().is_loopback();
    Some(match is_proxied || has_port(name) || listener.port() == 443 {
        true => format!("https://{name}"),
        false => format!("https://{name}:{}", listener.port()),
    })
}

/// Loads the operator's certificate, or checks that the node can have its own. Writes nothing.
pub(super) fn check_certificate(
    config: &HttpConfig,
    dir: &Path,
) -> Result<Option<Arc<Certificate>>, TlsError> {
    if let Some(names) = self_signed_names(config) {
        Certificate::check_own(dir, &names)?;
    } else if config.tls.is_none() && !config.address.ip().to_canonical().is_loopback() {
        tracing::warn!(
            "serving unencrypted HTTP at {} for a TLS proxy; use a firewall to admit only the proxy",
            config.address
        );
    }
    config.tls.as_ref().map(|files| Certificate::load(&files.certificate, &files.key)).transpose()
}

/// The names for a self-signed certificate. `None` with the operator's certificate, behind a proxy, and on loopback.
fn self_signed_names(config: &HttpConfig) -> Option<Vec<String>> {
    let ip = config.address.ip().to_canonical();
    if config.tls.is_some() || config.behind_proxy || ip.is_loopback() {
        return None;
    }
    let loopback = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
    let bound = (!ip.is_unspecified()).then(|| ip.to_string());
    let configured = config.names.iter().map(|name| without_port(name).to_owned());
    Some(loopback.into_iter().chain(bound).chain(configured).collect())
}

/// Whether a name has a port of its own.
fn has_port(name: &str) -> bool {
    // An IPv6 address has colons of its own.
    let host = name.rsplit_once(':').map(|(host, _)| host);
    host.is_some_and(|host| !host.contains(':') || host.ends_with(']'))
}

fn without_port(name: &str) -> &str {
    // An IPv6 address has colons of its own.
    let host = name.rsplit_once(':').map_or(name, |(host, _)| host);
    let host = if host.contains(':') && !host.ends_with(']') { name } else { host };
    host.trim_matches(['[', ']'])
}

/// The URL for clients on this machine.
fn url(mut address: SocketAddr, tls: bool) -> String {
    match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(ip) if ip.is_unspecified() => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    format!("http{}://{address}", if tls { "s" } else { "" })
}

/// Keeps `node.json` up to date: after a certificate's renewal, and once a full disk has room.
async fn maintain(certificate: Option<&Certificate>, discovery: &mut Discovery) -> Infallible {
    while certificate.is_some() || discovery.is_outdated {
        tokio::time::sleep(RENEWAL_INTERVAL).await;
        if let Some(certificate) = certificate
            && certificate.renew()
        {
            discovery.file.certificate = Some(certificate.fingerprint());
            if let Err(error) = discovery.write() {
                tracing::warn!(%error, "cannot write node.json; local programs will not trust the new certificate");
            }
        } else if discovery.is_outdated {
            // The first failure is already in the log.
            let _ = discovery.write();
        }
    }
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_here_find_it_wherever_it_listens() {
        let url = |address: &str, tls| url(address.parse().unwrap(), tls);
        assert_eq!(url("127.0.0.1:1", false), "http://127.0.0.1:1");
        assert_eq!(url("0.0.0.0:1", true), "https://127.0.0.1:1");
        assert_eq!(url("[::]:1", true), "https://[::1]:1");
        assert_eq!(url("192.0.2.1:1", true), "https://192.0.2.1:1");
    }

    #[test]
    fn certificates_have_names_without_ports() {
        for (told, name) in [
            ("calendar.example.org", "calendar.example.org"),
            ("intra:8443", "intra"),
            ("192.0.2.1:1", "192.0.2.1"),
            ("[2001:db8::1]:1", "2001:db8::1"),
            ("[::1]", "::1"),
            ("::1", "::1"),
        ] {
            assert_eq!(without_port(told), name, "{told}");
        }
    }
}
