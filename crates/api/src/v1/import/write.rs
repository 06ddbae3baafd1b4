//! Sends an import's items to the core in batches, and adds up their outcomes in its report.
//!
//! An invalid item becomes a problem in the report, and the import goes on. A failure of the node stops it. Each item comes
//! with a `place`, a message without a text. That message locates the item in the file, and is the template for each message
//! about it.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::warning::Warning;
use fasti_calendar::merge::Incoming;
use fasti_import::{Item, Message, Report, Subject};
use fasti_model::command::{
    ItemContext, ItemImport, ItemImported, Outcome, Predictions, SourceItem, SourceOutcome,
};
use fasti_policy::Standing;
use jiff::Timestamp;
use serde_json::Value;

use super::queries::ItemsQuery;
use super::{BATCH, ImportResult, ImportStop, ItemResult};
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::stored;
use crate::v1::effects::DRY_RUN_MAX;

/// Writes groups of items in batches. Fails only if the node fails before anything was imported.
pub(super) async fn write(
    app: &AppState,
    groups: Vec<Vec<Item>>,
    query: &ItemsQuery,
    result: &mut ImportResult,
) -> Result<(), Problem> {
    let mut groups = groups.into_iter();
    let mut items = Vec::new();
    while result.stopped.is_none()
        && let Some(group) = groups.next()
    {
        // A dry run forgets its writes after each batch, so a group stays together.
        items.extend(group);
        if items.len() >= BATCH || groups.len() == 0 {
            write_batch(app, std::mem::take(&mut items), query, result).await?;
        }
    }
    Ok(())
}

async fn write_batch(
    app: &AppState,
    items: Vec<Item>,
    query: &ItemsQuery,
    result: &mut ImportResult,
) -> Result<(), Problem> {
    // Several items can be about one policy. Only the last one counts toward the standings.
    let is_last = Vec::from_iter(items.iter().map(|item| !item.is_followed));
    let items = stored::find_former_uids(app, items).await?.into_iter();
    let (places, requests): (Vec<Message>, Vec<ItemImport>) =
        items.map(|item| request(item, query)).unzip();

    // What canceling a missing row does depends on the file's other rows. A dry run stores none of them, so it keeps the
    // requests that change a policy, and repeats them before the missing rows.
    let needs_predictions =
        query.dry_run && query.cancel_missing && query.subject == Subject::Policies;
    let copies = if needs_predictions { requests.clone() } else { Vec::new() };
    let answers = result.send(app, query, requests).await?;
    for (request, answer) in copies.into_iter().zip(&answers) {
        if answer
            .outcome
            .as_ref()
            .is_ok_and(|outcome| outcome.answer.outcome != SourceOutcome::Unchanged)
        {
            result.predicted.push(request);
        }
    }
    // They must fit in one dry run with a batch of missing rows.
    result.predicted.truncate(DRY_RUN_MAX - BATCH);

    let mut report = Report::default();
    let mut first_failure = None;
    let mut advice = BTreeMap::new();
    for ((place, answer), is_last) in places.into_iter().zip(answers).zip(is_last) {
        let ItemResult { outcome, unconfirmed } = answer;
        report.found += 1;
        note_unconfirmed(&mut report, &place, unconfirmed);
        match outcome.map_err(Problem::from) {
            Ok(mut imported) => {
                result.bases.add(&imported.answer);
                advice.append(&mut imported.answer.advice);
                let [_, standing_after] = imported.answer.standings;
                if is_last && let Some(standing) = serde_json::json!(standing_after).as_str() {
                    *report.standings.entry(standing.into()).or_default() += 1;
                }
                report.pending += usize::from(imported.answer.is_pending);
                count(&mut report, &place, imported);
            }
            Err(problem) if concerns_one_item(&problem) => {
                let reason = problem.detail().to_owned();
                let path = problem.path().map(str::to_owned);
                report.problems.push(Message { reason, path, ..place });
            }
            Err(problem) => {
                first_failure.get_or_insert((place.line, problem));
            }
        }
    }
    for message in report.warnings.iter_mut().chain(&mut report.unconfirmed) {
        message.advice = advice.get(&message.reason).cloned().map(Into::into);
    }
    result.report.add(report);

    let Some((line, problem)) = first_failure else { return Ok(()) };
    if result.report.created + result.report.updated == 0 {
        return Err(problem);
    }
    result.stopped = Some(ImportStop { line, problem: problem.into_document() });
    Ok(())
}

