//! The steps of a history. Each is complete in itself, so any subsequence of a history is a history too.

mod audits;
mod calendars;
mod drafts;
mod naive;
mod occupancy;

use std::fmt;

use jiff::civil::{Date, date};
use serde_json::{Map, Value, json};

pub(crate) use self::audits::AuditStep;
pub(crate) use self::calendars::{
    BookingRoute, Connection, Crash, DayBooking, Fidelity, GATHERINGS, Invitation, ROOM,
    ROOM_ADDRESS,
};
pub(crate) use self::drafts::{Clash, DraftStep, Operation, Timing};
pub(crate) use self::naive::{Condition, NaiveStep, Symptom};
pub(crate) use self::occupancy::{OccupancyStep, SUITE};

pub(crate) const POLICIES: [&str; 3] = ["A", "B", "C"];
pub(crate) const FIRST_DAY: Date = date(2090, 3, 20);
/// The zone of the network and of all events. Its days begin six or seven hours after those of UTC.
pub(crate) const ZONE: &str = "America/Denver";
/// The person whom histories name and erase.
pub(crate) const GUEST: &str = "Kim Lee";

pub(crate) type Fields = Map<String, Value>;

/// Core is the admin, Denver may approve, and Boston is an ordinary office.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Office {
    Core,
    Denver,
    Boston,
}

/// Every office has these users. Ann may approve, Bob edits, and Rita reads. Extended histories add Sam, who is staff.
/// One office may have a platform, which is a program that publishes whole records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum User {
    Operator,
    Ann,
    Bob,
    Rita,
    Sam,
    Platform,
}

