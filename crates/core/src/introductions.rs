//! Lets two nodes connect although one of them lacks the entry that admits the other's key.
//!
//! For example, Denver admits Austin while Boston is offline, and then goes offline itself. Boston returns, and would refuse
//! Austin, the only node that could give it that admission.
//!
//! So the nodes exchange *introductions*. Each has a chain of signed entries that leads from the sender's key back to the
//! founder. If a current member signed the first one that the receiver lacks, the key becomes a *guest*: it may connect until the
//! log says whether it is a member. That gives it no more than the signer could relay, and its entries are validated as usual.
//!
//! A node also responds to a revoked key, so that its owner learns why it is refused. `disputes` compares the revocations
//! that both sides list.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::AcceptIntroduction;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::entry::{Run, Signature};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_reports::signed_runs;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::disputes::{self, Disputes};

const MESSAGE_BYTES_MAX: usize = 256 * 1024;
/// The number of admissions and key changes that an introduction can bridge.
const CHAIN_MAX: usize = 32;
/// One guest is enough to fetch the log, so the oldest makes room for a new one.
const GUESTS_MAX: usize = 16;

#[derive(Clone)]
pub(crate) struct Introductions {
    /// The members from the ticket, which a newcomer trusts until its log knows them.
    bootstrap: BTreeSet<OfficeId>,
    /// Newest first. A guest stays here after the log has decided, so read them with [`Self::guests`].
    guests: VecDeque<Guest>,
    /// The peers that have reported this node's key as revoked since it last had a link.
    refusing: BTreeSet<OfficeId>,
    /// Whether a guest was added since the last [`Self::take_changed`].
    has_changed: bool,
    pub(crate) disputes: Disputes,
}

#[derive(Clone)]
struct Guest {
    key: OfficeId,
    /// The key that admitted it, the key that admitted that one, and so on.
    signers: Vec<OfficeId>,
    /// Where this node dialed it, if it did.
    address: Option<String>,
}

/// What this node knows about a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyStatus {
    Member,
    /// The log names the key, but it was removed or its admission is invalid.
    NotMember,
    Unknown,
}

/// The result of following a sender's chain to the first key that this node knows.
enum Sender {
    /// The sender itself is a member.
    Member,
    /// That key is a member's. The list has the signers up to and including it.
    Guest(Vec<OfficeId>),
    /// That key is not a member's, or the chain reaches no known key.
    Stranger,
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
    pub(crate) fn new(bootstrap: BTreeSet<OfficeId>) -> Self {
        Self {
            bootstrap,
            guests: VecDeque::new(),
            refusing: BTreeSet::new(),
            has_changed: false,
            disputes: Disputes::default(),
        }
    }

    /// Checks a peer's introduction, admits it as a guest if necessary, and returns this node's own introduction.
    pub(crate) fn accept(
        &mut self,
        log: &Replica,
        gossip: &Gossip,
        request: AcceptIntroduction,
        wall: i64,
    ) -> Result<Vec<u8>, CommandError> {
        // `dialed` is present if the message is the response to this node's own introduction.
        let (dialed_key, address) = request.dialed.unzip();
        let (received, trailing_bytes) = decode_signed(log, &request.message, dialed_key)
            .ok_or_else(|| invalid("message", "expected the peer's introduction"))?;
        let key = received.key;
        let sender = self.identify(log, &received);
        let revocation = revocation(log, &received);
        let is_disputed = self.note_dispute(log, &received, trailing_bytes, wall);

        let is_stranger = matches!(sender, Sender::Stranger);
        if is_stranger && revocation.is_none() && !is_disputed {
            // It gets no response, because that names other offices' keys.
            return Err(invalid("message", "no known member has admitted the peer's key"));
        }

        if !is_stranger && dialed_key.is_some() {
            self.note_response(log, gossip, &received);
        }
        if let Sender::Guest(signers) = sender {
            self.add(Guest { key, signers, address });
        }
        message(log, &key, revocation)
    }

