//! Requests for the facts that decide what a duty asks of an approver.

requests! {
    /// Whether the caller has the right to approve. The four-eyes rule may still bar them from a policy.
    MayApprove {} for Anyone, query = true;
    /// Whether every approver is an author of a policy's proposal, or of one of its pending changes.
    IsDeadlocked {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
    /// Who retracted the request for a change that is still pending.
    RetractedBy {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
}
