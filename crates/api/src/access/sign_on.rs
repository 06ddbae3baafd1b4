//! Single sign-on through an OpenID Connect provider or an authenticating proxy. A user's groups determine their role.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use fasti_core::command::PersonRole;
use fasti_core::{Requester, UserRole};

use crate::access::identity::{Identity, is_group_id};
use crate::access::people::People;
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
    /// Lists staff groups as readers, so that every check and provider knows that they have access.
    pub(crate) fn listing(mut self, staff_groups: &BTreeSet<String>) -> Self {
        for group in staff_groups {
            self.roles.entry(group.clone()).or_insert(PersonRole::Reader);
        }
        self
    }

    /// Lets somebody in, as far as their groups go. Whether they weren't seen for a while, too.
    pub(crate) async fn admit(
        &self,
        people: &Arc<People>,
        staff_groups: &BTreeSet<String>,
        who: Identity,
    ) -> Result<(Requester, bool), Problem> {
        if who.groups_unknown && !self.roles.is_empty() {
            tracing::warn!(
                name = who.name,
                "the user's groups are unknown, so their role is not checked"
            );
            let detail = "you are in too many groups for the identity provider to list them: ask the node's operator to allow the lookup of groups, or to use app roles";
            let refusal = || Problem::new(StatusCode::FORBIDDEN, "no-group", detail);
            return Ok((people.last_verified(&who).ok_or_else(refusal)?, false));
        }
        let role = self.role_of(&who, staff_groups);
        if role.is_none() && !self.roles.is_empty() {
            let has_only_ids =
                !who.groups.is_empty() && who.groups.iter().all(|group| is_group_id(group));
            let hint = match has_only_ids && !self.roles.keys().any(|group| is_group_id(group)) {
                true => ". The identity provider sends group IDs, but that option lists names",
                false => "",
            };
            let received = describe_groups(&who.groups);
            tracing::info!(
                name = who.name,
                groups = received,
                "refused a user without a listed group"
            );
            let gone = people.change(move |people| people.sign_off(&who)).await?;
            if let Some(account) = gone {
                let name = account.author();
                if let Err(error) = people.revoke_tickets(&account).await {
                    tracing::warn!(name, %error, "cannot revoke the tickets of a removed user");
                }
                tracing::info!(name, "no longer belongs to an authorized group, and was removed");
            }
            let detail = format!(
                "you are not in a group that has access to this node; ask its operator which group you need (fasti run --sign-on-role). Groups received: {received}{hint}"
            );
            return Err(Problem::new(StatusCode::FORBIDDEN, "no-group", detail));
        }
        match people.recognise(&who, role) {
            Some(person) => Ok((person, false)),
            None => Ok((people.change(move |people| people.sign_on(&who, role)).await?, true)),
        }
    }

    /// The highest role of a user's groups. Group IDs match in either case, and Keycloak's paths also without their first slash.
    fn role_of(&self, who: &Identity, staff_groups: &BTreeSet<String>) -> Option<UserRole> {
        let is_member = |listed: &str| {
            let is_id = is_group_id(listed);
            who.groups.iter().any(|group| {
                group == listed
                    || group.strip_prefix('/') == Some(listed)
                    || is_id && group.eq_ignore_ascii_case(listed)
            })
        };
        let roles = self.roles.iter().map(|(group, role)| (group, UserRole::from(*role)));
        let staff = staff_groups.iter().map(|group| (group, UserRole::Staff));
        roles.chain(staff).filter(|(group, _)| is_member(group)).map(|(_, role)| role).max()
    }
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
