//! The arguments of `fasti token`.

use clap::Subcommand;

use super::times::{Duration, some_time};

/// `fasti token`
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub enum TokenCall {
    /// Create a token and print it once
    ///
    /// A read token reads events, policies and reports. A metrics token reads only /metrics. An integration reads, publishes,
    /// signs off, and manages its own webhook and broker subscriptions. A publisher is an integration whose publications are
    /// adopted without a second user; it requires an office that is both admin and approver.
    Add {
        /// The name that history and the audit log show
        name: String,
        /// What the token can do
        #[arg(long, value_parser = ["read", "metrics", "integration", "publisher"])]
        scope: String,
        /// How long the token is valid, such as 12h or 90d; by default it never expires
        #[arg(long, value_parser = some_time, value_name = "DURATION")]
        ttl: Option<Duration>,
    },
    /// List tokens
    List,
    /// Revoke a token, end its streams and pause its subscriptions
    Remove {
        /// The token's name
        name: String,
    },
}
