//! Loads a bundle's records into an empty replica, and builds the report that follows from them.
//!
//! A report bundle has the report's inputs: the signed [`Question`] that it answers, the runs of log entries up to its heads, and
//! offices' acknowledgments. It omits the bodies of entries about other events than its policies.
//!
//! A bundle is untrusted. So the memory for it is bounded, and it must have every entry and body that its question calls for.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use fasti_base::disk::{Disk, Memory, Scratch};
use fasti_base::ids::EntryHash;
use fasti_base::level::Level;
use fasti_model::evidence::{Question, digest};
use fasti_model::report_rules::ReportRules;
use fasti_policy as policy;
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::entry::{About, Link, Run, Signer, Verifier};
use fasti_replication::log::graph::Index;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::{Limits, Refused, Replica};
use fasti_replication::statement::{
    BOOKING_KINDS, FOUR_EYES, RECEIPT, is_about_policy, is_for_all, is_replayed,
};
use fasti_state::{CalendarState, State, derive};

use super::{PROOF_BYTES_MAX, ProofError, Sealed, Verified, VerifiedLog};
use crate::{BundleInputs, report_of_all};

/// The estimated memory for an entry, apart from its content. An entry is in memory both before and after validation.
const ENTRY_BYTES: usize = 1536;

/// With scratch storage, the memory for an entry that leaves nothing there but its index.
const INDEX_BYTES: usize = 16;

/// Batches of events that are merged between two writes to the scratch storage.
const MERGES_PER_STEP: usize = 64;

/// The estimated memory for a notice, apart from its body.
const NOTICE_BYTES: usize = 512;

/// The estimated memory for an event's subject in a set.
const SUBJECT_BYTES: usize = 32;

/// The state while entries and acknowledgments arrive.
pub(super) struct Gathering {
    question: Question,
    log: Replica,
    calendars: CalendarState,
    disk: Arc<dyn Scratch>,
    /// Whether `disk` is only memory, because the caller gave no scratch storage.
    is_in_memory: bool,
    /// The estimated memory for the records so far.
    bytes: usize,
    notices: Vec<SignedNotice>,
    /// The events of which any body has arrived. Empty unless the bundle has only policies.
    disclosed: BTreeSet<About>,
}

impl Gathering {
    /// The replica has a throwaway key, and writes nothing.
    pub(super) fn new(
        question: Question,
        verifier: &Arc<dyn Verifier>,
        scratch: Option<Arc<dyn Scratch>>,
    ) -> Self {
        let signer = Signer::from_seed(&[0; 32]);
        let is_in_memory = scratch.is_none();
        let disk = scratch.unwrap_or_else(|| Arc::new(Memory::default()));

        // Entries that the bundle's author deferred must be deferred here too, or the report would differ.
        let level = Level::untag(&question.version).1.min(Level::NEWEST);
        let limits = Limits { level, ..Limits::default() };
        let network = question.network;
        let log =
            Replica::new(network, signer, Arc::clone(verifier), disk.clone(), [0; 32], limits);
        let calendars = CalendarState::open(network, &(disk.clone() as Arc<dyn Disk>));
        Self {
            question,
            log,
            calendars,
            disk,
            is_in_memory,
            bytes: 0,
            notices: Vec::new(),
            disclosed: BTreeSet::new(),
        }
    }

    /// Whether an acknowledgment has arrived, after which no entries may follow.
    pub(super) fn has_notices(&self) -> bool {
        !self.notices.is_empty()
    }

