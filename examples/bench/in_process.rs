//! The time that a receiver's core takes for a burst, without disk and network.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_base::disk::{DiskError, Memory, Write};
use fasti_base::ids::{NetworkId, TicketId};
use fasti_base::time::Now;
use fasti_core::{Config, Core, Input};
use fasti_model::command::Call;
use fasti_policy::PolicyEvent;
use fasti_query::Reader;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Bundle, Signer};
use fasti_replication::log::{self, Wanted};
use fasti_replication::statement::{Admit, Invite, Role};
use serde_json::json;

use crate::network::BATCH;

struct Office {
    core: Core,
    disk: Arc<Memory>,
    now: Now,
}

impl Office {
    fn handle(&mut self, input: Input) {
        self.now.monotonic.0 += 1;
        self.now.wall += 1;
        self.core.handle(self.now, input);
    }

    fn step(&mut self) {
        self.step_with(|_| {});
    }

    fn step_with(&mut self, observe: impl FnOnce(&[Write])) {
        let disk = &self.disk;
        let step = self.core.step(self.now);
        let done = step.persist(|writes| {
            observe(writes);
            disk.commit(writes);
            Ok::<_, DiskError>(())
        });
        drop(done);
    }
}

/// An author, and a receiver with this key that is connected to it.
fn offices(reader: &Signer) -> anyhow::Result<(Office, Office)> {
    let signer = Signer::from_seed(&[1; 32]);
    let now = Now { wall: 1_700_000_000_000, ..Now::default() };
    let (network, writes) = fasti_write::found(&signer, "Core", [3; 16], now.wall)?;
    let disk = Arc::new(Memory::default());
    disk.commit(&writes);
    let core = Core::open(Config::new(network, signer.clone(), [4; 32]), disk.clone(), now)?;
    let mut author = Office { core, disk, now };
    admit(&mut author, network, reader);

    let mut config = Config::new(network, reader.clone(), [5; 32]);
    config.bootstrap = BTreeMap::from([(signer.office(), Vec::new())]);
    let disk = Arc::new(Memory::default());
    let core = Core::open(config, disk.clone(), now)?;
    let mut receiver = Office { core, disk, now };
    receiver.handle(Input::Connected(signer.office()));
    receiver.step();
    Ok((author, receiver))
}

/// The time that a receiver's core takes for so many publications, up to each commit, and the rows of its commits.
pub(crate) fn receive_burst(count: u64) -> anyhow::Result<(Duration, Vec<Vec<Write>>)> {
    let (mut author, mut receiver) = offices(&Signer::from_seed(&[2; 32]))?;
    let (mut took, mut commits, mut sent) = (Duration::ZERO, Vec::new(), 0);
    for first in (0..count).step_by(BATCH as usize) {
        (first..count.min(first + BATCH)).for_each(|number| publish(&mut author, number));
        author.step();
        let frames = chunks(&author, sent)?.into_iter().map(|chunk| Message::Push(chunk).encode());
        let (frames, office) = (Vec::from_iter(frames), author.core.office());
        sent = author.core.entries();
        let start = Instant::now();
        frames.into_iter().for_each(|frame| receiver.handle(Input::Received(office, frame)));
        receiver.step_with(|writes| {
            took += start.elapsed();
            commits.push(writes.to_vec());
        });
    }
    // A receiver may store entries and merge them later, which would leave out most of the work.
    let last = format!("policy-YSP-{}", count - 1);
    anyhow::ensure!(
        Reader::office(&*receiver.disk).event(&last)?.is_some(),
        "{last} is not merged"
    );
    Ok((took, commits))
}

fn admit(author: &mut Office, network: NetworkId, newcomer: &Signer) {
    let ticket = Signer::from_seed(&[9; 32]);
    let id = TicketId(ticket.office().0);
    let invite =
        Invite { ticket: id, name: "Denver".into(), roles: vec![Role::Office], expires: i64::MAX };
    author.handle(Input::Call(1, Call::new(invite)));
    let admit = Admit::new(&network, newcomer.office(), &ticket);
    author.handle(Input::Call(2, Call::new(admit)));
    author.step();
}

fn publish(author: &mut Office, number: u64) {
    author.handle(Input::Call(number, Call::new(policy(number))));
}

/// A publication as programs make them: it becomes an event of 12 fields.
fn policy(number: u64) -> PolicyEvent {
    let payload = json!({
        "policy_id": format!("YSP-{number}"), "start_date": "2024-04-01", "end_date": "2024-12-31",
        "title": format!("Youth Sports Funding {number}"), "region": "west", "budget_eur": 250_000 + number
    });
    let event = json!({"type": "policy_start", "payload": payload});
    PolicyEvent::from_json(event).unwrap_or_else(|error| panic!("{error}"))
}

/// What an office holds from this entry on.
fn chunks(office: &Office, from: u64) -> anyhow::Result<Vec<Bundle>> {
    let wanted = Wanted::all(&*office.disk, u32::try_from(from)?..u32::MAX)?;
    let mut bundles = Vec::new();
    log::serve(&*office.disk, &wanted, |bundle, _| {
        bundles.push(bundle);
        true
    })?;
    Ok(bundles)
}