    /// Compares the revocations after a message with this node's. Returns whether they contradict each other.
    fn note_dispute(
        &mut self,
        log: &Replica,
        received: &Message,
        trailing_bytes: &[u8],
        wall: i64,
    ) -> bool {
        let peers_revocations = postcard::from_bytes(trailing_bytes).unwrap_or_default();
        let signers = admissions(log, received).map(|(signer, _)| signer);
        let mut keys = std::iter::once(received.key).chain(signers);
        let Some(known_key) = keys.find(|key| log.roster().known(key).is_some()) else {
            return false;
        };
        self.disputes.compare(log, known_key, &peers_revocations, wall)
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
    pub(crate) fn guests(&self, log: &Replica) -> BTreeMap<OfficeId, Option<&str>> {
        let valid = self.guests.iter().filter(|guest| self.is_still_guest(log, guest));
        valid.map(|guest| (guest.key, guest.address.as_deref())).collect()
    }

    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    /// A peer has accepted this node's key.
    pub(crate) fn connected(&mut self) {
        self.refusing.clear();
    }

    /// Why writes would not replicate, although the log has no removal of this node's key.
    pub(crate) fn refusal(&self, log: &Replica) -> Option<String> {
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

    fn status_of(&self, log: &Replica, key: &OfficeId) -> KeyStatus {
        let roster = log.roster();
        if roster.is_named(key) || roster.known(key).is_some() {
            return match roster.member(key) {
                Some(_) => KeyStatus::Member,
                None => KeyStatus::NotMember,
            };
        }
        let is_from_ticket = log.is_newcomer() && self.bootstrap.contains(key);
        if is_from_ticket { KeyStatus::Member } else { KeyStatus::Unknown }
    }

    /// Whether the log still lacks the guest's key, and the nearest signer that it knows is still a member.
    fn is_still_guest(&self, log: &Replica, guest: &Guest) -> bool {
        if self.status_of(log, &guest.key) != KeyStatus::Unknown {
            return false;
        }
        let mut signers = guest.signers.iter().map(|key| self.status_of(log, key));
        signers.find(|status| *status != KeyStatus::Unknown) == Some(KeyStatus::Member)
    }

    /// Follows the sender's chain of admissions up to the first key that this node knows.
    fn identify(&self, log: &Replica, received: &Message) -> Sender {
        match self.status_of(log, &received.key) {
            KeyStatus::Member => return Sender::Member,
            KeyStatus::NotMember => return Sender::Stranger,
            KeyStatus::Unknown => {}
        }

        let mut signers = Vec::new();
        for (signer, _) in admissions(log, received) {
            signers.push(signer);
            match self.status_of(log, &signer) {
                KeyStatus::Member => return Sender::Guest(signers),
                KeyStatus::NotMember => return Sender::Stranger,
                KeyStatus::Unknown => {}
            }
        }
        Sender::Stranger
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
pub(crate) fn message(
    log: &Replica,
    recipient: &OfficeId,
    revocation: Option<EntryHash>,
) -> Result<Vec<u8>, CommandError> {
    let graph = log.graph();
    let roster = log.roster();

    // Follow each key's first admission back to the founder, which admitted itself.
    let mut key = log.office();
    let mut chain = Vec::new();
    while chain.len() < CHAIN_MAX
        && let Some(at) = roster.known(&key).and_then(|member| member.admissions().min())
        && graph.author(at) != key
    {
        chain.extend(signed_runs(graph, log.network(), BTreeSet::from([at]))?);
        key = graph.author(at);
    }

    let proof = log.writer().signer.sign(&proof_digest(log, recipient));
    let message = Message { key: log.office(), proof, chain, revocation };
    let mut bytes = postcard::to_vec(&message).unwrap_or_default();

    let revocations = disputes::revocations(log);
    if !revocations.is_empty() {
        bytes.extend(postcard::to_vec(&revocations).unwrap_or_default());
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

    let digest = proof_digest(log, &log.office());
    let is_signed = log.context().verifier.verify(&message.key, &digest, &message.proof);
    is_signed.then_some((message, rest))
}

/// The entry that revoked the sender's key, or the earlier key from which the sender rotated concurrently.
fn revocation(log: &Replica, received: &Message) -> Option<EntryHash> {
    // A rotation is signed by the office's previous key.
    let earlier_keys = admissions(log, received).map_while(|(signer, statement)| {
        matches!(statement, Statement::Succeed(_)).then_some(signer)
    });
    let mut keys = std::iter::once(received.key).chain(earlier_keys);
    let newest = keys.find_map(|key| log.roster().known(&key))?;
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
fn proof_digest(log: &Replica, recipient: &OfficeId) -> [u8; 32] {
    let hash = Sha256::new().chain_update(b"fasti/introduction/1\0");
    hash.chain_update(log.network().0).chain_update(recipient.0).finalize().into()
}
