//! Assembles the OpenAPI 3.1 description from the route table and the handlers' types.

mod errors;
mod schemas;

use fasti_base::person::PersonRole;
use schemars::Schema;
use serde_json::{Map, Value, json};

use crate::access::scopes;
use crate::http::operation::{Doc, Operation, RequestBody, Schemas, Success};
use crate::http::problem::ProblemDocument;

const INTRODUCTION: &str = "\
A peer-to-peer policy calendar. Every node serves this API, by default on 127.0.0.1:8377.

**Authentication.** Operators send the bearer token from `node.json` in the data directory. Users send a name and an app \
password (`fasti user add`). Each operation's security requirement names the lowest sufficient role: reader, staff, editor, approver \
or operator. Programs send a named bearer token (`fasti token add`), whose scope must be in the operation's `x-token-scopes`. \
Repeated wrong credentials get 429; valid credentials bypass that limit.

**Transport.** A node uses TLS unless it listens on loopback. Over plain HTTP, any request gets 421 unless its `Host` is an IP \
address, `localhost` or a configured name. Any write from a web page of another origin gets 403.

**Requests.** A body needs a `Content-Type` and must arrive within a minute. Null is equivalent to an absent field, except in \
a merge patch and where noted. A write is durable before its response is sent. A write gets 400 if it has `dry_run` or \
`preview` in a place where its operation does not list that flag.

**Errors** are problem documents (RFC 9457). `detail` names the problem and `hint` the remedy.";

/// A row of the route table.
pub(crate) struct Endpoint {
    /// In uppercase.
    pub(crate) method: String,
    pub(crate) path: &'static str,
    /// The lowest sufficient role, or `None` if no credentials are needed.
    pub(crate) role: Option<PersonRole>,
    pub(crate) doc: Doc,
    /// Functions that describe the handler's signature and its middleware.
    pub(crate) describers: Vec<fn(&mut Operation<'_>)>,
}

pub(crate) fn document(endpoints: impl Iterator<Item = Endpoint>) -> Value {
    let mut schemas = Schemas::new();
    let mut paths = json!({});
    for endpoint in endpoints {
        paths[endpoint.path][endpoint.method.to_lowercase()] = operation(&endpoint, &mut schemas);
    }
    let problem = schemas.responses.subschema_for::<ProblemDocument>();
    let license = env!("CARGO_PKG_LICENSE");
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Fasti",
            "version": env!("CARGO_PKG_VERSION"),
            "license": { "name": license, "identifier": license },
            "description": INTRODUCTION,
        },
        "servers": [{ "url": "http://127.0.0.1:8377" }],
        "paths": paths,
        "components": {
            "securitySchemes": security_schemes(),
            "responses": errors::components(&problem),
            "schemas": schemas::components(schemas),
        },
    })
}

fn operation(endpoint: &Endpoint, schemas: &mut Schemas) -> Value {
    let Endpoint { role, doc, .. } = endpoint;
    let mut operation = Operation::new(schemas);
    endpoint.describers.iter().for_each(|describe| describe(&mut operation));
    operation.errors.extend(doc.errors);
    if role.is_some() {
        operation.errors.extend([401, 403, 429]);
    }
    // A network that awaits an activation is read-only.
    if role.is_some() && endpoint.method != "GET" {
        operation.errors.insert(409);
    }

    let mut described = json!({ "operationId": doc.id, "summary": doc.summary });
    if let Some(details) = doc.details {
        described["description"] = details.into();
    }
    described["security"] = match role {
        Some(role) => json!([{ "token": [] }, { "password": [role] }, { "session": [role] }]),
        None if operation.reads_credentials => {
            json!([{}, { "token": [] }, { "password": [] }, { "session": [] }])
        }
        None => json!([]),
    };
    if role.is_some() {
        described["x-token-scopes"] = json!(scopes::of_route(&endpoint.method, endpoint.path));
    }
    described["parameters"] = parameters(endpoint, &operation).into();
    if let Some(body) = operation.body {
        described["requestBody"] = request_body(body);
    }

    let mut responses = successes(operation.successes);
    for status in operation.errors {
        responses[status.to_string()] = errors::response(status, operation.has_html_errors);
    }
    for (status, description) in doc.outcomes {
        responses[status.to_string()]["description"] = json!(description);
    }
    described["responses"] = responses;
    described
}

fn parameters(endpoint: &Endpoint, operation: &Operation<'_>) -> Vec<Value> {
    let mut parameters = Vec::new();

    // Only the first path parameter has a description.
    let mut description = endpoint.doc.path;
    let segments = endpoint.path.split('/');
    for name in segments.filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}')) {
        parameters.push(parameter(
            name,
            "path",
            true,
            description.take(),
            json!({ "type": "string" }),
        ));
    }

    if let Some(query) = operation.query.as_ref().map(Schema::as_value) {
        for (name, property) in query["properties"].as_object().into_iter().flatten() {
            let required =
                query["required"].as_array().is_some_and(|all| all.contains(&json!(name)));
            let description = property["description"].as_str();
            let schema = schemas::parameter(property.clone());
            parameters.push(parameter(name, "query", required, description, schema));
        }
    }

    for (header, schema) in &operation.headers {
        let schema = schemas::parameter(schema.clone().into());
        parameters.push(parameter(header.name, "header", false, Some(header.description), schema));
    }
    parameters
}

fn parameter(
    name: &str,
    location: &str,
    required: bool,
    description: Option<&str>,
    schema: Value,
) -> Value {
    let mut parameter = json!({ "name": name, "in": location, "required": required });
    if let Some(description) = description {
        parameter["description"] = description.into();
    }
    parameter["schema"] = schema;
    parameter
}

fn request_body(body: RequestBody) -> Value {
    let media_type = |(name, schema): (&str, Option<Schema>)| {
        (name.to_owned(), schema.map_or_else(|| json!({}), |schema| json!({ "schema": schema })))
    };
    let content: Map<_, _> = body.content.into_iter().map(media_type).collect();
    json!({ "required": body.is_required, "description": body.description, "content": content })
}

/// Groups responses by status. Different bodies with the same status and media type become alternatives.
fn successes(mut successes: Vec<Success>) -> Value {
    successes.sort_by_key(|success| success.status);
    let mut responses = json!({});
    for Success { status, headers, content } in successes {
        let response = &mut responses[status.as_str()];
        response["description"] = json!(status.canonical_reason());
        for header in headers {
            response["headers"][header.name] =
                json!({ "description": header.description, "schema": { "type": "string" } });
        }
        if let Some((media_type, schema)) = content {
            let slot = &mut response["content"][media_type]["schema"];
            *slot = match slot.take() {
                Value::Null => schema.into(),
                earlier => json!({ "anyOf": [earlier, schema] }),
            };
        }
    }
    responses
}

fn security_schemes() -> Value {
    json!({
        "token": { "type": "http", "scheme": "bearer", "description": "A named token, or the `token` in `node.json` in the data directory." },
        "password": { "type": "http", "scheme": "basic", "description": "A user name and an app password." },
        "session": {
            "type": "apiKey", "in": "cookie", "name": "fasti-OFFICE",
            "description": "A web UI session from `POST /v1/session`. Writes must come from the node's own origin.",
        },
    })
}
