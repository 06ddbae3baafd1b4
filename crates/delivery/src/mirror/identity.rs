//! Decides which of Fasti's events a remote resource is, when several UIDs could name it.

use fasti_core::Reader;

use super::Mirror;
use crate::error::DeliveryError;
use crate::remote::Identity;

impl Mirror {
    /// The UID that Fasti already uses for a resource, if any.
    pub(super) fn established_uid(
        &self,
        href: &str,
        identity: &Identity,
    ) -> Result<Option<String>, DeliveryError> {
        let candidates = || identity.if_copied.iter().chain(&identity.uids);
        if let Some(known) = self.known().get(href)
            && candidates().any(|uid| *uid == known.uid)
        {
            return Ok(Some(known.uid.clone()));
        }
        for uid in candidates() {
            if Reader(&*self.disk).event(uid)?.is_some() {
                return Ok(Some(uid.clone()));
            }
        }
        Ok(None)
    }
}
