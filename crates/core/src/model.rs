//! What a node tells people and programs: the shapes of its answers, and of what is asked with them.

mod bookings;
mod conflicts;
mod plans;
mod systems;

use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

pub use bookings::{
    Attendance, BookRequest, BookingState, BookingView, BookingsQuery, FreeView, NewResource,
    OwnerView, ResourceEdit, ResourceView, Rsvp, WinnerView,
};
pub(crate) use conflicts::conflict_id;
pub use conflicts::{ChoiceView, ConflictKind, ConflictValue, ConflictView, ConflictsQuery};
pub use plans::{ErasurePlan, EventSample, KeepReason, PersonErasureView};
pub use systems::{
    DeliveriesQuery, DeliveryStatus, DeliveryView, ImportEdit, OfficeReach, ReachView, Replay,
    Replayed, SubscriptionView, SystemReach, SystemStatus, SystemView, UnconfirmedView,
};

use crate::error::Object;
use crate::ids::{EntryHash, NetworkId, OfficeId};
use crate::retention::Kept;
use crate::statement::Role;

/// What can be done with something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Act {
    /// Ask for its approval.
    Propose,
    /// Approve it as it stands.
    Approve,
    /// End what was proposed or approved.
    Withdraw,
    /// Change what it is.
    Edit,
    /// Say whose it is.
    Assign,
    /// Book it.
    Book,
    /// Give it up.
    Cancel,
    /// End its membership.
    Remove,
}

/// What counts as written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AsOf {
    /// All that the node holds.
    Now,
    /// What was written until then, by the clocks of those who wrote it (milliseconds since 1970).
    Time(i64),
    /// These entries, and all that lies under them.
    Entries(Vec<EntryHash>),
}

/// A change, as followers see it: an entry that came, or events that are different because of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Appended {
    /// Rises by one with each, from 1; the node's own.
    pub number: u64,
    /// The entry's hash.
    pub hash: EntryHash,
    /// Its author.
    pub author: OfficeId,
    /// When, by the author's clock (milliseconds since 1970).
    pub time: i64,
    /// Who of its author's people asked for it; empty for none of them.
    pub person: String,
    /// The uids of the events that are different, or of which something else is said.
    pub uids: Vec<String>,
}

/// An event as it stands here.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EventView<E = Object> {
    /// Its uid.
    pub uid: String,
    /// Changes with every change of the event; equal on all nodes that show the same.
    pub etag: String,
    /// Who made it, by the key that it was signed with; none as long as only a peer's word says that it is there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub office: Option<OfficeId>,
    /// JSCalendar.
    pub event: E,
}

/// An event as the disk has it: who passes on many of them needs a tenth of the memory that [`Object`]s take.
#[derive(Clone, Debug, PartialEq)]
pub struct EventText(pub(crate) String);

impl EventText {
    /// What it says.
    pub fn object(&self) -> Object {
        serde_json::from_str(&self.0).unwrap_or_default()
    }
}

impl Serialize for EventText {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        serde_json::from_str::<&RawValue>(&self.0).map_err(S::Error::custom)?.serialize(to)
    }
}

impl EventView<EventText> {
    /// The same, to be looked into.
    pub fn read(self) -> EventView {
        let Self { uid, etag, office, event } = self;
        EventView { uid, etag, office, event: event.object() }
    }
}

/// What takes place in a range of time: each event once, and its occurrences by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct AgendaView {
    /// By uid.
    pub events: Vec<EventView<EventText>>,
    /// By their starts.
    pub occurrences: Vec<OccurrenceView>,
    /// Whether there are, or may be, more than fit: then each event has a fair share.
    pub more: bool,
}

/// One occurrence of an event.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct OccurrenceView {
    /// Its event.
    pub uid: String,
    /// Which occurrence of the event it is, by its rules; none if there is only one.
    pub recurrence_id: Option<String>,
    /// When it starts: local date-time in the reader's zone; as the event has it, if it is a matter of days.
    pub start: String,
    /// When it ends.
    pub end: String,
    /// The same as a moment, in UTC.
    pub starts_at: String,
    /// The same as a moment, in UTC.
    pub ends_at: String,
    /// JSCalendar, as this occurrence has it, if it is different from the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<EventText>,
}

/// The life of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PolicyState {
    /// Nothing was said of it.
    Draft,
    /// Somebody asked for approval.
    Proposed,
    /// An approver signed it.
    Approved,
    /// Another policy was approved in its place.
    Superseded,
    /// What was proposed or approved was withdrawn.
    Withdrawn,
}

/// A policy and its approval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PolicyView {
    /// The publisher's number for it, or the uid of its event.
    pub policy: String,
    /// Its event.
    pub uid: String,
    /// The event's title, as it stands now.
    pub title: String,
    /// The event's etag, as it stands now.
    pub etag: String,
    /// What would be approved, as it stands now.
    pub content: Object,
    /// Names that: equal exactly where the same is said.
    pub version: String,
    /// Where it stands.
    pub state: PolicyState,
    /// Whether it was edited since it was approved.
    pub changed: bool,
    /// Whether approvers who did not know of each other decided differently: one should approve or withdraw again.
    pub disputed: bool,
    /// What is approved: one version, unless it is disputed.
    pub approved: Vec<ApprovalView>,
    /// What is proposed and not decided.
    pub proposed: Vec<ApprovalView>,
    /// The policy that took its place.
    pub superseded_by: Option<String>,
    /// What the person who asks may do with it now; none if no person does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may: Option<Vec<Act>>,
}

