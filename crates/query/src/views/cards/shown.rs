//! The fields of a conflict's topic that its card shows. A change to any other must be listed before it is approved.
//!
//! The topic is the part of the policy that is approved with a choice, which can be more than the card shows.

use fasti_events::overrides::OVERRIDES;
use fasti_events::policy_terms::Policy;
use fasti_events::time_fields::{EXCLUDED_RULES, RULES};
use fasti_model::Conflict;
use fasti_policy::marks;
use fasti_policy::selection::covers;
use fasti_state::rules::adoption::Scope;

use super::of_fields;

/// The fields whose values a conflict's card shows.
pub enum ShownFields {
    /// The values at these stored paths.
    Only(Vec<String>),
    /// A card only summarizes recurrence rules and their exceptions.
    AllButRecurrence,
}

impl ShownFields {
    /// The conflict must still be open.
    pub fn of(scope: Scope<'_>, conflict: &Conflict) -> Self {
        let Conflict::Field { uid, path } = conflict else { return Self::AllButRecurrence };
        if let Some(day) = marks::removal(path) {
            return Self::Only(of_fields::listed_whole(scope, uid, day));
        }

        // For example, the card shows one location's name, but all locations are approved together.
        let is_event_member = path.contains('/') && !covers(Policy::FIELD, path);
        if is_event_member { Self::Only(vec![path.clone()]) } else { Self::AllButRecurrence }
    }

    /// Whether the card shows the value at this stored path.
    pub fn contains(&self, path: &str) -> bool {
        match self {
            // A shown value also accounts for the object that it replaces, and the reverse.
            Self::Only(paths) => {
                paths.iter().any(|shown| covers(shown, path) || covers(path, shown))
            }
            Self::AllButRecurrence => {
                ![RULES, EXCLUDED_RULES, OVERRIDES].into_iter().any(|name| covers(name, path))
            }
        }
    }
}
