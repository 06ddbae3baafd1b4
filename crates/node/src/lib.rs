//! The `fasti` program: its command line, its daemon and its demo.
//!
//! Fasti replicates calendars between the offices of a network. Each office runs a node, which stores its key and
//! database in a data directory, syncs with its peers, and delivers changes to external systems. To run one in your
//! program, depend on the smaller crate [`fasti_runtime`]. This crate re-exports its [`embed`] and [`NodeFile`].
//!
//! | Module | Job |
//! |---|---|
//! | [`args`] | Parses the command line and the configuration file |
//! | `daemon` | `fasti run`: an embedded node with signals and logging |
//! | `cli` | The other commands, most of which call the running node over HTTP |
//! | [`cluster`] | Several node processes on this machine, for tests and benchmarks |
//! | `demo` | `fasti demo`, which runs on a cluster |
//!
//! `daemon` and `cli` do not depend on each other. The crate root dispatches each command.

pub mod args;
mod cli;
pub mod cluster;
mod daemon;
mod demo;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use etcetera::BaseStrategy as _;
use fasti_replication::membership::ticket::Ticket;
use fasti_runtime::program;

pub use fasti_runtime::{NodeFile, embed};

use args::{Call, Cli, KeyCall, ReportCall, Secret, config};
use cli::client::Client;
use cli::print;
use cli::{ask, calls, errors};

/// Runs the `fasti` command line. The exit status is 0 on success, 1 on failure, and 2 on a usage error.
pub fn main() -> ExitCode {
    run(std::env::args_os().collect())
}

/// Runs `fasti demo` as a standalone program, which starts its nodes from its own executable.
pub fn demo() -> ExitCode {
    if std::env::var_os(demo::AS_FASTI).is_some() {
        return main();
    }
    let mut args: Vec<OsString> = std::env::args_os().collect();
    args.insert(args.len().min(1), "demo".into());
    run(args)
}

fn run(args: Vec<OsString>) -> ExitCode {
    // An error in the arguments must be printed as JSON too, so this cannot wait for the parser.
    let json = args.iter().any(|arg| arg == "--json");
    let done = parse(args).and_then(call);
    match done.and_then(|text| print::out(&text).context("cannot print the output")) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => errors::report(&error, json),
    }
}

/// Parses the arguments, and again with the node's clock if one of them depends on it.
fn parse(arguments: Vec<OsString>) -> anyhow::Result<Cli> {
    let cli = config::parse(arguments.clone())?;
    if !args::node_clock::is_wanted() {
        return Ok(cli);
    }

    let dir = cli.dir.clone().or_else(|| default_dir().ok());
    let Some(clock) = dir.and_then(|dir| calls::office_zone::node_clock(&dir)) else {
        return Ok(cli);
    };
    args::node_clock::set(clock);
    Ok(config::parse(arguments)?)
}

