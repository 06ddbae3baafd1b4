//! Exports and verifies a *bundle*: a report that a non-member can check offline.
//!
//! A bundle has the signed [`Question`] that the report answers, the log entries up to its *heads*, their signatures, and offices'
//! signed acknowledgments. The exporter and the verifier do the same: they load the entries into an empty replica, validate them
//! as a starting node does, and build the report from that. So nothing else on the exporting node can affect it.
//!
//! Each office's log is a hash chain in which only some entries are signed. A *run* is a piece of that chain that ends with a
//! signature. An entry's *body* is its content. The store crate defines the file that holds the [`Record`]s.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::codec::exactly;
use fasti_base::disk::{Disk, DiskError, Memory, Scratch};
use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use fasti_base::level::Level;
use fasti_events::event::canonical;
use fasti_policy as policy;
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::entry::{
    About, Ed25519, Erased, Link, Run, Signature, Signer, Verifier,
};
use fasti_replication::log::graph::Index;
use fasti_replication::log::{Chunks, Entries};
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::{Limits, Refused, Replica};
use fasti_replication::statement::{FOUR_EYES, RECEIPT, is_for_all, is_replayed};
use serde::{Deserialize, Serialize};

pub use crate::model::evidence::{Evidence, Question};
use crate::model::evidence::{Selection, digest};
pub use crate::model::receipt_proof::{
    ClaimKind, ProvenClaim, ProvenEntry, ProvenReceipts, ProvenReplacement,
    RECEIPT_PROOF_BYTES_MAX, ReceiptProof, ReceiptProofError,
};
use crate::model::report_rules::ReportRules;
use crate::model::{Compliance, DatedReport, ReportView};
use crate::query::report::{Bundle, legacy, report_of_all};
use crate::state::{CalendarState, derive};

/// The limit on a bundle's entries, by an upper estimate of their memory: about 400,000 changes of an event. It bounds the
/// memory for an untrusted bundle. It also applies to exports, so that other nodes can verify them.
pub const PROOF_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// The estimated memory for an entry, apart from its content. An entry is in memory both before and after validation.
const ENTRY_BYTES: usize = 1536;

/// With scratch storage, the memory for an entry that leaves nothing there but its index.
const INDEX_BYTES: usize = 16;

/// Batches of events that are merged between two writes to the scratch storage.
const MERGES_PER_STEP: usize = 64;

/// The size of each [`Record::Report`].
pub const PIECE_BYTES: usize = 64 * 1024;

/// The estimated memory for a notice, apart from its body.
const NOTICE_BYTES: usize = 512;

/// A run whose last entries may be after the report's heads. Those only lead to the signature, and are not validated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// The whole run.
    pub run: Run,
    /// The number of its entries that are after the heads.
    pub beyond: u32,
}

/// One record of a bundle. The order of the variants is part of the format, and is also the order of the records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record {
    /// The report's query, and the exporting office's signature of it.
    Question(Question, Signature),
    /// Entries, which come after all their ancestors.
    Entries(Vec<Sealed>),
    /// An acknowledgment. They are sorted by office.
    Notice(SignedNotice),
    /// The next piece of the report: canonical JSON, as of [`Verified::report`].
    Report(#[serde(with = "serde_bytes")] Vec<u8>),
}

impl Record {
    /// Decodes the first record in these bytes, and returns the rest.
    ///
    /// # Errors
    /// If the bytes do not start with a record.
    pub fn take(bytes: &[u8]) -> Result<(Self, &[u8]), postcard::Error> {
        postcard::take_from_bytes(bytes)
    }

    /// The bytes that [`Record::take`] decodes.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    /// Like [`Record::take`], for exactly one record.
    ///
    /// # Errors
    /// If the bytes are anything else.
    pub fn decode(bytes: &[u8]) -> Result<Self, postcard::Error> {
        exactly(bytes)
    }
}

impl Evidence {
    /// Reads the bundle's entries from the exporting node's disk, and passes them to `take`.
    ///
    /// # Errors
    /// If the disk cannot be read, or `take` fails.
    pub fn entries<E: From<DiskError>>(
        &self,
        disk: &dyn Disk,
        mut take: impl FnMut(Record) -> Result<(), E>,
    ) -> Result<(), E> {
        let Selection { inside: clock, length, bodies, .. } = &self.selection;
        let mut entries = Entries::new(disk);
        let mut chunks = Chunks::new();
        // The last entry of each run that has not reached a signature yet.
        let mut unsigned: BTreeSet<EntryHash> = BTreeSet::new();
        // The entries outside the report that are needed to reach one.
        let mut beyond = BTreeSet::new();

        for at in 0.. {
            if at >= *length && unsigned.is_empty() {
                break;
            }
            let is_inside = at < *length && entries.is_in(at, clock)?;
            if !is_inside && unsigned.is_empty() {
                continue;
            }

            let mut row = entries.row(at)?;
            let continues_run = unsigned.remove(&row.entry.prev);
            if !is_inside && !continues_run {
                continue;
            }

            if bodies.as_ref().is_some_and(|wanted| !wanted.contains(&at)) {
                omit_body(&mut row.entry.link);
            }
            if !is_inside {
                beyond.insert(row.hash);
            }
            if row.signature.is_none() {
                unsigned.insert(row.hash);
            }
            if let Some(bundle) = chunks.add(row) {
                take(seal(bundle, &beyond))?;
            }
        }
        take(seal(chunks.finish(), &beyond))
    }
}

