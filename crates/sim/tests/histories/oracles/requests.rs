//! Every request reaches an approver, and its author learns the result. No pending value is on nobody's list, and none ends
//! without its author's act or a notice.
//!
//! It follows titles, limits and days, which are replaced whole, and the sentences that an edit adds to a text. Such a
//! request lasts while any of its sentences does, or while the words that it changed in one of them stay.

use std::collections::BTreeSet;

use serde_json::Value;

use super::dead_ends::is_barred;
use super::{Fault, Findings, Rule};
use crate::histories::passages::{self, TEXT};
use crate::histories::prose;
use crate::histories::step::{Actor, Office, User, policy_uid};
use crate::histories::world::{World, items, text};

pub(crate) const UNLISTED: Fault = Fault(Rule::RolesHold, "a pending value is on nobody's list");
pub(crate) const UNTOLD: Fault = Fault(Rule::RolesHold, "a pending value ends without a notice");
pub(crate) const UNSEEN: Fault =
    Fault(Rule::NothingElseChanges, "an approval signs several unseen changes");

const FOLLOWED: [&str; 4] = ["/title", "/limit", "policy/start", "policy/end"];
const CORE_APPROVERS: [Actor; 2] =
    [Actor(Office::Core, User::Ann), Actor(Office::Core, User::Operator)];

/// The pending values whose result is not yet known.
#[derive(Clone, Default)]
pub(crate) struct Requests(pub(crate) Vec<Request>);

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) by: Actor,
    policy: String,
    /// The edit that wrote it.
    entry: Value,
    /// Its place in the policy's event.
    pointer: String,
    wanted: Wanted,
    /// The sentences of a generated document in which it changed words.
    rewordings: Vec<Rewording>,
}

/// Two versions of the sentence with one marker.
#[derive(Clone, Debug)]
struct Rewording {
    old: String,
    new: String,
}

#[derive(Clone, Debug)]
enum Wanted {
    Value(Value),
    /// The new sentences of a text, which later amendments inherit.
    Sentences(BTreeSet<String>),
}

/// Where an office shows a requested value.
enum Place {
    Adopted,
    WorkingCopy,
    /// In the conflict with this ID.
    Conflict(Value),
    Nowhere,
}

impl Requests {
    /// Notes the values of a user's edit that was just answered as pending. `known` is the earlier result of [`sentences`].
    pub(crate) fn add(
        &mut self,
        world: &mut World,
        by: Actor,
        policy: &str,
        entry: &Value,
        known: &BTreeSet<String>,
    ) {
        let view = world.find(by, &format!("/v1/policies/{policy}"));
        if by.1 == User::Operator || view["changed"] != true {
            return;
        }
        let history = history(world, by, policy, 3);
        let own = history.iter().filter(|edit| edit["entry"] == *entry && is_by(edit, by));

        for path in own.flat_map(|edit| items(&edit["fields"])) {
            let pointer = format!("/{}", text(path));
            let Some(value) = view["content"].pointer(&pointer) else { continue };
            let added = &sentences_in(value) - known;
            let rewordings = Rewording::between(known, &added);

            let wanted = if FOLLOWED.iter().any(|end| pointer.ends_with(end)) {
                Wanted::Value(value.clone())
            } else if is_text(&pointer) && !added.is_empty() {
                Wanted::Sentences(added)
            } else {
                continue;
            };
            self.0.push(Request {
                by,
                policy: policy.into(),
                entry: entry.clone(),
                pointer,
                wanted,
                rewordings,
            });
        }
    }

    /// Looks at each value where its author does, and stops following those that have a result.
    pub(crate) fn check_results(&mut self, world: &mut World, findings: &mut Findings) {
        self.0.retain(|request| match request.place(world, request.by.0) {
            Place::WorkingCopy | Place::Conflict(_) => true,
            Place::Adopted => false,
            Place::Nowhere => {
                let is_explained = request.has_notice(world)
                    || request.is_explained_by_history(world)
                    || request.keeps_its_words(world);
                if !is_explained {
                    findings.add(UNTOLD, format!("{request:?}"));
                }
                false
            }
        });
    }

