//! The data, interfaces and binaries of earlier releases, feature levels, and the build without add-ons.

pub(crate) mod center_build;
pub(crate) mod compat;
mod floor;
mod level_three;
mod level_two;
mod levels;
pub(crate) mod upgrade;
