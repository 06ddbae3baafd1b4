//! A report that proves itself to whoever is no member: with all entries under its heads, the signatures by which
//! they were authenticated, and offices' signed words of what they hold. Whoever makes one and whoever checks it do
//! the same: take the entries into an empty replica, judge them by the same rules as a node does that opens its folder,
//! and make the report of that. So what else a node holds can't show in it. The file around it is the store's.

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

/// Most bytes of entries, by a count that is above what they need in memory: some 400,000 changes of an event. What a
/// stranger gives us to check must not take more, and what we make must be taken elsewhere.
pub const PROOF_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// What an entry counts for besides twice its body and its parents: it lies in memory before it is judged and after.
const ENTRY_BYTES: usize = 1536;

/// With scratch storage, the memory for an entry that leaves nothing there but its index.
const INDEX_BYTES: usize = 16;

/// Batches of events that are merged between two writes to the scratch storage.
const MERGES_PER_STEP: usize = 64;

/// Bytes of a piece of the report.
pub const PIECE_BYTES: usize = 64 * 1024;

/// What a notice counts for besides its body.
const NOTICE_BYTES: usize = 512;

/// A run of which the last entries may lie beyond the heads: they are there because only the last one is signed, and
/// are not judged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// All of it.
    pub run: Run,
    /// How many of its entries lie beyond.
    pub beyond: u32,
}

/// One thing in a bundle. The order of the variants is the format, and also the order in which they come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record {
    /// The first, and its signature.
    Question(Question, Signature),
    /// Entries, after all that they build upon.
    Entries(Vec<Sealed>),
    /// By office.
    Notice(SignedNotice),
    /// The next piece of the report: canonical JSON, as of [`Verified::report`].
    Report(#[serde(with = "serde_bytes")] Vec<u8>),
}

impl Record {
    /// Takes the first of the records that these bytes hold.
    ///
    /// # Errors
    /// Bytes that are none.
    pub fn take(bytes: &[u8]) -> Result<(Self, &[u8]), postcard::Error> {
        postcard::take_from_bytes(bytes)
    }

    /// As [`Record::take`] reads it.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    /// As [`Record::take`], of bytes that hold nothing else.
    ///
    /// # Errors
    /// Bytes that are none.
    pub fn decode(bytes: &[u8]) -> Result<Self, postcard::Error> {
        exactly(bytes)
    }
}

