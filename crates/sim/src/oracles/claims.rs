//! Durability (invariant 3). Once an office reports an entry to a user as written, or acknowledges it to a peer, the entry
//! must be on its disk, survive any crash, and reach every office. This file calls such an entry claimed.
//!
//! `life` passes each response and outgoing frame through here, and the run ends with [`Oracles::check_everywhere`]. `at` is
//! an office's index, and an entry's number identifies it on all disks. A `group` has honest offices that can reach each
//! other. The `reserved.claims` in the checks of bookings are something else: booked time slots.

use std::collections::BTreeSet;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_booking::BookingState;
use fasti_model::command::BookingView;
use fasti_replication::bodies::resource::Slot;
use fasti_replication::gossip::message::Message;
use fasti_replication::notice::Topic;

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::Disk;
use crate::world::links::TAG_NOTICES;

impl Oracles {
    /// Records a claim, and checks that the entries are on the office's disk. `what` is the verb for a failure's message.
    pub(crate) fn claim(
        &mut self,
        world: &World,
        at: usize,
        hashes: &[EntryHash],
        what: &str,
    ) -> Result<(), Broken> {
        if !world.is_honest(at) {
            return Ok(());
        }
        for hash in hashes {
            let number = world.entry_index.number_of(hash);
            let Some(number) = number.filter(|number| world.offices[at].disk.holds(*number)) else {
                let detail = format!("office {at} {what} entry {hash:?}, which is not on its disk");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            };
            self.claimed.entry(at).or_default().insert(number);
        }
        Ok(())
    }

    /// Records the claims in an outgoing frame: the office's own acknowledgments.
    pub(crate) fn check_claims(
        &mut self,
        world: &World,
        at: usize,
        frame: &[u8],
    ) -> Result<(), Broken> {
        // Decoding every frame would be most of the work in a network of a thousand offices, so large ones are sampled.
        let skip = world.offices.len() > 64 && !world.stats.commits.is_multiple_of(16);
        if skip || frame.get(1) != Some(&TAG_NOTICES) {
            return Ok(());
        }
        let Ok(Message::Notices { notices, .. }) = Message::decode(frame) else { return Ok(()) };
        let own = world.offices[at].id;
        for notice in notices {
            if notice.office == own
                && notice.topic == Topic::Acknowledgement
                && let Some(acknowledgement) = notice.acknowledgement()
            {
                self.claim(world, at, &acknowledgement.heads, "acknowledges")?;
            }
        }
        Ok(())
    }

    /// Checks that an office still has all claimed entries after a restart.
    pub(crate) fn check_restart(&self, world: &World, at: usize) -> Result<(), Broken> {
        let disk = &world.offices[at].disk;
        let lost = self.claimed.get(&at).into_iter().flatten().find(|n| !disk.holds(**n));
        match lost {
            None => Ok(()),
            Some(_) => {
                let detail =
                    format!("office {at} lost an entry in a crash that it had answered for");
                Err(Broken::new(Invariant::AnsweredIsKept, detail))
            }
        }
    }

    /// Moves an office's claims to its new key.
    pub(crate) fn move_claims(&mut self, old: usize, new: usize) {
        let claimed = self.claimed.remove(&old).unwrap_or_default();
        self.claimed.insert(new, claimed);
        let elsewhere = self.elsewhere.remove(&old).unwrap_or_default();
        self.elsewhere.insert(new, elsewhere);
    }

    /// An office restores a backup. A claimed entry that no other disk has is lost, as it would be with any program. All
    /// others must still reach every office.
    pub(crate) fn forget_claims(&mut self, world: &World, at: usize, backup: &Disk) {
        let claimed = self.claimed.remove(&at).unwrap_or_default();
        let (kept, gone): (BTreeSet<u32>, BTreeSet<u32>) =
            claimed.into_iter().partition(|number| backup.holds(*number));
        self.claimed.insert(at, kept);
        let elsewhere = self.elsewhere.entry(at).or_default();
        elsewhere.extend(gone);
        let others = world.offices.iter().enumerate().filter(|(other, _)| *other != at);
        let others = others.filter(|(_, office)| office.lies.is_none() && !office.retired);
        let disks: Vec<&Disk> = others.map(|(_, office)| &office.disk).chain([backup]).collect();
        for elsewhere in self.elsewhere.values_mut() {
            elsewhere.retain(|number| disks.iter().any(|disk| disk.holds(*number)));
        }
    }

