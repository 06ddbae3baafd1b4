//! Effective versions for a program that shows labels in its own words.
//!
//! Calendar apps have no place for a proposal's state or a missing room, so the effective version has them in its title and
//! description. This form has only the event's own text, and the labels as [`Labels`].

use fasti_base::disk::DiskError;
use fasti_events::privacy::is_redacted;
use fasti_model::{EventText, EventView, Labels};
use fasti_policy::{parts, readable};
use fasti_state::calendars::dated;
use fasti_state::calendars::rows::Stored;
use fasti_state::present::Outlet;
use serde_json::Value;

use super::Reader;

impl Reader<'_> {
    /// With true, effective versions have no labels, notes or added links in their text, and their views have `labels` instead.
    #[must_use]
    pub fn with_separate_labels(self, separates_labels: bool) -> Self {
        Self { separates_labels, ..self }
    }

    /// The effective version of a stored event in that form.
    pub(super) fn view_with_separate_labels(
        &self,
        uid: &str,
        stored: Stored,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        let effective = self.effective_row(uid)?;
        let working_copy = effective.has_own_version().then(|| stored.object());

        let mut labels = Labels::default();
        labels.room = stored.room_label();
        if working_copy.is_some() || parts::is_part(uid) {
            labels.review = dated::label(self.disk, uid)?;
        }
        let has_labels = labels != Labels::default();

        // Like an export, this form has the booked room, but no label about it.
        let Some(presented) = self.presented(uid, stored, effective, Outlet::Export)? else {
            return Ok(None);
        };
        let view = presented.into_text_view();
        if !has_labels && working_copy.is_none() {
            return Ok(Some(view));
        }

        // A placeholder for a private event has no labels or notes.
        let mut event = view.event.object();
        if is_redacted(&event) {
            return Ok(Some(view));
        }

        if let Some(working_copy) = &working_copy {
            event = readable::with_own_description(&event, working_copy);
        }
        if let Some(label) = labels.review
            && let Some(Value::String(title)) = event.get_mut("title")
            && let Some(own) = title.strip_prefix(label.prefix())
        {
            *title = own.to_owned();
        }
        Ok(Some(EventView { labels: has_labels.then_some(labels), event: event.into(), ..view }))
    }
}
