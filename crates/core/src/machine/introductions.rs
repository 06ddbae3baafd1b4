//! Lets two nodes connect although one of them lacks the entry that admits the other's key.
//!
//! Each sends the signed entries that lead from the founder to its key. If a current member signed the first one that the
//! receiver lacks, the key becomes a *guest*: it may connect until the log says whether it is a member. That gives it no
//! more than the signer could relay, and its entries are validated as usual.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_replication::gossip::Gossip;
use fasti_replication::log::entry::{Run, Signature};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::disputes::{self, Disputes};
use crate::model::AcceptIntroduction;
use crate::query::report::signed_runs;

const MESSAGE_BYTES_MAX: usize = 256 * 1024;
/// The number of admissions and key changes that an introduction can bridge.
const CHAIN_MAX: usize = 32;
/// One guest is enough to fetch the log, so the oldest makes room for a new one.
const GUESTS_MAX: usize = 16;

#[derive(Clone)]
pub(super) struct Introductions {
    /// The members from the ticket, which a newcomer trusts until its log knows them.
    bootstrap: BTreeSet<OfficeId>,
    guests: VecDeque<Guest>,
    /// The peers that have reported this node's key as revoked since it last had a link.
    refusing: BTreeSet<OfficeId>,
    has_changed: bool,
    pub(super) disputes: Disputes,
}

#[derive(Clone)]
struct Guest {
    key: OfficeId,
    /// The key that admitted it, the key that admitted that one, and so on.
    signers: Vec<OfficeId>,
    address: Option<String>,
}

/// A request or a response. The sender's revocations may follow it. Other trailing bytes are ignored, so that later releases can append fields.
#[derive(Serialize, Deserialize)]
struct Message {
    key: OfficeId,
    /// The signature by `key` that proves who sent the message. The connection does not authenticate a requester, and
    /// public keys are no secret.
    proof: Signature,
    /// Each run starts with an entry that admits the previous run's author, or `key`.
    chain: Vec<Run>,
    /// In a response, an entry that revokes the requester's key.
    revocation: Option<EntryHash>,
}

impl Introductions {
    pub(super) fn new(bootstrap: BTreeSet<OfficeId>) -> Self {
        Self {
            bootstrap,
            guests: VecDeque::new(),
            refusing: BTreeSet::new(),
            has_changed: false,
            disputes: Disputes::default(),
        }
    }

    /// Checks a peer's introduction, admits it as a guest if necessary, and returns this node's own introduction.
    pub(super) fn accept(
        &mut self,
        log: &Replica,
        gossip: &Gossip,
        request: AcceptIntroduction,
        wall: i64,
    ) -> Result<Vec<u8>, CommandError> {
        let (dialed_key, address) = request.dialed.unzip();
        let (received, rest) = decode_signed(log, &request.message, dialed_key)
            .ok_or_else(|| invalid("message", "expected the peer's introduction"))?;
        let key = received.key;
        let signers = self.verify(log, &received);
        let revocation = revocation(log, &received);

        let peers_revocations = postcard::from_bytes(rest).unwrap_or_default();
        let first_known_key = std::iter::once(key)
            .chain(admissions(log, &received).map(|(signer, _)| signer))
            .find(|key| log.roster().known(key).is_some());
        let is_disputed = first_known_key
            .is_some_and(|known| self.disputes.compare(log, known, &peers_revocations, wall));
        if signers.is_none() && revocation.is_none() && !is_disputed {
            // A stranger gets no response, because it names other offices' keys.
            return Err(invalid("message", "no known member has admitted the peer's key"));
        }

        if let Some(signers) = signers {
            if dialed_key.is_some() {
                self.note_response(log, gossip, &received);
            }
            if !signers.is_empty() {
                self.add(Guest { key, signers, address });
            }
        }
        message(log, &key, revocation)
    }

    /// Records whether a member that this node dialed refuses its key.
    fn note_response(&mut self, log: &Replica, gossip: &Gossip, response: &Message) {
        // A revocation that this node already has was overruled, and the peer is outdated.
        let has_new_revocation =
            response.revocation.is_some_and(|hash| log.graph().index(&hash).is_none());
        let is_isolated = gossip.peers().next().is_none();
        if has_new_revocation && is_isolated {
            self.refusing.insert(response.key);
        } else {
            self.refusing.remove(&response.key);
        }
    }

    /// The guests that may connect, with the address at which each was found.
    pub(super) fn guests(&self, log: &Replica) -> BTreeMap<OfficeId, Option<&str>> {
        let is_valid = |guest: &&Guest| {
            self.is_member(log, &guest.key).is_none()
                && guest.signers.iter().find_map(|key| self.is_member(log, key)) == Some(true)
        };
        self.guests
            .iter()
            .filter(is_valid)
            .map(|guest| (guest.key, guest.address.as_deref()))
            .collect()
    }

    pub(super) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    /// A peer has accepted this node's key.
    pub(super) fn connected(&mut self) {
        self.refusing.clear();
    }

