//! One policy as a card of labeled facts, for `fasti policy show` and for the result of a decision.
//!
//! The facts include its stage, its standing at this office, and any pending change.

use fasti_model::command::{
    DatedPolicy, PolicyStage, PolicyView, SignatureView, StageView, TermsView,
};
use fasti_policy::Standing;
use serde_json::Value;

use crate::cli::calls::term_changes::{change_lines, pending_changes};
use crate::cli::client::read;
use crate::cli::print::{
    Cell, DRY_RUN, GREEN, PLAIN, RED, YELLOW, card, cell, effects, paragraphs, pretty, signer,
    styled, time, warnings,
};
use crate::cli::response::WriteNotes;

/// The output for a response with a policy: its card, and the effects of the decision that returned it, if any.
pub(super) fn shown(response: &Value, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(response));
    }
    warnings(response);
    let WriteNotes { dry_run, .. } = read(response)?;
    if dry_run {
        return Ok(effects(response)? + DRY_RUN);
    }

    let dated: DatedPolicy = read(response)?;
    let policy = &dated.policy;
    let status = dated.stage_view();
    let mut facts = vec![("stage", stage(status))];
    for (by, when) in signatures(policy) {
        facts.push(("signed", cell(format!("by {by} at {when}"))));
    }
    facts.extend(dated.terms.iter().flat_map(term_facts));
    facts.extend(review_facts(&dated, status.stage));
    facts.extend(change_facts(&dated));
    facts.extend(take_over_facts(&dated));
    facts.extend(successor_fact(&dated));
    facts.push(("policy", cell(&policy.policy)));
    facts.push(("etag", cell(&policy.etag)));
    Ok(card(title(policy, dated.terms.as_ref()), facts) + &effects(response)?)
}

/// Who has edited, proposed or rejected the policy, and the reasons that were given.
fn review_facts(dated: &DatedPolicy, stage: PolicyStage) -> Vec<(&'static str, Cell)> {
    let policy = &dated.policy;
    let mut facts = Vec::new();
    for by in &policy.changed_by {
        facts.push(("pending", cell(format!("edited by {}", signed(by)))));
    }
    for by in policy.proposed.iter().flat_map(|version| &version.by) {
        facts.push(("proposed", cell(format!("by {}", signed(by)))));
    }
    if let Some(by) = &dated.retracted_by {
        let text = format!("by {}, but the change is still pending", signed(by));
        facts.push(("retracted", styled(text, YELLOW)));
    }
    let subject = if stage.is_adopted() { "a change, " } else { "" };
    for rejection in &policy.rejected {
        let text = format!("{subject}by {}: {}", signed(&rejection.by), rejection.reason);
        facts.push(("rejected", cell(text)));
    }
    for given in &dated.reasons {
        let action = given.decision.map_or("edited", |decision| decision.word(given.withdrawal));
        facts
            .push(("reason", cell(format!("{action} by {}: {}", signed(&given.by), given.reason))));
    }
    facts
}

/// Such as `Ana (Denver) at 2024-04-01 09:00:00Z`.
fn signed(by: &SignatureView) -> String {
    format!("{} at {}", signer(&by.name, by.person.as_deref()), time(by.time))
}

/// The changes that await a decision.
fn change_facts(dated: &DatedPolicy) -> Vec<(&'static str, Cell)> {
    let mut facts = Vec::new();
    facts.extend(pending_changes(dated).into_iter().map(|change| ("changed", cell(change))));
    facts.extend(dated.collisions.iter().map(|text| ("if approved", styled(text, YELLOW))));
    for change in &dated.pending_changes {
        let authors = change.by.iter().map(|by| signer(&by.name, by.person.as_deref()));
        let mut text = format!("{} by {}", change.name, Vec::from_iter(authors).join("; "));
        if !change.after.is_empty() {
            text += &format!(", with or after {}", change.after.join(", "));
        }
        facts.push(("to decide", cell(text)));
    }
    facts.extend(since_proposal(dated).into_iter().map(|edit| ("edited", styled(edit, YELLOW))));
    facts
}

/// The other users' rejected edits, and the command that takes them over.
fn take_over_facts(dated: &DatedPolicy) -> Vec<(&'static str, Cell)> {
    let Some(offer) = &dated.take_over else { return Vec::new() };
    let PolicyView { policy, etag, .. } = &dated.policy;
    let authors = offer.authors.iter().map(|by| signer(&by.name, by.person.as_deref()));
    let authors = Vec::from_iter(authors).join("; ");

    let changes = change_lines(&offer.changes, "was").into_iter();
    let mut facts = Vec::from_iter(changes.map(|line| ("others changed", styled(line, YELLOW))));
    let command = format!("fasti policy propose {policy} --if-match {etag}");
    facts.push(("to take over", cell(format!("from {authors}, who can then approve: {command}"))));
    facts
}

fn successor_fact(dated: &DatedPolicy) -> Option<(&'static str, Cell)> {
    let successor = dated.policy.superseded_by.as_ref()?;
    let applies_here = dated
        .terms
        .as_ref()
        .is_none_or(|terms| terms.timeline.iter().any(|period| period.superseded_by.is_some()));
    Some(match applies_here {
        true => ("superseded by", cell(successor)),
        false => {
            ("successor", cell(format!("{successor}, which replaces it on no day at this office")))
        }
    })
}

pub(super) fn stage(view: StageView) -> Cell {
    let style = match view.stage {
        _ if view.disputed => RED,
        _ if view.pending => YELLOW,
        PolicyStage::Proposed => YELLOW,
        PolicyStage::Approved => GREEN,
        _ => PLAIN,
    };
    styled(view.to_string(), style)
}

/// The signers of the approval, each with the time.
pub(super) fn signatures(policy: &PolicyView) -> Vec<(String, String)> {
    let signers = policy.approved.iter().flat_map(|version| &version.by);
    signers.map(|by| (signer(&by.name, by.person.as_deref()), time(by.time))).collect()
}

/// The adopted title on the day of the terms. Only a policy without an adopted version shows its working copy's.
pub(crate) fn title<'a>(policy: &'a PolicyView, terms: Option<&'a TermsView>) -> &'a str {
    let adopted = terms
        .map(|terms| &terms.payload)
        .or(policy.approved.first().map(|approved| &approved.content));
    adopted.and_then(|fields| fields.get("title")?.as_str()).unwrap_or(&policy.title)
}

/// The standing, the fields and the timeline.
pub(super) fn term_facts(terms: &TermsView) -> Vec<(&str, Cell)> {
    let TermsView { standing, office, on, fields, notes, timeline, .. } = terms;
    let style = if *standing == Standing::InForce { GREEN } else { YELLOW };
    let words = terms.standing_words();
    let standing = words.of(*standing);
    let mut facts = vec![("standing", styled(format!("{standing} at {office} on {on}"), style))];
    facts.extend(fields.iter().map(|field| (field.label.as_str(), paragraphs(&field.text))));
    facts.extend(notes.iter().map(|note| ("note", styled(note, YELLOW))));
    facts.extend(timeline.iter().map(|period| ("timeline", cell(period.line(words)))));
    facts
}

fn since_proposal(policy: &DatedPolicy) -> Vec<String> {
    change_lines(&policy.changed_since_proposal, "proposed")
}
