//! The network shell of a Fasti node: it owns the libp2p swarm, decides who may connect, keeps the
//! wanted connections alive, and moves opaque frames between members.
//!
//! It leaves to others what is in a frame, whom to admit, whom to want as a neighbour and what to
//! do about a frame that was lost: all of that is the core's, which hears of it as [`Event`]s.
//!
//! # How a frame travels
//! ```text
//!  Handle::push ──► outbox of the peer ──► connection task: batch, write, flush ──► socket
//!  socket ──► connection task: decode ──► Receiver<Event>
//! ```
//! The swarm task is not on that way. The lanes are polled inside the connection's own task (by our
//! `ConnectionHandler`), so that a pushed frame costs one wake-up on each side. That, and that a
//! stream must be tied to *one* connection where two offices dial each other at once, is why the lanes
//! have a handler of their own and don't use `libp2p-stream`: it opens streams on a random
//! connection of the peer and drops inbound ones while its acceptor is busy.
//!
//! # Code map
//! | file | concept |
//! |---|---|
//! | `config` | every number that can be set, and why it is what it is |
//! | `event`, `handle` | what goes out and what comes in |
//! | `identity` | office and ticket keys as libp2p peers |
//! | `wire` | a frame as bytes: header, zstd, limits |
//! | `outbox` | the bounded queues of one link |
//! | `inbox` | backpressure: what peers may make us hold |
//! | `lane` | one stream: batching writer, bounded reader |
//! | `handler` | one connection: opens, acknowledges and polls the lanes |
//! | `pending` | inbound connections of whom nobody knows yet whose they are |
//! | `links` | duplicate connections of a peer: which of them is the link |
//! | `admission` | the allow list: who may connect, as what |
//! | `redial` | reconnecting with backoff: when to dial whom |
//! | `resolve`, `addresses` | host names in addresses; which addresses to tell and to dial |
//! | `behaviour`, `start` | the parts put together |
//! | `driver` | the swarm task |
//! | `transport` | encryption, dead connections |
//! | `sockets`, `websocket`, `endpoint`, `proxy` | TCP and WebSocket connections, direct or through a proxy |
//! | `join` | both ends of `/fasti/join/1` and `/fasti/join/2` |
//! | `contact` | a temporary link for an office that recovers from its key |
//! | `counters` | numbers for `/metrics` |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod admission;
mod behaviour;
mod compat;
mod config;
mod contact;
mod counters;
mod dial_report;
mod driver;
mod endpoint;
mod event;
mod handle;
mod handler;
mod identity;
mod inbox;
mod join;
mod key;
mod lane;
mod links;
mod members_only;
mod outbox;
mod pending;
mod proxy;
mod redial;
mod resolve;
mod shared;
mod sockets;
mod start;
mod transport;
mod websocket;
mod wire;

pub use addresses::{is_local, is_loopback};
pub use compat::join;
pub use config::{Config, Limits};
pub use contact::contact;
pub use counters::{Counters, LaneCounters};
pub use endpoint::{InvalidAddress, parse_address};
pub use event::{DownReason, Event, Lane};
pub use handle::{Gone, Handle, SendError};
pub use identity::{BadKey, key_of, peer_id};
pub use inbox::Room;
pub use join::{JoinError, identify, join_v2};
pub use key::Key;
pub use libp2p::{Multiaddr, PeerId};
pub use proxy::with_proxy;
pub use start::{StartError, check_listen, start};
