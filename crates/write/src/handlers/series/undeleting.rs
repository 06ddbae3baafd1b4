//! Brings back what one deletion removed: each part of a series that it canceled, with its status and its rooms.
//!
//! The entries of one request share their author and their time. So any office can tell which parts were deleted together, also
//! after a restart.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::OfficeId;
use fasti_calendar::Kind;
use fasti_events::event::Leaf;
use fasti_events::status::Status;
use fasti_model::command::{EditedEvent, Undelete};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::{history, meetings, series_parts};
use serde_json::json;

use super::editor::{Editor, Part};
use super::{Chosen, rooms};
use crate::transaction::Transaction;

/// Identifies the request that canceled an event.
#[derive(PartialEq, Eq)]
struct Deletion {
    /// `None` for a secret event, which has no entries.
    office: Option<OfficeId>,
    user: Option<String>,
    /// Unix time in milliseconds.
    time: i64,
}

/// Restores a canceled event and the parts that were canceled with it, and keeps what undoes that.
pub fn undelete(tx: &mut Transaction<'_>, request: Undelete) -> Result<EditedEvent, CommandError> {
    let Undelete { uid, condition } = request;
    meetings::check_visible(tx.state(), tx.actor(), &uid)?;
    let own = Part::load(tx, &uid, &condition)?;
    if !Status::has_cancellation(&own.event) {
        return Err(invalid("restore", "the event is not canceled"));
    }

    let deletion = Deletion::of(tx.state(), &uid);
    let mut parts = vec![own];
    for other in series_parts::of(tx.state(), &uid) {
        let part = Part::current(tx, &other)?;
        let is_other_canceled_part = other != uid && Status::has_cancellation(&part.event);
        if is_other_canceled_part && Deletion::of(tx.state(), &other) == deletion {
            parts.push(part);
        }
    }

    let mut editor = Editor::new(tx);
    for part in &parts {
        let patch = earlier_status(editor.tx.state(), part);
        editor.patch(part, patch)?;
        if let Some(deletion) = &deletion {
            rooms::book_released(editor.tx, &part.uid, deletion.time)?;
        }
    }
    let whole = || Chosen { uid: uid.clone(), recurrence_id: None };
    Ok(editor.finish(whole(), whole()))
}

impl Deletion {
    fn of(state: State<'_>, uid: &str) -> Option<Self> {
        if let Some(overlay) = state.calendars.private().get(uid)
            && overlay.is_secret()
        {
            return Some(Self { office: None, user: None, time: overlay.updated() });
        }
        let by = history::signature(state.log, cancellation(state, uid)?);
        Some(Self { office: Some(by.office), user: by.person, time: by.time })
    }
}

/// The entry that canceled an event.
fn cancellation(state: State<'_>, uid: &str) -> Option<Index> {
    history::last_writer(state, uid, |path| Status::FIELDS.contains(&path))
}

/// The patch that reverses a cancellation. A tentative event is tentative again.
fn earlier_status(state: State<'_>, part: &Part) -> Object {
    let kind = Kind::of(&part.event);
    let field = Status::field(kind);
    let before = cancellation(state, &part.uid)
        .and_then(|entry| history::fields_at(state, &part.uid, |at| at < entry))
        .unwrap_or_default();

    let status = match before.get(field).and_then(Leaf::as_str) {
        None | Some(Status::CANCELED) => Status::reinstated(kind),
        Some(status) => status,
    };
    Object::from_iter([(field.to_owned(), json!(status))])
}
