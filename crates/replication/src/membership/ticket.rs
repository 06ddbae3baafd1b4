//! Tickets: the single line of text with which an office joins a network.

use data_encoding::BASE64URL_NOPAD;
use fasti_base::ids::{NetworkId, TicketId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use zeroize::{Zeroize as _, Zeroizing};

use crate::log::entry::Signer;

const PREFIX: &str = "fasti1-";

/// An invitation for a newcomer: the key that proves it, the network to expect, and the members to contact.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The network; the founding entry must have this hash.
    pub network: NetworkId,
    /// The secret half of the ticket's key.
    secret: Zeroizing<[u8; 32]>,
    /// The name that the admin gave to the new office.
    pub name: String,
    /// When it expires, in Unix milliseconds.
    pub expires: i64,
    /// The multiaddresses of members that can admit, each ending in its peer ID (`/p2p/…`).
    pub addresses: Vec<String>,
}

/// Why a text is not a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TicketError {
    /// It lacks the ticket prefix.
    #[error(
        "not a ticket: tickets begin with {PREFIX:?}; copy the whole line that `fasti member invite` printed"
    )]
    Prefix,
    /// It is truncated or altered.
    #[error("the ticket is damaged; copy the whole line that `fasti member invite` printed")]
    Damaged,
}

impl Ticket {
    /// Creates a ticket. `secret` must be random.
    pub fn new(
        network: NetworkId,
        secret: [u8; 32],
        name: String,
        expires: i64,
        addresses: Vec<String>,
    ) -> Self {
        let secret = Zeroizing::new(secret);
        Self { network, secret, name, expires, addresses }
    }

    /// The ticket's key.
    pub fn signer(&self) -> Signer {
        Signer::from_seed(&self.secret)
    }

    /// The seed of the ticket's key, for the transport.
    pub fn secret(&self) -> &[u8; 32] {
        &self.secret
    }

    /// The ticket's public key.
    pub fn id(&self) -> TicketId {
        TicketId(self.signer().office().0)
    }

    /// The text to give to the newcomer. It is a secret: any holder can join once.
    pub fn to_text(&self) -> String {
        let mut bytes = postcard::to_vec(self).unwrap_or_default();
        let check = Sha256::digest(&bytes);
        bytes.extend_from_slice(&check[..4]);
        let text = format!("{PREFIX}{}", BASE64URL_NOPAD.encode(&bytes));
        bytes.zeroize();
        text
    }

    /// Parses the result of [`Self::to_text`].
    ///
    /// # Errors
    /// [`TicketError`]
    pub fn from_text(text: &str) -> Result<Self, TicketError> {
        let text = text.trim().strip_prefix(PREFIX).ok_or(TicketError::Prefix)?;
        let bytes = BASE64URL_NOPAD.decode(text.as_bytes()).map_err(|_| TicketError::Damaged)?;
        let bytes = Zeroizing::new(bytes);
        let (body, check) = bytes.split_last_chunk::<4>().ok_or(TicketError::Damaged)?;
        if Sha256::digest(body)[..4] != check[..] {
            return Err(TicketError::Damaged);
        }
        postcard::from_bytes_exact(body).map_err(|_| TicketError::Damaged)
    }
}

impl std::fmt::Debug for Ticket {
    /// Without the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ticket")
            .field("id", &self.id())
            .field("network", &self.network)
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}
