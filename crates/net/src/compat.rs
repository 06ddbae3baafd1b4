//! Released items that Fasti itself no longer uses.

use libp2p::Multiaddr;

use crate::join::{JoinError, Version, join_with};

/// Like [`join_v2`](crate::join_v2), but only over `/fasti/join/1`.
///
/// # Errors
/// See [`JoinError`]. [`JoinError::Failed`] gives the reason for each address.
pub async fn join(
    ticket_secret: [u8; 32],
    addresses: &[Multiaddr],
    request: Vec<u8>,
) -> Result<Vec<u8>, JoinError> {
    join_with(ticket_secret, addresses, vec![(Version::V1, request)]).await
}
