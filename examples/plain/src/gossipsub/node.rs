//! One gossipsub process. Node 0 publishes policies, so the messages of all other nodes are receipts.
//!
//! A node prints its address, reads one request per line, and exits when its input ends. It answers [`STATUS`] with
//! `[subscribers, mesh peers]`. It answers a publication or an array of them with its totals `[published, refused]`, once gossipsub
//! has accepted them all. For each publication that it receives, it prints [`RECEIVED`] and the policy's ID.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use futures::StreamExt as _;
use libp2p::gossipsub::{
    Behaviour, ConfigBuilder, Event, IdentTopic, MessageAuthenticity, PublishError, ValidationMode,
};
use libp2p::identity::Keypair;
use libp2p::swarm::SwarmEvent;
use libp2p::swarm::dial_opts::DialOpts;
use libp2p::{Swarm, SwarmBuilder, noise, tcp, yamux};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::store::{self, Record};
use super::{Limits, Variant};

/// The first argument that makes this program a gossipsub node. The second is [`Settings`] as JSON.
pub const COMMAND: &str = "--gossipsub-node";
pub const STATUS: &str = "status";
pub const RECEIVED: &str = "received ";

const TOPIC: &str = "policies";
const RETRY_DELAY: Duration = Duration::from_millis(10);
/// Longer than any measurement.
const FOREVER: Duration = Duration::from_secs(24 * 3600);

#[derive(Deserialize, Serialize)]
pub struct Settings {
    pub number: usize,
    pub size: usize,
    pub variant: Variant,
    pub limits: Limits,
    pub file: PathBuf,
    pub peers: Vec<String>,
}

/// Work for the thread that runs gossipsub.
pub enum Task {
    Status,
    Publications(Vec<Vec<u8>>),
    Receipt(Vec<u8>),
}

/// The messages that gossipsub has not accepted yet.
#[derive(Default)]
struct Outbox {
    waiting: VecDeque<Vec<u8>>,
    is_first_refused: bool,
    published: usize,
    refused: usize,
}

pub fn run(args: &[String]) -> anyhow::Result<()> {
    let settings = serde_json::from_str(args.first().context("a node needs settings")?)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(serve(settings))
}

pub fn policy_id(publication: &[u8]) -> anyhow::Result<String> {
    let publication: Value = serde_json::from_slice(publication)?;
    Ok(publication["payload"]["policy_id"].as_str().context("a publication has no ID")?.into())
}

/// Ends the process when the thread ends, so that a failure is not counted as lost messages.
pub fn spawn_essential(work: impl FnOnce() -> anyhow::Result<()> + Send + 'static) {
    std::thread::spawn(|| {
        let result = work().inspect_err(|error| eprintln!("a gossipsub node failed: {error:#}"));
        std::process::exit(result.is_err().into());
    });
}

async fn serve(settings: Settings) -> anyhow::Result<()> {
    let (sender, mut tasks) = unbounded_channel();
    let store = match settings.variant {
        Variant::Transport => None,
        Variant::Durable => Some(store::start(&settings.file, settings.size, sender.clone())?),
    };
    let requests_store = store.clone();
    spawn_essential(move || read_requests(&sender, requests_store.as_ref()));

    let mut swarm = connect(&settings)?;
    let publisher = key(0)?.public().to_peer_id();
    let mut outbox = Outbox::default();
    let mut owes_answer = false;
    let mut retry = tokio::time::interval(RETRY_DELAY);
    loop {
        tokio::select! {
            event = swarm.select_next_some() => {
                match event {
                    SwarmEvent::NewListenAddr { address, .. } => println!("{address}"),
                    SwarmEvent::Behaviour(Event::Message { message, .. }) => match &store {
                        None => println!("{RECEIVED}{}", policy_id(&message.data)?),
                        Some(store) if message.source == Some(publisher) => {
                            store.send(Record::Publication(message.data))?;
                        }
                        Some(store) => store.send(Record::Receipt(message.data))?,
                    },
                    _ => {}
                }
                continue;
            }
            Some(task) = tasks.recv() => match task {
                Task::Status => print_status(swarm.behaviour()),
                Task::Publications(publications) => {
                    outbox.waiting.extend(publications);
                    owes_answer = true;
                }
                Task::Receipt(receipt) => outbox.waiting.push_back(receipt),
            },
            _ = retry.tick(), if !outbox.waiting.is_empty() => {}
        }
        outbox.flush(swarm.behaviour_mut())?;
        if !outbox.waiting.is_empty() {
            retry.reset();
        } else if std::mem::take(&mut owes_answer) {
            println!("[{}, {}]", outbox.published, outbox.refused);
        }
    }
}

