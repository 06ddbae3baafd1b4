//! Tells other offices the remarks on this office's systems, such as a policy that a filter has left outdated.
//!
//! A peer cannot decode a new field or topic in a notice, but it ignores heads that it does not know. So a status
//! notice lists each [`Flag`] among its heads, as a digest that no entry can have.

use fasti_base::ids::EntryHash;
use fasti_policy::PolicyKind;
use fasti_replication::notice::systems::{Filter, Systems};
use fasti_replication::replica::Replica;
use sha2::{Digest as _, Sha256};

use crate::Outbox;
use crate::queue::Queue;
use crate::remarks::Remark;

/// The maximum number of flags in a notice.
const FLAGS_MAX: usize = 256;

/// A statement about one system.
#[derive(Clone, Copy)]
pub(crate) enum Flag<'a> {
    /// It keeps an earlier version of the policy, meeting or deadline with this UID.
    Outdated(&'a str),
    /// It keeps no others, although its filter can leave out changes.
    NoOtherOutdated,
    /// It is only read, but keeps some outdated policies from the time when it was sent them.
    FormerRecipient,
    /// It also gets the unended policies that predate its subscription.
    GetsUnended,
    /// It lacks the meeting of the policy with this UID, whose time zone the office does not know. This holds for all systems, so
    /// the flag has no system's name.
    LacksMeeting(&'a str),
}

impl Flag<'_> {
    /// The flag's form in a notice, for the system with this name.
    pub(crate) fn digest(self, system: &str) -> EntryHash {
        let (tag, uid) = match self {
            Self::Outdated(uid) => (0, uid),
            Self::NoOtherOutdated => (1, ""),
            // Offices on release 0.8 use 2 and 3.
            Self::FormerRecipient => (4, ""),
            Self::GetsUnended => (5, ""),
            Self::LacksMeeting(uid) => (6, uid),
        };
        let digest = Sha256::new().chain_update(b"fasti/system-flag/1\0").chain_update([tag]);
        EntryHash(digest.chain_update(system).chain_update([0]).chain_update(uid).finalize().into())
    }
}

/// The flags of an office's systems that fit in a number of bytes. Systems with few flags come first, so that one cannot crowd them out.
pub(crate) fn of_outbox(outbox: &Outbox, bytes_max: usize) -> Vec<EntryHash> {
    let of_office = outbox.without_meeting.iter().map(|uid| Flag::LacksMeeting(uid).digest(""));
    let mut by_system: Vec<Vec<EntryHash>> = outbox.queues.values().map(of_queue).collect();
    by_system.sort_by_key(Vec::len);

    let count_max = FLAGS_MAX.min(bytes_max / size_of::<EntryHash>());
    of_office.chain(by_system.into_iter().flatten()).take(count_max).collect()
}

/// [`Flag::NoOtherOutdated`] is last, so a truncated list lacks it.
fn of_queue(queue: &Queue) -> Vec<EntryHash> {
    let outdated_policies = || {
        let remarks = queue.remarks.iter().filter(|(_, remark)| **remark == Remark::OutdatedPolicy);
        remarks.map(|(uid, _)| uid.as_str())
    };

    let mut flags = Vec::new();
    if queue.gets_unended {
        flags.push(Flag::GetsUnended);
    }
    let is_only_read = queue.subscription.target.is_import_only();
    if is_only_read && outdated_policies().next().is_some() {
        flags.push(Flag::FormerRecipient);
    }
    flags.extend(outdated_policies().map(Flag::Outdated).take(FLAGS_MAX));
    if omits_policy_changes(&queue.subscription.filter) {
        flags.push(Flag::NoOtherOutdated);
    }
    flags.into_iter().map(|flag| flag.digest(&queue.subscription.name)).collect()
}

/// Whether a filter can select some changes of a policy, and leave out others.
pub(crate) fn omits_policy_changes(filter: &Filter) -> bool {
    let takes_all_types = PolicyKind::ALL.iter().all(|kind| filter.accepts(kind.as_str()));
    !takes_all_types || !filter.offices.is_empty()
}

/// The flags in one of this office's own notices.
pub fn flags<'a>(log: &'a Replica, status: &'a Systems) -> impl Iterator<Item = &'a EntryHash> {
    status.heads.iter().filter(move |head| log.graph().index(head).is_none())
}
