//! The interface that Microsoft 365 and Google each implement, and on which the shared connector builds.
//!
//! The service has one JSON item for each event, series or changed occurrence. [`Fields`] has an item's values in a common form,
//! and [`Stored`] a whole event with its changed occurrences.

use std::time::Duration;

use fasti_calendar::Object;
use fasti_outbound::error::{DeliveryError, EventError};
use jiff::civil::DateTime;
use serde_json::Value;

use super::api::Api;
use super::event::Fields;
use super::stored::{Item, Stored};
use crate::remote::{Changes, CreationId, Limits};
use crate::watermark::Watermark;

/// The operations in which Microsoft 365 and Google differ.
pub(crate) trait Service: Send + Sync {
    fn api(&self) -> &Api;

    /// The mail address of the calendar's owner.
    fn address(&self) -> &str;

    /// The default time between polls, given the token that the next one uses, and the number of the network's offices.
    fn interval(&self, token: Option<&str>, offices: u32) -> Duration;

    /// Checks that the calendar exists and is accessible, and describes it.
    fn test(&self) -> impl Future<Output = Result<String, DeliveryError>> + Send;

    /// The changes since the list that returned this token, or else all events. A changed occurrence is a change of its series.
    fn changes(
        &self,
        token: Option<&str>,
    ) -> impl Future<Output = Result<Changes, DeliveryError>> + Send;

    /// Reads an event with its changed occurrences. The inner error means that it exists, but cannot be understood.
    fn get(
        &self,
        id: &str,
    ) -> impl Future<Output = Result<Result<Option<Stored>, EventError>, DeliveryError>> + Send;

    /// The IDs of the events with this UID, the original first.
    fn find(&self, uid: &str) -> impl Future<Output = Result<Vec<String>, DeliveryError>> + Send;

    /// An occurrence of a series, as it is now.
    fn occurrence(
        &self,
        series: &Stored,
        id: DateTime,
    ) -> impl Future<Output = Result<Option<Value>, DeliveryError>> + Send;

    /// Parses an item from a response. An occurrence is read in the time zone of its `series`.
    fn item(&self, json: &Value, series: Option<&Fields>) -> Result<Item, EventError>;

    /// The request body with all fields that Fasti writes. Fails if the service cannot express them.
    fn body(&self, fields: &Fields) -> Result<Object, EventError>;

    /// Adds to a patch what the item would otherwise lose. `_current` has the item's fields as the service stores them now.
    fn complete_patch(
        &self,
        _id: &str,
        _current: &Fields,
        _patch: &mut Object,
    ) -> impl Future<Output = Result<(), DeliveryError>> + Send {
        async { Ok(()) }
    }

    /// Adds the UID to a new event's body. Returns the [`CreationId`], which names this request, if the service stores one.
    ///
    /// `previous` is the service's ID of the event's last item, if it is being created again. `replaces` is that ID too if the
    /// item is a series that still exists, and that the new one takes the place of.
    fn identify(
        &self,
        body: &mut Object,
        uid: &str,
        previous: Option<&str>,
        replaces: Option<&str>,
    ) -> Option<CreationId>;

    /// Adds the watermark to a new event's body, or to a patch.
    fn watermark(&self, body: &mut Object, watermark: &Watermark);

    /// A guest who adds a room to their copy of an invitation books nothing, and a note in that copy tells them so. Returns the
    /// patch that shows or removes the note. `None` if nothing would change, or if the note cannot be written safely.
    fn room_note(&self, invitation: &Value, is_shown: bool) -> Option<Object>;

    /// Whether a missing event, which this calendar owned, has moved to another calendar.
    fn has_moved(&self, _id: &str) -> impl Future<Output = Result<bool, DeliveryError>> + Send {
        async { Ok(false) }
    }

    /// Whether a patch can restore a deleted item.
    const CAN_RESTORE: bool;

    /// The most that the service stores of an event.
    const LIMITS: Limits;
}
