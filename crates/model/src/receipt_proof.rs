//! A short proof of receipt: a policy version, the statements that name it, and the admissions of their authors.
//!
//! It shows that an admitted key signed for this content at a time that it claims. It has no ancestry, so it shows neither
//! completeness, nor that the approval was valid and current, nor that the key was still a member.
//!
//! Offices claim in those statements that they have received, confirmed or signed off an entry. Verification checks each run's
//! signature, finds the admitted keys (`admissions`), collects the entries that make up the version, and attaches the claims to
//! them.

mod admissions;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use fasti_events::event;
use fasti_replication::bodies::approval::{self, Approval};
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::entry::{Ed25519, Run, Verifier as _};
use fasti_replication::statement::{Replace, Statement};
use serde::{Deserialize, Serialize};

use self::admissions::{Admissions, Members};
use crate::SignatureView;

/// The maximum size of an encoded proof.
pub const RECEIPT_PROOF_BYTES_MAX: usize = 32 * 1024 * 1024;

const FORMAT: u32 = 1;

/// The signed entries. Nothing in it is trustworthy before [`ReceiptProof::verify`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptProof {
    /// The network's ID.
    pub network: NetworkId,
    /// The policy's event.
    pub uid: String,
    /// Unrelated entries appear without bodies, where a signature covers them too.
    pub runs: Vec<Run>,
}

/// The facts in a valid [`ReceiptProof`].
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ProvenReceipts {
    /// The network's ID. Compare it with the one that you know.
    pub network: NetworkId,
    /// The policy's event.
    pub uid: String,
    /// The approvals or edits that make up the version, oldest first.
    pub entries: Vec<ProvenEntry>,
    /// The keys that admins gave to offices, oldest first.
    pub key_replacements: Vec<ProvenReplacement>,
}

/// An admin's replacement of an office's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ProvenReplacement {
    /// The office's name.
    pub name: String,
    /// The new key.
    pub key: OfficeId,
    /// The admin, and the time.
    pub by: SignatureView,
}

/// An approval or an edit, and the statements that name it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ProvenEntry {
    /// Its author.
    pub by: SignatureView,
    /// The digest of the approved version. `None` for an edit.
    pub approved_version: Option<String>,
    /// The approved content, or the fields that the edit set.
    pub content: Object,
    /// Oldest first.
    pub claims: Vec<ProvenClaim>,
}

/// An office's signed statement about an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProvenClaim {
    /// What the office claims.
    pub claim: ClaimKind,
    /// Its author.
    pub by: SignatureView,
    /// The note on a sign-off.
    pub note: Option<String>,
    /// Whether the proof has an admin's removal of this key, which may have voided the statement.
    pub removed: bool,
}

/// What an office did with a policy version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimKind {
    /// Its node stored it.
    Received,
    /// Its systems confirmed it.
    Confirmed,
    /// It implemented it.
    SignedOff,
}

/// Why a [`ReceiptProof`] is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReceiptProofError {
    /// The bytes do not decode, or exceed [`RECEIPT_PROOF_BYTES_MAX`].
    #[error("the proof is damaged or truncated; export it again")]
    Malformed,
    /// A later release wrote it.
    #[error("the proof has format {0}, but this release reads format {FORMAT}; upgrade fasti")]
    Format(u32),
    /// A run was changed.
    #[error("an entry of office {0} has an invalid signature")]
    Signature(OfficeId),
    /// No chain of admissions leads from the founding entry to an author.
    #[error("the proof does not show that key {0} was admitted to the network")]
    NotAdmitted(OfficeId),
    /// It has no approval or edit of its policy.
    #[error("the proof contains no version of event {0:?}")]
    NoVersion(String),
}

/// A statement whose signature is valid.
struct Signed {
    /// The author's name is not filled in yet.
    by: SignatureView,
    statement: Statement,
}

/// One claim of a statement.
struct StatedClaim<'a> {
    claim: ClaimKind,
    /// The entry that it is about.
    hash: &'a EntryHash,
    /// Only a sign-off has one.
    note: Option<&'a String>,
}

impl ReceiptProof {
    /// The first bytes of an encoded proof.
    pub const MAGIC: &[u8; 12] = b"fasti proof\0";

