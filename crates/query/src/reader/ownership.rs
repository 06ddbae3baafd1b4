//! Finds the events that belong to a person or invite them, for free/busy times, for staff's rights and for handing events over.
//!
//! [`EventPeople`] records who created, owns and attends an event, each as a [`Tag`]: the hash of a name or an address. An
//! event *belongs to* the user who created it or made it private. It *concerns* that user and its invitees.

use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::account::Account;
use fasti_base::disk::{DiskError, Table, Viewer, decoded, scan};
use fasti_base::person::{Tag, User};
use fasti_events::address;
use fasti_events::place::CALENDAR_UIDS;
use fasti_model::systems::Subscription;
use fasti_model::{EventText, EventView, Version};
use fasti_policy::parts;
use fasti_state::calendars::copies::editor_of;
use fasti_state::calendars::people::{EventPeople, read_people};
use fasti_state::present::Access;
use fasti_state::rules::staff;
use jiff::Timestamp;

use super::Reader;

/// The events that may make one person busy, by UID.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Commitments {
    /// The meetings that they organize or are invited to, whatever their response.
    pub meetings: Vec<String>,
    /// The events without participants that they created, including other offices' private ones, and the originals in
    /// their synced calendars.
    pub appointments: Vec<String>,
}

/// A person's synced calendar.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OwnedCalendar {
    /// The name under which the calendar writes edits.
    system: Tag,
    /// Its owner's address.
    owner: Tag,
}

impl<'a> Reader<'a> {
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
        let calendars = self.owned_calendars()?;

        for uid in self.near(range)? {
            let people = read_people(self.disk, Tag::of(&uid))?;
            if self.access(&people) == Access::None {
                continue;
            }
            for (tag, commitments) in tags.iter().zip(&mut found) {
                // An event's sources are the synced calendars that have its original.
                let is_in_own_calendar = people.sources.iter().any(|system| {
                    calendars.contains(&OwnedCalendar { system: *system, owner: *tag })
                });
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

    /// The UIDs of the policy meetings that may take place in a range.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn policy_meetings(&self, range: &Range<Timestamp>) -> Result<Vec<String>, DiskError> {
        Ok(self.near(range)?.into_iter().filter(|uid| parts::is_meeting(uid)).collect())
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
            if people.concerns(user)
                && staff::created_or_organizes(&view.event.object(), &people, user)
            {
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
        let mut is_own = self.belongs_to(&format!("{CALENDAR_UIDS}{id}"), user)?;

        // The office's reader also lists the events that are hidden from the user.
        let mut next = Some(String::new());
        while is_own && let Some(after) = next {
            let page = Reader::office(self.disk).items(id, &after, PAGE)?;
            for head in &page.items {
                is_own &= self.belongs_to(&head.uid, user)?;
            }
            next = page.next;
        }
        Ok(is_own)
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

    /// The UIDs of the private and confidential events that belong to a user, including past ones.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn private_events_of(&self, account: &Account) -> Result<Vec<String>, DiskError> {
        let user = address::user(account, &self.office_name()?);
        let mut found = Vec::new();
        for uid in self.private_uids()? {
            if !uid.starts_with(CALENDAR_UIDS) && self.belongs_to(&uid, &user)? {
                found.push(uid);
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

    /// The UIDs of all events and calendars with private details at this office.
    pub(super) fn private_uids(&self) -> Result<Vec<String>, DiskError> {
        let mut uids = Vec::new();
        self.disk.range(Table::Own, &[], &mut |uid, _| {
            uids.push(String::from_utf8_lossy(uid).into_owned());
            true
        })?;
        Ok(uids)
    }

    /// The synced calendars whose owner is known.
    fn owned_calendars(&self) -> Result<BTreeSet<OwnedCalendar>, DiskError> {
        let mut calendars = BTreeSet::new();
        scan(self.disk, Table::Subscriptions, &[], &[], |_, row| {
            let Subscription { name, target, .. } = decoded(Table::Subscriptions, row)?;
            if let Some(address) = target.owner_address() {
                calendars
                    .insert(OwnedCalendar { system: editor_of(&name), owner: Tag::of(&address) });
            }
            Ok(true)
        })?;
        Ok(calendars)
    }

    fn belongs_to(&self, uid: &str, user: &User) -> Result<bool, DiskError> {
        Ok(read_people(self.disk, Tag::of(uid))?.belongs_to(user))
    }
}
