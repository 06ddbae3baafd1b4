//! The checks of a new log entry that need the calendar state. The log has already checked its author's role.
//!
//! Every node must accept or reject an entry alike, so a check may read only the entry's ancestors.
//!
//! `candidate` is the entry to check. Its type, the log's [`Proposal`], is unrelated to the proposal of a policy.

use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::graph::Graph;
use fasti_replication::log::row::Rejection;
use fasti_replication::membership::roster::{Proposal, Roster};
use fasti_replication::statement::{KEY_REPLACEMENT, Statement};

use super::CalendarState;

pub(super) fn validate(
    calendars: &CalendarState,
    graph: &Graph,
    roster: &Roster,
    candidate: &Proposal<'_>,
) -> Result<(), Rejection> {
    let is_allowed = match candidate.statement {
        // Approvers can withdraw anything, and other offices their own proposals.
        Statement::Approval(Approval::Withdraw(withdraw)) => {
            roster.is_approver(graph, candidate)
                || may_retract(calendars, graph, roster, candidate, &withdraw.uid)
        }
        Statement::Approval(Approval::Retract(retract)) => {
            may_retract(calendars, graph, roster, candidate, &retract.uid)
        }
        Statement::Reservation(reservation) => {
            return calendars.bookings.judge(
                graph,
                reservation,
                candidate.author,
                candidate.parents,
            );
        }
        _ => true,
    };
    if is_allowed { Ok(()) } else { Err(Rejection::NotAllowed) }
}

/// Whether the candidate's author may retract proposals of the policy `uid`.
fn may_retract(
    calendars: &CalendarState,
    graph: &Graph,
    roster: &Roster,
    candidate: &Proposal<'_>,
    uid: &str,
) -> bool {
    let Proposal { author, parents, .. } = candidate;
    if calendars.approvals.has_proposed(graph, author, uid, parents) {
        return true;
    }

    // Denver proposes a policy, replaces its key, and retracts the proposal with the new key. A later key needs no proposal,
    // because an entry's verdict must not depend on the verdicts of another key's entries.
    let is_later_key = roster.origin(graph, *author, parents).first_key() != *author;
    is_later_key && calendars.documents.has_level(graph, KEY_REPLACEMENT.level, parents)
}
