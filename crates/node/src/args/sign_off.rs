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
}
