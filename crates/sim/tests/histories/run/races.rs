//! Races, in which several systems and users send timed changes of one field through several nodes.

use std::collections::BTreeMap;

use jiff::SignedDuration;

use super::Run;
use crate::histories::oracles::times;
use crate::histories::step::{Channel, Fields, Office, Race, TimedWrite};

/// After this pause, the times in a race are later than all earlier ones, including those that were five minutes ahead.
const PAUSE_SECONDS: u64 = 600;

impl Run {
    pub(super) fn race(&mut self, race: &Race) {
        let Race { policy, field, .. } = *race;
        self.recover();
        self.world.skip(PAUSE_SECONDS);
        self.settle();
        let (start, old) =
            (self.world.now(), times::current(&mut self.world, Office::Core, policy, field));
        let mut bases = BTreeMap::new();
        for office in Office::ALL {
            let received = self.received(office, policy, 0).filter(|received| {
                let record = self.record_of(*received, policy);
                record.is_live() && record.edits.is_none() && record.payload()[field] == old
            });
            bases.extend(received.map(|received| (office, received)));
        }
        let mut has_winner = true;
        race.offline.iter().for_each(|office| self.cut(*office, &Office::ALL));
        let mut accepted = BTreeMap::new();
        for (index, TimedWrite { by, channel, offset, value }) in race.writes.iter().enumerate() {
            if index == race.offline_writes {
                self.reconnect();
            }
            let time = start + SignedDuration::from_secs(*offset);
            let fields = Fields::from_iter([(field.to_owned(), value.clone())]);
            let base = bases.get(&by.0).filter(|_| *channel == Channel::WriteBack);
            self.time = Some(time);
            match base {
                Some(received) => self.write_back(*received, policy, &fields),
                None => self.publish(*by, policy, "policy_update", &fields),
            }
            if let Some(Some((..300, notes))) = self.responses.last() {
                // A pending value holds back no publication without a base, and a repeated value writes no entry.
                has_winner &= (base.is_some() || !notes.starts_with("pending")) && *value != old;
                accepted.insert(time, value);
            }
            self.settle();
        }
        self.reconnect();
        if let Some(newest) = accepted.pop_last().filter(|_| has_winner) {
            times::check_winner(&mut self.world, (policy, field), newest, &mut self.findings);
        }
    }
}
