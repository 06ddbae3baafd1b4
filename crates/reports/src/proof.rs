//! Exports and verifies a report bundle, which a non-member can check offline.
//!
//! A bundle has the signed [`Question`] that the report answers, the log entries up to its heads, their signatures, and offices'
//! signed acknowledgments. The exporter and the verifier do the same: they load the entries into an empty replica, validate them
//! as a starting node does, and build the report from that. So nothing else on the exporting node can affect it.
//!
//! Each office's log is a hash chain in which only some entries are signed. So a bundle holds it as runs. The store crate defines
//! the file that holds the [`Record`]s.

mod error;
mod export;
mod gathering;
mod verified_log;

use std::sync::{Arc, OnceLock};

use fasti_base::disk::Scratch;
use fasti_base::error::MalformedBytes;
use fasti_events::event::canonical;
use fasti_model::evidence::Question;
use fasti_model::report_rules::ReportRules;
use fasti_model::{Compliance, DatedReport, ReportView};
use fasti_replication::log::entry::{Ed25519, Run, Signature, Verifier};
use fasti_replication::notice::SignedNotice;
use serde::{Deserialize, Serialize};

pub use self::error::ProofError;
pub use self::export::entries;
use self::gathering::Gathering;
pub use self::verified_log::VerifiedLog;
use crate::stored;

/// The limit on a bundle's entries, by an upper estimate of their memory: about 400,000 changes of an event. It bounds the
/// memory for an untrusted bundle. It also applies to exports, so that other nodes can verify them.
pub const PROOF_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// The size of each [`Record::Report`].
pub const PIECE_BYTES: usize = 64 * 1024;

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
    pub fn take(bytes: &[u8]) -> Result<(Self, &[u8]), MalformedBytes> {
        postcard::take_from_bytes(bytes)
    }

    /// The bytes that [`Record::take`] decodes.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Like [`Record::take`], for exactly one record.
    ///
    /// # Errors
    /// If the bytes are anything else.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes_exact(bytes)
    }
}

/// Verifies a bundle record by record. Needs memory for the entries, up to [`PROOF_BYTES_MAX`]; see [`Check::with_scratch`].
pub struct Check {
    scratch: Option<Arc<dyn Scratch>>,
    verifier: Arc<dyn Verifier>,
    phase: Phase,
}

/// Follows the order of a bundle's records.
enum Phase {
    /// Awaits the question.
    Beginning,
    /// Loads entries, and then acknowledgments.
    Gathering(Box<Gathering>),
    /// Has built the report, and compares the bundle's own with it.
    Comparing(Box<Verified>, Box<VerifiedLog>),
}

/// The result of a successful verification.
#[derive(Clone, Debug)]
pub struct Verified {
    /// The query, and the office that vouches for the bundle's completeness.
    pub question: Question,
    /// The report, rebuilt from the entries.
    pub report: ReportView,
    /// The number of validated entries.
    pub entries: u64,
    /// How many of them have no body, because they are not about a reported policy.
    pub left_out: u64,
    /// How many of the others were rejected.
    pub rejected: u64,
    /// How many this release does not understand. A later release may build a different report.
    pub deferred: u64,
    /// Empty until [`Self::json`] is called, which most bundles do not need.
    json: OnceLock<Vec<u8>>,
    /// The number of bytes of `json` that the bundle's report has matched so far.
    compared: usize,
    compliance: Vec<Option<Compliance>>,
}

impl Default for Check {
    fn default() -> Self {
        Self { scratch: None, verifier: Arc::new(Ed25519), phase: Phase::Beginning }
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
        match (&mut self.phase, record) {
            (Phase::Beginning, Record::Question(question, signature)) => {
                if !self.verifier.verify(&question.office, &question.digest(), &signature) {
                    return Err(ProofError::NotSigned { office: question.office });
                }
                let gathering = Gathering::new(question, &self.verifier, self.scratch.take());
                self.phase = Phase::Gathering(Box::new(gathering));
                Ok(())
            }
            (Phase::Beginning, _) => Err(ProofError::Order("it does not begin with a query")),
            (Phase::Gathering(_) | Phase::Comparing(..), Record::Question(..)) => {
                Err(ProofError::Order("it has two queries"))
            }
            (Phase::Gathering(gathering), Record::Entries(sealed)) if !gathering.has_notices() => {
                gathering.entries(sealed, &*self.verifier)
            }
            (Phase::Gathering(gathering), Record::Notice(notice)) => {
                gathering.notice(notice, &*self.verifier)
            }
            (Phase::Gathering(_), Record::Report(piece)) => self.judge()?.compare(&piece),
            (Phase::Comparing(verified, _), Record::Report(piece)) => verified.compare(&piece),
            (_, Record::Entries(_)) => Err(ProofError::Order("an entry is out of order")),
            (_, Record::Notice(_)) => Err(ProofError::Order("an acknowledgment is out of order")),
        }
    }

    /// Validates the records so far, and builds their report. Later records are compared with it.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn judge(&mut self) -> Result<&mut Verified, ProofError> {
        if let Phase::Gathering(_) = &self.phase
            && let Phase::Gathering(gathering) =
                std::mem::replace(&mut self.phase, Phase::Beginning)
        {
            let (verified, log) = gathering.judge()?;
            self.phase = Phase::Comparing(Box::new(verified), Box::new(log));
        }
        match &mut self.phase {
            Phase::Comparing(verified, _) => Ok(verified),
            _ => Err(ProofError::Order("it is empty")),
        }
    }

    /// Completes the verification after the last record.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn finish(self) -> Result<Verified, ProofError> {
        self.finish_with_log().map(|(verified, _)| verified)
    }

    /// Like [`Self::finish`], and keeps the entries for further reports.
    ///
    /// # Errors
    /// [`ProofError`]
    pub fn finish_with_log(mut self) -> Result<(Verified, VerifiedLog), ProofError> {
        let verified = self.judge()?;
        // Only a legacy bundle must contain its report. In any bundle, a report that has begun must be whole.
        let needs_report = verified.compared > 0 || verified.question.has_legacy_report();
        if needs_report && verified.compared < verified.json().len() {
            return Err(verified.differs(&[]));
        }
        match self.phase {
            Phase::Comparing(verified, log) => Ok((*verified, *log)),
            _ => Err(ProofError::Order("it is empty")),
        }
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

    /// The report as canonical JSON, without newer fields if [`Question::has_legacy_report`].
    pub fn json(&self) -> &[u8] {
        self.json.get_or_init(|| {
            if ReportRules::of_bundle(&self.question.version).has_versions {
                canonical(&self.dated_report().to_json())
            } else {
                canonical(&stored::json(&self.report))
            }
        })
    }

    /// The report in pieces, as a bundle has it.
    pub fn pieces(&self) -> impl Iterator<Item = Record> {
        self.json().chunks(PIECE_BYTES).map(|piece| Record::Report(piece.to_vec()))
    }

    /// Checks the next piece of the bundle's report.
    fn compare(&mut self, piece: &[u8]) -> Result<(), ProofError> {
        let rest = &self.json()[self.compared..];
        if !rest.starts_with(piece) {
            return Err(self.differs(piece));
        }
        self.compared += piece.len();
        Ok(())
    }

    /// The error for a piece that does not match, with the text around the first difference on both sides.
    fn differs(&self, piece: &[u8]) -> ProofError {
        const SHOWN: usize = 60;
        let rest = &self.json()[self.compared..];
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
