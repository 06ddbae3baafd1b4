//! Reads the adopted policies in this office's calendars, for a copy that follows the change feed.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::base::disk::Disk;
use crate::base::error::CommandError;
use crate::model::read_plan::PolicyCalendarPlan;
use crate::policy::{self, parts};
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
            ids.map(|id| Ok((id.to_owned(), entry(scope, reader, id)?))).collect()
        })
    }
}

fn entry(scope: Scope<'_>, reader: Reader<'_>, id: &str) -> Result<Option<Value>, CommandError> {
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
    })))
}
