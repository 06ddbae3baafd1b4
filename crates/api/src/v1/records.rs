//! Lists the records about a person, for legal access requests.

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningLists};
use fasti_calendar::Zone;
use fasti_model::command::{Members, RecordView};
use fasti_model::lists::Page;
use fasti_query::RECORDS_MAX;
use fasti_replication::statement::Role;
use jiff::ToSpan as _;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::guard::audit::{self, Did};
use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::subject::{self, Match};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecordsQuery {
    /// A name, an email address or a user's ID.
    #[schemars(length(min = 2))]
    person: String,
    /// Only records written on or after this day at the office.
    #[schemars(extend("format" = "date"))]
    from: Option<String>,
    /// Only records written on or before this day at the office.
    #[schemars(extend("format" = "date"))]
    to: Option<String>,
    /// The maximum number of records.
    #[schemars(range(min = 1, max = RECORDS_MAX), extend("default" = RECORDS_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// A page of the records about a person.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonRecords {
    /// Oldest first within a page. Pages follow the order of arrival at this node.
    records: Vec<RecordView>,
    /// Whether records were omitted.
    more: bool,
    /// The offices whose private events this node cannot search.
    other_offices: Vec<String>,
    /// Describes the user of this office whom `person` matched, if any.
    matched: Option<String>,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
    #[serde(flatten)]
    next: Next,
}

fn day(text: Option<String>) -> Result<Option<Date>, Problem> {
    let day = text.map(|text| text.parse()).transpose();
    day.map_err(|_| Problem::malformed("from and to must be dates such as 2024-04-01"))
}

/// The start of a day, in Unix milliseconds.
fn begin(zone: &Zone, day: Date) -> i64 {
    zone.to_timestamp(day.at(0, 0, 0, 0)).map_or(i64::MAX, |at| at.as_millisecond())
}

pub(super) fn check_person(person: &str) -> Result<(), CommandError> {
    if person.trim().len() < 2 {
        let problem = "expected a name or an email address".into();
        return Err(CommandError::Invalid { path: "person".into(), problem });
    }
    Ok(())
}

/// The names of the offices whose private events this node cannot search.
pub(super) async fn other_offices(app: &AppState) -> Result<Vec<String>, CommandError> {
    let members = app.handle.ask(Members).await?.into_iter();
    let others = members.filter(|member| !member.this && member.roles != [Role::Auditor]);
    let mut names: Vec<String> = others.map(|member| member.name).collect();
    names.sort();
    Ok(names)
}

pub(crate) const READ: Doc = Doc::new("recordsOfPerson", "Export the records about a person")
    .details(
        "For subject access requests. Returns the records that mention the person or that the person wrote, with other known \
         names and email addresses redacted. The first request after a start or an erasure reads the whole log.",
    )
    .errors(&[422]);

pub(crate) async fn read(
    app: AppState,
    Query(RecordsQuery { person, from, to, limit, after }): Query<RecordsQuery>,
) -> Result<(Extension<Did>, Json<PersonRecords>), Problem> {
    check_person(&person)?;
    let from = day(from)?.map_or(i64::MIN, |day| begin(&app.zone, day));
    let to = day(to)?.map_or(i64::MAX, |day| begin(&app.zone, day.saturating_add(1.day())) - 1);
    let paging = Paging::new(limit, after);
    let limit = paging.limit(RECORDS_MAX)?.unwrap_or(RECORDS_MAX);
    let skip: usize = paging.position()?.unwrap_or_default();

    let Match { subject, user, warnings, .. } = subject::find(&app, &person).await?;
    let mut action = format!("exported a person's data{}", subject::for_audit(user.as_ref()));
    let matched = user.map(|user| user.label());

    // Locked before the snapshot is taken, so that the index never moves backward.
    let mut index = app.handle.records_index().await;
    let found = app.handle.read(move |reader| {
        Ok::<_, Problem>(reader.records(&mut index, &subject, &(from..=to), skip, limit)?)
    });
    let Page { items: records, next } = found.await?;
    let more = next.is_some();
    let next = Next::at(next);
    let offices = other_offices(&app).await?;

    let private = records.iter().filter(|record| record.said["private"] == true);
    let private: Vec<String> = private.filter_map(|record| record.event.clone()).collect();
    if !private.is_empty() {
        action.push_str(&format!("; read private events {}", audit::uids(&private)));
    }
    let done = audit::did(action);
    Ok((
        done,
        Json(PersonRecords { records, more, other_offices: offices, matched, warnings, next }),
    ))
}
