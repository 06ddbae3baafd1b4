//! How HTTP is served: with which certificate, and where it is found.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::certificate::Certificate;
use crate::args::RunArgs;
use crate::folder::NodeFile;

/// How often the certificate's files are looked at: two calls to the system, and a renewal is used long
/// before the old one ends.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

/// Where people on other machines find a node that was told its name: at the port that it listens at, or else at a proxy
/// with TLS.
pub(crate) fn address_for_people(args: &RunArgs, listener: SocketAddr) -> Option<String> {
    let name = args.http_names.first()?;
    let is_proxied = args.http_behind_proxy || listener.ip().to_canonical().is_loopback();
    Some(match is_proxied || has_port(name) || listener.port() == 443 {
        true => format!("https://{name}"),
        false => format!("https://{name}:{}", listener.port()),
    })
}

/// The certificate, if there is to be TLS: always, but for this machine itself and for a proxy.
pub(crate) fn certificate(args: &RunArgs, dir: &Path) -> anyhow::Result<Option<Arc<Certificate>>> {
    let ip = args.http.ip().to_canonical();
    match (&args.tls_cert, &args.tls_key) {
        (Some(certificate), Some(key)) => Certificate::load(certificate, key).map(Some),
        _ if args.http_behind_proxy || ip.is_loopback() => {
            if !ip.is_loopback() {
                tracing::warn!(
                    "HTTP is in clear at {}, for a proxy that ends TLS: let a firewall admit the proxy alone",
                    args.http
                );
            }
            Ok(None)
        }
        _ => {
            let here = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
            let bound = (!ip.is_unspecified()).then(|| ip.to_string());
            let told = args.http_names.iter().map(|name| without_port(name).to_owned());
            let names: Vec<String> = here.into_iter().chain(bound).chain(told).collect();
            Certificate::own(dir, &names).map(Some)
        }
    }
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

/// Where callers on this machine find it.
pub(crate) fn url(mut address: SocketAddr, tls: bool) -> String {
    match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(ip) if ip.is_unspecified() => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    format!("http{}://{address}", if tls { "s" } else { "" })
}

/// Watches for a renewed certificate, and tells callers on this machine.
pub(crate) async fn renew(
    certificate: Option<&Certificate>,
    file: &mut NodeFile,
    dir: &Path,
) -> std::convert::Infallible {
    let Some(certificate) = certificate else { return std::future::pending().await };
    loop {
        tokio::time::sleep(RENEWAL_INTERVAL).await;
        if certificate.renew() {
            file.certificate = Some(certificate.fingerprint());
            if let Err(error) = file.write(dir) {
                tracing::warn!(%error, "node.json can't be written: calls on this machine don't trust the new certificate");
            }
        }
    }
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
