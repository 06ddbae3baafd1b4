//! The part of the command line that is about external systems.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use serde_json::Value;

use super::{Assignment, Moment, Secret, assignment};

/// What a system wants to be told.
#[derive(Debug, Args)]
pub struct FilterArgs {
    /// Only these kinds of changes: policy_start, policy_update, policy_end, policy_cancel, event_update,
    /// event_cancel; with commas between them
    #[arg(long, value_delimiter = ',', value_name = "TYPES")]
    pub types: Option<Vec<String>>,
    /// Only events of these calendars, with commas between them
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    pub calendars: Option<Vec<String>>,
    /// Only what these offices changed: names or beginnings of ids, with commas between them
    #[arg(long, value_delimiter = ',', value_name = "OFFICES")]
    pub offices: Option<Vec<String>>,
    /// How the system is reached, such as timeout_s=30 or headers/X-Key=abc: see docs/systems.md; may be repeated
    #[arg(long = "option", value_name = "NAME=VALUE", value_parser = assignment)]
    pub options: Vec<Assignment>,
    /// Trust the certificates in this file (PEM) and not the system's
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Log in to a calendar with tokens, as this file says (JSON): the key of a Google service account, or see docs/systems.md
    #[arg(long, value_name = "FILE")]
    pub oauth: Option<PathBuf>,
    /// Webhook body format: cloudevents (the default), or plain for one {"type", "payload"} call per publication
    #[arg(long, value_name = "FORMAT", value_parser = ["cloudevents", "plain"], hide_possible_values = true)]
    pub format: Option<String>,
    /// What an HTTP URL is: webhook (events are sent to it) or feed (events are imported from it)
    #[arg(long, value_name = "KIND", value_parser = ["webhook", "feed"], hide_possible_values = true)]
    pub kind: Option<String>,
}

/// `fasti system add`
#[derive(Debug, Args)]
pub struct SystemArgs {
    /// What people call the system
    pub name: String,
    /// Where to: https://... (a webhook), amqps://... (RabbitMQ), tls://... (NATS JetStream), kafka+tls://...
    /// (Kafka), caldavs://..., microsoft://... or google://... (a calendar), https://....ics (one that is only read),
    /// smtps://... (mailboxes), file:///... (a folder)
    pub url: String,
    /// What it wants, and how it is reached.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Only policies, as they were approved
    #[arg(long)]
    pub approved: bool,
    /// It is the calendar of this room: it gets the events that book it, and what people put there books it
    #[arg(long, value_name = "NAME", conflicts_with = "approved")]
    pub room: Option<String>,
    /// Begin with what changes from now on, with all that there is (beginning), or with what was changed since a day
    /// or a moment, in UTC
    #[arg(long, default_value = "now", value_name = "WHEN")]
    pub from: Moment,
    /// Sign with this secret (whsec_...) instead of a new one; - reads it from standard input
    #[arg(long, value_name = "SECRET")]
    pub secret: Option<Secret>,
}

