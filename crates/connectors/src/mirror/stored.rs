//! Reads what earlier releases left in remote calendars. Without it, Fasti would take its own writes for users' edits.

pub(super) mod legacy_seal;
