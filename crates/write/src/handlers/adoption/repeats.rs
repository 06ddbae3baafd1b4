//! Compares a publication's fields with a version of its policy, to find those that only repeat a value.
//!
//! A timed publication's repeats of the adopted value write no entry, so this node keeps their times.
//! A *timed* publication states when its sender made it, and loses to newer values. For example, a limit is $50. A publication
//! at 10:00 repeats $50, and one that was made at 9:00 with $60 arrives later. Only the kept time shows that $50 is newer.

use fasti_base::error::Object;
use fasti_calendar::three_way::normalized;
use fasti_events::event::{Flat, Leaf, unflatten};
use fasti_events::status::Status;
use fasti_policy::fields::END;
use fasti_policy::sender_time::{self, Sender};
use fasti_policy::write_back::{record_of, value};
use fasti_policy::{NO_END, PolicyEvent, PolicyKind, STATUS, amendments, carry, paths};
use jiff::civil::Date;
use serde_json::Value;

use crate::interpret::stored_form;
use crate::transaction::Transaction;

/// Today's adopted terms.
pub(crate) struct Adopted<'a, 't> {
    tx: &'a Transaction<'t>,
    /// `None` if nothing is adopted.
    terms: Option<Terms>,
}

/// A version's terms on a day and all of its amendments, by their paths in a payload.
pub(crate) struct Terms {
    /// The path of each value in `record`, except the status.
    paths: Vec<String>,
    /// The terms as a payload.
    record: Value,
}

/// A field of a publication.
pub(crate) struct SentField {
    /// The path in the publication.
    pub(crate) path: String,
    /// The path that it would write. With `fasti:from`, that is in the amendment from that day.
    pub(crate) target: String,
    /// The value that it would store, normalized for comparing. `None` if it clears its path.
    pub(crate) value: Option<Value>,
}

impl<'a, 't> Adopted<'a, 't> {
    pub(crate) fn of(tx: &'a Transaction<'t>, request: &PolicyEvent) -> Self {
        let policy = tx.policy(&request.uid());
        let terms = policy.adopted().map(|adopted| Terms::of(adopted.content(), policy.today));
        Self { tx, terms }
    }

    /// The fields of a publication that have the adopted value.
    pub(crate) fn repeats(&self, kind: PolicyKind, fields: &Flat) -> Vec<SentField> {
        let Some(terms) = &self.terms else { return Vec::new() };
        let mut repeats = sent_fields(self.tx, kind, fields);
        repeats.retain(|field| field.value == terms.get(&field.target));
        repeats
    }

    /// Has `sender` note each adopted value that a later publication has repeated, and that is therefore newer than this one. The
    /// publication's own `fields` are checked too, because a repeat can also confirm that a field is absent.
    pub(crate) fn compare_repeats(&self, kind: PolicyKind, fields: &Flat, sender: &mut Sender) {
        let from = paths::from_day(fields);
        let targets = sender_time::set_by(kind, fields).map(|path| paths::target(path, from));
        let adopted_paths = self.terms.iter().flat_map(|terms| terms.paths.iter().cloned());
        for path in targets.chain(adopted_paths) {
            let adopted = self.terms.as_ref().and_then(|terms| terms.get(&path));
            sender.compare_repeat(&path, adopted.as_ref());
        }
    }
}

impl Terms {
    pub(crate) fn of(version: &Object, day: Date) -> Self {
        let fields = record_of(&amendments::on(version, day), version);
        let mut record = unflatten(&fields);
        record.insert(STATUS.into(), Status::has_cancellation(version).into());
        Self { paths: fields.into_keys().collect(), record: record.into() }
    }

    /// A value, normalized for comparing. An open end counts as no last day.
    pub(crate) fn get(&self, path: &str) -> Option<Value> {
        let value = self.record.pointer(&format!("/{path}"))?;
        let is_open_end = path == END.name && *value == NO_END;
        if is_open_end { None } else { Some(normalized(value)) }
    }
}

/// The fields that a publication sets, including the status that follows from its type.
pub(crate) fn sent_fields(tx: &Transaction<'_>, kind: PolicyKind, fields: &Flat) -> Vec<SentField> {
    let from = paths::from_day(fields);
    let sent_field = |path: &str| {
        let target = paths::target(path, from);
        let value = match fields.get(path) {
            Some(leaf) => sent_value(tx, &target, leaf),
            None => Some((kind == PolicyKind::Cancel).into()),
        };
        SentField { path: path.to_owned(), target, value }
    };
    sender_time::set_by(kind, fields).map(sent_field).collect()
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
