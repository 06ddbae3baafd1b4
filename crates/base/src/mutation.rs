//! Mistakes that are made on purpose: what tests and the simulator must find. Compiled in for tests and with the feature
//! `mutations` alone: what is released can't make them.

/// A mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// What a removed member wrote counts, whether whoever removed it knew it or not.
    KeepRemoved,
    /// A demotion does not affect concurrent entries.
    KeepDemoted,
    /// Of admins who remove each other the junior one stays.
    JuniorStays,
    /// Whom a removed member let in goes with it, whoever had invited him.
    GuestsGo,
    /// An event that is begun anew keeps of each field only the value that shows.
    ForgetBeside,
    /// Followers are told of an entry about a resource, and not what else became of bookings by it.
    Untold,
    /// What an owner wrote counts though the resource was another's already, and whoever took it had not heard of that.
    NoTenure,
    /// Of several who take a resource over, the one that is heard of first owns it.
    FirstComes,
    /// Everybody grants requests.
    AnyoneGrants,
    /// When something is given up, those who wait push out those who hold.
    PushOut,
    /// Operations on a resource count in the order in which they come.
    AsTheyCome,
    /// A confirmation of an older state ends what is owed to an external system of the newer one.
    ConfirmOld,
    /// What is erased is destroyed before every office has heard of that.
    DestroyAtOnce,
    /// A newer state is sent to an external system while the older one is on its way.
    Overtake,
    /// Type filters see only the last publication of a policy.
    LastTypeOnly,
    /// A system that accepted any version of a policy confirms the newest one.
    ConfirmUnsent,
    /// Concurrent values rank by their entries' times, whatever their authors stated.
    RankByArrival,
    /// A publication replaces a newer value from another source.
    IgnoreNewer,
    /// A rejected passage stays in later amendments.
    KeepRejected,
    /// A merge keeps only the newest side, and reports no clash.
    MergeNewestOnly,
    /// A merged list has the items of every side, including those that they share.
    ConcatenateLists,
    /// A misspelled field, which gets a warning, makes a publication lose its title.
    DropTitleWithWarning,
    /// An edit of a calendar's copy is ignored if the copy has a note about an earlier edit.
    IgnoreEditAfterNote,
    /// A delivery states its entry's time as the author's.
    DeliverEntryTime,
    /// An entry lacks the reason that its writer gave.
    DropReason,
    /// Automerge panics on an edit of a description.
    PanicOnDescription,
}

#[cfg(any(test, feature = "mutations"))]
thread_local! {
    static MUTATION: std::cell::Cell<Option<Mutation>> = const { std::cell::Cell::new(None) };
}

/// Makes this mistake, or none, on this thread from now on.
#[cfg(any(test, feature = "mutations"))]
pub fn make(mutation: Option<Mutation>) {
    MUTATION.set(mutation);
}

/// Whether this mistake is made.
#[cfg(any(test, feature = "mutations"))]
pub fn is(mutation: Mutation) -> bool {
    MUTATION.get() == Some(mutation)
}

/// Whether this mistake is made: never.
#[cfg(not(any(test, feature = "mutations")))]
#[inline]
pub fn is(_: Mutation) -> bool {
    false
}
