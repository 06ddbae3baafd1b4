//! Words the values that lost to another user's edit, for their authors' notices and for a policy's history.
//!
//! A [`Candidate`] is an edit that may have overruled such a value, and a [`Loser`] is the value. `rules::conflicts::overruled`
//! finds both.
//!
//! For example, Alice proposes a budget of 100, and Bob changes it to 200 before anyone approves. Alice then gets a notice with
//! both values, until she edits the policy again or the notice expires.

use std::collections::BTreeMap;

use fasti_base::actor::is_user_name;
use fasti_events::{event, merge};
use fasti_model::decisions::StatementKind;
use fasti_model::read_plan::EndedWork;
use fasti_model::{OverruledValue, Overruling, SignatureView};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::rules::adoption::{Scope, matching};
use fasti_state::rules::conflicts::overruled::{
    self, Candidate, Loser, Purpose, continued, is_same_user,
};
use fasti_state::rules::conflicts::{labels, nested};
use fasti_state::rules::history::signature;
use fasti_state::rules::record::{PolicyRecord, approval};
use jiff::ToSpan as _;
use serde_json::Value;

use super::cards::describe_value;

/// The number of days for which a notice is listed.
const LISTED_DAYS: i32 = 30;
/// The limit on the edits that are searched for notices, and on those before a page of history.
const EDITS_MAX: usize = 256;
/// The limit on the edits that are examined for one policy's notices, or for one page.
const EXAMINED_MAX: usize = 32;
/// The limit on the values that are listed for one edit.
const VALUES_MAX: usize = 50;
/// The length at which a value is cut off.
const VALUE_CHARS_MAX: usize = 200;

/// The recent edits that overruled users who have not edited the policy since, newest first. It repeats no notice of
/// a rejection, or of work that has `ended`.
pub fn notices(record: &PolicyRecord<'_>, ended: &[EndedWork]) -> Vec<Overruling> {
    let scope = record.scope;
    let all = scope.edits(&record.uid);
    let edits = &all[all.len().saturating_sub(EDITS_MAX)..];

    let oldest = record.today.saturating_sub(LISTED_DAYS.days());
    let is_recent = |at: Index| scope.day_of(at) >= oldest;
    if edits.len() < 2 || !edits.iter().copied().any(is_recent) {
        return Vec::new();
    }

    let mut by_edit = losers_by_edit(record, edits, is_recent);
    let mut notices = Vec::new();
    for &edit in edits.iter().rev() {
        let Some(mut losers) = by_edit.remove(&edit) else { continue };
        // An author who has edited the policy since has seen the result.
        let has_edited_since = |loser: &Loser| {
            let mut later = edits.iter().filter(|at| scope.precedes(edit, **at));
            later.any(|at| is_same_user(scope, *at, loser.edit))
        };
        losers.retain(|loser| needs_notice(record, loser) && !has_edited_since(loser));
        notices.extend(notice(record, edit, &losers, ended));
    }
    notices
}

/// The values that each recent one of these edits overruled.
fn losers_by_edit(
    record: &PolicyRecord<'_>,
    edits: &[Index],
    is_recent: impl Fn(Index) -> bool,
) -> BTreeMap<Index, Vec<Loser>> {
    let scope = record.scope;
    let mut candidates = overruled::candidates(scope, &record.uid, edits, Purpose::Notices);
    candidates.retain(|candidate| candidate.may_need_notice && is_recent(candidate.edit));

    let mut by_edit = continued::losers(record, edits);
    by_edit.retain(|edit, _| is_recent(*edit));

    // If both searches find a user's loss, the values that the candidate replaced take precedence.
    for candidate in candidates.iter().rev().take(EXAMINED_MAX) {
        let losers = by_edit.entry(candidate.edit).or_default();
        let mut replaced = overruled::by(scope, &record.uid, candidate);
        replaced.retain(|loser| needs_notice(record, loser));
        losers.retain(|loser| {
            replaced.iter().all(|other| !is_same_user(scope, other.edit, loser.edit))
        });
        losers.extend(replaced);
    }
    by_edit
}

