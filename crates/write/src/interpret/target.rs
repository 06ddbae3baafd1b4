//! The event that a change applies to, as it is before the change, and the checks of a request's preconditions.
//!
//! An event has two forms here: a JSON object, and its fields by their paths. An edit sets the field at one path, or removes it
//! with `None`.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::EntryHash;
use fasti_calendar::Kind;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::place::{Place, is_calendar};
use fasti_policy::{self as policy, amendments, marks, parts, text};
use fasti_replication::log::entry::Capacity;
use fasti_replication::replica::Branch;
use fasti_state::State;
use fasti_state::calendars::working_copy::{WorkingCopy, remove_derived};
use fasti_state::rules::effective;
use fasti_state::rules::names::check_uid;
use jiff::civil::Date;

use super::corrections;

/// The event or calendar that a change is about. It need not exist.
pub(crate) struct EditTarget<'a> {
    uid: &'a str,
    fields: Flat,
    /// The working copy. `None` if the event does not exist.
    current: Option<WorkingCopy>,
    /// The log's size limits, which the edited event must meet.
    capacity: Capacity,
    /// The network's day.
    today: Date,
}

/// A change, resolved against its target.
pub(super) enum Resolved {
    /// Edits to the current version.
    Current(FieldEdits),
    /// Edits to an earlier version. `branch` is their position in the history, and `after` is the working copy with these
    /// edits applied, before any merge.
    Concurrent { edits: FieldEdits, branch: Branch, after: Object },
    /// No field changes, but the division into shared and private ones may.
    Reclassify,
    /// The target does not exist, and the change does not create it.
    Absent,
    /// An external system's copy adds nothing. The hashes are the latest edits that the system knows.
    Outdated(Vec<EntryHash>),
}

impl<'a> EditTarget<'a> {
    pub(crate) fn load(state: State<'_>, uid: &'a str) -> Self {
        let fields = state.calendars.visible_fields(state.log.graph(), uid);
        Self {
            uid,
            fields,
            current: state.event(uid),
            capacity: state.log.capacity(),
            today: state.calendars.today(),
        }
    }

    /// Returns a target that treats `event` as the working copy, in place of the stored one.
    pub(crate) fn predicted(
        state: State<'_>,
        uid: &'a str,
        event: &Object,
    ) -> Result<Self, CommandError> {
        let mut content = event.clone();
        remove_derived(&mut content);
        let current = Some(WorkingCopy::new(uid, Some(state.log.office()), event.clone()));
        Ok(Self {
            uid,
            fields: event::flatten(&content)?,
            current,
            capacity: state.log.capacity(),
            today: state.calendars.today(),
        })
    }

