//! Outbound HTTP proxies: which connections use one, and how to open a tunnel through it. Peer links and deliveries
//! share this crate.
//!
//! No type here prints a proxy's credentials, with either `Display` or `Debug`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod bypass;
mod server;

pub use bypass::Bypass;
pub use server::{Failure, InvalidProxy, ProxyError, Server};

/// A node's proxy settings. The default is to connect directly.
///
/// ```
/// use fasti_proxy::{Bypass, Proxy, Traffic};
///
/// let mut proxy = Proxy::new("http://ann:secret@proxy.example.org:3128".parse()?);
/// proxy.bypass = Bypass::new(".example.org, 10.0.0.0/8");
/// assert!(proxy.server_for(Traffic::Encrypted, "example.com", 443).is_some());
/// assert!(proxy.server_for(Traffic::Encrypted, "crm.example.org", 443).is_none());
/// # Ok::<(), fasti_proxy::InvalidProxy>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Proxy {
    encrypted: Option<Server>,
    plain: Option<Server>,
    optional: bool,
    /// Hosts to connect to directly, in addition to loopback.
    pub bypass: Bypass,
    /// Whether the proxy refuses forbidden delivery targets itself, so that it may be given host names that the node
    /// cannot check.
    pub checks_targets: bool,
}

/// The environment can name a different proxy for each kind of traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// HTTPS and peer links.
    Encrypted,
    /// HTTP without TLS.
    Plain,
}

impl Proxy {
    /// Sends all traffic through `server`, and never falls back to a direct connection.
    pub fn new(server: Server) -> Self {
        Self { encrypted: Some(server.clone()), plain: Some(server), ..Self::default() }
    }

    /// Reads `https_proxy`, `http_proxy`, `all_proxy` and `no_proxy`, in lowercase or else in uppercase.
    ///
    /// These variables are often set for other programs, so the result is [optional](Self::is_optional), and an unusable
    /// variable is only reported to `ignored`.
    pub fn from_env(ignored: impl FnMut(&str, InvalidProxy)) -> Self {
        Self::from_variables(|name| std::env::var(name).ok(), ignored)
    }

    /// The proxy for a connection, or `None` to connect directly. An IPv6 address may be in brackets.
    pub fn server_for(&self, traffic: Traffic, host: &str, port: u16) -> Option<&Server> {
        self.server(traffic).filter(|_| !self.bypass.contains(host, port))
    }

    /// The proxy for hosts that are not bypassed.
    pub fn server(&self, traffic: Traffic) -> Option<&Server> {
        match traffic {
            Traffic::Encrypted => self.encrypted.as_ref(),
            Traffic::Plain => self.plain.as_ref(),
        }
    }

    /// Whether a peer link tries a direct connection if the proxy fails. Most proxies refuse a peer's port. HTTP requests
    /// never bypass a proxy that fails.
    pub fn is_optional(&self) -> bool {
        self.optional
    }

    fn from_variables(
        variable: impl Fn(&str) -> Option<String>,
        mut ignored: impl FnMut(&str, InvalidProxy),
    ) -> Self {
        let mut server = |name| {
            let (name, value) = lookup(&variable, name)?;
            value.parse().map_err(|error| ignored(&name, error)).ok()
        };
        let all: Option<Server> = server("all_proxy");
        Self {
            encrypted: server("https_proxy").or_else(|| all.clone()),
            plain: server("http_proxy").or(all),
            optional: true,
            bypass: bypass(&variable),
            checks_targets: false,
        }
    }
}

/// The hosts in `no_proxy` or `NO_PROXY`.
pub fn bypass_from_env() -> Bypass {
    bypass(&|name| std::env::var(name).ok())
}

fn bypass(variable: &impl Fn(&str) -> Option<String>) -> Bypass {
    lookup(variable, "no_proxy").map(|(_, list)| Bypass::new(&list)).unwrap_or_default()
}

/// The name and value of the first spelling that is not empty.
fn lookup(variable: &impl Fn(&str) -> Option<String>, name: &str) -> Option<(String, String)> {
    [name.to_owned(), name.to_uppercase()].into_iter().find_map(|name| {
        let value = variable(&name).filter(|value| !value.trim().is_empty())?;
        Some((name, value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The servers for HTTPS and HTTP to example.com, and the ignored variables.
    fn read(variables: &[(&str, &str)]) -> ([String; 2], Vec<String>) {
        let variable =
            |name: &str| variables.iter().find(|pair| pair.0 == name).map(|pair| pair.1.to_owned());
        let mut ignored = Vec::new();
        let proxy = Proxy::from_variables(variable, |name, _| ignored.push(name.to_owned()));
        let servers = [Traffic::Encrypted, Traffic::Plain].map(|traffic| {
            proxy.server_for(traffic, "example.com", 443).map_or("direct".into(), Server::to_string)
        });
        (servers, ignored)
    }

    #[test]
    fn specific_and_lowercase_variables_take_precedence() {
        assert_eq!(read(&[]).0, ["direct", "direct"]);
        assert_eq!(read(&[("HTTPS_PROXY", "http://a:1")]).0, ["a:1", "direct"]);
        assert_eq!(read(&[("ALL_PROXY", "a:1"), ("http_proxy", "b:2")]).0, ["a:1", "b:2"]);
        assert_eq!(read(&[("HTTPS_PROXY", "a:1"), ("https_proxy", "b:2")]).0, ["b:2", "direct"]);
        assert_eq!(read(&[("HTTPS_PROXY", "a:1"), ("https_proxy", "")]).0, ["a:1", "direct"]);
        assert_eq!(read(&[("ALL_PROXY", "a:1"), ("NO_PROXY", ".com")]).0, ["direct", "direct"]);
    }

    #[test]
    fn no_proxy_can_name_a_port_and_need_not_name_loopback() {
        let variable = |name: &str| match name {
            "HTTP_PROXY" => Some("a:1".to_owned()),
            "NO_PROXY" => Some("crm.example.org:8080".to_owned()),
            _ => None,
        };
        let proxy = Proxy::from_variables(variable, |name, _| panic!("{name} is ignored"));
        let is_direct = |host, port| proxy.server_for(Traffic::Plain, host, port).is_none();

        assert!(is_direct("crm.example.org", 8080) && !is_direct("crm.example.org", 80));
        assert!(is_direct("localhost", 80) && is_direct("127.0.0.1", 80) && is_direct("::1", 80));
    }

    #[test]
    fn an_unusable_variable_is_reported_and_skipped() {
        let (servers, ignored) = read(&[("ALL_PROXY", "socks5://a:1"), ("HTTPS_PROXY", "b:2")]);
        assert_eq!(servers, ["b:2", "direct"]);
        assert_eq!(ignored, ["ALL_PROXY"]);
    }
}
