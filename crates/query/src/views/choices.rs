//! The parts that all views of conflicts have: the values that clash, and the choices that resolve them.

use fasti_model::{ChoiceView, ConflictValue, SignatureView};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::rules::history::signature;
use serde_json::Value;

/// `keep` is the value that a client sends to make this choice, and `effect` tells the user its result.
pub(super) fn choice(keep: impl Into<Value>, effect: impl Into<String>) -> ChoiceView {
    ChoiceView { keep: keep.into(), does: effect.into(), may: true }
}

/// One side of a conflict, with the author of its entry.
pub(super) fn conflict_value(log: &Replica, at: Index, value: Value, label: &str) -> ConflictValue {
    let SignatureView { office, name, person, time, entry, .. } = signature(log, at);
    ConflictValue {
        value,
        what: label.to_owned(),
        decision: None,
        office,
        name,
        person,
        time,
        entry,
    }
}
