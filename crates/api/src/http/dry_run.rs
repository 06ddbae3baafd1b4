//! Refuses a write that asks for a dry run in a place where its route does not read that flag, and warns of any other
//! member that it does not read.
//!
//! The places come from the handler's signature, so the rule covers every new route.

use std::fmt;
use std::sync::{Arc, OnceLock};

use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Uri};
use axum::middleware::Next;
use axum::response::Response;
use percent_encoding::percent_decode_str;
use schemars::{Schema, SchemaGenerator};
use serde::Deserializer as _;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::http::operation::{Operation, Schemas};
use crate::http::problem::Problem;
use crate::http::{body, ignored};

const FLAGS: [&str; 2] = ["dry_run", "preview"];

/// The rule for one route.
pub(crate) struct Rule {
    describers: Vec<fn(&mut Operation<'_>)>,
    /// Found on first use, because generating all schemas would delay the node's start.
    places: OnceLock<Places>,
}

impl Rule {
    pub(crate) fn new(describers: Vec<fn(&mut Operation<'_>)>) -> Arc<Self> {
        Arc::new(Self { describers, places: OnceLock::new() })
    }

    /// For a handler without a description, which reads its own body and has no dry run.
    pub(crate) fn undescribed() -> Arc<Self> {
        let places = Places { query: true.into(), body: true.into(), has_warnings: false };
        Arc::new(Self { describers: Vec::new(), places: places.into() })
    }

    fn places(&self) -> &Places {
        self.places.get_or_init(|| Places::of(&self.describers))
    }
}

/// Adds the errors of [`guard`].
pub(crate) fn describe(operation: &mut Operation<'_>) {
    operation.errors.extend([400, 408, 413]);
}

pub(crate) async fn guard(
    State(rule): State<Arc<Rule>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if request.method().is_safe() {
        return Ok(next.run(request).await);
    }
    let (places, (parts, mut content)) = (rule.places(), request.into_parts());
    let query = parts.uri.query().unwrap_or_default();
    places.refuse(in_form(query, &places.query), "query")?;
    places.refuse(in_headers(&parts.headers), "headers")?;
    let mut unread = Vec::from_iter(pairs(query).map(|(name, _)| name));
    unread.retain(|name| ignored::is_lenient(&places.query) && !reads(&places.query, name));
    let in_body = Arc::new(OnceLock::new());
    if places.body.is_null() && !content.is_end_stream() {
        let bytes = body::read(content, body::EVENT_BYTES_MAX).await?;
        places.check_json(&bytes, &in_body)?;
        places.refuse(in_form(&String::from_utf8_lossy(&bytes), &Value::Null), "body")?;
        content = bytes.into();
    }
    // Other bodies are checked when the handler reads them, within its own size limit.
    let (shared, found) = (Arc::clone(&rule), Arc::clone(&in_body));
    let check: body::Check = Box::new(move |bytes| shared.places().check_json(bytes, &found));
    let response = body::CHECK.scope(check, next.run(Request::from_parts(parts, content))).await;
    unread.extend(in_body.get().into_iter().flatten().cloned());
    // A flag that gets here is off, which every route honors.
    unread.retain(|name| !asks(name, "true"));
    Ok(ignored::warn(response, &unread, places.has_warnings).await)
}

/// Whether a query asks for a dry run. On a route that reads `dry_run`, [`guard`] has refused every other spelling.
pub(crate) fn is_in_query(uri: &Uri) -> bool {
    in_form(uri.query().unwrap_or_default(), &Value::Null).is_some()
}

/// The schemas of what a route reads. Null if it reads nothing there.
struct Places {
    query: Value,
    body: Value,
    /// Whether its response has the member `warnings`.
    has_warnings: bool,
}

impl Places {
    fn of(describers: &[fn(&mut Operation<'_>)]) -> Self {
        let mut schemas = Schemas::new();
        let mut operation = Operation::new(&mut schemas);
        describers.iter().for_each(|describe| describe(&mut operation));
        let Operation { query, body, successes, .. } = operation;
        let resolve = |schema: Schema, generator: &SchemaGenerator| {
            let name = schema.get("$ref").and_then(|path| path.as_str()?.rsplit('/').next());
            name.and_then(|name| generator.definitions().get(name).cloned())
                .unwrap_or(schema.into())
        };
        let body = body.map(|body| body.content.into_iter().find_map(|(_, schema)| schema));
        let [query, body] =
            [query, body.map(|schema| schema.unwrap_or(true.into()))].map(|schema| {
                schema.map(|schema| resolve(schema, &schemas.requests)).unwrap_or_default()
            });
        let has_warnings = successes
            .into_iter()
            .filter_map(|success| success.content)
            .any(|(_, schema)| reads(&resolve(schema, &schemas.responses), "warnings"));
        Self { query, body, has_warnings }
    }

    /// Also finds the members that the route ignores.
    fn check_json(&self, bytes: &[u8], unread: &OnceLock<Vec<String>>) -> Result<(), Problem> {
        let mut names =
            if ignored::is_lenient(&self.body) { ignored::members(bytes) } else { Vec::new() };
        names.retain(|name| !reads(&self.body, name));
        for event in ["event", "patch"].into_iter().filter(|name| reads(&self.body, name)) {
            names.extend(ignored::derived_times(bytes, event));
        }
        unread.get_or_init(|| names);
        // The handler reports a malformed body.
        let found = serde_json::Deserializer::from_slice(bytes).deserialize_any(InJson(&self.body));
        self.refuse(found.unwrap_or_default(), "body")
    }

    fn refuse(&self, found: Option<String>, place: &str) -> Result<(), Problem> {
        let Some(name) = found else { return Ok(()) };
        let flag = |schema| FLAGS.into_iter().find(|flag| reads(schema, flag));
        let hint = match (flag(&self.query), flag(&self.body)) {
            (Some(flag), _) => format!("send ?{flag}=true in the query instead"),
            (_, Some(flag)) => format!("send \"{flag}\": true in the body instead"),
            _ => "this route has no dry run".to_owned(),
        };
        Err(Problem::malformed(format!(
            "{name:?} is not supported in the {place} of this request, so nothing was changed; {hint}"
        )))
    }
}

/// Whether a parameter asks for a dry run, in any spelling such as `dryRun` or `dry-run`.
fn asks(name: &str, value: &str) -> bool {
    let letters = name.bytes().filter(|byte| !b"-_".contains(byte));
    let letters = letters.map(|byte| byte.to_ascii_lowercase());
    let value = value.trim().trim_matches('"');
    let is_any = |words: &[&str]| words.iter().any(|word| value.eq_ignore_ascii_case(word));
    ["dryrun", "preview"].iter().any(|flag| letters.clone().eq(flag.bytes()))
        && !is_any(&["false", "0", "null"])
}

fn in_form(form: &str, schema: &Value) -> Option<String> {
    pairs(form)
        .find(|(name, value)| asks(name, value) && !reads(schema, name))
        .map(|(name, _)| name)
}

fn pairs(form: &str) -> impl Iterator<Item = (String, &str)> {
    let pairs = form.split_terminator('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| (percent_decode_str(name).decode_utf8_lossy().into(), value))
}

fn reads(schema: &Value, name: &str) -> bool {
    schema["properties"].get(name).is_some()
}

fn in_headers(headers: &HeaderMap) -> Option<String> {
    headers.iter().find_map(|(name, value)| {
        let name = name.as_str();
        let bare = ["x-", "fasti-", "ce-"].into_iter().find_map(|prefix| name.strip_prefix(prefix));
        asks(bare.unwrap_or(name), value.to_str().unwrap_or_default()).then(|| name.to_owned())
    })
}

/// Finds a flag that this schema lacks in an object or in the items of a batch. Deeper members are content.
struct InJson<'a>(&'a Value);

impl<'de> Visitor<'de> for InJson<'_> {
    type Value = Option<String>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
            // A CloudEvent's data or extensions can have a text with this name.
            let is_content =
                name == "preview" && !["true", "1"].contains(&value.get().trim_matches('"'));
            if asks(&name, value.get()) && !is_content && !reads(self.0, &name) {
                found = Some(name);
            }
        }
        Ok(found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(item) = items.next_element::<&RawValue>()? {
            if found.is_none() && item.get().starts_with('{') {
                let mut item = serde_json::Deserializer::from_str(item.get());
                found = item.deserialize_map(InJson(&Value::Null)).unwrap_or_default();
            }
        }
        Ok(found)
    }
}
