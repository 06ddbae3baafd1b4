//! Builds a report about a time before a removal, in time that does not depend on unrelated entries.
//!
//! Removing an office can cut off its last entries, which then no longer count. A report about an earlier time must still show
//! them. So this loads a second replica with only the entries up to that time, the [`Cut`], and validates the relevant ones again.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_events::event;
use fasti_model::evidence::Evidence;
use fasti_model::{DatedReport, ReportView};
use fasti_policy as policy;
use fasti_replication::log::entry::{Ed25519, Signer};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::{Limits, Replica};
use fasti_replication::statement::{EDIT, RECEIPT, Statement};
use fasti_state::rules::{history, policies};
use fasti_state::{CalendarState, State};

use crate::proof::ProofError;
use crate::{Cut, PolicyPage, full_report, uid_candidates};

/// Builds the report from a snapshot of the exporting node's disk. Later removals do not affect it.
///
/// # Errors
/// If the disk cannot be read, or the report is too large.
pub fn report(evidence: &Evidence, disk: Arc<dyn Disk>) -> Result<ReportView, ProofError> {
    dated_report(evidence, disk).map(|dated| dated.report)
}

/// Like [`report`], with standings and duties.
///
/// # Errors
/// If the disk cannot be read, or the report is too large.
pub fn dated_report(evidence: &Evidence, disk: Arc<dyn Disk>) -> Result<DatedReport, ProofError> {
    let question = &evidence.question;
    let selection = &evidence.selection;

    let mut calendars = CalendarState::open(question.network, &disk);
    // The replica writes nothing, so its key is irrelevant.
    let signer = Signer::from_seed(&[0; 32]);
    let limits = Limits::default();
    let mut log = Replica::new(question.network, signer, Arc::new(Ed25519), disk, [0; 32], limits);
    log.load_as_of(&mut calendars, &selection.inside, &selection.statements)
        .map_err(ProofError::Storage)?;
    if log.graph().len() < selection.length {
        return Err(ProofError::Storage("the snapshot is older than the request".into()));
    }

    // Validate the reported policies' entries without the later removals.
    let mut cut = Cut::of(log.graph(), selection.inside.clone(), &question.as_of);
    let uids = match &question.policy {
        Some(id) => uid_candidates(id).into(),
        None => {
            cut.vanished = cut_off_policies(&log, &cut);
            &policies::uids(State::new(&log, &calendars), &|_| true) | &cut.vanished
        }
    };
    for at in uids.iter().flat_map(|uid| history::entries(&calendars, uid)) {
        if cut.has(log.graph(), at) {
            log.refresh_verdict(&calendars, at);
        }
    }

    let report = full_report(State::new(&log, &calendars), &cut, question, &PolicyPage::ALL, None);
    // A failed read looks like missing data until the write buffers are taken.
    log.take_writes()?;
    calendars.take_writes()?;
    report.map_err(ProofError::NoReport)
}

/// The policies with a rejected edit at the end of a branch inside the cut, which is where removals cut entries off.
pub(crate) fn cut_off_policies(log: &Replica, cut: &Cut) -> BTreeSet<String> {
    let graph = log.graph();
    let ends = cut.inside.iter().flat_map(|(branch, length)| {
        let newest_first = (0..*length).rev().filter_map(|nth| graph.nth(*branch, nth));
        // Some other kinds survive their author's removal.
        let plain = newest_first.filter(|at| matches!(graph.node(*at).kind, EDIT | RECEIPT));
        // The receipts of an office that was demoted to auditor stay accepted.
        plain.take_while(|at| !log.is_accepted(*at) || graph.node(*at).kind == RECEIPT)
    });
    ends.filter_map(|at| policy_published_by(log, at)).collect()
}

/// The UID of the event that an entry edits, if the fields that it sets make that event a policy.
fn policy_published_by(log: &Replica, at: Index) -> Option<String> {
    let Statement::Edit(edit) = log.statement(at).filter(Statement::is_well_formed)? else {
        return None;
    };
    let set = edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
    let is_policy = policy::id_in(&edit.uid, &event::unflatten(set)).is_some();
    is_policy.then(|| edit.uid.clone())
}
