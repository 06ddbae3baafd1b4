//! Facts that a driver reads from the core directly, without a request.

use fasti_base::error::CommandError;
use fasti_base::ids::{Digest, EntryHash, OfficeId};
use fasti_model::systems::Attempt;
use fasti_outbox::confirmations;
use fasti_query::views;
use fasti_replication::bodies::receipts::Receipt;
use fasti_replication::gossip::Load;
use fasti_replication::statement::{RECEIPT, Statement};

use crate::{Core, dispatch};

impl Core {
    /// This office.
    pub fn office(&self) -> OfficeId {
        self.log.office()
    }

    /// An office's name and the first digits of its key.
    pub fn called(&self, office: &OfficeId) -> String {
        self.log.label(office)
    }

    /// A description of this office's removal, if the log has one.
    pub fn removal(&self) -> Option<String> {
        views::own_removal(&self.log)
    }

    /// Why other offices do not accept this node's key: it was revoked, or awaits an admin's replacement.
    pub fn not_admitted(&self) -> Option<String> {
        self.removal().or_else(|| self.topology.introductions.refusal(&self.log))
    }

    /// The error that all writes get for now, because the log is being rebuilt, the admission has not arrived, or the clock is wrong.
    pub fn write_blocker(&self) -> Option<CommandError> {
        dispatch::write_blocker(&self.log, &self.gossip, self.topology.sponsor())
    }

    /// The number of stored entries.
    pub fn entries(&self) -> u64 {
        u64::from(self.log.graph().len())
    }

    /// The hash and author of a stored entry. Positions count from 0, in the order of arrival.
    pub fn entry_at(&self, position: u64) -> Option<(EntryHash, OfficeId)> {
        let graph = self.log.graph();
        let at = u32::try_from(position).ok().filter(|at| *at < graph.len())?;
        Some((graph.node(at).hash, graph.author(at)))
    }

    /// The entry at a position, if it is a valid receipt. Hashes that name no entry, such as those of periods, are left out.
    pub fn receipt_at(&self, position: u64) -> Option<Receipt> {
        let at = u32::try_from(position).ok().filter(|at| *at < self.log.graph().len())?;
        if self.log.graph().node(at).kind != RECEIPT || !self.log.is_accepted(at) {
            return None;
        }
        match self.log.statement(at)? {
            Statement::Receipt(mut receipt) => {
                receipt.confirmed.retain(|hash| self.log.graph().index(hash).is_some());
                Some(receipt)
            }
            _ => None,
        }
    }

    /// The entries whose content an attempt of the last step delivers.
    pub fn delivered_entries(&self, attempt: &Attempt) -> Vec<EntryHash> {
        confirmations::carried_entries(self.state(), attempt)
    }

    /// The cached versions of the policies that changed last, so that a test can look for erased content.
    #[cfg(feature = "mutations")]
    pub fn recent_policy_texts(&self) -> Vec<String> {
        self.recent.texts()
    }

    /// The name and current key of each member office.
    pub fn member_names(&self) -> Vec<(String, OfficeId)> {
        let members = views::offices::all(&self.log).into_iter().filter(|office| office.member);
        members.map(|office| (office.name, office.key)).collect()
    }

    /// The digest of its frontier.
    pub fn frontier(&mut self) -> Digest {
        self.log.graph().digest()
    }

    /// The bounded state that it keeps for its peers.
    pub fn load(&self) -> Load {
        self.gossip.load()
    }
}