    /// Checks at the end that each office has every entry that any office in its group has claimed.
    pub(crate) fn check_everywhere(&self, world: &World) -> Result<(), Broken> {
        let removes = world.scenario.faults.removes();
        for group in world.groups() {
            let mut claimed = BTreeSet::<u32>::new();
            for at in &group {
                claimed.extend(self.claimed.get(at).into_iter().flatten());
                // The office that had a restored disk's lost entries may have been removed.
                if !removes {
                    claimed.extend(self.elsewhere.get(at).into_iter().flatten());
                }
            }
            for at in &group {
                let disk = &world.offices[*at].disk;
                if let Some(number) = claimed.iter().find(|number| !disk.holds(**number)) {
                    let holds = |other: &usize| world.offices[*other].disk.holds(*number);
                    let holders: Vec<usize> = (0..world.offices.len()).filter(holds).collect();
                    let detail = format!(
                        "office {at} never got entry {:?}, which another of {group:?} answered for, and {holders:?} hold",
                        world.entry_index.hash(*number)
                    );
                    return Err(Broken::new(Invariant::AnsweredIsKept, detail));
                }
            }
        }
        Ok(())
    }

    /// Records the claims in a response, given each entry with its author. It also records the office's own as `answered`.
    pub(crate) fn claim_in_response(
        &mut self,
        world: &World,
        at: usize,
        entries: impl Iterator<Item = (EntryHash, OfficeId)>,
    ) -> Result<(), Broken> {
        let own = world.offices[at].id;
        for (entry, office) in entries {
            self.claim(world, at, &[entry], "answered for")?;
            let is_own = world.is_honest(at) && self.promises.is_key_of(office, own);
            if is_own {
                self.answered.extend(world.entry_index.number_of(&entry));
            }
        }
        Ok(())
    }

    /// Checks that the response to a booking has each requested slot.
    pub(crate) fn check_booked(
        &self,
        world: &World,
        at: usize,
        resource: ResourceId,
        slots: &[Slot],
        views: &[BookingView],
    ) -> Result<(), Broken> {
        let own = world.offices[at].id;
        let is_shown = |slot: &Slot| {
            views.iter().any(|view| {
                let claim = world.entry_index.reserved.claims.get(&view.id);
                view.resource == resource
                    && view.state != BookingState::Cancelled
                    && self.promises.is_key_of(view.office, own)
                    && claim.is_some_and(|claim| claim.slot == *slot)
            })
        };
        match slots.iter().find(|slot| !is_shown(slot)) {
            Some(slot) if world.is_honest(at) => {
                let detail =
                    format!("office {at} booked {slot:?} of {resource}, and shows {views:?}");
                Err(Broken::new(Invariant::AnsweredIsKept, detail))
            }
            _ => Ok(()),
        }
    }

    /// Checks that each booking in the response to a cancellation is canceled, and records the claim to its release.
    pub(crate) fn check_cancelled(
        &mut self,
        world: &World,
        at: usize,
        views: &[BookingView],
    ) -> Result<(), Broken> {
        if !world.is_honest(at) {
            return Ok(());
        }
        for view in views {
            let disk = &world.offices[at].disk;
            let releases =
                world.entry_index.reserved.claims.get(&view.id).map(|claim| &claim.releases);
            let mut releases = releases.into_iter().flatten();
            let release =
                releases.find(|release| disk.holds(release.number)).map(|release| release.hash);
            let (Some(release), BookingState::Cancelled) = (release, view.state) else {
                let detail = format!("office {at} cancelled a booking, and it is left: {view:?}");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            };
            self.claim(world, at, &[release], "answered for")?;
        }
        Ok(())
    }
}