impl Evidence {
    /// Gives the entries that belong to it, from the disk of who made it.
    ///
    /// # Errors
    /// The disk's, or what `take` says.
    pub fn entries<E: From<DiskError>>(
        &self,
        disk: &dyn Disk,
        mut take: impl FnMut(Record) -> Result<(), E>,
    ) -> Result<(), E> {
        let Selection { inside: clock, length, bodies, .. } = &self.selection;
        let (mut entries, mut chunks) = (Entries::new(disk), Chunks::new());
        // Entries that are not signed, and on which none of their log has followed.
        let mut open: BTreeSet<EntryHash> = BTreeSet::new();
        let mut beyond = BTreeSet::new();
        for at in 0.. {
            if at >= *length && open.is_empty() {
                break;
            }
            let inside = at < *length && entries.is_in(at, clock)?;
            if !inside && open.is_empty() {
                continue;
            }
            let mut row = entries.row(at)?;
            let link = &mut row.entry.link;
            if let (Some(bodies), Ok(body)) = (bodies, &link.body)
                && !bodies.contains(&at)
                && !is_for_all(link.kind)
                // Receipts contain only hashes.
                && link.kind != RECEIPT
            {
                link.body = Err(Erased(body.commitment()));
            }
            if !open.remove(&row.entry.prev) && !inside {
                continue;
            }
            if !inside {
                beyond.insert(row.hash);
            }
            if row.signature.is_none() {
                open.insert(row.hash);
            }
            if let Some(bundle) = chunks.add(row) {
                take(seal(bundle, &beyond))?;
            }
        }
        take(seal(chunks.finish(), &beyond))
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

/// Why a report isn't proved by what came with it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The records are not in their order.
    #[error("its parts are out of order: {0}")]
    Order(&'static str),
    /// More than is taken.
    #[error("it exceeds the memory limit; request an earlier time")]
    TooLarge,
    /// The office's signature over the question.
    #[error(
        "its signature does not match the exporting office ({office}): it is forged, or its query, time or entries were changed"
    )]
    NotSigned {
        /// Who is said to have made it.
        office: OfficeId,
    },
    /// Over a run.
    #[error(
        "entry {entry} (number {seq} of office {office}) is not signed with that office's key, or an earlier entry was changed \
         or removed"
    )]
    EntryNotSigned {
        /// The run's last.
        entry: EntryHash,
        /// Its author.
        office: OfficeId,
        /// Its place in its log.
        seq: u64,
    },
    /// The bundle's entries don't fit together.
    #[error("the entries of office {office} from number {seq} are invalid: {problem}")]
    Unsound {
        /// An author.
        office: OfficeId,
        /// The first place of the run.
        seq: u64,
        /// What is wrong.
        problem: String,
    },
    /// Something that others build upon.
    #[error("entry {0} is missing, but other entries depend on it")]
    Missing(EntryHash),
    /// Something that the report is as of.
    #[error("entry {0} is missing, but the report is as of that entry")]
    HeadMissing(EntryHash),
    /// Something on top of it.
    #[error("it contains entry {0}, which is outside the report's scope")]
    Beyond(EntryHash),
    /// The founding entry.
    #[error("the founding entry of network {0} is missing")]
    NoFounding(NetworkId),
    /// Something about the policy that is asked for.
    #[error("entry {0} concerns the policy, but its body was omitted")]
    LeftOut(EntryHash),
    /// An acknowledgement.
    #[error("an acknowledgment of office {0} is not signed with that office's key")]
    NoticeNotSigned(OfficeId),
    /// The acknowledgements don't match what the office signed.
    #[error("an acknowledgment was added or removed after the export")]
    Notices,
    /// The core's answer.
    #[error("cannot build a report from its entries: {0}")]
    NoReport(CommandError),
    /// The report isn't the one.
    #[error(
        "the report does not match the entries: at byte {at} it has {said:?} instead of {follows:?}{hint}"
    )]
    Differs {
        /// Where.
        at: usize,
        /// A little of what is there.
        said: String,
        /// A little of what should be.
        follows: String,
        /// Another version made it.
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

/// Takes a bundle record by record. Needs memory for the entries, up to [`PROOF_BYTES_MAX`]; see [`Check::with_scratch`].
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

struct Gathering {
    question: Question,
    log: Replica,
    calendars: CalendarState,
    disk: Arc<dyn Scratch>,
    is_in_memory: bool,
    bytes: usize,
    notices: Vec<SignedNotice>,
}

/// What was found right.
#[derive(Clone, Debug)]
pub struct Verified {
    /// What was asked, and who vouches for it that nothing was left out.
    pub question: Question,
    /// The report, made anew.
    pub report: ReportView,
    /// The same as canonical JSON, without newer fields if [`Question::has_legacy_report`].
    pub json: Vec<u8>,
    /// How many entries were judged.
    pub entries: u64,
    /// Of these nobody is told what they say, as they are not about the policy that is asked for.
    pub left_out: u64,
    /// Of the others these count for nothing.
    pub rejected: u64,
    /// Of these this version of the program doesn't understand: a later one may find another report.
    pub deferred: u64,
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
    /// [`ProofError`]; nothing more is to be given then.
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
            (State::Gathering(it), Record::Entries(sealed)) if it.notices.is_empty() => {
                it.entries(sealed, &*self.verifier)
            }
            (State::Gathering(it), Record::Notice(notice)) => it.notice(notice, &*self.verifier),
            (State::Gathering(_), Record::Report(piece)) => self.judge()?.compare(&piece),
            (State::Comparing(it), Record::Report(piece)) => it.compare(&piece),
            (_, Record::Entries(_)) => Err(ProofError::Order("an entry is out of order")),
            (_, Record::Notice(_)) => Err(ProofError::Order("an acknowledgment is out of order")),
        }
    }

    /// Judges what has come, and makes the report of it; what comes now is compared with that.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn judge(&mut self) -> Result<&mut Verified, ProofError> {
        if let State::Gathering(_) = &self.state
            && let State::Gathering(it) = std::mem::replace(&mut self.state, State::Beginning)
        {
            let verified = it.judge()?;
            self.state = State::Comparing(Box::new(verified));
        }
        match &mut self.state {
            State::Comparing(verified) => Ok(verified),
            _ => Err(ProofError::Order("it is empty")),
        }
    }

    /// After the last record.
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
        let (signer, is_in_memory) = (Signer::from_seed(&[0; 32]), scratch.is_none());
        let disk = scratch.unwrap_or_else(|| Arc::new(Memory::default()));
        // Entries that the bundle's author deferred must be deferred here too, or the report would differ.
        let level = Level::untag(&question.version).1.min(Level::NEWEST);
        let (network, limits) = (question.network, Limits { level, ..Limits::default() });
        let log =
            Replica::new(network, signer, Arc::clone(verifier), disk.clone(), [0; 32], limits);
        let calendars = CalendarState::open(network, &(disk.clone() as Arc<dyn Disk>));
        Self { question, log, calendars, disk, is_in_memory, bytes: 0, notices: Vec::new() }
    }

    fn entries(&mut self, sealed: Vec<Sealed>, verifier: &dyn Verifier) -> Result<(), ProofError> {
        let mut runs = Vec::new();
        for Sealed { mut run, beyond } in sealed {
            let (office, seq) = (run.log.author, run.first);
            let unsound =
                |problem: &str| ProofError::Unsound { office, seq, problem: problem.into() };
            run.check_shape().map_err(unsound)?;
            let last = run.last();
            if let Some(entry) = run.hashes().last()
                && !verifier.verify(&office, &entry.0, &run.signature)
            {
                return Err(ProofError::EntryNotSigned { entry: *entry, office, seq: last });
            }
            let inside = run.links.len().saturating_sub(beyond as usize);
            run.links.truncate(inside);
            if inside > 0 {
                runs.push(run);
            }
        }
        let bytes = runs.iter().flat_map(|run| &run.links).map(|link| self.memory_for(link));
        self.bytes = bytes.fold(self.bytes, usize::saturating_add);
        if self.bytes.saturating_add(self.log.graph().histories() * ENTRY_BYTES) > PROOF_BYTES_MAX {
            return Err(ProofError::TooLarge);
        }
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
        if self.is_in_memory || link.body.is_ok() && is_replayed(link.kind) {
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

    fn judge(mut self) -> Result<Verified, ProofError> {
        let Self { question, log, notices, .. } = &self;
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
        while self.calendars.merge_queue().is_pending() {
            (0..MERGES_PER_STEP)
                .for_each(|_| derive::merge_queued(&mut self.log, &mut self.calendars));
            self.finish_step()?;
        }
        let Self { question, mut log, mut calendars, notices, .. } = self;
        let left_out = log.erasures().missing();
        let uids = question.policy.iter().flat_map(|id| [policy::uid(id), id.clone()]);
        let abouts: Vec<About> = uids.map(|uid| About::event(&network, &uid)).collect();
        let is_of_it = |at: &&Index| {
            let about = log.graph().said(**at).map(|it| it.about);
            abouts.is_empty() || about.is_some_and(|about| abouts.contains(&about))
        };
        if let Some(at) = left_out.iter().find(is_of_it) {
            return Err(ProofError::LeftOut(log.graph().node(*at).hash));
        }
        // Without an activation's body, all later entries would be deferred and missing from the report.
        if let Some(at) = left_out.iter().find(|at| log.graph().deferred.contains(*at)) {
            return Err(ProofError::Missing(log.graph().node(*at).hash));
        }
        let rules = ReportRules::of_bundle(&question.version);
        // Releases 0.1 and 0.2 omit the four-eyes settings, which their reports do not mention.
        if rules.has_timelines
            && let Some(at) = left_out.iter().find(|at| log.graph().node(**at).kind == FOUR_EYES)
        {
            return Err(ProofError::Missing(log.graph().node(*at).hash));
        }
        let left_out = left_out.len() as u64;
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
        let json = canonical(&match rules.has_versions {
            true => dated.to_json(),
            false => legacy::json(&dated.report),
        });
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
