//! An office's users and their roles. Other nodes know a user only as an author name that the office asserts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A user's role. Each role includes the lower ones, within the limits of the office's roles.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PersonRole {
    /// Reads everything except drafts.
    Reader,
    /// Books resources, and manages their own events and meetings. A new user has this role.
    #[default]
    Staff,
    /// Edits any event, and publishes and proposes policies.
    Editor,
    /// Approves policies.
    Approver,
    /// Manages users, members and subscriptions.
    Operator,
}

/// The user or token that makes a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The name in the entries that the request writes. Empty for the node's token, which identifies no user.
    pub name: String,
    /// The role that limits the request.
    pub role: PersonRole,
}

impl Person {
    /// A named API token. The publications of a publisher are adopted without a second user.
    pub fn token(name: &str, role: PersonRole, is_publisher: bool) -> Self {
        let prefix = if is_publisher { PUBLISHER_PREFIX } else { TOKEN_PREFIX };
        Self { name: format!("{prefix}{name}"), role }
    }

    /// The token's own name, if an author is a named API token.
    pub fn token_name(author: &str) -> Option<&str> {
        author.strip_prefix(TOKEN_PREFIX).or_else(|| Self::publisher_name(author))
    }

    /// Both author names that a named API token can have, given either of them. Empty for any other author.
    pub fn token_authors(author: &str) -> Vec<String> {
        let both = |name| [TOKEN_PREFIX, PUBLISHER_PREFIX].map(|prefix| format!("{prefix}{name}"));
        Self::token_name(author).into_iter().flat_map(both).collect()
    }

    /// The token's own name, if an author is a publisher token.
    pub fn publisher_name(author: &str) -> Option<&str> {
        author.strip_prefix(PUBLISHER_PREFIX)
    }
}

/// A hash that stands for a name, an address or a UID in local indexes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Tag(pub [u8; 12]);

impl Tag {
    /// The first 12 bytes of the text's SHA-256.
    pub fn of(text: &str) -> Self {
        let mut tag = [0; 12];
        tag.copy_from_slice(&Sha256::digest(text)[..12]);
        Self(tag)
    }
}

/// One of this office's users.
#[derive(Clone, Debug, Default)]
pub struct User {
    /// The calendar addresses, starting with the primary one.
    pub addresses: Vec<String>,
    /// The tags of `addresses`.
    pub address_tags: Vec<Tag>,
    /// An address that other users have too. It gives no access to private events.
    pub shared_tag: Option<Tag>,
    /// The addresses that are derived from no other user's author names. The last is the current one.
    pub author_tags: Vec<Tag>,
    /// The author names, oldest first.
    pub name_tags: Vec<Tag>,
    /// The name and author tags, in hex, of the users who had one of `addresses` earlier.
    pub predecessors: BTreeSet<String>,
}

/// The name of a viewer who takes part in no event. User names cannot contain a colon.
pub const PUBLIC: &str = "fasti:public";

impl User {
    /// A viewer without addresses or names, who takes part in no event.
    pub fn public() -> Self {
        Self::default()
    }

    /// Whether this is [`Self::public`], such as a program, and so none of the office's users.
    pub fn is_public(&self) -> bool {
        self.addresses.is_empty() && self.name_tags.is_empty()
    }

    /// The primary calendar address.
    pub fn address(&self) -> &str {
        self.addresses.first().map_or(PUBLIC, String::as_str)
    }

    /// Whether this is exactly one of the user's calendar addresses.
    pub fn has_address(&self, address: &str) -> bool {
        self.addresses.iter().any(|own| own == address)
    }

    /// The key of the user's personal data.
    pub fn key(&self) -> Tag {
        self.name_tags.first().copied().unwrap_or_else(|| Tag::of(PUBLIC))
    }
}

/// The user for whom a snapshot is read, with the settings that apply.
#[derive(Clone, Debug)]
pub struct Viewer {
    /// The user's addresses and names.
    pub user: User,
    /// Whether other users' private events are hidden.
    pub hides_private: bool,
    /// Whether draft policies are hidden, as they are from readers and staff.
    pub hides_drafts: bool,
}

/// Marks an author as an external system. User names cannot contain a colon.
pub const SYSTEM_PREFIX: &str = "system:";
const TOKEN_PREFIX: &str = "token:";
const PUBLISHER_PREFIX: &str = "publisher:";

/// Whether an entry's author is `name`. The empty name covers all of the node's tokens and systems.
pub fn is_author(author: &str, name: &str) -> bool {
    let is_token_or_system =
        || author.starts_with(SYSTEM_PREFIX) || Person::token_name(author).is_some();
    if name.is_empty() { author.is_empty() || is_token_or_system() } else { author == name }
}

/// Longest name of a person in bytes.
pub const PERSON_BYTES_MAX: usize = 64;

/// Whether a string is a valid author name. The empty name is valid, and identifies no user.
pub fn is_person(name: &str) -> bool {
    name.len() <= PERSON_BYTES_MAX && !name.chars().any(char::is_control)
}
