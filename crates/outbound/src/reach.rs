//! Protection against server-side request forgery (SSRF). A subscription makes the node send requests, so its creator
//! could otherwise use the node to reach hosts that they cannot access directly.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll};

use hyper_util::client::legacy::connect::dns::Name;
use tower_service::Service;

use crate::error::AddressError;

/// The metadata services that are not link-local: Alibaba Cloud's, and those of AWS and Google Cloud over IPv6.
const METADATA: [IpAddr; 3] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)),
];

/// The IP addresses that deliveries may connect to.
///
/// Link-local, unspecified, multicast, broadcast and cloud metadata addresses are always refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reach {
    /// Public, private and loopback addresses. This is the default, because an office's systems are on its own network.
    #[default]
    Any,
    /// Only public addresses. Directory targets are refused too.
    Public,
}

impl Reach {
    /// Why deliveries may not connect to an address. `None` if they may.
    pub fn refuses(self, ip: IpAddr) -> Option<AddressError> {
        let ip = ip.to_canonical();
        if is_reserved(ip) {
            Some(AddressError::Reserved(ip))
        } else if self == Self::Public && is_private(ip) {
            Some(AddressError::Private(ip))
        } else {
            None
        }
    }

    /// Resolves a name, and fails if any of its addresses is refused. Callers must dial these addresses, and not the name.
    pub async fn resolve(self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let found: Vec<SocketAddr> = tokio::net::lookup_host((host, port)).await?.collect();
        match found.iter().find_map(|address| self.refuses(address.ip())) {
            Some(problem) => Err(io::Error::other(problem)),
            None => Ok(found),
        }
    }
}

/// The HTTP client's DNS resolver. IP literals bypass it, so the client checks them separately.
impl Service<Name> for Reach {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let reach = *self;
        Box::pin(async move { Ok(reach.resolve(name.as_str(), 0).await?.into_iter()) })
    }
}

fn is_reserved(ip: IpAddr) -> bool {
    let is_link_local_or_broadcast = match ip {
        IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    is_link_local_or_broadcast || ip.is_unspecified() || ip.is_multicast() || METADATA.contains(&ip)
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            // The shared address space, 100.64.0.0/10.
            let is_shared = matches!(ip.octets(), [100, 64..128, ..]);
            ip.is_private() || ip.is_loopback() || is_shared
        }
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_told_apart_however_they_are_written() {
        let refused = |reach: Reach, ip: &str| reach.refuses(ip.parse().unwrap()).is_some();
        for never in [
            "169.254.169.254",
            "0.0.0.0",
            "224.0.0.1",
            "fe80::1",
            "::",
            "::ffff:169.254.1.1",
            "100.100.100.200",
            "::ffff:100.100.100.200",
            "fd00:ec2::254",
            "fd20:ce::254",
        ] {
            assert!(refused(Reach::Any, never) && refused(Reach::Public, never), "{never}");
        }
        for private in [
            "127.0.0.1",
            "10.1.2.3",
            "192.168.0.9",
            "100.64.0.1",
            "100.100.100.201",
            "::1",
            "fd00::1",
            "::ffff:127.0.0.1",
        ] {
            assert!(!refused(Reach::Any, private) && refused(Reach::Public, private), "{private}");
        }
        for public in ["198.51.100.7", "2001:db8::1", "100.128.0.1"] {
            assert!(!refused(Reach::Public, public), "{public}");
        }
    }
}
