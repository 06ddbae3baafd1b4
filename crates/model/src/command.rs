//! The requests that a node accepts, and the response to each.
//!
//! Each request is a struct that implements [`Request`], which names its response type. For example, [`Put`] writes an event,
//! [`Event`] reads one, and [`Approve`] approves a policy. A request's [`Right`] is the minimum role that the office needs.
//!
//! Any request travels to the core as a [`Command`] in a [`Call`], and any response travels back as an [`Answer`]. `Put` takes this
//! path:
//!
//! 1. `Command::from` turns it into `Command::Put(put)`. The `Call` adds its user and its [`WriteOptions`].
//! 2. The core passes it to its handler, which returns a [`Written`].
//! 3. That comes back as `Ok(Answer::Written(written))`, and [`Request::from_reply`] extracts it.

#[macro_use]
mod table;
mod call;
mod effects;
mod keys;
mod reason;
mod seen;

use std::sync::Arc;

pub use fasti_base::account::{Account, UserId};
use fasti_base::actor::Actor;
pub use fasti_base::error::{CollectionError, CommandError, Condition, Object, Written};
use fasti_base::ids::{NetworkId, ResourceId};
pub use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::Warning;
use fasti_events::privacy::Privacy;
use fasti_policy::PolicyEvent;
pub use fasti_replication::bodies::approval::FourEyes;
pub use fasti_replication::bodies::revocations::AccessId;
use fasti_replication::statement::{Admit, Invite, Remove, Succeed};

pub use self::call::{Call, Task, Work, WriteOptions};
pub use self::effects::Outcome;
pub use self::keys::{ClaimKey, IdempotencyKey, ReleaseKey};
pub use self::reason::{Reason, ReasonOutcome};
pub use self::seen::SeenFields;
pub use crate::access::{AccessStatus, CheckAccess, SetAccess, Suspension};
pub use crate::approver_duties::{IsDeadlocked, MayApprove, RetractedBy};
pub use crate::bookings::*;
pub use crate::caldav::*;
pub use crate::cards::*;
pub use crate::collisions::*;
pub use crate::confirmations::*;
pub use crate::conflicts::*;
pub use crate::copies::*;
pub use crate::deliveries::*;
pub use crate::events::*;
use crate::evidence::Evidence;
pub use crate::file_import::*;
pub use crate::history::*;
use crate::lists::{Batch, ListBookings, ListConflicts, ListDeliveries, ListErasures, Page};
pub use crate::members::*;
pub use crate::merges::MergedValues;
pub use crate::network_document::{JoinEntries, NetworkPlan, PlanNetworkDocument};
pub use crate::plans::*;
pub use crate::policies::*;
pub use crate::policy_acts::*;
pub use crate::read_plan::{
    EndedWork, PLANNED_POLICIES_MAX, PlanPolicyCalendar, PlanRead, PolicyCalendarPlan,
    PolicyOutline, PolicyRange, ReadPlan, ReadScope, SeparateRejection,
};
use crate::receipt_proof::ReceiptProof;
pub use crate::report::*;
use crate::request::Declared as _;
pub use crate::request::{Act, Right};
pub use crate::retention::*;
pub use crate::stage::*;
pub use crate::status::*;
use crate::systems::{self, NewSubscription, Subscription};
pub use crate::term_edits::*;
pub use crate::timeline::*;
pub use crate::users::*;
pub use crate::versions::*;

/// A request to the core, with its response type. Each request type implements it, and so does [`Command`].
pub trait Request: Into<Command> {
    /// The response type.
    type Answer;

    /// Extracts the typed response from the core's reply.
    ///
    /// # Errors
    /// If the reply is an error, or a response of another type.
    fn from_reply(reply: Reply) -> Result<Self::Answer, CommandError>;
}

impl Request for Command {
    type Answer = Answer;

    fn from_reply(reply: Reply) -> Reply {
        reply
    }
}

/// The error for a response to another type of request.
fn unexpected_response() -> CommandError {
    CommandError::Unavailable("internal error: unexpected response".into())
}

/// Carries out one type of request. `core::dispatch` implements it for each request in the table below.
pub trait Handler<R: Request> {
    /// Runs a request on behalf of `actor`.
    fn handle(&mut self, actor: &Actor, request: R) -> Handled<R>;
}

/// The response to a request of type `R`, or its error.
pub type Handled<R> = Result<<R as Request>::Answer, CommandError>;

