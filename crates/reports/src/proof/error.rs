//! The reasons for which verifying a report bundle can fail.
//!
//! A bundle's *question* is the signed query that its report answers, and the report covers the entries up to the bundle's heads.

use fasti_base::disk::DiskError;
use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};

/// Why a bundle does not prove its report.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The records are not in their order.
    #[error("its parts are out of order: {0}")]
    Order(&'static str),
    /// It exceeds [`PROOF_BYTES_MAX`](super::PROOF_BYTES_MAX).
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
    /// An entry that a reported policy needs has no body.
    #[error("entry {0} concerns a reported policy, but its body was omitted")]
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
