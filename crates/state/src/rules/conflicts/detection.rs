//! Updates an event's conflict hints after a change.
//!
//! - A field is *contested* if concurrent edits have left it with several values.
//! - An amendment's fields are stored under paths of their own.
//!
//! [`Detector`] has one method for each kind of hint. This runs after every change, and a search reads the event's history, so
//! the methods first rule out a conflict by cheap tests, and otherwise replace the stored hints of their kind with those found.

use std::collections::BTreeSet;

use fasti_events::merge::Shape;
use fasti_events::merge::stored::lines;
use fasti_events::overrides::OVERRIDES;
use fasti_events::parsed::Event;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, DURATION, RULES, START};
use fasti_events::{event, privacy, responses};
use fasti_policy::{self as policy, days};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::updates::{Update, replace};
use super::{WHOLE_SERIES, cancellations, nested, outdated, splits};
use crate::State;
use crate::calendars::conflicts::ConflictHint;
use crate::calendars::documents::{Changed, edit_of, times, undecided};
use crate::rules::adoption::Scope;
use crate::rules::history;

/// The fields that a merge can derive from a policy's days.
const DERIVED: [&str; 3] = [START, DURATION, RULES];

/// The hints that a change to an event may set or clear, with their new values. `event` is the result of the change.
pub(crate) fn detect(
    state: State<'_>,
    uid: &str,
    changed: &Changed,
    event: Option<&Event>,
) -> Vec<Update> {
    let stored = state.calendars.conflicts().hints_of(uid).collect();
    let detector = Detector { state, uid, changed, event, stored };

    let mut updates = vec![(ConflictHint::Canceled, detector.is_cancellation_contested())];
    updates.extend(detector.schedules());
    updates.extend(detector.guests());
    updates.extend(detector.overwritten_values());
    updates.extend(detector.outdated_amendments());
    updates.extend(detector.nested_values());
    updates.extend(detector.split());
    updates.extend(detector.fields());
    updates.extend(detector.orphans());
    updates
}

/// One event after a change.
struct Detector<'a> {
    state: State<'a>,
    uid: &'a str,
    changed: &'a Changed,
    /// `None` if the event does not exist after the change.
    event: Option<&'a Event>,
    /// The event's hints from before the change.
    stored: Vec<ConflictHint>,
}