/// `fasti system`
#[derive(Debug, Subcommand)]
pub enum SystemCall {
    /// Deliver changes to an external system, from now on or from the beginning
    ///
    /// Each event's newest state is delivered, at least once, until the system confirms it. Prints the secret that
    /// deliveries are signed with.
    ///
    ///   fasti system add CRM https://crm.example.org/fasti --kind webhook
    ///   fasti system add Rooms https://rooms.example.org/hook --kind webhook --calendars rooms --from beginning
    #[command(verbatim_doc_comment)]
    Add(Box<SystemArgs>),
    /// List the systems of this office, and how each fares
    List,
    /// Show one of them
    Show {
        /// Its name or id
        name: String,
    },
    /// Change what a system is told, or how it is reached
    Edit {
        /// Its name or id
        name: String,
        /// Another name
        #[arg(long = "name", value_name = "NAME")]
        new_name: Option<String>,
        /// Another URL
        #[arg(long)]
        url: Option<String>,
        /// What it wants, and how it is reached.
        #[command(flatten)]
        filter: FilterArgs,
        /// Whether it wants only policies, as they were approved
        #[arg(long, value_name = "BOOL")]
        approved: Option<bool>,
    },
    /// Deliver nothing for now; what changes is owed
    Pause {
        /// Its name or id
        name: String,
    },
    /// Deliver again, what is owed first; also to a system that said that it is gone
    Resume {
        /// Its name or id
        name: String,
    },
    /// Deliver nothing more, and forget what was delivered
    Remove {
        /// Its name or id
        name: String,
    },
    /// Send a message that is no delivery, and show what the system answers
    Test {
        /// Its name or id
        name: String,
    },
    /// Find out whether a calendar does all that is asked of it
    ///
    /// Writes, reads, changes and deletes events of its own there. They invite nobody, and reach no office.
    Check {
        /// Its name or id
        name: String,
    },
    /// Make a new secret and print it; for a day deliveries are signed with the old one as well
    Rotate {
        /// Its name or id
        name: String,
    },
    /// Show what systems are owed, and what they confirmed
    ///
    ///   fasti system deliveries
    ///   fasti system deliveries CRM --event policy-YSP-2024 --body
    #[command(verbatim_doc_comment)]
    Deliveries(DeliveriesArgs),
    /// Deliver again: what was given up, one event, or all since then
    ///
    ///   fasti system replay CRM
    ///   fasti system replay CRM --from 2024-04-01 --to 2024-04-08
    ///   fasti system replay CRM --event policy-YSP-2024
    ///   fasti system replay CRM --since beginning
    #[command(verbatim_doc_comment)]
    Replay(ReplayArgs),
    /// Decide the changes that were held because a synced calendar was rolled back or emptied
    Resolve {
        /// The system's name or id
        name: String,
        /// fasti writes Fasti's versions back to the calendar; remote applies its changes at every office
        #[arg(long, value_name = "SIDE", value_parser = ["fasti", "remote"], hide_possible_values = true)]
        keep: String,
        /// List the held events, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

/// `fasti system deliveries`
#[derive(Debug, Args)]
pub struct DeliveriesArgs {
    /// Only to this system, by name or id
    #[arg(value_name = "NAME")]
    pub system: Option<String>,
    /// Only of this event; also those that were confirmed
    #[arg(long, value_name = "UID")]
    pub event: Option<String>,
    /// Only those that stand so
    #[arg(long, value_enum)]
    pub status: Option<Status>,
    /// What systems of another office have not confirmed, as its node says, by its name or key
    #[arg(long, value_name = "OFFICE", conflicts_with_all = ["system", "event", "status"])]
    pub office: Option<String>,
    /// What is sent of an event that is owed, as it would be sent now
    #[arg(long, requires_all = ["system", "event"], conflicts_with = "status")]
    pub body: bool,
    /// At most so many
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    pub limit: usize,
}

/// Where deliveries stand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Status {
    /// Owed, and being tried.
    Pending,
    /// The system has them.
    Confirmed,
    /// Given up, and waiting to be replayed.
    Dead,
    /// Being retried, because the system reported an older version.
    Behind,
}

/// `fasti system replay`
#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// The system's name or id
    pub system: String,
    /// One event, confirmed or not
    #[arg(long, value_name = "UID", conflicts_with_all = ["since", "from", "to"])]
    pub event: Option<String>,
    /// All events that were changed since a day or a moment (in UTC), or since the beginning, confirmed or not
    #[arg(long, value_name = "WHEN", conflicts_with_all = ["from", "to"])]
    pub since: Option<Moment>,
    /// Of what was given up only what came about from here on
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Moment>,
    /// Of what was given up only what came about before
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Moment>,
}

impl FilterArgs {
    /// The options as one object.
    ///
    /// # Errors
    /// Two of them that don't fit into each other.
    pub fn options(&self) -> Result<Value, String> {
        let mut options = serde_json::json!({});
        for Assignment { path, value } in &self.options {
            let mut place = &mut options;
            for key in path {
                let Some(object) = place.as_object_mut() else {
                    return Err(format!("option {:?} is set twice", path.join("/")));
                };
                place = object.entry(key).or_insert_with(|| serde_json::json!({}));
            }
            *place = value.clone();
        }
        Ok(options)
    }
}
