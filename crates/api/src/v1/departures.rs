//! Ends the access of a user who is disabled, removed or expired, and lists what they set up.
//!
//! The user's own credentials are revoked, the API tokens that they created expire, and the subscriptions that they *set up* pause.
//! That stops programs, so an operator must confirm it. The users that they set up are other people, who keep their access.

use std::time::Duration;

use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::address;
use fasti_model::command::{Condition, PrivateHandOver, SubscriptionView};
use fasti_model::systems::Target;
use fasti_replication::notice::systems::SystemState;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;

use super::credentials::{self, Credential, Revocations};
use super::hand_over::{self, NewOrganizer};
use super::subscriptions;
use crate::access::people::{User, UserEdit};
use crate::guard::{audit, audit_log};
use crate::http::problem::Problem;
use crate::state::{AppState, ServerState};

/// An expired account has no access at once. Its shared feeds and tickets end with the next check.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The result of a change to a user.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Offboarding {
    #[serde(flatten)]
    pub(super) revocations: Revocations,
    /// After disabling or removal: the API tokens that the user created, which have now expired.
    expired_tokens: Vec<String>,
    /// After disabling or removal: the subscriptions that the user set up, which are now paused, and the users, who keep their access.
    set_up: Vec<SetUp>,
}

/// A subscription or user that a departing user set up.
#[derive(Serialize, JsonSchema)]
struct SetUp {
    /// `subscription` or `user`.
    kind: &'static str,
    name: String,
    /// A subscription's destination or a user's role.
    detail: String,
}

impl SetUp {
    fn subscription(view: SubscriptionView) -> Self {
        let target = Target { url: view.url, options: view.options };
        Self { kind: "subscription", name: view.name, detail: subscriptions::destination(&target) }
    }
}

impl Offboarding {
    /// The end of an audit record.
    pub(super) fn for_audit(&self) -> String {
        let names = self.set_up.iter().map(|item| format!("{} {}", item.kind, item.name));
        let set_up = match &Vec::from_iter(names)[..] {
            [] => String::new(),
            names => format!("; the user had set up {}", audit::uids(names)),
        };
        let expired = match &self.expired_tokens[..] {
            [] => String::new(),
            names => format!("; expired the tokens {}", audit::uids(names)),
        };
        self.revocations.for_audit() + &expired + &set_up
    }
}

/// Refuses a departure that would stop programs, unless the request confirms it.
pub(super) async fn require_confirmation(app: &AppState, user: &User) -> Result<(), Problem> {
    if app.handle.is_confirmed {
        return Ok(());
    }

    let mut effects = Vec::new();
    for name in app.tokens.created_by(&user.account) {
        effects.push(format!(
            "the API token {name:?}, which this user created, expires; its program stops until you add a token of the same name"
        ));
    }
    for view in app.people.subscriptions_of(&user.account).await? {
        if view.state != SystemState::Paused {
            let SetUp { name, detail, .. } = SetUp::subscription(view);
            effects.push(format!(
                "the subscription {name:?} ({detail}), which this user set up, pauses until you check and resume it"
            ));
        }
    }
    if effects.is_empty() {
        return Ok(());
    }

    let warnings = effects.into_iter().map(|text| Warning::new(WarningKind::SystemsStopped, text));
    Err(CommandError::NeedsConfirmation(warnings.collect()).into())
}

/// Revokes the credentials of a disabled or removed user, and lists the remaining work. `existing` is the result of
/// [`credentials::local`] before the change.
pub(super) async fn depart(app: &AppState, user: &User, existing: Vec<Credential>) -> Offboarding {
    let revocations = credentials::revoke_all(app, &user.account, existing).await;
    let mut result = stop_programs(app, user, revocations).await;
    let warnings = &mut result.revocations.warnings;

    let users = users_set_up_by(app, user);
    warnings.extend(password_warning(&users));
    result.set_up.extend(users);

    let count = count_upcoming_events(app, user).await;
    if count > 0 {
        let id = user.account.id();
        warnings.push(Warning::new(WarningKind::EventsLeft, format!("upcoming events of this user: {count}; see fasti user hand-over {id} --to NAME --dry-run")));
    }
    result
}

