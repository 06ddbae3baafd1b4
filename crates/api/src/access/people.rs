//! The office's users: finds, adds, edits and removes them, and provides their accounts to the core.
//!
//! A user has two kinds of name. They sign in with their *sign-in name*, which can pass to another user after a removal,
//! but their changes carry an author name. Methods identify a user by their author name, as in [`Account::author`],
//! unless they say otherwise.
//!
//! A change edits a copy of all users, stores that copy, and only then replaces the users in memory.

mod activity;
mod assignees;
mod credential;
mod erasure;
mod error;
mod passwords;
mod preferences;
mod registry;
mod rights;
mod sign_ons;
mod user;

use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fasti_base::account::Account;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_model::command::{SetAccounts, UnusedTickets};
use fasti_query::{Reader, Viewer};
use tokio::sync::watch;
use zeroize::Zeroizing;

pub use self::assignees::{MailRecipient, mail_recipients};
pub(crate) use self::credential::{AppPassword, CredentialError, Hash, Proof};
pub(crate) use self::error::PeopleError;
use self::passwords::new_password;
use self::registry::{Office, Registry};
pub(crate) use self::user::{User, UserEdit};
use crate::access::identity::PROXY_SUBJECT;
use crate::http::problem::Problem;
use crate::{Client, Handle};

/// Far above any office's size. It bounds the cost of a change, which writes all users at once.
const USERS_MAX: usize = 10_000;

/// The most app passwords of one user, who has one for each device or program.
const PASSWORDS_EACH_MAX: usize = 20;

/// The limit on one user's author names, on their addresses, and on their former addresses.
const EACH_MAX: usize = 12;

const NAME_BYTES_MAX: usize = 64;

pub(crate) struct People {
    handle: Client,
    /// How long a user's app passwords stay valid after their last single sign-on.
    lapse: Duration,
    users: Mutex<Registry>,
    has_unsaved_uses: AtomicBool,
    /// Signals each change that may have reduced a user's rights.
    rights_reduced: watch::Sender<()>,
    /// Signals each stored change.
    saved: watch::Sender<()>,
    /// The accounts as the core last received them.
    announced: tokio::sync::Mutex<Accounts>,
}

#[derive(Clone, Default, PartialEq)]
struct Accounts {
    current: Vec<Account>,
    removed: Vec<Account>,
}

