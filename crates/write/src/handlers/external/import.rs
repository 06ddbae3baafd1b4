//! The commands that apply an external system's version of an event.
//!
//! `ImportEdit::event` is the item's new version, or `None` if it was deleted, and `ImportEdit::before` is the last version that
//! both sides shared. The caller takes these steps:
//!
//! 1. Remove the differences that are not a user's edit: text that was erased in Fasti ([`redactions`]), Fasti's own writes
//!    ([`echoes`]), and fields that the item has only in part ([`partial`]). A feed may first need its `before` ([`feed_version`]).
//! 2. Import the item ([`item`]), unless its event is [`destroyed`]. A room's calendar also books or releases its room ([`rooms`]).
//!
//! In step 2, [`home`] finds the calendar with the event's original, and [`table`] defines the changes that this calendar may make
//! to it. [`changes`] drops the others, and Fasti then overwrites the item with its own version.

mod changes;
mod context;
mod destroyed;
mod echoes;
mod feed_version;
mod home;
mod item;
mod organizer;
mod partial;
mod redactions;
mod rooms;
mod store;
mod table;

pub use self::context::{Context, Imported};
pub use self::destroyed::skip_destroyed;
pub use self::echoes::skip_members_write;
pub use self::feed_version::recover_feed_version;
pub use self::home::is_forgotten_copy;
pub use self::item::{ignore, import, restore};
pub use self::organizer::{is_edited_invitation, overrules_invitees};
pub use self::partial::keep_whole;
pub use self::redactions::{drop_erased_people, keep_redactions};
pub use self::rooms::import_from_room;
pub use self::table::Role;
