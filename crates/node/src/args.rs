//! The command line, parsed into types: what passes here is well-formed.

// `--help` prints these comments as they are.
#![allow(rustdoc::bare_urls)]

mod calendar;
pub(crate) mod config;
mod help;
mod run;
mod systems;
mod times;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use clap_complete::Shell;
use fasti_core::command::Object;
use fasti_core::level::Level;
use fasti_core::policy::PolicyKind;
use fasti_core::statement::Role;
use jiff::civil::Date;
use serde_json::Value;

pub use self::calendar::*;
pub use self::help::{command, parse};
pub use self::run::*;
pub use self::systems::*;
pub use self::times::*;

/// A policy calendar that every office holds
#[derive(Debug, Parser)]
#[command(name = "fasti", version)]
pub struct Cli {
    /// The node's folder [default: ~/.local/share/fasti on Linux]
    #[arg(long, env = "FASTI_DIR", hide_env = true, global = true, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print facts as JSON, and errors too
    #[arg(long, global = true)]
    pub json: bool,
    /// What to do.
    #[command(subcommand)]
    pub call: Call,
}

/// What to do. `help` says what stands under which heading.
#[derive(Debug, Subcommand)]
pub enum Call {
    /// Show the node at a glance, or how far a policy has come
    ///
    ///   fasti status
    ///   fasti status --policy YSP-2024      (which offices hold it, and which systems confirmed it)
    #[command(verbatim_doc_comment)]
    Status {
        /// The publisher's number for it, or an event's uid
        #[arg(long, value_name = "ID")]
        policy: Option<String>,
    },
    /// Take back what somebody did, by new edits
    ///
    ///   fasti undo --person ann --since 10:00 --preview
    ///   fasti undo --person ann --since 10:00
    ///   fasti undo --since 2024-04-01T09:00       (what was done with this command line)
    ///
    /// What others have changed meanwhile stays, and is listed.
    #[command(verbatim_doc_comment)]
    Undo(UndoArgs),
    /// Show what takes place, day by day
    ///
    ///   fasti agenda
    ///   fasti agenda --from 2024-04-01 --to 2024-04-30 --time-zone America/Denver
    #[command(verbatim_doc_comment)]
    Agenda(AgendaArgs),
    /// Show what needs a person, and decide it
    ///
    /// That is fields edited two ways, displaced bookings, edits of what was cancelled or approved, and offices that
    /// signed two histories.
    ///
    ///   fasti conflicts
    ///   fasti conflicts resolve 3f9a --keep "Room 2"
    #[command(verbatim_doc_comment)]
    #[command(args_conflicts_with_subcommands = true)]
    Conflicts {
        /// Show those that others have to decide.
        #[arg(long)]
        others: bool,
        /// What to do with them; nothing shows them.
        #[command(subcommand)]
        call: Option<ConflictsCall>,
    },
    /// Policies: publish, list, show, propose, approve, withdraw
    ///
    ///   fasti policy publish policy_start --policy YSP-2024 --start 2024-04-01 --title "Youth sports"
    ///   fasti policy approve YSP-2024
    #[command(verbatim_doc_comment)]
    Policy {
        /// What to do with policies.
        #[command(subcommand)]
        call: PolicyCall,
    },
    /// Events: add, show, list, edit, cancel, import, export
    ///
    ///   fasti event add --title Call --start 2024-05-06T09:00 --duration 1h
    ///   fasti event import holidays.ics --calendar holidays
    #[command(verbatim_doc_comment)]
    Event {
        /// What to do with events.
        #[command(subcommand)]
        call: EventCall,
    },
    /// Bookings of rooms and the like: add, list, cancel
    ///
    ///   fasti booking add "Room 1" --start 2024-05-06T09:00 --duration 1h --title Round
    ///   fasti booking list "Room 1"
    #[command(verbatim_doc_comment)]
    Booking {
        /// What to do with bookings.
        #[command(subcommand)]
        call: BookingCall,
    },
    /// What can be booked: add, list, edit, free
    ///
    ///   fasti resource add "Room 1" --buffer 10m
    ///   fasti resource add Van --kind vehicle --owner Boston
    ///   fasti resource free "Room 1" --from 2024-05-06
    #[command(verbatim_doc_comment)]
    Resource {
        /// What to do with them.
        #[command(subcommand)]
        call: ResourceCall,
    },
    /// Report which versions of policies were approved, and who had them
    ///
    ///   fasti report
    ///   fasti report --policy YSP-2024 --as-of 2024-04-01
    ///   fasti report --format html > report.html
    ///   fasti report --policy YSP-2024 --format bundle > report.fasti
    ///   fasti report verify report.fasti
    ///   fasti report --person "Kim Lee" --from 2024-01-01
    ///
    /// A bundle proves itself. With --policy it holds what was said of that policy, and of all else only who wrote
    /// something and when. Without, whoever has it can read the whole calendar.
    #[command(verbatim_doc_comment)]
    Report {
        /// What to do with a report that is there; nothing makes one.
        #[command(subcommand)]
        call: Option<ReportCall>,
        /// What it is about.
        #[command(flatten)]
        args: ReportArgs,
    },
    /// Print a link that opens the web page and logs you in, once
    ///
    /// For whoever runs the node: in the page you may do all that the command line may. The link ends after ten
    /// minutes.
    Login,
    /// People's passwords for this node: add, list, remove
    ///
    /// For the web page, calendar apps and the HTTP API. A password is printed once, and kept as a hash. It is good at this node, and for what an office may
    /// do; members and users are managed with the node's token alone.
    User {
        /// What to do with users.
        #[command(subcommand)]
        call: UserCall,
    },
    /// Read-only addresses of calendars: add, list, remove
    ///
    ///   fasti feed add policies             (prints the address, with its secret; it is shown this once)
    ///   fasti feed list
    ///
    /// For apps that can subscribe and nothing else. Whoever has the address reads the calendar until the feed is
    /// removed.
    #[command(verbatim_doc_comment)]
    Feed {
        /// What to do with feeds.
        #[command(subcommand)]
        call: FeedCall,
    },
    /// Systems that get every change: add, list, test, replay, ...
    ///
    /// Each event's newest state is delivered, at least once, until the system confirms it.
    ///
    ///   fasti system add CRM https://crm.example.org/fasti --kind webhook
    ///   fasti system deliveries CRM         (what is owed, and why it failed)
    #[command(verbatim_doc_comment)]
    System {
        /// What to do with systems.
        #[command(subcommand)]
        call: SystemCall,
    },
    /// Found a network, with this office as its first member
    ///
    /// Prints the network's id. The office is an admin and an approver.
    Init(InitArgs),
    /// Become a member of the network that a ticket is for
    Join {
        /// The line that `fasti member invite` printed; - reads it from standard input, where nobody else on this
        /// machine sees it
        ticket: Secret,
    },
    /// The network's offices: invite, list, remove, activate-level
    ///
    ///   fasti member invite --office Boston (prints a ticket, for `fasti join`)
    ///   fasti member list                   (who is there, and who holds all that this node holds)
    #[command(verbatim_doc_comment)]
    Member {
        /// What to do with members.
        #[command(subcommand)]
        call: MemberCall,
    },
    /// Say how long calendars are kept, or that something must not go
    ///
    /// For admins; a calendar of which nobody said anything is kept for ever. What has been kept long enough is erased at every office.
    ///
    ///   fasti keep                          (what goes when)
    ///   fasti keep default 7y
    ///   fasti keep default --hold "audit of 2024"
    ///   fasti keep --event UID --hold "case 12"
    #[command(verbatim_doc_comment)]
    Keep(KeepArgs),
    /// Who did what here: log-ins, refusals, approvals, exports
    ///
    ///   fasti audit                         (the last seven days)
    ///   fasti audit --from 2024-04-01 --person ann
    ///   fasti audit --json                  (one object a line, as in the node's folder)
    #[command(verbatim_doc_comment)]
    Audit(AuditArgs),
    /// This office's key: rotate
    Key {
        /// What to do with it.
        #[command(subcommand)]
        call: KeyCall,
    },
    /// Run the node, until SIGTERM or Ctrl-C
    Run(Box<RunArgs>),
    /// Write all that this office needs to go on elsewhere into one file
    ///
    ///   fasti backup denver.backup
    ///   fasti backup - | ssh vault 'cat > denver.backup'
    ///
    /// The node may run meanwhile. The file holds the office's secret key: whoever has it is the office.
    #[command(verbatim_doc_comment)]
    Backup(BackupArgs),
    /// Make a node's folder from a backup, here or on another machine
    ///
    ///   fasti restore --check denver.backup
    ///   fasti restore denver.backup --dir D && fasti run --dir D
    ///
    /// Stop the node that the backup is of first, for good: two nodes with one key disturb each other.
    #[command(verbatim_doc_comment)]
    Restore(RestoreArgs),
    /// Show Fasti at work: offices as real nodes, in ten seconds
    ///
    /// Starts a core platform and its offices on this machine, publishes a policy, cuts two offices off, lets both sides
    /// edit, heals, kills a node in the middle of a burst, and compares what all hold in the end. Ends with status 1 if
    /// anything was lost or differs. Leaves nothing behind.
    Demo(DemoArgs),
    /// Print a script that lets a shell complete calls and options
    ///
    ///   fasti completions bash > ~/.local/share/bash-completion/completions/fasti
    ///   fasti completions zsh > ~/.zfunc/_fasti            (with ~/.zfunc in fpath)
    ///   fasti completions fish > ~/.config/fish/completions/fasti.fish
    #[command(verbatim_doc_comment)]
    Completions {
        /// For which shell
        shell: Shell,
    },
    /// Print the manual page of a call, or write those of all calls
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
    /// Print a ticket with which an office can join; it can be used once, and expires
    Invite(InviteArgs),
    /// Show who belongs to the network, and who holds all that this node holds
    List {
        /// Show those who were members and are no more
        #[arg(long)]
        former: bool,
    },
    /// End an office's membership, for ever; for admins, and for an office that leaves
    ///
    /// It is cut off at once, and its key and its open tickets are worth nothing any more. What it wrote stays, as
    /// far as this node has heard of it.
    Remove {
        /// Its name, or the beginning of its id
        office: String,
        /// Don't ask first
        #[arg(long, short)]
        yes: bool,
    },
    /// Enable new features for the whole network after all offices have upgraded; for admins
    ///
    /// Activation is permanent. Afterward, releases that do not support the level cannot join. `fasti status` shows
    /// the active level and the offices that still need to upgrade.
    ActivateLevel(ActivateLevelArgs),
}

