//! Finds the losers of the conflicts between concurrent values that an edit ended.
//!
//! A conflict is [`nested`] if one side is a plain value and another an object, such as `5000` and `{"amount": 100}`.
//!
//! An amendment's edit and its removal share no field, so Fasti adds [`marks`] to them: each edit writes `EDITED`, and each removal
//! `REMOVED`. A conflict between the two is listed at the path of `REMOVED`.

use std::collections::BTreeSet;

use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::amendments::{self, path_in};
use fasti_policy::marks;
use fasti_policy::selection::covers;
use jiff::civil::Date;

use super::comparison::Comparison;
use super::{Loser, is_users_value};
use crate::rules::adoption::Scope;
use crate::rules::conflicts::nested;
use crate::rules::conflicts::sides::{self, Side};
use crate::rules::history;

/// The losers of the conflicts within one field, the dates or one amendment.
pub(super) fn losers(comparison: &Comparison<'_>) -> Vec<Loser> {
    let Comparison { uid, before, after, .. } = *comparison;
    let mut ended = &contested_paths(before, uid) - &contested_paths(after, uid);
    let mut losers = Vec::new();

    // A conflict between a plain value and an object spans several paths, but is one conflict between whole values.
    for found in nested::find(before, uid) {
        ended.retain(|path| !covers(&found.path, path));
        let stays_open = nested::find(after, uid).iter().any(|open| open.path == found.path);
        if !stays_open {
            losers.extend(comparison.losers_among(&found.path, found.sides(before, uid)));
        }
    }

    // Users know a policy's schedule as its first and last day.
    if ended.iter().any(|path| time_fields::is_of_series(path)) {
        ended.extend([FIRST_DAY, LAST_DAY].map(str::to_owned));
    }

    for path in ended.iter().filter(|path| is_users_value(path)) {
        match marks::removal(path) {
            Some(day) => losers.extend(of_removal(comparison, day)),
            // The replaced values stay listed as a conflict, so they have not lost yet.
            None if comparison.keeps_overwritten(path) => {}
            None => losers.extend(comparison.losers_among(path, sides_before(comparison, path))),
        }
    }
    losers
}

/// The editors of an amendment that is now removed, or the removers of one that stays.
fn of_removal(comparison: &Comparison<'_>, day: Date) -> Vec<Loser> {
    let amendment_path = path_in(day, "");
    let mut remaining_fields = marks::under(&comparison.result, &amendment_path);
    let stays = remaining_fields.next().is_some();

    let losing_mark = if stays { marks::REMOVED } else { marks::EDITED };
    let lost_outcome = if stays { "removed" } else { "kept" };
    let outcome = if stays { "kept" } else { "removed" };

    let mut writes = comparison.latest_writes(&path_in(day, losing_mark));
    writes.retain(|(_, leaf)| leaf.is_some());
    let loser = |(edit, _): Side| Loser {
        edit,
        path: path_in(day, marks::REMOVED),
        value: lost_outcome.into(),
        kept: outcome.into(),
        bases: Vec::new(),
    };
    writes.into_iter().map(loser).collect()
}

/// A field's values before the edit, including the nulls and removals that no merge uses.
fn sides_before(comparison: &Comparison<'_>, path: &str) -> Vec<Side> {
    let parents = comparison.before.state.log.graph().node(comparison.edit).parents.to_vec();
    let mut sides = sides::under(comparison.before, comparison.uid, path, &parents);
    let mut empty = comparison.latest_writes(path);
    empty.retain(|(_, leaf)| leaf.as_ref().is_none_or(|leaf| *leaf == amendments::null()));
    sides.extend(empty);
    sides
}

fn contested_paths(scope: Scope<'_>, uid: &str) -> BTreeSet<String> {
    history::contested_at(scope.state, uid, scope.includes)
}
