//! The office's people: what they may do, and the app passwords by which their programs are known. Some are added by the
//! operator, with a password; others are known from elsewhere, see [`super::sign_on`], and make their passwords themselves.
//!
//! Passwords are drawn here, with 140 random bits, and kept as SHA-256. Salt and slow hashes protect passwords that
//! people choose (see [`super::chosen`]): these nobody finds by trying, not even with a list of the hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use fasti_core::command::{Person, PersonRole, SetUsers};
use fasti_core::query::Viewer;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;
use zeroize::Zeroizing;

use crate::access::chosen::ChosenPassword;
use crate::access::identity::Identity;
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

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct User {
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
}

impl User {
    fn new(role: PersonRole, passwords: Vec<AppPassword>, signs_on: Option<SignsOn>) -> Self {
        Self {
            role,
            added: now(),
            passwords,
            chosen: None,
            signs_on,
            hidden: BTreeSet::new(),
            dismissed: BTreeSet::new(),
            syncs_only_mine: false,
        }
    }

    fn accepts(&self, proof: &Proof) -> bool {
        match proof {
            Proof::Password(Hash(shown)) => {
                self.passwords.iter().any(|it| it.hash.0.as_bytes().ct_eq(shown.as_bytes()).into())
            }
            Proof::Chosen { salt } => self.chosen.as_ref().is_some_and(|it| it.salt == *salt),
            Proof::Subject(subject) => {
                self.signs_on.as_ref().is_some_and(|it| it.subject == *subject)
            }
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
    users: Mutex<BTreeMap<String, User>>,
    /// Changes whenever somebody may do less than before.
    removed: watch::Sender<()>,
    announcing: tokio::sync::Mutex<()>,
}

impl People {
    /// Those whom the node keeps.
    pub(crate) fn load(handle: &Handle, lapse: Duration) -> io::Result<Arc<Self>> {
        let users = handle.services().access.load_users()?.map(|bytes| read(&bytes)).transpose()?;
        Ok(Arc::new(Self {
            handle: Client::new(handle, Viewer::Office),
            lapse,
            users: Mutex::new(users.unwrap_or_default()),
            removed: watch::Sender::new(()),
            announcing: tokio::sync::Mutex::new(()),
        }))
    }

    /// Changes them on a thread that may wait for the disk.
    pub(crate) async fn change<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<T, PeopleError> + Send + 'static,
    ) -> Result<T, Problem> {
        let (people, before) = (Arc::clone(self), self.names());
        let done = tokio::task::spawn_blocking(move || work(&people)).await;
        if self.names() != before {
            self.announce().await;
        }
        done.map_err(|_| Problem::unexpected())?.map_err(Problem::from)
    }

    /// Gives the core the current names, which it needs for scheduling.
    pub(crate) async fn announce(&self) {
        let _in_order = self.announcing.lock().await;
        // This fails only while the node stops, and the next start announces them again.
        let _ = self.handle.ask(SetUsers { names: self.names().to_vec() }).await;
    }

    /// All of them, by name.
    pub(crate) fn list(&self) -> BTreeMap<String, User> {
        self.users().clone()
    }

    /// Their names alone.
    pub(crate) fn names(&self) -> Arc<[String]> {
        self.users().keys().cloned().collect()
    }

    /// Adds a person; gives the password, which is kept nowhere. Blocks on the disk, as all that changes something here.
    pub(crate) fn add(
        &self,
        name: &str,
        role: PersonRole,
    ) -> Result<Zeroizing<String>, PeopleError> {
        if !is_name(name) {
            return Err(PeopleError::Name);
        }
        let mut users = self.users();
        if users.contains_key(name) {
            return Err(PeopleError::Exists);
        }
        let (password, kept) = new_password(String::new())?;
        let user = User::new(role, vec![kept], None);
        self.insert(&mut users, name, user)?;
        Ok(password)
    }

    /// Gives a person another role. What is open for them ends, and begins again with that.
    pub(crate) fn edit(&self, name: &str, role: PersonRole) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        changed.get_mut(name).ok_or(PeopleError::Unknown)?.role = role;
        self.keep(&mut users, changed)?;
        self.removed.send_replace(());
        Ok(())
    }

    /// Replaces all of a user's passwords with a new one. Returns it, and the user's role.
    pub(crate) fn reset_password(
        &self,
        name: &str,
    ) -> Result<(Zeroizing<String>, PersonRole), PeopleError> {
        let mut users = self.users();
        let user = users.get(name).ok_or(PeopleError::Unknown)?.clone();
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
        let Some(user) = users.get(name).filter(is_current).cloned() else { return Ok(None) };
        let proof = Proof::Chosen { salt: chosen.salt.clone() };
        self.insert(&mut users, name, User { chosen: Some(chosen), ..user })?;
        self.removed.send_replace(());
        Ok(Some(proof))
    }

    pub(crate) fn chosen_password(&self, name: &str) -> Option<ChosenPassword> {
        self.users().get(name)?.chosen.clone()
    }

    pub(crate) fn uses_sign_on(&self, name: &str) -> bool {
        self.users().get(name).is_some_and(|user| user.signs_on.is_some())
    }

