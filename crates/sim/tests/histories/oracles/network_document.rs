//! Offices with the same entries have the same Automerge document, whose values and conflicts agree with the API.

use std::collections::{BTreeMap, BTreeSet};

use automerge::{AutoCommit, ChangeHash, ObjId, ObjType, ROOT, ReadDoc as _};
use serde_json::{Value, json};

use super::documents;
use super::{Fault, Findings, Rule};
use crate::histories::client::Content;
use crate::histories::step::{Office, POLICIES, policy_uid};
use crate::histories::stored::{self, AMENDMENTS, DAYS, STATUS, Terms};
use crate::histories::transcript;
use crate::histories::world::{World, items, text};

pub(crate) const HEADS: Fault = Fault(Rule::OutputsAgree, "the network document's ID and heads");
pub(crate) const VALUES: Fault = Fault(Rule::OutputsAgree, "the network document's values");
pub(crate) const RIVALS: Fault = Fault(Rule::OutputsAgree, "the network document's conflicts");
pub(crate) const MIX: Fault = Fault(Rule::OutputsAgree, "a missing merge in the network document");
pub(crate) const PAST: Fault = Fault(Rule::OutputsAgree, "the network document's past");

/// The document as one office serves it.
pub(crate) struct Served {
    pub(crate) url: String,
    pub(crate) document: AutoCommit,
}

/// For each URL, the merge of everything that any office has served under it, as a roaming client would have it.
#[derive(Default)]
pub(crate) struct Roaming {
    copies: BTreeMap<String, AutoCommit>,
    /// Whether any edit has needed an approval. The API's conflicts can then have values that were never adopted.
    pub(crate) has_unadopted_edits: bool,
}

/// A path in a policy, and a value that does not show there.
type Rival = (String, String);

impl Served {
    /// `None` while the office waits for the receipt of an erasure.
    pub(crate) fn read(world: &mut World, office: Office) -> Option<Self> {
        let (url, bytes) = world.saved_document(office)?;
        Some(Self { url, document: AutoCommit::load(&bytes).unwrap() })
    }

    pub(crate) fn identity(&mut self) -> (String, Vec<ChangeHash>) {
        (self.url.clone(), self.document.get_heads())
    }
}

impl Roaming {
    /// Reads an office's document at any time, even during a partition.
    pub(crate) fn visit(&mut self, world: &mut World, office: Office, findings: &mut Findings) {
        let Some(mut served) = Served::read(world, office) else { return };

        let content = Content::of(&served.document);
        transcript::add_document(office, &content.json);
        let mut mixes = content.conflicts;
        mixes.retain(|path| path.ends_with("/version") && path.matches('/').count() == 3);
        findings.compare(MIX, &format!("At {office}"), Vec::new(), mixes);
        findings.compare(VALUES, "Short strings that are whole", Vec::new(), content.immutable);

        let copy = self.copies.entry(served.url).or_default();
        if let Err(error) = copy.merge(&mut served.document) {
            findings.add(PAST, format!("The file of {office} does not merge: {error}"));
        }
    }

    /// Needs offices with the same entries.
    pub(crate) fn check(&mut self, world: &mut World, offices: &[Office], findings: &mut Findings) {
        let mut all = Vec::new();
        for office in offices {
            self.visit(world, *office, findings);
            all.push(Served::read(world, *office).map(|mut served| served.identity()));
        }

        let Some(mut served) = Served::read(world, offices[0]) else {
            return findings.add(HEADS, format!("{} serves nothing", offices[0]));
        };
        let expected = vec![Some(served.identity()); offices.len()];
        findings.compare(HEADS, &format!("At {offices:?}"), expected, all);

        // No change that a client once got under this URL may be missing now.
        let roaming = self.copies.get_mut(&served.url).unwrap().get_heads();
        findings.compare(PAST, "A roaming client's heads", served.document.get_heads(), roaming);

        let by = offices[0].operator();
        let conflicts = world.get(by, "/v1/conflicts");
        for id in POLICIES {
            let policy = world.find(by, &format!("/v1/policies/{}", policy_uid(id)));
            let entry = &Content::of(&served.document).json["policies"][id];
            check_values(entry, &policy, findings);

            if policy["stage"] == "approved" || !self.has_unadopted_edits {
                let rivals = rivals(&served.document, id);
                check_rivals(&rivals, &policy, items(&conflicts["conflicts"]), findings);
            }
        }
    }
}

