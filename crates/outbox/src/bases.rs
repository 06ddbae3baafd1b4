//! The bases of deliveries, which systems return with their write-backs.
//!
//! A write-back's base is the record that the system had before, so the difference shows which fields it changed. Each delivery
//! carries a [`DeliveryToken`] that names its base.
//!
//! A system can write back several times after one delivery. For example, it changes the title, and later the end date. The
//! second write-back is compared with the *latest* record, the system's record after the first, so only the date counts as edited.
//!
//! [`issue`] makes the token and its row before a delivery is sent. When the token returns, [`DeliveryToken::parse`] checks it,
//! [`DeliveryToken::load`] reads the records, and [`DeliveryToken::store_latest`] stores the system's new one. Without the row,
//! [`lost_bases`](crate::lost_bases) rebuilds the delivered record from the log.
//!
//! A [`Base`] has a digest of each field of a record. Its `schedule` and `listed` describe the policy's amendments. Serde skips those
//! two, so they are stored apart, and a row of release 0.3.0 has neither.
//!
//! ```text
//! Table::Meta   "base/" row hash (16)                               -> a delivered record, shared by all its deliveries
//!               "base/" row hash (16) subscription (8) version (8)  -> one system's record after its write-backs
//!               the same, and "a"                                   -> that record's amendments
//!               "base/" entry hash (32) "p"                          -> the subscription that wrote this pending edit back
//!               "base/" subscription (8) tag of the UID (12)         -> the newest version that the system has edited
//! Token, in hex         row hash (16) subscription (8) version (8) checksum (4)
//! Row hash              digest of the record (8) hash of the whole row (8)
//! ```
//!
//! Backups include the rows. They hold only salted digests, so erasure has nothing to remove.

use fasti_base::disk::{Pages, Table};
use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::EntryHash;
use fasti_base::person::Tag;
use fasti_model::systems::{Delivery, Subscription, SubscriptionId};
use fasti_policy::write_back::{Age, Base, Copies, Salt, Schedule};
use fasti_policy::{BASE, PolicyEvent};
use fasti_replication::replica::erasures::is_erased;
use fasti_state::State;
use fasti_state::rules::history;
use sha2::{Digest as _, Sha256};

use crate::current::Current;
use crate::delivery;
use crate::lost_bases::{Candidates, Rebuilt};
use crate::row::Row;

const ROWS: &[u8] = b"base/";
/// The length of [`Base::digest`], with which a row's hash begins.
const RECORD_DIGEST_BYTES: usize = 8;

const ERASED: &str = "the version that this base names was erased. Nothing was changed; repeat the edit on a newer delivery";
const UNKNOWN_POLICY: &str = "unknown base: this node has no version of the policy from the time of that delivery. Nothing was changed";

/// Names one delivery of a policy. A delivery with the same content has another token, and so no earlier write-backs.
#[derive(Clone, Copy)]
pub struct DeliveryToken {
    /// The hash of the row with the delivered record.
    row: [u8; 16],
    /// The system that got the delivery.
    pub subscription: SubscriptionId,
    /// The number that orders the system's deliveries.
    pub version: u64,
}

/// The stored records of one delivery.
pub struct StoredBases {
    /// The token under which the system's next record is stored.
    pub token: DeliveryToken,
    /// The salt of all their digests.
    pub salt: Salt,
    /// The record as it was sent.
    pub delivered: Base,
    /// The system's record after its last write-back of this delivery. Before the first, it equals `delivered`.
    pub latest: Base,
    /// The digests of the delivery's read-only fields, so that an edit of those gets a warning. `None` if the row lacks them.
    pub read_only_copies: Option<Copies>,
    /// Whether the delivered record is unknown, so that `delivered` is only the likeliest one.
    pub is_guess: bool,
}

/// A delivered record, as it is stored.
struct EncodedRow {
    hash: [u8; 16],
    bytes: Vec<u8>,
}

