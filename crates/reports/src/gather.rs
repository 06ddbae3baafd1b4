//! Collects the inputs of a report or report bundle that is built off the core's thread.
//!
//! The [`Cut`] has the entries that the report covers. An erasure may have destroyed some of their bodies.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_model::evidence::{Bodies, Evidence, Question, Selection};
use fasti_replication::log::graph::Index;
use fasti_replication::notice::SignedNotice;
use fasti_replication::statement::{Statement, is_about_policy};
use fasti_state::State;
use fasti_state::calendars::acknowledgments::notice_time;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;

use crate::Cut;
use crate::subject::ReportedVersion;

/// Selects the entries, bodies and acknowledgments for a question, and signs the question with this office's key.
pub(crate) fn gather(state: State<'_>, cut: Cut, question: Question) -> Evidence {
    let State { log, calendars } = state;

    // `None` for a report on all policies.
    let uids = question.policy.as_deref().map(|id| {
        let found = crate::uids(state, &cut, Some(id));
        // A later removal may have cut off every edit that the policy had.
        if found.is_empty() { crate::uid_candidates(id).to_vec() } else { Vec::from_iter(found) }
    });

    let policies = calendars.approvals().policies().map(|(uid, _)| uid);
    let policies = policies.filter(|uid| uids.as_ref().is_none_or(|uids| uids.contains(uid)));
    let decisions = calendars.approvals().entries_for(policies);
    // A bundle must not disclose other events.
    let bodies = match &uids {
        Some(uids) => {
            let past = uids.iter().flat_map(|uid| history::entries(calendars, uid));
            Bodies::Listed(past.chain(decisions.iter().copied()).collect())
        }
        None if question.has_only_policies() => Bodies::OfPolicies,
        None => Bodies::All,
    };

    // The entries that the report's own replica replays.
    let membership = log.membership().statements().iter().map(|(at, _)| *at);
    let statements = membership
        .chain(log.levels().activations())
        .chain(log.erasures().all().iter().copied())
        .chain(calendars.approvals().four_eyes_settings())
        .chain(calendars.settings().entries())
        .chain(decisions)
        .collect();

    let notices = acknowledgments(state, &cut, uids.as_deref());
    let selection = Selection { inside: cut.inside, length: log.graph().len(), bodies, statements };
    Evidence::new(question, selection, notices, &log.writer().signer)
}

/// Refuses a bundle that would lack a body for which it contains no erasure.
pub(crate) fn check_bodies(state: State<'_>, evidence: &Evidence) -> Result<(), CommandError> {
    let State { log, calendars } = state;
    let graph = log.graph();
    let Selection { inside, bodies, .. } = &evidence.selection;
    let is_needed = |at: &Index| match bodies {
        Bodies::Listed(listed) => graph.is_in(*at, inside) && listed.contains(at),
        // Without its body, any edit may be a policy's.
        Bodies::All | Bodies::OfPolicies => graph.is_in(*at, inside),
    };
    if log.erasures().missing().iter().any(is_needed) {
        let problem = "this node is still fetching some of the entries; try again later";
        return Err(CommandError::Unavailable(problem.into()));
    }

    // An erased edit has lost its UID, but a receipt names an entry of each erased policy.
    let shows_policy = |at: &Index| {
        is_about_policy(graph.node(*at).kind) || !calendars.receipts().naming_at_all(*at).is_empty()
    };

    // An erasure after the cut may have destroyed bodies inside it. Only an erasure inside the cut accounts for a missing body.
    for erasure in log.erasures().all().iter().filter(|at| !graph.is_in(**at, inside)) {
        let Some(Statement::Erase(erase)) = log.statement(*erasure) else { continue };
        for subject in &erase.events {
            let past = calendars.documents().past(subject);
            if matches!(bodies, Bodies::OfPolicies) && !past.iter().any(shows_policy) {
                continue;
            }

            let mut inner_erasures = calendars.documents().erased_by(subject);
            inner_erasures.retain(|at| graph.is_in(*at, inside));
            // An erasure cannot account for an entry that was written after it.
            let is_lost = |at: &Index| {
                inner_erasures.iter().all(|inner| graph.is_ancestor(*inner, &[*at]))
                    && graph.body(*at).is_none()
            };
            if past.iter().filter(|at| is_needed(at)).any(is_lost) {
                let problem = "events were erased after that point; ask for a later one, or for a policy that was not erased";
                return Err(invalid("as_of", problem));
            }
        }
    }
    Ok(())
}

/// Sorted by office and time.
fn acknowledgments(state: State<'_>, cut: &Cut, uids: Option<&[String]>) -> Vec<SignedNotice> {
    let Some(until) = cut.until else { return Vec::new() };
    let graph = state.log.graph();
    let kept = state.calendars.acknowledgments();
    let keys = state.log.roster().offices();
    let notices: Vec<SignedNotice> = match uids {
        None => keys.flat_map(|key| kept.until(key, until)).collect(),
        Some(uids) => {
            // Each office's first acknowledgment of each reported entry.
            let entries = reported_entries(state, cut, uids);
            let first =
                |key| entries.iter().filter_map(move |at| kept.first_covering(graph, key, *at));
            keys.flat_map(first).filter(|notice| notice_time(notice) <= until).collect()
        }
    };

    let sorted: BTreeMap<_, _> =
        notices.into_iter().map(|notice| ((notice.office, notice.counter), notice)).collect();
    sorted.into_values().collect()
}

/// The entries of these policies for which a report shows who received them.
fn reported_entries(state: State<'_>, cut: &Cut, uids: &[String]) -> BTreeSet<Index> {
    let is_inside = |at| cut.has(state.log.graph(), at);
    let mut entries = BTreeSet::new();
    for uid in uids {
        let scope = Scope { includes: &is_inside, ..Scope::now(state) };
        let record = PolicyRecord::at(scope, uid, state.calendars.today());
        let versions = record.versions().listed.iter();
        entries.extend(versions.flat_map(|version| version.sources.concat()));
        entries.extend(ReportedVersion::of(&record).sources.concat());
    }
    entries
}
