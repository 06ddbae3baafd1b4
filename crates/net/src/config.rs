//! Network settings and limits, with their defaults and the reasons for them.

use std::fmt;
use std::time::Duration;

use fasti_proxy::Proxy;
use libp2p::Multiaddr;

/// The network settings of a node.
#[derive(Clone)]
pub struct Config {
    /// The office's Ed25519 secret key, as a 32-byte seed. It is also the node's libp2p identity, so every connection
    /// authenticates the office.
    pub key: [u8; 32],
    /// The addresses to listen on. An empty list means `/ip4/0.0.0.0/tcp/0`: a free port on all interfaces.
    pub listen: Vec<Multiaddr>,
    /// Whether to discover members on the local network with multicast DNS. Only members are dialed. Default: true, so
    /// that offices in one building find each other during an internet outage.
    pub mdns: bool,
    /// Addresses to announce in addition to the listening ones, such as a DNS name or a router's forwarded port.
    /// Default: none.
    pub announce: Vec<Multiaddr>,
    /// The proxy for outbound connections. Default: none.
    pub proxy: Proxy,
    /// Limits on connections and memory.
    pub limits: Limits,
    /// The interval between pings. Both sides send them, so a live connection is never silent. Default: 3 s. With
    /// [`Config::ping_timeout`], a dead link closes after 8 s, within the promised 10 s.
    pub ping_interval: Duration,
    /// How long a connection may stay silent beyond the ping interval. Default: 5 s, which is longer than a stalled
    /// disk or a busy machine delays a healthy node.
    ///
    /// While other data arrives, pings may go unanswered for four times the sum of the interval and this timeout,
    /// because a ping can queue behind a bulk transfer on a slow connection.
    pub ping_timeout: Duration,
    /// The delay before the second attempt to reach a neighbor. The first attempt is immediate, and the delay doubles
    /// with each failure. Random jitter shortens each delay by up to half. Default: 200 ms, about the time that a node
    /// takes to restart.
    pub redial_backoff_min: Duration,
    /// The maximum delay between attempts. Default: 30 s. Dials are cheap, and an office that returns after a day
    /// reconnects within about half a minute.
    pub redial_backoff_max: Duration,
    /// How long a second connection to a linked peer must stay open before this node concludes that the peer lost the
    /// first. There is no wait if the peer reports a restart.
    ///
    /// Default: 2 s. That exceeds a satellite round trip and the stalls of a loaded machine, so simultaneous dials are
    /// not mistaken for a restart.
    pub duplicate_grace: Duration,
    /// How long to wait for a stream's acknowledgment before reopening it, for up to three attempts in total.
    /// Default: 5 s.
    pub open_timeout: Duration,
}

impl Config {
    /// Returns the default settings with this secret key.
    pub fn new(key: [u8; 32]) -> Self {
        Self {
            key,
            listen: Vec::new(),
            mdns: true,
            announce: Vec::new(),
            proxy: Proxy::default(),
            limits: Limits::default(),
            ping_interval: Duration::from_secs(3),
            ping_timeout: Duration::from_secs(5),
            redial_backoff_min: Duration::from_millis(200),
            redial_backoff_max: Duration::from_secs(30),
            duplicate_grace: Duration::from_secs(2),
            open_timeout: Duration::from_secs(5),
        }
    }

    /// How long a connection may receive no data at all before the transport fails it.
    pub(crate) fn silence(&self) -> Duration {
        self.ping_interval + self.ping_timeout
    }

    /// How long a connection that receives data may leave pings unanswered. On a slow line, a ping can wait behind megabytes.
    pub(crate) fn unanswered_max(&self) -> Duration {
        self.silence() * 4
    }
}

impl fmt::Debug for Config {
    /// Omits the secret key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config")
            .field("listen", &self.listen)
            .field("mdns", &self.mdns)
            .field("announce", &self.announce)
            .field("proxy", &self.proxy)
            .field("limits", &self.limits)
            .field("ping_interval", &self.ping_interval)
            .field("ping_timeout", &self.ping_timeout)
            .field("redial_backoff_min", &self.redial_backoff_min)
            .field("redial_backoff_max", &self.redial_backoff_max)
            .finish_non_exhaustive()
    }
}

