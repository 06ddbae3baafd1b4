//! A node's life cycle: starts its parts on a thread of their own, and stops them in order.
//!
//! [`spawn`] creates the node's thread, which has its own Tokio runtime and goes through these phases:
//!
//! 1. [`start`] checks the configuration, opens the database and binds the HTTP port.
//! 2. [`Components::start`] starts the peer-to-peer network, the API's services and the engine.
//! 3. [`Components::become_ready`] publishes the node's addresses and starts the background tasks. The caller then gets [`Started`].
//! 4. [`Components::serve`] runs until a stop or a failure, and [`Components::stop`] closes everything, the database last.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::thread::JoinHandle;
use std::time::Duration;

use fasti_api::internal::{NetworkKeeper, NetworkStore as _};
use fasti_api::services::Demo;
use fasti_api::{Client, DocumentInventory, Handle, ReaderThreads};
use fasti_base::disk::Disk;
use fasti_base::ids::NetworkId;
use fasti_delivery::{Deliverer, Reach};
use fasti_net as net;
use fasti_query::Viewer;
use fasti_replication::log::entry::Signer;
use fasti_store::Store;
use tokio::sync::{oneshot, watch};
use tracing::Span;

use super::chunks::ChunkServer;
use super::config::Config;
use super::effects::EffectRunner;
use super::engine::{Engine, Io};
use super::entry_log::EntryLog;
use super::error::{RunError, StartError};
use super::http::HttpServer;
use super::introductions::{self, Introducer};
use super::network_file::NetworkFile;
use super::office_zone::OfficeZone;
use super::open::{self, Opened};
use super::renewal::Renewal;
use super::requests::Requests;
use super::search::Search;
use super::services::{Host, NodeServices};
use super::system_log::SystemLog;
use super::transfers::Transfers;
use super::{keeper, preflight, successor};
use crate::folder::audit::AuditLog;
use crate::folder::{self, documents, settings, startup};
use crate::stored::unwritten_edits;

/// The `tracing` target of the span around a node.
pub const SPAN_TARGET: &str = "fasti_runtime::span";

/// How long a shutdown waits for blocking tasks, such as the verification of a backup.
const BLOCKING_TASKS_TIMEOUT: Duration = Duration::from_secs(1);

/// The inputs that only `fasti run` has.
#[derive(Default)]
pub struct DaemonOptions {
    /// The age keys to which scheduled backups are encrypted.
    pub backup_recipients: Vec<String>,
    /// Counts the lines that the log's writer dropped.
    pub dropped_log_lines: Arc<AtomicU64>,
    /// The controls of `fasti demo`, if it started this node.
    pub demo: Option<Arc<dyn Demo>>,
}

/// The caller's side of a node that is ready.
pub(crate) struct Started {
    pub(crate) handle: Client,
    pub(crate) services: Arc<NodeServices>,
    pub(crate) network: NetworkId,
    pub(crate) http_url: Option<String>,
    pub(crate) span: Span,
    /// Sending a value or dropping the sender stops the node.
    pub(crate) stop: watch::Sender<()>,
    /// Set when the node has released its ports and its directory. Closed without a value after a panic.
    pub(crate) result: watch::Receiver<Option<Result<(), RunError>>>,
}

/// Starts a node and waits until it is ready. Dropping the future stops the node.
pub(crate) async fn spawn(config: Config, options: DaemonOptions) -> Result<Started, StartError> {
    let span = tracing::info_span!(target: SPAN_TARGET, "node", dir = %config.dir.display());
    let (ready, started) = oneshot::channel();
    std::thread::Builder::new()
        .name("node".into())
        .spawn(move || span.in_scope(|| run(config, options, ready)))
        .map_err(StartError::System)?;
    started.await.map_err(|_| StartError::Panicked)?
}

