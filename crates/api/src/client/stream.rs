//! Streams responses of any length, such as all events of a calendar.
//!
//! A response is produced in *pieces*, each only when the client is ready for it. Each piece has its own snapshot, so a slow
//! receiver holds no thread, snapshot or backlog. Only the caller's *state*, such as a cursor, passes from piece to piece.
//!
//! [`Client::stream`] is the general form. [`Client::stream_text`] and [`Client::stream_policies`] are built on it.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use fasti_base::disk::{Disk, DiskError};
use fasti_base::error::CommandError;
use fasti_model::command::{ReadPlan, ReadScope};
use fasti_model::lists::Page;
use fasti_query::Reader;
use futures::stream::{self, StreamExt as _};
use serde::Serialize;

use super::Client;
use crate::readers::Pool;

/// The size at which a piece is sent.
pub(crate) const PIECE_BYTES: usize = 64 * 1024;

/// The time after which a piece is sent, so that other reads get their turn.
pub(crate) const PIECE_TIME: Duration = Duration::from_millis(50);

/// Whether a response continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rest {
    More,
    Nothing,
}

impl Client {
    /// Streams the text that repeated calls of `add` write.
    pub(crate) async fn stream_text<F>(&self, add: F) -> Result<Body, CommandError>
    where
        F: FnMut(Reader<'_>, &mut String) -> Result<Rest, DiskError> + Send + 'static,
    {
        // The state is `add` itself, which has its own cursor.
        let piece = |client: Self, add: F| async move {
            client.read(move |reader| text_piece(reader, add)).await
        };
        self.stream(add, piece).await
    }

    /// Streams a JSON object with one item per policy. `read` returns a batch of JSON texts, and the object with an empty
    /// `policies`. Only the first batch's object is used. A range is read in `pool`.
    ///
    /// For the object `{"today":"…","policies":[]}` and the batches `A, B` and `C`, the two pieces are
    /// `{"today":"…","policies":[A,B` and `,C]}`.
    pub(crate) async fn stream_policies<F, O: Serialize>(
        &self,
        pool: &Pool,
        scope: ReadScope,
        read: F,
    ) -> Result<Body, CommandError>
    where
        F: FnMut(&ReadPlan, &Arc<dyn Disk>) -> Result<(Page<String>, O), CommandError>
            + Send
            + 'static,
    {
        let piece = |client: Self, (mut list, mut read): (JsonList, F)| async move {
            let pool = list.pool.clone();
            let reading = client.read_planned_in(&pool, list.scope.clone(), move |plan, disk| {
                let (batch, object) = read(plan, disk)?;
                let (text, rest) = list.piece(batch, &object).map_err(unwritable)?;
                let next_state = (rest == Rest::More).then_some((list, read));
                Ok((text, next_state))
            });
            reading.await
        };
        let list = JsonList { pool: pool.clone(), scope, tail: None, separator: "" };
        self.stream((list, read), piece).await
    }

    /// Streams text in pieces. `piece` returns a piece's text, and the state for the next one if there is more.
    ///
    /// An error in the first piece is returned. A later one aborts the response, so that it cannot pass as complete.
    pub(crate) async fn stream<S: Send + 'static, P>(
        &self,
        state: S,
        piece: impl Fn(Self, S) -> P + Send + 'static,
    ) -> Result<Body, CommandError>
    where
        P: Future<Output = Result<(String, Option<S>), CommandError>> + Send + 'static,
    {
        let client = self.clone();
        let first = piece(self.clone(), state);
        let (first, state) = first.await?;
        // A response of one piece needs no stream.
        if state.is_none() {
            return Ok(first.into());
        }

        let later = stream::try_unfold(state, move |state: Option<S>| {
            let next = state.map(|state| piece(client.clone(), state));
            async move {
                let Some(next) = next else { return Ok(None) };
                next.await.map(Some).map_err(io::Error::other)
            }
        });
        Ok(Body::from_stream(stream::iter([Ok(first)]).chain(later)))
    }
}

/// Calls `add` until a piece is full or its time is up. Returns the text, and `add` again if there is more.
fn text_piece<F>(reader: Reader<'_>, mut add: F) -> Result<(String, Option<F>), CommandError>
where
    F: FnMut(Reader<'_>, &mut String) -> Result<Rest, DiskError>,
{
    let began = Instant::now();
    let mut text = String::new();
    while text.len() < PIECE_BYTES && began.elapsed() < PIECE_TIME {
        if add(reader, &mut text)? == Rest::Nothing {
            return Ok((text, None));
        }
    }
    Ok((text, Some(add)))
}

/// A batch for [`Client::stream_policies`].
pub(crate) fn json_page(
    items: &[impl Serialize],
    next: Option<String>,
) -> Result<Page<String>, CommandError> {
    let texts: Result<_, _> = items.iter().map(serde_json::to_string).collect();
    Ok(Page { items: texts.map_err(unwritable)?, next })
}

pub(crate) fn unwritable(error: serde_json::Error) -> CommandError {
    CommandError::Unavailable(format!("it cannot write JSON: {error}"))
}

/// Joins batches into one JSON array.
struct JsonList {
    pool: Pool,
    /// A range's `limit` is the number of items that are still wanted.
    scope: ReadScope,
    /// The object's fields after the array. `None` before the first batch.
    tail: Option<String>,
    /// The text before the next item: nothing for the first, and then a comma.
    separator: &'static str,
}

impl JsonList {
    /// The JSON text for one batch. The first piece opens the object and its array, and the last closes them.
    fn piece(
        &mut self,
        batch: Page<String>,
        object: &impl Serialize,
    ) -> serde_json::Result<(String, Rest)> {
        let mut text = String::with_capacity(batch.items.iter().map(|item| item.len() + 1).sum());
        if self.tail.is_none() {
            let object = serde_json::to_string(object)?;
            // Quotes inside JSON strings are escaped, so this finds the field.
            let (head, tail) = object.split_once(r#""policies":[]"#).unwrap_or_default();
            text.extend([head, r#""policies":["#]);
            self.tail = tail.strip_suffix('}').map(str::to_owned);
        }

        for item in &batch.items {
            text.push_str(std::mem::replace(&mut self.separator, ","));
            text.push_str(item);
        }

        // Another batch follows if more policies exist, and the client's limit is not reached.
        if let (ReadScope::Range(range), Some(next)) = (&mut self.scope, &batch.next)
            && range.limit > batch.items.len()
        {
            range.after.clone_from(next);
            range.limit -= batch.items.len();
            return Ok((text, Rest::More));
        }

        text.push(']');
        text.extend(self.tail.as_deref());
        if let Some(next) = batch.next {
            text.push_str(&format!(r#","next":{}"#, serde_json::json!(next)));
        }
        text.push('}');
        Ok((text, Rest::Nothing))
    }
}
