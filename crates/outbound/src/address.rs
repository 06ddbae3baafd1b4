//! Parses the URL of a broker or a mail server, which may list several hosts.
//!
//! [`check_password`] applies to any new target's URL. It catches a password whose special characters are not percent-encoded.

use std::net::IpAddr;

use percent_encoding::percent_decode_str;

use crate::target::TargetError;

/// `scheme://user:password@host:port,host:port/path`.
#[derive(Debug, PartialEq, Eq)]
pub struct Address {
    /// The user and the password, decoded.
    pub login: Option<(String, String)>,
    /// At least one, each with its port.
    pub hosts: Vec<(String, u16)>,
    /// Without the leading slash.
    pub path: String,
}

impl Address {
    /// `port` is the default port. Errors quote `example`.
    pub fn parse(url: &str, port: u16, example: &str) -> Result<Self, TargetError> {
        let invalid = |problem: &str| {
            TargetError::url(format!("{problem}; expected a URL such as {example}"))
        };
        let (_, rest) = url.split_once("://").ok_or_else(|| invalid("invalid URL"))?;
        if rest.contains(['?', '#']) {
            return Err(invalid("a query or fragment is not allowed; use options instead"));
        }

        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let decoded = |text: &str| {
            let text = percent_decode_str(text).decode_utf8();
            text.map(String::from).map_err(|_| invalid("a percent-encoded part is not UTF-8"))
        };
        let (login, hosts) = match authority.rsplit_once('@') {
            Some((login, hosts)) => {
                let (user, password) = login.split_once(':').unwrap_or((login, ""));
                (Some((decoded(user)?, decoded(password)?)), hosts)
            }
            None => (None, authority),
        };

        let hosts = hosts.split(',').map(|server| parse_server(server, port).map_err(invalid));
        let hosts = hosts.collect::<Result<_, _>>()?;
        Ok(Self { login, hosts, path: decoded(path)? })
    }

    /// The host, for a system that takes only one.
    pub fn host(&self) -> Result<(String, u16), TargetError> {
        match &self.hosts[..] {
            [host] => Ok(host.clone()),
            _ => Err(TargetError::url("expected one host")),
        }
    }
}

/// Refuses a URL whose password has an unencoded `/`, `?` or `#`, so that a part of it would be taken for the host.
///
/// A path or query may have an `@` too, as in `/calendars/ann@example.org/`. Such URLs must keep working.
pub fn check_password(field: &str, url: &str) -> Result<(), TargetError> {
    let Some((scheme, rest)) = url.split_once("://") else { return Ok(()) };
    let (authority, tail) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let Some((lead, _)) = tail.split_once('@') else { return Ok(()) };
    if is_harmless_at_sign(scheme, authority, lead) {
        return Ok(());
    }

    let problem = "the URL seems to have an unencoded password; write / as %2F, ? as %3F, # as %23, and each @ as %40 \
                   except the one before the host";
    Err(TargetError::new(field, problem))
}

/// Whether an `@` after the apparent host belongs to the path or query, and does not end a password.
///
/// `lead` is the text between the `authority` and that `@`. In `https://ann:se/cret@example.org`, the authority seems to be
/// `ann:se`, and `lead` is `/cret`.
fn is_harmless_at_sign(scheme: &str, authority: &str, lead: &str) -> bool {
    let (login, server) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (host, port) = split_port(server);
    let is_address = host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    // After a login, a domain may be the middle of a password such as `a@b.org/c`.
    let is_clear_name = if login.contains(':') { port.is_some() } else { is_domain(host) };
    let is_clear_host = is_address || is_clear_name;

    match scheme {
        // These have no use for an `@` after the host.
        "kafka" | "kafka+tls" | "smtp" | "smtps" => return false,
        // A token has no colon.
        "nats" | "tls" if login.is_empty() && port.is_none() => return is_clear_host,
        _ => {}
    }
    // Without a colon, there is no password.
    if !authority.contains(':') {
        return true;
    }
    // A target has no use for a fragment, and a "port" such as `se` is the start of a password.
    if lead.contains('#') || port.is_some_and(|port| port.parse::<u16>().is_err()) {
        return false;
    }

    let user = login.split([':', '@', '%']).next().unwrap_or_default();
    // As in `/calendars/ann@example.org/`.
    let is_in_nested_path = lead[1..].contains('/');
    // As in `/feed?user=ann@example.org`.
    let is_in_parameter = lead.split_once('?').is_some_and(|(_, query)| query.contains('='));
    // As in `/ann@example.org/`, for the user `ann`.
    let is_own_collection = !user.is_empty() && lead[1..] == *user;
    is_clear_host || is_in_nested_path || is_in_parameter || is_own_collection
}

/// Parses `host` or `host:port`. The error describes the problem.
fn parse_server(server: &str, default_port: u16) -> Result<(String, u16), &'static str> {
    let (name, port) = split_port(server);
    let port = match port {
        Some(port) => port.parse().map_err(|_| "invalid port")?,
        None => default_port,
    };
    match name.trim_matches(['[', ']']) {
        "" => Err("a host is missing"),
        name => Ok((name.to_owned(), port)),
    }
}

/// Splits `host:port`. The colons within an IPv6 address are in brackets.
fn split_port(server: &str) -> (&str, Option<&str>) {
    match server.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (server, None),
    }
}

/// Whether a name ends in a top-level domain, and has no characters that DNS names lack.
fn is_domain(host: &str) -> bool {
    let top = host.trim_end_matches('.').rsplit_once('.').map_or("", |(_, top)| top);
    let is_dns_name = host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    let is_top_level = top.starts_with("xn--") || top.chars().all(|c| c.is_ascii_alphabetic());
    is_dns_name && top.len() > 1 && is_top_level
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_taken_apart() {
        let parse = |url: &str| Address::parse(url, 9092, "x://host/name");
        let all =
            parse("kafka://anna:p%40ss%3A@a.example,[2001:db8::1]:1234,10.0.0.1:7/on%2Fe").unwrap();
        assert_eq!(all.login, Some(("anna".into(), "p@ss:".into())));
        let hosts = [("a.example", 9092), ("2001:db8::1", 1234), ("10.0.0.1", 7)];
        assert_eq!(all.hosts, hosts.map(|(host, port)| (host.to_owned(), port)));
        assert_eq!(all.path, "on/e");
        let short = parse("nats://[::1]").unwrap();
        assert_eq!((short.host().unwrap(), &*short.path), (("::1".to_owned(), 9092), ""));
        for wrong in ["nats:", "nats://", "nats://host:port/x", "nats://a,/x", "nats://a/x?y=z"] {
            let problem = parse(wrong).unwrap_err().to_string();
            assert!(problem.contains("such as x://host/name"), "{wrong}: {problem}");
        }
    }
}
