//! Steps that change a policy through the API.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Run;
use crate::histories::icalendar::zone;
use crate::histories::oracles::outcomes::Sent;
use crate::histories::oracles::{effects, quiet, read_back, surprises};
use crate::histories::step::{Actor, Fields, Format, Office, POLICIES, Row, policy_uid};
use crate::histories::views::{self, Snapshot, plain};
use crate::histories::world::{Response, day, items, text};

/// A request to change one policy.
struct Change<'a> {
    by: Actor,
    policy: &'a str,
    input: &'static str,
    /// Named as in a publication.
    fields: &'a Fields,
    /// The delivery that a write-back is based on, and the fields of its previous write-back.
    base: Option<(&'a Value, &'a Fields)>,
    /// Whether it starts or cancels the policy.
    sets_status: bool,
}

impl Run {
    pub(super) fn publish(&mut self, by: Actor, policy: &str, kind: &str, fields: &Fields) {
        let mut body = json!({ "type": kind, "payload": fields });
        body["payload"]["policy_id"] = json!(policy);
        self.texts.send(&policy_uid(policy), &body.to_string());
        body["time"] = json!(self.time.map(|time| time.to_string()));
        let sets_status = ["policy_start", "policy_cancel"].contains(&kind);
        let change = Change { by, policy, input: "a publication", fields, base: None, sets_status };
        let Some((before, after)) =
            self.change(&change, |run| run.write(by, "POST /v1/publish", &body))
        else {
            return;
        };
        if kind == "policy_cancel" {
            read_back::cancellation("a cancellation", policy, &after, &mut self.findings);
        }
        if before.is_adopted(policy) {
            self.undoable = Some((self.starts.len(), by, before));
        }
    }

    pub(super) fn write_back(&mut self, office: Office, policy: &str, age: usize, fields: &Fields) {
        let (uid, systems) = (policy_uid(policy), self.world.systems.clone());
        let mut systems = systems.borrow_mut();
        let webhooks = systems
            .webhooks
            .iter_mut()
            .filter(|webhook| (webhook.office, webhook.format) == (office, Format::Plain));
        let Some(record) = webhooks
            .filter_map(|webhook| webhook.records.get_mut(&uid)?.iter_mut().nth_back(age))
            .last()
        else {
            return;
        };
        let earlier = record.edits.replace(fields.clone()).unwrap_or_default();
        let delivery = record.body.clone();
        drop(systems);
        let mut body = json!({ "type": delivery["type"], "payload": delivery["payload"], "base": delivery["base"] });
        body["payload"].as_object_mut().unwrap().extend(fields.clone());
        body["time"] = json!(self.time.map(|time| time.to_string()));
        self.texts.send(&uid, &json!(fields).to_string());
        // A field that is returned as it was delivered is no edit.
        let mut changed = fields.clone();
        changed.retain(|name, value| delivery["payload"][name] != *value);
        let change = Change {
            by: office.operator(),
            policy,
            input: "a write-back",
            fields: &changed,
            base: Some((&delivery, &earlier)),
            sets_status: false,
        };
        self.change(&change, |run| run.write(change.by, "POST /v1/publish", &body));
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
            let response = run.world.request(by, line, &headers, file.clone());
            run.record(response)
        };
        // The generator changes one row at a time, but shrinking can merge editions.
        match &changed[..] {
            [(policy, fields)] => drop(self.change(
                &Change { by, policy, input: "an import", fields, base: None, sets_status: false },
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
        let response = self.world.request(by, &line, &headers, file.clone());
        let (response, after) = (self.record(response), Snapshot::take(&mut self.world, by.0));
        read_back::edition(row.policy, status, &response, [&before, &after], &mut self.findings);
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
        let start = patch
            .get("start")
            .and_then(day)
            .map(|day| ("start_date".to_owned(), json!(day.to_string())));
        let mut fields = Fields::from_iter(start);
        // The event keeps its length, so a new start moves the last day too.
        let old =
            plain(&views::terms(&mut self.world, by.0, policy, jiff::civil::Date::ZERO)["payload"]);
        if let (Some(new), Some(first), Some(last)) = (
            patch.get("start").and_then(day),
            old.get("start_date").and_then(day),
            old.get("end_date").and_then(day),
        ) {
            fields.insert("end_date".into(), json!((new + (last - first)).to_string()));
        }
        let change = Change {
            by,
            policy,
            input: "an edit of a policy's event",
            fields: &fields,
            base: None,
            sets_status: false,
        };
        let mut is_silent = false;
        self.change(&change, |run| {
            let response = run.write(by, &format!("{method} /v1/events/{uid}"), body);
            run.check_save(by, &uid, patch, &response);
            is_silent = response.is_silent();
            response
        });
        if is_silent {
            read_back::working_copy(
                &mut self.world,
                by,
                policy,
                change.input,
                patch,
                &mut self.findings,
            );
        }
    }

    pub(super) fn decide(&mut self, by: Actor, policy: &str, action: &str, body: &Value) {
        let before = Snapshot::take(&mut self.world, by.0);
        let compared =
            self.world.send(by, &format!("GET /v1/policies/{policy}/compare"), &Value::Null);
        let response = self.write(by, &format!("POST /v1/policies/{policy}/{action}"), body);
        if !response.is_success() {
            return read_back::refusal(body, &response, &mut self.findings);
        }
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&response.json, [&before, &after], &mut self.findings);
        if action == "approve" {
            effects::comparison(policy, &compared.json, &response.json, &mut self.findings);
        }
        if !response.is_silent() {
            return;
        }
        read_back::decision(&mut self.world, by, policy, action, &after, &mut self.findings);
        if action == "approve" {
            surprises::marks(policy, &before, &after, &mut self.findings);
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
        let response = self.write(by, &format!("POST /v1/policies/{policy}/{action}"), &body);
        if !response.is_success() {
            return read_back::refusal(&body, &response, &mut self.findings);
        }
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&response.json, [&before, &after], &mut self.findings);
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
        let response = self.write(by, "POST /v1/undo", &body);
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&response.json, [&before, &after], &mut self.findings);
        if !response.is_silent() {
            return;
        }
        if let Some((step, author, original)) = self.undoable.take()
            && (step, author, steps) == (first + 1, by, 1)
        {
            read_back::undo(&original, &after, &mut self.findings);
        }
        for policy in POLICIES {
            surprises::marks(policy, &before, &after, &mut self.findings);
        }
    }

