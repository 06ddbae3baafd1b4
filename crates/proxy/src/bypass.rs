//! The hosts that are reached without the proxy, in the syntax of `NO_PROXY`.

use std::net::IpAddr;

use ipnet::IpNet;

/// A list of domains, IP addresses and networks. Loopback is always included, because it would mean the proxy's own machine.
#[derive(Clone, Debug, Default)]
pub struct Bypass(Vec<Rule>);

#[derive(Clone, Debug)]
struct Rule {
    hosts: Hosts,
    port: Option<u16>,
}

#[derive(Clone, Debug)]
enum Hosts {
    All,
    Network(IpNet),
    /// Includes its subdomains.
    Domain(String),
}

impl Bypass {
    /// Parses entries separated by commas or spaces: `example.org` (also as `.example.org` or `*.example.org`),
    /// `192.0.2.1`, `10.0.0.0/8` or `*`. A host may have a `:port`. Other entries match nothing.
    pub fn new(list: &str) -> Self {
        let entries = list.split([',', ' ']).map(str::trim).filter(|entry| !entry.is_empty());
        Self(entries.map(Rule::new).collect())
    }

    /// Host names are not resolved, so networks match only hosts that are written as IP addresses.
    pub(crate) fn contains(&self, host: &str, port: u16) -> bool {
        let name = normalize(host);
        let ip = name.parse::<IpAddr>().ok().map(|ip| ip.to_canonical());
        let matches = |rule: &Rule| match (&rule.hosts, ip) {
            _ if rule.port.is_some_and(|only| only != port) => false,
            (Hosts::All, _) => true,
            (Hosts::Network(network), Some(ip)) => network.contains(&ip),
            (Hosts::Domain(domain), None) => is_within(&name, domain),
            _ => false,
        };
        let is_loopback = ip.map_or_else(|| is_within(&name, "localhost"), |ip| ip.is_loopback());
        is_loopback || self.0.iter().any(matches)
    }
}

impl Rule {
    fn new(entry: &str) -> Self {
        // The colons of an IPv6 address without brackets do not start a port.
        let with_port = entry
            .rsplit_once(':')
            .filter(|(host, _)| !host.contains(':') || host.ends_with(']'))
            .and_then(|(host, port)| Some((host, Some(port.parse().ok()?))));
        let (host, port) = with_port.unwrap_or((entry, None));
        let host = normalize(host);
        let network = host.parse().or_else(|_| host.parse::<IpAddr>().map(IpNet::from));
        let hosts = match network {
            Ok(network) => Hosts::Network(network),
            Err(_) if host == "*" => Hosts::All,
            Err(_) => Hosts::Domain(host.trim_start_matches(['*', '.']).to_owned()),
        };
        Self { hosts, port }
    }
}

fn normalize(host: &str) -> String {
    host.trim_matches(['[', ']']).trim_end_matches('.').to_ascii_lowercase()
}

fn is_within(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_match_domains_networks_and_ports() {
        for (list, host, expected) in [
            ("example.org", "example.org", true),
            ("example.org", "CRM.Example.org.", true),
            ("example.org", "badexample.org", false),
            (".example.org", "example.org", true),
            ("a.test, *.example.org", "crm.example.org", true),
            ("example.org:443", "example.org", true),
            ("example.org:8443", "example.org", false),
            ("10.0.0.0/8", "10.1.2.3", true),
            ("10.0.0.0/8", "192.0.2.1", false),
            ("2.1", "192.0.2.1", false),
            ("2001:db8::1", "[2001:db8::1]", true),
            ("[2001:db8::1]:443", "2001:db8::1", true),
            ("2001:db8::/32", "[2001:db8::7]", true),
            ("*", "192.0.2.1", true),
            (", .", "example.org", false),
            ("", "localhost", true),
            ("", "127.0.0.2", true),
            ("", "[::1]", true),
            ("", "[::ffff:127.0.0.1]", true),
            ("", "localhost.example.org", false),
        ] {
            assert_eq!(Bypass::new(list).contains(host, 443), expected, "{host} in {list:?}");
        }
    }
}
