//! Syncs events with external calendars (CalDAV, Microsoft 365 and Google), and reads iCalendar feeds.
//!
//! [`open`] returns a calendar's [`Mirror`], which writes to it. An [`Importer`] reads the changes that users make
//! there. For a feed, [`Published`] and [`Follower`] have these roles.
//!
//! The node reaches this add-on through `fasti-delivery`.
//!
//! | Module | Job |
//! |---|---|
//! | `mirror` | Two-way calendar sync, independent of the provider |
//! | `remote`, `caldav`, `cloud` | The interface to a calendar server, implemented for CalDAV, Microsoft and Google |
//! | `watermark` | The record of its origin that each written copy carries |
//! | `resumed` | Warns about writes that a restart left unconfirmed |
//! | `published` | Reads iCalendar feeds |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod caldav;
mod cloud;
mod mirror;
mod published;
mod remote;
mod resumed;
mod watermark;

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_calendar::Zone;
use fasti_model::systems::{Target, TargetKind};
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use fasti_proxy::Proxy;

use self::caldav::CalDav;
use self::cloud::{Cloud, Google, Microsoft};
pub use self::mirror::{Importer, Mirror, written};
pub use self::published::{Follower, Published};
use self::remote::{Options, Remote};

/// Creates the connector for a synced calendar, without contacting it.
///
/// # Errors
/// If the target's URL or one of its options is invalid.
pub fn open(
    target: &Target,
    office_zone: &Zone,
    reach: Reach,
    proxy: &Proxy,
    disk: &Arc<dyn Disk>,
    refresh_tokens: &RefreshTokens,
) -> Result<Mirror, TargetError> {
    let mut options = Options::of(target, refresh_tokens)?;
    options.proxy = proxy.clone();
    options.office_zone = office_zone.clone();

    let url = &target.url;
    let remote: Box<dyn Remote> = match target.kind() {
        Some(TargetKind::Google) => {
            Box::new(Cloud::new(Google::new(url, &options, reach)?, &options))
        }
        Some(TargetKind::Microsoft) => {
            Box::new(Cloud::new(Microsoft::new(url, &options, reach)?, &options))
        }
        _ => Box::new(CalDav::new(url, &options, reach)?),
    };
    Ok(Mirror::new(remote, options, Arc::clone(disk)))
}