    /// Checks a change. Returns the snapshots around it if it took effect with a plain success.
    fn change(
        &mut self,
        change: &Change<'_>,
        send: impl FnOnce(&mut Self) -> Response,
    ) -> Option<(Snapshot, Snapshot)> {
        let Change { by: Actor(office, _), policy, input, fields, base, .. } = *change;
        let before = Snapshot::take(&mut self.world, office);
        // A write-back corrects the terms that it was delivered.
        let delivered = base.map(|(delivery, _)| {
            zone().to_datetime(text(&delivery["time"]).parse().unwrap()).date()
        });
        let day = read_back::day_of(fields, delivered.unwrap_or(before.today));
        let is_dated = fields.contains_key("fasti:from");
        let read = |run: &mut Self| {
            let mut days = surprises::days_around(day, before.today).map(Some);
            days[..2].iter_mut().for_each(|earlier| *earlier = earlier.filter(|_| is_dated));
            days.map(|day| {
                day.map(|day| views::terms(&mut run.world, office, policy, day)).unwrap_or_default()
            })
        };
        let old = read(self);
        let (now, response) = (self.world.now(), send(self));
        if self.time.is_some() || base.is_some() {
            let mut fields = fields.clone();
            fields.extend(change.sets_status.then(|| ("fasti:status".into(), Value::Null)));
            let (time, has_base) = (self.time.map(|time| time.min(now)), base.is_some());
            let sent = Sent { by: change.by, policy, fields: &fields, time, has_base };
            let terms = views::terms(&mut self.world, office, policy, day);
            self.sent_times.check(&sent, &response, &terms, &mut self.findings);
        }
        let after = Snapshot::take(&mut self.world, office);
        effects::check(&response.json, [&before, &after], &mut self.findings);
        // An import says so in its list of changes.
        let mut changes = items(&response.json["changes"]).iter();
        if response.is_pending() || changes.any(|item| text(&item["reason"]).contains("approv")) {
            // The first warning of a pending change only says that it is pending.
            if items(&response.json["warnings"]).len() <= 1 {
                read_back::working_copy(
                    &mut self.world,
                    change.by,
                    policy,
                    input,
                    fields,
                    &mut self.findings,
                );
            }
            read_back::nothing_in_force(&before, &after, &mut self.findings);
            return None;
        }
        if !response.is_silent() {
            return None;
        }
        let new = read(self);
        read_back::terms(input, fields, &new[2], &mut self.findings);
        let old_terms = &plain(&old[2]["payload"]);
        // A second write-back of a delivery also names the fields that return to their delivered values.
        let mut named = fields.clone();
        if let Some((delivery, earlier)) = base {
            for name in earlier.keys() {
                named.entry(name).or_insert(delivery["payload"][name].clone());
            }
        }
        surprises::Write { policy, fields: &named, before: &before, after: &after, old_terms }
            .check(&mut self.findings);
        if is_dated && before.is_adopted(policy) {
            surprises::amendment(fields, base.is_some(), [old, new], &mut self.findings);
        }
        Some((before, after))
    }
}
