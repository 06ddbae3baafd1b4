//! Who says who people are, where that isn't this node: an identity provider (OpenID Connect), to which their browsers are sent,
//! or the proxy through which they come. What they may do follows from their groups there.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use fasti_core::command::{Person, PersonRole};

use crate::access::identity::Identity;
use crate::access::people::People;
use crate::http::problem::Problem;

/// What a browser keeps while it is at the provider, so that nobody else can end what it began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departure {
    /// Comes back with it.
    pub state: String,
    /// Comes back in what the provider signed.
    pub nonce: String,
    /// Without it the provider's code is worth nothing (PKCE, RFC 7636).
    pub verifier: String,
}

/// An answer to come; or why there is none, for people.
pub type Answered<T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send>>;

/// An identity provider.
pub trait Provider: Send + Sync + 'static {
    /// Where to send a browser that shall come back to this address.
    fn leave(&self, back: String) -> Answered<(String, Departure)>;

    /// Whose browser came back to this address, with this code.
    fn identify(&self, back: String, code: String, left: Departure) -> Answered<Identity>;
}

/// Who says who people are, besides this node.
#[derive(Clone)]
pub struct SignOn {
    /// None if there is none.
    pub provider: Option<Arc<dyn Provider>>,
    /// What the proxy shows that names people; none if none does.
    pub proxy: Option<Arc<str>>,
    /// What people may do, by their groups: the most that one of these allows, and nobody else gets in. If it is empty, everybody
    /// does, and the operator says what they may.
    pub roles: BTreeMap<String, PersonRole>,
    /// For how long app passwords are good after their person signed on.
    pub lapse: Duration,
}

impl Default for SignOn {
    fn default() -> Self {
        let lapse = Duration::from_secs(30 * 24 * 3600);
        Self { provider: None, proxy: None, roles: BTreeMap::new(), lapse }
    }
}

impl SignOn {
    /// Lets somebody in, as far as their groups go. Whether they weren't seen for a while, too.
    pub(crate) async fn admit(
        &self,
        people: &Arc<People>,
        who: Identity,
    ) -> Result<(Person, bool), Problem> {
        let role = who.groups.iter().filter_map(|group| self.roles.get(group)).max().copied();
        if role.is_none() && !self.roles.is_empty() {
            let gone = people.change(move |people| people.sign_off(&who)).await?;
            if let Some(name) = gone {
                tracing::info!(name, "no longer belongs to an authorized group, and was removed");
            }
            let detail = "you are not in a group that has access to this node; ask its operator which group you need (fasti run \
             --sign-on-role)";
            return Err(Problem::new(StatusCode::FORBIDDEN, "no-group", detail));
        }
        match people.recognise(&who, role) {
            Some(person) => Ok((person, false)),
            None => Ok((people.change(move |people| people.sign_on(&who, role)).await?, true)),
        }
    }
}
