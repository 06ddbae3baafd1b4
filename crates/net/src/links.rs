//! Chooses one of a peer's connections as the link. `handler` manages its streams, and `redial` and `driver` dial.
//!
//! Two offices that dial each other simultaneously get two connections. If they chose independently, each could close the
//! other's choice. Therefore the office with the smaller ID, the *chooser*, decides by opening its lanes on one connection.
//! The other office follows: it opens its lanes there too, and closes the other connections. Frames flow only on a
//! connection that both have agreed on, so closing a duplicate loses none.
//!
//! The chooser keeps its connection unless the follower has lost it, for example in an undetected crash. There are two
//! signs of that: the follower reports a restart on a newer connection, or the newer connection stays open for
//! `Config::duplicate_grace`. A follower that still had the first connection would have closed the newer one.
//!
//! A new link comes up only after the previous link's connection has closed. This keeps the order `Connected`, frames,
//! `Disconnected` without sequence numbers.
//!
//! A peer's process has a random ID, which it reports on each connection, so a new ID shows a restart.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use libp2p::core::transport::PortUse;
use libp2p::core::{ConnectedPoint, Endpoint};
use libp2p::swarm::behaviour::{ConnectionClosed, ConnectionEstablished};
use libp2p::swarm::{
    CloseConnection, ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, NotifyHandler,
    THandlerInEvent, ToSwarm,
};
use libp2p::{Multiaddr, PeerId};

use crate::counters::Cells;
use crate::event::DownReason;
use crate::handler::{Command, Handler, Report, Role};
use crate::key::Key;
use crate::outbox::Outbox;
use crate::shared::Shared;

/// After a bad frame the peer's own dials are refused for this long.
const BAN: Duration = Duration::from_secs(5);

/// A change of a link, for the driver.
#[derive(Debug)]
pub(crate) enum LinkEvent {
    Up {
        peer: PeerId,
        office: Key,
        connection: ConnectionId,
        address: Multiaddr,
        dialled: bool,
        outbox: Arc<Outbox>,
    },
    Down {
        peer: PeerId,
        office: Key,
        reason: DownReason,
    },
    /// The last connection to this peer is closed.
    AllClosed {
        peer: PeerId,
        /// The connection was a link.
        was_up: bool,
        /// The peer sent an invalid frame on it.
        misbehaved: bool,
        /// This node dialed, and the peer closed without identifying itself, so it does not admit this office.
        refused: bool,
    },
    /// Push frames were dropped, and the queue has since emptied.
    Drained {
        office: Key,
    },
}

#[derive(Debug, thiserror::Error)]
#[error("not a member or ticket holder, or blocked, or paused after an invalid frame")]
struct NotAdmitted;

pub(crate) struct Links {
    local: Key,
    shared: Arc<Shared>,
    /// How long the chooser waits before it switches to a duplicate connection.
    grace: Duration,
    members: BTreeMap<PeerId, Key>,
    tickets: BTreeMap<PeerId, Key>,
    /// The connections of ticket holders.
    joins: BTreeMap<ConnectionId, Join>,
    /// Until when each peer that sent an invalid frame is refused.
    banned: BTreeMap<PeerId, Instant>,
    peers: BTreeMap<PeerId, Peer>,
    /// The recent runs of each member that has connected.
    runs: BTreeMap<PeerId, ProcessIds>,
    actions: VecDeque<ToSwarm<LinkEvent, Command>>,
    waker: Option<Waker>,
}

struct Join {
    peer: PeerId,
    /// When the connection must close.
    deadline: Instant,
}

/// A member that has at least one connection.
struct Peer {
    office: Key,
    connections: BTreeMap<ConnectionId, Connection>,
    /// The connection that is the link, or becomes it.
    chosen: Option<ConnectionId>,
    /// The connection that becomes the link once `chosen` has closed.
    next: Option<ConnectionId>,
    /// Whether [`LinkEvent::Up`] was reported for `chosen`.
    up: bool,
    /// Why this node closed `chosen`, if it did.
    reason: Option<DownReason>,
}

