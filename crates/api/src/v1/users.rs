//! The office's users, as operators manage them: adding, editing, disabling and removing them, and resetting their passwords.
//!
//! `app.people` stores the users of this node. Author names are unique: the second user called `dana` has `dana (2)`. A user who is
//! disabled or removed *departs*: [`depart`] revokes their credentials.

use axum::{Extension, Json};
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningKind, WarningLists};
use fasti_events::address;
use fasti_model::command::Members;
use fasti_replication::statement::Role;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use zeroize::Zeroizing;

use super::credentials;
use super::departures::{Offboarding, depart, require_confirmation};
use crate::access::people::{User, UserEdit};
use crate::doctor::Check;
use crate::guard::audit::{self, Did};
use crate::http::extract::{Id, Query};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::Created;
use crate::state::AppState;

/// A user of this node.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "User")]
pub(crate) struct UserSummary {
    /// The user's permanent ID at this office. Routes accept it in place of the name.
    id: String,
    name: String,
    /// The name in the user's new changes. It has a number if another user has or had a similar name.
    author: String,
    /// Every author name that the user has had, oldest first.
    authors: Vec<String>,
    /// The assigned mail addresses, starting with the primary one.
    addresses: Vec<String>,
    /// All addresses by which meetings can name the user, starting with the primary one.
    calendar_addresses: Vec<String>,
    /// Whether the user shares an address with another user, because an earlier release confused their names.
    ambiguous: bool,
    /// Whether an operator disabled the user, or the account has expired.
    disabled: bool,
    /// The time at which the account expires (Unix milliseconds). Null if it never does.
    expires: Option<i64>,
    /// The time of the user's last request (Unix milliseconds). Null if none was recorded.
    last_used: Option<i64>,
    /// Whether the user is responsible for the office's sign-offs.
    responsible: bool,
    /// The time of removal (Unix milliseconds). Null for a current user.
    removed: Option<i64>,
    role: PersonRole,
    /// The creation time (Unix milliseconds).
    added: i64,
    /// The number of app passwords.
    passwords: usize,
    /// The time of the last single sign-on, to the hour (Unix milliseconds). Null for users that an operator added.
    signed_on: Option<i64>,
}

