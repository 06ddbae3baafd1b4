//! The keys of the settings that the database stores besides the log and the calendar.

/// The members that a newcomer starts with, and their addresses.
pub const BOOTSTRAP: &str = "bootstrap";

/// The addresses that operators gave for other offices.
pub const PEER_ADDRESSES: &str = "peer-addresses";

/// The open duties that were already mailed.
pub(crate) const NOTIFIED: &str = "notified";

/// Which file the store is, to tell it from copies.
pub const FILE: &str = "file";

/// The time of the restored backup, in Unix milliseconds as text.
pub const RESTORED: &str = "restored";

/// The key that this office had before, which is to be removed from the network.
pub(crate) const PREDECESSOR: &str = "predecessor";

/// The office's users.
pub const USERS: &str = "users";

/// Named API tokens.
pub const TOKENS: &str = "tokens";

/// The web UI's sessions. A backup omits them, so that a restore revives none that has ended.
pub(crate) const SESSIONS: &str = "sessions";

/// The secret URLs of feeds and Automerge clients.
pub const FEEDS: &str = "feeds";

/// The database's size after its last compaction.
pub(crate) const RENEWED: &str = "renewed";

/// The value of [`fasti_state::calendars::cleanup::destroyed`] at the last compaction. A different value means that erased data remains.
pub(crate) const DESTROYED: &str = "destroyed";

/// The settings that apply only to this machine, which backups omit.
pub const OF_THIS_MACHINE: [&str; 5] = [FILE, RESTORED, RENEWED, DESTROYED, SESSIONS];
