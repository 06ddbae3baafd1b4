//! A core with its disk in memory. It receives frames, can restart from its stored rows, and reports its visible state.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Memory};
use fasti_base::error::CommandError;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::time::{Instant, Now};
use fasti_core::{Config, Core, Effect, Input, OpenError};
use fasti_model::command::{
    Call, ConflictsQuery, EventsQuery, FormerMembers, Reply, Request, Status, Version,
};
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Bundle, Signer};
use fasti_replication::log::row::Row;
use fasti_replication::log::{self, Chunks};
use serde_json::{Value, json};

/// The wall clock at the start: January 1, 2024, in Unix milliseconds.
pub(crate) const START: i64 = 1_704_067_200_000;

pub(crate) struct Node {
    pub(crate) disk: Arc<Memory>,
    core: Core,
    network: NetworkId,
    signer: Signer,
    now: Now,
    peer: Option<OfficeId>,
    replies: BTreeMap<u64, Reply>,
    requests: u64,
    /// Why its disk can't be read, if so.
    failed: Option<DiskError>,
}

impl Node {
    /// Opens a node. All frames will come from `peer`.
    pub(crate) fn open(
        network: NetworkId,
        signer: Signer,
        disk: Memory,
        peer: Option<OfficeId>,
    ) -> Result<Self, OpenError> {
        let now = Now { monotonic: Instant(0), wall: START };
        let disk = Arc::new(disk);
        let core = open(network, &signer, &disk, now)?;
        let mut node = Self {
            disk,
            core,
            network,
            signer,
            now,
            peer,
            replies: BTreeMap::new(),
            requests: 0,
            failed: None,
        };
        node.step();
        node.connect();
        Ok(node)
    }

    fn connect(&mut self) {
        if let Some(peer) = self.peer {
            self.input(Input::Connected(peer));
        }
    }

    /// Stops it and opens it again from what it stored.
    pub(crate) fn reopen(&mut self) {
        self.core = open(self.network, &self.signer, &self.disk, self.now)
            .unwrap_or_else(|error| panic!("what was stored doesn't load: {error}"));
        self.step();
        self.connect();
    }

    pub(crate) fn push(&mut self, bundle: Bundle) {
        self.receive(Message::Push(bundle).encode());
    }

    pub(crate) fn receive(&mut self, frame: Vec<u8>) {
        if let Some(peer) = self.peer {
            self.input(Input::Received(peer, frame));
        }
    }

    fn input(&mut self, input: Input) {
        self.core.handle(self.now, input);
        self.step();
    }

    /// Advances the clocks, and handles each deadline on the way.
    pub(crate) fn pass(&mut self, seconds: u64) {
        let end = self.now.monotonic.after(seconds * 1_000_000);
        while self.failed.is_none() {
            let due = self.core.next_due().0.max(self.now.monotonic);
            let passed = due.min(end).0 - self.now.monotonic.0;
            self.now.monotonic = self.now.monotonic.after(passed);
            self.now.wall += (passed / 1000) as i64;
            if due >= end {
                return;
            }
            self.input(Input::Tick);
        }
    }

    pub(crate) fn ask<R: Request>(&mut self, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(self.call(Call::new(request)))
    }

    pub(crate) fn call(&mut self, call: Call) -> Reply {
        self.requests += 1;
        let number = self.requests;
        self.input(Input::Call(number, call));
        // A write waits until the node has decided which log to continue.
        if !self.replies.contains_key(&number) {
            self.pass(2);
        }
        match &self.failed {
            Some(error) => Err(error.clone().into()),
            None => self.replies.remove(&number).expect("an answer"),
        }
    }

    fn step(&mut self) {
        let effects = self.core.step(self.now).persist(|writes| {
            self.disk.commit(writes);
            Ok::<_, DiskError>(())
        });
        let effects = effects.unwrap_or_else(|error| {
            self.failed = Some(error);
            Vec::new()
        });
        for effect in effects {
            match effect {
                Effect::Reply(request, reply) => {
                    self.replies.insert(request, reply);
                }
                Effect::Alarm(text) => assert_no_fault(&text),
                Effect::Push { .. }
                | Effect::Sync { .. }
                | Effect::Audit(_)
                | Effect::Serve { .. }
                | Effect::Present { .. }
                | Effect::Admit { .. }
                | Effect::Neighbours(_)
                | Effect::Appended(_)
                | Effect::Subscriptions(_)
                | Effect::Deliver(_) => {}
            }
        }
    }

    pub(crate) fn entries(&self) -> u64 {
        self.core.entries()
    }

    /// The local log.
    pub(crate) fn rows(&self) -> Vec<Row> {
        let row = |at| log::row(&*self.disk, at).expect("an entry that it stored");
        (0..self.entries() as u32).map(row).collect()
    }

    /// All of its entries, in the bundles that it would serve to a peer.
    pub(crate) fn chunks(&self) -> Vec<Bundle> {
        let mut chunks = Chunks::new();
        let mut bundles: Vec<Bundle> =
            self.rows().into_iter().filter_map(|row| chunks.add(row)).collect();
        bundles.push(chunks.finish());
        bundles
    }

    /// Its visible state, which must be equal on nodes with the same entries.
    pub(crate) fn shown(&mut self) -> Value {
        // Let pending merges finish.
        self.pass(1);
        let status = self.ask(Status).expect("a status");
        let query = EventsQuery { limit: 1000, version: Version::Working, ..Default::default() };
        let (events, _) = self.ask(query).expect("events");
        let conflicts = self.ask(ConflictsQuery::default()).expect("conflicts");
        let former = self.ask(FormerMembers).expect("former members");
        let members: Vec<_> = status
            .members
            .iter()
            .map(|member| (&member.office, &member.name, &member.roles, member.shared_ticket))
            .collect();
        json!({
            "frontier": status.frontier, "entries": status.entries, "rejected": status.rejected,
            "deferred": status.deferred, "forks": status.forks, "count": status.events,
            "events": events, "conflicts": conflicts, "members": members, "former": former,
        })
    }
}

fn open(
    network: NetworkId,
    signer: &Signer,
    disk: &Arc<Memory>,
    now: Now,
) -> Result<Core, OpenError> {
    Core::open(Config::new(network, signer.clone(), [7; 32]), disk.clone(), now)
}

/// Alarms about peers are expected. An alarm about the node itself is a finding.
fn assert_no_fault(alarm: &str) {
    for words in ["please report", "rules that it does not support"] {
        assert!(!alarm.contains(words), "{alarm}");
    }
}

/// Panics with the parts in which two states differ.
#[track_caller]
pub(crate) fn assert_same(found: &Value, expected: &Value, what: &str) {
    let parts = expected.as_object().into_iter().flatten();
    let different: Vec<String> = parts
        .filter(|(name, part)| found[name.as_str()] != **part)
        .map(|(name, part)| format!("{name}:\n  {part}\n  {}", found[name.as_str()]))
        .collect();
    assert!(different.is_empty(), "{what}: expected and found\n{}", different.join("\n"));
}
