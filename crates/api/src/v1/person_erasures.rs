//! Erases a person at every office.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_core::CommandError;
use fasti_core::command::{
    ClaimKey, DescribeNode, ErasePerson, EraseUser, ErasureView, KeepReason, Once,
    PERSON_EVENTS_AT_ONCE, PersonErasureView, RequestPersonErasure, UserErasurePlan, WithEffects,
};
use fasti_core::policy::Effects;
use fasti_core::query::{ListErasures, PageRange};
use fasti_core::reader::PersonMatches;
use fasti_core::retention::cleanup::PERSON_ERASURE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::guard::audit::{self, Did};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{Accepted, responses};
use crate::state::AppState;
use crate::v1::effects::Mode;
use crate::v1::erasures::subscription_warnings;
use crate::v1::idempotency::KeyHeader;
use crate::v1::records::{check_person, other_offices};
use crate::v1::subject::{self, Match};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ErasePersonBody {
    /// A full name, an email address or a user's ID. Erasing an account at another office requires an address.
    #[schemars(length(min = 2))]
    pub(super) person: String,
    /// The UIDs of events that may lose their approvals. Other events with approvals are kept.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub(super) void_approvals: BTreeSet<String>,
    /// Return the plan and change nothing.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonOutcome {
    /// The name and addresses that were searched for.
    names: Vec<String>,
    plan: UserErasurePlan,
    #[serde(flatten)]
    effects: Effects,
    /// The number of records that cannot be erased, such as bookings.
    other_records: u64,
    /// The offices whose private events this node cannot search.
    other_offices: Vec<String>,
    /// Describes the user of this office whom `person` matched, if any.
    matched: Option<String>,
    /// Messages to show to the operator.
    warnings: Vec<String>,
    /// Why the other offices cannot be asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    not_requested: Option<String>,
    /// The request to the other offices.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PersonErasureView")]
    request: Option<PersonErasureView>,
    /// The last erasure of event history that this request started.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ErasureView")]
    erasure: Option<ErasureView>,
    /// An earlier request with this `Idempotency-Key` succeeded. Nothing was changed, and `plan` is that of a dry run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    replayed: bool,
}

responses! {
    pub(crate) enum EraseResponse {
        Plan(Json<PersonOutcome>),
        Started(Accepted<Json<PersonOutcome>>),
    }
}

pub(crate) const ADD: Doc = Doc::new("erasePerson", "Erase a person at every office")
    .details(
        "Requires an admin's node. Removes the person from participants and preserved iCalendar lines, erases the history of \
         those events, and asks every office to do the same in its private events. A user's own private appointments are destroyed at their office. Repeating the request is safe.",
    )
    .outcomes(&[(200, "A dry run's summary. `POST /v1/erasures/people/plan` lists every event."), (202, "The result at this office.")]).errors(&[422]);

pub(crate) async fn add(
    app: AppState,
    header: KeyHeader,
    JsonBody(request): JsonBody<ErasePersonBody>,
) -> (Extension<Did>, Result<EraseResponse, Problem>) {
    let action = if request.dry_run { "preview the erasure of a person" } else { "erase a person" };
    match erase(app, header, request).await {
        Ok((did, response)) => (did, Ok(response)),
        Err(problem) => {
            // The details of these errors can name the person.
            let is_invalid = problem.status() == StatusCode::UNPROCESSABLE_ENTITY;
            let reason =
                if is_invalid { "the request is invalid or ambiguous" } else { problem.detail() };
            (audit::attempted(action, reason), Err(problem))
        }
    }
}

