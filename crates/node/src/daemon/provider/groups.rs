//! Finds a user's groups in OpenID Connect claims, or at Microsoft Graph if Entra ID left them out.

use anyhow::{Context as _, ensure};
use fasti_api::is_group_id;
use fasti_delivery::Http;
use openidconnect::http::{Request, header};
use serde_json::{Map, Value, json};

/// Entra ID serves user info from the Graph host of its cloud, so the same access token works for both.
const ENTRA_USER_INFO: &str = "/oidc/userinfo";
/// Graph checks no more groups in one request.
const CHECKED_MAX: usize = 20;
const RESPONSE_BYTES_MAX: usize = 64 * 1024;

/// The groups in a claim, or `None` if it is absent.
pub(super) fn listed(claims: &Map<String, Value>, path: &str) -> Option<Vec<String>> {
    let text = |value: &Value| match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(id) => Some(id.to_string()),
        _ => None,
    };
    Some(match find(claims, path)? {
        Value::Array(all) => all.iter().filter_map(text).collect(),
        // Zitadel maps each role to the organizations that grant it.
        Value::Object(roles) => {
            let is_granted = |grant: &Value| grant.as_object().is_some_and(|by| !by.is_empty());
            roles
                .iter()
                .filter(|(_, grant)| is_granted(grant))
                .map(|(role, _)| role.clone())
                .collect()
        }
        one => Vec::from_iter(text(one)),
    })
}

/// Whether the provider says that the claim exists, but is not in the token (OpenID Connect Core, section 5.6.2).
pub(super) fn is_overage(claims: &Map<String, Value>, path: &str) -> bool {
    let is_distributed = claims.get("_claim_names").is_some_and(|names| names.get(path).is_some());
    let has_groups_flag =
        claims.get("hasgroups").is_some_and(|flag| flag == true || flag == "true");
    let is_flagged = path == "groups" && has_groups_flag;
    is_distributed || is_flagged
}

/// Asks Graph which of these groups the user is in, directly or through other groups. Needs the permission `User.Read`.
pub(super) async fn look_up(
    http: &Http,
    user_info: Option<&str>,
    access_token: &str,
    candidates: &[String],
) -> anyhow::Result<Vec<String>> {
    // The address in the token may name a retired API.
    let graph = user_info.and_then(|url| url.strip_suffix(ENTRA_USER_INFO));
    let graph = graph.context("the identity provider is not Microsoft Entra ID")?;
    ensure!(
        candidates.iter().all(|group| is_group_id(group)),
        "--sign-on-role must list only group IDs"
    );
    let mut groups = Vec::new();
    for ids in candidates.chunks(CHECKED_MAX) {
        let request = Request::post(format!("{graph}/v1.0/me/checkMemberGroups"))
            .header(header::AUTHORIZATION, format!("Bearer {access_token}"))
            .header(header::CONTENT_TYPE, "application/json")
            .body(json!({ "groupIds": ids }).to_string().into_bytes())?;
        let response = http.request(request, RESPONSE_BYTES_MAX).await?;
        let status = response.status();
        ensure!(
            status.is_success(),
            "Graph responded {status}; does the application have User.Read?"
        );
        let mut body: Value = serde_json::from_slice(response.body())?;
        let members = body.get_mut("value").context("Graph's response has no groups")?.take();
        groups.extend(serde_json::from_value::<Vec<String>>(members)?);
    }
    Ok(groups)
}

/// A claim's own name may contain dots, as Auth0's URLs do, so the longest name wins.
fn find<'a>(claims: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let nested = |(dot, _)| find(claims.get(&path[..dot])?.as_object()?, &path[dot + 1..]);
    claims.get(path).or_else(|| path.rmatch_indices('.').find_map(nested))
}
