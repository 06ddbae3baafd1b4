//! Statements, the contents of entries: event edits, membership changes, approvals, bookings and others. This module
//! defines their kinds, encodings and required roles.

mod amend;
pub mod annotation;
mod replace;

use fasti_base::field::{self, Leaf};
use fasti_base::ids::{EntryHash, NetworkId, OfficeId, TicketId};
use fasti_base::level::TIMELINES;
use fasti_base::level::{Activate, Feature};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

pub use self::amend::Amend;
pub use self::amend::MEMBER_EDITS;
use self::annotation::Annotation;
pub use self::replace::KEY_REPLACEMENT;
pub use self::replace::{KeyRequest, Replace};
use crate::bodies::approval::{Approval, FourEyes, REJECTIONS};
use crate::bodies::receipts::{RECEIPTS, Receipt, SIGN_OFFS, SignOff};
use crate::bodies::resource::Reservation;
use crate::bodies::retention::Keep;
use crate::bodies::retention::cleanup::{Cleanup, PERSON_ERASURE, PRIVATE_EXPIRY};
use crate::bodies::revocations::{REVOCATIONS, Revocations};
pub use crate::bodies::setting::Setting;
use crate::log::entry::{About, Capacity, Link, Signature, Signer, Verifier};
use crate::log::graph::{Graph, Index};

/// A role of a member office.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Invites and removes offices.
    Admin,
    /// Approves policies.
    Approver,
    /// Publishes and edits.
    Office,
    /// Has read-only access.
    Auditor,
}

/// The roles that may write to the calendar.
pub const WRITERS: [Role; 3] = [Role::Admin, Role::Approver, Role::Office];

impl std::str::FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "admin" => Ok(Self::Admin),
            "approver" => Ok(Self::Approver),
            "office" => Ok(Self::Office),
            "auditor" => Ok(Self::Auditor),
            _ => Err(format!(
                "unknown role {text:?}; the roles are admin, approver, office and auditor"
            )),
        }
    }
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Admin => "admin",
            Self::Approver => "approver",
            Self::Office => "office",
            Self::Auditor => "auditor",
        })
    }
}

/// The network's first entry. Its hash is the network ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The founding office's name.
    pub name: String,
    /// Random, so that founding twice makes two networks.
    pub nonce: [u8; 16],
}

/// An admin's invitation for the holder of a ticket's secret key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// The ticket's public key.
    pub ticket: TicketId,
    /// The name that the new member will have.
    pub name: String,
    /// The roles that it will have; sorted, never empty.
    pub roles: Vec<Role>,
    /// When the ticket expires, in Unix milliseconds.
    pub expires: i64,
}

impl Invite {
    /// A further invitation with this expiration time revokes the ticket.
    ///
    /// Internal: outside the compatibility promise.
    pub const REVOKED: i64 = 0;
}

/// A sponsor's statement that an invited office presented its ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admit {
    /// The ticket that was used.
    pub ticket: TicketId,
    /// The new member.
    pub office: OfficeId,
    /// The ticket key's signature over the network and the office, so that a sponsor cannot give the ticket to another
    /// office.
    pub proof: Signature,
}

impl Admit {
    /// Creates the newcomer's request, signed with the ticket's key.
    pub fn new(network: &NetworkId, office: OfficeId, ticket: &Signer) -> Self {
        let key = ticket.office();
        Self { ticket: TicketId(key.0), office, proof: ticket.sign(&Self::claim(network, &office)) }
    }

    /// Whether the ticket's holder wanted this office admitted to this network.
    pub fn is_proved(&self, network: &NetworkId, verifier: &dyn Verifier) -> bool {
        let key = OfficeId(self.ticket.0);
        verifier.verify(&key, &Self::claim(network, &self.office), &self.proof)
    }

    fn claim(network: &NetworkId, office: &OfficeId) -> [u8; 32] {
        let mut sha = Sha256::new();
        sha.update(b"fasti/admit/1\0");
        sha.update(network.0);
        sha.update(office.0);
        sha.finalize().into()
    }
}