/// The response to any request, or its error.
pub type Reply = Result<Answer, CommandError>;

// Each row is one response, and the requests that return it. For example:
//
//     Resource(ResourceView) for AddResource(NewResource), EditResource;
//
// This declares `Answer::Resource(ResourceView)`, `Command::AddResource(NewResource)` and `Command::EditResource(EditResource)`.
// A request's type is in parentheses only if its variant has another name. The row also implements `Request` for both types,
// with `ResourceView` as their response. From all rows, the macro builds `Command::route`, `Command::right`, `Command::is_query`
// and the list `RIGHTS`, which has the rows' order. A doc comment describes the response.
commands! {
    // Writing, importing and reading events.

    /// The event was written, or already had the requested content.
    Written(Written) for Publish(PolicyEvent), Put, Patch, Restore, Cancel, Save, Discard,
        PutObject, DeleteObject, MoveObject, Respond, EditCalendar, Resolve, EditTerms, SavePolicy;
    /// The chosen occurrence's place afterward.
    Edited(EditedEvent) for EditEvent, Undelete, UndoEdit;
    /// Whether the edit was handled. False while the node is catching up, or while a delivery of the event is in
    /// flight, which may change the system's copy.
    TakenOver(bool) for ImportEdit;
    /// What became of the change.
    CopyOutcome(CopyOutcome) for ImportCopy;
    /// The effect, or after a dry run the predicted one.
    ItemImported(ItemImported) for ItemImport;
    /// The event's current state.
    Event(EventView) for Event;
    /// Events by uid, and whether there are more after the last.
    Events((Vec<EventView<EventText>>, bool)) for Events(EventsQuery);
    /// The valid edits with the fields that each set (not those it removed), and whether there are earlier edits.
    History((Vec<WrittenView>, bool)) for History;
    /// The occurrences in the range.
    Agenda(AgendaView) for Agenda(AgendaQuery);
    /// Sorted by UID, and whether more follow. Continue after the last UID.
    Undone((Vec<UndoneView>, bool)) for Undo;
    /// Sorted by UID, and whether more follow.
    UndoOutcomes((Vec<UndoOutcome>, bool)) for UndoWithEffects;
    /// Sorted.
    OfficeNames(Vec<String>) for OtherEditingOffices;

    // Erasure and retention.

    /// The erasure's progress.
    Erased(ErasureView) for Erase;
    /// The affected events.
    ErasurePlan(ErasurePlan) for PlanErasure, ErasePerson;
    /// One sentence each.
    HistoryErasureWarnings(Vec<Warning>) for HistoryErasureWarnings;
    /// The affected events.
    UserErasurePlan(UserErasurePlan) for EraseUser;
    /// The preview for one page of events, and the cursor of the next page.
    RetentionPreview((RetentionPreview, Option<String>)) for PreviewRetention;
    /// By UID, and the cursor of the next page.
    PlannedEvents(Page<PlannedEvent>) for ListRetentionPlan, ListErasurePlan;
    /// The request's progress.
    PersonErasure(PersonErasureView) for RequestPersonErasure;
    /// In the order of arrival.
    PersonErasures(Vec<PersonErasureView>) for PersonErasures;
    /// By name.
    ErasureBacklog(Vec<AwaitedOffice>) for ErasureBacklog;
    /// One for each entry.
    ErasureDetails(Vec<ErasureDetails>) for DescribeErasures;
    /// Oldest first.
    Erasures(Vec<ErasureView>) for Erasures;

    // Plans, with which another thread reads from a snapshot.

    /// The plan.
    ReadPlan(Box<ReadPlan>) for PlanRead;
    /// The plan.
    PolicyCalendarPlan(Box<PolicyCalendarPlan>) for PlanPolicyCalendar;
    /// The plan.
    NetworkPlan(Box<NetworkPlan>) for PlanNetworkDocument;

    // Conflicts.

    /// One slice.
    ConflictCounts(ConflictCounts) for CountConflicts;
    /// Up to [`CONFLICTS_AT_ONCE`] conflicts, grouped by kind. A shorter page is the last.
    Conflicts(Vec<ConflictView>) for Conflicts(ConflictsQuery);

    // Policies and reports.

    /// The policy's current state.
    Policy(PolicyView) for Propose, Approve, Reject, Policy, RetractProposal, Revoke,
        ApproveChanges, RejectChanges, DiscardChanges, Reinstate;
    /// The entries, and the number of erasures.
    DraftEntries(DraftEntries) for FindDraftEntries;
    /// What was approved.
    ApprovedSide(ApprovedSide) for ApproveSide;
    /// Up to [`POLICIES_AT_ONCE`] policies, sorted by UID. A shorter page is the last.
    Policies(Vec<PolicyView>) for Policies;
    /// The report, or the evidence from which to build it.
    Report(Reported) for Report(ReportQuery);
    /// The evidence from which to build a report. See `fasti_reports::proof`.
    Evidence(Box<Evidence>) for Evidence(EvidenceQuery);

    // Resources, bookings and collisions.

    /// The resource's current state.
    Resource(ResourceView) for AddResource(NewResource), EditResource;
    /// By name.
    Resources(Vec<ResourceView>) for Resources;
    /// The event's current bookings.
    Booked(Vec<BookingView>) for Book(BookRequest), CancelBooking;
    /// By resource and time, and whether there are more.
    Bookings((Vec<BookingView>, bool)) for Bookings(BookingsQuery);
    /// The resource, and the periods in which a booking fits with its buffer times, in order.
    Free((ResourceId, Vec<FreeView>)) for Free;
    /// The occurrences that would lack the resource.
    Availability(AvailabilityView) for Availability;
    /// One for each room.
    RoomClashes(Vec<String>) for RoomClashes;
    /// IANA names.
    ResourceZones(std::collections::BTreeMap<ResourceId, String>) for ResourceZones;
    /// One for each event.
    ShiftedBookings(Vec<String>) for ShiftedBookings;
    /// By event and occurrence.
    Collisions(Vec<Collision>) for Collisions(CollisionQuery);
    /// One for each room and policy.
    PendingCollisions(Vec<String>) for PendingCollisions;
    /// One for each address. Empty unless it belongs to a user at another office.
    OfficeSchedules(Vec<OfficeSchedule>) for OfficeSchedules;

    // Members and the node's status, and all requests that return no data.

    /// The ticket is now valid for this network.
    Invited(NetworkId) for Invite;
    /// The request succeeded.
    Done(()) for Admit, Remove, EditMember, Keep(KeepEdit), EditRetention, FourEyes, ActivateLevel, Succeed,
        SkipCatchUp, SetAccounts, UnlinkUser, SetPrivateVisibility, SaveRefreshToken,
        SetAccess, SaveMailReceipt, SaveSyncToken, SaveTestResult, Unsubscribe, CheckCalendarHold, CheckAdmission,
        JoinEntries;
    /// By their keys.
    Members(Vec<MemberView>) for Members;
    /// By their keys.
    FormerMembers(Vec<FormerMemberView>) for FormerMembers;
    /// By each office's newest key.
    FormerAddresses(std::collections::BTreeMap<fasti_base::ids::OfficeId, Vec<String>>) for FormerAddresses;
    /// Sorted by ID.
    Offices(Vec<OfficeView>) for Offices;
    /// The office with its new key.
    Office(OfficeView) for ReplaceKey;
    /// The encoded message.
    Introduction(Vec<u8>) for Introduce, AcceptIntroduction;
    /// This office first.
    Links(Vec<OfficeLinks>) for Links;
    /// The node's status.
    Status(StatusView) for Status, StatusWithoutConflicts;

    // Subscriptions and deliveries.

    /// The subscription's current state.
    Subscription(SubscriptionView) for Subscribe(NewSubscription), EditSubscription;
    /// By name.
    Subscriptions(Vec<SubscriptionView>) for Subscriptions;
    /// The subscription, including its secrets.
    Target(Arc<Subscription>) for Target;
    /// The policy's progress, as far as this node knows.
    Reach(ReachView) for Reach;
    /// The number of deliveries that were queued immediately, which excludes a backlog.
    Replayed(u64) for Replay, CancelUnknown;
    /// By subscription and event, and whether there are more.
    Deliveries((Vec<DeliveryView>, bool)) for Deliveries(DeliveriesQuery);
    /// By subscription and event.
    DeliveryPage(Page<DeliveryView, (systems::SubscriptionId, String)>) for ListDeliveries;
    /// One page, and the UID after which the next one starts.
    FirstDeliveries((Vec<systems::Delivery>, Option<String>)) for FirstDeliveries;
    /// The subscription and the delivery.
    Delivery((Arc<Subscription>, systems::Delivery)) for Delivery;
    /// `None` if the subscription's receipts cover the whole meeting, or the subscription does not mail it.
    EarlierMeeting(Option<Box<EarlierMeeting>>) for EarlierInvitation;
    /// The deliveries by system, oldest first, and the number of others that the office did not list.
    Unconfirmed((Vec<UnconfirmedView>, u64)) for Unconfirmed;

    // Other subjects.

    /// The shortened series and its continuation. After a dry run, their ETags are empty.
    Parts([EventView; 2]) for Split;
    /// Whether the caller now holds the key. False if an identical request claimed it earlier.
    Claimed(bool) for ClaimKey, ReleaseKey;
    /// This office's sign-off: the new, repeated or retracted one.
    SignedOff(SignOffView) for SignOff, RetractSignOff;
    /// The sign-off, and the requests that remain.
    AnsweredRequests(AnsweredRequests) for AnswerRequests;
    /// The current settings.
    PolicySettings(PolicySettingsView) for PolicySettings, EditPolicySettings;
    /// Sorted.
    Addresses(Vec<String>) for RemoteUsers;
    /// For each address: its user's addresses, starting with the primary one. Empty if there is no such user.
    UserAddresses(Vec<Vec<String>>) for UserAddresses;
    /// The keys.
    OwnKeys(std::collections::BTreeSet<fasti_base::ids::OfficeId>) for OwnKeys;
    /// By current or former key.
    AddressNames(std::collections::BTreeMap<fasti_base::ids::OfficeId, String>) for AddressNames;
    /// By ID.
    UnusedTickets(Vec<UnusedTicket>) for UnusedTickets;
    /// The events that are the user's and need a hand-over.
    HandedOver(Vec<HandedEvent>) for HandOver;
    /// Policy IDs, sorted.
    SyncLoops(Vec<String>) for SyncLoops;
    /// The access that is suspended or revoked.
    Access(AccessStatus) for CheckAccess;
    /// The systems' names.
    DeadSystems(Vec<String>) for DeadSystems;
    /// One for each system.
    SkippedSystems(Vec<SkippedSystem>) for SkippedSystems;
    /// One for each system.
    MissingSystems(Vec<MissingSystem>) for MissingSystems;
    /// Whether one may.
    MayNeedReplay(bool) for MayNeedReplay;
    /// In the order of the request.
    Readiness(Vec<PolicyReadiness>) for CheckReadiness;
    /// The count so far.
    PartialCount(PartialCount) for CountReplay;
    /// Whether it does.
    AwaitsApproval(bool) for AwaitsApproval;
    /// Whether the user may.
    MayApprove(bool) for MayApprove;
    /// Whether it is.
    IsDeadlocked(bool) for IsDeadlocked;
    /// `None` if it was not retracted.
    RetractedBy(Option<SignatureView>) for RetractedBy;
    /// Unix milliseconds, for the edits that state a time.
    AuthorTimes(std::collections::BTreeMap<fasti_base::ids::EntryHash, i64>) for AuthorTimes;
    /// The signed entries.
    ReceiptProof(ReceiptProof) for ReceiptProofQuery;
    /// In the order of the request. `None` for a conflict that is no longer open.
    ConflictCards(Vec<Option<ConflictCard>>) for ConflictCards;

    // Long lists, which are read in steps: see `model::lists`.

    /// One step.
    ConflictBatch(Batch<ListConflicts, ConflictView>) for ListConflicts;
    /// One step.
    BookingBatch(Batch<ListBookings, BookingView>) for ListBookings;
    /// One step.
    ErasureBatch(Batch<ListErasures, ErasureView>) for ListErasures;
}

