//! Publishing and approving policies, and their timelines.

mod age;
mod approval;
mod cached_texts;
pub(crate) mod effective;
mod effects;
mod overruled;
mod policy_days;
mod policy_meetings;
mod policy_parts;
mod policy_text;
mod publishing;
mod reasons;
mod requests;
mod timeline;
mod undo_approvals;
