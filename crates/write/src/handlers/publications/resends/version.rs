//! Finds the fields of a publication that would change one version of its policy.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::Flat;
use fasti_policy::fields::{FROM, SUSPENDED};
use fasti_policy::timeline::Timeline;
use fasti_policy::{PolicyEvent, PolicyKind, STATUS, paths};
use jiff::civil::Date;
use serde_json::Value;

use crate::handlers::adoption::publisher;
use crate::handlers::adoption::repeats::{SentField, Terms};
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

/// The working copy or the adopted version, before a publication.
pub(super) struct Version<'a, 't> {
    tx: &'a Transaction<'t>,
    request: &'a PolicyEvent,
    /// The publication's fields.
    fields: &'a Flat,
    event: Object,
    terms: Terms,
}

impl<'a, 't> Version<'a, 't> {
    pub(super) fn new(
        tx: &'a Transaction<'t>,
        request: &'a PolicyEvent,
        fields: &'a Flat,
        event: Object,
    ) -> Self {
        let terms = Terms::of(&event, tx.calendars().today());
        Self { tx, request, fields, event, terms }
    }

    /// The adopted version, if the publication changes that too, and other authors' pending changes make it differ from the working
    /// copy. A publisher that repeats its own proposal only adopts it.
    pub(super) fn to_adopt(
        tx: &'a Transaction<'t>,
        request: &'a PolicyEvent,
        fields: &'a Flat,
    ) -> Option<Self> {
        if !publisher::adopts(tx, request) {
            return None;
        }
        let policy = tx.policy(&request.uid());
        let mut pending_edits = policy.pending().changes.iter().flat_map(|change| &change.edits);
        if pending_edits.all(|edit| tx.is_author_of(*edit)) {
            return None;
        }
        Some(Self::new(tx, request, fields, policy.version_to_restore()?.clone()))
    }

    pub(super) fn into_event(self) -> Object {
        self.event
    }

    /// The day whose terms a record has: today, or the first day if that is later.
    pub(super) fn shown_day(&self) -> Date {
        self.tx.calendars().today().max(Timeline::of(&self.event).first)
    }

    /// Whether it has the field's value.
    pub(super) fn has(&self, field: &SentField) -> bool {
        is_same(&field.target, self.terms.get(&field.target), field.value.clone())
    }

    /// The paths of the fields that would change it. Another value may not: a meeting that is sent without its room keeps the room.
    pub(super) fn changed_by(&self, sent: &[&SentField]) -> BTreeSet<String> {
        let mut changes: Vec<&SentField> =
            sent.iter().copied().filter(|field| !self.has(field)).collect();
        if !changes.is_empty()
            && let Some(after) = self.terms_after(&changes)
        {
            changes.retain(|field| {
                let term = term_of(&field.target);
                field.path == STATUS || !is_same(term, self.terms.get(term), after.get(term))
            });
        }
        changes.into_iter().map(|field| field.path.clone()).collect()
    }

    /// Its terms after an update of only these fields. `None` if that would be refused.
    fn terms_after(&self, sent: &[&SentField]) -> Option<Terms> {
        let paths = sent.iter().map(|field| field.path.as_str()).chain([FROM.name]);
        let with_value = |path: &str| Some((path.to_owned(), self.fields.get(path)?.clone()));
        let fields: Flat = paths.filter_map(with_value).collect();
        let update = self.request.with_fields(PolicyKind::Update, &fields).ok()?;

        let result = self.tx.predict(&update.uid(), Change::Publish(&update), &self.event).ok()?;
        let after = match &result {
            Interpretation::Edit(edit) => edit.effect().after.object(),
            Interpretation::Unchanged(_) | Interpretation::Outdated(_) => &self.event,
        };
        Some(Terms::of(after, self.tx.calendars().today()))
    }
}

/// Compares two values of a field. A policy without a stay has the value `false`.
pub(super) fn is_same(path: &str, one: Option<Value>, other: Option<Value>) -> bool {
    let default = (path == SUSPENDED.name).then_some(Value::Bool(false));
    one.or(default.clone()) == other.or(default)
}

/// The path of the whole term that has a field: `limits` for `limits/meals`, also in an amendment.
fn term_of(path: &str) -> &str {
    let (_, in_period) = paths::split(path);
    let member_bytes = in_period.find('/').map_or(0, |slash| in_period.len() - slash);
    &path[..path.len() - member_bytes]
}
