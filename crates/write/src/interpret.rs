//! The one way in: decides what a requested change to an event means.
//!
//! Every input describes its change as a [`Change`] and calls [`interpret`]. Only this module can create an [`Edit`], and a
//! transaction changes events only from an `Edit`. Erasure and retention bypass it, because they only remove data.
//!
//! An event has three *layers*: the shared fields, such as its title, each attendee's responses, and each user's personal data,
//! such as reminders. The first two go to the log, except for the *private details* of a private event, which stay at this
//! office. An *app* is a calendar app that saves over CalDAV.
//!
//! [`interpret`] takes these steps:
//!
//! 1. Remove the labels that Fasti added to the version which the author read.
//! 2. Check that the actor may see the event.
//! 3. Divide the change among the layers ([`layers`]).
//! 4. Turn the shared part into edits of fields ([`shared_layer`]).
//! 5. Validate those edits, and add the ones that follow from them ([`completion`]).

mod attendee;
pub mod booked_room;
mod booking_zone;
pub(crate) mod branch;
mod calendar_name;
mod change;
mod completion;
mod corrections;
mod descriptions;
mod guests;
mod import;
mod invited_rooms;
mod later_amendments;
mod layers;
pub(crate) mod meeting;
mod mistakes;
mod others;
mod ownership;
mod partial;
mod pending_parts;
mod personal;
mod privacy;
mod publication;
mod review;
mod seen;
mod shared_layer;
mod target;
mod terms;
mod write_back;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::EntryHash;
use fasti_base::person::User;
use fasti_base::warning::Warning;
use fasti_events::edit_note::remove_edit_notes;
use fasti_events::event::FieldEdits;
use fasti_events::parsed::Event;
use fasti_events::personal::{ETAG_SEPARATOR, Personal};
use fasti_events::room_label::remove_room_labels;
use fasti_model::ImportEdit;
use fasti_policy::FieldOutcome;
use fasti_policy::effects::Named;
use fasti_replication::replica::Branch;
use fasti_replication::statement::annotation::{Cause, FieldNotes};
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::{meetings, staff};

pub(crate) use self::attendee::Reply;
use self::booked_room::InputKind;
pub use self::change::Change;
pub(crate) use self::import::Responses;
use self::layers::{Layers, Replicated};
pub(crate) use self::others::remove_responses;
pub(crate) use self::personal::is_only_rewritten;
pub(crate) use self::privacy::PrivateUpdate;
pub(crate) use self::target::{EditTarget, check_condition, check_not_part};
pub(crate) use self::terms::stored_form;

/// The limit on one user's personal data about one event, as JSON.
const PERSONAL_BYTES_MAX: usize = 1 << 20;

/// A requested change.
pub(crate) struct Input<'a> {
    pub(crate) target: EditTarget<'a>,
    pub(crate) change: Change<'a>,
    pub(crate) actor: &'a Actor,
    /// The version that the actor saw.
    pub(crate) condition: &'a Condition,
    /// Whether the node was restored and may still lack later entries.
    pub(crate) is_catching_up: bool,
    /// Unix time in milliseconds.
    pub(crate) time: i64,
}

/// The meaning of a change that is not refused.
pub(crate) enum Interpretation {
    /// The event already is as requested. `None` if it does not exist and is not to be created.
    Unchanged(Option<Box<WorkingCopy>>),
    /// An external system reported a version that adds nothing. It knows the edits up to these.
    Outdated(Vec<EntryHash>),
    Edit(Box<Edit>),
}

/// A validated edit.
pub(crate) struct Edit(DividedEdit);

/// An edit, divided among the log, this office's private details and the actor's personal data.
pub(crate) struct DividedEdit {
    pub(crate) uid: String,
    /// The edits for the log. If there are none, no entry is written.
    pub(crate) shared: FieldEdits,
    /// `None` if the private details stay as they are.
    pub(crate) private: Option<PrivateUpdate>,
    /// The actor's new personal data, if it changes.
    pub(crate) personal: Option<Personal>,
    /// The edit's position in the history, if it is based on an earlier version than the current one.
    pub(crate) branch: Option<Branch>,
    pub(crate) effect: EditImpact,
}

