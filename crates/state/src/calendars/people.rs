//! Records who created, owns and is invited to each event, and decides from that who may see a private one. It also stores each
//! user's personal data about an event, such as reminders. None of it leaves this node, except in backups.
//!
//! Other offices see only the times of a private event, and nothing of a secret one. If private events are *per user*, the same
//! limits apply to this office's users, unless the event belongs to them or invites them.
//!
//! In this file, a user's predecessor is an earlier owner of one of their addresses.
//!
//! The rows are in [`Table::Meta`]. They name events and users by [`Tag`], a hash, so that erasure need not search them. The rows
//! of accounts are a copy, which the node provides at each start and after each change.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::Account;
use fasti_base::disk::{Disk, DiskError, Pages, Table, Write, decoded, read};
use fasti_base::person::{Tag, User};
use fasti_events::personal::Personal;
use fasti_events::privacy::Privacy;
use fasti_model::PrivateVisibility;
use serde::{Deserialize, Serialize};

use super::copies;
use crate::present::Access;

/// Present if private events are visible only to their owners and invitees.
const PER_USER: &[u8] = b"private per user";
/// The last UID that the *backfill* has done. The backfill adds the `EventPeople` rows that an older store lacks.
const BACKFILL: &[u8] = b"people backfill";
/// The prefix of the accounts, by each of their author names.
const ACCOUNTS: &[u8] = b"account/";
/// Present once every event has its row.
pub const COMPLETE: &[u8] = b"people complete";
/// An owner's name that matches no user. It keeps a private event restricted after its real owner is erased or lost.
const UNKNOWN_OWNER: &str = "\0";

/// The local rows that relate this office's users to events: ownership, personal data and accounts.
#[derive(Clone)]
pub struct PeopleIndex {
    pages: Pages,
    visibility: PrivateVisibility,
    backfill: Option<String>,
}

/// The people of one event or calendar. The default has no row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventPeople {
    /// The address of the user who created it, at any office.
    pub author: Option<Tag>,
    /// The name of the local user or system that made it private.
    pub owner: Option<Tag>,
    /// The names of the local systems that have a copy which did not come from Fasti.
    pub sources: BTreeSet<Tag>,
    /// The addresses of the organizer and the attendees. For a private calendar, those of its events.
    pub invited: BTreeSet<Tag>,
    /// The addresses that were invited earlier. Their apps must learn that the event is gone.
    pub former: BTreeSet<Tag>,
    /// `None` if this office has no private details for it, `Some(false)` if it is private, and `Some(true)` if it is secret.
    pub is_secret: Option<bool>,
    /// Whether all users saw it before it became private.
    pub was_public: bool,
}

/// A [`Personal`] as JSON, and the number of its last change.
#[derive(Serialize, Deserialize)]
struct PersonalRow {
    number: u64,
    json: String,
}

impl PeopleIndex {
    pub(super) fn open(pages: Pages) -> Self {
        let has = |key| pages.read(Table::Meta, key).is_some();
        let visibility =
            if has(PER_USER) { PrivateVisibility::User } else { PrivateVisibility::Office };
        let backfill =
            (!has(COMPLETE)).then(|| pages.read_as(Table::Meta, BACKFILL).unwrap_or_default());
        Self { pages, visibility, backfill }
    }

    /// Also has the rows of [`copies`] and [`super::seen_addresses`].
    pub fn pages(&self) -> &Pages {
        &self.pages
    }

    /// The write buffer, which other local rows about users share.
    pub fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// Whether a private event is hidden from this office's other users.
    pub fn visibility(&self) -> PrivateVisibility {
        self.visibility
    }

    /// Changes and stores that setting.
    pub fn set_visibility(&mut self, visibility: PrivateVisibility) {
        self.visibility = visibility;
        match visibility {
            PrivateVisibility::User => self.pages.put(Table::Meta, PER_USER, Vec::new()),
            PrivateVisibility::Office => self.pages.remove(Table::Meta, PER_USER),
        }
    }

    /// The UID after which events may still lack their rows. `None` once the backfill is complete.
    pub fn backfill(&self) -> Option<&str> {
        self.backfill.as_deref()
    }

    /// Records the last UID that is done. `None` marks the backfill as complete.
    pub(crate) fn set_backfill(&mut self, after: Option<String>) {
        match &after {
            Some(uid) => self.pages.put_as(Table::Meta, BACKFILL, uid),
            None => {
                self.pages.remove(Table::Meta, BACKFILL);
                self.pages.put(Table::Meta, COMPLETE, Vec::new());
            }
        }
        self.backfill = after;
    }