/// The body of the node's thread.
fn run(
    config: Config,
    options: DaemonOptions,
    ready: oneshot::Sender<Result<Started, StartError>>,
) {
    // The engine does the heavy work. These tasks only move bytes, so more threads would cost more than they save.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .on_thread_start(lower_thread_priority)
        .build();
    let threads = runtime.and_then(|runtime| Ok((runtime, ReaderThreads::new(|| ())?)));
    let (runtime, readers) = match threads {
        Ok(threads) => threads,
        Err(error) => return drop(ready.send(Err(StartError::System(error)))),
    };
    let (parts, http) = match runtime.block_on(start(config, options, &readers)) {
        Ok(started) => started,
        Err(error) => {
            // The network's task may still hold a port.
            runtime.shutdown_timeout(BLOCKING_TASKS_TIMEOUT);
            readers.shut_down(BLOCKING_TASKS_TIMEOUT);
            return drop(ready.send(Err(error)));
        }
    };

    let (stop, stop_requested) = watch::channel(());
    let (stopped, result) = watch::channel(None);
    let _ = ready.send(Ok(Started {
        handle: parts.handle.clone(),
        services: Arc::clone(&parts.services),
        network: parts.store.meta().network,
        http_url: http.as_ref().map(HttpServer::local_url),
        span: Span::current(),
        stop,
        result,
    }));

    let result = runtime.block_on(parts.serve(http, stop_requested));
    runtime.shutdown_timeout(BLOCKING_TASKS_TIMEOUT);
    readers.shut_down(BLOCKING_TASKS_TIMEOUT);
    tracing::info!("stopped");
    stopped.send_replace(Some(result));
}

/// Starts all parts and background tasks. After a failure, no thread is left running.
async fn start(
    mut config: Config,
    options: DaemonOptions,
    readers: &ReaderThreads,
) -> Result<(Components, Option<HttpServer>), StartError> {
    let _starting = startup::mark(&config.dir);
    folder::require_node(&config.dir)?;
    // With the lock, a second node in this directory is told so, and not that its ports are in use.
    let certificate = Store::while_locked(&config.dir, || preflight::check(&config))??;
    let zone = OfficeZone::of(&config)?;
    if let Some(http) = config.http.as_mut().filter(|http| http.own_time_zone().is_none()) {
        http.time_zone = zone.zone().name().to_owned();
    }

    let opened = open::open(&config.dir, config.cache_bytes, &zone)?;
    let http = config.http.take().map(|http| HttpServer::bind(http, certificate, &config.dir));
    let mut http = http.transpose()?;
    let is_new_network = opened.is_new_network()?;
    let mut parts = Components::start(&config, &options, &zone, opened, readers).await?;
    if is_new_network {
        zone.give_to_new_network(&parts.handle).await;
    }
    match parts.become_ready(config, options, &zone, http.as_mut()).await {
        Ok(()) => Ok((parts, http)),
        Err(error) => {
            drop(http);
            let _ = parts.stop().await;
            Err(error)
        }
    }
}

/// The parts that must be stopped in order.
struct Components {
    store: Arc<Store>,
    network: net::Handle,
    /// Sends changes to external systems.
    deliverer: Deliverer,
    services: Arc<NodeServices>,
    handle: Client,
    /// Closed when the engine's thread ends, and true if it did not panic.
    engine_finished: watch::Receiver<bool>,
    /// The thread that checks and compacts the database. `None` until the node is ready.
    renewal: Option<Renewal>,
    /// The thread that derives the Automerge document. `None` if that is disabled.
    document_thread: Option<JoinHandle<()>>,
}

