//! A write without a base says if it overwrites another user's change, and only then. A proposal overwrites no adopted
//! value, unless it resends its author's own earlier one.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, User, policy_uid};
use crate::histories::world::{Response, World, items};

pub(crate) const SILENT: Fault =
    Fault(Rule::SurprisesAreReported, "another user's change is overwritten");
const FALSE_ALARM: Fault =
    Fault(Rule::SurprisesAreReported, "no other user's change is overwritten");

/// A working copy's values that never merge, by their paths in the history.
type Values = BTreeMap<String, Value>;

/// The value that each user last published in each field of each policy, and its entry.
#[derive(Default)]
pub(crate) struct LastValues(BTreeMap<(Actor, String, String), (Value, Value)>);

impl LastValues {
    /// `before` is the result of [`read`] before a publication without a base.
    pub(crate) fn check(
        &mut self,
        world: &mut World,
        (by, policy): (Actor, &str),
        before: &Values,
        response: &Response,
        findings: &mut Findings,
    ) {
        if !response.is_success() {
            return;
        }
        let (after, entry) = (read(world, by, policy), &response.json["entry"]);
        let replaced =
            Vec::from_iter(before.iter().filter(|(path, old)| after.get(*path) != Some(*old)));
        let (is_warned, key) = (!response.overwrites().is_empty(), |path: &str| {
            (by, policy.to_owned(), path.to_owned())
        });
        if is_warned || !replaced.is_empty() {
            let history = world.find(
                by.0.operator(),
                &format!("/v1/events/{}/history?limit=1000", policy_uid(policy)),
            );
            let earlier = Vec::from_iter(
                items(&history["edits"]).iter().take_while(|edit| edit["entry"] != *entry),
            );
            let person = (by.1 != User::Operator).then(|| by.1.name());
            let is_own = |edit: &Value| {
                edit["name"] == by.0.to_string() && edit["person"].as_str() == person.as_deref()
            };
            if is_warned && earlier.iter().all(|edit| is_own(edit) || edit["decision"].is_string())
            {
                findings.add(FALSE_ALARM, response.overwrites());
            }
            // A user without an earlier edit resends nothing, except that a whole record repeats a stay.
            let overwrites = response.overwrites();
            let is_about_proposal =
                |line: &str| line.starts_with("if approved") && !line.contains("Suspended");
            if !earlier.iter().any(|edit| is_own(edit)) && overwrites.lines().any(is_about_proposal)
            {
                findings.add(FALSE_ALARM, overwrites);
            }

            let view = world.find(by.0.operator(), &format!("/v1/policies/{policy}"));
            let is_adopted = |path: &str, value: &Value| {
                let mut versions = items(&view["approved"]).iter().chain([&view["adopted"]]);
                versions
                    .any(|version| version["content"].pointer(&format!("/{path}")) == Some(value))
            };
            // A rejection can bring back the user's own earlier value.
            let has_rejection = earlier.iter().any(|edit| edit["decision"] == "rejected");
            for (path, old) in replaced.into_iter().filter(|_| !is_warned) {
                let sets = |edit: &Value| items(&edit["fields"]).iter().any(|field| field == path);
                let is_foreign =
                    earlier.iter().rfind(|edit| is_own(edit) && sets(edit)).is_none_or(|own| {
                        self.0.get(&key(path)).is_some_and(|(value, entry)| {
                            own["entry"] == *entry && value != old && !has_rejection
                        })
                    });
                // An erasure of the history destroys the user's earlier value, so no office can recognize it.
                let is_resend = self.0.get(&key(path)).is_some_and(|(value, entry)| {
                    let is_in_history = earlier.iter().any(|edit| edit["entry"] == *entry);
                    is_in_history && after.get(path) == Some(value)
                });
                let is_proposal = is_adopted(path, old) && !is_resend;
                if is_foreign && !is_proposal {
                    findings.add(SILENT, format!("{path}: {old} -> {:?}", after.get(path)));
                }
            }
        }
        for (path, value) in after.into_iter().filter(|(path, new)| before.get(path) != Some(new)) {
            self.0.insert(key(&path), (value, entry.clone()));
        }
    }
}

/// A write-back names the values that its writer has seen.
pub(crate) fn with_base(response: &Response, findings: &mut Findings) {
    findings.compare(
        FALSE_ALARM,
        "The warnings of a write with a base",
        String::new(),
        response.overwrites(),
    );
}

pub(crate) fn read(world: &mut World, by: Actor, policy: &str) -> Values {
    let event = world.find(by.0.operator(), &format!("/v1/events/{}", policy_uid(policy)));
    let terms = ["start", "end", "payload/limit"].map(|name| format!("fasti:policy/{name}"));
    let days =
        event["fasti:policy"]["amendments"].as_object().into_iter().flat_map(|all| all.keys());
    let amended = days.flat_map(|day| {
        ["title", "limit"].map(|name| format!("fasti:policy/amendments/{day}/{name}"))
    });
    let paths = ["title", "status"].map(String::from).into_iter().chain(terms).chain(amended);
    let mut values = Values::from_iter(paths.filter_map(|path| {
        let value = event.pointer(&format!("/{path}"))?.clone();
        Some((path, value))
    }));
    // No user chose a policy's first status, or its ID as the title.
    values.retain(
        |path, value| if path == "status" { *value == "cancelled" } else { *value != policy },
    );
    values
}
