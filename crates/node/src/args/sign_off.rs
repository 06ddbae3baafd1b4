//! The arguments of `fasti policy sign-off`.

use clap::Args;

/// `fasti policy sign-off`
#[derive(Debug, Args)]
pub struct SignOffArgs {
    /// The policy ID, such as YSP-2024
    pub policy: String,
    /// The version that was implemented, as shown by `fasti report` [default: the version in effect]
    #[arg(long = "version", id = "policy_version", value_name = "VERSION")]
    pub version: Option<String>,
    /// A note that all offices can read
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
    /// A request to answer: "original" or an amendment's day (repeatable) [default: those begun or due within 30 days]
    #[arg(long = "request", value_name = "REQUEST")]
    pub requests: Vec<String>,
    /// Retract this office's latest sign-off instead; reports keep both acts
    #[arg(long, conflicts_with_all = ["policy_version", "requests"])]
    pub retract: bool,
    /// Show the requests that it would answer and the warnings, and change nothing
    #[arg(long, conflicts_with = "retract")]
    pub dry_run: bool,
}
