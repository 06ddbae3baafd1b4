//! Arguments for changing and recovering an office.

use std::net::SocketAddr;

use clap::{ArgGroup, Args};
use fasti_core::NetworkId;
use fasti_core::statement::Role;
use fasti_net::Multiaddr;

/// `fasti member edit`
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("change").required(true).multiple(true))]
pub struct EditMemberArgs {
    /// The office's name or ID prefix
    pub office: String,
    /// The new role: admin, office or auditor; admin and office leave the approver role as it is
    #[arg(long, value_name = "ROLE", group = "change")]
    pub role: Option<Role>,
    /// Let the office approve policies
    #[arg(long, group = "change", conflicts_with = "no_approver")]
    pub approver: bool,
    /// Stop the office from approving policies
    #[arg(long, group = "change")]
    pub no_approver: bool,
    /// The new name
    #[arg(long, value_name = "NAME", group = "change")]
    pub name: Option<String>,
}

/// `fasti recover`
#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Any other office's peer address, as HOST:PORT or a multiaddress
    #[arg(value_parser = peer_address)]
    pub address: Multiaddr,
    /// Fail unless that office is in the network with this ID
    #[arg(long, value_name = "ID", value_parser = network_id)]
    pub network: Option<NetworkId>,
}

fn peer_address(text: &str) -> Result<Multiaddr, &'static str> {
    let multiaddress = match (text.parse::<SocketAddr>(), text.rsplit_once(':')) {
        _ if text.starts_with('/') => text.to_owned(),
        (Ok(SocketAddr::V4(address)), _) => format!("/ip4/{}/tcp/{}", address.ip(), address.port()),
        (Ok(SocketAddr::V6(address)), _) => format!("/ip6/{}/tcp/{}", address.ip(), address.port()),
        (Err(_), Some((host, port))) => format!("/dns/{host}/tcp/{port}"),
        (Err(_), None) => text.to_owned(),
    };
    let address = multiaddress.parse().ok().filter(|address: &Multiaddr| !address.is_empty());
    address.ok_or("expected HOST:PORT, or a multiaddress such as /dns4/office.example.org/tcp/8378")
}

fn network_id(text: &str) -> Result<NetworkId, &'static str> {
    text.parse().map_err(|_| "expected the 64 hex digits that `fasti status` shows")
}
