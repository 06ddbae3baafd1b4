//! Bundles, membership and anti-entropy between in-memory replicas. Expected results come from `docs/protocol.md`.
#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;
use std::sync::Arc;

use fasti_base::disk::Memory;
use fasti_base::ids::{EntryHash, Incarnation, LogId, NetworkId, TicketId};
use fasti_base::time::Now;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::message::Message;
use fasti_replication::gossip::outgoing::Outgoing;
use fasti_replication::log::entry::{
    About, Body, Bundle, Ed25519, Entry, Link, RULES, Run, Signer, first_prev,
};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::log::serve;
use fasti_replication::membership::roster::{Proposal, Roster};
use fasti_replication::replica::{Draft, Limits, Refused, Replica, StateMachine, Update};
use fasti_replication::statement::{Admit, Found, Invite, Remove, Role, Statement};

struct NoState;

impl StateMachine for NoState {
    fn highest_counter(&mut self, _: &Graph, _: &About, _: &[Index]) -> u32 {
        0
    }

    fn entries_about(&self, _: &About) -> Vec<Index> {
        Vec::new()
    }

    fn erasures_of(&self, _: &About) -> Vec<Index> {
        Vec::new()
    }

    fn validate(&self, _: &Graph, _: &Roster, _: &Proposal<'_>) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply(&mut self, _: &Graph, _: &Roster, _: Update<'_>) {}
}

struct Node {
    replica: Replica,
    disk: Arc<Memory>,
}

impl Node {
    fn write(&mut self, statement: &Statement) -> (EntryHash, Bundle) {
        let draft = Draft { statement, person: "", time: 1, annotation: &Default::default() };
        (self.replica.append(&mut NoState, &draft).unwrap(), self.replica.seal())
    }

    fn accept(&mut self, bundle: &Bundle) -> Result<(), Refused> {
        self.replica.accept(&mut NoState, bundle).map(drop)
    }

    fn verdict(&self, hash: EntryHash) -> Option<Verdict> {
        let graph = self.replica.graph();
        graph.index(&hash).map(|at| graph.node(at).verdict)
    }
}

fn key(seed: u8) -> Signer {
    Signer::from_seed(&[seed; 32])
}

fn invite(ticket: u8) -> Statement {
    let ticket = TicketId(key(ticket).office().0);
    Statement::Invite(Invite {
        ticket,
        name: "Office".into(),
        roles: vec![Role::Admin],
        expires: 100,
    })
}

/// The founder and the admins that it invited, all in sync.
fn admins<const N: usize>() -> [Node; N] {
    let (kind, statement) =
        Statement::Found(Found { name: "Founder".into(), nonce: [0; 16] }).encode();
    let body = Ok(Body { salt: [0; 16], person: "".into(), statement });
    let link = Link {
        rules: RULES,
        parents: vec![],
        time: 0,
        kind,
        about: About::NOTHING,
        counter: 0,
        body,
    };
    let (log, prev) =
        (LogId { author: key(0).office(), incarnation: Incarnation(1) }, first_prev(None));
    let network = NetworkId(Entry { log, seq: 1, prev, link: link.clone() }.hash().0);
    let signature = key(0).sign(&network.0);
    let mut bundle = vec![Run { log, first: 1, prev, links: vec![link], signature }];
    let mut nodes: [Node; N] = std::array::from_fn(|number| {
        let (seed, disk) = (number as u8, Arc::new(Memory::default()));
        let replica = Replica::new(
            network,
            key(seed),
            Arc::new(Ed25519),
            disk.clone(),
            [seed; 32],
            Limits::default(),
        );
        Node { replica, disk }
    });
    nodes[0].accept(&bundle).unwrap();
    for seed in 1..N as u8 {
        let admit = Admit::new(&network, key(seed).office(), &key(100 + seed));
        bundle.extend(nodes[0].write(&invite(100 + seed)).1);
        bundle.extend(nodes[0].write(&Statement::Admit(admit)).1);
    }
    for node in &mut nodes {
        node.accept(&bundle).unwrap();
    }
    nodes
}

