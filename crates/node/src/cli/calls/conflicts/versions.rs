//! The terms that result from each choice in a conflict about a policy's approval. Such a conflict is a pending change,
//! or a dispute between approvers.

use std::collections::BTreeSet;

use fasti_api::path_segment;
use fasti_base::error::Object;
use fasti_model::command::{ConflictKind, DatedPolicy, PolicyView};
use fasti_policy::differences;

use super::card::marked;
use super::listed::Conflict;
use crate::cli::client::Client;
use crate::cli::print::clean;

/// For each choice, a line for each term in which another choice differs. Empty for other conflicts, and if the policy
/// can no longer be read.
pub(super) fn terms(client: &Client, conflict: &Conflict) -> Vec<String> {
    let Some(dated) = policy_of(client, conflict) else { return Vec::new() };
    let keeps = conflict.choices.iter().map(|choice| choice.keep.as_str().unwrap_or_default());
    if conflict.kind.is(ConflictKind::Approval) {
        return keeps.map(|keep| of_change(&dated, keep == "approve")).collect();
    }
    let versions = Vec::from_iter(keeps.map(|keep| version(&dated.policy, keep)));
    versions
        .iter()
        .map(|own| own.map(|own| of_version(own, &versions)).unwrap_or_default())
        .collect()
}

fn policy_of(client: &Client, conflict: &Conflict) -> Option<DatedPolicy> {
    if !matches!(conflict.kind.known(), Some(ConflictKind::Approval | ConflictKind::Dispute)) {
        return None;
    }
    let path = format!("/v1/policies/{}", path_segment(&conflict.uid));
    let dated: DatedPolicy = client.fetch(&path).ok()?;
    // Another policy's ID can equal this event's UID.
    (dated.policy.uid == conflict.uid).then_some(dated)
}

/// The changed terms as they are after an approval, or else as they were before the change.
fn of_change(dated: &DatedPolicy, is_approved: bool) -> String {
    let lines = dated.changed_terms.iter().map(|term| match is_approved {
        true => line(&term.label, [&term.before, &term.after], 1),
        false => line(&term.label, [&term.before, &term.after], 0),
    });
    lines.collect()
}

/// The content that a choice keeps: an approved version, or the working copy for `approve`. `None` for a withdrawal.
fn version<'a>(policy: &'a PolicyView, keep: &str) -> Option<&'a Object> {
    match policy.approved.iter().find(|approved| approved.version == keep) {
        Some(approved) => Some(&approved.content),
        None if keep == "approve" => Some(&policy.content),
        None => None,
    }
}

/// The terms in which one version differs from any other, each once.
fn of_version(own: &Object, all: &[Option<&Object>]) -> String {
    let mut listed = BTreeSet::new();
    let mut out = String::new();
    for other in all.iter().flatten() {
        for term in differences(own, other) {
            if listed.insert((term.label.clone(), term.before.clone())) {
                out += &line(&term.label, [&term.before, &term.after], 0);
            }
        }
    }
    out
}

/// Shows the `nth` of two values, with the words marked in which they differ.
fn line(label: &str, values: [&str; 2], nth: usize) -> String {
    format!("{}: {}\n", clean(label), marked(&values, nth))
}
