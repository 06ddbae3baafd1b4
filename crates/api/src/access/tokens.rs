//! Named API tokens, which are stored as hashes.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use fasti_core::command::{Person, PersonRole};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use super::feeds::hash;
use super::scopes::Scope;
use crate::Handle;
use crate::http::problem::Problem;

/// The longest time, in milliseconds, for which a stream overlooks a jump of the clock.
const RECHECK: i64 = 60_000;

/// A token without its secret.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Token {
    pub(crate) scope: Scope,
    /// SHA-256 of the random secret.
    pub(crate) hash: String,
    /// Unix milliseconds.
    pub(crate) added: i64,
    /// Unix milliseconds.
    pub(crate) expires: Option<i64>,
    /// The author name of the user who created it.
    #[serde(default)]
    pub(crate) creator: String,
}

impl Token {
    pub(crate) fn is_expired(&self) -> bool {
        self.milliseconds_left() <= 0
    }

    fn milliseconds_left(&self) -> i64 {
        self.expires.map_or(i64::MAX, |end| end.saturating_sub(Timestamp::now().as_millisecond()))
    }
}

/// All tokens, by name.
#[derive(Clone)]
pub(crate) struct Tokens {
    current: watch::Sender<BTreeMap<String, Token>>,
    /// Orders changes, so that authentication never waits for the disk.
    writing: Arc<Mutex<()>>,
}

impl Tokens {
    pub(crate) fn load(handle: &Handle) -> io::Result<Self> {
        let tokens = match handle.services().access.load_tokens()? {
            Some(bytes) => serde_json::from_slice(&bytes)?,
            None => BTreeMap::new(),
        };
        Ok(Self { current: watch::Sender::new(tokens), writing: Arc::default() })
    }

    pub(crate) fn list(&self) -> BTreeMap<String, Token> {
        self.current.borrow().clone()
    }

    /// Applies a change once it is durable.
    pub(crate) async fn change(
        &self,
        handle: &Handle,
        change: impl FnOnce(&mut BTreeMap<String, Token>) -> Result<(), Problem> + Send + 'static,
    ) -> Result<(), Problem> {
        let (tokens, store) = (self.clone(), Arc::clone(&handle.services().access));
        let write = move || -> Result<(), Problem> {
            let _turn = tokens.writing.lock().unwrap_or_else(PoisonError::into_inner);
            let mut changed = tokens.list();
            change(&mut changed)?;
            let bytes = serde_json::to_vec(&changed).map_err(io::Error::from);
            bytes.and_then(|bytes| store.save_tokens(&bytes)).map_err(|error| {
                let detail = format!("the change could not be stored: {error}; try again");
                Problem::new(StatusCode::INSUFFICIENT_STORAGE, "storage", detail)
            })?;
            tokens.current.send_replace(changed);
            Ok(())
        };
        handle.aside(write).await?
    }

    /// The token with this secret, even if it has expired, and the author that it acts as.
    pub(crate) fn find(&self, secret: &str) -> Option<(Person, Token)> {
        let (hash, tokens) = (hash(secret), self.current.borrow());
        let (name, token) =
            tokens.iter().find(|(_, token)| token.hash.as_bytes().ct_eq(hash.as_bytes()).into())?;
        let role = match token.scope {
            Scope::Read | Scope::Metrics => PersonRole::Reader,
            Scope::Integration | Scope::Publisher => PersonRole::Editor,
        };
        Some((Person::token(name, role, token.scope == Scope::Publisher), token.clone()))
    }

    pub(crate) fn is_valid(&self, token: &Token) -> bool {
        !token.is_expired() && self.current.borrow().values().any(|other| other.hash == token.hash)
    }

    /// Waits until a token is revoked or expires.
    pub(crate) async fn ended(&self, token: &Token) {
        let mut changes = self.current.subscribe();
        while self.is_valid(token) {
            let wait =
                Duration::from_millis(token.milliseconds_left().clamp(1, RECHECK).unsigned_abs());
            let _ = tokio::time::timeout(wait, changes.changed()).await;
        }
    }
}
