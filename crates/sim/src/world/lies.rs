//! How a malicious member (a liar) falsifies its node's frames. It runs the real core with an admitted key, and this
//! module stands between that core and the network. `life::liars` has the attacks that it starts itself.

use fasti_replication::gossip::message::Message;

use crate::world::links::Lane;
use crate::world::{Happening, SECOND, World};

impl World {
    /// Whether an office drops a frame of its own node's.
    pub(crate) fn drops_own_frame(&mut self, at: usize) -> bool {
        !self.is_honest(at) && self.rng.chance(0.2)
    }

    /// Falsifies a liar's response to a fetch, by dropping all or some of it.
    pub(crate) fn withhold(
        &mut self,
        at: usize,
        peer: usize,
        fetch: u32,
        messages: &mut Vec<Message>,
    ) {
        let end = || Message::Chunk { fetch, last: true, bundle: Vec::new() };
        match self.rng.below(8) {
            0 => messages.clear(),
            1 => *messages = vec![end()],
            2 => {
                messages.truncate(messages.len() / 2);
                messages.push(end());
            }
            // Omit some logs.
            3 | 4 => {
                for message in messages {
                    if let Message::Chunk { bundle, .. } = message {
                        bundle.retain(|_| self.rng.chance(0.7));
                    }
                }
            }
            5 => {
                messages.clear();
                if let Some(lies) = &mut self.offices[at].lies {
                    lies.drips.insert(peer, fetch);
                }
                self.drip(at, peer, fetch);
            }
            _ => {}
        }
    }

    /// Sends an empty chunk every five seconds, so that the peer's fetch never ends.
    pub(crate) fn drip(&mut self, from: usize, to: usize, fetch: u32) {
        let current = self.offices[from].lies.as_ref().and_then(|lies| lies.drips.get(&to));
        if current != Some(&fetch) || !self.is_up(from, to) {
            return;
        }
        let chunk = Message::Chunk { fetch, last: false, bundle: Vec::new() };
        let frame = self.frame(chunk.encode());
        self.send(from, to, Lane::Sync, &frame);
        self.after(5 * SECOND, Happening::Drip { from, to, fetch });
    }
}

/// The prefix of a forged value. A number follows.
pub(crate) const FORGED_PREFIX: &str = "forged-";
