//! Lists of policies and reports, read from snapshots in batches so that memory use stays bounded.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use fasti_core::command::{
    AsOf, PolicyRange, PolicyReport, PolicyView, ReadPlan, ReadScope, ReportView,
};
use fasti_core::{CommandError, Disk};
use futures::stream::{self, StreamExt as _};
use serde::Serialize;

use crate::Handle;
use crate::handle::PERSON;
use crate::http::chunks;

/// A list with one item for each policy.
pub(crate) trait Source: Send + 'static {
    type Item: Serialize + Send + 'static;

    /// Reads a batch, and returns the UID after which the list continues.
    fn read(
        &mut self,
        plan: &ReadPlan,
        disk: &Arc<dyn Disk>,
    ) -> Result<(Vec<Self::Item>, Option<String>), CommandError>;

    /// After the first batch: the response as JSON, with an empty list in `policies`.
    fn envelope(&self) -> serde_json::Result<String>;
}

/// The policies with their approval state.
pub(crate) struct Policies;

impl Source for Policies {
    type Item = PolicyView;

    fn read(
        &mut self,
        plan: &ReadPlan,
        disk: &Arc<dyn Disk>,
    ) -> Result<(Vec<PolicyView>, Option<String>), CommandError> {
        plan.policies(disk)
    }

    fn envelope(&self) -> serde_json::Result<String> {
        Ok(r#"{"policies":[]}"#.into())
    }
}

/// The report. Every batch describes the entries that the first one did.
pub(crate) struct Report {
    as_of: AsOf,
    /// The first batch without its policies.
    first: Option<ReportView>,
}

impl Report {
    pub(crate) fn new(as_of: AsOf) -> Self {
        Self { as_of, first: None }
    }

    /// `None` before the first batch.
    pub(crate) fn with_policies(self, policies: Vec<PolicyReport>) -> Option<ReportView> {
        Some(ReportView { policies, ..self.first? })
    }
}

impl Source for Report {
    type Item = PolicyReport;

    fn read(
        &mut self,
        plan: &ReadPlan,
        disk: &Arc<dyn Disk>,
    ) -> Result<(Vec<PolicyReport>, Option<String>), CommandError> {
        let heads = self.first.as_ref().map(|first| &first.heads[..]);
        let mut part = plan.report(disk, self.as_of.clone(), heads)?;
        let batch = (std::mem::take(&mut part.policies), part.next.take());
        self.first.get_or_insert(part);
        Ok(batch)
    }

    fn envelope(&self) -> serde_json::Result<String> {
        serde_json::to_string(&self.first)
    }
}

/// A position in a list. A range's `limit` is the number of items that are still wanted.
pub(crate) struct Cursor<S> {
    pub(crate) source: S,
    scope: ReadScope,
    is_done: bool,
    /// The UID after which the list continues.
    next: Option<String>,
}

impl<S: Source> Cursor<S> {
    pub(crate) fn new(source: S, scope: ReadScope) -> Self {
        Self { source, scope, is_done: false, next: None }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.is_done
    }

    /// Reads the next batch, and converts it on the reader's thread.
    pub(crate) async fn advance<T: Send + 'static>(
        mut self,
        handle: &Handle,
        convert: impl FnOnce(Vec<S::Item>) -> T + Send + 'static,
    ) -> Result<(T, Self), CommandError> {
        let scope = self.scope.clone();
        let read = move |plan: &ReadPlan, disk: &Arc<dyn Disk>| {
            let (items, next) = self.source.read(plan, disk)?;
            self.is_done = true;
            if let (ReadScope::Range(PolicyRange { after, limit, .. }), Some(next)) =
                (&mut self.scope, &next)
            {
                after.clone_from(next);
                *limit = limit.saturating_sub(items.len());
                self.is_done = *limit == 0;
            }
            self.next = next;
            Ok((convert(items), self))
        };
        handle.read_planned(scope, read).await
    }

    /// Streams the response, so that memory use does not grow with it. A late error aborts the response.
    pub(crate) async fn into_json(self, handle: &Handle) -> Result<Body, CommandError> {
        let failed = |error| CommandError::Unavailable(format!("it cannot write JSON: {error}"));
        let (first, cursor) = self.advance(handle, |items| serde_json::to_vec(&items)).await?;
        let envelope = cursor.source.envelope().map_err(failed)?;
        // Quotes inside JSON strings are escaped, so this finds the field.
        let (head, tail) = envelope.split_once(r#""policies":[]"#).unwrap_or_default();
        let mut writer = ListWriter { tail: tail.to_owned(), is_empty: true };
        let mut start = format!(r#"{head}"policies":["#).into_bytes();
        start.extend(writer.piece(&first.map_err(failed)?, &cursor));
        if cursor.is_done {
            return Ok(start.into());
        }
        // Later batches are read after the handler has returned, and must be for the same user.
        let person = PERSON.try_with(Arc::clone).ok();
        let state = (handle.clone(), person, cursor, writer);
        let later = stream::try_unfold(state, async |(handle, person, cursor, mut writer)| {
            if cursor.is_done {
                return Ok(None);
            }
            let reading = cursor.advance(&handle, |items| serde_json::to_vec(&items));
            let read = match person.clone() {
                Some(person) => PERSON.scope(person, reading).await,
                None => reading.await,
            };
            let (array, cursor) = read.map_err(io::Error::other)?;
            let piece = writer.piece(&array?, &cursor);
            Ok::<_, io::Error>(Some((piece, (handle, person, cursor, writer))))
        });
        Ok(chunks::yielding(stream::iter([Ok(start)]).chain(later)))
    }
}

/// Joins batches into one JSON array.
struct ListWriter {
    /// The envelope after the array.
    tail: String,
    is_empty: bool,
}

impl ListWriter {
    /// The items of a batch's array. After the last batch, also the end of the response.
    fn piece<S>(&mut self, array: &[u8], cursor: &Cursor<S>) -> Vec<u8> {
        let items = &array[1..array.len() - 1];
        let comma: &[u8] = if self.is_empty || items.is_empty() { b"" } else { b"," };
        self.is_empty &= items.is_empty();
        let fields = self.tail.strip_suffix('}').unwrap_or_default();
        let end = match &cursor.next {
            _ if !cursor.is_done => String::new(),
            Some(next) => format!(r#"]{fields},"next":{}}}"#, serde_json::json!(next)),
            None => format!("]{fields}}}"),
        };
        [comma, items, end.as_bytes()].concat()
    }
}
