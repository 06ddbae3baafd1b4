//! Single sign-on with OpenID Connect's authorization code flow and PKCE. The provider's metadata is fetched for each
//! sign-on, so it is never outdated.
//!
//! A sign-on has two steps. `leave` builds the URL that sends the browser to the identity provider, and a [`Departure`] with the
//! secrets that the node keeps meanwhile. The provider redirects to the URL `back` with a code, which `identify` exchanges for the
//! user's name and groups.

mod groups;

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use fasti_api::{Answered, Departure, Identity, Provider, SignOn};
use fasti_delivery::{Http, Reach};
use openidconnect::core::{
    CoreAuthDisplay, CoreAuthPrompt, CoreAuthenticationFlow, CoreClientAuthMethod,
    CoreErrorResponseType, CoreGenderClaim, CoreJsonWebKey, CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm, CoreProviderMetadata, CoreRevocableToken, CoreRevocationErrorResponse,
    CoreTokenIntrospectionResponse, CoreTokenType,
};
use openidconnect::{
    AccessTokenHash, AdditionalClaims, AsyncHttpClient, AuthType, AuthorizationCode, Client,
    ClientId, ClientSecret, CsrfToken, EmptyExtraTokenFields, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, HttpRequest, HttpResponse, IdTokenClaims, IdTokenFields, IssuerUrl, Nonce,
    OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope,
    StandardErrorResponse, StandardTokenResponse, SubjectIdentifier, TokenResponse as _,
    UserInfoClaims,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// How long the provider may take for each response.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Only a response that lists thousands of groups comes near this.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// The scopes to request. Except for `profile`, one is left out if the provider lists its scopes without it.
const SCOPES: [&str; 3] = ["profile", "email", "groups"];

/// The claims that the standard does not define, such as groups.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct ExtraClaims(Map<String, Value>);

impl AdditionalClaims for ExtraClaims {}

type Claims = IdTokenClaims<ExtraClaims, CoreGenderClaim>;

type Tokens = StandardTokenResponse<
    IdTokenFields<
        ExtraClaims,
        EmptyExtraTokenFields,
        CoreGenderClaim,
        CoreJweContentEncryptionAlgorithm,
        CoreJwsSigningAlgorithm,
    >,
    CoreTokenType,
>;

/// The library's client, configured from the provider's metadata.
type OidcClient = Client<
    ExtraClaims,
    CoreAuthDisplay,
    CoreGenderClaim,
    CoreJweContentEncryptionAlgorithm,
    CoreJsonWebKey,
    CoreAuthPrompt,
    StandardErrorResponse<CoreErrorResponseType>,
    Tokens,
    CoreTokenIntrospectionResponse,
    CoreRevocableToken,
    CoreRevocationErrorResponse,
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// The identity provider's address, and this node's registration there.
pub(super) struct OpenId {
    issuer: IssuerUrl,
    client: ClientId,
    secret: Option<ClientSecret>,
    /// The claim that names groups.
    groups: String,
    /// The operator's parameters for the authorization request.
    parameters: BTreeMap<String, String>,
    web: Web,
}

/// The provider at this address.
///
/// # Errors
/// If the address is invalid or insecure, or this machine's certificate authorities cannot be loaded.
pub(super) fn provider(
    issuer: String,
    client: String,
    secret: Option<String>,
    groups: String,
    parameters: BTreeMap<String, String>,
    proxy: &fasti_proxy::Proxy,
) -> anyhow::Result<Arc<dyn Provider>> {
    let issuer = IssuerUrl::new(issuer)?;
    let host = issuer.url().host_str().unwrap_or_default();
    let is_loopback = ["localhost", "127.0.0.1", "[::1]"].contains(&host);
    anyhow::ensure!(
        issuer.url().scheme() == "https" || is_loopback,
        "{} must begin with https://, or an attacker on the network could impersonate any user",
        issuer.as_str()
    );
    let web = Web(Http::with_proxy(Reach::Any, proxy, None, TIMEOUT)?);
    let client = ClientId::new(client);
    let secret = secret.map(ClientSecret::new);
    Ok(Arc::new(Shared(Arc::new(OpenId { issuer, client, secret, groups, parameters, web }))))
}

/// The node's HTTP client, adapted to the library's trait.
struct Web(Http);

impl<'c> AsyncHttpClient<'c> for Web {
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async {
            self.0.request(request, RESPONSE_BYTES_MAX).await.map_err(io::Error::other)
        })
    }
}

/// The API's [`Provider`] returns futures that borrow nothing, so each holds a reference of its own.
struct Shared(Arc<OpenId>);

