//! Statements about the approval of policies.

pub use crate::approvals::{
    Approval, Approve, Propose, REASON_BYTES_MAX, Reject, Withdraw, content,
};