    /// The file's content.
    pub fn encode(&self) -> Vec<u8> {
        let body = postcard::to_vec(self).unwrap_or_default();
        [&Self::MAGIC[..], &FORMAT.to_be_bytes(), &body].concat()
    }

    /// Reads the result of [`ReceiptProof::encode`].
    ///
    /// # Errors
    /// [`ReceiptProofError::Malformed`] or [`ReceiptProofError::Format`]
    pub fn decode(bytes: &[u8]) -> Result<Self, ReceiptProofError> {
        if bytes.len() > RECEIPT_PROOF_BYTES_MAX {
            return Err(ReceiptProofError::Malformed);
        }
        let rest = bytes.strip_prefix(Self::MAGIC).ok_or(ReceiptProofError::Malformed)?;
        let (format, body) = rest.split_first_chunk().ok_or(ReceiptProofError::Malformed)?;
        match u32::from_be_bytes(*format) {
            FORMAT => postcard::from_bytes_exact(body).map_err(|_| ReceiptProofError::Malformed),
            other => Err(ReceiptProofError::Format(other)),
        }
    }

    /// Checks every signature and admission, trusting only the network's ID.
    ///
    /// # Errors
    /// [`ReceiptProofError`]
    pub fn verify(&self) -> Result<ProvenReceipts, ReceiptProofError> {
        self.verify_with_withdrawals().map(|(proven, _)| proven)
    }

    /// Like [`Self::verify`], with the withdrawals that revoked the version and their receipts. A withdrawal has no content.
    ///
    /// # Errors
    /// [`ReceiptProofError`]
    pub fn verify_with_withdrawals(
        &self,
    ) -> Result<(ProvenReceipts, Vec<ProvenEntry>), ReceiptProofError> {
        let signed = self.statements()?;
        let members = Admissions::follow(self.network, &signed);

        let mut entries = BTreeMap::new();
        let mut withdrawals = BTreeSet::new();
        for Signed { by, statement } in &signed {
            if statement.event() != Some(&self.uid) {
                continue;
            }
            let Some(VersionPart { approved_version, content }) = VersionPart::of(statement) else {
                continue;
            };
            if matches!(statement, Statement::Approval(Approval::Withdraw(_))) {
                withdrawals.insert(by.entry);
            }
            let entry = ProvenEntry {
                by: named(&members, by)?,
                approved_version,
                content,
                claims: Vec::new(),
            };
            entries.insert(by.entry, entry);
        }
        self.add_claims(&signed, &members, &mut entries)?;
        let has_only_withdrawals = entries.len() == withdrawals.len();
        if has_only_withdrawals {
            return Err(ReceiptProofError::NoVersion(self.uid.clone()));
        }

        let mut entries: Vec<ProvenEntry> = entries.into_values().collect();
        entries.sort_by_key(|entry| (entry.by.time, entry.by.entry));
        let (withdrawals, entries) =
            entries.into_iter().partition(|entry| withdrawals.contains(&entry.by.entry));
        let proven = ProvenReceipts {
            network: self.network,
            uid: self.uid.clone(),
            entries,
            key_replacements: key_replacements(&signed, &members)?,
        };
        Ok((proven, withdrawals))
    }

    /// Each entry that has a readable body, once.
    fn statements(&self) -> Result<Vec<Signed>, ReceiptProofError> {
        let mut signed = BTreeMap::new();
        for run in &self.runs {
            run.check_shape().map_err(|_| ReceiptProofError::Malformed)?;
            let office = run.log.author;
            let hashes = run.hashes();
            // Each entry's hash covers the one before, so the last one's signature covers the whole run.
            if !hashes.last().is_some_and(|last| Ed25519.verify(&office, &last.0, &run.signature)) {
                return Err(ReceiptProofError::Signature(office));
            }

            for (entry, link) in hashes.into_iter().zip(&run.links) {
                let Ok(body) = &link.body else { continue };
                let Ok(statement) = Statement::of(link) else { continue };
                let by = SignatureView {
                    office,
                    name: String::new(),
                    person: (!body.person.is_empty()).then(|| body.person.to_string()),
                    time: link.time,
                    entry,
                    not_before: None,
                    impossible: false,
                };
                signed.insert(entry, Signed { by, statement });
            }
        }
        Ok(signed.into_values().collect())
    }

