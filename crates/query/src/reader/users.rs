//! Reading as one user: with their personal data, and without other users' private events.
//!
//! [`EventPeople`] records who created, owns and attends an event, each as a [`Tag`]: the hash of a name or an address.
//!
//! The viewer's [`Access`] to an event has three degrees. They see it in full, only as "Busy" if it is another user's private
//! event, or not at all if it is another user's secret one. Draft policies are hidden from users below the editor role.

use fasti_base::disk::{Disk, DiskError, Viewer};
use fasti_base::error::Object;
use fasti_base::person::{PUBLIC, Person, PersonRole, Tag, User};
use fasti_events::address;
use fasti_events::place::CALENDAR_UIDS;
use fasti_events::privacy::Privacy;
use fasti_policy::POLICIES;
use fasti_state::calendars::dated::{is_draft, is_erased_draft};
use fasti_state::calendars::people::{
    EventPeople, is_private_per_user, read_account, read_people, read_personal,
};
use fasti_state::present::{Access, UserInput};

use super::Reader;

/// A state of the disk, as one user or the whole office sees it.
pub struct Snapshot<'a> {
    disk: &'a dyn Disk,
    /// `None` for the whole office.
    viewer: Option<Viewer>,
    /// Whether the node itself reads. Only it sees users' private events without asking for them.
    is_node: bool,
}

impl<'a> Snapshot<'a> {
    /// Looks up the viewer's address and the office's privacy setting.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn new(disk: &'a dyn Disk, viewer: &crate::viewer::Viewer) -> Result<Self, DiskError> {
        let name = (*viewer != crate::viewer::Viewer::Office).then(|| viewer.name());
        Self::of_user(disk, name, viewer.role() >= PersonRole::Editor)
    }

    /// A reader for the snapshot's viewer. The node's token sees a user's private event as her colleagues do, unless it
    /// [asks for more](Reader::with_users_private).
    pub fn reader(&self) -> Reader<'_> {
        Reader::new(self.disk, self.viewer.as_ref()).with_users_private(self.is_node)
    }

    /// `name` is a user's, a named API token's or [`PUBLIC`]. It is empty for the node's token, and `None` for the node itself.
    pub fn of_user(
        disk: &'a dyn Disk,
        name: Option<&str>,
        is_editor: bool,
    ) -> Result<Self, DiskError> {
        let name = match name {
            None | Some("") => return Ok(Self { disk, viewer: None, is_node: name.is_none() }),
            Some(name) => name,
        };

        let is_token = Person::token_name(name).is_some();
        let user = if is_token || name == PUBLIC {
            User::public()
        } else {
            let account = read_account(disk, name)?;
            address::user(&account, &Reader::office(disk).office_name()?)
        };

        // An office can show private events to all of its users, but never to a named token.
        let hides_private = is_token || is_private_per_user(disk)?;
        let viewer = Viewer { user, hides_private, hides_drafts: !is_editor };
        Ok(Self { disk, viewer: Some(viewer), is_node: false })
    }
}

impl<'a> Reader<'a> {
    /// Reads as the whole office, including every user's private events.
    pub fn office(disk: &'a dyn Disk) -> Self {
        Self::new(disk, None).with_users_private(true)
    }

    fn new(disk: &'a dyn Disk, viewer: Option<&'a Viewer>) -> Self {
        Self {
            disk,
            viewer,
            only_mine: false,
            only_calendar: None,
            is_export: false,
            separates_labels: false,
            shows_users_private: false,
        }
    }

    /// Limits a user to the events that they created, organize or are invited to, and the calendar of policies.
    #[must_use]
    pub fn with_only_mine(self, only_mine: bool) -> Self {
        Self { only_mine, ..self }
    }

    /// Limits lists and agendas to the calendar with this ID.
    #[must_use]
    pub fn with_calendar(self, only_calendar: Option<&'a str>) -> Self {
        Self { only_calendar, ..self }
    }

    /// With true, the node's token reads users' private events in full. It changes nothing for other viewers.
    ///
    /// That is for a request with `include_private`, and for a client that writes back what it reads, which would otherwise
    /// overwrite the hidden text.
    #[must_use]
    pub fn with_users_private(self, shows_users_private: bool) -> Self {
        Self { shows_users_private, ..self }
    }

