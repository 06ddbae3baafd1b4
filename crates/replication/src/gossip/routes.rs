//! Finds the offices of a mesh that this node reaches only through others. Routes serve status reports: `forward` moves
//! the entries without them.
//!
//! Each peer reports its missing links, which covers two hops. For longer paths, peers also report their *routes*, as in a
//! path-vector protocol. For example, Erie links only with Boston, Boston with Denver, and Denver with Waco. Boston reports
//! "Waco, via Denver" to Erie. A route names every office on its way, so a lost one cannot return through a loop.

use fasti_base::ids::OfficeId;

use super::message::{Message, Route};
use super::outgoing::Outgoing;
use super::overlay::MESH_MAX;
use super::{Gossip, Peer};

impl Gossip {
    /// Whether an office is linked directly or, in a mesh, through any chain of links.
    pub fn is_in_touch(&self, office: &OfficeId) -> bool {
        self.is_connected(office) || self.route_to(office).is_some()
    }

    /// The shortest known route through a peer.
    fn route_to(&self, office: &OfficeId) -> Option<Route> {
        if !self.overlay.mesh {
            return None;
        }
        let through = |(first, peer): (&OfficeId, &Peer)| {
            let rest = peer.path_to(office)?;
            Some([&[*first], rest].concat())
        };
        let via = self.peers.iter().filter_map(through).min_by_key(Vec::len)?;
        Some(Route { to: *office, via })
    }

    /// Replaces a peer's routes.
    pub(super) fn handle_routes(&mut self, from: OfficeId, routes: Vec<Route>) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let is_usable =
            |route: &Route| route.via.len() < MESH_MAX && !route.via.contains(&self.office);
        let usable = routes.into_iter().take(MESH_MAX).filter(is_usable);
        peer.routes = usable.map(|route| (route.to, route.via)).collect();
    }

    /// Sends each peer the routes that it needs, if they have changed. A complete mesh and a single hub send none.
    pub(super) fn report_routes(&mut self) {
        let routes: Vec<Route> =
            self.unlinked().iter().filter_map(|office| self.route_to(office)).collect();

        let mut changed = Vec::new();
        for (office, peer) in &self.peers {
            let needed = routes.iter().filter(|route| peer.needs(route));
            if !needed.clone().eq(&peer.reported_routes) {
                changed.push((*office, needed.cloned().collect()));
            }
        }
        for (office, routes) in changed {
            self.send_routes(office, routes);
        }
    }

    /// Sends a peer's routes again, because frames to it were dropped.
    pub(super) fn repeat_routes(&mut self, to: OfficeId) {
        let Some(peer) = self.peers.get(&to) else { return };
        if self.overlay.mesh {
            self.send_routes(to, peer.reported_routes.clone());
        }
    }

    fn send_routes(&mut self, to: OfficeId, routes: Vec<Route>) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        peer.reported_routes.clone_from(&routes);
        self.effects.push(Outgoing::Push { to: vec![to], frame: Message::Routes(routes).encode() });
    }
}

impl Peer {
    /// The offices between this peer and another office, as it has reported them. Empty for a direct link.
    pub(super) fn path_to(&self, office: &OfficeId) -> Option<&[OfficeId]> {
        if self.unlinked.as_ref()?.contains(office) {
            self.routes.get(office).map(Vec::as_slice)
        } else {
            Some(&[])
        }
    }

    /// A peer that is on a route, or is linked with an office on it, has a shorter one.
    fn needs(&self, route: &Route) -> bool {
        route.via.iter().chain([&route.to]).all(|office| self.lacks_link_to(office))
    }
}
