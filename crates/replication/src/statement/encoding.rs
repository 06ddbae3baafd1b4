//! Converts a statement to and from the two things that a log entry stores: the number of its kind, and its body.
//!
//! The body is the statement's structure in postcard encoding, which has no field names and no enum tag of its own. Some
//! kinds may be followed by an [`Annotation`], such as the author's reason. Entries are signed, so no encoding may change.

use serde::de::DeserializeOwned;

use super::annotation::{self, Annotation};
use super::{Statement, kinds};
use crate::bodies::approval::Approval;
use crate::bodies::resource::Reservation;
use crate::bodies::retention::cleanup::Cleanup;
use crate::log::entry::Link;

/// Why a body could not be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// The kind belongs to a later release.
    Unknown,
    /// The kind is known, but no release writes such a body.
    Malformed,
    /// The entry has only the body's commitment.
    Erased,
}

impl Statement {
    /// The number of its kind and its body. Numbers are never reused.
    pub fn encode(&self) -> (u16, Vec<u8>) {
        let (kind, body) = match self {
            Self::Found(found) => (kinds::FOUND, postcard::to_vec(found)),
            Self::Invite(invite) => (kinds::INVITE, postcard::to_vec(invite)),
            Self::Admit(admit) => (kinds::ADMIT, postcard::to_vec(admit)),
            Self::Edit(edit) => (kinds::EDIT, postcard::to_vec(edit)),
            Self::Remove(remove) => (kinds::REMOVE, postcard::to_vec(remove)),
            Self::Succeed(succeed) => (kinds::SUCCEED, postcard::to_vec(succeed)),
            Self::Reservation(reservation) => match reservation {
                Reservation::Define(body) => (kinds::DEFINE, postcard::to_vec(body)),
                Reservation::Describe(body) => (kinds::DESCRIBE, postcard::to_vec(body)),
                Reservation::Book(body) => (kinds::BOOK, postcard::to_vec(body)),
                Reservation::Grant(body) => (kinds::GRANT, postcard::to_vec(body)),
                Reservation::Assign(body) => (kinds::ASSIGN, postcard::to_vec(body)),
                Reservation::Retire(body) => (kinds::RETIRE, postcard::to_vec(body)),
            },
            Self::Approval(Approval::Propose(body)) => (kinds::PROPOSE, postcard::to_vec(body)),
            Self::Approval(Approval::Approve(body)) => (kinds::APPROVE, postcard::to_vec(body)),
            Self::Approval(Approval::Withdraw(body)) => (kinds::WITHDRAW, postcard::to_vec(body)),
            Self::Approval(Approval::Reject(reject)) => (kinds::REJECT, postcard::to_vec(reject)),
            Self::Approval(Approval::Retract(retract)) => {
                (kinds::RETRACT, postcard::to_vec(retract))
            }
            Self::Review(body) => (kinds::REVIEW, postcard::to_vec(body)),
            Self::Erase(body) => (kinds::ERASE, postcard::to_vec(body)),
            Self::Keep(body) => (kinds::KEEP, postcard::to_vec(body)),
            Self::FourEyes(body) => (kinds::FOUR_EYES, postcard::to_vec(body)),
            Self::Activate(activate) => (kinds::ACTIVATE, postcard::to_vec(activate)),
            Self::Cleanup(Cleanup::Expire(events)) => (kinds::EXPIRE, postcard::to_vec(events)),
            Self::Cleanup(Cleanup::ErasePerson(names)) => {
                (kinds::ERASE_PERSON, postcard::to_vec(names))
            }
            Self::Cleanup(Cleanup::PersonErased(result)) => {
                (kinds::PERSON_ERASED, postcard::to_vec(result))
            }
            Self::Receipt(receipt) => (kinds::RECEIPT, postcard::to_vec(receipt)),
            Self::SignOff(sign_off) => (kinds::SIGN_OFF, postcard::to_vec(sign_off)),
            Self::Amend(amend) => (kinds::AMEND, postcard::to_vec(amend)),
            Self::SignOffRequests(sign_off, requests) => {
                (kinds::SIGN_OFF_REQUESTS, postcard::to_vec(&(sign_off, requests)))
            }
            Self::RetractSignOff(retraction) => {
                (kinds::RETRACT_SIGN_OFF, postcard::to_vec(retraction))
            }
            Self::Setting(setting) => (kinds::SETTING, postcard::to_vec(setting)),
            Self::Replace(replace) => (kinds::REPLACE, postcard::to_vec(replace)),
            Self::Revocations(revocations) => (kinds::REVOKE_ACCESS, postcard::to_vec(revocations)),
        };
        (kind, body.unwrap_or_default())
    }

