//! Runs three nodes on one thread and one clock, and carries their messages. The scenarios cover unreliable links and disks,
//! so a link here either works at once or is cut.
//!
//! Like `node.rs`, this file belongs to the product in `.ci/compare`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use fasti_api::testing::InMemoryServer;
use fasti_api::{Client, Unserved};
use fasti_base::disk::DiskError;
use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use fasti_base::level::Level;
use fasti_base::time::{Instant, Now};
use fasti_core::{Effect, Input};
use fasti_delivery::Report;
use fasti_model::command::{
    AsOf, Call, EvidenceQuery, PlanRead, PolicyRange, ReadScope, Reply, Request,
};
use fasti_query::{Viewer, present};
use fasti_replication::gossip::message::Message;
use fasti_replication::log;
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{Admit, Invite, Role};
use fasti_reports::cached;
use tokio::sync::oneshot;

use super::node::{Bundle, Log, Node, Storage, office_id, signer};
use super::step::{Crash, Office, ZONE};

const SECOND: u64 = 1_000_000;
/// A delivery task needs a few turns between two visible acts.
const IDLE_TURNS: usize = 4;

pub(crate) struct Network {
    id: NetworkId,
    pub(crate) nodes: BTreeMap<Office, Node>,
    pub(crate) now: Now,
    links: BTreeSet<(Office, Office)>,
    frames: VecDeque<(Office, Office, Vec<u8>)>,
    /// Work for the connectors, which run only between requests to the API.
    deferred: Vec<(Office, Effect)>,
    /// A crash that is still to come. It counts only the commits between requests to the API.
    pub(crate) planned_crash: Option<Crash>,
    is_between_requests: bool,
    crashed: Option<Office>,
    pub(crate) crashes: usize,
    requests: u64,
    starts: u8,
}

impl Network {
    pub(crate) async fn found(wall: i64) -> Self {
        Self::found_at(Level::NEWEST.0, wall).await
    }

    pub(crate) async fn found_at(level: u16, wall: i64) -> Self {
        let founder = signer(Office::Core);
        let (id, rows) =
            fasti_write::found_at_level(&founder, "Core", [7; 16], wall, Level(level)).unwrap();
        let mut network = Self::without_nodes(id, wall);
        let storage = Storage::new(Office::Core);
        storage.rows.commit(&rows);
        network.start(Office::Core, Arc::new(storage));
        for (office, role) in [(Office::Denver, Role::Approver), (Office::Boston, Role::Office)] {
            let key = Signer::from_seed(&[office as u8 + 100; 32]);
            let (ticket, name) = (TicketId(key.office().0), office.to_string());
            network.ask(Invite { ticket, name, roles: vec![role], expires: i64::MAX });
            network.ask(Admit::new(&id, office_id(office), &key));
            network.start(office, Arc::new(Storage::new(office)));
            network.link(Office::Core, office);
            network.run_for_a_second().await;
        }
        network.link(Office::Denver, Office::Boston);
        network
    }

    /// One office, which derives everything from a copy of its log. Needs a Tokio runtime.
    pub(crate) fn replay(log: &Log, office: Office) -> Self {
        let mut network = Self::without_nodes(log.network, log.wall);
        network.start(office, Arc::new(log.replay(office)));
        network
    }

    fn without_nodes(id: NetworkId, wall: i64) -> Self {
        Self {
            id,
            nodes: BTreeMap::new(),
            now: Now { monotonic: Instant(0), wall },
            links: BTreeSet::new(),
            frames: VecDeque::new(),
            deferred: Vec::new(),
            planned_crash: None,
            is_between_requests: false,
            crashed: None,
            crashes: 0,
            requests: 0,
            starts: 0,
        }
    }

    /// Starts a node, or replaces the running one and keeps its links.
    pub(crate) fn start(&mut self, office: Office, storage: Arc<Storage>) {
        let peers: Vec<_> =
            Office::ALL.into_iter().filter(|peer| self.is_linked(office, *peer)).collect();
        peers.iter().for_each(|peer| self.cut(office, *peer));
        self.deferred.retain(|(at, _)| *at != office);
        self.starts += 1;
        self.nodes.insert(office, Node::start(self.id, storage, self.now, self.starts));
        self.input(office, Input::Listening(vec![format!("/memory/{}", office as u8)]));
        peers.iter().for_each(|peer| self.link(office, *peer));
    }

    pub(crate) fn link(&mut self, one: Office, other: Office) {
        if one != other && self.links.insert((one.min(other), one.max(other))) {
            self.input(one, Input::Connected(office_id(other)));
            self.input(other, Input::Connected(office_id(one)));
        }
    }

    pub(crate) fn cut(&mut self, one: Office, other: Office) {
        if self.links.remove(&(one.min(other), one.max(other))) {
            self.input(one, Input::Disconnected(office_id(other)));
            self.input(other, Input::Disconnected(office_id(one)));
        }
    }

