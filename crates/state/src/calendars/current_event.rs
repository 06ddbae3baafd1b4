//! Reads an event's current state, for the rules and commands that must see the writes of the current step.
//!
//! An event is read from up to three places:
//!
//! - Its document is the merge of its edits in the log, which all offices have. It maps each field's path to a value.
//! - Its overlay has the details of a private event, and the whole of a secret one.
//! - The projection has the result of those two, as of the end of the last step.
//!
//! The result is a [`WorkingCopy`]: the event with all edits, approved or not.

use fasti_base::ids::OfficeId;
use fasti_events::event::{self, Flat};
use fasti_events::overrides::{remove_orphans, without_orphans};
use fasti_events::responses;
use fasti_policy::marks;
use fasti_replication::log::graph::Graph;
use fasti_replication::replica::Replica;
use serde_json::json;

use super::CalendarState;
use super::private::Overlay;
use super::working_copy::{WorkingCopy, add_derived, utc};

/// The field that explains why this release cannot merge an event.
const PROBLEM: &str = "fasti:problem";

impl CalendarState {
    /// Builds an event from its document and its overlay, which is slower than reading the projection.
    pub(crate) fn build_event(&self, log: &Replica, uid: &str) -> Option<WorkingCopy> {
        let overlay = self.private.get(uid);
        if let Some(overlay) = &overlay
            && overlay.is_secret()
        {
            return Some(secret_event(uid, log.office(), overlay));
        }

        let graph = log.graph();
        let fields = self.documents.fields(graph, uid)?;
        let first_edit =
            self.documents.created(graph, uid).and_then(|by| graph.index_by_prefix(&by));
        let created = first_edit.map_or(0, |at| graph.node(at).time);
        let creator = first_edit.map(|at| graph.author(at));
        if let Some(problem) = self.documents.problem(graph, uid) {
            return Some(self.unmergeable_event(uid, creator, created, &problem));
        }

        // The event was last updated by the edit that wrote its latest value, or by a later change to its overlay.
        let latest_value = fields.values().max_by_key(|value| (value.counter, value.by));
        let latest_edit = latest_value.and_then(|value| graph.index_by_prefix(&value.by));
        let mut updated = latest_edit.map_or(created, |at| graph.node(at).time);
        let mut fields: Flat = fields.into_iter().map(|(path, value)| (path, value.leaf)).collect();
        if let Some(overlay) = overlay {
            updated = updated.max(overlay.updated());
            fields = overlay.apply(fields);
        }

        // Hide the same fields as `visible_fields`.
        let mut event = event::unflatten(&responses::settle(marks::visible(fields)));
        remove_orphans(&mut event);
        add_derived(&mut event, uid, Some(utc(created)), updated);
        Some(WorkingCopy::new(uid, creator, event))
    }

    /// Whether the event has entries that are stored but not yet merged into the projection.
    pub fn awaits_merge(&self, log: &Replica, uid: &str) -> bool {
        if self.merge_queue.contains(uid) {
            return true;
        }

        // A joining node shows a peer's unverified preview of the event. Once it has joined, the log must replace that.
        self.projection.is_unverified(uid) && !log.is_newcomer()
    }

    /// The event's fields that the whole network has.
    pub fn shared_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let fields = self.documents.fields(graph, uid).unwrap_or_default();
        fields.into_iter().map(|(path, value)| (path, value.leaf)).collect()
    }

    /// The shared fields with this office's private details.
    pub fn local_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let shared = self.shared_fields(graph, uid);
        match self.private.get(uid) {
            Some(overlay) => overlay.apply(shared),
            None => shared,
        }
    }

    /// The local fields as users see them. They lack the merge rules' internal marks, and the overrides that match no
    /// occurrence. An attendee's response to another time shows as unanswered.
    pub fn visible_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let visible = |fields| without_orphans(responses::settle(marks::visible(fields)));
        match self.private.get(uid) {
            Some(overlay) if overlay.is_secret() => responses::settle(overlay.apply(Flat::new())),
            Some(overlay) => visible(overlay.apply(self.shared_fields(graph, uid))),
            None => visible(self.shared_fields(graph, uid)),
        }
    }

    /// An event that this release cannot merge stays as it was last projected, with the reason in [`PROBLEM`].
    fn unmergeable_event(
        &self,
        uid: &str,
        creator: Option<OfficeId>,
        created: i64,
        problem: &str,
    ) -> WorkingCopy {
        let projected = self.projection.working_copy(uid);
        let mut event = projected.map(|copy| copy.event.into_object()).unwrap_or_default();
        if event.is_empty() {
            add_derived(&mut event, uid, None, created);
        }
        event.insert(PROBLEM.into(), json!(problem));
        WorkingCopy::new(uid, creator, event)
    }
}

/// A secret event is only its overlay, so this office counts as its creator.
fn secret_event(uid: &str, this_office: OfficeId, overlay: &Overlay) -> WorkingCopy {
    let mut event = event::unflatten(&responses::settle(overlay.apply(Flat::new())));
    add_derived(&mut event, uid, Some(utc(overlay.created())), overlay.updated());
    WorkingCopy::new(uid, Some(this_office), event)
}
