//! The command line, parsed into types. Start with [`Cli`] and [`Call`].
//!
//! The comments on commands and options are also their help text.

// `--help` prints these comments as they are.
#![allow(rustdoc::bare_urls)]

mod calendar;
pub(crate) mod config;
mod documents;
mod help;
mod import;
mod member_address;
mod members;
pub(crate) mod node_clock;
mod period;
mod policy_terms;
mod proxy;
mod run;
mod sign_off;
mod systems;
mod timeline;
mod times;
mod tokens;
mod users;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;
use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_policy::PolicyKind;
use fasti_replication::statement::Role;
use jiff::civil::Date;
use serde_json::Value;

pub use self::calendar::*;
pub use self::documents::{DocumentArgs, DocumentCall};
pub use self::help::{command, parse};
pub use self::import::*;
pub use self::member_address::MemberAddressArgs;
pub use self::members::*;
pub(crate) use self::period::EventTimes;
pub use self::policy_terms::PolicyTermsArgs;
pub use self::proxy::{ProxyArgs, ProxyChoice};
pub use self::run::*;
pub use self::sign_off::*;
pub use self::systems::*;
pub use self::timeline::{PolicyListArgs, TermsQueryArgs, TimelineArgs};
pub use self::times::*;
pub use self::tokens::TokenCall;
pub use self::users::AccountCall;

/// A peer-to-peer calendar for policies, events and room bookings
#[derive(Debug, Parser)]
#[command(name = "fasti", version)]
pub struct Cli {
    /// Data directory [default: ~/.local/share/fasti on Linux]
    #[arg(long, env = "FASTI_DIR", hide_env = true, global = true, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print results and errors as JSON
    #[arg(long, global = true)]
    pub json: bool,
    /// Confirm without asking
    #[arg(long, short, global = true)]
    pub yes: bool,
    /// The command.
    #[command(subcommand)]
    pub call: Call,
}