/// Runs the command, and returns the text to print.
fn call(cli: Cli) -> anyhow::Result<String> {
    let dir = match (cli.dir, &cli.call) {
        (Some(dir), _) => dir,
        // These need no data directory, and a package build has no home directory.
        (
            None,
            Call::Completions { .. }
            | Call::Demo(_)
            | Call::Man(_)
            | Call::Report { call: Some(ReportCall::Verify(_)), .. },
        ) => PathBuf::new(),
        (None, _) => default_dir()?,
    };
    let json = cli.json;
    let yes = cli.yes;
    let client = || Client::open(&dir).map(|client| if yes { client.confirmed() } else { client });
    match cli.call {
        Call::Status { policy: None } => calls::status::status(&client()?, json),
        Call::Status { policy: Some(policy) } => calls::status::reach(&client()?, &policy, json),
        Call::Agenda(args) => calls::agenda::agenda(&client()?, &args, json),
        Call::Duties { user } => calls::duties::list(&client()?, user.as_deref(), json),
        Call::Undo(args) => calls::undo::undo(&client()?, &args, json),
        Call::Conflicts { call: None, others } => calls::conflicts::list(&client()?, others, json),
        Call::Conflicts { call: Some(call), .. } => calls::conflicts::call(&client()?, call, json),
        Call::Policy { call } => calls::policy::call(&client()?, call, json),
        Call::Event { call } => calls::event::call(client, call, json),
        Call::Booking { call } => calls::booking::call(&client()?, call, json),
        Call::Resource { call } => calls::resource::call(&client()?, call, json),
        Call::Report { call: Some(ReportCall::Verify(verified)), args } => {
            args.refuse_beside("verify")?;
            calls::verify::verify(&verified, json)
        }
        Call::Report { call: None, args } => calls::report::report(&client()?, &args, json),
        Call::Login => calls::login::login(&client()?, json),
        Call::Audit(args) => calls::audit::audit(&dir, &args, json),
        Call::User { call } => calls::user::call(&client()?, call, json),
        Call::Token { call } => calls::token::call(&client()?, call, json),
        Call::Keep(args) => calls::keep::call(&client()?, &args, json),
        Call::Calendar { call: args::CalendarCall::List } => {
            calls::calendar::list(&client()?, json)
        }
        Call::Feed { call } => calls::feed::call(&client()?, call, json),
        Call::System { call } => calls::system::call(&client()?, call, json),
        Call::Init(args) => {
            let network = block_on(embed::init(&dir, &args.office))?.to_string();
            Ok(print::fact("network", &network, json))
        }
        Call::Join { ticket: Secret(ticket), proxy, .. } => {
            let ticket = Ticket::from_text(&if ticket == "-" { ask::line()? } else { ticket })?;
            let joined = block_on(through(&proxy, program::join_and_report(&dir, &ticket)))?;
            Ok(calls::join::joined(&dir, &ticket, &joined, json))
        }
        Call::Recover(args::RecoverArgs {
            wait_for: Some(peer), network: Some(network), ..
        }) => {
            let recovered = block_on(embed::recover_inbound(&dir, peer, network))?;
            Ok(calls::join::recovered(&dir, &recovered, false, json))
        }
        Call::Recover(args) => {
            let recovery = embed::recover(&dir, &args.address, args.network);
            let recovered = block_on(through(&args.proxy, recovery))?;
            Ok(calls::join::recovered(&dir, &recovered, true, json))
        }
        Call::Repair { dry_run } => calls::repair::repair(&dir, dry_run, json),
        Call::Doctor => calls::doctor::doctor(&dir, json),
        Call::Member { call } => calls::member::call(&client()?, call, json),
        Call::Key { call: KeyCall::Replace(args) } => calls::key::replace(&dir, &args, json),
        Call::Key { call: KeyCall::Rotate } => calls::key::rotate(&dir, &client()?, json),
        Call::Run(args) if args.check => {
            daemon::check(&dir, *args)?;
            Ok(if json {
                print::pretty(&serde_json::json!({ "valid": true }))
            } else {
                "the configuration is valid\n".into()
            })
        }
        Call::Run(args) => {
            daemon::run(&dir, *args, calls::login::greet, demo::controls::for_node(&dir))
                .map(|()| String::new())
        }
        Call::Backup(args) => calls::backup::backup(&dir, &args, json),
        Call::Restore(args) if args.skip_catch_up => {
            calls::restore::skip_catch_up(&client()?, json)
        }
        Call::Restore(args) => calls::restore::restore(&dir, &args, json),
        Call::Demo(args) => demo::play(&args, json).map(|()| String::new()),
        Call::Completions { shell } => calls::man::completions(shell),
        Call::Man(args) => calls::man::man(&args, json),
    }
}

/// Makes an attempt's connections use the proxy that the options or the environment name.
async fn through<T>(proxy: &args::ProxyArgs, attempt: impl Future<Output = T>) -> T {
    fasti_net::with_proxy(proxy.settings(|message| eprintln!("warning: {message}")), attempt).await
}

fn block_on<T, E: Into<anyhow::Error>>(
    future: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(future).map_err(Into::into)
}

fn default_dir() -> anyhow::Result<PathBuf> {
    if let Some(dir) = config::dir() {
        return Ok(dir);
    }
    let folders = etcetera::base_strategy::choose_native_strategy()
        .context("no home directory found for the node's data; choose a directory with --dir")?;
    Ok(folders.data_dir().join("fasti"))
}
