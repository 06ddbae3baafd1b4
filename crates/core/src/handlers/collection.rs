//! Calendars as calendar apps see them: collections of events, each under a name of its own (RFC 4791, section 4.2), and
//! what has changed in them. A calendar is what its events say; what it is called and its color is an object beside
//! them, so that it is merged as they are.

use fasti_calendar::ical;
use serde_json::{Value, json};

use crate::command::Save;
use crate::error::{CommandError, Condition, Object, Written};
use crate::events::event::{self, Flat};
use crate::events::place::{CALENDAR_UIDS, KNOWN_AS, REMOVED};
use crate::handlers::calendar::{check_condition, check_uid};
use crate::ledger::Ledger;

pub use crate::events::place::{
    DEFAULT_CALENDAR, NAME_BYTES_MAX, Place, content, is_calendar, is_name, uid_beside,
};
pub use crate::events::zone::ZONE;

impl Ledger {
    /// Writes what an app says of an event: what it changed of what it had been shown, and nothing else.
    pub(crate) fn save(&mut self, time: i64, said: Save) -> Result<Written, CommandError> {
        let Save { uid, event, place, condition } = said;
        check_uid(&uid)?;
        place.check()?;
        let known_as = event.get("uid").and_then(Value::as_str).map(str::to_owned);
        if let Some(known_as) = &known_as {
            check_uid(known_as)?;
        }
        let present = self.present(&uid);
        let shown = present.view.as_ref().filter(|it| Place::of(&uid, &it.event).is_some());
        check_condition(&condition, shown)?;
        let wanted = match shown {
            Some(view) => {
                let before = ical::as_read(&content(&view.event));
                event::replace_members(&ical::changed(&before, &event), &before, &event)?
            }
            // What was taken out is put in anew.
            None => {
                let mut event = content(&event);
                for derived in ["uid", "created", "updated"] {
                    event.shift_remove(derived);
                }
                event.entry("@type").or_insert(json!("Event"));
                event::replace(&present.flat, &event::flatten(&event)?)
            }
        };
        let mut placing = place.members(&uid);
        placing.insert(KNOWN_AS.into(), json!(known_as.filter(|it| *it != uid)));
        let is_new = shown.is_none();
        let mut edits = event::carried_over(&present.flat, &wanted);
        let flat = if is_new { &Flat::new() } else { &present.flat };
        edits.extend(event::merge_patch(flat, &placing)?);
        let before = shown.map(|it| &it.event);
        let invites = before
            .into_iter()
            .chain([&event])
            .any(|it| !self.invited(&uid, it).resources.is_empty());
        if invites {
            self.uninvited(&uid, before, &present.after(&edits)?)?;
        }
        let mut written = self.apply(time, &uid, &present, |_| Ok(edits))?;
        if invites {
            self.book_invited(time, &uid, before)?;
        }
        written.created = is_new;
        Ok(written)
    }

    /// Cancels an event, and takes it out of its calendar.
    pub(crate) fn discard(
        &mut self,
        time: i64,
        uid: &str,
        condition: &Condition,
    ) -> Result<Written, CommandError> {
        let present = self.present(uid);
        let shown = present.view.as_ref().filter(|it| Place::of(uid, &it.event).is_some());
        let Some(view) = shown else { return Err(CommandError::UnknownEvent(uid.to_owned())) };
        check_condition(condition, shown)?;
        let status = event::status_of(&view.event).to_owned();
        let patch =
            Object::from_iter([(status, json!("cancelled")), (REMOVED.to_owned(), json!(true))]);
        self.apply(time, uid, &present, |flat| event::merge_patch(flat, &patch))
    }

    /// Changes what is said of a calendar, whether it has events or not; null takes it away.
    pub(crate) fn edit_calendar(
        &mut self,
        time: i64,
        calendar: &str,
        patch: Option<Object>,
    ) -> Result<Written, CommandError> {
        Place { calendar: calendar.to_owned(), name: "_".into() }.check()?;
        let uid = format!("{CALENDAR_UIDS}{calendar}");
        let present = self.present(&uid);
        let privacy = present.flat.get("privacy").cloned();
        let is_retold = patch.as_ref().is_some_and(|it| it.contains_key("privacy"));
        let written = self.apply(time, &uid, &present, |flat| match patch {
            Some(mut patch) => {
                patch.insert("@type".into(), json!("Group"));
                patch.insert(REMOVED.into(), Value::Null);
                event::merge_patch(flat, &patch)
            }
            // Who makes it again doesn't mean what it was.
            None => {
                let gone = json!({ "@type": "Group", REMOVED: true });
                let mut gone =
                    gone.as_object().map(event::flatten).transpose()?.unwrap_or_default();
                // But what was in it is nobody else's business now.
                gone.extend(privacy.map(|it| ("privacy".to_owned(), it)));
                Ok(event::replace(flat, &gone))
            }
        })?;
        if is_retold {
            self.retell(time, calendar)?;
        }
        Ok(written)
    }
}
