//! Meetings, deadlines and audiences of policies.
