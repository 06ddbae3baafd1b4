//! The office's people: what they may do, and the app passwords by which their programs are known. Some are added by the
//! operator, with a password; others are known from elsewhere, see [`super::sign_on`], and make their passwords themselves.
//!
//! Passwords are drawn here, with 140 random bits, and kept as SHA-256. Salt and slow hashes protect passwords that
//! people choose (see [`super::chosen`]): these nobody finds by trying, not even with a list of the hashes.
//!
//! Methods identify a user by their author name, as in [`Person::name`], unless they say otherwise.

mod assignees;
mod registry;

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use fasti_core::command::{Account, Person, PersonRole, SetAccounts, UnusedTickets};
use fasti_core::query::{Reader, Viewer};
use fasti_core::{CommandError, address};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;
use zeroize::Zeroizing;

pub use self::assignees::{MailRecipient, mail_recipients};
use self::registry::{EACH_MAX, Office, Registry, digest};
use crate::access::chosen::ChosenPassword;
use crate::access::identity::{Identity, PROXY_SUBJECT};
use crate::http::problem::Problem;
use crate::{Client, Handle};

/// Letters and digits that aren't taken for each other (Crockford's base 32), 5 bits each.
const LETTERS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

/// 7 groups of 4: 140 bits, which nobody guesses.
const GROUPS: usize = 7;
const GROUP: usize = 4;

/// Far above any office's size; all of them are written at once.
const USERS_MAX: usize = 10_000;

/// A person's devices and programs.
const PASSWORDS_EACH_MAX: usize = 20;

const NAME_BYTES_MAX: usize = 64;

/// How exactly it is known when somebody signed on last: it is written no more often.
const SIGNED_ON_EXACTNESS_MS: i64 = 3_600_000;

/// The longest time for which a stream overlooks a jump of the clock.
const RECHECK: Duration = Duration::from_secs(60);

/// An operator's change to a user. Absent fields stay as they are.
#[derive(Default, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EditUserBody")]
pub(crate) struct UserEdit {
    pub(crate) role: Option<PersonRole>,
    /// The new name for signing in. The user keeps their events, passwords and earlier addresses.
    #[schemars(length(min = 1, max = 64))]
    pub(crate) name: Option<String>,
    /// Replaces the user's mail addresses. The first is the primary one.
    #[schemars(length(max = EACH_MAX))]
    pub(crate) addresses: Option<Vec<String>>,
    /// Accept addresses that another user has or had. The meetings at those addresses, including private ones, pass to this user.
    #[serde(default)]
    pub(crate) reuse_addresses: bool,
    /// Disabling revokes all of the user's credentials and refuses single sign-on. Enabling restores no credentials.
    pub(crate) disabled: Option<bool>,
    /// Whether the user is responsible for the office's sign-offs. Requires at least the role editor.
    pub(crate) responsible: Option<bool>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct User {
    /// The name for signing in.
    #[serde(default)]
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) account: Account,
    /// Addresses that are no longer assigned, latest first. Reports still search for them.
    #[serde(default)]
    former_addresses: Vec<String>,
    /// The time of disabling.
    pub(crate) disabled: Option<i64>,
    /// The time of removal.
    pub(crate) removed: Option<i64>,
    /// Whether single sign-on with the same subject restores this removed user.
    #[serde(default)]
    may_return: bool,
    pub(crate) role: PersonRole,
    /// Milliseconds since 1970, as all times here.
    pub(crate) added: i64,
    pub(crate) passwords: Vec<AppPassword>,
    /// The password for the web UI, if the user has chosen one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    chosen: Option<ChosenPassword>,
    /// None for those whom the operator added.
    pub(crate) signs_on: Option<SignsOn>,
    /// Calendars that they don't want to see, by id.
    #[serde(default)]
    hidden: BTreeSet<String>,
    /// Messages that they have deleted from their scheduling inbox, by id.
    #[serde(default)]
    dismissed: BTreeSet<String>,
    /// Whether their calendar apps get only their own events and the office's policies.
    #[serde(default)]
    syncs_only_mine: bool,
    /// Whether the office's sign-offs are their duty.
    #[serde(default)]
    pub(crate) responsible: bool,
    /// The IDs of the rejections that they have dismissed.
    #[serde(default)]
    dismissed_duties: Vec<String>,
}

