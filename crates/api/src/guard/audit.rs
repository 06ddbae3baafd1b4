//! Response extensions that tell the `audit_log` middleware what to record.

use axum::Extension;
use fasti_core::command::PersonRole;

/// What was done, in words that go on after a name. Part of a response.
#[derive(Clone, Debug)]
pub(crate) struct Did(pub(super) String);

pub(crate) fn did(what: impl Into<String>) -> Extension<Did> {
    Extension(Did(what.into()))
}

/// Which role a request took. Part of a response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Took(pub(crate) PersonRole);