impl UserSummary {
    fn new(user: User, office: &str) -> Self {
        Self {
            id: user.account.id().to_string(),
            disabled: user.is_disabled(),
            expires: user.expires,
            last_used: user.last_used.time(),
            name: user.name,
            author: user.account.author().to_owned(),
            authors: user.account.authors.clone(),
            calendar_addresses: address::of_account(&user.account, office),
            ambiguous: address::shared_by(&user.account, office).is_some(),
            addresses: user.account.addresses,
            responsible: user.responsible,
            removed: user.removed,
            role: user.role,
            added: user.added,
            passwords: user.passwords.len(),
            signed_on: user.signs_on.map(|sign_on| sign_on.last),
        }
    }
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct UsersQuery {
    /// List the removed users instead.
    #[serde(default)]
    removed: bool,
    /// The maximum number of items. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct UserList {
    /// Sorted by name.
    users: Vec<UserSummary>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listUsers", "List this node's users");

pub(crate) async fn list(
    app: AppState,
    Query(query): Query<UsersQuery>,
) -> Result<Json<UserList>, Problem> {
    let mut all = app.people.list();
    let office = app.address_name().await?;
    all.retain(|user| user.removed.is_some() == query.removed);

    let key = |user: &User| format!("{}\0{}", user.name, user.account.id());
    all.sort_by_cached_key(key);
    let (users, next) = Paging::new(query.limit, query.after).page(all, key)?;
    let users = users.into_iter().map(|user| UserSummary::new(user, &office)).collect();
    Ok(Json(UserList { users, next }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddUserBody {
    #[schemars(length(min = 1, max = 64))]
    name: String,
    #[serde(default)]
    role: PersonRole,
    /// The user's mail addresses. The first is the primary one.
    #[serde(default)]
    addresses: Vec<String>,
    /// Accept addresses that another user has or had. The meetings at those addresses, including private ones, pass to this user.
    #[serde(default)]
    reuse_addresses: bool,
    /// The time at which the user is disabled automatically (Unix milliseconds). The default is never.
    expires: Option<i64>,
}

/// A user with a new password.
#[derive(Serialize, JsonSchema)]
pub(crate) struct AddedUser {
    id: String,
    name: String,
    role: PersonRole,
    #[schemars(with = "String")]
    password: Zeroizing<String>,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
}

pub(crate) const ADD: Doc = Doc::new("addUser", "Add a user with an app password")
    .details("The password is shown only in this response, and is valid only at this node.");

pub(crate) async fn add(
    app: AppState,
    JsonBody(AddUserBody { name, role, addresses, reuse_addresses, expires }): JsonBody<
        AddUserBody,
    >,
) -> Result<(Extension<Did>, Created<Json<AddedUser>>), Problem> {
    let expiry = expires.map(future_time).transpose()?;
    let edit = UserEdit {
        name: Some(name),
        role: Some(role),
        addresses: Some(addresses),
        reuse_addresses,
        expires: Some(expires),
        ..UserEdit::default()
    };
    let role_warning = role_warning(&app, edit.role).await?;

    let (user, password) = app.people.change(move |people| people.add(&edit)).await?;
    let id = user.account.id().to_string();
    let warnings = namesake_warning(&user).into_iter().chain(role_warning).collect();
    app.people.note_set_up(app.handle.viewer.name(), id.clone()).await;

    let expiry = expiry.map(|time| format!(", until {time}")).unwrap_or_default();
    let done = audit::did(format!(
        "added user {:?} with the role {}, the addresses {:?} and the ID {id}{expiry}",
        user.name,
        json!(role),
        user.account.addresses
    ));
    Ok((done, Created(Json(AddedUser { id, name: user.name, role, password, warnings }))))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct EditedUser {
    #[serde(flatten)]
    user: UserSummary,
    #[serde(flatten)]
    effects: Offboarding,
}

pub(crate) const EDIT: Doc = Doc::new("editUser", "Change, rename, disable or enable a user")
    .details("Changes apply immediately. Passwords stay valid unless the user is disabled. Renaming ends the user's sessions.")
    .errors(&[404, 409, 412, 422]);

pub(crate) async fn edit(
    app: AppState,
    Id(name): Id,
    JsonBody(edit): JsonBody<UserEdit>,
) -> Result<(Extension<Did>, Json<EditedUser>), Problem> {
    let barred = app.people.resolve(&name).filter(|user| user.is_barred);
    if let Some(user) = barred
        && edit.disabled == Some(false)
    {
        return readmit(&app, user, &edit).await;
    }

    let before = app.people.current(&name)?;
    if edit.responsible == Some(true) && edit.role.unwrap_or(before.role) < PersonRole::Editor {
        return Err(invalid(
            "responsible",
            "a reader cannot sign off; give the user the role editor",
        ));
    }
    // A null removes the expiry, and needs no check.
    if let Some(milliseconds) = edit.expires.flatten() {
        future_time(milliseconds)?;
    }
    let actions = describe_edit(&before, &edit);
    if actions.is_empty() {
        return Err(Problem::unprocessable("expected at least one field to change"));
    }

    if edit.disabled == Some(true) {
        require_confirmation(&app, &before).await?;
    }

    let author = before.account.author().to_owned();
    let disabled = edit.disabled;
    let changes_expiry = edit.expires.is_some();
    // Disabling deletes the passwords, so the credentials are listed first.
    let existing = credentials::local(&app);
    let role_warning = role_warning(&app, edit.role).await?;

    let user = app.people.change(move |people| people.edit(&author, &edit)).await?;
    let mut effects = match disabled {
        Some(true) => depart(&app, &user, existing).await,
        _ => Offboarding::default(),
    };

    let warnings = &mut effects.revocations.warnings;
    warnings.extend(role_warning);
    if disabled == Some(false) && user.passwords.is_empty() && user.signs_on.is_none() {
        warnings.push(Warning::new(
            WarningKind::NoPassword,
            "the user has no password; create one with fasti user reset-password",
        ));
    }
    if changes_expiry && disabled.is_none() && user.is_disabled() {
        warnings.push(Warning::new(
            WarningKind::Access,
            "the user stays disabled; to change that, run fasti user enable",
        ));
    }
    if user.name != before.name {
        app.sessions.end_all(before.account.author());
        warnings.extend(namesake_warning(&user));
    }

    app.people.announce().await?;
    let done = audit::did(actions.join("; ") + &effects.for_audit());
    let user = UserSummary::new(user, &app.address_name().await?);
    Ok((done, Json(EditedUser { user, effects })))
}

/// Lets a removed user sign on again. They become a user only then, so nothing else about them can change.
async fn readmit(
    app: &AppState,
    user: User,
    edit: &UserEdit,
) -> Result<(Extension<Did>, Json<EditedUser>), Problem> {
    let actions = describe_edit(&user, edit);
    let [action] = &actions[..] else {
        return Err(Problem::unprocessable(
            "a removed user can only be enabled; change the rest after they sign in",
        ));
    };

    let account = user.account.clone();
    app.people.change(move |people| people.readmit(&account)).await?;
    let user = UserSummary::new(user, &app.address_name().await?);
    Ok((audit::did(action.clone()), Json(EditedUser { user, effects: Offboarding::default() })))
}

/// One action for the audit log for each field that an edit sets.
fn describe_edit(before: &User, edit: &UserEdit) -> Vec<String> {
    let label = before.label();
    let mut actions = Vec::new();
    if let Some(expires) = edit.expires {
        let time = expires.and_then(|milliseconds| Timestamp::from_millisecond(milliseconds).ok());
        let time = time.map_or_else(|| "never".to_owned(), |time| time.to_string());
        actions.push(format!("set the expiry of {label} to {time}"));
    }
    if let Some(is_responsible) = edit.responsible {
        let negation = if is_responsible { "" } else { "not " };
        actions.push(format!("made {label} {negation}responsible for sign-offs"));
    }
    if let Some(role) = edit.role {
        actions.push(format!("gave user {:?} the role {}", before.name, json!(role)));
    }
    if let Some(name) = &edit.name {
        actions.push(format!("renamed {label} to {name:?}"));
    }
    if let Some(addresses) = &edit.addresses {
        actions.push(format!("gave {label} the addresses {addresses:?}"));
    }
    if let Some(is_disabled) = edit.disabled {
        let verb = if is_disabled { "disabled" } else { "enabled" };
        actions.push(format!("{verb} {label}"));
    }
    actions
}

pub(crate) const RESET_PASSWORD: Doc = Doc::new("resetPassword", "Reset a user's password")
    .details("The new password is shown only in this response. The old ones, their sessions and the user's personal feeds stop working immediately.")
    .errors(&[404]);

pub(crate) async fn reset_password(
    app: AppState,
    Id(name): Id,
) -> Result<(Extension<Did>, Created<Json<AddedUser>>), Problem> {
    let User { name, account, .. } = app.people.current(&name)?;
    let done = audit::did(format!("reset the password of user {name:?}"));
    let id = account.id().to_string();

    let author = account.author().to_owned();
    let (password, role) = app.people.change(move |people| people.reset_password(&author)).await?;
    app.people.note_set_up(app.handle.viewer.name(), id.clone()).await;
    credentials::remove_feeds(&app, move |_, feed| feed.belongs_to(&account)).await?;
    Ok((done, Created(Json(AddedUser { id, name, role, password, warnings: Vec::new() }))))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RemovedUser {
    name: String,
    id: String,
    #[serde(flatten)]
    effects: Offboarding,
}

pub(crate) const REMOVE: Doc = Doc::new("removeUser", "Remove a user")
    .details("All of the user's credentials stop working immediately, and single sign-on refuses them until they are enabled. A new user with the same name inherits nothing.")
    .errors(&[404]);

pub(crate) async fn remove(
    app: AppState,
    Id(name): Id,
) -> Result<(Extension<Did>, Json<RemovedUser>), Problem> {
    let user = app.people.current(&name)?;
    require_confirmation(&app, &user).await?;

    let existing = credentials::local(&app);
    let author = user.account.author().to_owned();
    app.people.change(move |people| people.remove(&author, false)).await?;

    let effects = depart(&app, &user, existing).await;
    let done = audit::did(format!("removed {}{}", user.label(), effects.for_audit()));
    Ok((done, Json(RemovedUser { id: user.account.id().to_string(), name: user.name, effects })))
}

/// Lists the accounts that share an address, if there are any.
pub(super) async fn check_ambiguous(app: &AppState) -> Option<Check> {
    let office = app.address_name().await.ok()?;
    let current = app.people.list().into_iter().filter(|user| user.removed.is_none());
    let describe = |user: User| {
        Some(format!("{:?} ({})", user.name, address::shared_by(&user.account, &office)?))
    };
    let listed: Vec<String> = current.filter_map(describe).collect();

    let summary = format!(
        "users share an address, and none of them sees private invitations to it: {}",
        listed.join(", ")
    );
    let remedy =
        "give each address to one user: fasti user addresses NAME --add ADDRESS --reuse-addresses";
    Some(match listed.is_empty() {
        true => Check::ok("ambiguous_users", "No users share an address."),
        false => Check::warning("ambiguous_users", summary, remedy),
    })
}

/// An expiry revokes credentials for good, so a mistyped date must not cause one.
fn future_time(milliseconds: i64) -> Result<Timestamp, Problem> {
    let time =
        Timestamp::from_millisecond(milliseconds).ok().filter(|time| *time > Timestamp::now());
    time.ok_or_else(|| {
        invalid("expires", "expected a future time; to end the user's access now, disable them")
    })
}

fn namesake_warning(user: &User) -> Option<Warning> {
    let author = user.account.author();
    (author != user.name).then(|| Warning::new(WarningKind::Name, format!("another user has or had this name or a similar one; this user gets none of their events or addresses, and appears in history as {author:?}")))
}

/// Warns of a new approver at an office whose approvals the network refuses.
async fn role_warning(
    app: &AppState,
    role: Option<PersonRole>,
) -> Result<Option<Warning>, Problem> {
    if role != Some(PersonRole::Approver) {
        return Ok(None);
    }
    let own = app.handle.ask(Members).await?.into_iter().find(|member| member.this);
    let without_role = own.filter(|office| !office.roles.contains(&Role::Approver));
    Ok(without_role.map(|office| {
        Warning::new(WarningKind::Access, format!(
            "this user cannot approve policies yet, because {} is not an approver office; an admin office can give it that role",
            office.name
        ))
    }))
}
