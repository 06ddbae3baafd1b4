//! Erases a person at every office.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_core::CommandError;
use fasti_core::command::{
    ClaimKey, ErasePerson, EraseUser, ErasurePlan, ErasureView, Once, PERSON_EVENTS_AT_ONCE,
    PersonErasureView, RequestPersonErasure, StatusWithoutConflicts,
};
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
use crate::v1::idempotency::KeyHeader;
use crate::v1::records::{check_person, other_offices};
use crate::v1::subject::{self, Match};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ErasePersonBody {
    /// A full name, an email address or a user's ID.
    #[schemars(length(min = 2))]
    person: String,
    /// The UIDs of events that may lose their approvals. Other events with approvals are kept.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    void_approvals: BTreeSet<String>,
    /// Return the plan and change nothing.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonOutcome {
    /// The name and addresses that were searched for.
    names: Vec<String>,
    plan: ErasurePlan,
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
         those events, and asks every office to do the same in its private events. A user's own private appointments are erased entirely. Repeating the request is safe.",
    )
    .outcomes(&[(200, "The plan of a dry run."), (202, "The result at this office.")]).errors(&[422]);

pub(crate) async fn add(
    app: AppState,
    header: KeyHeader,
    JsonBody(request): JsonBody<ErasePersonBody>,
) -> Result<(Extension<Did>, EraseResponse), Problem> {
    let ErasePersonBody { person, void_approvals, dry_run } = request;
    check_person(&person)?;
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
    let Match { subject, user, warnings } = subject::find(&app, &person).await?;
    let account = subject.account.clone();
    let search = app.handle.read(move |reader| Ok::<_, Problem>(reader.find_person(&subject)?));
    let PersonMatches { names, uids, other_records } = search.await?;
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
    for uids in uids.chunks(PERSON_EVENTS_AT_ONCE) {
        plan.merge(app.handle.ask(batch(uids)).await?);
    }
    let (offices, active) =
        (other_offices(&app).await?, app.handle.ask(StatusWithoutConflicts).await?.level.active);
    let mut action = format!("erased a person from {} events", plan.erased.count);
    let mut outcome = PersonOutcome {
        names: names.iter().cloned().collect(),
        plan,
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
        let request =
            app.handle.ask(Once { key: done, request: RequestPersonErasure { names } }).await?;
        action.push_str(&format!(" and sent request {:?} to all offices", request.by.entry));
        outcome.request = Some(request);
    }
    if dry_run {
        return Ok((
            audit::did("previewed the erasure of a person"),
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
            user.filter(|user| user.removed.is_some() && outcome.plan.kept.is_empty())
        {
            app.people.change(move |people| people.forget(&user.account)).await?;
        }
    }
    Ok((audit::did(action), EraseResponse::Started(Accepted(Json(outcome)))))
}
