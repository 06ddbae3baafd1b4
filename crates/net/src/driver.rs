//! The swarm task. It applies the desired state, dials the peers that `redial` selects, monitors pings and forwards
//! events. It waits only for its inputs, and frames do not pass through it.
//!
//! The program that uses this crate (the consumer) sets the *desired state*: the members, which may connect, and the
//! neighbors among them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use fasti_proxy::Proxy;
use futures::StreamExt;
use libp2p::swarm::dial_opts::{DialOpts, PeerCondition};
use libp2p::swarm::{self, ConnectionId, Swarm, SwarmEvent};
use libp2p::{Multiaddr, PeerId, identify, mdns, ping};
use tokio::sync::{mpsc, watch};

use crate::admission::{Admission, Changes};
use crate::behaviour::{Behaviour, BehaviourEvent};
use crate::config::Config;
use crate::counters::Cells;
use crate::dial_report::{DialReport, Failure};
use crate::event::Event;
use crate::handle::{DesiredState, Outboxes};
use crate::key::Key;
use crate::links::LinkEvent;
use crate::redial::Redial;
use crate::resolve::Resolved;
use crate::{addresses, expected_key, identity, resolve};

/// The interval for checking timeouts. It is small compared with the 8 s after which a silent link is dead.
const TICK: Duration = Duration::from_millis(250);

/// The minimum interval between warnings about listeners. Without file descriptors, one fails ten times a second.
const LISTENER_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// With this many events waiting for the consumer, nothing new is taken from the swarm.
const UNSENT_MAX: usize = 1024;

pub(crate) struct Driver {
    local: PeerId,
    swarm: Swarm<Behaviour>,
    desired_rx: watch::Receiver<DesiredState>,
    events: mpsc::Sender<Event>,
    /// Events that wait for room in the consumer's channel.
    unsent: VecDeque<Unsent>,
    outboxes: Arc<Outboxes>,
    cells: Arc<Cells>,
    admission: Admission,
    redial: Redial,
    announce: Vec<Multiaddr>,
    proxy: Arc<Proxy>,
    /// The operator's addresses, as of the last desired state.
    static_addresses: BTreeMap<Key, Vec<Multiaddr>>,
    /// Peers with a new static address. Their next dial does not wait for one to the old address to time out.
    moved: BTreeSet<PeerId>,
    /// The address of the last outbound connection to each member.
    dialed: BTreeMap<PeerId, Multiaddr>,
    dial_reports: BTreeMap<PeerId, DialReport>,
    /// Members that answered a dial for another key since their last link. Only the first answer skips their backoff.
    found_elsewhere: BTreeSet<PeerId>,
    /// When each connection last answered a ping. libp2p forgives a first failure, so the answers are
    /// watched and not the failures.
    last_answers: BTreeMap<ConnectionId, LastAnswer>,
    unanswered_max: Duration,
    /// The addresses of each peer, as they were last reported to the consumer.
    known_addresses: BTreeMap<PeerId, Vec<Multiaddr>>,
    listening: Vec<Multiaddr>,
    next_listener_warning: Instant,
    /// Carries dials from the tasks that resolve their host names back to this one.
    resolved: mpsc::UnboundedSender<(PeerId, Resolved)>,
    to_dial: mpsc::UnboundedReceiver<(PeerId, Resolved)>,
}

struct Unsent {
    event: Event,
    /// The link of a `Connected` event. It is read only once the event is sent, so that no frame overtakes the event.
    link: Option<(PeerId, ConnectionId)>,
}

struct LastAnswer {
    peer: PeerId,
    at: Instant,
}

