//! Tells a calendar's users why a policy that they deleted is back.
//!
//! A policy's deletion in a synced calendar is held for an operator. If the operator keeps Fasti's version, the policy is
//! written again, with a note in its text. The hold is noted in the copy's [`SyncRecord`].

use fasti_events::attachments::restore_copy;
use fasti_events::scheduling::set_edit_note;
use fasti_model::systems::{Delivery, DeliveryState};

use super::partial::Outgoing;
use super::{Mirror, SyncRecord};

const RESTORED: &str = "was undone: only an operator can accept the deletion of a policy";

impl Mirror {
    /// The text that replaces a copy. The write that ends a policy's hold adds a note, which stays until the copy next changes.
    pub(super) fn replacement_text(&self, record: &SyncRecord, delivery: &Delivery) -> Outgoing {
        let render = |delivery| {
            let outgoing = self.written_over(record, delivery);
            Outgoing { text: restore_copy(outgoing.text, &record.text), ..outgoing }
        };
        if delivery.policy.is_none() || delivery.state == DeliveryState::Cancelled {
            return render(delivery);
        }

        let mut with_note = delivery.clone();
        set_edit_note(&mut with_note.event, RESTORED);
        let noted = render(&with_note);

        let ends_hold = record.trail.is_held_alone && record.is_held();
        // Otherwise the next delivery would rewrite an unchanged copy only to remove the note.
        let already_has_note = || record.has(&noted.text);
        if ends_hold || already_has_note() { noted } else { render(delivery) }
    }
}
