//! The user or process on whose behalf a command runs.

use crate::account::Account;
use crate::error::{CommandError, Who, only};
use crate::person::{PERSON_BYTES_MAX, Person, PersonRole, SYSTEM_PREFIX, is_author, is_person};

/// The name in the entries that retention writes.
pub const RETENTION: &str = "fasti:retention";

/// Determines the permission checks, and the name in the entries that a command writes.
#[derive(Clone, Debug)]
pub struct Actor(
    /// The name and role. `None` for the node itself.
    Option<Person>,
    /// The account, which only a user has.
    Option<Account>,
);

impl Actor {
    /// The node itself, which only its office's roles limit.
    pub const NODE: Self = Self(None, None);

    /// The actor for a user's or a token's request. Fails if the name is too long or has control characters.
    pub fn user(person: Person) -> Result<Self, CommandError> {
        if !is_person(&person.name) {
            let problem = format!(
                "a user name must be at most {PERSON_BYTES_MAX} bytes without control characters"
            );
            return Err(CommandError::Invalid { path: "person".into(), problem });
        }
        let account = is_user_name(&person.name).then(|| Account::new(&person.name));
        Ok(Self(Some(person), account))
    }

    /// The same name and role, with the events and addresses of an account. Only a user can have one.
    pub fn with_account(self, account: Account) -> Self {
        let Self(requester, old_account) = self;
        let is_user = old_account.is_some();
        Self(requester, is_user.then_some(account))
    }

    /// The user's account. `None` for the node, its tokens and external systems.
    pub fn account(&self) -> Option<&Account> {
        self.1.as_ref()
    }

    /// Whether an author name at this office is the actor's, now or formerly.
    pub fn wrote(&self, author: &str) -> bool {
        is_author(author, self.name().unwrap_or_default())
            || self.account().is_some_and(|account| account.has_author(author))
    }

    /// The external system behind a subscription.
    pub fn system(subscription: &str) -> Self {
        let mut name = format!("{SYSTEM_PREFIX}{subscription}");
        name.truncate(name.floor_char_boundary(PERSON_BYTES_MAX));
        Self(Some(Person { name, role: PersonRole::Editor }), None)
    }

    /// The process that erases expired events. It has the operator role.
    pub fn retention() -> Self {
        Self(Some(Person { name: RETENTION.into(), role: PersonRole::Operator }), None)
    }

    /// The same permissions without a name.
    pub fn anonymous(&self) -> Self {
        Self(self.0.as_ref().map(|person| Person { name: String::new(), role: person.role }), None)
    }

    /// The author name. `None` for [`Self::NODE`], and empty for a request with the node's token.
    pub fn name(&self) -> Option<&str> {
        self.0.as_ref().map(|person| person.name.as_str())
    }

    /// The author name of a user. `None` for the node, its tokens and external systems.
    pub fn user_name(&self) -> Option<&str> {
        self.name().filter(|name| is_user_name(name))
    }

    /// Whether the actor is a named API token, including a publisher token.
    pub fn is_named_token(&self) -> bool {
        self.name().and_then(Person::token_name).is_some()
    }

    /// Whether this is [`Self::NODE`].
    pub fn is_node(&self) -> bool {
        self.0.is_none()
    }

    /// Whether the actor has this role or a higher one. The node has every role.
    pub fn has_role(&self, role: PersonRole) -> bool {
        self.0.as_ref().is_none_or(|person| person.role >= role)
    }

    /// Fails unless the actor has this role or a higher one. `action` completes the error message, as in "approve
    /// policies".
    pub fn require(&self, role: PersonRole, action: &str) -> Result<(), CommandError> {
        if self.has_role(role) { Ok(()) } else { Err(only(Who::People(role), action)) }
    }
}

/// Whether the author of an entry is a user. Other authors have no name, or a colon in it.
pub fn is_user_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(':')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_includes_only_the_lower_roles() {
        use PersonRole::*;
        let editor = Actor::user(Person { name: "dana".into(), role: Editor }).unwrap();
        let allowed = [Reader, Staff, Editor, Approver, Operator].map(|role| editor.has_role(role));
        assert_eq!(allowed, [true, true, true, false, false]);
    }

    #[test]
    fn a_renamed_user_keeps_their_entries_but_not_a_namesakes() {
        let account = Account { authors: vec!["dana".into(), "dee".into()], ..Account::default() };
        let user = Actor::user(Person { name: "dee".into(), role: PersonRole::Staff }).unwrap();
        let user = user.with_account(account);
        assert_eq!(["dee", "dana", "dana (2)"].map(|name| user.wrote(name)), [true, true, false]);
    }
}