/// `entry` is a policy in the document, and `policy` its resource.
pub(crate) fn check_values(entry: &Value, policy: &Value, findings: &mut Findings) {
    let subject = format!("{entry}\n  for {policy}");
    let is_adopted = ["published", "approved"].contains(&text(&policy["stage"]));
    let is_revoked = policy["stage"] == "revoked";

    // A revoked policy may never have been adopted, and the API then shows its last proposal.
    if is_revoked {
        let is_right = entry.is_null() || entry["status"] == "revoked";
        return findings.compare(VALUES, &subject, true, is_right);
    }
    findings.compare(VALUES, &subject, is_adopted, !entry.is_null());
    if entry.is_null() {
        return;
    }

    // In a dispute, the API does not say which of the approved versions applies.
    let mut versions = Vec::from_iter(items(&policy["approved"]).iter().map(|one| &one["content"]));
    versions.push(documents::adopted(policy));

    let shown = Terms::of_document(entry);
    let differences = versions.into_iter().map(|version| {
        // The document shows a missing description as an empty one.
        let mut version = version.clone();
        if version["description"] == "" {
            version["description"] = Value::Null;
        }
        shown.differences(&Terms::of(&version))
    });
    let smallest = differences.min_by_key(BTreeSet::len).unwrap();
    findings.compare(VALUES, &subject, BTreeSet::new(), smallest);
}

/// The API lists conflicts of the working copy, so they can be compared only while that is the adopted version.
pub(crate) fn check_rivals(
    rivals: &BTreeSet<Rival>,
    policy: &Value,
    conflicts: &[Value],
    findings: &mut Findings,
) {
    let subject = format!("The losing values of {}: {}", policy["uid"], json!(conflicts));
    if policy["stage"] == "approved" {
        return findings.compare_sets(RIVALS, &subject, &BTreeSet::new(), rivals);
    }
    let has_requests = ["proposed", "rejected"].iter().any(|list| !items(&policy[list]).is_empty());
    let was_reviewed = has_requests || policy["changed"] == true;
    if policy["state"] != "published" || !policy["superseded_by"].is_null() || was_reviewed {
        return;
    }

    let own = Vec::from_iter(conflicts.iter().filter(|conflict| conflict["uid"] == policy["uid"]));
    let open = BTreeSet::from_iter(own.iter().copied().flat_map(stored::conflict_fields));
    for (name, value) in rivals {
        if !open.contains(name.as_str()) {
            findings.add(RIVALS, format!("{subject}\n  {name} has {value} without a conflict"));
        }
    }

    for conflict in own.into_iter().filter(|conflict| conflict["kind"] == "field") {
        let Some(name) = stored::field_name(text(&conflict["path"])) else { continue };
        let sides = Vec::from_iter(items(&conflict["values"]).iter().map(|side| &side["value"]));

        // The document cannot show a removal, nor a clash between two periods, whose sides are different fields.
        let is_between_periods =
            items(&conflict["choices"]).iter().any(|one| one["keep"] == "as-written");
        if sides[0].is_null() || is_between_periods || [AMENDMENTS, STATUS].contains(&name) {
            continue;
        }
        for side in sides.iter().filter(|side| !side.is_null() && **side != sides[0]) {
            let value = if name == stored::MEETING { &side[0] } else { side };
            if !rivals.contains(&(name.to_owned(), sorted(value))) {
                findings.add(RIVALS, format!("{subject}\n  {name} lacks {value}: {rivals:?}"));
            }
        }
    }

    let has_other_day = rivals.iter().any(|(name, _)| DAYS.contains(&name.as_str()));
    let starts =
        conflicts.iter().filter(|one| one["uid"] == policy["uid"] && one["kind"] == "time");
    let starts = starts.flat_map(|conflict| items(&conflict["choices"]));
    let starts = BTreeSet::from_iter(starts.filter_map(|choice| text(&choice["keep"]).get(..10)));
    if starts.len() > 1 && !has_other_day {
        findings.add(RIVALS, format!("{subject}\n  no other day is listed"));
    }
}

/// The values that `getConflicts` has besides the shown ones, each with its field.
pub(crate) fn rivals(document: &AutoCommit, id: &str) -> BTreeSet<Rival> {
    let member = |map: &ObjId, key: &str| document.get(map, key).unwrap().map(|(_, id)| id);
    let mut found = BTreeSet::new();
    let Some(policy) = member(&member(&ROOT, "policies").unwrap(), id) else { return found };

    let amendments = member(&policy, "amendments").unwrap();
    let mut periods = vec![member(&policy, "terms").unwrap()];
    periods.extend(document.keys(&amendments).filter_map(|day| member(&amendments, &day)));

    for period in periods {
        for name in document.keys(&period) {
            collect_rivals(document, &period, &name, &name, &mut found);
        }
    }
    found
}

fn collect_rivals(
    document: &AutoCommit,
    map: &ObjId,
    key: &str,
    field: &str,
    found: &mut BTreeSet<Rival>,
) {
    let mut values = document.get_all(map, key).unwrap();
    let (_, shown) = values.pop().unwrap();
    for (value, id) in values {
        let json = match value {
            automerge::Value::Scalar(scalar) => json!(scalar),
            automerge::Value::Object(_) => Content::default().object(document, &id, ""),
        };
        found.insert((field.to_owned(), sorted(&json)));
    }

    if matches!(document.object_type(&shown), Ok(ObjType::Map)) {
        for inner in document.keys(&shown) {
            collect_rivals(document, &shown, &inner, field, found);
        }
    }
}

fn sorted(value: &Value) -> String {
    let mut value = value.clone();
    value.sort_all_objects();
    value.to_string()
}
