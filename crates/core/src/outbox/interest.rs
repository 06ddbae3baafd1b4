//! The changes and the version that a system gets.

use crate::model::systems::{Filter, Format, Subscription};
use crate::state::present::{Audience, VersionKind};

#[derive(Clone, Copy)]
pub(super) struct Interest<'a> {
    pub(super) filter: &'a Filter,
    pub(super) shows_effective: bool,
    pub(super) is_plain: bool,
    pub(super) is_calendar: bool,
    pub(super) omits_proposals: bool,
    /// `None` if only the filter is known.
    pub(super) subscription: Option<&'a Subscription>,
}

impl<'a> From<&'a Subscription> for Interest<'a> {
    fn from(subscription: &'a Subscription) -> Self {
        Self {
            filter: &subscription.filter,
            shows_effective: subscription.target.shows_effective(),
            is_plain: subscription.target.format() == Format::Plain,
            is_calendar: subscription.target.is_calendar(),
            omits_proposals: subscription.target.omits_proposals(),
            subscription: Some(subscription),
        }
    }
}

impl<'a> Interest<'a> {
    /// For a system of any office, to which this office's place in the audience does not matter.
    pub(super) fn anywhere(filter: &'a Filter) -> Self {
        Self {
            filter,
            shows_effective: false,
            is_plain: false,
            is_calendar: false,
            omits_proposals: false,
            subscription: None,
        }
    }

    /// The audience that the system belongs to. A calendar that asks for approved versions gets only those.
    pub(super) fn audience(self) -> Audience {
        if self.filter.approved {
            Audience::ApprovedSubscriber
        } else if self.shows_effective {
            Audience::Agenda
        } else {
            Audience::Subscriber
        }
    }

    pub(super) fn version(self) -> VersionKind {
        self.audience().version()
    }

    pub(super) fn gets_working_copy(self) -> bool {
        self.version() == VersionKind::Working
    }
}
