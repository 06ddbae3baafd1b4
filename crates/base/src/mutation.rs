//! Deliberate faults that the tests and the simulator must detect.
//!
//! Only this crate's tests and builds with the `mutations` feature can enable a fault. A release cannot.

/// A fault that production code injects where [`is`] returns true.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// A removed member's entries count, even if they are not ancestors of the removal.
    KeepRemoved,
    /// A demotion does not affect concurrent entries.
    KeepDemoted,
    /// When admins remove each other, the junior one stays.
    JuniorStays,
    /// Offices that a removed member admitted are removed with it, regardless of who invited them.
    GuestsGo,
    /// Compacting an event's document keeps only the winning value of each field.
    ForgetBeside,
    /// The change feed reports an entry about a resource, but not its effects on other bookings.
    Untold,
    /// A former owner's entries count, even if they are not ancestors of the resource's takeover.
    NoTenure,
    /// Of concurrent takeovers of a resource, the first to arrive wins.
    FirstComes,
    /// Any office can grant booking requests.
    AnyoneGrants,
    /// After a release, waiting claims displace held ones.
    PushOut,
    /// Operations on a resource apply in order of arrival.
    AsTheyCome,
    /// An external system's confirmation of an older state cancels the pending delivery of a newer one.
    ConfirmOld,
    /// Erased content is destroyed before every office has received the erasure.
    DestroyAtOnce,
    /// A newer state is sent to an external system while an older one is in flight.
    Overtake,
    /// Type filters see only the last publication of a policy.
    LastTypeOnly,
    /// A system that accepted any version of a policy confirms the newest one.
    ConfirmUnsent,
    /// Concurrent values rank by their entries' times, whatever their authors stated.
    RankByArrival,
    /// A publication replaces a newer value from another source.
    IgnoreNewer,
    /// A resend is applied as an edit, and so overwrites another user's change.
    OverwriteSilently,
    /// A rejected passage stays in later amendments.
    KeepRejected,
    /// A merge keeps only the newest side, and reports no clash.
    MergeNewestOnly,
    /// A merged list has the items of every side, including those that they share.
    ConcatenateLists,
    /// A custom field named `end` makes a publication lose its title.
    DropTitleWithWarning,
    /// An edit of a calendar's copy is ignored if the copy has a note about an earlier edit.
    IgnoreEditAfterNote,
    /// A delivery states its entry's time as the author's.
    DeliverEntryTime,
    /// An entry lacks the reason that its writer gave.
    DropReason,
    /// Automerge panics on an edit of a description.
    PanicOnDescription,
    /// A change that no approver can approve gets no warning and no duty.
    IgnoreDeadlock,
    /// Texts of levels 2 and 3 never merge by lines.
    SkipLineMerge,
    /// Texts of level 4 merge like those of level 5.
    MergeSentencesByBlock,
    /// The merge of level 4 loses line breaks.
    JoinSentencesWithSpaces,
    /// A proposal or rejection from below level 3 can concern only a change, like a later one.
    OldProposalsAreChanges,
    /// A withdrawal from below level 3 always revokes its policy.
    OldRetractionsRevoke,
    /// The merge rules that this level introduced also apply to older edits.
    BackdateRulesOf(u16),
}

#[cfg(any(test, feature = "mutations"))]
thread_local! {
    static MUTATION: std::cell::Cell<Option<Mutation>> = const { std::cell::Cell::new(None) };
}

/// Sets or clears the fault for the current thread.
#[cfg(any(test, feature = "mutations"))]
pub fn make(mutation: Option<Mutation>) {
    MUTATION.set(mutation);
}

/// Whether this fault is enabled on the current thread.
#[cfg(any(test, feature = "mutations"))]
pub fn is(mutation: Mutation) -> bool {
    MUTATION.get() == Some(mutation)
}

/// Always false, because this build has no faults.
#[cfg(not(any(test, feature = "mutations")))]
#[inline]
pub fn is(_: Mutation) -> bool {
    false
}