/// What an edit does to the event, for the rules that follow it.
pub(crate) struct EditImpact {
    /// `None` for a new event.
    pub(crate) before: Option<Event>,
    pub(crate) after: Event,
    pub(crate) etag: NewEtag,
    pub(crate) warnings: Vec<Warning>,
    /// For each saved field, whether it was applied.
    pub(crate) outcomes: Vec<FieldOutcome>,
    /// Whether it changes at most responses and personal data, which bookings do not follow.
    pub(crate) is_own_part: bool,
    /// The days and values of a policy that the request named.
    pub(crate) named: Named,
    /// Whether its author wrote new values, or only restored or chose stored ones.
    pub(crate) cause: Cause,
    /// Whether its author edited a copy that shows no conflicts, which therefore stay open.
    pub(crate) is_from_copy: bool,
    /// Whether it ends conflicts even so, as an organizer's copy ends those among guests' copies.
    pub(crate) settles_conflicts: bool,
    /// Whether the event's details stay at this office, and so leave the log's current values.
    pub(crate) has_private_details: bool,
    /// The fields whose values are the results of a merge.
    pub(crate) merges: FieldNotes,
    /// The values that a second edit must propose to keep them pending, because this one applies at once.
    pub(crate) carried_proposal: FieldEdits,
}

/// An event's ETag after an edit.
pub(crate) enum NewEtag {
    /// The edit leaves the event, and so this ETag, as it is.
    Unchanged(String),
    /// It is the hash of [`EditImpact::after`].
    Predictable,
    /// Only merging can tell.
    Unknown,
}

/// The circumstances of a change, which all steps share.
#[derive(Clone, Copy)]
struct Request<'a> {
    state: State<'a>,
    actor: &'a Actor,
    /// `None` if the actor is no user, such as a program with the node's token.
    user: Option<&'a User>,
    channel: Channel<'a>,
    /// The effective version, if the change is a response to that and not to the working copy.
    answered: Option<&'a Event>,
    /// Unix time in milliseconds.
    time: i64,
    is_catching_up: bool,
}

/// The way in which an event's new content arrives.
#[derive(Clone, Copy)]
enum Channel<'a> {
    /// A whole event or a patch, from a program or the web UI.
    Api,
    /// An event in an imported file.
    File,
    /// A calendar app's save.
    App,
    /// An external system's copy.
    Sync(&'a ImportEdit),
    /// Any other change, such as a publication, a cancellation or the choice of a stored value.
    Other,
}

/// Decides what a change means, without writing anything.
///
/// # Errors
/// The reason for refusing it.
pub(crate) fn interpret(
    state: State<'_>,
    input: Input<'_>,
) -> Result<Interpretation, CommandError> {
    let Input { target, mut change, actor, condition, time, is_catching_up } = input;
    let uid = target.uid();
    remove_output_labels(state, uid, &mut change, time);

    let user = meetings::user(state.log, actor);
    let channel = Channel::of(&change);
    let answered = answered_version(state, &target, &change, condition);
    let answered = answered.as_ref();
    let request =
        Request { state, actor, user: user.as_ref(), channel, answered, time, is_catching_up };
    let condition = if answered.is_some() { &Condition::Exists } else { condition };
    check_visible(request, &target, &change)?;

    // Dividing consumes the change.
    let named = change.named(condition, state.calendars.today());
    let cause = change.cause();
    let is_from_copy = change.is_from_copy(condition);
    let settles_conflicts = settles_conflicts(request, &target, &change);

    let Layers { replicated, personal } =
        layers::divide(state, &target, request.user, change, condition)?;
    check_personal_size(personal.as_ref())?;

    let is_own_part = matches!(replicated, Replicated::Responses(_));
    Ok(match interpret_replicated(request, target, replicated)? {
        Interpretation::Edit(mut edit) => {
            let Edit(parts) = &mut *edit;
            parts.personal = personal;
            parts.effect.is_own_part = is_own_part;
            parts.effect.named = named;
            parts.effect.cause = cause;
            parts.effect.is_from_copy = is_from_copy;
            parts.effect.settles_conflicts = settles_conflicts;
            parts.effect.has_private_details = matches!(parts.private, Some(PrivateUpdate::Set(_)));
            Interpretation::Edit(edit)
        }
        Interpretation::Unchanged(current) if is_own_part || personal.is_some() => {
            Edit::personal_only(uid, current.map(|current| *current), personal)
        }
        other => other,
    })
}