#[test]
fn a_bundle_with_a_gap_or_a_wrong_signature_stores_nothing() {
    let [mut sender, mut receiver] = admins();
    let (first_hash, first) = sender.write(&invite(200));
    let (second_hash, second) = sender.write(&invite(201));
    assert_eq!(receiver.accept(&second), Err(Refused::Missing(vec![first_hash])));

    let mut altered = [first.clone(), second.clone()].concat();
    altered[1].links[0].time += 1;
    assert!(matches!(receiver.accept(&altered), Err(Refused::Bad(_))));
    assert_eq!(receiver.verdict(first_hash), None);

    receiver.accept(&[second, first].concat()).unwrap();
    assert_eq!(receiver.verdict(second_hash), Some(Verdict::Accepted));
}

#[test]
fn the_senior_admin_wins_a_mutual_removal_in_any_order_of_arrival() {
    for order in [[0, 1, 2], [1, 0, 2], [1, 2, 0]] {
        let [mut senior, mut junior, mut observer] = admins();
        let (known, bundle) = junior.write(&invite(200));
        senior.accept(&bundle).unwrap();
        observer.accept(&bundle).unwrap();
        let remove = |seed| Statement::Remove(Remove { office: key(seed).office() });
        let concurrent =
            [senior.write(&remove(1)), junior.write(&invite(201)), junior.write(&remove(0))];
        for next in order {
            observer.accept(&concurrent[next].1).unwrap();
        }
        let is_member = |seed| observer.replica.roster().member(&key(seed).office()).is_some();
        assert_eq!([0, 1, 2].map(is_member), [true, false, true], "{order:?}");
        let (accepted, cut) =
            (Some(Verdict::Accepted), Some(Verdict::Rejected(Rejection::Removed)));
        assert_eq!(observer.verdict(known), accepted, "{order:?}");
        assert_eq!(
            concurrent.map(|(hash, _)| observer.verdict(hash)),
            [accepted, cut, cut],
            "{order:?}"
        );
    }
}

#[test]
fn anti_entropy_delivers_the_entries_written_during_a_partition() {
    const MESSAGES_MAX: usize = 100;
    let (mut nodes, now) = (admins::<2>(), Now::default());
    let written = [nodes[0].write(&invite(200)).0, nodes[1].write(&invite(201)).0];
    let offices = [key(0).office(), key(1).office()];
    let mut gossips =
        [0, 1].map(|side| Gossip::new(offices[side], side as u64, String::new(), now));
    for side in 0..2 {
        gossips[side].connected(&mut nodes[side].replica, now, offices[1 - side]);
    }
    let mut in_flight = VecDeque::new();
    for _ in 0..MESSAGES_MAX {
        for (side, node) in nodes.iter_mut().enumerate() {
            node.disk.commit(&node.replica.take_writes().unwrap());
            let mut send = |message| in_flight.push_back((1 - side, message));
            for outgoing in gossips[side].take_effects() {
                match outgoing {
                    Outgoing::Push { frame, .. } => send(Message::decode(&frame).unwrap()),
                    Outgoing::Serve { fetch, wanted, .. } => {
                        let send_chunk = |bundle, last| {
                            send(Message::Chunk { fetch, last, bundle });
                            true
                        };
                        serve(&*node.disk, &wanted, send_chunk).unwrap();
                    }
                    _ => panic!("a short log on a nonempty node needs no parts and no preview"),
                }
            }
        }
        let Some((to, message)) = in_flight.pop_front() else { break };
        gossips[to].received(&mut nodes[to].replica, &mut NoState, now, offices[1 - to], message);
    }
    assert!(in_flight.is_empty(), "the exchange does not end");
    for node in &nodes {
        assert_eq!(written.map(|hash| node.verdict(hash)), [Some(Verdict::Accepted); 2]);
    }
    assert_eq!(nodes[0].replica.graph().digest(), nodes[1].replica.graph().digest());
}
