//! The web UI's sessions, which a cookie identifies.
//!
//! The node keeps only hashes of the cookies, in memory and on disk (`saved`). A user's session has the permissions of
//! the credential that started it, and ends when that is revoked.

mod saved;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use data_encoding::{BASE32_NOPAD, BASE64URL_NOPAD};
use fasti_base::person::PersonRole;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::sync::watch;
use zeroize::Zeroizing;

pub(crate) use self::saved::SessionStore;
use crate::access::people::Proof;

/// Random bytes in a cookie: 256 bits.
const COOKIE_BYTES: usize = 32;

/// Random bytes in a link: 160 bits, 32 letters.
const CODE_BYTES: usize = 20;

/// How long a login link for the web UI is valid: long enough to switch to the browser.
pub const LINK_TTL: Duration = Duration::from_secs(10 * 60);

/// The most valid login links. One more replaces the oldest.
const LINKS_MAX: usize = 16;

/// The most sessions with one [`Whose`]. One more replaces the least recently used, so that a user can neither exhaust the
/// memory nor end other users' sessions.
const SESSIONS_EACH_MAX: usize = 16;

/// How often an open page marks its session as used.
const USE_EVERY: Duration = Duration::from_secs(60);

/// The timeouts of a session.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Limits {
    /// The longest time without a request or an open page.
    idle: Duration,
    /// The longest time since the login.
    whole: Duration,
}

const HOUR: Duration = Duration::from_secs(3600);

/// A working day, because an operator can invite offices and send data to other systems.
const OPERATOR: Limits = Limits { idle: HOUR, whole: Duration::from_secs(12 * 3600) };

/// A week, so that Monday begins with a login.
const PERSON: Limits =
    Limits { idle: Duration::from_secs(24 * 3600), whole: Duration::from_secs(7 * 24 * 3600) };

/// Single sign-on takes one click to repeat, and a user who has lost access at the provider is out by the next day.
const SIGNED_ON: Limits =
    Limits { idle: Duration::from_secs(12 * 3600), whole: Duration::from_secs(12 * 3600) };

/// The owner of a session.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Whose {
    /// The holder of the node's token.
    Operator,
    /// A user, with the credential that started the session. A new password does not inherit the old one's sessions.
    Person { name: String, proof: Proof },
}

fn limits_of(whose: &Whose, role: PersonRole) -> Limits {
    match whose {
        _ if role == PersonRole::Operator => OPERATOR,
        Whose::Person { proof: Proof::Subject(_), .. } => SIGNED_ON,
        _ => PERSON,
    }
}

/// The hash of a session's cookie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SessionId([u8; 32]);

impl SessionId {
    /// The form that lists show. It does not reveal the cookie.
    pub(crate) fn short(self) -> String {
        hex::encode(&self.0[..6])
    }
}

struct Session {
    whose: Whose,
    limits: Limits,
    begun: Instant,
    used: Instant,
}

impl Session {
    fn is_over(&self, now: Instant) -> bool {
        let Limits { idle, whole } = self.limits;
        now.duration_since(self.used) >= idle || now.duration_since(self.begun) >= whole
    }
}

#[derive(Default)]
struct Tables {
    sessions: BTreeMap<SessionId, Session>,
    /// The creation time of each login link, by the hash of its code.
    links: BTreeMap<[u8; 32], Instant>,
}

pub(crate) struct Sessions {
    tables: Mutex<Tables>,
    /// Changes whenever a session begins or is ended.
    changed: watch::Sender<()>,
}

impl Sessions {
    pub(crate) fn new() -> Self {
        Self { tables: Mutex::default(), changed: watch::Sender::new(()) }
    }

    /// Starts a session. Returns the cookie's value, which is not stored, and the session's longest lifetime.
    pub(crate) fn begin(
        &self,
        whose: Whose,
        role: PersonRole,
        now: Instant,
    ) -> io::Result<(Zeroizing<String>, Duration)> {
        let mut secret = Zeroizing::new([0; COOKIE_BYTES]);
        getrandom::fill(&mut *secret)?;
        let cookie = Zeroizing::new(BASE64URL_NOPAD.encode(&*secret));
        let limits = limits_of(&whose, role);

        let mut tables = self.lock();
        tables.sessions.retain(|_, session| !session.is_over(now));
        let theirs = tables.sessions.iter().filter(|(_, session)| session.whose == whose);
        if theirs.clone().count() >= SESSIONS_EACH_MAX
            && let Some((&least_used, _)) = theirs.min_by_key(|(_, session)| session.used)
        {
            tables.sessions.remove(&least_used);
        }

        tables.sessions.insert(id_of(&cookie), Session { whose, limits, begun: now, used: now });
        self.changed.send_replace(());
        Ok((cookie, limits.whole))
    }

    /// Finds a cookie's session, and marks it as used.
    pub(crate) fn find(&self, cookie: &str, now: Instant) -> Option<(SessionId, Whose)> {
        let id = id_of(cookie);
        self.touch(id, now).map(|whose| (id, whose))
    }

    fn touch(&self, id: SessionId, now: Instant) -> Option<Whose> {
        let mut tables = self.lock();
        let session = tables.sessions.get_mut(&id).filter(|session| !session.is_over(now))?;
        session.used = now;
        Some(session.whose.clone())
    }

    /// Ends a session and its open streams.
    pub(crate) fn end(&self, id: SessionId) {
        self.lock().sessions.remove(&id);
        self.changed.send_replace(());
    }