    /// Whether a policy's working copy has the values of several edits, and no proposal has asked to approve them together.
    pub(crate) fn has_several_unproposed(
        &self,
        world: &mut World,
        office: Office,
        policy: &str,
    ) -> bool {
        let history = history(world, office.operator(), policy, 1000);
        let mut positions = BTreeSet::new();
        for request in self.0.iter().filter(|request| request.policy == policy) {
            if matches!(request.place(world, office), Place::WorkingCopy) {
                positions.extend(history.iter().position(|edit| edit["entry"] == request.entry));
            }
        }

        let Some(last) = positions.last() else { return false };
        positions.len() > 1 && history[*last..].iter().all(|edit| edit["decision"].is_null())
    }

    /// Needs connected offices. `approver` is a user who may approve.
    pub(crate) fn check_lists(&self, world: &mut World, approver: Actor, findings: &mut Findings) {
        for request in &self.0 {
            let view = world.find(approver, &format!("/v1/policies/{}", request.policy));
            // A revocation decides all requests.
            if view["state"] == "withdrawn" || view["terms"]["standing"] == "revoked" {
                continue;
            }
            let is_listed = match request.place(world, approver.0) {
                Place::Adopted | Place::Nowhere => true,
                Place::WorkingCopy => is_change_listed(world, approver, &request.policy),
                Place::Conflict(id) => duties(world, approver).iter().any(|duty| duty["id"] == id),
            };
            if !is_listed {
                let mut barred = vec![approver, approver.0.operator()];
                barred.extend(CORE_APPROVERS);
                barred.retain(|by| is_barred(world, *by, &request.policy));
                findings.add(UNLISTED, format!("{request:?}; four eyes bars {barred:?}"));
            }
        }
    }
}

impl Request {
    fn place(&self, world: &mut World, office: Office) -> Place {
        let view = world.find(office.operator(), &format!("/v1/policies/{}", self.policy));
        let has_value = |version: &Value| match &self.wanted {
            Wanted::Value(value) => version["content"].pointer(&self.pointer) == Some(value),
            Wanted::Sentences(own) => !own.is_disjoint(&sentences_of(version)),
        };
        if items(&view["approved"]).iter().chain([&view["adopted"]]).any(has_value) {
            return Place::Adopted;
        }
        if has_value(&view) {
            return if view["changed"] == true { Place::WorkingCopy } else { Place::Adopted };
        }

        let path = format!("/v1/conflicts?uid={}", policy_uid(&self.policy));
        let list = world.get(office.operator(), &path);
        let conflict =
            items(&list["conflicts"]).iter().find(|conflict| self.is_offered_in(conflict));
        conflict.map_or(Place::Nowhere, |conflict| Place::Conflict(conflict["id"].clone()))
    }

    fn is_offered_in(&self, conflict: &Value) -> bool {
        let value = match &self.wanted {
            Wanted::Value(value) => value,
            Wanted::Sentences(own) => {
                let mut sides = items(&conflict["values"]).iter();
                return sides.any(|side| !own.is_disjoint(&sentences_in(&side["value"])));
            }
        };
        items(&conflict["card"]["choices"]).iter().any(|choice| {
            let is_value = conflict["path"] == self.pointer[1..] && choice["value"] == *value;
            // A choice without days must not count as offering a cleared value.
            let days = [&choice["days"]["first"], &choice["days"]["last"]];
            is_value || (!value.is_null() && days.contains(&value))
        })
    }

    /// Whether another user has only changed other words of its sentence.
    fn keeps_its_words(&self, world: &mut World) -> bool {
        let current = sentences(world, self.by.0, &self.policy);
        let is_kept = |rewording: &Rewording| current.iter().any(|later| rewording.is_in(later));
        self.rewordings.iter().any(is_kept)
    }

    fn has_notice(&self, world: &mut World) -> bool {
        let all = duties(world, self.by);
        all.iter().any(|duty| duty["kind"] == "revise" && duty["subject"] == self.policy)
    }

