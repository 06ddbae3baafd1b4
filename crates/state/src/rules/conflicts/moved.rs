//! Events that an office moved away from a booking that it may not release, below level 6. From that level on, a booking follows
//! every move.
//!
//! For example, Boston books a room for a meeting, and Denver moves the meeting. Only Boston and the office that owns the room may
//! release that booking. It stays until a user decides. If Denver created the meeting, Boston's node moves the booking by itself.
//!
//! | Term | Meaning |
//! |---|---|
//! | Move | Any edit of the event's time, including a cancellation |
//! | `register` | All bookings of one resource, such as the room |
//! | `book` | One booking entry in a register |
//! | `office` | The office that booked |
//! | Owner | The office that owns the resource |
//! | Follow | A booking follows a move if its office books the new time without a user's decision. |
//! | First key | An office's identity, which stays when it replaces its key |

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::person::SYSTEM_PREFIX;
use fasti_booking::{EARLIER_BOOKING_LEVEL, ResourceBookings};
use fasti_events::origin::is_invited_elsewhere;
use fasti_events::place::says_when;
use fasti_events::privacy::is_shared;
use fasti_events::status::Status;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::EDIT;
use serde_json::Value;

use super::updates::{Update, replace};
use crate::State;
use crate::calendars::conflicts::ConflictHint;
use crate::calendars::documents::edit_of;
use crate::rules::history;
use crate::rules::record::PolicyRecord;

/// From this level on, every office runs a release that follows an event's creator.
const FOLLOWING_LEVEL: Level = Level(5);

/// The upgrade since which bookings follow the moves of an event's creator. Release 0.5 did not follow those, so an earlier one
/// still waits for a user.
#[derive(Clone, Copy)]
enum Upgrade {
    /// This node's upgrade, which only this node knows.
    OfThisNode,
    /// The activation of [`FOLLOWING_LEVEL`], on which all offices agree.
    OfNetwork,
}

impl Upgrade {
    fn precedes(self, state: State<'_>, entry: Index) -> bool {
        match self {
            Self::OfThisNode => entry >= state.calendars.projection().follows_creators_from(),
            Self::OfNetwork => {
                state.log.levels().at(state.log.graph(), &[entry]) >= FOLLOWING_LEVEL
            }
        }
    }
}

/// The last move or cancellation since an office booked, if neither it nor the owner made it.
pub fn by_third_party(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    office: &OfficeId,
) -> Option<Index> {
    let mut moves = last_moves(state, register, uid, office).into_iter();
    moves.find(|at| state.log.origin_of(*at).first_key() != register.owner())
}

/// Whether this office's booking needs a user's decision to follow the event.
pub(crate) fn awaits_user(state: State<'_>, register: ResourceBookings<'_>, uid: &str) -> bool {
    let office = state.log.origin().first_key();
    has_unfollowed_move(state, register, uid, &office, Upgrade::OfThisNode)
}

/// Like [`awaits_user`], for any office's booking. It goes by the feature level instead of this node's upgrade, so all offices agree.
pub(crate) fn may_await_user(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    office: &OfficeId,
) -> bool {
    has_unfollowed_move(state, register, uid, office, Upgrade::OfNetwork)
}

/// The path and the value of the field that moved or canceled the event.
pub fn moved_field(state: State<'_>, uid: &str) -> (&'static str, Value) {
    let Some(event) = state.event(uid).map(|copy| copy.event) else {
        return ("start", Value::Null);
    };
    let path = if event.is_canceled() { Status::field(event.kind()) } else { "start" };
    (path, event.object().get(path).cloned().unwrap_or_default())
}

