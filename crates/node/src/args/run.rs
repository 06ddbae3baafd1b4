//! The options of `fasti run`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueEnum};
use fasti_base::person::PersonRole;
use fasti_net::Multiaddr;
use fasti_runtime::embed::PeerAddress;
use tracing_subscriber::filter::Targets;

use super::proxy::ProxyArgs;
use super::times::{Duration, Zone, some_time};

/// `fasti run`
///
/// The configuration file's settings are derived from this definition.
#[derive(Debug, Args)]
pub struct RunArgs {
    /// A TOML file of these options, such as `http = "0.0.0.0:8377"`. Flags and environment variables take precedence
    /// [default: /etc/fasti/fasti.toml, if it exists and --dir is not given]
    #[arg(long, env = "FASTI_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Validate the options, and the files and ports that they name, and exit. It changes nothing, and works beside the
    /// running node
    #[arg(long)]
    pub check: bool,
    /// Listen address for other offices; port 0 picks a free port (repeatable)
    ///
    /// Use a fixed port so that peers can reconnect after both sides restart, and so that a firewall can allow it. An address
    /// that ends in /ws accepts WebSocket connections from a reverse proxy.
    #[arg(
        long,
        env = "FASTI_LISTEN",
        default_value = "/ip4/0.0.0.0/tcp/8378",
        value_delimiter = ',',
        value_name = "MULTIADDR",
        value_parser = address
    )]
    pub listen: Vec<Multiaddr>,
    /// An additional address to advertise to other offices, such as /dns4/office.example.org/tcp/8378 for a forwarded
    /// port (repeatable)
    #[arg(
        long,
        env = "FASTI_ANNOUNCE",
        value_delimiter = ',',
        value_name = "MULTIADDR",
        value_parser = address
    )]
    pub announce: Vec<Multiaddr>,
    /// An address at which to dial another office besides those it announced, such as Denver=denver.example.org:8378.
    /// OFFICE is a name or an ID, and ADDRESS is HOST:PORT or a multiaddress. Without OFFICE=, the node dials the member
    /// that answers there (repeatable)
    #[arg(
        long = "peer-address",
        env = "FASTI_PEER_ADDRESS",
        value_delimiter = ';',
        value_name = "OFFICE=ADDRESS",
        value_parser = peer_address
    )]
    pub peer_addresses: Vec<PeerAddress>,
    /// The outbound proxy.
    #[command(flatten)]
    pub outbound: ProxyArgs,
    /// Let the proxy resolve every delivery target's name, even if this node cannot check its address. The proxy must then
    /// refuse link-local addresses and, with --public-targets-only, private ones
    #[arg(long, env = "FASTI_PROXY_CHECKS_TARGETS", value_parser = BoolishValueParser::new())]
    pub proxy_checks_targets: bool,
    /// Disable multicast DNS discovery of offices on the local network
    #[arg(long, env = "FASTI_NO_MDNS", value_parser = BoolishValueParser::new())]
    pub no_mdns: bool,
    /// Do not keep the policy calendar as an Automerge document, and delete the stored one
    #[arg(long, env = "FASTI_NO_AUTOMERGE", value_parser = BoolishValueParser::new())]
    pub no_automerge: bool,
    /// The office's time zone, such as America/Denver. Its rooms, commands, mail and synced calendars use it, and so does a
    /// network that it founds [default: the system time zone, unless that is UTC]
    #[arg(long, env = "FASTI_TIME_ZONE", value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// Refuse deliveries to loopback and private network addresses
    #[arg(long, env = "FASTI_PUBLIC_TARGETS_ONLY", value_parser = BoolishValueParser::new())]
    pub public_targets_only: bool,
    /// Listen address for the web UI, CalDAV and HTTP API; port 0 picks a free port. Addresses other than loopback use
    /// HTTPS, with a self-signed certificate unless --tls-cert is given
    #[arg(long, env = "FASTI_HTTP", default_value = "127.0.0.1:8377", value_name = "ADDR")]
    pub http: SocketAddr,
    /// The HTTPS certificate chain, in PEM format; reloaded when the file changes
    #[arg(long, env = "FASTI_TLS_CERT", value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The certificate's private key, in PEM format
    #[arg(long, env = "FASTI_TLS_KEY", value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// A host name that clients use for this node besides localhost, such as calendar.example.org (repeatable)
    #[arg(
        long = "http-name",
        env = "FASTI_HTTP_NAME",
        value_delimiter = ',',
        value_name = "NAME",
        value_parser = host_name
    )]
    pub http_names: Vec<String>,
    /// Serve plain HTTP on any address, behind a reverse proxy that terminates TLS and sets X-Forwarded-For. WARNING:
    /// firewall the port so that only the proxy reaches it. Direct clients would send credentials unencrypted and could
    /// forge their address
    #[arg(
        long,
        env = "FASTI_HTTP_BEHIND_PROXY",
        value_parser = BoolishValueParser::new(),
        conflicts_with = "tls_cert"
    )]
    pub http_behind_proxy: bool,
    /// The single sign-on options.
    #[command(flatten)]
    pub sign_on: SignOnArgs,
    /// Write scheduled backups to this directory, and verify each one. Backups contain the office's private key
    #[arg(long, env = "FASTI_BACKUP_DIR", value_name = "DIR")]
    pub backup_dir: Option<PathBuf>,
    /// Interval between scheduled backups, such as 12h or 7d
    #[arg(long, env = "FASTI_BACKUP_EVERY", default_value = "1d", value_parser = some_time, value_name = "DURATION")]
    pub backup_every: Duration,
    /// How long to keep scheduled backups; the latest good one is always kept
    #[arg(long, env = "FASTI_BACKUP_KEEP", default_value = "30d", value_parser = some_time, value_name = "DURATION")]
    pub backup_keep: Duration,
    /// Encrypt scheduled backups to this age public key; repeat for several keys
    #[arg(
        long = "backup-recipient",
        env = "FASTI_BACKUP_RECIPIENT",
        value_delimiter = ',',
        value_name = "KEY"
    )]
    pub backup_recipients: Vec<String>,
    /// Also send the audit log to syslog through this Unix socket (/dev/log if no value is given)
    #[arg(
        long,
        env = "FASTI_AUDIT_SYSLOG",
        value_name = "SOCKET",
        num_args = 0..=1,
        default_missing_value = "/dev/log"
    )]
    pub audit_syslog: Option<PathBuf>,
    /// Database cache size in MiB; increase it if users often read many old events
    #[arg(long, env = "FASTI_CACHE_MB", default_value_t = fasti_store::CACHE_BYTES >> 20, value_name = "MB")]
    pub cache_mb: usize,
    /// The log format
    #[arg(long, env = "FASTI_LOG_FORMAT", value_enum, default_value_t, value_name = "FORMAT")]
    pub log_format: LogFormat,
    /// The log filter: a level (error, warn, info, debug or trace), or levels by module, such as fasti_net=debug,info. Other
    /// modules default to warn
    #[arg(long, env = "FASTI_LOG", default_value = "warn,fasti=info", value_name = "FILTER", value_parser = filter)]
    pub log: Targets,
}