    /// Verifies the signatures of some runs, and adds their entries to the replica.
    pub(super) fn entries(
        &mut self,
        sealed: Vec<Sealed>,
        verifier: &dyn Verifier,
    ) -> Result<(), ProofError> {
        let mut runs = Vec::new();
        for sealed in sealed {
            let run = unseal(sealed, verifier)?;
            if !run.links.is_empty() {
                runs.push(run);
            }
        }

        let bytes = runs.iter().flat_map(|run| &run.links).map(|link| self.memory_for(link));
        self.bytes = bytes.fold(self.bytes, usize::saturating_add);
        if self.question.has_only_policies() {
            let with_body = runs.iter().flat_map(|run| &run.links).filter(|link| link.body.is_ok());
            self.disclosed.extend(with_body.map(|link| link.about));
        }
        let index_bytes =
            self.log.graph().histories() * ENTRY_BYTES + self.disclosed.len() * SUBJECT_BYTES;
        if self.bytes.saturating_add(index_bytes) > PROOF_BYTES_MAX {
            return Err(ProofError::TooLarge);
        }

        // An error names the first run.
        let first = runs.first().map(|run| (run.log.author, run.first));
        let (office, seq) = first.unwrap_or((self.question.office, 0));
        let length_before = self.log.graph().len() as usize;
        let expected_length = length_before + runs.iter().map(|run| run.links.len()).sum::<usize>();
        self.log.accept_verified(&mut self.calendars, &runs).map_err(|refused| match refused {
            Refused::Missing(entries) if !entries.is_empty() => ProofError::Missing(entries[0]),
            Refused::Bad(problem) => ProofError::Unsound { office, seq, problem: problem.into() },
            other => ProofError::Unsound { office, seq, problem: format!("{other:?}") },
        })?;
        if self.log.graph().len() as usize != expected_length {
            let problem = "some are duplicates".into();
            return Err(ProofError::Unsound { office, seq, problem });
        }
        self.finish_step()
    }

    fn memory_for(&self, link: &Link) -> usize {
        let is_always_loaded = link.body.is_ok() && is_replayed(link.kind);
        if self.is_in_memory || is_always_loaded {
            4 * link.size() + ENTRY_BYTES
        } else {
            INDEX_BYTES
        }
    }

    /// Stores the pending writes, as a node does after each step.
    fn finish_step(&mut self) -> Result<(), ProofError> {
        derive::finish_step_for_reports(&self.log, &mut self.calendars);
        // A verifier writes no receipts.
        self.calendars.receipts_mut().take_new_versions();
        let mut writes = self.log.take_writes()?;
        writes.extend(self.calendars.take_writes()?);
        Ok(self.disk.store(&writes)?)
    }

    /// Verifies and keeps an acknowledgment.
    pub(super) fn notice(
        &mut self,
        notice: SignedNotice,
        verifier: &dyn Verifier,
    ) -> Result<(), ProofError> {
        // A legacy bundle has at most one for each office.
        let is_misplaced = |last: &SignedNotice| match self.question.has_legacy_report() {
            true => last.office >= notice.office,
            false => (last.office, last.counter) >= (notice.office, notice.counter),
        };
        if self.notices.last().is_some_and(is_misplaced) {
            return Err(ProofError::Order("acknowledgments are not sorted by office"));
        }
        if notice.topic != Topic::Acknowledgement || !notice.is_genuine(verifier) {
            return Err(ProofError::NoticeNotSigned(notice.office));
        }
        self.bytes += notice.body.len() + NOTICE_BYTES;
        if self.bytes > PROOF_BYTES_MAX {
            return Err(ProofError::TooLarge);
        }
        self.notices.push(notice);
        Ok(())
    }

    /// Checks that the bundle has exactly the entries and acknowledgments that its question names.
    fn check_complete(&self) -> Result<(), ProofError> {
        let Self { question, log, notices, .. } = self;
        let network = question.network;
        if log.graph().index(&EntryHash(network.0)).is_none() {
            return Err(ProofError::NoFounding(network));
        }

        let heads: BTreeSet<EntryHash> = log.graph().heads().into_iter().collect();
        let asked: BTreeSet<EntryHash> = question.heads.iter().copied().collect();
        if let Some(head) = asked.difference(&heads).next() {
            return Err(ProofError::HeadMissing(*head));
        }
        if let Some(head) = heads.difference(&asked).next() {
            return Err(ProofError::Beyond(*head));
        }

        if digest(notices) != question.notices {
            return Err(ProofError::Notices);
        }
        Ok(())
    }

    /// Checks that the report needs none of the omitted bodies, and returns their number.
    fn check_omitted(&self, rules: &ReportRules) -> Result<u64, ProofError> {
        let graph = self.log.graph();
        let omitted = self.log.erasures().missing();

        let needed = match &self.question.policy {
            Some(id) => self.omitted_of_policy(id),
            None if rules.omits_events => self.omitted_of_any_policy(),
            // An older bundle of all policies needs every body.
            None => omitted.first().copied(),
        };
        if let Some(at) = needed {
            return Err(ProofError::LeftOut(graph.node(at).hash));
        }

        // Without an activation's body, all later entries would be deferred and missing from the report.
        if let Some(at) = omitted.iter().find(|at| graph.deferred.contains(*at)) {
            return Err(ProofError::Missing(graph.node(*at).hash));
        }

        // Releases 0.1 and 0.2 omit the four-eyes settings, which their reports do not mention.
        if rules.has_timelines
            && let Some(at) = omitted.iter().find(|at| graph.node(**at).kind == FOUR_EYES)
        {
            return Err(ProofError::Missing(graph.node(*at).hash));
        }
        Ok(omitted.len() as u64)
    }

