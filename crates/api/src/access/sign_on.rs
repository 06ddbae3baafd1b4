//! Single sign-on through an OpenID Connect provider or an authenticating proxy. A user's groups determine their role.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use fasti_base::person::{Person, PersonRole};

use crate::Handle;
use crate::access::identity::{Identity, is_group_id};
use crate::access::people::People;
use crate::access::tokens::Tokens;
use crate::http::problem::Problem;

/// A refusal names at most this many of a user's groups.
const SHOWN_GROUPS_MAX: usize = 20;

/// The secrets of a sign-on in progress. The browser keeps them, so that no other client can complete the sign-on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departure {
    /// The OAuth `state`, which the provider returns in its redirect.
    pub state: String,
    /// The nonce, which the provider returns in the signed ID token.
    pub nonce: String,
    /// The PKCE verifier (RFC 7636), which is required to redeem the authorization code.
    pub verifier: String,
}

/// The future result of a [`Provider`] call. An error is a message for the user.
pub type Answered<T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send>>;

/// An identity provider.
pub trait Provider: Send + Sync + 'static {
    /// Starts a sign-on with the redirect URI `back`. Returns the authorization URL, and the secrets for the browser to
    /// keep.
    fn leave(&self, back: String) -> Answered<(String, Departure)>;

    /// Like [`Provider::leave`], without asking for the user's groups.
    fn leave_without_groups(&self, back: String) -> Answered<(String, Departure)> {
        self.leave(back)
    }

    /// Completes a sign-on: exchanges the authorization code for the user's identity.
    fn identify(&self, back: String, code: String, left: Departure) -> Answered<Identity>;

    /// Like [`Provider::identify`], for providers that need the node's trusted audiences or the groups that have a role.
    fn identify_for(
        &self,
        _settings: &SignOn,
        back: String,
        code: String,
        left: Departure,
    ) -> Answered<Identity> {
        self.identify(back, code, left)
    }
}

/// The single sign-on settings.
#[derive(Clone)]
pub struct SignOn {
    /// The identity provider, if any.
    pub provider: Option<Arc<dyn Provider>>,
    /// The secret that an authenticating proxy must present. `None` if there is no such proxy.
    pub proxy: Option<Arc<str>>,
    /// The role of each group. Users get the highest role of their groups, and are refused if they have none. If no
    /// groups are configured, all users are admitted, and the operator assigns their roles.
    pub roles: BTreeMap<String, PersonRole>,
    /// How long app passwords stay valid after their user's last sign-on.
    pub lapse: Duration,
    /// The audiences that an ID token may have besides this node's client ID.
    pub audiences: Vec<String>,
}

impl Default for SignOn {
    fn default() -> Self {
        let lapse = Duration::from_secs(30 * 24 * 3600);
        Self { provider: None, proxy: None, roles: BTreeMap::new(), lapse, audiences: Vec::new() }
    }
}

impl SignOn {
    /// Admits an authenticated user with the role of their groups. Also returns whether this sign-on was stored, which
    /// happens for their first in a while.
    pub(crate) async fn admit(
        &self,
        node: &Handle,
        people: &Arc<People>,
        tokens: &Tokens,
        who: Identity,
    ) -> Result<(Person, bool), Problem> {
        let groups_decide = !self.roles.is_empty();
        if groups_decide && who.groups_unknown {
            tracing::warn!(
                name = who.name,
                "the user's groups are unknown, so their role is not checked"
            );
            let detail = "you are in too many groups for the identity provider to list them: ask the node's operator to allow the lookup of groups, or to use app roles";
            let refusal = || Problem::new(StatusCode::FORBIDDEN, "no-group", detail);
            return Ok((people.last_verified(&who).ok_or_else(refusal)?, false));
        }

        let role = self.role_of(&who);
        if groups_decide && role.is_none() {
            let received = describe_groups(&who.groups);
            let refusal = self.no_group(&who, &received);
            tracing::info!(
                name = who.name,
                groups = received,
                "refused a user without a listed group"
            );
            remove_user(node, people, tokens, who).await?;
            return Err(refusal);
        }

        match people.recently_signed_on(&who, role) {
            Some(person) => Ok((person, false)),
            None => Ok((people.change(move |people| people.sign_on(&who, role)).await?, true)),
        }
    }

    /// The error for a user none of whose groups has a role.
    fn no_group(&self, who: &Identity, received: &str) -> Problem {
        let has_only_ids =
            !who.groups.is_empty() && who.groups.iter().all(|group| is_group_id(group));
        let lists_only_names = !self.roles.keys().any(|group| is_group_id(group));
        let hint = if has_only_ids && lists_only_names {
            ". The identity provider sends group IDs, but that option lists names"
        } else {
            ""
        };

        let detail = format!(
            "you are not in a group that has access to this node; ask its operator which group you need (fasti run --sign-on-role). Groups received: {received}{hint}"
        );
        Problem::new(StatusCode::FORBIDDEN, "no-group", detail)
    }

    /// The highest role of a user's groups.
    fn role_of(&self, who: &Identity) -> Option<PersonRole> {
        let is_member = |listed: &str| who.groups.iter().any(|group| is_same_group(group, listed));
        self.roles.iter().filter(|(group, _)| is_member(group)).map(|(_, role)| *role).max()
    }
}

/// Group IDs match in either case, and Keycloak's paths also without their first slash: `/legal` matches `legal`.
fn is_same_group(received: &str, listed: &str) -> bool {
    let is_same_id = received.eq_ignore_ascii_case(listed) && is_group_id(listed);
    received == listed || received.strip_prefix('/') == Some(listed) || is_same_id
}

/// Removes the user with this identity, if there is one, and ends their tokens, subscriptions and unused tickets.
async fn remove_user(
    node: &Handle,
    people: &Arc<People>,
    tokens: &Tokens,
    who: Identity,
) -> Result<(), Problem> {
    let removed = people.change(move |people| people.sign_off(&who)).await?;
    let Some(account) = removed else { return Ok(()) };

    let name = account.author();
    if let Err(error) = people.revoke_tickets(&account).await {
        tracing::warn!(name, %error, "cannot revoke the tickets of a removed user");
    }
    if let Err(problem) = tokens.expire_created_by(node, &account).await {
        tracing::warn!(name, error = problem.detail(), "cannot end the tokens of a removed user");
    }
    if let Err(problem) = people.pause_subscriptions_of(&account).await {
        let error = problem.detail();
        tracing::warn!(name, error, "cannot pause the subscriptions of a removed user");
    }
    tracing::info!(name, "no longer belongs to an authorized group, and was removed");
    Ok(())
}

fn describe_groups(groups: &[String]) -> String {
    let shown = groups.iter().take(SHOWN_GROUPS_MAX).map(|group| format!("\"{group:.100}\""));
    let shown = shown.collect::<Vec<_>>().join(", ");
    match groups.len() {
        0 => {
            "none (the provider may need a groups mapper or scope, or see --sign-on-groups)".into()
        }
        1..=SHOWN_GROUPS_MAX => shown,
        count => format!("{shown} and {} more", count - SHOWN_GROUPS_MAX),
    }
}