    /// The account that has an author name, or a new account with that name if none is stored.
    pub fn account(&self, author: &str) -> Account {
        self.pages
            .read_as(Table::Meta, &account_key(author))
            .unwrap_or_else(|| Account::new(author))
    }

    /// The current and removed accounts, once for each author name.
    pub fn accounts(&self) -> Vec<Account> {
        self.pages.collect(Table::Meta, ACCOUNTS, |_, row| postcard::from_bytes(row).ok())
    }

    /// Replaces all accounts, and writes only the differences. Returns whether an author name lost its row.
    pub fn set_accounts<'a>(&mut self, accounts: impl Iterator<Item = &'a Account>) -> bool {
        let mut rows = BTreeMap::new();
        for account in accounts {
            let row = postcard::to_vec(account).unwrap_or_default();
            rows.extend(account.authors.iter().map(|author| (account_key(author), row.clone())));
        }

        let mut has_deleted = false;
        let stored = |key: &[u8], row: &[u8]| Some(([ACCOUNTS, key].concat(), row.to_vec()));
        for (key, row) in self.pages.collect(Table::Meta, ACCOUNTS, stored) {
            if rows.get(&key) == Some(&row) {
                rows.remove(&key);
            } else {
                has_deleted |= !rows.contains_key(&key);
                self.pages.remove(Table::Meta, &key);
            }
        }

        rows.into_iter().for_each(|(key, row)| self.pages.put(Table::Meta, &key, row));
        has_deleted
    }

    /// The users who are related to an event. Empty if it has no row.
    pub fn of(&self, uid: &str) -> EventPeople {
        self.pages.read_as(Table::Meta, &people_key(Tag::of(uid))).unwrap_or_default()
    }

    /// Changes an event's row, and writes it only if it then differs.
    pub fn update(&mut self, uid: &str, change: impl FnOnce(&mut EventPeople)) {
        let old = self.of(uid);
        let mut new = old.clone();
        change(&mut new);
        if new == old {
            return;
        }
        let key = people_key(Tag::of(uid));
        if new == EventPeople::default() {
            self.pages.remove(Table::Meta, &key);
        } else {
            self.pages.put_as(Table::Meta, &key, &new);
        }
    }

    /// A user's personal data for an event, with their edit note.
    pub fn personal(&self, uid: &str, user: &User) -> Personal {
        let row = self.pages.read_as::<PersonalRow>(Table::Meta, &personal_key(uid, user));
        let note = || copies::note(&self.pages, user.key(), uid);
        row.map(|row| Personal { note: note(), ..row.personal() }).unwrap_or_default()
    }

    /// The row stays even if the data is empty, because sync tokens need its number.
    pub fn set_personal(&mut self, uid: &str, user: &User, data: &Personal, number: u64) {
        let row = PersonalRow { number, json: serde_json::to_string(data).unwrap_or_default() };
        self.pages.put_as(Table::Meta, &personal_key(uid, user), &row);
    }

    /// Copies all users' personal data from one event to another, where they have none yet.
    pub fn copy_personal(&mut self, from: &str, to: &str) {
        let copy =
            |user: &[u8], row: &[u8]| Some(([&personal_prefix(to), user].concat(), row.to_vec()));
        let rows = self.pages.collect(Table::Meta, &personal_prefix(from), copy);
        for (key, row) in rows {
            if self.pages.read(Table::Meta, &key).is_none() {
                self.pages.put(Table::Meta, &key, row);
            }
        }
    }

    /// Removes all users' personal data for an event.
    pub fn purge_personal(&mut self, uid: &str) {
        self.pages.remove_all(Table::Meta, &personal_prefix(uid));
    }

    /// Removes all data about an event that is permanently gone. A secret event keeps its `EventPeople` row, so that its UID
    /// stays hidden.
    pub(crate) fn purge(&mut self, uid: &str) {
        self.purge_personal(uid);
        copies::purge_notes(&mut self.pages, uid);
        super::awaited_changes::purge(&mut self.pages, uid);
        super::unpaired_saves::purge(&mut self.pages, uid);
        self.update(uid, |people| {
            if people.is_secret != Some(true) {
                *people = EventPeople::default();
            }
        });
    }
}

