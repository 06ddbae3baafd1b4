//! Tells Fasti's writes to a remote item from users' edits, where no record of this office's last sync
//! covers the write.
//!
//! That is so after a crash, and for another office that shares the calendar. Importing such a write would let an older or
//! approved version undo an edit. Every write therefore carries a seal, with a digest of each part of the item, such as the title,
//! the time, or a changed occurrence. A seal has its order in 12 hexadecimal digits, and then these bytes in Base64:
//!
//! ```text
//! office (8)  subscription (4)  write (4)  count (1)  { head (16) }*
//! { part's name (3)  part's value (4) }*  checksum with the UID (4)
//! ```
//!
//! Under a new seal, a part that matches its digest is no edit. An unchanged seal proves nothing, because a user can
//! return to the sealed values. The heads are the log entries behind the write, on which a user's edit is based.
//!
//! For example, Denver writes a new title, and a user then changes the location. Boston reads both changes at once. The title
//! matches its digest and the location does not, so Boston imports only the location.
//!
//! Microsoft 365 and Google ("the services") take a request for each changed occurrence, so a poll can see a write whose later
//! parts are still *unwritten*. All requests of a write carry the same seal, and the latest seal in a series counts for all of it.
//!
//! Deliveries and imports use seals through [`super::sealing`].

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use fasti_model::command::{CopyField, Observation, Scheduling};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::remote::parts::{BOOKKEEPING, OVERRIDES, Parts, TIME, TIME_MEMBERS};

const ORDER_DIGITS: usize = 12;

/// The start of the hash of a part's name.
type Name = [u8; 3];
/// The start of the hash of a value.
type Digest = [u8; 4];
/// The start of a log entry's hash.
type EntryPrefix = [u8; 16];

/// The seal on an item, as its sync record keeps it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SeenSeal {
    /// Identifies the write: its `subscription` and `write` digests, in hexadecimal.
    pub(super) id: String,
    #[serde(default)]
    pub(super) order: u64,
    /// The occurrences that the sealed write had yet to change.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) unwritten: BTreeSet<Name>,
    /// Present for an item that was just read. Digests of values are not stored, because they would outlast an erasure.
    #[serde(skip)]
    pub(super) seal: Option<Seal>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Seal {
    /// Grows with each write to an item, so that the texts of its seals sort by age.
    pub(super) order: u64,
    /// The start of the writing office's ID.
    pub(super) office: [u8; 8],
    pub(super) subscription: Digest,
    /// Identifies the delivered version, and the item's version that it replaced.
    pub(super) write: Digest,
    pub(super) heads: Vec<EntryPrefix>,
    /// The written value of each part. Absent parts are left out.
    pub(super) parts: BTreeMap<Name, Digest>,
}

impl SeenSeal {
    /// `None` if the text is damaged, or is from an item with another UID.
    pub(super) fn read(text: &str, uid: &str) -> Option<Self> {
        let seal = Seal::decode(text, uid)?;
        let id = HEXLOWER.encode(&[seal.subscription, seal.write].concat());
        Some(Self { id, order: seal.order, unwritten: BTreeSet::new(), seal: Some(seal) })
    }
}

impl Seal {
    /// Adds the members that this seal's write has set to `observed.sealed`, and returns the parts that it has yet to write.
    ///
    /// `old` and `new` are the item's two versions. With `awaited`, only those parts can belong to the write.
    pub(super) fn explain_changes(
        &self,
        mut old: Parts,
        mut new: Parts,
        awaited: Option<&BTreeSet<Name>>,
        observed: &mut Observation,
    ) -> BTreeSet<Name> {
        let is_service = observed.scheduling == Scheduling::Service;
        // The seal had too many parts, and so has one for all occurrences.
        if self.parts.contains_key(&key(OVERRIDES)) {
            join_occurrences(&mut old);
            join_occurrences(&mut new);
        }
        let old_digests = digests(&old);
        let new_digests = digests(&new);
        let is_awaited = |key: &Name| awaited.is_none_or(|awaited| awaited.contains(key));
        let matches_seal = |key: &Name| new_digests.get(key) == self.parts.get(key);
        let is_changed = |key: &Name| new_digests.get(key) != old_digests.get(key);

        // A service drops the changed occurrences of a series that gets another schedule. The write then restores them.
        let schedule = [key(TIME), key("recurrenceRules")];
        let is_reset =
            is_service && schedule.iter().all(matches_seal) && schedule.iter().any(is_changed);

        // Only a service's write takes several requests, and so can be seen unfinished.
        let mut unwritten =
            BTreeSet::from_iter(self.parts.keys().chain(new_digests.keys()).copied());
        unwritten.retain(|key| is_service && is_awaited(key) && !matches_seal(key));

        let mut has_user_edit = false;
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let key = key(name);
            let is_occurrence = name.starts_with(OVERRIDES);
            let is_dropped = is_occurrence && is_reset && !new_digests.contains_key(&key);
            let is_explained = matches_seal(&key) || is_dropped;

            if is_awaited(&key) && is_explained {
                // Fasti wrote this value.
                observed.sealed.extend(members(name));
            } else if is_changed(&key) {
                // A user changed the part, or the server cut it. Either way, the write is no longer awaited.
                unwritten.remove(&key);
                has_user_edit |= !is_shortened(name, observed);
            } else if !is_occurrence {
                // Only occurrences come in later requests.
                unwritten.remove(&key);
            }
        }

