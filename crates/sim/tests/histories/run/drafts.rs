//! Steps of drafts of the network's Automerge document, and the rules for their answers.

use std::collections::{BTreeMap, BTreeSet};

use automerge::{ActorId, AutoCommit, ChangeHash, ReadDoc as _};
use serde_json::Value;

use super::{ANSWERED, Run};
use crate::histories::client::{self, Content};
use crate::histories::oracles::answers::REVIEW;
use crate::histories::oracles::merges::Save;
use crate::histories::oracles::{Fault, Rule};
use crate::histories::passages::{self, FIELDS, ORIGINAL, WorkingCopies};
use crate::histories::step::{Actor, DraftStep, Fields, Operation, POLICIES, User, policy_uid};
use crate::histories::stored::Terms;
use crate::histories::world::{Response, items, text};

const INPUT: &str = "a draft";
const STATUS: Fault = Fault(Rule::WritesReadBack, "a draft's status");
const OUTCOMES: Fault = Fault(Rule::WritesReadBack, "a draft's outcomes");
const RETRY: Fault = Fault(Rule::TrafficStops, "a draft's retry");

/// A user's fork, and what they know of its submits.
pub(super) struct Draft {
    copy: AutoCommit,
    document: String,
    name: String,
    base: Vec<ChangeHash>,
    /// The policies at the fork.
    forked: Value,
    /// By policy: each entry that a submit has written, with the draft's terms at that time.
    written: BTreeMap<&'static str, Vec<(String, Value)>>,
}

/// One policy of a draft, at the office that is about to get it.
struct Unwritten {
    policy: &'static str,
    /// The draft's terms at its last submit that this office has, or else at the fork.
    base: Value,
    terms: Value,
    is_partly_written: bool,
    has_pending: bool,
}

impl Unwritten {
    fn changed(&self) -> BTreeSet<&str> {
        let all = [&self.base, &self.terms].into_iter().filter_map(Value::as_object);
        let names = all.flat_map(Fields::keys).map(String::as_str);
        let stated = |terms: &Value, name: &str| match &terms[name] {
            value if name == "description" && value == "" => Value::Null,
            value => value.clone(),
        };
        names
            .filter(|name| *name != REVIEW && stated(&self.base, name) != stated(&self.terms, name))
            .collect()
    }
}

