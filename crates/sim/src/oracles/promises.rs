//! Checks bookings (invariant 4). By showing a claim as settled, an office promises that the claim holds its slot. That has
//! three consequences:
//!
//! - The entries that the office had then, its *basis*, decided the claim. So it holds at that office from then on, and at
//!   every office that has those entries, until its author or the resource's owner releases it.
//! - An office with all entries would hold every claim that was ever settled. So the unreleased ones fit together.
//! - A claim is shown as canceled only if the office has such a release, and always if it has the author's own.
//!
//! The only exceptions are those of "What is not promised" in docs/protocol.md: see [`Excuse`]. `world::reserved` decodes
//! the entries, and `frontiers` checks that equal frontiers show equal bookings.
//!
//! For example, Denver shows a room as settled for Monday at 9:00 when it has 40 entries. Once Boston has those 40, it must
//! show that booking as settled too, whatever else it has received.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::BookingState;
use fasti_model::command::BookingView;

use crate::entries::Entries;
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::reserved::{Claim, Resource, Transfer};

/// The entries with which an office showed a claim as settled. A response shares its transaction with later inputs, so they
/// are known only within bounds.
struct Basis {
    at: usize,
    /// The upper bound: the office's entries after that transaction.
    at_most: Entries,
    /// The lower bound: its entries before it.
    at_least: Entries,
    /// The accepted entries in `at_most` that are about the resource.
    counted: Entries,
}

/// Says that a response lists all bookings.
#[derive(Clone, Copy)]
pub(crate) struct CompleteList<'a> {
    /// The entries that the office had at least: those on its disk when it got the request.
    pub(crate) known: &'a Entries,
    /// The resource to which the list is limited, if any.
    pub(crate) only: Option<ResourceId>,
}

/// Why a settled claim may be displaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Excuse {
    /// A past or present owner signed two histories, lost entries in a restore, or is malicious.
    BrokenWord,
    /// An office took the resource over without knowing all of the owners' entries in the basis.
    TakenOver,
    /// A removal has voided an entry in the basis, or one that was void then counts again.
    CutOff,
}

/// The oracle's observations.
#[derive(Default)]
pub(crate) struct Promises {
    /// The claims that were shown as settled, by ID.
    settled: BTreeMap<String, Vec<Basis>>,
    /// Those that had an [`Excuse`] at some office.
    excused: BTreeSet<String>,
    /// Those that were also displaced there.
    displaced: BTreeSet<String>,
    /// The offices that break promises, by their first keys.
    broken: BTreeSet<OfficeId>,
    /// Each rotated or replaced key's predecessor.
    previous_keys: BTreeMap<OfficeId, OfficeId>,
}

impl Promises {
    /// Records an office's new key.
    pub(crate) fn succeeded(&mut self, old: OfficeId, new: OfficeId) {
        self.previous_keys.insert(new, old);
    }

    /// The first key of an office.
    fn first_key(&self, mut key: OfficeId) -> OfficeId {
        while let Some(before) = self.previous_keys.get(&key) {
            key = *before;
        }
        key
    }

    /// Whether two keys are of one office.
    pub(crate) fn is_key_of(&self, key: OfficeId, other: OfficeId) -> bool {
        self.first_key(key) == self.first_key(other)
    }

    /// Whether a key is of an office that owns or has owned a resource.
    fn was_owner(&self, key: OfficeId, resource: &Resource) -> bool {
        resource.owners.values().any(|owner| self.is_key_of(*owner, key))
    }

    /// An office lies, signs two histories, or forgets what it acknowledged.
    pub(crate) fn breaks_word(&mut self, office: OfficeId) {
        let office = self.first_key(office);
        self.broken.insert(office);
    }

    /// How many claims were called settled, how many of them may be displaced, and how many were.
    pub(crate) fn counts(&self) -> [u64; 3] {
        [self.settled.len(), self.excused.len(), self.displaced.len()].map(|count| count as u64)
    }
}

fn broken(detail: String) -> Result<(), Broken> {
    Err(Broken::new(Invariant::SettledIsKept, detail))
}

