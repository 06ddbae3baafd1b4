//! Steps that edit parts of a value, and the partitions after which such edits merge.

use jiff::civil::Date;
use serde_json::{Value, json};

use super::Run;
use crate::histories::oracles::merges::Partition;
use crate::histories::oracles::rejections::Withdrawal;
use crate::histories::passages::{self, Passages, WorkingCopies};
use crate::histories::step::{Actor, Fields, Office, Revision, Writer};
use crate::histories::world::{Response, World, text};

impl Run {
    pub(super) fn revise(
        &mut self,
        writer: Writer,
        (policy, name): (&'static str, &'static str),
        from: Option<Date>,
        revisions: &[Revision],
    ) {
        let revised = |old: &Passages| {
            let value = old.revised(revisions).value(name);
            let dated = from.map(|day| ("fasti:from".to_owned(), json!(day.to_string())));
            Fields::from_iter([(name.to_owned(), value)].into_iter().chain(dated))
        };
        match writer {
            Writer::Publication(by) | Writer::Proposal(by) => {
                let copies = WorkingCopies::read(&mut self.world, by.0);
                let day = from.unwrap_or(self.world.today());
                let mut fields = revised(copies.field(policy, name).on(day));
                if matches!(writer, Writer::Proposal(_)) {
                    fields.insert("fasti:review".into(), json!("proposal"));
                }
                self.publish(by, policy, "policy_update", &fields);
            }
            Writer::WriteBack(office, age) => {
                let Some(received) = self.received(office, policy, age) else { return };
                let held = self.record_of(received, policy).held(name);
                self.write_back(received, policy, &revised(&passages::split(&held)));
            }
        }
    }

    /// Sends a request that rejects or removes changes: all, or only some of one period.
    pub(super) fn withdraw(
        &mut self,
        (office, policy): (Office, &str),
        period: Option<Date>,
        send: impl FnOnce(&mut Self) -> Response,
    ) -> Response {
        let (before, response) = (WorkingCopies::read(&mut self.world, office), send(self));
        if response.is_success() {
            let withdrawal = Withdrawal { office, policy, period, before: &before };
            self.rejected.add(&mut self.world, &withdrawal, &mut self.findings);
        }
        response
    }

    /// Resolves a conflict, and checks the passages that waited for it.
    pub(super) fn send_resolution(
        &mut self,
        by: Actor,
        conflict: &Value,
        keep: &Value,
    ) -> Response {
        let before = (!self.waiting.is_empty()).then(|| WorkingCopies::read(&mut self.world, by.0));
        let line = format!("POST /v1/conflicts/{}/resolve", text(&conflict["id"]));
        let response = self.write(by, &line, &json!({ "keep": keep }));
        if let Some(before) = before.filter(|_| response.is_success()) {
            let after = WorkingCopies::read(&mut self.world, by.0);
            self.waiting.retain_mut(|waiting| {
                waiting.check([&before, &after], conflict, &response, &mut self.findings)
            });
        }
        response
    }

    pub(super) fn cut(&mut self, office: Office, peers: &[Office]) {
        Partition::extend(&mut self.partition, &mut self.world);
        peers.iter().for_each(|peer| self.world.network.cut(office, *peer));
    }

    /// Repairs all links.
    pub(super) fn reconnect(&mut self) {
        self.merge(|run| {
            run.world.reconnect();
            run.settle();
        });
    }

    /// Repairs all links and systems.
    pub(super) fn recover(&mut self) {
        // A calendar server that returns brings edits that no office has had.
        if !self.world.systems.borrow().down.is_empty() {
            self.partition = None;
        }
        self.merge(|run| run.world.recover());
    }

    /// Needs a connected and settled network.
    pub(super) fn check_passages(&mut self) {
        self.written.check(&WorkingCopies::read(&mut self.world, Office::Core), &mut self.findings);
        self.rejected.check(&mut self.world, Office::Core, &mut self.findings);
    }

    fn merge(&mut self, reconnect: impl FnOnce(&mut Self)) {
        let Some(partition) = self.partition.take() else { return reconnect(self) };
        let read = |world: &mut World| Office::ALL.map(|office| WorkingCopies::read(world, office));
        let sides = read(&mut self.world);
        reconnect(self);
        for merged in read(&mut self.world) {
            self.written.check(&merged, &mut self.findings);
            self.waiting = partition.check(&sides, &merged, &mut self.findings);
        }
    }
}
