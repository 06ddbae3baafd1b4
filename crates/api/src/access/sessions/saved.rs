//! Stores the sessions, so that a restart signs no user out.
//!
//! Requests never wait for this: signing in and out must work while the disk fails. A session's credentials are checked on
//! every request, so an outdated copy cannot undo the revocation of a password or a user.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use serde::{Deserialize, Serialize};

use super::{Limits, Session, SessionId, Sessions, Whose, hash};
use crate::access::people::People;
use crate::services::AccessStore;

/// How often the times of last use are stored. After a crash, an idle timeout can come this much too early.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Copies sessions between memory and the node's database.
pub(crate) struct SessionStore {
    sessions: Arc<Sessions>,
    people: Arc<People>,
    store: Arc<dyn AccessStore>,
    /// A hash of the node's token. Replacing the token ends all sessions, because its holder could start them.
    token: [u8; 32],
    /// Whether the stored copy may have sessions. The lock also orders writes.
    has_stored: Mutex<bool>,
}

#[derive(Serialize, Deserialize)]
struct Saved {
    token: [u8; 32],
    time: SystemTime,
    sessions: Vec<SavedSession>,
}

/// A session with its ages at [`Saved::time`], because an `Instant` means nothing to another process.
#[derive(Serialize, Deserialize)]
struct SavedSession {
    id: [u8; 32],
    whose: Whose,
    limits: Limits,
    age: Duration,
    idle: Duration,
}

impl SessionStore {
    /// Adds the stored sessions to `sessions`. If they cannot be read, their users sign in again.
    pub(crate) fn open(
        sessions: Arc<Sessions>,
        people: Arc<People>,
        store: Arc<dyn AccessStore>,
        token: &str,
    ) -> Arc<Self> {
        let token = hash(token);
        let bytes = store.load_sessions().ok().flatten();
        let saved = bytes.as_deref().and_then(|bytes| serde_json::from_slice::<Saved>(bytes).ok());
        if let Some(saved) = saved.filter(|saved| saved.token == token) {
            sessions.lock().sessions.extend(saved.resume(SystemTime::now(), Instant::now()));
        }
        Arc::new(Self { sessions, people, store, token, has_stored: Mutex::new(bytes.is_some()) })
    }

    /// Stores the sessions after each change. Runs until it is dropped.
    pub(crate) async fn follow(self: Arc<Self>) {
        let mut changes = self.sessions.changed.subscribe();
        let mut removals = self.people.removals();
        loop {
            Arc::clone(&self).save().await;
            tokio::select! {
                _ = changes.changed() => {}
                _ = removals.changed() => {}
                () = tokio::time::sleep(REFRESH_INTERVAL) => {}
            }
        }
    }

    pub(crate) async fn save(self: Arc<Self>) {
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || self.write()).await {
            tracing::warn!(%error, "cannot store the web UI's sessions");
        }
    }

    fn write(&self) -> io::Result<()> {
        let mut has_stored = self.has_stored.lock().unwrap_or_else(PoisonError::into_inner);
        let mut saved = Saved::of(&self.sessions, self.token, SystemTime::now(), Instant::now());
        // A removed user's name must not outlive their erasure here.
        saved.sessions.retain(|session| match &session.whose {
            Whose::Operator => true,
            Whose::Person { name, proof } => self.people.find(name, proof).is_ok(),
        });
        if *has_stored || !saved.sessions.is_empty() {
            self.store.save_sessions(&serde_json::to_vec(&saved)?)?;
            *has_stored = !saved.sessions.is_empty();
        }
        Ok(())
    }
}

impl Saved {
    fn of(sessions: &Sessions, token: [u8; 32], time: SystemTime, now: Instant) -> Self {
        let tables = sessions.lock();
        let open = tables.sessions.iter().filter(|(_, session)| !session.is_over(now));
        let saved = open.map(|(id, session)| SavedSession {
            id: id.0,
            whose: session.whose.clone(),
            limits: session.limits,
            age: now.duration_since(session.begun),
            idle: now.duration_since(session.used),
        });
        Self { token, time, sessions: saved.collect() }
    }

    /// The sessions, older by the downtime. There are none if the clock was set back, because their age is then unknown.
    fn resume(self, time: SystemTime, now: Instant) -> impl Iterator<Item = (SessionId, Session)> {
        let downtime = time.duration_since(self.time).ok();
        let saved_at = downtime.and_then(|downtime| now.checked_sub(downtime));

        self.sessions.into_iter().filter_map(move |saved| {
            let begun = saved_at?.checked_sub(saved.age)?;
            let used = saved_at?.checked_sub(saved.idle)?;
            Some((
                SessionId(saved.id),
                Session { whose: saved.whose, limits: saved.limits, begun, used },
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use fasti_base::person::PersonRole;

    use super::*;

    #[test]
    fn downtime_counts_toward_the_idle_timeout() {
        let minutes = |count: u64| Duration::from_secs(60 * count);
        let (before, start, time) = (Sessions::new(), Instant::now(), SystemTime::now());
        let (cookie, _) = before.begin(Whose::Operator, PersonRole::Operator, start).unwrap();
        let is_valid_at = |restart: SystemTime| {
            let saved = Saved::of(&before, [0; 32], time, start + minutes(30));
            let (after, now) = (Sessions::new(), start + minutes(600));
            after.lock().sessions.extend(saved.resume(restart, now));
            after.find(&cookie, now).is_some()
        };
        // An operator's session may be idle for an hour.
        assert!(is_valid_at(time + minutes(29)));
        assert!(!is_valid_at(time + minutes(31)));
        assert!(!is_valid_at(time - minutes(1)), "the clock was set back");
    }
}
