//! The part of a policy's record that [`fasti_policy::effects`] compares.
//!
//! A command takes a snapshot before and after its write, and tells the user the policy effects: what now differs, on which days
//! and at which offices. Only adopted terms bind an office. So a write that awaits approval reports the effects that its approval
//! would have. [`Named`] has the days and values that the request names, and a *surprise* is a warning about an effect beyond
//! those.
//!
//! For example, a user raises a policy's meal limit from June 1. If that needs no approval, the two snapshots' `adopted` facts are
//! compared. Otherwise those are equal, and the `pending` facts are compared. Each warning then starts with "if approved".

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_base::warning::Warning;
use fasti_model::report_rules::Ignoring;
use fasti_model::status_words::standing_words;
use fasti_policy::duties::Request;
use fasti_policy::effects::{Answers, Comparison, Detail, Effects, Facts, Named, Office, differs};
use fasti_policy::{self as policy, selection};
use fasti_replication::statement::Role;
use jiff::civil::Date;

use crate::approvals::substance;
use crate::rules::record::PolicyRecord;

/// Unlike a record, it owns its data, so that it outlasts a write or an erasure.
pub struct Snapshot {
    /// The state without the pending change.
    pub adopted: Facts,
    /// The state after an approval. `None` if that would change nothing.
    pub pending: Option<Facts>,
    /// Whether only editors may see the policy.
    pub is_draft: bool,
    /// Whether the policy is published or approved, and not revoked.
    is_adopted: bool,
}

impl Snapshot {
    /// `None` for an ordinary event.
    pub fn of(record: &PolicyRecord<'_>) -> Option<Self> {
        let working = record.working().event.object();
        let id = policy::id_in(&record.uid, working)?;
        let has_applied = record.lifecycle.was_adopted();
        let facts = |record: &PolicyRecord<'_>, content: &Object| Facts {
            id: id.to_owned(),
            content: record.scope.displayed(content).into_owned(),
            timeline: record.timeline().clone(),
            offices: offices(record, content),
            has_applied,
            words: standing_words(record.scope.rules.has_stages.then(|| record.stage())),
        };

        let adopted = match record.adopted() {
            Some(adopted) => facts(record, adopted.content()),
            // Its timeline binds on no day, so these terms have no effect.
            None => facts(record, working),
        };
        let is_adopted = record.stage().is_adopted();
        let is_pending = !is_adopted || record.is_edited();

        Some(Self {
            adopted,
            pending: is_pending.then(|| facts(&record.if_approved(), working)),
            is_draft: record.lifecycle.is_hidden(),
            is_adopted,
        })
    }

    /// The effects of a write, and its surprises. For a pending change, they are those of its approval.
    ///
    /// A side is `None` if the policy does not exist then. `yesterday` loads its adopted state without today's entries.
    pub fn compare(
        detail: Detail,
        [before, after]: [Option<&Self>; 2],
        named: &Named,
        today: Date,
        yesterday: impl FnOnce() -> Option<Facts>,
    ) -> (Effects, Vec<Warning>) {
        let pending = after.and_then(|after| after.pending.as_ref());
        if can_have_immediate_effects(before, after) {
            let old = before.map(|before| &before.adopted);
            let new = after.map(|after| &after.adopted);
            let comparison = Comparison::new(old, new, today);
            let effects = comparison.effects(detail);
            if pending.is_none() || !effects.effects.is_empty() {
                return (effects, comparison.surprises(named, yesterday));
            }
        }

        // Nothing changes at once, so compare the states that an approval would give.
        let old = before.map(|before| before.pending.as_ref().unwrap_or(&before.adopted));
        if let (Some(after), Some(old), Some(new)) = (after, old, pending)
            && after.is_adopted
            && only_reverts(&after.adopted, old, new)
        {
            return Default::default();
        }

        let comparison = Comparison::new(old, pending, today);
        // The approval will warn about the changes that a decision leaves pending.
        let warnings =
            if named.covers_all() { Vec::new() } else { comparison.surprises(named, yesterday) };
        let warnings = warnings.into_iter().map(|warning| warning.prefixed("if approved, "));
        (comparison.effects(detail).into_pending(), warnings.collect())
    }

    /// The state with the working copy's terms. A revoked version stays revoked.
    pub fn into_version(self) -> Facts {
        let Self { adopted, pending, .. } = self;
        let is_other =
            |facts: &Facts| !facts.has_applied || differs(&adopted.content, &facts.content);
        pending.filter(is_other).unwrap_or(adopted)
    }
}

/// Whether every part that a write changed has its adopted value again, so that an approval would not touch it.
fn only_reverts(adopted: &Facts, old: &Facts, new: &Facts) -> bool {
    let terms =
        |facts: &Facts| substance(&facts.content, Ignoring::ResponsesAndForm).unwrap_or_default();
    let new_terms = terms(new);

    let pending = selection::differences(&terms(adopted), &new_terms);
    let written = selection::differences(&terms(old), &new_terms);
    written.keys().all(|part| !pending.contains_key(part))
}

/// Whether a write can change anything without an approval.
fn can_have_immediate_effects(before: Option<&Snapshot>, after: Option<&Snapshot>) -> bool {
    let Some(Snapshot { adopted: after, .. }) = after else { return true };
    let Some(Snapshot { adopted: before, .. }) = before else { return after.has_applied };

    // Even a revoked policy has a past, which a successor can change.
    if before.has_applied || after.has_applied {
        return true;
    }

    // Refusing a first proposal cancels it at once. Any change of its terms awaits approval.
    let becomes_canceled = before.timeline.is_draft && !after.timeline.is_draft;
    becomes_canceled && !differs(&before.content, &after.content)
}

/// The member offices by name, with their answers to the policy's sign-off requests. Empty if the policy has no requests and
/// lists no offices. See [`Facts::offices`].
fn offices(record: &PolicyRecord<'_>, content: &Object) -> Vec<Office> {
    let requests = Request::all(content);
    let timeline = record.timeline();
    if requests.is_empty() && !timeline.lists_offices() {
        return Vec::new();
    }

    let includes = record.scope.includes;
    let log = record.scope.state.log;
    let mut offices: BTreeMap<OfficeIdentity, Office> = BTreeMap::new();
    for (key, member) in log.roster().removed().iter().chain(log.roster().members()) {
        // The scope may be a past state, in which a removed office was still a member.
        let is_member = member.admissions().any(includes)
            && !member.removals.values().any(|removal| includes(removal.at));
        if !is_member {
            continue;
        }

        let identity = log.roster().identity(key);
        let is_asked = !requests.is_empty() && timeline.ever_covers(&identity);
        let mut answers = Answers {
            is_auditor: member.roles == [Role::Auditor],
            added: if is_asked { record.added(&identity) } else { None },
            signed: BTreeMap::new(),
        };

        // Each request gets the day of the first sign-off that answers it.
        let sign_offs = record.sign_offs(identity, record.today);
        for sign_off in sign_offs.filter(|sign_off| sign_off.retraction.is_none()) {
            for request in requests.iter().filter(|request| record.answers(sign_off, request)) {
                let day = || record.scope.day_of(sign_off.at);
                answers.signed.entry(request.id.clone()).or_insert_with(day);
            }
        }
        offices.insert(identity, Office { identity, name: member.name.clone(), answers });
    }

    let mut offices = Vec::from_iter(offices.into_values());
    offices.sort_by(|a, b| a.name.cmp(&b.name));
    offices
}
