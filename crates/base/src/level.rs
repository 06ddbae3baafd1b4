//! Feature levels: which log entries a network may write.
//!
//! A node defers an entry that it does not understand, and all descendants of that entry. A new kind of entry is
//! therefore written only after an admin has activated the level that introduces it.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ids::OfficeId;

/// A numbered set of features. Each level includes the lower ones. A released level never changes.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(transparent)]
pub struct Level(pub u16);

impl Level {
    /// The level of Fasti 0.1, and of every network without an activation.
    pub const BASE: Self = Self(1);
    /// The lowest level at which users write. A network below it is read-only, apart from its membership.
    pub const FLOOR: Self = Self(5);
    /// The highest level that this release supports.
    pub const NEWEST: Self = Self(6);

    /// Appends this level to a program version. Notices and report bundles have no field for it, and their formats
    /// are fixed.
    pub fn tag(self, version: &str) -> String {
        if self > Self::BASE { format!("{version}{TAG}{self}") } else { version.to_owned() }
    }

    /// Splits the result of [`Level::tag`]. A version without a valid tag means [`Level::BASE`].
    ///
    /// ```
    /// use fasti_base::level::Level;
    ///
    /// assert_eq!(Level::untag("0.2.0+level.2"), ("0.2.0", Level(2)));
    /// assert_eq!(Level::untag("0.1.0"), ("0.1.0", Level::BASE));
    /// ```
    pub fn untag(text: &str) -> (&str, Self) {
        text.rsplit_once(TAG)
            .and_then(|(version, level)| Some((version, Self(level.parse().ok()?))))
            .filter(|(_, level)| *level >= Self::BASE)
            .unwrap_or((text, Self::BASE))
    }
}

impl Default for Level {
    fn default() -> Self {
        Self::BASE
    }
}

impl fmt::Display for Level {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

/// A capability that nodes below some level do not understand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Feature {
    /// The name in error messages, such as "role changes".
    pub name: &'static str,
    /// The level that introduces it.
    pub level: Level,
}

/// An admin's statement that its descendants may use the features of a level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activate {
    /// The level, above [`Level::BASE`].
    pub level: Level,
}

/// The upgrade state of a network, as one node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "FeatureLevel")]
pub struct LevelView {
    /// The network's level.
    pub active: Level,
    /// The highest level that this node supports.
    pub supported: Level,
    /// Members that are not known to support that level, sorted by name.
    pub waiting_for: Vec<OfficeLevel>,
}

/// The level that a member is known to support.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct OfficeLevel {
    /// The member's key.
    pub office: OfficeId,
    /// The member's name.
    pub name: String,
    /// The highest level that it is known to support.
    pub supported: Level,
    /// Its program version, if it has advertised one.
    pub version: Option<String>,
}

const TAG: &str = "+level.";

/// Policy changes that apply from a given day. Release 0.2 would store them, but apply them on the wrong days.
pub const TIMELINES: Feature =
    Feature { name: "amendments, stays, drafts and policy settings", level: Level(3) };