/// A command. `help` groups the commands under headings.
#[derive(Debug, Subcommand)]
pub enum Call {
    /// Show the node's status or a policy's delivery status
    ///
    ///   fasti status
    ///   fasti status --policy YSP-2024      (offices that received it and systems that confirmed it)
    #[command(verbatim_doc_comment)]
    Status {
        /// Show the delivery status of this policy ID or event UID
        #[arg(long, value_name = "ID")]
        policy: Option<String>,
    },
    /// Revert a user's edits
    ///
    /// Writes new edits and leaves history intact. Fields that others have changed since are skipped and listed.
    ///
    ///   fasti undo --person ann --since 10:00 --preview
    ///   fasti undo --person ann --since 10:00
    ///   fasti undo --since 2024-04-01T09:00       (edits made with the node's token)
    #[command(verbatim_doc_comment)]
    Undo(UndoArgs),
    /// Show events day by day
    ///
    ///   fasti agenda
    ///   fasti agenda --from 2024-04-01 --to 2024-04-30 --time-zone America/Denver
    #[command(verbatim_doc_comment)]
    Agenda(AgendaArgs),
    /// List approvals, sign-offs and other items to act on
    ///
    /// Also lists rejected proposals, conflicts and failing integrations.
    ///
    ///   fasti duties
    ///   fasti duties --user maria
    #[command(verbatim_doc_comment)]
    Duties {
        /// List one user's duties [default: those of the whole office]
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// List and resolve conflicts
    ///
    /// Conflicts include concurrent edits to one field, displaced bookings, edits to canceled events or approved
    /// policies, and forked logs.
    ///
    ///   fasti conflicts
    ///   fasti conflicts resolve 3f9a --keep "Room 2"
    ///   fasti conflicts resolve 3f9a --side 7c01d2e4
    #[command(verbatim_doc_comment)]
    #[command(args_conflicts_with_subcommands = true)]
    Conflicts {
        /// List the conflicts that other offices must resolve
        #[arg(long)]
        others: bool,
        /// The subcommand. Without one, the conflicts are listed.
        #[command(subcommand)]
        call: Option<ConflictsCall>,
    },
    /// Publish, approve and revoke policies
    ///
    ///   fasti policy publish policy_start --policy YSP-2024 --start 2024-04-01 --title "Youth sports"
    ///   fasti policy approve YSP-2024
    #[command(verbatim_doc_comment)]
    Policy {
        /// The subcommand.
        #[command(subcommand)]
        call: PolicyCall,
    },
    /// Add, edit, import, export and erase events
    ///
    ///   fasti event add --title Call --start 2024-05-06T09:00 --duration 1h
    ///   fasti event import holidays.ics --calendar holidays
    #[command(verbatim_doc_comment)]
    Event {
        /// The subcommand.
        #[command(subcommand)]
        call: EventCall,
    },
    /// Book rooms and other resources
    ///
    ///   fasti booking add "Room 1" --start 2024-05-06T09:00 --duration 1h --title Review
    ///   fasti booking list "Room 1"
    #[command(verbatim_doc_comment)]
    Booking {
        /// The subcommand.
        #[command(subcommand)]
        call: BookingCall,
    },
    /// Manage rooms and other bookable resources
    ///
    ///   fasti resource add "Room 1" --buffer 10m
    ///   fasti resource add Van --kind vehicle --owner Boston
    ///   fasti resource free "Room 1" --from 2024-05-06
    #[command(verbatim_doc_comment)]
    Resource {
        /// The subcommand.
        #[command(subcommand)]
        call: ResourceCall,
    },
    /// Create or verify a report of policy approvals
    ///
    /// A report shows each policy's approved version, its authors and approvers, and the offices that received it.
    ///
    ///   fasti report
    ///   fasti report --policy YSP-2024 --as-of 2024-04-01
    ///   fasti report --format html > report.html
    ///   fasti report --policy YSP-2024 --format bundle > report.fasti
    ///   fasti report verify report.fasti
    ///   fasti report verify report.fasti --schedule --from 2024-01-01 --to 2024-03-31
    ///   fasti report --person "Kim Lee" --from 2024-01-01
    ///
    /// A bundle is a report that can be verified offline. It contains all policies or the one that --policy names,
    /// and membership and erasure records. Of ordinary events and bookings, it has only the office and time of each entry.
    #[command(verbatim_doc_comment)]
    Report {
        /// A subcommand for an existing report. Without one, a report is created.
        #[command(subcommand)]
        call: Option<ReportCall>,
        /// The scope and format of a new report.
        #[command(flatten)]
        args: ReportArgs,
    },
    /// Print a single-use login link for the web UI
    ///
    /// The link logs you in as the operator, with the same rights as the command line. It expires after ten minutes.
    Login,
    /// Manage users, their roles and app passwords
    ///
    /// An app password works for the web UI, calendar apps and the HTTP API, on this node only. It is printed once and
    /// stored as a hash.
    User {
        /// The subcommand.
        #[command(subcommand)]
        call: UserCall,
    },
    /// Manage named API tokens for programs
    ///
    /// A token works for the HTTP API, on this node only. It is printed once and stored as a hash.
    Token {
        /// The subcommand.
        #[command(subcommand)]
        call: TokenCall,
    },
    /// List calendars
    ///
    /// Other commands accept a calendar's ID or title.
    ///
    ///   fasti calendar list
    #[command(verbatim_doc_comment)]
    Calendar {
        /// The subcommand.
        #[command(subcommand)]
        call: CalendarCall,
    },
    /// Manage calendar feeds and Automerge URLs
    ///
    /// A feed is a secret iCalendar URL for apps that can only subscribe. Anyone with the URL can read the calendar
    /// until the feed is removed.
    ///
    ///   fasti feed add policies             (prints the URL once)
    ///   fasti feed automerge                (a live feed of policies for Automerge clients)
    ///   fasti feed automerge --edit         (the same, and its clients can submit drafts)
    ///   fasti feed list
    #[command(verbatim_doc_comment)]
    Feed {
        /// The subcommand.
        #[command(subcommand)]
        call: FeedCall,
    },
    /// Deliver changes to external systems
    ///
    /// A subscription delivers each event's latest state at least once, and retries until the system confirms it.
    ///
    ///   fasti subscription add CRM https://crm.example.org/fasti --kind webhook
    ///   fasti subscription deliveries CRM         (unconfirmed deliveries and their errors)
    #[command(verbatim_doc_comment, name = "subscription", visible_alias = "system")]
    System {
        /// The subcommand.
        #[command(subcommand)]
        call: SystemCall,
    },
    /// Create a network with this office as its first member
    ///
    /// Prints the network ID. The office gets the admin and approver roles.
    Init(InitArgs),
    /// Join a network with a ticket
    Join {
        /// The ticket from `fasti member invite`, or - to read it from standard input, which hides it from other local
        /// users
        ticket: Secret,
        /// The node's configuration file, from which only the proxy options are read [default: /etc/fasti/fasti.toml, if
        /// it exists and --dir is not given]
        #[arg(long, env = "FASTI_CONFIG", value_name = "FILE")]
        config: Option<PathBuf>,
        /// How to reach the inviting office.
        #[command(flatten)]
        proxy: ProxyArgs,
    },
    /// Manage the network's offices and feature level
    ///
    ///   fasti member invite --office Boston (prints a ticket for `fasti join`)
    ///   fasti member list                   (shows which offices are connected and up to date)
    #[command(verbatim_doc_comment)]
    Member {
        /// The subcommand.
        #[command(subcommand)]
        call: MemberCall,
    },
    /// Set retention periods and legal holds
    ///
    /// Changes require an admin office. Expired events are erased at every office. A calendar without a retention
    /// period is kept forever.
    ///
    ///   fasti retention                          (shows periods and holds)
    ///   fasti retention default 7y --dry-run --csv > plan.csv
    ///   fasti retention default 7y
    ///   fasti retention default --hold "audit of 2024"
    ///   fasti retention --event UID --hold "case 12"
    #[command(verbatim_doc_comment, name = "retention", visible_alias = "keep")]
    Keep(KeepArgs),
    /// Show this node's audit log
    ///
    /// The log records logins, refused requests, approvals and exports.
    ///
    ///   fasti audit                         (the last seven days)
    ///   fasti audit --from 2024-04-01 --person ann
    ///   fasti audit --json                  (one JSON object per line)
    #[command(verbatim_doc_comment)]
    Audit(AuditArgs),
    /// Rotate or replace this office's signing key
    Key {
        /// The subcommand.
        #[command(subcommand)]
        call: KeyCall,
    },
    /// Run the node until SIGTERM or Ctrl-C
    Run(Box<RunArgs>),
    /// Back up this node to a file
    ///
    /// The node can be running or stopped. The file contains the office's private key, so anyone who has it can act
    /// as the office.
    ///
    ///   fasti backup denver.backup
    ///   fasti backup denver.backup.age --recipient age1...
    ///   fasti backup - | ssh vault 'cat > denver.backup'
    #[command(verbatim_doc_comment)]
    Backup(BackupArgs),
    /// Restore a data directory from a backup
    ///
    /// Stop the original node permanently first: two nodes with one key take over each other's connections.
    ///
    ///   fasti restore --check denver.backup
    ///   fasti restore denver.backup --dir D && fasti run --dir D
    #[command(verbatim_doc_comment)]
    Restore(RestoreArgs),
    /// Recover an office from its key and another office's address
    ///
    /// Use this if the data is lost and there is no backup. It needs no ticket. Stop the original node permanently, and
    /// put the saved office.key in an empty data directory first. Users, subscriptions and private details are lost.
    ///
    ///   fasti recover boston.example.org:8378 --dir D && fasti run --dir D
    #[command(verbatim_doc_comment)]
    Recover(RecoverArgs),
    /// Repair a stopped node's damaged database
    ///
    /// Keeps the damaged files, salvages the readable data, and lists what is lost. After its next start, the node
    /// fetches missing shared data from other offices. Needs free space of three times the database's size.
    ///
    ///   fasti repair --dry-run
    ///   fasti repair && fasti run
    #[command(verbatim_doc_comment)]
    Repair {
        /// Show what a repair would salvage and lose, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Check the node for problems and suggest remedies
    ///
    /// Checks admins, backups, peers, the clock, the disk, the HTTPS certificate, external systems and versions. If the
    /// node is not running, checks its data directory. Exits with status 1 if a check reports an error.
    Doctor,
    /// Run a local network through a partition and a crash
    ///
    /// Starts a core platform and several offices on this machine, publishes a policy, and partitions two offices. Both
    /// sides edit, the partition heals, and a node is killed during a burst of writes. Exits with status 1 if any data
    /// was lost or the nodes differ. Without --keep, all data is deleted at exit.
    Demo(DemoArgs),
    /// Print a shell completion script
    ///
    ///   fasti completions bash > ~/.local/share/bash-completion/completions/fasti
    ///   fasti completions zsh > ~/.zfunc/_fasti            (with ~/.zfunc in fpath)
    ///   fasti completions fish > ~/.config/fish/completions/fasti.fish
    #[command(verbatim_doc_comment)]
    Completions {
        /// The shell to generate the script for
        shell: Shell,
    },
    /// Print or install man pages
    ///
    ///   fasti man | man -l -
    ///   fasti man event add | man -l -
    ///   fasti man --output ~/.local/share/man/man1
    #[command(verbatim_doc_comment)]
    Man(ManArgs),
}

/// `fasti member`
#[derive(Debug, Subcommand)]
pub enum MemberCall {
    /// Print a single-use ticket that lets an office join; requires an admin office
    Invite(InviteArgs),
    /// List offices and show which are connected and up to date
    List {
        /// List removed offices instead
        #[arg(long)]
        former: bool,
    },
    /// Change an office's role or name; requires an admin office
    ///
    /// Actions that needed a revoked role stay valid only if this node has already received them. An admin cannot give
    /// up its own admin role. Users' calendar addresses keep the office's original name.
    Edit(EditMemberArgs),
    /// Remove an office permanently; requires an admin office, unless an office removes itself
    ///
    /// The office is disconnected immediately, and its key and unused tickets become invalid. Its changes stay only if
    /// this node has already received them.
    Remove {
        /// The office's name or ID prefix
        office: String,
    },
    /// List the policies, rooms and subscriptions that removing an office would affect
    PreviewRemoval {
        /// The office's name or ID prefix
        office: String,
    },
    /// Replace another office's stolen or lost key; requires an admin office
    ///
    /// The office keeps its name, roles, policies, sign-offs and rooms. Its old keys and unused tickets become invalid,
    /// and changes signed with those keys stay only if this node has already received them. A removed office becomes a
    /// member again.
    ReplaceKey(ReplaceKeyArgs),
    /// List an office's current and earlier keys
    Keys {
        /// The office's name or ID prefix
        office: String,
    },
    /// Activate a feature level; requires an admin office
    ///
    /// A network below level 5 is read-only until this is run. Later levels activate by themselves once all offices
    /// have upgraded.
    ///
    /// Activation is permanent. Afterward, releases that do not support the level cannot join. `fasti status` shows
    /// the active level and the offices that still need to upgrade.
    ActivateLevel(ActivateLevelArgs),
    /// Tell this node another office's new address, or show the addresses that were set
    ///
    /// The node dials the address immediately and keeps it across restarts. It replaces addresses set earlier with this
    /// command. Other nodes are not affected.
    ///
    ///   fasti member address Denver denver.example.org:8378
    ///   fasti member address hub.example.org:8378    # also finds an office that this node does not know yet
    #[command(verbatim_doc_comment)]
    Address(MemberAddressArgs),
    /// List the tickets that can still admit an office
    Tickets,
    /// Revoke an unused ticket; requires an admin office
    RevokeTicket {
        /// An ID from `fasti member tickets`
        id: String,
    },
}

/// `fasti member activate-level`
#[derive(Debug, Args)]
pub struct ActivateLevelArgs {
    /// The feature level [default: the highest that the node supports]
    #[arg(value_parser = level_parser())]
    pub level: Option<u16>,
    /// Proceed without outdated offices; they see no later changes, including removals, until they upgrade
    #[arg(long)]
    pub force: bool,
}

fn level_parser() -> clap::builder::RangedI64ValueParser<u16> {
    clap::value_parser!(u16).range(i64::from(Level::BASE.0)..=i64::from(Level::NEWEST.0))
}

/// `fasti retention`
#[derive(Debug, Args)]
pub struct KeepArgs {
    /// The calendar's ID or title, such as default or policies
    pub calendar: Option<String>,
    /// How long to keep each event after it ends, such as 7y, 18m (months) or forever
    #[arg(value_name = "PERIOD")]
    pub term: Option<Term>,
    /// Apply the hold or release to one event or policy ID instead of a calendar
    #[arg(long, value_name = "UID", conflicts_with = "calendar")]
    pub event: Option<String>,
    /// Add a legal hold, which suspends erasure until it is released
    #[arg(long, value_name = "REASON", conflicts_with = "release")]
    pub hold: Option<String>,
    /// Release the legal hold with this reason, and keep the others
    #[arg(long, value_name = "REASON", conflicts_with_all = ["hold", "release", "term"])]
    pub release_hold: Option<String>,
    /// Release all legal holds on the calendar or event
    #[arg(long)]
    pub release: bool,
    /// List every event that would be erased or kept, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// With --dry-run: print every event in the plan as CSV
    #[arg(long, requires = "dry_run")]
    pub csv: bool,
}

/// `fasti key`
#[derive(Debug, Subcommand)]
pub enum KeyCall {
    /// Change this office's key if it may have been exposed; the node must be running
    ///
    /// The node uses the new key from its next start, which invalidates the old key and the unused tickets that it
    /// issued. If the old key was stolen or lost, use `fasti key replace` instead.
    Rotate,
    /// Create a key to replace a stolen or lost one, and print the request for an admin
    ///
    /// An admin at another office passes the request to `fasti member replace-key`. The node uses the new key from its
    /// next start, and refuses writes until the admin has done so. Repeating this command prints the same request.
    Replace(KeyReplaceArgs),
}

/// `fasti demo`
#[derive(Debug, Args)]
pub struct DemoArgs {
    /// Number of offices besides the core platform; two of them are partitioned
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(2..=29), value_name = "N")]
    pub offices: u8,
    /// Leave the nodes running and print a link to each web UI; on a terminal, offer interactive scenarios
    #[arg(long)]
    pub keep: bool,
    /// Also show a system's outage, weekly meetings and approvals, as --json always does
    #[arg(long)]
    pub all: bool,
}

