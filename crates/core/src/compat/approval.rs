//! Statements about the approval of policies.

pub use fasti_replication::bodies::approval::{
    Approval, Approve, Propose, REASON_BYTES_MAX, Reject, Withdraw, content,
};
