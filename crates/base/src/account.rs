//! A user's identity, which outlives their names and addresses.
//!
//! Entries carry an author name, which an office never gives to a second user. So a second `dana` writes as `dana (2)`.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::person::{PERSON_BYTES_MAX, Tag};

/// Identifies a user within an office, permanently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UserId(Tag);

impl fmt::Display for UserId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0.0))
    }
}

/// The author names and addresses of one user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Account {
    /// Every author name that the user has had. The first never changes, and the last is the current one.
    pub authors: Vec<String>,
    /// The addresses that an operator assigned, in lowercase. The first is the primary one.
    pub addresses: Vec<String>,
    /// The addresses that are derived from an author name, but now belong to another user.
    pub lost_addresses: Vec<String>,
    /// Whether an earlier release gave the address of the first author name to several users.
    pub is_ambiguous: bool,
    /// Identifies the earlier users of these addresses: the ID of a new account for each of their author names and its address.
    #[serde(default)]
    pub predecessors: BTreeSet<String>,
    /// Whether the user is enabled and may approve policies. It is not stored, because it follows from the user's role.
    #[serde(skip)]
    pub is_approver: bool,
}

impl Account {
    /// An account with one author name, and the address derived from it.
    pub fn new(author: &str) -> Self {
        Self { authors: vec![author.to_owned()], ..Self::default() }
    }

    /// The author name for the `number`th user with a name, counting from 1.
    pub fn numbered(name: &str, number: usize) -> String {
        let suffix = if number > 1 { format!(" ({number})") } else { String::new() };
        format!("{}{suffix}", &name[..name.floor_char_boundary(PERSON_BYTES_MAX - suffix.len())])
    }

    /// The user's ID.
    pub fn id(&self) -> UserId {
        UserId(Tag::of(self.first_author()))
    }

    /// The name in the user's new entries.
    pub fn author(&self) -> &str {
        self.authors.last().map_or("", String::as_str)
    }

    /// The name under which the user's local data is stored.
    pub fn first_author(&self) -> &str {
        self.authors.first().map_or("", String::as_str)
    }

    /// Whether an author name at this office is the user's.
    pub fn has_author(&self, author: &str) -> bool {
        self.authors.iter().any(|own| own == author)
    }

    /// Whether an author name equals one of the user's, apart from case and number.
    pub fn resembles(&self, author: &str) -> bool {
        self.authors.iter().any(|own| stem(own) == stem(author))
    }
}

/// An author name in lowercase, without its number.
pub fn stem(author: &str) -> String {
    let parts = author.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
    let numbered = parts.filter(|(_, number)| number.parse::<usize>().is_ok());
    numbered.map_or(author, |(name, _)| name).to_lowercase()
}
