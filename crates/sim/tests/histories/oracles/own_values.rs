//! After the pause, a text document differs from the shared one by exactly its user's own pending values.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::answers::{Answered, FROM, REVIEW, Upload};
use super::{Fault, Findings, Rule};
use crate::histories::passages::{self, FIELDS};
use crate::histories::step::{Actor, policy_uid};
use crate::histories::stored::{MEETING, Terms};
use crate::histories::world::{World, items, text};

pub(crate) const HIDDEN: Fault = Fault(Rule::WritesReadBack, "a user's own pending value");
pub(crate) const FOREIGN: Fault =
    Fault(Rule::HiddenTextStaysHidden, "another user's pending value in a text document");
pub(crate) const DECIDED: Fault = Fault(Rule::OutputsAgree, "a decided value in a text document");

/// The user's last value of each field that they have proposed, by policy and name.
#[derive(Clone, Default)]
pub(crate) struct OwnValues(BTreeMap<&'static str, BTreeMap<String, Own>>);

#[derive(Clone, Default)]
struct Own {
    value: Value,
    /// The parts that the field had before the user's first edit.
    inherited: BTreeSet<String>,
    /// Whether a check since the last edit has found the policy not withdrawn.
    was_open: bool,
}

impl OwnValues {
    pub(crate) fn add(&mut self, upload: &Upload, answered: &Answered) {
        let pending = upload.outcomes(answered).filter(|outcome| outcome["pending"] == true);
        for outcome in pending.filter(|_| upload.terms()[FROM].is_null()) {
            let name = text(&outcome["field"]).split('/').next().unwrap();
            let fields = self.0.entry(upload.policy).or_default();
            let own = fields.entry(name.into()).or_insert_with(|| match upload.is_new() {
                true => Own::default(),
                false => Own { inherited: parts(name, &upload.base()[name]), ..Own::default() },
            });
            own.value.clone_from(&upload.terms()[name]);
            own.was_open = false;
        }
    }

    /// Checks the proposed fields in `copy`, and forgets the decided ones. Returns `shared` with the others.
    pub(crate) fn check(
        &mut self,
        world: &mut World,
        by: Actor,
        [copy, shared]: [&Value; 2],
        findings: &mut Findings,
    ) -> Value {
        let mut expected = shared.clone();
        for (&id, fields) in &mut self.0 {
            let [entry, public] = [copy, shared].map(|document| &document["policies"][id]);
            let policy = world.find(by, &format!("/v1/policies/{}", policy_uid(id)));
            // A proposal stays open after a concurrent revocation, although the API's standing is `cancelled`.
            // A document that saw only the revocation has already dropped the values.
            let is_first_proposal =
                policy["state"] == "proposed" && public.is_null() && policy["adopted"].is_null();
            let is_draft = policy["terms"]["standing"] == "draft"
                || is_first_proposal && entry["standing"] == "draft";
            let is_withdrawn = is_draft && policy["state"] == "withdrawn";
            let terms = Terms::of(&policy["content"]);
            let day = world.today().max(terms.first_day().unwrap_or(Date::MIN));
            fields.retain(|name, own| {
                let is_in = |list: &str| items(&public[list]).contains(&json!(name));
                own.was_open |= !is_withdrawn;
                let field = Field {
                    name,
                    own: &own.value,
                    inherited: &own.inherited,
                    shown: &entry["terms"][name],
                    adopted: &public["terms"][name],
                    working: &terms.on(day, name),
                    stored: terms
                        .values(name)
                        .into_iter()
                        .flat_map(|(_, value)| parts(name, value))
                        .collect(),
                    is_pending: is_draft || is_in("pending"),
                    is_withdrawn: is_withdrawn && own.was_open,
                    has_conflict: is_in("conflicts"),
                };
                if let Some(fault) = field.fault() {
                    findings.add(fault, format!("{id} in the copy of {by}: {field:#?}"));
                }
                // A text that another user has replaced is emptied, because an open editor still needs it.
                let is_emptied = is_draft && name == "description" && *field.shown == "";
                field.shown != field.adopted && !is_emptied
            });
            if fields.is_empty() {
                continue;
            }
            let wanted = &mut expected["policies"][id];
            if is_draft {
                *wanted = json!({
                    "standing": "draft", "terms": { "policy_id": id }, "pending": Vec::from_iter(fields.keys()),
                    "timeline": [], "meetings": [], "deadlines": [], "conflicts": [],
                });
                if entry["terms"]["description"] == "" {
                    wanted["terms"]["description"] = json!("");
                }
            }
            for name in fields.keys().map(String::as_str).chain([REVIEW]) {
                wanted["terms"][name] = entry["terms"][name].clone();
                if entry["terms"].get(name).is_none() {
                    wanted["terms"].as_object_mut().unwrap().shift_remove(name);
                }
            }
        }
        expected
    }
}

/// Today's values of a field that the user has proposed.
#[derive(Debug)]
struct Field<'a> {
    name: &'a str,
    own: &'a Value,
    inherited: &'a BTreeSet<String>,
    shown: &'a Value,
    adopted: &'a Value,
    working: &'a Value,
    /// The working copy's parts in all periods. A pending amendment can override a value that is still pending.
    stored: BTreeSet<String>,
    is_pending: bool,
    /// Whether the draft was withdrawn after the user's edit. It keeps its standing and its working copy.
    is_withdrawn: bool,
    has_conflict: bool,
}

impl Field<'_> {
    fn fault(&self) -> Option<Fault> {
        let values = [self.own, self.shown, self.adopted, self.working];
        let [own, shown, adopted, working] = values.map(|value| parts(self.name, value));
        let unadopted = &own - &adopted;
        let is_proposed = self.is_pending && !self.is_withdrawn && unadopted.is_subset(&working);
        // The value that loses a conflict can still be chosen.
        let is_open = self.has_conflict || (&shown - &adopted).is_subset(&self.stored);
        let faults = [
            (FOREIGN, !shown.is_subset(&(&own | &adopted))),
            (HIDDEN, is_proposed && own == working && shown != own),
            (HIDDEN, is_proposed && !(&unadopted - self.inherited).is_subset(&shown)),
            (DECIDED, self.shown != self.adopted && !(self.is_pending && is_open)),
        ];
        faults.into_iter().find_map(|(fault, applies)| applies.then_some(fault))
    }
}

/// A value's passages or members, or else the value itself. The node respells a meeting, but keeps its time.
fn parts(name: &str, value: &Value) -> BTreeSet<String> {
    match value {
        Value::Null => BTreeSet::new(),
        _ if FIELDS.contains(&name) => passages::split(value).iter().cloned().collect(),
        _ if name == MEETING => [value["time"].to_string()].into(),
        Value::Object(all) => all.iter().map(|(key, member)| format!("{key}: {member}")).collect(),
        _ => [value.to_string()].into(),
    }
}
