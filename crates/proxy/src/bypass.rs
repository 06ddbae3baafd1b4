//! The hosts that are reached without the proxy, in the syntax of `NO_PROXY`.

use hyper::Uri;
use hyper_util::client::proxy::matcher::Matcher;

use crate::server::authority;

const LOOPBACK: &str = "localhost, 127.0.0.0/8, ::1, ::ffff:127.0.0.0/104";

/// A list of domains, IP addresses and networks. Loopback is always included, because it would mean the proxy's own machine.
#[derive(Clone, Debug, Default)]
pub struct Bypass(Vec<Rule>);

/// An entry of the list. [`Matcher`] knows no ports.
#[derive(Clone, Debug)]
struct Rule {
    hosts: String,
    port: Option<u16>,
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
        let rules = self.0.iter().filter(|rule| rule.port.is_none_or(|only| only == port));
        let list: Vec<&str> = rules.map(|rule| rule.hosts.as_str()).chain([LOOPBACK]).collect();
        // The matcher tells only whether a proxy applies, so it needs one. Nothing connects to it.
        let matcher = Matcher::builder().all("proxy.invalid").no(list.join(",")).build_lossy();

        let Ok(authority) = authority(host, port) else { return false };
        let target = format!("http://{authority}").parse::<Uri>();
        target.is_ok_and(|target| matcher.intercept(&target).is_none())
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
        let hosts = host.trim_start_matches("*.").trim_matches(['[', ']']).to_owned();
        Self { hosts, port }
    }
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
            ("example.org:8443 example.com:443", "crm.example.com", true),
            ("192.0.2.1:443", "192.0.2.1", true),
            ("192.0.2.1:8443", "192.0.2.1", false),
            ("[2001:db8::1]:8443", "2001:db8::1", false),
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
            ("", "app.LOCALHOST.", true),
            ("localhost:8443", "localhost", true),
            ("", "localhost.example.org", false),
            ("", "example.org@localhost", false),
            ("", "localhost/.example.org", false),
        ] {
            assert_eq!(Bypass::new(list).contains(host, 443), expected, "{host} in {list:?}");
        }
    }
}
