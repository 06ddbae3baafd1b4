//! Selects the signed entries for a short proof of receipt.
//!
//! The proof shows which offices received, confirmed and signed off one version of a policy. Each office's log is a hash chain in
//! which only some entries are signed. So the proof has whole runs, each up to the signature that covers it.
//!
//! It needs the entries that give the version's content, and the receipts that name them. A [`Link`] is an entry in the form that
//! a run carries.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::NetworkId;
use fasti_model::command::{EvidenceQuery, ReceiptProofQuery};
use fasti_model::receipt_proof::{RECEIPT_PROOF_BYTES_MAX, ReceiptProof};
use fasti_policy::timeline::Timeline;
use fasti_replication::bodies::receipts::{Claim, RECEIPTS};
use fasti_replication::log::entry::{Erased, Link, Run, first_prev};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::versions::PolicyVersion;

use crate::{look, uids};

/// An upper bound on the encoded size of a link's fixed fields.
const HEADER_BYTES: usize = 256;

/// The proof for the version that was last adopted or proposed, and for its revocation. All local entries must be signed.
pub fn receipt_proof(
    state: State<'_>,
    ReceiptProofQuery { policy: id, as_of }: ReceiptProofQuery,
    now: i64,
) -> Result<ReceiptProof, CommandError> {
    let log = state.log;
    let graph = log.graph();
    log.levels().require(graph, RECEIPTS)?;
    let (cut, _) = look(state, EvidenceQuery { policy: Some(id.clone()), as_of }, now)?;

    // Find the version.
    let has = |at| cut.has(graph, at);
    let unpublished = || invalid("as_of", format!("policy {id:?} had no version at that point"));
    let uid = uids(state, &cut, Some(&id)).pop_first().ok_or_else(unpublished)?;
    let scope = Scope { includes: &has, ..Scope::now(state) };
    let record = PolicyRecord::at(scope, &uid, state.calendars.today());
    if record.lifecycle.is_hidden() {
        return Err(unpublished());
    }
    let versions = record.versions();
    let current = versions.latest.map(|position| &versions.listed[position]);
    let version = current.or(versions.listed.last()).ok_or_else(unpublished)?;

    let mut wanted: BTreeSet<Index> = version.sources.iter().flatten().copied().collect();
    wanted.extend(record.revocations());
    let claims = claims_about(scope, version, &wanted);
    wanted.extend(claims);
    // A sign-off may name the draft that was then approved without changes.
    wanted.extend(version.signed_entries.iter().copied());
    wanted.extend(membership(log));

    let runs = signed_runs(graph, log.network(), wanted)?;
    Ok(ReceiptProof { network: log.network(), uid, runs })
}

/// The receipts for these entries and the version's sign-offs, from the offices to which it applies.
fn claims_about(
    scope: Scope<'_>,
    version: &PolicyVersion,
    entries: &BTreeSet<Index>,
) -> Vec<Index> {
    let includes = scope.includes;
    let State { log, calendars } = scope.state;
    let mut claims = Vec::new();
    for &at in entries {
        // An office's later receipts for the same entry are about its periods.
        let mut receivers = BTreeSet::new();
        let stored = calendars.receipts().naming(at, Claim::Stored).into_iter();
        claims.extend(stored.filter(|receipt| receivers.insert(log.graph().author(*receipt))));
        claims.extend(calendars.receipts().naming(at, Claim::Confirmed));
    }
    claims.extend(version.sign_offs.iter().copied());

    let timeline = Timeline::of(&version.content);
    let is_in_audience = |at: Index| {
        let author = log.roster().known(&log.graph().author(at));
        let was_admitted = author.is_some_and(|member| member.admissions().next().is_some());
        was_admitted && timeline.ever_covers(&log.origin_of(at))
    };
    claims.retain(|at| includes(*at) && is_in_audience(*at));
    claims
}

/// The entries that show which keys are members.
///
/// The verifier needs promotions, because a promoted admin can invite. It cannot tell which ones were rejected.
fn membership(log: &Replica) -> impl Iterator<Item = Index> {
    let is_needed = |(at, statement): &&(Index, Statement)| match statement {
        Statement::Amend(_) | Statement::Replace(_) => log.is_accepted(*at),
        _ => true,
    };
    log.membership().statements().iter().filter(is_needed).map(|(at, _)| *at)
}

/// Each wanted entry, with the headers that follow it in its log up to the next signature.
pub fn signed_runs(
    graph: &Graph,
    network: NetworkId,
    mut wanted: BTreeSet<Index>,
) -> Result<Vec<Run>, CommandError> {
    let mut runs = Vec::new();
    let mut bytes = 0;
    while let Some(&start) = wanted.first() {
        runs.push(take_run(graph, network, start, &mut wanted, &mut bytes)?);
    }
    Ok(runs)
}

/// The run from `start` to the next signature. Removes its entries from `wanted`, and adds its size to the proof's `bytes`.
fn take_run(
    graph: &Graph,
    network: NetworkId,
    start: Index,
    wanted: &mut BTreeSet<Index>,
    bytes: &mut usize,
) -> Result<Run, CommandError> {
    let unreadable = || CommandError::Storage("an entry or its signature is missing".into());
    let first = graph.node(start);

    let mut links = Vec::new();
    let signature = loop {
        let at = graph.nth(first.branch, first.nth + links.len() as u32).ok_or_else(unreadable)?;
        let node = graph.node(at);
        let stored = graph.said(at).ok_or_else(unreadable)?;

        // An entry that only leads to the signature discloses no content, only the hash of its body.
        let is_wanted = wanted.remove(&at);
        let body = match stored.body {
            Ok(body) if !is_wanted => Err(Erased(body.commitment())),
            body => body,
        };
        // The first parent is the previous entry of the same log, which a run implies.
        let parents = node.parents.iter().skip(usize::from(node.seq > 1));
        let link = Link {
            rules: node.rules,
            parents: parents.map(|parent| graph.node(*parent).hash).collect(),
            time: node.time,
            kind: node.kind,
            about: stored.about,
            counter: node.counter,
            body,
        };

        *bytes += link.bytes() + HEADER_BYTES;
        if *bytes > RECEIPT_PROOF_BYTES_MAX {
            return Err(invalid("format", "the proof would be too large; export a bundle instead"));
        }
        links.push(link);
        if let Some(signature) = stored.signature {
            break signature;
        }
    };

    // A log's first entry follows the network's ID. The founding entry, at index 0, defines that ID.
    let prev = match first.parents.first() {
        Some(prev) if first.seq > 1 => graph.node(*prev).hash,
        _ => first_prev((start > 0).then_some(network)),
    };
    Ok(Run { log: graph.log_of(&first), first: first.seq, prev, links, signature })
}
