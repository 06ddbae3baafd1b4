//! Only an edit of its field ends a conflict, and never unnoticed. A choice gives what its card showed, and an approval adopts no
//! undecided passage.

use serde_json::{Value, json};

use super::{Fault, Findings, Rule, read_back};
use crate::histories::passages::{self, LIST, ORIGINAL, TEXT, WorkingCopies};
use crate::histories::step::{Actor, Office};
use crate::histories::stored::{AMENDMENTS, FROM, STATUS, conflict_fields};
use crate::histories::views;
use crate::histories::world::{Response, World, day, items, text};

/// The code of a question about ending a conflict.
pub(super) const DISCARDED: &str = "change_discarded";

pub(crate) const UNNAMED: Fault = Fault(Rule::NothingElseChanges, "another field's conflict ends");
pub(crate) const UNNOTICED: Fault = Fault(Rule::NothingElseChanges, "a conflict ends unnoticed");
const UNDECIDED: Fault = Fault(Rule::RejectedTextStaysOut, "it is adopted before its decision");

/// The conflicts between edits that an office listed before a request.
pub(crate) struct Open(Vec<Value>);

impl Open {
    /// Empty unless the request is an ordinary edit.
    pub(crate) fn before(world: &mut World, office: Office, line: &str) -> Self {
        let is_edit = line.contains("/v1/publish") || line.contains("/v1/events/");
        Self(if is_edit { between_edits(world, office) } else { Vec::new() })
    }

    /// `request` is a publication, an event or a patch, or null for a deletion.
    pub(crate) fn check(
        self,
        world: &mut World,
        office: Office,
        request: &Value,
        response: &Response,
        findings: &mut Findings,
    ) {
        if self.0.is_empty() || response.has_confirmed(DISCARDED) {
            return;
        }
        let after = between_edits(world, office);
        // An amendment's conflict also ends when it has the earlier change, and a wider conflict can hide any other.
        let is_settled = |old: &&Value| {
            items(&old["choices"]).iter().any(|choice| choice["keep"] == "as-written")
                || after.iter().any(|new| {
                    new["id"] == old["id"] || new["uid"] == old["uid"] && new["kind"] != "field"
                })
        };
        let is_reported = response.warning_codes().contains(&"conflict");
        for ended in self.0.iter().filter(|old| !is_settled(old)) {
            if !names_field(request, ended) {
                findings.add(UNNAMED, ended.to_string());
            }
            if !is_reported {
                findings.add(UNNOTICED, ended.to_string());
            }
        }
    }
}

/// Whether a request writes the field of a conflict. Any edit decides whether a canceled event goes on.
fn names_field(request: &Value, conflict: &Value) -> bool {
    let path = text(&conflict["path"]);
    let Some(payload) = request["payload"].as_object() else {
        let first_segment = path.split('/').next().unwrap_or_default();
        return conflict["kind"] != "field" || request.get(first_segment).is_some();
    };

    let removes_amendment = payload.contains_key(AMENDMENTS) && path.contains("/amendments/");
    let is_named = |name: &str| match name {
        STATUS => true,
        AMENDMENTS => payload.contains_key(FROM),
        _ => payload.contains_key(name),
    };
    removes_amendment || conflict_fields(conflict).into_iter().any(is_named)
}

/// Needs the state right after a resolution.
pub(crate) fn check_choice(
    world: &mut World,
    by: Actor,
    conflict: &Value,
    keep: &Value,
    findings: &mut Findings,
) {
    let choice =
        items(&conflict["card"]["choices"]).iter().find(|choice| choice["keep"] == *keep).unwrap();
    let (fault, path) = (read_back::fault("a conflict's card"), text(&conflict["path"]));
    if choice.get("value").or(choice.get("days")).is_none() {
        return;
    }
    let event = world.find(by.0.operator(), &format!("/v1/events/{}", text(&conflict["uid"])));
    // A field that an amendment lacks has the value of an earlier period.
    let absent = (!path.contains("/amendments/")).then_some(&Value::Null);
    if let Some((shown, stored)) =
        choice.get("value").zip(event.pointer(&format!("/{path}")).or(absent))
    {
        findings.compare(fault, path, shown, stored);
    }
    if let Some(days) = choice.get("days") {
        let terms = &event["fasti:policy"];
        findings.compare(
            fault,
            "The days",
            [&days["first"], &days["last"]],
            [&terms["start"], &terms["end"]],
        );
    }
}

/// The passages that await a decision in a period before an amendment's, and that are adopted in the amendment.
pub(crate) fn undecided(
    world: &mut World,
    office: Office,
    policy: &str,
    change: &str,
) -> Vec<String> {
    let name = [TEXT, LIST].into_iter().find(|name| change.ends_with(name));
    let Some((from, name)) = day(&json!(change)).zip(name) else { return Vec::new() };
    let copies = WorkingCopies::read(world, office);
    let mut adopted =
        |day| passages::split(&views::terms(world, office, policy, day)["payload"][name]);
    let (later, mut found) = (adopted(from), Vec::new());
    for (day, working) in copies.field(policy, name).periods.range(ORIGINAL..from) {
        let own = adopted(*day);
        found.extend(
            working
                .iter()
                .filter(|passage| !own.contains(passage) && later.contains(passage))
                .cloned(),
        );
    }
    found
}

/// Compares the results of [`undecided`] around a separate decision.
pub(crate) fn check_order(before: &[String], after: &[String], findings: &mut Findings) {
    if let Some(passage) = after.iter().find(|passage| !before.contains(passage)) {
        findings.add(UNDECIDED, passage.clone());
    }
}

fn between_edits(world: &mut World, office: Office) -> Vec<Value> {
    let mut all = items(&world.get(office.operator(), "/v1/conflicts")["conflicts"]).to_vec();
    all.retain(|conflict| {
        ["field", "time", "cancelled", "occurrence"].contains(&text(&conflict["kind"]))
    });
    all
}
