//! The identifiers of offices, logs, entries, networks, tickets, resources and documents.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Declares a 32-byte identifier: 64 hex digits in text, and raw bytes on the wire.
macro_rules! bytes32 {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub [u8; 32]);

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                if serializer.is_human_readable() {
                    serializer.collect_str(self)
                } else {
                    self.0.serialize(serializer)
                }
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                if deserializer.is_human_readable() {
                    let text = String::deserialize(deserializer)?;
                    text.parse().map_err(serde::de::Error::custom)
                } else {
                    <[u8; 32]>::deserialize(deserializer).map(Self)
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                // Lists and reports have many IDs, so this does not allocate.
                let mut digits = [0; 64];
                hex::encode_to_slice(self.0, &mut digits).map_err(|_| fmt::Error)?;
                f.write_str(str::from_utf8(&digits).map_err(|_| fmt::Error)?)
            }
        }

        impl fmt::Debug for $name {
            /// The first eight digits: enough to tell two apart in a log.
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&hex::encode(&self.0[..4]))
            }
        }

        impl FromStr for $name {
            type Err = ParseIdError;

            fn from_str(text: &str) -> Result<Self, ParseIdError> {
                let mut bytes = [0; 32];
                hex::decode_to_slice(text, &mut bytes).map_err(|source| ParseIdError {
                    what: stringify!($name),
                    source,
                })?;
                Ok(Self(bytes))
            }
        }
    };
}

bytes32! {
    /// An office's Ed25519 public key. Its libp2p PeerId is derived from the same key.
    OfficeId
}
bytes32! {
    /// The SHA-256 of an entry's encoded header and body, which its author signs.
    EntryHash
}
bytes32! {
    /// The hash of the founder's first entry, so a network's ID proves who founded it.
    NetworkId
}
bytes32! {
    /// The public half of a ticket's one-use key.
    TicketId
}
bytes32! {
    /// A resource: the hash of the entry that defined it.
    ResourceId
}
bytes32! {
    /// The SHA-256 of a policy's document.
    DocumentHash
}
bytes32! {
    /// The SHA-256 of a frontier. Two nodes have the same digest exactly if they hold the same entries.
    Digest
}

/// An office's identity across key changes. The roster resolves a key to it, so that a key cannot be compared with an
/// office by mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OfficeIdentity(OfficeId);

impl OfficeIdentity {
    /// For a stored value that is known to be an office's first key.
    pub fn from_first_key(key: OfficeId) -> Self {
        Self(key)
    }

    /// The form in stored data, bookings and responses.
    pub fn first_key(self) -> OfficeId {
        self.0
    }
}

/// The error for an ID that is not 64 hex digits.
#[derive(Debug, thiserror::Error)]
#[error("{what} must be 64 hex digits")]
pub struct ParseIdError {
    what: &'static str,
    source: hex::FromHexError,
}

/// One unbroken run of an office's log. A node that cannot be sure of its last sequence number (because it is new,
/// restored or copied) picks a new incarnation at random, so that it never reuses a number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Incarnation(pub u64);

impl fmt::Debug for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0 >> 32)
    }
}

/// One hash-chained log: an office in one of its incarnations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogId {
    /// The office that writes the log.
    pub author: OfficeId,
    /// Distinguishes the author's logs.
    pub incarnation: Incarnation,
}

/// Longest name of an office in bytes.
pub const NAME_BYTES_MAX: usize = 200;

/// Whether a string is a valid name for an office or a resource.
pub fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.chars().any(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_hex_in_text_and_unprefixed_bytes_on_the_wire() {
        let id = OfficeId([0xab; 32]);
        assert_eq!(serde_json::to_value(id).unwrap(), "ab".repeat(32));
        assert_eq!(postcard::to_vec(&id).unwrap(), [0xab; 32]);
        assert_eq!("ab".repeat(32).parse::<OfficeId>().unwrap(), id);
        assert!("ab".repeat(31).parse::<OfficeId>().is_err());
    }
}
