//! The running node: connects the core, the store, the network and the HTTP API.
//!
//! ```text
//!  api ──requests──►
//!                    engine (core, store) ──► effects: replies, pushes, chunks, deliveries
//!  net ───events───►
//! ```
//! `engine` is a thread; the API and the network are tasks of one tokio runtime.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use fasti_api::{Guard, Handle};
use fasti_core::backup;
use fasti_core::entry::Signer;
use fasti_core::{Config, Core, Disk, Now, OfficeId};
use fasti_delivery::{Deliverer, Reach};
use fasti_net as net;
use fasti_store::Store;
use jiff::Timestamp;

use super::sign_on::sign_on;
use super::{Greet, systemd};
use crate::args::RunArgs;
use crate::folder::audit::AuditLog;
use crate::folder::{self, NodeFile, keys, local, settings};
use crate::runtime::certificate::Certificate;
use crate::runtime::chunks::ChunkServer;
use crate::runtime::effects::EffectRunner;
use crate::runtime::engine::{Clock, Engine, Io};
use crate::runtime::services::NodeServices;
use crate::runtime::system_log::SystemLog;
use crate::runtime::{http, keeper, notices, renewal, successor};

/// Runs a node until `stop` completes. Once it is ready, `greet` speaks to who sits at a terminal, if somebody does.
pub(crate) async fn run(
    dir: &Path,
    args: RunArgs,
    greet: Option<Greet>,
    stop: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    folder::keep_private(dir)?;
    let sign_on = sign_on(&args.sign_on)?;
    let mut store = Store::open(dir, args.cache_mb.saturating_mul(1 << 20))?;
    successor::use_successor(&mut store, dir)?;
    let store = Arc::new(store);
    begin_anew_if_copied(&store, dir)?;
    tell_if_restored(&store)?;
    let seed = keys::read(dir)?;
    let signer = Signer::from_seed(&seed);
    if signer.office() != store.meta().office {
        bail!(
            "the key in {} is another office's than the store's: restore both from the same backup",
            dir.display()
        );
    }
    let clock = Clock::start();
    let started = std::time::Instant::now();
    let core = open(&store, &signer, clock.now())?;
    tracing::info!(
        office = %core.office(),
        name = store.meta().name,
        network = %store.meta().network,
        entries = core.entries(),
        millis = started.elapsed().as_millis() as u64,
        "opened"
    );

    let certificate = http::certificate(&args, dir)?;
    let tls = certificate.as_ref().map(Certificate::server_config).transpose()?;
    let address = args.http;
    let listener = TcpListener::bind(address)
        .with_context(|| format!("{address} can't be used for HTTP: is it in use by another program or node? choose another with --http, or --http 127.0.0.1:0 for any free one"))?;
    let mut config = net::Config::new(*seed);
    config.listen = args.listen.clone();
    config.announce = args.announce.clone();
    config.mdns = !args.no_mdns;
    let (network, events) = net::start(config).await?;

    let disk = Arc::clone(&store) as Arc<dyn Disk>;
    let reach = if args.public_targets_only { Reach::Public } else { Reach::Any };
    let (deliverer, reports) = Deliverer::new(reach, Arc::clone(&disk));
    let audit = AuditLog::new(dir, args.audit_syslog.clone());
    let allow_faults = std::env::var_os("FASTI_FAULTS").is_some();
    let services =
        Arc::new(NodeServices::new(&store, &network, deliverer.clone(), audit, allow_faults)?);
    let (handle, core_end) = Handle::with_services(services.for_api());
    let runtime = tokio::runtime::Handle::current();
    let effects = EffectRunner {
        services: Arc::clone(&services),
        deliverer: deliverer.clone(),
        systems: SystemLog::default(),
        net: network.clone(),
        chunks: ChunkServer::new(disk, network.clone(), runtime.clone()),
        appended: core_end.appended,
    };
    let reopened = Arc::clone(&store);
    let io = Io {
        clock,
        store: Arc::clone(&store),
        services: Arc::clone(&services),
        runtime,
        requests: core_end.requests,
        reports,
        events,
        effects,
        handle: handle.clone(),
        reopen: Box::new(move |now| {
            reopened.reopen()?;
            open(&reopened, &signer, now)
        }),
    };
    let engine = std::thread::Builder::new().name("engine".into()).spawn(move || {
        let _whole = ExitOnPanic;
        Engine::new(io, core).run();
    })?;

    let token = keys::find_or_draw_token(dir)?;
    let address = listener.local_addr()?;
    services.addresses.wait_until_listening().await;
    let (local, socket) = match local::listen(dir) {
        Ok((listener, path)) => (Some(listener), Some(path)),
        Err(error) => {
            // Such as for a folder whose path is longer than sockets may have.
            tracing::info!(%error, "calls on this machine go through the HTTP port, as the folder takes no socket");
            (None, None)
        }
    };
    let mut file = NodeFile {
        http: http::url(address, certificate.is_some()),
        socket,
        address: http::address_for_people(&args, address),
        certificate: certificate.as_ref().map(|certificate| certificate.fingerprint()),
        token: token.to_string(),
        listen: services.addresses.own(),
        pid: std::process::id(),
    };
    file.write(dir).with_context(|| format!("node.json can't be written to {}", dir.display()))?;
    services.monitor.set_ready();
    if let Some(old) = store.setting(settings::PREDECESSOR)? {
        tokio::spawn(successor::remove_predecessor(old, handle.clone(), Arc::clone(&store)));
    }
    keeper::start(&args, dir, &store, &services.backups);
    let page = file.address.clone().unwrap_or_else(|| file.http.clone());
    notices::start(handle.clone(), deliverer, Arc::clone(&store), page);
    renewal::start(&store, dir);
    let fingerprint = certificate.as_ref().map(|certificate| certificate.fingerprint_for_people());
    tracing::info!(http = file.http, fingerprint, listen = ?services.addresses.own(), "ready");
    systemd::tell("READY=1");
    if let Some(greet) = greet {
        let dir = dir.to_owned();
        // It asks over HTTP, which is served below.
        tokio::task::spawn_blocking(move || {
            if let Err(error) = greet(&dir) {
                tracing::warn!(%error, "no link into the page can be printed");
            }
        });
    }
    let guard = Guard {
        token: token.as_str().into(),
        tls,
        names: args.http_names,
        behind_proxy: args.http_behind_proxy,
        sign_on,
        zone: crate::args::Zone::or_here(None).as_str().to_owned(),
    };
    let served = tokio::select! {
        served = fasti_api::serve(listener, local, handle, guard, stop) => served,
        never = http::renew(certificate.as_deref(), &mut file, dir) => match never {},
    };

    tracing::info!("stopping");
    let _ = NodeFile::remove(dir);
    if let Some(socket) = &file.socket {
        let _ = std::fs::remove_file(socket);
    }
    network.shutdown().await;
    drop(network);
    let _ = tokio::task::spawn_blocking(move || engine.join()).await?;
    store.close();
    tracing::info!("stopped");
    served.context("the HTTP server failed")
}