impl Detector<'_> {
    /// Whether the event is canceled, and an edit other than a response is concurrent with the cancellation.
    fn is_cancellation_contested(&self) -> bool {
        let Self { state, uid, changed, .. } = *self;
        if !self.event.is_some_and(|event| Status::has_cancellation(event.object())) {
            return false;
        }
        let cancellations = cancellations(state, uid);
        if cancellations.is_empty() {
            return false;
        }

        let contests = |at: &Index| {
            state.log.is_concurrent(*at, &cancellations) && !is_response(state.log, *at)
        };
        // Only a new status can end the conflict, or make earlier edits relevant.
        if self.may_have_changed(|path| Status::FIELDS.contains(&path)) {
            return history::edits(state, uid).iter().any(contests);
        }
        state.calendars.conflicts().has(uid, &ConflictHint::Canceled)
            || changed.by.iter().any(contests)
    }

    /// Times that no office wrote, and occurrences that were dropped and edited concurrently.
    fn schedules(&self) -> Vec<Update> {
        let Self { uid, event, .. } = *self;
        let State { log, calendars } = self.state;
        let is_edited = self.may_have_changed(times::is_relevant);
        if !is_edited && !self.is_policy() {
            return Vec::new();
        }

        let old = self
            .stored_hints(|hint| matches!(hint, ConflictHint::Time(_) | ConflictHint::Dropped(_)));
        let may_begin = || is_edited && self.may_have_rival_schedules();
        let mut new = Vec::new();
        if !old.is_empty() || may_begin() {
            new = calendars.documents().schedule(log.graph(), uid).hints();
        }

        // A policy stores its days twice, as terms and as calendar fields. A difference between them is a conflict too.
        if event.is_some_and(|event| !event.is_canceled() && days::disagree(uid, event.object())) {
            new.push(ConflictHint::Time(WHOLE_SERIES.to_owned()));
        }
        replace(old, new)
    }

    /// Whether the schedule may have concurrent edits, from this change or from earlier ones.
    fn may_have_rival_schedules(&self) -> bool {
        if self.changed.is_concurrent {
            return true;
        }
        let graph = self.state.log.graph();
        let documents = self.state.calendars.documents();
        let has_one_entry = documents.extent(self.uid).is_some_and(|extent| extent.count == 1);
        if has_one_entry {
            return false;
        }

        let is_about_time = |hint: &ConflictHint| matches!(hint, ConflictHint::Field(path) if times::is_relevant(path));
        let has_field_conflict = self.stored.iter().any(is_about_time);
        let has_derived_values = self.is_policy()
            && DERIVED.iter().any(|path| documents.values(graph, self.uid, path).len() > 1);
        has_field_conflict || has_derived_values || documents.hides_schedule(graph, self.uid)
    }

    /// Participants that were removed and edited concurrently.
    fn guests(&self) -> Vec<Update> {
        if !self.may_have_changed(|path| path.starts_with("participants/") || path == "privacy") {
            return Vec::new();
        }

        let old = self.stored_hints(|hint| matches!(hint, ConflictHint::Guest(_)));
        let removed =
            self.state.calendars.documents().removed_guests(self.state.log.graph(), self.uid);
        replace(old, removed.into_iter().map(|guest| ConflictHint::Guest(guest.path)).collect())
    }

    /// Whether the change can turn a clear, or another replaced value, into a conflict. Only a concurrent edit or a change of privacy
    /// can, so other edits read no history.
    fn may_reveal_clear(&self) -> bool {
        if !self.changed.is_concurrent && !self.changed.has_privacy() {
            return false;
        }
        let State { log, calendars } = self.state;
        calendars.documents().may_have_replaced_values(log.graph(), self.uid)
    }

    /// Values that an edit replaced without deciding against them.
    fn overwritten_values(&self) -> Vec<Update> {
        let Self { uid, changed, .. } = *self;
        let State { log, calendars } = self.state;
        let old = self.stored_hints(|hint| matches!(hint, ConflictHint::Overwritten(_)));

        // A concurrent edit can bring back a removed amendment with the conflicts within it, collide with a cleared term,
        // or make a text differ from its rival again.
        let is_relevant = |path: &str| {
            let is_term = policy::candidate_id(uid).is_some() && policy::marks::is_clearable(path);
            is_term || is_in_amendment(path) || Shape::of(path).is_some()
        };
        let documents = calendars.documents();
        let writes_concurrently = changed.is_concurrent && self.may_have_changed(is_relevant);
        let may_collide = writes_concurrently || self.may_reveal_clear();
        if old.is_empty() && !changed.overwrites && !may_collide {
            return Vec::new();
        }

        let visible = policy::marks::visible(calendars.shared_fields(log.graph(), uid));
        let edits = documents.edits(log.graph(), uid);
        let mut paths = undecided::paths(&edits);
        paths.extend(edits.overwritten().into_keys());
        // A removed amendment has no conflicts.
        paths.retain(|path| {
            !is_in_amendment(path)
                || visible.contains_key(path)
                || history::is_cleared(self.state, uid, path, &|_| true)
        });
        if documents.hidden_details(log.graph(), uid).is_some() {
            paths.retain(|path| privacy::is_shared(path));
        }
        replace(old, paths.into_iter().map(ConflictHint::Overwritten).collect())
    }

    /// Amendments that undo a change to the terms before them.
    fn outdated_amendments(&self) -> Vec<Update> {
        let old = self.stored_hints(|hint| matches!(hint, ConflictHint::Outdated(_)));
        let found = match self.event {
            Some(event) => outdated::in_content(self.scope(), self.uid, event.object()),
            None => Vec::new(),
        };
        replace(old, found.iter().map(|found| ConflictHint::Outdated(found.path())).collect())
    }

    /// Values whose versions conflict whole, such as a plain value and an object.
    fn nested_values(&self) -> Vec<Update> {
        let old = self.stored_hints(|hint| matches!(hint, ConflictHint::Nested(_)));
        replace(old, nested::hints(self.scope(), self.uid, self.changed, &self.stored))
    }

    /// A split of the series ("this and following") that is concurrent with an edit.
    fn split(&self) -> Option<Update> {
        let Self { state, uid, changed, .. } = *self;
        let is_split = || {
            let paths = state.calendars.documents().paths(state.log.graph(), uid);
            paths.iter().any(|path| time_fields::is_split_link(path))
        };
        let may_begin = changed.is_concurrent && is_split();
        if !may_begin && !self.stored.contains(&ConflictHint::Split) {
            return None;
        }
        Some((ConflictHint::Split, splits::is_open(state, uid)))
    }

    /// Fields whose concurrent values differ.
    fn fields(&self) -> Vec<Update> {
        let contested =
            self.state.calendars.documents().contested(self.state.log.graph(), self.uid);
        let mut paths = self.paths_to_check(&contested);

        let mut updates = Vec::new();
        if paths.iter().any(|path| is_in_amendment(path)) {
            updates = self.removed_amendments(&mut paths);
        }

        for path in paths {
            // Preserved iCalendar lines are formatting, which users should not be asked about.
            if event::is_kept(&path) {
                continue;
            }
            let is_set = contested.contains(&path) && self.has_different_values(&path);
            // An event without hints has none to clear.
            if is_set || !self.stored.is_empty() {
                updates.push((ConflictHint::Field(path), is_set));
            }
        }
        updates
    }

    /// The fields that can gain or lose a hint through the change.
    fn paths_to_check(&self, contested: &BTreeSet<String>) -> BTreeSet<String> {
        let changed = self.changed;
        let mut paths = BTreeSet::new();

        for path in &changed.paths {
            if !self.stored.is_empty() || contested.contains(path) || is_in_amendment(path) {
                paths.insert(path.clone());
            }
        }
        if changed.is_rebuilt || changed.has_privacy() {
            paths.extend(self.state.calendars.documents().paths(self.state.log.graph(), self.uid));
        }

        // A field that the change did not write can still begin or cease to merge.
        paths.extend(contested.iter().filter(|path| depends_on_others(path)).cloned());
        for hint in &self.stored {
            let ConflictHint::Field(path) = hint else { continue };
            if changed.is_rebuilt || depends_on_others(path) {
                paths.insert(path.clone());
            }
        }
        paths
    }

    /// Sets hints for the contested removals of amendments. Removing an amendment ends the conflicts within it, so this also clears the
    /// hints of its fields, and takes those fields out of `paths`.
    fn removed_amendments(&self, paths: &mut BTreeSet<String>) -> Vec<Update> {
        let fields = self.state.calendars.shared_fields(self.state.log.graph(), self.uid);
        let contested_days = policy::marks::contested(&fields);
        let visible = policy::marks::visible(fields);

        let is_hidden = |path: &String| is_in_amendment(path) && !visible.contains_key(path);
        paths.retain(|path| !is_hidden(path));

        let old =
            self.stored_hints(|hint| matches!(hint, ConflictHint::Field(path) if is_hidden(path)));
        let new = contested_days.into_iter().map(|day| {
            ConflictHint::Field(policy::amendments::path_in(day, policy::marks::REMOVED))
        });
        replace(old, new.collect())
    }

    fn has_different_values(&self, path: &str) -> bool {
        let values =
            self.state.calendars.documents().values(self.state.log.graph(), self.uid, path);
        values.windows(2).any(|pair| pair[0].leaf != pair[1].leaf)
    }

    /// Overrides of occurrences that the series no longer has.
    fn orphans(&self) -> Vec<Update> {
        let Self { uid, changed, .. } = *self;
        let State { log, calendars } = self.state;
        let old = self.stored_hints(|hint| matches!(hint, ConflictHint::Orphan(_)));
        let Some(event) = self.event else { return replace(old, Vec::new()) };

        let may_have_orphans = !old.is_empty()
            || changed.paths.iter().any(|path| path.starts_with(OVERRIDES))
            || event.schedule().has_rules()
            || event.schedule().has_overrides();
        if !may_have_orphans || calendars.private().is_secret(uid) {
            return replace(old, Vec::new());
        }

        let mut fields = calendars.local_fields(log.graph(), uid);
        // A response to an occurrence that no longer exists needs no decision.
        fields.retain(|path, _| !responses::is_response(path));
        let lost_ids = fasti_calendar::lost(&event::unflatten(&fields));
        replace(old, lost_ids.into_iter().map(ConflictHint::Orphan).collect())
    }

    /// Whether the change may have written one of the selected fields.
    fn may_have_changed(&self, selects: impl Fn(&str) -> bool) -> bool {
        self.changed.is_rebuilt || self.changed.paths.iter().any(|path| selects(path))
    }

    fn stored_hints(&self, selects: impl Fn(&ConflictHint) -> bool) -> Vec<ConflictHint> {
        self.stored.iter().filter(|hint| selects(hint)).cloned().collect()
    }

    fn is_policy(&self) -> bool {
        self.event.is_some_and(|event| event.policy().is_some())
    }

    fn scope(&self) -> Scope<'_> {
        Scope::now(self.state)
    }
}

/// Whether an entry is an edit that changes only attendees' responses.
fn is_response(log: &Replica, at: Index) -> bool {
    let Some(edit) = edit_of(log.graph(), at) else { return false };
    edit.fields.iter().all(|(path, _)| responses::is_response(path))
}

/// Whether other fields decide if this one's values merge.
fn depends_on_others(path: &str) -> bool {
    DERIVED.contains(&path) || lines::is_mergeable(path) || path.starts_with("participants/")
}

fn is_in_amendment(path: &str) -> bool {
    path.starts_with(event::AMENDMENTS)
}
