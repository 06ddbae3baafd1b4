//! `fasti run`: the node itself. This starts it; `node` wires its parts.

mod node;
#[cfg(feature = "full")]
mod provider;
mod sign_on;
mod systemd;

use std::path::Path;

use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::Layer as _;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::args::{LogFormat, RunArgs};
use crate::folder;
use systemd::Prioritised;

/// Tells who started the node at a terminal how to go on.
pub(crate) type Greet = fn(&Path) -> anyhow::Result<()>;

/// Runs the node until it is told to stop.
pub(crate) fn run(dir: &Path, args: RunArgs, greet: Greet) -> anyhow::Result<()> {
    folder::require_node(dir)?;
    start_logging(&args);
    let greet = std::io::IsTerminal::is_terminal(&std::io::stdout()).then_some(greet);
    // The work is the engine's, which has a thread of its own: here bytes are moved, and each hop from one
    // thread to another would cost more than what it shares out.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .on_thread_start(give_way)
        .build()?;
    let done = runtime.block_on(async {
        let mut terminate = signal(SignalKind::terminate())?;
        let stop = async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = tokio::signal::ctrl_c() => {}
            }
            systemd::tell("STOPPING=1");
        };
        node::run(dir, args, greet, stop).await
    });
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    done
}

/// Whoever reads the disk for a long answer has a thread of its own, and may keep every processor busy: the engine, and what
/// moves bytes, come first.
fn give_way() {
    // Elsewhere this would be the priority of the whole process.
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::setpriority_process(None, 10) {
        tracing::debug!(%error, "readers keep their priority");
    }
}

fn start_logging(args: &RunArgs) {
    // It logs messages that a broker returns, with what is in them.
    let filter = args.log.clone().with_target("lapin", tracing::Level::ERROR);
    // A log that can't be written, as its disk is full, must not end the node: the complaint about it, on the
    // same stderr, would panic.
    let lines =
        tracing_subscriber::fmt::layer().with_writer(std::io::stderr).log_internal_errors(false);
    let lines = match (args.log_format, systemd::logs_to_journal()) {
        (LogFormat::Human, false) => {
            let colour = std::io::IsTerminal::is_terminal(&std::io::stderr())
                && std::env::var_os("NO_COLOR").is_none();
            lines.with_ansi(colour).boxed()
        }
        // The journal has the time.
        (LogFormat::Human, true) => {
            lines.with_ansi(false).without_time().map_event_format(Prioritised).boxed()
        }
        (LogFormat::Json, false) => lines.json().boxed(),
        (LogFormat::Json, true) => lines.json().map_event_format(Prioritised).boxed(),
    };
    tracing_subscriber::registry().with(lines.with_filter(filter)).init();
}
