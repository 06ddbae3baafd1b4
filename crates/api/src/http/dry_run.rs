//! Refuses a write that asks for a dry run in a place where its route does not read that flag.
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
use schemars::Schema;
use serde::Deserializer as _;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::http::body;
use crate::http::operation::{Operation, Schemas};
use crate::http::problem::Problem;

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
        let places = Places { query: Vec::new(), body: Vec::new(), reads_body: true };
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
    places.refuse(in_form(parts.uri.query().unwrap_or_default(), &places.query), "query")?;
    places.refuse(in_headers(&parts.headers), "headers")?;
    if !places.reads_body && !content.is_end_stream() {
        let bytes = body::read(content, body::EVENT_BYTES_MAX).await?;
        places.check_json(&bytes)?;
        places.refuse(in_form(&String::from_utf8_lossy(&bytes), &[]), "body")?;
        content = bytes.into();
    }
    // Other bodies are checked when the handler reads them, within its own size limit.
    let check: body::Check = Box::new(move |bytes| rule.places().check_json(bytes));
    Ok(body::CHECK.scope(check, next.run(Request::from_parts(parts, content))).await)
}

/// Whether a query asks for a dry run. On a route that reads `dry_run`, [`guard`] has refused every other spelling.
pub(crate) fn is_in_query(uri: &Uri) -> bool {
    in_form(uri.query().unwrap_or_default(), &[]).is_some()
}

/// The flags that a route reads.
struct Places {
    query: Vec<&'static str>,
    body: Vec<&'static str>,
    reads_body: bool,
}

impl Places {
    fn of(describers: &[fn(&mut Operation<'_>)]) -> Self {
        let mut schemas = Schemas::new();
        let mut operation = Operation::new(&mut schemas);
        describers.iter().for_each(|describe| describe(&mut operation));
        let Operation { query, body, .. } = operation;
        let flags = |schema: Option<Schema>| -> Vec<&'static str> {
            let schema = schema.map(Value::from).unwrap_or_default();
            let name = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
            let named = name.and_then(|name| schemas.requests.definitions().get(name));
            let properties = &named.unwrap_or(&schema)["properties"];
            FLAGS.into_iter().filter(|flag| properties.get(*flag).is_some()).collect()
        };
        let reads_body = body.is_some();
        let body = body.and_then(|body| body.content.into_iter().find_map(|(_, schema)| schema));
        Self { query: flags(query), body: flags(body), reads_body }
    }

    fn check_json(&self, bytes: &[u8]) -> Result<(), Problem> {
        // The handler reports a malformed body.
        let found = serde_json::Deserializer::from_slice(bytes).deserialize_any(InJson(&self.body));
        self.refuse(found.unwrap_or_default(), "body")
    }

    fn refuse(&self, found: Option<String>, place: &str) -> Result<(), Problem> {
        let Some(name) = found else { return Ok(()) };
        let hint = match (self.query.first(), self.body.first()) {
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

fn in_form(form: &str, supported: &[&str]) -> Option<String> {
    form.split('&').find_map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let name = percent_decode_str(name).decode_utf8_lossy();
        (asks(&name, value) && !supported.contains(&&*name)).then(|| name.to_string())
    })
}

fn in_headers(headers: &HeaderMap) -> Option<String> {
    headers.iter().find_map(|(name, value)| {
        let name = name.as_str();
        let bare = ["x-", "fasti-", "ce-"].into_iter().find_map(|prefix| name.strip_prefix(prefix));
        asks(bare.unwrap_or(name), value.to_str().unwrap_or_default()).then(|| name.to_owned())
    })
}

/// Finds a flag other than these in an object or in the items of a batch. Deeper members are content.
struct InJson<'a>(&'a [&'static str]);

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
            if asks(&name, value.get()) && !is_content && !self.0.contains(&name.as_str()) {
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
                found = item.deserialize_map(InJson(&[])).unwrap_or_default();
            }
        }
        Ok(found)
    }
}