/// What a writer does if the node asks for a confirmation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Confirm,
    GiveUp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Actor(pub(crate) Office, pub(crate) User);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Version {
    Working,
    Effective,
    Approved,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Format {
    Plain,
    CloudEvents,
}

/// An empty list selects everything.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Filter {
    pub(crate) types: Vec<&'static str>,
    pub(crate) offices: Vec<Office>,
    pub(crate) calendars: Vec<&'static str>,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Webhook(Office, Version, Format),
    /// A second webhook with the settings of an earlier one, and a filter.
    FilteredWebhook(Office, Version, Format, Filter),
    /// A mail subscription with a fixed recipient.
    MailingList(Office, Filter),
    /// A mail subscription that invites each meeting's own guests.
    GuestMail(Office),
    SyncCalendar(Office),
    Connect(Connection),
    AddRoom(Office),
    RequireApproval(bool),
    FourEyes(bool),
    AddStaff,
    AddPlatform(Office),
    /// JavaScript clients of the network's document connect, and stay open.
    OpenApps,

    Publish {
        by: Actor,
        policy: &'static str,
        kind: &'static str,
        fields: Fields,
    },
    /// The office's system edits the record that it received `age` deliveries ago.
    WriteBack {
        office: Office,
        policy: &'static str,
        age: usize,
        fields: Fields,
    },
    Draft(DraftStep),
    Audit(AuditStep),
    Naive(NaiveStep),
    /// A publication or write-back that says that it was made this many seconds ago.
    Timed(i64, Box<Step>),
    /// A publication or a decision with a reason.
    WithReason(String, Box<Step>),
    /// A write that may need a confirmation. For any other step, such a question is a fault.
    IfAsked(Answer, Box<Step>),
    /// A step whose approver reads the policy first, and sends its ETag.
    AfterReading(Box<Step>),
    /// A user or system reads a text or a list, changes parts of it, and sends it whole. With `from`, it is an amendment.
    Revise {
        by: Writer,
        policy: &'static str,
        field: &'static str,
        from: Option<Date>,
        revisions: Vec<Revision>,
    },
    Race(Race),
    /// The office's clerk imports the current edition of one register.
    Import {
        by: Actor,
        rows: Vec<Row>,
    },
    /// A clerk imports one row with a status, under a file name that other editions may have too.
    ImportEdition {
        by: Actor,
        row: Row,
        status: &'static str,
        source: &'static str,
        amends: bool,
    },
    Decide {
        by: Actor,
        policy: &'static str,
        action: &'static str,
        body: Value,
    },
    /// Approves or rejects one of a policy's pending changes.
    DecideOne {
        by: Actor,
        policy: &'static str,
        approves: bool,
        choice: usize,
    },
    CreateEvent {
        by: Actor,
        uid: &'static str,
        event: Value,
    },
    /// A merge patch, or a `PUT` of the patched event if `is_whole`.
    EditEvent {
        by: Actor,
        uid: String,
        patch: Fields,
        is_whole: bool,
    },
    CancelEvent {
        by: Actor,
        uid: String,
    },
    /// Books the room for an event, or as the office's own room for a policy's meeting.
    Book {
        by: Actor,
        uid: &'static str,
    },
    EditCalendar {
        place: Place,
        item: Item,
        edit: Edit,
    },
    /// Undoes the user's edits of the last `steps` steps.
    Undo {
        by: Actor,
        steps: usize,
    },
    Resolve {
        by: Actor,
        choice: usize,
    },
    /// Approves one side of the first conflict that awaits approval.
    ApproveSide {
        by: Actor,
        choice: usize,
    },
    Erase {
        uid: String,
        only_history: bool,
    },
    /// A step of the office's staff user, who may not be allowed to take it.
    AsStaff(Office, Box<Step>),
    /// The first user submits a title, the second retracts or discards it, and the first undoes that.
    EndWork {
        users: [Actor; 2],
        policy: &'static str,
        title: String,
        discards: bool,
    },
    /// The first approver proposes the first title. The second corrects it and sends it back, and approves it once the first has
    /// proposed it again.
    SendBack {
        approvers: [Actor; 2],
        policy: &'static str,
        titles: [String; 2],
    },
    EraseGuest {
        void_approvals: bool,
    },

    Wait {
        days: i32,
    },
    Cut(Office, Office),
    Isolate(Office),
    /// Repairs all links.
    Reconnect,
    /// The office's systems refuse all requests until the next check.
    Outage(Office),
    Restart(Office),
    Crash(Crash, Box<Step>),
    BackUpNode(Office),
    RestoreNode(Office),
    BackUpCalendar(Office),
    RestoreCalendar(Office),
    /// Takes place after the last check, whose oracles know one room and one time zone.
    BookDay(DayBooking),
    Occupy(OccupancyStep),
    /// Takes place after the last check, as does a closure.
    RenameOffice(Office),
    CloseOffice(Office),
    /// After the last check, each webhook's receiver goes back to a backup from the last third of the history.
    RestoreReceivers,
    /// Repairs all links and systems, and compares all outputs. Every history ends with one.
    Check,
}

/// The author of a revision, and the request that sends it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Writer {
    Publication(Actor),
    Proposal(Actor),
    /// Based on the record that the office's system received this many deliveries ago.
    WriteBack(Office, usize),
}

/// A change to one sentence or item. Positions wrap around.
#[derive(Clone, Debug)]
pub(crate) enum Revision {
    Insert(usize, String),
    Replace(usize, String),
    Delete(usize),
    Move(usize, usize),
    /// Adds an office to an audience, or removes it.
    Toggle(Office),
    /// Edits a text as a document. The seed chooses the place and the words.
    Prose {
        operation: super::prose::Operation,
        seed: u64,
        last_marker: u32,
    },
}

/// Timed changes of one field that do not see each other, in their order of arrival.
#[derive(Clone, Debug)]
pub(crate) struct Race {
    pub(crate) policy: &'static str,
    pub(crate) field: &'static str,
    pub(crate) writes: Vec<TimedWrite>,
    pub(crate) offline: Vec<Office>,
    /// The number of writes that arrive before the offices reconnect.
    pub(crate) offline_writes: usize,
}

