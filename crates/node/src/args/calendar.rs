//! Calls about what is in the calendar: events, policies, resources and bookings, reports.

use clap::ValueEnum;

use super::*;

/// `fasti policy`
#[derive(Debug, Subcommand)]
pub enum PolicyCall {
    /// Publish a policy event
    ///
    /// Publishing the same policy again updates it:
    ///
    ///   fasti policy publish policy_start --policy YSP-2024 --start 2024-04-01 --title "Youth sports"
    ///   fasti policy publish policy_update --policy YSP-2024 --data '{"budget": 12000}'
    ///   fasti policy publish policy_end --policy YSP-2024 --end 2024-12-31
    #[command(verbatim_doc_comment)]
    Publish(PublishArgs),
    /// List policies and their approval
    List,
    /// Show a policy: who approved it, and what was changed since
    Show {
        /// The publisher's number for it, such as YSP-2024
        policy: String,
    },
    /// Ask approvers to approve a policy as it stands
    Propose(ApprovalArgs),
    /// Approve a policy as it stands, and sign that; for approvers
    ///
    ///   fasti policy approve YSP-2024
    ///   fasti policy approve YSP-2025 --supersedes YSP-2024
    #[command(verbatim_doc_comment)]
    Approve {
        /// Which policy.
        #[command(flatten)]
        args: ApprovalArgs,
        /// A policy that it takes the place of; may be repeated
        #[arg(long, value_name = "POLICY")]
        supersedes: Vec<String>,
    },
    /// End what was proposed or approved; for approvers, and for who proposed it
    Withdraw {
        /// The publisher's number for it
        policy: String,
    },
    /// Say whether policies take four eyes; for admins
    ///
    /// They do unless an admin says otherwise: nobody approves what they wrote or proposed themselves.
    FourEyes {
        /// Whether they do
        #[arg(value_enum)]
        on: Switch,
    },
}

/// On or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// It holds.
    On,
    /// It doesn't.
    Off,
}

/// `fasti policy publish`
#[derive(Debug, Args)]
pub struct PublishArgs {
    /// policy_start, policy_update, policy_end or policy_cancel
    #[arg(value_name = "TYPE")]
    pub kind: PolicyKind,
    /// The policy's id, such as YSP-2024
    #[arg(long, value_name = "ID")]
    pub policy: String,
    /// Its first day, such as 2024-04-01; needed for policy_start
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub start: Option<Date>,
    /// Its last day, or 9999-12-31 for no end; required for policy_end
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub end: Option<Date>,
    /// What people call it
    #[arg(long)]
    pub title: Option<String>,
    /// Whatever else there is to say: a JSON object
    #[arg(long, value_parser = object, value_name = "JSON")]
    pub data: Option<Object>,
    /// Publish only if the policy still has this ETag, as shown by `fasti policy show`
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
}