/// Adds a token to a policy's delivery. Returns the key and the value of its base, to be stored before it is sent.
/// `None` for a calendar, an ordinary event or an erased policy.
pub(crate) fn issue(
    current: &Current<'_>,
    subscription: &Subscription,
    delivery: &mut Delivery,
) -> Option<(Vec<u8>, Vec<u8>)> {
    if delivery.policy.is_none() || subscription.target.is_calendar() {
        return None;
    }

    // An erased policy gets a token without a row, so that an echo of its cancellation is refused.
    let row = delivered_row(current, subscription, delivery);
    let token = DeliveryToken {
        row: row.as_ref().map(|row| row.hash).unwrap_or_default(),
        subscription: subscription.id,
        version: delivery.version,
    };

    let text = delivery.base.insert(token.text(&current.uid));
    if subscription.target.options.is_two_way() {
        for fields in delivery.policy.iter_mut().chain(&mut delivery.payload) {
            fields.insert(BASE.into(), text.as_str().into());
        }
    }
    Some(([ROWS, &token.row].concat(), row?.bytes))
}

/// Encodes a delivered record, salted by the policy's last edit. `None` if that edit was erased.
fn delivered_row(
    current: &Current<'_>,
    subscription: &Subscription,
    delivery: &Delivery,
) -> Option<EncodedRow> {
    let graph = current.state.log.graph();
    let heads = history::heads(current.state, &current.uid);
    let entry = heads.first()?;
    let salt = Salt(graph.body(graph.index(entry)?)?.salt);

    let base = Base::new(salt, delivery::delivered(current, subscription.into(), &delivery.kind));
    let copies = Copies::of(salt, &delivery.event);
    let bytes = postcard::to_vec(&(entry, &base, copies, &base.schedule)).ok()?;

    let digests = [&base.digest()[..], &Sha256::digest(&bytes)[..]].concat();
    Some(EncodedRow { hash: *digests.first_chunk()?, bytes })
}

/// The salt of a policy's first edit, which stays the same when other edits arrive.
fn first_salt(state: State<'_>, uid: &str) -> Option<Salt> {
    let first = *history::edits(state, uid).first()?;
    Some(Salt(state.log.graph().body(first)?.salt))
}

impl DeliveryToken {
    /// Parses a token that a system returned, and checks that it belongs to this policy.
    pub fn parse(text: &str, uid: &str) -> Result<Self, CommandError> {
        Self::decode(text).filter(|token| token.text(uid) == text).ok_or_else(|| {
            invalid(BASE, "unknown base: return it unchanged from a delivery of this policy, or omit it for a new policy")
        })
    }

    /// Ignores the checksum.
    fn decode(text: &str) -> Option<Self> {
        let bytes = hex::decode(text).ok()?;
        let (row, rest) = bytes.split_first_chunk()?;
        let (id, rest) = rest.split_first_chunk()?;
        let version = rest.first_chunk()?;
        Some(Self {
            row: *row,
            subscription: SubscriptionId(u64::from_be_bytes(*id)),
            version: u64::from_be_bytes(*version),
        })
    }

    /// Reads the records with which a write-back of this token's delivery is compared, or else rebuilds them.
    pub fn load(
        self,
        state: State<'_>,
        pages: &Pages,
        request: &PolicyEvent,
    ) -> Result<StoredBases, CommandError> {
        let uid = request.uid();
        if let Some(stored) = self.read(state, pages, &uid) {
            return Ok(stored);
        }

        // A delivery's version follows the clock.
        let time = (self.version / 1000).cast_signed();
        let candidates = Candidates::at(state, &uid, time);
        if let Some(Rebuilt { salt, base }) = candidates.find(&self.row[..RECORD_DIGEST_BYTES]) {
            return Ok(self.with_latest(pages, &uid, salt, base));
        }

        // The record's erased values would count as edits, and so return.
        if history::was_erased(state, &uid) {
            return Err(invalid(BASE, ERASED));
        }
        let guess = first_salt(state, &uid).and_then(|salt| candidates.guess(salt, request));
        let Rebuilt { salt, base } = guess.ok_or_else(|| invalid(BASE, UNKNOWN_POLICY))?;

        // The delivered record may still be found later, and has another salt. So a guess's write-backs are stored apart.
        let token = Self { row: self.row.map(|byte| !byte), ..self };
        Ok(StoredBases { is_guess: true, ..token.with_latest(pages, &uid, salt, base) })
    }

