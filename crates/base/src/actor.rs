//! The user or process on whose behalf a command runs.

use crate::account::Account;
use crate::error::{CommandError, Who, only};
use crate::person::{
    PERSON_BYTES_MAX, Person, Requester, SYSTEM_PREFIX, UserRole, is_author, is_person,
};

/// The name in the entries that retention writes.
pub const RETENTION: &str = "fasti:retention";

/// Determines the permission checks, and the name in the entries that a command writes.
#[derive(Clone, Debug)]
pub struct Actor(Option<Requester>, Option<Account>);

impl Actor {
    /// The node itself, which only its office's roles limit.
    pub const NODE: Self = Self(None, None);

    pub fn user(person: Requester) -> Result<Self, CommandError> {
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
        Self(self.0, self.1.and(Some(account)))
    }

    /// `None` for the node, its tokens and external systems.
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
        Self(Some(Requester { name, role: UserRole::Editor }), None)
    }

    pub fn retention() -> Self {
        Self(Some(Requester { name: RETENTION.into(), role: UserRole::Operator }), None)
    }

    /// The same permissions without a name.
    pub fn anonymous(&self) -> Self {
        Self(
            self.0.as_ref().map(|person| Requester { name: String::new(), role: person.role }),
            None,
        )
    }

    /// `None` for [`Self::NODE`]. Empty for a request with the node's token.
    pub fn name(&self) -> Option<&str> {
        self.0.as_ref().map(|person| person.name.as_str())
    }

    /// `None` for the node, its token and external systems.
    pub fn user_name(&self) -> Option<&str> {
        self.name().filter(|name| is_user_name(name))
    }

    pub fn is_named_token(&self) -> bool {
        self.name().and_then(Person::token_name).is_some()
    }

    pub fn is_node(&self) -> bool {
        self.0.is_none()
    }

    pub fn has_role(&self, role: UserRole) -> bool {
        self.0.as_ref().is_none_or(|person| person.role >= role)
    }

    /// `action` completes the error message, as in "approve policies".
    pub fn require(&self, role: UserRole, action: &str) -> Result<(), CommandError> {
        if self.has_role(role) { Ok(()) } else { Err(only(Who::from(role), action)) }
    }
}

/// Whether the author of an entry is a user. Other authors have no name, or a colon in it.
pub fn is_user_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(':')
}
