//! Splitting a series, handing over an event, and editing a policy's meeting.

pub mod app_splits;
pub mod hand_over;
pub mod meeting_edits;
pub mod split;
