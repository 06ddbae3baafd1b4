//! The scheduling outbox's free/busy lookup, as a JSON route.

use axum::http::{HeaderMap, StatusCode};
use axum::{Extension, Json};
use fasti_events::address;
use fasti_replication::bodies::resource::SPAN_MAX;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::busy::Busy;
use super::outbox::{ATTENDEES_MAX, attendees, of_people};
use super::request::{Context, Refusal};
use crate::guard::auth::Caller;
use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FreeBusyQuery {
    /// Up to 100 comma-separated addresses.
    #[schemars(example = &"ann@denver.fasti.invalid")]
    addresses: String,
    /// The start of the range (RFC 3339).
    #[schemars(example = &"2024-04-01T00:00:00Z")]
    from: String,
    /// The end of the range (RFC 3339), at most a year later.
    #[schemars(example = &"2024-04-02T00:00:00Z")]
    to: String,
    /// Ignore the meeting with this UID, to reschedule it.
    except: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FreeBusy {
    /// Addresses that belong to no user are left out.
    people: Vec<PersonBusy>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonBusy {
    address: String,
    /// Sorted by start. Periods can overlap.
    busy: Vec<BusyPeriod>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct BusyPeriod {
    /// RFC 3339.
    start: String,
    /// RFC 3339.
    end: String,
    tentative: bool,
}

pub(crate) const FREE_BUSY: Doc =
    Doc::new("readFreeBusy", "Get the busy times of users at any office")
        .details(
            "Counts each user's own appointments and the meetings that they have not declined.",
        )
        .errors(&[422]);

pub(crate) async fn free_busy(
    app: AppState,
    Extension(caller): Extension<Caller>,
    Query(FreeBusyQuery { addresses, from, to, except }): Query<FreeBusyQuery>,
) -> Result<Json<FreeBusy>, Problem> {
    let range = parse_time("from", &from)?..parse_time("to", &to)?;
    if !(1..=SPAN_MAX).contains(&(range.end.as_second() - range.start.as_second())) {
        return Err(Problem::malformed("to must be after from, by at most a year"));
    }
    let addresses: Vec<String> = addresses.split(',').map(address::in_uri).collect();
    if addresses.len() > ATTENDEES_MAX {
        return Err(Problem::malformed(format!("give at most {ATTENDEES_MAX} addresses")));
    }

    let context = Context::new(&app, &caller, &HeaderMap::new());
    let users = attendees(&context, &addresses, &range).await?;
    let found =
        context.read(move |view| of_people(view, &addresses, &users, &range, except.as_deref()));
    let found = found.await.map_err(|refusal| match refusal {
        Refusal::Problem(problem) => problem,
        Refusal::Dav(_) => {
            let detail = "this range has too many events; ask for a shorter one";
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail)
        }
    })?;

    let people =
        found.into_iter().map(|(address, busy)| PersonBusy { address, busy: periods(busy) });
    Ok(Json(FreeBusy { people: people.collect() }))
}

fn parse_time(name: &str, text: &str) -> Result<Timestamp, Problem> {
    text.parse().map_err(|_| {
        Problem::malformed(format!(
            "{name} must be a time such as 2024-04-01T09:00:00Z, not {text:?}"
        ))
    })
}

fn periods(mut busy: Vec<Busy>) -> Vec<BusyPeriod> {
    busy.sort_by_key(|period| period.start);
    let period = |Busy { is_tentative, start, end }| BusyPeriod {
        start: start.to_string(),
        end: end.to_string(),
        tentative: is_tentative,
    };
    busy.into_iter().map(period).collect()
}
