//! Named API tokens, with which programs authenticate. Each has a [`TokenScope`] instead of a role, and only its hash is stored.
//!
//! All tokens are stored as one JSON object. A change is written to the disk first, and then replaces the copy in memory that
//! authentication reads.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use fasti_base::account::Account;
use fasti_base::person::{Person, PersonRole};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use super::feeds::hash;
use super::last_use::LastUse;
use super::scopes::TokenScope;
use crate::Handle;
use crate::http::problem::Problem;

/// The longest time, in milliseconds, for which a stream overlooks a jump of the clock.
const RECHECK: i64 = 60_000;

/// The number of revoked tokens that the audit log can still name.
const REVOKED_MAX: usize = 200;

/// A token without its secret.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Token {
    pub(crate) scope: TokenScope,
    /// SHA-256 of the random secret.
    pub(crate) hash: String,
    /// Unix milliseconds.
    pub(crate) added: i64,
    /// Unix milliseconds.
    pub(crate) expires: Option<i64>,
    /// The author name of the user who created it.
    #[serde(default)]
    pub(crate) creator: String,
    #[serde(default)]
    pub(crate) last_used: LastUse,
}

impl Token {
    pub(crate) fn is_expired(&self) -> bool {
        self.milliseconds_left() <= 0
    }

    /// Whether a removal has begun, and has yet to pause the token's subscriptions.
    pub(crate) fn is_being_removed(&self) -> bool {
        self.hash.is_empty()
    }

    /// Whether the token ran out by itself, so that a new one may take over its name and subscriptions.
    pub(crate) fn is_renewable(&self) -> bool {
        self.is_expired() && !self.is_being_removed()
    }

    /// The author that the token with this name acts as.
    fn person(&self, name: &str) -> Person {
        let role = match self.scope {
            TokenScope::Read | TokenScope::Metrics => PersonRole::Reader,
            TokenScope::Integration | TokenScope::Publisher => PersonRole::Editor,
        };
        Person::token(name, role, self.scope == TokenScope::Publisher)
    }

