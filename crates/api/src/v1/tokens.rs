//! Creates, lists and revokes named API tokens.
//!
//! A named token is one program's credential, and is limited to its scope. The node stores only the hash of its secret. A
//! *publisher* token bypasses the four-eyes rule.

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::person::Person;
use fasti_model::command::{
    CheckAdmission, EditSubscription, StatusWithoutConflicts, Subscriptions,
};
use fasti_model::systems::SubscriptionEdit;
use fasti_replication::notice::systems::SystemState;
use fasti_replication::statement::Role;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use zeroize::Zeroizing;

use crate::access::feeds::hash;
use crate::access::last_use::LastUse;
use crate::access::scopes::TokenScope;
use crate::access::tokens::Token;
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::Created;
use crate::state::AppState;

const TOKENS_MAX: usize = 200;
/// Leaves room for the prefix in an entry's author.
const NAME_BYTES_MAX: usize = 48;
/// Ten years.
const TTL_S_MAX: u32 = 3653 * 24 * 60 * 60;

/// A named API token.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Token")]
pub(crate) struct TokenSummary {
    name: String,
    scope: TokenScope,
    /// The creation time (Unix milliseconds).
    added: i64,
    /// The expiration time (Unix milliseconds). Null if it never expires.
    expires: Option<i64>,
    expired: bool,
    /// The time of the last request (Unix milliseconds). Null if none was recorded.
    last_used: Option<i64>,
}

