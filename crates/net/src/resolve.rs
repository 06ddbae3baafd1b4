//! Resolves host names in addresses such as `/dns/office.example.org/tcp/7411`. It uses the system resolver, so the
//! hosts file and split DNS apply. `driver` and `join` decide when to resolve.

use std::net::IpAddr;
use std::time::Duration;

use fasti_proxy::{Proxy, Traffic};
use libp2p::Multiaddr;
use libp2p::multiaddr::Protocol;

use crate::endpoint::Endpoint;
use crate::proxy;

/// A resolver that hasn't answered by then is as good as down; the dial goes on with the rest.
const TIME_MAX: Duration = Duration::from_secs(5);

pub(crate) const NOT_FOUND: &str = "host name not found";

/// Whether there is anything to resolve.
pub(crate) fn has_name(address: &Multiaddr) -> bool {
    matches!(address.iter().next(), Some(Protocol::Dns(_) | Protocol::Dns4(_) | Protocol::Dns6(_)))
}

/// The addresses to dial for this one, with the proxy of the current task.
pub(crate) async fn resolve(address: &Multiaddr) -> Vec<Multiaddr> {
    resolve_with_proxy(address, &proxy::current()).await
}

/// Keeps the name if a proxy resolves it, or if WebSocket needs it for the `Host` header and the certificate.
async fn resolve_with_proxy(address: &Multiaddr, proxy: &Proxy) -> Vec<Multiaddr> {
    let needs_name = Endpoint::of(address).is_some_and(|Endpoint { host, port, websocket }| {
        websocket.is_some() || proxy.server_for(Traffic::Encrypted, &host, port).is_some()
    });
    if needs_name { vec![address.clone()] } else { lookup(address).await }
}

/// The addresses that this one stands for: itself unless it has a name, none if the name is unknown.
pub(crate) async fn lookup(address: &Multiaddr) -> Vec<Multiaddr> {
    let (name, v4, v6) = match address.iter().next() {
        Some(Protocol::Dns(name)) => (name, true, true),
        Some(Protocol::Dns4(name)) => (name, true, false),
        Some(Protocol::Dns6(name)) => (name, false, true),
        _ => return vec![address.clone()],
    };
    let found = tokio::time::timeout(TIME_MAX, tokio::net::lookup_host((name.as_ref(), 0))).await;
    let Ok(Ok(found)) = found else {
        tracing::debug!(%address, "name not resolved");
        return Vec::new();
    };
    let ips = found.map(|socket| socket.ip()).filter(|ip| if ip.is_ipv4() { v4 } else { v6 });
    ips.map(|ip| {
        let ip = match ip {
            IpAddr::V4(ip) => Protocol::Ip4(ip),
            IpAddr::V6(ip) => Protocol::Ip6(ip),
        };
        std::iter::once(ip).chain(address.iter().skip(1)).collect()
    })
    .collect()
}

/// Each address of a peer, with the addresses that it stands for.
pub(crate) type Resolved = Vec<(Multiaddr, Vec<Multiaddr>)>;

/// Resolves all addresses at once and keeps their order, because only the first few are dialed.
pub(crate) async fn resolve_all(addresses: Vec<Multiaddr>, proxy: &Proxy) -> Resolved {
    let lookups = addresses.iter().map(|address| resolve_with_proxy(address, proxy));
    let results = futures::future::join_all(lookups).await;
    addresses.into_iter().zip(results).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_name_becomes_its_addresses() {
        let local = resolve(&"/dns4/localhost/tcp/7411".parse().unwrap()).await;
        assert!(local.contains(&"/ip4/127.0.0.1/tcp/7411".parse().unwrap()), "{local:?}");
        let ip: Multiaddr = "/ip4/10.0.0.1/tcp/1".parse().unwrap();
        assert_eq!(resolve(&ip).await, [ip]);
    }
}
