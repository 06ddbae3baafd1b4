//! Handles `POST /v1/erasures/people`, which erases a person's data at every office.
//!
//! The operator gives a name, an address or a user's ID. The handler then:
//!
//! 1. Finds the person's names and addresses, and the events that mention them.
//! 2. Removes the person from those events and erases the events' history, in batches.
//! 3. Writes an erasure request to the log. This node cannot search other offices' private events, so each office carries
//!    out the request itself.
//! 4. Deletes the person's account, if they are a removed user of this office and no event had to be kept.
//!
//! The erasure's plan reports the events that were changed, and those that were kept with the person's data, for example
//! under a legal hold. A real erasure returns one too. A *dry run* returns the plan and changes nothing. A retry of a
//! finished erasure with the same `Idempotency-Key` erases nothing more.
//!
//! `docs/erasing.md` describes what is erased and what remains.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::account::Account;
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind, WarningLists};
use fasti_model::command::{
    ClaimKey, ErasePerson, EraseUser, ErasureView, IdempotencyKey, KeepReason,
    PERSON_EVENTS_AT_ONCE, PersonErasureView, RequestPersonErasure, UserErasurePlan, WriteOptions,
};
use fasti_model::lists::{ListErasures, PageRange};
use fasti_policy::Effects;
use fasti_query::PersonMatches;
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

/// The plan or result of erasing a person.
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
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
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

/// Returns the record for the audit log, which a failed request gets too, and the response.
pub(crate) async fn add(
    app: AppState,
    header: KeyHeader,
    JsonBody(request): JsonBody<ErasePersonBody>,
) -> (Extension<Did>, Result<EraseResponse, Problem>) {
    let action = if request.dry_run { "preview the erasure of a person" } else { "erase a person" };
    match erase(app, header, request).await {
        Ok((did, response)) => (did, Ok(response)),
        Err(problem) => {
            // The details of a 422 error can name the person, so they must stay out of the audit log.
            let is_invalid = problem.status() == StatusCode::UNPROCESSABLE_ENTITY;
            let reason =
                if is_invalid { "the request is invalid or ambiguous" } else { problem.detail() };
            (audit::attempted(action, reason), Err(problem))
        }
    }
}

/// Runs the steps in the module comment. Returns the record for the audit log, and the response.
async fn erase(
    app: AppState,
    header: KeyHeader,
    request: ErasePersonBody,
) -> Result<(Extension<Did>, EraseResponse), Problem> {
    let ErasePersonBody { person, void_approvals, dry_run } = request;

    // An erasure takes several transactions, so it derives two keys from the `Idempotency-Key` header. Both are `None` in a
    // dry run, or without the header.
    // - `start_key` is recorded before the first transaction. Reusing the header with another body then fails before
    //   anything is erased.
    // - `done_key` is recorded with the last. A retry that does not find it finishes the interrupted erasure.
    let start_key =
        if dry_run { None } else { header.salted_key(&json!([person, void_approvals])) };
    let done_key = start_key.map(|key| key.item(0));
    let replayed = is_recorded(&app, done_key).await?;

    let (found, PersonMatches { names, uids, other_records }) =
        search(&app, &person, replayed).await?;
    let Match { subject, user, account_addresses, mut warnings, .. } = found;
    warnings.extend(unsearched_names(&app, &names).await?);
    warnings.extend(subscription_warnings(&app).await?);

    let selector = Selector::new(&person, subject.account.as_ref(), account_addresses);
    let request = RequestPersonErasure::with_account(names.clone(), &selector.for_other_offices());
    request.check_size()?;

    // A batch without events is sent first. It checks the names and the office's role, even if no event matches. It is also
    // the template for the real batches, so a replay runs all of them as dry runs.
    let empty_batch = EraseUser {
        account: subject.account.clone(),
        erasure: ErasePerson {
            names: names.clone(),
            uids: BTreeSet::new(),
            void_approvals,
            dry_run: dry_run || replayed,
        },
    };
    let plan = app.handle.ask(empty_batch.clone()).await?;
    if let Some(key) = start_key {
        app.handle.ask(ClaimKey { key }).await?;
    }
    // Comparing with this list later identifies the erasures of history that the batches started.
    let earlier_erasures: BTreeSet<EntryHash> =
        list_erasures(&app).await?.iter().map(|erasure| erasure.by.entry).collect();

    let mut outcome = PersonOutcome {
        names: names.iter().cloned().collect(),
        plan,
        effects: Effects::default(),
        other_records,
        other_offices: Vec::new(),
        matched: user.as_ref().map(|user| user.label()),
        warnings,
        request: None,
        erasure: None,
        replayed,
    };
    erase_from_events(&app, &empty_batch, uids, dry_run, &mut outcome).await?;

    outcome.other_offices = other_offices(&app).await?;
    let coverage = coverage_warnings(&selector, &outcome);
    outcome.warnings.extend(coverage);

    // The key is recorded with the request, so that a replay sends no second one.
    if !dry_run {
        outcome.request = Some(app.handle.ask_once(request, done_key).await?);
    }

    let done = audit::did(audit_action(&outcome, &subject::for_audit(user.as_ref()), dry_run));
    if dry_run {
        return Ok((done, EraseResponse::Plan(Json(outcome))));
    }

    if !replayed {
        let mut erasures = list_erasures(&app).await?.into_iter();
        outcome.erasure = erasures.rfind(|erasure| !earlier_erasures.contains(&erasure.by.entry));

        // If events were kept, the erasure must be repeated later, and needs the account's addresses again. So a removed
        // user's account is deleted only after a complete erasure.
        let is_complete = outcome.plan.plan.kept.is_empty();
        if is_complete && let Some(user) = user.filter(|user| user.removed.is_some()) {
            app.people.forget(user).await?;
        }
    }
    Ok((done, EraseResponse::Started(Accepted(Json(outcome)))))
}

