//! The entries about resources, interpreted without the core's help, for the oracle of bookings. It covers every entry that
//! any office has stored, accepted or not. It finds the claims, and the releases that give them up.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_replication::bodies::resource::{Reservation, Slot, Terms};
use fasti_replication::log::row::Row;
use sha2::{Digest as _, Sha256};

use crate::entries::Entries;

/// A resource.
pub(crate) struct Resource {
    /// Its past, present and possible owners, by the entries that name them.
    pub(crate) owners: BTreeMap<EntryHash, OfficeId>,
    /// The highest capacity that it has ever had.
    pub(crate) capacity_max: u32,
    /// The shortest buffers that it has ever had before and after a booking.
    pub(crate) before_min: u32,
    pub(crate) after_min: u32,
    /// The entries about it.
    pub(crate) about: Entries,
    /// The same, by author.
    pub(crate) by: BTreeMap<OfficeId, Entries>,
    pub(crate) transfers: Vec<Transfer>,
}

/// An entry that changes a resource's owner.
pub(crate) struct Transfer {
    /// Its number in the `EntryIndex`.
    pub(crate) number: u32,
    pub(crate) author: OfficeId,
    /// The owner that its author knew.
    pub(crate) previous_owner: OfficeId,
}

/// A time that was claimed.
#[derive(Clone)]
pub(crate) struct Claim {
    pub(crate) resource: ResourceId,
    pub(crate) author: OfficeId,
    pub(crate) uid: String,
    pub(crate) slot: Slot,
    /// Entries that give it up, and their authors.
    pub(crate) releases: Vec<Release>,
}

/// An entry that gives up a claim.
#[derive(Clone)]
pub(crate) struct Release {
    pub(crate) number: u32,
    pub(crate) hash: EntryHash,
    pub(crate) author: OfficeId,
}

/// All resources and claims.
#[derive(Default)]
pub(crate) struct Reserved {
    pub(crate) resources: BTreeMap<ResourceId, Resource>,
    /// By the names that nodes show.
    pub(crate) claims: BTreeMap<String, Claim>,
    /// The author of each `Book`.
    bookers: BTreeMap<EntryHash, OfficeId>,
}

impl Reserved {
    /// Records a new entry.
    pub(crate) fn note(&mut self, number: u32, row: &Row, reservation: &Reservation) {
        let author = row.entry.log.author;
        if let Reservation::Define(define) = reservation {
            let Terms { capacity, before, after } = define.description.terms;
            let resource = Resource {
                owners: BTreeMap::from([(row.hash, define.owner)]),
                capacity_max: capacity,
                before_min: before,
                after_min: after,
                about: Entries::default(),
                by: BTreeMap::new(),
                transfers: Vec::new(),
            };
            self.resources.insert(ResourceId(row.hash.0), resource);
        }

        let id = reservation.resource().unwrap_or(ResourceId(row.hash.0));
        let Some(resource) = self.resources.get_mut(&id) else { return };
        resource.about.insert(number);
        resource.by.entry(author).or_default().insert(number);

        match reservation {
            Reservation::Describe(describe) => {
                let Terms { capacity, before, after } = describe.description.terms;
                resource.capacity_max = resource.capacity_max.max(capacity);
                resource.before_min = resource.before_min.min(before);
                resource.after_min = resource.after_min.min(after);
            }
            Reservation::Assign(assign) => {
                if let Some(&previous_owner) = resource.owners.get(&assign.after) {
                    resource.transfers.push(Transfer { number, author, previous_owner });
                }
                resource.owners.insert(row.hash, assign.owner);
            }
            Reservation::Book(book) => {
                for released in &book.releases {
                    if let Some(claim) =
                        self.claims.get_mut(&claim_id(&released.entry, released.slot))
                    {
                        claim.releases.push(Release { number, hash: row.hash, author });
                    }
                }

                // An owner's extension claims for the office whose booking it names.
                self.bookers.insert(row.hash, author);
                let extended = book.releases.iter().find(|named| named.slot == u32::MAX);
                let booker = extended.and_then(|named| self.bookers.get(&named.entry));
                let author = booker.copied().unwrap_or(author);
                for (at, slot) in (0..).zip(&book.claims) {
                    let claim = Claim {
                        resource: id,
                        author,
                        uid: book.uid.clone(),
                        slot: slot.clone(),
                        releases: Vec::new(),
                    };
                    self.claims.insert(claim_id(&row.hash, at), claim);
                }
            }
            Reservation::Define(_) | Reservation::Grant(_) | Reservation::Retire(_) => {}
        }
    }
}

/// A claim's ID, as nodes compute it: see "Merging" in docs/protocol.md for the names of conflicts.
fn claim_id(entry: &EntryHash, slot: u32) -> String {
    let sha = Sha256::new().chain_update(entry.to_string()).chain_update([0]);
    hex::encode(&sha.chain_update(slot.to_string()).finalize()[..6])
}
