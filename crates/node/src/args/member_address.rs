//! The arguments of `fasti member address`.

use clap::Args;

/// `fasti member address`
#[derive(Debug, Args)]
pub struct MemberAddressArgs {
    /// The office's name or ID prefix; or an address, to dial the member that answers there; or - for all such addresses
    pub office: String,
    /// HOST:PORT, or a multiaddress such as /dns4/office.example.org/tcp/443/tls/ws; up to four
    #[arg(value_name = "ADDRESS")]
    pub addresses: Vec<String>,
    /// Remove the addresses that this command set
    #[arg(long, conflicts_with = "addresses")]
    pub clear: bool,
}