/// Ends the process if its thread panics: half a node would answer probes and nothing else, for ever.
/// What is durable is whole, so whoever supervises it can start it again at once.
struct ExitOnPanic;

impl Drop for ExitOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            tracing::error!(
                "the node ends because of a fault in it; start it again, and please report this"
            );
            std::process::exit(101);
        }
    }
}

/// A store that was copied or restored may lack entries of its log that others have. Others are asked before
/// the first write; but where the file is seen to be another one, a new incarnation is begun at once.
fn begin_anew_if_copied(store: &Store, dir: &Path) -> anyhow::Result<()> {
    let Some(file) = folder::store_identity(dir) else { return Ok(()) };
    let known = store.setting(settings::FILE)?;
    if known.as_deref() == Some(file.as_bytes()) {
        return Ok(());
    }
    if known.is_some() && backup::has_own_log(store)? {
        tracing::info!(
            "this folder was copied or restored: what is written from now on goes into a new log"
        );
        store.commit(&backup::begin_anew())?;
    }
    Ok(store.set(settings::FILE, file.as_bytes())?)
}

/// A node that was made from a backup has no log of its own until it writes.
fn tell_if_restored(store: &Store) -> anyhow::Result<()> {
    if backup::is_catching_up(store)? {
        tracing::info!(
            "deliveries and booking grants wait until this node has caught up; see `fasti status`"
        );
    }
    let Some(time) = store.setting(settings::RESTORED)? else { return Ok(()) };
    if !backup::has_own_log(store)? {
        let time = String::from_utf8_lossy(&time).parse().map(Timestamp::from_millisecond);
        let time = match time {
            Ok(Ok(time)) => time.strftime("%Y-%m-%d %H:%M:%SZ").to_string(),
            _ => "?".into(),
        };
        tracing::info!(
            "this node was restored from a backup of {time}: it fetches what came later from the others, and \
             what is written from now on goes into a new log"
        );
    }
    Ok(())
}

/// Opens the core from the store.
fn open(store: &Arc<Store>, signer: &Signer, now: Now) -> anyhow::Result<Core> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed)?;
    let mut config = Config::new(store.meta().network, signer.clone(), seed);
    config.bootstrap = bootstrap(store)?;
    Ok(Core::open(config, Arc::clone(store) as Arc<dyn Disk>, now)?)
}

fn bootstrap(store: &Store) -> anyhow::Result<BTreeMap<OfficeId, Vec<String>>> {
    let Some(bytes) = store.setting(settings::BOOTSTRAP)? else {
        return Ok(BTreeMap::new());
    };
    postcard::from_bytes(&bytes).context("the first members' addresses in the store are damaged")
}
