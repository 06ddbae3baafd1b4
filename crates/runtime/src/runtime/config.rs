//! The settings of a running node.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use fasti_api::SignOn;
use fasti_net::Multiaddr;
use fasti_proxy::Proxy;

/// The port for other offices.
const PEER_PORT: u16 = 8378;

/// How a node runs. Start from [`Config::new`] or [`Config::loopback`], then set fields.
///
/// ```
/// use fasti_runtime::embed::{Config, HttpConfig};
///
/// let mut config = Config::new("/var/lib/platform/calendar");
/// config.announce.push("/dns4/denver.example.org/tcp/8378".parse()?);
/// config.http = Some(HttpConfig::new("127.0.0.1:8377".parse()?));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The data directory. Only one node at a time can use it.
    pub dir: PathBuf,
    /// Where to listen for other offices. Port 0 picks a free port, and an empty list a free port on all IPv4 interfaces.
    pub listen: Vec<Multiaddr>,
    /// Additional addresses at which other offices reach this node, such as a forwarded port.
    pub announce: Vec<Multiaddr>,
    /// Addresses at which to dial other offices, in addition to those that they announce.
    pub peer_addresses: Vec<PeerAddress>,
    /// The outbound proxy for peer links and for systems that use HTTP. See [`Proxy::from_env`].
    pub proxy: Proxy,
    /// Whether to discover offices on the local network.
    pub mdns: bool,
    /// The HTTP API, web UI and CalDAV server. The `fasti` command needs it to reach the node.
    pub http: Option<HttpConfig>,
    /// The office's IANA time zone, for its rooms' days, its mail and its synced calendars. The default is
    /// [`HttpConfig::time_zone`], or else the system's zone, unless they are UTC. A new network gets its founder's.
    pub time_zone: Option<String>,
    /// Whether to keep the policy calendar as an Automerge document. If not, a stored one is deleted.
    pub automerge: bool,
    /// Scheduled backups.
    pub backups: Option<BackupConfig>,
    /// Whether to refuse delivery targets on this machine and in private networks.
    pub public_targets_only: bool,
    /// A syslog socket that receives a copy of the audit log.
    pub audit_syslog: Option<PathBuf>,
    /// The size of the database's page cache.
    pub cache_bytes: usize,
    /// Whether the HTTP API may inject faults, for tests and demos.
    pub allow_faults: bool,
}

impl Config {
    /// The defaults of `fasti run`, but without HTTP or a proxy: port 8378 on all IPv4 interfaces, with mDNS.
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            listen: vec![tcp(Ipv4Addr::UNSPECIFIED, PEER_PORT)],
            announce: Vec::new(),
            peer_addresses: Vec::new(),
            proxy: Proxy::default(),
            mdns: true,
            http: None,
            time_zone: None,
            automerge: true,
            backups: None,
            public_targets_only: false,
            audit_syslog: None,
            cache_bytes: fasti_store::CACHE_BYTES,
            allow_faults: false,
        }
    }

    /// Settings for tests and examples: a free port on 127.0.0.1, without mDNS.
    pub fn loopback(dir: impl Into<PathBuf>) -> Self {
        Self { listen: vec![tcp(Ipv4Addr::LOCALHOST, 0)], mdns: false, ..Self::new(dir) }
    }
}

/// An address of another office.
#[derive(Clone, Debug)]
pub struct PeerAddress {
    /// The office's name, its ID, or a prefix of its ID. If it is empty, the node accepts any member at the address.
    pub office: String,
    /// Where to dial it.
    pub address: Multiaddr,
}

/// The settings of the HTTP server.
#[derive(Clone)]
#[non_exhaustive]
pub struct HttpConfig {
    /// Where to listen. Any address other than loopback serves HTTPS, unless `behind_proxy` is set.
    pub address: SocketAddr,
    /// The certificate. Without one, the node creates a self-signed certificate when it needs one.
    pub tls: Option<TlsFiles>,
    /// Host names besides `localhost` that browsers may use.
    pub names: Vec<String>,
    /// Whether a proxy terminates TLS and sets `X-Forwarded-For`. Make sure that only the proxy can reach `address`.
    pub behind_proxy: bool,
    /// Single sign-on.
    pub sign_on: SignOn,
    /// The single sign-on groups whose members are staff. Like those in [`SignOn::roles`], they restrict access.
    pub staff_groups: BTreeSet<String>,
    /// The IANA time zone for events that have none. `UTC` means the office's zone, and an unknown name UTC.
    pub time_zone: String,
}

impl HttpConfig {
    /// Serves at `address`, in the office's zone and without single sign-on.
    pub fn new(address: SocketAddr) -> Self {
        Self {
            address,
            tls: None,
            names: Vec::new(),
            behind_proxy: false,
            sign_on: SignOn::default(),
            staff_groups: BTreeSet::new(),
            time_zone: "UTC".into(),
        }
    }

    /// The server's zone, unless it has the default.
    pub(super) fn own_time_zone(&self) -> Option<&str> {
        (self.time_zone != "UTC").then_some(self.time_zone.as_str())
    }
}

impl std::fmt::Debug for HttpConfig {
    /// Omits `sign_on`, which holds secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HttpConfig")
            .field("address", &self.address)
            .field("tls", &self.tls)
            .field("names", &self.names)
            .field("behind_proxy", &self.behind_proxy)
            .field("time_zone", &self.time_zone)
            .finish_non_exhaustive()
    }
}

/// PEM files for HTTPS. The node reloads them when they change.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// The schedule of automatic backups, which contain the office's secret key.
#[derive(Clone, Debug)]
pub struct BackupConfig {
    /// An existing directory for the backups.
    pub dir: PathBuf,
    /// The time between backups, at least one second.
    pub interval: Duration,
    /// How long to keep each backup. The newest one is always kept.
    pub retention: Duration,
}

fn tcp(ip: Ipv4Addr, port: u16) -> Multiaddr {
    format!("/ip4/{ip}/tcp/{port}").parse().expect("an IP address and a port form a multiaddress")
}
