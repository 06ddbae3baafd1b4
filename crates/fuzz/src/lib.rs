//! What reads bytes of others, and the gate for entries, under inputs that nobody meant.
//!
//! Each target is a function that takes bytes, and panics if what it watches doesn't hold. libFuzzer runs them
//! (`fuzz_targets/`, `.ci/fuzz`), and so does an ordinary test, over the inputs in `corpus/`. What they watch:
//!
//! | target | takes | watches |
//! |---|---|---|
//! | `frames` | what comes over a lane, in pieces | no frame beyond its limit; the cuts decide nothing |
//! | `message`, `notice`, `statement`, `join`, `ticket` | encodings of the protocol | what was read is the same when it is written and read again, and nothing may follow it |
//! | `rows` | rows of a damaged disk | a core opens on them or says why not |
//! | `bundle` | reports that prove themselves, as files and as records | what is taken says the same as the sound one |
//! | `event` | JSCalendar and publications | fields make the event again; an edit made twice is an edit made once |
//! | `icalendar` | iCalendar files | expansion is bounded; exported events can be imported again |
//! | `mail_reply` | iMIP replies, as MIME messages | a reply changes only the participation of invited addresses |
//! | `automerge` | the changes of an editing client | only checks refuse a change; after an answer, the client equals the node |
//! | `node_file` | `node.json` | as for encodings |
//! | `http` | requests | no request is answered with an error of ours, and what was written loads again |
//! | `guard` | signed entries of members | see `guard` |
//! | `frame_of_member` | a frame of a member | the core goes on, and what it stored loads again |

mod automerge_changes;
mod bundle;
mod codecs;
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

/// A target: panics if something doesn't hold.
pub type Target = fn(&[u8]);

/// All of them, by name.
pub const TARGETS: &[(&str, Target)] = &[
    ("automerge", automerge_changes::automerge),
    ("bundle", bundle::bundle),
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

/// Runs the target of that name.
///
/// # Panics
/// If there is none, or if it found something.
pub fn run(name: &str, bytes: &[u8]) {
    let (_, target) = TARGETS.iter().find(|(known, _)| *known == name).expect("a known target");
    target(bytes);
}