impl Shared {
    fn authorize(&self, back: String, asks_for_groups: bool) -> Answered<(String, Departure)> {
        let provider = Arc::clone(&self.0);
        Box::pin(async move {
            provider.leave(back, asks_for_groups).await.map_err(|error| format!("{error:#}"))
        })
    }
}

impl Provider for Shared {
    fn leave(&self, back: String) -> Answered<(String, Departure)> {
        self.authorize(back, true)
    }

    fn leave_without_groups(&self, back: String) -> Answered<(String, Departure)> {
        self.authorize(back, false)
    }

    fn identify(&self, back: String, code: String, left: Departure) -> Answered<Identity> {
        self.identify_for(&SignOn::default(), back, code, left)
    }

    fn identify_for(
        &self,
        settings: &SignOn,
        back: String,
        code: String,
        left: Departure,
    ) -> Answered<Identity> {
        let provider = Arc::clone(&self.0);
        let settings = settings.clone();
        Box::pin(async move {
            provider
                .identify(&settings, back, code, left)
                .await
                .map_err(|error| format!("{error:#}"))
        })
    }
}

impl OpenId {
    /// Fetches the provider's metadata. Returns a client for it, and the scopes to request.
    async fn discover(&self, back: String) -> anyhow::Result<(OidcClient, Vec<Scope>)> {
        let metadata = CoreProviderMetadata::discover_async(self.issuer.clone(), &self.web).await?;

        let supported = metadata.scopes_supported();
        let is_supported =
            |name: &str| supported.is_none_or(|all| all.iter().any(|scope| scope.as_str() == name));
        let names = SCOPES.into_iter().filter(|name| *name == "profile" || is_supported(name));
        let scopes = names.map(|name| Scope::new(name.to_owned())).collect();

        // Basic authentication is the default (OpenID Connect Discovery, section 3).
        let methods = metadata.token_endpoint_auth_methods_supported();
        let accepts = |method| methods.is_some_and(|all| all.contains(&method));
        let needs_post = accepts(CoreClientAuthMethod::ClientSecretPost)
            && !accepts(CoreClientAuthMethod::ClientSecretBasic);
        let auth_type = if needs_post { AuthType::RequestBody } else { AuthType::BasicAuth };

        let client =
            OidcClient::from_provider_metadata(metadata, self.client.clone(), self.secret.clone())
                .set_auth_type(auth_type)
                .set_redirect_uri(RedirectUrl::new(back)?);
        Ok((client, scopes))
    }

    async fn leave(
        &self,
        back: String,
        asks_for_groups: bool,
    ) -> anyhow::Result<(String, Departure)> {
        let (client, mut scopes) = self.discover(back).await?;
        scopes.retain(|scope| asks_for_groups || scope.as_str() != "groups");
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let mut request = client.authorize_url(flow, CsrfToken::new_random, Nonce::new_random);
        for (name, value) in &self.parameters {
            if name == "scope" {
                // The library adds `openid`.
                let listed = value.split_whitespace().filter(|scope| *scope != "openid");
                scopes = listed.map(|scope| Scope::new(scope.to_owned())).collect();
            } else {
                request = request.add_extra_param(name.clone(), value.clone());
            }
        }

        let (to, state, nonce) = request.add_scopes(scopes).set_pkce_challenge(challenge).url();
        let departure = Departure {
            state: state.into_secret(),
            nonce: nonce.secret().clone(),
            verifier: verifier.into_secret(),
        };
        Ok((to.into(), departure))
    }

    async fn identify(
        &self,
        settings: &SignOn,
        back: String,
        code: String,
        left: Departure,
    ) -> anyhow::Result<Identity> {
        let (client, _) = self.discover(back).await?;
        let request = client.exchange_code(AuthorizationCode::new(code))?;
        let request = request.set_pkce_verifier(PkceCodeVerifier::new(left.verifier));
        let tokens = request.request_async(&self.web).await?;
        let claims = self.verify_id_token(&client, &tokens, left.nonce, settings)?;
        self.verify_authentication_level(claims)?;

        let subject = claims.subject();
        let mut profile = Profile::of(claims);
        let user_info = self.add_user_info(&client, &tokens, subject, &mut profile).await;
        // AD FS names users with this claim.
        let name = profile.name.or_else(|| Some(profile.claims.get("upn")?.as_str()?.to_owned()));

        // In an overage, the user is in so many groups that the provider leaves them out, and they must be looked up.
        let mut groups = groups::listed(&profile.claims, &self.groups);
        let needs_groups = groups.is_none() && !settings.roles.is_empty();
        let is_overage = needs_groups && groups::is_overage(&profile.claims, &self.groups);

        // AD FS refuses the request for user info for most tokens, which is harmless if the ID token has everything.
        let lacks_groups = needs_groups && !is_overage;
        let needed_user_info = name.is_none() || lacks_groups;
        if needed_user_info {
            user_info?;
        }

        if is_overage {
            groups = self.look_up_groups(&client, &tokens, settings).await;
        }
        Ok(Identity {
            name: name.unwrap_or_else(|| subject.to_string()),
            subject: format!("{} {}", self.issuer.as_str(), subject.as_str()),
            groups_unknown: is_overage && groups.is_none(),
            groups: groups.unwrap_or_default(),
        })
    }

