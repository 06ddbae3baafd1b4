//! Users as the assignees of duties, such as sign-offs and approvals, and as the recipients of user notices.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fasti_base::person::{Person, PersonRole};
use fasti_events::address;
use fasti_query::Viewer;

use super::{People, PeopleError, Registry, User, load};
use crate::Handle;
use crate::duties::Assignee;

/// A user who can have duties and has a mail address.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MailRecipient {
    /// The user's permanent ID.
    pub id: String,
    /// Selects the user's duties.
    pub assignee: Assignee,
    /// The user's primary address.
    pub address: String,
}

/// Reads the users to whom the node can mail notices. Blocks on disk I/O.
///
/// # Errors
/// If the stored users cannot be read.
pub fn mail_recipients(handle: &Handle) -> io::Result<Vec<MailRecipient>> {
    let users = load(handle)?;
    let team = Team::of(&users);
    let recipient = |user: &User| {
        // Skip the internal addresses, such as `sam@denver.fasti.invalid`, which cannot receive mail.
        let mut addresses = address::of_account(&user.account, "").into_iter();
        let address = addresses.find(|own| !address::is_of_network(own))?;
        Some(MailRecipient {
            id: user.account.id().to_string(),
            assignee: team.assignee(user),
            address,
        })
    };
    Ok(users.current.values().filter(|user| can_act(user)).filter_map(recipient).collect())
}

impl People {
    pub(crate) fn assignee(&self, name: &str) -> Result<Assignee, PeopleError> {
        let users = self.users();
        Ok(Team::of(&users).assignee(users.current.get(name).ok_or(PeopleError::Unknown)?))
    }

    /// Hides one of a user's `open` duties, and forgets those that have ended.
    pub(crate) fn dismiss_duty(
        &self,
        name: &str,
        id: String,
        open: &[String],
    ) -> Result<(), PeopleError> {
        let mut users = self.users();
        let mut changed = users.clone();
        let user = changed.current.get_mut(name).ok_or(PeopleError::Unknown)?;
        user.dismissed_duties.retain(|other| *other != id && open.contains(other));
        user.dismissed_duties.push(id);
        self.store(&mut users, changed)
    }
}

/// The users who can act on duties.
struct Team {
    /// By each of their current and former author names.
    roles: Arc<BTreeMap<String, PersonRole>>,
    /// Whether an operator has made one of them responsible for the office's sign-offs.
    has_responsible: bool,
    has_approver: bool,
}

impl Team {
    fn of(users: &Registry) -> Self {
        let active = || users.current.values().filter(|user| can_act(user));
        let roles = active()
            .flat_map(|user| user.account.authors.iter().map(|author| (author.clone(), user.role)));
        Self {
            roles: Arc::new(roles.collect()),
            // Single sign-on can lower a responsible user's role.
            has_responsible: active()
                .any(|user| user.responsible && user.role >= PersonRole::Editor),
            has_approver: active().any(|user| user.role >= PersonRole::Approver),
        }
    }

    fn assignee(&self, user: &User) -> Assignee {
        let role = if can_act(user) { user.role } else { PersonRole::Reader };

        // Sign-offs fall to the responsible users. Without any, they fall to the approvers, and without those to everyone.
        let is_fallback = match (self.has_responsible, self.has_approver) {
            (true, _) => false,
            (false, true) => role >= PersonRole::Approver,
            (false, false) => true,
        };
        Assignee {
            viewer: Viewer::Person(Person { name: user.account.author().to_owned(), role }),
            authors: user.account.authors.clone(),
            roles: Arc::clone(&self.roles),
            signs_off: user.responsible || is_fallback,
            dismissed: user.dismissed_duties.clone(),
        }
    }
}

fn can_act(user: &User) -> bool {
    !user.is_disabled() && user.role >= PersonRole::Staff
}
