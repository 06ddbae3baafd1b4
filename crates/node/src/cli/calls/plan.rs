//! Prints the effect of a retention change or an erasure.

use fasti_core::command::{ErasurePlan, EventSample, KeepReason};

use crate::cli::calls::member::counted;
use crate::cli::print::clean;

/// `heading` introduces the erased events.
pub(crate) fn describe(plan: &ErasurePlan, heading: &str) -> String {
    let mut text = section(heading, &plan.erased);
    if !plan.approvals.is_empty() {
        text.push_str(&format!(
            "This voids the approvals, proposals and sign-offs of: {}\n",
            plan.approvals.join(", ")
        ));
    }
    for (reason, sample) in &plan.kept {
        text.push_str(&section(kept_heading(*reason), sample));
    }
    clean(&text)
}

pub(crate) fn section(heading: &str, sample: &EventSample) -> String {
    let mut text = format!("{heading}: {}\n", counted(sample.count, "event", "events"));
    for (uid, title) in &sample.examples {
        text.push_str(&format!("  {uid}  {title:?}\n"));
    }
    let more = sample.count.saturating_sub(sample.examples.len() as u64);
    if more > 0 {
        text.push_str(&format!("  and {more} more\n"));
    }
    text
}

fn kept_heading(reason: KeepReason) -> &'static str {
    match reason {
        KeepReason::Held => "Kept for a legal hold",
        KeepReason::InEffect => "Kept while the policy is in effect",
        KeepReason::Moved => "Kept after a recent move",
        KeepReason::Conflict => "Kept until a conflict is resolved",
        KeepReason::Supersedes => {
            "Kept until the superseded policy is revoked and its history is erased"
        }
        KeepReason::Private => "Private to another office, which applies the rules itself",
        KeepReason::ExpiresSoon => "Expiring within 30 days",
        KeepReason::Approved => {
            "Kept to preserve approvals and sign-offs (override with --void-approvals)"
        }
        KeepReason::Text => "Still named in text or UID (edit or erase the event, then repeat)",
        KeepReason::Unavailable => "Still named in entries that this node cannot rewrite",
    }
}