    pub(crate) fn uid(&self) -> &'a str {
        self.uid
    }

    /// The visible fields, including private details. Unlike `CalendarState::local_fields`, they lack marks and orphans.
    pub(crate) fn fields(&self) -> &Flat {
        &self.fields
    }

    /// The event as a JSON object, with its derived members. `None` if it does not exist.
    pub(crate) fn current(&self) -> Option<&WorkingCopy> {
        self.current.as_ref()
    }

    pub(crate) fn into_current(self) -> Option<WorkingCopy> {
        self.current
    }

    /// Whether the event has participants before or after the edits. A quick test that may also be true for other events.
    pub(super) fn may_have_participants(&self, edits: &FieldEdits) -> bool {
        self.fields.keys().chain(edits.keys()).any(|path| path.contains(PARTICIPANTS))
    }

    /// The effective version, if it differs from the working copy.
    pub(super) fn effective(&self, state: State<'_>) -> Option<WorkingCopy> {
        effective::of(state, self.current()?).event
    }

    /// Returns the version that calendar apps have: `effective` if there is one, or else the working copy. `None` if the
    /// event does not exist or was removed from its calendar.
    pub(super) fn listed<'b>(
        &'b self,
        effective: Option<&'b WorkingCopy>,
    ) -> Option<&'b WorkingCopy> {
        effective
            .or(self.current())
            .filter(|copy| Place::of(self.uid, copy.event.object()).is_some())
    }

    /// Returns the event, or fails if it does not exist or meet the condition. A calendar counts as an unknown event,
    /// because calendars have requests of their own.
    pub(crate) fn existing(&self, condition: &Condition) -> Result<&WorkingCopy, CommandError> {
        let current = if is_calendar(self.uid) { None } else { self.current() };
        let current = current.ok_or_else(|| CommandError::UnknownEvent(self.uid.to_owned()))?;
        check_condition(condition, Some(current))?;
        Ok(current)
    }

    /// The edits that make the target equal to an event.
    pub(super) fn replace_with(
        &self,
        mut event: Object,
        condition: &Condition,
    ) -> Result<FieldEdits, CommandError> {
        let uid = self.uid;
        check_uid(uid)?;
        if let Some(other) = event.get("uid").filter(|other| *other != uid) {
            return Err(invalid(
                "uid",
                format!("the event's uid is {other}, but the request is for {uid:?}"),
            ));
        }
        check_condition(condition, self.current())?;

        remove_derived(&mut event);
        event.entry("@type").or_insert(Kind::Event.name().into());
        let wanted = event::flatten(&event)?;

        let mut edits = event::replace_owned(&self.fields, wanted);
        self.keep_hidden_values(&mut edits);
        Ok(edits)
    }

    /// Spares the stored values that the editor could not see, unless the save changes what hides them.
    ///
    /// Denver sets `budget` to 300 while Boston sets `budget/meals`. Only the nested field shows, so an unchanged save lacks the
    /// 300. That must not settle the conflict.
    fn keep_hidden_values(&self, edits: &mut FieldEdits) {
        let is_hidden_by_unchanged = |path: &&String| {
            let prefix = format!("{path}/");
            let mut nested = marks::under(&self.fields, &prefix).peekable();
            nested.peek().is_some() && nested.all(|field| !edits.contains_key(field))
        };
        let removed = edits.iter().filter(|(_, leaf)| leaf.is_none()).map(|(path, _)| path);
        let hidden: Vec<String> = removed.filter(is_hidden_by_unchanged).cloned().collect();

        for path in hidden {
            edits.remove(&path);
        }
    }

    /// Adds the edits that keep a policy's duplicated values consistent: its first and last day with the event's schedule,
    /// and its text with the copy in the payload. It also opens sign-off requests. Edits of other events are returned
    /// unchanged.
    pub(super) fn complete(&self, mut edits: FieldEdits) -> Result<FieldEdits, CommandError> {
        let Some(current) = self.current().filter(|copy| copy.event.policy().is_some()) else {
            return Ok(edits);
        };
        if fasti_calendar::ical::is_always_free(current.event.object()) {
            // An exported file has this value whatever is stored.
            let free = Some(event::Leaf::Text("free".into()));
            edits.retain(|path, leaf| path != "freeBusyStatus" || *leaf != free);
        }

        text::complete_edits(&self.fields, &mut edits);
        text::fit(&self.fields, &mut edits, self.capacity.bytes);

        let fields = event::edited(self.fields.clone(), &edits);
        let patch = policy::complete_edit(current.event.object(), &event::unflatten(&fields))?;
        for (path, leaf) in event::merge_patch(&fields, &patch)? {
            if self.fields.get(&path) == leaf.as_ref() {
                edits.remove(&path);
            } else {
                edits.insert(path, leaf);
            }
        }
        self.open_requests(&mut edits);
        Ok(edits)
    }

    /// Adds the sign-off requests that edits of an existing policy open.
    pub(super) fn open_requests(&self, edits: &mut FieldEdits) {
        if self.current.is_some() {
            amendments::open_requests(&self.fields, edits);
        }
    }

    /// Directs each edit of a term to the *period* that supplies its value today: the original terms, or an amendment.
    ///
    /// For example, if an amendment raised a limit last month, an edit of the limit changes that amendment.
    pub(super) fn correct(&self, state: State<'_>, mut edits: FieldEdits) -> FieldEdits {
        let Some(copy) = self.current() else { return edits };
        let before = copy.event.object();
        let after = event::unflatten(&event::edited(self.fields.clone(), &edits));
        let first = policy::new_first_day(before, &after);

        let is_proposal = edits.contains_key(marks::REVIEW_PATH);
        let delay =
            first.and_then(|first| corrections::delay(state, self.uid, before, first, is_proposal));
        if let Some(delay) = delay {
            delay.redirect(state.log.levels().active(), &edits.clone(), &mut edits);
        }
        amendments::correct(&amendments::correctable(before, first, self.today), edits, self.today)
    }

    /// The result of these edits, if it is valid.
    pub(crate) fn after(&self, edits: &FieldEdits) -> Result<Object, CommandError> {
        let mut fields = Vec::from_iter(event::each_edited(&self.fields, edits));
        fields.retain(|(path, _)| *path != marks::REVIEW_PATH);
        fields.sort_by_key(|(path, _)| *path);

        let object = event::unflatten(fields.iter().copied());
        if !is_calendar(self.uid) {
            event::validate(&object, self.current().map(|copy| copy.event.object()))?;
        }
        event::check_size(&fields, &self.fields, self.capacity)?;
        Ok(object)
    }
}

/// Refuses a direct edit of a *part*: an event that is derived from a policy, such as its meeting or a deadline. Parts
/// change only with the policy.
pub(crate) fn check_not_part(state: State<'_>, uid: &str) -> Result<(), CommandError> {
    if !parts::is_part(uid) {
        return Ok(());
    }
    Err(match effective::source(state.calendars, uid) {
        source if source == uid => {
            invalid("uid", format!("UIDs that begin with {:?} are reserved", parts::UID_PREFIX))
        }
        source => CommandError::NotAllowed(format!(
            "this meeting or deadline is set by policy {:?}; edit the policy to change it",
            policy::candidate_id(&source).unwrap_or(&source)
        )),
    })
}

pub(crate) fn check_condition(
    condition: &Condition,
    current: Option<&WorkingCopy>,
) -> Result<(), CommandError> {
    let etag = current.map(|copy| &copy.etag);
    if condition.holds(etag) {
        Ok(())
    } else {
        Err(CommandError::Precondition { now: etag.cloned() })
    }
}