/// Whether this node has recorded the idempotency key. `false` without a key.
async fn is_recorded(app: &AppState, key: Option<IdempotencyKey>) -> Result<bool, Problem> {
    let Some(key) = key else { return Ok(false) };
    app.handle.read(move |reader| Ok(key.is_recorded(reader.disk())?)).await
}

async fn list_erasures(app: &AppState) -> Result<Vec<ErasureView>, Problem> {
    Ok(app.handle.page(ListErasures::new(PageRange::default())).await?.items)
}

/// Sends `empty_batch` with each batch of `uids`, and adds the plans, effects and warnings to `result`.
///
/// `dry_run` is the operator's flag. The flag inside `empty_batch` is also set in a replay.
async fn erase_from_events(
    app: &AppState,
    empty_batch: &EraseUser,
    uids: BTreeSet<String>,
    dry_run: bool,
    result: &mut PersonOutcome,
) -> Result<(), Problem> {
    for batch in Vec::from_iter(uids).chunks(PERSON_EVENTS_AT_ONCE) {
        let mut request = empty_batch.clone();
        request.erasure.uids = batch.iter().cloned().collect();
        let mut outcome = app.handle.write(request.clone(), WriteOptions::default()).await?;
        result.plan.merge(std::mem::take(&mut outcome.answer));

        if dry_run {
            // There are two kinds of dry run. The command's own flag only computes the plan, so it has no effects to
            // report. `Mode` runs the real erasure on a copy of the state, which yields them. If that erasure would be
            // refused, the plan is still returned.
            request.erasure.dry_run = false;
            let predicted = Mode { dry_run }.write(app, request, WriteOptions::default()).await;
            outcome = predicted.unwrap_or(outcome);
        }
        result.effects.append(outcome.effects);
        result.warnings.extend(outcome.warnings);
    }

    result.warnings.append(&mut result.plan.warnings);
    Ok(())
}

/// How the operator named the person, which decides whose account other offices erase.
struct Selector<'a> {
    /// A name, an address or a user's ID.
    person: &'a str,
    /// Whether `person` is neither an address nor an ID.
    is_name: bool,
    /// The addresses that identify the person's account at any office. Empty if the search found none.
    account_addresses: Vec<String>,
}

impl<'a> Selector<'a> {
    fn new(person: &'a str, account: Option<&Account>, account_addresses: Vec<String>) -> Self {
        let is_id = account.is_some_and(|account| account.id().to_string() == person.trim());
        Self { person, is_name: !is_id && !person.contains('@'), account_addresses }
    }

