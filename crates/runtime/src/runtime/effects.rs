//! Runs the effects of a committed step, such as replies, pushes, chunks and changes to the admitted peers.
//!
//! The core sends nothing itself. It returns effects, and the engine passes them to [`EffectRunner::run`] once the step's writes are
//! durable. A *push* sends new log entries to peers at once. Chunks carry the older entries that a peer has asked for.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use fasti_api::Record;
use fasti_base::ids::OfficeId;
use fasti_core::{Core, Effect, RequestId};
use fasti_delivery::Deliverer;
use fasti_model::Appended;
use fasti_model::command::Reply;
use fasti_net::Key;
use tokio::sync::oneshot;

use super::chunks::ChunkServer;
use super::entry_log::{self, EntryLog};
use super::introductions::Introducer;
use super::services::NodeServices;
use super::system_log::SystemLog;
use crate::folder::audit::INTERNAL;

/// Callers that wait for a reply, by the number of their request.
pub(crate) type Callers = BTreeMap<RequestId, oneshot::Sender<Reply>>;

/// The parts of the node that carry out effects.
pub(crate) struct EffectRunner {
    pub(crate) services: Arc<NodeServices>,
    pub(crate) net: fasti_net::Handle,
    pub(crate) chunks: ChunkServer,
    pub(crate) introducer: Introducer,
    /// Sends changes to external systems.
    pub(crate) deliverer: Deliverer,
    /// Logs the failures and recoveries of those systems.
    pub(crate) systems: SystemLog,
    /// Traces each entry, if debug logging is on.
    pub(crate) entries: EntryLog,
    /// Wakes the followers of the change feed.
    pub(crate) appended: tokio::sync::broadcast::Sender<Arc<[Appended]>>,
}

impl EffectRunner {
    pub(crate) fn run(&mut self, core: &Core, effects: Vec<Effect>, callers: &mut Callers) {
        self.entries.committed(core);
        for effect in effects {
            self.run_effect(core, effect, callers);
        }
    }

    fn run_effect(&mut self, core: &Core, effect: Effect, callers: &mut Callers) {
        match effect {
            Effect::Reply(request, reply) => {
                // The caller may have stopped waiting.
                if let Some(caller) = callers.remove(&request) {
                    let _ = caller.send(reply);
                }
            }
            Effect::Push { to, frame } => {
                if entry_log::is_enabled() {
                    entry_log::pushed(core, &to, &frame);
                }
                let frame = Bytes::from(frame);
                for peer in to {
                    self.net.push(Key(peer.0), frame.clone());
                }
            }
            Effect::Sync { to, frames } => self.chunks.send_frames(to, frames),
            Effect::Serve { to, fetch, wanted } => self.chunks.serve(to, fetch, wanted),
            Effect::Present { to, from } => self.chunks.send_preview(to, from),
            Effect::Admit { members, tickets } => {
                let members = members.into_iter().map(|office| Key(office.0)).collect();
                // The introducer's key is admitted like a ticket, so that a peer with an unknown key can introduce itself.
                let tickets = tickets
                    .into_iter()
                    .map(|ticket| Key(ticket.0))
                    .chain([self.introducer.key()])
                    .collect();
                self.net.admit(members, tickets);
                self.services.peers.refresh();
            }
            Effect::Neighbours(neighbours) => self.net.neighbours(dial_addresses(neighbours)),
            Effect::Appended(appended) => {
                self.services.database.record_changes(&appended);
                let _ = self.appended.send(appended.into());
            }
            Effect::Subscriptions(all) => {
                self.systems.set_subscriptions(&all);
                self.deliverer.subscriptions(&all);
            }
            // One at a time, so that each attempt runs in its own tracing span.
            Effect::Deliver(attempts) if entry_log::is_enabled() => {
                for attempt in attempts {
                    let span = self.entries.delivering(core, &attempt);
                    span.in_scope(|| self.deliverer.deliver(vec![attempt]));
                }
            }
            Effect::Deliver(attempts) => self.deliverer.deliver(attempts),
            Effect::Alarm(text) => tracing::warn!("{text}"),
            Effect::Audit(action) => self.audit(action),
        }
    }

    /// Records an action that the node took by itself.
    fn audit(&self, did: String) {
        let record = Record {
            time: jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string(),
            person: None,
            role: None,
            from: "local".into(),
            request: INTERNAL.into(),
            did,
            status: 200,
            refused: None,
            unrecorded: 0,
        };
        if let Err(error) = self.services.audit.write(&record) {
            tracing::error!(%error, "cannot write the audit log");
        }
    }
}

/// Converts the addresses that offices announce to the network's types, and drops the invalid ones.
fn dial_addresses(
    neighbours: BTreeMap<OfficeId, Vec<String>>,
) -> BTreeMap<Key, Vec<fasti_net::Multiaddr>> {
    let parse = |addresses: Vec<String>| {
        addresses.iter().filter_map(|address| address.parse().ok()).collect()
    };
    neighbours.into_iter().map(|(office, addresses)| (Key(office.0), parse(addresses))).collect()
}
