//! Passwords that users choose for the web UI.
//!
//! Unlike app passwords they can be guessed, so they are salted and hashed slowly, and attempts are
//! limited per user before the password is examined.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Instant;

use axum::http::StatusCode;
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;
use zeroize::Zeroizing;

use crate::access::attempts::Guesses;
use crate::http::problem::Problem;

/// The minimum of NIST SP 800-63B-4 for a password that is the only factor.
pub(crate) const CHARS_MIN: usize = 15;
pub(crate) const CHARS_MAX: usize = 256;

/// OWASP's recommendation for PBKDF2-HMAC-SHA256.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).unwrap();
const SALT_BYTES: usize = 16;

/// Hashes computed at once, so that sign-ins cannot take every core.
const HASHING_MAX: usize = 2;

/// The stored form of a chosen password.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ChosenPassword {
    /// Random hex digits, which also identify this password in sessions.
    pub(crate) salt: String,
    iterations: NonZeroU32,
    /// In hex.
    pbkdf2_sha256: String,
}

/// Hashes and verifies chosen passwords.
pub(crate) struct Hasher {
    slots: Arc<Semaphore>,
    guesses: Guesses,
}

impl Hasher {
    pub(crate) fn new() -> Self {
        Self { slots: Arc::new(Semaphore::new(HASHING_MAX)), guesses: Guesses::default() }
    }

    pub(crate) async fn hash(
        &self,
        password: Zeroizing<String>,
    ) -> Result<ChosenPassword, Problem> {
        let mut salt = [0; SALT_BYTES];
        getrandom::fill(&mut salt).map_err(|_| Problem::unexpected())?;
        let salt = hex::encode(salt);
        let pbkdf2_sha256 = self.derive(password, salt.clone(), ITERATIONS).await?;
        Ok(ChosenPassword { salt, iterations: ITERATIONS, pbkdf2_sha256 })
    }

    /// Whether the password matches. While its user is throttled, even the right one is an error.
    pub(crate) async fn verify(
        &self,
        stored: &ChosenPassword,
        password: Zeroizing<String>,
    ) -> Result<bool, Problem> {
        if let Some(wait) = self.guesses.begin(&stored.salt, Instant::now()) {
            let seconds = wait.as_secs() + 1;
            let detail = format!(
                "too many failed attempts for this user; try again in {seconds} s, or ask an operator to reset the password"
            );
            let problem = Problem::new(StatusCode::TOO_MANY_REQUESTS, "too-many-attempts", detail);
            return Err(problem.retry_after(seconds));
        }
        let hash = self.derive(password, stored.salt.clone(), stored.iterations).await?;
        let is_right = hash.as_bytes().ct_eq(stored.pbkdf2_sha256.as_bytes()).into();
        if is_right {
            self.guesses.succeeded(&stored.salt);
        }
        Ok(is_right)
    }

    async fn derive(
        &self,
        password: Zeroizing<String>,
        salt: String,
        iterations: NonZeroU32,
    ) -> Result<String, Problem> {
        let slot = Arc::clone(&self.slots).acquire_owned().await;
        let work = move || {
            // The thread holds the slot, because it keeps running if the client disconnects.
            let _slot = slot;
            let mut hash = [0; 32];
            pbkdf2::derive(
                PBKDF2_HMAC_SHA256,
                iterations,
                salt.as_bytes(),
                password.as_bytes(),
                &mut hash,
            );
            hex::encode(hash)
        };
        tokio::task::spawn_blocking(work).await.map_err(|_| Problem::unexpected())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stored format. Python's `hashlib.pbkdf2_hmac` computed the hash.
    const STORED: &str = r#"{"salt":"000102030405060708090a0b0c0d0e0f","iterations":600000,
        "pbkdf2_sha256":"9d7da991c3cbf8d8bbe13a09d7d3d0e321bd38a6a6a5bde20be476c3e39dcf5d"}"#;

    #[tokio::test]
    async fn a_stored_password_is_verified_and_new_ones_are_salted() {
        let (hasher, stored) = (Hasher::new(), serde_json::from_str(STORED).unwrap());
        let password = || Zeroizing::new("seven green teapots".to_owned());
        assert!(hasher.verify(&stored, password()).await.unwrap());
        let new = hasher.hash(password()).await.unwrap();
        assert_eq!(new.iterations, stored.iterations);
        assert_ne!(new.pbkdf2_sha256, stored.pbkdf2_sha256);
    }
}
