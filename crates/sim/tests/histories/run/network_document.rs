//! Endings that only the oracle of the network's document can follow: a fork, and an office that fetches the whole log.

use std::sync::Arc;

use serde_json::json;

use super::{RECEIPT_SECONDS, Run};
use crate::histories::node::Storage;
use crate::histories::oracles::network_document::Roaming;
use crate::histories::step::{Office, POLICIES, Step};
use crate::histories::world::items;

impl Run {
    /// Needs connected offices.
    pub(super) fn check_network_document(&mut self, offices: &[Office]) {
        // Reading the document is what makes a simulated office ask for the receipt that a merge needs.
        for office in offices {
            self.roaming.visit(&mut self.world, *office, &mut self.findings);
        }
        self.world.wait(RECEIPT_SECONDS);
        self.settle();

        let mut notes = self.responses.iter().flatten().map(|(_, notes)| notes);
        self.roaming.has_unadopted_edits |=
            self.has_needed_approval || notes.any(|notes| notes.contains("pending"));
        self.roaming.check(&mut self.world, offices, &mut self.findings);
        self.check_apps(offices);
    }

    pub(super) fn end_with_latecomer(&mut self, history: &[Step]) {
        let is_closed = |office| {
            history
                .iter()
                .any(|step| matches!(step, Step::CloseOffice(closed) if *closed == office))
        };
        let members = Vec::from_iter(Office::ALL.into_iter().filter(|office| !is_closed(*office)));

        if members.len() == Office::ALL.len() && history.len().is_multiple_of(3) {
            self.fork_log();
        }
        self.check_network_document(&members);

        // It gets the entries in another order, and without the erased bodies.
        let Some(&latecomer) = members.last().filter(|office| **office != Office::Core) else {
            return;
        };
        self.world.restart(latecomer, Arc::new(Storage::new(latecomer)));
        self.settle();
        self.check_network_document(&members);
    }

    /// Boston runs from a copy of its disk, and tells Core another story than it told Denver.
    fn fork_log(&mut self) {
        // Without an earlier entry, both copies would begin a log of their own.
        self.publish_limit(1000);

        let boston = Office::Boston;
        self.world.network.cut(Office::Core, Office::Denver);
        self.world.network.cut(Office::Core, boston);
        let copy = self.world.network.nodes[&boston].storage.copy();
        self.publish_limit(1001);

        self.world.network.cut(boston, Office::Denver);
        self.world.network.link(boston, Office::Core);
        self.world.restart(boston, Arc::new(copy));
        self.publish_limit(1002);

        // No office knows of the fork yet, so both sides have one actor, and no client can merge their files.
        for office in Office::ALL {
            Roaming::default().visit(&mut self.world, office, &mut self.findings);
        }
        self.world.reconnect();
        self.world.wait(15);

        let conflicts = self.world.get(Office::Core.operator(), "/v1/conflicts");
        self.has_forked = items(&conflicts["conflicts"]).iter().any(|one| one["kind"] == "fork");
    }

    /// The fork needs an entry, whatever that does to the policy.
    fn publish_limit(&mut self, limit: u32) {
        let payload =
            json!({ "policy_id": POLICIES[0], "start_date": "2090-01-01", "limit": limit });
        let body = json!({ "type": "policy_start", "payload": payload });
        self.world.send(Office::Boston.operator(), "POST /v1/publish?confirm=true", &body);
        self.settle();
    }
}
