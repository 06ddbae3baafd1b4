//! Destroys erased entry bodies, and recovers missing ones.
//!
//! An entry's hash covers only a commitment to its body, so the body can be absent. If no erasure covers the entry's subject,
//! an absent body counts as missing, and peers are asked for it.
//!
//! A body can be missing because a peer withheld it, or because this node destroyed it for an erasure that later became void.
//! `startup` lists those entries, so that the request survives a restart. A deferred entry is neither accepted nor rejected
//! yet.

use fasti_base::level::Level;

use super::state_machine::{StateMachine, Update};
use super::validation::Classification;
use super::{Replica, erasures, startup};
use crate::log::entry::{About, Body, Erased, Run};
use crate::log::graph::Index;
use crate::log::graph::bodies::Said;
use crate::membership::removal::proposal;
use crate::statement::{ACTIVATE, AMEND, REPLACE};

impl Replica {
    /// Marks an erasure as finished, or as still having bodies to destroy.
    pub fn set_erasure_open(&mut self, erasure: Index, is_open: bool) {
        self.erasures.set_open(&mut self.pages, erasure, is_open);
    }

    /// Destroys the bodies of those entries that do not descend from the erasure. Returns whether
    /// there were any.
    pub fn destroy_bodies(&mut self, erasure: Index, entries: &[Index]) -> bool {
        let mut destroyed = false;
        for at in entries {
            if !self.graph.is_ancestor(erasure, &[*at]) {
                self.graph.replace_body(*at, |body| {
                    if let Ok(content) = body {
                        *body = Err(Erased(content.commitment()));
                        destroyed = true;
                    }
                });
            }
        }
        destroyed
    }

    /// Counts a request for missing bodies.
    pub(crate) fn note_bodies_requested(&mut self) {
        self.erasures.note_request();
    }

    /// Allows new requests for missing bodies, because another peer is reachable.
    pub(crate) fn retry_missing_bodies(&mut self) {
        self.erasures.reset_requests();
    }

    /// Whether an accepted erasure covers a stored entry about this subject.
    pub(super) fn is_erased(&self, state: &dyn StateMachine, subject: &About, at: Index) -> bool {
        erasures::is_erased(&self.graph, state, subject, &self.graph.node(at).parents)
    }

    /// Records that a body must be fetched, unless it is present or erased.
    pub(super) fn request_body(&mut self, state: &dyn StateMachine, at: Index, subject: &About) {
        let is_absent = self.graph.said(at).is_some_and(|stored| stored.body.is_err());
        if is_absent && !self.is_erased(state, subject, at) {
            self.erasures.add_missing(at);
            startup::add(&self.graph, &mut self.pages, at);
        }
    }

    /// Later entries depend on an activation or a membership change, so a deferred one needs its body too.
    pub(super) fn request_body_of_deferred(
        &mut self,
        state: &dyn StateMachine,
        at: Index,
        classification: Classification,
    ) {
        if matches!(classification.kind, ACTIVATE | AMEND | REPLACE)
            && self.levels.supported() > Level::BASE
        {
            self.request_body(state, at, &classification.about);
        }
    }

    pub(super) fn cancel_body_request(&mut self, at: Index) {
        self.erasures.remove_missing(at);
        startup::settle(&self.graph, &mut self.pages, at);
    }

    /// Takes the missing bodies that a received run has. An entry's hash covers its body, so a late body needs no signature.
    pub(super) fn fill_missing_bodies(&mut self, state: &mut dyn StateMachine, run: &Run) {
        let is_new = run.first > self.graph.length(&run.log);
        if is_new || self.erasures.missing().is_empty() {
            return;
        }
        for (hash, link) in run.hashes().iter().zip(&run.links) {
            if let Ok(body) = &link.body
                && let Some(at) = self.graph.index(hash)
                && self.erasures.missing().contains(&at)
            {
                self.fill_body(state, at, body.clone());
            }
        }
    }

    /// Stores a missing body, and validates its entry with it.
    fn fill_body(&mut self, state: &mut dyn StateMachine, at: Index, body: Body) {
        let node = self.graph.node(at);
        let body = Ok(body);
        let Some(Said { about, .. }) = self.graph.said(at) else { return };
        // A deferred entry gets its first verdict together with the descendants that waited for it.
        if self.graph.deferred.contains(&at) {
            self.graph.replace_body(at, |stored| *stored = body);
            self.erasures.remove_missing(at);
            return self.retry_deferred(state);
        }

        let classification = Classification { kind: node.kind, about, counter: node.counter };
        let author = self.graph.author(at);
        let decoded =
            self.validator().decode(author, node.rules, classification, &body, &node.parents);
        let Some(decoded) = decoded else { return };
        self.graph.replace_body(at, |stored| *stored = body);
        self.cancel_body_request(at);

        // `validate` finds the permanent faults of the body. `revalidate` then also applies removals to the stored entry.
        let proposal = decoded.as_ref().map(|found| proposal(&self.context(), &node, found));
        let verdict = self.validator().validate(state, classification, &node.parents, proposal);
        if verdict.is_void() {
            return self.graph.set_verdict(at, verdict);
        }
        if let Some((verdict, statement)) = self.validator().revalidate(state, at) {
            self.graph.set_verdict(at, verdict);
            self.notify(state, Update::BodyArrived { at, statement });
        }
    }
}
