//! The options and checks that the `fasti` program needs in addition to [`crate::embed`].
//!
//! Internal: only for `fasti-node`.

pub use crate::embed::setup::join_and_report;
use crate::embed::{Config, Node, StartError};
use crate::runtime::preflight;
pub use crate::runtime::{DaemonOptions, SPAN_TARGET};

/// Like [`Node::start`], with the options of `fasti run`.
pub async fn start(config: Config, options: DaemonOptions) -> Result<Node, StartError> {
    Node::start_with(config, options).await
}

/// Checks a configuration without opening the database or changing a file. Needs a Tokio runtime.
pub fn check(config: &Config) -> Result<(), StartError> {
    preflight::check(config).map(drop)
}
