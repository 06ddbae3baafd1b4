//! Lets users replace their generated password with one that they choose.

use axum::Extension;
use axum::http::{HeaderMap, StatusCode};
use schemars::JsonSchema;
use serde::Deserialize;
use zeroize::Zeroizing;

use crate::access::chosen::{CHARS_MAX, CHARS_MIN};
use crate::access::sessions::Whose;
use crate::guard::audit::{self, Did};
use crate::guard::auth::{self, Caller};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{NoContent, SetCookie};
use crate::state::AppState;
use crate::v1::login::{self, ClientAddress};
use crate::v1::me;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangePasswordBody {
    /// The password with which the user signs in to the web UI.
    #[schemars(with = "String")]
    current: Zeroizing<String>,
    #[schemars(with = "String", length(min = CHARS_MIN, max = CHARS_MAX))]
    new: Zeroizing<String>,
}

pub(crate) const CHANGE: Doc = Doc::new("changeMyPassword", "Choose your password for the web UI")
    .details(
        "Ends all your sessions and starts a new one. The chosen password works only for `POST /v1/session`. From then on, app \
         passwords work only with Basic authentication and grant at most the editor role.",
    )
    .errors(&[422, 429]);

pub(crate) async fn change(
    app: AppState,
    Extension(caller): Extension<Caller>,
    ClientAddress(source): ClientAddress,
    headers: HeaderMap,
    JsonBody(ChangePasswordBody { current, new }): JsonBody<ChangePasswordBody>,
) -> Result<(SetCookie, Extension<Did>, NoContent), Problem> {
    let name = me::user(&caller.name)?.to_owned();
    if app.people.uses_sign_on(&name) {
        let detail = "you sign in with SSO; change your password at your identity provider";
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
    }
    if !(CHARS_MIN..=CHARS_MAX).contains(&new.chars().count()) || new == current {
        let detail = format!(
            "new: expected {CHARS_MIN} to {CHARS_MAX} characters that differ from the current password"
        );
        return Err(Problem::unprocessable(detail));
    }

    // A 401 would tell the web UI that its session has ended.
    let (person, old) = match auth::check_sign_in(&app, &name, current, source).await {
        Err(problem) if problem.is_unauthorized() => return Err(wrong_password()),
        checked => checked?,
    };

    let chosen = app.hasher.hash(new).await?;
    let user = name.clone();
    let proof =
        app.people.change(move |people| people.choose_password(&user, &old, chosen)).await?;
    let proof = proof.ok_or_else(wrong_password)?;

    app.sessions.end_all(&name);
    let cookie = login::begin_session(&app, &headers, Whose::Person { name, proof }, person.role)?;
    Ok((SetCookie(cookie), audit::did("changed their password"), NoContent))
}

fn wrong_password() -> Problem {
    Problem::new(StatusCode::FORBIDDEN, "wrong-password", "the current password is incorrect")
}
