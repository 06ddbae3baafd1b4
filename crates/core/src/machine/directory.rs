//! Exchanges the addresses of users with other offices.

use fasti_base::level::Level;
use fasti_base::time::Now;
use fasti_events::address;
use fasti_replication::gossip::Gossip;
use fasti_replication::notice::{SignedNotice, Topic, Users};
use fasti_replication::replica::Replica;

use crate::query::views::levels;
use crate::state::calendars::directory::Directory;

/// Release 0.1 drops every frame that has a notice of [`Topic::Users`].
const LEVEL: Level = Level(2);

#[derive(Default)]
pub(super) struct DirectorySync {
    /// The versions of all inputs at the last update.
    seen: Option<([u64; 3], usize, Level)>,
}

impl DirectorySync {
    pub(super) fn update(
        &mut self,
        log: &Replica,
        directory: &mut Directory,
        gossip: &mut Gossip,
        now: Now,
    ) {
        let (latest, members) = (&gossip.latest, log.roster().members());
        let versions = [directory.version(), latest.user_lists(), latest.presences()];
        let inputs = Some((versions, members.len(), log.levels().active()));
        if versions[..2] == [0, 0] || std::mem::replace(&mut self.seen, inputs) == inputs {
            return;
        }
        let (office, accounts) = (log.address_name_of(&log.office()), directory.accounts());
        let local: Vec<Vec<String>> = accounts
            .into_iter()
            .flatten()
            .map(|account| address::of_account(account, &office))
            .collect();
        let others = members.keys().filter(|office| **office != log.office());
        let lists = others
            .filter_map(|office| latest.about(office, Topic::Users).and_then(SignedNotice::users));
        let remote = lists.flat_map(Users::into_addresses).collect();
        if accounts.is_some()
            && log.levels().active() >= LEVEL
            && levels::below(log, gossip, LEVEL).is_empty()
        {
            gossip.announce_users(log, now, &Users::new(&local));
        }
        directory.set_addresses(local, remote);
    }
}
