//! Users who come from single sign-on, and the lapse of their access.
//!
//! The identity provider or proxy identifies a user by a subject, as in OpenID Connect. The node learns of changes there only
//! when the user signs on, so access lapses after a configured time without a sign-on.
//!
//! This module identifies users by their author names.

use std::time::Duration;

use fasti_base::account::Account;
use fasti_base::person::{Person, PersonRole};

use super::registry::{Office, Registry};
use super::user::SignsOn;
use super::{NAME_BYTES_MAX, People, PeopleError, User, now};
use crate::access::identity::{Identity, PROXY_SUBJECT};

/// The time of a user's last sign-on is stored at most this often.
const SIGNED_ON_EXACTNESS_MS: i64 = 3_600_000;

/// The longest time for which a stream overlooks a jump of the clock.
const RECHECK: Duration = Duration::from_secs(60);

impl People {
    pub(crate) fn uses_sign_on(&self, name: &str) -> bool {
        self.users().current.get(name).is_some_and(|user| user.signs_on.is_some())
    }

    /// The user, if they signed on within the last hour and their role is unchanged. Then there is nothing to store.
    pub(crate) fn recently_signed_on(
        &self,
        who: &Identity,
        role: Option<PersonRole>,
    ) -> Option<Person> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let last = user.signs_on.as_ref()?.last;
        let is_fresh = (0..SIGNED_ON_EXACTNESS_MS).contains(&(now() - last));
        let has_same_role = role.is_none_or(|role| role == user.role);
        (is_fresh && has_same_role).then(|| Person { name: name.to_owned(), role: user.role })
    }

    /// A user with the role from their last sign-in with known groups, unless that has lapsed.
    pub(crate) fn last_verified(&self, who: &Identity) -> Option<Person> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let age = now().saturating_sub(user.signs_on.as_ref()?.last);
        let is_recent = i128::from(age) <= self.lapse.as_millis().cast_signed();
        is_recent.then(|| Person { name: name.to_owned(), role: user.role })
    }

    /// Records a sign-on, and creates the user at their first. `role` is the one from their groups, if groups decide roles.
    ///
    /// A new user has the default role otherwise, and gets their name from the provider. A later change of name at the provider does
    /// not rename them, because histories have the old one.
    pub(crate) fn sign_on(
        &self,
        who: &Identity,
        role: Option<PersonRole>,
    ) -> Result<Person, PeopleError> {
        // Only a new user needs the office's data, which is read from the disk before the lock is taken.
        let is_known = by_subject(&self.users(), &who.subject).is_some();
        let office = if is_known { None } else { Some(self.office()?) };

        let mut users = self.users();
        let signs_on = Some(SignsOn { subject: who.subject.clone(), last: now() });
        let known = by_subject(&users, &who.subject).map(|(name, user)| (name.to_owned(), user));
        let Some((name, user)) = known else {
            // Without `office`, the user was disabled or removed between the two lookups.
            let office = office.ok_or(PeopleError::Disabled)?;
            let mut changed = users.clone();
            let user = first_sign_on(&mut changed, who, &office)?;
            let name = user.account.author().to_owned();
            let role = role.unwrap_or(user.role);

            changed.put(User { role, signs_on, ..user });
            self.store(&mut users, changed)?;
            return Ok(Person { name, role });
        };

        let role = role.unwrap_or(user.role);
        let is_demoted = role < user.role;
        let user = User { role, signs_on, ..user.clone() };
        self.insert(&mut users, &name, user)?;
        if is_demoted {
            self.rights_reduced.send_replace(());
        }
        Ok(Person { name, role })
    }

    /// Removes a user who signed on without an authorized group. Returns their account, if they had one.
    pub(crate) fn sign_off(&self, who: &Identity) -> Result<Option<Account>, PeopleError> {
        let account = by_subject(&self.users(), &who.subject).map(|(_, user)| user.account.clone());
        let Some(account) = account else { return Ok(None) };
        self.remove(account.author(), true)?;
        Ok(Some(account))
    }

    /// The current author name of the user who created a feed at a time, while that user has access.
    pub(crate) fn feed_user(&self, author: &str, created: i64) -> Option<String> {
        let users = self.users();
        // Earlier releases left a removed user's feeds behind, and gave the name to a new user.
        let user = users.with_author(author).filter(|user| user.added <= created)?;
        self.time_left(user).map(|_| user.account.author().to_owned())
    }

    /// The user with this author name and their current role, while they have access.
    pub(crate) fn requester(&self, author: &str) -> Option<Person> {
        let users = self.users();
        let user = users.with_author(author).filter(|user| self.time_left(user).is_some())?;
        Some(Person { name: user.account.author().to_owned(), role: user.role })
    }

    /// Waits until a user's account expires or their sign-on lapses. Use [`Self::removals`] for other changes.
    pub(crate) async fn lapsed(&self, author: &str) {
        let time_left = || self.time_left(self.users().with_author(author)?);
        while let Some(left) = time_left() {
            tokio::time::sleep(left.clamp(Duration::from_millis(1), RECHECK)).await;
        }
    }

    /// The time until the account expires or the user's sign-on lapses. `None` if the user has no access.
    pub(super) fn time_left(&self, user: &User) -> Option<Duration> {
        let until_lapse = match &user.signs_on {
            Some(sign_on) => {
                let age_ms = now().saturating_sub(sign_on.last).max(0).unsigned_abs();
                self.lapse.checked_sub(Duration::from_millis(age_ms))?
            }
            None => Duration::MAX,
        };
        let until_expiry_ms = user.expires.map_or(u64::MAX, |end| end.abs_diff(now()));

        // This includes an expiry in the past.
        if user.is_disabled() {
            return None;
        }
        Some(until_lapse.min(Duration::from_millis(until_expiry_ms)))
    }
}

