//! Steps that change a policy through the API.

use std::collections::BTreeSet;

use jiff::civil::Date;
use serde_json::{Value, json};

use super::Run;
use crate::histories::icalendar::zone;
use crate::histories::oracles::adopted::{self, Outputs};
use crate::histories::oracles::conflicts;
use crate::histories::oracles::filters::{self, Publication};
use crate::histories::oracles::merges::Save;
use crate::histories::oracles::outcomes::{self, Sent};
use crate::histories::oracles::reasons::Reasoned;
use crate::histories::oracles::surprises::Act;
use crate::histories::oracles::times::LEAD_MAX;
use crate::histories::oracles::{
    effects, ordinary, quiet, read_back, refusals, requests, resends, stages, surprises,
};
use crate::histories::passages::{self, FIELDS, ORIGINAL, WorkingCopies};
use crate::histories::step::{Actor, Fields, Format, Office, POLICIES, Row, policy_uid};
use crate::histories::stored::{FROM, STATUS, STAY, Terms};
use crate::histories::systems::{Record, Webhook};
use crate::histories::views::{self, Snapshot, plain};
use crate::histories::world::{Response, day, items, text};

const IMPORT: &str = "an import";

/// A request to change one policy.
pub(super) struct Change<'a> {
    pub(super) by: Actor,
    pub(super) policy: &'a str,
    pub(super) input: &'static str,
    /// Named as in a publication.
    pub(super) fields: &'a Fields,
    pub(super) base: Option<Base<'a>>,
    /// Whether it starts or cancels the policy.
    pub(super) sets_status: bool,
    /// Whether the request itself has the policy as canceled.
    pub(super) says_canceled: bool,
}

/// The terms that a system or a client edited.
#[derive(Clone, Copy)]
pub(super) struct Base<'a> {
    /// The day on which it got them.
    pub(super) day: Date,
    pub(super) payload: &'a Value,
    /// The fields of the previous write-back of the same delivery.
    pub(super) earlier: &'a Fields,
}

/// A change that took effect.
pub(super) struct Applied {
    before: Snapshot,
    after: Snapshot,
    response: Response,
}

/// A record in a system: the number of its webhook, and its position among the policy's deliveries.
#[derive(Clone, Copy)]
pub(super) struct Received(usize, usize);

impl Run {
    pub(super) fn publish(&mut self, by: Actor, policy: &str, kind: &str, fields: &Fields) {
        let (uid, mut body) = (policy_uid(policy), json!({ "type": kind, "payload": fields }));
        body["payload"]["policy_id"] = json!(policy);
        self.note_sent(policy, fields);
        body["time"] = json!(self.time.map(|time| time.to_string()));
        let sets_status = ["policy_start", "policy_cancel"].contains(&kind);
        let says_canceled = kind == "policy_cancel";
        let change = Change {
            by,
            policy,
            input: "a publication",
            fields,
            base: None,
            sets_status,
            says_canceled,
        };
        let held = filters::newest_terms(&self.world, &uid);
        let send = |run: &mut Self| run.send_publication(by, policy, kind, fields, &body);
        let removed =
            fields.get("fasti:amendments").and_then(|days| days.as_object()?.keys().next());
        let applied = self.change(&change, |run| match removed {
            Some(day) => run.withdraw((by.0, policy), day.parse().ok(), send),
            None => send(run),
        });
        let Some(Applied { before, after, response }) = applied else { return };
        if kind == "policy_cancel" && !read_back::is_held_back(STATUS, &response) {
            read_back::cancellation("a cancellation", policy, &after, &mut self.findings);
        }
        if before.is_adopted(policy) && response.is_complete() {
            self.undoable = Some((self.starts.len(), by, before));
        }
        let has_filter = self.world.systems.borrow().webhooks.iter().any(Webhook::is_filtered);
        // A late or repeated publication can lose its type.
        if has_filter && self.is_undisturbed() && response.is_complete() {
            self.settle();
            let sent = Publication { office: by.0, kind, uid: &uid, before: &held };
            self.matches.add(&self.world, &sent, &mut self.findings);
        }
    }

