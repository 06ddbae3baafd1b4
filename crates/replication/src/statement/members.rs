//! The statements that found a network, and that add and remove the keys of its offices.
//!
//! Joining takes two entries. An admin writes an [`Invite`] for a ticket's key pair, and gives the secret key to the newcomer.
//! The newcomer presents it to its sponsor, which writes an [`Admit`].
//!
//! A `proof` is a signature by a key other than the entry's author. [`crate::membership`] validates and applies the statements.

use fasti_base::ids::{NetworkId, OfficeId, TicketId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::Role;
use crate::log::entry::{Signature, Signer, Verifier};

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
        Self {
            ticket: TicketId(key.0),
            office,
            proof: ticket.sign(&Self::signed_hash(network, &office)),
        }
    }

    /// Whether the ticket's holder wanted this office admitted to this network.
    pub fn is_proved(&self, network: &NetworkId, verifier: &dyn Verifier) -> bool {
        let key = OfficeId(self.ticket.0);
        verifier.verify(&key, &Self::signed_hash(network, &self.office), &self.proof)
    }

    fn signed_hash(network: &NetworkId, office: &OfficeId) -> [u8; 32] {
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
        Self { office: new.office(), proof: new.sign(&Self::signed_hash(network, old)) }
    }

    /// Whether the new key's holder wanted to succeed this office.
    pub fn is_proved(&self, network: &NetworkId, old: &OfficeId, verifier: &dyn Verifier) -> bool {
        verifier.verify(&self.office, &Self::signed_hash(network, old), &self.proof)
    }

    fn signed_hash(network: &NetworkId, old: &OfficeId) -> [u8; 32] {
        let mut sha = Sha256::new();
        sha.update(b"fasti/succeed/1\0");
        sha.update(network.0);
        sha.update(old.0);
        sha.finalize().into()
    }
}
