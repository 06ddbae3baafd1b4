//! People's app passwords, as the operator manages them.

use axum::{Extension, Json};
use fasti_core::command::PersonRole;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use zeroize::Zeroizing;

use crate::access::people::User;
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::Created;
use crate::state::AppState;

/// A user of this node.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "User")]
pub(crate) struct UserSummary {
    name: String,
    role: PersonRole,
    /// The creation time (Unix milliseconds).
    added: i64,
    /// The number of app passwords.
    passwords: usize,
    /// The time of the last single sign-on, to the hour (Unix milliseconds). Null for users that an operator added.
    signed_on: Option<i64>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct UserList {
    /// Sorted by name.
    users: Vec<UserSummary>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listUsers", "List this node's users");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<UserList>, Problem> {
    let summary = |(name, user): (String, User)| UserSummary {
        name,
        role: user.role,
        added: user.added,
        passwords: user.passwords.len(),
        signed_on: user.signs_on.map(|sign_on| sign_on.last),
    };
    let people = app.people.change(|people| Ok(people.list())).await?;
    let all = people.into_iter().map(summary).collect();
    let (users, next) = paging.page(all, |user| user.name.clone())?;
    Ok(Json(UserList { users, next }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddUserBody {
    #[schemars(length(min = 1, max = 64))]
    name: String,
    #[serde(default)]
    role: PersonRole,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AddedUser {
    name: String,
    role: PersonRole,
    #[schemars(with = "String")]
    password: Zeroizing<String>,
}

pub(crate) const ADD: Doc = Doc::new("addUser", "Add a user with an app password")
    .details("The password is shown only in this response, and is valid only at this node.");

pub(crate) async fn add(
    app: AppState,
    JsonBody(AddUserBody { name, role }): JsonBody<AddUserBody>,
) -> Result<(Extension<Did>, Created<Json<AddedUser>>), Problem> {
    let done = audit::did(format!("added user {name:?} with the role {}", json!(role)));
    let added = app.people.change(move |people| {
        let password = people.add(&name, role)?;
        Ok(AddedUser { name, role, password })
    });
    Ok((done, Created(Json(added.await?))))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditUserBody {
    role: PersonRole,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct EditedUser {
    name: String,
    role: PersonRole,
}

pub(crate) const EDIT: Doc = Doc::new("editUser", "Change a user's role")
    .details("The role applies immediately. The password stays valid.")
    .errors(&[404]);

pub(crate) async fn edit(
    app: AppState,
    Id(name): Id,
    JsonBody(EditUserBody { role }): JsonBody<EditUserBody>,
) -> Result<(Extension<Did>, Json<EditedUser>), Problem> {
    let done = audit::did(format!("gave user {name:?} the role {}", json!(role)));
    let edited = app.people.change(move |people| {
        people.edit(&name, role)?;
        Ok(EditedUser { name, role })
    });
    Ok((done, Json(edited.await?)))
}

pub(crate) const RESET_PASSWORD: Doc = Doc::new("resetPassword", "Reset a user's password")
    .details("The new password is shown only in this response. The old ones, and their sessions, stop working immediately.")
    .errors(&[404]);

pub(crate) async fn reset_password(
    app: AppState,
    Id(name): Id,
) -> Result<(Extension<Did>, Created<Json<AddedUser>>), Problem> {
    let done = audit::did(format!("reset the password of user {name:?}"));
    let reset = app.people.change(move |people| {
        let (password, role) = people.reset_password(&name)?;
        Ok(AddedUser { name, role, password })
    });
    Ok((done, Created(Json(reset.await?))))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RemovedUser {
    name: String,
}

pub(crate) const REMOVE: Doc = Doc::new("removeUser", "Remove a user")
    .details("The user's passwords stop working immediately.")
    .errors(&[404]);

pub(crate) async fn remove(
    app: AppState,
    Id(name): Id,
) -> Result<(Extension<Did>, Json<RemovedUser>), Problem> {
    let done = audit::did(format!("removed user {name:?}"));
    let removed = app.people.change(move |people| {
        people.remove(&name)?;
        Ok(RemovedUser { name })
    });
    Ok((done, Json(removed.await?)))
}