    /// Adds each receipt and sign-off to the entries that it names, oldest first.
    fn add_claims(
        &self,
        signed: &[Signed],
        members: &Members,
        entries: &mut BTreeMap<EntryHash, ProvenEntry>,
    ) -> Result<(), ReceiptProofError> {
        for Signed { by, statement } in signed {
            for StatedClaim { claim, hash, note } in self.claims(statement) {
                let Some(entry) = entries.get_mut(hash) else { continue };
                let removed = members.get(&by.office).is_some_and(|member| member.is_removed);
                let note = note.filter(|note| !note.is_empty()).cloned();
                entry.claims.push(ProvenClaim { claim, by: named(members, by)?, note, removed });
            }
        }

        for entry in entries.values_mut() {
            entry.claims.sort_by_key(|claim| (claim.by.time, claim.by.entry));

            // Each receipt for one of a version's periods names it as stored again.
            let mut receivers = BTreeSet::new();
            entry.claims.retain(|claim| {
                claim.claim != ClaimKind::Received || receivers.insert(claim.by.office)
            });
        }
        Ok(())
    }

    /// The claims of a receipt or a sign-off.
    fn claims<'a>(&self, statement: &'a Statement) -> Vec<StatedClaim<'a>> {
        match statement {
            Statement::Receipt(receipt) if receipt.is_well_formed() => {
                let claim = |(claim, hash)| match claim {
                    Claim::Stored => StatedClaim { claim: ClaimKind::Received, hash, note: None },
                    Claim::Confirmed => {
                        StatedClaim { claim: ClaimKind::Confirmed, hash, note: None }
                    }
                };
                receipt.claims().map(claim).collect()
            }
            Statement::SignOff(sign_off) | Statement::SignOffRequests(sign_off, _)
                if sign_off.is_well_formed() && sign_off.uid == self.uid =>
            {
                let note = Some(&sign_off.note);
                let claim = |hash| StatedClaim { claim: ClaimKind::SignedOff, hash, note };
                sign_off.entries.iter().map(claim).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// A signature with its office's name. Fails unless the key was admitted.
fn named(members: &Members, by: &SignatureView) -> Result<SignatureView, ReceiptProofError> {
    let member = members.get(&by.office).ok_or(ReceiptProofError::NotAdmitted(by.office))?;
    Ok(SignatureView { name: member.name.clone(), ..by.clone() })
}

/// What one entry contributes to a policy's version. See [`ProvenEntry`] for the fields.
struct VersionPart {
    approved_version: Option<String>,
    content: Object,
}

impl VersionPart {
    /// `None` unless the statement is an approval, a valid edit or a withdrawal.
    fn of(statement: &Statement) -> Option<Self> {
        match statement {
            Statement::Approval(Approval::Approve(approval)) => Some(Self {
                approved_version: Some(approval::version(&approval.content)),
                content: approval::object(&approval.content),
            }),
            Statement::Edit(edit) if edit.is_sound() => {
                let set =
                    edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
                Some(Self { approved_version: None, content: event::unflatten(set) })
            }
            Statement::Approval(Approval::Withdraw(_)) => {
                Some(Self { approved_version: None, content: Object::new() })
            }
            _ => None,
        }
    }
}

/// The admitted keys that admins gave to offices, oldest first.
fn key_replacements(
    signed: &[Signed],
    members: &Members,
) -> Result<Vec<ProvenReplacement>, ReceiptProofError> {
    let mut replacements = Vec::new();
    for Signed { by, statement } in signed {
        if let Statement::Replace(Replace { request, .. }) = statement
            && members.get(&by.office).is_some_and(|author| author.is_admin)
            && let Some(member) = members.get(&request.key)
        {
            replacements.push(ProvenReplacement {
                name: member.name.clone(),
                key: request.key,
                by: named(members, by)?,
            });
        }
    }
    replacements.sort_by_key(|new| (new.by.time, new.by.entry));
    Ok(replacements)
}
