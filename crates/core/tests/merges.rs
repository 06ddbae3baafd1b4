//! Concurrent edits keep both intents, or give one conflict.
