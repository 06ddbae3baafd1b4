//! Reading as one user: with their personal data, and without other users' private events.
//!
//! A user's *personal data* is their own reminders and settings for an event. [`EventPeople`] records who created, owns and
//! attends an event, each as a [`Tag`]: the hash of a name or an address.

use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::account::Account;
use fasti_base::disk::{Disk, DiskError, Table, Viewer, decoded, scan};
use fasti_base::error::Object;
use fasti_base::person::{PUBLIC, Person, Tag, User, UserRole};
use fasti_events::address;
use fasti_events::place::CALENDAR_UIDS;
use fasti_events::policy_terms::Policy;
use fasti_policy::{POLICIES, parts};
use jiff::Timestamp;

use super::Reader;
use crate::model::systems::Subscription;
use crate::model::{EventText, EventView, Version};
use crate::state::calendars::copies::editor_of;
use crate::state::calendars::dated::{is_draft, is_erased_draft};
use crate::state::calendars::people::{
    EventPeople, is_private_per_user, read_account, read_people, read_personal,
};
use crate::state::present::{Access, UserInput};
use crate::state::rules::staff;

/// A state of the disk, as one user or the whole office sees it.
pub struct Snapshot<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) viewer: Option<Viewer>,
}

impl<'a> Snapshot<'a> {
    /// Looks up the viewer's address and the office's privacy setting.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn new(
        disk: &'a dyn Disk,
        viewer: &crate::query::viewer::Viewer,
    ) -> Result<Self, DiskError> {
        Self::of_user(disk, viewer.name(), viewer.user_role() >= UserRole::Editor)
    }

    /// A reader for the snapshot's viewer.
    pub fn reader(&self) -> Reader<'_> {
        Reader::new(self.disk, self.viewer.as_ref())
    }

    pub(crate) fn of_user(
        disk: &'a dyn Disk,
        name: &str,
        is_editor: bool,
    ) -> Result<Self, DiskError> {
        let is_token = Person::token_name(name).is_some();
        let user = match name {
            "" => return Ok(Self { disk, viewer: None }),
            _ if is_token || name == PUBLIC => User::public(),
            _ => address::user(&read_account(disk, name)?, &Reader::office(disk).office_name()?),
        };
        let hides_private = is_token || is_private_per_user(disk)?;
        Ok(Self {
            disk,
            viewer: Some(Viewer {
                user,
                hides_private,
                hides_drafts: !is_editor,
                only_mine: false,
            }),
        })
    }
}

/// The events that may make one person busy, by UID.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Commitments {
    /// The meetings that they organize or are invited to, whatever their response.
    pub meetings: Vec<String>,
    /// The events without participants that they created, including other offices' private ones, and the originals in
    /// their synced calendars.
    pub appointments: Vec<String>,
}

impl<'a> Reader<'a> {
    /// Reads as the whole office, including every user's private events.
    pub fn office(disk: &'a dyn Disk) -> Self {
        Self::new(disk, None)
    }

    pub(crate) fn new(disk: &'a dyn Disk, viewer: Option<&'a Viewer>) -> Self {
        Self {
            disk,
            viewer,
            only_mine: viewer.is_some_and(|viewer| viewer.only_mine),
            is_export: false,
        }
    }

    /// Limits a user to the events that they created, organize or are invited to, and the calendar of policies.
    #[must_use]
    pub fn with_only_mine(self, only_mine: bool) -> Self {
        Self { only_mine, ..self }
    }