/// Replaces the body of an entry about another event with its hash.
fn omit_body(link: &mut Link) {
    // Receipts contain only hashes.
    if is_for_all(link.kind) || link.kind == RECEIPT {
        return;
    }
    if let Ok(body) = &link.body {
        link.body = Err(Erased(body.commitment()));
    }
}

fn seal(bundle: Vec<Run>, beyond: &BTreeSet<EntryHash>) -> Record {
    let sealed = |run: Run| {
        let hashes = if beyond.is_empty() { Vec::new() } else { run.hashes() };
        let beyond = hashes.iter().rev().take_while(|hash| beyond.contains(*hash)).count() as u32;
        Sealed { run, beyond }
    };
    Record::Entries(bundle.into_iter().map(sealed).collect())
}

/// Why a bundle does not prove its report.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The records are not in their order.
    #[error("its parts are out of order: {0}")]
    Order(&'static str),
    /// It exceeds [`PROOF_BYTES_MAX`].
    #[error("it exceeds the memory limit; request an earlier time")]
    TooLarge,
    /// The signature of the question is invalid.
    #[error(
        "its signature does not match the exporting office ({office}): it is forged, or its query, time or entries were changed"
    )]
    NotSigned {
        /// The office that the bundle names as its exporter.
        office: OfficeId,
    },
    /// The signature of a run is invalid.
    #[error(
        "entry {entry} (number {seq} of office {office}) is not signed with that office's key, or an earlier entry was changed \
         or removed"
    )]
    EntryNotSigned {
        /// The run's last entry.
        entry: EntryHash,
        /// Its author.
        office: OfficeId,
        /// Its place in its log.
        seq: u64,
    },
    /// The bundle's entries don't fit together.
    #[error("the entries of office {office} from number {seq} are invalid: {problem}")]
    Unsound {
        /// The run's author.
        office: OfficeId,
        /// The number of the run's first entry.
        seq: u64,
        /// What is wrong.
        problem: String,
    },
    /// An ancestor of other entries is missing.
    #[error("entry {0} is missing, but other entries depend on it")]
    Missing(EntryHash),
    /// One of the report's heads is missing.
    #[error("entry {0} is missing, but the report is as of that entry")]
    HeadMissing(EntryHash),
    /// An entry is after the report's heads.
    #[error("it contains entry {0}, which is outside the report's scope")]
    Beyond(EntryHash),
    /// The founding entry is missing.
    #[error("the founding entry of network {0} is missing")]
    NoFounding(NetworkId),
    /// An entry about the requested policy has no body.
    #[error("entry {0} concerns the policy, but its body was omitted")]
    LeftOut(EntryHash),
    /// The signature of an acknowledgment is invalid.
    #[error("an acknowledgment of office {0} is not signed with that office's key")]
    NoticeNotSigned(OfficeId),
    /// The acknowledgements don't match what the office signed.
    #[error("an acknowledgment was added or removed after the export")]
    Notices,
    /// Building the report failed.
    #[error("cannot build a report from its entries: {0}")]
    NoReport(CommandError),
    /// The bundle's report differs from the one that its entries give.
    #[error(
        "the report does not match the entries: at byte {at} it has {said:?} instead of {follows:?}{hint}"
    )]
    Differs {
        /// The offset of the first differing byte.
        at: usize,
        /// The bundle's text around that byte.
        said: String,
        /// The expected text.
        follows: String,
        /// Advice, if another version exported the bundle.
        hint: String,
    },
    /// The node's disk or the scratch storage failed.
    #[error("storage error: {0}")]
    Storage(String),
}

impl From<DiskError> for ProofError {
    fn from(error: DiskError) -> Self {
        Self::Storage(error.0.to_string())
    }
}

/// Verifies a bundle record by record. Needs memory for the entries, up to [`PROOF_BYTES_MAX`]; see [`Check::with_scratch`].
pub struct Check {
    scratch: Option<Arc<dyn Scratch>>,
    verifier: Arc<dyn Verifier>,
    state: State,
}