/// `fasti event`
#[derive(Debug, Subcommand)]
pub enum EventCall {
    /// Add an event
    ///
    ///   fasti event add --title Retreat --start 2024-05-06 --duration 2d
    ///   fasti event add --title Call --start 2024-05-06T09:00 --duration 1h30m --time-zone America/Denver
    ///   fasti event add --json-event event.json
    #[command(verbatim_doc_comment)]
    Add(AddArgs),
    /// Show an event, with the etag that `--if-match` takes
    Show {
        /// The event's uid
        uid: String,
    },
    /// List events by their start; between two ends, each of their occurrences
    ///
    ///   fasti event list --from 2024-04-01 --to 2024-04-30
    #[command(verbatim_doc_comment)]
    List {
        /// Only events that end after this day or local date-time
        #[arg(long, value_name = "WHEN")]
        from: Option<Local>,
        /// Only events that start on or before this day, or before this local date-time
        #[arg(long, value_name = "WHEN")]
        to: Option<Local>,
    },
    /// Change fields of an event
    ///
    /// A path leads to a field of the event (JSCalendar, RFC 8984) through slashes. A value is JSON, or
    /// else a string; null removes the field:
    ///
    ///   fasti event edit UID title="All hands" locations/1/name="Room 2"
    ///   fasti event edit UID 'keywords={"budget": true}' description=null
    ///   fasti event edit UID --merge '{"title": "All hands"}'
    #[command(verbatim_doc_comment)]
    Edit(EditArgs),
    /// Cancel an event: its status becomes "cancelled"
    Cancel {
        /// The event's uid
        uid: String,
        /// Only if the event's etag is still this one
        #[arg(long, value_name = "ETAG")]
        if_match: Option<String>,
    },
    /// Show who edited an event, and when
    History {
        /// The event's uid
        uid: String,
    },
    /// Make an event, or parts of it, what it was
    ///
    ///   fasti event restore UID --as-of 2024-05-06T09:00
    ///   fasti event restore UID --as-of ENTRY --field title        (ENTRY is named by `fasti event history`)
    ///   fasti event restore UID --as-of 2024-05-06 --occurrence 2024-05-20T09:00
    #[command(verbatim_doc_comment)]
    Restore(RestoreEventArgs),
    /// Destroy what was said of events, at every office; for admins
    ///
    /// Nobody is shown them any more, and external systems are sent cancellations. Their text is destroyed once all
    /// offices have heard of it. It stays in backups that were made before.
    ///
    ///   fasti event erase UID
    ///   fasti event erase UID --past        (what stands now stays; what it once said goes, and approvals)
    ///   fasti event erase --person "Kim Lee"
    ///   fasti event erase                   (what was erased, and who has yet to hear of it)
    #[command(verbatim_doc_comment)]
    Erase {
        /// Their uids; none shows what was erased
        #[arg(value_name = "UID")]
        uids: Vec<String>,
        /// Keep what stands now, and erase only what was before
        #[arg(long, requires = "uids")]
        past: bool,
        /// Take a person out of all events, and erase what these said before
        #[arg(long, value_name = "NAME", conflicts_with = "uids")]
        person: Option<String>,
        /// With --person: also erase this event's history, which voids its approvals (repeatable)
        #[arg(long, value_name = "UID", requires = "person")]
        void_approvals: Vec<String>,
        /// Show what would be erased, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// Don't ask first
        #[arg(long, short)]
        yes: bool,
    },
    /// Import events and tasks from an iCalendar file (.ics)
    ///
    /// Events that are there are changed where the file differs. What can't be read is named, and the rest
    /// is imported; the call ends with status 1 then.
    ///
    ///   fasti event import holidays.ics --calendar holidays
    #[command(verbatim_doc_comment)]
    Import(ImportArgs),
    /// Write events and tasks as an iCalendar file (.ics)
    ///
    ///   fasti event export > all.ics
    ///   fasti event export --calendar policies --output policies.ics
    #[command(verbatim_doc_comment)]
    Export(ExportArgs),
}

/// `fasti event add`
#[derive(Debug, Args)]
pub struct AddArgs {
    /// What people call it
    #[arg(long, required_unless_present = "json_event")]
    pub title: Option<String>,
    /// When it begins: a day, or a local date-time such as 2024-05-06T09:00
    #[arg(long, required_unless_present = "json_event", value_name = "WHEN")]
    pub start: Option<Local>,
    /// How long it takes, such as 30m, 1h30m or 2d [default: 1d if it starts on a day]
    #[arg(long)]
    pub duration: Option<Duration>,
    /// The time zone of its start, such as America/Denver [default: this machine's]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// The calendar that it belongs to
    #[arg(long)]
    pub calendar: Option<String>,
    /// The whole event in JSCalendar, from a file or (-) from standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = ["title", "start", "duration", "time_zone", "calendar"])]
    pub json_event: Option<PathBuf>,
}

/// `fasti resource`
#[derive(Debug, Subcommand)]
pub enum ResourceCall {
    /// Add something that can be booked
    Add {
        /// As people call it
        name: String,
        /// What it is
        #[command(flatten)]
        terms: TermsArgs,
        /// The office that it belongs to, by name or id: its node grants what others book [default: this one]
        #[arg(long, value_name = "OFFICE")]
        owner: Option<String>,
    },
    /// List them
    List,
    /// Change one; capacity and buffers bind later bookings only
    Edit {
        /// Its name or id
        resource: String,
        /// Another name
        #[arg(long)]
        name: Option<String>,
        /// What it is
        #[command(flatten)]
        terms: TermsArgs,
        /// Let it belong to another office from now on. Its owner hands it on; an admin takes it over where the owner is
        /// lost. If that is only cut off, what it believes settled may be displaced
        #[arg(long, value_name = "OFFICE")]
        owner: Option<String>,
    },
    /// Show when one is free
    Free(FreeArgs),
}

