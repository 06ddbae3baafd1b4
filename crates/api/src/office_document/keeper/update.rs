//! One update of this office's Automerge documents: copies the policies that have changed from the database to the shared
//! document. The keeper's thread runs it, and stores the result.
//!
//! The documents' [`DocumentProgress`] says how far they reflect the change feed. The engine supplies a plan with the facts
//! that only it knows, such as the network's day and the number of erasures.
//!
//! The documents are rebuilt from nothing after a restore, and after an erasure that may concern them, because Automerge's
//! history would keep the erased text.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use fasti_core::CommandError;
use fasti_core::command::{PLANNED_POLICIES_MAX, PolicyCalendarPlan};
use fasti_core::query::Reader;
use fasti_document::Owner;

use super::LOG_TARGET;
use super::host::NodeHost;
use super::timing::LIVE_INTERVAL;
use crate::document::unavailable;
use crate::office_document::content::{Content, DocumentProgress};

/// How long a new document waits for the engine to merge its entries.
const MERGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Raise it when the policies get a new member, so that a stored document reads them all again.
const CONTENT_VERSION: u32 = 3;

/// The documents after a step of the keeper.
pub(super) struct Updated {
    pub(super) content: Content,
    /// Whether the connections may have something new to send.
    pub(super) has_news: bool,
}

/// The state of the change feed when an update begins.
#[derive(Clone, Copy)]
struct ChangeFeed {
    /// Identifies the feed. A restored database has a new one.
    numbering: u64,
    /// The number of its last change.
    end: u64,
}

/// Loads or rebuilds the documents if necessary, and writes the policies that have changed to the shared one.
pub(super) fn catch_up(
    host: &mut NodeHost,
    loaded: Option<Content>,
) -> Result<Updated, CommandError> {
    let earlier = loaded.or_else(|| load(host));
    let plan = host.plan(&[])?;
    let feed = ChangeFeed::read(host)?;

    let usable = match earlier {
        Some(content) if feed.continues(&content.checkpoint) => {
            unless_erased(host, content, &plan)?
        }
        _ => None,
    };
    let mut content = match usable {
        Some(content) => content,
        None => start_over(host, feed.numbering)?,
    };

    // A decision can change a user's pending values and nothing else. So any policy that was read counts as news.
    let has_read_policies = copy_policies(host, &mut content, &plan)?;
    content.checkpoint.position = feed.end;

    // The keeper leaves a field alone while its user types. `has_resumed` means that such a pause has ended.
    let (has_resumed, replaced) = content.library.maintain(host).map_err(unavailable)?;
    for Owner { user, .. } in replaced {
        tracing::info!(
            target: LOG_TARGET,
            user,
            "replaced a user's Automerge document; their clients must carry over unsent edits"
        );
    }
    Ok(Updated { content, has_news: has_read_policies || has_resumed })
}

impl ChangeFeed {
    fn read(host: &NodeHost) -> Result<Self, CommandError> {
        let disk = host.snapshot()?;
        let reader = Reader::office(&*disk);
        Ok(Self { numbering: reader.numbering()?, end: reader.last_number()? })
    }

    /// Whether a checkpoint's position is one in this feed. After a restore, it means nothing.
    fn continues(self, checkpoint: &DocumentProgress) -> bool {
        checkpoint.numbering == self.numbering && checkpoint.position <= self.end
    }
}

/// The stored documents. `None` if there are none, or they cannot be read.
fn load(host: &mut NodeHost) -> Option<Content> {
    let checkpoint = DocumentProgress::load(&mut *host.store).transpose()?;
    match checkpoint.and_then(|checkpoint| Content::load(checkpoint, host)) {
        Ok(content) => Some(content),
        Err(error) => {
            tracing::warn!(target: LOG_TARGET, %error, "cannot load the Automerge document; rebuilding it");
            None
        }
    }
}

/// The documents, unless a new erasure may concern a text in them.
fn unless_erased(
    host: &NodeHost,
    mut content: Content,
    plan: &PolicyCalendarPlan,
) -> Result<Option<Content>, CommandError> {
    let checkpoint = &mut content.checkpoint;
    let erases_policy = match &content.policy_ids {
        _ if checkpoint.erasures == plan.erasures => false,
        Some(ids) => plan.erases_any(&host.snapshot()?, checkpoint.erasures, ids)?,
        // The documents were just loaded, so the policies in their histories are unknown.
        None => true,
    };
    // An editor's document also has refused values, which no policy has. So the erasure of any person concerns it.
    let erases_person =
        checkpoint.person_erasures != plan.person_erasures && content.library.has_edits();
    if erases_policy || erases_person {
        return Ok(None);
    }

    checkpoint.erasures = plan.erasures;
    checkpoint.person_erasures = plan.person_erasures;
    Ok(Some(content))
}

/// Destroys the stored documents. Returns an empty one, once snapshots no longer show erased events.
fn start_over(host: &mut NodeHost, numbering: u64) -> Result<Content, CommandError> {
    host.destroy_documents()?;

    let start = Instant::now();
    while start.elapsed() < MERGE_TIMEOUT {
        let plan = host.plan(&[])?;
        let may_show_erased = plan.erasures > 0 && plan.is_merging;
        if !may_show_erased {
            return Content::new(numbering, &plan, host);
        }
        std::thread::sleep(LIVE_INTERVAL);
    }
    Err(unavailable("the node is still merging entries"))
}

/// Writes the outdated policies to the shared document, and returns whether there were any.
fn copy_policies(
    host: &NodeHost,
    content: &mut Content,
    plan: &PolicyCalendarPlan,
) -> Result<bool, CommandError> {
    // All policies are read again if one of these changes. A new day, for example, changes standings without a change in
    // the feed.
    let release = env!("CARGO_PKG_VERSION");
    let read_for = format!("{} {} {release} {CONTENT_VERSION}", plan.today, plan.time_zone);
    let reads_all = content.checkpoint.read_for != read_for;
    let ids = Vec::from_iter(track_outdated_policies(host, content, reads_all)?);

    // A calendar without policies still has the day and the time zone.
    if reads_all && ids.is_empty() {
        content.apply(plan, Vec::new())?;
    }
    for batch in ids.chunks(PLANNED_POLICIES_MAX) {
        let batch_plan = host.plan(batch)?;
        let policies = batch_plan.read(&host.snapshot()?)?;
        content.apply(&batch_plan, policies)?;
    }

    content.checkpoint.read_for = read_for;
    Ok(!ids.is_empty())
}

/// Returns the IDs of the policies to read, and adds them to those whose erasure would concern the documents.
fn track_outdated_policies(
    host: &NodeHost,
    content: &mut Content,
    reads_all: bool,
) -> Result<BTreeSet<String>, CommandError> {
    let disk = host.snapshot()?;
    let reader = Reader::office(&*disk);
    let outdated = if reads_all {
        // The document's own IDs include the policies that must be removed from it.
        let mut all = reader.policy_ids()?;
        all.extend(content.library.shared.policy_ids());
        all
    } else {
        reader.policy_ids_changed(content.checkpoint.position)?
    };

    let tracked = match &mut content.policy_ids {
        Some(tracked) => tracked,
        None => content.policy_ids.insert(reader.policy_ids()?),
    };
    tracked.extend(outdated.iter().cloned());
    Ok(outdated)
}
