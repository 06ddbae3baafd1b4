//! Detects links that keep breaking. A node that judged only the current link would call each new one healthy.
//!
//! For example, a VPN drops large packets. The handshake is small, so the link comes up. The first large frame blocks it, the
//! transport closes it after eight silent seconds, and the next link fails in the same way.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, SECOND};

/// A link that lasts this long works. A blocked one is closed much sooner.
const STEADY: u64 = 30 * SECOND;

/// An office that has no link for this long is unreachable instead. Redials are at most 30 seconds apart.
const ABSENCE: u64 = 60 * SECOND;

/// The number of consecutive short links that make a stall.
const SHORT_LINKS_MIN: u32 = 3;

/// The recent links with each office.
#[derive(Default)]
pub(super) struct Stalls {
    now: Instant,
    offices: BTreeMap<OfficeId, History>,
}

#[derive(Default)]
struct History {
    is_linked: bool,
    /// When `is_linked` last changed.
    since: Instant,
    /// The number of consecutive links that ended before [`STEADY`], as of `since`.
    short_links: u32,
    /// The office's boot number.
    boot: Option<u64>,
}

impl Stalls {
    /// Advances the time.
    pub(super) fn turn(&mut self, now: Instant) {
        self.now = now;
    }

    pub(super) fn connected(&mut self, office: OfficeId, now: Instant) {
        let history = self.offices.entry(office).or_default();
        history.short_links = history.short_links_at(now);
        history.is_linked = true;
        history.since = now;
    }

    pub(super) fn disconnected(&mut self, office: &OfficeId, now: Instant) {
        let Some(history) = self.offices.get_mut(office) else { return };
        let was_steady = history.since.after(STEADY) <= now;
        history.short_links = if was_steady { 0 } else { history.short_links.saturating_add(1) };
        history.is_linked = false;
        history.since = now;
    }

    /// A restart ends a link through no fault of the network, so the count starts again.
    pub(super) fn note_boot(&mut self, office: &OfficeId, boot: u64) {
        let Some(history) = self.offices.get_mut(office) else { return };
        if history.boot.replace(boot).is_some_and(|before| before != boot) {
            history.short_links = 0;
        }
    }

    pub(super) fn forget(&mut self, office: &OfficeId) {
        self.offices.remove(office);
    }

    pub(super) fn is_stalled(&self, office: &OfficeId) -> bool {
        let history = self.offices.get(office);
        history.is_some_and(|history| history.short_links_at(self.now) >= SHORT_LINKS_MIN)
    }

    pub(super) fn stalled(&self) -> impl Iterator<Item = OfficeId> {
        self.offices.keys().copied().filter(|office| self.is_stalled(office))
    }
}

impl History {
    /// A steady link or a long absence ends the series of short links.
    fn short_links_at(&self, now: Instant) -> u32 {
        let lifetime = if self.is_linked { STEADY } else { ABSENCE };
        if now < self.since.after(lifetime) { self.short_links } else { 0 }
    }
}