impl TokenSummary {
    fn new(name: String, token: &Token) -> Self {
        let Token { scope, added, expires, .. } = *token;
        Self {
            name,
            scope,
            added,
            expires,
            expired: token.is_expired(),
            last_used: token.last_used.time(),
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct TokenList {
    /// Sorted by name.
    tokens: Vec<TokenSummary>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listTokens", "List named API tokens");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<TokenList>, Problem> {
    let all: Vec<_> = app
        .tokens
        .list()
        .into_iter()
        .map(|(name, token)| TokenSummary::new(name, &token))
        .collect();
    let (tokens, next) = paging.page(all, |token| token.name.clone())?;
    Ok(Json(TokenList { tokens, next }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddTokenBody {
    /// ASCII letters, digits, `-` and `_`. All offices see it in the history of the token's edits.
    #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
    name: String,
    scope: TokenScope,
    /// The number of seconds until the token expires. By default it never does.
    #[schemars(range(min = 1, max = TTL_S_MAX))]
    ttl_s: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AddedToken {
    #[serde(flatten)]
    summary: TokenSummary,
    /// The secret for `Authorization: Bearer`.
    #[schemars(with = "String")]
    token: Zeroizing<String>,
}

pub(crate) const ADD: Doc = Doc::new("addToken", "Create a named API token")
    .details("The secret is shown only in this response. It replaces an expired token of the same name, and resumes that token's subscriptions. A publisher token needs an office that is both admin and approver.");

pub(crate) async fn add(
    app: AppState,
    JsonBody(AddTokenBody { name, scope, ttl_s }): JsonBody<AddTokenBody>,
) -> Result<(Extension<Did>, Created<Json<AddedToken>>), Problem> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_allowed) {
        let problem =
            format!("expected 1 to {NAME_BYTES_MAX} ASCII letters, digits, hyphens or underscores");
        return Err(invalid("name", problem));
    }
    if ttl_s.is_some_and(|seconds| !(1..=TTL_S_MAX).contains(&seconds)) {
        return Err(invalid("ttl_s", format!("expected 1 to {TTL_S_MAX} seconds (ten years)")));
    }
    if scope == TokenScope::Publisher {
        check_publisher(&app).await?;
    }

    let mut bytes = [0_u8; 32];
    getrandom::fill(&mut bytes).map_err(|_| Problem::unexpected())?;
    let secret = Zeroizing::new(format!("fasti_{}", hex::encode(bytes)));
    let added = Timestamp::now().as_millisecond();
    let expires = ttl_s.map(|seconds| added + i64::from(seconds) * 1000);
    let token = Token {
        scope,
        hash: hash(&secret),
        added,
        expires,
        creator: app.handle.viewer.name().to_owned(),
        last_used: LastUse::default(),
    };

    let summary = TokenSummary::new(name.clone(), &token);
    let validity = ttl_s.map(|seconds| format!(", valid for {seconds} s")).unwrap_or_default();
    let done =
        audit::did(format!("added token {name:?} with the scope {}{validity}", json!(scope)));

    let adding = app.tokens.change(&app.node, move |tokens| {
        tokens.retain(|other, token| *other != name || !token.is_renewable());
        if tokens.contains_key(&name) {
            let detail =
                format!("token {name:?} already exists; remove it first, or choose another name");
            return Err(Problem::new(StatusCode::CONFLICT, "exists", detail));
        }
        if tokens.len() >= TOKENS_MAX {
            return Err(Problem::unprocessable(format!(
                "a node has at most {TOKENS_MAX} tokens; remove one first"
            )));
        }
        tokens.insert(name, token);
        Ok(())
    });
    adding.await?;
    Ok((done, Created(Json(AddedToken { summary, token: secret }))))
}

/// The core checks this again for each publication, because roles change.
async fn check_publisher(app: &AppState) -> Result<(), CommandError> {
    app.handle.ask(CheckAdmission).await?;
    let status = app.handle.ask(StatusWithoutConflicts).await?;
    let has = |role: Role| {
        status.members.iter().any(|member| member.this && member.roles.contains(&role))
    };
    if has(Role::Admin) && has(Role::Approver) {
        return Ok(());
    }
    let problem = "a publisher token bypasses the four-eyes rule, so only an office that is both admin and approver can create one";
    Err(CommandError::NotAllowed(problem.into()))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RemovedToken {
    name: String,
    /// The names of the subscriptions that the removal paused.
    paused: Vec<String>,
}

pub(crate) const REMOVE: Doc = Doc::new("removeToken", "Revoke a named API token")
    .details("Its streams end immediately, and its subscriptions are paused.")
    .errors(&[404]);

pub(crate) async fn remove(
    app: AppState,
    Id(name): Id,
) -> Result<(Extension<Did>, Json<RemovedToken>), Problem> {
    let name = Person::token_name(&name).unwrap_or(&name).to_owned();
    let was_renewable = app.tokens.list().get(&name).is_some_and(Token::is_renewable);

    // The token expires first and is removed last, so that a request that fails in between can be repeated.
    let key = name.clone();
    let expiring = app.tokens.change(&app.node, move |tokens| {
        let token = tokens.get_mut(&key).ok_or_else(|| {
            let detail = format!("no token {key:?} at this office; see fasti token list");
            Problem::new(StatusCode::NOT_FOUND, "unknown-token", detail)
        })?;
        token.hash.clear();
        token.expires = Some(Timestamp::now().as_millisecond());
        Ok(())
    });
    expiring.await?;

    let mut paused = Vec::new();
    for view in app.handle.ask(Subscriptions).await? {
        // A new token ends the pause of an expiry. It does not end that of a revocation, because a thief may have set the URL.
        let keeps_its_pause = was_renewable && view.state == SystemState::Paused;
        if view.options.token() == Some(name.as_str()) && !keeps_its_pause {
            let edit = SubscriptionEdit { paused: Some(true), ..SubscriptionEdit::default() };
            app.handle.ask(EditSubscription { system: view.id.to_string(), edit }).await?;
            paused.push(view.name);
        }
    }

    let key = name.clone();
    let removing = app.tokens.change(&app.node, move |tokens| {
        tokens.remove(&key);
        Ok(())
    });
    removing.await?;
    let done = audit::did(format!("removed token {name:?}; paused systems: {paused:?}"));
    Ok((done, Json(RemovedToken { name, paused })))
}
