//! The fields of a timed publication that only repeat the adopted value. They write no entry, so this node keeps their times.
//!
//! A *timed* publication states when its sender made it, and loses to newer values. For example, a limit is $50. A publication
//! at 10:00 repeats $50, and one that was made at 9:00 with $60 arrives later. Only the kept time shows that $50 is newer.

use fasti_calendar::three_way::normalized;
use fasti_events::event::{Flat, Leaf, unflatten};
use fasti_events::status::Status;
use fasti_policy::fields::END;
use fasti_policy::sender_time::{self, Sender};
use fasti_policy::write_back::{record_of, value};
use fasti_policy::{NO_END, PolicyEvent, PolicyKind, STATUS, amendments, carry, paths};
use serde_json::Value;

use crate::interpret::stored_form;
use crate::transaction::Transaction;

/// Today's adopted terms and all amendments, by their paths in a payload.
pub(crate) struct Adopted<'a, 't> {
    tx: &'a Transaction<'t>,
    /// The path of each value in `record`, except the status.
    paths: Vec<String>,
    /// The terms as a payload. Null if nothing is adopted.
    record: Value,
}

/// A field of a publication that has the adopted value.
pub(crate) struct Repeat {
    /// The path in the publication.
    pub(crate) path: String,
    /// The path that it would write. With `fasti:from`, that is in the amendment from that day.
    pub(crate) target: String,
    /// `None` if the field is absent.
    pub(crate) value: Option<Value>,
}

impl<'a, 't> Adopted<'a, 't> {
    pub(crate) fn of(tx: &'a Transaction<'t>, request: &PolicyEvent) -> Self {
        let policy = tx.policy(&request.uid());
        let Some(adopted) = policy.adopted() else {
            return Self { tx, paths: Vec::new(), record: Value::Null };
        };
        let fields = record_of(&amendments::on(adopted.content(), policy.today), adopted.content());
        let mut record = unflatten(&fields);
        record.insert(STATUS.into(), Status::has_cancellation(adopted.content()).into());
        Self { tx, paths: fields.into_keys().collect(), record: record.into() }
    }

    /// The fields of a publication that have the adopted value.
    pub(crate) fn repeats(&self, kind: PolicyKind, fields: &Flat) -> Vec<Repeat> {
        let from = paths::from_day(fields);
        let mut repeats = Vec::new();
        for path in sender_time::set_by(kind, fields) {
            let target = paths::target(path, from);
            let sent = match fields.get(path) {
                // The status is no field. It follows from the publication's type.
                None => Some((kind == PolicyKind::Cancel).into()),
                Some(leaf) => sent_value(self.tx, &target, leaf),
            };

            let adopted = self.get(&target);
            if !self.record.is_null() && sent == adopted {
                repeats.push(Repeat { path: path.to_owned(), target, value: adopted });
            }
        }
        repeats
    }

    /// Has `sender` note each adopted value that a later publication has repeated, and that is therefore newer than this one. The
    /// publication's own `fields` are checked too, because a repeat can also confirm that a field is absent.
    pub(crate) fn compare_repeats(&self, kind: PolicyKind, fields: &Flat, sender: &mut Sender) {
        let from = paths::from_day(fields);
        let targets = sender_time::set_by(kind, fields).map(|path| paths::target(path, from));
        for path in targets.chain(self.paths.iter().cloned()) {
            sender.compare_repeat(&path, self.get(&path).as_ref());
        }
    }

    /// The adopted value, normalized for comparing. An open end counts as no last day.
    fn get(&self, path: &str) -> Option<Value> {
        let value = self.record.pointer(&format!("/{path}"))?;
        let is_open_end = path == END.name && *value == NO_END;
        if is_open_end { None } else { Some(normalized(value)) }
    }
}

/// The value that a publication's field would store, normalized for comparing. `None` if it clears its path.
pub(crate) fn sent_value(tx: &Transaction<'_>, path: &str, leaf: &Leaf) -> Option<Value> {
    let sent = value(path, leaf)?;
    let (day, name) = paths::split(path);
    let stored = stored_form(tx.state(), &carry::path_of(name), leaf.clone());
    let value = normalized(&stored.unwrap_or(sent));

    // Only an amendment stores null.
    if value.is_null() && day.is_none() { None } else { Some(value) }
}
