//! Connects the Automerge documents to the node. `fasti_document` has no storage, log, clock or randomness of its own, and
//! gets them from this [`Host`].

use std::sync::Arc;
use std::time::Instant;

use fasti_core::command::{PlanPolicyCalendar, PolicyCalendarPlan};
use fasti_core::{CommandError, Disk};
use fasti_document::{Error, Host, WorkingCopy};

use crate::document::{id_from_digest, unavailable};
use crate::handle::Handle;
use crate::office_document::store::DocumentStore;

pub(super) struct NodeHost {
    pub(super) node: Handle,
    pub(super) store: Box<dyn DocumentStore>,
    pub(super) clock: Box<dyn Fn() -> Instant + Send>,
}

impl NodeHost {
    /// Asks the engine for the facts that reading these policies needs. Even without IDs, it has the day and the erasures.
    pub(super) fn plan(&self, ids: &[String]) -> Result<Box<PolicyCalendarPlan>, CommandError> {
        self.node.ask_blocking(PlanPolicyCalendar { ids: ids.to_vec() })
    }

    pub(super) fn snapshot(&self) -> Result<Arc<dyn Disk>, CommandError> {
        crate::client::snapshot(&*self.node.services().storage)
    }

    pub(super) fn destroy_documents(&mut self) -> Result<(), CommandError> {
        self.store.destroy().map_err(unavailable)
    }
}

impl Host for NodeHost {
    fn read(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> Result<(), Error> {
        self.store.load_document(document, visit).map_err(|error| Error::Host(error.into()))
    }

    fn working_copy(&self, policy: &str) -> Result<Option<WorkingCopy>, Error> {
        let read = || self.plan(&[policy.to_owned()])?.pending_terms(&self.snapshot()?, policy);
        let found = read().map_err(|error| Error::Host(error.into()))?;
        let Some((terms, is_adopted)) = found else { return Ok(None) };
        Ok(Some(WorkingCopy { terms: terms.into(), is_draft: !is_adopted }))
    }

    fn new_id(&mut self) -> Result<String, Error> {
        let mut random = [0; 32];
        getrandom::fill(&mut random).map_err(|error| Error::Host(error.to_string().into()))?;
        Ok(id_from_digest(&random))
    }

    fn now(&self) -> Instant {
        (self.clock)()
    }
}