/// `fasti member activate-level`
#[derive(Debug, Args)]
pub struct ActivateLevelArgs {
    /// The feature level [default: the highest that the node supports]
    #[arg(value_parser = level_parser())]
    pub level: Option<u16>,
    /// Proceed without outdated offices; they see no later work, including removals, until they upgrade
    #[arg(long)]
    pub force: bool,
    /// Skip the confirmation that --force asks for
    #[arg(long, short)]
    pub yes: bool,
}

fn level_parser() -> clap::builder::RangedI64ValueParser<u16> {
    clap::value_parser!(u16).range(i64::from(Level::BASE.0)..=i64::from(Level::NEWEST.0))
}

/// `fasti keep`
#[derive(Debug, Args)]
pub struct KeepArgs {
    /// The calendar's id, such as default or policies
    pub calendar: Option<String>,
    /// For how long after the end of each event: 7y, 18m or ever
    #[arg(value_name = "TERM")]
    pub term: Option<Term>,
    /// One event, by its uid, in place of a calendar
    #[arg(long, value_name = "UID", conflicts_with = "calendar")]
    pub event: Option<String>,
    /// Why nothing of it may go until that is released
    #[arg(long, value_name = "REASON", conflicts_with = "release")]
    pub hold: Option<String>,
    /// End a hold
    #[arg(long)]
    pub release: bool,
    /// Show what would be erased, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Don't ask first, where something may be erased at once
    #[arg(long, short)]
    pub yes: bool,
}

