//! Alters entries that an honest node would write, and signs them again with a member's key, so that they pass the hash and
//! signature checks and reach validation. Each batch goes to two fresh nodes in different orders, which must then agree.
//!
//! `rng.roll(n)` draws a number below `n`, so `rng.roll(20) == 0` happens once in 20 times. Keys have small numbers: 1 to 5
//! are the initial members, 20 to 27 are newcomers and rotated keys, and 150 to 155 are tickets.

use std::fmt;
use std::ops::AddAssign;

use fasti_base::ids::{EntryHash, TicketId};
use fasti_events::event::Leaf;
use fasti_replication::log::entry::{About, Bundle, Erased, Link, Run};
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::{
    Admit, EDIT, EventEdit, Invite, Remove, Role, Statement, Succeed,
};

use crate::guard::{assert_reloads, assert_serves, settle};
use crate::history::{History, sign};
use crate::network::{Network, office, signer};
use crate::node::{Node, START, assert_same};
use crate::rng::Rng;

/// The number of mutations in one batch. Several hundred of them are accepted, so they also interact.
pub const BATCH: usize = 500;

/// The results of mutations.
#[derive(Clone, Debug, Default)]
pub struct Found {
    /// All of them.
    pub mutations: u64,
    /// Those that are in no log: validation refused them, or their ancestors never arrived.
    pub refused: u64,
    /// Accepted entries.
    pub applied: u64,
    /// Entries that need a later release.
    pub deferred: u64,
    /// Entries that can't be read.
    pub malformed: u64,
    /// Entries that their author may not write, or that have no effect.
    pub rejected: u64,
}

impl AddAssign for Found {
    fn add_assign(&mut self, other: Self) {
        self.mutations += other.mutations;
        self.refused += other.refused;
        self.applied += other.applied;
        self.deferred += other.deferred;
        self.malformed += other.malformed;
        self.rejected += other.rejected;
    }
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { mutations, refused, applied, deferred, malformed, rejected } = self;
        write!(
            f,
            "{mutations} mutations: {refused} refused; of the others {applied} count, {deferred} are \
             deferred, {malformed} malformed and {rejected} rejected"
        )
    }
}

/// Gives [`BATCH`] mutations to nodes, and returns the results.
///
/// # Panics
/// If two nodes show different states, or a restart changes a node's state.
pub fn batch(seed: u64) -> Found {
    let network = Network::get();
    let mut rng = Rng(seed);
    let mut history = History::of(network.id, &network.rows);
    let mut bundles: Vec<Bundle> = Vec::with_capacity(BATCH);
    let mut first = network.observer();
    for at in 0..BATCH {
        let author = [1, 2, 3, 3, 4, 4, 4, 5][rng.roll(8)];
        let link = mutated(&mut rng, &history, network, author, at);
        // Each author writes three logs. Rarely, an entry replaces one of the last three, which forks its log.
        let incarnation = 70 + rng.roll(3) as u64;
        let back = if rng.roll(250) == 0 { 1 + rng.roll(3) } else { 0 };
        let mut run = history.run(author, incarnation, back, link);
        if rng.roll(20) == 0 {
            misplace(&mut rng, &history, &mut run);
            sign(&mut run, author);
        }

        let before = first.entries();
        first.push(vec![run.clone()]);
        // Later entries build only on stored ones, or they would wait forever.
        if first.entries() > before {
            history.add(&run);
        }
        bundles.push(vec![run]);
        if at % (BATCH / 4) == 0 {
            first.pass(60);
            first.reopen();
        }
    }

    let mut second = network.observer();
    rng.shuffle(&mut bundles);
    for bundle in &bundles {
        second.push(bundle.clone());
    }

    settle(&mut first, bundles.iter());
    settle(&mut second, bundles.iter());
    assert_same(&second.shown(), &first.shown(), "the order of arrival decided something");
    assert_reloads(&mut first);
    // Only for some seeds, because with forks this costs as much as all the rest.
    if seed.is_multiple_of(4) {
        assert_serves(&mut first, network.observer());
    }
    found(&first, network)
}

/// Gives a run a wrong position, predecessor or log.
fn misplace(rng: &mut Rng, history: &History, run: &mut Run) {
    match rng.roll(4) {
        0 => run.first = run.first.wrapping_add([1, 2, 255, u64::MAX][rng.roll(4)]),
        1 => run.first = [0, u64::MAX, u64::MAX - 1, 1 << 63][rng.roll(4)],
        2 => run.prev = history.known(rng.roll(64)),
        _ => run.log.incarnation.0 ^= 1 << rng.roll(64),
    }
}

/// Counts the verdicts of a node's entries beyond the initial ones.
fn found(node: &Node, network: &Network) -> Found {
    let rows = &node.rows()[network.rows.len()..];
    let mut found =
        Found { mutations: BATCH as u64, refused: (BATCH - rows.len()) as u64, ..Found::default() };
    for row in rows {
        match row.verdict {
            Verdict::Accepted => found.applied += 1,
            Verdict::Deferred => found.deferred += 1,
            Verdict::Rejected(Rejection::Malformed) => found.malformed += 1,
            Verdict::Rejected(_) => found.rejected += 1,
        }
    }
    found
}

