//! Divides a change among the three layers of an event, according to the user's role in it.
//!
//! | Layer | Content | Stored in |
//! |---|---|---|
//! | Shared | The fields that are the same for all users, such as the title and time | The log |
//! | Responses | Each attendee's answer to the invitation | The log |
//! | Personal | One user's own values, such as reminders | This node only |
//!
//! A calendar app always uploads the whole event. This module compares the upload with the version that the app was given,
//! to find which layers the user changed. For example, an attendee who accepts and sets a reminder changes a response and
//! personal data, but no shared field.
//!
//! A user has one of four roles in an event. In an app, normally only the first two can change its shared layer:
//!
//! | Role | The user |
//! |---|---|
//! | Organizer | Organizes or created it |
//! | Colleague | Did not create it, and it has no attendees |
//! | Attendee | Is invited to another person's meeting |
//! | Bystander | Is not invited to another person's meeting |
//!
//! Apps have the `listed` version. It is the effective version if that differs from the stored event. A deleted event has no
//! listed version.

use fasti_base::error::{CollectionError, CommandError, Condition, Object, invalid};
use fasti_base::person::User;
use fasti_calendar::ical;
use fasti_events::event::{FieldEdits, replace_members};
use fasti_events::meeting::has_participants;
use fasti_events::participant::PARTICIPANTS;
use fasti_events::personal::{Aspect, ETAG_SEPARATOR, Personal};
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, Place, REMOVED, content};
use fasti_events::status::Status;
use fasti_events::timing;
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::meetings::{self, Role};
use fasti_state::rules::{policies, room_status};
use serde_json::Value;

use super::change::Change;
use super::personal::{self, WithoutPersonalData};
use super::target::{EditTarget, check_condition};
use super::{attendee, others, seen};

/// A change, by layer.
pub(super) struct Layers<'a> {
    pub(super) replicated: Replicated<'a>,
    /// The user's new personal data, if it changes.
    pub(super) personal: Option<Personal>,
}

/// The part of a change that goes to the log.
pub(super) enum Replicated<'a> {
    /// An edit of the shared layer, and its precondition on the shared ETag. `rules::staff` decides who may make it.
    Shared(Change<'a>, Condition),
    /// Edits of one attendee's responses, whose precondition has already been checked. They are empty if the change affects
    /// at most personal data.
    Responses(FieldEdits),
}

/// Divides one user's change, and collects their new personal data.
struct Divider<'a> {
    state: State<'a>,
    target: &'a EditTarget<'a>,
    user: &'a User,
    /// The user's personal data about the event. It starts as the stored data, and the methods update it.
    personal: Personal,
    /// The request's precondition, with only the shared part of each ETag.
    condition: Condition,
}

/// What an app's save of an existing event is compared with.
struct SavedOver {
    /// The version that the app was given, without personal data.
    shown: Object,
    /// Whether the app saves the event under its present calendar and resource name. False for a move.
    is_in_place: bool,
    /// Whether an ETag proves that the app has the latest version.
    is_current: bool,
    /// False if the save has only single occurrences of a series.
    is_whole: bool,
}

/// The part that a user plays in one save.
struct Saver {
    role: Role,
    /// Whether the meeting does not list the user yet, and the save adds them as an attendee.
    joins: bool,
    /// Whether an attendee's app saves a revision that an outside organizer mailed to them. It changes the shared layer.
    relays_update: bool,
}

/// Divides a change among the layers.
///
/// `user` is `None` for an actor that is no user, such as a program with the node's token. It has no personal data, so its
/// personal values go to the shared layer, where they are the defaults for all users.
pub(super) fn divide<'a>(
    state: State<'_>,
    target: &EditTarget<'_>,
    user: Option<&User>,
    change: Change<'a>,
    condition: &Condition,
) -> Result<Layers<'a>, CommandError> {
    let Some(user) = user else {
        let replicated = divide_without_user(target, change, condition)?;
        return Ok(Layers { replicated, personal: None });
    };

    let stored = state.calendars.people().personal(target.uid(), user);
    let is_from_app = matches!(change, Change::Upload { .. });
    let condition = shared_condition(condition, &stored, is_from_app);
    let mut divider = Divider { state, target, user, personal: stored.clone(), condition };
    let replicated = divider.divide(change)?;

    let personal = (divider.personal != stored).then_some(divider.personal);
    Ok(Layers { replicated, personal })
}

