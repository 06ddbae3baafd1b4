//! Notices: each office's signed reports of its current state. They are outside the log, and only the latest per topic
//! is kept. An acknowledgment of the whole log takes a few hundred bytes, regardless of the number of entries and
//! offices.

mod presence;
pub mod systems;
mod users;

use fasti_base::error::MalformedBytes;
use fasti_base::ids::{Digest, EntryHash, Incarnation, OfficeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

pub use self::presence::{Presence, SELECTIONS_TAG};
pub use self::users::Users;
use crate::log::entry::{Signature, Signer, Verifier};

/// The maximum number of heads in an acknowledgment. A truncated list is incomplete but true, and a node with the same
/// frontier learns the rest from the digest.
pub const ACK_HEADS_MAX: usize = 64;

/// The largest body, in bytes. Reports on external systems are the longest.
pub const NOTICE_BYTES_MAX: usize = 16 * 1024;

/// A notice's topic. Each office has one latest notice per topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Topic {
    /// [`Acknowledgement`].
    Acknowledgement,
    /// [`Presence`].
    Presence,
    /// [`Systems`](systems::Systems).
    Systems,
    /// [`Users`]. Only in networks whose members all support feature level 2.
    Users,
    /// An author's request for acknowledgments. It has its own message, and is never stored.
    Poll,
    /// The reply to a poll. It has its own message, and is never stored.
    Reply,
}

impl Topic {
    /// The topics that every office stores.
    pub(crate) const STORED: [Self; 4] =
        [Self::Acknowledgement, Self::Presence, Self::Systems, Self::Users];
}

/// An office's statement that it durably holds these heads and their ancestors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acknowledgement {
    /// The log that the office is writing.
    pub incarnation: Incarnation,
    /// Its last sequence number in that log at that moment; 0 before its first entry.
    pub seq: u64,
    /// Whether it holds no deferred entry. Its next entry does not descend from deferred ones.
    pub understands: bool,
    /// The digest of its frontier.
    pub digest: Digest,
    /// Its heads; at most [`ACK_HEADS_MAX`].
    pub heads: Vec<EntryHash>,
}

/// A notice with its signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedNotice {
    /// The signing office.
    pub office: OfficeId,
    /// The topic, which determines the body's type.
    pub topic: Topic,
    /// Increases with each of the office's notices on the topic. The highest wins.
    pub counter: u64,
    /// The encoded [`Acknowledgement`], [`Presence`], [`Systems`](systems::Systems) or [`Users`].
    #[serde(with = "serde_bytes")]
    pub body: Vec<u8>,
    /// By the office, over all of the above.
    pub signature: Signature,
}

impl SignedNotice {
    /// Encodes and signs a notice.
    pub fn new(signer: &Signer, topic: Topic, counter: u64, body: &impl Serialize) -> Self {
        let office = signer.office();
        let body = postcard::to_vec(body).unwrap_or_default();
        let signature = signer.sign(&digest(&office, topic, counter, &body));
        Self { office, topic, counter, body, signature }
    }

    /// Whether the office signed it and it is within limits.
    pub fn is_genuine(&self, verifier: &dyn Verifier) -> bool {
        let digest = digest(&self.office, self.topic, self.counter, &self.body);
        self.body.len() <= NOTICE_BYTES_MAX
            && verifier.verify(&self.office, &digest, &self.signature)
    }

    /// Encodes the notice for storage.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a stored notice.
    ///
    /// # Errors
    /// If the bytes do not start with a notice.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes(bytes)
    }

    /// The body as an acknowledgment, if it is one.
    pub fn acknowledgement(&self) -> Option<Acknowledgement> {
        self.body_as(Topic::Acknowledgement)
    }

    /// The body as a list of users, if it is one.
    pub fn users(&self) -> Option<Users> {
        self.body_as(Topic::Users)
    }

    /// The body as a presence, if it is one.
    pub fn presence(&self) -> Option<Presence> {
        self.body_as(Topic::Presence)
    }

    /// The decoded body. `None` if the notice has another topic, or is malformed.
    fn body_as<T: DeserializeOwned>(&self, topic: Topic) -> Option<T> {
        if self.topic == topic { postcard::from_bytes_exact(&self.body).ok() } else { None }
    }
}

fn digest(office: &OfficeId, topic: Topic, counter: u64, body: &[u8]) -> [u8; 32] {
    let mut sha = Sha256::new();
    sha.update(b"fasti/notice/1\0");
    sha.update(office.0);
    sha.update([topic as u8]);
    sha.update(counter.to_be_bytes());
    sha.update(body);
    sha.finalize().into()
}