    /// Whether the author has acted since, an erasure has destroyed the edit, or the value was approved in between.
    fn is_explained_by_history(&self, world: &mut World) -> bool {
        let history = history(world, self.by, &self.policy, 1000);
        let Some(position) = history.iter().position(|edit| edit["entry"] == self.entry) else {
            return true;
        };
        let adopts = |effect: &Value| match &self.wanted {
            Wanted::Value(value @ Value::String(_)) => effect["after"] == *value,
            Wanted::Value(value) => text(&effect["after"]) == value.to_string().as_str(),
            Wanted::Sentences(own) => !own.is_disjoint(&sentences_in(&effect["after"])),
        };
        history[position + 1..].iter().any(|later| match later["decision"].as_str() {
            Some("proposed") => false,
            _ if is_by(later, self.by) => true,
            Some("approved") => items(&later["effects"]).iter().any(adopts),
            _ => false,
        })
    }
}

impl Rewording {
    fn between(known: &BTreeSet<String>, added: &BTreeSet<String>) -> Vec<Self> {
        let mut found = Vec::new();
        for new in added {
            let Some(marker) = prose::identity(new) else { continue };
            let earlier = known.iter().filter(|old| prose::identity(old) == Some(marker));
            found.extend(earlier.map(|old| Self { old: old.clone(), new: new.clone() }));
        }
        found
    }

    /// Whether a later version of the sentence has each added or removed word as often as the new one.
    fn is_in(&self, later: &str) -> bool {
        let count = |text: &str, word: &str| text.split(' ').filter(|other| *other == word).count();
        let words = self.old.split(' ').chain(self.new.split(' '));
        let mut changed = words.filter(|word| count(&self.old, word) != count(&self.new, word));
        prose::identity(later) == prose::identity(&self.new)
            && changed.all(|word| count(later, word) == count(&self.new, word))
    }
}

/// The sentences in all periods of a policy's working copy.
pub(crate) fn sentences(world: &mut World, office: Office, policy: &str) -> BTreeSet<String> {
    sentences_of(&world.find(office.operator(), &format!("/v1/policies/{policy}")))
}

fn sentences_of(version: &Value) -> BTreeSet<String> {
    let event = &version["content"];
    let amendments = event["fasti:policy"]["amendments"].as_object().into_iter();
    let periods = amendments.flat_map(|all| all.values()).chain([event]);
    periods.flat_map(|fields| sentences_in(&fields[TEXT])).collect()
}

fn sentences_in(value: &Value) -> BTreeSet<String> {
    passages::split(value).iter().cloned().collect()
}

/// False for the copy of the text in the payload.
fn is_text(pointer: &str) -> bool {
    pointer.rsplit('/').next() == Some(TEXT) && !pointer.contains("/payload/")
}

fn is_by(edit: &Value, Actor(office, user): Actor) -> bool {
    edit["person"] == user.name() && edit["name"] == format!("{office:?}")
}

/// The last entries, oldest first.
fn history(world: &mut World, by: Actor, policy: &str, limit: usize) -> Vec<Value> {
    let path = format!("/v1/events/{}/history?limit={limit}", policy_uid(policy));
    items(&world.find(by.0.operator(), &path)["edits"]).to_vec()
}

/// Whether an approver has the duty to decide on a policy's working copy.
///
/// Four eyes bars the user after her own edit, and her office's token after one by its systems. Only if it bars both is the
/// duty left to Core, the other office that approves.
fn is_change_listed(world: &mut World, approver: Actor, policy: &str) -> bool {
    let local = [approver, approver.0.operator()];
    if local.iter().any(|by| has_duty_to_decide(world, *by, policy)) {
        return true;
    }

    let are_both_barred = local.iter().all(|by| is_barred(world, *by, policy));
    are_both_barred && CORE_APPROVERS.iter().any(|by| has_duty_to_decide(world, *by, policy))
}

fn has_duty_to_decide(world: &mut World, by: Actor, policy: &str) -> bool {
    duties(world, by).iter().any(|duty| {
        let is_request = duty["kind"] == "approve" && duty["subject"] == policy;
        is_request || duty["conflict"]["uid"] == policy_uid(policy)
    })
}

fn duties(world: &mut World, by: Actor) -> Vec<Value> {
    items(&world.get(by, "/v1/duties")["duties"]).to_vec()
}