#[derive(Clone, Debug)]
pub(crate) struct TimedWrite {
    pub(crate) by: Actor,
    pub(crate) channel: Channel,
    /// Its time, in seconds after the start of the race.
    pub(crate) offset: i64,
    pub(crate) value: Value,
}

/// A system edits the copy that it had before the race.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channel {
    Publication,
    WriteBack,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Row {
    pub(crate) policy: &'static str,
    pub(crate) title: String,
    pub(crate) start: Date,
    pub(crate) note: String,
}

/// Where a person edits iCalendar data.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Place {
    /// An app that is connected to the node.
    App(Actor),
    /// The office's own calendar server.
    Synced(Office),
}

#[derive(Clone, Debug)]
pub(crate) enum Item {
    Policy(&'static str),
    MeetingOf(&'static str),
    Event(&'static str),
}

/// The numbers select one of a series' upcoming occurrences.
#[derive(Clone, Debug)]
pub(crate) enum Edit {
    /// Adds an appointment with this title.
    Create(String, Date),
    Invite(Invitation),
    /// Sets the `PARTSTAT` of the owner of this office's calendar server.
    Respond(Office, &'static str),
    Rename(String),
    /// Changes sentences of the description.
    Revise(Vec<Revision>),
    /// Moves the whole item to this hour, or an all-day item by a day.
    Reschedule(i8),
    /// Moves a single event by this many days.
    Postpone(i32),
    MoveOne(usize),
    /// Excludes an occurrence, and saves it two days later under a new UID.
    CutAndPaste {
        nth: usize,
        uid: String,
        pause_seconds: u32,
    },
    DeleteOne(usize),
    /// "This and following", to another hour, under a new UID.
    Split(usize, i8, String),
    /// Saves the item again with all its lines, at this hour and under a new UID.
    Duplicate(i8, String),
    Delete,
}

impl Office {
    pub(crate) const ALL: [Self; 3] = [Self::Core, Self::Denver, Self::Boston];

    pub(crate) fn operator(self) -> Actor {
        Actor(self, User::Operator)
    }

    /// The zone of the office's rooms.
    pub(crate) fn zone(self) -> &'static str {
        ["Australia/Sydney", ZONE, "America/New_York"][self as usize]
    }

    /// The address of the owner of the office's calendar server.
    pub(crate) fn address(self) -> String {
        format!("{self}@example.org").to_lowercase()
    }

    /// The internal address of the office's user Rita.
    pub(crate) fn reader_address(self) -> String {
        format!("rita@{self}.fasti.invalid").to_lowercase()
    }

    /// The UID of the event that belongs to the office's staff user.
    pub(crate) fn huddle(self) -> &'static str {
        ["huddle-core", "huddle-denver", "huddle-boston"][self as usize]
    }
}

impl Version {
    /// A webhook's options. They ask for first proposals, which only the naive user goes without.
    pub(crate) fn options(self) -> Value {
        json!({ "effective": self != Self::Working, "proposals": true })
    }
}

impl User {
    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

impl Place {
    pub(crate) fn office(self) -> Office {
        match self {
            Self::App(Actor(office, _)) | Self::Synced(office) => office,
        }
    }
}

impl Step {
    /// The variant's name, or for a decision its action.
    pub(crate) fn kind(&self) -> String {
        match self {
            Self::IfAsked(_, step) | Self::AfterReading(step) => step.kind(),
            Self::Decide { action, .. } => (*action).into(),
            _ => format!("{self:?}").chars().take_while(char::is_ascii_alphabetic).collect(),
        }
    }

    /// The step without its writer's answer.
    pub(crate) fn act(&self) -> &Self {
        match self {
            Self::IfAsked(_, step) => step,
            _ => self,
        }
    }

    pub(crate) fn answer(&self) -> Option<Answer> {
        match self {
            Self::IfAsked(answer, _) => Some(*answer),
            _ => None,
        }
    }

    /// The step's fields, which shrinking may remove one by one.
    pub(crate) fn fields_mut(&mut self) -> Option<&mut Fields> {
        match self {
            Self::Publish { fields, .. } | Self::WriteBack { fields, .. } => Some(fields),
            Self::Timed(_, step)
            | Self::WithReason(_, step)
            | Self::IfAsked(_, step)
            | Self::Crash(_, step) => step.fields_mut(),
            _ => None,
        }
    }
}

pub(crate) fn policy_uid(policy: &str) -> String {
    format!("policy-{policy}")
}

impl fmt::Display for Office {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}", self.1, self.0)
    }
}

impl fmt::Display for Writer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Publication(by) => write!(f, "{by} publishes a revision"),
            Self::Proposal(by) => write!(f, "{by} proposes a revision"),
            Self::WriteBack(office, age) => {
                write!(f, "{office}'s system, as of {age} deliveries ago, writes back a revision")
            }
        }
    }
}