    /// Sends a publication without a base, and compares it with its sender's earlier ones.
    fn send_publication(
        &mut self,
        by: Actor,
        policy: &str,
        kind: &str,
        fields: &Fields,
        body: &Value,
    ) -> Response {
        let has_time = self.time.is_some();
        let publication = resends::Publication { by, policy, kind, fields, has_time };
        let before = stages::read(&mut self.world, by.0, policy);
        let novelties = self.last_sent.novelties(&mut self.world, &publication);
        let is_ordinary =
            ordinary::is_publication(&mut self.world, &publication, &before, &novelties);

        let response = self.write_policy(by, policy, "POST /v1/publish", body);
        refusals::check_malformed(&publication, &before, &response, &mut self.findings);
        if is_ordinary {
            ordinary::check(&response, &mut self.findings);
        }
        if !response.is_success() {
            return response;
        }

        let after = stages::read(&mut self.world, by.0, policy);
        resends::check(&novelties, [&before, &after], &response, &mut self.findings);
        surprises::unless_confirmed(&response, &mut self.findings, |found| {
            surprises::other_fields(&publication, [&before, &after], found);
        });
        self.last_sent.add(&publication, &before);
        response
    }

    /// The record that one of the office's systems received `age` deliveries ago.
    pub(super) fn received(&self, office: Office, policy: &str, age: usize) -> Option<Received> {
        let systems = self.world.systems.borrow();
        systems.webhooks.iter().enumerate().rev().find_map(|(number, webhook)| {
            let position = webhook.records.get(&policy_uid(policy))?.len().checked_sub(age + 1)?;
            let is_plain = (webhook.office, webhook.format) == (office, Format::Plain);
            is_plain.then_some(Received(number, position))
        })
    }

    pub(super) fn record_of(&self, Received(number, position): Received, policy: &str) -> Record {
        self.world.systems.borrow().webhooks[number].records[&policy_uid(policy)][position].clone()
    }

    pub(super) fn write_back(&mut self, received: Received, policy: &str, fields: &Fields) {
        let (Received(number, position), record) = (received, self.record_of(received, policy));
        let (delivery, earlier) = (&record.body, record.edits.clone().unwrap_or_default());
        let by = self.world.systems.borrow().webhooks[number].office.operator();
        let mut body = json!({ "type": delivery["type"], "payload": delivery["payload"], "base": delivery["base"] });
        body["payload"].as_object_mut().unwrap().extend(fields.clone());
        body["time"] = json!(self.time.map(|time| time.to_string()));
        self.note_sent(policy, fields);
        self.last_sent.doubt(|sender| sender == by);
        // The fields of an earlier write-back return to their delivered values.
        earlier
            .keys()
            .for_each(|name| self.rejected.release(&delivery["payload"][name].to_string()));
        // A field that is returned as it was delivered is no edit.
        let mut changed = fields.clone();
        changed.retain(|name, value| delivery["payload"][name] != *value);

        let revised = Vec::from_iter(FIELDS.into_iter().filter(|name| changed.contains_key(*name)));
        let before = (!revised.is_empty()).then(|| WorkingCopies::read(&mut self.world, by.0));
        let has_pending = self.world.find(by, &format!("/v1/policies/{policy}"))["changed"] == true;
        // A value that also changed in Fasti reads back as a merge, which `Save` checks.
        for name in &revised {
            let base = passages::split(&record.held(name));
            let mut periods = before.as_ref().unwrap().field(policy, name).periods.values();
            if periods.any(|current| *current != base) {
                changed.shift_remove(*name);
            }
        }
        let day = zone().to_datetime(text(&delivery["time"]).parse().unwrap()).date();
        let base = Some(Base { day, payload: &delivery["payload"], earlier: &earlier });
        let change = Change {
            by,
            policy,
            input: "a write-back",
            fields: &changed,
            base,
            sets_status: false,
            says_canceled: delivery["type"] == "policy_cancel",
        };
        self.change(&change, |run| {
            let response = run.write_policy(by, policy, "POST /v1/publish", &body);
            if !response.is_success() {
                return response;
            }
            let mut systems = run.world.systems.borrow_mut();
            let records = systems.webhooks[number].records.get_mut(&policy_uid(policy)).unwrap();
            let sent_before =
                Vec::from_iter(records.iter().filter_map(|record| record.edits.clone()));
            records[position].edits = Some(fields.clone());
            drop(systems);
            let Some(before) = &before else { return response };
            let after = WorkingCopies::read(&mut run.world, by.0);
            run.written.check(&after, &mut run.findings);
            for name in revised {
                // The system has seen its record's amendments, so it replaces a value in one knowingly.
                let amended = fields
                    .get("fasti:from")
                    .and_then(|day| delivery["amendments"][text(day)].get(name));
                let held = amended
                    .filter(|_| !earlier.contains_key(name))
                    .cloned()
                    .unwrap_or_else(|| record.held(name));
                let [base, sent] = [&held, &fields[name]].map(passages::split);
                // An earlier write-back can supersede this one, and an amendment may have supplied the base.
                let merges = (response.is_pending() || !has_pending)
                    && earlier.is_empty()
                    && delivery["amendments"].is_null();
                let save = Save {
                    input: if fields.contains_key("fasti:from") {
                        "a dated write-back"
                    } else {
                        change.input
                    },
                    name,
                    base: &base,
                    sent: &sent,
                    outcome: response.outcome(name),
                    merges,
                    // A system knows its own pending value.
                    knows_rival: has_pending
                        && sent_before.iter().any(|sent| sent.contains_key(name))
                        && response.reason(name).contains("the same system had sent"),
                };
                save.check(
                    [before, &after].map(|side| side.field(policy, name)),
                    &mut run.findings,
                );
            }
            response
        });
    }

