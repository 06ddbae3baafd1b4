//! Declares requests, with the role that each requires.
//!
//! A *request* is a struct that asks the core for one thing. `requests!` declares it, and the table in `command.rs` gives it
//! its response. [`Right`] is the role that the office needs for it. [`Act`] tells a client which requests its user may make.

use fasti_base::person::PersonRole;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The minimum role that an office needs for a request. A request's description states any further requirements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    /// No role, because the request writes nothing to the log.
    Anyone,
    /// Any role except auditor.
    Office,
    /// Approver.
    Approver,
    /// Admin.
    Admin,
}

impl Right {
    /// The corresponding minimum role of the requesting user.
    pub fn of_people(self) -> PersonRole {
        match self {
            Self::Anyone => PersonRole::Reader,
            Self::Office => PersonRole::Editor,
            Self::Approver => PersonRole::Approver,
            Self::Admin => PersonRole::Operator,
        }
    }
}

/// An action that the caller may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "Action")]
pub enum Act {
    /// Request approval.
    Propose,
    /// Approve the current version.
    Approve,
    /// Retract a proposal, or revoke the policy.
    Withdraw,
    /// Reject a proposal or a pending change.
    Reject,
    /// Record that this office has implemented the policy.
    #[serde(rename = "sign-off")]
    SignOff,
    /// Change its properties.
    Edit,
    /// Change its owner.
    Assign,
    /// Book it.
    Book,
    /// Cancel it.
    Cancel,
    /// Remove it from the network.
    Remove,
}

/// The facts about a request that `requests!` records.
pub(crate) trait Declared {
    const RIGHT: Right;
    /// Its doc comment, which also appears in `RIGHTS`.
    const DESCRIPTION: &'static str;
    /// Whether it changes nothing, so that the core can answer it without a commit.
    const IS_QUERY: bool = false;
}

/// Declares requests, and implements [`Declared`] for them. List each one in `command.rs` too.
///
/// ```text
/// Revoke { policy: String, } for Approver;     a struct with public fields, which needs the approver role
/// Members {} for Anyone, query = true;         a unit struct. `query` says that it changes nothing.
/// Publish(PolicyEvent) for Office;             no new struct, because the type `PolicyEvent` exists
/// ```
macro_rules! requests {
    ($(
        $(#[doc = $about:literal])*
        $name:ident $(($type:ident))? $({ $($fields:tt)* })? for $right:ident $(, query = $is_query:literal)?;
    )*) => {$(
        request!($(#[doc = $about])* $name $(($type))? $({ $($fields)* })?);

        impl crate::request::Declared for type_of!($name $($type)?) {
            const RIGHT: crate::Right = crate::Right::$right;
            const DESCRIPTION: &'static str = concat!($($about),*);
            $(const IS_QUERY: bool = $is_query;)?
        }
    )*};
}

/// The struct of a request, unless its type is defined elsewhere.
macro_rules! request {
    ($(#[doc = $about:literal])* $name:ident ($type:ident)) => {};
    ($(#[doc = $about:literal])* $name:ident {}) => {
        $(#[doc = $about])*
        #[derive(Clone, Copy, Debug)]
        pub struct $name;
    };
    ($(#[doc = $about:literal])* $name:ident {
        $($(#[doc = $doc:literal])* $field:ident: $type:ty,)*
    }) => {
        $(#[doc = $about])*
        #[derive(Clone, Debug)]
        pub struct $name {
            $($(#[doc = $doc])* pub $field: $type,)*
        }
    };
}

/// A request's type, which by default has the request's name.
macro_rules! type_of {
    ($name:ident) => {
        $name
    };
    ($name:ident $type:ident) => {
        $type
    };
}