/// `fasti man`
#[derive(Debug, Args)]
pub struct ManArgs {
    /// The command, such as event add [default: the main page]
    #[arg(value_name = "COMMAND", conflicts_with = "output")]
    pub call: Vec<String>,
    /// Write all pages to this directory, creating it if needed
    #[arg(long, short, value_name = "DIR")]
    pub output: Option<PathBuf>,
}

/// `fasti backup`
#[derive(Debug, Args)]
pub struct BackupArgs {
    /// The file to write, or - for standard output
    pub file: PathBuf,
    /// Encrypt the backup to this age public key; repeat for several keys
    #[arg(
        long = "recipient",
        env = "FASTI_BACKUP_RECIPIENT",
        value_delimiter = ',',
        value_name = "KEY"
    )]
    pub recipients: Vec<String>,
    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
}

/// `fasti restore`
#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// A file written by `fasti backup`
    #[arg(
        required_unless_present = "skip_catch_up",
        default_value = "-",
        hide_default_value = true
    )]
    pub file: PathBuf,
    /// Decrypt the backup with this key file from `age-keygen`
    #[arg(long, value_name = "FILE", conflicts_with = "skip_catch_up")]
    pub identity: Option<PathBuf>,
    /// Verify the backup by restoring it to a temporary file, and summarize its contents
    #[arg(long)]
    pub check: bool,
    /// Show the users, feeds and subscriptions that a restore would bring back, and change nothing
    #[arg(long, conflicts_with = "check")]
    pub dry_run: bool,
    /// Let the running, restored node admit users, deliver and grant bookings although no other office is reachable
    #[arg(long, conflicts_with_all = ["file", "check", "dry_run"])]
    pub skip_catch_up: bool,
}

