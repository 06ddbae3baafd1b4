//! Deliveries to external systems, with their options and credentials.

mod attempts;
mod connection;
pub(crate) mod credentials;
mod deliveries;
mod delivery_lists;
mod mailed_changes;
pub(crate) mod missing;
mod reminders;
mod subscription_options;
mod subscription_urls;
mod webhook_auth;
