//! Steps of Automerge clients.

use std::sync::Arc;

use serde_json::{Value, json};

use super::policies::{Base, Change};
use super::{ANSWERED, Run};
use crate::histories::client::{Client, Content};
use crate::histories::oracles::answers::{Answered, FROM, Policy, Upload};
use crate::histories::oracles::merges::Save;
use crate::histories::oracles::{documents, quiet, roles};
use crate::histories::passages::{self, FIELDS, WorkingCopies};
use crate::histories::step::{Actor, ClientEdit, Ending, Fields, Office, Session, policy_uid};
use crate::histories::stored::{Terms, at};
use crate::histories::world::{Response, day, items, text};

const INPUT: &str = "an Automerge edit";
/// A text document leaves an answered field alone for this long.
const PAUSE_SECONDS: u32 = 2;
/// The same for a refused value, once its user has disconnected.
const REFUSAL_SECONDS: u64 = 60;

impl Run {
    pub(super) fn use_text_urls(&mut self, office: Office) {
        self.world.text_offices.insert(office);
        self.world.editing_urls.retain(|by, _| by.0 != office);
        self.clients.retain(|by, _| by.0 != office);
    }

    /// A client that has nothing new to send writes nothing, and then equals the node.
    pub(super) fn sync_client(&mut self, by: Actor) {
        let mut client =
            self.clients.remove(&by).unwrap_or_else(|| Client::join(&mut self.world, by));
        let input = "a sync without new changes";
        quiet::echo(&mut self.world, input, &by.to_string(), &mut self.findings, |world| {
            client.sync(world);
        });
        self.check_copy(by, &mut client);
        self.clients.insert(by, client);
    }

    pub(super) fn edit_in_client(&mut self, edit: &ClientEdit) {
        let (Session { by, is_stale, uses_text, ending }, policy) = (edit.session, edit.policy);
        if !is_stale || !self.clients.get(&by).is_some_and(|old| old.is_current(&mut self.world)) {
            self.sync_client(by);
        }
        // Automerge has whole seconds, and zero for no time.
        self.time = self.time.map(|time| jiff::Timestamp::from_second(time.as_second()).unwrap());
        let (mut client, mut changes) = (self.clients[&by].clone(), Vec::new());
        for (index, operations) in edit.changes.iter().enumerate() {
            let age = (edit.changes.len() - 1 - index) as i64 * edit.pause;
            let time = self.time.map_or(0, |time| time.as_second() - age);
            changes.extend(client.change(policy, operations, uses_text, time));
        }
        if changes.is_empty() {
            return;
        }
        changes.iter().for_each(|change| self.unadopted.add(by, policy, &change.terms));
        // On a text URL, an edit wins whatever its time.
        self.time = self.time.filter(|_| !client.is_text);
        let (has_time, is_demoted) = (self.time.is_some(), ending == Ending::Demoted);
        let upload = Upload { has_time, is_demoted, ..Upload::new(by, policy, &client, changes) };
        self.note_sent(policy, &upload.fields());
        self.clients.insert(by, client.clone());

        if ending == Ending::Erased && !upload.is_new() {
            client.upload(&mut self.world);
            self.erase(&policy_uid(policy), false);
            if !client.is_current(&mut self.world) {
                return self.sync_client(by);
            }
        }
        if ending == Ending::Restarted {
            client.upload(&mut self.world);
            let storage = Arc::clone(&self.world.network.nodes[&by.0].storage);
            self.world.restart(by.0, storage);
        }
        if is_demoted {
            self.set_role(by, "reader");
            let response = self.world.send(by, "POST /v1/automerge/urls?edit=true", &Value::Null);
            self.findings.compare(roles::fault("a reader's URL"), "Status", 403, response.status);
        }
        self.send_changes(&upload, &mut client);
        if is_demoted {
            self.set_role(by, "editor");
        }
        if client.is_text {
            self.pause(&upload, &mut client);
        }
        let shared = self.check_copy(by, &mut client);
        let resource = self.world.find(by, &format!("/v1/policies/{policy}"));
        let conflicts = self.world.get(by, "/v1/conflicts");
        let (entry, conflicts) = (&shared["policies"][policy], items(&conflicts["conflicts"]));
        documents::check_lists(entry, &resource, conflicts, &mut self.findings);
        if !self.has_needed_approval
            && self.responses.iter().flatten().all(|(_, notes)| !notes.contains("pending"))
            && resource["changed"] == false
        {
            documents::check_all_values(entry, &resource, conflicts, &mut self.findings);
        }
        self.unadopted.check_office(&mut self.world, by.0, &mut self.findings);
        if ending == Ending::AnswerDelayed {
            // Users know their own values before the answer too.
            let waiting = self.clients.get_mut(&by).unwrap();
            (waiting.pending, waiting.own) = (client.pending, client.own);
        } else {
            self.clients.insert(by, client);
        }
    }