/// Permanently removes a key from the network. An office can return only with a new key.
///
/// An admin can remove other members. A non-admin can remove itself, and a new key can remove its predecessor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remove {
    /// The key to remove.
    pub office: OfficeId,
}

/// A key rotation: the author continues under a new key, with its current name and roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Succeed {
    /// The new key.
    pub office: OfficeId,
    /// The new key's signature over the network and the old key, so that an office cannot claim another's key.
    pub proof: Signature,
}

impl Succeed {
    /// Signs a rotation with the new key. The old key must write the entry.
    pub fn new(network: &NetworkId, old: &OfficeId, new: &Signer) -> Self {
        Self { office: new.office(), proof: new.sign(&Self::claim(network, old)) }
    }

    /// Whether the new key's holder wanted to succeed this office.
    pub fn is_proved(&self, network: &NetworkId, old: &OfficeId, verifier: &dyn Verifier) -> bool {
        verifier.verify(&self.office, &Self::claim(network, old), &self.proof)
    }

    fn claim(network: &NetworkId, old: &OfficeId) -> [u8; 32] {
        let mut sha = Sha256::new();
        sha.update(b"fasti/succeed/1\0");
        sha.update(network.0);
        sha.update(old.0);
        sha.finalize().into()
    }
}

/// The changed fields of one event. Every node derives the Automerge change itself from this edit, its entry and its
/// ancestors, so no change crafted by a peer reaches Automerge.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EventEdit {
    /// The event's UID. The edit creates the event if no ancestor did.
    pub uid: String,
    /// The new values, sorted by path. `None` removes a field.
    pub fields: Vec<(String, Option<Leaf>)>,
}

impl EventEdit {
    /// Whether the UID and the fields are valid, within the limits and sorted.
    ///
    /// Internal: outside the compatibility promise.
    pub fn is_sound(&self) -> bool {
        field::is_uid(&self.uid)
            && (1..=Capacity::LARGE.fields as usize).contains(&self.fields.len())
            && self.fields.is_sorted_by(|a, b| a.0 < b.0)
            && self.fields.iter().all(|(path, leaf)| {
                field::is_path(path) && leaf.as_ref().is_none_or(Leaf::is_sound)
            })
    }
}

/// An admin's statement that an office's fork was investigated, and that the office may stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    /// The first entries of the reviewed histories; sorted.
    pub histories: Vec<EntryHash>,
}

/// The maximum number of histories in a [`Review`].
pub const REVIEWED_MAX: usize = 64;

impl Review {
    /// Whether the list is nonempty, sorted and within the limit.
    pub(crate) fn is_sound(&self) -> bool {
        (1..=REVIEWED_MAX).contains(&self.histories.len())
            && self.histories.is_sorted_by(|a, b| a < b)
    }
}

/// An admin's order to erase events. Their edits and approvals that do not descend from it are rejected, whenever they
/// arrive. Those bodies are destroyed once every writing office holds the erasure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erase {
    /// The events' subjects; sorted.
    pub events: Vec<About>,
}

/// The maximum number of events in an [`Erase`].
pub const ERASED_MAX: usize = 256;

impl Erase {
    /// Whether the list is nonempty, sorted and within the limit, and names only events.
    pub(crate) fn is_sound(&self) -> bool {
        (1..=ERASED_MAX).contains(&self.events.len())
            && self.events.is_sorted_by(|a, b| a < b)
            && !self.events.contains(&About::NOTHING)
    }
}

/// The kind of [`EventEdit`], which most entries have.
pub const EDIT: u16 = 3;

/// The kinds that book a resource and grant a request.
pub const BOOKING_KINDS: [u16; 2] = [8, 9];

/// The kinds of approvals.
const APPROVALS: std::ops::RangeInclusive<u16> = 11..=13;

/// The kind of [`Erase`].
pub const ERASE: u16 = 15;