/// The single sign-on options.
#[derive(Debug, Args)]
pub struct SignOnArgs {
    /// OpenID Connect issuer for single sign-on to the web UI, such as https://login.example.org/realms/office. Register
    /// https://NAME/sign-on/done as the client's redirect URI
    #[arg(
        long = "sign-on",
        env = "FASTI_SIGN_ON",
        value_name = "URL",
        requires = "client",
        conflicts_with = "proxy"
    )]
    pub issuer: Option<String>,
    /// The OpenID Connect client ID
    #[arg(
        long = "sign-on-client",
        env = "FASTI_SIGN_ON_CLIENT",
        value_name = "ID",
        requires = "issuer"
    )]
    pub client: Option<String>,
    /// A file that contains the client secret, if the client has one
    #[arg(
        long = "sign-on-secret",
        env = "FASTI_SIGN_ON_SECRET",
        value_name = "FILE",
        requires = "issuer"
    )]
    pub secret: Option<PathBuf>,
    /// The token claim that lists a user's groups. Dots lead into nested claims, as in realm_access.roles
    #[arg(
        long = "sign-on-groups",
        env = "FASTI_SIGN_ON_GROUPS",
        value_name = "CLAIM",
        default_value = "groups"
    )]
    pub groups: String,
    /// Accept ID tokens that also name this audience, such as a Zitadel project ID (repeatable)
    #[arg(
        long = "sign-on-audience",
        env = "FASTI_SIGN_ON_AUDIENCE",
        value_name = "ID",
        value_delimiter = ';',
        requires = "issuer"
    )]
    pub audiences: Vec<String>,
    /// Add a parameter to the authorization request, such as acr_values (repeatable). The parameter scope replaces the
    /// default scopes
    #[arg(
        long = "sign-on-parameter",
        env = "FASTI_SIGN_ON_PARAMETER",
        value_name = "NAME=VALUE",
        value_delimiter = ';',
        value_parser = parameter,
        requires = "issuer"
    )]
    pub parameters: Vec<(String, String)>,
    /// A file that contains the shared secret of an authenticating proxy (SAML, Kerberos, smart cards). The proxy sends
    /// the secret in Fasti-Proxy, the user name in Remote-User and any groups in Remote-Groups
    #[arg(long = "sign-on-proxy", env = "FASTI_SIGN_ON_PROXY", value_name = "FILE")]
    pub proxy: Option<PathBuf>,
    /// Map a group to a role: reader, staff, editor, approver or operator (repeatable). Users in no listed group are refused.
    /// Without this option, users start as staff and `fasti user edit` changes their role
    #[arg(
        long = "sign-on-role",
        env = "FASTI_SIGN_ON_ROLE",
        value_name = "GROUP=ROLE",
        value_delimiter = ';',
        value_parser = group
    )]
    pub roles: Vec<(String, PersonRole)>,
    /// How long a single sign-on user's app passwords stay valid after the last sign-in
    #[arg(
        long = "sign-on-lapse",
        env = "FASTI_SIGN_ON_LAPSE",
        value_name = "DURATION",
        default_value = "30d",
        value_parser = some_time
    )]
    pub lapse: Duration,
}

