//! Policies as people see them: an event, with what was proposed, approved and withdrawn of it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Ledger;
use crate::approvals::{Policy, What, content, object, version};
use crate::disk::Table;
use crate::error::Object;
use crate::events::{event, policy};
use crate::log::graph::Index;
use crate::model::{ApprovalView, EventView, PolicyState, PolicyView, SignatureView};

impl Ledger {
    /// Who wrote an entry.
    pub(crate) fn signature(&self, at: Index) -> SignatureView {
        let node = self.graph.node(at);
        let office = self.graph.author(at);
        SignatureView {
            office,
            name: self.name_of(&office),
            person: self.person_of(at),
            time: node.time,
            entry: node.hash,
            not_before: None,
            impossible: false,
        }
    }

    /// The policy ID of an event, or `None` for an ordinary event. Approved content counts too,
    /// because a report bundle contains a successor's approval but not its edits.
    pub(crate) fn policy_id<'a>(&self, uid: &'a str) -> Option<&'a str> {
        policy::candidate_id(uid)?;
        let approved = || {
            self.approvals.policies.get(uid)?.said.values().find_map(|said| match &said.what {
                What::Approved(content) => policy::id_in(uid, &object(content)),
                _ => None,
            })
        };
        policy::id_of(uid).or_else(approved).or_else(|| policy::id_in(uid, &self.event(uid)?.event))
    }

    /// A policy as it stands, by its event; what was written must have been applied.
    pub(crate) fn policy_now(&self, uid: &str) -> Option<PolicyView> {
        self.event(uid).map(|event| self.policy_view(&event))
    }

    /// What was approved of an event, if that stands.
    pub(crate) fn approved_of(&self, uid: &str) -> Option<Object> {
        let view = self.approvals.knows(uid).then(|| self.policy_now(uid)).flatten()?;
        let approved = view.approved.into_iter().next();
        approved.filter(|_| view.state == PolicyState::Approved).map(|it| it.content)
    }

    /// Whether what was approved isn't what shows, or isn't one thing.
    pub(crate) fn is_contested_policy(&self, uid: &str) -> bool {
        self.policy_now(uid).is_some_and(|policy| policy.changed || policy.disputed)
    }

    /// What else than an approval was decided of a policy and stands, in words.
    pub(crate) fn other_decisions(&self, uid: &str) -> Vec<(Index, String)> {
        let Some(policy) = self.approvals.policies.get(uid) else { return Vec::new() };
        let decision = |at: &Index| match &policy.said[at].what {
            What::Withdrawn => Some((*at, "withdrawn".to_owned())),
            What::Superseded(by) => {
                Some((*at, format!("superseded by {}", self.policy_id(by).unwrap_or(by))))
            }
            What::Proposed(_) | What::Approved(_) | What::TakenBack => None,
        };
        let mut decisions: Vec<_> = policy.decisions.iter().filter_map(decision).collect();
        decisions.sort_by_key(|(at, _)| self.graph.node(*at).hash);
        decisions
    }

    pub(crate) fn policy_view(&self, event: &EventView) -> PolicyView {
        let nothing = Policy::default();
        let policy = self.approvals.policies.get(&event.uid).unwrap_or(&nothing);
        let current = content(&event.event);
        self.view_of(policy, &event.uid, &event.event, &event.etag, &current)
    }

    /// The same as far as these entries say.
    pub(crate) fn policy_as_of(
        &self,
        uid: &str,
        current: &[u8],
        event: &Object,
        has: &dyn Fn(Index) -> bool,
    ) -> PolicyView {
        let mut policy = Policy::default();
        let said = self.approvals.policies.get(uid).into_iter().flat_map(|it| &it.said);
        for (at, said) in said.filter(|(at, _)| has(**at)) {
            policy.add(&self.graph, said.clone(), *at);
        }
        self.view_of(&policy, uid, event, &event::etag(event), current)
    }

    /// The events of all policies.
    pub(crate) fn policy_uids(&self, has: &dyn Fn(Index) -> bool) -> BTreeSet<String> {
        let mut published = Vec::new();
        self.pages.each(Table::Views, policy::uid("").as_bytes(), |uid, _| {
            let uid = String::from_utf8_lossy(uid).into_owned();
            let is_policy = uid.starts_with(&policy::uid(""));
            published.push(uid);
            is_policy
        });
        published.retain(|uid| self.policy_id(uid).is_some());
        let said = self.approvals.policies.iter();
        let said = said.filter(|(_, policy)| policy.said.keys().any(|at| has(*at)));
        published.into_iter().chain(said.map(|(uid, _)| uid.clone())).collect()
    }

    fn view_of(
        &self,
        policy: &Policy,
        uid: &str,
        event: &Object,
        etag: &str,
        current: &[u8],
    ) -> PolicyView {
        let mut approved = self.grouped(policy, &policy.decisions, |what| match what {
            What::Approved(content) => Some(content),
            _ => None,
        });
        let proposed = self.grouped(policy, &policy.proposals, |what| match what {
            What::Proposed(content) => Some(content),
            _ => None,
        });
        let decided = |wanted: fn(&What) -> bool| {
            policy.decisions.iter().any(|at| wanted(&policy.said[at].what))
        };
        // Of several, which may have come in any order, the first by the clocks.
        let superseding = policy.decisions.iter().filter_map(|at| match &policy.said[at].what {
            What::Superseded(by) => Some((self.graph.node(*at), by)),
            _ => None,
        });
        let superseded_by = superseding
            .min_by_key(|(node, _)| (node.time, node.hash))
            .map(|(_, by)| self.policy_id(by).unwrap_or(by).to_owned());
        let withdrawn = decided(|what| matches!(what, What::Withdrawn));
        let taken_back = policy.said.values().any(|it| matches!(it.what, What::TakenBack));
        let ended = withdrawn || policy.decisions.is_empty() && taken_back;
        let state = match (approved.is_empty(), &superseded_by, ended, proposed.is_empty()) {
            (false, ..) => PolicyState::Approved,
            (true, Some(_), ..) => PolicyState::Superseded,
            (true, None, _, false) => PolicyState::Proposed,
            (true, None, true, true) => PolicyState::Withdrawn,
            (true, None, false, true) => PolicyState::Draft,
        };
        // Approvers who did not know of each other said different things: all of it is shown, in one order.
        let disputed =
            approved.len() > 1 || !approved.is_empty() && (withdrawn || superseded_by.is_some());
        approved.sort_by(|a, b| a.version.cmp(&b.version));
        let is_current = |view: &ApprovalView| view.version == version(current);
        PolicyView {
            policy: policy::id_in(uid, event)
                .or_else(|| self.policy_id(uid))
                .unwrap_or(uid)
                .to_owned(),
            uid: uid.to_owned(),
            title: event.get("title").and_then(Value::as_str).unwrap_or_default().to_owned(),
            etag: etag.to_owned(),
            version: version(current),
            content: object(current),
            state,
            changed: !approved.is_empty() && !approved.iter().any(is_current),
            disputed,
            approved,
            proposed,
            superseded_by,
            may: None,
        }
    }

    /// What stands, by its content, with all who said it.
    fn grouped<'a>(
        &self,
        policy: &'a Policy,
        standing: &BTreeSet<Index>,
        of: impl Fn(&'a What) -> Option<&'a Vec<u8>>,
    ) -> Vec<ApprovalView> {
        let mut found: BTreeMap<&[u8], ApprovalView> = BTreeMap::new();
        for at in standing {
            let Some(said) = policy.said.get(at) else { continue };
            let Some(content) = of(&said.what) else { continue };
            let view = found.entry(content).or_insert_with(|| ApprovalView {
                version: version(content),
                content: object(content),
                by: Vec::new(),
            });
            view.by.push(self.signature(*at));
        }
        let mut found: Vec<_> = found.into_values().collect();
        for view in &mut found {
            view.by.sort_by_key(|it| (it.time, it.entry));
        }
        found
    }
}