/// The kind of [`Activate`], the first one that Fasti 0.1 does not know.
pub(crate) const ACTIVATE: u16 = 18;
/// The kind of [`FourEyes`].
pub const FOUR_EYES: u16 = 17;

/// The kind of [`Receipt`].
pub const RECEIPT: u16 = 24;

/// The kind of [`SignOff`].
pub const SIGN_OFF: u16 = 25;

/// The kind of [`Amend`].
pub(crate) const AMEND: u16 = 26;

const SIGN_OFF_REQUESTS: u16 = 27;
const RETRACT_SIGN_OFF: u16 = 28;
const SETTING: u16 = 29;

/// The kind of [`Replace`].
pub(crate) const REPLACE: u16 = 30;

const REVOKE_ACCESS: u16 = 31;

/// The newest kind that this version knows.
pub(crate) const NEWEST: u16 = REVOKE_ACCESS;

/// The feature of each kind above [`ACTIVATE`]. Until its level is active, the replica refuses to write the kind and
/// defers entries that have it.
pub(crate) const GATED_KINDS: &[(u16, Feature)] = &[
    (19, PRIVATE_EXPIRY),
    (20, PERSON_ERASURE),
    (21, PERSON_ERASURE),
    (22, REJECTIONS),
    (23, REJECTIONS),
    (RECEIPT, RECEIPTS),
    (SIGN_OFF, SIGN_OFFS),
    (AMEND, MEMBER_EDITS),
    (SIGN_OFF_REQUESTS, TIMELINES),
    (RETRACT_SIGN_OFF, Feature { name: "retracting sign-offs", ..TIMELINES }),
    (SETTING, TIMELINES),
    (REPLACE, KEY_REPLACEMENT),
    (REVOKE_ACCESS, REVOCATIONS),
];

/// Whether this is the kind of a sign-off or of its retraction.
pub fn is_sign_off(kind: u16) -> bool {
    matches!(kind, SIGN_OFF | SIGN_OFF_REQUESTS | RETRACT_SIGN_OFF)
}

/// Whether entries of this kind may lack a body: edits, approvals, and all kinds that Fasti 0.1 does not know.
pub fn is_erasable(kind: u16) -> bool {
    // A 0.1 node stores and relays any kind that it does not know without a body, so this node must take those too.
    kind == EDIT || APPROVALS.contains(&kind) || kind >= ACTIVATE
}

/// Whether feature level 2 raises the size limit of this kind: edits, and the statements that quote an event.
pub(crate) fn may_be_large(kind: u16) -> bool {
    matches!(kind, EDIT | 11 | 12 | 22)
}

/// Whether a node applies entries of this kind again at startup. The results of the other kinds are stored, because their
/// number grows with everyday use.
pub fn is_replayed(kind: u16) -> bool {
    !matches!(kind, EDIT | RECEIPT) && !is_sign_off(kind)
}

/// Whether this is the kind of a [`Reservation`]. They are replayed only to rebuild their stored results.
pub(crate) fn is_reservation(kind: u16) -> bool {
    (6..=10).contains(&kind)
}

/// The body of an entry.
#[derive(Clone, Debug, PartialEq)]
pub enum Statement {
    /// Kind 0.
    Found(Found),
    /// Kind 1.
    Invite(Invite),
    /// Kind 2.
    Admit(Admit),
    /// Kind 3: [`EDIT`].
    Edit(EventEdit),
    /// Kind 4.
    Remove(Remove),
    /// Kind 5.
    Succeed(Succeed),
    /// Kinds 6 to 10.
    Reservation(Reservation),
    /// Kinds 11 to 13, 22 and 23.
    Approval(Approval),
    /// Kind 14.
    Review(Review),
    /// Kind 15.
    Erase(Erase),
    /// Kind 16.
    Keep(Keep),
    /// Kind 17.
    FourEyes(FourEyes),
    /// Kind 18.
    Activate(Activate),
    /// Kinds 19 to 21.
    Cleanup(Cleanup),
    /// Kind 24.
    Receipt(Receipt),
    /// Kind 25.
    SignOff(SignOff),
    /// Kind 26.
    Amend(Amend),
    /// Kind 27: a sign-off, and the IDs of the requests that it answers.
    SignOffRequests(SignOff, Vec<String>),
    /// Kind 28. Its entries are the sign-offs that it retracts.
    RetractSignOff(SignOff),
    /// Kind 29.
    Setting(Setting),
    /// Kind 30.
    Replace(Replace),
    /// Kind 31.
    Revocations(Revocations),
}