/// An honest entry with one random alteration.
fn mutated(rng: &mut Rng, history: &History, network: &Network, author: u8, at: usize) -> Link {
    let statement = honest(rng, network, author, at);
    let mut parents: Vec<EntryHash> =
        (0..1 + rng.roll(2)).map(|_| history.known(rng.roll(8))).collect();
    parents.sort();
    parents.dedup();
    let mut link = history.link(&statement, parents, START + at as i64 * 1000);

    match rng.roll(16) {
        0 => link.kind = [0, 1, 2, 3, 4, 5, 6, u16::MAX][rng.roll(8)],
        1 => link.time = [i64::MIN, i64::MAX, -1, 0, 1 << 53][rng.roll(5)],
        // Rare, because a deferred entry defers all of its descendants, which would hide everything else.
        2 if rng.roll(512) == 0 => link.rules = [2, 255][rng.roll(2)],
        2 => link.rules = 0,
        3 => link.parents = mutated_parents(rng, history),
        4 => link.counter = [0, 1, 4_096, 5_000, u32::MAX][rng.roll(5)],
        5 => link.about.0[rng.roll(16)] ^= 1,
        // Unaltered: its random parents are unusual enough.
        6..9 => {}
        _ => {
            match &mut link.body {
                Ok(body) if rng.roll(16) > 0 => rng.mutate(&mut body.statement),
                // Its content is withheld.
                Ok(body) => link.body = Err(Erased(body.commitment())),
                Err(Erased(commitment)) => commitment[rng.roll(32)] ^= 1,
            }
            // A careful attacker makes the header match.
            if let Ok(Statement::Edit(edit)) = Statement::of(&link) {
                link.about = About::event(&network.id, &edit.uid);
            }
        }
    }
    // A kind of a later release is deferred too, and so is just as rare.
    if link.kind == u16::MAX && rng.roll(512) != 0 {
        link.kind = EDIT;
    }
    link
}

fn mutated_parents(rng: &mut Rng, history: &History) -> Vec<EntryHash> {
    let mut parents: Vec<EntryHash> =
        (0..rng.roll(6)).map(|_| history.known(rng.roll(256))).collect();
    match rng.roll(4) {
        0 => parents.push(EntryHash([rng.roll(256) as u8; 32])),
        1 => parents.reverse(),
        _ => {
            parents.sort();
            parents.dedup();
        }
    }
    parents
}

/// A well-formed statement: mostly an edit, and sometimes a membership change.
fn honest(rng: &mut Rng, network: &Network, author: u8, at: usize) -> Statement {
    let ticket = signer(150 + rng.roll(6) as u8);
    match rng.roll(24) {
        0 => {
            let roles = [vec![Role::Admin], vec![Role::Office], vec![Role::Admin, Role::Auditor]];
            Statement::Invite(Invite {
                ticket: TicketId(ticket.office().0),
                name: format!("Office {at}"),
                roles: roles[rng.roll(3)].clone(),
                expires: [i64::MAX, START, START + 200_000][rng.roll(3)],
            })
        }
        1 => {
            let newcomer = office(20 + rng.roll(4) as u8);
            Statement::Admit(Admit::new(&network.id, newcomer, ticket))
        }
        2 if rng.roll(8) == 0 => {
            Statement::Remove(Remove { office: office(1 + rng.roll(5) as u8) })
        }
        2 => Statement::Remove(Remove { office: office(20 + rng.roll(8) as u8) }),
        3 => {
            let new = signer(24 + rng.roll(4) as u8);
            Statement::Succeed(Succeed::new(&network.id, &office(author), new))
        }
        _ => Statement::Edit(edit(rng)),
    }
}

fn edit(rng: &mut Rng) -> EventEdit {
    const PATHS: [&str; 6] =
        ["description", "locations/1/name", "priority", "recurrenceRules", "start", "title"];
    let uid = ["policy-A", "e1", "e2", "e3"][rng.roll(4)].to_owned();
    let fields = PATHS.iter().filter_map(|path| {
        let leaf = match rng.roll(12) {
            0 => Some(Leaf::Text(format!("{path} {}", rng.roll(100)))),
            1 => Some(Leaf::Int(rng.roll(1000) as i64 - 500)),
            2 => Some(Leaf::Float(rng.roll(1000) as f64 / 8.0)),
            3 => Some(Leaf::Bool(rng.roll(2) == 0)),
            4 => Some(Leaf::Json(b"[{\"frequency\":\"daily\"}]".to_vec())),
            // Removes the field.
            5 => None,
            // Leaves it out of the edit.
            _ => return None,
        };
        Some(((*path).to_owned(), leaf))
    });
    let mut fields: Vec<_> = fields.collect();
    if fields.is_empty() {
        fields.push(("title".into(), Some(Leaf::Text("one".into()))));
    }
    EventEdit { uid, fields }
}
