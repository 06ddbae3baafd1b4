//! The arguments of the commands for events, policies, resources, bookings and reports.

use clap::ValueEnum;

use super::*;

/// `fasti policy`
#[derive(Debug, Subcommand)]
pub enum PolicyCall {
    /// Publish a policy
    ///
    /// Publishing the same policy ID again updates the policy.
    ///
    ///   fasti policy publish policy_start --policy YSP-2024 --start 2024-04-01 --title "Youth sports"
    ///   fasti policy publish policy_update --policy YSP-2024 --data '{"budget": 12000}'
    ///   fasti policy publish policy_update --policy YSP-2024 --meeting "FREQ=WEEKLY;BYDAY=MO" --meeting-time 09:00
    ///   fasti policy publish policy_update --policy YSP-2024 --from 2024-10-01 --data '{"budget": 15000}'
    ///   fasti policy publish policy_update --policy YSP-2024 --suspend=Denver
    ///   fasti policy publish policy_end --policy YSP-2024 --end 2024-12-31
    #[command(verbatim_doc_comment)]
    Publish(PublishArgs),
    /// Import policies from a CSV or xlsx file
    ///
    /// The columns are policy_id, title, start_date and end_date; other columns become payload fields. Existing policies
    /// are updated where the file differs. Invalid rows are listed, and the exit status is then 1.
    ///
    ///   fasti policy import policies.xlsx --dry-run
    #[command(verbatim_doc_comment)]
    Import(PolicyImportArgs),
    /// Write all policies to a workbook, to edit and import again
    Export(PolicyExportArgs),
    /// List policies with their approval state and their standing at an office on a day
    ///
    ///   fasti policy list --on 2024-07-01 --office Denver
    #[command(name = "list", verbatim_doc_comment)]
    ListOn(super::PolicyListArgs),
    /// [`Self::ListOn`] without options. The parser does not return it.
    #[command(skip)]
    List,
    /// Show a policy's terms, timeline, approvals and pending changes
    Show {
        /// The policy ID, such as YSP-2024
        policy: String,
    },
    /// Request approval of a policy's current version
    ///
    /// After a rejection, --if-match also takes over the other users' edits that `fasti policy show` lists, so that they can approve.
    #[command(name = "propose")]
    ProposeWithReason {
        /// Which policy.
        #[command(flatten)]
        args: ApprovalArgs,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// [`Self::ProposeWithReason`] without a reason. The parser does not return it.
    #[command(skip)]
    Propose(ApprovalArgs),
    /// Approve and sign a policy's current version; requires an approver office
    ///
    /// Without --if-match, it signs one proposal or one write. If there are more, it lists the changes and asks first.
    ///
    ///   fasti policy approve YSP-2024
    ///   fasti policy approve YSP-2024 --only 2024-10-01
    ///   fasti policy approve YSP-2025 --supersedes YSP-2024
    #[command(verbatim_doc_comment)]
    Approve {
        /// Which policy.
        #[command(flatten)]
        args: ApprovalArgs,
        /// A policy that this one replaces (repeatable)
        #[arg(long, value_name = "POLICY")]
        supersedes: Vec<String>,
        /// Approve only this pending change: an amendment's day, or a name from `fasti policy show` (repeatable)
        #[arg(long, value_name = "CHANGE")]
        only: Vec<String>,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Reject a proposal or a pending change; requires an approver office
    ///
    /// A rejected change is reverted to the adopted version. A rejected first proposal is canceled in calendars.
    Reject {
        /// Which policy.
        #[command(flatten)]
        args: ApprovalArgs,
        /// The explanation for the change's authors
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Reject only this pending change: an amendment's day, or a name from `fasti policy show` (repeatable)
        #[arg(long, value_name = "CHANGE")]
        only: Vec<String>,
    },
    /// Record that this office has implemented a policy
    SignOff(SignOffArgs),
    /// Turn the four-eyes rule on or off for the network; requires an admin office
    ///
    /// The rule is on by default: users cannot approve content that they wrote or proposed.
    FourEyes {
        /// The new setting
        #[arg(value_enum)]
        on: Switch,
    },
    /// Show the terms that bind an office on a day
    ///
    ///   fasti policy terms YSP-2024 --on 2024-10-01 --office Denver
    #[command(verbatim_doc_comment)]
    Terms(super::TermsQueryArgs),
    /// End this office's proposal; a policy that is in force stays in force
    Retract {
        /// The policy ID, such as YSP-2024
        policy: String,
        /// Show the effects and warnings, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Bring back a draft, proposal or pending change that another user retracted or discarded
    Reinstate {
        /// The policy ID, such as YSP-2024
        policy: String,
        /// Show the effects and warnings, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Revoke a policy from today on; requires an approver office
    Revoke {
        /// The policy ID, such as YSP-2024
        policy: String,
        /// Show the effects and warnings, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Show the time zone in which policies' days begin, or set it at an admin office
    TimeZone {
        /// An IANA time zone, such as America/Denver
        zone: Option<Zone>,
    },
    /// Show whether every policy edit awaits approval, or set that at an admin office
    RequireApproval {
        /// The new setting: on or off
        #[arg(value_enum, hide_possible_values = true)]
        on: Option<Switch>,
    },
    /// Documents.
    #[command(flatten)]
    Document(super::DocumentCall),
    /// Show how two versions differ in their terms, standings and duties
    ///
    /// A version is adopted, working, a number from `fasti report`, or an entry from `fasti event history`.
    ///
    ///   fasti policy compare YSP-2024                      (the pending change)
    ///   fasti policy compare YSP-2024 --from 1 --to 3
    ///   fasti policy compare YSP-2025 --against YSP-2024
    #[command(verbatim_doc_comment)]
    Compare {
        /// The policy ID, such as YSP-2024
        policy: String,
        /// The older version
        #[arg(long, value_name = "VERSION", default_value = "adopted")]
        from: String,
        /// The newer version
        #[arg(long, value_name = "VERSION", default_value = "working")]
        to: String,
        /// Take the older version from this policy, such as a predecessor
        #[arg(long, value_name = "POLICY")]
        against: Option<String>,
    },
}

/// The reason for a change or a decision.
#[derive(Debug, Default, Args)]
#[non_exhaustive]
pub struct ReasonArgs {
    /// Record why, in the policy's history; all offices can read it
    #[arg(long = "reason", id = "reason", value_name = "TEXT", help_heading = None)]
    pub text: Option<String>,
}

impl ReasonArgs {
    /// Adds the reason, if there is one.
    pub(crate) fn added_to(&self, mut body: Value) -> Value {
        if let Some(text) = &self.text {
            body["reason"] = text.as_str().into();
        }
        body
    }
}

/// On or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// Require a second person to approve
    On,
    /// Let users approve their own changes
    Off,
}

/// `fasti policy publish`
#[derive(Debug, Args)]
pub struct PublishArgs {
    /// policy_start, policy_update, policy_end or policy_cancel
    #[arg(value_name = "TYPE")]
    pub kind: PolicyKind,
    /// The policy ID, such as YSP-2024
    #[arg(long, value_name = "ID")]
    pub policy: String,
    /// The policy's first day, such as 2024-04-01; required for policy_start
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub start: Option<Date>,
    /// The policy's last day, or 9999-12-31 for no end; required for policy_end
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub end: Option<Date>,
    /// The policy's title
    #[arg(long)]
    pub title: Option<String>,
    /// Additional payload fields, as a JSON object
    #[arg(long, value_parser = object, value_name = "JSON")]
    pub data: Option<Object>,
    /// Publish only if the policy still has this ETag, as shown by `fasti policy show`
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    /// The audience, meeting and deadlines.
    #[command(flatten)]
    pub terms: Box<PolicyTermsArgs>,
    /// Amendments, stays and review.
    #[command(flatten)]
    pub timeline: Box<super::TimelineArgs>,
    /// Its documents.
    #[command(flatten)]
    pub documents: Box<super::DocumentArgs>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// The reason.
    #[command(flatten)]
    pub reason: ReasonArgs,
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
    /// Show an event and its ETag
    Show {
        /// The event UID
        uid: String,
        /// Show an earlier version: a date (end of the office's day), a date-time at the office, or an entry from `fasti event history`
        #[arg(long, value_name = "WHEN")]
        as_of: Option<AsOf>,
    },
    /// List events by their start in the office's time zone; with both --from and --to, list each occurrence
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
        /// List policies' working copies, with drafts and pending changes [default: as calendars show them]
        #[arg(long)]
        working_copies: bool,
    },
    /// Change fields of an event
    ///
    /// PATH is a slash-separated path to a JSCalendar (RFC 8984) field. VALUE is parsed as JSON, or else taken as a
    /// string. The value null removes the field.
    ///
    ///   fasti event edit UID title="All hands" locations/1/name="Room 2"
    ///   fasti event edit UID 'keywords={"budget": true}' description=null
    ///   fasti event edit UID --merge '{"title": "All hands"}'
    #[command(verbatim_doc_comment)]
    Edit(EditArgs),
    /// Cancel an event by setting its status to "cancelled"
    Cancel {
        /// The event UID
        uid: String,
        /// Fail unless the event still has this ETag, as shown by `fasti event show`
        #[arg(long, value_name = "ETAG")]
        if_match: Option<String>,
        /// Show the effects and warnings, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Record an attendee's response to a meeting
    ///
    ///   fasti event rsvp UID accepted --attendee ann@example.org
    ///   fasti event rsvp UID declined --attendee ann@example.org --occurrence 2024-05-20T09:00
    #[command(verbatim_doc_comment)]
    Rsvp {
        /// The event UID
        uid: String,
        /// The response
        #[arg(value_parser = ["accepted", "tentative", "declined", "needs-action"])]
        response: String,
        /// The attendee's address
        #[arg(long, value_name = "ADDRESS")]
        attendee: String,
        /// The original local start of one occurrence [default: the whole series]
        #[arg(long, value_name = "WHEN")]
        occurrence: Option<jiff::civil::DateTime>,
    },
    /// Show who edited an event, and when
    History {
        /// The event UID, or a policy ID
        uid: String,
    },
    /// Restore an event, field or occurrence to an earlier version
    ///
    ///   fasti event restore UID --as-of 2024-05-06T09:00
    ///   fasti event restore UID --as-of ENTRY --field title        (ENTRY is from `fasti event history`)
    ///   fasti event restore UID --as-of 2024-05-06 --occurrence 2024-05-20T09:00
    #[command(verbatim_doc_comment)]
    Restore(RestoreEventArgs),
    /// Permanently erase events or a person at every office; requires an admin office
    ///
    /// Erased events disappear immediately, and subscriptions receive cancellations. The content is destroyed once
    /// every writing office has received the erasure. Earlier backups still contain it.
    ///
    ///   fasti event erase UID
    ///   fasti event erase UID --past        (erases only the history and approvals)
    ///   fasti event erase --person "Kim Lee"
    ///   fasti event erase                   (lists erasures, and offices that have not received them)
    #[command(verbatim_doc_comment)]
    Erase {
        /// The events to erase; omit to list erasures
        #[arg(value_name = "UID")]
        uids: Vec<String>,
        /// Keep the current version, and erase only the history and approvals
        #[arg(long, requires = "uids")]
        past: bool,
        /// Remove a person, by name or email address, from events and erase those events' history
        #[arg(long, value_name = "NAME", conflicts_with = "uids")]
        person: Option<String>,
        /// With --person: also erase this event's history, which voids its approvals and sign-offs (repeatable)
        #[arg(long, value_name = "UID", requires = "person")]
        void_approvals: Vec<String>,
        /// List every event that would be erased or kept, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// With --dry-run: print every event in the plan as CSV
        #[arg(long, requires = "dry_run")]
        csv: bool,
    },
    /// Import events and tasks from iCalendar (.ics), a Google Takeout zip, CSV or xlsx
    ///
    /// Existing events take the file's changes and keep later edits. No invitations are sent. If some items are invalid,
    /// the command lists them, imports the rest and exits with status 1.
    ///
    ///   fasti event import holidays.ics --calendar holidays
    #[command(verbatim_doc_comment)]
    Import(ImportArgs),
    /// List or repair events whose time zone or recurrence rule has no effect
    ///
    /// The exit status is 1 while any such event remains.
    ///
    ///   fasti event check --repair
    ///   fasti event check UID --repair --time-zone Europe/Berlin
    #[command(verbatim_doc_comment)]
    Check(CheckArgs),
    /// Export events and tasks as an iCalendar file (.ics)
    ///
    ///   fasti event export > all.ics
    ///   fasti event export --calendar policies --output policies.ics
    #[command(verbatim_doc_comment)]
    Export(ExportArgs),
}

/// `fasti event add`
#[derive(Debug, Args)]
pub struct AddArgs {
    /// The event's title
    #[arg(long, required_unless_present = "json_event")]
    pub title: Option<String>,
    /// The start, such as 2024-05-06, 2024-05-06T09:00, "6 May 2024 2pm" or tomorrow
    #[arg(long, required_unless_present = "json_event", value_name = "WHEN")]
    pub start: Option<Local>,
    /// The duration, such as 30m, 1h30m or 2d [default: 1d if --start is a date]
    #[arg(long)]
    pub duration: Option<Duration>,
    /// The end instead of a duration: a time, a date and time, or the last day
    #[arg(long, value_name = "WHEN", conflicts_with_all = ["duration", "json_event"])]
    pub end: Option<Local>,
    /// The time zone of --start, such as America/Denver [default: the office's time zone]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// The calendar to add the event to, by ID or title
    #[arg(long)]
    pub calendar: Option<String>,
    /// Read the whole event as JSCalendar from this file, or - for standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = ["title", "start", "duration", "time_zone", "calendar"])]
    pub json_event: Option<PathBuf>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

/// `fasti resource`
#[derive(Debug, Subcommand)]
pub enum ResourceCall {
    /// Add a bookable resource
    Add {
        /// The resource's name
        name: String,
        /// The resource's properties.
        #[command(flatten)]
        terms: TermsArgs,
        /// The owning office, by name or ID; its node grants booking requests [default: this office]
        #[arg(long, value_name = "OFFICE")]
        owner: Option<String>,
    },
    /// List resources
    List,
    /// Change or retire a resource; a new capacity or buffer applies only to later bookings
    Edit {
        /// The resource's name or ID
        resource: String,
        /// The new name
        #[arg(long)]
        name: Option<String>,
        /// The resource's properties.
        #[command(flatten)]
        terms: TermsArgs,
        /// Take it out of use: it keeps its bookings, and grants no more. --retired=false puts it back into use
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        retired: Option<bool>,
        /// The new owning office. Run at the current owner, this is a handover. Run at an admin office, it is a takeover,
        /// which can displace settled bookings if the owner is only partitioned
        #[arg(long, value_name = "OFFICE")]
        owner: Option<String>,
    },
    /// Show a resource's free times
    Free(FreeArgs),
}

/// A resource's properties.
#[derive(Debug, Args)]
pub struct TermsArgs {
    /// room, person or vehicle [default: room]
    #[arg(long)]
    pub kind: Option<String>,
    /// Maximum number of simultaneous bookings [default: 1]
    #[arg(long)]
    pub capacity: Option<u32>,
    /// Time reserved before and after each booking, such as 10m
    #[arg(long, value_name = "DURATION")]
    pub buffer: Option<Duration>,
}

/// `fasti booking`
#[derive(Debug, Subcommand)]
pub enum BookingCall {
    /// Book a resource for a new or existing event
    ///
    /// A booking of this office's own resource settles immediately. For a displaced booking, the output shows the
    /// competing booking and the next free time.
    ///
    ///   fasti booking add "Room 1" --start 2024-05-06T09:00 --duration 1h --title Review
    ///   fasti booking add Van --event UID
    ///   fasti booking add "Room 1" --policy YSP-001
    #[command(verbatim_doc_comment)]
    Add(BookArgs),
    /// List bookings and their states
    List(BookingsArgs),
    /// Release all of an event's bookings and cancel the event
    ///
    /// For a policy's meeting, release this office's own rooms and leave the meeting as it is. For another
    /// office's event, release the bookings that this office made and the resources that it owns, and keep the event.
    Cancel {
        /// The event UID, or a policy's ID
        uid: String,
    },
}

/// `fasti booking add`
#[derive(Debug, Args)]
pub struct BookArgs {
    /// The resource's name or ID
    pub resource: String,
    /// Book the times of this existing event. With a policy's ID, book this office's own room for its meeting
    #[arg(long, visible_alias = "policy", value_name = "UID")]
    pub event: Option<String>,
    /// The new event's start, such as 2024-05-06T09:00
    #[arg(long, required_unless_present = "event", conflicts_with = "event", value_name = "WHEN")]
    pub start: Option<Local>,
    /// The new event's duration, such as 30m or 1h30m
    #[arg(long, conflicts_with = "event", default_value = "1h")]
    pub duration: Duration,
    /// The new event's end instead of a duration, such as 10:30
    #[arg(long, value_name = "WHEN", conflicts_with_all = ["duration", "event"])]
    pub end: Option<Local>,
    /// The new event's title
    #[arg(long, required_unless_present = "event", conflicts_with = "event")]
    pub title: Option<String>,
    /// The time zone of --start, or of an all-day or floating event [default: the office's time zone for a --start with a
    /// time, and otherwise that of the resource's office]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

/// `fasti booking list`
#[derive(Debug, Args)]
pub struct BookingsArgs {
    /// Filter by resource name or ID
    pub resource: Option<String>,
    /// Filter by state: tentative, settled, displaced or cancelled
    #[arg(long)]
    pub state: Option<String>,
    /// Only bookings from this day or local date-time on
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Local>,
    /// Only bookings up to this day or local date-time
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Local>,
    /// The time zone for --from, --to and displayed times [default: the office's time zone]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

/// `fasti resource free`
#[derive(Debug, Args)]
pub struct FreeArgs {
    /// The resource's name or ID
    pub resource: String,
    /// The first day, or a local date-time [default: today]
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Local>,
    /// The last day, or a local date-time [default: the same day]
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Local>,
    /// The time zone for --from, --to and displayed times [default: the office's time zone]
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
    /// The time zone for displayed times [default: the office's time zone]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// Filter by calendar
    #[arg(long)]
    pub calendar: Option<String>,
}

/// `fasti policy propose` and `fasti policy approve`
#[derive(Debug, Args)]
pub struct ApprovalArgs {
    /// The policy ID, or the UID of any other event
    pub policy: String,
    /// Fail unless the event still has this ETag, so that you sign the version that you reviewed
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

/// The subcommands of `fasti report` for an existing report.
#[derive(Debug, Subcommand)]
pub enum ReportCall {
    /// Verify a report bundle or proof of receipt offline, without a node or data directory
    ///
    /// Checks every signature, revalidates the entries, and compares the recomputed report with the one in the file.
    /// Only the network ID is trusted: compare it with the ID that you know, or pass --network.
    ///
    ///   fasti report verify report.fasti
    ///   fasti report verify report.fasti --network 1f0c...
    ///   fasti report verify report.fasti --schedule --from 2027-01-01 --to 2027-03-31
    #[command(verbatim_doc_comment)]
    Verify(VerifyArgs),
}

/// `fasti event restore`
#[derive(Debug, Args)]
pub struct RestoreEventArgs {
    /// The event UID
    pub uid: String,
    /// The version to restore: a date (end of the office's day), a date-time at the office, or an entry from `fasti event history`
    #[arg(long, value_name = "WHEN")]
    pub as_of: AsOf,
    /// Restore only this field and its subfields (repeatable) [default: all fields]
    #[arg(long = "field", value_name = "PATH")]
    pub fields: Vec<String>,
    /// Restore only the occurrence with this original start time (repeatable)
    #[arg(long = "occurrence", value_parser = without_offset, value_name = "START")]
    pub occurrences: Vec<Local>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// The reason.
    #[command(flatten)]
    pub reason: ReasonArgs,
}

/// `fasti report`
#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("dated").args(["schedule", "person"])))]
pub struct ReportArgs {
    /// Report on one policy [default: all policies]
    #[arg(long)]
    pub policy: Option<String>,
    /// As known then: ignore everything entered after a date (end of day in the network's time zone), a date-time at the office, or comma-separated entry hashes [default: now]
    #[arg(long, value_name = "WHEN")]
    pub as_of: Option<AsOf>,
    /// The output format
    #[arg(long, default_value = "text")]
    pub format: ReportFormat,
    /// With --format csv: start with a byte order mark, which Excel needs to read accents
    #[arg(long, requires = "format", conflicts_with = "person")]
    pub bom: bool,
    /// Print only the approved schedule, as text or CSV: one row for each approved or published policy
    #[arg(long)]
    pub schedule: bool,
    /// In effect on this day, as known now: limits --schedule to the policies that are in force or suspended then
    #[arg(long, value_parser = day, value_name = "DAY", requires = "schedule", conflicts_with_all = ["from", "to", "person"])]
    pub on: Option<Date>,
    /// Instead, export the records about a person, by name or email address, with other people redacted
    #[arg(long, value_name = "NAME", conflicts_with_all = ["policy", "as_of"])]
    pub person: Option<String>,
    /// With --schedule or --person: the first day to include
    #[arg(long, value_parser = day, value_name = "DAY", requires = "dated")]
    pub from: Option<Date>,
    /// With --schedule or --person: the last day to include
    #[arg(long, value_parser = day, value_name = "DAY", requires = "dated")]
    pub to: Option<Date>,
}

impl ReportArgs {
    /// Rejects these options beside a subcommand, because they apply only to a new report.
    ///
    /// # Errors
    /// If one of them is set.
    pub fn refuse_beside(&self, call: &str) -> Result<(), clap::Error> {
        let is_new = self.policy.is_some() || self.as_of.is_some() || self.person.is_some();
        if !is_new && !self.schedule && self.format == ReportFormat::Text {
            return Ok(());
        }
        let text = format!(
            "before `{call}`, --schedule, --policy, --as-of and --format create a new report and cannot be used with `fasti report {call}`\n"
        );
        Err(clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, text))
    }
}

/// The format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ReportFormat {
    /// Plain text
    Text,
    /// JSON
    Json,
    /// CSV for spreadsheets
    Csv,
    /// A printable HTML page
    Html,
    /// The report with the signed entries that `fasti report verify` needs
    Bundle,
    /// A short proof that offices signed for one policy's current version; requires --policy
    Receipts,
}

/// `fasti report verify`
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// A file written by `fasti report --format bundle` or `--format receipts`, or - for standard input
    pub file: PathBuf,
    /// Fail unless the bundle is from this network
    #[arg(long, value_name = "ID")]
    pub network: Option<String>,
    /// Print the bundle's approved schedule instead of its full report
    #[arg(long)]
    pub schedule: bool,
    /// With --schedule: only this policy
    #[arg(long, requires = "schedule")]
    pub policy: Option<String>,
    /// With --schedule: as known then, which ignores everything entered after a date (end of day in the network's time zone), a date-time at the office, or comma-separated entry hashes
    #[arg(long, value_name = "WHEN", requires = "schedule")]
    pub as_of: Option<AsOf>,
    /// With --schedule: only the policies that are in force or suspended on this day
    #[arg(long, value_parser = day, value_name = "DAY", requires = "schedule", conflicts_with_all = ["from", "to"])]
    pub on: Option<Date>,
    /// With --schedule: the first day to include
    #[arg(long, value_parser = day, value_name = "DAY", requires = "schedule")]
    pub from: Option<Date>,
    /// With --schedule: the last day to include
    #[arg(long, value_parser = day, value_name = "DAY", requires = "schedule")]
    pub to: Option<Date>,
    /// With --schedule: the output format [default: text]
    #[arg(long, requires = "schedule")]
    pub format: Option<ScheduleFormat>,
    /// With --format csv: start with a byte order mark, which Excel needs to read accents
    #[arg(long, requires = "format")]
    pub bom: bool,
}

/// The format of a bundle's schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ScheduleFormat {
    /// Plain text
    Text,
    /// CSV for spreadsheets; the result of the verification goes to standard error
    Csv,
}

/// `fasti event import`
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// The file to import, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The calendar to import into [default: each event's current calendar, if any]
    #[arg(long)]
    pub calendar: Option<String>,
    /// Show the result, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Replace later edits, and others' or unrelated events with the same UID
    #[arg(long)]
    pub overwrite: bool,
    /// The time zone of times without a known zone [default for spreadsheets: the office's time zone]
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
    /// The date order and encoding.
    #[command(flatten)]
    pub format: FileFormatArgs,
    /// Move events that are in another calendar, instead of copying them
    #[arg(long = "move", requires = "calendar")]
    pub moves: bool,
    /// The user who gets the private events
    #[arg(long, value_name = "USER")]
    pub owner: Option<String>,
    /// Show the private events to all of this office's users, instead of giving them to an owner
    #[arg(long, conflicts_with = "owner")]
    pub whole_office: bool,
    /// The source.
    #[command(flatten)]
    pub source: SourceArgs,
}

/// `fasti event export`
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Filter by calendar
    #[arg(long)]
    pub calendar: Option<String>,
    /// The file to write, or - for standard output [default: -]
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// The output format
    #[arg(long, value_enum, default_value_t)]
    pub format: ExportFormat,
    /// Export all users' private and confidential events too, with their text [default: leave them out]
    #[arg(long)]
    pub include_private: bool,
    /// Has no effect, because it is the default
    #[arg(long, conflicts_with = "include_private")]
    pub omit_private: bool,
    /// Export policies' working copies, in which drafts and pending changes look adopted [default: as calendars show them]
    #[arg(long)]
    pub working_copies: bool,
    /// Has no effect, because it is the default
    #[arg(long, conflicts_with = "working_copies")]
    pub effective: bool,
}

/// The format of exported events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum ExportFormat {
    /// iCalendar (RFC 5545)
    #[default]
    Ics,
    /// A snapshot as one Automerge document, including conflicting values
    Automerge,
}

/// `fasti event edit`
#[derive(Debug, Args)]
pub struct EditArgs {
    /// The event UID
    pub uid: String,
    /// Fields and their new values
    #[arg(value_name = "PATH=VALUE", value_parser = assignment, required_unless_present = "merge")]
    pub assignments: Vec<Assignment>,
    /// Apply a JSON Merge Patch (RFC 7396) instead
    #[arg(long, value_name = "JSON", value_parser = object, conflicts_with = "assignments")]
    pub merge: Option<Object>,
    /// Fail unless the event still has this ETag, as shown by `fasti event show`
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// The reason.
    #[command(flatten)]
    pub reason: ReasonArgs,
}

/// A field and its new value.
#[derive(Clone, Debug, PartialEq)]
pub struct Assignment {
    /// The keys that lead to the field.
    pub path: Vec<String>,
    /// The new value. Null removes the field.
    pub value: Value,
}

/// `fasti conflicts`
#[derive(Debug, Subcommand)]
pub enum ConflictsCall {
    /// Resolve a conflict
    Resolve {
        /// The conflict ID from `fasti conflicts`
        id: String,
        /// One of the choices that `fasti conflicts` lists, or the day on which only one starts. For a field, any value: JSON, a string, or null to remove it
        #[arg(long, allow_hyphen_values = true, value_parser = |text: &str| Ok::<_, String>(value(text)))]
        #[arg(required = false, required_unless_present = "side")]
        #[arg(default_value_if("side", clap::builder::ArgPredicate::IsPresent, "null"))]
        keep: Value,
        /// Keep one side's whole value of a field, by the ID that `fasti conflicts` lists
        #[arg(long, conflicts_with = "keep")]
        side: Option<String>,
        /// Show the effects and warnings, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// The reason.
        #[command(flatten)]
        reason: ReasonArgs,
    },
    /// Settle a policy's conflict by approving one side; requires an approver office
    ///
    /// Other pending changes stay pending. If the side cannot be approved without some, it lists them and asks first.
    Approve(ApproveSideArgs),
}

/// `fasti conflicts approve`
#[derive(Debug, Args)]
pub struct ApproveSideArgs {
    /// The conflict ID from `fasti conflicts`
    pub id: String,
    /// One of the choices that `fasti conflicts` lists, or the day on which only one starts
    #[arg(long, allow_hyphen_values = true, value_parser = |text: &str| Ok::<_, String>(value(text)))]
    #[arg(required_unless_present = "side")]
    pub keep: Option<Value>,
    /// Approve one side's whole value of a field, by the ID that `fasti conflicts` lists
    #[arg(long, conflicts_with = "keep")]
    pub side: Option<String>,
    /// Fail unless the policy still has this ETag, so that you approve the value that you reviewed
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    /// Show the effects and warnings, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// The reason.
    #[command(flatten)]
    pub reason: ReasonArgs,
}