enum State {
    Beginning,
    Gathering(Box<Gathering>),
    Comparing(Box<Verified>),
}

/// The state while entries and acknowledgments arrive.
struct Gathering {
    question: Question,
    log: Replica,
    calendars: CalendarState,
    disk: Arc<dyn Scratch>,
    is_in_memory: bool,
    bytes: usize,
    notices: Vec<SignedNotice>,
}

/// The result of a successful verification.
#[derive(Clone, Debug)]
pub struct Verified {
    /// The query, and the office that vouches for the bundle's completeness.
    pub question: Question,
    /// The report, rebuilt from the entries.
    pub report: ReportView,
    /// The same as canonical JSON, without newer fields if [`Question::has_legacy_report`].
    pub json: Vec<u8>,
    /// The number of validated entries.
    pub entries: u64,
    /// How many of them have no body, because they are not about the requested policy.
    pub left_out: u64,
    /// How many of the others were rejected.
    pub rejected: u64,
    /// How many this release does not understand. A later release may build a different report.
    pub deferred: u64,
    /// The number of bytes of `json` that the bundle's report has matched so far.
    compared: usize,
    compliance: Vec<Option<Compliance>>,
}

impl Default for Check {
    fn default() -> Self {
        Self { scratch: None, verifier: Arc::new(Ed25519), state: State::Beginning }
    }
}

impl Check {
    /// Keeps the entries in empty scratch storage. Edits, receipts and omitted bodies then need almost no memory.
    pub fn with_scratch(scratch: Arc<dyn Scratch>) -> Self {
        Self { scratch: Some(scratch), ..Self::default() }
    }

    /// Takes the next record.
    ///
    /// # Errors
    /// [`ProofError`]. Pass no more records after an error.
    pub fn take(&mut self, record: Record) -> Result<(), ProofError> {
        match (&mut self.state, record) {
            (State::Beginning, Record::Question(question, signature)) => {
                if !self.verifier.verify(&question.office, &question.digest(), &signature) {
                    return Err(ProofError::NotSigned { office: question.office });
                }
                let gathering = Gathering::new(question, &self.verifier, self.scratch.take());
                self.state = State::Gathering(Box::new(gathering));
                Ok(())
            }
            (State::Beginning, _) => Err(ProofError::Order("it does not begin with a query")),
            (State::Gathering(_) | State::Comparing(_), Record::Question(..)) => {
                Err(ProofError::Order("it has two queries"))
            }
            (State::Gathering(gathering), Record::Entries(sealed))
                if gathering.notices.is_empty() =>
            {
                gathering.entries(sealed, &*self.verifier)
            }
            (State::Gathering(gathering), Record::Notice(notice)) => {
                gathering.notice(notice, &*self.verifier)
            }
            (State::Gathering(_), Record::Report(piece)) => self.judge()?.compare(&piece),
            (State::Comparing(verified), Record::Report(piece)) => verified.compare(&piece),
            (_, Record::Entries(_)) => Err(ProofError::Order("an entry is out of order")),
            (_, Record::Notice(_)) => Err(ProofError::Order("an acknowledgment is out of order")),
        }
    }

    /// Validates the records so far, and builds their report. Later records are compared with it.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn judge(&mut self) -> Result<&mut Verified, ProofError> {
        if let State::Gathering(_) = &self.state
            && let State::Gathering(gathering) =
                std::mem::replace(&mut self.state, State::Beginning)
        {
            let verified = gathering.judge()?;
            self.state = State::Comparing(Box::new(verified));
        }
        match &mut self.state {
            State::Comparing(verified) => Ok(verified),
            _ => Err(ProofError::Order("it is empty")),
        }
    }

    /// Completes the verification after the last record.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn finish(mut self) -> Result<Verified, ProofError> {
        let verified = self.judge()?;
        let needs_report = verified.compared > 0 || verified.question.has_legacy_report();
        if needs_report && verified.compared < verified.json.len() {
            return Err(verified.differs(&[]));
        }
        match self.state {
            State::Comparing(verified) => Ok(*verified),
            _ => Err(ProofError::Order("it is empty")),
        }
    }
}

impl Gathering {
    /// The replica has a throwaway key, and writes nothing.
    fn new(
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
        Self { question, log, calendars, disk, is_in_memory, bytes: 0, notices: Vec::new() }
    }