/// The IDs of a peer's last two runs. A node picks a random one each time it starts.
#[derive(Default)]
struct ProcessIds {
    last: Option<String>,
    before: Option<String>,
    /// Whether the warning about two nodes with this key was logged.
    has_warned: bool,
}

struct Connection {
    address: Multiaddr,
    dialled: bool,
    since: Instant,
    /// The ID of the peer's run, once it has identified itself.
    run: Option<String>,
    closing: bool,
}

impl Links {
    pub(crate) fn new(local: Key, shared: Arc<Shared>, grace: Duration) -> Self {
        Self {
            local,
            shared,
            grace,
            members: BTreeMap::new(),
            tickets: BTreeMap::new(),
            joins: BTreeMap::new(),
            banned: BTreeMap::new(),
            peers: BTreeMap::new(),
            runs: BTreeMap::new(),
            actions: VecDeque::new(),
            waker: None,
        }
    }

    /// Replaces the admitted peers. The allow list closes the connections of others, so this only records the reason.
    pub(crate) fn admit(&mut self, members: BTreeMap<PeerId, Key>, tickets: BTreeMap<PeerId, Key>) {
        for (peer, state) in &mut self.peers {
            if !members.contains_key(peer) {
                state.reason = Some(DownReason::NotAdmitted);
            }
        }
        self.runs.retain(|peer, _| members.contains_key(peer));
        self.members = members;
        self.tickets = tickets;
    }

    /// The consumer knows of the link: frames may flow to it.
    pub(crate) fn read(&mut self, peer: PeerId, connection: ConnectionId) {
        self.notify(peer, connection, Command::Read);
    }

    /// Closes a connection whose pings fail.
    pub(crate) fn unresponsive(&mut self, peer: PeerId, connection: ConnectionId) {
        self.close(peer, connection, DownReason::Silent);
    }

    pub(crate) fn is_connected(&self, peer: &PeerId) -> bool {
        self.peers.contains_key(peer)
    }

    /// Ends bans, and decides about duplicate connections that have stayed for longer than their grace.
    pub(crate) fn tick(&mut self, now: Instant) {
        self.banned.retain(|_, until| *until > now);
        // A connection has this long to become a link, which allows for three attempts to open its lanes.
        let lifetime_max = self.shared.open_timeout * 3;
        let mut switch = Vec::new();
        let overdue = self.joins.iter().filter(|(_, join)| join.deadline <= now);
        let mut useless = Vec::from_iter(overdue.map(|(id, join)| (join.peer, *id)));
        for (peer, state) in &self.peers {
            for (id, connection) in &state.connections {
                let is_duplicate =
                    !connection.closing && state.chosen != Some(*id) && state.next != Some(*id);
                if !is_duplicate {
                    continue;
                }
                let age = now.saturating_duration_since(connection.since);
                let is_chooser = self.local < state.office;
                let may_switch = is_chooser && state.chosen.is_some() && state.next.is_none();
                if may_switch && age >= self.grace {
                    switch.push((*peer, *id));
                } else if age >= lifetime_max {
                    useless.push((*peer, *id));
                }
            }
        }

        for (peer, id) in switch {
            tracing::debug!(%peer, "the peer opened a second connection after losing the first");
            self.switch_to(peer, id);
        }
        for (peer, id) in useless {
            self.close(peer, id, DownReason::Lost("never became a link".into()));
        }
    }

    fn role(&self, peer: &PeerId) -> Result<Role, ConnectionDenied> {
        if self.banned.contains_key(peer) {
            return Err(ConnectionDenied::new(NotAdmitted));
        }
        let member = self.members.get(peer).copied().map(Role::Member);
        member
            .or_else(|| self.tickets.get(peer).copied().map(Role::Ticket))
            .ok_or_else(|| ConnectionDenied::new(NotAdmitted))
    }