/// Stops the programs that disabled and removed users still have, as after a crash or an upgrade. Call it at the start.
pub(crate) async fn finish_interrupted(server: ServerState) {
    let app = AppState::of_node(server.clone());
    let has_left = |user: &User| user.removed.is_some() || user.is_disabled();
    for user in app.people.list().into_iter().filter(has_left) {
        let result = stop_programs(&app, &user, Revocations::default()).await;
        for warning in &result.revocations.warnings {
            tracing::warn!(error = warning.text.as_str(), "cannot finish a user's departure");
        }

        let stopped = result.for_audit();
        if !stopped.is_empty() {
            let did = format!("finished the departure of {}{stopped}", user.label());
            audit_log::write_internal(server.clone(), did).await;
        }
    }
}

/// Lets the tokens that a departed user created expire, and pauses the subscriptions that they set up.
async fn stop_programs(app: &AppState, user: &User, mut revocations: Revocations) -> Offboarding {
    let warnings = &mut revocations.warnings;
    let expiry = app.tokens.expire_created_by(&app.node, &user.account).await;
    let expired_tokens = or_warn(expiry, "the user's tokens are still valid", warnings);
    let pause = app.people.pause_subscriptions_of(&user.account).await;
    let paused = or_warn(pause, "the user's subscriptions may still be active", warnings);

    let set_up = paused.into_iter().map(SetUp::subscription).collect();
    Offboarding { revocations, expired_tokens, set_up }
}

/// The user has already lost access, so a step that fails becomes a warning, and the other steps go on.
fn or_warn<T>(
    result: Result<Vec<T>, Problem>,
    consequence: &str,
    warnings: &mut Vec<Warning>,
) -> Vec<T> {
    result.unwrap_or_else(|problem| {
        let text = format!("{consequence}: {}", problem.detail());
        warnings.push(Warning::new(WarningKind::Access, text));
        Vec::new()
    })
}

/// `None` if the departed user set up no other users.
fn password_warning(users: &[SetUp]) -> Option<Warning> {
    let names: Vec<String> = users.iter().map(|user| user.name.clone()).collect();
    let text = format!(
        "the user set up the users {}, who keep their access; reset each password that they may know",
        audit::uids(&names)
    );
    (!names.is_empty()).then(|| Warning::new(WarningKind::Access, text))
}

/// Counts the events in a dry run of a hand-over to a placeholder. Zero if that fails.
async fn count_upcoming_events(app: &AppState, user: &User) -> usize {
    let placeholder =
        NewOrganizer { address: address::of_person("successor", "office"), author: None };
    let events = hand_over::run(
        app,
        &user.account,
        placeholder,
        PrivateHandOver::Keep,
        true,
        Condition::Always,
    )
    .await;
    events.map_or(0, |events| events.len())
}

/// Disables each user whose account has expired, as an operator would. Runs until it is dropped.
pub(crate) async fn disable_expired(server: ServerState) {
    let app = AppState::of_node(server.clone());
    loop {
        tokio::time::sleep(EXPIRY_CHECK_INTERVAL).await;
        for user in app.people.newly_expired() {
            let author = user.account.author().to_owned();
            let existing = credentials::local(&app);
            let edit = UserEdit { disabled: Some(true), ..UserEdit::default() };
            if let Err(problem) = app.people.change(move |people| people.edit(&author, &edit)).await
            {
                tracing::warn!(
                    error = problem.detail(),
                    "cannot disable an expired user; retrying"
                );
                continue;
            }

            let result = depart(&app, &user, existing).await.for_audit();
            let did = format!("disabled {}, whose account has expired{result}", user.label());
            audit_log::write_internal(server.clone(), did).await;
        }
    }
}

/// The users with access whom a user added, or whose password they reset.
fn users_set_up_by(app: &AppState, user: &User) -> Vec<SetUp> {
    let mut found = Vec::new();
    for other in app.people.list() {
        let has_access = other.removed.is_none() && !other.is_disabled();
        if has_access && user.set_up.contains(&other.account.id().to_string()) {
            let role = json!(other.role).as_str().unwrap_or_default().to_owned();
            found.push(SetUp { kind: "user", name: other.name, detail: role });
        }
    }
    found
}
