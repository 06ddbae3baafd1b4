//! Handles each message from a peer, and compares frontiers.
//!
//! If Boston lacks some of Denver's entries, a comparison runs like this:
//!
//! | Message | Sender | Content |
//! |---|---|---|
//! | `Hello` | Boston | The digest of its frontier, which differs from Denver's |
//! | `Frontier` | Denver | Its frontier's lines, with the last entry of each log. They offer what Boston lacks. |
//! | `Want` | Boston | The logs that it needs, each from a sequence number on |
//! | `Chunk` | Denver | Those entries, in one or more messages |
//!
//! Denver also sets `ask`, so that Boston sends its own frontier in return. Other modules handle the other messages: pushed
//! entries, notices, requests for acknowledgments (polls), and a new node's preview of the events.

use fasti_base::ids::{Digest, LogId, OfficeId};
use fasti_base::time::Now;

use super::fetch::Chunk;
use super::message::{Message, Part};
use super::outgoing::Outgoing;
use super::overlay::MESH_MAX;
use super::parts::PartialList;
use super::{Gossip, Peer};
use crate::log::graph::Index;
use crate::replica::{Replica, StateMachine};

impl Gossip {
    /// Handles a linked peer's message. Returns the events of a requested preview, as UID and JSON.
    pub fn received(
        &mut self,
        replica: &mut Replica,
        state: &mut dyn StateMachine,
        now: Now,
        from: OfficeId,
        message: Message,
    ) -> Option<Vec<(String, String)>> {
        let peer = self.peers.get_mut(&from)?;
        peer.last_seen = now.wall;
        self.contacts.note(from, now.wall, now);

        match message {
            Message::Hello { boot, time, frontier, notices } => {
                self.note_boot(from, boot);
                self.contacts.note_boot(from, boot, now.wall);
                self.note_contacts_through(replica, &from, now);
                // A new node is greeted before it has the member list, and its next greeting can be minutes away.
                let is_witness = replica.is_newcomer() || replica.roster().member(&from).is_some();
                if is_witness && self.clocks.heard(from, time) {
                    // Its clock was set, so it has discarded this node's offset.
                    self.send_hello(replica, vec![from]);
                }
                self.compare_frontiers(replica, from, frontier);
                self.compare_notices(replica, now, from, notices);
            }
            Message::Frontier { boot, ask, entries, part, lines } => {
                self.note_boot(from, boot);
                self.handle_frontier_part(replica, now, from, entries, part, lines);
                let sent_at = self.peers.get(&from).and_then(|peer| peer.frontier_sent_at);
                let has_current_frontier = sent_at == Some(replica.graph().len());
                if ask && part.last && !has_current_frontier {
                    self.send_frontier(replica, from, false);
                }
            }
            Message::Push(bundle) => {
                self.accept_bundle(replica, state, now, from, bundle);
            }
            Message::Want { fetch, entries, part, from: ranges } => {
                let is_stored = |(log, _): &(LogId, u64)| replica.graph().length(log) > 0;
                let is_complete = peer.wants.add(part, ranges.into_iter().filter(is_stored));
                if is_complete {
                    let ranges = std::mem::take(&mut peer.wants).list;
                    let end = Index::try_from(entries).unwrap_or(Index::MAX);
                    let wanted = replica.graph().wanted(&ranges, end);
                    self.effects.push(Outgoing::Serve { to: from, fetch, wanted });
                }
            }
            Message::Chunk { fetch, last, bundle } => {
                self.handle_chunk(replica, state, now, from, Chunk { fetch, last, bundle });
                // An office that has caught up should stop showing as away.
                self.rounds.is_ack_due = true;
            }
            Message::Notices { unlinked, notices } => {
                peer.unlinked = Some(unlinked.into_iter().take(MESH_MAX).collect());
                self.handle_notices(replica, now, from, notices);
                self.note_contacts_through(replica, &from, now);
                self.report_routes();
            }
            Message::Routes(routes) => {
                self.handle_routes(from, routes);
                self.note_contacts_through(replica, &from, now);
                self.report_routes();
            }
            Message::Poll(notice) => self.handle_poll(replica, now, from, notice),
            Message::Reply { author, notice, .. } if author == self.office => {
                self.handle_reply(replica, now, from, notice);
            }
            Message::Reply { author, hops, notice } => self.route_reply(author, hops, notice),
            Message::Clocks(witnesses) => self.clocks.receive(from, witnesses),
            Message::AskPresent { from: since } => self.serve_preview(from, since),
            Message::Present { last, events } => {
                return self.handle_preview(replica, now, from, last).then_some(events);
            }
        }
        None
    }

    /// Forgets what a peer was known to hold if it has restarted, because it may have lost state. Its penalties stay.
    fn note_boot(&mut self, from: OfficeId, boot: u64) {
        self.stalls.note_boot(&from, boot);
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.boot != Some(boot)
        {
            let Peer { last_seen, refusals, failures, paused_until, .. } = *peer;
            let boot = Some(boot);
            *peer = Peer { boot, last_seen, refusals, failures, paused_until, ..Peer::default() };
        }
    }

    /// Compares a peer's frontier digest with this node's. If they differ, both exchange their frontiers.
    fn compare_frontiers(&mut self, replica: &Replica, from: OfficeId, frontier: Digest) {
        if frontier == replica.graph().digest() {
            self.heard_of_ourselves = true;
            if let Some(peer) = self.peers.get_mut(&from) {
                peer.synced_below = replica.graph().len();
                peer.offers = PartialList::default();
            }
        } else {
            self.send_frontier(replica, from, true);
        }
    }

    /// Sends the frontier lines that the peer may not know. With `ask`, the peer answers with its own.
    fn send_frontier(&mut self, replica: &Replica, to: OfficeId, ask: bool) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        peer.frontier_sent_at = Some(replica.graph().len());
        let lines = replica.graph().lines_since(peer.synced_below);
        let entries = u64::from(replica.graph().len());
        let boot = self.boot;
        let parts = Part::cut(&lines).map(|(part, lines)| Message::Frontier {
            boot,
            ask,
            entries,
            part,
            lines,
        });
        self.send_parts(to, parts);
    }
}