/// A group may have equals signs of its own.
fn group(text: &str) -> Result<(String, PersonRole), String> {
    let wrong = "expected GROUP=ROLE, such as finance=approver";
    let (group, role) = text.rsplit_once('=').ok_or(wrong)?;
    let role = serde_json::from_value(role.into());
    let role = role.map_err(|_| "the role must be reader, staff, editor, approver or operator")?;
    Ok((group.to_owned(), role))
}

fn parameter(text: &str) -> Result<(String, String), String> {
    const RESERVED: [&str; 8] = [
        "client_id",
        "code_challenge",
        "code_challenge_method",
        "nonce",
        "redirect_uri",
        "response_mode",
        "response_type",
        "state",
    ];
    match text.split_once('=') {
        None | Some(("", _)) => Err("expected NAME=VALUE, such as prompt=login".into()),
        Some((name, _)) if RESERVED.contains(&name) => Err(format!("Fasti sets {name} itself")),
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
    }
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text
    #[default]
    Human,
    /// One JSON object per line
    Json,
}

fn address(text: &str) -> Result<Multiaddr, String> {
    text.parse().map_err(|error| {
        format!(
            "{error}; expected a multiaddress such as /ip4/0.0.0.0/tcp/8378 or \
             /dns4/office.example.org/tcp/8378"
        )
    })
}

/// An office's name may contain equals signs.
fn peer_address(text: &str) -> Result<PeerAddress, String> {
    let (office, address) = text.rsplit_once('=').unwrap_or(("", text));
    let address = fasti_net::parse_address(address.trim()).map_err(|error| error.to_string())?;
    Ok(PeerAddress { office: office.trim().to_owned(), address })
}

fn filter(text: &str) -> Result<Targets, String> {
    text.parse()
        .map_err(|error| format!("{error}; expected a filter such as info or fasti_net=debug,info"))
}

/// A host with or without a port, as in a URL.
fn host_name(text: &str) -> Result<String, String> {
    let fits = |c: char| c.is_ascii_alphanumeric() || "-._:[]".contains(c);
    if !text.is_empty() && text.chars().all(fits) {
        return Ok(text.into());
    }
    Err("expected a host name such as calendar.example.org, optionally with a port, in ASCII (xn--…)".into())
}
