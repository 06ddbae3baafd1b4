//! The version of a policy that calendars show.
