//! The errors of changes to users, and their HTTP problems.

use std::io;

use axum::http::StatusCode;
use fasti_base::error::CommandError;

use super::{EACH_MAX, PASSWORDS_EACH_MAX};
use crate::http::conditions;
use crate::http::problem::Problem;

/// Why a change to a user failed.
#[derive(Debug)]
pub(crate) enum PeopleError {
    /// The user's name is invalid.
    Name,
    /// An app password's label is invalid.
    Label,
    /// Another user has this sign-in name.
    Exists,
    /// A first single sign-on has a name that another user already has.
    Taken(String),
    /// The mail address is invalid.
    Address(String),
    AddressTaken {
        address: String,
        /// Describes the user who has or had it.
        by: String,
        /// The address follows from that user's name.
        is_fixed: bool,
    },
    /// A user would have too many of these, such as "addresses".
    TooMany(&'static str),
    /// The user is disabled or removed, or their account has expired.
    Disabled,
    /// A field differs from the value that the edit's author saw.
    Changed(CommandError),
    /// There is no such user.
    Unknown,
    /// The user has no app password with this ID.
    UnknownPassword,
    /// The node has reached its limit on users.
    Full,
    /// The user has reached the limit on app passwords.
    ManyPasswords,
    Storage(io::Error),
}

impl From<PeopleError> for Problem {
    fn from(error: PeopleError) -> Self {
        let (status, name, detail) = match error {
            PeopleError::Changed(error) => return conditions::of_seen(error),
            PeopleError::Name => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                "name: expected 1 to 64 bytes without colons and control characters, and no spaces around them".into(),
            ),
            PeopleError::Label => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                "label: expected a description of 1 to 64 bytes without control characters".into(),
            ),
            PeopleError::Taken(name) => (
                StatusCode::CONFLICT,
                "name-taken",
                format!("the name {name:?} belongs to another user or was added by an operator; ask an operator to rename that user \
                 (fasti user rename), then sign in again"),
            ),
            PeopleError::Address(text) => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                format!("addresses: expected a person's mail address, such as sam@example.org, not {text:?}"),
            ),
            PeopleError::AddressTaken { address, by, is_fixed: true } => (
                StatusCode::CONFLICT,
                "address-taken",
                format!("{address} follows from the name of {by}; rename or remove that user first"),
            ),
            PeopleError::AddressTaken { address, by, is_fixed: false } => (
                StatusCode::CONFLICT,
                "address-taken",
                format!("{address} is or was an address of {by}; to pass it on with its meetings, including private ones, \
                 use --reuse-addresses"),
            ),
            PeopleError::TooMany(what) => {
                (StatusCode::UNPROCESSABLE_ENTITY, "full", format!("a user can have at most {EACH_MAX} {what}"))
            }
            PeopleError::Disabled => (
                StatusCode::FORBIDDEN,
                "disabled",
                "this user is disabled or removed, or their account has expired; an operator can run fasti user enable NAME".into(),
            ),
            PeopleError::UnknownPassword => (
                StatusCode::NOT_FOUND,
                "unknown-password",
                "app password not found; see GET /v1/passwords".into(),
            ),
            PeopleError::ManyPasswords => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "full",
                format!("you have reached the limit of {PASSWORDS_EACH_MAX} app passwords; revoke one that you do not use"),
            ),
            PeopleError::Exists => (
                StatusCode::CONFLICT,
                "exists",
                "a user with this name already exists; choose another name, or run fasti user reset-password NAME".into(),
            ),
            PeopleError::Unknown => (
                StatusCode::NOT_FOUND,
                "unknown-user",
                "user not found at this office; see fasti user list".into(),
            ),
            PeopleError::Full => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "full",
                "this node has reached its user limit; remove a user first: fasti user remove NAME".into(),
            ),
            PeopleError::Storage(error) => {
                (StatusCode::INSUFFICIENT_STORAGE, "storage", format!("the change could not be stored: {error}; check fasti user \
                 list, and try again"))
            }
        };
        Self::new(status, name, detail)
    }
}
