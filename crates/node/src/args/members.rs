//! Arguments for changing and recovering an office.

use std::path::PathBuf;

use clap::builder::ArgPredicate;
use clap::{ArgGroup, Args};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_net::Multiaddr;
use fasti_replication::statement::Role;

use super::ProxyArgs;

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

/// `fasti member replace-key`
#[derive(Debug, Args)]
pub struct ReplaceKeyArgs {
    /// The office's name or ID prefix
    pub office: String,
    /// The line that `fasti key replace` printed at that office
    pub request: String,
}

/// `fasti key replace`
#[derive(Debug, Args)]
pub struct KeyReplaceArgs {
    /// This office's ID in another office's `fasti member list`; required if the data directory is lost too
    #[arg(long, value_name = "ID")]
    pub office: Option<OfficeId>,
    /// Discard the new key and return to the old one, if no admin has replaced it yet
    #[arg(long, conflicts_with = "office")]
    pub cancel: bool,
    /// Undo --cancel, for a request that an admin has already accepted
    #[arg(long, conflicts_with = "cancel")]
    pub resume: bool,
}

/// `fasti recover`
#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Any other office's peer address, as HOST:PORT or a multiaddress
    #[arg(value_parser = address_or_empty, required = false, required_unless_present = "wait_for")]
    #[arg(default_value_if("wait_for", ArgPredicate::IsPresent, ""))]
    pub address: Multiaddr,
    /// If no other office accepts connections: the node waits for this office to dial in. `fasti status` there shows its ID
    #[arg(long, value_name = "OFFICE_ID", value_parser = full_id::<OfficeId>)]
    #[arg(requires = "network", conflicts_with = "address")]
    pub wait_for: Option<OfficeId>,
    /// Fail unless that office is in the network with this ID
    #[arg(long, value_name = "ID", value_parser = full_id::<NetworkId>)]
    pub network: Option<NetworkId>,
    /// The node's configuration file, from which only the proxy options are read [default: /etc/fasti/fasti.toml, if it
    /// exists and --dir is not given]
    #[arg(long, env = "FASTI_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// How to reach that office.
    #[command(flatten)]
    pub proxy: ProxyArgs,
}

/// The address is empty with `--wait-for`.
fn address_or_empty(text: &str) -> Result<Multiaddr, fasti_net::InvalidAddress> {
    if text.is_empty() { Ok(Multiaddr::empty()) } else { fasti_net::parse_address(text) }
}

fn full_id<T: std::str::FromStr>(text: &str) -> Result<T, &'static str> {
    text.parse().map_err(|_| "expected the 64 hex digits that `fasti status` shows")
}
