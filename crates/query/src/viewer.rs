//! The party for whom a read is made. There is no default, so that no read shows private events by accident.
//!
//! Other crates name that party with a [`Viewer`]. Inside the core, a query gets a [`Context`], whose actor is the same party.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::{PUBLIC, Person, PersonRole};
use fasti_model::PrivateVisibility;
use fasti_state::State;
use fasti_state::present::Access;
use fasti_state::rules::{meetings, policies, staff};

/// Determines which private events a read shows, and which actions it offers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Viewer {
    /// The node itself, which sees everything.
    Office,
    /// A user. An empty name stands for the node's token, which may ask for anything.
    Person(Person),
    /// An unidentified party with this role, who sees no user's private events.
    Public(PersonRole),
}

impl Viewer {
    /// The viewer's role.
    pub fn role(&self) -> PersonRole {
        match self {
            Self::Office => PersonRole::Operator,
            Self::Person(Person { role, .. }) | Self::Public(role) => *role,
        }
    }

    /// Empty for the node and its token.
    pub fn name(&self) -> &str {
        match self {
            Self::Office => "",
            Self::Person(Person { name, .. }) => name,
            Self::Public(_) => PUBLIC,
        }
    }

    /// The user in whose name this viewer's requests run. `None` for the node itself.
    pub fn user(&self) -> Option<Person> {
        (*self != Self::Office).then(|| Person { name: self.name().into(), role: self.role() })
    }
}

/// The engine's state and the actor who reads it. Bookings must be refreshed.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// It includes the writes of the current step.
    pub state: State<'a>,
    /// Decides which private events and actions the response has.
    pub actor: &'a Actor,
    /// Unix time in milliseconds.
    pub now: i64,
}

impl Context<'_> {
    /// Refuses a report or bundle that would disclose a draft or a hidden event. `None` stands for a bundle of all policies.
    pub fn check_evidence(self, policy: Option<&str>) -> Result<(), CommandError> {
        let Self { state, actor, .. } = self;
        // Editors may read drafts.
        if actor.has_role(PersonRole::Editor) {
            return Ok(());
        }

        match policy {
            Some(id) => {
                let unknown = || CommandError::UnknownPolicy(id.to_owned());
                // An ambiguous name is unknown too, because one of its meanings may be a draft.
                let uid = policies::find(state, id).map_err(|_| unknown())?.uid;
                // Staff can name their own event like a draft, which the report would then prefer. So that a refusal proves
                // nothing, they get no report on an ordinary event either.
                let is_policy = staff::is_policy_uid(state, &uid);
                let is_visible = meetings::access(state, actor, &uid) != Access::None;
                if is_policy && is_visible { Ok(()) } else { Err(unknown()) }
            }
            None if state.calendars.projection().has_drafts() => actor.require(
                PersonRole::Editor,
                "export a bundle of all policies while there are drafts",
            ),
            None => Ok(()),
        }
    }

    /// Returns a test of whether a list may name an event, by UID. It may not name a hidden draft, or another user's secret.
    pub fn listable(self) -> impl Fn(&str) -> bool {
        let people = self.state.calendars.people();
        // An office can show private events to all of its users, but never to a named token.
        let is_per_user =
            people.visibility() == PrivateVisibility::User || self.actor.is_named_token();
        let user = if is_per_user { meetings::viewer(self.state.log, self.actor) } else { None };
        move |uid| {
            !policies::hides_draft(self.state, self.actor, uid)
                && user.as_ref().is_none_or(|user| !people.of(uid).is_hidden_from(user))
        }
    }
}