/// Limits on the connections and memory that peers or a slow consumer can make a node use.
#[derive(Clone, Debug)]
pub struct Limits {
    /// The maximum number of inbound handshakes in progress. Default: 256. A peer is unidentified until its handshake
    /// ends, so this bounds the cost of nonmembers. A quarter is reserved for the known IP addresses of members.
    pub pending_in: u32,
    /// The maximum number of inbound handshakes from one IPv4 address or IPv6 /64 network. Default: 64, so that all
    /// neighbors can reconnect at once through one router.
    pub pending_in_each: u32,
    /// The maximum number of dials in progress. Default: 64, because a restarted node dials all neighbors at once.
    pub pending_out: u32,
    /// The maximum number of connections to one peer. Default: 4, which allows two from simultaneous dials and two dead
    /// ones that are not yet detected. All but one close within [`Config::duplicate_grace`].
    pub per_peer: u32,
    /// The maximum number of established connections. Default: 512, well above a node's roughly 30 neighbors and well
    /// below Linux's default of 1,024 file descriptors per process.
    pub connections: u32,
    /// The maximum number of streams per connection. Default: 32. A link needs two lanes in each direction, and a few
    /// streams for the ping and identify protocols.
    pub streams: u32,
    /// The maximum size of a frame on the wire in bytes, without its header. Default: 4 MiB, which is sixteen times the
    /// size of a 256 KiB chunk of log entries.
    pub frame_bytes_max: usize,
    /// The maximum size of a decompressed frame in bytes. Default: 16 MiB, because zstd at level 1 rarely compresses
    /// signed entries by more than 4:1.
    pub inflated_bytes_max: usize,
    /// The maximum number of push frames queued for one peer. Default: 4,096, a few seconds of a busy network's edits.
    /// Further frames are dropped, which costs only one anti-entropy round.
    pub push_frames_max: usize,
    /// The maximum bytes of push frames queued for one peer. Further frames are dropped. Default: 4 MiB.
    pub push_bytes_max: usize,
    /// The maximum bytes of sync frames queued for one peer, beyond which [`crate::Handle::sync`] waits. Default: 1
    /// MiB, enough to keep a fast, high-latency link busy while the next range is read from disk.
    pub sync_bytes_max: usize,
    /// The minimum size at which a sync frame is compressed. Default: 1,024 bytes. Below that, zstd's header and CPU
    /// time outweigh the savings. Push frames are never compressed.
    pub compress_bytes_min: usize,
    /// The maximum bytes of frames from one connection that wait for the consumer. A larger frame is queued alone.
    /// Default: 4 MiB, about as much as a busy peer sends during a short disk stall.
    pub inbox_bytes_max: usize,
    /// The maximum number of frames from one connection that wait for the consumer. Default: 256, so that one peer's
    /// small frames do not delay other peers for long, but a group commit still has enough to batch.
    pub inbox_frames_max: u32,
    /// The maximum bytes of frames from all connections that wait for the consumer. Default: 64 MiB.
    pub inbox_bytes_total: usize,
    /// The capacity of the event channel. Default: 1,024. While it is full, the node stops reading from peers, and flow
    /// control makes them wait.
    pub events_max: usize,
    /// The largest join request that this node accepts. Default: 1 MiB. The response, which carries the roster, has a
    /// fixed limit of 16 MiB at the joining node.
    pub join_bytes_max: usize,
    /// The timeout for receiving and answering a join request. Default: 30 s.
    pub join_time_max: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            pending_in: 256,
            pending_in_each: 64,
            pending_out: 64,
            per_peer: 4,
            connections: 512,
            streams: 32,
            frame_bytes_max: 4 << 20,
            inflated_bytes_max: 16 << 20,
            inbox_bytes_max: 4 << 20,
            inbox_frames_max: 256,
            inbox_bytes_total: 64 << 20,
            push_frames_max: 4096,
            push_bytes_max: 4 << 20,
            sync_bytes_max: 1 << 20,
            compress_bytes_min: 1024,
            events_max: 1024,
            join_bytes_max: 1 << 20,
            join_time_max: Duration::from_secs(30),
        }
    }
}
