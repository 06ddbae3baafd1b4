//! The network's Automerge document has no value from a draft until an office has adopted it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::erasure::markers;
use super::network_document::Served;
use super::{Fault, Findings, Rule};
use crate::histories::step::{GUEST, Office, policy_uid};
use crate::histories::world::World;

pub(crate) const LEAK: Fault =
    Fault(Rule::HiddenTextStaysHidden, "an unadopted edit in the network's document");

/// The markers that users have written in drafts and no office has adopted, each with its policy.
#[derive(Default)]
pub(crate) struct Unadopted(BTreeMap<String, &'static str>);

impl Unadopted {
    /// `old` and `new` are a draft's versions around an edit.
    pub(crate) fn add(&mut self, policy: &'static str, old: &Value, new: &Value) {
        let [old, new] = [old, new].map(|version| markers(version.to_string().as_bytes()));
        let own = (&new - &old).into_iter().filter(|marker| marker != GUEST);
        self.0.extend(own.map(|marker| (marker, policy)));
    }

    /// A value that needs no approval is public even if it loses, because the document shows a conflict's other values.
    pub(crate) fn publish(&mut self, value: &Value) {
        let public = markers(value.to_string().as_bytes());
        self.0.retain(|marker, _| !public.contains(marker));
    }

    /// Call it whenever a policy may have changed, because a later write can hide that a text was adopted.
    pub(crate) fn update(&mut self, world: &mut World) {
        for policy in BTreeSet::from_iter(self.0.values().copied()) {
            for by in Office::ALL.map(Office::operator) {
                let found = world.find(by, &format!("/v1/policies/{}", policy_uid(policy)));
                let versions = json!([adopted(&found), found["approved"]]).to_string();
                let public = markers(versions.as_bytes());
                self.0.retain(|marker, _| !public.contains(marker));
            }
        }
    }

    pub(crate) fn check_office(
        &mut self,
        world: &mut World,
        office: Office,
        findings: &mut Findings,
    ) {
        self.update(world);
        if !self.0.is_empty()
            && let Some(mut served) = Served::read(world, office)
        {
            self.check(&served.document.save_nocompress(), findings);
        }
    }

    pub(crate) fn check(&self, history: &[u8], findings: &mut Findings) {
        for marker in markers(history) {
            if let Some(policy) = self.0.get(&marker) {
                findings.add(LEAK, format!("{marker} of {policy} is in its history"));
            }
        }
    }
}

/// The version of a policy's resource that binds offices, or null.
pub(crate) fn adopted(policy: &Value) -> &Value {
    let is_draft = policy["terms"]["standing"] == "draft";
    let working = if is_draft { &Value::Null } else { &policy["content"] };
    let version = policy["approved"].get(0).or(policy.get("adopted"));
    version.map_or(working, |version| &version["content"])
}