/// Whether this kind determines network-wide state, such as membership and erasures. A report bundle may omit the
/// bodies of other kinds, to keep unrelated events confidential.
pub fn is_for_all(kind: u16) -> bool {
    matches!(kind, 0..=2 | 4 | 5 | 15 | FOUR_EYES | ACTIVATE | AMEND | SETTING | REPLACE)
}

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
    /// The key that it admits if it is accepted.
    ///
    /// Internal: outside the compatibility promise.
    pub fn admits(&self) -> Option<OfficeId> {
        match self {
            Self::Admit(admit) => Some(admit.office),
            Self::Succeed(succeed) => Some(succeed.office),
            Self::Replace(replace) => Some(replace.request.key),
            Self::Found(_)
            | Self::Invite(_)
            | Self::Edit(_)
            | Self::Remove(_)
            | Self::Approval(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::Cleanup(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Receipt(_)
            | Self::Revocations(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Amend(_)
            | Self::Reservation(_) => None,
        }
    }

    /// Whether it is a removal, a key replacement or a demotion.
    pub(crate) fn revokes(&self) -> bool {
        match self {
            Self::Remove(_) | Self::Replace(_) => true,
            Self::Amend(amend) => amend.is_demotion(),
            _ => false,
        }
    }

    /// The UID of the event that it concerns.
    pub fn event(&self) -> Option<&str> {
        match self {
            Self::Edit(edit) => Some(&edit.uid),
            Self::Approval(approval) => Some(approval.uid()),
            Self::SignOff(sign_off)
            | Self::SignOffRequests(sign_off, _)
            | Self::RetractSignOff(sign_off) => Some(&sign_off.uid),
            Self::Reservation(Reservation::Book(book)) => Some(&book.uid),
            _ => None,
        }
    }

    /// A stored entry's statement, unless it is erased, malformed or of an unknown kind.
    ///
    /// Internal: outside the compatibility promise.
    pub fn read(graph: &Graph, at: Index) -> Option<Self> {
        Self::decode(graph.node(at).kind, &graph.body(at)?.statement).ok()
    }

    /// The value for the `about` field of its entry.
    pub(crate) fn subject(&self, network: &NetworkId) -> About {
        self.event().map(|uid| About::event(network, uid)).unwrap_or_default()
    }

    /// The number of CRDT operations that it takes.
    pub(crate) fn operations(&self) -> u32 {
        if let Self::Edit(edit) = self { edit.fields.len() as u32 } else { 0 }
    }

    /// Whether an erasure of its subject rejects it.
    pub(crate) fn is_void_after_erasure(&self) -> bool {
        matches!(
            self,
            Self::Edit(_)
                | Self::Approval(_)
                | Self::SignOff(_)
                | Self::SignOffRequests(..)
                | Self::RetractSignOff(_)
        )
    }

    /// Whether its content is canonical and within the limits. The roster checks statements about membership, and
    /// `fasti-booking` checks reservations.
    ///
    /// Internal: outside the compatibility promise.
    pub fn is_well_formed(&self) -> bool {
        match self {
            Self::Edit(edit) => edit.is_sound(),
            Self::Approval(approval) => approval.is_sound(),
            Self::Review(review) => review.is_sound(),
            Self::Erase(erase) => erase.is_sound(),
            Self::Keep(keep) => keep.is_sound(),
            Self::Cleanup(cleanup) => cleanup.is_sound(),
            Self::Receipt(receipt) => receipt.is_well_formed(),
            Self::SignOff(sign_off)
            | Self::SignOffRequests(sign_off, _)
            | Self::RetractSignOff(sign_off) => sign_off.is_well_formed(),
            Self::Revocations(revocations) => revocations.is_well_formed(),
            Self::Setting(setting) => setting.is_well_formed(),
            Self::Amend(amend) => amend.is_well_formed(),
            Self::Found(_)
            | Self::Invite(_)
            | Self::Admit(_)
            | Self::Remove(_)
            | Self::Succeed(_)
            | Self::Reservation(_)
            | Self::FourEyes(_)
            | Self::Replace(_)
            | Self::Activate(_) => true,
        }
    }

    /// Its author needs one of these roles. The roster has further rules for membership.
    pub(crate) fn authorized_roles(&self) -> &'static [Role] {
        match self {
            Self::Approval(Approval::Approve(_) | Approval::Reject(_)) => &[Role::Approver],
            Self::Found(_)
            | Self::Invite(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Amend(_)
            | Self::Replace(_)
            | Self::Cleanup(Cleanup::ErasePerson(_)) => &[Role::Admin],
            Self::Admit(_)
            | Self::Remove(_)
            | Self::Succeed(_)
            | Self::Edit(_)
            | Self::Approval(_)
            | Self::Reservation(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Cleanup(_) => &[Role::Admin, Role::Approver, Role::Office],
            Self::Receipt(_) | Self::Revocations(_) => {
                &[Role::Admin, Role::Approver, Role::Office, Role::Auditor]
            }
        }
    }

    /// Whether it is a membership statement.
    ///
    /// Internal: outside the compatibility promise.
    pub fn is_of_roster(&self) -> bool {
        match self {
            Self::Edit(_)
            | Self::Approval(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::Cleanup(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Receipt(_)
            | Self::Revocations(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Reservation(_) => false,
            Self::Found(_)
            | Self::Invite(_)
            | Self::Admit(_)
            | Self::Remove(_)
            | Self::Amend(_)
            | Self::Replace(_)
            | Self::Succeed(_) => true,
        }
    }

    /// The number of its kind and its body. Numbers are never reused.
    pub fn encode(&self) -> (u16, Vec<u8>) {
        let (kind, body) = match self {
            Self::Found(found) => (0, postcard::to_stdvec(found)),
            Self::Invite(invite) => (1, postcard::to_stdvec(invite)),
            Self::Admit(admit) => (2, postcard::to_stdvec(admit)),
            Self::Edit(edit) => (EDIT, postcard::to_stdvec(edit)),
            Self::Remove(remove) => (4, postcard::to_stdvec(remove)),
            Self::Succeed(succeed) => (5, postcard::to_stdvec(succeed)),
            Self::Reservation(reservation) => match reservation {
                Reservation::Define(body) => (6, postcard::to_stdvec(body)),
                Reservation::Describe(body) => (7, postcard::to_stdvec(body)),
                Reservation::Book(body) => (8, postcard::to_stdvec(body)),
                Reservation::Grant(body) => (9, postcard::to_stdvec(body)),
                Reservation::Assign(body) => (10, postcard::to_stdvec(body)),
            },
            Self::Approval(Approval::Propose(body)) => (11, postcard::to_stdvec(body)),
            Self::Approval(Approval::Approve(body)) => (12, postcard::to_stdvec(body)),
            Self::Approval(Approval::Withdraw(body)) => (13, postcard::to_stdvec(body)),
            Self::Approval(Approval::Reject(reject)) => (22, postcard::to_stdvec(reject)),
            Self::Approval(Approval::Retract(retract)) => (23, postcard::to_stdvec(retract)),
            Self::Review(body) => (14, postcard::to_stdvec(body)),
            Self::Erase(body) => (15, postcard::to_stdvec(body)),
            Self::Keep(body) => (16, postcard::to_stdvec(body)),
            Self::FourEyes(body) => (FOUR_EYES, postcard::to_stdvec(body)),
            Self::Activate(activate) => (ACTIVATE, postcard::to_stdvec(activate)),
            Self::Cleanup(Cleanup::Expire(events)) => (19, postcard::to_stdvec(events)),
            Self::Cleanup(Cleanup::ErasePerson(names)) => (20, postcard::to_stdvec(names)),
            Self::Cleanup(Cleanup::PersonErased(result)) => (21, postcard::to_stdvec(result)),
            Self::Receipt(receipt) => (RECEIPT, postcard::to_stdvec(receipt)),
            Self::SignOff(sign_off) => (SIGN_OFF, postcard::to_stdvec(sign_off)),
            Self::Amend(amend) => (AMEND, postcard::to_stdvec(amend)),
            Self::SignOffRequests(sign_off, requests) => {
                (SIGN_OFF_REQUESTS, postcard::to_stdvec(&(sign_off, requests)))
            }
            Self::RetractSignOff(retraction) => (RETRACT_SIGN_OFF, postcard::to_stdvec(retraction)),
            Self::Setting(setting) => (SETTING, postcard::to_stdvec(setting)),
            Self::Replace(replace) => (REPLACE, postcard::to_stdvec(replace)),
            Self::Revocations(revocations) => (REVOKE_ACCESS, postcard::to_stdvec(revocations)),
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
    ///
    /// Internal: outside the compatibility promise.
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

    fn decode_prefix(kind: u16, rest: &mut &[u8]) -> Result<Self, Unreadable> {
        match kind {
            0 => take(rest).map(Self::Found),
            1 => take(rest).map(Self::Invite),
            2 => take(rest).map(Self::Admit),
            EDIT => take(rest).map(Self::Edit),
            4 => take(rest).map(Self::Remove),
            5 => take(rest).map(Self::Succeed),
            6 => take(rest).map(|body| Self::Reservation(Reservation::Define(body))),
            7 => take(rest).map(|body| Self::Reservation(Reservation::Describe(body))),
            8 => take(rest).map(|body| Self::Reservation(Reservation::Book(body))),
            9 => take(rest).map(|body| Self::Reservation(Reservation::Grant(body))),
            10 => take(rest).map(|body| Self::Reservation(Reservation::Assign(body))),
            11 => take(rest).map(|body| Self::Approval(Approval::Propose(body))),
            12 => take(rest).map(|body| Self::Approval(Approval::Approve(body))),
            13 => take(rest).map(|body| Self::Approval(Approval::Withdraw(body))),
            14 => take(rest).map(Self::Review),
            15 => take(rest).map(Self::Erase),
            16 => take(rest).map(Self::Keep),
            FOUR_EYES => take(rest).map(Self::FourEyes),
            ACTIVATE => take(rest).map(Self::Activate),
            19 => take(rest).map(Cleanup::Expire).map(Self::Cleanup),
            20 => take(rest).map(Cleanup::ErasePerson).map(Self::Cleanup),
            21 => take(rest).map(Cleanup::PersonErased).map(Self::Cleanup),
            22 => take(rest).map(Approval::Reject).map(Self::Approval),
            23 => take(rest).map(Approval::Retract).map(Self::Approval),
            RECEIPT => take(rest).map(Self::Receipt),
            SIGN_OFF => take(rest).map(Self::SignOff),
            AMEND => take(rest).map(Self::Amend),
            SIGN_OFF_REQUESTS => {
                take(rest).map(|(sign_off, requests)| Self::SignOffRequests(sign_off, requests))
            }
            RETRACT_SIGN_OFF => take(rest).map(Self::RetractSignOff),
            SETTING => take(rest).map(Self::Setting),
            REPLACE => take(rest).map(Self::Replace),
            REVOKE_ACCESS => take(rest).map(Self::Revocations),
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