/// The enabled user with a subject, and their author name.
fn by_subject<'a>(users: &'a Registry, subject: &str) -> Option<(&'a str, &'a User)> {
    let user =
        users.current.values().find(|user| user.has_subject(subject) && !user.is_disabled())?;
    Some((user.account.author(), user))
}

/// The new or returning user for an identity that has no enabled user. A removal never raises their role.
fn first_sign_on(
    users: &mut Registry,
    who: &Identity,
    office: &Office,
) -> Result<User, PeopleError> {
    let disabled = users.current.values().filter(|user| user.is_disabled());
    let barred = users.removed.iter().filter(|user| user.is_barred);
    if disabled.chain(barred).any(|user| may_be_same(user, who)) {
        return Err(PeopleError::Disabled);
    }

    let mut user = User::new(PersonRole::default(), Vec::new(), None);
    if let Some(position) = users.removed.iter().rposition(|user| may_be_same(user, who)) {
        let former = &users.removed[position];
        user.role = user.role.min(former.role);
        if former.may_return && former.has_subject(&who.subject) {
            let User { account, former_addresses, .. } = users.removed.remove(position);
            user = User { account, former_addresses, ..user };
        }
    }

    let name = sign_in_name(&who.name);
    match users.set_name(&mut user, &name, office) {
        Ok(()) => Ok(user),
        Err(PeopleError::Exists) => Err(PeopleError::Taken(name)),
        Err(error) => Err(error),
    }
}

/// A proxy may pass a name as it was typed, so its subjects match in any case. A disabled `sam` cannot sign on as `Sam`.
fn may_be_same(user: &User, who: &Identity) -> bool {
    let Some(sign_on) = &user.signs_on else { return false };
    if who.subject.starts_with(PROXY_SUBJECT) {
        sign_on.subject.to_lowercase() == who.subject.to_lowercase()
    } else {
        sign_on.subject == who.subject
    }
}

/// Adapts a provider's name to the rules here. OpenID Connect limits neither the characters nor the length of a name.
fn sign_in_name(provider_name: &str) -> String {
    let name = provider_name.replace(':', "_");
    if name.len() <= NAME_BYTES_MAX {
        return name;
    }
    name[..name.floor_char_boundary(NAME_BYTES_MAX)].trim_end().to_owned()
}
