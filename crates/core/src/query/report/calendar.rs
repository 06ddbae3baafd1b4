//! Reads the adopted policies in this office's calendars, for a copy that follows the change feed.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_events::event::LeafExt as _;
use fasti_events::status::Status;
use fasti_policy::fields::AMENDMENTS;
use fasti_policy::write_back::record_of;
use fasti_policy::{self as policy, parts, paths};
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
        self.plan.open(disk, false, None)?.finish(|log, calendars| {
            let (scope, reader) = (Scope::now(log, calendars), Reader::office(&**disk));
            let ids = self.plan.uids.iter().filter_map(|uid| policy::candidate_id(uid));
            ids.map(|id| {
                Ok((id.to_owned(), entry(scope, reader, id, self.conflicts.get(&policy::uid(id)))?))
            })
            .collect()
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
        self.plan.open(disk, false, None)?.finish(|log, calendars| {
            let policies = BTreeSet::from_iter(
                ids.iter().map(|id| calendars.documents().about(&policy::uid(id))),
            );
            Ok(self.plan.erasures.iter().skip(known as usize).any(|at| match log.statement(*at) {
                Some(Statement::Erase(erasure)) => {
                    erasure.events.iter().any(|event| policies.contains(event))
                }
                _ => true,
            }))
        })
    }
}

fn entry(
    scope: Scope<'_>,
    reader: Reader<'_>,
    id: &str,
    conflicts: Option<&BTreeSet<String>>,
) -> Result<Option<Value>, CommandError> {
    let (Scope { log, calendars, .. }, uid) = (scope, policy::uid(id));
    let copy = calendars
        .event(log, &uid)
        .filter(|copy| policy::id_in(&uid, copy.event.object()).is_some());
    let Some(copy) = copy.filter(|_| !calendars.private().contains(&uid)) else { return Ok(None) };
    let (office, today) = (log.origin(), calendars.today());
    let record = PolicyRecord::of(log, calendars, copy);
    // Calendars can show a revoked policy's new proposal, which may have another audience.
    if !record.basis.is_adopted() || !record.timeline().ever_covers(&office) {
        return Ok(None);
    }
    let mut meetings = Vec::new();
    for part in calendars.projection().parts_of(&uid).iter().filter(|uid| parts::is_meeting(uid)) {
        let Some(mut item) = reader.item_told(part)? else { continue };
        item.event.retain(|name, _| !OMITTED.contains(&name.as_str()));
        meetings.push(item.event);
    }
    let deadlines = parts::deadlines(record.content()).into_iter().map(|(name, day)| {
        let applies = record.timeline().deadline_applies(&office, day);
        json!({ "name": name, "day": day.to_string(), "applies": applies })
    });
    Ok(Some(json!({
        "standing": record.timeline().standing(&office, today),
        "terms": terms::payload(&record, today),
        "timeline": terms::timeline(&record, &[office]),
        "meetings": meetings,
        "deadlines": Vec::from_iter(deadlines),
        "pending": pending_fields(&record),
        "conflicts": Vec::from_iter(conflicts.into_iter().flatten()),
    })))
}

/// The names of the fields with a change that awaits approval, in any period.
fn pending_fields(record: &PolicyRecord<'_>) -> BTreeSet<String> {
    let Some(adopted) = record.adopted.as_ref().filter(|_| record.awaits_approval()) else {
        return BTreeSet::new();
    };
    let working = record.working().event.object();
    let [old, new] = [adopted, working].map(|version| record_of(version, version));
    let is_change = |path: &&String| {
        !old.get(*path).zip(new.get(*path)).is_some_and(|(old, new)| old.means(new))
    };
    // A record without amendments has an empty list of them.
    let changed =
        old.keys().chain(new.keys()).filter(|path| *path != AMENDMENTS.name).filter(is_change);
    let changes_status = Status::has_cancellation(adopted) != Status::has_cancellation(working);
    let status = changes_status.then(|| policy::STATUS.to_owned());
    changed.map(|path| paths::name_in_any_period(path)).chain(status).collect()
}
