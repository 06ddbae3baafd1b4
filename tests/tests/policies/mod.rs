//! Publishing policies, and their timelines, documents and reports.

mod adopted;
mod age;
mod audit;
mod cloud_events;
mod compliance;
mod confirmations;
pub(crate) mod documents;
mod endings;
mod evidence;
mod lifecycle;
mod office_lists;
mod overview;
pub(crate) mod publish_subscribe;
mod quarter;
mod reasons;
mod rights;
mod timeline;
mod timeline_model;
