//! Resolves and checks the names in a subscription's filter.

use std::collections::BTreeSet;

use fasti_core::OfficeId;
use fasti_core::command::Offices;
use fasti_core::names::{self, CalendarNames, NameError};
use fasti_core::outbox::Filter;

use super::NO_CHANGES;
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::calendars;

/// The calendars and offices that the caller can name.
pub(crate) struct FilterNames {
    pub(crate) calendars: CalendarNames,
    offices: BTreeSet<OfficeId>,
}

impl FilterNames {
    pub(crate) async fn load(app: &AppState) -> Result<Self, Problem> {
        let offices = app
            .handle
            .ask(Offices)
            .await?
            .into_iter()
            .filter(|office| office.member)
            .flat_map(|office| office.keys)
            .map(|key| key.key)
            .collect();
        Ok(Self { calendars: calendars::names(app).await?, offices })
    }

    /// Replaces new names with their IDs. Stored names stay, because a client that repeats its
    /// settings must not start to receive more.
    pub(super) fn resolve(&self, filter: Filter, stored: &Filter) -> Filter {
        let id = |name: &String, stored: &BTreeSet<String>, found: Result<&str, NameError>| {
            found.ok().filter(|_| !stored.contains(name)).unwrap_or(name).to_owned()
        };
        let types =
            filter.types.iter().map(|name| id(name, &stored.types, names::change_type(name)));
        let calendars = filter
            .calendars
            .iter()
            .map(|name| id(name, &stored.calendars, self.calendars.find(name)));
        Filter { types: types.collect(), calendars: calendars.collect(), ..filter }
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
        let offices = filter.offices.difference(&self.offices).map(|key| {
            (key.to_string(), format!("no member has the key {key}; see fasti member list"))
        });
        named.chain(offices).collect()
    }

    pub(super) fn warnings(&self, filter: &Filter) -> Vec<String> {
        self.unmatched(filter).into_iter().map(|(_, warning)| warning).collect()
    }
}
