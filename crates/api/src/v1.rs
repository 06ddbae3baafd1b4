//! The routes under `/v1/`, and the open ones beside them: a file for each subject.

pub(crate) mod backup;
pub(crate) mod batch;
pub(crate) mod bookings;
pub(crate) mod calendars;
pub(crate) mod changes;
pub(crate) mod conflicts;
pub(crate) mod erasures;
pub(crate) mod events;
pub(crate) mod faults;
pub(crate) mod feeds;
pub(crate) mod idempotency;
pub(crate) mod level;
pub(crate) mod login;
pub(crate) mod members;
pub(crate) mod passwords;
pub(crate) mod policies;
pub(crate) mod probes;
pub(crate) mod publish;
pub(crate) mod records;
pub(crate) mod report;
pub(crate) mod retention;
pub(crate) mod sign_on;
pub(crate) mod stream;
pub(crate) mod subscriptions;
pub(crate) mod undo;
pub(crate) mod users;
