//! `sync-collection` (RFC 6578): a calendar's changes since a sync token.
//!
//! The node numbers its changes, and a [`SyncToken`] holds the last number that a client has. A client without a token first
//! gets a list of all events. Either response can be truncated at the client's limit, with a token that continues it.

use std::collections::VecDeque;

use axum::http::StatusCode;
use axum::response::Response;
use fasti_base::disk::DiskError;
use fasti_query::News;

use super::multistatus::Multistatus;
use super::path::DavPath;
use super::request::{Context, Refusal};
use super::token::SyncToken;
use super::view::View;
use super::xml::{DAV, Element, Name};
use crate::client::Rest;
use crate::listing::Listing;

/// The number of changes that are read at a time.
const PAGE: usize = 1000;

pub(crate) async fn answer(
    context: &Context,
    calendar: String,
    body: &Element,
) -> Result<Response, Refusal> {
    let limit = read_limit(body)?;
    check_level(body)?;
    let names = context.names_in(body)?;

    let id = calendar.clone();
    let now = context.read(move |view| Ok(SyncToken::now(view.reader, &id)?)).await?;
    let sent = body.child(DAV, "sync-token").map(Element::text).unwrap_or_default();
    let token = match sent.trim() {
        "" => SyncToken { after: Some(String::new()), ..now.clone() },
        text => SyncToken::parse(text).filter(|token| token.is_good(&now)).ok_or_else(|| {
            let detail = "invalid or expired sync token; repeat the request without one";
            Refusal::forbidden("d:valid-sync-token", detail)
        })?,
    };

    let results = Results { calendar, names, limit, count: 0 };
    match token.after.clone() {
        Some(after) => list_events(context, results, token, after).await,
        None => list_changes(context, results, token, now).await,
    }
}

fn read_limit(body: &Element) -> Result<usize, Refusal> {
    let Some(nresults) = body.child(DAV, "limit").and_then(|limit| limit.child(DAV, "nresults"))
    else {
        return Ok(usize::MAX);
    };
    match nresults.text().trim().parse() {
        Ok(0) | Err(_) => Err(Refusal::malformed("nresults must be a positive number")),
        Ok(limit) => Ok(limit),
    }
}

/// Both levels mean the same, because a calendar contains no collections.
fn check_level(body: &Element) -> Result<(), Refusal> {
    let level = body.child(DAV, "sync-level").map(Element::text);
    match level.as_deref().map(str::trim) {
        None | Some("1" | "infinite") => Ok(()),
        Some(_) => Err(Refusal::malformed("sync-level must be 1 or infinite")),
    }
}

/// Writes and counts the results of one response.
struct Results {
    calendar: String,
    /// The requested properties.
    names: Vec<Name>,
    limit: usize,
    count: usize,
}

impl Results {
    fn add(
        &mut self,
        view: &View<'_>,
        answer: &mut Multistatus,
        news: News,
    ) -> Result<(), DiskError> {
        self.count += 1;
        match news {
            News::Changed(head) => {
                if let Some(event) = view.listed(self.calendar.clone(), head, Some(&self.names))? {
                    view.write_properties(answer, &event, &self.names);
                }
            }
            News::Departed(name) => {
                let href = DavPath::Object(self.calendar.clone(), name).href();
                answer.status(&href, StatusCode::NOT_FOUND, None);
            }
        }
        Ok(())
    }

    /// Ends a response that has reached its limit while more results remain.
    fn truncate(&self, answer: &mut Multistatus, token: &SyncToken) -> Rest {
        let href = DavPath::Calendar(self.calendar.clone()).href();
        let cause = Some("d:number-of-matches-within-limits");
        answer.status(&href, StatusCode::INSUFFICIENT_STORAGE, cause);
        finish(answer, token)
    }
}

/// Ends a response with the token for the client's next request.
fn finish(answer: &mut Multistatus, token: &SyncToken) -> Rest {
    answer.sync_token(&token.to_string());
    Rest::Nothing
}

/// The initial sync: lists the events whose names follow `after`. A change during the listing has a higher number than the
/// token, so the next sync reports it.
async fn list_events(
    context: &Context,
    mut results: Results,
    mut token: SyncToken,
    after: String,
) -> Result<Response, Refusal> {
    let mut events = Listing::new([results.calendar.clone()], after);
    context
        .stream(move |view, answer| {
            let Some((_, head)) = events.next(view.reader)? else {
                token.after = None;
                return Ok(finish(answer, &token));
            };
            if results.count == results.limit {
                return Ok(results.truncate(answer, &token));
            }

            token.after = Some(head.name.clone());
            results.add(view, answer, News::Changed(head))?;
            Ok(Rest::More)
        })
        .await
}

/// Lists the changes between `token` and `now`.
async fn list_changes(
    context: &Context,
    mut results: Results,
    mut token: SyncToken,
    now: SyncToken,
) -> Result<Response, Refusal> {
    let mut page = VecDeque::new();
    let mut read_until = token.number;
    context
        .stream(move |view, answer| {
            let Some((number, news)) = page.pop_front() else {
                if read_until == now.number {
                    return Ok(finish(answer, &now));
                }
                let (changes, complete_until) =
                    view.reader.news(&results.calendar, read_until, now.number, PAGE)?;
                page = changes.into();
                read_until = complete_until;
                return Ok(Rest::More);
            };

            // Results with the same number stay together, even beyond the limit, because no token can point between them.
            if results.count >= results.limit && number != token.number {
                return Ok(results.truncate(answer, &token));
            }
            token.number = number;
            results.add(view, answer, news)?;
            Ok(Rest::More)
        })
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_read_as_they_are_written() {
        for token in [
            SyncToken { numbering: 7, number: 3, after: None },
            SyncToken { numbering: u64::MAX, number: 9, after: Some("ü-1.ics".into()) },
        ] {
            assert_eq!(SyncToken::parse(&token.to_string()), Some(token));
        }
        for bad in
            ["", "data:,", "data:,7", "data:,7-1-2", "data:,7-2-61-61", "http://x/7-1", "data:,x-1"]
        {
            assert_eq!(SyncToken::parse(bad), None, "{bad}");
        }
    }
}
