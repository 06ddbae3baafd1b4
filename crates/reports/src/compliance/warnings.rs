//! Finds the warnings in a policy's report: flagged edits, open conflicts and replaced keys.
//!
//! A *flag* is an edit that took effect without an approval, although it may have needed one. There are two kinds:
//! - The edit is concurrent with a *requirement*, the setting that makes all policies need approval. Denver publishes a change
//!   during a partition, while an admin in Boston turns that setting on.
//! - An office that neither created the policy nor is an approver changed which offices it binds, or when.

use std::collections::BTreeSet;

use fasti_model::{FlagView, KeyReplacement};
use fasti_policy::fields::{DUE, END, OFFICES, START, SUSPENDED, Term};
use fasti_policy::{display, marks};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated;
use fasti_state::rules::history::{self, signature};
use fasti_state::rules::record::PolicyRecord;

/// The number of flags that a report lists for a policy. It keeps the newest.
const FLAGS_MAX: usize = 100;

/// The policy's flags, oldest first. `edits` are its edits in the report's scope, of which the first created it.
pub(super) fn flags(record: &PolicyRecord<'_>, edits: &[Index]) -> Vec<FlagView> {
    let includes = record.scope.includes;
    let State { log, calendars } = record.scope.state;
    let graph = log.graph();
    let requirements = calendars.settings().requirements();
    let requirements =
        Vec::from_iter(requirements.filter(|at| includes(*at) && log.is_accepted(*at)));

    // Most policies can have neither kind of flag.
    let has_one_author = || edits.iter().all(|at| graph.author(*at) == graph.author(edits[0]));
    if requirements.is_empty() && has_one_author() {
        return Vec::new();
    }

    let newest_first = record.published_edits().into_iter().rev();
    let flagged = newest_first.filter_map(|at| flag(log, at, edits[0], &requirements));
    let mut flags = Vec::from_iter(flagged.take(FLAGS_MAX));
    flags.reverse();
    flags
}

/// The labels of the terms that have an open conflict. `edits` are as for [`flags`].
pub(super) fn conflicts(record: &PolicyRecord<'_>, edits: &[Index]) -> Vec<String> {
    let scope = record.scope;
    let is_sequential = edits.is_sorted_by(|a, b| scope.precedes(*a, *b));
    if is_sequential {
        return Vec::new();
    }

    let mut paths = history::contested_at(scope.state, &record.uid, scope.includes);
    for conflict in outdated::find(scope, &record.uid) {
        // A bundle from before release 0.4 does not report these kinds.
        let is_newer_kind = conflict.is_stay() || conflict.kind() == outdated::Kind::LostMove;
        if scope.rules.has_selections || !is_newer_kind {
            paths.extend([conflict.path()]);
        }
    }
    labels(paths.iter())
}

/// The keys that admins gave to offices in place of stolen or lost ones, oldest first.
pub(super) fn key_replacements(scope: Scope<'_>) -> Vec<KeyReplacement> {
    let includes = scope.includes;
    let log = scope.state.log;
    let roster = log.roster();

    let mut all = Vec::new();
    for (&at, &key) in roster.replacements() {
        if includes(at) && roster.is_admitted(&key) {
            let office = roster.identity(&key).first_key();
            all.push(KeyReplacement {
                office,
                name: log.name_of(&key),
                key,
                by: signature(log, at),
            });
        }
    }
    all.sort_by_key(|replacement| (replacement.by.time, replacement.by.entry));
    all
}

/// The flag for the published edit `at`, if it needs one.
fn flag(log: &Replica, at: Index, creation: Index, requirements: &[Index]) -> Option<FlagView> {
    let graph = log.graph();
    let concurrent = requirements.iter().any(|setting| log.is_concurrent(at, &[*setting]));
    let is_outsider = log.origin_of(at) != log.origin_of(creation)
        && !log.roster().had_role(graph, at, Role::Approver);
    if !concurrent && !is_outsider {
        return None;
    }

    // Clearing a mark, which only annotates another field, changes no term.
    let edit = edit_of(graph, at)?;
    let written = edit.fields.iter().filter(|(path, leaf)| leaf.is_some() || !marks::is_mark(path));
    let paths = written.map(|(path, _)| path);

    let fields = labels(paths.filter(|path| concurrent || changes_duty(path)));
    (!fields.is_empty()).then(|| FlagView { by: signature(log, at), fields, concurrent })
}

/// Whether a field decides which offices a policy binds, or when.
fn changes_duty(path: &str) -> bool {
    let terms = [OFFICES.name, DUE.name, START.name, END.name, SUSPENDED.name];
    path == "status"
        || marks::removal(path).is_some()
        || Term::at(path).is_some_and(|term| terms.contains(&term.name))
}

/// The fields' names for users, sorted and without duplicates.
fn labels<'a>(paths: impl Iterator<Item = &'a String>) -> Vec<String> {
    let labels = BTreeSet::from_iter(paths.filter_map(|path| display::path_label(path)));
    labels.into_iter().collect()
}
