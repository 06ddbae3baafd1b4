//! Former paths of the lower crates' items.

pub mod approval;
pub mod domain;
mod modules;

pub use fasti_events::scheduling;

pub use self::modules::*;
