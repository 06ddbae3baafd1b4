//! A policy's sign-offs, their retractions, and the requests that each answers.
//!
//! A policy can request that offices implement it by a due date. An office answers with a sign-off, which it can later retract. A
//! new version can *renew* a request, so that earlier sign-offs no longer answer it.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeIdentity;
use fasti_policy::duties::{Request, renews_request};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};

use super::PolicyRecord;
use crate::calendars::documents::sign_off_entries::Act;
use crate::rules::adoption::Scope;

/// One sign-off: an office's record that it has implemented a version of the policy.
#[derive(Clone)]
pub struct Signed {
    /// Its entry.
    pub at: Index,
    /// The signing office. `None` if the entry no longer counts because that office was removed from the network.
    pub(super) office: Option<OfficeIdentity>,
    /// The entries of the signed version. Sorted.
    pub(crate) source: Vec<Index>,
    /// The signer's comment.
    pub note: Option<String>,
    /// The IDs of the requests that it answers. `None` below feature level 3.
    pub(crate) requests: Option<Vec<String>>,
    /// The entry that retracts it, and the reason.
    pub retraction: Option<(Index, Option<String>)>,
}

/// All offices' sign-offs in the scope, oldest first, each with its retraction.
pub(super) fn all(scope: Scope<'_>, uid: &str) -> Vec<Signed> {
    let log = scope.state.log;
    let listing = scope.state.calendars.documents().listing(log.graph(), uid);
    let mut sign_offs = Vec::new();
    let mut retractions = BTreeMap::new();

    for entry in listing.sign_offs(log.graph()).iter().filter(|entry| (scope.includes)(entry.at)) {
        let at = entry.at;
        let office = match log.graph().node(at).verdict {
            Verdict::Accepted => Some(log.origin_of(at)),
            Verdict::Rejected(Rejection::Removed) => None,
            _ => continue,
        };

        match &entry.act {
            Act::SignOff(requests) => sign_offs.push(Signed {
                at,
                office,
                source: entry.named.clone(),
                note: entry.note.clone(),
                requests: requests.clone(),
                retraction: None,
            }),
            Act::Retraction => {
                // An office can retract only its own sign-offs.
                for &sign_off in &entry.named {
                    if Some(log.origin_of(sign_off)) == office {
                        retractions.insert(sign_off, (at, entry.note.clone()));
                    }
                }
            }
        }
    }

    for signed in &mut sign_offs {
        signed.retraction = retractions.remove(&signed.at);
    }
    sign_offs
}

/// The sign-offs, with the requests that each would answer if the policy were approved with all its edits.
pub(super) fn after_approval(record: &PolicyRecord<'_>) -> Vec<Signed> {
    let working = record.working().event.object();
    let mut sign_offs = record.all_sign_offs().to_vec();

    // Below feature level 3, a sign-off names no requests. They are normally inferred from the list of versions, but that
    // list lacks the assumed approval. So they are filled in here.
    for signed in sign_offs.iter_mut().filter(|signed| signed.requests.is_none()) {
        let is_renewed =
            record.adopted().is_some_and(|adopted| renews_request(adopted.content(), working));
        let mut requests = if is_renewed { Vec::new() } else { Request::all(working) };
        requests.retain(|request| record.answers(signed, request));
        signed.requests = Some(requests.into_iter().map(|request| request.id).collect());
    }
    sign_offs
}