    /// The open sessions, with their ages.
    pub(crate) fn list(&self, now: Instant) -> Vec<(SessionId, Whose, Duration)> {
        let tables = self.lock();
        let open = tables.sessions.iter().filter(|(_, session)| !session.is_over(now));
        open.map(|(id, session)| (*id, session.whose.clone(), now.duration_since(session.begun)))
            .collect()
    }

    /// Ends every session of a user.
    pub(crate) fn end_all(&self, user: &str) {
        let is_theirs = |whose: &Whose| matches!(whose, Whose::Person { name, .. } if name == user);
        self.lock().sessions.retain(|_, session| !is_theirs(&session.whose));
        self.changed.send_replace(());
    }

    /// Completes when a session has ended. Until then, it keeps the session from going idle, because its page is open.
    pub(crate) async fn over(&self, id: SessionId) {
        let mut changes = self.changed.subscribe();
        while self.touch(id, Instant::now()).is_some() {
            tokio::select! {
                _ = changes.changed() => {}
                () = tokio::time::sleep(USE_EVERY) => {}
            }
        }
    }

    /// Creates the single-use code of a login link, which starts an operator's session.
    pub(crate) fn link(&self, now: Instant) -> io::Result<Zeroizing<String>> {
        let mut secret = Zeroizing::new([0; CODE_BYTES]);
        getrandom::fill(&mut *secret)?;
        let code = Zeroizing::new(BASE32_NOPAD.encode(&*secret).to_ascii_lowercase());

        let mut tables = self.lock();
        tables.links.retain(|_, made| now.duration_since(*made) < LINK_TTL);
        if tables.links.len() >= LINKS_MAX
            && let Some((&oldest, _)) = tables.links.iter().min_by_key(|(_, made)| **made)
        {
            tables.links.remove(&oldest);
        }

        tables.links.insert(hash(&code), now);
        Ok(code)
    }

    /// Consumes a login link's code, and returns whether it was valid.
    pub(crate) fn follow(&self, code: &str, now: Instant) -> bool {
        let made = self.lock().links.remove(&hash(code));
        made.is_some_and(|made| now.duration_since(made) < LINK_TTL)
    }

    fn lock(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn id_of(cookie: &str) -> SessionId {
    SessionId(hash(cookie))
}

/// Secrets are looked up by their hash, so that the time of a lookup reveals nothing about them.
fn hash(secret: &str) -> [u8; 32] {
    Sha256::digest(secret).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn person(name: &str) -> Whose {
        Whose::Person { name: name.into(), proof: Proof::Subject(name.into()) }
    }

    #[test]
    fn a_session_ends_when_it_is_left_alone_and_when_it_is_old() {
        for (whose, role) in
            [(Whose::Operator, PersonRole::Operator), (person("ann"), PersonRole::Approver)]
        {
            let (sessions, begun) = (Sessions::new(), Instant::now());
            let Limits { idle, whole } = limits_of(&whose, role);
            let (left, _) = sessions.begin(whose.clone(), role, begun).unwrap();
            let (used, _) = sessions.begin(whose.clone(), role, begun).unwrap();
            assert_ne!(left, used);
            let mut now = begun;
            while now + idle / 2 < begun + whole {
                now += idle / 2;
                let found = sessions.find(&used, now).map(|(_, whose)| whose);
                assert_eq!(found.as_ref(), Some(&whose));
            }
            assert!(sessions.find(&left, begun + idle).is_none(), "nobody used it");
            assert!(sessions.find(&used, begun + whole).is_none(), "it is old");
        }
    }

    #[test]
    fn nobody_fills_the_memory_or_ends_what_others_have() {
        let (sessions, now) = (Sessions::new(), Instant::now());
        let (anns, _) = sessions.begin(person("ann"), PersonRole::Editor, now).unwrap();
        let bobs: Vec<_> = (0..=SESSIONS_EACH_MAX as u64)
            .map(|n| {
                sessions
                    .begin(person("bob"), PersonRole::Editor, now + Duration::from_millis(n))
                    .unwrap()
                    .0
            })
            .collect();
        let lives = |cookie: &str| sessions.find(cookie, now + HOUR / 2).is_some();
        assert!(lives(&anns));
        assert!(!lives(&bobs[0]), "the oldest makes room");
        assert!(bobs[1..].iter().all(|cookie| lives(cookie)));
        assert!(!lives("") && !lives("made-up"));
    }

    #[test]
    fn a_link_is_good_once_and_for_some_minutes() {
        let (sessions, now) = (Sessions::new(), Instant::now());
        let (one, two) = (sessions.link(now).unwrap(), sessions.link(now).unwrap());
        assert!(sessions.follow(&one, now));
        assert!(!sessions.follow(&one, now), "it was used");
        assert!(!sessions.follow(&two, now + LINK_TTL), "it is old");
        assert!(!sessions.follow("", now));
        for n in 0..2 * LINKS_MAX as u64 {
            sessions.link(now + Duration::from_millis(n)).unwrap();
        }
        assert_eq!(sessions.lock().links.len(), LINKS_MAX);
    }

    #[tokio::test]
    async fn whoever_waits_for_the_end_hears_of_it() {
        let sessions = Sessions::new();
        let (cookie, _) =
            sessions.begin(Whose::Operator, PersonRole::Operator, Instant::now()).unwrap();
        let (id, _) = sessions.find(&cookie, Instant::now()).unwrap();
        let end = async {
            tokio::task::yield_now().await;
            sessions.end(id);
        };
        tokio::join!(sessions.over(id), end);
    }
}
