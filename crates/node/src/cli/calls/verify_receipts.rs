//! `fasti report verify` for a short proof of receipt.
//!
//! The file comes from `fasti report --format receipts`. It has the signed entries that wrote or approved one policy's current
//! version, and each office's claims about them: that it received the entry, that its systems confirmed it, or that it signed off.
//! `withdrawals` are the entries that revoked the policy.

use std::io::Read;

use fasti_model::command::SignatureView;
use fasti_model::receipt_proof::{
    ClaimKind, ProvenEntry, ProvenReceipts, RECEIPT_PROOF_BYTES_MAX, ReceiptProof,
};
use serde_json::{Value, json};

use crate::cli::print::{Cell, card, cell, signer, time};

const NOT_PROVEN: [&str; 4] = [
    "that the list is complete, or that other offices lack the policy",
    "that the approval was valid, or that this version was in effect",
    "that each key was still a member when it signed",
    "that the times are right: each office states its own",
];

/// Reads the proof and verifies its signatures. Returns what it proves, and its withdrawals.
pub(super) fn check(source: impl Read) -> anyhow::Result<(ProvenReceipts, Vec<ProvenEntry>)> {
    let mut bytes = Vec::new();
    source.take(RECEIPT_PROOF_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    Ok(ReceiptProof::decode(&bytes)?.verify_with_withdrawals()?)
}

pub(super) fn facts(proven: &ProvenReceipts, withdrawals: &[ProvenEntry]) -> Value {
    let ProvenReceipts { network, uid, entries, key_replacements } = proven;
    let mut facts = json!({
        "network": network,
        "uid": uid,
        "entries": entries,
        "key_replacements": key_replacements,
        "not_proven": NOT_PROVEN,
    });
    if !withdrawals.is_empty() {
        facts["withdrawals"] = json!(withdrawals);
    }
    facts
}

/// `is_network_checked` says whether the caller named the expected network.
pub(super) fn text(
    name: &str,
    proven: &ProvenReceipts,
    withdrawals: &[ProvenEntry],
    is_network_checked: bool,
) -> String {
    let mut facts = vec![("network", cell(proven.network.to_string()))];
    if !is_network_checked {
        facts.push(("", cell("compare this ID with the one that you know")));
    }
    facts.push(("event", cell(&proven.uid)));
    for entry in &proven.entries {
        let content = Value::Object(entry.content.clone()).to_string();
        if let Some(version) = &entry.approved_version {
            facts.push(("approved", cell(format!("version {version} {}", signed(&entry.by)))));
            facts.push(("content", cell(content)));
        } else {
            facts.push(("edited", cell(signed(&entry.by))));
            facts.push(("fields set", cell(content)));
        }
        facts.extend(claim_rows(entry));
    }
    for withdrawal in withdrawals {
        facts.push(("REVOKED", cell(signed(&withdrawal.by))));
        facts.extend(claim_rows(withdrawal));
    }

    for new in &proven.key_replacements {
        facts.push((
            "new key",
            cell(format!("{} given to {} {}", new.key, new.name, signed(&new.by))),
        ));
    }
    facts.extend(NOT_PROVEN.map(|limit| ("not proven", cell(limit))));
    facts.push(("", cell("a bundle (--format bundle) proves validity and membership")));
    card(
        &format!("{name}: this content is signed by keys that were admitted to the network"),
        facts,
    )
}

fn claim_rows(entry: &ProvenEntry) -> impl Iterator<Item = (&'static str, Cell)> {
    entry.claims.iter().map(|claim| {
        let label = match claim.claim {
            ClaimKind::Received => "received",
            ClaimKind::Confirmed => "confirmed",
            ClaimKind::SignedOff => "signed off",
        };
        let note = claim.note.as_ref().map(|note| format!(": {note:?}")).unwrap_or_default();
        let removed = if claim.removed { " (this key was removed)" } else { "" };
        (label, cell(format!("{}{removed}{note}", signed(&claim.by))))
    })
}

/// Such as `by Ana (Denver) at 2024-04-01 09:00:00Z (key 1f2e3d4c5b6a7988)`.
fn signed(by: &SignatureView) -> String {
    let name = signer(&by.name, by.person.as_deref());
    let key = by.office.to_string();
    format!("by {name} at {} (key {key:.16})", time(by.time))
}