    /// The addresses whose accounts other offices erase. Empty if the operator gave a name: this office cannot know
    /// everyone who has that name, so it could select another person's account.
    fn selected_addresses(&self) -> &[String] {
        if self.is_name { &[] } else { &self.account_addresses }
    }

    /// The terms by which the request identifies the person's account: the selected addresses, and `person` itself unless
    /// it contains `@` (an address) or `:` (a system or a token).
    ///
    /// A name erases no account. It only lets an office count that user's appointments, and report them as still naming the
    /// person.
    fn for_other_offices(&self) -> Vec<String> {
        let mut selected = self.selected_addresses().to_vec();
        if !self.person.contains(['@', ':']) {
            selected.push(self.person.trim().to_owned());
        }
        selected
    }
}

/// Warns of the data that the erasure misses, and of the data that it destroys beyond its plan.
fn coverage_warnings(selector: &Selector<'_>, outcome: &PersonOutcome) -> Vec<Warning> {
    let kept = &outcome.plan.plan.kept;
    let has_other_offices = !outcome.other_offices.is_empty();
    let mut warnings = Vec::new();

    if !kept.is_empty()
        && !selector.person.contains('@')
        && let Some(address) = selector.account_addresses.first()
    {
        warnings.push(Warning::new(WarningKind::Coverage, format!("repeat the erasure with {address} too, because a display name no longer leads to an erased address")));
    }
    if kept.contains_key(&KeepReason::Private) {
        warnings.push(Warning::new(WarningKind::Coverage, "another office may destroy its private events in this plan, unless it finds them in a held calendar; repeat the erasure after the hold to erase their shared history"));
    }

    if selector.is_name && outcome.matched.is_none() {
        warnings.push(Warning::new(WarningKind::Coverage, "this name matches no user here, so no user's own appointments are covered; to finish a user's earlier erasure, give their address or ID (fasti user removed)"));
    }
    if selector.is_name && has_other_offices {
        warnings.push(Warning::new(WarningKind::Coverage, "a name erases no account or private appointment at another office; that requires an address"));
    }

    let addresses = selector.selected_addresses();
    if has_other_offices && !addresses.is_empty() {
        warnings.push(Warning::new(WarningKind::Coverage, format!(
            "if a user at another office has the address {}, that office destroys their private appointments, which this plan cannot list",
            addresses.join(" or ")
        )));
    }
    warnings
}

/// Describes the request for the audit log, which must not keep an erased name. `whom` is " (user ID ...)" for a user of
/// this office, and otherwise empty.
fn audit_action(outcome: &PersonOutcome, whom: &str, dry_run: bool) -> String {
    let mut action = if dry_run {
        format!("previewed the erasure of a person{whom}")
    } else if outcome.replayed {
        "retried a completed erasure of a person".to_owned()
    } else {
        let mut action = describe(&outcome.plan, whom);
        if let Some(request) = &outcome.request {
            action.push_str(&format!("; sent request {:?} to all offices", request.by.entry));
        }
        action
    };

    let private = outcome.plan.private_examples();
    if !private.is_empty() {
        action.push_str(&format!("; listed private events {private:?}"));
    }
    action
}

/// Returns who `person` is, and where this node's data mentions them.
///
/// A name that can mean several users at other offices is an error, unless `is_retry` says that this is a replay.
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
    let mut index = app.handle.records_index().await;
    let search =
        app.handle.read(move |reader| Ok::<_, Problem>(reader.find_person(&mut index, &subject)?));
    Ok((found, search.await?))
}

/// A warning that lists the other display names which events use with the person's addresses. `None` if there are none.
///
/// The erasure does not search for those names, because another person may have the same name.
async fn unsearched_names(
    app: &AppState,
    searched: &BTreeSet<String>,
) -> Result<Option<Warning>, Problem> {
    let addresses = searched.iter().filter(|name| name.contains('@')).cloned().collect();
    let names = subject::known_as(app, addresses).await?;
    let others: Vec<String> = names.difference(searched).map(|name| format!("{name:?}")).collect();
    Ok((!others.is_empty()).then(|| {
        Warning::new(WarningKind::Coverage, format!("events also call this person {}; to find that name in the text of other events, erase by that name too", others.join(" and ")))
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
