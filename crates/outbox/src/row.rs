//! The one stored row about an external system's copy of an event: what may have arrived, and what was confirmed.
//!
//! ```text
//! Table::Confirmed   subscription (8) uid  ->  0, version (1), Row
//! ```
//!
//! Up to store format 8, the value was a bare [`Confirmed`], which never starts with 0, and each other field was a row
//! under `"progress/" subscription (8) tag (1) uid`. Reading joins them, and the commit that next stores the row deletes them.

use std::collections::BTreeSet;

use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text};
use fasti_model::systems::{Confirmed, DeliveryState, SubscriptionId};
use fasti_policy::{PolicyKind, parts};
use fasti_replication::log::graph::Index;
use serde::{Deserialize, Serialize};

use crate::progress::{self, UPGRADED};

const HEADER: [u8; 2] = [0, 1];

/// Reads one stored value.
type Get<'a> = &'a dyn Fn(Table, &[u8]) -> Result<Option<Vec<u8>>, DiskError>;

/// Stored by position, like the types of its fields: any change needs a new version.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) sent: Sent,
    /// The last delivery that the system accepted.
    pub(crate) confirmed: Option<Confirmed>,
    /// The confirmed version of a policy. `None` for an ordinary event.
    pub(crate) holding: Option<Holding>,
    /// A local entry index: transitions before it need no delivery.
    pub(crate) cursor: Option<Index>,
    pub(crate) mailing: Mailing,
    /// The keys of the rows of store format 8 that this one replaces.
    #[serde(skip)]
    replaced: Vec<Vec<u8>>,
}

/// The newest state that was queued. Even an attempt that fails may reach the system.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Sent {
    /// Identifies the content, apart from whether it is settled.
    pub(crate) revision: Option<[u8; 32]>,
    /// The policy's last approval, withdrawal or supersession.
    pub(crate) decision: Option<Index>,
    /// The event's last entry, and the number of entries up to it that validation discards. If that number changes, as after
    /// an author's removal, the system's copy rests on another history.
    pub(crate) history: Option<(Index, usize)>,
    /// For a cancellation without content: a local entry index. Erasures before it need no delivery.
    pub(crate) erased_before: Index,
    /// For a part: its policy's UID, which no other row has once the part is removed.
    pub(crate) policy: Option<String>,
}

/// The version of a policy that a system holds once it accepts a delivery.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Holding {
    /// A digest of the content, without the publication type.
    pub(crate) content: [u8; 32],
    pub(crate) ruling: Ruling,
    /// Whether the system still expects to hear that it has settled.
    pub(crate) is_tentative: bool,
    /// The types under which the system accepted this content.
    pub(crate) kinds: BTreeSet<String>,
    /// The entries that stay confirmed after the policy changes again. Empty for a policy with a meeting or deadlines,
    /// because those may arrive from another version.
    pub(crate) entries: Vec<Index>,
}

/// The facts about a policy that a system that holds it must learn, whatever its filter.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ruling {
    /// The payload's `fasti:status`.
    pub(crate) status: Option<NotBinding>,
    /// Describes a withdrawal, a rejection, a supersession, the amendment that applies, or a missing room. Empty without one.
    pub(crate) decision: String,
}

/// Why a policy does not bind this office.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum NotBinding {
    Proposed,
    Cancelled,
    Superseded,
    NotApplicable,
    Suspended,
}

/// The copy that a system has, according to its last confirmation.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ConfirmedCopy {
    /// It never confirmed a delivery.
    None,
    Live,
    Canceled,
}

/// The state of an incomplete mail delivery.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Mailing {
    /// The receipt of the attempts so far.
    pub receipt: Option<Vec<u8>>,
    /// The version that a replay queued. It is sent even to guests who are up to date.
    pub replay: Option<u64>,
}

impl Mailing {
    /// Reads the state for one event.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn read(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Self, DiskError> {
        Ok(Row::read(&|table, key| disk.get(table, key), id, uid)?.mailing)
    }

    /// Drops the state that a completed version supersedes.
    pub(crate) fn complete(&mut self, version: u64) {
        self.receipt = None;
        self.replay = self.replay.filter(|replay| *replay > version);
    }
}

impl Holding {
    /// Makes it match no version. It keeps its ruling.
    pub(crate) fn forget_content(&mut self) {
        self.content = Default::default();
        self.entries.clear();
    }

    /// False after [`Self::forget_content`].
    pub(crate) fn has_content(&self) -> bool {
        self.content != [0; 32]
    }
}

impl NotBinding {
    /// Whether systems must drop the policy.
    pub(crate) fn is_ended(self) -> bool {
        self != Self::Proposed
    }
}

