//! Fasti's replicated log: signed entries, the membership that authorizes them, and the gossip that spreads them.
//!
//! Each office signs entries, and appends them to its own hash-chained log. Each entry also names the heads that its
//! author held, so all logs form one causal graph. There is no leader or quorum: nodes write during a partition, and
//! converge afterward. An entry takes four steps:
//!
//! 1. [`Replica::append`](replica::Replica::append) adds a [`Statement`](statement::Statement) to the local log, and
//!    [`Replica::seal`](replica::Replica::seal) signs the new entries.
//! 2. [`Gossip`](gossip::Gossip) pushes them to peers. Anti-entropy repairs losses.
//! 3. [`Replica::accept`](replica::Replica::accept) verifies and stores them on each peer.
//! 4. Each replica gives the entry a [`Verdict`](log::row::Verdict), and reports it to the caller's
//!    [`StateMachine`](replica::StateMachine).
//!
//! Invariants:
//!
//! - An entry is stored only after all of its ancestors. A bundle's entries are stored together or not at all.
//! - Two nodes have the same frontier digest exactly if they hold the same entries.
//! - A verdict depends on the entry, its ancestors, and the known removals, demotions and erasures, but never on the
//!   order of arrival. Local and remote entries pass the same validation.
//! - Rejected entries, entries from later releases, and both sides of a fork are stored and relayed too.
//! - An entry's hash covers a commitment to its body, so erasing the body leaves the log verifiable.
//! - The caller commits [`Replica::take_writes`](replica::Replica::take_writes) and
//!   [`Gossip::take_unsaved`](gossip::Gossip::take_unsaved) before it sends any message.
//!
//! This crate has no clock, thread or socket, and does not merge events or allocate bookings. It is internal to Fasti:
//! only the items that a released crate re-exports keep their paths and signatures. `docs/protocol.md` specifies the
//! formats and rules.
//!
//! | Module | Job |
//! |---|---|
//! | [`log`] | Entries, signatures, the causal graph with its vector clocks, and their storage |
//! | [`statement`] | The kinds of content in an entry, with their encodings and required roles |
//! | [`bodies`] | The formats of statements about approvals, receipts, bookings, retention and settings |
//! | [`membership`] | Members, roles, tickets, key rotation and concurrent removals |
//! | [`replica`] | One office's copy of the log, which appends, accepts and validates entries |
//! | [`notice`] | Signed status reports outside the log, such as acknowledgments |
//! | [`gossip`] | Messages, topology, pushes, anti-entropy and rate limits |
//!
//! # Example
//!
//! An office founds a network and admits a second one. Both then write concurrently, exchange their entries, and
//! converge. The hidden `NoState` is a [`StateMachine`](replica::StateMachine) that derives nothing.
//!
//! ```
//! use std::sync::Arc;
//!
//! use fasti_base::disk::Memory;
//! use fasti_base::ids::{Incarnation, LogId, NetworkId, TicketId};
//! use fasti_replication::log::entry::{About, Body, Ed25519, Entry, Link, RULES, Run, Signer, first_prev};
//! use fasti_replication::replica::{Draft, Limits, Replica};
//! use fasti_replication::statement::{Admit, Found, Invite, Role, Statement};
//! # use fasti_replication::log::{graph::{Graph, Index}, row::Rejection};
//! # use fasti_replication::membership::roster::{Proposal, Roster};
//! # use fasti_replication::replica::{StateMachine, Update};
//! # struct NoState;
//! # impl StateMachine for NoState {
//! #     fn highest_counter(&mut self, _: &Graph, _: &About, _: &[Index]) -> u32 { 0 }
//! #     fn entries_about(&self, _: &About) -> Vec<Index> { Vec::new() }
//! #     fn erasures_of(&self, _: &About) -> Vec<Index> { Vec::new() }
//! #     fn validate(&self, _: &Graph, _: &Roster, _: &Proposal<'_>) -> Result<(), Rejection> { Ok(()) }
//! #     fn apply(&mut self, _: &Graph, _: &Roster, _: Update<'_>) {}
//! # }
//!
//! // Real keys, salts and seeds are random.
//! let key = |seed: u8| Signer::from_seed(&[seed; 32]);
//!
//! // The founding entry's hash is the network ID.
//! let (kind, statement) = Statement::Found(Found { name: "London".into(), nonce: [0; 16] }).encode();
//! let body = Ok(Body { salt: [0; 16], person: "".into(), statement });
//! let link = Link { rules: RULES, parents: vec![], time: 0, kind, about: About::NOTHING, counter: 0, body };
//! let (log, prev) = (LogId { author: key(1).office(), incarnation: Incarnation(1) }, first_prev(None));
//! let network = NetworkId(Entry { log, seq: 1, prev, link: link.clone() }.hash().0);
//! let founding = vec![Run { log, first: 1, prev, links: vec![link], signature: key(1).sign(&network.0) }];
//!
//! let [mut london, mut paris] = [1, 2].map(|seed| {
//!     let disk = Arc::new(Memory::default());
//!     let mut replica = Replica::new(network, key(seed), Arc::new(Ed25519), disk, [seed; 32], Limits::default());
//!     replica.accept(&mut NoState, &founding).unwrap();
//!     replica
//! });
//! let write = |replica: &mut Replica, statement: Statement| {
//!     let draft = Draft { statement: &statement, person: "", time: 1, annotation: &Default::default() };
//!     replica.append(&mut NoState, &draft).unwrap();
//! };
//! let invite = |name: &str, ticket: &Signer| {
//!     let ticket = TicketId(ticket.office().0);
//!     Statement::Invite(Invite { ticket, name: name.into(), roles: vec![Role::Admin], expires: 100 })
//! };
//!
//! write(&mut london, invite("Paris", &key(3)));
//! write(&mut london, Statement::Admit(Admit::new(&network, paris.office(), &key(3))));
//! paris.accept(&mut NoState, &london.seal()).unwrap();
//! assert!(paris.has_role(Role::Admin));
//!
//! // During a partition, each office issues a ticket.
//! write(&mut london, invite("Oslo", &key(4)));
//! write(&mut paris, invite("Rome", &key(5)));
//! assert_ne!(london.graph().digest(), paris.graph().digest());
//!
//! paris.accept(&mut NoState, &london.seal()).unwrap();
//! london.accept(&mut NoState, &paris.seal()).unwrap();
//! assert_eq!(london.graph().digest(), paris.graph().digest());
//! assert_eq!(london.graph().heads().len(), 2);
//! assert_eq!(paris.roster().unused_tickets(1).len(), 2);
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bodies;
pub mod gossip;
pub mod log;
pub mod membership;
pub mod notice;
pub mod replica;
pub mod statement;