/// The effective version, if the change is a response whose precondition names it.
fn answered_version(
    state: State<'_>,
    target: &EditTarget<'_>,
    change: &Change<'_>,
    condition: &Condition,
) -> Option<Event> {
    let (Change::Respond(_), Condition::Matches(etags)) = (change, condition) else { return None };
    let effective = target.effective(state)?;
    let mut shared_parts = etags.iter().filter_map(|etag| etag.split(ETAG_SEPARATOR).next());
    shared_parts.any(|etag| etag == effective.etag).then_some(effective.event)
}

/// Whether a change is an organizer's copy that may end conflicts without having shown them.
fn settles_conflicts(request: Request<'_>, target: &EditTarget<'_>, change: &Change<'_>) -> bool {
    let Change::Import { edit, observed, .. } = change else { return false };
    import::settles_conflicts(request.state, target, edit, observed)
}

impl Edit {
    pub(crate) fn uid(&self) -> &str {
        &self.0.uid
    }

    pub(crate) fn effect(&self) -> &EditImpact {
        &self.0.effect
    }

    /// Whether it is concurrent with edits that its author had not seen.
    pub(crate) fn is_concurrent(&self) -> bool {
        self.0.branch.is_some()
    }

    /// Moves an edit of a policy's earlier version, from `Transaction::predict`, to the branch that has that version.
    ///
    /// `winning` is an edit of the `current` version with only the values that will show, if there are any. The effect and the
    /// warnings are those of that edit.
    pub(crate) fn move_to_branch(
        &mut self,
        state: State<'_>,
        branch: Branch,
        current: Event,
        winning: Option<Self>,
    ) {
        let Self(parts) = self;
        review::hold_back_branch_if_needed(state, &parts.uid, &mut parts.shared);
        parts.branch = Some(branch);

        let shown = match winning {
            Some(Self(winning)) => winning.effect,
            None => EditImpact::new(None, current.clone(), NewEtag::Unknown),
        };
        parts.effect.before = Some(current);
        parts.effect.after = shown.after;
        parts.effect.warnings = shown.warnings;
        parts.effect.etag = NewEtag::Unknown;
    }

    pub(crate) fn into_parts(self) -> DividedEdit {
        self.0
    }

    /// An edit of the event itself. [`interpret`] adds the personal data later.
    fn of_event(
        uid: &str,
        shared: FieldEdits,
        private: Option<PrivateUpdate>,
        branch: Option<Branch>,
        effect: EditImpact,
    ) -> Interpretation {
        let parts =
            DividedEdit { uid: uid.to_owned(), shared, private, personal: None, branch, effect };
        Interpretation::Edit(Box::new(Self(parts)))
    }

    /// An edit that leaves the event as it is. `current` is `None` for a calendar without shared properties.
    fn personal_only(
        uid: &str,
        current: Option<WorkingCopy>,
        personal: Option<Personal>,
    ) -> Interpretation {
        let (event, etag) = match current {
            Some(current) => (current.event, current.etag),
            None => (Event::new(Object::new()), String::new()),
        };
        let effect = EditImpact {
            is_own_part: true,
            ..EditImpact::new(Some(event.clone()), event, NewEtag::Unchanged(etag))
        };

        let shared = FieldEdits::new();
        let parts = DividedEdit {
            uid: uid.to_owned(),
            shared,
            private: None,
            personal,
            branch: None,
            effect,
        };
        Interpretation::Edit(Box::new(Self(parts)))
    }
}

