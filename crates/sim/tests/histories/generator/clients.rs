//! Edits in Automerge clients.

use serde_json::{Value, json};

use super::{Activity, Generator};
use crate::histories::oracles::answers::{FROM, INVALID_DAY, REVIEW};
use crate::histories::passages::{LIST, TEXT};
use crate::histories::step::{
    Actor, ClientEdit, Ending, Office, Operation, POLICIES, Session, Step, User, Writer,
};

pub(super) const ACTIVITIES: &[(u64, Activity)] = &[
    (5, Generator::edit_in_client),
    (5, Generator::edit_old_copy),
    (4, Generator::edit_own_edit),
    (2, Generator::add_in_client),
    (3, Generator::send_refused_edit),
];

/// The paths in the terms that clients edit. An amendment can change the first `DATED` ones.
const PATHS: [&str; 14] = [
    "title",
    "limit",
    TEXT,
    TEXT,
    LIST,
    "limits/meals",
    "limits/hotel",
    "limits",
    "fasti:meeting",
    "fasti:implement_by",
    "start_date",
    "end_date",
    "fasti:deadlines/Due one",
    "fasti:deadlines/Due two",
];
const DATED: usize = 10;

impl Generator {
    pub(super) fn session(&mut self, by: Actor) -> Session {
        let ending = if self.rng.chance(0.15) { Ending::AnswerDelayed } else { Ending::Answered };
        Session { by, is_stale: self.rng.chance(0.3), uses_text: self.rng.chance(0.4), ending }
    }

    /// Mostly a user who already has a client.
    pub(super) fn client_user(&mut self) -> Actor {
        if self.clients.is_empty() || self.rng.chance(0.3) {
            let by = self.editor();
            self.clients.push(by);
        }
        self.pick(&self.clients.clone())
    }

    /// One or several changes before a sync.
    fn edit_in_client(&mut self) {
        let (by, policy, mut directives) = (self.client_user(), self.policy(), self.directives());
        let pause = self.pick(&[1, 1, 60]);
        let mut paths = self.paths(&directives, 3);
        if pause > 1 {
            // These changes are separate writes, which the oracles can tell apart only by their fields.
            paths.sort_unstable();
            paths.dedup_by_key(|path| path.split('/').next());
            paths.retain(|path| !path.ends_with("_date"));
        } else if self.rng.chance(0.3) {
            paths.push(paths[0]);
        }
        let mut changes = vec![Vec::new()];
        for path in paths {
            changes.last_mut().unwrap().push(self.operation(path));
            changes.extend(self.rng.chance(0.5).then(Vec::new));
        }
        changes.retain(|operations| !operations.is_empty());
        changes.iter_mut().take(1).for_each(|first| first.append(&mut directives));
        let session = self.session(by);
        self.push_edit(ClientEdit { session, policy, changes, pause });
        self.maybe_approve(policy);
    }

    /// Another user changes the same fields after the client's last sync.
    fn edit_old_copy(&mut self) {
        let (by, policy, directives) = (self.client_user(), self.policy(), self.directives());
        let paths = self.paths(&directives, 2);
        self.steps.push(Step::SyncClient(by));
        let other = self.editor();
        if self.rng.chance(0.4) && other != by {
            let operations = self.operations(&paths, &directives);
            self.push_edit(Session::new(other).edit(policy, operations));
        } else if let [field @ (TEXT | LIST), ..] = paths[..] {
            self.push_revision(Writer::Publication(other), (policy, field), None);
        } else {
            let mut fields = json!({});
            *paths[0].split('/').fold(&mut fields, |map, key| &mut map[key]) = self.term(paths[0]);
            self.publish(policy, "policy_update", super::object(&fields));
        }
        match self.rng.below(8) {
            0 | 1 => self.wait(),
            2 => self.steps.push(Step::Isolate(by.0)),
            3 => self.amend(),
            _ => {}
        }
        let session = Session { is_stale: true, ..self.session(by) };
        let operations = self.operations(&paths, &directives);
        self.push_edit(session.edit(policy, operations));
    }

    /// A user edits the same fields again, while the first edit is pending or unanswered.
    fn edit_own_edit(&mut self) {
        let (by, policy, mut directives) = (self.client_user(), self.policy(), self.directives());
        directives.extend(self.rng.chance(0.5).then(|| Operation::set(REVIEW, "proposal")));
        let (paths, uses_text) = (self.paths(&directives, 2), self.rng.chance(0.5));
        for round in 0..self.rng.within([2, 3]) {
            let ending = self.pick(&[Ending::Answered, Ending::Answered, Ending::AnswerDelayed]);
            let operations = self.operations(&paths, &directives);
            let session = Session { by, is_stale: round > 0, uses_text, ending };
            self.push_edit(session.edit(policy, operations));
        }
        self.maybe_approve(policy);
    }

