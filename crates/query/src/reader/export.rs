//! Reads events for a file that may leave the office.

use fasti_base::disk::DiskError;
use fasti_events::privacy::{Privacy, is_redacted};
use fasti_model::{EventText, EventView};

use super::Reader;

impl Reader<'_> {
    /// Makes both versions show their rooms, without the labels that calendars add to a title.
    #[must_use]
    pub fn with_export(self, is_export: bool) -> Self {
        Self { is_export, ..self }
    }

    /// Whether an event has details that only some users may read. Another office's "Busy" event has none.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn has_private_text(&self, view: &EventView<EventText>) -> Result<bool, DiskError> {
        if self.has_private_details(&view.uid)? {
            return Ok(true);
        }
        let event = view.event.object();
        if is_redacted(&event) {
            return Ok(false);
        }

        if Privacy::of(&event) != Privacy::Public {
            return Ok(true);
        }
        // Release 0.1 replicated private occurrences.
        Ok(Privacy::of_occurrences_in(event) != Privacy::Public)
    }
}