impl EditImpact {
    fn new(before: Option<Event>, after: Event, etag: NewEtag) -> Self {
        Self {
            before,
            after,
            etag,
            warnings: Vec::new(),
            outcomes: Vec::new(),
            is_own_part: false,
            named: Named::default(),
            cause: Cause::Authored,
            is_from_copy: false,
            settles_conflicts: false,
            has_private_details: false,
            merges: FieldNotes::new(),
            carried_proposal: FieldEdits::new(),
        }
    }
}

impl<'a> Channel<'a> {
    fn of(change: &Change<'a>) -> Self {
        match change {
            Change::Replace(_) | Change::Patch(_) => Self::Api,
            Change::ReplaceFromFile(_) => Self::File,
            Change::Upload { .. } => Self::App,
            Change::Import { edit, .. } => Self::Sync(edit),
            _ => Self::Other,
        }
    }

    fn is_app(self) -> bool {
        matches!(self, Self::App)
    }
}

/// Removes the notes and room names that outputs add to an event. A client sends them back, and they must not become content.
fn remove_output_labels(state: State<'_>, uid: &str, change: &mut Change<'_>, time: i64) {
    let (event, source) = match change {
        Change::Replace(event) | Change::ReplaceFromFile(event) | Change::Patch(event) => {
            (event, InputKind::Api)
        }
        Change::Upload { event, .. } => (event, InputKind::App(time)),
        _ => return,
    };
    remove_room_labels(event);
    remove_edit_notes(event);
    booked_room::remove(state, uid, event, source);
}

/// Refuses a change to a draft or a private event that the actor may not see.
fn check_visible(
    request: Request<'_>,
    target: &EditTarget<'_>,
    change: &Change<'_>,
) -> Result<(), CommandError> {
    let Request { state, actor, .. } = request;
    let uid = target.uid();
    let exists = target.current().is_some();
    let may_create =
        matches!(change, Change::Replace(_) | Change::Upload { .. } | Change::Calendar(_));

    staff::check_possible_draft(state, actor, staff::RequestedEvent { uid, exists, may_create })?;
    meetings::check_answerable(state, actor, uid)
        .map_err(|error| if may_create { meetings::private_to_another_user(uid) } else { error })
}

fn check_personal_size(personal: Option<&Personal>) -> Result<(), CommandError> {
    let Some(personal) = personal else { return Ok(()) };
    let size = serde_json::json!(personal).to_string().len();
    if size > PERSONAL_BYTES_MAX {
        return Err(CommandError::TooLarge { size, max: PERSONAL_BYTES_MAX });
    }
    Ok(())
}

/// Interprets the part of a change that goes to the log. Only an edit of the shared layer needs the right to edit the event.
fn interpret_replicated(
    request: Request<'_>,
    target: EditTarget<'_>,
    replicated: Replicated<'_>,
) -> Result<Interpretation, CommandError> {
    let Request { state, actor, .. } = request;
    let uid = target.uid();

    match replicated {
        Replicated::Responses(edits) if edits.is_empty() => {
            Ok(Interpretation::Unchanged(target.into_current().map(Box::new)))
        }
        Replicated::Responses(edits) => {
            check_not_part(state, uid)?;
            completion::of_current_version(request, target, edits)
        }
        Replicated::Shared(change, condition) => {
            staff::check_target(state, actor, uid)?;
            check_not_part(state, uid)?;
            meetings::check_editable(state, actor, uid)?;

            let result = shared_layer::edit(request, target, change, &condition)?;
            if let Interpretation::Edit(edit) = &result {
                let EditImpact { before, after, .. } = edit.effect();
                staff::check_result(state, actor, before.as_ref(), after.object())?;
                if matches!(request.channel, Channel::Api) {
                    guests::check_addresses(before.as_ref().map(Event::object), after.object())?;
                }
            }
            Ok(result)
        }
    }
}