        // A server updates members such as `sequence` with any write. Without a user's edit, they stem from Fasti's.
        if !has_user_edit {
            observed.sealed.extend(BOOKKEEPING.map(String::from));
        }
        unwritten
    }

    pub(super) fn encode(&self, uid: &str) -> String {
        let mut bytes = [&self.office[..], &self.subscription, &self.write].concat();
        bytes.push(u8::try_from(self.heads.len()).unwrap_or(u8::MAX));
        bytes.extend(self.heads.as_flattened());
        bytes.extend(self.parts.iter().flat_map(|(name, value)| name.iter().chain(value)));
        let checksum: Digest = digest(&json!([uid, self.order, bytes]));
        let encoded = BASE64URL_NOPAD.encode(&[&bytes[..], &checksum].concat());
        format!("{:0ORDER_DIGITS$x}{encoded}", self.order)
    }

    fn decode(text: &str, uid: &str) -> Option<Self> {
        let (order, encoded) = text.split_at_checked(ORDER_DIGITS)?;
        let bytes = BASE64URL_NOPAD.decode(encoded.as_bytes()).ok()?;
        let (office, rest) = bytes.split_first_chunk()?;
        let (subscription, rest) = rest.split_first_chunk()?;
        let (write, rest) = rest.split_first_chunk()?;
        let (count, rest) = rest.split_first()?;
        let (heads, rest) =
            rest.split_at_checked(usize::from(*count) * size_of::<EntryPrefix>())?;
        let parts = rest.as_chunks::<{ size_of::<Name>() + size_of::<Digest>() }>().0.iter();
        let parts =
            parts.filter_map(|part| Some((*part.first_chunk()?, *part.last_chunk()?))).collect();

        let seal = Self {
            order: u64::from_str_radix(order, 16).ok()?,
            office: *office,
            subscription: *subscription,
            write: *write,
            heads: heads.as_chunks().0.to_vec(),
            parts,
        };
        // Encoding it again verifies the checksum.
        (seal.encode(uid) == text).then_some(seal)
    }
}

/// The members of an event that a part stands for.
fn members(part: &str) -> Vec<String> {
    match part {
        TIME => TIME_MEMBERS.map(String::from).into(),
        _ if BOOKKEEPING.contains(&part) => Vec::new(),
        _ => vec![part.to_owned()],
    }
}

/// Whether the server may have cut this part. The item's watermark then tells whether a user edited it.
fn is_shortened(part: &str, observed: &Observation) -> bool {
    observed.partial.contains(&match part {
        "title" => CopyField::Title,
        "locations" => CopyField::Location,
        "description" => CopyField::Description,
        _ => return false,
    })
}

/// Replaces the occurrences' parts with a single one.
pub(super) fn join_occurrences(parts: &mut Parts) {
    let all = parts.extract_if(.., |name, _| name.starts_with(OVERRIDES));
    let all = Value::from_iter(all.filter(|(_, value)| !value.is_null()));
    parts.insert(OVERRIDES.into(), all);
}

pub(super) fn digests(parts: &Parts) -> BTreeMap<Name, Digest> {
    let present = parts.iter().filter(|(_, value)| !value.is_null());
    present.map(|(name, value)| (key(name), digest(value))).collect()
}

fn key(part: &str) -> Name {
    digest(&json!(part))
}

pub(super) fn digest<const BYTES: usize>(value: &Value) -> [u8; BYTES] {
    let mut value = value.clone();
    value.sort_all_objects();
    let hash = Sha256::digest(value.to_string());
    std::array::from_fn(|index| hash[index])
}