impl People {
    /// Loads the stored users.
    pub(crate) fn load(handle: &Handle, lapse: Duration) -> io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            handle: Client::new(handle, Viewer::Office),
            lapse,
            users: Mutex::new(load(handle)?),
            has_unsaved_uses: AtomicBool::new(false),
            rights_reduced: watch::Sender::new(()),
            saved: watch::Sender::new(()),
            announced: tokio::sync::Mutex::default(),
        }))
    }

    /// Runs a change on a thread that may block on the disk, and then updates the core's accounts.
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

        let mut accounts = Accounts::default();
        for user in self.users().all() {
            let mut account = user.account.clone();
            account.is_approver = !user.is_disabled() && user.role >= PersonRole::Approver;
            match user.removed {
                None => accounts.current.push(account),
                Some(_) => accounts.removed.push(account),
            }
        }

        if *announced != accounts {
            let Accounts { current, removed } = accounts.clone();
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
            .filter(|user| !user.is_disabled())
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

    /// The author name for a sign-in name as a user typed it, in any letter case.
    pub(crate) fn author_signing_in(&self, typed: &str) -> Option<String> {
        self.users().signing_in(typed).map(|user| user.account.author().to_owned())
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
        // A former author name identifies a user in histories, but not for a change.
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
        Ok(self.office()?.unlisted_user(text))
    }

    /// Adds a user, and returns their password, which is not stored. Like every change, it blocks on the disk.
    pub(crate) fn add(&self, edit: &UserEdit) -> Result<(User, Zeroizing<String>), PeopleError> {
        let office = self.office()?;
        let (password, stored_password) = new_password(String::new())?;
        let new_user = User::new(PersonRole::default(), vec![stored_password], None);

        let mut users = self.users();
        let mut changed = users.clone();
        let user = apply(&mut changed, new_user, edit, &office)?;
        self.store(&mut users, changed)?;
        Ok((user, password))
    }

    /// Changes a user. Open streams end, and begin again with the new rights.
    pub(crate) fn edit(&self, name: &str, edit: &UserEdit) -> Result<User, PeopleError> {
        let office = self.office()?;
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.remove(name).ok_or(PeopleError::Unknown)?;
        edit.seen.check(&user.editable_fields()).map_err(PeopleError::Changed)?;
        let user = apply(&mut changed, user, edit, &office)?;
        self.store(&mut users, changed)?;
        self.rights_reduced.send_replace(());
        Ok(user)
    }

    /// Removes a user, and keeps their names and addresses from passing to another. `has_left_groups` means that single
    /// sign-on removed them for lack of an authorized group.
    pub(crate) fn remove(&self, name: &str, has_left_groups: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.remove(name).ok_or(PeopleError::Unknown)?;

        // A proxy's subject is only a name, which a new employee may get.
        let has_permanent_subject = user
            .signs_on
            .as_ref()
            .is_some_and(|sign_on| !sign_on.subject.starts_with(PROXY_SUBJECT));
        let may_return = has_left_groups || has_permanent_subject;
        let is_barred = user.signs_on.is_some() && !has_left_groups;
        changed.removed.push(User {
            passwords: Vec::new(),
            chosen: None,
            removed: Some(now()),
            may_return,
            is_barred,
            ..user
        });

        self.store(&mut users, changed)?;
        self.rights_reduced.send_replace(());
        Ok(())
    }

    /// Lets a removed user sign on again.
    pub(crate) fn readmit(&self, account: &Account) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.removed.iter_mut().find(|user| user.account.id() == account.id());
        user.ok_or(PeopleError::Unknown)?.is_barred = false;
        self.store(&mut users, changed)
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

    /// Signals that a user may have lost rights, so that open streams and sessions check their credentials again.
    pub(crate) fn removals(&self) -> watch::Receiver<()> {
        self.rights_reduced.subscribe()
    }

    /// Signals every stored change.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.saved.subscribe()
    }

    /// Reads the facts about the office that a change of names needs. Blocks on the disk.
    fn office(&self) -> Result<Office, PeopleError> {
        let read = || -> Result<Office, CommandError> {
            let disk = crate::client::snapshot(&*self.handle.services().storage)?;
            let reader = Reader::office(&*disk);
            Ok(Office { name: reader.office_name()?, private_owners: reader.private_owners()? })
        };
        read().map_err(|error| PeopleError::Storage(io::Error::other(error.to_string())))
    }

    /// Adds or replaces one user, and stores the result.
    fn insert(&self, users: &mut Registry, name: &str, user: User) -> Result<(), PeopleError> {
        let mut changed = users.clone();
        changed.current.insert(name.to_owned(), user);
        self.store(users, changed)
    }

    /// Stores `changed`, and makes it the current registry if that succeeds.
    fn store(&self, users: &mut Registry, changed: Registry) -> Result<(), PeopleError> {
        if changed.current.len() > USERS_MAX {
            return Err(PeopleError::Full);
        }

        let bytes = serde_json::to_vec(&changed).map_err(io::Error::from);
        bytes
            .and_then(|bytes| self.handle.services().access.save_users(&bytes))
            .map_err(PeopleError::Storage)?;

        *users = changed;
        self.saved.send_replace(());
        Ok(())
    }

    fn users(&self) -> MutexGuard<'_, Registry> {
        self.users.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty()
        && name.len() <= NAME_BYTES_MAX
        && name.trim() == name
        // RFC 7617, section 2: a colon ends the name.
        && !name.contains(|c: char| c.is_control() || c == ':')
}

/// Edits a user who is not in the registry, and puts them there.
fn apply(
    users: &mut Registry,
    mut user: User,
    edit: &UserEdit,
    office: &Office,
) -> Result<User, PeopleError> {
    // A new user's name is empty too, so an empty name goes to `set_name`, which refuses it.
    if let Some(name) = edit.name.as_ref().filter(|name| name.is_empty() || **name != user.name) {
        users.set_name(&mut user, name, office)?;
    }
    if let Some(addresses) = &edit.addresses {
        users.set_addresses(&mut user, addresses, edit.reuse_addresses, &office.name)?;
    }

    user.role = edit.role.unwrap_or(user.role);
    let may_sign_off = user.role >= PersonRole::Editor;
    user.responsible = may_sign_off && edit.responsible.unwrap_or(user.responsible);

    match edit.disabled {
        Some(true) => {
            user.disabled.get_or_insert_with(now);
            user.passwords = Vec::new();
            user.chosen = None;
        }
        Some(false) => {
            user.disabled = None;
            // A past expiry would leave the user disabled.
            user.expires = user.expires.filter(|end| *end > now());
        }
        None => {}
    }
    user.expires = edit.expires.unwrap_or(user.expires);

    users.put(user.clone());
    Ok(user)
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn load(handle: &Handle) -> io::Result<Registry> {
    match handle.services().access.load_users()? {
        Some(bytes) => Registry::parse(&bytes),
        None => Ok(Registry::default()),
    }
}