impl Answer {
    /// The responses of a [dry run](Work::DryRun), one for each of its requests.
    ///
    /// # Errors
    /// If this is not the response to a dry run.
    pub fn into_predictions(self) -> Result<Vec<Reply>, CommandError> {
        match self {
            Self::Predictions(replies) => Ok(replies),
            _ => Err(unexpected_response()),
        }
    }

    /// The result of an event's write, also from inside an [`Outcome`].
    pub fn written_mut(&mut self) -> Option<&mut Written> {
        match self {
            Self::Written(written) => Some(written),
            Self::Outcome(outcome) => outcome.answer.written_mut(),
            _ => None,
        }
    }
}

impl Command {
    /// Whether it writes to the log, which requires membership.
    pub fn writes(&self) -> bool {
        self.right() != Right::Anyone
    }

    /// Whether it is a write that a network below [`Level::FLOOR`](fasti_base::level::Level::FLOOR) refuses.
    pub fn is_edit(&self) -> bool {
        match self {
            // An admin needs these to reach the floor, and to shut out a stolen key or ticket meanwhile.
            Self::ActivateLevel(_)
            | Self::Invite(_)
            | Self::Admit(_)
            | Self::EditMember(_)
            | Self::Remove(_)
            | Self::Succeed(_)
            | Self::ReplaceKey(_) => false,
            other => other.writes(),
        }
    }