async fn erase(
    app: AppState,
    header: KeyHeader,
    request: ErasePersonBody,
) -> Result<(Extension<Did>, EraseResponse), Problem> {
    let ErasePersonBody { person, void_approvals, dry_run } = request;
    // An erasure takes several transactions. `key` is recorded before the first, which rejects its
    // reuse in time, and `done` with the last, so that a retry finishes an interrupted erasure.
    let key = header.salted_key(&json!([person, void_approvals])).filter(|_| !dry_run);
    let done = key.map(|key| key.item(0));
    let replayed = match done {
        Some(done) => {
            app.handle
                .read(move |reader| Ok::<_, Problem>(done.is_recorded(reader.disk())?))
                .await?
        }
        None => false,
    };
    let (found, PersonMatches { names, uids, other_records }) =
        search(&app, &person, replayed).await?;
    let Match { subject, user, mut account_addresses, mut warnings, .. } = found;
    let account = subject.account;
    warnings.extend(unsearched_names(&app, &names).await?);
    warnings.extend(subscription_warnings(&app).await?);
    let batch = |uids: &[String]| EraseUser {
        account: account.clone(),
        erasure: ErasePerson {
            names: names.clone(),
            uids: uids.iter().cloned().collect(),
            void_approvals: void_approvals.clone(),
            dry_run: dry_run || replayed,
        },
    };
    // The empty batch checks the names and the office's role, even if nothing matches.
    let mut plan = app.handle.ask(batch(&[])).await?;
    if let Some(key) = key {
        app.handle.ask(ClaimKey { key }).await?;
    }
    let earlier = app.handle.page(ListErasures::new(PageRange::default())).await?.items;
    let earlier: BTreeSet<_> = earlier.iter().map(|erasure| erasure.by.entry).collect();
    let uids: Vec<String> = uids.into_iter().collect();
    let mut effects = Effects::default();
    for uids in uids.chunks(PERSON_EVENTS_AT_ONCE) {
        let mut request = batch(uids);
        let mut outcome = app.handle.ask(WithEffects(request.clone())).await?;
        plan.merge(std::mem::take(&mut outcome.answer));
        if dry_run {
            // A plan writes nothing, so it has no effects. It stays available while the erasure itself would be refused.
            request.erasure.dry_run = false;
            outcome = Mode { dry_run }.write(&app, request).await.unwrap_or(outcome);
        }
        effects.append(outcome.effects);
        warnings.extend(outcome.warnings);
    }
    warnings.append(&mut plan.warnings);
    let (offices, active) =
        (other_offices(&app).await?, app.handle.ask(DescribeNode).await?.level.active);
    let whom = subject::for_audit(user.as_ref());
    let mut action = describe(&plan, &whom);
    let listed = match &plan.private_examples()[..] {
        [] => String::new(),
        uids => format!("; listed private events {uids:?}"),
    };
    if let Some(address) =
        account_addresses.first().filter(|_| !plan.plan.kept.is_empty() && !person.contains('@'))
    {
        warnings.push(format!("repeat the erasure with {address} too, because a display name no longer leads to an erased address"));
    }
    if plan.plan.kept.contains_key(&KeepReason::Private) {
        warnings.push("another office may destroy its private events in this plan, unless it finds them in a held calendar; repeat the erasure after the hold to erase their shared history".into());
    }
    let is_id = account.as_ref().is_some_and(|account| account.id().to_string() == person.trim());
    if !is_id && !person.contains('@') {
        // This office cannot know everyone who has the name, so it selects no account elsewhere.
        account_addresses.clear();
        if user.is_none() {
            warnings.push("this name matches no user here, so no user's own appointments are covered; to finish a user's earlier erasure, give their address or ID (fasti user removed)".into());
        }
        if !offices.is_empty() {
            warnings.push("a name erases no account or private appointment at another office; that requires an address".into());
        }
    }
    if !offices.is_empty() && !account_addresses.is_empty() && active >= PERSON_ERASURE.level {
        warnings.push(format!(
            "if a user at another office has the address {}, that office destroys their private appointments, which this plan cannot list",
            account_addresses.join(" or ")
        ));
    }
    let mut outcome = PersonOutcome {
        names: names.iter().cloned().collect(),
        plan,
        effects,
        other_records,
        other_offices: offices,
        matched: user.as_ref().map(|user| user.label()),
        warnings,
        not_requested: None,
        request: None,
        erasure: None,
        replayed,
    };
    if active < PERSON_ERASURE.level {
        let refusal = CommandError::FeatureInactive { feature: PERSON_ERASURE, active };
        outcome.not_requested = Some(refusal.to_string());
        if let Some(key) = done {
            app.handle.ask(ClaimKey { key }).await?;
        }
    } else if !dry_run {
        // A name selects no account, but lets an office count the appointments of a user who has none.
        account_addresses.extend((!person.contains(['@', ':'])).then(|| person.trim().to_owned()));
        let request = RequestPersonErasure::with_account(names, &account_addresses);
        let request = app.handle.ask(Once { key: done, request }).await?;
        action.push_str(&format!("; sent request {:?} to all offices", request.by.entry));
        outcome.request = Some(request);
    }
    if dry_run {
        return Ok((
            audit::did(format!("previewed the erasure of a person{whom}{listed}")),
            EraseResponse::Plan(Json(outcome)),
        ));
    }
    if replayed {
        action = "retried a completed erasure of a person".into();
    } else {
        let mut erasures =
            app.handle.page(ListErasures::new(PageRange::default())).await?.items.into_iter();
        outcome.erasure = erasures.rfind(|erasure| !earlier.contains(&erasure.by.entry));
        // An incomplete erasure is repeated later, and needs the addresses again.
        if let Some(user) =
            user.filter(|user| user.removed.is_some() && outcome.plan.plan.kept.is_empty())
        {
            app.people.forget(user.account).await?;
        }
    }
    Ok((audit::did(format!("{action}{listed}")), EraseResponse::Started(Accepted(Json(outcome)))))
}

/// Identifies the person and finds their events. The retry of a finished erasure accepts an ambiguous name.
pub(super) async fn search(
    app: &AppState,
    person: &str,
    is_retry: bool,
) -> Result<(Match, PersonMatches), Problem> {
    check_person(person)?;
    let found = subject::find(app, person).await?;
    if found.remote_users.len() > 1 && !is_retry {
        return Err(Problem::unprocessable(format!(
            "person: {person:?} can mean several users at other offices; erase by address instead, such as {}",
            found.remote_users.join(" or ")
        )));
    }
    let subject = found.subject.clone();
    let search = app.handle.read(move |reader| Ok::<_, Problem>(reader.find_person(&subject)?));
    Ok((found, search.await?))
}

/// Warns of the person's other display names, which may also be a namesake's.
async fn unsearched_names(
    app: &AppState,
    searched: &BTreeSet<String>,
) -> Result<Option<String>, Problem> {
    let addresses = searched.iter().filter(|name| name.contains('@')).cloned().collect();
    let names = subject::known_as(app, addresses).await?;
    let others: Vec<String> = names.difference(searched).map(|name| format!("{name:?}")).collect();
    Ok((!others.is_empty()).then(|| {
        format!("events also call this person {}; to find that name in the text of other events, erase by that name too", others.join(" and "))
    }))
}

/// The result for the audit log, without names.
fn describe(result: &UserErasurePlan, whom: &str) -> String {
    let mut text = format!(
        "erased a person{whom} from {} events and destroyed {} private appointments",
        result.edited.count, result.destroyed.count
    );
    for (reason, sample) in &result.plan.kept {
        text.push_str(&if *reason == KeepReason::Private {
            format!("; left {} for other offices to decide", sample.count)
        } else {
            format!("; kept {} for the reason {}", sample.count, json!(reason))
        });
    }
    text
}
