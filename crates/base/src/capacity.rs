//! The size limits on one edit or approval.

use crate::error::{CommandError, invalid};
use crate::level::Level;

/// The largest statement at feature level 1, in bytes. From level 2 on, edits and approvals may
/// have [`LARGE_BODY_BYTES_MAX`].
pub const BODY_BYTES_MAX: usize = 128 * 1024;

/// The largest edit or approval from feature level 2 on, in bytes. It fits into a bundle together
/// with the rest of its run, and into a block of a backup.
pub const LARGE_BODY_BYTES_MAX: usize = 3 << 20;

/// How far an edit's counter may exceed those of its ancestors at feature level 1: one step per field.
pub const COUNTER_STEP_MAX: u32 = 4096;

/// Like [`COUNTER_STEP_MAX`], from feature level 2 on.
pub const LARGE_COUNTER_STEP_MAX: u32 = 32_768;

/// The limits on one edit or approval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capacity {
    /// The maximum encoded size in bytes.
    pub bytes: usize,
    /// The maximum number of fields.
    pub fields: u32,
}

impl Capacity {
    /// The limits at feature level 1.
    pub const BASE: Self = Self { bytes: BODY_BYTES_MAX, fields: COUNTER_STEP_MAX };
    /// The limits from feature level 2 on.
    pub const LARGE: Self = Self { bytes: LARGE_BODY_BYTES_MAX, fields: LARGE_COUNTER_STEP_MAX };

    /// The limits at a feature level.
    pub fn at(level: Level) -> Self {
        if level > Level::BASE { Self::LARGE } else { Self::BASE }
    }

    /// Fails with [`CommandError::TooLarge`] if `size` exceeds the limit.
    pub fn check_bytes(self, size: usize) -> Result<(), CommandError> {
        if size <= self.bytes {
            return Ok(());
        }
        Err(CommandError::TooLarge { size, max: self.bytes })
    }

    /// Fails with [`CommandError::Invalid`] if `count` exceeds the limit.
    pub fn check_fields(self, count: usize) -> Result<(), CommandError> {
        let max = self.fields;
        if count <= max as usize {
            return Ok(());
        }
        Err(invalid("", format!("an event has at most {max} fields")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_match_the_protocol() {
        for (level, bytes, fields) in [(1, 131_072, 4096), (2, 3 * 1024 * 1024, 32_768)] {
            let limits = Capacity::at(Level(level));
            assert!(limits.check_bytes(bytes).is_ok() && limits.check_bytes(bytes + 1).is_err());
            assert!(
                limits.check_fields(fields).is_ok() && limits.check_fields(fields + 1).is_err()
            );
        }
    }
}
