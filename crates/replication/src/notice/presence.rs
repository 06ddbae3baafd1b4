//! The presence notice, in which an office announces its addresses and its software.
//!
//! A peer cannot decode additional fields in a notice, but accepts any version text. Further facts are therefore appended to
//! that text as tags, each of which starts with `+`. They follow the program's version in this order, and any can be absent:
//!
//! | Tag | Meaning |
//! |---|---|
//! | `+zone.America/Denver` | The office's time zone |
//! | `+unset` | That zone is UTC only because the office has set none. |
//! | `+routes`, `+clocks`, `+selections` | A peer on release 0.8 sends routes and clock reports, and decides changes separately, only if it sees these. |
//! | `+tzdb.2025b` | The version of its time zone database |
//! | See [`Level::tag`] | The highest feature level that it supports |

use fasti_base::level::Level;
use serde::{Deserialize, Serialize};

/// An office's addresses and software version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// Multiaddresses, most useful first.
    pub addresses: Vec<String>,
    /// The newest merge rules that it understands.
    pub rules: u8,
    /// The program's version, tagged with the highest level that it supports: see [`fasti_base::level::Level::tag`].
    pub version: String,
}

impl Presence {
    /// Appends a time zone database version to a program version.
    pub fn tag_tzdb(version: &str, tzdb: &str) -> String {
        format!("{version}{TZDB_TAG}{tzdb}")
    }

    /// This release's version, with the tags `+routes`, `+clocks` and [`SELECTIONS_TAG`].
    pub fn own_version() -> String {
        format!("{}{ROUTES_TAG}{CLOCKS_TAG}{SELECTIONS_TAG}", env!("CARGO_PKG_VERSION"))
    }

    /// Adds the office's IANA time zone to a program version, before its other tags.
    pub fn tag_zone(version: &str, zone: &str) -> String {
        let (program, tags) = version.split_at(version.find('+').unwrap_or(version.len()));
        // The sign in a name such as `Etc/GMT+5` would begin another tag.
        format!("{program}{ZONE_TAG}{}{tags}", zone.replace('+', "%2B"))
    }

    /// The zone in the result of [`Self::tag_zone`].
    pub fn zone_in(version: &str) -> Option<String> {
        let (_, rest) = version.split_once(ZONE_TAG)?;
        let mut tags = rest.split('+');
        let name = tags.next()?;
        // Release 0.8 also announces its machine's UTC, which is no office's zone.
        (tags.next() != Some(UNSET_TAG)).then(|| name.replace("%2B", "+"))
    }

    /// The program's version without tags.
    pub fn program_version(&self) -> &str {
        let version = Level::untag(&self.version).0;
        let version = version.rsplit_once(TZDB_TAG).map_or(version, |(version, _)| version);
        let version = version.split_once(ZONE_TAG).map_or(version, |(version, _)| version);
        version
            .trim_end_matches(SELECTIONS_TAG)
            .trim_end_matches(CLOCKS_TAG)
            .trim_end_matches(ROUTES_TAG)
    }

    /// The version of the time zone database, such as `2025b`.
    pub fn tzdb(&self) -> Option<&str> {
        Level::untag(&self.version).0.rsplit_once(TZDB_TAG).map(|(_, tzdb)| tzdb)
    }
}

const TZDB_TAG: &str = "+tzdb.";
const ZONE_TAG: &str = "+zone.";
const UNSET_TAG: &str = "unset";
const ROUTES_TAG: &str = "+routes";
const CLOCKS_TAG: &str = "+clocks";

/// States that a decision can leave earlier edits unreviewed. A report bundle's version has it too.
pub const SELECTIONS_TAG: &str = "+selections";
