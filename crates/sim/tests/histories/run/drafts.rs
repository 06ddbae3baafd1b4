//! Steps of drafts of the network's Automerge document. [`answers`] has the rules for their answers.

mod answers;
mod clashes;

use std::collections::BTreeMap;

use automerge::{ActorId, AutoCommit, ChangeHash, ReadDoc as _};
use serde_json::Value;

use self::answers::Part;
use super::{ANSWERED, Run};
use crate::histories::client::{self, Content, NO_TIME};
use crate::histories::oracles::{Fault, Rule};
use crate::histories::passages::WorkingCopies;
use crate::histories::step::{Actor, DraftStep, Operation, POLICIES, User, policy_uid};
use crate::histories::stored::at;
use crate::histories::world::{items, text};

const STATUS: Fault = Fault(Rule::WritesReadBack, "a draft's status");
const RETRY: Fault = Fault(Rule::TrafficStops, "a draft's retry");

/// A user's fork, and what they know of its submits.
pub(super) struct Draft {
    copy: AutoCommit,
    document: String,
    name: String,
    base: Vec<ChangeHash>,
    /// The policies at the fork, and after each change.
    versions: Vec<Value>,
    /// By policy, the submits that have written an entry.
    written: BTreeMap<&'static str, Vec<Submit>>,
    /// By policy and path, the conflicts' values that the user has kept, each with the number of versions before that.
    kept: BTreeMap<(&'static str, &'static str), usize>,
}

/// A submit that wrote a policy.
#[derive(Clone)]
struct Submit {
    entry: String,
    /// The index of the draft's version at that time.
    version: usize,
    is_pending: bool,
    /// Whether its office lacked the entry of an earlier submit.
    is_partitioned: bool,
}

impl Draft {
    /// Adds the version after an edit, unless that made no change.
    fn edit(&mut self, edit: impl FnOnce(&mut AutoCommit)) {
        let heads = self.copy.get_heads();
        edit(&mut self.copy);
        if self.copy.get_heads() != heads {
            self.versions.push(Content::of(&self.copy).json["policies"].take());
        }
    }

    fn revert(&mut self, policy: &str, name: &str) {
        let forked = self.versions[0][policy]["terms"][name].clone();
        let operations = [Operation::set(name, forked)];
        self.edit(|copy| client::edit_terms(copy, policy, &operations, NO_TIME));
    }

    fn keep(&mut self, policy: &'static str, path: &'static str) {
        let content = Content::of(&self.copy);
        let full_path = format!("policies/{policy}/terms/{path}");
        if content.conflicts.contains(&format!("/{full_path}")) {
            self.kept.insert((policy, path), self.versions.len());
            self.edit(|copy| client::assign(copy, &full_path, at(&content.json, &full_path)));
        }
    }
}

impl Run {
    pub(super) fn perform_draft_step(&mut self, step: &DraftStep) {
        match step {
            DraftStep::Fork(by) => self.fork(*by),
            DraftStep::Edit { user, policy, operations } => {
                self.edit_draft(*user, policy, operations, NO_TIME);
            }
            DraftStep::Revert { user, policy, name } => {
                self.with_draft(*user, |draft| draft.revert(policy, name));
            }
            DraftStep::Keep { user, policy, path } => {
                self.with_draft(*user, |draft| draft.keep(policy, path));
            }
            DraftStep::Submit(by) => {
                let Some(mut draft) = self.drafts.remove(&by.1) else { return };
                self.submit(*by, &mut draft);
                self.drafts.insert(by.1, draft);
            }
            DraftStep::Clash(clash) => self.clash(clash),
        }
    }

    fn edit_draft(
        &mut self,
        user: User,
        policy: &'static str,
        operations: &[Operation],
        time: i64,
    ) {
        let Some(draft) = self.drafts.get_mut(&user) else { return };
        let old = draft.versions.last().unwrap().clone();
        draft.edit(|copy| client::edit_terms(copy, policy, operations, time));
        self.unadopted.add(policy, &old, draft.versions.last().unwrap());
    }

    /// The office's copy of the network's document, with its URL. `None` while the office serves none.
    fn download_for_draft(&mut self, by: Actor) -> Option<(String, AutoCommit)> {
        let response = self.world.send(by, "GET /v1/automerge/network", &Value::Null);
        let url = response.headers.get("fasti-document")?.to_str().unwrap().to_owned();
        Some((url, AutoCommit::load(&response.bytes).unwrap()))
    }

