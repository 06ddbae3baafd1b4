//! The calendars and inbox messages that each user has chosen to hide.

use std::collections::BTreeSet;

use super::{People, PeopleError};

impl People {
    /// Calendars that somebody doesn't.
    pub(crate) fn hidden(&self, name: &str) -> BTreeSet<String> {
        self.users().current.get(name).map(|it| it.hidden.clone()).unwrap_or_default()
    }

    /// Somebody wants to see a calendar no more, or again.
    pub(crate) fn hide(&self, name: &str, calendar: &str, hides: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let hidden = &mut changed.current.get_mut(name).ok_or(PeopleError::Unknown)?.hidden;
        let is_new = match hides {
            true => hidden.insert(calendar.to_owned()),
            false => hidden.remove(calendar),
        };
        if is_new { self.keep(&mut users, changed) } else { Ok(()) }
    }

    pub(crate) fn syncs_only_mine(&self, name: &str) -> bool {
        self.users().current.get(name).is_some_and(|user| user.syncs_only_mine)
    }

    pub(crate) fn set_syncs_only_mine(&self, name: &str, is_on: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        changed.current.get_mut(name).ok_or(PeopleError::Unknown)?.syncs_only_mine = is_on;
        self.keep(&mut users, changed)
    }

    /// The messages that somebody has deleted.
    pub(crate) fn dismissed(&self, name: &str) -> BTreeSet<String> {
        self.users().current.get(name).map(|it| it.dismissed.clone()).unwrap_or_default()
    }

    /// Somebody deletes one of all the messages that there are. Those that are no more are forgotten.
    pub(crate) fn dismiss(
        &self,
        name: &str,
        id: String,
        all: &BTreeSet<String>,
    ) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let dismissed = &mut changed.current.get_mut(name).ok_or(PeopleError::Unknown)?.dismissed;
        dismissed.retain(|it| all.contains(it));
        dismissed.insert(id);
        self.keep(&mut users, changed)
    }
}