/// A version of a policy, and who signed it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ApprovalView {
    /// As [`PolicyView::version`].
    pub version: String,
    /// JSCalendar, without what is derived from the log.
    pub content: Object,
    /// Who signed it, earliest first by their clocks.
    pub by: Vec<SignatureView>,
}

/// Who said something, and where the proof is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignatureView {
    /// The office, which is its key.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// Who of its people, if the office says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<String>,
    /// When, by its clock (milliseconds since 1970).
    pub time: i64,
    /// In which entry.
    pub entry: EntryHash,
    /// In reports: it was not there before this moment, by the dates of other offices' entries that it builds upon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_before: Option<i64>,
    /// In reports: it can't have been written at that time, by the dates of other offices' entries below and above it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub impossible: bool,
}

/// Which versions of policies were approved, and who held them.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ReportView {
    /// The network.
    pub network: NetworkId,
    /// The office whose node made it.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// When, by its clock (milliseconds since 1970).
    pub made: i64,
    /// As was asked.
    pub as_of: AsOf,
    /// The entries that all of it lies under, so that others can find the same: see [`AsOf::Entries`].
    pub heads: Vec<EntryHash>,
    /// By their events' uids.
    pub policies: Vec<PolicyReport>,
    /// Who erased something until then, and when.
    pub erased: Vec<ErasedView>,
}

/// What was taken back of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoneView {
    /// The event.
    pub uid: String,
    /// Its title, before.
    pub title: String,
    /// The fields that are as they were, as JSON Pointers without the leading slash.
    pub fields: Vec<String>,
    /// Whether they made it, so that it is cancelled.
    pub made: bool,
    /// Whether they approved or proposed it, and that is withdrawn.
    pub withdrawn: bool,
    /// What others have said since, which stays.
    pub kept: Vec<KeptFieldView>,
    /// Why it could not be taken back, if so.
    pub problem: Option<String>,
}

/// A field, and who wrote it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptFieldView {
    /// A JSON Pointer without the leading slash.
    pub field: String,
    /// Who wrote it, and when.
    #[serde(flatten)]
    pub by: SignatureView,
}

/// How long something is kept, as it stands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptView {
    /// The id of the calendar; or
    pub calendar: Option<String>,
    /// the uid of the event.
    pub event: Option<String>,
    /// For so many months after the end of each event; none for ever.
    pub months: Option<u16>,
    /// Why nothing of it may go.
    pub holds: Vec<String>,
    /// Events of the calendar that go within a month.
    pub going: u64,
    /// When the next one does (milliseconds since 1970).
    pub next: Option<i64>,
}

/// What is to be different of that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeepEdit {
    /// What it is about.
    pub what: Kept,
    /// For how many months (none for ever), if that is said.
    pub months: Option<Option<u16>>,
    /// Why nothing of it may go (none if it may), if that is said.
    pub hold: Option<Option<String>>,
}

/// Something that was said of a person, or that the person asked for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecordView {
    /// When, by the author's clock (milliseconds since 1970).
    pub time: i64,
    /// The office that wrote it.
    pub office: OfficeId,
    /// Who of its people asked for it; empty for none of them.
    pub person: String,
    /// The event that it is about, by its uid.
    pub event: Option<String>,
    /// What was said, with others' names blacked out.
    pub said: Value,
}

/// Something that was erased: by whom, when, and in which entry. What it was nobody can say any more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureView {
    /// Who asked for it.
    #[serde(flatten)]
    pub by: SignatureView,
    /// How many events.
    pub events: u64,
    /// How far that is.
    pub state: ErasureState,
    /// Offices that have yet to hear of it: before, its text is nowhere shown, and not destroyed.
    pub waits_for: Vec<String>,
    /// The number of its events that this node does not destroy because of a legal hold.
    #[serde(default)]
    pub held: u64,
}

/// The same in a report, which says nothing of who has heard of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ErasedView {
    /// Who asked for it.
    #[serde(flatten)]
    pub by: SignatureView,
    /// How many events.
    pub events: u64,
}

/// How far an erasure is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ErasureState {
    /// Nothing of it is shown any more, and it is destroyed once all offices have heard of it.
    Pending,
    /// It is destroyed.
    Done,
    /// Whoever asked for it was removed, and what was erased stands.
    Void,
}

/// A policy as it stood.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PolicyReport {
    /// Its approval.
    #[serde(flatten)]
    pub policy: PolicyView,
    /// Who wrote what of the version that was approved; of the last one, if none was.
    pub written: Vec<WrittenView>,
    /// The offices that were members, and since when each is known to have held that version.
    pub holders: Vec<HolderView>,
}