    /// The unfiltered rows.
    pub fn disk(&self) -> &'a dyn Disk {
        self.disk
    }

    /// The commitments of each address in a range. Secret events count only if this reader's user may see them.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn commitments(
        &self,
        range: &Range<Timestamp>,
        addresses: &[&str],
    ) -> Result<Vec<Commitments>, DiskError> {
        let tags: Vec<Tag> = addresses.iter().map(|address| Tag::of(address)).collect();
        let mut found = vec![Commitments::default(); tags.len()];
        let owners = self.calendar_owners()?;

        for uid in self.near(range)? {
            let people = read_people(self.disk, Tag::of(&uid))?;
            if self.access(&people) == Access::None {
                continue;
            }
            for (tag, commitments) in tags.iter().zip(&mut found) {
                let is_in_own_calendar =
                    people.sources.iter().any(|system| owners.contains(&(*system, *tag)));
                let is_own_appointment = people.invited.is_empty() && people.author == Some(*tag);
                if people.invited.contains(tag) {
                    commitments.meetings.push(uid.clone());
                } else if is_own_appointment || is_in_own_calendar {
                    commitments.appointments.push(uid.clone());
                }
            }
        }
        Ok(found)
    }

    /// Each synced calendar's author name, with the address of its owner.
    fn calendar_owners(&self) -> Result<BTreeSet<(Tag, Tag)>, DiskError> {
        let mut owners = BTreeSet::new();
        scan(self.disk, Table::Subscriptions, &[], &[], |_, row| {
            let Subscription { name, target, .. } = decoded(Table::Subscriptions, row)?;
            owners.extend(
                target.owner_address().map(|address| (editor_of(&name), Tag::of(&address))),
            );
            Ok(true)
        })?;
        Ok(owners)
    }

    /// The UIDs of this office's policy meetings in a range, each with whether its policy applies to all offices.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn policy_meetings(
        &self,
        range: &Range<Timestamp>,
    ) -> Result<Vec<(String, bool)>, DiskError> {
        let mut found = Vec::new();
        for uid in self.near(range)?.into_iter().filter(|uid| parts::is_meeting(uid)) {
            let Some(meeting) = self.event_in(&uid, Version::Effective)? else { continue };
            let policy = self
                .event_in(parts::parent(&meeting.event).unwrap_or_default(), Version::Effective)?;
            let is_for_all = policy.is_some_and(|policy| {
                policy.event.get(Policy::FIELD).is_some_and(|terms| terms["offices"].is_null())
            });
            found.push((uid, is_for_all));
        }
        Ok(found)
    }

    /// The UIDs of those events that this reader's user may change with the role staff.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn own_events(&self, events: &[EventView<EventText>]) -> Result<Vec<String>, DiskError> {
        let Some(Viewer { user, .. }) = self.viewer else { return Ok(Vec::new()) };
        let mut own = Vec::new();
        for view in events.iter().filter(|view| view.approval.is_none()) {
            let people = read_people(self.disk, Tag::of(&view.uid))?;
            if people.concerns(user) && staff::is_own(&view.event.object(), &people, user) {
                own.push(view.uid.clone());
            }
        }
        Ok(own)
    }

    /// Like [`Self::own_events`], for one event.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn owns_event(&self, uid: &str) -> Result<bool, DiskError> {
        let view = self.text_view(uid, Version::Effective)?;
        Ok(!self.own_events(view.as_slice())?.is_empty())
    }

    /// Whether this reader's user created a calendar and every event in it.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn owns_calendar(&self, id: &str) -> Result<bool, DiskError> {
        const PAGE: usize = 500;
        let Some(Viewer { user, .. }) = self.viewer else { return Ok(false) };
        let owns = |uid: &str| Ok(read_people(self.disk, Tag::of(uid))?.belongs_to(user));
        let mut next = Some(String::new());
        let mut is_own = owns(&format!("{CALENDAR_UIDS}{id}"))?;
        while is_own && let Some(after) = next {
            let page = Reader::office(self.disk).items(id, &after, PAGE)?;
            for head in &page.items {
                is_own &= owns(&head.uid)?;
            }
            next = page.next;
        }
        Ok::<_, DiskError>(is_own)
    }

    /// The UIDs of a user's private events and calendars, and of their meetings from about a time on.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn events_of(
        &self,
        account: &Account,
        from: Timestamp,
    ) -> Result<BTreeSet<String>, DiskError> {
        let user = address::user(account, &self.office_name()?);
        let mut found = BTreeSet::new();
        for uid in self.near(&(from..Timestamp::MAX))?.into_iter().chain(self.private_uids()?) {
            if read_people(self.disk, Tag::of(&uid))?.concerns(&user) {
                found.insert(uid);
            }
        }
        Ok(found)
    }

    /// The names and addresses that created or own a private event, each as the ID of a new [`Account`] with that name.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn private_owners(&self) -> Result<BTreeSet<String>, DiskError> {
        let mut found = BTreeSet::new();
        for uid in self.private_uids()? {
            let EventPeople { author, owner, .. } = read_people(self.disk, Tag::of(&uid))?;
            found.extend(author.into_iter().chain(owner).map(|tag| hex::encode(tag.0)));
        }
        Ok(found)
    }

    pub(super) fn private_uids(&self) -> Result<Vec<String>, DiskError> {
        let mut uids = Vec::new();
        self.disk.range(Table::Own, &[], &mut |uid, _| {
            uids.push(String::from_utf8_lossy(uid).into_owned());
            true
        })?;
        Ok(uids)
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

    /// How the user's view of an event differs from the office's. `calendar` is that of its effective version.
    pub(super) fn user_input(
        &self,
        uid: &str,
        calendar: Option<&str>,
    ) -> Result<Option<UserInput>, DiskError> {
        let Some(Viewer { user, .. }) = self.viewer else { return Ok(None) };
        let tag = Tag::of(uid);
        let people = read_people(self.disk, tag)?;
        let is_filtered = self.only_mine && calendar != Some(POLICIES) && !people.concerns(user);
        let is_left_out = is_filtered || self.hides_draft(tag)?;
        let access = if is_left_out { Access::None } else { self.access(&people) };
        let row = if access == Access::Full { read_personal(self.disk, uid, user)? } else { None };
        let personal = row.map(|(_, personal)| personal).unwrap_or_default();
        Ok(Some(UserInput { access, personal, addresses: user.addresses.clone() }))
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
    pub(super) fn own_calendar(
        &self,
        id: &str,
        mut about: Object,
    ) -> Result<Option<Object>, DiskError> {
        let Some(Viewer { user, hides_private, .. }) = self.viewer else {
            return Ok(Some(about));
        };
        let uid = format!("{CALENDAR_UIDS}{id}");
        let people = read_people(self.disk, Tag::of(&uid))?;
        if *hides_private && people.is_restricted() && !people.belongs_to(user) {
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

    /// Differs between the ways of selecting a user's events, so that switching expires sync tokens.
    pub(super) fn selection(&self) -> u64 {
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

    fn access(&self, people: &EventPeople) -> Access {
        let viewer = self.viewer.filter(|viewer| viewer.hides_private);
        viewer.map_or(Access::Full, |viewer| people.access(&viewer.user))
    }
}