impl EventPeople {
    /// How much of the event a user sees, if private events are per user. [`Self::guest_addresses`] narrows a guest's access.
    pub fn access(&self, user: &User) -> Access {
        match self.restriction_for(user) {
            _ if self.concerns(user) => Access::Full,
            Privacy::Public => Access::Full,
            Privacy::Private => Access::Busy,
            Privacy::Secret => Access::None,
        }
    }

    /// The addresses that identify a user who has access only as a guest. A guest sees the occurrences that invite these
    /// addresses. `None` if the user is no guest, or sees the event for another reason.
    pub fn guest_addresses(&self, user: &User) -> Option<Vec<String>> {
        let is_guest = self.is_restricted() && self.concerns(user) && !self.belongs_to(user);
        let identifies = |address: &&String| user.shared_tag != Some(Tag::of(address));
        is_guest.then(|| user.addresses.iter().filter(identifies).cloned().collect())
    }

    /// The privacy that applies to a viewer whom the event does not concern. Sharing it among the office's users does not share it
    /// with programs.
    pub fn restriction_for(&self, viewer: &User) -> Privacy {
        if viewer.is_public() { self.privacy() } else { self.restriction() }
    }

    /// The privacy that applies to the users whom the event does not concern. A private event with neither an owner nor an author
    /// belongs to all of the office's users, so it counts as public here.
    pub(crate) fn restriction(&self) -> Privacy {
        let is_shared = self.owner.is_none() && self.author.is_none();
        if is_shared { Privacy::Public } else { self.privacy() }
    }

    fn privacy(&self) -> Privacy {
        match self.is_secret {
            None => Privacy::Public,
            Some(false) => Privacy::Private,
            Some(true) => Privacy::Secret,
        }
    }

    /// Whether some of this office's users may not read the event.
    pub fn is_restricted(&self) -> bool {
        self.restriction() != Privacy::Public
    }

    /// Whether even the event's UID is kept from a user. All offices know the UID of an event that was public.
    pub fn is_hidden_from(&self, user: &User) -> bool {
        self.access(user) == Access::None && !self.was_seen_by(user)
    }

    /// Whether a user who cannot see it now could earlier.
    pub(crate) fn was_seen_by(&self, user: &User) -> bool {
        self.was_public || self.once_invited(user)
    }

    /// Whether it invited the user earlier, whether or not it does now.
    pub(crate) fn once_invited(&self, user: &User) -> bool {
        self.lists(&self.former, user)
    }

    /// Whether the user created it or made it private.
    pub fn belongs_to(&self, user: &User) -> bool {
        // An address can pass to another user, who must not get the former user's private events. So a match on any current
        // address counts only for an event without private details.
        let is_author = |tag: Tag| {
            let counts_by_address = self.is_secret.is_none() && user.address_tags.contains(&tag);
            user.author_tags.contains(&tag) || counts_by_address
        };
        self.author.is_some_and(is_author) || self.is_owned_by(user)
    }

    /// Whether the user is its owner or, if it has none, its creator.
    pub fn is_owned_by(&self, user: &User) -> bool {
        match self.owner {
            Some(owner) => user.name_tags.contains(&owner) || user.author_tags.contains(&owner),
            None => self.author.is_some_and(|author| user.author_tags.contains(&author)),
        }
    }

    /// The owner of an event that was private from the start, unless an erasure or a repair removed them.
    pub fn owner_if_never_public(&self) -> Option<Tag> {
        self.owner.filter(|owner| !self.was_public && *owner != Tag::of(UNKNOWN_OWNER))
    }

    /// Removes an erased user from a private event, which stays restricted.
    pub fn unlink(&mut self, user: &User) {
        if self.is_owned_by(user) {
            self.owner = Some(Tag::of(UNKNOWN_OWNER));
        }
        self.author = self.author.filter(|tag| !user.author_tags.contains(tag));
        self.former.retain(|tag| !user.address_tags.contains(tag) || user.shared_tag == Some(*tag));
    }

    /// Whether it belongs to the user, or invites them.
    pub fn concerns(&self, user: &User) -> bool {
        if self.belongs_to(user) {
            return true;
        }
        self.lists(&self.invited, user) && !self.is_predecessors(user)
    }

