//! A system counts as confirmed only for terms that its office could have sent it: those of the day of its last report.

use fasti_model::command::Reach;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use super::*;
use crate::common::records::{heal, isolate};

pub(super) const DAY: u64 = 24 * 60 * 60;

impl Network {
    pub(super) fn day_after_tomorrow(&self) -> String {
        let now = Timestamp::from_millisecond(self.world.wall()).unwrap();
        (TimeZone::UTC.to_datetime(now).date() + 2.days()).to_string()
    }

    /// The systems that the core counts as having confirmed policy A.
    fn confirmed_systems(&mut self) -> u64 {
        self.world.settle();
        self.world.ask(self.core, Reach { policy: "A".into() }).unwrap().confirmed_by
    }

    /// Checks the count while the branch is offline from today until after a change by date, and when it is back.
    fn assert_unconfirmed_while_offline(&mut self) {
        assert_eq!(self.confirmed_systems(), 1);
        isolate(&mut self.world, self.branch);

        self.world.sleep(DAY);
        assert_eq!(self.confirmed_systems(), 1, "the change has not begun");
        self.world.sleep(DAY);
        assert_eq!(self.confirmed_systems(), 0);

        heal(&mut self.world);
        self.run([]);
        assert_eq!(self.confirmed_systems(), 1);
    }
}

#[test]
fn an_offline_office_is_unconfirmed_once_an_amendment_or_a_stay_begins() {
    for change in [json!({"limit": 2}), json!({"fasti:suspended": true})] {
        let mut network = Network::with(WEBHOOK, "{}", Filter::default());
        let day = network.day_after_tomorrow();
        network.run([start(), update(json!({"fasti:amendments": {day: change}}))]);
        network.assert_unconfirmed_while_offline();
    }
}

#[test]
fn an_offline_office_is_unconfirmed_once_a_successor_begins() {
    let mut network = Network::with(WEBHOOK, "{}", Filter::default());
    let day = network.day_after_tomorrow();
    network.run([start()]);
    network.run(supersede(&day));
    network.assert_unconfirmed_while_offline();
}

#[test]
fn an_offline_office_stays_confirmed_for_terms_that_do_not_change() {
    let mut network = Network::with(WEBHOOK, "{}", Filter::default());
    network.run([start()]);
    network.world.settle();
    isolate(&mut network.world, network.branch);

    network.world.sleep(10 * DAY);
    assert_eq!(network.confirmed_systems(), 1);
}

#[test]
fn a_connected_office_is_confirmed_when_a_new_period_needs_no_delivery() {
    let mut network = Network::with(WEBHOOK, "{}", Filter::default());
    let day = network.day_after_tomorrow();
    // The system drops the policy at the stay, so the successor's first day changes nothing there.
    network.run([start(), update(json!({"fasti:suspended": true}))]);
    network.run(supersede(&day));

    network.world.sleep(2 * DAY);
    network.run([]);
    assert_eq!(network.confirmed_systems(), 1);
}
