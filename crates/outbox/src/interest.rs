//! Which changes, and which version of an event, an external system gets.

use fasti_model::systems::{Format, Subscription};
use fasti_replication::notice::systems::Filter;
use fasti_state::present::{Outlet, VersionKind};

/// The settings of a subscription that decide what it gets.
#[derive(Clone, Copy)]
pub(crate) struct Interest<'a> {
    pub(crate) filter: &'a Filter,
    /// Whether it gets the version that calendars show, instead of the working copy.
    pub(crate) shows_effective: bool,
    /// Whether it gets only the publisher's payload, without a CloudEvents envelope.
    pub(crate) is_plain: bool,
    /// Whether people read it as a calendar, which keeps the past of a policy that has ended.
    pub(crate) is_calendar: bool,
    /// Whether it gets a policy only once that is published or approved.
    pub(crate) omits_proposals: bool,
    /// Whether an API token manages it.
    pub(crate) has_token: bool,
    /// `None` if only the filter is known.
    pub(crate) subscription: Option<&'a Subscription>,
}

impl<'a> From<&'a Subscription> for Interest<'a> {
    fn from(subscription: &'a Subscription) -> Self {
        Self {
            filter: &subscription.filter,
            shows_effective: subscription.target.shows_effective(),
            is_plain: subscription.target.options.format() == Format::Plain,
            is_calendar: subscription.target.is_calendar(),
            omits_proposals: subscription.target.omits_proposals(),
            has_token: subscription.target.options.token().is_some(),
            subscription: Some(subscription),
        }
    }
}

impl<'a> Interest<'a> {
    /// For a system of any office, to which this office's place in the audience does not matter.
    pub(crate) fn anywhere(filter: &'a Filter) -> Self {
        Self {
            filter,
            shows_effective: false,
            is_plain: false,
            is_calendar: false,
            omits_proposals: false,
            has_token: false,
            subscription: None,
        }
    }

    /// The outlet that the system belongs to. A calendar that asks for approved versions gets only those.
    pub(crate) fn outlet(self) -> Outlet {
        if self.filter.approved {
            Outlet::ApprovedSubscriber
        } else if self.shows_effective {
            Outlet::Agenda
        } else {
            Outlet::Subscriber
        }
    }

    pub(crate) fn version(self) -> VersionKind {
        self.outlet().version()
    }

    pub(crate) fn gets_working_copy(self) -> bool {
        self.version() == VersionKind::Working
    }
}