    fn milliseconds_left(&self) -> i64 {
        self.expires.map_or(i64::MAX, |end| end.saturating_sub(Timestamp::now().as_millisecond()))
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Stored {
    /// By name, which has no colon.
    #[serde(flatten)]
    tokens: BTreeMap<String, Token>,
    /// The hash and the author name of each revoked token, oldest first.
    #[serde(rename = "fasti:revoked", default)]
    revoked: VecDeque<(String, String)>,
}

/// When each token in the stored JSON expires, in Unix milliseconds by its name.
///
/// # Errors
/// If the JSON is damaged.
pub fn stored_token_expiries(json: &[u8]) -> io::Result<BTreeMap<String, i64>> {
    let stored: Stored = serde_json::from_slice(json)?;
    Ok(expiries(stored.tokens))
}

/// When each token expires, by its name.
pub(crate) fn expiries(tokens: BTreeMap<String, Token>) -> BTreeMap<String, i64> {
    let tokens = tokens.into_iter().filter(|(_, token)| !token.is_being_removed());
    tokens.map(|(name, token)| (name, token.expires.unwrap_or(i64::MAX))).collect()
}

impl Stored {
    /// Replaces all tokens, and remembers those that are gone or have a new secret as revoked.
    fn replace(&mut self, tokens: BTreeMap<String, Token>) {
        for (name, old) in std::mem::replace(&mut self.tokens, tokens) {
            let is_revoked = self.tokens.get(&name).is_none_or(|new| new.hash != old.hash);
            if is_revoked && !old.hash.is_empty() {
                let author = old.person(&name).name;
                self.revoked.push_back((old.hash, author));
            }
        }
        self.revoked.drain(..self.revoked.len().saturating_sub(REVOKED_MAX));
    }
}

/// All tokens.
#[derive(Clone)]
pub(crate) struct Tokens {
    current: watch::Sender<Stored>,
    has_unsaved_uses: Arc<AtomicBool>,
    /// Orders changes, so that authentication never waits for the disk.
    writing: Arc<Mutex<()>>,
}

impl Tokens {
    pub(crate) fn load(handle: &Handle) -> io::Result<Self> {
        let tokens = match handle.services().access.load_tokens()? {
            Some(bytes) => serde_json::from_slice(&bytes)?,
            None => Stored::default(),
        };
        Ok(Self {
            current: watch::Sender::new(tokens),
            has_unsaved_uses: Arc::default(),
            writing: Arc::default(),
        })
    }

    pub(crate) fn list(&self) -> BTreeMap<String, Token> {
        self.current.borrow().tokens.clone()
    }

    pub(crate) fn changes(&self) -> watch::Receiver<impl Send + Sync + use<>> {
        self.current.subscribe()
    }

    /// Applies a change once it is durable.
    pub(crate) async fn change(
        &self,
        handle: &Handle,
        change: impl FnOnce(&mut BTreeMap<String, Token>) -> Result<(), Problem> + Send + 'static,
    ) -> Result<(), Problem> {
        let tokens = self.clone();
        let store = Arc::clone(&handle.services().access);
        let write = move || -> Result<(), Problem> {
            let _turn = tokens.writing.lock().unwrap_or_else(PoisonError::into_inner);
            let mut changed = Stored::clone(&tokens.current.borrow());
            let mut list = changed.tokens.clone();
            change(&mut list)?;
            changed.replace(list);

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

    /// The names of the valid tokens that a user created.
    pub(crate) fn created_by(&self, account: &Account) -> Vec<String> {
        let mut created = self.list();
        created.retain(|_, token| account.has_author(&token.creator) && !token.is_expired());
        created.into_keys().collect()
    }

    /// Lets the valid tokens that a user created expire now, because the user has seen their secrets. Returns their names.
    ///
    /// Unlike after a removal, a new token of the same name resumes their subscriptions, and operators have a duty until then.
    pub(crate) async fn expire_created_by(
        &self,
        handle: &Handle,
        account: &Account,
    ) -> Result<Vec<String>, Problem> {
        let names = self.created_by(account);
        if names.is_empty() {
            return Ok(names);
        }

        let now = Timestamp::now().as_millisecond();
        let created = names.clone();
        let expiring = self.change(handle, move |tokens| {
            for (_, token) in tokens.iter_mut().filter(|(name, _)| created.contains(name)) {
                token.expires = Some(now);
            }
            Ok(())
        });
        expiring.await?;
        Ok(names)
    }

    /// The token with this secret, even if it has expired, and the author that it acts as.
    pub(crate) fn find(&self, secret: &str) -> Option<(Person, Token)> {
        let hash = hash(secret);
        let stored = self.current.borrow();
        let (name, token) = stored
            .tokens
            .iter()
            .find(|(_, token)| token.hash.as_bytes().ct_eq(hash.as_bytes()).into())?;
        Some((token.person(name), token.clone()))
    }

    /// The author name of the token with this secret, even if it was revoked.
    pub(crate) fn author_of(&self, secret: &str) -> Option<String> {
        if let Some((person, _)) = self.find(secret) {
            return Some(person.name);
        }

        let hash = hash(secret);
        let stored = self.current.borrow();
        let (_, author) = stored.revoked.iter().find(|(revoked, _)| *revoked == hash)?;
        Some(author.clone())
    }

    /// Notes in memory that a token was used.
    pub(crate) fn note_use(&self, token: &Token) {
        token.last_used.set_to_now();
        self.has_unsaved_uses.store(true, Ordering::Relaxed);
    }

    /// Stores the times of last use, if any has changed.
    pub(crate) async fn save_uses(&self, handle: &Handle) -> Result<(), Problem> {
        if !self.has_unsaved_uses.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        self.change(handle, |_| Ok(())).await
    }

    pub(crate) fn is_valid(&self, token: &Token) -> bool {
        !token.is_expired()
            && self.current.borrow().tokens.values().any(|other| other.hash == token.hash)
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
