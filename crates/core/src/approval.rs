//! Statements about the approval of policies.

pub use crate::approvals::{Approval, Approve, Propose, Withdraw, content};
