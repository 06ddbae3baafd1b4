//! Creates, revokes and verifies users' passwords.
//!
//! App passwords have 140 random bits and are stored as SHA-256. Only [chosen passwords](crate::access::chosen) can be
//! guessed, so only those need a salt and a slow hash.

use std::io;

use fasti_base::person::{Person, PersonRole};
use zeroize::Zeroizing;

use super::credential::{AppPassword, CredentialError, Hash, Proof};
use super::{NAME_BYTES_MAX, PASSWORDS_EACH_MAX, People, PeopleError, User, now};
use crate::access::chosen::ChosenPassword;
use crate::access::last_use::LastUse;

/// Crockford's base 32, which omits easily confused letters. Each character has 5 bits.
const LETTERS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

/// A password has 7 groups of 4 characters, or 140 bits.
const GROUPS: usize = 7;
const GROUP: usize = 4;

impl People {
    /// Checks a user's credential, and returns the role that it grants.
    pub(crate) fn find(&self, name: &str, proof: &Proof) -> Result<Person, CredentialError> {
        let users = self.users();
        let user = users.current.get(name).ok_or(CredentialError::Wrong)?;
        if !user.accepts(proof) || user.is_disabled() {
            return Err(CredentialError::Wrong);
        }
        if self.time_left(user).is_none() {
            return Err(CredentialError::Lapsed);
        }

        // App passwords are stored on phones, and are meant for calendars. A user with another way to sign in must use that
        // one to approve or to operate.
        let has_other_sign_in = user.signs_on.is_some() || user.chosen.is_some();
        let is_for_apps = has_other_sign_in && matches!(proof, Proof::Password(_));
        let role = if is_for_apps { user.role.min(PersonRole::Editor) } else { user.role };
        Ok(Person { name: name.to_owned(), role })
    }

    /// Replaces all of a user's passwords with a new one. Returns it, and the user's role.
    pub(crate) fn reset_password(
        &self,
        name: &str,
    ) -> Result<(Zeroizing<String>, PersonRole), PeopleError> {
        let mut users = self.users();
        let user = users.current.get(name).ok_or(PeopleError::Unknown)?.clone();
        if user.is_disabled() {
            return Err(PeopleError::Disabled);
        }

        let role = user.role;
        let (password, stored) = new_password(String::new())?;
        self.insert(&mut users, name, User { passwords: vec![stored], chosen: None, ..user })?;
        self.rights_reduced.send_replace(());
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
        let Some(user) = users.current.get(name).cloned() else { return Ok(None) };
        // Once a user has chosen a password, an app password no longer authorizes a change.
        let is_right_kind = user.chosen.is_some() == matches!(current, Proof::Chosen { .. });
        if !user.accepts(current) || !is_right_kind {
            return Ok(None);
        }

        let proof = Proof::Chosen { salt: chosen.salt.clone() };
        self.insert(&mut users, name, User { chosen: Some(chosen), ..user })?;
        self.rights_reduced.send_replace(());
        Ok(Some(proof))
    }

    pub(crate) fn chosen_password(&self, name: &str) -> Option<ChosenPassword> {
        self.users().current.get(name)?.chosen.clone()
    }

    /// A user's app passwords.
    pub(crate) fn passwords(&self, name: &str) -> Result<Vec<AppPassword>, PeopleError> {
        self.users()
            .current
            .get(name)
            .map(|user| user.passwords.clone())
            .ok_or(PeopleError::Unknown)
    }

    /// Creates an app password, and returns its text.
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

        let (password, stored) = new_password(label)?;
        user.passwords.push(stored);
        self.store(&mut users, changed)?;
        Ok(password)
    }

    /// Revokes an app password, with immediate effect.
    pub(crate) fn remove_password(&self, name: &str, id: &str) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let passwords = &mut changed.current.get_mut(name).ok_or(PeopleError::Unknown)?.passwords;
        let before = passwords.len();
        passwords.retain(|password| password.id() != id);
        if passwords.len() == before {
            return Err(PeopleError::UnknownPassword);
        }
        self.store(&mut users, changed)?;
        self.rights_reduced.send_replace(());
        Ok(())
    }
}

/// Returns a new app password's text, and its stored form.
pub(super) fn new_password(label: String) -> Result<(Zeroizing<String>, AppPassword), PeopleError> {
    let password = random_password().map_err(PeopleError::Storage)?;
    let stored = AppPassword {
        hash: Hash::of(&password),
        label,
        added: now(),
        last_used: LastUse::default(),
    };
    Ok((password, stored))
}

/// A new password, such as `k3nd-07qy-…`.
fn random_password() -> io::Result<Zeroizing<String>> {
    let mut random = Zeroizing::new([0; GROUPS * GROUP]);
    getrandom::fill(&mut *random)?;

    // Allocate the final capacity, because growing would leave parts of the password behind in memory.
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
    use crate::access::people::registry::Registry;

    #[test]
    fn passwords_have_140_bits_and_are_known_however_they_are_typed() {
        let (one, two) = (random_password().unwrap(), random_password().unwrap());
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
