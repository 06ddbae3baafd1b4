//! A client's copy equals the node's Automerge document, whose lists agree with the API. Neither has other users' drafts.

use std::collections::{BTreeMap, BTreeSet};

use automerge::AutoCommit;
use serde_json::{Value, json};

use super::erasure::markers;
use super::network_document::Served;
use super::{Fault, Findings, Rule};
use crate::histories::client::{Client, Content};
use crate::histories::step::{Actor, GUEST, Office, policy_uid};
use crate::histories::stored::{self, AMENDMENTS, DAYS, Terms};
use crate::histories::world::{World, items, text};

pub(crate) const COPY: Fault = Fault(Rule::OutputsAgree, "an Automerge client's copy");
pub(crate) const PENDING: Fault = Fault(Rule::OutputsAgree, "the document's pending fields");
pub(crate) const CONFLICTS: Fault = Fault(Rule::OutputsAgree, "the document's conflicts");
pub(crate) const VALUES: Fault = Fault(Rule::OutputsAgree, "the document's conflict values");
pub(crate) const REPLACED: Fault = Fault(Rule::OutputsAgree, "the document's URL after an erasure");
pub(crate) const LEAK: Fault =
    Fault(Rule::HiddenTextStaysHidden, "an unadopted edit in another document");

pub(crate) fn shared(world: &mut World, office: Office) -> AutoCommit {
    AutoCommit::load(&world.send(office.operator(), "GET /v1/automerge", &Value::Null).bytes)
        .unwrap()
}

/// The history of each document that an office serves, with the user of its branch.
pub(crate) fn histories(world: &mut World, office: Office) -> Vec<(Option<Actor>, Vec<u8>)> {
    let mut all = vec![(None, shared(world, office).save_nocompress())];
    let editors = Vec::from_iter(world.editing_urls.keys().copied().filter(|by| by.0 == office));
    all.extend(editors.into_iter().map(|by| (Some(by), Client::join(world, by).history())));
    all
}

/// A document as a text URL shows it: each policy has a description.
pub(crate) fn as_text(document: &Value) -> Value {
    let mut shown = document.clone();
    for policy in shown["policies"].as_object_mut().into_iter().flat_map(|all| all.values_mut()) {
        if policy["terms"]["description"].is_null() {
            policy["terms"]["description"] = json!("");
        }
    }
    shown
}

/// `copy` is that of a client that has just synced.
pub(crate) fn check_copy(by: Actor, mut copy: Content, shared: &Value, findings: &mut Findings) {
    let edits = copy.json.as_object_mut().and_then(|root| root.shift_remove("edits"));
    let subject = format!("The copy of {by}");
    findings.compare(COPY, &subject, shared, &copy.json);
    findings.compare(COPY, &format!("{subject} has several values"), Vec::new(), copy.conflicts);
    findings.compare(COPY, &subject, None, edits.as_ref().and_then(|edits| edits.get("stopped")));
}

/// `entry` is a policy in the document, `policy` its resource, and `conflicts` the office's list.
pub(crate) fn check_lists(
    entry: &Value,
    policy: &Value,
    conflicts: &[Value],
    findings: &mut Findings,
) {
    if entry.is_null() {
        return;
    }
    check_values(entry, policy, conflicts, findings);
    let subject =
        |name| format!("{name} of {}: {policy}\n  {}", policy["policy"], json!(conflicts));
    let mut compare = |fault, name, expected: BTreeSet<String>| {
        let mut listed = entry[name].clone();
        listed.as_array_mut().into_iter().for_each(|all| all.sort_by_key(Value::to_string));
        if listed != json!(expected) {
            findings.compare(fault, &subject(name), json!(expected), listed);
        }
    };
    let own = conflicts.iter().filter(|conflict| conflict["uid"] == policy["uid"]);
    compare(
        CONFLICTS,
        "conflicts",
        own.flat_map(stored::conflict_fields).map(Into::into).collect(),
    );
    // `changed` is false for a revoked policy, whose edits await approval only if they follow the revocation.
    let is_revoked = policy["changed"] == false && policy.get("adopted").is_some();
    let is_changed =
        policy["changed"] == true || is_revoked && !items(&entry["pending"]).is_empty();
    // In a dispute, the API does not say which of the approved versions applies.
    if items(&policy["approved"]).len() < 2 {
        let [adopted, working] = [adopted(policy), &policy["content"]].map(Terms::of);
        let pending = is_changed.then(|| adopted.differences(&working));
        compare(PENDING, "pending", pending.unwrap_or_default());
    }
}

/// `conflict_values` has every other value. This needs a policy of which no edit has needed approval.
pub(crate) fn check_all_values(
    entry: &Value,
    policy: &Value,
    conflicts: &[Value],
    findings: &mut Findings,
) {
    for (name, value) in other_values(policy, conflicts).filter(|_| !entry.is_null()) {
        if name != AMENDMENTS && !listed_values(entry).any(|listed| listed == (name, value)) {
            findings.add(VALUES, format!("{name} lacks {value}: {}", entry["conflict_values"]));
        }
    }
}