impl Resource {
    /// Whether these claims exceed its highest capacity at some moment, even with its shortest buffers.
    ///
    /// A buffer separates different events. So an event takes a place for each slot that is under way, or else one for its buffers.
    fn is_exceeded<'a>(&self, claims: impl Iterator<Item = &'a Claim>) -> bool {
        let before = i64::from(self.before_min);
        let after = i64::from(self.after_min);
        // Each time at which an event's number of slots changes, without buffers and with them. Ends sort before starts.
        let mut edges: Vec<(i64, i64, i64, &str)> = Vec::new();
        for Claim { slot, uid, .. } in claims {
            let uid = uid.as_str();
            edges.extend([(slot.start, 1, 0, uid), (slot.end, -1, 0, uid)]);
            edges.extend([(slot.start - before, 0, 1, uid), (slot.end + after, 0, -1, uid)]);
        }
        edges.sort_unstable();

        let places = |(slots, buffered): (i64, i64)| slots.max(buffered.min(1));
        let mut by_event: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
        let mut in_use = 0;
        edges.into_iter().any(|(_, slots, buffered, uid)| {
            let counts = by_event.entry(uid).or_default();
            in_use -= places(*counts);
            *counts = (counts.0 + slots, counts.1 + buffered);
            in_use += places(*counts);
            in_use > i64::from(self.capacity_max)
        })
    }
}

impl Oracles {
    /// Checks the bookings in a response of the office with the index `at`. `complete` is `None` if some may be missing.
    pub(crate) fn bookings_shown(
        &mut self,
        world: &mut World,
        at: usize,
        complete: Option<CompleteList<'_>>,
        bookings: &[BookingView],
    ) -> Result<(), Broken> {
        if !world.is_honest(at) {
            return Ok(());
        }
        self.check_capacity(world, at, bookings)?;
        self.check_releases(world, at, complete.map(|list| list.known), bookings)?;
        if let Some(CompleteList { known, only }) = complete {
            self.check_kept(world, at, known, only, bookings)?;
        }
        for view in bookings.iter().filter(|view| view.state == BookingState::Settled) {
            self.note_settled(world, at, view)?;
        }
        Ok(())
    }

    /// Checks that the settled bookings in one response fit their resources.
    fn check_capacity(
        &self,
        world: &World,
        at: usize,
        bookings: &[BookingView],
    ) -> Result<(), Broken> {
        let mut held: BTreeMap<ResourceId, Vec<&Claim>> = BTreeMap::new();
        for view in bookings.iter().filter(|view| view.state == BookingState::Settled) {
            let Some(claim) = world.entry_index.reserved.claims.get(&view.id) else {
                return broken(format!("office {at} shows {view:?}, which nobody wrote"));
            };
            held.entry(view.resource).or_default().push(claim);
        }
        for (id, claims) in held {
            let resource = world.entry_index.reserved.resources.get(&id);
            if resource.is_some_and(|resource| resource.is_exceeded(claims.into_iter())) {
                return broken(format!("office {at} shows more bookings of {id} than it takes"));
            }
        }
        Ok(())
    }

    /// Checks that each canceled claim has a permitted release, and that each claim that its author released is canceled.
    fn check_releases(
        &self,
        world: &World,
        at: usize,
        known: Option<&Entries>,
        bookings: &[BookingView],
    ) -> Result<(), Broken> {
        let disk = &world.offices[at].disk;
        let promises = &self.promises;
        for view in bookings {
            let Some(claim) = world.entry_index.reserved.claims.get(&view.id) else { continue };
            let Some(resource) = world.entry_index.reserved.resources.get(&claim.resource) else {
                continue;
            };
            let may_release = |by: OfficeId| {
                promises.is_key_of(by, claim.author) || promises.was_owner(by, resource)
            };
            let cancelled = view.state == BookingState::Cancelled;

            let mut stored = claim.releases.iter().filter(|release| disk.holds(release.number));
            if cancelled && !stored.any(|release| may_release(release.author)) {
                return broken(format!(
                    "nobody gave up what office {at} shows as cancelled: {view:?}"
                ));
            }

            let gave_up = claim.releases.iter().any(|release| {
                let counts = !disk.rejected.has(release.number);
                counts
                    && release.author == claim.author
                    && known.is_some_and(|known| known.has(release.number))
            });
            if gave_up && !cancelled {
                return broken(format!("its author gave up what office {at} shows: {view:?}"));
            }
        }
        Ok(())
    }