    fn established(&mut self, peer: PeerId, id: ConnectionId, endpoint: &ConnectedPoint) {
        let Some(&office) = self.members.get(&peer) else {
            let deadline = Instant::now() + self.shared.limits.join_time_max;
            self.joins.insert(id, Join { peer, deadline });
            return;
        };
        let state = self.peers.entry(peer).or_insert_with(|| Peer {
            office,
            connections: BTreeMap::new(),
            chosen: None,
            next: None,
            up: false,
            reason: None,
        });
        let address = endpoint.get_remote_address().clone();
        let dialled = endpoint.is_dialer();
        let connection =
            Connection { address, dialled, since: Instant::now(), run: None, closing: false };
        state.connections.insert(id, connection);

        let is_chooser = self.local < office;
        if state.chosen.is_some() {
            // An outbound duplicate is useless. An inbound one may mean that the peer lost the link, which `tick` decides.
            if dialled {
                self.close(peer, id, DownReason::Replaced);
            }
        } else if is_chooser {
            self.choose(peer, id);
        }
    }

    /// Records the ID of the peer's run on a connection. If the link belongs to another run, the chooser switches.
    pub(crate) fn identified(&mut self, peer: PeerId, id: ConnectionId, run: String) {
        self.note_run(peer, &run);
        let Some(state) = self.peers.get_mut(&peer) else { return };
        let Some(connection) = state.connections.get_mut(&id) else { return };
        let closing = connection.closing;
        connection.run = Some(run);
        let run_of = |id: &ConnectionId| state.connections.get(id)?.run.as_ref();
        let before = state.chosen.as_ref().and_then(run_of);
        let restarted = before.is_some() && before != run_of(&id);
        let is_chooser = self.local < state.office;
        if restarted && !closing && is_chooser {
            tracing::debug!(%peer, "the peer restarted");
            self.switch_to(peer, id);
        }
    }

    /// Warns if a peer's run IDs alternate. A finished run never returns, so two nodes are using one key.
    fn note_run(&mut self, peer: PeerId, run: &str) {
        let Some(&office) = self.members.get(&peer) else { return };
        let runs = self.runs.entry(peer).or_default();
        if runs.last.as_deref() == Some(run) {
            return;
        }
        if runs.before.as_deref() == Some(run) && !std::mem::replace(&mut runs.has_warned, true) {
            tracing::warn!(%office, "two nodes use this office's key; permanently stop one of them");
        }
        runs.before = runs.last.replace(run.to_owned());
    }

    /// Makes this connection the link, now or when the one before it is closed.
    fn switch_to(&mut self, peer: PeerId, id: ConnectionId) {
        let Some(state) = self.peers.get_mut(&peer) else {
            return;
        };
        if state.chosen == Some(id) || state.next == Some(id) {
            return;
        }
        let others: Vec<_> =
            state.connections.keys().copied().filter(|other| *other != id).collect();
        if state.chosen.is_some() {
            state.next = Some(id);
        } else {
            self.choose(peer, id);
        }
        for other in others {
            self.close(peer, other, DownReason::Replaced);
        }
    }

    /// Makes this connection the link, and tells its handler to open the lanes.
    fn choose(&mut self, peer: PeerId, id: ConnectionId) {
        let Some(state) = self.peers.get_mut(&peer) else {
            return;
        };
        state.chosen = Some(id);
        state.reason = None;
        let outbox = Arc::new(Outbox::new(&self.shared.limits));
        self.notify(peer, id, Command::Open(outbox));
    }

    /// Forgets a closed connection. If it was the link, reports that and moves on to another connection.
    fn closed(&mut self, peer: PeerId, id: ConnectionId, cause: Option<String>) {
        self.joins.remove(&id);
        let Some(state) = self.peers.get_mut(&peer) else {
            return;
        };
        let gone = state.connections.remove(&id);
        let refused = gone.is_some_and(|gone| gone.dialled && gone.run.is_none() && !gone.closing);
        if state.next == Some(id) {
            state.next = None;
        }

        let mut was_up = false;
        let mut misbehaved = false;
        if state.chosen == Some(id) {
            state.chosen = None;
            was_up = std::mem::take(&mut state.up);
            let by_peer = || DownReason::Lost(cause.unwrap_or_else(|| "closed".into()));
            let reason = state.reason.take().unwrap_or_else(by_peer);
            misbehaved = matches!(reason, DownReason::BadFrame(_));
            if was_up {
                let office = state.office;
                self.actions.push_back(ToSwarm::GenerateEvent(LinkEvent::Down {
                    peer,
                    office,
                    reason,
                }));
            }
        }

        if state.connections.is_empty() {
            self.peers.remove(&peer);
            let refused = refused && !was_up;
            let closed = LinkEvent::AllClosed { peer, was_up, misbehaved, refused };
            self.actions.push_back(ToSwarm::GenerateEvent(closed));
        } else if state.chosen.is_none() {
            let is_chooser = self.local < state.office;
            let newest = state.connections.iter().rev().find(|(_, connection)| !connection.closing);
            let fallback = if is_chooser { newest.map(|(id, _)| *id) } else { None };
            if let Some(id) = state.next.take().or(fallback) {
                self.choose(peer, id);
            }
        }
        self.wake();
    }