    fn entries(&mut self, sealed: Vec<Sealed>, verifier: &dyn Verifier) -> Result<(), ProofError> {
        let mut runs = Vec::new();
        for sealed in sealed {
            let run = unseal(sealed, verifier)?;
            if !run.links.is_empty() {
                runs.push(run);
            }
        }

        let bytes = runs.iter().flat_map(|run| &run.links).map(|link| self.memory_for(link));
        self.bytes = bytes.fold(self.bytes, usize::saturating_add);
        if self.bytes.saturating_add(self.log.graph().histories() * ENTRY_BYTES) > PROOF_BYTES_MAX {
            return Err(ProofError::TooLarge);
        }

        // An error names the first run.
        let first = runs.first().map(|run| (run.log.author, run.first));
        let (office, seq) = first.unwrap_or((self.question.office, 0));
        let held = self.log.graph().len() as usize;
        let all = held + runs.iter().map(|run| run.links.len()).sum::<usize>();
        self.log.accept_verified(&mut self.calendars, &runs).map_err(|refused| match refused {
            Refused::Missing(entries) if !entries.is_empty() => ProofError::Missing(entries[0]),
            Refused::Bad(problem) => ProofError::Unsound { office, seq, problem: problem.into() },
            other => ProofError::Unsound { office, seq, problem: format!("{other:?}") },
        })?;
        if self.log.graph().len() as usize != all {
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

    fn finish_step(&mut self) -> Result<(), ProofError> {
        derive::finish_step(&mut self.log, &mut self.calendars);
        // A verifier writes no receipts.
        self.calendars.receipts_mut().take_new_versions();
        let mut writes = self.log.take_writes()?;
        writes.extend(self.calendars.take_writes()?);
        Ok(self.disk.store(&writes)?)
    }

    fn notice(&mut self, notice: SignedNotice, verifier: &dyn Verifier) -> Result<(), ProofError> {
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

        // A report on all policies needs every body.
        let uids = self.question.policy.iter().flat_map(|id| [policy::uid(id), id.clone()]);
        let subjects = Vec::from_iter(uids.map(|uid| About::event(&self.question.network, &uid)));
        let is_reported = |at: &&Index| {
            let about = graph.said(**at).map(|entry| entry.about);
            subjects.is_empty() || about.is_some_and(|about| subjects.contains(&about))
        };
        if let Some(at) = omitted.iter().find(is_reported) {
            return Err(ProofError::LeftOut(graph.node(*at).hash));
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

    fn judge(mut self) -> Result<Verified, ProofError> {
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
        let Self { question, mut log, mut calendars, notices, .. } = self;
        let mut latest = LatestNotices::default();
        for notice in notices {
            calendars.acknowledgments_mut().push(&notice);
            latest.reload(notice);
        }
        let bundle = Bundle { rules, acknowledgments: &latest };
        let dated =
            report_of_all(&log, &calendars, bundle, &question).map_err(ProofError::NoReport)?;
        // A failed read looks like missing data until the write buffers are taken.
        log.take_writes()?;
        calendars.take_writes()?;

        let json = if rules.has_versions { dated.to_json() } else { legacy::json(&dated.report) };
        let json = canonical(&json);
        Ok(Verified {
            question,
            report: dated.report,
            compliance: dated.compliance,
            json,
            entries: u64::from(log.graph().len()),
            left_out,
            rejected: log.graph().rejected - left_out,
            deferred: log.graph().deferred.len() as u64,
            compared: 0,
        })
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

impl Verified {
    /// The report with standings and duties.
    pub fn dated_report(&self) -> DatedReport {
        DatedReport {
            report: self.report.clone(),
            compliance: self.compliance.clone(),
            drafts: Vec::new(),
        }
    }

    /// The report in pieces, as a bundle has it.
    pub fn pieces(&self) -> impl Iterator<Item = Record> {
        self.json.chunks(PIECE_BYTES).map(|piece| Record::Report(piece.to_vec()))
    }

    fn compare(&mut self, piece: &[u8]) -> Result<(), ProofError> {
        let rest = &self.json[self.compared..];
        if !rest.starts_with(piece) {
            return Err(self.differs(piece));
        }
        self.compared += piece.len();
        Ok(())
    }

    fn differs(&self, piece: &[u8]) -> ProofError {
        const SHOWN: usize = 60;
        let rest = &self.json[self.compared..];
        let same = rest.iter().zip(piece).take_while(|(a, b)| a == b).count();
        let shown = |bytes: &[u8]| {
            let from = same.saturating_sub(SHOWN / 2);
            let bytes = bytes.get(from..).unwrap_or_default();
            String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN)]).into_owned()
        };
        let this = env!("CARGO_PKG_VERSION");
        let hint = match self.question.program_version() {
            made if made == this => String::new(),
            made => format!(
                " (it was exported by version {made}, and this is {this}; verify it with that version)"
            ),
        };
        ProofError::Differs {
            at: self.compared + same,
            said: shown(piece),
            follows: shown(rest),
            hint,
        }
    }
}
