//! Keeps a server's port from being assigned to another socket while the server is down.

use std::net::SocketAddr;

use tokio::net::TcpSocket;

/// Binds `address` without listening, so connections are refused and a server can still bind it.
///
/// Returns `None` if the address cannot be shared, and on systems other than Linux, where the
/// reservation would also block the server.
pub(super) fn reserve(address: SocketAddr) -> Option<TcpSocket> {
    if !cfg!(target_os = "linux") {
        return None;
    }
    let socket = TcpSocket::new_v4().ok()?;
    socket.set_reuseaddr(true).ok()?;
    // libp2p sets this too, which lets us bind while the node is listening.
    #[cfg(target_os = "linux")]
    socket.set_reuseport(true).ok()?;
    socket.bind(address).ok()?;
    Some(socket)
}

/// Reserves the port of a multiaddress that starts with `/ip4/IP/tcp/PORT`.
pub(super) fn reserve_multiaddr(address: &str) -> Option<TcpSocket> {
    let (ip, rest) = address.strip_prefix("/ip4/")?.split_once("/tcp/")?;
    reserve(SocketAddr::new(ip.parse().ok()?, rest.split('/').next()?.parse().ok()?))
}