    /// `None` if the row is missing, or its version was erased.
    fn read(self, state: State<'_>, pages: &Pages, uid: &str) -> Option<StoredBases> {
        let about = state.calendars.documents().about(uid);
        let row = pages.read(Table::Meta, &[ROWS, &self.row].concat())?;
        let ((entry, mut delivered), rest): ((EntryHash, Base), _) =
            postcard::take_from_bytes(&row).ok()?;

        // The row is `(entry, base, copies, schedule)`. An older one ends early.
        let read_only_copies = postcard::from_bytes(rest).ok();
        if let Ok((_, schedule)) = postcard::from_bytes::<(Copies, Schedule)>(rest) {
            delivered.listed = schedule.clone();
            delivered.schedule = schedule;
        }

        let graph = state.log.graph();
        let at = graph.index(&entry)?;
        if is_erased(graph, state.calendars, &about, &[at]) {
            return None;
        }

        let salt = Salt(graph.body(at)?.salt);
        Some(StoredBases { read_only_copies, ..self.with_latest(pages, uid, salt, delivered) })
    }

    /// Adds what this node knows of the system's record since the delivery.
    fn with_latest(self, pages: &Pages, uid: &str, salt: Salt, mut delivered: Base) -> StoredBases {
        delivered.age = self.age(pages, uid);
        let latest = self.read_latest(pages, delivered.age).unwrap_or_else(|| delivered.clone());
        StoredBases {
            token: self,
            salt,
            delivered,
            latest,
            read_only_copies: None,
            is_guess: false,
        }
    }

    /// The system's record after its write-backs. `None` if it has made none on this delivery.
    fn read_latest(self, pages: &Pages, age: Age) -> Option<Base> {
        let mut latest: Base = pages.read_as(Table::Meta, &self.key())?;
        (latest.schedule, latest.listed) =
            pages.read_as(Table::Meta, &self.schedule_key()).unwrap_or_default();
        latest.age = age;
        Some(latest)
    }

    /// Stores the system's record after a write-back.
    pub fn store_latest(self, pages: &mut Pages, uid: &str, latest: &Base) {
        if latest.age != Age::Stale {
            pages.put_as(Table::Meta, &self.edited_key(uid), &self.version);
        }
        pages.put_as(Table::Meta, &self.key(), latest);
        pages.put_as(Table::Meta, &self.schedule_key(), &(&latest.schedule, &latest.listed));
    }

    /// Records that this token's system wrote an edit that awaits approval.
    pub fn note_pending(self, pages: &mut Pages, entry: &EntryHash) {
        pages.put_as(Table::Meta, &pending_key(entry), &self.subscription.0);
    }

    /// Whether [`Self::note_pending`] has recorded an edit for this token's system.
    pub fn wrote(self, pages: &Pages, entry: &EntryHash) -> bool {
        pages.read_as(Table::Meta, &pending_key(entry)) == Some(self.subscription.0)
    }

    /// `Stale` if the system has edited a newer delivery, and `Replaced` if it has only confirmed one.
    fn age(self, pages: &Pages, uid: &str) -> Age {
        let last_edited = pages.read_as::<u64>(Table::Meta, &self.edited_key(uid));
        if last_edited.is_some_and(|version| version > self.version) {
            return Age::Stale;
        }

        match Row::load(pages, self.subscription, uid).confirmed {
            Some(last) if last.version > self.version => Age::Replaced,
            _ => Age::Current,
        }
    }

    fn edited_key(self, uid: &str) -> Vec<u8> {
        [ROWS, &self.subscription.0.to_be_bytes(), &Tag::of(uid).0].concat()
    }

    fn bytes(self) -> Vec<u8> {
        [&self.row[..], &self.subscription.0.to_be_bytes(), &self.version.to_be_bytes()].concat()
    }

    fn key(self) -> Vec<u8> {
        [ROWS, &self.bytes()].concat()
    }

    fn schedule_key(self) -> Vec<u8> {
        [&self.key()[..], b"a"].concat()
    }

    fn text(self, uid: &str) -> String {
        let checksum = Sha256::new().chain_update(self.bytes()).chain_update(uid).finalize();
        hex::encode(self.bytes()) + &hex::encode(&checksum[..4])
    }
}

fn pending_key(entry: &EntryHash) -> Vec<u8> {
    [ROWS, &entry.0, b"p"].concat()
}