    /// Decodes an entry's body.
    ///
    /// # Errors
    /// [`Unreadable`]
    pub fn of(link: &Link) -> Result<Self, Unreadable> {
        let body = link.body.as_ref().map_err(|_| Unreadable::Erased)?;
        Self::decode(link.kind, &body.statement)
    }

    /// Reads a body. Bytes after the statement make it malformed, unless they are its annotation.
    pub fn decode(kind: u16, body: &[u8]) -> Result<Self, Unreadable> {
        Self::decode_annotated(kind, body).map(|(statement, _)| statement)
    }

    /// Like [`Self::decode`], with the annotation if the body has one.
    pub fn decode_annotated(
        kind: u16,
        mut body: &[u8],
    ) -> Result<(Self, Option<Annotation>), Unreadable> {
        let statement = Self::decode_prefix(kind, &mut body)?;
        if body.is_empty() {
            return Ok((statement, None));
        }
        if !annotation::may_follow(kind) {
            return Err(Unreadable::Malformed);
        }
        let annotation = Annotation::decode(&statement, body).ok_or(Unreadable::Malformed)?;
        Ok((statement, Some(annotation)))
    }

    /// Reads a statement from the start of `rest`, and leaves the bytes after it there.
    fn decode_prefix(kind: u16, rest: &mut &[u8]) -> Result<Self, Unreadable> {
        match kind {
            kinds::FOUND => take(rest).map(Self::Found),
            kinds::INVITE => take(rest).map(Self::Invite),
            kinds::ADMIT => take(rest).map(Self::Admit),
            kinds::EDIT => take(rest).map(Self::Edit),
            kinds::REMOVE => take(rest).map(Self::Remove),
            kinds::SUCCEED => take(rest).map(Self::Succeed),
            kinds::DEFINE => take(rest).map(|body| Self::Reservation(Reservation::Define(body))),
            kinds::DESCRIBE => {
                take(rest).map(|body| Self::Reservation(Reservation::Describe(body)))
            }
            kinds::BOOK => take(rest).map(|body| Self::Reservation(Reservation::Book(body))),
            kinds::GRANT => take(rest).map(|body| Self::Reservation(Reservation::Grant(body))),
            kinds::ASSIGN => take(rest).map(|body| Self::Reservation(Reservation::Assign(body))),
            kinds::RETIRE => take(rest).map(Reservation::Retire).map(Self::Reservation),
            kinds::PROPOSE => take(rest).map(|body| Self::Approval(Approval::Propose(body))),
            kinds::APPROVE => take(rest).map(|body| Self::Approval(Approval::Approve(body))),
            kinds::WITHDRAW => take(rest).map(|body| Self::Approval(Approval::Withdraw(body))),
            kinds::REVIEW => take(rest).map(Self::Review),
            kinds::ERASE => take(rest).map(Self::Erase),
            kinds::KEEP => take(rest).map(Self::Keep),
            kinds::FOUR_EYES => take(rest).map(Self::FourEyes),
            kinds::ACTIVATE => take(rest).map(Self::Activate),
            kinds::EXPIRE => take(rest).map(Cleanup::Expire).map(Self::Cleanup),
            kinds::ERASE_PERSON => take(rest).map(Cleanup::ErasePerson).map(Self::Cleanup),
            kinds::PERSON_ERASED => take(rest).map(Cleanup::PersonErased).map(Self::Cleanup),
            kinds::REJECT => take(rest).map(Approval::Reject).map(Self::Approval),
            kinds::RETRACT => take(rest).map(Approval::Retract).map(Self::Approval),
            kinds::RECEIPT => take(rest).map(Self::Receipt),
            kinds::SIGN_OFF => take(rest).map(Self::SignOff),
            kinds::AMEND => take(rest).map(Self::Amend),
            kinds::SIGN_OFF_REQUESTS => {
                take(rest).map(|(sign_off, requests)| Self::SignOffRequests(sign_off, requests))
            }
            kinds::RETRACT_SIGN_OFF => take(rest).map(Self::RetractSignOff),
            kinds::SETTING => take(rest).map(Self::Setting),
            kinds::REPLACE => take(rest).map(Self::Replace),
            kinds::REVOKE_ACCESS => take(rest).map(Self::Revocations),
            _ => Err(Unreadable::Unknown),
        }
    }
}

/// Reads a structure from the start of `bytes`, and leaves the rest.
fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, Unreadable> {
    let (value, rest) = postcard::take_from_bytes(bytes).map_err(|_| Unreadable::Malformed)?;
    *bytes = rest;
    Ok(value)
}