    /// If the copy has the policy, this replaces all of its terms.
    fn add_in_client(&mut self) {
        let (by, policy) = (self.client_user(), self.pick(&POLICIES));
        let mut terms = self.fields(&["title", "start_date", "limit"]);
        terms.extend(self.values_with_parts());
        if self.rng.chance(0.3) {
            terms.insert(REVIEW.into(), json!(self.pick(&["draft", "proposal"])));
        }
        if !self.policies.contains(&policy) {
            self.policies.push(policy);
        }
        let session = self.session(by);
        self.push_edit(session.edit(policy, vec![Operation::Add(terms)]));
        if session.ending == Ending::AnswerDelayed {
            let operations = self.operations(&["limit", TEXT], &[]);
            self.push_edit(Session { is_stale: true, ..Session::new(by) }.edit(policy, operations));
        }
    }

    fn send_refused_edit(&mut self) {
        let (by, policy) = (self.client_user(), self.policy());
        let (mut session, mut operations) = (self.session(by), self.operations(&["title"], &[]));
        let note = json!(self.text("Note"));
        let read_only =
            |path: &str, value| Operation::SetReadOnly(path.replace("ID", policy), value);
        match self.rng.below(10) {
            0 => operations.push(Operation::set("end_date", INVALID_DAY)),
            1 => {
                let changes = vec![operations, vec![Operation::set("end_date", INVALID_DAY)]];
                return self.push_edit(ClientEdit { session, policy, changes, pause: 1 });
            }
            2 | 3 => {
                session.by = Actor(self.pick(&Office::ALL), User::Bob);
                session.ending = Ending::Demoted;
            }
            4 => session.ending = Ending::Erased,
            5 => operations = vec![read_only("policies/ID", Value::Null)],
            6 => operations.push(Operation::set(self.pick(&["policy_id", "fasti:status"]), "Z")),
            _ => {
                let paths = ["today", "notes", "policies/ID/standing", "policies/ID/pending"];
                operations.push(read_only(self.pick(&paths), self.pick(&[note, Value::Null])));
            }
        }
        self.push_edit(session.edit(policy, operations));
    }

    /// Its time is absent, current, old or ahead.
    fn push_edit(&mut self, edit: ClientEdit) {
        let step = Step::EditInClient(edit);
        let age = self.pick(&[0, 0, 0, 0, 3600, 3600, 365 * 86_400, -200, -86_400]);
        self.steps.push(if self.rng.chance(0.25) {
            step
        } else {
            Step::Timed(age, Box::new(step))
        });
    }

    fn directives(&mut self) -> Vec<Operation> {
        let from = self.rng.chance(0.25).then(|| self.amendment_day().to_string());
        let review = self.rng.chance(0.15).then(|| Operation::set(REVIEW, "proposal"));
        from.map(|day| Operation::set(FROM, day)).into_iter().chain(review).collect()
    }

    fn paths(&mut self, directives: &[Operation], count_max: u64) -> Vec<&'static str> {
        let is_dated = matches!(directives.first(), Some(Operation::Set(name, _)) if name == FROM);
        let all = if is_dated { &PATHS[..DATED] } else { &PATHS[..] };
        (0..self.rng.within([1, count_max])).map(|_| self.pick(all)).collect()
    }

    pub(super) fn operations(
        &mut self,
        paths: &[&'static str],
        directives: &[Operation],
    ) -> Vec<Operation> {
        paths.iter().map(|path| self.operation(path)).chain(directives.iter().cloned()).collect()
    }

    fn operation(&mut self, path: &'static str) -> Operation {
        match path {
            _ if self.rng.chance(0.12) => Operation::set(path, Value::Null),
            TEXT if self.rng.chance(0.2) => Operation::set(path, self.value(TEXT)),
            TEXT | LIST => Operation::Revise(path, self.revisions(path)),
            _ => Operation::set(path, self.term(path)),
        }
    }

    fn term(&mut self, path: &str) -> Value {
        match path.split_once('/') {
            Some(("limits", _)) => self.value("limit"),
            Some(_) => json!(self.day(-3, 6).to_string()),
            None if path == "limits" => {
                json!({ "meals": self.value("limit"), "hotel": self.value("limit") })
            }
            None => self.value(path),
        }
    }
}