/// An event's [`ConflictHint::Moved`] hints with their new values.
///
/// A hint is a stored row that tells readers that the event may have this conflict. It ignores the resource's owner, which
/// can change without any entry about the event.
pub(crate) fn detect(state: State<'_>, uid: &str) -> Vec<Update> {
    let bookings = state.calendars.bookings();
    let mut new = Vec::new();
    for register in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
        let bookers: BTreeSet<OfficeId> =
            register.live(uid, |_| true).map(|key| register.book(key.book).author).collect();
        for office in bookers {
            if !last_moves(state, register, uid, &office).is_empty() {
                new.push(ConflictHint::Moved { resource: register.id, office });
            }
        }
    }

    let old = state
        .calendars
        .conflicts()
        .hints_of(uid)
        .filter(|hint| matches!(hint, ConflictHint::Moved { .. }));
    replace(old.collect(), new)
}

/// Whether the office's booking does not follow one of the last moves automatically.
///
/// It follows a move by the resource's owner, and one by the event's creator after the `upgrade`.
fn has_unfollowed_move(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    office: &OfficeId,
    upgrade: Upgrade,
) -> bool {
    last_moves(state, register, uid, office).into_iter().any(|at| {
        let mover = state.log.origin_of(at).first_key();
        if mover == register.owner() {
            return false;
        }
        let is_followed = upgrade.precedes(state, at)
            && known_creator(state, register, uid, office) == Some(mover);
        !is_followed
    })
}

/// The office that created the event, if the booking office knew that when it first booked. Any office can create the same UID
/// again, concurrently and with an earlier time.
fn known_creator(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    office: &OfficeId,
) -> Option<OfficeId> {
    let graph = state.log.graph();
    let creation = graph.index_by_prefix(&state.calendars.documents().created(graph, uid)?)?;
    let booking = register.books(uid).find(|book| register.book(*book).author == *office)?;
    graph.is_ancestor(creation, &[booking]).then(|| state.log.origin_of(creation).first_key())
}

/// The latest moves that the office did not know when it booked, except its own.
fn last_moves(
    state: State<'_>,
    register: ResourceBookings<'_>,
    uid: &str,
    office: &OfficeId,
) -> Vec<Index> {
    // Bookings follow the approved version, whichever office wrote it.
    if PolicyRecord::now(state, uid).version_to_restore().is_some() {
        return Vec::new();
    }

    let graph = state.log.graph();
    let mut books = Vec::new();
    for book in register.books(uid).map(|at| register.book(at)) {
        if book.author == *office && !book.is_extension() && !register.only_releases_others(&book) {
            books.push(book.at);
        }
    }
    let last_books = tips(graph, books.iter().copied().rev());

    let newest_first = history::entries(state.calendars, uid).into_iter().rev();
    let unseen = newest_first.filter(|at| !graph.is_ancestor(*at, &last_books));
    let mut moves = tips(graph, unseen.filter(|at| is_move(graph, *at)));
    moves.retain(|at| state.log.origin_of(*at).first_key() != *office);
    moves.retain(|at| state.log.levels().at(graph, &[*at]) < EARLIER_BOOKING_LEVEL);

    // A room that another system invited moves with that system's meeting, whichever office imports the move.
    let is_by_system =
        |at: &Index| state.log.person_of(*at).is_some_and(|name| name.starts_with(SYSTEM_PREFIX));
    if moves.iter().any(is_by_system)
        && books.iter().any(is_by_system)
        && state.event(uid).is_some_and(|copy| is_invited_elsewhere(copy.event.object()))
    {
        moves.retain(|at| !is_by_system(at));
    }

    // Indexes differ between offices, but hashes do not.
    moves.sort_by_key(|at| graph.node(*at).hash);
    moves
}

/// The entries without a descendant among these, which come newest first.
fn tips(graph: &Graph, entries: impl Iterator<Item = Index>) -> Vec<Index> {
    let mut tips = Vec::new();
    for at in entries {
        if !graph.is_ancestor(at, &tips) {
            tips.push(at);
        }
    }
    tips
}

fn is_move(graph: &Graph, at: Index) -> bool {
    graph.node(at).kind == EDIT
        && edit_of(graph, at)
            .is_some_and(|edit| edit.fields.iter().any(|(path, _)| is_about_time(path)))
}

/// An occurrence's responses and details do not count. They are the fields that a private event does not share.
fn is_about_time(path: &str) -> bool {
    says_when(path) && is_shared(path)
}