    /// Waits until the node updates the fields that the user has edited, and syncs.
    fn pause(&mut self, upload: &Upload, client: &mut Client) {
        let answers = upload.changes.iter().map(|change| &client.shown["edits"][&change.hash]);
        let mut outcomes = answers.flat_map(|answer| items(&answer["outcomes"]));
        if outcomes.any(|outcome| outcome["outcome"] == "not_applied") {
            self.world.skip(REFUSAL_SECONDS);
        }
        self.world.wait(PAUSE_SECONDS);
        client.sync(&mut self.world);
    }

    /// Has the oracles of writes check the changes as a write-back.
    fn send_changes(&mut self, upload: &Upload, client: &mut Client) {
        let (&Upload { by, policy, .. }, mut fields) = (upload, upload.fields());
        let before = Policy::read(&mut self.world, by, policy);
        let revised = Vec::from_iter(FIELDS.into_iter().filter(|name| fields.contains_key(*name)));
        let copies = (!revised.is_empty()).then(|| WorkingCopies::read(&mut self.world, by.0));
        let is_level_4 = self.world.is_level_4(by.0);
        let has_pending = self.world.find(by, &format!("/v1/policies/{policy}"))["changed"] == true;
        // A value that also changed in Fasti reads back as a merge, which `Save` checks.
        for name in revised.iter().filter(|_| is_level_4) {
            let base = passages::split(&upload.base()[name]);
            let mut periods = copies.as_ref().unwrap().field(policy, name).periods.values();
            if periods.any(|current| *current != base) {
                fields.shift_remove(*name);
            }
        }
        let base = Base { day: upload.today(), payload: upload.base(), earlier: &Fields::new() };
        let change = Change {
            by,
            policy,
            input: INPUT,
            fields: &fields,
            base: Some(base),
            sets_status: false,
        };
        self.change(&change, |run| {
            client.sync(&mut run.world);
            let answered = Answered::read(&mut run.world, upload, client, before);
            upload.check(&answered, &mut run.findings);
            note_pending(client, upload, &answered);
            let response = upload.response(&answered);
            if !response.is_success() {
                run.check_refusal(upload, &answered);
            } else if let Some(copies) = copies.filter(|_| !answered.before.event.is_null()) {
                // Below level 4, an amendment is stored as it was sent.
                let names =
                    revised.into_iter().filter(|_| is_level_4 || upload.terms()[FROM].is_null());
                let merges = is_level_4 && (response.is_pending() || !has_pending);
                run.check_merges((upload, &answered, &response), names, merges, &copies);
            }
            let response = run.record(response);
            if let Some(Some((_, notes))) = run.responses.last_mut() {
                let kinds = upload.outcomes(&answered).map(|one| text(&one["outcome"]));
                *notes += &format!(" {ANSWERED} {}", Vec::from_iter(kinds).join(", "));
            }
            response
        });
    }

