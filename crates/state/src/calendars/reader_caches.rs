//! Decides when the engine drops the [caches of its readers](fasti_model::read_cache).
//!
//! Readers cache each policy's texts in cells that the engine hands to them. A reader notices a change to one policy by itself.
//! But some changes, such as an office's removal or a new time zone, can affect every policy. [`Premises`] sums those up, and when
//! it differs the engine makes empty cells.
//!
//! The cells are renewed at the end of each step.

use std::sync::Arc;

use fasti_base::disk::Write;
use fasti_base::ids::OfficeId;
use fasti_model::policy_index::PolicyIndex;
use fasti_model::read_cache::{CacheSlots, Caches};
use fasti_replication::replica::Replica;

use crate::approvals::Approvals;
use crate::caching::is_caching;
use crate::settings::Settings;

/// Empty until the end of the first step.
#[derive(Clone, Default)]
pub(crate) struct ReaderCaches(Option<(Premises, Caches)>);

/// The facts on which every policy's texts depend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Premises {
    /// It changes when a removal or an erasure changes a verdict, and when a body is destroyed or arrives late.
    revision: u64,
    /// The number of statements about membership, levels, settings and erasures. A new one of any kind changes the sum.
    statements: usize,
    office: OfficeId,
}

impl Premises {
    pub(super) fn of(log: &Replica, approvals: &Approvals, settings: &Settings) -> Self {
        let statements = log.membership().statements().len()
            + log.levels().activations().count()
            + approvals.four_eyes_settings().count()
            + settings.entries().count()
            + log.erasures().all().len();
        Self { revision: log.graph().revision(), statements, office: log.admitted_key() }
    }
}

impl ReaderCaches {
    /// `None` if the premises have changed since the last step.
    pub(super) fn current(&self, premises: Premises) -> Option<Caches> {
        let (known, caches) = self.0.as_ref()?;
        if *known != premises || !is_caching() {
            return None;
        }
        Some(caches.clone())
    }

    /// Replaces the slots if the premises have changed.
    pub(super) fn renew(&mut self, log: &Replica, premises: Premises) {
        if self.0.as_ref().is_none_or(|(known, _)| *known != premises) {
            let slots = Arc::new(CacheSlots::new(log.graph().len()));
            self.0 = Some((premises, Caches { slots, index: PolicyIndex::default() }));
        }
    }

    pub(super) fn note_writes(&mut self, log: &Replica, writes: &[Write]) {
        if let Some((_, caches)) = &mut self.0 {
            caches.index.note_writes(writes, log.graph().len());
        }
    }
}