impl Run {
    pub(super) fn perform_draft_step(&mut self, step: &DraftStep) {
        match step {
            DraftStep::Fork(by) => self.fork(*by),
            DraftStep::Edit { user, policy, operations } => {
                self.edit_draft(*user, policy, operations);
            }
            DraftStep::Submit(by) => {
                let Some(mut draft) = self.drafts.remove(&by.1) else { return };
                self.submit(*by, &mut draft);
                self.drafts.insert(by.1, draft);
            }
        }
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
            forked: Content::of(&copy).json["policies"].take(),
            name: format!("{number:032}"),
            written: BTreeMap::new(),
            copy,
            document,
        };
        self.drafts.insert(by.1, draft);
    }

    fn edit_draft(&mut self, user: User, policy: &str, operations: &[Operation]) {
        if let Some(draft) = self.drafts.get_mut(&user) {
            client::edit_terms(&mut draft.copy, policy, operations);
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
        let parts = POLICIES.map(|policy| self.unwritten(by, draft, policy));
        for part in &parts {
            let sent =
                part.changed().into_iter().map(|name| (name.into(), part.terms[name].clone()));
            self.note_sent(part.policy, &sent.collect());
        }
        let before = WorkingCopies::read(&mut self.world, by.0);
        let entries = self.world.network.entries();

        let response = self.post(by, draft);
        self.findings.compare(STATUS, &response.text(), expected_status, response.status);
        if !response.is_success() {
            self.findings.compare(STATUS, "The entries", entries, self.world.network.entries());
            return drop(self.record(response));
        }

        let outcomes = items(&response.json["outcomes"]).to_vec();
        for part in &parts {
            let own =
                Vec::from_iter(outcomes.iter().filter(|outcome| outcome["policy"] == part.policy));
            self.check_outcomes(by, part, &own, &before);
            let new_entry = own
                .iter()
                .find(|outcome| outcome["field"].is_string() && outcome["entry"].is_string());
            let written =
                new_entry.map(|outcome| (text(&outcome["entry"]).to_owned(), part.terms.clone()));
            draft.written.entry(part.policy).or_default().extend(written);
        }

        let entries = self.world.network.entries();
        let retry = self.post(by, draft);
        self.findings.compare(RETRY, &retry.text(), entries, self.world.network.entries());

        self.has_needed_approval |= outcomes.iter().any(|outcome| outcome["pending"] == true);
        self.record(response);
        if let Some(Some((_, notes))) = self.responses.last_mut() {
            let kinds = Vec::from_iter(outcomes.iter().map(|outcome| text(&outcome["outcome"])));
            *notes += &format!(" {ANSWERED} {}", kinds.join(", "));
        }
    }

    fn post(&mut self, by: Actor, draft: &mut Draft) -> Response {
        let url =
            self.world.expect(by, "POST /v1/automerge/urls?network=true&edit=true", &Value::Null);
        let path = text(&url["submit"]).trim_start_matches("http://localhost");
        let line = format!("POST {path}&document={}&draft={}", draft.document, draft.name);
        self.world.request(by, &line, &[], draft.copy.save_after(&draft.base))
    }

    fn unwritten(&mut self, by: Actor, draft: &Draft, policy: &'static str) -> Unwritten {
        let history =
            self.world.find(by, &format!("/v1/events/{}/history?limit=1000", policy_uid(policy)));
        let has_arrived =
            |entry: &str| items(&history["edits"]).iter().any(|edit| edit["entry"] == entry);
        let submits = draft.written.get(policy).into_iter().flatten();
        let last = submits.rev().find(|(entry, _)| has_arrived(entry));

        Unwritten {
            policy,
            base: last.map_or(&draft.forked[policy]["terms"], |(_, terms)| terms).clone(),
            terms: Content::of(&draft.copy).json["policies"][policy]["terms"].take(),
            is_partly_written: last.is_some(),
            has_pending: self.world.find(by, &format!("/v1/policies/{policy}"))["changed"] == true,
        }
    }

    /// Exactly the unwritten fields have outcomes, and the working copy has each value that was written.
    fn check_outcomes(
        &mut self,
        by: Actor,
        part: &Unwritten,
        outcomes: &[&Value],
        before: &WorkingCopies,
    ) {
        let policy = part.policy;
        let changed = part.changed();
        let is_repeat = outcomes.iter().any(|outcome| outcome["outcome"] == "already_written");
        let is_unchanged = changed.is_empty() && part.base[REVIEW] == part.terms[REVIEW];
        self.findings.compare(
            OUTCOMES,
            "already_written",
            is_unchanged && part.is_partly_written,
            is_repeat,
        );

        let name_of = |outcome: &Value| {
            text(&outcome["field"]).split('/').nth(1).unwrap_or(REVIEW).to_owned()
        };
        let written =
            Vec::from_iter(outcomes.iter().filter(|outcome| outcome["outcome"] != "not_applied"));
        // A refusal of the whole policy may name only its cause.
        if written.iter().any(|outcome| outcome["field"].is_string()) {
            let mut named = BTreeSet::from_iter(outcomes.iter().map(|outcome| name_of(outcome)));
            named.remove(REVIEW);
            let expected = changed.iter().map(ToString::to_string).collect();
            self.findings.compare_sets(OUTCOMES, "The fields", &expected, &named);
        }

        let stored = Terms::of(&self.world.find(by, &format!("/v1/events/{}", policy_uid(policy))));
        let after = WorkingCopies::read(&mut self.world, by.0);
        self.written.check(&after, &mut self.findings);

        for outcome in written {
            let Some(path) = text(&outcome["field"]).strip_prefix("terms/") else { continue };
            let Some(name) = FIELDS.into_iter().find(|name| *name == path) else {
                let value = part.terms.pointer(&format!("/{path}")).cloned().unwrap_or_default();
                self.findings.compare(
                    Fault(Rule::WritesReadBack, INPUT),
                    path,
                    value,
                    stored.on(ORIGINAL, path),
                );
                continue;
            };

            let save = Save {
                input: INPUT,
                name,
                base: &passages::split(&part.base[name]),
                sent: &passages::split(&part.terms[name]),
                outcome: text(&outcome["outcome"]),
                level: self.world.level(by.0),
                // A change that takes effect at once must not put a pending passage in force.
                merges: outcome["pending"] == true || !part.has_pending,
                knows_rival: false,
            };
            save.check(
                [before, &after].map(|copies| copies.field(policy, name)),
                &mut self.findings,
            );
        }
    }
}
