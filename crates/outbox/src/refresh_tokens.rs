//! The latest OAuth refresh tokens, for providers that issue a new one with each use.
//!
//! A row belongs to the token in a subscription's options, and lasts while any subscription has that one. So it survives
//! other edits, is shared by subscriptions with the same credentials, and never overrides new credentials.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Pages, Table, read};
use fasti_model::systems::{Secret, SubscriptionId, Target};
use sha2::{Digest as _, Sha256};

use crate::Outbox;
use crate::queue::Queue;

/// Prefix of the rows in [`Table::Meta`]. Backups include them.
const ROWS: &[u8] = b"refresh-token/";

/// The latest successor of the refresh token in a subscription's options.
///
/// # Errors
/// [`DiskError`]
pub fn rotated_refresh_token(
    disk: &dyn Disk,
    configured: &Secret,
) -> Result<Option<Secret>, DiskError> {
    read(disk, Table::Meta, &row(configured))
}

/// The stored successors of the subscriptions' tokens.
pub struct RefreshTokens<'a> {
    pages: &'a mut Pages,
    queues: &'a BTreeMap<SubscriptionId, Queue>,
}

impl<'a> RefreshTokens<'a> {
    /// Borrows the outbox's rows and subscriptions.
    pub fn of(outbox: &'a mut Outbox) -> Self {
        Self { pages: &mut outbox.pages, queues: &outbox.queues }
    }

    /// Stores nothing if no subscription has the configured token, as during a preview.
    pub fn save(&mut self, configured: &Secret, latest: &Secret) {
        if self.is_in_use(configured) {
            self.pages.put_as(Table::Meta, &row(configured), latest);
        }
    }

    /// Deletes the successor of a former target's refresh token, unless it is still in use.
    pub(crate) fn release(&mut self, former: &Target) {
        if let Some(token) = configured(former).filter(|token| !self.is_in_use(token)) {
            self.pages.remove(Table::Meta, &row(&token));
        }
    }

    fn is_in_use(&self, token: &Secret) -> bool {
        self.queues
            .values()
            .any(|queue| configured(&queue.subscription.target).as_ref() == Some(token))
    }
}

fn configured(target: &Target) -> Option<Secret> {
    target.options.refresh_token().map(|token| Secret(token.into()))
}

fn row(configured: &Secret) -> Vec<u8> {
    [ROWS, &Sha256::digest(&configured.0)].concat()
}