    /// Takes a person's passwords back, at once.
    pub(crate) fn remove(&self, name: &str) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        changed.remove(name).ok_or(PeopleError::Unknown)?;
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
        let mut users = self.users();
        let signs_on = Some(SignsOn { subject: who.subject.clone(), last: now() });
        let known = by_subject(&users, &who.subject).map(|(name, user)| (name.to_owned(), user));
        let Some((name, user)) = known else {
            if !is_name(&who.name) {
                return Err(PeopleError::Name);
            }
            if users.contains_key(&who.name) {
                return Err(PeopleError::Taken(who.name.clone()));
            }
            let role = role.unwrap_or_default();
            let user = User::new(role, Vec::new(), signs_on);
            self.insert(&mut users, &who.name, user)?;
            return Ok(Person { name: who.name.clone(), role });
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

    /// Somebody signed on who has no business here any more. Gives their name, if they had.
    pub(crate) fn sign_off(&self, who: &Identity) -> Result<Option<String>, PeopleError> {
        let name = by_subject(&self.users(), &who.subject).map(|it| it.0.to_owned());
        let Some(name) = name else { return Ok(None) };
        self.remove(&name).map(|()| Some(name))
    }

    /// A person's app passwords.
    pub(crate) fn passwords(&self, name: &str) -> Result<Vec<AppPassword>, PeopleError> {
        self.users().get(name).map(|it| it.passwords.clone()).ok_or(PeopleError::Unknown)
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
        let user = changed.get_mut(name).ok_or(PeopleError::Unknown)?;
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
        let passwords = &mut changed.get_mut(name).ok_or(PeopleError::Unknown)?.passwords;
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
        self.users().get(name).map(|it| it.hidden.clone()).unwrap_or_default()
    }

    /// Somebody wants to see a calendar no more, or again.
    pub(crate) fn hide(&self, name: &str, calendar: &str, hides: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let hidden = &mut changed.get_mut(name).ok_or(PeopleError::Unknown)?.hidden;
        let is_new = match hides {
            true => hidden.insert(calendar.to_owned()),
            false => hidden.remove(calendar),
        };
        if is_new { self.keep(&mut users, changed) } else { Ok(()) }
    }

    /// When a user was added. `None` if there is no such user.
    pub(crate) fn added(&self, name: &str) -> Option<i64> {
        self.users().get(name).map(|user| user.added)
    }

    pub(crate) fn syncs_only_mine(&self, name: &str) -> bool {
        self.users().get(name).is_some_and(|user| user.syncs_only_mine)
    }

    pub(crate) fn set_syncs_only_mine(&self, name: &str, is_on: bool) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        changed.get_mut(name).ok_or(PeopleError::Unknown)?.syncs_only_mine = is_on;
        self.keep(&mut users, changed)
    }

    /// The messages that somebody has deleted.
    pub(crate) fn dismissed(&self, name: &str) -> BTreeSet<String> {
        self.users().get(name).map(|it| it.dismissed.clone()).unwrap_or_default()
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
        let dismissed = &mut changed.get_mut(name).ok_or(PeopleError::Unknown)?.dismissed;
        dismissed.retain(|it| all.contains(it));
        dismissed.insert(id);
        self.keep(&mut users, changed)
    }

    // ---- Knowing them again ----

    /// Whoever has this name and proves to be them.
    pub(crate) fn find(&self, name: &str, proof: &Proof) -> Result<Person, Unknown> {
        let users = self.users();
        let user = users.get(name).ok_or(Unknown::Wrong)?;
        if !user.accepts(proof) {
            return Err(Unknown::Wrong);
        }
        let lapse = i64::try_from(self.lapse.as_millis()).unwrap_or(i64::MAX);
        let has_lapsed = |it: &SignsOn| now().saturating_sub(it.last) > lapse;
        if user.signs_on.as_ref().is_some_and(has_lapsed) {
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

    fn insert(
        &self,
        users: &mut BTreeMap<String, User>,
        name: &str,
        user: User,
    ) -> Result<(), PeopleError> {
        let mut changed = users.clone();
        changed.insert(name.to_owned(), user);
        if changed.len() > USERS_MAX {
            return Err(PeopleError::Full);
        }
        self.keep(users, changed)
    }

    fn keep(
        &self,
        users: &mut BTreeMap<String, User>,
        changed: BTreeMap<String, User>,
    ) -> Result<(), PeopleError> {
        let bytes = serde_json::to_vec(&changed).map_err(io::Error::from);
        bytes
            .and_then(|bytes| self.handle.services().access.save_users(&bytes))
            .map_err(PeopleError::Storage)?;
        *users = changed;
        Ok(())
    }

    fn users(&self) -> MutexGuard<'_, BTreeMap<String, User>> {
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
                format!("the name {name:?} belongs to another user or was added by an operator; ask an operator to remove it \
                 (fasti user remove), then sign in again"),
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
                "a user with this name already exists; choose another name, reset their password in Settings, or run fasti user remove NAME".into(),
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

fn by_subject<'a>(users: &'a BTreeMap<String, User>, subject: &str) -> Option<(&'a str, &'a User)> {
    let is_them = |user: &User| user.signs_on.as_ref().is_some_and(|it| it.subject == subject);
    users.iter().find(|(_, user)| is_them(user)).map(|(name, user)| (name.as_str(), user))
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Those of an earlier version kept passwords in another way, and need new ones.
fn read(bytes: &[u8]) -> io::Result<BTreeMap<String, User>> {
    let kept: BTreeMap<String, Value> = serde_json::from_slice(bytes)?;
    let known = |(name, user)| {
        let user = serde_json::from_value(user).ok();
        if user.is_none() {
            tracing::warn!(name, "has no app password left; create one with fasti user add");
        }
        Some((name, user?))
    };
    Ok(kept.into_iter().filter_map(known).collect())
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
        let read = read(kept.as_bytes()).unwrap();
        assert_eq!(read.keys().collect::<Vec<_>>(), ["ann"]);
        assert_eq!(read["ann"].passwords[0].hash, password.hash);
    }
}