impl Components {
    /// Starts the network and the engine.
    async fn start(
        config: &Config,
        options: &DaemonOptions,
        zone: &OfficeZone,
        opened: Opened,
        readers: &ReaderThreads,
    ) -> Result<Self, StartError> {
        let Opened { store, seed, clock, core } = opened;
        let signer = Signer::from_seed(&seed);
        let (network, events) = net::start(net_config(config, *seed)).await?;

        let disk = Arc::clone(&store) as Arc<dyn Disk>;
        let reach = if config.public_targets_only { Reach::Public } else { Reach::Any };
        let (deliverer, reports) =
            Deliverer::in_zone(zone.zone(), reach, config.proxy.clone(), Arc::clone(&disk));
        let audit = AuditLog::new(&config.dir, config.audit_syslog.clone());
        let services = NodeServices::new(
            &store,
            &network,
            deliverer.clone(),
            audit,
            config.allow_faults,
            Arc::clone(&options.dropped_log_lines),
        )?;
        let services = Arc::new(services);

        // The handle through which everything else sends requests to the engine. `engine_end` is the other side.
        let (handle, engine_end) = Handle::new(services.for_api(options.demo.clone()));
        let inventory = DocumentInventory::open(config.dir.join(documents::FOLDER));
        let inventory = Arc::new(inventory.map_err(StartError::System)?);
        let handle = handle.with_inventory(Arc::clone(&inventory));
        let (handle, document_thread) =
            spawn_document(config, handle).map_err(StartError::System)?;
        let handle = Client::new(&handle.with_reader_threads(readers), Viewer::Office);

        let runtime = tokio::runtime::Handle::current();
        let effects = EffectRunner {
            services: Arc::clone(&services),
            deliverer: deliverer.clone(),
            systems: SystemLog::default(),
            entries: EntryLog::default(),
            introducer: Introducer::new(store.meta().network, handle.clone(), config.proxy.clone()),
            net: network.clone(),
            chunks: ChunkServer::new(disk, network.clone(), runtime.clone()),
            appended: engine_end.appended,
        };
        let search = Search {
            seed: introductions::seed(store.meta().network),
            office: store.meta().office,
            services: Arc::clone(&services),
            client: handle.clone(),
            net: network.clone(),
            proxy: config.proxy.clone(),
        };
        runtime.spawn(search.run());

        // The engine keeps the key and the zone, to reload its core after a failed commit.
        let zone = zone.clone();
        let reopened = Arc::clone(&store);
        let io = Io {
            clock,
            dir: config.dir.clone(),
            store: Arc::clone(&store),
            services: Arc::clone(&services),
            runtime,
            requests: Requests::new(engine_end.commands),
            reports,
            events,
            effects,
            transfers: Transfers::start(inventory, &handle, &network),
            handle: handle.clone(),
            reopen: Box::new(move |now| {
                reopened.reopen()?;
                Ok(open::core(&reopened, &signer, &zone, now)?)
            }),
        };
        let engine_finished = spawn_engine(Engine::new(io, core))?;
        Ok(Self {
            store,
            network,
            deliverer,
            services,
            handle,
            engine_finished,
            renewal: None,
            document_thread,
        })
    }

    /// Waits for the network's addresses, publishes them, and starts the background tasks.
    async fn become_ready(
        &mut self,
        config: Config,
        options: DaemonOptions,
        zone: &OfficeZone,
        mut http: Option<&mut HttpServer>,
    ) -> Result<(), StartError> {
        let Self { store, services, handle, .. } = self;
        tokio::select! {
            () = services.addresses.wait_until_listening() => {}
            _ = self.engine_finished.changed() => return Err(StartError::Panicked),
        }

        // The office's old key, if it has just changed to a new one.
        let predecessor = store.setting(settings::PREDECESSOR)?;
        self.renewal = Some(
            Renewal::start(store, &config.dir, &services.monitor.background)
                .map_err(StartError::System)?,
        );

        unwritten_edits::start(&config.dir, store.meta().network, handle).await;

        let listen = services.addresses.own();
        if let Some(http) = &mut http {
            http.write_node_file(listen.clone())?;
        }
        services.monitor.set_host(Host {
            dir: config.dir.clone(),
            office: store.meta().office,
            certificate: http.as_ref().and_then(|http| http.certificate()),
        });
        services.monitor.set_ready();

        // The background tasks, which end with the runtime.
        if let Some(key) = predecessor {
            tokio::spawn(successor::remove_predecessor(key, handle.clone(), Arc::clone(store)));
        }
        tokio::spawn(successor::finish_replacement(config.dir.clone(), handle.clone()));
        tokio::spawn(Arc::clone(&services.peers).follow(config.peer_addresses, handle.clone()));
        if let Some(backups) = config.backups {
            keeper::start(
                backups,
                options.backup_recipients,
                &config.dir,
                store,
                &services.backups,
            );
        }
        let http = http.as_deref();
        #[cfg(feature = "add-ons")]
        super::notices::start(
            handle,
            self.deliverer.clone(),
            Arc::clone(store),
            http.map(HttpServer::web_url),
            zone.zone(),
        );
        let fingerprint = http.and_then(HttpServer::fingerprint);
        let time_zone = zone.zone().name().to_owned();
        tracing::info!(
            http = http.map(HttpServer::local_url),
            fingerprint,
            ?listen,
            time_zone,
            "ready"
        );
        Ok(())
    }