impl Row {
    /// Decodes a stored value. One of store format 8 yields only the confirmation, because the other fields have their own rows.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DiskError> {
        match bytes.strip_prefix(&HEADER) {
            Some(row) => decoded(Table::Confirmed, row),
            None => {
                Ok(Self { confirmed: Some(decoded(Table::Confirmed, bytes)?), ..Self::default() })
            }
        }
    }

    fn read(get: Get<'_>, id: SubscriptionId, uid: &str) -> Result<Self, DiskError> {
        let stored = get(Table::Confirmed, &key(id, uid))?;
        let mut row = match &stored {
            Some(bytes) => Self::decode(bytes)?,
            None => Self::default(),
        };

        let has_current_format = stored.is_some_and(|bytes| bytes.starts_with(&HEADER));
        if !has_current_format && let Some(upgraded) = get(Table::Meta, &UPGRADED.key(id))? {
            row.sent.erased_before = decoded(Table::Meta, &upgraded)?;
            row.add_format_8(get, id, uid)?;
        }
        Ok(row)
    }

    /// Reads the fields that store format 8 kept in rows of their own.
    fn add_format_8(
        &mut self,
        get: Get<'_>,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<(), DiskError> {
        let table = Table::Meta;
        for tag in ["c", "d", "m", "p", "r"] {
            let key = progress::row(id, &[tag, uid].concat());
            let Some(value) = get(table, &key)? else { continue };
            match tag {
                "c" => self.cursor = Some(decoded(table, &value)?),
                "d" => self.sent.history = Some(decoded(table, &value)?),
                "m" => self.mailing.receipt = Some(decoded(table, &value)?),
                "p" => self.mailing.replay = Some(decoded(table, &value)?),
                _ => self.sent.revision = Some(decoded(table, &value)?),
            }
            self.replaced.push(key);
        }

        // A policy shares this row with its parts, so it stays.
        if let Some(value) = get(table, &progress::row(id, &format!("h{}", parts::family(uid))))? {
            match decoded::<(String, Holding)>(table, &value)? {
                (policy, holding) if policy == uid => self.holding = Some(holding),
                (policy, _) => self.sent.policy = Some(policy),
            }
        }
        Ok(())
    }

    /// The default if there is no row. `pages` records a failed read.
    pub(crate) fn load(pages: &Pages, id: SubscriptionId, uid: &str) -> Self {
        pages.noted(Self::read(&|table, key| pages.get(table, key), id, uid)).unwrap_or_default()
    }

    pub(crate) fn store(&self, pages: &mut Pages, id: SubscriptionId, uid: &str) {
        self.replaced.iter().for_each(|key| pages.remove(Table::Meta, key));
        pages.put_as(Table::Confirmed, &key(id, uid), &(HEADER, self));
    }

    /// Writes the row only if `change` changes it.
    pub(crate) fn update(
        pages: &mut Pages,
        id: SubscriptionId,
        uid: &str,
        change: impl FnOnce(&mut Self),
    ) {
        let before = Self::load(pages, id, uid);
        let mut row = before.clone();
        change(&mut row);
        if row != before {
            row.store(pages, id, uid);
        }
    }

    /// Records that the system accepted a version of a policy.
    pub(crate) fn hold(&mut self, mut holding: Holding) {
        if let Some(before) = self.holding.take()
            && before.content == holding.content
        {
            holding.kinds.extend(before.kinds);
        }
        self.holding = Some(holding);
    }

    /// What the system last learned of the policy. `None` if it never accepted it.
    pub(crate) fn ruling(&self) -> Option<Ruling> {
        if let Some(holding) = &self.holding {
            return Some(holding.ruling.clone());
        }

        // Releases 0.1 and 0.2 recorded only the confirmation.
        let was_canceled = self.confirmed.as_ref()?.kind == PolicyKind::Cancel.as_str();
        Some(Ruling { status: was_canceled.then_some(NotBinding::Cancelled), ..Ruling::default() })
    }

    pub(crate) fn confirmed_copy(&self) -> ConfirmedCopy {
        match &self.confirmed {
            None => ConfirmedCopy::None,
            Some(last) if last.state == DeliveryState::Cancelled => ConfirmedCopy::Canceled,
            Some(_) => ConfirmedCopy::Live,
        }
    }
}

/// The key of the rows that belong to one subscription and one event.
pub(crate) fn key(id: SubscriptionId, uid: &str) -> Vec<u8> {
    [&id.0.to_be_bytes()[..], uid.as_bytes()].concat()
}

/// The reverse of [`key`].
pub(crate) fn split(key: &[u8]) -> Option<(SubscriptionId, String)> {
    let (id, uid) = key.split_first_chunk()?;
    Some((SubscriptionId(u64::from_be_bytes(*id)), key_text(uid)))
}
