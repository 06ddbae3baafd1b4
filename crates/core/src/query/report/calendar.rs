//! Reads the adopted policies in this office's calendars as JSON, for a copy that follows the change feed, such as an Automerge document.
//!
//! Each policy has today's terms (with the amendments that have begun), its standing at this office, and the meetings and deadlines
//! that derive from it. Of a change that awaits approval, it has only the fields' names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, Object};
use fasti_events::event::LeafExt as _;
use fasti_events::status::Status;
use fasti_policy::fields::AMENDMENTS;
use fasti_policy::write_back::{record_of, value};
use fasti_policy::{self as policy, parts, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::Statement;
use serde_json::{Value, json};

use crate::model::read_plan::PolicyCalendarPlan;
use crate::query::reader::Reader;
use crate::query::views::terms;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;

/// Members of a meeting that repeat its policy's, or that change with every edit of the policy.
const OMITTED: [&str; 5] = ["@type", "created", "updated", "description", parts::PART_OF];

impl PolicyCalendarPlan {
    /// The requested policies and their predecessors, by ID. `None` stands for a policy that is not adopted or never applies here.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub fn read(&self, disk: &Arc<dyn Disk>) -> Result<Vec<(String, Option<Value>)>, CommandError> {
        self.plan.open(disk)?.finish(|log, calendars| {
            let scope = Scope::now(log, calendars);
            let reader = Reader::office(&**disk);
            let ids = self.plan.uids.iter().filter_map(|uid| policy::candidate_id(uid));
            ids.map(|id| Ok((id.to_owned(), entry(scope, reader, id, self)?))).collect()
        })
    }

    /// Today's terms of one requested policy with all pending changes, and whether it has an adopted version.
    /// `None` unless it has terms that await approval.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub fn pending_terms(
        &self,
        disk: &Arc<dyn Disk>,
        id: &str,
    ) -> Result<Option<(Object, bool)>, CommandError> {
        self.plan.open(disk)?.finish(|log, calendars| {
            let Some(copy) = calendars.event(log, &policy::uid(id)) else { return Ok(None) };
            let record = PolicyRecord::of(log, calendars, copy);
            if !record.awaits_approval() {
                return Ok(None);
            }

            let today = policy::amendments::on(record.working().event.object(), record.today);
            Ok(policy::published(&today).map(|terms| (terms, record.lifecycle.was_adopted())))
        })
    }

    /// Whether an erasure after the first `known` ones concerns one of these policies. An unreadable one may.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub fn erases_any(
        &self,
        disk: &Arc<dyn Disk>,
        known: u64,
        ids: &BTreeSet<String>,
    ) -> Result<bool, CommandError> {
        self.plan.open(disk)?.finish(|log, calendars| {
            let policies = BTreeSet::from_iter(
                ids.iter().map(|id| calendars.documents().about(&policy::uid(id))),
            );
            let may_erase_one = |at: &Index| match log.statement(*at) {
                Some(Statement::Erase(erasure)) => {
                    erasure.events.iter().any(|event| policies.contains(event))
                }
                _ => true,
            };
            Ok(self.plan.erasures.iter().skip(known as usize).any(may_erase_one))
        })
    }
}

/// One policy, as [`PolicyCalendarPlan::read`] returns it.
fn entry(
    scope: Scope<'_>,
    reader: Reader<'_>,
    id: &str,
    plan: &PolicyCalendarPlan,
) -> Result<Option<Value>, CommandError> {
    let Scope { log, calendars, .. } = scope;
    let uid = policy::uid(id);
    let Some(copy) = calendars.event(log, &uid) else { return Ok(None) };
    let is_policy = policy::id_in(&uid, copy.event.object()).is_some();
    if !is_policy || calendars.private().contains(&uid) {
        return Ok(None);
    }

    let office = log.origin();
    let today = calendars.today();
    let mut record = PolicyRecord::of(log, calendars, copy);
    // Clients' edits are compared with the timeline's text, and a renaming does not update the document.
    record.scope.rules.has_current_names = false;
    let Some(adopted) = record.adopted() else { return Ok(None) };
    if !record.timeline().ever_covers(&office) {
        return Ok(None);
    }

    let deadlines = parts::deadlines(adopted.content()).into_iter().map(|(name, day)| {
        let applies = record.timeline().deadline_applies(&office, day);
        json!({ "name": name, "day": day.to_string(), "applies": applies })
    });

    // A field with a pending change does not show the other values of its conflict.
    let pending = pending_fields(&record);
    let mut values = plan.conflict_values.get(&uid).cloned().unwrap_or_default();
    values.retain(|path, _| !pending.contains(&paths::name(path)));
    let conflicts = Vec::from_iter(plan.conflicts.get(&uid).into_iter().flatten());

    let mut policy = json!({
        "standing": record.timeline().standing(&office, today),
        "terms": terms::payload(&record, today),
        "timeline": terms::timeline(&record, &[office]),
        "meetings": meetings(&record, reader)?,
        "deadlines": Vec::from_iter(deadlines),
        "pending": pending,
        "conflicts": conflicts,
    });
    // Even an empty map takes memory in every editor's document.
    if !conflicts.is_empty() {
        policy["conflict_values"] = json!(values);
    }
    Ok(Some(policy))
}

/// The adopted version's series of meetings.
fn meetings(record: &PolicyRecord<'_>, reader: Reader<'_>) -> Result<Vec<Object>, CommandError> {
    let all = record.scope.calendars.projection().parts_of(&record.uid);
    let mut series = BTreeMap::new();
    for uid in all.iter().filter(|uid| parts::is_meeting(uid)) {
        series.extend(reader.item_told(uid)?.map(|item| (item.uid, item.event)));
    }
    for event in series.values_mut() {
        event.retain(|name, _| !OMITTED.contains(&name.as_str()));
    }
    Ok(series.into_values().collect())
}

/// The names of the fields with a change that awaits approval, in any period.
fn pending_fields(record: &PolicyRecord<'_>) -> BTreeSet<String> {
    let Some(adopted) = record.lifecycle.separate_content() else { return BTreeSet::new() };
    if !record.awaits_approval() {
        return BTreeSet::new();
    }

    let working = record.working().event.object();
    let fields_of = |version: &Object| {
        let mut fields = record_of(version, version);
        // A payload can have null for a cleared field, which equals an absent one.
        fields.retain(|path, leaf| value(path, leaf).is_some());
        fields
    };
    let old = fields_of(adopted);
    let new = fields_of(working);
    let is_change = |path: &&String| match (old.get(*path), new.get(*path)) {
        (Some(old), Some(new)) => !old.means(new),
        _ => true,
    };

    // A version without amendments has an empty list of them, whose absence is no change of its own.
    let changed =
        old.keys().chain(new.keys()).filter(|path| *path != AMENDMENTS.name).filter(is_change);
    let changes_status = Status::has_cancellation(adopted) != Status::has_cancellation(working);
    let status = changes_status.then(|| policy::STATUS.to_owned());
    changed.map(|path| paths::name_in_any_period(path)).chain(status).collect()
}
