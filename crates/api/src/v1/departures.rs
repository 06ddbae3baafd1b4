//! Ends the access of a user who is disabled, removed or expired, and lists what they set up.
//!
//! The user's own credentials are revoked, and the API tokens that they created expire. The subscriptions and users that they
//! *set up* keep working, because those belong to other systems and people. The operator is advised to check them.

use std::collections::BTreeSet;
use std::time::Duration;

use fasti_base::warning::{Warning, WarningKind};
use fasti_events::address;
use fasti_model::command::{Condition, PrivateHandOver, Subscriptions};
use fasti_model::systems::Target;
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
    /// After disabling or removal: the subscriptions and users that the user set up. They keep working.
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

/// Revokes the credentials of a disabled or removed user, and lists the remaining work. `existing` is the result of
/// [`credentials::local`] before the change.
pub(super) async fn depart(app: &AppState, user: &User, existing: Vec<Credential>) -> Offboarding {
    let mut revocations = credentials::revoke_all(app, &user.account, existing).await;
    let warnings = &mut revocations.warnings;

    let expired_tokens = expire_tokens(app, user, warnings).await;
    let set_up = set_up_by(app, user).await.unwrap_or_else(|problem| {
        warnings.push(Warning::new(
            WarningKind::Access,
            format!("cannot list what the user set up: {}", problem.detail()),
        ));
        Vec::new()
    });
    warnings.extend(set_up_warnings(&set_up));

    let count = count_upcoming_events(app, user).await;
    if count > 0 {
        let id = user.account.id();
        warnings.push(Warning::new(WarningKind::EventsLeft, format!("upcoming events of this user: {count}; see fasti user hand-over {id} --to NAME --dry-run")));
    }
    Offboarding { revocations, expired_tokens, set_up }
}

/// Lets the tokens that the user created expire, and returns their names. A warning says how to replace them.
async fn expire_tokens(app: &AppState, user: &User, warnings: &mut Vec<Warning>) -> Vec<String> {
    let names = match app.tokens.expire_created_by(&app.node, &user.account).await {
        Ok(names) => names,
        Err(problem) => {
            let text = format!("the user's tokens are still valid: {}", problem.detail());
            warnings.push(Warning::new(WarningKind::Access, text));
            return Vec::new();
        }
    };

    if !names.is_empty() {
        let text = format!(
            "the user created the tokens {}, which have now expired; add a token of the same name for each program",
            audit::uids(&names)
        );
        warnings.push(Warning::new(WarningKind::Access, text));
    }
    names
}

/// One warning for each kind of thing that the user set up.
fn set_up_warnings(set_up: &[SetUp]) -> Vec<Warning> {
    const ADVICE: [(&str, &str); 2] = [
        ("subscription", "check their URLs, and rotate their secrets"),
        ("user", "reset each password that they may know"),
    ];

    let mut warnings = Vec::new();
    for (kind, advice) in ADVICE {
        let of_kind = set_up.iter().filter(|item| item.kind == kind);
        let names = Vec::from_iter(of_kind.map(|item| item.name.clone()));
        if !names.is_empty() {
            let names = audit::uids(&names);
            warnings.push(Warning::new(
                WarningKind::Access,
                format!("the user set up the {kind}s {names}, which keep working; {advice}"),
            ));
        }
    }
    warnings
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

async fn set_up_by(app: &AppState, user: &User) -> Result<Vec<SetUp>, Problem> {
    let ids = BTreeSet::from_iter(&user.set_up);
    let word = |value: serde_json::Value| value.as_str().unwrap_or_default().to_owned();

    let mut found = Vec::new();
    for view in app.handle.ask(Subscriptions).await? {
        if ids.contains(&view.id.to_string()) {
            let target = Target { url: view.url, options: view.options };
            let detail = subscriptions::destination(&target);
            found.push(SetUp { kind: "subscription", name: view.name, detail });
        }
    }
    for other in app.people.list() {
        let has_access = other.removed.is_none() && !other.is_disabled();
        if has_access && ids.contains(&other.account.id().to_string()) {
            found.push(SetUp { kind: "user", name: other.name, detail: word(json!(other.role)) });
        }
    }
    Ok(found)
}