/// `conflict_values` has only the other values of open conflicts, and none of a pending field.
fn check_values(entry: &Value, policy: &Value, conflicts: &[Value], findings: &mut Findings) {
    let has_conflicts = !items(&entry["conflicts"]).is_empty();
    findings.compare(VALUES, "It exists", has_conflicts, entry.get("conflict_values").is_some());
    for (name, value) in listed_values(entry) {
        let is_in = |list: &str| items(&entry[list]).contains(&json!(name));
        // The API gives the sides of a conflict about days as an event's times.
        let is_other = DAYS.contains(&name) && *value != entry["terms"][name]
            || other_values(policy, conflicts).any(|other| other == (name, value));
        if !is_other || !is_in("conflicts") || is_in("pending") {
            findings.add(VALUES, format!("{name} has {value}: {}", json!(conflicts)));
        }
    }
}

/// The items of `conflict_values`, each with its field.
fn listed_values(entry: &Value) -> impl Iterator<Item = (&str, &Value)> {
    entry["conflict_values"].as_object().into_iter().flatten().flat_map(|(path, values)| {
        items(values).iter().map(move |value| (path.split('/').next().unwrap(), value))
    })
}

/// The values in a policy's conflicts that it does not show, each with its field.
fn other_values<'a>(
    policy: &'a Value,
    conflicts: &'a [Value],
) -> impl Iterator<Item = (&'a str, &'a Value)> {
    let own =
        conflicts.iter().filter(move |one| one["uid"] == policy["uid"] && one["kind"] == "field");
    own.flat_map(|conflict| {
        let (name, sides) =
            (stored::field_name(text(&conflict["path"])), items(&conflict["values"]));
        let others = sides.iter().filter(move |side| side["value"] != sides[0]["value"]);
        others.filter_map(move |side| Some((name?, &side["value"])))
    })
}

/// Each office's document.
pub(crate) struct Urls(pub(crate) [String; 3]);

impl Urls {
    pub(crate) fn read(world: &mut World) -> Self {
        Self(Office::ALL.map(|office| world.document_url(office)))
    }

    /// An erasure that concerns no policy replaces no document.
    pub(crate) fn check(&self, after: &Self, findings: &mut Findings) {
        let replaced =
            Office::ALL.into_iter().filter(|at| self.0[*at as usize] != after.0[*at as usize]);
        findings.compare(REPLACED, "The offices with a new one", Vec::new(), replaced.collect());
    }
}

/// The markers that clients have written and no office has adopted, each with its user and policy.
#[derive(Default)]
pub(crate) struct Unadopted(BTreeMap<String, (Actor, &'static str)>);

impl Unadopted {
    pub(crate) fn add(&mut self, by: Actor, policy: &'static str, [old, new]: &[Value; 2]) {
        let [old, new] = [old, new].map(|terms| markers(terms.to_string().as_bytes()));
        let own = (&new - &old).into_iter().filter(|marker| marker != GUEST);
        self.0.extend(own.map(|marker| (marker, (by, policy))));
    }

    /// Call it whenever a policy may have changed, because a later write can hide that a text was adopted.
    pub(crate) fn update(&mut self, world: &mut World) {
        for policy in BTreeSet::from_iter(self.0.values().map(|(_, policy)| *policy)) {
            for by in Office::ALL.map(Office::operator) {
                let found = world.find(by, &format!("/v1/policies/{}", policy_uid(policy)));
                let versions = json!([adopted(&found), found["approved"]]).to_string();
                let public = markers(versions.as_bytes());
                self.0.retain(|marker, _| !public.contains(marker));
            }
        }
    }

    pub(crate) fn check_office(
        &mut self,
        world: &mut World,
        office: Office,
        findings: &mut Findings,
    ) {
        self.update(world);
        if !self.0.is_empty() {
            for (user, history) in histories(world, office) {
                self.check(user, &history, findings);
            }
            if let Some(mut served) = Served::read(world, office) {
                self.check(None, &served.document.save_nocompress(), findings);
            }
        }
    }

    /// Without a `user`, the history is that of a shared document.
    pub(crate) fn check(&self, user: Option<Actor>, history: &[u8], findings: &mut Findings) {
        for marker in markers(history) {
            if let Some((by, _)) = self.0.get(&marker).filter(|(by, _)| Some(*by) != user) {
                findings.add(LEAK, format!("{marker} of {by} is in the document of {user:?}"));
            }
        }
    }
}

/// The version of a policy's resource that binds offices, or null.
pub(crate) fn adopted(policy: &Value) -> &Value {
    let is_draft = policy["terms"]["standing"] == "draft";
    let working = if is_draft { &Value::Null } else { &policy["content"] };
    let version = policy["approved"].get(0).or(policy.get("adopted"));
    version.map_or(working, |version| &version["content"])
}
