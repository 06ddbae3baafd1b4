//! The retention periods and legal holds that admins have set, and their requests to remove data.
//!
//! Without a retention period, a calendar's events are kept forever. A [`Keep`] statement in the log sets both the period and the
//! hold for one calendar or event, which [`Kept`] names.
//!
//! This module only records the statements. The sweep in `handlers::erasure::sweep` finds the events that have expired.

mod merge;

use std::collections::BTreeMap;

use fasti_base::ids::EntryHash;
use fasti_base::names::HashedNames;
use fasti_replication::bodies::retention::cleanup::Cleanup;
use fasti_replication::bodies::retention::{Keep, Kept};
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::replica::Replica;

/// Joins the reasons of several holds on one calendar or event.
pub const SEPARATOR: &str = "; ";

/// The distinct reasons in these hold texts. Each text has at least one.
pub fn reasons<'a>(texts: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for text in texts {
        let mut parts = text.split(SEPARATOR).filter(|part| !part.is_empty());
        // A text of only separators is still a hold.
        let first = parts.next().unwrap_or(";");
        for reason in std::iter::once(first).chain(parts) {
            if !found.iter().any(|known| known == reason) {
                found.push(reason.to_owned());
            }
        }
    }
    found
}

/// The period and the holds' reasons for one calendar or event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rule {
    /// The retention period. `None` if there is none.
    pub months: Option<u16>,
    /// The reason of each hold.
    pub holds: Vec<String>,
}

/// A legal hold in force.
#[derive(Clone, Debug)]
pub struct Hold {
    /// The admin's explanation.
    pub reason: String,
    /// The entries that placed or repeated it since the last release.
    pub(crate) entries: Vec<Index>,
}

/// A snapshot of all periods and holds.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// Each calendar's retention period.
    pub months: BTreeMap<String, u16>,
    /// By the calendar or event that each one protects.
    pub holds: BTreeMap<Kept, Hold>,
}

impl Rules {
    pub(crate) fn calendar_holds(&self) -> impl Iterator<Item = (&String, &Hold)> {
        // Calendars sort before events.
        self.holds.iter().map_while(|(what, hold)| match what {
            Kept::Calendar(id) => Some((id, hold)),
            Kept::Event(_) => None,
        })
    }

    /// Changes the snapshot as writing this statement would.
    pub fn apply(&mut self, Keep { what, months, hold }: Keep) {
        if let Kept::Calendar(id) = &what {
            self.months.remove(id);
            self.months.extend(months.map(|months| (id.clone(), months)));
        }

        let entries = self.holds.remove(&what).map(|hold| hold.entries).unwrap_or_default();
        if let Some(reason) = hold {
            self.holds.insert(what, Hold { reason, entries });
        }
    }
}

/// All statements about retention, whether their entries are accepted or not.
#[derive(Clone, Default)]
pub struct Retention {
    statements: BTreeMap<Kept, BTreeMap<Index, Keep>>,
    /// Whether a period or a hold may have changed since the last call of [`Self::take_triggers`].
    have_rules_changed: bool,
    /// Whether a request or an erasure arrived since the last sweep.
    needs_sweep: bool,
    /// For each private event, the entries that ask its office to let it expire.
    expiry_requests: BTreeMap<About, Vec<Index>>,
    /// The requests to erase a person's data.
    person_requests: BTreeMap<Index, HashedNames>,
    /// For each person request, the entries that answer it and their counts of remaining events.
    completions: BTreeMap<EntryHash, BTreeMap<Index, u64>>,
}

/// The reasons to start a sweep, which looks for data to remove, before its scheduled time.
pub struct SweepTriggers {
    /// A period or a hold may have changed.
    pub rules_changed: bool,
    /// A request or an erasure arrived.
    pub is_requested: bool,
}

impl Retention {
    /// Records the statement of a log entry.
    pub(crate) fn record_keep(&mut self, at: Index, keep: Keep) {
        self.statements.entry(keep.what.clone()).or_default().insert(at, keep);
        self.have_rules_changed = true;
    }

