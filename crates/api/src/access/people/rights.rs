//! The rights of users as items of the office's logged revocations.
//!
//! Users are stored only on this node, so restoring a backup would bring back rights that were revoked after it. The core
//! therefore gets an opaque ID for each right, and logs those that are revoked. After a restore, [`People::suspend`] takes
//! them away again.
//!
//! For example, a backup from Monday has Ann's app password, which she revoked on Tuesday. The log has that password's ID, and
//! peers bring the log up to date after the restore. The node then removes the password again.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::person::PersonRole;
use fasti_model::command::Suspension;
use fasti_replication::bodies::revocations::AccessId;

use super::{EACH_MAX, Hash, People, PeopleError, Registry, User, now};

/// One thing that a user can lose.
enum Right {
    Account,
    Role,
    AppPassword(Hash),
    ChosenPassword,
    /// An assigned mail address, which gives access to its meetings.
    Address(String),
}

/// One right of one user.
struct UserRight {
    id: AccessId,
    /// The user's author name.
    author: String,
    right: Right,
    /// How far the right goes: an account's expiry time, or the rank of a role. Zero for other rights.
    extent: i64,
}

impl People {
    /// The extent of every right that a user has. See [`fasti_model::command::SetAccess::granted`].
    pub(crate) fn granted(&self, salt: &str) -> BTreeMap<AccessId, i64> {
        items(&self.users(), salt).into_iter().map(|item| (item.id, item.extent)).collect()
    }

    /// Takes these rights from the users who have them, and removes the users whose erasure is among them.
    pub(crate) fn suspend(
        &self,
        revoked: &BTreeSet<AccessId>,
        salt: &str,
    ) -> Result<Vec<Suspension>, PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        remove_erased(&mut changed, revoked);

        let mut suspensions = Vec::new();
        for item in items(&users, salt).into_iter().filter(|item| revoked.contains(&item.id)) {
            let Some(user) = changed.current.get_mut(&item.author) else { continue };
            let was_enabled = user.disabled.is_none();
            let action = item.right.take_from(user).into();
            if was_enabled {
                suspensions.push(Suspension { action, user: Some(user.account.id().to_string()) });
            }
        }

        self.store(&mut users, changed)?;
        self.rights_reduced.send_replace(());
        Ok(suspensions)
    }
}

impl Right {
    /// Removes this right. Returns the action, in words that precede the user's name.
    fn take_from(&self, user: &mut User) -> &'static str {
        match self {
            Self::Account => {
                user.disabled = Some(now());
                user.passwords = Vec::new();
                user.chosen = None;
                "disabled"
            }
            Self::Role => {
                user.role = PersonRole::Reader;
                user.responsible = false;
                "gave the role reader to"
            }
            Self::AppPassword(hash) => {
                user.passwords.retain(|password| password.hash != *hash);
                "removed an app password of"
            }
            Self::ChosenPassword => {
                user.chosen = None;
                "removed the chosen password of"
            }
            Self::Address(address) => {
                user.account.addresses.retain(|own| own != address);
                user.former_addresses.insert(0, address.clone());
                user.former_addresses.truncate(EACH_MAX);
                "removed an address of"
            }
        }
    }
}

/// Stands for the erasure of a user's account. It is never granted, so only an erasure revokes it, and not a loss of the users.
pub(super) fn erasure_id(user: &User) -> AccessId {
    AccessId::new("erased user", &format!("{} {}", user.added, user.account.id()))
}

/// Removes and marks the users whose erasure is in `revoked`. [`People::follow_erasures`] then deletes them.
fn remove_erased(registry: &mut Registry, revoked: &BTreeSet<AccessId>) {
    let is_erased = |user: &User| revoked.contains(&erasure_id(user));
    let current = registry.current.extract_if(.., |_, user| is_erased(user));
    registry.removed.extend(current.map(|(_, user)| user));

    for user in registry.removed.iter_mut().filter(|user| is_erased(user)) {
        user.passwords = Vec::new();
        user.chosen = None;
        user.removed.get_or_insert_with(now);
        user.may_return = false;
        user.is_erased = true;
    }
}

/// The rights of all current users.
fn items(registry: &Registry, salt: &str) -> Vec<UserRight> {
    // A user's ID is a hash of their name, so the time of creation identifies them instead. Users who were created in the
    // same millisecond are numbered. Removed ones count too, so that a removal changes no number.
    let mut users = Vec::from_iter(registry.all());
    users.sort_by_key(|user| (user.added, user.account.first_author()));

    let mut items = Vec::new();
    for same_time in users.chunk_by(|a, b| a.added == b.added) {
        for (number, user) in same_time.iter().enumerate() {
            if user.removed.is_none() {
                add_rights(&mut items, user, &format!("{} {number}", user.added), salt);
            }
        }
    }
    items
}

/// Adds the rights of the user whom `user_key` identifies. An ID is a hash that every office can read. An address is easy to
/// guess, so its hash includes `salt`.
fn add_rights(items: &mut Vec<UserRight>, user: &User, user_key: &str, salt: &str) {
    let mut add = |kind: &str, key: &str, right, extent| {
        let author = user.account.author().to_owned();
        items.push(UserRight { id: AccessId::new(kind, key), author, right, extent });
    };

    if user.disabled.is_none() {
        add("user", user_key, Right::Account, user.expires.unwrap_or(i64::MAX));
    }
    add("role", user_key, Right::Role, user.role as i64);
    for address in &user.account.addresses {
        add("address", &format!("{salt} {user_key} {address}"), Right::Address(address.clone()), 0);
    }
    for password in &user.passwords {
        add("password", &password.hash.0, Right::AppPassword(password.hash.clone()), 0);
    }
    if let Some(chosen) = &user.chosen {
        add("chosen password", &chosen.salt, Right::ChosenPassword, 0);
    }
}
