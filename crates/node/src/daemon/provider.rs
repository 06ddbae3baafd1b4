//! Signing on with an identity provider, as OpenID Connect has it: the code flow with PKCE. What the provider says of itself is
//! asked each time, so that nothing here is ever out of date.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use fasti_api::{Answered, Departure, Identity, Provider};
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
    EndpointSet, HttpRequest, HttpResponse, IdTokenFields, IssuerUrl, Nonce,
    OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope,
    StandardErrorResponse, StandardTokenResponse, TokenResponse as _, UserInfoClaims,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How long the provider may take for each answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Far above what any provider says, but for whom the groups of thousands are listed.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// What is asked for, of what the provider has.
const SCOPES: [&str; 3] = ["profile", "email", "groups"];

/// What is said of a person besides what the standard names.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Others(BTreeMap<String, Value>);

impl AdditionalClaims for Others {}

type Tokens = StandardTokenResponse<
    IdTokenFields<
        Others,
        EmptyExtraTokenFields,
        CoreGenderClaim,
        CoreJweContentEncryptionAlgorithm,
        CoreJwsSigningAlgorithm,
    >,
    CoreTokenType,
>;

type Known = Client<
    Others,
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

/// How this node knows its provider, and the provider this node.
pub(super) struct OpenId {
    issuer: IssuerUrl,
    client: ClientId,
    secret: Option<ClientSecret>,
    /// The claim that names groups.
    groups: String,
    web: Web,
}

/// The provider at this address.
///
/// # Errors
/// What is wrong with the address, or with this machine's authorities.
pub(super) fn provider(
    issuer: String,
    client: String,
    secret: Option<String>,
    groups: String,
    proxy: &fasti_proxy::Proxy,
) -> anyhow::Result<Arc<dyn Provider>> {
    let issuer = IssuerUrl::new(issuer)?;
    let host = issuer.url().host_str().unwrap_or_default();
    let is_here = ["localhost", "127.0.0.1", "[::1]"].contains(&host);
    anyhow::ensure!(
        issuer.url().scheme() == "https" || is_here,
        "{} must begin with https://, or an attacker on the network could impersonate any user",
        issuer.as_str()
    );
    let web = Web(Http::with_proxy(Reach::Any, proxy, None, TIMEOUT)?);
    let (client, secret) = (ClientId::new(client), secret.map(ClientSecret::new));
    Ok(Arc::new(Shared(Arc::new(OpenId { issuer, client, secret, groups, web }))))
}

/// The node's HTTP client, as the library asks for it.
struct Web(Http);

impl<'c> AsyncHttpClient<'c> for Web {
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async {
            self.0.request(request, ANSWER_BYTES_MAX).await.map_err(io::Error::other)
        })
    }
}

struct Shared(Arc<OpenId>);

impl Provider for Shared {
    fn leave(&self, back: String) -> Answered<(String, Departure)> {
        let it = Arc::clone(&self.0);
        Box::pin(async move { it.leave(back).await.map_err(|error| format!("{error:#}")) })
    }

    fn identify(&self, back: String, code: String, left: Departure) -> Answered<Identity> {
        let it = Arc::clone(&self.0);
        Box::pin(async move {
            it.identify(back, code, left).await.map_err(|error| format!("{error:#}"))
        })
    }
}

impl OpenId {
    /// Asks the provider what it can, and gives what speaks with it.
    async fn know(&self, back: String) -> anyhow::Result<(Known, Vec<Scope>)> {
        let said = CoreProviderMetadata::discover_async(self.issuer.clone(), &self.web).await?;
        let has = |scope: &&&str| {
            let all = said.scopes_supported();
            all.is_none_or(|all| all.iter().any(|it| it.as_str() == **scope))
                || **scope == "profile"
        };
        let scopes = SCOPES.iter().filter(has).map(|it| Scope::new((*it).to_owned())).collect();
        // What it says nothing of is Basic (OpenID Connect Discovery, section 3).
        let takes = |method| {
            let all = said.token_endpoint_auth_methods_supported();
            all.is_some_and(|all| all.contains(&method))
        };
        let is_posted = takes(CoreClientAuthMethod::ClientSecretPost)
            && !takes(CoreClientAuthMethod::ClientSecretBasic);
        let way = if is_posted { AuthType::RequestBody } else { AuthType::BasicAuth };
        let known = Known::from_provider_metadata(said, self.client.clone(), self.secret.clone())
            .set_auth_type(way)
            .set_redirect_uri(RedirectUrl::new(back)?);
        Ok((known, scopes))
    }

    async fn leave(&self, back: String) -> anyhow::Result<(String, Departure)> {
        let (known, scopes) = self.know(back).await?;
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let asking = known.authorize_url(flow, CsrfToken::new_random, Nonce::new_random);
        let (to, state, nonce) = asking.add_scopes(scopes).set_pkce_challenge(challenge).url();
        let departure = Departure {
            state: state.into_secret(),
            nonce: nonce.secret().clone(),
            verifier: verifier.into_secret(),
        };
        Ok((to.into(), departure))
    }

    async fn identify(
        &self,
        back: String,
        code: String,
        left: Departure,
    ) -> anyhow::Result<Identity> {
        let (known, _) = self.know(back).await?;
        let asking = known.exchange_code(AuthorizationCode::new(code))?;
        let asking = asking.set_pkce_verifier(PkceCodeVerifier::new(left.verifier));
        let tokens = asking.request_async(&self.web).await?;
        let token = tokens.id_token().ok_or_else(|| anyhow::anyhow!("it returned no ID token"))?;
        let verifier = known.id_token_verifier();
        let claims = token.claims(&verifier, &Nonce::new(left.nonce))?;
        if let Some(expected) = claims.access_token_hash() {
            let (way, key) = (token.signing_alg()?, token.signing_key(&verifier)?);
            let found = AccessTokenHash::from_token(tokens.access_token(), way, key)?;
            anyhow::ensure!(found == *expected, "its ID token and access token do not match");
        }
        let subject = claims.subject().clone();
        let (mut others, mut name) = (claims.additional_claims().clone(), None);
        let mut called = |name_there: Option<&str>, email: Option<&str>| {
            name = name.take().or_else(|| name_there.or(email).map(str::to_owned));
        };
        called(
            claims.preferred_username().map(|it| it.as_str()),
            claims.email().map(|it| it.as_str()),
        );
        // Many say the rest only when they are asked for it.
        if let Ok(asking) = known.user_info(tokens.access_token().clone(), Some(subject.clone())) {
            let said: UserInfoClaims<Others, CoreGenderClaim> =
                asking.request_async(&self.web).await?;
            called(
                said.preferred_username().map(|it| it.as_str()),
                said.email().map(|it| it.as_str()),
            );
            for (claim, value) in said.additional_claims().0.clone() {
                others.0.entry(claim).or_insert(value);
            }
        }
        Ok(Identity {
            name: name.unwrap_or_else(|| subject.to_string()),
            subject: format!("{} {}", self.issuer.as_str(), subject.as_str()),
            groups: texts(others.0.remove(&self.groups)),
        })
    }
}

/// One text or several, as providers have it.
fn texts(value: Option<Value>) -> Vec<String> {
    match value {
        Some(Value::String(text)) => vec![text],
        Some(Value::Array(all)) => {
            all.into_iter().filter_map(|it| it.as_str().map(str::to_owned)).collect()
        }
        _ => Vec::new(),
    }
}