    /// Checks that the office holds each settled claim whose basis it has.
    fn check_kept(
        &mut self,
        world: &mut World,
        at: usize,
        known: &Entries,
        only: Option<ResourceId>,
        bookings: &[BookingView],
    ) -> Result<(), Broken> {
        let views: BTreeMap<&str, &BookingView> =
            bookings.iter().map(|view| (view.id.as_str(), view)).collect();
        let disk = &world.offices[at].disk;
        let mut excused = Vec::new();
        let mut displaced = Vec::new();
        for (id, bases) in &self.promises.settled {
            let Some(claim) = world.entry_index.reserved.claims.get(id) else { continue };
            if only.is_some_and(|only| only != claim.resource) {
                continue;
            }
            let view = views.get(id.as_str());
            // `check_releases` checks the canceled ones.
            let is_kept = view.is_some_and(|view| {
                matches!(view.state, BookingState::Settled | BookingState::Cancelled)
            });
            for basis in bases.iter().filter(|basis| known.has_all(&basis.at_most)) {
                if self.excuse(world, claim, basis, &disk.held, &disk.rejected).is_some() {
                    excused.push(id.clone());
                    if !is_kept {
                        displaced.push(id.clone());
                    }
                    continue;
                }
                world.stats.kept += 1;
                if !is_kept {
                    let by = basis.at;
                    return broken(format!(
                        "office {by} called a booking settled, office {at} holds all that {by} held then, and shows {view:?}"
                    ));
                }
            }
        }
        self.promises.excused.extend(excused);
        self.promises.displaced.extend(displaced);
        Ok(())
    }

    /// Records a settled claim, and checks that it fits with all others that are settled and not released.
    fn note_settled(&mut self, world: &World, at: usize, view: &BookingView) -> Result<(), Broken> {
        let Some(resource) = world.entry_index.reserved.resources.get(&view.resource) else {
            return Ok(());
        };
        let disk = &world.offices[at].disk;
        let at_most = disk.held.clone();
        let at_least = disk.before.clone();
        let counted = resource.about.and(&at_most).without(&disk.rejected);
        let bases = self.promises.settled.entry(view.id.clone()).or_default();
        let is_new = bases.is_empty();
        let implies_this = |earlier: &Basis| {
            at_most.has_all(&earlier.at_most) && counted.has_all(&earlier.counted)
        };
        if !bases.iter().any(implies_this) {
            bases.push(Basis { at, at_most, at_least, counted });
        }
        if !is_new {
            return Ok(());
        }

        let standing = self.standing_promises(world, view.resource);
        let resource = &world.entry_index.reserved.resources[&view.resource];
        if resource.is_exceeded(standing.into_iter()) {
            return broken(format!(
                "office {at} calls {view:?} settled, and others that overlap it were called so, too many for the resource"
            ));
        }
        Ok(())
    }

    /// A resource's settled claims that have no release, and no excuse at any honest office.
    fn standing_promises<'a>(&self, world: &'a World, resource: ResourceId) -> Vec<&'a Claim> {
        let reserved = &world.entry_index.reserved;
        let stands = |id: &String, bases: &[Basis]| {
            let claim = reserved.claims.get(id)?;
            let has_excuse = |basis: &Basis| {
                let honest = world.offices.iter().filter(|office| office.lies.is_none());
                let mut disks = honest.map(|office| &office.disk);
                disks.any(|disk| {
                    self.excuse(world, claim, basis, &disk.held, &disk.rejected).is_some()
                })
            };
            let stands = claim.resource == resource
                && claim.releases.is_empty()
                && !bases.iter().all(has_excuse);
            stands.then_some(claim)
        };
        self.promises.settled.iter().filter_map(|(id, bases)| stands(id, bases)).collect()
    }

    /// Why a settled claim may be displaced at an office that has the entries `held`, and rejects `rejected`.
    fn excuse(
        &self,
        world: &World,
        claim: &Claim,
        basis: &Basis,
        held: &Entries,
        rejected: &Entries,
    ) -> Option<Excuse> {
        let promises = &self.promises;
        let resource = world.entry_index.reserved.resources.get(&claim.resource)?;
        let is_unreliable = |key: &OfficeId| promises.broken.contains(&promises.first_key(*key));
        if resource.owners.values().any(is_unreliable) {
            return Some(Excuse::BrokenWord);
        }

        let was_void = resource.about.and(&basis.at_most).without(&basis.counted);
        if rejected.has_any(&basis.counted) || !rejected.has_all(&was_void) {
            return Some(Excuse::CutOff);
        }

        let of_owners = resource.by.iter().filter(|(by, _)| promises.was_owner(**by, resource));
        let by_owners: Vec<Entries> =
            of_owners.map(|(_, entries)| entries.and(&basis.counted)).collect();
        let takes_over = |Transfer { number, author, previous_owner }: &Transfer| {
            let is_new =
                held.has(*number) && !basis.at_least.has(*number) && !rejected.has(*number);
            let ancestors = world.entry_index.ancestors(*number);
            let is_by_other_office = !promises.is_key_of(*author, *previous_owner);
            is_new
                && is_by_other_office
                && by_owners.iter().any(|entries| !ancestors.has_all(entries))
        };
        resource.transfers.iter().any(takes_over).then_some(Excuse::TakenOver)
    }
}