    pub(super) fn import(&mut self, by: Actor, rows: &[Row]) {
        let cells = |row: &Row| json!({ "title": row.title, "start_date": row.start.to_string(), "note": row.note });
        let lines = rows
            .iter()
            .map(|row| format!("{},{},{},{}\n", row.policy, row.title, row.start, row.note));
        let file = format!("policy_id,title,start_date,note\n{}", String::from_iter(lines));
        let (line, headers) =
            ("POST /v1/import/policies?source=register", [("content-type", "text/csv")]);
        let earlier = self.registers.insert(by.0, rows.to_vec()).unwrap_or_default();
        let mut changed = Vec::new();
        for row in rows {
            self.texts.send(&policy_uid(row.policy), &cells(row).to_string());
            let old =
                earlier.iter().find(|old| old.policy == row.policy).map(cells).unwrap_or_default();
            let mut fields = cells(row).as_object().unwrap().clone();
            fields.retain(|name, value| old[name] != *value);
            changed.extend((!fields.is_empty()).then_some((row.policy, fields)));
        }
        let send = |run: &mut Self| {
            let response = run.send_and_answer(by, line, |run, line| {
                run.world.request(by, line, &headers, file.clone())
            });
            // The clerk's next edition still has the changes of one that she gave up.
            if response.is_question() {
                run.registers.insert(by.0, earlier.clone());
            }
            run.record(response)
        };
        // The generator changes one row at a time, but shrinking can merge editions.
        match &changed[..] {
            [(policy, fields)] => drop(self.change(
                &Change {
                    by,
                    policy,
                    input: IMPORT,
                    fields,
                    base: None,
                    sets_status: false,
                    says_canceled: false,
                },
                send,
            )),
            _ => drop(send(self)),
        }
        quiet::echo(&mut self.world, "an unchanged reimport", &file, &mut self.findings, |world| {
            world.request(by, line, &headers, file.clone());
        });
    }

    /// The row repeats the title of an existing policy, so it matches that policy from any source.
    pub(super) fn import_edition(&mut self, by: Actor, row: &Row, status: &str, query: &str) {
        let terms = views::terms(&mut self.world, by.0, row.policy, row.start);
        let title = terms["payload"]["title"].as_str().unwrap_or(&row.title);
        let file = format!(
            "ID,Title,Effective,Status,note\n{},\"{title}\",{},{status},{}",
            row.policy, row.start, row.note
        );
        let (line, headers) =
            (format!("POST /v1/import/policies?{query}"), [("content-type", "text/csv")]);
        self.texts.send(
            &policy_uid(row.policy),
            &json!({ "title": title, "note": row.note }).to_string(),
        );
        let before = Snapshot::take(&mut self.world, by.0);
        let response = self.send_and_answer(by, &line, |run, line| {
            run.world.request(by, line, &headers, file.clone())
        });
        let (response, after) = (self.record(response), Snapshot::take(&mut self.world, by.0));
        read_back::edition(row.policy, status, &response, [&before, &after], &mut self.findings);
        self.check_surprises(by.0, &response, [&before, &after]);
        quiet::echo(&mut self.world, "an unchanged reimport", &file, &mut self.findings, |world| {
            world.request(by, &line, &headers, file.clone());
        });
    }

