//! Reads events for a file that may leave the office.

use fasti_base::disk::DiskError;
use fasti_events::event;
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
        let event = view.event.object();
        if self.has_private_details(&view.uid)? {
            return Ok(true);
        }
        if is_redacted(&event) {
            return Ok(false);
        }

        // Release 0.1 replicated private occurrences.
        let has_private_occurrence = || {
            event::flatten(&event)
                .is_ok_and(|fields| Privacy::of_occurrences(&fields) != Privacy::Public)
        };
        Ok(Privacy::of(&event) != Privacy::Public || has_private_occurrence())
    }
}
