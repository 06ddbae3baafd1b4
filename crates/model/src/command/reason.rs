//! The reason that any write to a policy, and any decision, can have.

use fasti_base::error::{CommandError, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_replication::bodies::approval::REASON_BYTES_MAX;

/// An author's explanation, which all offices can read. The default is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reason(pub(crate) String);

/// Whether a [`Reason`] was stored. Among several writes with one reason, the greatest outcome is the one to report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ReasonOutcome {
    /// The write changed no policy.
    Unchanged,
    /// It is in the history of each policy that the write changed.
    Recorded,
    /// The write changed a private or ordinary event, whose entries never have a reason.
    NotPolicy,
}

impl Reason {
    /// Trims the text. An empty text means that there is no reason.
    ///
    /// # Errors
    /// [`CommandError::Invalid`] if it has more than 2,000 bytes.
    pub fn new(text: &str) -> Result<Self, CommandError> {
        let text = text.trim();
        if text.len() > REASON_BYTES_MAX {
            let problem =
                format!("expected at most {REASON_BYTES_MAX} bytes, found {}", text.len());
            return Err(invalid("reason", problem));
        }
        Ok(Self(text.to_owned()))
    }

    /// The text, which is empty if there is no reason.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl ReasonOutcome {
    /// The warning for the author, unless the reason was stored.
    pub fn warning(self) -> Option<Warning> {
        let cause = match self {
            Self::Recorded => return None,
            Self::Unchanged => ", because no policy changed",
            Self::NotPolicy => {
                " for private or ordinary events, because only policies have reasons"
            }
        };
        Some(Warning::new(
            WarningKind::ReasonNotRecorded,
            format!("the reason was not recorded{cause}"),
        ))
    }
}
