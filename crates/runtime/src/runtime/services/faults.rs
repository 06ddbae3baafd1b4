//! Fault injection for tests and demos.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use fasti_api::services::Faults;
use fasti_base::ids::OfficeId;
use fasti_net as net;

pub(crate) struct FaultInjector {
    net: net::Handle,
    enabled: bool,
    panic_requested: AtomicBool,
}

impl FaultInjector {
    pub(super) fn new(net: net::Handle, enabled: bool) -> Self {
        Self { net, enabled, panic_requested: AtomicBool::new(false) }
    }

    pub(crate) fn disconnect_from(&self, offices: impl IntoIterator<Item = OfficeId>) {
        self.net.cut(offices.into_iter().map(|office| net::Key(office.0)).collect());
    }

    pub(crate) fn panic_if_requested(&self) {
        assert!(!self.panic_requested.swap(false, Relaxed), "panic requested by fault injection");
    }
}

impl Faults for FaultInjector {
    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool {
        if self.enabled {
            tracing::warn!(?offices, "dropping connections for fault injection");
            self.disconnect_from(offices);
        }
        self.enabled
    }

    fn panic_once(&self) -> bool {
        self.panic_requested.store(self.enabled, Relaxed);
        self.enabled
    }
}
