//! `fasti run`: an embedded node, plus everything that affects the whole process: signals, logging, systemd and the exit status.

mod check;
mod config;
mod log_filter;
mod log_writer;
#[cfg(feature = "full")]
mod provider;
mod sign_on;
mod systemd;

use std::path::Path;
use std::sync::Arc;

use fasti_api::services::Demo;
use fasti_runtime::embed::{Config, RunError};
use fasti_runtime::folder;
use fasti_runtime::program::{self, DaemonOptions};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::Layer as _;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::args::{LogFormat, RunArgs};
pub(crate) use check::check;
use log_writer::LogWriter;
use systemd::WithPriority;

/// The exit status of a Rust program that panicked.
const PANIC_STATUS: i32 = 101;

/// Prints the next steps for a user who started the node at a terminal. It gets the data directory.
pub(crate) type Greet = fn(&Path) -> anyhow::Result<()>;

/// Runs the node until a signal or a failure stops it.
pub(crate) fn run(
    dir: &Path,
    args: RunArgs,
    greet: Greet,
    demo: Option<Arc<dyn Demo>>,
) -> anyhow::Result<()> {
    folder::require_node(dir)?;
    let log = LogWriter::start()?;
    start_logging(&args, log.clone());
    let options = DaemonOptions {
        backup_recipients: args.backup_recipients.clone(),
        dropped_log_lines: log.dropped.clone(),
        demo,
    };
    let greet = std::io::IsTerminal::is_terminal(&std::io::stdout()).then_some(greet);
    let config = config::from_args(dir, args)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(serve(config, options, greet));
    runtime.shutdown_background();
    log.finish();
    result
}

async fn serve(config: Config, options: DaemonOptions, greet: Option<Greet>) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    let dir = config.dir.clone();
    let is_demo = options.demo.is_some();

    let node = program::start(config, options).await?;
    systemd::notify("READY=1");
    if let Some(greet) = greet {
        tokio::task::spawn_blocking(move || {
            if let Err(error) = greet(&dir) {
                tracing::warn!(%error, "cannot print a login link");
            }
        });
    }

    let ignore_hangups = async {
        // The demo's nodes end with its terminal.
        while hangup.recv().await.is_some() && !is_demo {
            tracing::info!("ignoring SIGHUP; restart the node to apply a changed configuration");
        }
    };
    tokio::select! {
        () = ignore_hangups => {}
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
        _ = node.stopped() => {}
    }

    systemd::notify("STOPPING=1");
    let result = node.shutdown().await;
    if let Err(error @ RunError::Panicked) = &result {
        tracing::error!("{error}");
        std::process::exit(PANIC_STATUS);
    }
    Ok(result?)
}

fn start_logging(args: &RunArgs, writer: LogWriter) {
    // The RabbitMQ client logs each refusal, which the delivery already reports.
    let filter = log_filter::with_warnings(&args.log).with_target("lapin", tracing::Level::ERROR);
    // With one node in the process, its span would only repeat the same prefix on every line.
    let filter = filter.with_target(program::SPAN_TARGET, LevelFilter::OFF);

    // A log that cannot be written, as on a full disk, must not end the node. Reporting that to the same stream would panic.
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(move || writer.clone())
        .log_internal_errors(false);
    let lines = match (args.log_format, systemd::logs_to_journal()) {
        (LogFormat::Human, false) => {
            let has_color = std::io::IsTerminal::is_terminal(&std::io::stderr())
                && std::env::var_os("NO_COLOR").is_none();
            lines.with_ansi(has_color).boxed()
        }
        // The journal has the time.
        (LogFormat::Human, true) => {
            lines.with_ansi(false).without_time().map_event_format(WithPriority).boxed()
        }
        (LogFormat::Json, false) => lines.json().boxed(),
        (LogFormat::Json, true) => lines.json().map_event_format(WithPriority).boxed(),
    };
    tracing_subscriber::registry().with(lines.with_filter(filter)).init();
}
