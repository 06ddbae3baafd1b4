//! The preview that a joining node shows before it has the log: all events from a given time on, and all undated ones.

use fasti_base::disk::{Disk, DiskError};
use fasti_replication::gossip::message::Message;
use fasti_state::present::Outlet;
use jiff::Timestamp;

use super::Reader;

/// A message is sent once its events reach this size.
const BYTES_AT_ONCE: usize = 256 * 1024;

/// Passes the messages that answer [`Message::AskPresent`] to `send`, until it returns false.
///
/// # Errors
/// [`DiskError`]
pub fn present(
    disk: &dyn Disk,
    from: i64,
    mut send: impl FnMut(Message) -> bool,
) -> Result<(), DiskError> {
    let reader = Reader::office(disk);
    let from = Timestamp::from_second(from).unwrap_or(Timestamp::UNIX_EPOCH);
    let mut uids = reader.near(&(from..Timestamp::MAX))?;
    uids.extend(reader.undated()?);

    let mut events = Vec::new();
    let mut bytes = 0;
    for uid in uids {
        let Some(stored) = reader.stored(&uid)? else { continue };
        let Some(presented) =
            reader.presented(&uid, stored, reader.effective_row(&uid)?, Outlet::NewOffice)?
        else {
            continue;
        };

        let event = presented.into_text_view().event.0;
        bytes += uid.len() + event.len();
        events.push((uid, event));
        if bytes >= BYTES_AT_ONCE {
            bytes = 0;
            if !send(Message::Present { last: false, events: std::mem::take(&mut events) }) {
                return Ok(());
            }
        }
    }
    send(Message::Present { last: true, events });
    Ok(())
}