impl User {
    fn new(role: PersonRole, passwords: Vec<AppPassword>, signs_on: Option<SignsOn>) -> Self {
        Self { role, added: now(), passwords, signs_on, ..Self::default() }
    }

    /// The user's current and former addresses.
    pub(crate) fn all_addresses(&self, office: &str) -> Vec<String> {
        [address::of_account(&self.account, office), self.former_addresses.clone()].concat()
    }

    /// Identifies the user in messages and the audit log.
    pub(crate) fn label(&self) -> String {
        let state = if self.removed.is_some() { "removed " } else { "" };
        format!("{state}user {:?} (ID {})", self.name, self.account.id())
    }

    pub(crate) fn has_chosen_password(&self) -> bool {
        self.chosen.is_some()
    }

    fn has_subject(&self, subject: &str) -> bool {
        self.signs_on.as_ref().is_some_and(|sign_on| sign_on.subject == subject)
    }

    fn accepts(&self, proof: &Proof) -> bool {
        match proof {
            Proof::Password(Hash(shown)) => {
                self.passwords.iter().any(|it| it.hash.0.as_bytes().ct_eq(shown.as_bytes()).into())
            }
            Proof::Chosen { salt } => self.chosen.as_ref().is_some_and(|it| it.salt == *salt),
            Proof::Subject(subject) => self.has_subject(subject),
        }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct AppPassword {
    hash: Hash,
    /// What it is for, as its owner calls that.
    pub(crate) label: String,
    pub(crate) added: i64,
}

impl AppPassword {
    /// Names it to its owner.
    pub(crate) fn id(&self) -> &str {
        self.hash.0.get(..12).unwrap_or_default()
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SignsOn {
    /// See [`Identity`].
    subject: String,
    /// When they did so last.
    pub(crate) last: i64,
}

/// By what somebody is known.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Proof {
    Password(Hash),
    /// They entered the chosen password that has this salt.
    Chosen {
        salt: String,
    },
    /// They signed on: see [`Identity::subject`].
    Subject(String),
}

/// Why somebody isn't known.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unknown {
    Wrong,
    /// The password is right, but they didn't sign on for too long.
    Lapsed,
}

/// What is kept of a password, in hex. It names the password as well: nobody else ever has the same.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Hash(String);

impl Hash {
    /// However people type the groups and the letters.
    pub(crate) fn of(password: &str) -> Self {
        let mut text = Zeroizing::new(String::with_capacity(password.len()));
        let typed = password.chars().filter(|c| *c != '-' && !c.is_whitespace());
        text.extend(typed.map(|c| c.to_ascii_lowercase()));
        Self(hex::encode(Sha256::digest(text.as_bytes())))
    }
}

/// Why people can't be changed.
#[derive(Debug)]
pub(crate) enum PeopleError {
    Name,
    Label,
    Exists,
    /// Somebody else signed on by this name, or was added by it.
    Taken(String),
    Address(String),
    AddressTaken {
        address: String,
        by: String,
        /// The address follows from that user's name.
        is_fixed: bool,
    },
    TooMany(&'static str),
    Disabled,
    Unknown,
    UnknownPassword,
    Full,
    ManyPasswords,
    Storage(io::Error),
}

pub(crate) struct People {
    handle: Client,
    /// For how long app passwords of those who sign on are good afterwards.
    lapse: Duration,
    users: Mutex<Registry>,
    /// Changes whenever somebody may do less than before.
    removed: watch::Sender<()>,
    /// The current and the removed accounts that the core has.
    announced: tokio::sync::Mutex<[Vec<Account>; 2]>,
}

impl People {
    /// Those whom the node keeps.
    pub(crate) fn load(handle: &Handle, lapse: Duration) -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            handle: Client::new(handle, Viewer::Office),
            lapse,
            users: Mutex::new(load(handle)?),
            removed: watch::Sender::new(()),
            announced: tokio::sync::Mutex::default(),
        }))
    }

    /// Changes them on a thread that may wait for the disk.
    pub(crate) async fn change<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<T, PeopleError> + Send + 'static,
    ) -> Result<T, Problem> {
        let people = Arc::clone(self);
        let done = tokio::task::spawn_blocking(move || work(&people)).await;
        // The change is durable. After a failure, the next change or start announces it.
        let _ = self.announce().await;
        done.map_err(|_| Problem::unexpected())?.map_err(Problem::from)
    }

    /// Gives the core the accounts, if they have changed.
    pub(crate) async fn announce(&self) -> Result<(), CommandError> {
        let mut announced = self.announced.lock().await;
        let mut accounts = [Vec::new(), Vec::new()];
        for user in self.users().all() {
            accounts[usize::from(user.removed.is_some())].push(user.account.clone());
        }
        if *announced != accounts {
            let [current, removed] = accounts.clone();
            self.handle.ask(SetAccounts { current, removed }).await?;
            *announced = accounts;
        }
        Ok(())
    }

    /// The current users, and then the removed ones.
    pub(crate) fn list(&self) -> Vec<User> {
        self.users().all().cloned().collect()
    }

    /// The sign-in names of the enabled users.
    pub(crate) fn names(&self) -> Arc<[String]> {
        self.users()
            .current
            .values()
            .filter(|user| user.disabled.is_none())
            .map(|user| user.name.clone())
            .collect()
    }

    /// The account with a sign-in name.
    pub(crate) fn account_named(&self, name: &str) -> Option<Account> {
        self.users().named(name).map(|user| user.account.clone())
    }

    /// The author name for a sign-in name. Empty if there is no such user.
    pub(crate) fn author_of(&self, name: &str) -> String {
        self.users().named(name).map(|user| user.account.author().to_owned()).unwrap_or_default()
    }

    /// The sign-in name for a current or former author name. Any other text is returned unchanged.
    pub(crate) fn name_of(&self, author: &str) -> String {
        self.users().with_author(author).map_or(author, |user| &user.name).to_owned()
    }

    /// The account with a current or former author name.
    pub(crate) fn account(&self, author: &str) -> Account {
        self.users()
            .with_author(author)
            .map_or_else(|| Account::new(author), |user| user.account.clone())
    }

    /// The user with an ID, a sign-in name or an author name, in that order. Current users come before removed ones.
    pub(crate) fn resolve(&self, text: &str) -> Option<User> {
        let users = self.users();
        let by_id = users.all().find(|user| user.account.id().to_string() == text);
        by_id
            .or_else(|| users.all().find(|user| user.name == text))
            .or_else(|| users.all().find(|user| user.account.has_author(text)))
            .cloned()
    }

    /// The current user with an ID, a sign-in name or a current author name.
    pub(crate) fn current(&self, text: &str) -> Result<User, PeopleError> {
        let is_former = |user: &User| {
            user.name != text && user.account.author() != text && user.account.has_author(text)
        };
        self.resolve(text)
            .filter(|user| user.removed.is_none() && !is_former(user))
            .ok_or(PeopleError::Unknown)
    }

    /// Like [`Self::resolve`]. It also finds a user with private events whom an earlier release removed. Blocks on the disk.
    pub(crate) fn resolve_any(&self, text: &str) -> Result<Option<User>, PeopleError> {
        if let Some(user) = self.resolve(text) {
            return Ok(Some(user));
        }
        let has_events = is_name(text)
            && !address::is_of_network(text)
            && self.office()?.private_owners.contains(&digest(text));
        Ok(has_events.then(|| User {
            name: text.into(),
            account: Account::new(text),
            removed: Some(0),
            ..User::default()
        }))
    }

    /// Adds a user, and returns their password, which is not stored. Like every change, it blocks on the disk.
    pub(crate) fn add(&self, edit: &UserEdit) -> Result<(User, Zeroizing<String>), PeopleError> {
        let (office, (password, kept)) = (self.office()?, new_password(String::new())?);
        let mut users = self.users();
        let mut changed = users.clone();
        let user =
            apply(&mut changed, User::new(PersonRole::default(), vec![kept], None), edit, &office)?;
        self.keep(&mut users, changed)?;
        Ok((user, password))
    }

    /// Changes a user. Open streams end, and begin again with the new rights.
    pub(crate) fn edit(&self, name: &str, edit: &UserEdit) -> Result<User, PeopleError> {
        let office = self.office()?;
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.remove(name).ok_or(PeopleError::Unknown)?;
        let user = apply(&mut changed, user, edit, &office)?;
        self.keep(&mut users, changed)?;
        self.removed.send_replace(());
        Ok(user)
    }

    /// Deletes the names and addresses of a removed user.
    pub(crate) fn forget(&self, account: &Account) -> Result<(), PeopleError> {
        let office = self.office()?;
        let mut users = self.users();
        let mut changed = users.clone();
        changed.forget(account, &office.name);
        self.keep(&mut users, changed)
    }

    /// Replaces all of a user's passwords with a new one. Returns it, and the user's role.
    pub(crate) fn reset_password(
        &self,
        name: &str,
    ) -> Result<(Zeroizing<String>, PersonRole), PeopleError> {
        let mut users = self.users();
        let user = users.current.get(name).ok_or(PeopleError::Unknown)?.clone();
        if user.disabled.is_some() {
            return Err(PeopleError::Disabled);
        }
        let (role, (password, kept)) = (user.role, new_password(String::new())?);
        self.insert(&mut users, name, User { passwords: vec![kept], chosen: None, ..user })?;
        self.removed.send_replace(());
        Ok((password, role))
    }

    /// Sets a user's password for the web UI, and returns its proof. Returns `None` if the
    /// `current` password was replaced after it was verified.
    pub(crate) fn choose_password(
        &self,
        name: &str,
        current: &Proof,
        chosen: ChosenPassword,
    ) -> Result<Option<Proof>, PeopleError> {
        let mut users = self.users();
        let is_current = |user: &&User| {
            user.accepts(current)
                && user.chosen.is_some() == matches!(current, Proof::Chosen { .. })
        };
        let Some(user) = users.current.get(name).filter(is_current).cloned() else {
            return Ok(None);
        };
        let proof = Proof::Chosen { salt: chosen.salt.clone() };
        self.insert(&mut users, name, User { chosen: Some(chosen), ..user })?;
        self.removed.send_replace(());
        Ok(Some(proof))
    }

    pub(crate) fn chosen_password(&self, name: &str) -> Option<ChosenPassword> {
        self.users().current.get(name)?.chosen.clone()
    }

    pub(crate) fn uses_sign_on(&self, name: &str) -> bool {
        self.users().current.get(name).is_some_and(|user| user.signs_on.is_some())
    }

    /// Removes a user, and keeps their names and addresses from passing to another.
    pub(crate) fn remove(&self, name: &str, has_left_groups: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.remove(name).ok_or(PeopleError::Unknown)?;
        // A proxy's subject is only a name, which a new employee may get.
        let may_return = has_left_groups
            || user
                .signs_on
                .as_ref()
                .is_some_and(|sign_on| !sign_on.subject.starts_with(PROXY_SUBJECT));
        changed.removed.push(User {
            passwords: Vec::new(),
            chosen: None,
            removed: Some(now()),
            may_return,
            ..user
        });
        self.keep(&mut users, changed)?;
        self.removed.send_replace(());
        Ok(())
    }

    // ---- Those who sign on ----

    /// Who this is, if they signed on not long ago and nothing about them has changed since.
    pub(crate) fn recognise(&self, who: &Identity, role: Option<PersonRole>) -> Option<Person> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let last = user.signs_on.as_ref()?.last;
        let is_fresh = (0..SIGNED_ON_EXACTNESS_MS).contains(&(now() - last));
        (is_fresh && role.is_none_or(|role| role == user.role))
            .then(|| Person { name: name.to_owned(), role: user.role })
    }

    /// A user with the role from their last sign-in with known groups, unless that has lapsed.
    pub(crate) fn last_verified(&self, who: &Identity) -> Option<Person> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let age = now().saturating_sub(user.signs_on.as_ref()?.last);
        (i128::from(age) <= self.lapse.as_millis().cast_signed())
            .then(|| Person { name: name.to_owned(), role: user.role })
    }

    /// Somebody signed on, who may do this by their groups, if these say something. Whoever is new edits, and goes by the name
    /// that they have elsewhere; they keep it here when it changes there, as histories have it.
    pub(crate) fn sign_on(
        &self,
        who: &Identity,
        role: Option<PersonRole>,
    ) -> Result<Person, PeopleError> {
        let is_known = by_subject(&self.users(), &who.subject).is_some();
        let office = if is_known { None } else { Some(self.office()?) };
        let mut users = self.users();
        let signs_on = Some(SignsOn { subject: who.subject.clone(), last: now() });
        let known = by_subject(&users, &who.subject).map(|(name, user)| (name.to_owned(), user));
        let Some((name, user)) = known else {
            let mut changed = users.clone();
            let user = first_sign_on(&mut changed, who, &office.ok_or(PeopleError::Disabled)?)?;
            let person =
                Person { name: user.account.author().to_owned(), role: role.unwrap_or(user.role) };
            changed.put(User { role: person.role, signs_on, ..user });
            self.keep(&mut users, changed)?;
            return Ok(person);
        };
        let role = role.unwrap_or(user.role);
        let is_less = role < user.role;
        let user = User { role, signs_on, ..user.clone() };
        self.insert(&mut users, &name, user)?;
        if is_less {
            self.removed.send_replace(());
        }
        Ok(Person { name, role })
    }

    /// Somebody signed on who has no business here any more. Returns their account, if they had one.
    pub(crate) fn sign_off(&self, who: &Identity) -> Result<Option<Account>, PeopleError> {
        let account = by_subject(&self.users(), &who.subject).map(|(_, user)| user.account.clone());
        let Some(account) = account else { return Ok(None) };
        self.remove(account.author(), true).map(|()| Some(account))
    }

    /// Revokes the unused tickets that a user issued.
    pub(crate) async fn revoke_tickets(&self, account: &Account) -> Result<(), CommandError> {
        for ticket in self.handle.ask(UnusedTickets).await? {
            if ticket.is_own
                && ticket.by.person.as_ref().is_some_and(|author| account.has_author(author))
            {
                self.handle.ask(ticket.revocation()).await?;
            }
        }
        Ok(())
    }

    /// A person's app passwords.
    pub(crate) fn passwords(&self, name: &str) -> Result<Vec<AppPassword>, PeopleError> {
        self.users().current.get(name).map(|it| it.passwords.clone()).ok_or(PeopleError::Unknown)
    }

    /// Makes a password for one of a person's programs.
    pub(crate) fn add_password(
        &self,
        name: &str,
        label: String,
    ) -> Result<Zeroizing<String>, PeopleError> {
        if label.is_empty() || label.len() > NAME_BYTES_MAX || label.contains(char::is_control) {
            return Err(PeopleError::Label);
        }
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.get_mut(name).ok_or(PeopleError::Unknown)?;
        if user.passwords.len() >= PASSWORDS_EACH_MAX {
            return Err(PeopleError::ManyPasswords);
        }
        let (password, kept) = new_password(label)?;
        user.passwords.push(kept);
        self.keep(&mut users, changed)?;
        Ok(password)
    }

    /// Takes one of a person's passwords back, at once.
    pub(crate) fn remove_password(&self, name: &str, id: &str) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let passwords = &mut changed.current.get_mut(name).ok_or(PeopleError::Unknown)?.passwords;
        let before = passwords.len();
        passwords.retain(|it| it.id() != id);
        if passwords.len() == before {
            return Err(PeopleError::UnknownPassword);
        }
        self.keep(&mut users, changed)?;
        self.removed.send_replace(());
        Ok(())
    }

    // ---- What they want to see ----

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

    /// The current author name of the user who created a feed at a time, while that user has access.
    pub(crate) fn feed_user(&self, author: &str, created: i64) -> Option<String> {
        let users = self.users();
        // Earlier releases left a removed user's feeds behind, and gave the name to a new user.
        let user = users.with_author(author).filter(|user| user.added <= created)?;
        self.time_left(user).map(|_| user.account.author().to_owned())
    }

    /// Waits until a user's sign-on lapses. Use [`Self::removals`] for other changes.
    pub(crate) async fn lapsed(&self, author: &str) {
        let time_left = || self.time_left(self.users().with_author(author)?);
        while let Some(left) = time_left() {
            tokio::time::sleep(left.clamp(Duration::from_millis(1), RECHECK)).await;
        }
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

    // ---- Knowing them again ----

    /// Whoever has this name and proves to be them.
    pub(crate) fn find(&self, name: &str, proof: &Proof) -> Result<Person, Unknown> {
        let users = self.users();
        let user = users.current.get(name).ok_or(Unknown::Wrong)?;
        if !user.accepts(proof) || user.disabled.is_some() {
            return Err(Unknown::Wrong);
        }
        if self.time_left(user).is_none() {
            return Err(Unknown::Lapsed);
        }
        // It lies in phones, and is for calendars: who signs on does so to approve, or to operate.
        let has_other_sign_in = user.signs_on.is_some() || user.chosen.is_some();
        let is_for_apps = has_other_sign_in && matches!(proof, Proof::Password(_));
        let role = if is_for_apps { user.role.min(PersonRole::Editor) } else { user.role };
        Ok(Person { name: name.to_owned(), role })
    }

    /// For those who have to end what a password began.
    pub(crate) fn removals(&self) -> watch::Receiver<()> {
        self.removed.subscribe()
    }

    /// `None` if the user is disabled, or their sign-on has lapsed.
    fn time_left(&self, user: &User) -> Option<Duration> {
        let age = |sign_on: &SignsOn| {
            Duration::from_millis(now().saturating_sub(sign_on.last).max(0).unsigned_abs())
        };
        let left = user
            .signs_on
            .as_ref()
            .map_or(Some(Duration::MAX), |sign_on| self.lapse.checked_sub(age(sign_on)));
        left.filter(|_| user.disabled.is_none())
    }

    fn office(&self) -> Result<Office, PeopleError> {
        let read = || -> Result<Office, CommandError> {
            let disk = crate::client::snapshot(&*self.handle.services().storage)?;
            let reader = Reader::office(&*disk);
            Ok(Office { name: reader.office_name()?, private_owners: reader.private_owners()? })
        };
        read().map_err(|error| PeopleError::Storage(io::Error::other(error.to_string())))
    }

    fn insert(&self, users: &mut Registry, name: &str, user: User) -> Result<(), PeopleError> {
        let mut changed = users.clone();
        changed.current.insert(name.to_owned(), user);
        self.keep(users, changed)
    }

    fn keep(&self, users: &mut Registry, changed: Registry) -> Result<(), PeopleError> {
        if changed.current.len() > USERS_MAX {
            return Err(PeopleError::Full);
        }
        let bytes = serde_json::to_vec(&changed).map_err(io::Error::from);
        bytes
            .and_then(|bytes| self.handle.services().access.save_users(&bytes))
            .map_err(PeopleError::Storage)?;
        *users = changed;
        Ok(())
    }

    fn users(&self) -> MutexGuard<'_, Registry> {
        self.users.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<PeopleError> for Problem {
    fn from(error: PeopleError) -> Self {
        let (status, name, detail) = match error {
            PeopleError::Name => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                "name: expected 1 to 64 bytes without colons and control characters, and no spaces around them".into(),
            ),
            PeopleError::Label => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                "label: expected a description of 1 to 64 bytes without control characters".into(),
            ),
            PeopleError::Taken(name) => (
                StatusCode::CONFLICT,
                "name-taken",
                format!("the name {name:?} belongs to another user or was added by an operator; ask an operator to rename that user \
                 (fasti user rename), then sign in again"),
            ),
            PeopleError::Address(text) => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "invalid",
                format!("addresses: expected a person's mail address, such as sam@example.org, not {text:?}"),
            ),
            PeopleError::AddressTaken { address, by, is_fixed: true } => (
                StatusCode::CONFLICT,
                "address-taken",
                format!("{address} follows from the name of {by}; rename or remove that user first"),
            ),
            PeopleError::AddressTaken { address, by, is_fixed: false } => (
                StatusCode::CONFLICT,
                "address-taken",
                format!("{address} is or was an address of {by}; to pass it on with its meetings, including private ones, \
                 use --reuse-addresses"),
            ),
            PeopleError::TooMany(what) => {
                (StatusCode::UNPROCESSABLE_ENTITY, "full", format!("a user can have at most {EACH_MAX} {what}"))
            }
            PeopleError::Disabled => (
                StatusCode::FORBIDDEN,
                "disabled",
                "this user is disabled; an operator can run fasti user enable NAME".into(),
            ),
            PeopleError::UnknownPassword => (
                StatusCode::NOT_FOUND,
                "unknown-password",
                "app password not found; see GET /v1/passwords".into(),
            ),
            PeopleError::ManyPasswords => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "full",
                format!("you have reached the limit of {PASSWORDS_EACH_MAX} app passwords; revoke one that you do not use"),
            ),
            PeopleError::Exists => (
                StatusCode::CONFLICT,
                "exists",
                "a user with this name already exists; choose another name, or run fasti user reset-password NAME".into(),
            ),
            PeopleError::Unknown => (
                StatusCode::NOT_FOUND,
                "unknown-user",
                "user not found; see fasti user list".into(),
            ),
            PeopleError::Full => (
                StatusCode::UNPROCESSABLE_ENTITY,
                "full",
                "this node has reached its user limit; remove a user first: fasti user remove NAME".into(),
            ),
            PeopleError::Storage(error) => {
                (StatusCode::INSUFFICIENT_STORAGE, "storage", format!("the change could not be stored: {error}; check fasti user \
                 list, and try again"))
            }
        };
        Self::new(status, name, detail)
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty()
        && name.len() <= NAME_BYTES_MAX
        && name.trim() == name
        // RFC 7617, section 2: a colon ends the name.
        && !name.contains(|c: char| c.is_control() || c == ':')
}