    /// Checks that the ID token is genuine, and was issued for this sign-on at this node. Returns its claims.
    fn verify_id_token<'a>(
        &self,
        client: &OidcClient,
        tokens: &'a Tokens,
        nonce: String,
        settings: &SignOn,
    ) -> anyhow::Result<&'a Claims> {
        let token = tokens.id_token().ok_or_else(|| anyhow::anyhow!("it returned no ID token"))?;

        // The audiences are checked below, where the error can name the option.
        let verifier = client.id_token_verifier().set_other_audience_verifier_fn(|_| true);
        let claims = token.claims(&verifier, &Nonce::new(nonce))?;
        for other in claims.audiences().iter().filter(|audience| ***audience != *self.client) {
            anyhow::ensure!(
                settings.audiences.contains(other),
                "the ID token is also for {:?}; if that is expected, add it to --sign-on-audience",
                other.as_str()
            );
            anyhow::ensure!(
                claims.authorized_party().is_none_or(|party| *party == self.client),
                "the ID token was issued to another client"
            );
        }
        if let Some(expected) = claims.access_token_hash() {
            let algorithm = token.signing_alg()?;
            let key = token.signing_key(&verifier)?;
            let found = AccessTokenHash::from_token(tokens.access_token(), algorithm, key)?;
            anyhow::ensure!(found == *expected, "its ID token and access token do not match");
        }

        Ok(claims)
    }

    /// Checks that the user signed in at one of the requested levels (OpenID Connect Core, section 3.1.3.7). The request passes
    /// through the browser, whose user can remove `acr_values` from it.
    fn verify_authentication_level(&self, claims: &Claims) -> anyhow::Result<()> {
        let Some(requested) = self.parameters.get("acr_values") else { return Ok(()) };
        let level = claims.auth_context_ref().map_or("", |level| level.as_str());
        anyhow::ensure!(
            requested.split_whitespace().any(|accepted| accepted == level),
            "the ID token's acr is {level:?}, but --sign-on-parameter acr_values requires one of {requested:?}"
        );
        Ok(())
    }

    /// Completes a profile from the provider's user info endpoint, if it has one. Many providers give claims only on request.
    async fn add_user_info(
        &self,
        client: &OidcClient,
        tokens: &Tokens,
        subject: &SubjectIdentifier,
        profile: &mut Profile,
    ) -> anyhow::Result<()> {
        let Ok(request) = client.user_info(tokens.access_token().clone(), Some(subject.clone()))
        else {
            return Ok(());
        };
        let info: UserInfoClaims<ExtraClaims, CoreGenderClaim> =
            request.request_async(&self.web).await?;

        // The ID token's values take precedence.
        if profile.name.is_none() {
            let user_name = info.preferred_username().map(|name| name.to_string());
            profile.name = user_name.or_else(|| info.email().map(|email| email.to_string()));
        }
        for (claim, value) in info.additional_claims().0.clone() {
            profile.claims.entry(claim).or_insert(value);
        }
        Ok(())
    }

    /// Asks the provider which of the groups that have a role the user is in. Logs a failure, and returns `None`.
    async fn look_up_groups(
        &self,
        client: &OidcClient,
        tokens: &Tokens,
        settings: &SignOn,
    ) -> Option<Vec<String>> {
        let url = client.user_info_url().map(|url| url.as_str());
        let token = tokens.access_token().secret();
        let candidates: Vec<String> = settings.roles.keys().cloned().collect();
        match groups::look_up(&self.web.0, url, token, &candidates).await {
            Ok(found) => Some(found),
            Err(error) => {
                tracing::warn!(
                    error = format!("{error:#}"),
                    "a user's groups could not be looked up"
                );
                None
            }
        }
    }
}

/// The provider's statements about a user.
struct Profile {
    /// The preferred user name, or else the mail address.
    name: Option<String>,
    /// The claims that the standard does not define.
    claims: Map<String, Value>,
}

impl Profile {
    fn of(claims: &Claims) -> Self {
        let user_name = claims.preferred_username().map(|name| name.to_string());
        Self {
            name: user_name.or_else(|| claims.email().map(|email| email.to_string())),
            claims: claims.additional_claims().0.clone(),
        }
    }
}