/// `fasti key`
#[derive(Debug, Subcommand)]
pub enum KeyCall {
    /// Let this office go on under a new key, for when the old one may have been seen; the node must run
    ///
    /// The new key is used from the node's next start on, and makes the old one worth nothing. If
    /// somebody else has the old key already, have an admin remove the office and invite it again.
    Rotate,
}

/// `fasti demo`
#[derive(Debug, Args)]
pub struct DemoArgs {
    /// Offices beside the core platform; two of them will be cut off
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u8).range(2..=29), value_name = "N")]
    pub offices: u8,
    /// Leave the nodes running, with a link to each office's page; on a terminal, ask what is to happen between two of them
    #[arg(long)]
    pub keep: bool,
}

/// `fasti man`
#[derive(Debug, Args)]
pub struct ManArgs {
    /// The call, such as event add [default: the page about fasti itself]
    #[arg(value_name = "CALL", conflicts_with = "output")]
    pub call: Vec<String>,
    /// The folder for all pages; it is made if need be
    #[arg(long, short, value_name = "FOLDER")]
    pub output: Option<PathBuf>,
}

/// `fasti backup`
#[derive(Debug, Args)]
pub struct BackupArgs {
    /// The file to write, or (-) standard output
    pub file: PathBuf,
    /// Replace the file if it is there
    #[arg(long)]
    pub force: bool,
}