impl Driver {
    pub(crate) fn new(
        config: &Config,
        swarm: Swarm<Behaviour>,
        desired_rx: watch::Receiver<DesiredState>,
        events: mpsc::Sender<Event>,
        outboxes: Arc<Outboxes>,
        cells: Arc<Cells>,
    ) -> Self {
        let (resolved, to_dial) = mpsc::unbounded_channel();
        let local = *swarm.local_peer_id();
        Self {
            local,
            swarm,
            desired_rx,
            events,
            unsent: VecDeque::new(),
            outboxes,
            cells,
            admission: Admission::default(),
            redial: Redial::new(config.redial_backoff_min, config.redial_backoff_max),
            announce: config.announce.clone(),
            proxy: Arc::new(config.proxy.clone()),
            static_addresses: BTreeMap::new(),
            moved: BTreeSet::new(),
            dialed: BTreeMap::new(),
            dial_reports: BTreeMap::new(),
            found_elsewhere: BTreeSet::new(),
            last_answers: BTreeMap::new(),
            unanswered_max: config.unanswered_max(),
            known_addresses: BTreeMap::new(),
            listening: Vec::new(),
            next_listener_warning: Instant::now(),
            resolved,
            to_dial,
        }
    }

    pub(crate) async fn run(mut self) {
        let mut tick = tokio::time::interval(TICK);
        let events = self.events.clone();
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            let has_room = self.unsent.len() < UNSENT_MAX;
            let due = self.redial.next_due().map(tokio::time::Instant::from_std);
            tokio::select! {
                changed = self.desired_rx.changed() => {
                    if changed.is_err() || self.desired_rx.borrow().shutdown {
                        break;
                    }
                    self.apply_desired_state();
                }
                permit = events.reserve(), if !self.unsent.is_empty() => {
                    let Ok(permit) = permit else { break };
                    if let Some(Unsent { event, link }) = self.unsent.pop_front() {
                        permit.send(event);
                        if let Some((peer, connection)) = link {
                            self.swarm.behaviour_mut().links.read(peer, connection);
                        }
                    }
                }
                () = async { tokio::time::sleep_until(due.unwrap_or_else(tokio::time::Instant::now)).await },
                    if due.is_some() => self.dial_due(),
                Some((peer, addresses)) = self.to_dial.recv() => self.dial(peer, addresses),
                _ = tick.tick() => self.tick(),
                event = self.swarm.select_next_some(), if has_room => self.handle_swarm_event(event),
            }
        }
        self.close_all().await;
    }

    fn apply_desired_state(&mut self) {
        let desired = self.desired_rx.borrow_and_update().clone();
        let now = Instant::now();
        let newly_allowed = self.update_admission(&desired, now);

        let mut neighbours = desired.neighbours;
        for (office, addresses) in &desired.static_addresses {
            if desired.members.contains(office) {
                // First, because only a few addresses of each peer are dialed.
                neighbours.entry(*office).or_default().splice(..0, addresses.iter().cloned());
            }
        }
        let neighbours = neighbours
            .into_iter()
            .filter_map(|(office, addresses)| Some((identity::peer_id(&office).ok()?, addresses)))
            .filter(|(peer, _)| *peer != self.local)
            .collect();
        let links = &self.swarm.behaviour().links;
        self.redial.want(neighbours, |peer| links.is_connected(peer), now);

        // Earlier dials to these peers failed only because this node did not admit them.
        for peer in newly_allowed {
            self.redial.retry_now(&peer, now);
        }
        self.update_static_addresses(desired.static_addresses, now);
    }

    /// Returns the peers that were added to the allow list.
    fn update_admission(&mut self, desired: &DesiredState, now: Instant) -> Vec<PeerId> {
        let swarm = &self.swarm;
        let changes = self.admission.update(desired, |peer| swarm.is_connected(peer), now);

        let behaviour = self.swarm.behaviour_mut();
        behaviour.links.admit(self.admission.members.clone(), self.admission.tickets.clone());
        behaviour.identify.members = self.admission.members.keys().copied().collect();

        let newly_allowed = changes.allow.clone();
        self.update_allow_list(changes);
        newly_allowed
    }

    /// Dials each disconnected peer whose static addresses changed.
    fn update_static_addresses(&mut self, new: BTreeMap<Key, Vec<Multiaddr>>, now: Instant) {
        for (office, addresses) in &new {
            if self.static_addresses.get(office) != Some(addresses)
                && let Ok(peer) = identity::peer_id(office)
                && !self.swarm.behaviour().links.is_connected(&peer)
            {
                self.moved.insert(peer);
                self.redial.dial_now(&peer, now);
            }
        }
        self.static_addresses = new;
    }

    fn update_allow_list(&mut self, changes: Changes) {
        let allowed = &mut self.swarm.behaviour_mut().allowed;
        for peer in changes.disallow {
            allowed.disallow_peer(peer);
            self.known_addresses.remove(&peer);
            self.dialed.remove(&peer);
            self.dial_reports.remove(&peer);
            self.found_elsewhere.remove(&peer);
        }
        for peer in changes.allow {
            allowed.allow_peer(peer);
        }
    }

    /// Starts the dials whose backoff has ended. Host names are resolved in another task first.
    fn dial_due(&mut self) {
        let now = Instant::now();
        for (peer, addresses) in self.redial.take_due(now) {
            if !self.admission.members.contains_key(&peer) {
                self.redial.failed(&peer, now, random());
                continue;
            }
            if addresses.iter().any(resolve::has_name) {
                let resolved = self.resolved.clone();
                let proxy = Arc::clone(&self.proxy);
                tokio::spawn(async move {
                    let addresses = resolve::resolve_all(addresses, &proxy).await;
                    // Bounded by the number of neighbours: each has one dial under way.
                    let _ = resolved.send((peer, addresses));
                });
            } else {
                let resolved =
                    addresses.into_iter().map(|address| (address.clone(), vec![address]));
                self.dial(peer, resolved.collect());
            }
        }
    }

    fn dial(&mut self, peer: PeerId, resolved: Resolved) {
        let mut addresses: Vec<_> = resolved.iter().flat_map(|(_, found)| found).cloned().collect();
        self.dial_reports.entry(peer).or_default().begin(resolved);
        addresses.extend(self.known_addresses.get(&peer).into_iter().flatten().cloned());
        let condition = if self.moved.remove(&peer) {
            PeerCondition::Disconnected
        } else {
            PeerCondition::DisconnectedAndNotDialing
        };
        // Dial from a new port. With the listening port at both ends, two simultaneous dials would become one connection in
        // which both sides act as the client.
        let dial = DialOpts::peer_id(peer)
            .condition(condition)
            .addresses(addresses::to_dial(addresses, &peer))
            .extend_addresses_through_behaviour()
            .allocate_new_port()
            .build();
        Cells::increment(&self.cells.dials);
        match self.swarm.dial(dial) {
            Ok(()) => {}
            // The peer is already connected, and will be redialed when that connection ends.
            Err(swarm::DialError::DialPeerConditionFalse(_))
                if self.swarm.behaviour().links.is_connected(&peer) => {}
            Err(error) => {
                tracing::debug!(%peer, %error, "cannot dial a peer");
                Cells::increment(&self.cells.dial_failures);
                self.dial_failed(&peer, &error);
            }
        }
    }

    fn dial_failed(&mut self, peer: &PeerId, error: &swarm::DialError) {
        if self.swarm.behaviour().links.is_connected(peer) {
            return;
        }
        self.redial.failed(peer, Instant::now(), random());

        // A dial that libp2p skipped says nothing about the peer's addresses.
        let was_skipped = matches!(error, swarm::DialError::DialPeerConditionFalse(_));
        if !was_skipped && let Some(key) = identity::key_of(peer) {
            let Failure { text: error, is_new } =
                self.dial_reports.entry(*peer).or_default().fail(peer, error);
            self.cells.set_dial_error(key, &error);
            if is_new {
                tracing::info!(peer = %key, error, "cannot connect to a peer; retrying");
            }
        }
    }

    fn tick(&mut self) {
        let now = Instant::now();
        let silent: Vec<_> = self
            .last_answers
            .iter()
            .filter(|(_, last)| now.saturating_duration_since(last.at) >= self.unanswered_max)
            .map(|(connection, last)| (last.peer, *connection))
            .collect();
        for (peer, connection) in silent {
            tracing::info!(%peer, "pings unanswered: closing the connection");
            self.last_answers.remove(&connection);
            self.swarm.behaviour_mut().links.unresponsive(peer, connection);
        }

        self.swarm.behaviour_mut().links.tick(now);
        let swarm = &self.swarm;
        let changes = self.admission.tick(now, |peer| swarm.is_connected(peer));
        self.update_allow_list(changes);
    }

    fn handle_swarm_event(&mut self, event: SwarmEvent<BehaviourEvent>) {
        match event {
            SwarmEvent::Behaviour(event) => self.handle_behaviour_event(event),
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                if self.admission.members.contains_key(&peer_id) {
                    self.swarm.behaviour_mut().pending.remember(endpoint.get_remote_address());
                }
                if endpoint.is_dialer() {
                    self.dialed.insert(peer_id, endpoint.get_remote_address().clone());
                }
                Cells::increment(&self.cells.connections);
                self.dial_reports.remove(&peer_id);
                if let Some(key) = identity::key_of(&peer_id) {
                    self.cells.dial_errors().remove(&key);
                }
                self.cells.open.fetch_add(1, Relaxed);
                self.last_answers
                    .insert(connection_id, LastAnswer { peer: peer_id, at: Instant::now() });
            }
            SwarmEvent::ConnectionClosed { connection_id, .. } => {
                self.last_answers.remove(&connection_id);
                self.cells.open.fetch_sub(1, Relaxed);
            }
            SwarmEvent::OutgoingConnectionError { peer_id: Some(peer), error, .. } => {
                tracing::debug!(%peer, %error, "dial failed");
                for (found, address) in expected_key::others(&error) {
                    self.found_other_key(found, addresses::without_peer(address, &peer));
                }
                Cells::increment(&self.cells.dial_failures);
                self.dial_failed(&peer, &error);
            }
            SwarmEvent::IncomingConnectionError { peer_id, send_back_addr, error, .. } => {
                Cells::increment(&self.cells.refused);
                tracing::debug!(?peer_id, from = %send_back_addr, %error, "inbound connection refused");
            }
            SwarmEvent::NewListenAddr { .. } | SwarmEvent::ExpiredListenAddr { .. } => {
                self.report_listening();
            }
            SwarmEvent::ListenerError { error, .. }
                if self.next_listener_warning <= Instant::now() =>
            {
                self.next_listener_warning = Instant::now() + LISTENER_WARNING_INTERVAL;
                tracing::warn!(%error, "a peer listener reported an error");
            }
            SwarmEvent::ListenerClosed { addresses, reason, .. } => {
                if let Err(error) = reason {
                    tracing::error!(?addresses, %error, "a peer listener closed");
                }
                self.report_listening();
            }
            _ => {}
        }
    }

    fn handle_behaviour_event(&mut self, event: BehaviourEvent) {
        match event {
            BehaviourEvent::Links(event) => self.handle_link_event(event),
            BehaviourEvent::Ping(ping::Event { connection, result, .. }) => {
                if result.is_ok()
                    && let Some(last) = self.last_answers.get_mut(&connection)
                {
                    last.at = Instant::now();
                }
            }
            BehaviourEvent::Identify(identify::Event::Received {
                peer_id,
                info,
                connection_id,
            }) => {
                let links = &mut self.swarm.behaviour_mut().links;
                links.identified(peer_id, connection_id, info.agent_version);
                self.discovered(peer_id, info.listen_addrs);
            }
            BehaviourEvent::Identify(_) => {}
            BehaviourEvent::Mdns(mdns::Event::Discovered(found)) => {
                let mut by_peer = BTreeMap::<_, Vec<_>>::new();
                for (peer, address) in found {
                    by_peer.entry(peer).or_default().push(address);
                }
                for (peer, addresses) in by_peer {
                    self.redial.retry_now(&peer, Instant::now());
                    self.discovered(peer, addresses);
                }
            }
            BehaviourEvent::Mdns(mdns::Event::Expired(_)) => {}
        }
    }

    fn handle_link_event(&mut self, event: LinkEvent) {
        let now = Instant::now();
        match event {
            LinkEvent::Up { peer, office, connection, address, dialled, outbox } => {
                tracing::debug!(%peer, %office, %address, dialled, "link up");
                self.redial.linked(&peer, now);
                self.found_elsewhere.remove(&peer);
                self.cells.links.fetch_add(1, Relaxed);
                self.outboxes.insert(office, outbox);
                let address = addresses::with_peer(address, &peer);
                let event = Event::Connected { peer: office, address, dialled };
                self.unsent.push_back(Unsent { event, link: Some((peer, connection)) });
            }
            LinkEvent::Down { peer, office, reason } => {
                tracing::debug!(%peer, %office, %reason, "link down");
                self.cells.links.fetch_sub(1, Relaxed);
                self.outboxes.remove(&office);
                self.report(Event::Disconnected { peer: office, reason });
            }
            LinkEvent::AllClosed { peer, misbehaved: true, .. } => {
                self.redial.penalise(&peer, now, random());
            }
            LinkEvent::AllClosed { peer, was_up: true, .. } => {
                self.redial.lost(&peer, now, random());
            }
            LinkEvent::AllClosed { peer, refused, .. } => {
                if refused && let Some(&office) = self.admission.members.get(&peer) {
                    tracing::debug!(%peer, %office, "the peer does not admit this office");
                    self.report(Event::Refused { peer: office });
                    if let Some(address) = self.dialed.remove(&peer) {
                        let address = addresses::with_peer(address, &peer);
                        self.report(Event::Unrecognized { peer: office, address });
                    }
                }
                self.redial.failed(&peer, now, random());
            }
            LinkEvent::Drained { office } => self.report(Event::Congested { peer: office }),
        }
    }

    /// Handles a dial that another key answered, as when an office has restarted with a new key.
    fn found_other_key(&mut self, found: PeerId, address: Multiaddr) {
        if self.admission.members.contains_key(&found) {
            if self.found_elsewhere.insert(found) {
                self.redial.retry_now(&found, Instant::now());
            }
        } else if found != self.local
            && let Some(peer) = identity::key_of(&found)
        {
            self.report(Event::Unrecognized {
                peer,
                address: addresses::with_peer(address, &found),
            });
        }
    }

    /// Reports a member's addresses to the consumer, if they have changed.
    fn discovered(&mut self, peer: PeerId, mut addresses: Vec<Multiaddr>) {
        let Some(&office) = self.admission.members.get(&peer) else {
            return;
        };
        addresses.truncate(addresses::ADDRESSES_MAX);
        addresses.sort_unstable_by(|a, b| a.as_ref().cmp(b.as_ref()));
        if self.known_addresses.get(&peer) != Some(&addresses) {
            self.known_addresses.insert(peer, addresses.clone());
            self.report(Event::Discovered { peer: office, addresses });
        }
    }

    fn report_listening(&mut self) {
        let all = self.announce.iter().chain(self.swarm.listeners()).cloned();
        let addresses = addresses::to_announce(all, &self.local);
        if addresses != self.listening {
            self.listening.clone_from(&addresses);
            self.report(Event::Listening { addresses });
        }
    }

    fn report(&mut self, event: Event) {
        self.unsent.push_back(Unsent { event, link: None });
    }

    /// Closes all connections in order. Bounded by how long a muxer may take to close.
    async fn close_all(mut self) {
        let peers: Vec<_> = self.swarm.connected_peers().copied().collect();
        for peer in peers {
            // An error only says that it is not connected any more.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
        let closed = async {
            while self.swarm.connected_peers().next().is_some() {
                self.swarm.select_next_some().await;
            }
        };
        if tokio::time::timeout(Duration::from_secs(2), closed).await.is_err() {
            tracing::debug!("some connections did not close in time");
        }
    }
}

/// For jitter only. Without a source of randomness, redialing still works.
fn random() -> u64 {
    getrandom::u64().unwrap_or(0)
}
