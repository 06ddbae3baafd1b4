//! A policy's sign-offs, their retractions, and the requests that each answers.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeIdentity;
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::{Statement, is_sign_off};

use crate::state::rules::adoption::Scope;
use crate::state::rules::history;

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

pub(super) fn all(scope: Scope<'_>, uid: &str) -> Vec<Signed> {
    let (log, graph) = (scope.log, scope.log.graph());
    let mut entries = history::entries(scope.calendars, uid);
    entries.retain(|at| {
        let node = graph.node(*at);
        let counts =
            matches!(node.verdict, Verdict::Accepted | Verdict::Rejected(Rejection::Removed));
        is_sign_off(node.kind) && counts && (scope.includes)(*at)
    });
    entries.sort_by_key(|at| scope.rank(*at));
    let (mut all, mut retractions) = (Vec::new(), BTreeMap::new());
    for at in entries {
        let (body, requests, retracts) = match log.statement(at) {
            Some(Statement::SignOff(body)) => (body, None, false),
            Some(Statement::SignOffRequests(body, requests)) => (body, Some(requests), false),
            Some(Statement::RetractSignOff(body)) if log.is_accepted(at) => (body, None, true),
            _ => continue,
        };
        let named = body
            .entries
            .iter()
            .map(|hash| graph.index(hash).filter(|entry| scope.precedes(*entry, at)));
        let Some(mut source) = named.collect::<Option<Vec<Index>>>() else { continue };
        source.sort_unstable();
        let note = Some(body.note).filter(|note| !note.is_empty());
        if retracts {
            source.retain(|signed| log.origin_of(*signed) == log.origin_of(at));
            retractions.extend(source.into_iter().map(|signed| (signed, (at, note.clone()))));
        } else {
            let office = log.is_accepted(at).then(|| log.origin_of(at));
            all.push(Signed { at, office, source, note, requests, retraction: None });
        }
    }
    for signed in &mut all {
        signed.retraction = retractions.remove(&signed.at);
    }
    all
}