    /// An edit of the working copy changes the original terms.
    pub(super) fn edit_policy_event(
        &mut self,
        by: Actor,
        policy: &str,
        method: &str,
        body: &Value,
        patch: &Fields,
    ) {
        let uid = policy_uid(policy);
        self.texts.send(&uid, &body.to_string());
        self.written.add(patch);
        let start = patch
            .get("start")
            .and_then(day)
            .map(|day| ("start_date".to_owned(), json!(day.to_string())));
        let mut fields = Fields::from_iter(start);
        // The working copy keeps its length, so a new start moves the last day too.
        let old = Terms::of(&self.world.find(by, &format!("/v1/events/{uid}")));
        if let (Some(new), Some(first), Some(last)) =
            (patch.get("start").and_then(day), old.first_day(), day(&old.on(ORIGINAL, "end_date")))
        {
            fields.insert("end_date".into(), json!((new + (last - first)).to_string()));
        }
        let change = Change {
            by,
            policy,
            input: "an edit of a policy's event",
            fields: &fields,
            base: None,
            sets_status: false,
            says_canceled: body["status"] == "cancelled",
        };
        let mut applied = Fields::new();
        self.change(&change, |run| {
            let response = run.write(by, &format!("{method} /v1/events/{uid}"), body);
            run.check_save(by, &uid, patch, &response);
            if response.is_success() {
                applied = read_back::applied(patch, &response);
                // The start reads back as the first day.
                applied.shift_remove("start");
            }
            response
        });
        read_back::working_copy(
            &mut self.world,
            by,
            policy,
            change.input,
            &applied,
            &mut self.findings,
        );
    }

    pub(super) fn decide(&mut self, by: Actor, policy: &str, action: &str, body: &Value) {
        let before = Snapshot::take(&mut self.world, by.0);
        let outputs = Outputs::read(&mut self.world, by.0, policy, &before);
        let compared =
            self.world.send(by, &format!("GET /v1/policies/{policy}/compare"), &Value::Null);
        let is_unseen = action == "approve"
            && !self.reads_first
            && self.requests.has_several_unproposed(&mut self.world, by.0, policy);
        let response = self.send_decision(by, (policy, action), body, None);
        if !response.is_success() {
            return read_back::refusal(body, &response, &mut self.findings);
        }
        if is_unseen && !response.has_confirmed("unseen_changes") {
            self.findings.add(requests::UNSEEN, response.text());
        }
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
        if action == "approve" {
            effects::comparison(policy, &compared.json, &response.json, &mut self.findings);
        }
        read_back::decision(&mut self.world, by, policy, action, &after, &mut self.findings);

        let act =
            Act { policy, yesterday: self.yesterday.get(&by.0), before: &before, after: &after };
        surprises::unless_confirmed(&response, &mut self.findings, |found| {
            act.check_succession(found);
            act.check_other_deadlines(found);
            match action {
                "approve" => act.check_marks(found),
                "propose" => act.check_in_force(found),
                _ => {}
            }
        });

        match action {
            "propose" => {
                let sides = [outputs, Outputs::read(&mut self.world, by.0, policy, &after)];
                Outputs::compare(sides, policy, &mut self.findings);
            }
            "revoke" if after.is_adopted(policy) => {
                adopted::check_revocation(&after.policies[policy], &mut self.findings);
            }
            _ => {}
        }
    }

    pub(super) fn decide_one(&mut self, by: Actor, policy: &str, approves: bool, choice: usize) {
        let pending = |policy: &Value| {
            let changes = items(&policy["pending_changes"]).iter();
            BTreeSet::from_iter(changes.map(|change| text(&change["name"]).to_owned()))
        };
        let mut names = pending(&self.world.find(by, &format!("/v1/policies/{policy}")));
        let Some(name) = names.iter().cycle().nth(choice).cloned() else { return };
        let (action, body) = match approves {
            true => ("approve", json!({ "only": [name] })),
            false => ("reject", json!({ "only": [name], "reason": "No funds" })),
        };
        let before = Snapshot::take(&mut self.world, by.0);
        let undecided = conflicts::undecided(&mut self.world, by.0, policy, &name);
        let period = day(&json!(name)).unwrap_or(ORIGINAL);
        let response = self.send_decision(by, (policy, action), &body, Some(period));
        if !response.is_success() {
            return read_back::refusal(&body, &response, &mut self.findings);
        }
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
        self.check_surprises(by.0, &response, [&before, &after]);
        let adopted = conflicts::undecided(&mut self.world, by.0, policy, &name);
        conflicts::check_order(&undecided, &adopted, &mut self.findings);
        names.remove(&name);
        let (fault, subject) = (read_back::fault("a separate decision"), "What is still pending");
        self.findings.compare_sets(fault, subject, &names, &pending(&response.json));
        if !approves {
            read_back::nothing_in_force(&before, &after, &mut self.findings);
        }
    }