    fn check_merges(
        &mut self,
        (upload, answered, response): (&Upload, &Answered, &Response),
        names: impl Iterator<Item = &'static str>,
        merges: bool,
        before: &WorkingCopies,
    ) {
        let after = WorkingCopies::read(&mut self.world, upload.by.0);
        self.written.check(&after, &mut self.findings);
        for name in names {
            let [base, sent] =
                [upload.base(), upload.terms()].map(|all| passages::split(&all[name]));
            let [current, _] = upload.values(answered, name);
            let is_known = upload.has_seen(answered, name)
                || upload.named_amendment().is_some()
                || upload.is_own_merge(name, &current);
            let save = Save {
                input: INPUT,
                name,
                base: &base,
                sent: &sent,
                outcome: response.outcome(name),
                level: self.world.level(upload.by.0),
                // An amendment may have supplied the base.
                merges: merges && upload.amendments().next().is_none(),
                knows_rival: is_known && passages::split(&current) != base,
            };
            let mut before = before.field(upload.policy, name).clone();
            // An amendment that takes effect at once starts from the adopted value, and not from a pending one.
            if let Some(from) = day(&upload.terms()[FROM]).filter(|_| !response.is_pending())
                && !answered.before.adopted.is_null()
            {
                let adopted = Terms::of(&answered.before.adopted).on(from, name);
                let is_own = |passage: &&String| base.contains(passage) && sent.contains(passage);
                let kept = passages::split(&adopted).iter().filter(is_own).cloned().collect();
                before.periods.entry(from).or_insert(kept);
            }
            save.check([&before, after.field(upload.policy, name)], &mut self.findings);
        }
    }

    fn check_refusal(&mut self, upload: &Upload, answered: &Answered) {
        let kind = if answered.before.event.is_null() { "policy_start" } else { "policy_update" };
        let mut body = json!({ "type": kind, "payload": upload.fields() });
        // The user's earlier edits of a new policy were refused, so the node gets all of its terms.
        if upload.is_new() && upload.terms().is_object() {
            body["payload"] = upload.terms().clone();
        }
        body["payload"]["policy_id"] = json!(upload.policy);
        let publication = self.world.send(upload.by, "POST /v1/publish?dry_run=true", &body);
        upload.check_refusal(answered, &publication, &mut self.findings);
    }

    /// Returns the shared document.
    fn check_copy(&mut self, by: Actor, client: &mut Client) -> Value {
        let shared = Content::of(&documents::shared(&mut self.world, by.0)).json;
        let copy = client.content();
        let public = if client.is_text { documents::as_text(&shared) } else { shared.clone() };
        let mut expected =
            client.own.check(&mut self.world, by, [&copy.json, &public], &mut self.findings);
        if client.is_text {
            expected = documents::as_text(&expected);
        }
        let immutable = copy.immutable.first().filter(|_| client.is_text);
        self.findings.compare(documents::COPY, "An immutable string", None, immutable);
        documents::check_copy(by, copy, &expected, &mut self.findings);
        shared
    }

    fn set_role(&mut self, Actor(office, user): Actor, role: &str) {
        let line = format!("PATCH /v1/users/{}", user.name());
        self.world.expect(office.operator(), &line, &json!({ "role": role }));
    }
}

/// A pending value is the user's own, and so is its merge with a value that they had seen.
fn note_pending(client: &mut Client, upload: &Upload, answered: &Answered) {
    if client.is_text {
        client.own.add(upload, answered);
    }
    for outcome in upload.outcomes(answered).filter(|outcome| outcome["pending"] == true) {
        let path = text(&outcome["field"]);
        let value = match upload.has_seen(answered, path) {
            true => upload.values(answered, path)[1].clone(),
            false => at(upload.terms(), path).clone(),
        };
        client
            .pending
            .insert([upload.policy, path, text(&outcome["from"])].map(String::from), value);
    }
}
