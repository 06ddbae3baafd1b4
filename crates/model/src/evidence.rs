//! The inputs of a report: its signed scope, and the entries and notices that it is built from.

use std::collections::BTreeSet;

use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use fasti_replication::log::entry::{Signature, Signer};
use fasti_replication::log::graph::{Clock, Index};
use fasti_replication::notice::SignedNotice;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::AsOf;
use crate::report_rules::{self, ReportRules};

/// A report's scope, and the exporting office's claim that it includes everything that the office had. The office signs
/// this, so that it is accountable for any omission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The network.
    pub network: NetworkId,
    /// The office whose node made it.
    pub office: OfficeId,
    /// Its name, as it was then.
    pub name: String,
    /// The version of the program.
    pub version: String,
    /// The time of the export, by that office's clock (Unix milliseconds).
    pub made: i64,
    /// A policy ID or an event's UID. `None` for all policies.
    pub policy: Option<String>,
    /// The point in history.
    pub as_of: AsOf,
    /// The included entries that are not an ancestor of another included entry, sorted.
    pub heads: Vec<EntryHash>,
    /// SHA-256 over the notices, encoded, by office.
    pub notices: [u8; 32],
}

impl Question {
    /// Whether the bundle is from feature level 1, and so contains a report with the logic of Fasti 0.1. Other bundles need
    /// not contain one, because the verifier computes it.
    pub fn has_legacy_report(&self) -> bool {
        !ReportRules::of_bundle(&self.version).has_versions
    }

    /// Whether the bundle has all policies, and omits ordinary events and bookings.
    pub fn has_only_policies(&self) -> bool {
        self.policy.is_none() && ReportRules::of_bundle(&self.version).omits_events
    }

    /// Whether the bundle's report has [`unheard`](crate::ReportView::unheard) and
    /// [`never_confirmed`](crate::ReportView::never_confirmed) offices.
    pub fn has_office_notes(&self) -> bool {
        ReportRules::of_bundle(&self.version).has_office_notes
    }

    /// The exporting program's version, without tags.
    pub fn program_version(&self) -> &str {
        report_rules::program_version(&self.version)
    }

    /// The hash that the exporting office signs.
    pub fn digest(&self) -> [u8; 32] {
        let bytes = postcard::to_vec(self).unwrap_or_default();
        Sha256::new().chain_update(b"fasti/report/1\0").chain_update(bytes).finalize().into()
    }
}

/// The inputs of a report, except for the entries, which are in the exporting node's database.
#[derive(Clone, Debug)]
pub struct Evidence {
    /// The report's scope.
    pub question: Question,
    /// The exporting office's signature of `question`.
    pub signature: Signature,
    /// The signed notices, by office.
    pub notices: Vec<SignedNotice>,
    /// The entries that the export reads from the database.
    pub selection: Selection,
}

/// The entries behind a report, by the exporting node's indexes.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The heads and their ancestors.
    pub inside: Clock,
    /// The length of the local log.
    pub length: Index,
    /// The entries that keep their bodies. The others have only a hash.
    pub bodies: Bodies,
    /// The membership statements, activations, erasures and approvals that the report depends on.
    pub statements: BTreeSet<Index>,
}

/// The entries whose bodies a bundle has, besides those that every bundle has.
#[derive(Clone, Debug)]
pub enum Bodies {
    /// Fasti 0.1 requires them all in a bundle of all policies.
    All,
    /// Those about any policy. The export finds them, because that reads the whole log.
    OfPolicies,
    /// Those of one policy.
    Listed(BTreeSet<Index>),
}

impl Evidence {
    /// Adds the notices' hash to the question, and signs it.
    pub fn new(
        question: Question,
        selection: Selection,
        notices: Vec<SignedNotice>,
        signer: &Signer,
    ) -> Self {
        let question = Question { notices: digest(&notices), ..question };
        let signature = signer.sign(&question.digest());
        Self { question, signature, notices, selection }
    }
}

/// SHA-256 over the encoded notices, in their order.
pub fn digest(notices: &[SignedNotice]) -> [u8; 32] {
    let mut sha = Sha256::new();
    for notice in notices {
        sha.update(notice.encode());
    }
    sha.finalize().into()
}