    /// Runs until a stop is requested or a part fails, then stops.
    async fn serve(
        self,
        http: Option<HttpServer>,
        mut stop_requested: watch::Receiver<()>,
    ) -> Result<(), RunError> {
        let mut engine_finished = self.engine_finished.clone();
        let stop = async move {
            tokio::select! {
                _ = stop_requested.changed() => {}
                // Without its engine, a node would answer health probes and nothing else.
                _ = engine_finished.changed() => {}
            }
        };
        let served = match http {
            Some(http) => http.serve(Handle::clone(&self.handle), stop).await,
            None => {
                stop.await;
                Ok(())
            }
        };
        tracing::info!("stopping");
        self.stop().await?;
        served.map_err(|error| RunError::Http(Arc::new(error)))
    }

    async fn stop(mut self) -> Result<(), RunError> {
        // The engine ends when the network's events do.
        self.network.shutdown().await;
        let finished = self.engine_finished.wait_for(|finished| *finished).await.is_ok();
        // Closes the connections to external systems while their runtime still exists.
        self.deliverer.subscriptions(&[]);
        // The open store keeps another node away from the document's file.
        let handle = self.handle.clone();
        let thread = self.document_thread;
        let _ = tokio::task::spawn_blocking(move || stop_document(&handle, thread)).await;
        if let Some(renewal) = self.renewal {
            // A compaction that outlived the node could remove the next node's temporary file.
            let _ = tokio::task::spawn_blocking(|| renewal.stop()).await;
        }
        self.store.close();
        if finished { Ok(()) } else { Err(RunError::Panicked) }
    }
}

/// `seed` is the office's secret key, with which the node authenticates to its peers.
fn net_config(config: &Config, seed: [u8; 32]) -> net::Config {
    let mut net_config = net::Config::new(seed);
    net_config.listen.clone_from(&config.listen);
    net_config.announce.clone_from(&config.announce);
    net_config.proxy = config.proxy.clone();
    net_config.mdns = config.mdns;
    net_config
}

fn spawn_engine(engine: Engine) -> Result<watch::Receiver<bool>, StartError> {
    let (finished, receiver) = watch::channel(false);
    let span = Span::current();
    let run = move || {
        span.in_scope(|| engine.run());
        finished.send_replace(true);
    };
    std::thread::Builder::new().name("engine".into()).spawn(run).map_err(StartError::System)?;
    Ok(receiver)
}

/// Starts the thread of the Automerge document, and adds the document to the handle.
fn spawn_document(
    config: &Config,
    handle: Handle,
) -> std::io::Result<(Handle, Option<JoinHandle<()>>)> {
    let mut file = NetworkFile::new(&config.dir);
    if !config.automerge {
        // It would miss later erasures.
        file.destroy()?;
        return Ok((handle, None));
    }

    let (keeper, document) = NetworkKeeper::new(&handle, file);
    let span = Span::current();
    let run = move || span.in_scope(|| keeper.run());
    let thread = std::thread::Builder::new().name("derivation".into()).spawn(run)?;
    Ok((handle.with_network_document(document), Some(thread)))
}

/// Blocks until the document's thread has ended.
fn stop_document(handle: &Handle, thread: Option<JoinHandle<()>>) {
    if let Ok(document) = handle.network_document() {
        document.stop();
    }
    if let Some(thread) = thread {
        let _ = thread.join();
    }
}

/// Backups and peers' fetches can occupy every core, so the engine, the network and users' reads take priority over them.
fn lower_thread_priority() {
    // On other systems this call would affect the whole process.
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::setpriority_process(None, 10) {
        tracing::debug!(%error, "cannot lower the priority of background threads");
    }
}
