//! Peers' addresses that operators enter, for when the announced ones are out of date.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;

use super::ServiceError;

/// A placeholder ID for addresses that were entered without an office, at which any member is accepted. No office can
/// sign with this key.
pub const ANY_OFFICE: OfficeId = OfficeId([0; 32]);

/// The addresses at which the node dials other offices, in addition to those that they announce.
pub trait PeerAddresses: Send + Sync + 'static {
    /// An office's addresses.
    fn get(&self, office: &OfficeId) -> StaticAddresses;

    /// Replaces an office's stored addresses, and dials them. Blocks.
    ///
    /// # Errors
    /// See [`PeerAddressError`]. Nothing changes after an error.
    fn set(
        &self,
        office: OfficeId,
        addresses: &[String],
    ) -> Result<StaticAddresses, PeerAddressError>;

    /// The last dial error of each failing address that was entered without a member.
    fn errors(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }
}

/// The multiaddresses that operators entered for one office.
#[derive(Clone, Debug, Default)]
pub struct StaticAddresses {
    /// From [`PeerAddresses::set`].
    pub stored: Vec<String>,
    /// From the node's configuration.
    pub configured: Vec<String>,
}

/// An office's addresses were not changed.
#[derive(Debug)]
pub enum PeerAddressError {
    /// One of the addresses is invalid for this office.
    Invalid(ServiceError),
    /// The database cannot be written.
    Storage(ServiceError),
}