/// What a resource is.
#[derive(Debug, Args)]
pub struct TermsArgs {
    /// room, person or vehicle [default: room]
    #[arg(long)]
    pub kind: Option<String>,
    /// How many bookings it takes at a time [default: 1]
    #[arg(long)]
    pub capacity: Option<u32>,
    /// Time that it needs before and after each booking, such as 10m
    #[arg(long, value_name = "DURATION")]
    pub buffer: Option<Duration>,
}

/// `fasti booking`
#[derive(Debug, Subcommand)]
pub enum BookingCall {
    /// Book a resource, for a new event or one that is there
    ///
    /// A booking of one's own room is settled at once. What is displaced says who has the time, and when it is
    /// free next.
    ///
    ///   fasti booking add "Room 1" --start 2024-05-06T09:00 --duration 1h --title Round
    ///   fasti booking add Van --event UID
    #[command(verbatim_doc_comment)]
    Add(BookArgs),
    /// List bookings, and what is final of them
    List(BookingsArgs),
    /// Give up all that an event has booked, and cancel the event
    Cancel {
        /// The event's uid
        uid: String,
    },
}

/// `fasti booking add`
#[derive(Debug, Args)]
pub struct BookArgs {
    /// The resource's name or id
    pub resource: String,
    /// An event that is there, by its uid: it is booked for when it takes place
    #[arg(long, value_name = "UID")]
    pub event: Option<String>,
    /// When a new event begins, such as 2024-05-06T09:00
    #[arg(long, required_unless_present = "event", conflicts_with = "event", value_name = "WHEN")]
    pub start: Option<Local>,
    /// How long it takes, such as 30m or 1h30m
    #[arg(long, conflicts_with = "event", default_value = "1h")]
    pub duration: Duration,
    /// What people call it
    #[arg(long, required_unless_present = "event", conflicts_with = "event")]
    pub title: Option<String>,
    /// The time zone of its start [default: this machine's]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

/// `fasti booking list`
#[derive(Debug, Args)]
pub struct BookingsArgs {
    /// Only of this resource, by name or id
    pub resource: Option<String>,
    /// Only those in this state: tentative, settled, displaced or cancelled
    #[arg(long)]
    pub state: Option<String>,
    /// The time zone to tell times in [default: this machine's]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

/// `fasti resource free`
#[derive(Debug, Args)]
pub struct FreeArgs {
    /// The resource's name or id
    pub resource: String,
    /// From this day or local date-time on [default: today]
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Local>,
    /// To this day, or until this local date-time [default: the same day]
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Local>,
    /// The time zone to ask and to tell times in [default: this machine's]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

/// `fasti agenda`
#[derive(Debug, Args)]
pub struct AgendaArgs {
    /// The first day, or a local date-time [default: today]
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Local>,
    /// The last day, or a local date-time [default: six days later]
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Local>,
    /// The time zone to tell times in [default: this machine's]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// Only events of this calendar
    #[arg(long)]
    pub calendar: Option<String>,
}

/// `fasti policy propose` and `fasti policy approve`
#[derive(Debug, Args)]
pub struct ApprovalArgs {
    /// The publisher's number for it, or the uid of any other event
    pub policy: String,
    /// Only if the etag of its event is still this one: what was looked at is what is signed
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
}

/// `fasti report` about a report that is there.
#[derive(Debug, Subcommand)]
pub enum ReportCall {
    /// Check a report that proves itself, on any machine: without a node, a folder or the network
    ///
    ///   fasti report verify report.fasti
    ///   fasti report verify report.fasti --network 1f0c...
    ///
    /// Checks all signatures, judges all entries anew as a node does, and makes the report of them, which must be
    /// the one in the file. Trusts nothing but the network's id: compare it with the one that you know.
    #[command(verbatim_doc_comment)]
    Verify(VerifyArgs),
}

/// `fasti event restore`
#[derive(Debug, Args)]
pub struct RestoreEventArgs {
    /// The event's uid
    pub uid: String,
    /// As it was at the end of a day or at a moment, both in UTC, or right after an edit: its entry
    #[arg(long, value_name = "WHEN")]
    pub as_of: AsOf,
    /// Only this field, with all that lies in it [default: all of them]
    #[arg(long = "field", value_name = "PATH")]
    pub fields: Vec<String>,
    /// Only the occurrence of a series that began then, by the series
    #[arg(long = "occurrence", value_name = "START")]
    pub occurrences: Vec<Local>,
}

/// `fasti report`
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// One policy [default: all of them]
    #[arg(long)]
    pub policy: Option<String>,
    /// As it was at the end of a day or at a moment, both in UTC, or when these entries were all: their hashes, with
    /// commas between them [default: now]
    #[arg(long, value_name = "WHEN")]
    pub as_of: Option<AsOf>,
    /// In which shape
    #[arg(long, default_value = "text")]
    pub format: ReportFormat,
    /// All that is held of a person instead, by name or mail address, with others' names blacked out
    #[arg(long, value_name = "NAME", conflicts_with_all = ["policy", "as_of"])]
    pub person: Option<String>,
    /// What was written of the person from this day on
    #[arg(long, value_name = "DAY", requires = "person")]
    pub from: Option<Date>,
    /// What was written of the person until the end of this day
    #[arg(long, value_name = "DAY", requires = "person")]
    pub to: Option<Date>,
}

impl ReportArgs {
    /// They say what a new report is about, and mean nothing beside a call about one that is there.
    ///
    /// # Errors
    /// One of them is there.
    pub fn refuse_beside(&self, call: &str) -> Result<(), clap::Error> {
        let is_new = self.policy.is_some() || self.as_of.is_some() || self.person.is_some();
        if !is_new && self.format == ReportFormat::Text {
            return Ok(());
        }
        let text = format!(
            "--policy, --as-of and --format make a new report: leave them out of `fasti report {call}`\n"
        );
        Err(clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, text))
    }
}

/// The shapes of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ReportFormat {
    /// For the terminal.
    Text,
    /// For programs.
    Json,
    /// For spreadsheets.
    Csv,
    /// A page to print.
    Html,
    /// A file that proves itself: with all entries and signatures that the report follows from.
    Bundle,
}