    /// Whether it makes several writes, and only the result of one shows whether the next is allowed.
    pub fn can_fail_after_writing(&self) -> bool {
        match self {
            // The edited policy may be too large for the proposal or the approval that follows.
            Self::Publish(publication) => fasti_policy::dating::is_proposal(publication),
            Self::SavePolicy(_) | Self::Reinstate(_) | Self::ApproveSide(_) => true,
            // The actor may not be allowed to write one of several events.
            Self::Resolve(_) | Self::Split(_) | Self::Undelete(_) | Self::UndoEdit(_) => true,
            Self::EditEvent(edit) => edit.has_several_writes(),
            Self::EditCalendar(edit) => {
                edit.patch.as_ref().is_some_and(|patch| patch.contains_key(Privacy::FIELD))
            }
            // Only the log's verdict shows that an office has too many.
            Self::AddResource(_) => true,
            _ => false,
        }
    }

    /// Whether it is refused for a taken room, or an effect on a policy that it does not name, until it is [confirmed](WriteOptions::confirm).
    ///
    /// Calendar apps, synced calendars and feeds cannot answer a question, so their requests get warnings instead.
    pub fn confirms_effects(&self) -> bool {
        match self {
            // Nor can a system that writes back.
            Self::Publish(publication) => publication.base().is_none(),
            Self::Put(_)
            | Self::Patch(_)
            | Self::Cancel(_)
            | Self::Restore(_)
            | Self::Split(_)
            | Self::EditEvent(_)
            | Self::Undelete(_)
            | Self::UndoEdit(_)
            | Self::Book(_)
            | Self::EditTerms(_)
            | Self::SavePolicy(_)
            | Self::ItemImport(_)
            | Self::Propose(_)
            | Self::Approve(_)
            | Self::ApproveChanges(_)
            | Self::ApproveSide(_)
            | Self::Reinstate(_)
            | Self::Revoke(_)
            | Self::Resolve(_)
            | Self::Undo(_)
            | Self::UndoWithEffects(_) => true,
            _ => false,
        }
    }