    /// The first entry about one policy that lacks its body.
    fn omitted_of_policy(&self, id: &str) -> Option<Index> {
        let subjects = [&policy::uid(id), id].map(|uid| About::event(&self.question.network, uid));
        let mut omitted = self.log.erasures().missing().iter().copied();
        omitted.find(|at| subjects.contains(&self.subject(*at)))
    }

    /// The first entry that lacks its body, although it belongs to a policy or could show that an event is one.
    ///
    /// An exporter that hides a policy must omit all of its bodies. The other offices' receipts then still name its entries.
    fn omitted_of_any_policy(&self) -> Option<Index> {
        // An approval also names the policies that it supersedes.
        let decided = self.calendars.approvals().policies();
        let decided: BTreeSet<About> =
            decided.map(|(uid, _)| About::event(&self.question.network, uid)).collect();

        let is_needed = |at: &Index| {
            let kind = self.log.graph().node(*at).kind;
            if is_for_all(kind) || kind == RECEIPT || is_about_policy(kind) {
                return true;
            }
            let subject = self.subject(*at);
            if subject == About::NOTHING || BOOKING_KINDS.contains(&kind) {
                return false;
            }
            let has_receipt = !self.calendars.receipts().naming_at_all(*at).is_empty();
            has_receipt || decided.contains(&subject) || self.disclosed.contains(&subject)
        };
        self.log.erasures().missing().iter().copied().find(is_needed)
    }

    fn subject(&self, at: Index) -> About {
        self.log.graph().said(at).map(|entry| entry.about).unwrap_or_default()
    }

    /// Checks that the bundle is complete, merges its events, and builds its report.
    pub(super) fn judge(mut self) -> Result<(Verified, VerifiedLog), ProofError> {
        self.check_complete()?;
        while self.calendars.merge_queue().is_pending() {
            for _ in 0..MERGES_PER_STEP {
                derive::merge_queued(&mut self.log, &mut self.calendars);
            }
            self.finish_step()?;
        }
        let rules = ReportRules::of_bundle(&self.question.version);
        let left_out = self.check_omitted(&rules)?;

        // Build the report.
        let Self { question, mut log, mut calendars, disk, notices, .. } = self;
        let mut latest = LatestNotices::default();
        for notice in notices {
            calendars.acknowledgments_mut().push(&notice);
            latest.reload(notice);
        }
        let bundle = BundleInputs { rules, acknowledgments: &latest };
        let dated = report_of_all(State::new(&log, &calendars), bundle, &question)
            .map_err(ProofError::NoReport)?;
        // A failed read looks like missing data until the write buffers are taken.
        let mut writes = log.take_writes()?;
        writes.extend(calendars.take_writes()?);
        disk.store(&writes)?;

        let verified = Verified {
            question: question.clone(),
            report: dated.report,
            compliance: dated.compliance,
            json: OnceLock::new(),
            entries: u64::from(log.graph().len()),
            left_out,
            // An entry without a body counts as rejected in the graph.
            rejected: log.graph().rejected - left_out,
            deferred: log.graph().deferred.len() as u64,
            compared: 0,
        };
        Ok((verified, VerifiedLog { question, log, calendars, disk }))
    }
}

/// Verifies a run's signature, and returns the run without its entries after the report's heads.
fn unseal(Sealed { mut run, beyond }: Sealed, verifier: &dyn Verifier) -> Result<Run, ProofError> {
    let office = run.log.author;
    let seq = run.first;
    let unsound = |problem: &str| ProofError::Unsound { office, seq, problem: problem.into() };
    run.check_shape().map_err(unsound)?;

    if let Some(entry) = run.hashes().last()
        && !verifier.verify(&office, &entry.0, &run.signature)
    {
        return Err(ProofError::EntryNotSigned { entry: *entry, office, seq: run.last() });
    }

    let inside = run.links.len().saturating_sub(beyond as usize);
    run.links.truncate(inside);
    Ok(run)
}