/// A secret argument, such as a ticket, which must not be printed or logged.
#[derive(Clone)]
pub struct Secret(pub String);

impl From<String> for Secret {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

/// `fasti init`
#[derive(Debug, Args)]
pub struct InitArgs {
    /// This office's name
    #[arg(long, value_name = "NAME")]
    pub office: String,
}

/// `fasti member invite`
#[derive(Debug, Args)]
pub struct InviteArgs {
    /// The new office's name
    #[arg(long, value_name = "NAME")]
    pub office: String,
    /// The office's role: admin, approver, office or auditor (repeatable) [default: office]
    #[arg(long = "role", value_name = "ROLE")]
    pub roles: Vec<Role>,
    /// How long the ticket is valid, such as 30m, 24h or 7d
    #[arg(long, default_value = "24h", value_parser = some_time, value_name = "DURATION")]
    pub ttl: Duration,
}

/// `fasti calendar`
#[derive(Debug, Subcommand)]
pub enum CalendarCall {
    /// List the calendars with their IDs and titles
    List,
}

/// `fasti feed`
#[derive(Debug, Subcommand)]
pub enum FeedCall {
    /// Create a feed and print its secret URL once
    Add {
        /// The calendar ID or title, such as default or policies
        calendar: String,
    },
    /// List feeds
    List,
    /// Remove a feed; its URL stops working immediately
    Remove {
        /// The feed ID from `fasti feed list`
        id: String,
    },
    /// Create a secret URL for Automerge clients, and print the addresses of the policy calendar's document
    Automerge {
        /// Also print a URL that accepts drafts, with the node token's permissions
        #[arg(long)]
        edit: bool,
        /// Has no effect
        #[arg(long, hide = true)]
        network: bool,
        /// The device or app that it is for; it replaces an earlier URL of this name and kind
        #[arg(long)]
        name: Option<String>,
    },
}

/// `fasti undo`
#[derive(Debug, Args)]
pub struct UndoArgs {
    /// The user, or token:NAME, whose edits to revert [default: edits made with the node's token, including the command line's]
    #[arg(long, value_name = "NAME")]
    pub person: Option<String>,
    /// Start of the period: a time today, a date, or a date and time
    #[arg(long, value_name = "WHEN", value_parser = lately)]
    pub since: Local,
    /// End of the period [default: now]
    #[arg(long, value_name = "WHEN", value_parser = lately)]
    pub until: Option<Local>,
    /// Show what would be reverted, and change nothing
    #[arg(long)]
    pub preview: bool,
    /// The reason.
    #[command(flatten)]
    pub reason: ReasonArgs,
}

/// `fasti audit`
#[derive(Debug, Args)]
pub struct AuditArgs {
    /// The first day, or a local date-time [default: seven days ago]
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Local>,
    /// The last day, or a local date-time
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Local>,
    /// Filter by user, or by token:NAME
    #[arg(long, value_name = "NAME")]
    pub person: Option<String>,
}

/// The roles of users. Each includes those before it.
const ROLES: [&str; 5] = ["reader", "staff", "editor", "approver", "operator"];

/// `fasti user`
#[derive(Debug, Subcommand)]
pub enum UserCall {
    /// Add a user and print a new app password once
    Add {
        /// The user name
        name: String,
        /// The user's role; each role includes those before it. Staff book rooms and manage their own events, but change no policy [default: staff]
        #[arg(long, value_name = "ROLE", value_parser = ROLES)]
        role: Option<String>,
        /// A mail address of the user (repeatable); the first is the primary one
        #[arg(long = "address", value_name = "ADDRESS")]
        addresses: Vec<String>,
        /// Accept addresses that another user has or had; their meetings, including private ones, pass to this user
        #[arg(long)]
        reuse_addresses: bool,
        /// Disable the user at the end of this day, or at this local date and time
        #[arg(long, value_name = "WHEN")]
        expires: Option<Local>,
    },
    /// Change a user's role; passwords stay valid
    Edit {
        /// The user name
        name: String,
        /// The new role
        #[arg(long, value_name = "ROLE", value_parser = ROLES)]
        role: String,
    },
    /// List users
    List,
    /// Choose who sees the details of a user's private events at this office
    ///
    /// With "user", only that user and the invitees do; other users and subscriptions see what other offices see. With
    /// "office", all users and subscriptions do. The node's token can always ask for them.
    Privacy {
        /// The audience
        #[arg(value_parser = ["user", "office"])]
        visibility: String,
    },
    /// Remove a user and revoke their credentials; a new user with the same name inherits nothing
    Remove {
        /// The user's name or ID
        name: String,
    },
    /// Addresses, departures and credentials
    #[command(flatten)]
    Account(AccountCall),
}

/// JSON, or else a string.
fn value(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

fn object(text: &str) -> Result<Object, String> {
    serde_json::from_str(text)
        .map_err(|error| format!("expected a JSON object, such as {{\"key\": 1}}: {error}"))
}

/// Keys are escaped as in JSON Pointers (RFC 6901): `~1` is a slash, `~0` a tilde.
fn assignment(text: &str) -> Result<Assignment, String> {
    let (path, text) = text.split_once('=').ok_or("expected PATH=VALUE, such as title=Retreat")?;
    let path: Vec<String> = fasti_events::event::keys(path).collect();
    if path.iter().any(String::is_empty) {
        return Err("the path has an empty key; expected one such as locations/1/name".into());
    }
    Ok(Assignment { path, value: value(text) })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        super::parse(["fasti"].into_iter().chain(line.split_whitespace()))
    }

    #[test]
    fn the_definitions_are_sound() {
        command().debug_assert();
    }

    #[test]
    fn flags_of_all_calls_stand_anywhere() {
        for line in ["--dir d --json status", "status --json --dir d", "event list --dir d --json"]
        {
            let cli = parse(line).unwrap();
            assert_eq!((cli.dir, cli.json), (Some("d".into()), true), "{line}");
        }
    }

    #[test]
    fn old_names_parse_like_the_current_ones() {
        for (current, old) in [
            ("retention default 7y --dry-run", "keep default 7y --dry-run"),
            ("subscription pause CRM", "system pause CRM"),
        ] {
            let [current, old] = [current, old].map(|line| parse(line).unwrap());
            assert_eq!(format!("{current:?}"), format!("{old:?}"));
        }
        let help = parse("--help").unwrap_err().to_string();
        assert!(help.contains("[alias: keep]") && help.contains("[alias: system]"));
    }

    #[test]
    fn run_has_defaults_that_are_safe() {
        let Call::Run(run) = parse("run").unwrap().call else { panic!() };
        assert_eq!(run.http.to_string(), "127.0.0.1:8377");
        assert_eq!(run.listen, ["/ip4/0.0.0.0/tcp/8378".parse().unwrap()]);
        assert_eq!(run.log_format, LogFormat::Human);
        let line = "run --listen /ip4/0.0.0.0/tcp/1 --listen /ip6/::/tcp/1 --http 127.0.0.1:0 --log-format json";
        let Call::Run(run) = parse(line).unwrap().call else { panic!() };
        assert_eq!((run.listen.len(), run.log_format), (2, LogFormat::Json));
        assert!(!run.http_behind_proxy && run.tls_cert.is_none());
    }

    #[test]
    fn wrong_usage_is_told_before_anything_is_asked() {
        for line in [
            "",
            "nonsense",
            "init",
            "member invite --office B --role king",
            "member invite --office B --ttl 0s",
            "policy publish policy_update --policy A --move-meeting 2027-03-08=2027-03-09",
            "policy publish policy_update --policy A --suspend --resume",
            "policy publish policy_begin --policy A",
            "policy publish policy_start --policy A --start 2024-02-30",
            "policy publish policy_update --policy A --data [1]",
            "event add --title A",
            "event add --title A --start soon",
            "event add --title A --start 2024-05-06T09:00 --duration 1mo",
            "agenda --time-zone Denver",
            "event add --title A --start 2024-05-06 --json-event -",
            "event edit a",
            "event edit a title",
            "event edit a /title=x",
            "event edit a title=x --merge {}",
            "conflicts resolve a",
            "run --tls-cert a",
            "run --tls-key a",
            "run --tls-cert a --tls-key b --http-behind-proxy",
            "run --http-name https://a/",
            "run --listen 0.0.0.0:8378",
            "run --log fasti=loud",
            "user add",
            "backup",
            "restore --check",
        ] {
            assert_eq!(parse(line).unwrap_err().exit_code(), 2, "{line}");
        }
    }

    #[test]
    fn values_are_json_or_else_strings() {
        let edit = |text| assignment(text).unwrap();
        assert_eq!(edit("title=All hands").value, json!("All hands"));
        assert_eq!(edit("priority=3").value, json!(3));
        assert_eq!(edit("title=\"3\"").value, json!("3"));
        assert_eq!(edit("title=null").value, Value::Null);
        assert_eq!(edit("links/a~1b/title=a=b").path, ["links", "a/b", "title"]);
        assert_eq!(edit("links/a~1b/title=a=b").value, json!("a=b"));
    }
}