    /// Whether it is the private appointment of a predecessor, and lists the user's address only for that reason.
    ///
    /// For example, a user creates a private event whose only participant is their own address. The address later passes to a new
    /// user, who must not count as invited. The result is false if the event also lists an address that the user lacks.
    pub fn is_predecessors(&self, user: &User) -> bool {
        let has_private_details = self.is_secret.is_some();
        let mut owner_and_author = self.owner.iter().chain(&self.author);
        has_private_details
            && self.invited.iter().all(|tag| user.address_tags.contains(tag))
            && owner_and_author.any(|tag| user.predecessors.contains(&hex::encode(tag.0)))
    }

    /// Whether one of these addresses identifies the user. For a private or secret event, an address that several users share
    /// does not count.
    pub fn lists(&self, addresses: &BTreeSet<Tag>, user: &User) -> bool {
        let identifies = |tag: &Tag| self.is_secret.is_none() || user.shared_tag != Some(*tag);
        user.address_tags.iter().any(|tag| addresses.contains(tag) && identifies(tag))
    }
}

impl PersonalRow {
    fn personal(&self) -> Personal {
        serde_json::from_str(&self.json).unwrap_or_default()
    }
}

/// The rows with which a new node begins: private events are per user, and no backfill is needed.
pub fn initial_rows() -> [Write; 2] {
    [PER_USER, COMPLETE].map(|key| Write {
        table: Table::Meta,
        key: key.to_vec(),
        value: Some(Vec::new()),
    })
}

// ---- For a repair ----

/// The write that stores whether private events are hidden from the office's other users.
pub fn visibility_row(is_per_user: bool) -> Write {
    Write { table: Table::Meta, key: PER_USER.to_vec(), value: is_per_user.then(Vec::new) }
}

/// Resets the change number in an encoded `PersonalRow` to zero, for a repaired disk that numbers its changes again.
pub fn without_change_number(row: &[u8]) -> Result<Vec<u8>, DiskError> {
    let row = PersonalRow { number: 0, ..decoded(Table::Meta, row)? };
    Ok(postcard::to_vec(&row).unwrap_or_default())
}

/// Gives a private event an owner that matches no user. Without any, it would belong to the whole office.
pub fn with_unknown_owner(disk: &dyn Disk, uid: &str) -> Result<Write, DiskError> {
    let people =
        EventPeople { owner: Some(Tag::of(UNKNOWN_OWNER)), ..read_people(disk, Tag::of(uid))? };
    let value = postcard::to_vec(&people).ok();
    Ok(Write { table: Table::Meta, key: people_key(Tag::of(uid)), value })
}

// ---- For readers of a snapshot ----

/// Whether private events are hidden from the office's other users, according to a snapshot.
pub fn is_private_per_user(disk: &dyn Disk) -> Result<bool, DiskError> {
    Ok(disk.get(Table::Meta, PER_USER)?.is_some())
}

/// `event` is the tag of a UID.
pub fn read_people(disk: &dyn Disk, event: Tag) -> Result<EventPeople, DiskError> {
    Ok(read(disk, Table::Meta, &people_key(event))?.unwrap_or_default())
}

/// The number of the last change to a user's data about an event, and that data. `None` if the user has no row for it.
pub fn read_personal(
    disk: &dyn Disk,
    uid: &str,
    user: &User,
) -> Result<Option<(u64, Personal)>, DiskError> {
    let row: Option<PersonalRow> = read(disk, Table::Meta, &personal_key(uid, user))?;
    let Some(row) = row else { return Ok(None) };
    let note = copies::read_note(disk, user.key(), uid)?;
    Ok(Some((row.number, Personal { note, ..row.personal() })))
}

/// The stored account of an entry's author, or else a new one with that name.
pub fn read_account(disk: &dyn Disk, author: &str) -> Result<Account, DiskError> {
    Ok(read(disk, Table::Meta, &account_key(author))?.unwrap_or_else(|| Account::new(author)))
}

fn account_key(author: &str) -> Vec<u8> {
    [ACCOUNTS, &Tag::of(author).0[..]].concat()
}

fn people_key(event: Tag) -> Vec<u8> {
    [b"people/", &event.0[..]].concat()
}

fn personal_prefix(uid: &str) -> Vec<u8> {
    [b"personal/", &Tag::of(uid).0[..]].concat()
}

fn personal_key(uid: &str, user: &User) -> Vec<u8> {
    [personal_prefix(uid), user.key().0.to_vec()].concat()
}
