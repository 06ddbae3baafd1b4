//! An office's own scheduling system, as small as one can be: an HTTP service with a calendar on disk. It takes what its
//! Fasti node delivers, and can say what it wants changed.
//!
//! ```sh
//! export FASTI_SECRET=whsec_$(head -c 32 /dev/urandom | base64)
//! cargo run --release --example office -- --listen 127.0.0.1:8400 --db office.db --dir ~/.local/share/fasti
//! echo $FASTI_SECRET | fasti subscription add office http://127.0.0.1:8400/fasti --kind webhook --secret -
//! curl http://127.0.0.1:8400/events
//! curl http://127.0.0.1:8400/events/policy-YSP-2024 --json '{"description": "Seen by our scheduling system"}'
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod node;
mod secrets;
mod store;
#[cfg(test)]
mod tests;
mod web;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::Parser;
use fasti_webhook::Secret;
use tokio::net::TcpListener;

use node::Node;
use secrets::Secrets;
use store::Store;
use web::{Chaos, Office};

/// An example of an office's own system: it receives deliveries from Fasti and posts changes.
#[derive(Debug, Parser)]
struct Args {
    /// Listen address; port 0 picks a free port. The URL is printed at startup
    #[arg(long, default_value = "127.0.0.1:8400", value_name = "ADDR")]
    listen: String,
    /// The database file
    #[arg(long, default_value = "office.db", value_name = "FILE")]
    db: PathBuf,
    /// The subscription's signing secret, or several separated by commas
    #[arg(
        long,
        env = "FASTI_SECRET",
        hide_env_values = true,
        value_delimiter = ',',
        value_parser = Secret::from_text,
        value_name = "whsec_…"
    )]
    secret: Vec<Secret>,
    /// A file with one secret per line; reloaded when a signature matches no known secret
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// The data directory of the node to post changes to
    #[arg(long, value_name = "DIR", conflicts_with_all = ["node", "token_file"])]
    dir: Option<PathBuf>,
    /// The node's URL, instead of --dir
    #[arg(long, value_name = "http://…", requires = "token_file")]
    node: Option<String>,
    /// A file that contains the node's token
    #[arg(long, value_name = "FILE", requires = "node")]
    token_file: Option<PathBuf>,
    /// The fraction of deliveries to fail, from 0 to 1; half fail before they are applied, and half after
    #[arg(long, default_value_t = 0.0, value_parser = share, value_name = "SHARE")]
    fail_rate: f64,
    /// Delay before each response to a delivery
    #[arg(long, default_value_t = 0, value_name = "MS")]
    delay_ms: u64,
}

fn share(text: &str) -> Result<f64, String> {
    let share = text.parse().ok().filter(|share| (0.0..=1.0).contains(share));
    share.ok_or_else(|| "expected a number from 0 to 1".to_owned())
}

#[tokio::main]
pub(crate) async fn main() -> ExitCode {
    match run(Args::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            anstream::eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(args: Args) -> anyhow::Result<()> {
    let secrets = Secrets::new(args.secret, args.secret_file)?;
    let store = Store::open(&args.db)
        .with_context(|| format!("cannot open the database {}", args.db.display()))?;
    let office = Office {
        secrets,
        store,
        node: Node::new(args.dir, args.node.zip(args.token_file)),
        chaos: Chaos { fail_rate: args.fail_rate, delay: Duration::from_millis(args.delay_ms) },
        counts: web::Counts::default(),
    };
    let listener = TcpListener::bind(&args.listen)
        .await
        .with_context(|| format!("cannot listen on {}; try --listen 127.0.0.1:0", args.listen))?;
    println!("http://{}", listener.local_addr()?);
    web::serve(listener, Arc::new(office)).await
}
