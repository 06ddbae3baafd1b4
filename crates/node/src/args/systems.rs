//! The arguments of `fasti subscription`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use serde_json::Value;

use super::{Assignment, Moment, Secret, assignment};

/// A subscription's filter and options.
#[derive(Debug, Args)]
pub struct FilterArgs {
    /// Filter by change type (comma-separated): policy_start, policy_update, policy_end, policy_cancel, event_update,
    /// event_cancel
    #[arg(long, value_delimiter = ',', value_name = "TYPES")]
    pub types: Option<Vec<String>>,
    /// Filter by calendar (comma-separated)
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    pub calendars: Option<Vec<String>>,
    /// Filter by the office that made the change (comma-separated names or ID prefixes)
    #[arg(long, value_delimiter = ',', value_name = "OFFICES")]
    pub offices: Option<Vec<String>>,
    /// A target option, such as timeout_s=30 or headers/X-Key=abc; see docs/systems.md (repeatable)
    #[arg(long = "option", value_name = "NAME=VALUE", value_parser = option)]
    pub options: Vec<Assignment>,
    /// Trust the CA certificates in this PEM file instead of the operating system's
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Authenticate to a webhook with the TLS client certificate in this PEM file
    #[arg(long, value_name = "FILE")]
    pub client_cert: Option<PathBuf>,
    /// A PEM file with the client certificate's unencrypted key, unless the certificate's file has it
    #[arg(long, value_name = "FILE")]
    pub client_key: Option<PathBuf>,
    /// A JSON file with OAuth 2.0 credentials for a webhook, calendar or mail, such as a Google service account key; see docs/systems.md
    #[arg(long, value_name = "FILE")]
    pub oauth: Option<PathBuf>,
    /// Webhook body format: cloudevents (the default), or plain for one {"type", "payload"} call per publication
    #[arg(long, value_name = "FORMAT", value_parser = ["cloudevents", "plain"], hide_possible_values = true)]
    pub format: Option<String>,
    /// What an HTTP URL is: webhook (events are sent to it) or feed (events are imported from it). A new subscription needs it,
    /// unless it has --format or its URL ends in .ics
    #[arg(long, value_name = "KIND", value_parser = ["webhook", "feed"], hide_possible_values = true)]
    pub kind: Option<String>,
    /// For a synced calendar: both (the default), send (import nothing) or receive (never write to it)
    #[arg(long, value_name = "DIRECTION", value_parser = ["both", "send", "receive"], hide_possible_values = true)]
    pub direction: Option<String>,
}

/// `fasti subscription add`
#[derive(Debug, Args)]
pub struct SystemArgs {
    /// The subscription's name
    pub name: String,
    /// The target: https://... (webhook), amqps://... (RabbitMQ), tls://... (NATS JetStream), kafka+tls://... (Kafka),
    /// caldavs://..., microsoft://... or google://... (synced calendar), https://....ics (read-only feed), smtps://...
    /// (mail) or file:///... (directory)
    pub url: String,
    /// The filter and options.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Deliver only approved versions of policies
    #[arg(long)]
    pub approved: bool,
    /// Treat the target as this room's calendar: it receives the room's bookings, and events created there book the room
    #[arg(long, value_name = "NAME", conflicts_with = "approved")]
    pub room: Option<String>,
    /// The existing events to deliver: now (none), beginning (all), or those changed since a date or date-time at the office. The default is
    /// all that have not ended, and now for mail
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Moment>,
    /// Sign with this secret (whsec_...) instead of a generated one; - reads it from standard input
    #[arg(long, value_name = "SECRET")]
    pub secret: Option<Secret>,
    /// For a synced calendar: list the changes that the first sync would make, and add nothing
    #[arg(long)]
    pub dry_run: bool,
}