/// `fasti restore`
#[derive(Debug, Args)]
pub struct RestoreArgs {
    /// What `fasti backup` wrote
    #[arg(
        required_unless_present = "skip_catch_up",
        default_value = "-",
        hide_default_value = true
    )]
    pub file: PathBuf,
    /// Only restore it to see whether that works, into a file that is gone afterwards, and say what is in it
    #[arg(long)]
    pub check: bool,
    /// Show the users, feeds and subscriptions that a restore would bring back, and change nothing
    #[arg(long, conflicts_with = "check")]
    pub dry_run: bool,
    /// Let the running, restored node deliver and grant bookings although no other office is reachable
    #[arg(long, conflicts_with_all = ["file", "check", "dry_run"])]
    pub skip_catch_up: bool,
}

/// A text that must not be shown.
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
    /// What people call this office
    #[arg(long, value_name = "NAME")]
    pub office: String,
    /// The network's feature level; use 1 if offices that run Fasti 0.1 must join
    #[arg(long, default_value_t = Level::NEWEST.0, value_parser = level_parser())]
    pub level: u16,
}

/// `fasti member invite`
#[derive(Debug, Args)]
pub struct InviteArgs {
    /// What people call the new office
    #[arg(long, value_name = "NAME")]
    pub office: String,
    /// What it may do: admin, approver, office or auditor; repeat for several [default: office]
    #[arg(long = "role", value_name = "ROLE")]
    pub roles: Vec<Role>,
    /// How long the ticket can be used, such as 30m, 24h or 7d
    #[arg(long, default_value = "24h", value_parser = some_time, value_name = "DURATION")]
    pub ttl: Duration,
}

/// `fasti feed`
#[derive(Debug, Subcommand)]
pub enum FeedCall {
    /// Print a new address of a calendar; it is shown this once
    Add {
        /// The calendar's id, such as default or policies
        calendar: String,
    },
    /// List the feeds that there are
    List,
    /// End a feed; its address leads nowhere at once
    Remove {
        /// Its id, as the list has it
        id: String,
    },
}

/// `fasti undo`
#[derive(Debug, Args)]
pub struct UndoArgs {
    /// Whose edits [default: those that were made with the node's token, as this command line has it]
    #[arg(long, value_name = "NAME")]
    pub person: Option<String>,
    /// From when on: a time of today, a day, or a date and time
    #[arg(long, value_name = "WHEN", value_parser = lately)]
    pub since: Local,
    /// Until when [default: now]
    #[arg(long, value_name = "WHEN", value_parser = lately)]
    pub until: Option<Local>,
    /// Say what would be done, and do nothing
    #[arg(long)]
    pub preview: bool,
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
    /// Only what this person did
    #[arg(long, value_name = "NAME")]
    pub person: Option<String>,
}

/// What an office's people may do.
const ROLES: [&str; 4] = ["reader", "editor", "approver", "operator"];

/// `fasti user`
#[derive(Debug, Subcommand)]
pub enum UserCall {
    /// Print a new app password for a person; it is shown this once
    Add {
        /// What they log in as
        name: String,
        /// What they may do: each all that those before it may
        #[arg(long, value_name = "ROLE", value_parser = ROLES, default_value = "editor")]
        role: String,
    },
    /// Give a person another role; their password stays
    Edit {
        /// What they log in as
        name: String,
        /// What they may do from now on
        #[arg(long, value_name = "ROLE", value_parser = ROLES)]
        role: String,
    },
    /// List the office's people
    List,
    /// Take all of a person's passwords back; what is open for them ends at once
    Remove {
        /// What they log in as
        name: String,
    },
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
    let path: Vec<String> = fasti_core::event::keys(path).collect();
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
            "policy publish policy_begin --policy A",
            "policy publish policy_start --policy A --start 2024-02-30",
            "policy publish policy_update --policy A --data [1]",
            "event add --title A",
            "event add --title A --start tomorrow",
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