impl fmt::Display for Race {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { policy, field, writes, offline, offline_writes } = self;
        write!(
            f,
            "With {offline:?} offline for {offline_writes} writes, {field} of {policy} gets"
        )?;
        for TimedWrite { by, channel, offset, value } in writes {
            let sender = match channel {
                Channel::Publication => by.to_string(),
                Channel::WriteBack => format!("{}'s system", by.0),
            };
            write!(f, "\n       {value} from {sender}, with the time {offset:+} s")?;
        }
        Ok(())
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Policy(policy) => write!(f, "policy {policy}"),
            Self::MeetingOf(policy) => write!(f, "the meeting of {policy}"),
            Self::Event(uid) => write!(f, "the event {uid}"),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let on = |is_on: &bool| if *is_on { "on" } else { "off" };
        match self {
            Self::Webhook(office, version, format) => {
                write!(f, "{office} adds a webhook: {version:?}, {format:?}")
            }
            Self::FilteredWebhook(office, version, format, filter) => {
                write!(f, "{office} adds a webhook: {version:?}, {format:?}, {filter:?}")
            }
            Self::GuestMail(office) => write!(f, "{office} mails the guests of meetings"),
            Self::MailingList(office, filter) => write!(f, "{office} mails a list: {filter:?}"),
            Self::WithReason(reason, step) => write!(f, "With the reason {reason:?}, {step}"),
            Self::IfAsked(Answer::Confirm, step) => write!(f, "{step} (confirms if asked)"),
            Self::IfAsked(Answer::GiveUp, step) => write!(f, "{step} (gives up if asked)"),
            Self::AfterReading(step) => write!(f, "After reading the policy, {step}"),
            Self::AddPlatform(office) => write!(f, "{office} adds an account for its platform"),
            Self::Revise { by, policy, field, from, revisions } => {
                let from = from.map(|day| format!(" from {day}")).unwrap_or_default();
                write!(f, "{by} of {field} for {policy}{from}: {revisions:?}")
            }
            Self::Race(race) => write!(f, "{race}"),
            Self::Draft(step) => step.fmt(f),
            Self::Audit(step) => step.fmt(f),
            Self::Naive(step) => step.fmt(f),
            Self::Reconnect => write!(f, "All links recover"),
            Self::SyncCalendar(office) => write!(f, "{office} syncs its calendar server"),
            Self::Connect(connection) => write!(f, "{connection}"),
            Self::AddRoom(office) => write!(f, "{office} adds the room {ROOM}"),
            Self::Book { by, uid } => write!(f, "{by} books {ROOM} for {uid}"),
            Self::BookDay(booking) => write!(f, "In the end, a new room gets {booking:?}"),
            Self::Occupy(step) => step.fmt(f),
            Self::Crash(crash, step) => write!(f, "{step}, and then {crash}"),
            Self::RequireApproval(is_on) => write!(f, "Core turns required approval {}", on(is_on)),
            Self::FourEyes(is_on) => write!(f, "Core turns four eyes {}", on(is_on)),
            Self::Publish { by, policy, kind, fields } => {
                write!(f, "{by} publishes {kind} for {policy}: {}", json!(fields))
            }
            Self::WriteBack { office, policy, age, fields } => write!(
                f,
                "{office}'s system writes back {policy}, as of {age} deliveries ago: {}",
                json!(fields)
            ),
            Self::Timed(age, step) => write!(f, "With a time {age} seconds ago, {step}"),
            Self::ImportEdition { by, row, status, source, amends } => {
                write!(f, "{by} imports {source} (amend: {amends}): {row:?}, {status}")
            }
            Self::Import { by, rows } => write!(f, "{by} imports the register: {rows:?}"),
            Self::Decide { by, policy, action, body } => {
                write!(f, "{by} requests {action} for {policy}: {body}")
            }
            Self::DecideOne { by, policy, approves, choice } => {
                let verb = if *approves { "approves" } else { "rejects" };
                write!(f, "{by} {verb} only the pending change {choice} of {policy}")
            }
            Self::CreateEvent { by, uid, event } => write!(f, "{by} saves {uid}: {event}"),
            Self::EditEvent { by, uid, patch, is_whole } => {
                let verb = if *is_whole { "replaces" } else { "patches" };
                write!(f, "{by} {verb} {uid}: {}", json!(patch))
            }
            Self::CancelEvent { by, uid } => write!(f, "{by} deletes {uid}"),
            Self::EditCalendar { place: Place::App(by), item, edit } => {
                write!(f, "{by} edits {item} in an app: {edit:?}")
            }
            Self::EditCalendar { place: Place::Synced(office), item, edit } => {
                write!(f, "Someone edits {item} in {office}'s calendar server: {edit:?}")
            }
            Self::Undo { by, steps } => write!(f, "{by} undoes the last {steps} steps"),
            Self::Resolve { by, choice } => {
                write!(f, "{by} resolves a conflict by choice {choice}")
            }
            Self::ApproveSide { by, choice } => {
                write!(f, "{by} approves side {choice} of a conflict")
            }
            Self::Erase { uid, only_history: true } => {
                write!(f, "Core erases the history of {uid}")
            }
            Self::Erase { uid, .. } => write!(f, "Core erases {uid}"),
            Self::EraseGuest { void_approvals } => {
                write!(f, "Core erases {GUEST}, with voiding of approvals {}", on(void_approvals))
            }
            Self::AddStaff => write!(f, "Every office adds a staff user"),
            Self::AsStaff(_, step) => write!(f, "As staff, {step}"),
            Self::EndWork { users: [author, by], policy, title, discards } => {
                let verb = if *discards { "discards" } else { "retracts" };
                write!(
                    f,
                    "{author} submits {title:?} for {policy}, {by} {verb} it, and the author undoes that"
                )
            }
            Self::SendBack { approvers: [author, by], policy, titles: [title, corrected] } => {
                write!(
                    f,
                    "{author} proposes {title:?} for {policy}, and {by} sends it back as {corrected:?}"
                )
            }
            Self::Wait { days } => write!(f, "{days} days pass"),
            Self::Cut(one, other) => write!(f, "The link between {one} and {other} breaks"),
            Self::Isolate(office) => write!(f, "{office} goes offline"),
            Self::Outage(office) => write!(f, "{office}'s systems go down"),
            Self::Restart(office) => write!(f, "{office} restarts"),
            Self::BackUpNode(office) => write!(f, "{office} backs up its node"),
            Self::RestoreNode(office) => write!(f, "{office} reconnects and restores its node"),
            Self::BackUpCalendar(office) => write!(f, "{office} backs up its calendar server"),
            Self::RestoreCalendar(office) => write!(f, "{office} restores its calendar server"),
            Self::RenameOffice(office) => write!(f, "In the end, Core renames {office}"),
            Self::CloseOffice(office) => write!(f, "In the end, Core removes {office}"),
            Self::OpenApps => write!(f, "Apps open the network's document"),
            Self::RestoreReceivers => {
                write!(f, "In the end, the receivers are restored and replay")
            }
            Self::Check => write!(f, "All links and systems recover"),
        }
    }
}