    /// Why writes would not replicate, although the log has no removal of this node's key.
    pub(super) fn refusal(&self, log: &Replica) -> Option<String> {
        if log.admitted_key() != log.office() {
            return Some(
                "this office's new key has not been admitted; an admin must run `fasti member replace-key` with the request \
                 that `fasti key replace` prints, and this node must then reach another office"
                    .into(),
            );
        }

        let names: Vec<String> = self.refusing.iter().map(|key| log.label(key)).collect();
        (!names.is_empty()).then(|| {
            format!(
                "no member accepts this office anymore, so writes here would not replicate: its key is refused by {}. The office \
                 was removed, or its key was changed after this data directory was copied or backed up. Restore a newer \
                 backup, or request a new key with `fasti key replace`",
                names.join(", ")
            )
        })
    }

    /// Whether a key is a current member's. `None` if this node knows nothing about the key.
    fn is_member(&self, log: &Replica, key: &OfficeId) -> Option<bool> {
        let roster = log.roster();
        if roster.is_named(key) || roster.known(key).is_some() {
            return Some(roster.member(key).is_some());
        }
        (log.is_newcomer() && self.bootstrap.contains(key)).then_some(true)
    }

    /// Follows the sender's chain of admissions up to the first key that this node knows, and returns the signers up to
    /// that key.
    ///
    /// The list is empty if the sender itself is a known member. `None` if the first known key is not a member's, or the
    /// chain reaches no known key.
    fn verify(&self, log: &Replica, received: &Message) -> Option<Vec<OfficeId>> {
        let mut key = received.key;
        let mut signers = Vec::new();
        let mut chain = admissions(log, received);
        loop {
            if let Some(is_member) = self.is_member(log, &key) {
                return is_member.then_some(signers);
            }
            key = chain.next()?.0;
            signers.push(key);
        }
    }

    fn add(&mut self, mut guest: Guest) {
        let position = self.guests.iter().position(|known| known.key == guest.key);
        if let Some(known) = position.and_then(|position| self.guests.remove(position)) {
            guest.address = guest.address.or(known.address);
        }
        self.guests.push_front(guest);
        self.guests.truncate(GUESTS_MAX);
        self.has_changed = true;
    }
}

/// This node's introduction.
pub(super) fn message(
    log: &Replica,
    recipient: &OfficeId,
    revocation: Option<EntryHash>,
) -> Result<Vec<u8>, CommandError> {
    let graph = log.graph();
    let roster = log.roster();
    let mut key = log.office();
    let mut chain = Vec::new();
    while chain.len() < CHAIN_MAX
        && let Some(at) = roster.known(&key).and_then(|member| member.admissions().min())
        && graph.author(at) != key
    {
        chain.extend(signed_runs(graph, log.network(), BTreeSet::from([at]))?);
        key = graph.author(at);
    }

    let proof = log.writer().signer.sign(&claim(log, recipient));
    let message = Message { key: log.office(), proof, chain, revocation };
    let mut bytes = postcard::to_stdvec(&message).unwrap_or_default();

    let revocations = disputes::revocations(log);
    if !revocations.is_empty() {
        bytes.extend(postcard::to_stdvec(&revocations).unwrap_or_default());
    }
    Ok(bytes)
}

/// Decodes a message that its sender signed for this node. Also returns the bytes that follow it.
fn decode_signed<'a>(
    log: &Replica,
    bytes: &'a [u8],
    expected_key: Option<OfficeId>,
) -> Option<(Message, &'a [u8])> {
    if bytes.len() > MESSAGE_BYTES_MAX {
        return None;
    }
    let (message, rest) = postcard::take_from_bytes::<Message>(bytes).ok()?;
    if expected_key.is_some_and(|key| key != message.key) {
        return None;
    }

    let claim = claim(log, &log.office());
    let is_signed = log.context().verifier.verify(&message.key, &claim, &message.proof);
    is_signed.then_some((message, rest))
}

/// The entry that revoked the sender's key, or the earlier key from which the sender rotated concurrently.
fn revocation(log: &Replica, received: &Message) -> Option<EntryHash> {
    let earlier = admissions(log, received).map_while(|(signer, statement)| {
        matches!(statement, Statement::Succeed(_)).then_some(signer)
    });
    let newest =
        std::iter::once(received.key).chain(earlier).find_map(|key| log.roster().known(&key))?;
    Some(log.graph().node(newest.removal()?.at).hash)
}

/// The chain's signers and statements, for as long as each validly admits the previous key.
fn admissions(log: &Replica, received: &Message) -> impl Iterator<Item = (OfficeId, Statement)> {
    let mut key = received.key;
    received.chain.iter().take(CHAIN_MAX).map_while(move |run| {
        run.check_shape().ok()?;
        let statement = Statement::of(run.links.first()?).ok()?;
        let last = run.hashes().pop()?;
        let is_valid = statement.admits() == Some(key)
            && log.context().verifier.verify(&run.log.author, &last.0, &run.signature);
        key = run.log.author;
        is_valid.then_some((key, statement))
    })
}

/// The digest that a sender signs. It names the recipient, which therefore cannot pass the message on.
fn claim(log: &Replica, recipient: &OfficeId) -> [u8; 32] {
    let hash = Sha256::new().chain_update(b"fasti/introduction/1\0");
    hash.chain_update(log.network().0).chain_update(recipient.0).finalize().into()
}
