//! The log on its own, with a state machine that knows nothing about calendars.

use std::sync::Arc;

use fasti_base::disk::{Memory, Pages, Table};
use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId};
use fasti_base::level::{Activate, Feature, Level};

use super::state_machine::{StateMachine, Update};
use super::{Draft, Limits, Replica};
use crate::log::entry::{About, Body, Ed25519, Entry, Link, RULES, Signer, first_prev};
use crate::log::graph::bodies::Said;
use crate::log::graph::{Graph, Index};
use crate::log::row::{Header, Rejection, Verdict};
use crate::log::writer::INCARNATION;
use crate::membership::roster::{Proposal, Roster};
use crate::statement::{ACTIVATE, Found, GATED_KINDS, Review, Statement, Unreadable};

/// Gates an existing kind, so that the tests do not depend on the features of a release.
const GATED: &[(u16, Feature)] = &[(14, Feature { name: "reviews", level: Level(2) })];
const ACTIVATION: Statement = Statement::Activate(Activate { level: Level(2) });

fn review(byte: u8) -> Statement {
    Statement::Review(Review { histories: vec![EntryHash([byte; 32])] })
}

/// Records the accepted statements, and rejects one.
#[derive(Default)]
struct Recorder {
    accepted: Vec<Statement>,
    forbidden: Option<Statement>,
}

impl StateMachine for Recorder {
    fn highest_counter(&mut self, _: &Graph, _: &About, _: &[Index]) -> u32 {
        0
    }

    fn entries_about(&self, _: &About) -> Vec<Index> {
        Vec::new()
    }

    fn erasures_of(&self, _: &About) -> Vec<Index> {
        Vec::new()
    }

    fn validate(&self, _: &Graph, _: &Roster, proposal: &Proposal<'_>) -> Result<(), Rejection> {
        let is_forbidden = self.forbidden.as_ref() == Some(proposal.statement);
        if is_forbidden { Err(Rejection::NotAllowed) } else { Ok(()) }
    }

    fn apply(&mut self, graph: &Graph, _: &Roster, update: Update<'_>) {
        if let Update::Validated { at, statement, .. } = update
            && graph.node(at).verdict == Verdict::Accepted
        {
            self.accepted.push(statement);
        }
    }
}

struct Node {
    log: Replica,
    state: Recorder,
}

/// Writes a network's first entry.
fn found(signer: &Signer, disk: &Memory) -> NetworkId {
    let (kind, statement) =
        Statement::Found(Found { name: "Core".into(), nonce: [7; 16] }).encode();
    let body = Ok(Body { salt: [7; 16], person: "".into(), statement });
    let (parents, about) = (Vec::new(), About::NOTHING);
    let link = Link { rules: RULES, parents, time: 0, kind, about, counter: 0, body };
    let log = LogId { author: signer.office(), incarnation: Incarnation(7) };
    let entry = Entry { log, seq: 1, prev: first_prev(None), link };
    let (hash, mut graph) = (entry.hash(), Graph::default());
    let at = graph.append(&Header::of(hash, &entry, Verdict::Accepted), Box::default());
    graph.say(at, &Said { signature: Some(signer.sign(&hash.0)), about, body: entry.link.body });
    let mut pages = Pages::new(Arc::new(Memory::default()));
    pages.put(Table::Statements, &at.to_be_bytes(), Vec::new());
    pages.put_as(Table::Meta, INCARNATION.as_bytes(), &log.incarnation);
    disk.commit(&[graph.save().unwrap(), pages.take().unwrap()].concat());
    NetworkId(hash.0)
}

impl Node {
    /// Every node has the founder's key, and writes a log of its own.
    fn new(seed: u8, gated_kinds: &'static [(u16, Feature)]) -> Self {
        let (signer, disk) = (Signer::from_seed(&[1; 32]), Arc::new(Memory::default()));
        let network = found(&signer, &disk);
        let limits = Limits { gated_kinds, ..Limits::default() };
        let mut log = Replica::new(network, signer, Arc::new(Ed25519), disk, [seed; 32], limits);
        let mut state = Recorder::default();
        log.load(&mut state, i64::MAX).unwrap();
        log.abandon_local_log();
        Self { log, state }
    }

    fn append(&mut self, statement: &Statement) -> Result<EntryHash, CommandError> {
        let annotation = &Default::default();
        self.log.append(&mut self.state, &Draft { statement, person: "", time: 1, annotation })
    }

    fn receive(&mut self, sender: &mut Self) -> Verdict {
        self.log.accept(&mut self.state, &sender.log.seal()).unwrap();
        self.log.graph().node(self.log.graph().len() - 1).verdict
    }
}

#[test]
fn the_state_machine_validates_and_receives_remote_statements() {
    let (mut sender, mut receiver) = (Node::new(1, &[]), Node::new(2, &[]));
    receiver.state.forbidden = Some(review(2));
    for byte in 1..=3 {
        sender.append(&review(byte)).unwrap();
    }
    receiver.receive(&mut sender);
    assert_eq!(receiver.state.accepted, [review(1), review(3)]);
    assert_eq!(receiver.log.graph().digest(), sender.log.graph().digest());
}

#[test]
fn a_gated_kind_is_refused_by_name_until_activation() {
    let mut node = Node::new(1, GATED);
    assert_eq!(
        node.append(&review(1)).unwrap_err().to_string(),
        "the feature \"reviews\" requires feature level 2, but the network is at level 1; an admin can run `fasti member activate-level`"
    );
    assert_eq!(node.log.graph().len(), 1);
    node.append(&ACTIVATION).unwrap();
    node.append(&review(1)).unwrap();
    assert!(node.log.is_accepted(2));
}

#[test]
fn a_received_gated_kind_needs_an_activation_among_its_ancestors() {
    for (statements, expected) in
        [(vec![review(1)], Verdict::Deferred), (vec![ACTIVATION, review(1)], Verdict::Accepted)]
    {
        let mut sender = Node::new(1, &[]);
        for statement in &statements {
            sender.append(statement).unwrap();
        }
        let mut receiver = Node::new(2, GATED);
        receiver.append(&ACTIVATION).unwrap();
        assert_eq!(receiver.receive(&mut sender), expected);
    }
}

#[test]
fn every_kind_added_after_activation_is_gated() {
    for kind in ACTIVATE + 1..=u16::MAX {
        let is_known = Statement::decode(kind, &[]) != Err(Unreadable::Unknown);
        let is_gated = GATED_KINDS.iter().any(|(gated, _)| *gated == kind);
        assert_eq!(is_gated, is_known, "kind {kind}");
    }
}