    /// Whether its response warns that the events it writes collide with a taken room or a required meeting. The listed
    /// commands schedule nothing.
    pub fn reports_collisions(&self) -> bool {
        !matches!(
            self,
            Self::EditCalendar(_)
                | Self::Erase(_)
                | Self::ErasePerson(_)
                | Self::EraseUser(_)
                | Self::HandOver(_)
        )
    }

    /// The lowest role of a user who may ask for it. This is separate from the [`Right`], the role that the office needs.
    pub(crate) fn user_role(&self) -> PersonRole {
        match self {
            // Readers may respond to invitations and keep personal data, also through a calendar app.
            Self::Respond(_)
            | Self::PutObject(_)
            | Self::DeleteObject(_)
            | Self::EditCalendar(_) => PersonRole::Reader,
            // `rules::staff` limits staff to their own events.
            Self::Put(_)
            | Self::Patch(_)
            | Self::Cancel(_)
            | Self::Save(_)
            | Self::Discard(_)
            | Self::MoveObject(_)
            | Self::Split(_)
            | Self::EditEvent(_)
            | Self::Undelete(_)
            | Self::UndoEdit(_)
            | Self::Restore(_)
            | Self::Undo(_)
            | Self::UndoWithEffects(_)
            | Self::Resolve(_)
            | Self::Book(_)
            | Self::CancelBooking(_) => PersonRole::Staff,
            // These manage the office's users.
            Self::SetPrivateVisibility(_)
            | Self::SetAccounts(_)
            | Self::UnlinkUser(_)
            | Self::HandOver(_) => PersonRole::Operator,
            // For all others, the user's role follows from the office's.
            other => other.right().of_people(),
        }
    }
}