/// Whether the import goes on after this error, because the item is at fault rather than the node.
fn concerns_one_item(problem: &Problem) -> bool {
    let is_refusal = matches!(problem.status().as_u16(), 400 | 403 | 404 | 409 | 412 | 413 | 422);
    is_refusal && !problem.is_temporary()
}

/// The core's request, and a message without a reason that locates the item.
fn request(item: Item, query: &ItemsQuery) -> (Message, ItemImport) {
    let traits = item.traits().unwrap_or_default();
    let Item {
        content,
        line,
        source,
        method,
        modified,
        former_uid,
        former_id,
        empty,
        unlinked,
        former_fields,
        written_dates,
        update_only,
        exported,
        status,
        list,
        first_source,
        namesakes,
        may_revise,
        is_followed: _,
    } = item;

    let sheet = source.clone().unwrap_or_default();
    let context = Box::new(ItemContext {
        former_id,
        sheet,
        empty,
        unlinked,
        former_fields,
        written_dates,
        traits,
        exported,
        update_only,
        status,
        list: list.unwrap_or(0),
        first_source,
        namesakes,
        may_revise,
        ..query.context()
    });

    let name = content.get(if query.subject == Subject::Policies { "policy_id" } else { "title" });
    let name = name.and_then(Value::as_str).map(|name| name.chars().take(80).collect());
    let item = match query.subject {
        Subject::Policies => SourceItem::Policy(content),
        Subject::Events => {
            let modified = modified.and_then(|second| Timestamp::from_second(second).ok());
            let method = method.map(|method| method.to_ascii_uppercase());
            let incoming = Incoming { event: content.into(), method, modified };
            SourceItem::Event {
                incoming,
                former_uid,
                calendar: query.calendar.clone(),
                overwrite: query.overwrite,
            }
        }
    };

    let place = Message {
        source,
        line,
        item: name,
        reason: String::new(),
        code: None,
        path: None,
        advice: None,
        is_error: false,
    };
    let predictions = Predictions::default();
    (place, ItemImport { item: Arc::new(item), dry_run: false, predictions, context })
}

/// Adds the effects for which one item needs a confirmation to a report.
pub(super) fn note_unconfirmed(report: &mut Report, place: &Message, effects: Vec<Warning>) {
    for Warning { kind, text } in effects {
        report.unconfirmed.push(Message { reason: text, code: Some(kind), ..place.clone() });
    }
}

/// Adds one item's outcome to a report. `place` locates the item in the file.
pub(super) fn count(report: &mut Report, place: &Message, outcome: Outcome<ItemImported>) {
    let Outcome { answer: imported, effects, warnings, .. } = outcome;
    report.effects.append(effects);
    let item = match &imported.outcome {
        SourceOutcome::Missing { label, .. } => Some(label.chars().take(200).collect()),
        _ => place.item.clone(),
    };
    let message = |reason: String| Message { reason, item: item.clone(), ..place.clone() };

    // A policy's standing today, before and after the item.
    if let [Some(before), after] = imported.standings {
        let was_in_force = before == Standing::InForce;
        let is_in_force = after == Some(Standing::InForce);
        report.into_force += usize::from(!was_in_force && is_in_force);
        report.out_of_force += usize::from(was_in_force && !is_in_force);
    }
    report.former_keys.extend(imported.former_key);
    report.kept += usize::from(imported.kept_edits);
    for Warning { kind, text } in imported.warnings.into_iter().chain(warnings) {
        report.warnings.push(Message { code: Some(kind), ..message(text) });
    }

    match imported.outcome {
        SourceOutcome::Created => report.created += 1,
        // `updated` counts every item that already existed, and `changed` those of them that differ.
        SourceOutcome::Unchanged => report.updated += 1,
        SourceOutcome::Skipped => report.skipped += 1,
        SourceOutcome::Missing { is_canceled, is_pending, .. } => {
            report.pending_cancellations += usize::from(is_pending);
            report.canceled += usize::from(is_canceled);
            report.missing.push(message("no longer in the file".into()));
        }
        SourceOutcome::Changed(fields) => {
            report.updated += 1;
            report.changed += 1;
            report.changes.push(message(format!("changes {}", fields.join(", "))));
        }
    }
}
