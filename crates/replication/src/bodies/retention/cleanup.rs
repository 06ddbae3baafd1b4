//! Statements that extend retention and erasure to private events, which only their own office can read.

use fasti_base::ids::EntryHash;
use fasti_base::level::{Feature, Level};
pub use fasti_base::names::HashedNames;
use serde::{Deserialize, Serialize};

use crate::log::entry::About;

/// A request between offices, or its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cleanup {
    /// Kind 19: an office asks the admins to erase its expired private events. Sorted.
    Expire(Vec<About>),
    /// Kind 20: an admin asks every office to remove a person from its private events.
    ErasePerson(HashedNames),
    /// Kind 21: an office has done so.
    PersonErased(Completion),
}

/// One office's result for a [`Cleanup::ErasePerson`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Completion {
    /// The request's entry.
    pub request: EntryHash,
    /// The number of private events that still mention the person.
    pub remaining: u64,
}

/// The feature of [`Cleanup::Expire`].
pub const PRIVATE_EXPIRY: Feature = Feature { name: "expiry of private events", level: Level(2) };
/// The feature of [`Cleanup::ErasePerson`] and its results.
pub const PERSON_ERASURE: Feature =
    Feature { name: "erasing a person at other offices", level: Level(2) };

const EXPIRED_MAX: usize = 256;

impl Cleanup {
    pub(crate) fn is_sound(&self) -> bool {
        match self {
            Self::Expire(events) => {
                (1..=EXPIRED_MAX).contains(&events.len()) && events.is_sorted_by(|a, b| a < b)
            }
            Self::ErasePerson(names) => names.is_sound(),
            Self::PersonErased(_) => true,
        }
    }
}