    fn is_linked(&self, one: Office, other: Office) -> bool {
        self.links.contains(&(one.min(other), one.max(other)))
    }

    /// Whether every office can reach every other, possibly through the third.
    pub(crate) fn is_connected(&self) -> bool {
        self.links.len() >= 2
    }

    pub(crate) fn entries(&self) -> u64 {
        self.nodes.values().map(|node| node.core.entries()).sum()
    }

    pub(crate) async fn start_server(&mut self, office: Office) -> InMemoryServer {
        let handle = self.nodes[&office].handle.clone();
        self.serve(office, InMemoryServer::start(handle, ZONE)).await.unwrap()
    }

    pub(crate) async fn saved_document(&mut self, office: Office) -> Option<(String, Vec<u8>)> {
        let document = self.nodes[&office].handle.network_document().unwrap().clone();
        match self.serve(office, document.save()).await {
            Ok(saved) => Some((saved.url, saved.bytes.into())),
            Err(Unserved::AwaitsErasureReceipt) => None,
            Err(other) => panic!("{office} has no network document: {other}"),
        }
    }

    pub(crate) async fn cached_texts(&mut self, office: Office) -> String {
        let client = Client::new(&self.nodes[&office].handle, Viewer::Office);
        let scope = ReadScope::Range(PolicyRange::default());
        let plan = self.serve(office, client.ask(PlanRead { scope })).await;
        cached::cached_texts(&plan.unwrap()).concat()
    }

    pub(crate) fn copy_log(&self, office: Office) -> Log {
        Log::copy(&self.nodes[&office].storage, self.id, self.now.wall)
    }

    pub(crate) async fn export_bundle(&mut self, office: Office, policy: Option<&str>) -> Bundle {
        let client = Client::new(&self.nodes[&office].handle, Viewer::Office);
        let query = EvidenceQuery { policy: policy.map(String::from), as_of: AsOf::Now };
        let evidence = self.serve(office, client.ask(query)).await.unwrap();
        Bundle::export(&evidence, &self.nodes[&office].storage.rows)
    }