fn divide_without_user<'a>(
    target: &EditTarget<'_>,
    mut change: Change<'a>,
    condition: &Condition,
) -> Result<Replicated<'a>, CommandError> {
    if let Change::Respond(reply) = &change {
        target.existing(condition)?;
        return Ok(Replicated::Responses(attendee::respond(target, reply)?));
    }

    // The app may lack the latest responses, so those who were already invited keep their stored ones.
    if let Change::Upload { event, merges_responses: true, .. } = &mut change
        && let Some(current) = target.current()
    {
        others::keep(current.event.object(), event, &|_, was_invited| was_invited)?;
    }
    Ok(Replicated::Shared(change, condition.clone()))
}

impl Replicated<'_> {
    /// For a change that affects at most personal data.
    fn nothing() -> Self {
        Self::Responses(FieldEdits::new())
    }
}

impl Divider<'_> {
    /// Moves the change's personal values into `self.personal`, and returns the rest.
    fn divide<'a>(&mut self, change: Change<'a>) -> Result<Replicated<'a>, CommandError> {
        let target = self.target;
        let current = target.current().map(|copy| copy.event.object());
        let change = match change {
            Change::Respond(reply) => {
                target.existing(&self.condition)?;
                return Ok(Replicated::Responses(attendee::respond(target, &reply)?));
            }
            Change::Upload { event, place, merges_responses } => {
                return self.upload(event, place, merges_responses);
            }
            Change::Remove => return self.remove(),
            Change::Replace(event) => Change::Replace(self.split(event, current).shared),
            Change::ReplaceFromFile(event) => {
                Change::ReplaceFromFile(self.split(event, current).shared)
            }
            Change::Patch(mut patch) => {
                if let Some(current) = current {
                    let had_members = !patch.is_empty();
                    let aspects = self.personal_aspects(Some(current));
                    patch = personal::split_patch(patch, current, aspects, &mut self.personal)?;
                    let is_only_personal = had_members && patch.is_empty();
                    if is_only_personal && self.holds_for_any_version() {
                        return Ok(Replicated::nothing());
                    }
                }
                Change::Patch(patch)
            }
            Change::Calendar(Some(mut patch)) if self.calendar_exists() => {
                let had_settings =
                    personal::split_settings(&mut patch, current, &mut self.personal)?;
                if had_settings && patch.is_empty() {
                    return Ok(Replicated::nothing());
                }
                Change::Calendar(Some(patch))
            }
            // The calendar is created or deleted, so the user's settings for it start over.
            Change::Calendar(patch) => {
                self.personal = Personal::default();
                Change::Calendar(patch)
            }
            other => other,
        };
        Ok(Replicated::Shared(change, self.condition.clone()))
    }

    /// Moves a whole event's personal values into `self.personal`. `current` is `None` for a new event.
    fn split(&mut self, event: Object, current: Option<&Object>) -> WithoutPersonalData {
        let aspects = self.personal_aspects(current);
        personal::split(event, current, aspects, &mut self.personal)
    }

    /// The aspects that the user sets only for themselves. Other offices need the shared availability for free/busy.
    fn personal_aspects(&self, current: Option<&Object>) -> &'static [Aspect] {
        let Some(current) = current else { return &[Aspect::Reminders, Aspect::Bookkeeping] };
        // A personal value would hide the shared one from the user, so it stays personal until they change it back.
        let has_own_availability = self.personal.aspects.contains_key(&Aspect::Availability);
        if self.is_own_appointment(current) && !has_own_availability {
            &[Aspect::Reminders, Aspect::Color, Aspect::Bookkeeping]
        } else {
            &Aspect::COMMON
        }
    }

    /// Whether the event takes only this user's time, and their edits of it need no approval.
    fn is_own_appointment(&self, event: &Object) -> bool {
        let Self { state, target, user, .. } = *self;
        let is_policy = target.current().is_some_and(|copy| copy.event.policy().is_some());
        if is_policy || has_participants(event) {
            return false;
        }
        let is_own = state.calendars.people().of(target.uid()).belongs_to(user);
        is_own && !policies::has_approvals(state.calendars, target.uid())
    }

    /// Divides an app's save according to the user's role in the event.
    fn upload<'a>(
        &mut self,
        mut event: Object,
        place: Place,
        merges_responses: bool,
    ) -> Result<Replicated<'a>, CommandError> {
        let Self { state, target, .. } = *self;
        let effective = target.effective(state);
        let Some(listed) = target.listed(effective.as_ref()) else {
            // The save creates the event, or brings back a deleted one.
            self.check_restoration()?;
            self.personal = Personal::default();
            let event = self.split(event, None).shared;
            let upload = Change::Upload { event, place, merges_responses };
            return Ok(Replicated::Shared(upload, self.condition.clone()));
        };
        self.check_listed(listed)?;

        let stored = listed.event.object();
        let base = self.saved_over(listed, &event, &place);
        let shown = &base.shown;
        let saver = self.saver(listed, shown, &event);

        if saver.role == Role::Attendee
            && base.is_whole
            && meetings::is_saved_invitation(state, target.uid(), stored)
        {
            self.split_invitation(shown, &mut event, &saver);
        }
        if saver.role == Role::Bystander {
            attendee::check_uninvited(shown, &event)?;
        }
        if matches!(saver.role, Role::Attendee | Role::Bystander) && !saver.relays_update {
            return self.responses_in(event, &base, &saver).map(Replicated::Responses);
        }

        // The save may change the shared layer. Take out the user's own values, and other users' responses.
        let WithoutPersonalData { shared: mut event, has_personal_change } =
            self.split(event, Some(shown));
        self.personal.aspects.remove(&Aspect::Labels);
        self.keep_others_responses(&mut event, &base, &saver, merges_responses)?;

        // Apps write unchanged values in their own way, which must not count as an edit.
        let is_official = listed.event.policy().is_some()
            || policies::has_approvals(state.calendars, target.uid());
        if is_official || has_personal_change || has_participants(stored) {
            timing::keep_wording(shown, &mut event);
        }
        if base.is_in_place {
            if personal::is_only_rewritten(shown, &event, has_personal_change, is_official) {
                return Ok(Replicated::nothing());
            }
            if effective.is_some() && !has_personal_change {
                self.refuse_edited_labels(shown, &event)?;
            }
        }

        // `check_listed` has checked the precondition.
        Ok(Replicated::Shared(Change::Upload { event, place, merges_responses }, Condition::Always))
    }

    fn saver(&self, listed: &WorkingCopy, shown: &Object, saved: &Object) -> Saver {
        let Self { state, target, user, .. } = *self;
        let uid = target.uid();
        let stored = listed.event.object();

        let joins = meetings::joins(state, uid, stored, saved, user);
        let role = match meetings::role(state, uid, stored, user) {
            _ if joins => Role::Attendee,
            // A policy belongs to no one user, even if it has attendees. `rules::staff` decides who may edit it.
            Role::Bystander if listed.event.policy().is_some() => Role::Colleague,
            role => role,
        };
        let relays_update = role == Role::Attendee
            && meetings::is_external(state, uid, stored)
            && attendee::is_organizers_update(shown, saved);
        Saver { role, joins, relays_update }
    }

    /// Restores the stored responses that this save cannot set, and refuses a deliberate answer for such an attendee.
    fn keep_others_responses(
        &self,
        saved: &mut Object,
        base: &SavedOver,
        saver: &Saver,
        merges_responses: bool,
    ) -> Result<(), CommandError> {
        let Self { state, user, .. } = *self;
        let is_kept = |address: &str, was_invited: bool| {
            let may_be_outdated = merges_responses && was_invited && !user.has_address(address);
            meetings::is_colleague(state, user, address) || may_be_outdated
        };

        // The responses to a moved series are reset, and its occurrences have new IDs.
        if !saver.relays_update && timing::is_same_time(&base.shown, saved, None) {
            others::check_upload(&base.shown, saved, base.is_current, &is_kept)?;
        }
        others::keep(&base.shown, saved, &is_kept)
    }

    fn saved_over(&self, listed: &WorkingCopy, saved: &Object, place: &Place) -> SavedOver {
        let Self { state, target, .. } = *self;
        let uid = target.uid();
        let stored = listed.event.object();

        let mut shown = content(stored);
        room_status::notes(state, uid, &listed.event, None).set_location(&mut shown);
        let shown = ical::as_read(&shown);

        SavedOver {
            is_in_place: Place::of(uid, stored).as_ref() == Some(place)
                || state.calendars.projection().uid_at(place).as_deref() == Some(uid),
            is_current: matches!(self.condition, Condition::Matches(_)),
            is_whole: !saved.contains_key("recurrenceId") || shown.contains_key("recurrenceId"),
            shown,
        }
    }

    /// Prepares an attendee's save of an invitation that an outside organizer mailed to several users.
    ///
    /// Each recipient's copy may list only that recipient, and have their own link for joining. This therefore adds the
    /// other users back to `saved`, and stores its details as personal data. The details are shared only if the save is an
    /// organizer's update, and comes from the user to whom the event belongs.
    fn split_invitation(&mut self, shown: &Object, saved: &mut Object, saver: &Saver) {
        let Self { state, target, user, .. } = *self;
        attendee::add_missing(shown, saved, |address| meetings::is_user(state, address));
        if saver.relays_update && state.calendars.people().of(target.uid()).belongs_to(user) {
            self.personal.aspects.remove(&Aspect::Details);
        } else {
            personal::split_aspect(Aspect::Details, saved, shown, &mut self.personal);
        }
    }

    /// Returns the response edits in the save of a user who can only respond and keep personal data, and updates that data.
    /// If the user joins the meeting, the edits also add them as an attendee.
    fn responses_in(
        &mut self,
        mut saved: Object,
        base: &SavedOver,
        saver: &Saver,
    ) -> Result<FieldEdits, CommandError> {
        let Self { target, user, .. } = *self;
        let shown = &base.shown;

        let mut edits = FieldEdits::new();
        if saver.joins {
            let mut joined = shown.clone();
            attendee::add_missing(&saved, &mut joined, |address| user.has_address(address));
            edits = replace_members(&[PARTICIPANTS].into(), shown, &joined)?;
            saved.shift_remove(PARTICIPANTS);
        }
        edits.extend(attendee::upload(target, user, shown, &saved, &mut self.personal)?);

        if base.is_whole {
            // An app that answers a mailed invitation may also save the mail's older responses.
            let is_other = |address: &str, _| !user.has_address(address);
            others::check_upload(shown, &saved, base.is_current && edits.is_empty(), &is_other)?;
        }
        if !base.is_in_place && edits.is_empty() {
            return Err(CollectionError::OrganizerOnly("move it to another calendar").into());
        }

        if base.is_whole {
            let mut shared = self.split(saved, Some(shown)).shared;
            personal::split_aspect(Aspect::Labels, &mut shared, shown, &mut self.personal);
        }
        Ok(edits)
    }

    /// An app cannot show a warning, so a save that only edits labels and notes must fail.
    fn refuse_edited_labels(&self, shown: &Object, saved: &Object) -> Result<(), CommandError> {
        if let Some(copy) = self.target.current()
            && let Some(restored) = seen::with_additions(shown, saved, copy.event.object())
            && personal::is_only_rewritten(shown, &restored, true, true)
        {
            return Err(invalid("description", "Fasti's labels and notes cannot be edited"));
        }
        Ok(())
    }

    /// Refuses the save of a deleted meeting by an attendee or an uninvited user, unless it is an outsider's invitation
    /// that a user saved. A late response must not bring the meeting back (RFC 5546, section 2.1.5).
    fn check_restoration(&self) -> Result<(), CollectionError> {
        let Self { state, target, user, .. } = *self;
        let Some(copy) = target.current().filter(|copy| copy.event.policy().is_none()) else {
            return Ok(());
        };
        let uid = target.uid();
        let event = copy.event.object();
        match meetings::role(state, uid, event, user) {
            Role::Attendee | Role::Bystander
                if !meetings::is_saved_invitation(state, uid, event) =>
            {
                Err(CollectionError::OrganizerOnly("restore it after its deletion"))
            }
            _ => Ok(()),
        }
    }

    /// Divides a deletion. An organizer or a colleague removes the event for everyone. An attendee only declines it (RFC
    /// 6638, section 3.2.2.4) and hides it from their own calendar. Both attendees and uninvited users can hide a canceled
    /// meeting.
    fn remove<'a>(&mut self) -> Result<Replicated<'a>, CommandError> {
        let Self { state, target, user, .. } = *self;
        let effective = target.effective(state);
        let removal = Replicated::Shared(Change::Remove, self.condition.clone());
        let Some(listed) = target.listed(effective.as_ref()) else { return Ok(removal) };
        let event = listed.event.object();
        match meetings::role(state, target.uid(), event, user) {
            Role::Organizer | Role::Colleague => Ok(removal),
            _ if Status::of(event) == Status::Canceled => {
                self.check_listed(listed)?;
                self.personal.is_deleted = true;
                Ok(Replicated::nothing())
            }
            Role::Bystander => Err(CollectionError::OrganizerOnly("delete it").into()),
            Role::Attendee => {
                self.check_listed(listed)?;
                self.personal.is_deleted = true;
                Ok(Replicated::Responses(attendee::decline_all(target, user)))
            }
        }
    }

    /// Checks the precondition against the version that apps have. An invitation that this user deleted counts as absent.
    fn check_listed(&self, listed: &WorkingCopy) -> Result<(), CommandError> {
        let is_hidden = self.personal.hides(listed.event.object(), &self.user.addresses);
        check_condition(&self.condition, if is_hidden { None } else { Some(listed) })
    }

    /// Whether the precondition holds for the working copy or for the effective version.
    fn holds_for_any_version(&self) -> bool {
        let effective = || self.target.effective(self.state);
        self.target.existing(&self.condition).is_ok()
            || effective().is_some_and(|copy| self.condition.holds(Some(&copy.etag)))
    }

    /// A calendar also exists without properties, if it has events.
    fn calendar_exists(&self) -> bool {
        let id = self.target.uid().strip_prefix(CALENDAR_UIDS).unwrap_or_default();
        let is_live =
            |copy: &WorkingCopy| copy.event.object().get(REMOVED) != Some(&Value::Bool(true));
        self.target.current().is_some_and(is_live)
            || id == DEFAULT_CALENDAR
            || !self.state.calendars.projection().events_in(id, 1).is_empty()
    }
}

/// Returns the precondition on the shared layer.
///
/// A user's ETag can have a shared part and a personal part. This keeps the shared part of each ETag whose personal part is
/// current, and drops the other ETags, so that they cannot match.
///
/// An app uploads the whole event, so its ETag must have the personal part. Other clients may use a shared ETag.
fn shared_condition(condition: &Condition, personal: &Personal, is_from_app: bool) -> Condition {
    let Condition::Matches(etags) = condition else { return condition.clone() };
    let shared_part = |etag: &String| {
        let shared = etag.split(ETAG_SEPARATOR).next()?;
        let is_current = personal.etag(shared) == *etag;
        let is_allowed_alone = !is_from_app && shared == etag;
        (is_current || is_allowed_alone).then(|| shared.to_owned())
    };
    Condition::Matches(etags.iter().filter_map(shared_part).collect())
}
