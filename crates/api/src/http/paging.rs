//! The `limit`, `after` and `next` parameters that all lists share.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use data_encoding::BASE64URL_NOPAD;
use fasti_model::lists::PageRange;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::Query;
use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;

/// The largest `limit` of most lists.
pub(crate) const LIMIT_MAX: usize = 1000;

/// A request for a page. It is an extractor for routes without other query parameters.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct Paging {
    /// The maximum number of items. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// The `next` field of a list. Include it with `#[serde(flatten)]`.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Next {
    /// Only if the limit cut off further items: the value of `after` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    next: Option<String>,
}

impl Paging {
    pub(crate) fn new(limit: Option<usize>, after: Option<String>) -> Self {
        Self { limit, after: after.filter(|after| !after.is_empty()) }
    }

    pub(crate) fn is_first(&self) -> bool {
        self.after.is_none()
    }

    /// The requested limit, if any.
    pub(crate) fn limit(&self, max: usize) -> Result<Option<usize>, Problem> {
        if self.limit.is_some_and(|limit| !(1..=max).contains(&limit)) {
            return Err(Problem::malformed(format!("limit must be from 1 to {max}")));
        }
        Ok(self.limit)
    }

    /// The cursor of a list that is paged with [`Next::at`].
    pub(crate) fn position<T: std::str::FromStr>(&self) -> Result<Option<T>, Problem> {
        self.after.as_deref().map(|after| after.parse().map_err(|_| bad_cursor(after))).transpose()
    }

    /// Cuts a page from a list that the server assembles.
    pub(crate) fn page<T>(
        &self,
        items: Vec<T>,
        key: impl Fn(&T) -> String,
    ) -> Result<(Vec<T>, Next), Problem> {
        let page = self.range()?.select(items, key);
        Ok((page.items, Next::after_key(page.next)))
    }

    /// The requested part of a list that is paged with [`Next::after_key`].
    pub(crate) fn range(&self) -> Result<PageRange, Problem> {
        let decode = |after: &str| match BASE64URL_NOPAD.decode(after.as_bytes()) {
            Ok(key) => Ok(String::from_utf8_lossy(&key).into_owned()),
            Err(_) => Err(bad_cursor(after)),
        };
        let limit = self.limit(LIMIT_MAX)?;
        Ok(PageRange { after: self.after.as_deref().map(decode).transpose()?, limit })
    }
}

impl Next {
    pub(crate) fn is_some(&self) -> bool {
        self.next.is_some()
    }

    /// For a list that is sorted by a key.
    pub(crate) fn after_key(key: Option<String>) -> Self {
        Self::at(key.map(|key| BASE64URL_NOPAD.encode(key.as_bytes())))
    }

    /// For a list that has its own cursor.
    pub(crate) fn at(cursor: Option<impl ToString>) -> Self {
        Self { next: cursor.map(|cursor| cursor.to_string()) }
    }
}

/// A key that sorts by time, and then by ID.
pub(crate) fn time_key(time: i64, id: impl std::fmt::Display) -> String {
    format!("{:016x}{id}", time.abs_diff(i64::MIN))
}

fn bad_cursor(after: &str) -> Problem {
    Problem::malformed(format!(
        "after is {after:?}, but must be the value of next from the previous page"
    ))
}

impl<S: Sync> FromRequestParts<S> for Paging {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Query(Self { limit, after }) = Query::from_request_parts(parts, state).await?;
        Ok(Self::new(limit, after))
    }
}

impl Input for Paging {
    fn describe(operation: &mut Operation<'_>) {
        Query::<Self>::describe(operation);
    }
}