/// An entry, and the fields that it wrote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WrittenView {
    /// Who wrote it, when, and in which entry.
    #[serde(flatten)]
    pub by: SignatureView,
    /// JSON Pointers without the leading slash.
    pub fields: Vec<String>,
    /// What was said of a policy, if it wrote nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<Decision>,
}

/// What an office said of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Decision {
    /// Approvers are asked.
    Proposed,
    /// It is in force as it was then.
    Approved,
    /// It isn't any more, or nobody is asked any more.
    Withdrawn,
    /// Another policy took its place.
    Replaced,
}

/// An office, and since when it is known to have held something.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HolderView {
    /// The office.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// Since when at the latest, by its own clock (milliseconds since 1970); none if nothing says so.
    pub since: Option<i64>,
    /// Its first entry that lies over it, which proves it; without one its signed acknowledgement does.
    pub entry: Option<EntryHash>,
}

/// A member as this node knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberView {
    /// Its key.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// What it may do.
    pub roles: Vec<Role>,
    /// Whether it is this node.
    #[serde(rename = "self")]
    pub this: bool,
    /// Whether we are linked with it now, or with somebody who is; true for ourselves.
    pub connected: bool,
    /// Whether it holds all that we hold, by its own signed word.
    pub acknowledged: bool,
    /// How many of the entries that we hold it has not acknowledged.
    pub behind: u64,
    /// When we last heard from it, or through others (milliseconds since 1970, our clock); none if never since the start.
    pub last_seen: Option<i64>,
    /// Where it says it can be reached.
    pub addresses: Vec<String>,
    /// The version that it runs, by its own word.
    pub version: Option<String>,
    /// Set where two offices came with one ticket, in different parts of a divided network: an admin
    /// should look at who they are.
    pub shared_ticket: bool,
    /// What the person who asks may do with it; none if no person does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may: Option<Vec<Act>>,
}

/// Who was a member and is no more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerMemberView {
    /// Its key.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// What it might do.
    pub roles: Vec<Role>,
    /// Who removed it; itself if it left.
    pub removed_by: OfficeId,
    /// That office's name.
    pub removed_by_name: String,
    /// When, by that office's clock (milliseconds since 1970).
    pub removed: i64,
    /// Entries of its that count for nothing, as whoever removed it had not heard of them.
    pub cut: u64,
}

/// A node at a glance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusView {
    /// This office.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// The network.
    pub network: NetworkId,
    /// The digest of the frontier: equal on two nodes exactly if they hold the same entries.
    pub frontier: crate::ids::Digest,
    /// Events in the calendar.
    pub events: u64,
    /// Entries in the log.
    pub entries: u64,
    /// Entries that a peer offers and that are on their way.
    pub awaited: u64,
    /// Events that have yet to be merged with entries that are here: for moments, or longer after many have come.
    pub merging: u64,
    /// Entries that came without what they say. It is asked for, unless it turns out to be erased.
    pub missing: u64,
    /// Events that are shown as another office has them, until the entries have come that prove them.
    pub unverified: u64,
    /// What is kept for some time only, or must not go.
    pub kept: Vec<KeptView>,
    /// Whether nobody may approve a policy that they wrote or proposed.
    pub four_eyes: bool,
    /// The network's feature level, and the members that hold back an upgrade.
    #[serde(default)]
    pub level: crate::level::LevelView,
    /// This machine's clock beside those of linked offices; none if there are none.
    pub clock: Option<ClockView>,
    /// Linked offices.
    pub peers: Vec<OfficeId>,
    /// All members.
    pub members: Vec<MemberView>,
    /// Open conflicts.
    pub conflicts: u64,
    /// Those of them that whoever asks may decide.
    pub to_decide: u64,
    /// Entries that are held but not understood: if not 0, this node must be upgraded.
    pub deferred: u64,
    /// Entries that are held but count for nothing.
    pub rejected: u64,
    /// Logs whose authors signed two histories.
    pub forks: u64,
    /// Entries of this office that were written since this node started, and not by it: if not 0, two nodes have
    /// its key.
    pub elsewhere: u64,
    /// Deliveries to external systems.
    pub deliveries: Deliveries,
    /// All external systems of all offices, as those say.
    pub systems: Vec<SystemView>,
}

/// A node's clock beside those of linked offices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockView {
    /// How far it is ahead of their median, in milliseconds; below 0 if it is behind.
    pub ahead: i64,
    /// How many there are.
    pub offices: u64,
    /// Whether that is too far for both to be right.
    pub off: bool,
    /// Whether nothing is written until it is set: there are enough others to know better.
    pub stops: bool,
}

impl ClockView {
    /// In words, as "3 hours ahead of".
    pub fn words(&self) -> String {
        crate::error::apart(self.ahead)
    }
}

/// Deliveries to external systems.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deliveries {
    /// Owed and being tried.
    pub pending: u64,
    /// Given up, waiting to be replayed.
    pub dead: u64,
}