    /// Records a request to remove data, or an office's answer to one.
    pub(crate) fn record_cleanup(&mut self, at: Index, cleanup: Cleanup) {
        self.needs_sweep |= !matches!(cleanup, Cleanup::PersonErased(_));
        match cleanup {
            Cleanup::Expire(events) => {
                for about in events {
                    self.expiry_requests.entry(about).or_default().push(at);
                }
            }
            Cleanup::ErasePerson(names) => {
                self.person_requests.insert(at, names);
            }
            Cleanup::PersonErased(result) => {
                self.completions.entry(result.request).or_default().insert(at, result.remaining);
            }
        }
    }

    pub(crate) fn note_rules_changed(&mut self) {
        self.have_rules_changed = true;
    }

    /// Asks for a scan for expired events, without waiting for the next regular one.
    pub fn request_sweep(&mut self) {
        self.needs_sweep = true;
    }

    /// Whether a rule has changed or a scan was requested.
    pub fn has_triggers(&self) -> bool {
        self.have_rules_changed || self.needs_sweep
    }

    /// Returns the reasons for a sweep that arose since the last call.
    pub fn take_triggers(&mut self) -> SweepTriggers {
        SweepTriggers {
            rules_changed: std::mem::take(&mut self.have_rules_changed),
            is_requested: std::mem::take(&mut self.needs_sweep),
        }
    }

    /// The entries that request the expiry of a private event.
    pub(crate) fn expiry_requests(&self, event: &About) -> &[Index] {
        self.expiry_requests.get(event).map_or(&[], Vec::as_slice)
    }

    /// The requests to erase a person: each one's entry, and the hashes of the person's names.
    pub fn person_requests(&self) -> impl Iterator<Item = (Index, &HashedNames)> {
        self.person_requests.iter().map(|(at, names)| (*at, names))
    }

    /// The entries that answer a person request, with their counts of remaining events.
    pub fn completions(&self, request: &EntryHash) -> impl Iterator<Item = (Index, u64)> + use<'_> {
        self.completions.get(request).into_iter().flatten().map(|(at, count)| (*at, *count))
    }

    /// The entries of all [`Keep`] statements.
    pub fn entries(&self) -> impl Iterator<Item = Index> {
        self.statements.values().flat_map(|statements| statements.keys().copied())
    }

    /// Whether a statement about `what` has repeated a hold that was placed under another name: it is accepted, descends from
    /// one of the hold's entries, and gives the hold's first reason.
    pub(crate) fn has_repeated(&self, graph: &Graph, what: &Kept, hold: &Hold) -> bool {
        let reason = hold.reason.split(SEPARATOR).next();
        self.statements.get(what).into_iter().flatten().any(|(at, keep)| {
            let mut reasons = keep.hold.iter().flat_map(|text| text.split(SEPARATOR));
            graph.node(*at).verdict == Verdict::Accepted
                && reasons.any(|own| Some(own) == reason)
                && hold.entries.iter().any(|entry| graph.is_ancestor(*entry, &[*at]))
        })
    }

    /// The rules under the names that admins gave. `holds::rules` has the rules in force.
    pub fn stored_rules(&self, log: &Replica) -> Rules {
        let mut rules = Rules::default();
        for (what, statements) in &self.statements {
            let Rule { months, holds } = self.rule(log, what);
            if let (Kept::Calendar(id), Some(months)) = (what, months) {
                rules.months.insert(id.clone(), months);
            }
            if !holds.is_empty() {
                let entries = unreleased_holds(log.graph(), statements);
                rules.holds.insert(what.clone(), Hold { reason: holds.join(SEPARATOR), entries });
            }
        }
        rules
    }

    /// The calendars and events that any statement is about.
    pub fn all(&self) -> impl Iterator<Item = &Kept> {
        self.statements.keys()
    }

    /// The current rule.
    pub fn rule(&self, log: &Replica, what: &Kept) -> Rule {
        self.statements.get(what).map(|all| merge::rule(log, all)).unwrap_or_default()
    }
}

/// The accepted statements with a hold that no accepted statement without one has followed.
fn unreleased_holds(graph: &Graph, statements: &BTreeMap<Index, Keep>) -> Vec<Index> {
    let accepted =
        statements.keys().copied().filter(|at| graph.node(*at).verdict == Verdict::Accepted);
    let (mut holds, releases): (Vec<Index>, Vec<Index>) =
        accepted.partition(|at| statements[at].hold.is_some());
    holds.retain(|at| !graph.is_ancestor(*at, &releases));
    holds
}
