//! A policy's sign-offs, their retractions, and the requests that each answers.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeIdentity};
use fasti_policy::duties::{Request, renews_request};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::Statement;

use super::PolicyRecord;
use crate::state::rules::adoption::Scope;

#[derive(Clone)]
pub(crate) struct Signed {
    pub(crate) at: Index,
    /// `None` if a removal cut it off.
    pub(super) office: Option<OfficeIdentity>,
    /// The entries of the signed version. Sorted.
    pub(crate) source: Vec<Index>,
    pub(crate) note: Option<String>,
    /// The IDs of the requests that it answers. `None` below feature level 3.
    pub(crate) requests: Option<Vec<String>>,
    /// The entry that retracts it, and the reason.
    pub(crate) retraction: Option<(Index, Option<String>)>,
}

/// See [`PolicyRecord::all_sign_offs`].
pub(super) fn all(scope: Scope<'_>, uid: &str) -> Vec<Signed> {
    let log = scope.log;
    let mut sign_offs = Vec::new();
    let mut retractions = BTreeMap::new();

    for at in entries(scope, uid) {
        match log.statement(at) {
            Some(Statement::SignOff(body)) => {
                sign_offs.extend(read(scope, at, &body.entries, body.note, None));
            }
            Some(Statement::SignOffRequests(body, requests)) => {
                sign_offs.extend(read(scope, at, &body.entries, body.note, Some(requests)));
            }
            Some(Statement::RetractSignOff(body)) if log.is_accepted(at) => {
                let reason = Some(body.note).filter(|note| !note.is_empty());
                let mut retracted = named_ancestors(scope, at, &body.entries).unwrap_or_default();
                // An office can retract only its own sign-offs.
                retracted.retain(|signed| log.origin_of(*signed) == log.origin_of(at));
                retractions
                    .extend(retracted.into_iter().map(|signed| (signed, (at, reason.clone()))));
            }
            _ => {}
        }
    }

    for signed in &mut sign_offs {
        signed.retraction = retractions.remove(&signed.at);
    }
    sign_offs
}

/// The sign-offs, with the requests that each would answer once the working copy is approved.
pub(super) fn after_approval(record: &PolicyRecord<'_>) -> Vec<Signed> {
    let working = record.working().event.object();
    let mut sign_offs = record.all_sign_offs().to_vec();

    // Below feature level 3, a sign-off names no requests. They follow from the versions, which lack the assumed approval.
    for signed in sign_offs.iter_mut().filter(|signed| signed.requests.is_none()) {
        let is_renewed =
            record.adopted().is_some_and(|adopted| renews_request(adopted.content(), working));
        let mut requests = if is_renewed { Vec::new() } else { Request::all(working) };
        requests.retain(|request| record.answers(signed, request));
        signed.requests = Some(requests.into_iter().map(|request| request.id).collect());
    }
    sign_offs
}

/// The entries of sign-offs and their retractions, ancestors first.
fn entries(scope: Scope<'_>, uid: &str) -> Vec<Index> {
    let listing = scope.calendars.documents().listing(scope.log.graph(), uid);
    let mut entries = listing.by_kind(scope.log.graph()).sign_offs.clone();
    entries.retain(|at| {
        let node = scope.log.graph().node(*at);
        let counts =
            matches!(node.verdict, Verdict::Accepted | Verdict::Rejected(Rejection::Removed));
        counts && (scope.includes)(*at)
    });
    entries.sort_by_cached_key(|at| scope.rank(*at));
    entries
}

fn read(
    scope: Scope<'_>,
    at: Index,
    version: &[EntryHash],
    note: String,
    requests: Option<Vec<String>>,
) -> Option<Signed> {
    Some(Signed {
        at,
        source: named_ancestors(scope, at, version)?,
        office: scope.log.is_accepted(at).then(|| scope.log.origin_of(at)),
        note: Some(note).filter(|note| !note.is_empty()),
        requests,
        retraction: None,
    })
}

/// The entries that a statement names, sorted. `None` if its author cannot have had one of them.
fn named_ancestors(scope: Scope<'_>, statement: Index, hashes: &[EntryHash]) -> Option<Vec<Index>> {
    let mut entries = Vec::new();
    for hash in hashes {
        let entry = scope.log.graph().index(hash)?;
        if !scope.precedes(entry, statement) {
            return None;
        }
        entries.push(entry);
    }
    entries.sort_unstable();
    Some(entries)
}
