//! Whether the others still take this office for a member. What ended a membership is in the log, which nobody gives to
//! whoever is no member any more: a node that was away meanwhile, or was restored from a backup under a key that was
//! replaced since, never hears of it. What it sees are members that prove who they are when it dials them, and hang up.
//! Offices that are only cut off see nobody, and work on.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fasti_core::OfficeId;

/// For how long a member has to go on refusing, while no other one lets this office in, before that is believed. A node
/// that was just started admits nobody for a moment, and newcomers are known to their sponsor first.
const PATIENCE: Duration = Duration::from_secs(5);

/// What links tell of it.
#[derive(Debug, Default)]
pub(crate) struct Membership {
    linked: BTreeSet<OfficeId>,
    /// Who refused since somebody let this office in: first and last.
    refused: BTreeMap<OfficeId, (Instant, Instant)>,
}

impl Membership {
    pub(crate) fn linked(&mut self, peer: OfficeId) {
        self.linked.insert(peer);
        self.refused.clear();
    }

    pub(crate) fn lost(&mut self, peer: &OfficeId) {
        self.linked.remove(peer);
    }

    pub(crate) fn refused(&mut self, peer: OfficeId, now: Instant) {
        if self.linked.is_empty() {
            self.refused.entry(peer).or_insert((now, now)).1 = now;
        }
    }

    /// Who refuses this office, if nobody lets it in.
    pub(crate) fn refusing(&self) -> Vec<OfficeId> {
        let lasts = |(first, last): &(Instant, Instant)| *last - *first >= PATIENCE;
        let all = self.refused.iter().filter(|(_, times)| lasts(times));
        all.map(|(office, _)| *office).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_refused_for_long_and_let_in_by_nobody_is_no_member() {
        let [core, boston] = [1, 2].map(|n| OfficeId([n; 32]));
        let start = Instant::now();
        let mut membership = Membership::default();
        membership.refused(core, start);
        membership.refused(core, start + PATIENCE / 2);
        membership.refused(boston, start + PATIENCE);
        assert_eq!(membership.refusing(), []);
        membership.refused(core, start + PATIENCE);
        assert_eq!(membership.refusing(), [core]);
        membership.linked(boston);
        assert_eq!(membership.refusing(), []);
        // Who is linked with somebody is a member, whatever others know of it.
        membership.refused(core, start);
        membership.refused(core, start + 2 * PATIENCE);
        assert_eq!(membership.refusing(), []);
        membership.lost(&boston);
        assert_eq!(membership.refusing(), [], "and then it is merely cut off");
    }
}
