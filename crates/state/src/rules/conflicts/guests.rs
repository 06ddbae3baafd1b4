//! A participant that one office removed while another changed it, for example by accepting.
//!
//! The removal wins, and hides the values that the other edit wrote. This module finds both edits, so that a user can decide.

use fasti_events::event::Flat;
use fasti_replication::log::graph::Index;

use super::writes;
use crate::State;

/// Both sides of the conflict.
pub struct Guest {
    /// The edit that removed the participant.
    pub remover: Index,
    /// The concurrent edit of the participant.
    pub editor: Index,
    /// The participant as the editor saw it, under full paths.
    pub fields: Flat,
    /// The paths of the live values that the removal hides.
    pub hidden: Vec<String>,
}

/// `path` is `participants/ID`.
pub fn find(state: State<'_>, uid: &str, path: &str) -> Option<Guest> {
    let State { log, calendars } = state;
    let removed = calendars.documents().removed_guests(log.graph(), uid);
    let removed = removed.into_iter().find(|guest| guest.path == path)?;

    let editors =
        removed.hidden.values().filter_map(|value| log.graph().index_by_prefix(&value.by));
    let editor = *calendars.documents().rules(log.graph()).heads(editors).first()?;

    // The participant as the newest editor left it, with the hidden values of all editors.
    let prefix = format!("{path}/");
    let mut fields = writes::after(state, uid, editor);
    fields.retain(|path, _| path.starts_with(&prefix));
    let hidden = removed.hidden.keys().cloned().collect();
    fields.extend(removed.hidden.into_iter().map(|(path, value)| (path, value.leaf)));
    Some(Guest { remover: removed.remover, editor, fields, hidden })
}