    fn reported(&mut self, peer: PeerId, id: ConnectionId, report: Report) {
        let Some(state) = self.peers.get_mut(&peer) else {
            return;
        };
        let office = state.office;
        match report {
            Report::PeerOpened => {
                let is_follower = self.local > office;
                if is_follower {
                    self.switch_to(peer, id);
                }
            }
            Report::Drained => {
                self.actions.push_back(ToSwarm::GenerateEvent(LinkEvent::Drained { office }));
            }
            Report::Bad(what) => {
                tracing::warn!(%peer, %office, what, "bad frame: closing the connection");
                self.banned.insert(peer, Instant::now() + BAN);
                Cells::increment(&self.shared.cells.bad_frames);
                self.close(peer, id, DownReason::BadFrame(what));
            }
            Report::Broken(why) => self.close(peer, id, DownReason::Lost(why)),
            Report::Up(outbox) => {
                if state.chosen == Some(id)
                    && let Some(connection) = state.connections.get(&id)
                {
                    state.up = true;
                    self.actions.push_back(ToSwarm::GenerateEvent(LinkEvent::Up {
                        peer,
                        office,
                        connection: id,
                        address: connection.address.clone(),
                        dialled: connection.dialled,
                        outbox,
                    }));
                }
            }
        }
        self.wake();
    }

    fn close(&mut self, peer: PeerId, id: ConnectionId, reason: DownReason) {
        if let Some(state) = self.peers.get_mut(&peer) {
            if state.chosen == Some(id) {
                state.reason.get_or_insert(reason);
            }
            if let Some(connection) = state.connections.get_mut(&id) {
                connection.closing = true;
            }
        }
        let connection = CloseConnection::One(id);
        self.actions.push_back(ToSwarm::CloseConnection { peer_id: peer, connection });
        self.wake();
    }

    fn notify(&mut self, peer_id: PeerId, connection: ConnectionId, event: Command) {
        let handler = NotifyHandler::One(connection);
        self.actions.push_back(ToSwarm::NotifyHandler { peer_id, handler, event });
        self.wake();
    }

    fn wake(&mut self) {
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }
}

impl NetworkBehaviour for Links {
    type ConnectionHandler = Handler;
    type ToSwarm = LinkEvent;

    fn handle_established_inbound_connection(
        &mut self,
        _: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        _: &Multiaddr,
    ) -> Result<Handler, ConnectionDenied> {
        Ok(Handler::new(self.role(&peer)?, self.shared.clone()))
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<Handler, ConnectionDenied> {
        Ok(Handler::new(self.role(&peer)?, self.shared.clone()))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionEstablished(ConnectionEstablished {
                peer_id,
                connection_id,
                endpoint,
                ..
            }) => self.established(peer_id, connection_id, endpoint),
            FromSwarm::ConnectionClosed(ConnectionClosed {
                peer_id, connection_id, cause, ..
            }) => self.closed(peer_id, connection_id, cause.map(ToString::to_string)),
            _ => {}
        }
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, report: Report) {
        self.reported(peer, id, report);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<LinkEvent, THandlerInEvent<Self>>> {
        match self.actions.pop_front() {
            Some(action) => Poll::Ready(action),
            None => {
                self.waker = Some(cx.waker().clone());
                Poll::Pending
            }
        }
    }
}
