//! Activates feature levels without an operator.
//!
//! An admin's node activates the newest level that every member supports. Several admins may do so at once, because the
//! highest activation counts.
//!
//! The node first catches up with a peer, because its own log may lack a member. For example, Boston admits Austin, which runs
//! an older release, while Denver is cut off. When Denver reconnects, Boston's notice of its upgrade can arrive before that
//! admission. The same wait covers a restored node, even if its operator has skipped the catch-up.

use fasti_base::actor::Actor;
use fasti_base::level::{Activate, Level};
use fasti_base::time::{Instant, Now};
use fasti_query::views::levels;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::catch_up::CatchUp;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_write::transaction::Transaction;

use crate::Core;

pub(crate) struct Activation {
    /// See [`Config::automatic_from`](crate::Config::automatic_from).
    automatic_from: Level,
    /// The inputs at the last look at the members' levels.
    last_inputs: Option<Inputs>,
    /// Present while all members support a level above the active one.
    pending: Option<Pending>,
}

/// Counters that change whenever the members, or the levels that they support, may have changed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Inputs {
    entries: Index,
    presences: u64,
}

/// A level that is to be activated.
struct Pending {
    level: Level,
    /// The progress since all members were found to support it.
    catch_up: CatchUp,
    has_caught_up: bool,
}

impl Activation {
    pub(crate) fn new(automatic_from: Level) -> Self {
        Self { automatic_from, last_inputs: None, pending: None }
    }

    /// The level to activate now, if any.
    fn advance(&mut self, log: &Replica, gossip: &Gossip, now: Instant) -> Option<Level> {
        let inputs = Inputs { entries: log.graph().len(), presences: gossip.latest.presences() };
        if self.last_inputs.replace(inputs) != Some(inputs) {
            let level = self.next_level(log, gossip);
            if level != self.pending.as_ref().map(|pending| pending.level) {
                let begin =
                    |level| Pending { level, catch_up: CatchUp::default(), has_caught_up: false };
                self.pending = level.map(begin);
            }
        }

        let pending = self.pending.as_mut()?;
        pending.has_caught_up = pending.catch_up.advance(gossip, log, now);
        pending.has_caught_up.then_some(pending.level)
    }

    /// The newest level that all members support, if it is this node's task to activate it.
    fn next_level(&self, log: &Replica, gossip: &Gossip) -> Option<Level> {
        let active = log.levels().active();
        let supported = log.levels().supported();
        if !(self.automatic_from..supported).contains(&active) || !log.has_role(Role::Admin) {
            return None;
        }

        let outdated = levels::below(log, gossip, supported);
        let common = outdated.iter().map(|office| office.supported).min().unwrap_or(supported);
        (common > active).then_some(common)
    }
}

impl Core {
    /// Activates the next level if it is due.
    pub(crate) fn activate_level(&mut self, now: Now) {
        if !self.may_write_own_entries() {
            return;
        }
        let Self { log, calendars, gossip, gate, notes, activation, .. } = self;
        let Some(level) = activation.advance(log, gossip, now.monotonic) else { return };
        if !gate.try_open(log, gossip, now) {
            return;
        }

        activation.pending = None;
        let is_catching_up = false;
        let mut tx = Transaction::new(log, calendars, notes, Actor::NODE, now.wall, is_catching_up);
        match tx.append(Activate { level }) {
            Ok(_) => notes.audit_records.push(format!("activated feature level {level}")),
            Err(error) => notes.alarms.push(format!("could not activate level {level}: {error}")),
        }
    }

    /// When the pending activation can next make progress without an input.
    pub(crate) fn activation_due(&self) -> Option<Instant> {
        if !self.may_write_own_entries() {
            return None;
        }
        let pending = self.activation.pending.as_ref()?;
        if pending.has_caught_up { Some(self.gate.deadline()) } else { pending.catch_up.next_due() }
    }
}