    pub(super) fn undo(&mut self, by: Actor, steps: usize) {
        let first = self.starts.len().saturating_sub(steps + 1);
        let body = json!({ "since": self.starts[first].to_string(), "until": self.world.now().to_string() });
        let before = Snapshot::take(&mut self.world, by.0);
        self.rejected.release_all();
        let response = self.write(by, "POST /v1/undo", &body);
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
        self.check_surprises(by.0, &response, [&before, &after]);
        if read_back::is_undo_complete(&response)
            && let Some((step, author, original)) = self.undoable.take()
            && (step, author, steps) == (first + 1, by, 1)
        {
            read_back::undo(&original, &after, &mut self.findings);
        }
    }

    /// Looks for the surprises of an act that has no fields, such as an undo or the approval of one change.
    pub(super) fn check_surprises(
        &mut self,
        office: Office,
        response: &Response,
        [before, after]: [&Snapshot; 2],
    ) {
        let yesterday = self.yesterday.get(&office);
        surprises::unless_confirmed(response, &mut self.findings, |found| {
            for policy in POLICIES {
                let act = Act { policy, yesterday, before, after };
                act.check_succession(found);
                act.check_marks(found);
            }
        });
    }

    /// `period` is that of the only change that the decision names.
    fn send_decision(
        &mut self,
        by: Actor,
        (policy, action): (&str, &str),
        body: &Value,
        period: Option<Date>,
    ) -> Response {
        if self.reads_first && action == "approve" {
            let shown = self.world.find(by, &format!("/v1/policies/{policy}"));
            self.etag = shown["etag"].as_str().map(String::from);
        }

        let line = format!("POST /v1/policies/{policy}/{action}");
        let send = |run: &mut Self| {
            run.with_stage_check(by.0, policy, action, |run| {
                run.write_policy(by, policy, &line, body)
            })
        };
        if action == "reject" {
            return self.withdraw((by.0, policy), period, send);
        }
        let response = send(self);
        self.rejected.check(&mut self.world, by.0, &mut self.findings);
        response
    }

    /// Sends a request, and checks the stage that it leaves.
    fn with_stage_check(
        &mut self,
        office: Office,
        policy: &str,
        act: &str,
        send: impl FnOnce(&mut Self) -> Response,
    ) -> Response {
        let before = stages::read(&mut self.world, office, policy);
        let response = send(self);
        if response.is_success() {
            let after = stages::read(&mut self.world, office, policy);
            stages::check_act(&before, act, &after, &mut self.findings);
        }
        response
    }

    /// Sends a request with the step's reason, if it has one.
    fn write_policy(&mut self, by: Actor, policy: &str, line: &str, body: &Value) -> Response {
        let Some(reason) = self.reason.take() else { return self.write(by, line, body) };
        let before = Reasoned::read(&mut self.world, by, policy, (line, body), &reason);
        let (mut line, mut body) = (line.to_owned(), body.clone());
        // The other decisions have no body.
        match ["publish", "approve", "reject"].iter().any(|route| line.ends_with(route)) {
            true => body["reason"] = json!(reason),
            false => line += &format!("?reason={}", reason.replace(' ', "%20")),
        }
        self.texts.send(&policy_uid(policy), &reason);
        let response = self.write(by, &line, &body);
        before.check(&mut self.world, &response, &mut self.findings);
        response
    }

    /// Tells the oracles about the text that a user is going to send.
    pub(super) fn note_sent(&mut self, policy: &str, fields: &Fields) {
        let text = json!(fields).to_string();
        self.texts.send(&policy_uid(policy), &text);
        self.rejected.release(&text);
        self.written.add(fields);
    }

    /// The entries in a policy's history.
    fn entries(&mut self, by: Actor, policy: &str) -> Vec<Value> {
        let path = format!("/v1/events/{}/history?limit=1000", policy_uid(policy));
        let history = self.world.find(by, &path);
        items(&history["edits"]).to_vec()
    }

