//! Selects the edits that may have overruled another user's value, from their paths and authors alone. Examining one takes several
//! merges.
//!
//! An edit overrules a value by ending a conflict against it, or by replacing it while it awaits approval. The value's author is
//! notified, unless they have edited the policy since. A *marked* edit replaces values but leaves their conflict open. So the edit
//! that next replaces its value may be the one that ends the conflict.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeIdentity;
use fasti_events::{overwrite, undecided};
use fasti_replication::log::graph::Index;

use super::is_users_value;
use crate::State;
use crate::calendars::documents::keeps_conflict;
use crate::rules::adoption::Scope;

/// An edit that is worth examining.
pub struct Candidate {
    /// Its entry.
    pub edit: Index,
    /// It is the first edit of a field after a concurrent or a marked one.
    pub may_end_conflict: bool,
    /// It may have replaced a value of another user, who has not edited the policy since.
    pub may_need_notice: bool,
}

/// The edits among which a reader needs the candidates.
#[derive(Clone, Copy)]
pub enum Purpose<'a> {
    /// Those that may need a notice.
    Notices,
    /// Those on a page of history.
    Page(&'a [Index]),
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct User {
    office: OfficeIdentity,
    name: Option<String>,
}

/// An edit without its values.
struct Outline {
    at: Index,
    user: User,
    paths: BTreeSet<String>,
    /// Whether it is marked, or stores a conflict's other value, and so leaves some conflict open.
    keeps_conflict: bool,
}

/// The candidates among a run of a policy's edits, which has ancestors first.
pub fn candidates(
    scope: Scope<'_>,
    uid: &str,
    edits: &[Index],
    purpose: Purpose<'_>,
) -> Vec<Candidate> {
    let outlines = outlines(scope, uid, edits);
    let all_users = BTreeSet::from_iter(outlines.iter().map(|edit| &edit.user));

    let mut found = Vec::new();
    for (position, edit) in outlines.iter().enumerate() {
        // `later` begins with this edit, so its own user counts as having edited since.
        let (earlier, later) = outlines.split_at(position);
        let has_edited_since = |user: &User| {
            later.iter().any(|new| new.user == *user && scope.precedes(edit.at, new.at))
        };
        let is_wanted = match purpose {
            Purpose::Notices => !all_users.iter().copied().all(has_edited_since),
            Purpose::Page(page) => page.contains(&edit.at),
        };
        if !is_wanted {
            continue;
        }

        let ancestors =
            Vec::from_iter(earlier.iter().filter(|old| scope.precedes(old.at, edit.at)));
        let Overruled { users, may_end_conflict } = possibly_overruled(scope, edit, &ancestors);
        let may_need_notice = !users.into_iter().all(has_edited_since);
        if may_end_conflict || may_need_notice {
            found.push(Candidate { edit: edit.at, may_end_conflict, may_need_notice });
        }
    }
    found
}

/// Whether an edit that wrote these paths has a mark that leaves a conflict in one field open.
pub(super) fn keeps_conflict_in(path: &str, written: &BTreeSet<String>) -> bool {
    // One mark says that the edit had not seen the value that it replaced. The other names the conflict's two first edits.
    written.contains(&overwrite::mark(path)) || undecided::origins::<2>(path, written).is_some()
}

/// The users whose values an edit may have overruled.
struct Overruled<'a> {
    users: BTreeSet<&'a User>,
    may_end_conflict: bool,
}

/// Finds the users of the edits that one edit replaces, and of the edits that may have been in conflict with those.
fn possibly_overruled<'a>(
    scope: Scope<'_>,
    edit: &Outline,
    ancestors: &[&'a Outline],
) -> Overruled<'a> {
    let mut users = BTreeSet::new();
    let mut may_end_conflict = false;
    for previous in replaced(edit, ancestors) {
        users.insert(&previous.user);
        for &other in ancestors {
            // A conflict that the previous edit left open can involve any earlier edit.
            if previous.keeps_conflict || scope.state.log.is_concurrent(other.at, &[previous.at]) {
                may_end_conflict = true;
                users.insert(&other.user);
            }
        }
    }
    Overruled { users, may_end_conflict }
}

/// The previous edit of each field that an edit replaces for good.
fn replaced<'a>(edit: &Outline, ancestors: &[&'a Outline]) -> Vec<&'a Outline> {
    let mut found = Vec::new();
    for path in &edit.paths {
        if is_users_value(path) && !keeps_conflict_in(path, &edit.paths) {
            found.extend(ancestors.iter().copied().rfind(|old| old.paths.contains(path)));
        }
    }
    found
}

fn outlines(scope: Scope<'_>, uid: &str, edits: &[Index]) -> Vec<Outline> {
    let State { log, calendars } = scope.state;
    let footprints = calendars.documents().footprints(log.graph(), uid);
    let outline = |&at: &Index| {
        let edit = footprints.of(at)?;
        let paths = BTreeSet::from_iter(edit.paths().map(str::to_owned));
        let has_mark = paths.iter().any(|path| keeps_conflict(path));
        Some(Outline {
            at,
            user: User { office: log.origin_of(at), name: edit.person.clone() },
            paths,
            keeps_conflict: has_mark || edit.has_rival,
        })
    };
    edits.iter().filter_map(outline).collect()
}
