//! An office's line to the internet, and what can go wrong with its packets.
//!
//! Packets are dropped where they arrive, so their sender gets no error, reset or ICMP message.

use std::net::Ipv4Addr;

use fasti_tests::netns::{self, inside, ip};

/// Each office has this many public addresses, and takes them in turn.
const ADDRESSES: u8 = 30;

/// The `layout` chain is permanent, and healing empties `fault`. `state` tracks connections in both directions.
const CHAINS: &str = "table ip soak {
    chain layout {}
    chain fault {}
    chain state {}
    chain arriving {
        type filter hook prerouting priority -150
        iifname wan jump layout
        iifname wan jump fault
        iifname wan jump state
    }
    chain leaving {
        type filter hook postrouting priority 0
        oifname wan jump state
    }
}";

pub(super) struct Uplink {
    /// The namespace with the public address: the host itself, or its NAT router.
    edge: String,
    /// The namespace and the interface at the line's other end.
    exchange: String,
    port: String,
    first_address: u8,
    moves: u8,
    state_losses: u32,
}

impl Uplink {
    /// Takes over the line that `internet` has just created. `number` counts the offices from 0.
    pub(super) fn new(internet: &netns::Internet, host: &str, is_hub: bool, number: usize) -> Self {
        let edge = if is_hub { host.to_owned() } else { netns::router_of(host) };
        let (exchange, port) = internet.last_port();
        let first_address = 100 + ADDRESSES * u8::try_from(number).unwrap();
        let uplink = Self { edge, exchange, port, first_address, moves: 0, state_losses: 0 };

        // A virtual interface would otherwise pass several segments as one large packet.
        let interface = if is_hub { "wan" } else { "eth0" };
        ip(host, &format!("link set {interface} gso_max_segs 1")).unwrap();
        uplink.assign_address();
        uplink.nft(CHAINS);
        uplink
    }

    pub(super) fn address(&self) -> Ipv4Addr {
        Ipv4Addr::new(203, 0, 113, self.first_address + self.moves)
    }

    /// Drops the packets from another office for good.
    pub(super) fn firewall(&self, sender: &Self) {
        self.nft(&format!("add rule ip soak layout ip saddr {} drop", sender.address()));
    }

    /// Drops the packets from another office that have more than `bytes`, until [`Self::heal`].
    pub(super) fn drop_packets(&self, sender: &Self, bytes: u16) {
        let sender = sender.address();
        self.nft(&format!("add rule ip soak fault ip saddr {sender} meta length > {bytes} drop"));
    }

    pub(super) fn heal(&self) {
        self.nft("flush chain ip soak fault");
    }

    pub(super) fn change_address(&mut self) {
        self.moves = (self.moves + 1) % ADDRESSES;
        self.assign_address();
    }

    /// From now on, only connections whose handshake the firewall has seen get through.
    pub(super) fn lose_state(&mut self) {
        self.state_losses += 1;
        let mark = self.state_losses;
        self.nft(&format!(
            "flush chain ip soak state
            add rule ip soak state tcp flags & syn == syn ct mark set {mark}
            add rule ip soak state ct mark != {mark} drop"
        ));
    }

    /// Limits the traffic to this office to 128 kbit/s.
    pub(super) fn slow_down(&self) {
        self.tc(&format!("qdisc add dev {} root tbf rate 128kbit burst 8k latency 1s", self.port));
    }

    pub(super) fn speed_up(&self) {
        self.tc(&format!("qdisc del dev {} root", self.port));
    }

    fn assign_address(&self) {
        ip(&self.edge, "-4 addr flush dev wan").unwrap();
        ip(&self.edge, &format!("addr add {}/24 dev wan", self.address())).unwrap();
    }

    fn nft(&self, rules: &str) {
        netns::run(inside(&self.edge, "nft").arg(rules)).unwrap();
    }

    fn tc(&self, args: &str) {
        netns::run(inside(&self.exchange, "tc").args(args.split(' '))).unwrap();
    }
}