    /// Checks a change, and returns it if it took effect.
    pub(super) fn change(
        &mut self,
        change: &Change<'_>,
        send: impl FnOnce(&mut Self) -> Response,
    ) -> Option<Applied> {
        let Change { by: Actor(office, _), policy, input, fields, base, .. } = *change;
        let before = Snapshot::take(&mut self.world, office);
        // A write-back corrects the terms that it was delivered.
        let day = read_back::day_of(fields, base.map_or(before.today, |base| base.day));
        let is_dated = fields.contains_key("fasti:from");
        let read = |run: &mut Self| {
            let mut days = surprises::days_around(day, before.today).map(Some);
            if !is_dated {
                days[0] = None;
            }
            days.map(|day| {
                day.map(|day| views::terms(&mut run.world, office, policy, day)).unwrap_or_default()
            })
        };
        let old = read(self);
        let outputs = Outputs::read(&mut self.world, office, policy, &before);
        let entries = &self.time.map(|_| self.entries(change.by, policy)).unwrap_or_default();
        let sentences = requests::sentences(&mut self.world, office, policy);
        let old_resource = stages::read(&mut self.world, office, policy);
        let now = self.world.now();
        let response = self.with_stage_check(office, policy, stages::EDIT, send);
        if !response.is_success() {
            let after = Snapshot::take(&mut self.world, office);
            effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
            return None;
        }
        let is_far_ahead = self.time > Some(now + LEAD_MAX);
        // Only a write-back applies with such a time.
        let must_be_refused = is_far_ahead && base.is_none();
        if must_be_refused || is_far_ahead != response.warnings().contains("ahead of") {
            self.findings.add(read_back::fault("a time that is ahead"), response.text());
        }
        if self.time.is_some() || base.is_some() {
            let mut fields = fields.clone();
            fields.extend(change.sets_status.then(|| ("fasti:status".into(), Value::Null)));
            let (time, has_base) =
                (if is_far_ahead { Some(now) } else { self.time }, base.is_some());
            let sent = Sent { by: change.by, policy, fields: &fields, time, has_base, entries };
            let terms = views::terms(&mut self.world, office, policy, day);
            self.sent_times.check(&sent, &response, &terms, &mut self.findings);
        }
        let after = Snapshot::take(&mut self.world, office);
        effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
        let resource = stages::read(&mut self.world, office, policy);
        let applied = match input {
            IMPORT => read_back::imported(
                &mut self.world,
                change.by,
                policy,
                [&old_resource, &resource],
                fields,
                &response,
            ),
            _ => read_back::applied(fields, &response),
        };
        if response.is_pending() || read_back::is_row_pending(&resource, &response) {
            read_back::working_copy(
                &mut self.world,
                change.by,
                policy,
                input,
                &applied,
                &mut self.findings,
            );
            read_back::nothing_in_force(&before, &after, &mut self.findings);
            let entry = &response.json["entry"];
            self.requests.add(&mut self.world, change.by, policy, entry, &sentences);
            let sides = [outputs, Outputs::read(&mut self.world, office, policy, &after)];
            Outputs::compare(sides, policy, &mut self.findings);
            return None;
        }
        let findings = &mut self.findings;
        outcomes::still_pending(&mut self.world, change.by, policy, fields, &response, findings);
        let new = read(self);

        // An upcoming policy shows the terms of its first day. A value for an earlier period reads back only there.
        let stored = Terms::of(&resource["content"]);
        let old_first_day = Terms::of(&old_resource["content"]).first_day().unwrap_or(day);
        let (mut hidden, mut shown) = (Fields::new(), Fields::new());
        for (name, value) in applied {
            let has_own_day = is_dated || (name == STAY && base.is_none());
            let period = if has_own_day { day } else { day.max(old_first_day) };
            let is_hidden = name == FROM || stored.is_amended_before_start(&name, period);
            let part = if is_hidden { &mut hidden } else { &mut shown };
            part.insert(name, value);
        }
        read_back::terms(input, &shown, &new[1], &mut self.findings);
        if hidden.keys().any(|name| name != FROM) {
            let findings = &mut self.findings;
            read_back::working_copy(&mut self.world, change.by, policy, input, &hidden, findings);
        }

        let old_terms = &plain(&old[1]["payload"]);
        // A second write-back of a delivery also names the fields that return to their delivered values.
        let mut named = fields.clone();
        if let Some(Base { payload, earlier, .. }) = base {
            for name in earlier.keys() {
                named.entry(name).or_insert(payload[name].clone());
            }
        }
        named.retain(|name, _| !read_back::is_held_back(name, &response));
        let act =
            Act { policy, yesterday: self.yesterday.get(&office), before: &before, after: &after };
        surprises::unless_confirmed(&response, &mut self.findings, |found| {
            surprises::Write {
                act,
                fields: &named,
                old_terms,
                says_canceled: change.says_canceled,
            }
            .check(found);
            if is_dated && before.is_adopted(policy) {
                surprises::amendment([&old, &new], found);
            }
        });
        Some(Applied { before, after, response })
    }
}
