//! What a write tells its author, and the table that decides which writes need a confirmation.
//!
//! Programs read no warnings. So ask of each kind: if a program ignores it, is the record wrong? If so, the write must
//! do the right thing, be refused, or wait for a confirmation. A plain warning is for a write that did what it said,
//! and whose author may want to know more. A harmless act gets none.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A remark about a write. Code reads its kind, and only people read its text.
///
/// ```
/// use fasti_base::warning::{Warning, WarningKind};
///
/// let warning = Warning::new(WarningKind::Collision, "Board meeting has the room until 11:00");
/// assert_eq!(warning.kind.code(), "collision");
/// assert!(!warning.kind.needs_confirmation());
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    /// What the warning is about.
    pub kind: WarningKind,
    /// A sentence for people, whose wording may change.
    pub text: String,
}

impl Warning {
    /// Creates a warning.
    pub fn new(kind: WarningKind, text: impl Into<String>) -> Self {
        Self { kind, text: text.into() }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

/// What happens to a write that has a warning of some kind.
#[derive(PartialEq)]
enum Answer {
    /// It applies, and its response has the warning.
    Warn,
    /// It ends or rewrites something that it does not name, so it is refused until its author confirms it.
    Confirm,
}

/// Defines [`WarningKind`] from rows of `Kind = "code", Answer;`.
macro_rules! kinds {
    ($($(#[doc = $reason:literal])+ $kind:ident = $code:literal, $answer:ident;)+) => {
        /// What a warning is about. It is stored and sent as its [code](Self::code).
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum WarningKind {
            $($(#[doc = $reason])+ $kind,)+
        }

        impl WarningKind {
            /// Every kind.
            pub const ALL: &[Self] = &[$(Self::$kind),+];

            /// The kind's name in `warning_codes`.
            pub const fn code(self) -> &'static str {
                match self {
                    $(Self::$kind => $code,)+
                }
            }

            const fn answer(self) -> Answer {
                match self {
                    $(Self::$kind => Answer::$answer,)+
                }
            }
        }
    };
}

kinds! {
    // What a write ends or rewrites without naming it.

    /// A running policy would no longer bind.
    OutOfForce = "out_of_force", Confirm;

    // Senders and other users' changes.

    // The values of a publication.

    // Approvals and imports.

    // Rooms and time zones.

    /// The event is saved, but another one has its room or its time.
    Collision = "collision", Warn;

    // The rest.

    /// A retry gets a warning that an earlier release stored without a kind.
    Other = "other", Warn;
}

impl WarningKind {
    /// The kind with this code. An unknown code, which another release may use, is [`Self::Other`].
    pub fn from_code(code: &str) -> Self {
        Self::ALL.iter().copied().find(|kind| kind.code() == code).unwrap_or(Self::Other)
    }

    /// Whether a write with this warning is refused until its author confirms it.
    pub fn needs_confirmation(self) -> bool {
        self.answer() == Answer::Confirm
    }
}

impl Serialize for WarningKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.code())
    }
}

impl<'de> Deserialize<'de> for WarningKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::from_code(&String::deserialize(deserializer)?))
    }
}