/// `fasti subscription`
#[derive(Debug, Subcommand)]
#[expect(clippy::large_enum_variant, reason = "boxing a field would break the public API")]
pub enum SystemCall {
    /// Add a subscription
    ///
    /// The system gets every event that has not ended, and then each change. A webhook or broker gets a policy's adopted terms
    /// only. The node retries until the system confirms. For a webhook, the command prints the signing secret once.
    ///
    ///   fasti subscription add CRM https://crm.example.org/fasti --kind webhook
    ///   fasti subscription add Rooms https://rooms.example.org/hook --kind webhook --calendars rooms --from now
    #[command(verbatim_doc_comment)]
    Add(Box<SystemArgs>),
    /// List this office's subscriptions and their status
    List,
    /// Show a subscription
    Show {
        /// The subscription's name or ID
        name: String,
    },
    /// Change a subscription's name, URL, filters or options
    ///
    /// Options and credentials that are not given stay as they are. --option NAME=null removes one.
    Edit {
        /// The subscription's name or ID
        name: String,
        /// The new name
        #[arg(long = "name", value_name = "NAME")]
        new_name: Option<String>,
        /// The new URL
        #[arg(long)]
        url: Option<String>,
        /// The filter and options.
        #[command(flatten)]
        filter: FilterArgs,
        /// Whether to deliver only approved versions of policies
        #[arg(long, value_name = "BOOL")]
        approved: Option<bool>,
        /// The existing events to deliver after a change of URL, recipient, filter or version, as for add
        #[arg(long, value_name = "WHEN")]
        from: Option<Moment>,
        /// Has no effect, because an edit always keeps the other options
        #[arg(long)]
        keep_options: bool,
    },
    /// Pause delivery; changes stay queued
    Pause {
        /// The subscription's name or ID
        name: String,
    },
    /// Resume delivery, including to a target that reported itself gone
    Resume {
        /// The subscription's name or ID
        name: String,
    },
    /// Remove a subscription and its delivery records
    Remove {
        /// The subscription's name or ID
        name: String,
    },
    /// Send a test message and show the response
    ///
    /// If a webhook rejects the message, which has no policy, the node repeats a real delivery instead.
    Test {
        /// The subscription's name or ID
        name: String,
    },
    /// Check that a synced calendar supports every operation that Fasti needs
    ///
    /// Creates, reads, updates and deletes test events in the calendar. They have no attendees and are not replicated.
    Check {
        /// The subscription's name or ID
        name: String,
    },
    /// Create and print a new signing secret; deliveries are signed with both secrets for a day
    Rotate {
        /// The subscription's name or ID
        name: String,
    },
    /// List deliveries and their status; by default, only unconfirmed ones
    ///
    ///   fasti subscription deliveries
    ///   fasti subscription deliveries CRM --event policy-YSP-2024 --body
    #[command(verbatim_doc_comment)]
    Deliveries(DeliveriesArgs),
    /// List a subscription's recent delivery attempts, newest first
    Attempts {
        /// The subscription's name or ID
        name: String,
        /// Filter by event
        #[arg(long, value_name = "UID")]
        event: Option<String>,
        /// List only failed attempts, and 2xx responses that report an error
        #[arg(long)]
        errors: bool,
        /// Maximum number of attempts to list
        #[arg(long, default_value_t = 50, value_name = "COUNT")]
        limit: usize,
    },
    /// Deliver again: failed and dead deliveries (the default), one event, or all changes since a date
    ///
    ///   fasti subscription replay CRM
    ///   fasti subscription replay CRM --from 2024-04-01 --to 2024-04-08
    ///   fasti subscription replay CRM --event policy-YSP-2024
    ///   fasti subscription replay CRM --since beginning
    #[command(verbatim_doc_comment)]
    Replay(ReplayArgs),
    /// Accept or reject the changes held because a synced calendar was rolled back or emptied
    Resolve {
        /// The subscription's name or ID
        name: String,
        /// fasti writes Fasti's versions back to the calendar; remote applies its changes at every office
        #[arg(long, value_name = "SIDE", value_parser = ["fasti", "remote"], hide_possible_values = true)]
        keep: String,
        /// List the held events, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

/// `fasti subscription deliveries`
#[derive(Debug, Args)]
pub struct DeliveriesArgs {
    /// Filter by subscription name or ID
    #[arg(value_name = "NAME")]
    pub system: Option<String>,
    /// Filter by event, and include confirmed deliveries
    #[arg(long, value_name = "UID")]
    pub event: Option<String>,
    /// Filter by status
    #[arg(long, value_enum)]
    pub status: Option<Status>,
    /// Show the unconfirmed deliveries that another office reports, by office name or ID
    #[arg(long, value_name = "OFFICE", conflicts_with_all = ["system", "event", "status"])]
    pub office: Option<String>,
    /// Print the body of an unconfirmed delivery as it would be sent now
    #[arg(long, requires_all = ["system", "event"], conflicts_with = "status")]
    pub body: bool,
    /// Maximum number of deliveries to list
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    pub limit: usize,
}

/// The status of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Status {
    /// Queued or being retried
    Pending,
    /// Confirmed by the system
    Confirmed,
    /// Failing for five days, and still retried hourly
    Dead,
    /// Being retried because the system reported an older version
    Behind,
}

/// `fasti subscription replay`
#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// The subscription's name or ID
    pub system: String,
    /// Replay one event, even if it was confirmed
    #[arg(long, value_name = "UID", conflicts_with_all = ["since", "from", "to"])]
    pub event: Option<String>,
    /// Send a cancellation of an event that this node does not have, such as one lost in a restore
    #[arg(long, requires = "event", conflicts_with_all = ["since", "from", "to"])]
    pub cancel_unknown: bool,
    /// Replay all events that changed or were delivered since a date or date-time at the office, or since the beginning, even if they were confirmed
    #[arg(long, value_name = "WHEN", conflicts_with_all = ["from", "to"])]
    pub since: Option<Moment>,
    /// Replay only failed and dead deliveries queued at or after this time
    #[arg(long, value_name = "WHEN")]
    pub from: Option<Moment>,
    /// Replay only failed and dead deliveries queued before this time
    #[arg(long, value_name = "WHEN")]
    pub to: Option<Moment>,
}

impl FilterArgs {
    /// The options as one object.
    ///
    /// # Errors
    /// If two options conflict.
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

/// Like [`assignment`], but a header's value is text even if it looks like JSON. Null still removes the header.
fn option(text: &str) -> Result<Assignment, String> {
    let mut option = assignment(text)?;
    let is_header = matches!(&option.path[..], [first, _] if first == "headers");
    if is_header && !option.value.is_string() && !option.value.is_null() {
        option.value = text.split_once('=').map(|(_, value)| value).into();
    }
    Ok(option)
}
