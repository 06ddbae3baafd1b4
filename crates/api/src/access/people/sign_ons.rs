//! Users who come from single sign-on, and the lapse of their access.

use std::time::Duration;

use fasti_core::command::Account;
use fasti_core::{Requester, UserRole};

use super::registry::{Office, Registry};
use super::user::SignsOn;
use super::{NAME_BYTES_MAX, People, PeopleError, User, now};
use crate::access::identity::{Identity, PROXY_SUBJECT};

/// How exactly it is known when somebody signed on last: it is written no more often.
const SIGNED_ON_EXACTNESS_MS: i64 = 3_600_000;

/// The longest time for which a stream overlooks a jump of the clock.
const RECHECK: Duration = Duration::from_secs(60);

impl People {
    pub(crate) fn uses_sign_on(&self, name: &str) -> bool {
        self.users().current.get(name).is_some_and(|user| user.signs_on.is_some())
    }

    /// Who this is, if they signed on not long ago and nothing about them has changed since.
    pub(crate) fn recognise(&self, who: &Identity, role: Option<UserRole>) -> Option<Requester> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let last = user.signs_on.as_ref()?.last;
        let is_fresh = (0..SIGNED_ON_EXACTNESS_MS).contains(&(now() - last));
        (is_fresh && role.is_none_or(|role| role == user.role))
            .then(|| Requester { name: name.to_owned(), role: user.role })
    }

    /// A user with the role from their last sign-in with known groups, unless that has lapsed.
    pub(crate) fn last_verified(&self, who: &Identity) -> Option<Requester> {
        let users = self.users();
        let (name, user) = by_subject(&users, &who.subject)?;
        let age = now().saturating_sub(user.signs_on.as_ref()?.last);
        (i128::from(age) <= self.lapse.as_millis().cast_signed())
            .then(|| Requester { name: name.to_owned(), role: user.role })
    }

    /// Somebody signed on, who may do this by their groups, if these say something. Whoever is new edits, and goes by the name
    /// that they have elsewhere; they keep it here when it changes there, as histories have it.
    pub(crate) fn sign_on(
        &self,
        who: &Identity,
        role: Option<UserRole>,
    ) -> Result<Requester, PeopleError> {
        let is_known = by_subject(&self.users(), &who.subject).is_some();
        let office = if is_known { None } else { Some(self.office()?) };
        let mut users = self.users();
        let signs_on = Some(SignsOn { subject: who.subject.clone(), last: now() });
        let known = by_subject(&users, &who.subject).map(|(name, user)| (name.to_owned(), user));
        let Some((name, user)) = known else {
            let mut changed = users.clone();
            let user = first_sign_on(&mut changed, who, &office.ok_or(PeopleError::Disabled)?)?;
            let person = Requester {
                name: user.account.author().to_owned(),
                role: role.unwrap_or(user.role),
            };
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
        Ok(Requester { name, role })
    }

    /// Somebody signed on who has no business here any more. Returns their account, if they had one.
    pub(crate) fn sign_off(&self, who: &Identity) -> Result<Option<Account>, PeopleError> {
        let account = by_subject(&self.users(), &who.subject).map(|(_, user)| user.account.clone());
        let Some(account) = account else { return Ok(None) };
        self.remove(account.author(), true).map(|()| Some(account))
    }

    /// The current author name of the user who created a feed at a time, while that user has access.
    pub(crate) fn feed_user(&self, author: &str, created: i64) -> Option<String> {
        let users = self.users();
        // Earlier releases left a removed user's feeds behind, and gave the name to a new user.
        let user = users.with_author(author).filter(|user| user.added <= created)?;
        self.time_left(user).map(|_| user.account.author().to_owned())
    }

    /// The user with this author name and their current role, while they have access.
    pub(crate) fn requester(&self, author: &str) -> Option<Requester> {
        let users = self.users();
        let user = users.with_author(author).filter(|user| self.time_left(user).is_some())?;
        Some(Requester { name: user.account.author().to_owned(), role: user.role })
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
        let age = |sign_on: &SignsOn| {
            Duration::from_millis(now().saturating_sub(sign_on.last).max(0).unsigned_abs())
        };
        let left = user
            .signs_on
            .as_ref()
            .map_or(Some(Duration::MAX), |sign_on| self.lapse.checked_sub(age(sign_on)));
        let until_expiry = user.expires.map_or(u64::MAX, |end| end.abs_diff(now()));
        Some(left?.min(Duration::from_millis(until_expiry))).filter(|_| !user.is_disabled())
    }
}

/// The enabled user with a subject.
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
    // A proxy may pass a name as it was typed, so another spelling must not evade the block.
    let is_same = |user: &User| {
        let subject = user.signs_on.as_ref().map(|sign_on| sign_on.subject.to_lowercase());
        user.has_subject(&who.subject)
            || who.subject.starts_with(PROXY_SUBJECT) && subject == Some(who.subject.to_lowercase())
    };
    if users.current.values().any(|user| user.is_disabled() && is_same(user)) {
        return Err(PeopleError::Disabled);
    }
    let mut user = User::new(UserRole::default(), Vec::new(), None);
    if let Some(position) = users.removed.iter().rposition(is_same) {
        let former = &users.removed[position];
        user.role = user.role.min(former.role);
        if former.may_return && former.has_subject(&who.subject) {
            let User { account, former_addresses, .. } = users.removed.remove(position);
            user = User { account, former_addresses, ..user };
        }
    }
    // OpenID Connect limits neither the characters nor the length of a name.
    let mut name = who.name.replace(':', "_");
    if name.len() > NAME_BYTES_MAX {
        name = name[..name.floor_char_boundary(NAME_BYTES_MAX)].trim_end().to_owned();
    }
    match users.set_name(&mut user, &name, office) {
        Err(PeopleError::Exists) => Err(PeopleError::Taken(name)),
        named => named.map(|()| user),
    }
}
