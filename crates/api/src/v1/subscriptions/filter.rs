//! Resolves and checks the names in a subscription's filter and options.
//!
//! A filter matches types, calendars and offices, but only by their IDs. Users may type a calendar's title instead, such as "Board
//! Meetings", which is replaced with its ID when the subscription is saved. An unknown type is refused. An unknown calendar
//! may be added later, so it is kept, with a warning.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::command::Offices;
use fasti_model::systems::{Subscription, Target, TargetKind};
use fasti_replication::notice::systems::Filter;
use fasti_state::rules::names::{self, CalendarNames, NameError};

use super::NO_CHANGES;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;
use crate::v1::calendars;

/// The calendars and offices that the caller can name.
pub(crate) struct FilterNames {
    pub(crate) calendars: CalendarNames,
    offices: BTreeSet<OfficeId>,
}

impl FilterNames {
    pub(crate) async fn load(app: &AppState) -> Result<Self, Problem> {
        let members = app.handle.ask(Offices).await?.into_iter().filter(|office| office.member);
        let offices = members.flat_map(|office| office.keys).map(|key| key.key).collect();
        Ok(Self { calendars: calendars::names(app).await?, offices })
    }

    /// Replaces new names with their IDs. Stored names stay, because a client that repeats its
    /// settings must not start to receive more.
    pub(super) fn resolve(&self, filter: Filter, stored: &Filter) -> Result<Filter, Problem> {
        for name in filter.types.difference(&stored.types).filter(|name| *name != NO_CHANGES) {
            names::change_type(name).map_err(|error| invalid("types", error.to_string()))?;
        }

        let types = filter
            .types
            .iter()
            .map(|name| id_if_new(name, &stored.types, names::change_type(name)));
        let calendars = filter
            .calendars
            .iter()
            .map(|name| id_if_new(name, &stored.calendars, self.calendars.find(name)));
        Ok(Filter { types: types.collect(), calendars: calendars.collect(), ..filter })
    }

    /// Replaces a new name in the option `calendar` with its ID. A stored one stays, because a feed's UIDs depend on it.
    pub(super) fn resolve_option(
        &self,
        target: &mut Target,
        subscription: &str,
        stored: Option<&Target>,
    ) -> Result<(), Problem> {
        let is_stored =
            stored.is_some_and(|stored| stored.options.calendar() == target.options.calendar());
        if is_stored {
            return Ok(());
        }
        let Some(name) = import_calendar(target, subscription) else { return Ok(()) };

        let found = self.calendars.destination(&name);
        let found = found.map_err(|error| invalid("options/calendar", error.to_string()))?;
        if let Some(id) = found.filter(|id| *id != name) {
            target.options.set_calendar(id);
        }
        Ok(())
    }

    /// Each value of a stored filter that matches nothing, with an explanation.
    pub(crate) fn unmatched(&self, filter: &Filter) -> Vec<(String, String)> {
        let types = filter.types.iter().filter(|name| *name != NO_CHANGES);
        let types = types.map(|name| (name, names::change_type(name)));
        let calendars = filter.calendars.iter().map(|name| (name, self.calendars.find(name)));
        let named = types.chain(calendars).filter_map(|(name, found)| match found {
            Ok(id) if id == name => None,
            Ok(id) => Some((name.clone(), format!("{name:?} matches nothing; use {id:?}"))),
            Err(error) => Some((name.clone(), error.to_string())),
        });

        let offices = filter
            .offices
            .difference(&self.offices)
            .map(|key| (key.to_string(), format!("no member has the key {key}")));
        named.chain(offices).collect()
    }

    /// Warns of the values that match nothing, and of the calendar names that are ambiguous.
    pub(super) fn warnings(
        &self,
        filter: &Filter,
        target: &Target,
        subscription: &str,
    ) -> Vec<Warning> {
        let mut calendars = filter.calendars.clone();
        calendars.extend(import_calendar(target, subscription));
        let namesakes = calendars.iter().filter_map(|name| self.calendars.namesake_warning(name));
        let unmatched = self.unmatched(filter).into_iter();
        unmatched.map(|(_, text)| Warning::new(WarningKind::Name, text)).chain(namesakes).collect()
    }
}

/// The ID that was `found` for a name. The name itself if it has none, or is already stored.
fn id_if_new(name: &str, stored: &BTreeSet<String>, found: Result<&str, NameError>) -> String {
    match found {
        Ok(id) if !stored.contains(name) => id.to_owned(),
        _ => name.to_owned(),
    }
}

/// The target with the option `calendar`, if it is a feed that has so far used the calendar with its subscription's name.
pub(super) fn with_implied_calendar(target: &Target, before: &Subscription) -> Option<Target> {
    let is_implied = [target, &before.target].iter().all(|one| one.options.calendar().is_none());
    if !is_implied {
        return None;
    }

    let calendar = import_calendar(target, &before.name)?;
    let mut target = target.clone();
    target.options.set_calendar(&calendar);
    Some(target)
}

/// The name of the calendar for imported events. For a feed, it defaults to the subscription's name.
fn import_calendar(target: &Target, subscription: &str) -> Option<String> {
    let is_feed = target.kind() == Some(TargetKind::Feed);
    let default = is_feed.then_some(subscription);
    target.options.calendar().or(default).map(str::to_owned)
}