/// The enabled user with a subject.
fn by_subject<'a>(users: &'a Registry, subject: &str) -> Option<(&'a str, &'a User)> {
    let user =
        users.current.values().find(|user| user.has_subject(subject) && user.disabled.is_none())?;
    Some((user.account.author(), user))
}

/// Edits a user who is not in the registry, and puts them there.
fn apply(
    users: &mut Registry,
    mut user: User,
    edit: &UserEdit,
    office: &Office,
) -> Result<User, PeopleError> {
    if let Some(name) = edit.name.as_ref().filter(|name| name.is_empty() || **name != user.name) {
        users.set_name(&mut user, name, office)?;
    }
    if let Some(addresses) = &edit.addresses {
        users.set_addresses(&mut user, addresses, edit.reuse_addresses, &office.name)?;
    }
    user.role = edit.role.unwrap_or(user.role);
    user.responsible =
        edit.responsible.unwrap_or(user.responsible) && user.role >= PersonRole::Editor;
    match edit.disabled {
        Some(true) => {
            user.disabled.get_or_insert_with(now);
            (user.passwords, user.chosen) = (Vec::new(), None);
        }
        Some(false) => user.disabled = None,
        None => {}
    }
    users.put(user.clone());
    Ok(user)
}

/// The new or returning user for an identity that has no enabled user. A removal never raises their role.
fn first_sign_on(
    users: &mut Registry,
    who: &Identity,
    office: &Office,
) -> Result<User, PeopleError> {
    // A proxy may pass a name as it was typed, so another spelling must not evade the block.
    let is_same = |user: &User| {
        let subject = user.signs_on.as_ref().map(|sign_on| sign_on.subject.to_lowercase());
        user.has_subject(&who.subject)
            || who.subject.starts_with(PROXY_SUBJECT) && subject == Some(who.subject.to_lowercase())
    };
    if users.current.values().any(|user| user.disabled.is_some() && is_same(user)) {
        return Err(PeopleError::Disabled);
    }
    let mut user = User::new(PersonRole::default(), Vec::new(), None);
    if let Some(position) = users.removed.iter().rposition(is_same) {
        let former = &users.removed[position];
        user.role = user.role.min(former.role);
        if former.may_return && former.has_subject(&who.subject) {
            let User { account, former_addresses, .. } = users.removed.remove(position);
            user = User { account, former_addresses, ..user };
        }
    }
    match users.set_name(&mut user, &who.name, office) {
        Err(PeopleError::Exists) => Err(PeopleError::Taken(who.name.clone())),
        named => named.map(|()| user),
    }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn load(handle: &Handle) -> io::Result<Registry> {
    handle
        .services()
        .access
        .load_users()?
        .map_or_else(|| Ok(Registry::default()), |bytes| Registry::parse(&bytes))
}

fn new_password(label: String) -> Result<(Zeroizing<String>, AppPassword), PeopleError> {
    let password = draw().map_err(PeopleError::Storage)?;
    let kept = AppPassword { hash: Hash::of(&password), label, added: now() };
    Ok((password, kept))
}

/// A new password, such as `k3nd-07qy-…`.
fn draw() -> io::Result<Zeroizing<String>> {
    let mut random = Zeroizing::new([0; GROUPS * GROUP]);
    getrandom::fill(&mut *random)?;
    // With its final capacity: growing would leave parts of it behind in memory.
    let mut password = Zeroizing::new(String::with_capacity(GROUPS * (GROUP + 1)));
    for (place, byte) in random.iter().enumerate() {
        if place > 0 && place % GROUP == 0 {
            password.push('-');
        }
        password.push(LETTERS[usize::from(byte % 32)].into());
    }
    Ok(password)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn passwords_have_140_bits_and_are_known_however_they_are_typed() {
        let (one, two) = (draw().unwrap(), draw().unwrap());
        assert_ne!(one, two);
        assert_eq!(one.split('-').map(str::len).collect::<Vec<_>>(), [GROUP; GROUPS]);
        assert!(one.bytes().all(|byte| byte == b'-' || LETTERS.contains(&byte)), "{one:?}");
        assert_eq!(Hash::of(&one), Hash::of(&one.to_uppercase().replace('-', " ")));
        assert_ne!(Hash::of(&one), Hash::of(&two));
        assert!(!Hash::of(&one).0.contains(&*one.replace('-', "")));
    }

    #[test]
    fn whose_password_was_kept_in_another_way_needs_a_new_one() {
        let (_, password) = new_password(String::new()).unwrap();
        let role = PersonRole::Approver;
        let user = User::new(role, vec![password.clone()], None);
        let kept = json!({ "ann": user, "bob": { "phc": "$argon2id$", "added": 1 } }).to_string();
        let read = Registry::parse(kept.as_bytes()).unwrap().current;
        assert_eq!(read.keys().collect::<Vec<_>>(), ["ann"]);
        assert_eq!(read["ann"].passwords[0].hash, password.hash);
    }
}
