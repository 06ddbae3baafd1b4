//! Logs each entry's way through this node, in spans that have its ID: arrival, commit, push, deliveries and receipts.
//!
//! The core does not log. The engine asks it what an input or a step did, and only if the target is enabled.

use std::collections::BTreeMap;

use fasti_api::ENTRY_LOG;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_core::Core;
use fasti_model::systems::{Attempt, Outcome, Tried};
use fasti_replication::gossip::message::Message;
use tracing::{Level, Span, debug, debug_span};

/// The state of the entry log. It must be reset when the core is reopened.
#[derive(Default)]
pub(crate) struct EntryLog {
    /// The position of the first entry whose arrival was logged, but not its commit.
    uncommitted: Option<u64>,
    /// The span and version of each running attempt, by its number. The core bounds the number of attempts.
    attempts: BTreeMap<u64, (Span, u64)>,
}

pub(crate) fn is_enabled() -> bool {
    tracing::enabled!(target: ENTRY_LOG, Level::DEBUG)
}

impl EntryLog {
    /// Logs the entries that an input added, from position `first` on. `peer` sent the input.
    pub(crate) fn added(&mut self, core: &Core, first: u64, peer: Option<OfficeId>) {
        self.uncommitted.get_or_insert(first);
        for (hash, author) in (first..).map_while(|position| core.entry_at(position)) {
            let _span = span(hash).entered();
            if let Some(peer) = peer
                && author != core.office()
            {
                debug!(target: ENTRY_LOG, from = core.called(&peer), author = core.called(&author), "received");
            } else {
                debug!(target: ENTRY_LOG, "written");
            }
        }
    }

    /// Logs the entries of a durable step. A receipt is also logged under each entry that it names.
    pub(crate) fn committed(&mut self, core: &Core) {
        let Some(first) = self.uncommitted.take() else { return };
        for position in first..core.entries() {
            let Some((hash, author)) = core.entry_at(position) else { break };
            span(hash).in_scope(|| debug!(target: ENTRY_LOG, "committed"));
            let Some(receipt) = core.receipt_at(position) else { continue };
            let office = core.called(&author);
            for entry in receipt.stored {
                span(entry).in_scope(|| debug!(target: ENTRY_LOG, office, "receipt: stored"));
            }
            for entry in receipt.confirmed {
                span(entry)
                    .in_scope(|| debug!(target: ENTRY_LOG, office, "receipt: systems confirmed"));
            }
        }
    }

    /// Logs the start of an attempt, and returns its span.
    pub(crate) fn delivering(&mut self, core: &Core, attempt: &Attempt) -> Span {
        let entries =
            Vec::from_iter(core.delivered_entries(attempt).iter().map(EntryHash::to_string));
        let Attempt { number, subscription, delivery, .. } = attempt;
        let span = debug_span!(
            target: ENTRY_LOG,
            "delivery",
            entry = %entries.join(","),
            system = subscription.name,
            event = delivery.uid,
            attempt = delivery.attempt,
        );
        span.in_scope(|| debug!(target: ENTRY_LOG, kind = delivery.kind, version = delivery.version, "sending"));
        self.attempts.insert(*number, (span.clone(), delivery.version));
        span
    }

    /// Logs the result of an attempt.
    pub(crate) fn tried(&mut self, tried: &Tried) {
        let Some((span, version)) = self.attempts.remove(&tried.number) else { return };
        let _span = span.entered();
        let behind = tried.outcome.behind(version);
        let failure = match &tried.outcome {
            Outcome::Confirmed { .. } => behind.as_ref(),
            Outcome::Failed { reason, .. }
            | Outcome::Open { reason, .. }
            | Outcome::Gone { reason } => Some(reason),
            Outcome::Skipped { .. } => return debug!(target: ENTRY_LOG, "skipped"),
        };
        if let Some(reason) = failure {
            debug!(target: ENTRY_LOG, reason, "failed");
        } else {
            debug!(target: ENTRY_LOG, "confirmed");
        }
    }
}

/// Logs the entries in a pushed frame.
pub(crate) fn pushed(core: &Core, peers: &[OfficeId], frame: &[u8]) {
    let Ok(Message::Push(runs)) = Message::decode(frame) else { return };
    if peers.is_empty() {
        return;
    }
    let to = Vec::from_iter(peers.iter().map(|peer| core.called(peer))).join(", ");
    for run in runs {
        for hash in run.hashes() {
            span(hash).in_scope(|| debug!(target: ENTRY_LOG, to, "pushed"));
        }
    }
}

fn span(entry: EntryHash) -> Span {
    debug_span!(target: ENTRY_LOG, "entry", id = %entry)
}
