//! Authenticated connections between Fasti nodes, over libp2p.
//!
//! Each office is identified by its Ed25519 [`Key`], and only members may connect. On their link, two members exchange
//! *frames*, which are opaque byte strings. A link has two [`Lane`]s: push for urgent frames, and sync for bulk
//! transfers. The holder of a ticket is not yet a member, and may only send a join request.
//!
//! The *consumer* is the program that uses this crate. It interprets frames, chooses members and neighbors, and
//! recovers from lost frames. In a Fasti node, the core makes those decisions. A consumer takes these steps:
//!
//! 1. Call [`start()`] with a [`Config`], to get a [`Handle`] and a channel of [`Event`]s.
//! 2. Set the members with [`Handle::admit`], and the neighbors with [`Handle::neighbours`].
//! 3. After [`Event::Connected`], send with [`Handle::push`] or [`Handle::sync`]. The peer receives [`Event::Frame`].
//!
//! Invariants:
//!
//! - A peer has at most one link. Its frames arrive after [`Event::Connected`] and before [`Event::Disconnected`].
//! - [`Limits`] bounds the connections and the queued frames.
//! - Lost frames are not sent again. A full push queue drops new frames, and a closed link discards its queues.
//!
//! # The path of a frame
//!
//! ```text
//!  Handle::push ──► outbox of the peer ──► connection task: batch, write, flush ──► socket
//!  socket ──► connection task: decode ──► Receiver<Event>
//! ```
//!
//! Frames bypass the swarm task. A custom `ConnectionHandler` polls the lanes in the connection's own task, so a pushed
//! frame costs one wake-up on each side. The handler also ties each stream to one connection, which matters when two
//! offices dial each other simultaneously. `libp2p-stream` is unsuitable for lanes: it opens streams on a random
//! connection to the peer, and drops inbound streams while its acceptor is busy.
//!
//! # Modules
//!
//! | Module | Job |
//! |---|---|
//! | `config` | Settings, their defaults and the reasons for them |
//! | `event`, `handle` | Events for the consumer, and commands from it |
//! | `key`, `identity` | Office and ticket keys, and their libp2p peer IDs |
//! | `wire` | The frame format: header, compression and size limits |
//! | `outbox` | The bounded send queues of one link |
//! | `inbox` | Backpressure on received frames |
//! | `lane` | One stream, with a batching writer and a bounded reader |
//! | `handler` | Opens, acknowledges and polls the lanes of one connection |
//! | `pending` | Limits inbound connections that are not yet authenticated |
//! | `links` | Chooses the link among duplicate connections |
//! | `admission`, `members_only` | The allow list, and the protocols that ticket holders cannot use |
//! | `redial`, `dial_report` | Schedule reconnections with backoff, and describe failed dials |
//! | `resolve`, `addresses` | Resolve host names, and select the addresses to announce and dial |
//! | `behaviour`, `start`, `shared` | Assemble the swarm and the state that its connections share |
//! | `driver` | The swarm task |
//! | `transport` | Encryption, and detection of dead connections |
//! | `sockets`, `websocket`, `endpoint`, `proxy` | TCP and WebSocket connections, direct or through a proxy |
//! | `join` | Client and server of `/fasti/join/2` |
//! | `contact` | A temporary link for an office that recovers from its key |
//! | `counters` | Counters for `/metrics` |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod admission;
mod behaviour;
mod config;
mod contact;
mod counters;
mod dial_report;
mod driver;
mod endpoint;
mod event;
mod expected_key;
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
pub use config::{Config, Limits};
pub use contact::contact;
pub use counters::{Counters, LaneCounters};
pub use endpoint::{InvalidAddress, parse_address};
pub use event::{DownReason, Event, Lane};
pub use handle::{Gone, Handle, SendError};
pub use identity::{BadKey, key_of, peer_id};
pub use inbox::Room;
pub use join::{JoinError, identify, join};
pub use key::Key;
pub use libp2p::{Multiaddr, PeerId};
pub use proxy::with_proxy;
pub use start::{StartError, check_listen, start};
