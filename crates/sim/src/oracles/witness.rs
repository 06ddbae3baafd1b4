//! An office's state does not depend on the order of its entries (invariant 8). A *witness* is a fresh node that receives the
//! same entries one at a time, in another order and with restarts. It must show the same state.
//!
//! `frontiers` calls [`Oracles::check_witness`] for some of the views that it collects. `at` is the index of the office.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Memory};
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use fasti_base::time::Now;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::command::Call;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Run, Signature, Signer, Verifier};
use serde_json::json;

use crate::memo::Memo;
use crate::oracles::views::{View, difference, questions};
use crate::oracles::{Broken, Invariant, Oracles};
use crate::rng::Rng;
use crate::world::World;
use crate::world::disk::StoredEntry;

impl Oracles {
    /// Checks that a witness with an office's first `entries` has the state `shown`.
    pub(crate) fn check_witness(
        &mut self,
        world: &mut World,
        at: usize,
        entries: u64,
        shown: &str,
    ) -> Result<(), Broken> {
        let rows = &world.offices[at].disk.rows;
        let rows = &rows[..rows.len().min(entries as usize)];
        let now = Now { wall: world.clocks(at).wall, ..Now::default() };
        let rng = Rng::new(world.rng.roll());
        let witness = Witness::new(world.network, world.memo.clone(), now, rng);
        let result = catch_unwind(AssertUnwindSafe(|| witness.replay(rows)));
        let text = result.map_err(|panic| Broken::panic(at, &*panic))?;
        world.stats.witnesses += 1;

        let problem = match text {
            Ok(text) if text == shown => return Ok(()),
            Ok(text) => difference(&text, shown),
            Err(problem) => problem,
        };
        let detail =
            format!("who hears all that office {at} holds in another order differs: {problem}");
        Err(Broken::new(Invariant::AnyOrderShowsTheSame, detail))
    }
}

/// A placeholder signature that the witness accepts, because the office has already verified its entries.
const CHECKED: [u8; 64] = [0; 64];

/// Accepts [`CHECKED`], and verifies any other signature.
struct SkipVerified(Arc<Memo>);

impl Verifier for SkipVerified {
    fn verify(&self, office: &OfficeId, hash: &[u8; 32], signature: &Signature) -> bool {
        signature.to_bytes() == CHECKED || self.0.verify(office, hash, signature)
    }
}

/// A node that is not a member.
struct Witness {
    network: NetworkId,
    verifier: Arc<dyn Verifier>,
    now: Now,
    rng: Rng,
    store: Arc<Memory>,
}

impl Witness {
    fn new(network: NetworkId, memo: Arc<Memo>, now: Now, rng: Rng) -> Self {
        Self { network, verifier: Arc::new(SkipVerified(memo)), now, rng, store: Arc::default() }
    }

    fn open(&mut self) -> Result<Core, String> {
        let signer = Signer::from_seed(&[0xee; 32]);
        let mut config = Config::new(self.network, signer, self.rng.bytes());
        config.verifier = Arc::clone(&self.verifier);
        let core = Core::open(config, self.store.clone(), self.now);
        let mut core = core.map_err(|error| error.to_string())?;
        core.handle(self.now, Input::Connected(SENDER));
        Ok(core)
    }

    fn step(&self, core: &mut Core) -> Result<Vec<Effect>, String> {
        let effects = core.step(self.now).persist(|writes| {
            self.store.commit(writes);
            Ok::<_, DiskError>(())
        });
        effects.map_err(|error| format!("{:?}", error.0))
    }

    /// Receives these entries, and returns its resulting state as text.
    fn replay(mut self, rows: &[Rc<StoredEntry>]) -> Result<String, String> {
        let mut core = self.open()?;
        let order = shuffled(rows, &mut self.rng);
        while core.entries() < rows.len() as u64 {
            let before = core.entries();
            for row in &order {
                core.handle(self.now, Input::Received(SENDER, push_frame(row)));
                // Sometimes it stores what it has so far, and rarely it also restarts.
                match self.rng.below(40) {
                    0 => {
                        self.step(&mut core)?;
                        core = self.open()?;
                    }
                    1..10 => drop(self.step(&mut core)?),
                    _ => {}
                }
            }
            // An entry that came before its author's admission is taken in the next round.
            if core.entries() == before {
                return Err(format!("it takes {before} of {} entries", rows.len()));
            }
        }

        // Let pending merges finish.
        self.step(&mut core)?;
        while core.next_due().0 <= self.now.monotonic {
            core.handle(self.now, Input::Tick);
            self.step(&mut core)?;
        }

        let mut view = View::default();
        for (part, command) in questions() {
            core.handle(self.now, Input::Call(0, Call::new(command)));
            for effect in self.step(&mut core)? {
                if let Effect::Reply(_, Ok(answer)) = effect {
                    view.take(part, answer);
                }
            }
        }
        let status = view.status.take().ok_or("it doesn't say how it is")?;
        Ok(view.text(&status) + &json!(view.policies).to_string())
    }
}

/// The witness's only peer. No entry can remove it.
const SENDER: OfficeId = OfficeId([0xee; 32]);

/// A frame with only this entry.
fn push_frame(row: &StoredEntry) -> Vec<u8> {
    let entry = row.entry.clone();
    let run = Run {
        log: entry.log,
        first: entry.seq,
        prev: entry.prev,
        links: vec![entry.link],
        signature: Signature::from_bytes(&CHECKED),
    };
    Message::Push(vec![run]).encode()
}

/// Another order in which parents come before their children.
fn shuffled(rows: &[Rc<StoredEntry>], rng: &mut Rng) -> Vec<Rc<StoredEntry>> {
    let index_by_hash: BTreeMap<EntryHash, usize> =
        rows.iter().enumerate().map(|(at, row)| (row.hash, at)).collect();
    let mut children: Vec<Vec<usize>> = vec![Vec::new(); rows.len()];
    let mut missing_parents = vec![0; rows.len()];
    for (at, row) in rows.iter().enumerate() {
        let parents = row.entry.link.parents.iter().chain([&row.entry.prev]);
        for parent in parents.filter_map(|hash| index_by_hash.get(hash)) {
            children[*parent].push(at);
            missing_parents[at] += 1;
        }
    }

    let mut ready: Vec<usize> = (0..rows.len()).filter(|at| missing_parents[*at] == 0).collect();
    let mut order = Vec::with_capacity(rows.len());
    while !ready.is_empty() {
        let at = ready.swap_remove(rng.below(ready.len() as u64) as usize);
        order.push(rows[at].clone());
        for child in &children[at] {
            missing_parents[*child] -= 1;
            if missing_parents[*child] == 0 {
                ready.push(*child);
            }
        }
    }
    order
}