    /// Answers an office's requests to its core until the work is done.
    pub(crate) async fn serve<T>(&mut self, office: Office, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let node = self.nodes.get_mut(&office).unwrap();
            tokio::select! {
                biased;
                Some(request) = node.api.commands.recv() => self.call(office, request.call, request.reply),
                Some(report) = node.reports.recv() => self.report(office, report),
                result = &mut work => return result,
            }
            // A node that has just started holds back writes until it has heard from its peers.
            while !self.nodes[&office].callers.is_empty() {
                self.carry_frames();
                let due = self.nodes[&office].core.next_due().0;
                if !self.nodes[&office].callers.is_empty() {
                    self.advance_to(due);
                    self.input(office, Input::Tick);
                }
            }
        }
    }

    /// Lets one second pass, with everything that is due in it. Returns the office whose node crashed, and needs a new server.
    pub(crate) async fn run_for_a_second(&mut self) -> Option<Office> {
        self.is_between_requests = true;
        self.run_until_idle().await;
        let end = self.now.monotonic.after(SECOND);
        while let Some((due, office)) = self.next_due().filter(|(due, _)| *due <= end) {
            self.advance_to(due);
            self.input(office, Input::Tick);
            self.carry_frames();
        }
        self.advance_to(end);
        tokio::time::advance(Duration::from_secs(1)).await;
        self.run_until_idle().await;
        self.is_between_requests = false;
        self.crashed.take()
    }

    /// Skips time, as if all machines had been suspended.
    pub(crate) async fn skip(&mut self, seconds: u64) {
        self.advance_to(self.now.monotonic.after(seconds * SECOND));
        tokio::time::advance(Duration::from_secs(seconds)).await;
    }

    async fn run_until_idle(&mut self) {
        let mut idle_turns = 0;
        while idle_turns < IDLE_TURNS {
            self.carry_frames();
            idle_turns += 1;
            for (office, effect) in std::mem::take(&mut self.deferred) {
                idle_turns = 0;
                match effect {
                    Effect::Deliver(attempts) => self.nodes[&office].deliverer.deliver(attempts),
                    Effect::Subscriptions(all) => self.nodes[&office].deliverer.subscriptions(&all),
                    _ => unreachable!(),
                }
            }
            tokio::task::yield_now().await;
            for office in Vec::from_iter(self.nodes.keys().copied()) {
                while let Ok(report) = self.nodes.get_mut(&office).unwrap().reports.try_recv() {
                    idle_turns = 0;
                    self.report(office, report);
                }
            }
        }
    }

    fn next_due(&self) -> Option<(Instant, Office)> {
        self.nodes.iter().map(|(office, node)| (node.core.next_due().0, *office)).min()
    }

    fn advance_to(&mut self, time: Instant) {
        let before = self.now.monotonic;
        self.now.monotonic = before.max(time);
        self.now.wall += (self.now.monotonic.0 / 1000 - before.0 / 1000) as i64;
        let wall = jiff::Timestamp::from_millisecond(self.now.wall).unwrap();
        fasti_delivery::testing::set_time_on_this_thread(wall);
    }

    fn carry_frames(&mut self) {
        while let Some((from, to, frame)) = self.frames.pop_front() {
            if self.is_linked(from, to) {
                self.input(to, Input::Received(office_id(from), frame));
            }
        }
    }

    fn ask<R: Request>(&mut self, request: R) {
        let (reply, mut answer) = oneshot::channel();
        self.call(Office::Core, Call::new(request), reply);
        answer.try_recv().unwrap().unwrap();
    }

    fn report(&mut self, office: Office, report: Report) {
        match report {
            Report::Tried(tried) => self.input(office, Input::Tried(tried)),
            Report::Read(edit, reply) => self.call(office, Call::new(edit), reply),
            Report::Observed(copy, reply) => self.call(office, Call::new(*copy), reply),
            Report::Synced(token, reply) => self.call(office, Call::new(token), reply),
            Report::Rotated(token, reply) => self.call(office, Call::new(token), reply),
            Report::Mailing(receipt, reply) => self.call(office, Call::new(receipt), reply),
            Report::Replied(query, reply) => self.call(office, Call::new(query), reply),
        }
    }

    fn call(&mut self, office: Office, call: Call, reply: oneshot::Sender<Reply>) {
        self.requests += 1;
        self.nodes.get_mut(&office).unwrap().callers.insert(self.requests, reply);
        self.input(office, Input::Call(self.requests, call));
    }

    /// Replaces a node without another step of its core, which may be ahead of its disk.
    fn crash(&mut self, office: Office) {
        (self.planned_crash, self.crashed) = (None, Some(office));
        self.crashes += 1;
        let peers =
            Vec::from_iter(Office::ALL.into_iter().filter(|peer| self.is_linked(office, *peer)));
        self.links.retain(|(one, other)| ![*one, *other].contains(&office));
        peers.iter().for_each(|peer| self.input(*peer, Input::Disconnected(office_id(office))));
        self.frames.retain(|(from, to, _)| ![*from, *to].contains(&office));
        self.start(office, Arc::clone(&self.nodes[&office].storage));
        peers.iter().for_each(|peer| self.link(office, *peer));
    }

    fn input(&mut self, office: Office, input: Input) {
        let node = self.nodes.get_mut(&office).unwrap();
        let rows = &*node.storage.rows;
        node.core.handle(self.now, input);
        let planned = self.planned_crash.as_mut();
        let mut planned =
            planned.filter(|crash| crash.office == office && self.is_between_requests);
        let mut has_crashed = false;
        let commit = |writes: &[_]| {
            if let Some(crash) = planned.as_mut().filter(|_| !writes.is_empty()) {
                has_crashed = crash.commits == 0;
                crash.commits = crash.commits.saturating_sub(1);
            }
            if !has_crashed || planned.is_some_and(|crash| crash.is_durable) {
                rows.commit(writes);
            }
            Ok::<_, DiskError>(())
        };
        let effects = node.core.step(self.now).persist(commit).unwrap();
        if has_crashed {
            return self.crash(office);
        }
        let mut send = |to: OfficeId, frame: Vec<u8>| {
            let to = Office::ALL.into_iter().find(|office| office_id(*office) == to).unwrap();
            self.frames.push_back((office, to, frame));
            true
        };
        for effect in effects {
            match effect {
                Effect::Reply(request, reply) => {
                    drop(node.callers.remove(&request).unwrap().send(reply));
                }
                Effect::Push { to, frame } => {
                    to.into_iter().for_each(|to| _ = send(to, frame.clone()));
                }
                Effect::Sync { to, frames } => {
                    frames.into_iter().for_each(|frame| _ = send(to, frame));
                }
                Effect::Serve { to, fetch, wanted } => {
                    let chunk =
                        |bundle, last| send(to, Message::Chunk { fetch, last, bundle }.encode());
                    log::serve(rows, &wanted, chunk).unwrap();
                }
                Effect::Present { to, from } => {
                    present(rows, from, |message: Message| send(to, message.encode())).unwrap();
                }
                Effect::Appended(changes) => drop(node.api.appended.send(changes.into())),
                Effect::Deliver(_) | Effect::Subscriptions(_) => {
                    self.deferred.push((office, effect));
                }
                Effect::Alarm(text) if text.starts_with("a refused request wrote") => {
                    panic!("{office:?}: {text}");
                }
                // No user reads the node's log, so a warning there tells no writer anything.
                Effect::Alarm(_)
                | Effect::Audit(_)
                | Effect::Admit { .. }
                | Effect::Neighbours(_) => {}
            }
        }
    }
}
