//! The arguments of `fasti user` for addresses, departures and credentials.

use clap::Subcommand;

use super::times::Local;

/// Further commands of `fasti user`.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub enum AccountCall {
    /// Show or change the mail addresses at which a user organizes and is invited
    Addresses {
        /// The user's name or ID
        name: String,
        /// Add an address (repeatable)
        #[arg(long, value_name = "ADDRESS")]
        add: Vec<String>,
        /// Remove an address (repeatable)
        #[arg(long, value_name = "ADDRESS")]
        remove: Vec<String>,
        /// Use this address for new meetings and for mail, and add it if necessary
        #[arg(long, value_name = "ADDRESS")]
        primary: Option<String>,
        /// Accept addresses that another user has or had; their meetings, including private ones, pass to this user
        #[arg(long)]
        reuse_addresses: bool,
    },
    /// Make a user responsible for this office's sign-offs
    ///
    /// Responsible users get them as duties, with reminders. If there are none, all approvers and operators do.
    Responsible {
        /// The user's name or ID
        name: String,
        /// End the responsibility instead
        #[arg(long)]
        remove: bool,
    },
    /// Change the name with which a user signs in; events, passwords and addresses stay
    Rename {
        /// The user's name or ID
        name: String,
        /// The new name
        new_name: String,
    },
    /// Refuse a user's sign-in, and revoke their passwords, sessions, streams, feeds and tickets
    ///
    /// After a confirmation, the API tokens that they created expire, and the subscriptions that they set up pause.
    Disable {
        /// The user's name or ID
        name: String,
    },
    /// Set the time at which a user is disabled automatically
    Expire {
        /// The user's name or ID
        name: String,
        /// The last day of access, or a local date and time
        #[arg(required_unless_present = "never")]
        when: Option<Local>,
        /// Remove the expiry instead
        #[arg(long, conflicts_with = "when")]
        never: bool,
    },
    /// Let a disabled user, or a removed one with single sign-on, sign in again; revoked credentials stay revoked
    Enable {
        /// The user's name or ID
        name: String,
    },
    /// Revoke a user's passwords and personal feeds, and print a new password once
    ResetPassword {
        /// The user's name or ID
        name: String,
    },
    /// Make another user the organizer of a user's upcoming meetings
    HandOver {
        /// The user's name or ID
        name: String,
        /// The new organizer: a user's name or ID, or the address of a user at any office
        #[arg(long, value_name = "USER")]
        to: String,
        /// The action for private events; with "transfer", the new organizer can read all of them
        #[arg(long, value_name = "ACTION", value_parser = ["keep", "transfer", "cancel"], default_value = "keep")]
        private: String,
        /// List the events and change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// List a user's passwords, sessions, streams, feeds and tickets
    Credentials {
        /// The user's name or ID
        name: String,
    },
    /// Revoke one credential
    Revoke {
        /// An ID from `fasti user credentials`
        id: String,
    },
    /// List removed users
    Removed,
}