/// The notice about one edit. `None` if it has no losers, or all their authors get another notice about it.
fn notice(
    record: &PolicyRecord<'_>,
    edit: Index,
    losers: &[Loser],
    ended: &[EndedWork],
) -> Option<Overruling> {
    let scope = record.scope;
    let mut values = describe(scope, &record.uid, losers);
    if values.is_empty() {
        return None;
    }

    let notified = already_notified(record, edit, ended);
    values.retain(|value| !notified.iter().any(|author| is_same_signer(author, &value.by)));
    if values.is_empty() {
        return None;
    }

    let reason = Annotation::read(scope.state.log.graph(), edit).reason;
    let reason = (!reason.is_empty()).then_some(reason);
    Some(Overruling { by: signature(scope.state.log, edit), reason, values })
}

/// The values that lost a conflict, for each entry of a page of history that ended one.
pub fn in_history(
    scope: Scope<'_>,
    uid: &str,
    page: &[Index],
) -> BTreeMap<Index, Vec<OverruledValue>> {
    let edits = scope.edits(uid);
    let Some(first) = edits.iter().position(|at| page.contains(at)) else { return BTreeMap::new() };
    let last = edits.iter().rposition(|at| page.contains(at)).unwrap_or(first);

    let mut candidates = overruled::candidates(
        scope,
        uid,
        &edits[first.saturating_sub(EDITS_MAX)..=last],
        Purpose::Page(page),
    );
    candidates.retain(|candidate| candidate.may_end_conflict);

    let mut found = BTreeMap::new();
    for candidate in candidates.into_iter().rev().take(EXAMINED_MAX) {
        let only_conflicts = Candidate { may_need_notice: false, ..candidate };
        let losers = overruled::by(scope, uid, &only_conflicts);
        found.insert(candidate.edit, describe(scope, uid, &losers));
    }
    found
}

/// The authors who learn of an edit as a discard, or as part of a rejection.
fn already_notified(
    record: &PolicyRecord<'_>,
    edit: Index,
    ended: &[EndedWork],
) -> Vec<SignatureView> {
    let by = signature(record.scope.state.log, edit);
    let discards = ended.iter().filter(|work| work.is_discarded && is_same_signer(&work.by, &by));
    let mut authors = Vec::from_iter(discards.flat_map(|work| work.authors.clone()));

    let mut rejections =
        matching(&record.statements, |kind| matches!(kind, StatementKind::Rejected { .. }));
    // A rejection is written with its revert, and with the correction of an approver who sends the request back.
    let graph = record.scope.state.log.graph();
    if let Some(rejection) = rejections.find(|at| graph.is_same_transaction(edit, *at)) {
        authors.extend(approval::refused(record, rejection).authors);
    }
    authors
}

fn is_same_signer(one: &SignatureView, other: &SignatureView) -> bool {
    one.office == other.office && one.person == other.person
}

fn needs_notice(record: &PolicyRecord<'_>, loser: &Loser) -> bool {
    // An undo, a later edit, or the opposite choice at another office can bring the change back.
    let working = event::flatten(record.working().event.object()).unwrap_or_default();
    let level = record.scope.state.log.levels().active();
    if loser.survives_in(level, &nested::whole_value(&working, &loser.path)) {
        return false;
    }

    // A program whose value took effect at once learns of the next one from its deliveries.
    let author = record.scope.state.log.person_of(loser.edit).unwrap_or_default();
    is_user_name(&author) || !record.published_edits().contains(&loser.edit)
}

fn describe(scope: Scope<'_>, uid: &str, losers: &[Loser]) -> Vec<OverruledValue> {
    let view = |loser: &Loser| {
        let [value, kept] = excerpts(loser);
        OverruledValue {
            label: labels::of_field(uid, &loser.path),
            field: labels::payload_field(uid, &loser.path),
            amendment: labels::amendment(&loser.path),
            by: signature(scope.state.log, loser.edit),
            value,
            kept,
        }
    };
    losers.iter().take(VALUES_MAX).map(view).collect()
}

/// The lost value and the kept one. Of two texts, only the passages that differ.
fn excerpts(Loser { path, value, kept, .. }: &Loser) -> [String; 2] {
    let passages =
        if value.is_string() { merge::passages(path, &[value, kept]) } else { Vec::new() };
    if passages.is_empty() {
        return [shortened(&describe_value(path, value)), shortened(&describe_value(path, kept))];
    }

    let excerpt = |side: usize| {
        let own = passages.iter().filter_map(|passage| passage.values[side].as_str());
        let text = Vec::from_iter(own.filter(|text| !text.is_empty())).join(" … ");
        if text.is_empty() { describe_value(path, &Value::Null) } else { shortened(&text) }
    };
    [excerpt(0), excerpt(1)]
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
