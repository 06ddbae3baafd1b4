//! The options for an outbound proxy, which `fasti run`, `join` and `recover` share.

use std::ffi::OsStr;

use clap::Args;
use clap::builder::TypedValueParser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use fasti_proxy::{Bypass, Proxy, Server};

/// How to reach other networks.
#[derive(Debug, Args)]
pub struct ProxyArgs {
    /// An HTTP proxy for outbound connections, such as http://USER:PASSWORD@proxy.example.org:3128, or `none`. Mail and
    /// brokers do not use it [default: from HTTPS_PROXY, HTTP_PROXY and ALL_PROXY]
    #[arg(
        id = "outbound_proxy",
        long = "proxy",
        env = "FASTI_PROXY",
        hide_env_values = true,
        value_name = "URL",
        value_parser = ProxyParser
    )]
    pub proxy: Option<ProxyChoice>,
    /// A domain, IP address or network to reach without the proxy, such as example.org or 10.0.0.0/8. Loopback never uses
    /// the proxy (repeatable) [default: from NO_PROXY]
    #[arg(long, env = "FASTI_NO_PROXY", value_delimiter = ',', value_name = "HOST")]
    pub no_proxy: Vec<String>,
}

/// The value of `--proxy`.
#[derive(Clone, Debug)]
pub enum ProxyChoice {
    /// Connect directly, even if the environment names a proxy.
    None,
    /// Connect only through this proxy.
    Server(Server),
}

impl ProxyArgs {
    /// Combines the options with the environment. `warn` gets a message for each unusable variable.
    pub fn settings(&self, mut warn: impl FnMut(String)) -> Proxy {
        let mut proxy = match &self.proxy {
            Some(ProxyChoice::None) => Proxy::default(),
            Some(ProxyChoice::Server(server)) => Proxy::new(server.clone()),
            None => Proxy::from_env(|name, error| warn(format!("ignoring {name}: {error}"))),
        };
        proxy.bypass = match &self.no_proxy[..] {
            [] => fasti_proxy::bypass_from_env(),
            hosts => Bypass::new(&hosts.join(",")),
        };
        proxy
    }
}

/// Unlike clap's own parsers, it does not repeat an invalid value, which may contain a password.
#[derive(Clone)]
struct ProxyParser;

impl TypedValueParser for ProxyParser {
    type Value = ProxyChoice;

    fn parse_ref(
        &self,
        _: &clap::Command,
        _: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<ProxyChoice, clap::Error> {
        match &*value.to_string_lossy() {
            "" | "none" => Ok(ProxyChoice::None),
            url => url.parse().map(ProxyChoice::Server).map_err(|problem| {
                let message = format!("invalid value for '--proxy <URL>': {problem}\n");
                let mut error = clap::Error::raw(ErrorKind::ValueValidation, message);
                error.insert(ContextKind::InvalidArg, ContextValue::String("--proxy".into()));
                error
            }),
        }
    }
}
