//! The join protocol's messages: a newcomer's request with its ticket, and the sponsor's response. `fasti-net` owns the
//! stream, and `fasti-core` decides whether to admit.

use std::collections::BTreeMap;

use fasti_base::error::MalformedBytes;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use serde::{Deserialize, Serialize};

use crate::statement::{Admit, Role};

/// The request of `/fasti/join/1`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// To be written by the sponsor.
    pub admit: Admit,
}

/// The request of `/fasti/join/2`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequestV2 {
    /// The highest feature level that the newcomer supports.
    pub level: Level,
    /// The newcomer's program version, for messages.
    pub version: String,
    /// To be written by the sponsor.
    pub admit: Admit,
}

impl JoinRequestV2 {
    /// Encodes the request for the wire.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a request. Trailing bytes are ignored, so that later releases can append fields.
    ///
    /// # Errors
    /// If the bytes do not start with a request.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes(bytes)
    }
}

impl From<JoinRequest> for JoinRequestV2 {
    fn from(JoinRequest { admit }: JoinRequest) -> Self {
        Self { level: Level::BASE, version: "0.1".into(), admit }
    }
}

/// The sponsor's response: all members with their announced addresses, or the reason for refusal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinAnswer(pub Result<BTreeMap<OfficeId, Vec<String>>, String>);

/// The newcomer's membership as the sponsor sees it. It follows a successful [`JoinAnswer`] on `/fasti/join/2`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admitted {
    /// The office's name. It differs from the ticket's if the key was already a member.
    pub name: String,
    /// The office's roles.
    pub roles: Vec<Role>,
    /// Whether the key was a member before this request.
    pub was_member: bool,
}

impl JoinRequest {
    /// Encodes the request for the wire.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a request.
    ///
    /// # Errors
    /// If the bytes are not exactly one request.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes_exact(bytes)
    }
}

impl JoinAnswer {
    /// Encodes a response for `/fasti/join/2`.
    pub fn encode_with(&self, admitted: &Admitted) -> Vec<u8> {
        postcard::to_vec(&(self, admitted)).unwrap_or_default()
    }

    /// Decodes a response of either join protocol. Further bytes are ignored, so that later releases can append fields.
    ///
    /// # Errors
    /// If the bytes do not start with a response.
    pub fn decode_with(bytes: &[u8]) -> Result<(Self, Option<Admitted>), MalformedBytes> {
        let (answer, rest) = postcard::take_from_bytes(bytes)?;
        Ok((answer, (!rest.is_empty()).then(|| postcard::from_bytes(rest)).transpose()?))
    }

    /// Encodes the response without an [`Admitted`].
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a response without an [`Admitted`].
    ///
    /// # Errors
    /// If the bytes are not exactly one response.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes_exact(bytes)
    }
}
