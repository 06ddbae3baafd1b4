//! The network's time zone, and whether policy edits require approval.
//!
//! An admin changes a setting with a log entry. It replaces the settings among its ancestors, so several are live only if admins
//! changed one concurrently. Entries are recorded with any verdict, and only accepted ones count.
//!
//! An `includes` argument selects the entries of a past state. Pass `&|_| true` for the current one.

use std::collections::BTreeMap;

use fasti_calendar::Zone;
use fasti_replication::bodies::setting::Setting;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use jiff::Timestamp;
use jiff::civil::Date;

/// The settings with any verdict.
#[derive(Clone, Default)]
pub struct Settings {
    zones: BTreeMap<Index, Zone>,
    /// The names that are not in this release's time zone database. They have no effect.
    unknown_zones: BTreeMap<Index, String>,
    requirements: BTreeMap<Index, bool>,
}

impl Settings {
    pub(crate) fn insert(&mut self, at: Index, setting: &Setting) {
        match setting {
            Setting::TimeZone(name) => match Zone::iana(name) {
                Some(zone) => {
                    self.zones.insert(at, zone);
                }
                None => {
                    self.unknown_zones.insert(at, name.clone());
                }
            },
            Setting::RequireApproval(is_on) => {
                self.requirements.insert(at, *is_on);
            }
        }
    }

    /// The entries that set the time zone or the approval requirement.
    pub fn entries(&self) -> impl Iterator<Item = Index> {
        self.zones.keys().chain(self.requirements.keys()).copied()
    }

    /// The zone by the included entries, or UTC if none sets it. Among concurrent settings, the newer one wins.
    pub fn zone(&self, graph: &Graph, includes: &dyn Fn(Index) -> bool) -> Zone {
        let live = live(graph, &self.zones, includes).into_iter();
        let newest = live.max_by_key(|at| (graph.node(*at).time, graph.node(*at).hash));
        newest.map_or_else(Zone::utc, |at| self.zones[&at].clone())
    }

    /// A zone that an admin has set and no later setting has replaced, if this release lacks it.
    pub fn unknown_zone(&self, graph: &Graph) -> Option<&str> {
        let known = live(graph, &self.zones, &|_| true);
        let mut unknown = live(graph, &self.unknown_zones, &|_| true).into_iter();
        let current = unknown.find(|at| !graph.is_ancestor(*at, &known))?;
        Some(&self.unknown_zones[&current])
    }

    /// Whether the included entries require approval. Among concurrent settings, the requirement wins.
    pub fn requires_approval(&self, graph: &Graph, includes: &dyn Fn(Index) -> bool) -> bool {
        live(graph, &self.requirements, includes).iter().any(|at| self.requirements[at])
    }

    /// The entries that ever required approval.
    pub fn requirements(&self) -> impl Iterator<Item = Index> {
        self.requirements.iter().filter(|(_, is_on)| **is_on).map(|(at, _)| *at)
    }
}

/// The day of a Unix time in milliseconds.
pub fn day_in(zone: &Zone, time: i64) -> Date {
    zone.to_local(Timestamp::from_millisecond(time).unwrap_or_default()).date()
}

/// The accepted, included entries from which no other one descends.
fn live<T>(
    graph: &Graph,
    all: &BTreeMap<Index, T>,
    includes: &dyn Fn(Index) -> bool,
) -> Vec<Index> {
    let mut live = Vec::new();
    for &at in all.keys().rev() {
        if graph.node(at).verdict == Verdict::Accepted
            && includes(at)
            && !graph.is_ancestor(at, &live)
        {
            live.push(at);
        }
    }
    live
}
