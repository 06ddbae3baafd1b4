//! Receipts, confirmations and sign-offs.
