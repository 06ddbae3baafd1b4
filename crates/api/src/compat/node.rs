//! The `Node` trait of release 0.1, which combines all services.

mod adapter;

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use fasti_core::command::ReportView;
use fasti_core::outbox::{Delivery, Subscription, SubscriptionId, Target};
use fasti_core::proof::Evidence;
use fasti_core::{Disk, OfficeId};
use serde_json::Value;
use tokio::sync::mpsc;

use crate::services::{Backups, Metric, Record};

/// An answer to come.
pub type Tested = Pin<Box<dyn Future<Output = Result<String, String>> + Send>>;

/// Steps that were tried, and what came of each.
pub type Checked = Pin<Box<dyn Future<Output = Vec<(String, Result<(), String>)>> + Send>>;

/// All of a node's [`Services`](crate::services::Services) as one trait, for [`Handle::new`](crate::Handle::new).
///
/// New code should implement the individual services, which also cover the features added after 0.1.
pub trait Node: Send + Sync + 'static {
    /// This office.
    fn office(&self) -> OfficeId;

    /// Multiaddresses at which newcomers can reach this node, or members that let them in as well.
    fn addresses(&self) -> Vec<String>;

    /// Why the node can't serve yet, for people; none if it can.
    fn unready(&self) -> Option<String>;

    /// Why no member admits this office any more, for people; none as far as it is a member.
    fn not_admitted(&self) -> Option<String> {
        None
    }

    /// How the backups fare that the node takes by itself; none if it takes none.
    fn backups(&self) -> Option<Backups> {
        None
    }

    /// Numbers for operators; those with the same name stand together.
    fn metrics(&self) -> Vec<Metric>;

    /// The disk as it is now: a state of its own, which later writes don't change. What was answered or sent to
    /// [`CoreEnd::appended`](crate::CoreEnd::appended) is on it.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn disk(&self) -> io::Result<Arc<dyn Disk>>;

    /// The number of the last change. Changes count here before they are sent to [`CoreEnd::appended`](crate::CoreEnd::appended).
    fn log_end(&self) -> u64;

    /// Cuts the links with these offices until told otherwise, in place of those before; false if
    /// this node was not started for such faults.
    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool;

    /// Makes the node's next step fail as a fault in the program would; false as for [`Node::cut`].
    fn panic_once(&self) -> bool;

    /// What was kept last with [`Node::keep_users`]; none if nothing was. Called once.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn users(&self) -> io::Result<Option<Vec<u8>>>;

    /// Keeps the people with an app password, durably, in place of those before. Nothing in it is a
    /// secret in clear. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn keep_users(&self, users: &[u8]) -> io::Result<()>;

    /// What was kept last with [`Node::keep_feeds`]; none if nothing was. Called once.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn feeds(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Keeps the feeds, as [`Node::keep_users`] does people.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn keep_feeds(&self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    /// The named API tokens that were saved last, if any.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn tokens(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Replaces the named API tokens.
    ///
    /// # Errors
    /// If the database cannot be written. By default, a node cannot store tokens.
    fn keep_tokens(&self, _tokens: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Keeps a record of the audit log. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn audit(&self, _: &Record) -> io::Result<()> {
        Ok(())
    }

    /// Begins a backup of all that the node has stored, without the office's key: its bytes, piece by piece, as
    /// fast as they are taken. A piece that is an error is the last one.
    ///
    /// # Errors
    /// Why not now, for people.
    fn back_up(&self) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String>;

    /// Makes a report of entries in the store, judged anew. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says, or what is wrong with the entries.
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView>;

    /// Why a target can't be delivered to, if so: a field, and what is wrong with it.
    fn target_fault(&self, _: &Target) -> Option<(String, String)> {
        None
    }

    /// Whether a target is only read, and wants no changes.
    fn target_is_read_only(&self, _: &Target) -> bool {
        false
    }

    /// How a target is reached, without what is secret in that.
    fn target_shown(&self, _: &Target) -> Value {
        Value::Null
    }

    /// A delivery as the system would get it: the type of its content, and that.
    fn delivery_shown(&self, _: &Target, _: &Delivery) -> (&'static str, String) {
        ("text/plain", String::new())
    }

    /// Why a system can't be read, of those that are read as well.
    fn target_problem(&self, _: SubscriptionId) -> Option<String> {
        None
    }

    /// Asks a system whether it could be delivered to; gives what it answered, or why it could not.
    fn target_tested(&self, _: Arc<Subscription>) -> Tested {
        Box::pin(async { Err("this node does not support deliveries".into()) })
    }

    /// Tries all that is asked of a system, and leaves nothing there.
    fn target_checked(&self, _: Arc<Subscription>) -> Checked {
        Box::pin(async {
            vec![("connect".into(), Err("this node does not support deliveries".into()))]
        })
    }

    /// Begins a bundle: the same, and all that proves it, piece by piece as for [`Node::back_up`].
    ///
    /// # Errors
    /// Why not now, for people.
    fn bundle(
        &self,
        evidence: Box<Evidence>,
    ) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String>;
}
