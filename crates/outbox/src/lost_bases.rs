//! Rebuilds the base of a write-back from the log, if this node has no row for it.
//!
//! That happens after a restore from a backup that predates the delivery, and when another node made the delivery. Its token still
//! has the delivery's time, and a digest of the delivered record. So the policy's versions from around that time are tried until one
//! has that digest.
//!
//! None has it if the delivered version was lost too, or if release 0.8 or an earlier one made the token. The version that the policy
//! had at that time then stands in. It may be wrong: Boston raises a limit from 50 to 60 at 9:00, and Denver, which is offline,
//! still delivers 50 at 10:00. The other versions are therefore kept as alternatives, whose values do not count as edits.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_policy::sender_time::LEAD_MAX;
use fasti_policy::write_back::{Base, Delivered, Salt};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, STATUS, amendments};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{effective, history};
use jiff::civil::Date;

/// The limit on the entries around a delivery's time whose versions are tried. Each costs two merges of the history.
const ENTRIES_MAX: usize = 32;

/// The versions of a policy that one delivery may have had.
pub(crate) struct Candidates(Vec<Candidate>);

/// A rebuilt base, and the salt of its digests.
pub(crate) struct Rebuilt {
    pub(crate) salt: Salt,
    pub(crate) base: Base,
}

/// A version with the terms of the delivery's day.
struct Candidate {
    terms: Object,
    day: Date,
    /// The working copy, if a successor ends this version.
    uncut: Option<Object>,
    /// The salt that a delivery of it had.
    salt: Salt,
}

/// The policy and the time of a delivery.
struct Search<'a> {
    state: State<'a>,
    uid: &'a str,
    /// A Unix time in milliseconds.
    time: i64,
    /// The policy's edits and decisions.
    entries: BTreeSet<Index>,
}

impl Candidates {
    /// The versions around a Unix time in milliseconds, starting with the likeliest.
    pub(crate) fn at(state: State<'_>, uid: &str, time: i64) -> Self {
        let graph = state.log.graph();
        let time_of = |at: Index| graph.node(at).time;
        let entries = history::entries(state.calendars, uid).into_iter().collect();
        let search = Search { state, uid, time, entries };

        // An entry can be dated after the delivery that had it, because its author's clock is ahead.
        let latest = time.saturating_add(LEAD_MAX / 1000);
        let mut nearest: Vec<Index> = search.entries.iter().copied().collect();
        nearest.retain(|at| state.log.is_accepted(*at) && time_of(*at) <= latest);
        nearest.sort_by_key(|at| time_of(*at).abs_diff(time));
        nearest.truncate(ENTRIES_MAX);

        // The delivering node had all entries up to some time or, in a partition, only the ancestors of one.
        let mut all = search.versions(&|at| time_of(at) <= time);
        for last in nearest {
            all.extend(search.versions(&|at| time_of(at) <= time_of(last)));
            all.extend(search.versions(&|at| graph.is_ancestor(at, &[last])));
        }
        Self(all)
    }

    /// The base with this [digest](Base::digest).
    pub(crate) fn find(&self, digest: &[u8]) -> Option<Rebuilt> {
        self.0.iter().find_map(|candidate| {
            let salt = candidate.salt;
            let mut bases = [false, true].into_iter().map(|ended| candidate.base(salt, ended));
            bases.find(|base| base.digest() == digest).map(|base| Rebuilt { salt, base })
        })
    }

    /// The likeliest base of a write-back, with all others as its alternatives. `None` if the policy did not exist yet.
    pub(crate) fn guess(&self, salt: Salt, request: &PolicyEvent) -> Option<Rebuilt> {
        let (likeliest, others) = self.0.split_first()?;

        // A type that may only be repeated must neither cancel nor reinstate.
        let has_ending_status = request.data.get(STATUS).is_some_and(|status| {
            status.as_str().is_some_and(|status| !["", "proposed"].contains(&status))
        });
        let may_repeat_cancellation = request.kind == PolicyKind::Cancel
            && self.0.iter().any(|candidate| Status::has_cancellation(&candidate.terms));

        let mut base = likeliest.base(salt, has_ending_status || may_repeat_cancellation);
        base.alternatives = others.iter().map(|other| other.base(salt, false)).collect();
        Some(Rebuilt { salt, base })
    }
}

impl Search<'_> {
    /// The effective version and the working copy that some of the policy's entries make. Empty without an edit.
    fn versions(&self, selects: &dyn Fn(Index) -> bool) -> Vec<Candidate> {
        let Self { state, uid, time, .. } = *self;
        let includes = |at: Index| match self.entries.contains(&at) {
            true => selects(at),
            false => state.log.graph().node(at).time <= time,
        };
        let scope = Scope { includes: &includes, ..Scope::now(state) };
        let day = scope.day_at(time);
        let Some(salt) = last_salt(scope, uid) else { return Vec::new() };
        let Some(record) = PolicyRecord::at(scope, uid, day).existing() else { return Vec::new() };

        let working = amendments::on(record.working().event.object(), day);
        let mut effective = amendments::on(&effective::unlabeled(&record), day);
        let cutoff = record.shown_timeline().cutoff(&state.log.origin(), day);
        if let Some(last) = cutoff {
            policy::end_by(&mut effective, last);
        }
        let end = Policy::of(&effective).and_then(|terms| terms.end());
        let is_cut = cutoff.is_some() && cutoff == end;

        vec![
            Candidate { terms: effective, day, uncut: is_cut.then(|| working.clone()), salt },
            Candidate { terms: working, day, uncut: None, salt },
        ]
    }
}

impl Candidate {
    /// The delivered type is unknown. It matters only as far as `is_ended` tells it.
    fn base(&self, salt: Salt, is_ended: bool) -> Base {
        let Self { terms, day, uncut, .. } = self;
        Base::new(salt, Delivered { terms, day: *day, kind: "", is_ended, uncut: uncut.as_ref() })
    }
}

/// The salt of a policy's last edit in a scope. Of concurrent ones, a delivery takes that with the lowest hash.
fn last_salt(scope: Scope<'_>, uid: &str) -> Option<Salt> {
    let graph = scope.state.log.graph();
    let heads = scope.state.calendars.documents().rules(graph).heads(scope.edits(uid));
    let last = heads.into_iter().min_by_key(|at| graph.node(*at).hash)?;
    Some(Salt(graph.body(last)?.salt))
}