    /// The unfiltered rows.
    pub fn disk(&self) -> &'a dyn Disk {
        self.disk
    }

    /// Whether an event is another user's secret or a hidden draft, so that even its UID must not be shown.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn hides(&self, uid: &str) -> Result<bool, DiskError> {
        self.hides_tag(Tag::of(uid))
    }

    /// Whether an event is private to a user or a synced calendar at this office.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn is_restricted(&self, uid: &str) -> Result<bool, DiskError> {
        Ok(read_people(self.disk, Tag::of(uid))?.is_restricted())
    }

    /// Whether the whole office reads the details of such an event through this reader.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn discloses(&self, uid: &str) -> Result<bool, DiskError> {
        Ok(self.is_restricted(uid)? && self.office_input(uid)?.is_none())
    }

    /// Like [`Self::hides`], by the hash of the UID.
    pub(super) fn hides_tag(&self, event: Tag) -> Result<bool, DiskError> {
        let hides_drafts = self.viewer.is_some_and(|viewer| viewer.hides_drafts);
        if self.hides_draft(event)? {
            return Ok(true);
        }
        if hides_drafts && is_erased_draft(self.disk, event)? {
            return Ok(true);
        }

        let Some(viewer) = self.viewer.filter(|viewer| viewer.hides_private) else {
            return Ok(false);
        };
        Ok(read_people(self.disk, event)?.is_hidden_from(&viewer.user))
    }

    /// How the user's view of an event differs from the office's. `None` if it does not.
    /// `calendar` is that of the event's effective version.
    pub(super) fn user_input(
        &self,
        uid: &str,
        calendar: Option<&str>,
    ) -> Result<Option<UserInput>, DiskError> {
        let Some(Viewer { user, hides_private, .. }) = self.viewer else {
            return self.office_input(uid);
        };
        let tag = Tag::of(uid);
        let people = read_people(self.disk, tag)?;

        let is_filtered = self.only_mine && calendar != Some(POLICIES) && !people.concerns(user);
        let is_left_out = is_filtered || self.hides_draft(tag)?;
        let access = if is_left_out { Access::None } else { self.access(&people) };

        // Personal data applies only to an event that the user sees in full.
        let row = if access == Access::Full { read_personal(self.disk, uid, user)? } else { None };
        let personal = row.map(|(_, personal)| personal).unwrap_or_default();
        let guest_addresses = if *hides_private { people.guest_addresses(user) } else { None };
        Ok(Some(UserInput { access, personal, addresses: user.addresses.clone(), guest_addresses }))
    }

    /// Hides a user's private event from the whole office, unless the office asks for it.
    fn office_input(&self, uid: &str) -> Result<Option<UserInput>, DiskError> {
        if self.shows_users_private {
            return Ok(None);
        }
        let people = read_people(self.disk, Tag::of(uid))?;
        if !people.is_restricted() || !is_private_per_user(self.disk)? {
            return Ok(None);
        }

        let access = people.access(&User::public());
        Ok(Some(UserInput::anonymous(access)))
    }

    /// The number of the last change to the user's personal data about an event, or 0.
    pub(super) fn personal_number(&self, uid: &str) -> Result<u64, DiskError> {
        let Some(Viewer { user, .. }) = self.viewer else { return Ok(0) };
        Ok(read_personal(self.disk, uid, user)?.map_or(0, |(number, _)| number))
    }

    /// Whether the user's apps may have an event that the user no longer sees.
    pub(super) fn may_have_seen(&self, uid: &str) -> Result<bool, DiskError> {
        let Some(Viewer { user, .. }) = self.viewer else { return Ok(true) };
        let people = read_people(self.disk, Tag::of(uid))?;
        if people.concerns(user) || people.lists(&people.former, user) {
            return Ok(true);
        }
        let was_visible = people.was_public || self.access(&people) != Access::None;
        Ok(was_visible && !self.only_mine)
    }

    /// A calendar's properties with the user's settings. `None` for another user's private calendar, unless one of its
    /// events invites the user, who then sees it without properties.
    pub(super) fn visible_calendar(
        &self,
        id: &str,
        mut about: Object,
    ) -> Result<Option<Object>, DiskError> {
        let Some(Viewer { user, hides_private, .. }) = self.viewer else {
            return Ok(Some(about));
        };
        let uid = format!("{CALENDAR_UIDS}{id}");
        let people = read_people(self.disk, Tag::of(&uid))?;
        let is_restricted = people.restriction_for(user) != Privacy::Public;
        let is_closed = *hides_private && is_restricted && !people.belongs_to(user);
        if is_closed {
            if !people.concerns(user) {
                return Ok(None);
            }
            about.clear();
        }

        if let Some((_, personal)) = read_personal(self.disk, &uid, user)? {
            personal.apply(&mut about);
        }
        Ok(Some(about))
    }

    /// Changes with the settings and addresses that select a user's events. It is mixed into sync tokens, because apps must
    /// then fetch everything again.
    pub(super) fn selection_fingerprint(&self) -> u64 {
        let Some(Viewer { user, hides_private, .. }) = self.viewer else { return 0 };

        // With one address, the tokens of earlier releases stay valid.
        let mut addresses = 0_u64;
        if user.addresses.len() > 1 {
            for byte in user.address_tags.iter().chain(&user.shared_tag).flat_map(|tag| tag.0) {
                addresses = addresses.rotate_left(5) ^ u64::from(byte);
            }
        }
        (addresses << 2) | (u64::from(self.only_mine) << 1) | u64::from(*hides_private)
    }

    fn hides_draft(&self, event: Tag) -> Result<bool, DiskError> {
        Ok(self.viewer.is_some_and(|viewer| viewer.hides_drafts) && is_draft(self.disk, event)?)
    }

    pub(super) fn access(&self, people: &EventPeople) -> Access {
        match self.viewer {
            Some(viewer) if viewer.hides_private => people.access(&viewer.user),
            _ => Access::Full,
        }
    }
}
