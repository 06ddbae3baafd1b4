//! `If-Match` and `If-None-Match` (RFC 9110, sections 13.1.1 and 13.1.2) as the core's [`Condition`].

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use fasti_base::error::{CommandError, Condition};
use schemars::json_schema;

use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::ETag;

/// Extracts the condition of a write.
pub(crate) struct Precondition(pub(crate) Condition);

impl<S: Sync> FromRequestParts<S> for Precondition {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        of_write(&parts.headers).map(Self)
    }
}

impl Input for Precondition {
    fn describe(operation: &mut Operation<'_>) {
        operation.header(
            "If-Match",
            json_schema!({ "type": "string" }),
            "Write only if the event has one of these entity tags. `*` matches any existing event.",
        );
        operation.header(
            "If-None-Match",
            json_schema!({ "type": "string", "enum": ["*"] }),
            "Write only if the event does not exist.",
        );
        operation.errors.insert(412);
    }
}

/// Extracts the entity tags that a reader has cached.
pub(crate) struct IfNoneMatch(Option<Tags>);

impl IfNoneMatch {
    pub(crate) fn matches(&self, etag: &str) -> bool {
        match &self.0 {
            None => false,
            Some(Tags::Any) => true,
            Some(Tags::Listed { strong, weak }) => strong.iter().chain(weak).any(|tag| tag == etag),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for IfNoneMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        tags(&parts.headers, &header::IF_NONE_MATCH).map(Self)
    }
}

impl Input for IfNoneMatch {
    fn describe(operation: &mut Operation<'_>) {
        operation.header(
            "If-None-Match",
            json_schema!({ "type": "string" }),
            "Return 304 if one of these entity tags is current.",
        );
    }
}

/// The value of an `If-Match` or `If-None-Match` header.
#[derive(Debug, PartialEq, Eq)]
enum Tags {
    /// `*`
    Any,
    /// Entity tags, without quotes.
    Listed { strong: Vec<String>, weak: Vec<String> },
}

/// The condition of a write.
pub(crate) fn of_write(headers: &HeaderMap) -> Result<Condition, Problem> {
    let if_match = tags(headers, &header::IF_MATCH)?;
    let if_none_match = tags(headers, &header::IF_NONE_MATCH)?;
    match (if_match, if_none_match) {
        (None, None) => Ok(Condition::Always),
        (Some(Tags::Any), None) => Ok(Condition::Exists),
        // Weak tags never match here: the comparison is the strong one (RFC 9110, section 13.1.1).
        (Some(Tags::Listed { strong, .. }), None) => Ok(Condition::Matches(strong)),
        (None, Some(Tags::Any)) => Ok(Condition::Absent),
        (None, Some(Tags::Listed { .. })) => Err(Problem::malformed(
            "writes support only \"If-None-Match: *\"; use If-Match with an ETag",
        )),
        (Some(_), Some(_)) => {
            Err(Problem::malformed("send either If-Match or If-None-Match, not both"))
        }
    }
}

/// The error of a conditional write to something other than an event. `subject` is a plural, such as "the settings".
pub(crate) fn problem(subject: &str, error: CommandError) -> Problem {
    let is_stale = matches!(error, CommandError::Precondition { .. });
    let problem = Problem::from(error);
    if is_stale {
        problem.with_detail(format!("precondition failed: {subject} have changed"))
    } else {
        problem
    }
}

/// The error of a write whose body may have the member `seen`.
pub(crate) fn of_seen(error: CommandError) -> Problem {
    problem("the values in \"seen\"", error)
}

/// Whether `If-None-Match` shows that the client has cached the version with this tag.
pub(crate) fn is_fresh(headers: &HeaderMap, etag: &str) -> Result<bool, Problem> {
    Ok(IfNoneMatch(tags(headers, &header::IF_NONE_MATCH)?).matches(etag))
}

/// The tag as a header.
pub(crate) fn etag(tag: &str) -> Result<[(HeaderName, HeaderValue); 1], Problem> {
    match HeaderValue::try_from(format!("\"{tag}\"")) {
        Ok(value) => Ok([(header::ETAG, value)]),
        Err(_) => Err(Problem::unexpected()),
    }
}

/// Like [`etag`], for typed responses.
pub(crate) fn typed_etag(tag: &str) -> Result<ETag, Problem> {
    etag(tag).map(|[(_, value)]| ETag(value))
}

fn tags(headers: &HeaderMap, name: &HeaderName) -> Result<Option<Tags>, Problem> {
    let mut lines = Vec::new();
    for value in headers.get_all(name) {
        lines.push(value.to_str().map_err(|_| not_tags(name))?);
    }
    match lines.as_slice() {
        [] => Ok(None),
        [line] if line.trim() == "*" => Ok(Some(Tags::Any)),
        _ => listed(&lines.join(",")).map(Some).ok_or_else(|| not_tags(name)),
    }
}

/// A comma-separated list of `"tag"` and `W/"tag"`; a tag may hold commas.
fn listed(text: &str) -> Option<Tags> {
    let mut strong = Vec::new();
    let mut weak = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (list, quoted) = match rest.strip_prefix("W/") {
            Some(quoted) => (&mut weak, quoted),
            None => (&mut strong, rest),
        };
        let (tag, after) = quoted.strip_prefix('"')?.split_once('"')?;
        list.push(tag.to_owned());
        let after = after.trim_start();
        if !after.is_empty() && !after.starts_with(',') {
            return None;
        }
        rest = after.trim_start_matches([',', ' ', '\t']);
    }
    Some(Tags::Listed { strong, weak })
}

fn not_tags(name: &HeaderName) -> Problem {
    Problem::malformed(format!(
        "{name} must be * or a list of ETags in double quotes, such as \"0123abcd\""
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn condition(name: &'static str, value: &'static str) -> Option<Condition> {
        let headers = HeaderMap::from_iter([(
            HeaderName::from_static(name),
            HeaderValue::from_static(value),
        )]);
        of_write(&headers).ok()
    }

    #[test]
    fn conditions_are_read_as_rfc_9110_writes_them() {
        let matches = |tags: &[&str]| Condition::Matches(tags.iter().map(|&t| t.into()).collect());
        assert_eq!(of_write(&HeaderMap::new()).unwrap(), Condition::Always);
        assert_eq!(condition("if-match", "*"), Some(Condition::Exists));
        assert_eq!(condition("if-match", "\"a\""), Some(matches(&["a"])));
        assert_eq!(condition("if-match", "\"a,b\" ,\"c\""), Some(matches(&["a,b", "c"])));
        assert_eq!(condition("if-match", "W/\"a\""), Some(matches(&[])));
        assert_eq!(condition("if-none-match", "*"), Some(Condition::Absent));
        for unquoted in ["a", "\"a", "\"a\"b", "*, \"a\""] {
            assert_eq!(condition("if-match", unquoted), None, "{unquoted}");
        }
        assert_eq!(condition("if-none-match", "\"a\""), None);
    }
}