/// `fasti report verify`
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// What `fasti report --format bundle` wrote, or (-) standard input
    pub file: PathBuf,
    /// Fail unless it is about this network
    #[arg(long, value_name = "ID")]
    pub network: Option<String>,
}

/// `fasti event import`
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// The file; - reads it from standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The calendar that its events go into [default: the one that they are in, or none]
    #[arg(long)]
    pub calendar: Option<String>,
    /// Only say what would be imported, and what can't be read
    #[arg(long)]
    pub dry_run: bool,
}

/// `fasti event export`
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Only events of this calendar
    #[arg(long)]
    pub calendar: Option<String>,
    /// The file [default: standard output]
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// As what
    #[arg(long, value_enum, default_value_t)]
    pub format: ExportFormat,
}

/// What events are exported as.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum ExportFormat {
    /// iCalendar, which all calendar programs read
    #[default]
    Ics,
    /// One Automerge document, with both values of what was edited two ways
    Automerge,
}

/// `fasti event edit`
#[derive(Debug, Args)]
pub struct EditArgs {
    /// The event's uid
    pub uid: String,
    /// Fields and their new values
    #[arg(value_name = "PATH=VALUE", value_parser = assignment, required_unless_present = "merge")]
    pub assignments: Vec<Assignment>,
    /// A JSON Merge Patch (RFC 7396) instead
    #[arg(long, value_name = "JSON", value_parser = object, conflicts_with = "assignments")]
    pub merge: Option<Object>,
    /// Only if the event's etag is still this one
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
}

/// A field and its new value.
#[derive(Clone, Debug, PartialEq)]
pub struct Assignment {
    /// The keys that lead to the field.
    pub path: Vec<String>,
    /// Null removes it.
    pub value: Value,
}

/// `fasti conflicts`
#[derive(Debug, Subcommand)]
pub enum ConflictsCall {
    /// Decide a conflict
    Resolve {
        /// The conflict's id
        id: String,
        /// One of the choices that `fasti conflicts` shows; of a field any value: JSON, or else a string; null
        /// for none
        #[arg(long, allow_hyphen_values = true, value_parser = |text: &str| Ok::<_, String>(value(text)))]
        keep: Value,
    },
}
