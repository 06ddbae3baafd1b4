//! Reports changes in the node's own condition to peers, operators and readers.
//!
//! - Peers get the delivery status of this office's external systems, in a gossip notice.
//! - Operators get an alarm when a peer's clock or time zone database differs.
//! - Readers, which have only the disk, get rows that say whether this office may write, and at which feature level.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_base::error::{CommandError, clock_difference};
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::time::{Instant, Now, SECOND};
use fasti_outbox::flags::flags;
use fasti_outbox::{Outbox, status};
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::clocks::ClockView;
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::rows::{LEVEL, MAY_WRITE};
use jiff::civil::Date;

/// The minimum time between notices about subscriptions. Each costs a signature and a disk sync.
const SYSTEMS_INTERVAL: u64 = SECOND;

pub(crate) struct Announcer {
    /// The earliest time for the next notice about systems.
    systems_due: Instant,
    /// Whether the status may differ from the last one announced.
    has_systems_news: bool,
    /// The network's day at the last step.
    today: Option<Date>,
    /// Whether operators were warned that the clock blocks writes.
    is_clock_blocking: bool,
    /// The peers whose different clocks they were warned about.
    other_clocks: BTreeSet<OfficeId>,
    /// The count of presence notices at the last comparison of time zone databases.
    presences: u64,
    /// The other time zone database versions that operators were warned about.
    other_tzdbs: BTreeSet<String>,
    /// The write access that readers last got.
    may_write: Option<bool>,
    /// The feature level that readers last got.
    level: Option<Level>,
}

impl Announcer {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            systems_due: now,
            has_systems_news: true,
            today: None,
            is_clock_blocking: false,
            other_clocks: BTreeSet::new(),
            presences: 0,
            other_tzdbs: BTreeSet::new(),
            may_write: None,
            level: None,
        }
    }

    /// Tells peers the delivery status of this office's subscriptions.
    pub(crate) fn announce_systems(
        &mut self,
        state: State<'_>,
        gossip: &mut Gossip,
        outbox: &mut Outbox,
        now: Now,
    ) {
        let log = state.log;

        // Terms change with the day, so a notice covers only the day on which it was signed.
        let today = Some(state.calendars.today());
        self.has_systems_news |= std::mem::replace(&mut self.today, today) != today;
        self.has_systems_news |= outbox.take_status_changed();
        // A peer has returned a notice that this office signed before a restore, and that must be replaced.
        self.has_systems_news |= std::mem::take(&mut gossip.heard_own);
        self.has_systems_news |= gossip.is_status_due();
        if !self.has_systems_news || now.monotonic < self.systems_due {
            return;
        }
        self.has_systems_news = false;
        self.systems_due = now.monotonic.after(SYSTEMS_INTERVAL);

        let status = status::systems(outbox, log);
        let last =
            gossip.latest.about(&log.office(), Topic::Systems).and_then(SignedNotice::systems);
        let is_new = match &last {
            Some(last) if *last != status => true,
            Some(_) => {
                let is_from_earlier_day =
                    status::day_of_notice(state, gossip, &log.office()) < today;
                is_from_earlier_day && !status.systems.is_empty()
            }
            // An office that never had a system announces nothing.
            None => !status.systems.is_empty(),
        };
        let is_routine = last.is_some_and(|last| {
            status.is_routine_after(&last) && flags(log, &status).eq(flags(log, &last))
        });
        gossip.say_systems(log, now, is_new.then_some(&status), is_routine);
    }

    /// Warns operators once when the clock disagrees with those of peers.
    pub(crate) fn warn_of_clock(
        &mut self,
        log: &Replica,
        gossip: &Gossip,
        alarms: &mut Vec<String>,
    ) {
        let before = std::mem::take(&mut self.other_clocks);
        for (office, ahead) in gossip.clocks.differences() {
            self.other_clocks.insert(office);
            if !before.contains(&office) {
                alarms.push(clock_difference(&log.label(&office), ahead));
            }
        }

        let blocking = gossip.clocks.view().filter(|clock| clock.stops);
        let was_blocking = std::mem::replace(&mut self.is_clock_blocking, blocking.is_some());
        if !was_blocking && let Some(ClockView { ahead, offices, .. }) = blocking {
            let error = CommandError::Clock { ahead, offices };
            alarms.push(format!("{error}: correct it, preferably with NTP"));
        }
    }

    /// Warns operators once for each time zone database version that differs from this node's.
    pub(crate) fn warn_of_time_zones(
        &mut self,
        log: &Replica,
        gossip: &Gossip,
        alarms: &mut Vec<String>,
    ) {
        let presences = gossip.latest.presences();
        if std::mem::replace(&mut self.presences, presences) == presences {
            return;
        }

        let tzdb = |office| {
            let presence = gossip.latest.about(office, Topic::Presence)?.presence()?;
            presence.tzdb().map(str::to_owned)
        };
        let own_key = log.office();
        let Some(own) = tzdb(&own_key) else { return };

        let warned = std::mem::take(&mut self.other_tzdbs);
        for office in log.roster().members().keys() {
            let Some(other) = tzdb(office).filter(|other| *other != own) else { continue };
            if self.other_tzdbs.insert(other.clone()) && !warned.contains(&other) {
                alarms.push(format!(
                    "{} has time zone database {other:?} and this node has {own:?}, so they may show different \
                     times for the same event; run the same Fasti release at every office",
                    log.label(office)
                ));
            }
        }
    }

    /// Stores whether this office may write, and the feature level, for readers on other threads.
    pub(crate) fn store_write_access(&mut self, log: &Replica, pages: &mut Pages) {
        let may_write = log.may_write();
        if self.may_write.replace(may_write) != Some(may_write) {
            pages.put_as(Table::Meta, MAY_WRITE.as_bytes(), &may_write);
        }
        let level = log.levels().active();
        if self.level.replace(level) != Some(level) {
            pages.put_as(Table::Meta, LEVEL.as_bytes(), &level);
        }
    }

    pub(crate) fn next_due(&self) -> Option<(Instant, &'static str)> {
        self.has_systems_news.then_some((self.systems_due, "tell of external systems"))
    }
}
