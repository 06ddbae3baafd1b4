//! The contents of an `--oauth` file, and the endpoints and scopes that follow from them.

use data_encoding::BASE64;
use hyper::Uri;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::http;
use crate::target::TargetError;

const GOOGLE_TOKENS: &str = "https://oauth2.googleapis.com/token";

/// The field names are those of Google's files, whose other fields are ignored.
#[derive(Clone, Deserialize)]
pub struct Credentials {
    #[serde(rename = "type")]
    kind: Option<String>,
    token_uri: Option<String>,
    /// For Microsoft 365, in place of `token_uri`.
    tenant: Option<String>,
    cloud: Option<Cloud>,
    scope: Option<String>,
    /// Some providers name the API in one of these two, instead of in the scope.
    pub(super) audience: Option<String>,
    pub(super) resource: Option<String>,
    /// As in a client's registration (RFC 7591, section 2).
    token_endpoint_auth_method: Option<String>,
    pub(super) client_id: Option<String>,
    pub(super) client_secret: Option<String>,
    pub(super) refresh_token: Option<String>,
    pub(super) client_email: Option<String>,
    pub(super) private_key: Option<String>,
    /// In PEM. With `private_key`, it takes the place of `client_secret`.
    pub(super) certificate: Option<String>,
    /// The user that a service account acts for.
    pub(super) subject: Option<String>,
}

/// What a token gives access to.
#[derive(Clone, Copy)]
pub enum Service {
    /// A synced calendar.
    Calendar,
    /// A mail server, over SMTP or IMAP.
    Mail,
    /// The receiver of a webhook.
    Webhook,
}

/// A deployment of Microsoft 365 (Microsoft Graph, "National cloud deployments").
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cloud {
    #[default]
    Global,
    /// Uses the global endpoints.
    Gcc,
    GccHigh,
    Dod,
}

impl Cloud {
    /// The address of Microsoft Graph in this cloud.
    pub fn graph(self) -> &'static str {
        match self {
            Self::Global | Self::Gcc => "https://graph.microsoft.com",
            Self::GccHigh => "https://graph.microsoft.us",
            Self::Dod => "https://dod-graph.microsoft.us",
        }
    }

    fn exchange(self) -> &'static str {
        match self {
            Self::Global | Self::Gcc => "https://outlook.office365.com",
            Self::GccHigh => "https://outlook.office365.us",
            Self::Dod => "https://outlook-dod.office365.us",
        }
    }

    fn login(self) -> &'static str {
        match self {
            Self::Global | Self::Gcc => "https://login.microsoftonline.com",
            Self::GccHigh | Self::Dod => "https://login.microsoftonline.us",
        }
    }
}

/// Omits the secrets, because serialized options are shown to users.
impl Serialize for Credentials {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self {
            tenant,
            cloud,
            scope,
            subject,
            audience,
            resource,
            token_endpoint_auth_method,
            ..
        } = self;
        let client = self.client_email.as_ref().or(self.client_id.as_ref());
        json!({
            "client": client, "tenant": tenant, "cloud": cloud, "scope": scope, "subject": subject,
            "audience": audience, "resource": resource, "token_endpoint_auth_method": token_endpoint_auth_method,
        }).serialize(serializer)
    }
}

impl Credentials {
    /// The Microsoft cloud that issues the tokens.
    pub fn cloud(&self) -> Cloud {
        self.cloud.unwrap_or_default()
    }

    /// Only the v1 endpoint, which needs `token_uri`, takes `resource` in place of a scope.
    pub fn lacks_scope_for_microsoft(&self) -> bool {
        let has_v1_resource = self.resource.is_some() && self.token_uri.is_some();
        self.tenant.is_some() && self.scope.is_none() && !has_v1_resource
    }

    /// Whether the TLS client certificate is the client's only credential (RFC 8705, section 2).
    pub fn uses_tls_client_auth(&self) -> bool {
        matches!(
            self.token_endpoint_auth_method.as_deref(),
            Some("tls_client_auth" | "self_signed_tls_client_auth")
        )
    }

    /// The token request's `Authorization` header, if the secret goes there (RFC 6749, section 2.3.1).
    pub(super) fn basic_authorization(&self) -> Option<String> {
        if self.token_endpoint_auth_method.as_deref() != Some("client_secret_basic") {
            return None;
        }
        let id = http::escaped(self.client_id.as_deref()?);
        let secret = http::escaped(self.client_secret.as_deref()?);
        Some(format!("Basic {}", BASE64.encode(format!("{id}:{secret}").as_bytes())))
    }

    pub(super) fn is_service_account(&self) -> bool {
        self.private_key.is_some() && self.certificate.is_none()
    }

    pub(super) fn endpoint(&self) -> Result<Uri, TargetError> {
        let uri = match (&self.token_uri, &self.tenant, self.kind.as_deref()) {
            (Some(uri), ..) => uri.clone(),
            (None, Some(tenant), _) => {
                format!("{}/{}/oauth2/v2.0/token", self.cloud().login(), http::escaped(tenant))
            }
            (None, None, Some("authorized_user")) => GOOGLE_TOKENS.to_owned(),
            (None, None, _) => {
                return Err(invalid("expected token_uri, or tenant for Microsoft 365"));
            }
        };
        Ok(http::parse(&uri).map_err(|_| invalid("token_uri is not a URL"))?.0)
    }

    /// `None` leaves the scope to the provider.
    pub(super) fn scope(&self, service: Service) -> Option<String> {
        if self.scope.is_some() {
            return self.scope.clone();
        }
        let (google, resource) = match service {
            Service::Calendar => ("https://www.googleapis.com/auth/calendar", self.cloud().graph()),
            Service::Mail => ("https://mail.google.com/", self.cloud().exchange()),
            Service::Webhook => return None,
        };

        if self.is_service_account() {
            return Some(google.to_owned());
        }
        let is_microsoft = self.tenant.is_some() || self.cloud.is_some();
        // Entra documents a new refresh token only for requests with this scope.
        let offline = if self.refresh_token.is_some() { " offline_access" } else { "" };
        is_microsoft.then(|| format!("{resource}/.default{offline}"))
    }
}

pub(super) fn invalid(problem: &str) -> TargetError {
    TargetError::new("oauth", problem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cloud_sets_the_login_host_the_api_and_both_scopes() {
        for (cloud, login, graph, exchange) in [
            (None, "com", "graph.microsoft.com", "outlook.office365.com"),
            (Some("gcc"), "com", "graph.microsoft.com", "outlook.office365.com"),
            (Some("gcc-high"), "us", "graph.microsoft.us", "outlook.office365.us"),
            (Some("dod"), "us", "dod-graph.microsoft.us", "outlook-dod.office365.us"),
        ] {
            let file = json!({ "tenant": "t", "cloud": cloud });
            let credentials: Credentials = serde_json::from_value(file).unwrap();
            let endpoint = credentials.endpoint().unwrap().to_string();
            assert_eq!(
                endpoint,
                format!("https://login.microsoftonline.{login}/t/oauth2/v2.0/token")
            );
            assert_eq!(credentials.cloud().graph(), format!("https://{graph}"));
            for (service, host) in [(Service::Calendar, graph), (Service::Mail, exchange)] {
                assert_eq!(credentials.scope(service).unwrap(), format!("https://{host}/.default"));
            }
        }
    }
}
