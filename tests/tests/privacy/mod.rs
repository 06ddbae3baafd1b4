//! Private events, erasure, legal holds and exports of records.

mod defaults;
mod erasing;
mod exports;
mod private;
mod records;
