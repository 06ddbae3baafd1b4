//! The steps of an audit: reading reports, and changing the systems that they count.

use std::fmt;

use super::Office;

#[derive(Clone, Copy, Debug)]
pub(crate) enum AuditStep {
    /// Waits for receipts, and compares the reports with the receivers. Systems that are down stay down.
    ReadReports,
    /// The office subscribes a trial system, which lasts until the next check at most.
    AddTrial {
        office: Office,
        is_failing: bool,
    },
    RemoveTrials,
}

impl fmt::Display for AuditStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ReadReports => write!(f, "An auditor reads the reports"),
            Self::AddTrial { office, is_failing } => {
                let state = if *is_failing { "failing" } else { "working" };
                write!(f, "{office} subscribes a {state} trial system")
            }
            Self::RemoveTrials => write!(f, "All trial systems are unsubscribed"),
        }
    }
}
