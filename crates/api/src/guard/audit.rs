//! Response extensions that tell the `audit_log` middleware what to record.
//!
//! A handler does not write the audit log. It returns a value such as `did("removed a user")` beside its response, and the
//! middleware adds the caller, the time and the status.

use axum::Extension;
use fasti_base::person::PersonRole;

/// A request's action, as words that follow the caller's name, such as "logged in through the proxy".
#[derive(Clone, Debug)]
pub(crate) struct Did(pub(super) String);

pub(crate) fn did(what: impl Into<String>) -> Extension<Did> {
    Extension(Did(what.into()))
}

/// Describes a request that failed. `action` is an infinitive, such as "erase a person".
pub(crate) fn attempted(action: &str, reason: &str) -> Extension<Did> {
    did(format!("tried to {action}: {reason}"))
}

/// The role that the request required. It is present only if the caller passed the role check.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequiredRole(pub(crate) PersonRole);

/// The account that a login attempt names.
#[derive(Clone, Debug)]
pub(crate) struct Claimed(pub(super) String);

/// The most UIDs in one record.
const UIDS_MAX: usize = 50;

/// Lists UIDs for a record.
pub(crate) fn uids(all: &[String]) -> String {
    match all.split_at_checked(UIDS_MAX) {
        Some((first, rest @ [_, ..])) => format!("{first:?} and {} more", rest.len()),
        _ => format!("{all:?}"),
    }
}
