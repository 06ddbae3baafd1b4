//! The stored form of an app password, and the proofs by which a user is recognized.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use zeroize::Zeroizing;

use crate::access::last_use::LastUse;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AppPassword {
    pub(super) hash: Hash,
    /// What it is for, as its owner calls that.
    pub(crate) label: String,
    pub(crate) added: i64,
    #[serde(default)]
    pub(crate) last_used: LastUse,
}

impl AppPassword {
    pub(super) fn matches(&self, shown: &Hash) -> bool {
        self.hash.0.as_bytes().ct_eq(shown.0.as_bytes()).into()
    }

    /// Names it to its owner.
    pub(crate) fn id(&self) -> &str {
        self.hash.0.get(..12).unwrap_or_default()
    }
}

/// By what somebody is known.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Proof {
    Password(Hash),
    /// They entered the chosen password that has this salt.
    Chosen {
        salt: String,
    },
    /// They signed on: see [`crate::access::identity::Identity::subject`].
    Subject(String),
}

/// Why somebody isn't known.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unknown {
    Wrong,
    /// The password is right, but they didn't sign on for too long.
    Lapsed,
}

/// What is kept of a password, in hex. It names the password as well: nobody else ever has the same.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Hash(pub(super) String);

impl Hash {
    /// However people type the groups and the letters.
    pub(crate) fn of(password: &str) -> Self {
        let mut text = Zeroizing::new(String::with_capacity(password.len()));
        let typed = password.chars().filter(|c| *c != '-' && !c.is_whitespace());
        text.extend(typed.map(|c| c.to_ascii_lowercase()));
        Self(hex::encode(Sha256::digest(text.as_bytes())))
    }
}
