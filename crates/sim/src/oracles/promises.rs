//! Checks bookings (invariant 4). A *claim* is one booked time slot. By showing it as settled, an office promises that it
//! holds the resource. That has three consequences:
//!
//! - The entries that the office had then, its *ground*, decided the claim. So it holds at that office from then on, and at
//!   every office that has those entries, until its author or the resource's owner releases it.
//! - An office with all entries would hold every claim that was ever settled. So the unreleased ones fit together.
//! - A claim is shown as canceled only if the office has such a release, and always if it has the author's own.
//!
//! The only exceptions are those of "What is not promised" in docs/protocol.md: see [`Excuse`]. `world::reserved` decodes
//! the entries, and `frontiers` checks that equal frontiers show equal bookings.

use std::collections::{BTreeMap, BTreeSet};

use fasti_core::command::{BookingState, BookingView};
use fasti_core::{OfficeId, ResourceId};

use crate::entries::Entries;
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::reserved::{Claim, Resource};

/// The entries with which an office showed a claim as settled. A response shares its transaction with later inputs, so they
/// are known only within bounds.
struct Ground {
    at: usize,
    /// The upper bound: the office's entries after that transaction.
    held: Entries,
    /// The lower bound: its entries before it.
    surely: Entries,
    /// The accepted entries in `held` that are about the resource.
    counted: Entries,
}

/// Why a settled claim may be displaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Excuse {
    /// A past or present owner signed two histories, lost entries in a restore, or is malicious.
    BrokenWord,
    /// An office took the resource over without knowing all of the owners' entries in the ground.
    TakenOver,
    /// A removal has voided an entry in the ground, or one that was void then counts again.
    CutOff,
}

/// The oracle's observations.
#[derive(Default)]
pub(crate) struct Promises {
    /// The claims that were shown as settled, by ID.
    settled: BTreeMap<String, Vec<Ground>>,
    /// Those that had an [`Excuse`] at some office.
    excused: BTreeSet<String>,
    /// Those that were also displaced there.
    displaced: BTreeSet<String>,
    /// The offices that break promises, by their first keys.
    broken: BTreeSet<OfficeId>,
    /// Each rotated or replaced key's predecessor.
    before: BTreeMap<OfficeId, OfficeId>,
}

impl Promises {
    /// Records an office's new key.
    pub(crate) fn succeeded(&mut self, old: OfficeId, new: OfficeId) {
        self.before.insert(new, old);
    }

    /// The first key of an office.
    fn first_key(&self, mut key: OfficeId) -> OfficeId {
        while let Some(before) = self.before.get(&key) {
            key = *before;
        }
        key
    }

    /// Whether two keys are of one office.
    pub(crate) fn is_key_of(&self, key: OfficeId, other: OfficeId) -> bool {
        self.first_key(key) == self.first_key(other)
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
    fn is_exceeded<'a>(&self, claims: impl Iterator<Item = &'a Claim>) -> bool {
        let before = i64::from(self.before_min);
        let after = i64::from(self.after_min);
        let mut edges: Vec<(i64, i64)> = claims
            .flat_map(|claim| [(claim.slot.start - before, 1), (claim.slot.end + after, -1)])
            .collect();
        edges.sort_unstable();
        let mut now = 0;
        edges.into_iter().any(|(_, change)| {
            now += change;
            now > i64::from(self.capacity_max)
        })
    }
}

impl Oracles {
    /// Checks the bookings in a response. If the list is complete, `known` has the entries that the office had at least,
    /// and the resource to which the list is limited, if any.
    pub(crate) fn bookings_shown(
        &mut self,
        world: &mut World,
        at: usize,
        known: Option<(&Entries, Option<ResourceId>)>,
        bookings: &[BookingView],
    ) -> Result<(), Broken> {
        if !world.is_honest(at) {
            return Ok(());
        }
        self.check_room(world, at, bookings)?;
        self.check_given_up(world, at, known.map(|(entries, _)| entries), bookings)?;
        if let Some((known, only)) = known {
            self.check_kept(world, at, known, only, bookings)?;
        }
        for view in bookings.iter().filter(|view| view.state == BookingState::Settled) {
            self.note_settled(world, at, view)?;
        }
        Ok(())
    }