fn connect(settings: &Settings) -> anyhow::Result<Swarm<Behaviour>> {
    let mut config = ConfigBuilder::default();
    // The first heartbeat comes after 5 seconds by default, which would only lengthen the start.
    config
        .validation_mode(ValidationMode::Strict)
        .heartbeat_initial_delay(Duration::from_millis(500));
    if let Limits::Raised = settings.limits {
        // By default, a node announces up to 5,000 message IDs at once, but closes the stream if it receives more than about 220.
        config.max_transmit_size(1 << 20).max_control_message_size(1 << 19);
        config.connection_handler_queue_len(1 << 20);
        config.publish_queue_duration(FOREVER).forward_queue_duration(FOREVER);
    }
    let key = key(settings.number)?;
    let mut gossipsub = Behaviour::new(MessageAuthenticity::Signed(key.clone()), config.build()?)
        .map_err(anyhow::Error::msg)?;
    gossipsub.subscribe(&IdentTopic::new(TOPIC))?;
    let mut swarm = SwarmBuilder::with_existing_identity(key)
        .with_tokio()
        .with_tcp(tcp::Config::new().nodelay(true), noise::Config::new, yamux::Config::default)?
        .with_behaviour(|_| gossipsub)?
        // Gossipsub keeps only the connections of its mesh open.
        .with_swarm_config(|config| config.with_idle_connection_timeout(FOREVER))
        .build();
    swarm.listen_on("/ip4/127.0.0.1/tcp/0".parse()?)?;
    for address in &settings.peers {
        swarm.dial(
            DialOpts::unknown_peer_id().address(address.parse()?).allocate_new_port().build(),
        )?;
    }
    Ok(swarm)
}

/// Derived from the node's number, so that it survives a restart.
fn key(number: usize) -> anyhow::Result<Keypair> {
    let mut secret = [0; 32];
    secret[..8].copy_from_slice(&(number as u64).to_le_bytes());
    Ok(Keypair::ed25519_from_bytes(secret)?)
}

fn read_requests(
    tasks: &UnboundedSender<Task>,
    store: Option<&store::Handle>,
) -> anyhow::Result<()> {
    for line in std::io::stdin().lines() {
        let line = line?;
        if line == STATUS {
            tasks.send(Task::Status)?;
            continue;
        }
        let publications = match serde_json::from_str(&line)? {
            Value::Array(batch) => batch,
            single => vec![single],
        };
        let publications = publications.iter().map(|json| json.to_string().into_bytes()).collect();
        match store {
            Some(store) => store.send(Record::Request(publications))?,
            None => tasks.send(Task::Publications(publications))?,
        }
    }
    Ok(())
}

fn print_status(gossipsub: &Behaviour) {
    let subscribers = gossipsub.all_peers().filter(|(_, topics)| !topics.is_empty()).count();
    println!("[{subscribers}, {}]", gossipsub.all_mesh_peers().count());
}

impl Outbox {
    /// Publishes the waiting messages in order, until gossipsub refuses one.
    fn flush(&mut self, gossipsub: &mut Behaviour) -> anyhow::Result<()> {
        while let Some(message) = self.waiting.front() {
            match gossipsub.publish(IdentTopic::new(TOPIC), message.clone()) {
                Ok(_) => {
                    self.waiting.pop_front();
                    self.published += 1;
                    self.refused += usize::from(std::mem::take(&mut self.is_first_refused));
                }
                Err(PublishError::AllQueuesFull(_) | PublishError::NoPeersSubscribedToTopic) => {
                    self.is_first_refused = true;
                    break;
                }
                Err(error) => bail!("cannot publish: {error}"),
            }
        }
        Ok(())
    }
}
