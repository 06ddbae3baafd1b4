//! Fuzz targets for the code that parses untrusted input and validates log entries.
//!
//! A [`Target`] is a function that takes arbitrary bytes, and panics if a property is violated. libFuzzer runs the
//! targets through `fuzz_targets/` and `.ci/fuzz`, and an ordinary test replays the inputs in `corpus/`. To reproduce a
//! failure, pass the target's name and its input to [`run`].
//!
//! | Target | Input | Property |
//! |---|---|---|
//! | `frames` | A peer's byte stream, in chunks | Frames respect the size limit, and do not depend on chunk boundaries |
//! | `message`, `notice`, `statement`, `join`, `ticket` | Protocol encodings | Decoded values survive a round trip, and trailing bytes are rejected (not checked for version 2 joins) |
//! | `rows` | Damaged log rows | The core opens or returns an error |
//! | `bundle` | Report bundles, as files and as records | An altered bundle is rejected or yields the original report |
//! | `event` | JSCalendar events, patches and publications | Flattened fields survive a round trip, and patches are idempotent |
//! | `icalendar` | iCalendar files | Expansion is bounded, and exported events can be imported again |
//! | `mail_reply` | iMIP replies, as MIME messages | A reply changes only the participation of invited addresses |
//! | `draft` | A submitted draft of the Automerge document | Only validation rejects a draft, and the node reads the values that its author sees |
//! | `node_file` | `node.json` | Decoded values survive a round trip |
//! | `http` | HTTP requests | No response has a 5xx status, and a restart preserves the state |
//! | `guard` | Histories that members signed | Nodes show the same state, regardless of delivery order and restarts |
//! | `frame_of_member` | A frame from a member | The core keeps running, and can reload its stored state |
//!
//! [`mutations`] alters honest entries and signs them again, so that they pass the hash and signature checks and reach
//! validation.

mod bundle;
mod changes;
mod codecs;
mod drafts;
mod event;
mod frames;
mod guard;
mod history;
mod http;
mod icalendar;
mod mail_reply;
pub mod mutations;
mod network;
mod node;
mod rng;
mod rows;

/// A fuzz target, which panics if its input violates a property.
pub type Target = fn(&[u8]);

/// All targets, by name.
pub const TARGETS: &[(&str, Target)] = &[
    ("bundle", bundle::bundle),
    ("draft", drafts::draft),
    ("event", event::event),
    ("frame_of_member", guard::frame_of_member),
    ("frames", frames::frames),
    ("guard", guard::guard),
    ("http", http::http),
    ("icalendar", icalendar::icalendar),
    ("join", codecs::join),
    ("mail_reply", mail_reply::mail_reply),
    ("message", codecs::message),
    ("node_file", codecs::node_file),
    ("notice", codecs::notice),
    ("rows", rows::rows),
    ("statement", codecs::statement),
    ("ticket", codecs::ticket),
];

/// Runs the named target on one input.
///
/// # Panics
/// If the name is unknown, or the target finds a violation.
pub fn run(name: &str, bytes: &[u8]) {
    let (_, target) = TARGETS.iter().find(|(known, _)| *known == name).expect("a known target");
    target(bytes);
}