    /// Checks that the settled bookings in one response fit their resources.
    fn check_room(&self, world: &World, at: usize, bookings: &[BookingView]) -> Result<(), Broken> {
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
    fn check_given_up(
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
            let author = promises.first_key(claim.author);
            let may = |by: &OfficeId| {
                let by = promises.first_key(*by);
                by == author
                    || resource.owners.values().any(|owner| promises.first_key(*owner) == by)
            };
            let cancelled = view.state == BookingState::Cancelled;
            if cancelled
                && !claim
                    .releases
                    .iter()
                    .any(|release| disk.holds(release.number) && may(&release.author))
            {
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

    /// Checks that the office holds each settled claim whose ground it has.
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
        for (id, grounds) in &self.promises.settled {
            let Some(claim) = world.entry_index.reserved.claims.get(id) else { continue };
            if only.is_some_and(|only| only != claim.resource) {
                continue;
            }
            let view = views.get(id.as_str());
            // `check_given_up` checks the canceled ones.
            let is_kept = view.is_some_and(|view| {
                matches!(view.state, BookingState::Settled | BookingState::Cancelled)
            });
            for ground in grounds.iter().filter(|ground| known.has_all(&ground.held)) {
                if self.excuse(world, claim, ground, &disk.held, &disk.rejected).is_some() {
                    excused.push(id.clone());
                    if !is_kept {
                        displaced.push(id.clone());
                    }
                    continue;
                }
                world.stats.kept += 1;
                if !is_kept {
                    let by = ground.at;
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
        let held = disk.held.clone();
        let surely = disk.before.clone();
        let counted = resource.about.and(&held).without(&disk.rejected);
        let grounds = self.promises.settled.entry(view.id.clone()).or_default();
        let is_new = grounds.is_empty();
        let implies_this =
            |earlier: &Ground| held.has_all(&earlier.held) && counted.has_all(&earlier.counted);
        if !grounds.iter().any(implies_this) {
            grounds.push(Ground { at, held, surely, counted });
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
        let stands = |id: &String, grounds: &[Ground]| {
            let claim = reserved.claims.get(id)?;
            let has_excuse = |ground: &Ground| {
                let honest = world.offices.iter().filter(|office| office.lies.is_none());
                let mut disks = honest.map(|office| &office.disk);
                disks.any(|disk| {
                    self.excuse(world, claim, ground, &disk.held, &disk.rejected).is_some()
                })
            };
            let stands = claim.resource == resource
                && claim.releases.is_empty()
                && !grounds.iter().all(has_excuse);
            stands.then_some(claim)
        };
        self.promises.settled.iter().filter_map(|(id, grounds)| stands(id, grounds)).collect()
    }

    /// Why a settled claim may be displaced at an office that has the entries `held`, and rejects `rejected`.
    fn excuse(
        &self,
        world: &World,
        claim: &Claim,
        ground: &Ground,
        held: &Entries,
        rejected: &Entries,
    ) -> Option<Excuse> {
        let promises = &self.promises;
        let resource = world.entry_index.reserved.resources.get(&claim.resource)?;
        let first = |key: &OfficeId| promises.first_key(*key);
        if resource.owners.values().any(|owner| promises.broken.contains(&first(owner))) {
            return Some(Excuse::BrokenWord);
        }
        let cut_off = resource.about.and(&ground.held).without(&ground.counted);
        if rejected.has_any(&ground.counted) || !rejected.has_all(&cut_off) {
            return Some(Excuse::CutOff);
        }
        let of_owners = resource.by.iter().filter(|(by, _)| {
            let mut owners = resource.owners.values();
            owners.any(|owner| first(owner) == first(by))
        });
        let by_owners: Vec<Entries> =
            of_owners.map(|(_, entries)| entries.and(&ground.counted)).collect();
        let takes_over = |(number, by, before): &(u32, OfficeId, OfficeId)| {
            let is_new = held.has(*number) && !ground.surely.has(*number) && !rejected.has(*number);
            let ancestors = world.entry_index.ancestors(*number);
            is_new
                && first(by) != first(before)
                && by_owners.iter().any(|entries| !ancestors.has_all(entries))
        };
        resource.given.iter().any(takes_over).then_some(Excuse::TakenOver)
    }
}