    fn fork(&mut self, by: Actor) {
        let Some((document, copy)) = self.download_for_draft(by) else { return };
        let number = self.findings.steps;
        let mut copy = copy.with_actor(ActorId::from(number.to_be_bytes()));
        let draft = Draft {
            base: copy.get_heads(),
            versions: vec![Content::of(&copy).json["policies"].take()],
            kept: BTreeMap::new(),
            name: format!("{number:032}"),
            written: BTreeMap::new(),
            copy,
            document,
        };
        self.drafts.insert(by.1, draft);
    }

    fn with_draft(&mut self, user: User, edit: impl FnOnce(&mut Draft)) {
        if let Some(draft) = self.drafts.get_mut(&user) {
            edit(draft);
        }
    }

    fn submit(&mut self, by: Actor, draft: &mut Draft) {
        let Some((document, shared)) = self.download_for_draft(by) else { return };
        let has_base = draft.base.iter().all(|hash| shared.get_change_by_hash(hash).is_some());
        let expected_status = match (document == draft.document, has_base) {
            (false, _) => 410,
            // A draft without changes names no base.
            (true, false) if draft.copy.get_heads() != draft.base => 409,
            (true, _) => 200,
        };
        let parts = POLICIES.map(|policy| self.part(by, draft, policy));
        for part in &parts {
            let sent = part.ever_changed().into_iter();
            let sent = sent.map(|name| (name.into(), part.terms()[name].clone()));
            self.note_sent(part.policy, &sent.collect());
        }
        let before = WorkingCopies::read(&mut self.world, by.0);
        let entries = self.world.network.entries();

        let line = self.submit_line(by, draft);
        let changes = draft.copy.save_after(&draft.base);
        let post = |run: &mut Self, line: &str| run.world.request(by, line, &[], changes.clone());
        let response = self.send_and_answer(by, &line, post);
        if response.is_question() {
            return drop(self.record(response));
        }
        self.findings.compare(STATUS, &response.text(), expected_status, response.status);
        if !response.is_success() {
            self.findings.compare(STATUS, "The entries", entries, self.world.network.entries());
            return drop(self.record(response));
        }

        let outcomes = items(&response.json["outcomes"]).to_vec();
        if parts.iter().any(Part::is_retry) && !parts.iter().any(Part::was_partitioned) {
            self.check_retry(&parts, &outcomes);
        }
        self.check_heads(by, &response.json, &parts);

        for part in &parts {
            let own =
                Vec::from_iter(outcomes.iter().filter(|outcome| outcome["policy"] == part.policy));
            self.check_answer(by, part, &own, &before);

            let new_entry = own
                .iter()
                .find(|outcome| outcome["field"].is_string() && outcome["entry"].is_string());
            let submit = new_entry.map(|outcome| Submit {
                entry: text(&outcome["entry"]).to_owned(),
                version: draft.versions.len() - 1,
                is_pending: own.iter().any(|outcome| outcome["pending"] == true),
                is_partitioned: !part.elsewhere.is_empty(),
            });
            draft.written.entry(part.policy).or_default().extend(submit);
        }

        let entries = self.world.network.entries();
        let retry = post(self, &line);
        self.findings.compare(RETRY, &retry.text(), entries, self.world.network.entries());

        self.has_needed_approval |= outcomes.iter().any(|outcome| outcome["pending"] == true);
        self.record(response);
        if let Some(Some((_, notes))) = self.responses.last_mut() {
            let kinds = Vec::from_iter(outcomes.iter().map(|outcome| text(&outcome["outcome"])));
            *notes += &format!(" {ANSWERED} {}", kinds.join(", "));
        }
    }

    fn submit_line(&mut self, by: Actor, draft: &Draft) -> String {
        let url =
            self.world.expect(by, "POST /v1/automerge/urls?network=true&edit=true", &Value::Null);
        let path = text(&url["submit"]).trim_start_matches("http://localhost");
        format!("POST {path}&document={}&draft={}", draft.document, draft.name)
    }

    fn part(&mut self, by: Actor, draft: &Draft, policy: &'static str) -> Part {
        let history =
            self.world.find(by, &format!("/v1/events/{}/history?limit=1000", policy_uid(policy)));
        let history = history.to_string();
        let submits = draft.written.get(policy).into_iter().flatten().cloned();
        let (arrived, elsewhere) = submits.partition(|submit| history.contains(&submit.entry));

        let kept = draft.kept.iter().filter(|((other, _), _)| *other == policy);
        Part {
            policy,
            versions: draft.versions.iter().map(|all| all[policy]["terms"].clone()).collect(),
            arrived,
            elsewhere,
            kept: kept.map(|((_, path), version)| (*path, *version)).collect(),
            has_pending: self.world.find(by, &format!("/v1/policies/{policy}"))["changed"] == true,
        }
    }
}
