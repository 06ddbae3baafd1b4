//! The join protocol's messages: a newcomer's request with its ticket, and the sponsor's response. `fasti-net` owns the
//! stream, and the core decides whether to admit.

use std::collections::BTreeMap;

use fasti_base::error::MalformedBytes;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use serde::{Deserialize, Serialize};

use crate::statement::{Admit, Role};

/// A newcomer's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The highest feature level that the newcomer supports.
    pub level: Level,
    /// The newcomer's program version, for messages.
    pub version: String,
    /// To be written by the sponsor.
    pub admit: Admit,
}

impl JoinRequest {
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

/// The sponsor's response: the newcomer's membership, or the reason for refusal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinAnswer(pub Result<Admitted, String>);

/// The newcomer's membership as the sponsor sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Admitted {
    /// All members, with their announced addresses.
    pub members: BTreeMap<OfficeId, Vec<String>>,
    /// The office's name. It differs from the ticket's if the key was already a member.
    pub name: String,
    /// The office's roles.
    pub roles: Vec<Role>,
    /// Whether the key was a member before this request.
    pub was_member: bool,
}

impl JoinAnswer {
    /// Encodes the response for the wire.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }

    /// Decodes a response. Trailing bytes are ignored, so that later releases can append fields.
    ///
    /// # Errors
    /// If the bytes do not start with a response.
    pub fn decode(bytes: &[u8]) -> Result<Self, MalformedBytes> {
        postcard::from_bytes(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes follow `docs/protocol.md`.
    #[test]
    fn a_response_has_the_members_and_then_the_name_roles_and_former_membership() {
        let members = [&[1][..], &[7; 32], b"\x01\x02/a"].concat();
        let bytes = [&[0][..], &members, b"\x04Waco", &[0], &[1]].concat();
        let answer = JoinAnswer(Ok(Admitted {
            members: [(OfficeId([7; 32]), vec!["/a".into()])].into(),
            name: "Waco".into(),
            roles: Vec::new(),
            was_member: true,
        }));

        assert_eq!(answer.encode(), bytes);
        assert_eq!(JoinAnswer::decode(&[&bytes[..], b"later"].concat()), Ok(answer));
    }
}
