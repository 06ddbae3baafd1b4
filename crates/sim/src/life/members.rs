//! Membership changes: newcomers join, admins remove members and each other, offices leave, and keys are rotated or replaced.
//!
//! Each key is an office of its own in `World::offices`. A new key starts as an office with an empty disk, and gets the old
//! key's disk when the node moves.
//!
//! An office announces its own new key in a rotation (`Succeed`), or an admin replaces its key, as after a theft. Some
//! members are malicious (see `liars`). Offices are identified by their indexes.

use fasti_base::ids::TicketId;
use fasti_base::level::Level;
use fasti_model::command::{ActivateLevel, Command, ReplaceKey, Reply};
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{Admit, Invite, KeyRequest, Remove, Role, Statement, Succeed};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::Broken;
use crate::world::disk::Disk;
use crate::world::{Happening, MILLISECOND, SECOND};

impl Life {
    /// An admin removes an office, two admins remove each other, or an office leaves. The users' lists of members are
    /// outdated, so some of these requests are refused.
    pub(crate) fn remove_random_office(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults || self.removals >= self.world.scenario.faults.removals_max {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.faults.remove_every_seconds * SECOND,
            Happening::Remove,
        );
        let Some(admin) = self.world.some_admin() else { return Ok(()) };
        let in_use = |at: &usize| *at != admin && self.world.offices[*at].is_in_use();
        let all: Vec<usize> = (0..self.world.offices.len()).filter(in_use).collect();
        let offices = &self.world.offices;
        let running = all.iter().copied().filter(|at| offices[*at].core.is_some());
        let (admins, leavers): (Vec<usize>, Vec<usize>) =
            running.partition(|at| offices[*at].admin);
        let liars: Vec<usize> =
            all.iter().copied().filter(|at| !self.world.is_honest(*at)).collect();

        match self.world.rng.below(10) {
            0..3 if !admins.is_empty() => {
                let Some(other) = self.world.rng.pick(&admins).copied() else { return Ok(()) };
                self.remove(admin, other)?;
                self.remove(other, admin)
            }
            3 => match self.world.rng.pick(&leavers).copied() {
                Some(leaver) => self.remove(leaver, leaver),
                None => Ok(()),
            },
            4..7 if !liars.is_empty() => match self.world.rng.pick(&liars).copied() {
                Some(liar) => self.remove(admin, liar),
                None => Ok(()),
            },
            _ => match self.world.rng.pick(&all).copied() {
                Some(other) => self.remove(admin, other),
                None => Ok(()),
            },
        }
    }

    /// Sometimes, an admin removes a sponsor before it can have heard of the admission.
    fn remove_sponsor(&mut self, sponsor: usize, newcomer: usize) -> Result<(), Broken> {
        let chance = if self.world.scenario.faults.remove_every_seconds > 0 { 0.5 } else { 0.0 };
        match self.world.some_admin().filter(|admin| ![sponsor, newcomer].contains(admin)) {
            Some(admin) if self.world.rng.chance(chance) => self.remove(admin, sponsor),
            _ => Ok(()),
        }
    }

    fn remove(&mut self, by: usize, target: usize) -> Result<(), Broken> {
        self.removals += 1;
        // In some scenarios, the admins involved first activate the newest feature level, which races with the removal.
        for at in [target, by] {
            let office = &self.world.offices[at];
            if self.world.scenario.faults.activates && office.admin && office.core.is_some() {
                let request = ActivateLevel { level: Level::NEWEST, force: true };
                self.request(at, Purpose::Activate, request.into())?;
            }
        }

        let office = self.world.offices[target].id;
        self.world.note(by, "removes", &office.0, || format!("office {target}"));
        self.ask(by, Purpose::Remove, Command::Remove(Remove { office }));
        self.work(by)
    }

    /// An honest office generates a new key, and announces it with the old one.
    pub(crate) fn rotate(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.faults.rotate_every_seconds * SECOND,
            Happening::Rotate,
        );
        let Some(old) = self.world.some_running_office().filter(|at| self.world.is_honest(*at))
        else {
            return Ok(());
        };
        self.rotate_at(old)
    }

    fn rotate_at(&mut self, old: usize) -> Result<(), Broken> {
        let signer = Signer::from_seed(&self.world.rng.bytes());
        let succeed = Succeed::new(&self.world.network, &self.world.offices[old].id, &signer);
        let new = self.world.add_office(signer, Disk::default());
        self.oracles.promises.succeeded(self.world.offices[old].id, self.world.offices[new].id);
        self.ask(old, Purpose::Succeed { old, new }, Command::Succeed(succeed));
        self.work(old)
    }

    /// Completes a rotation once another member has the entry that names the new key. The node restarts with that key and
    /// the same disk, and removes the old key.
    pub(crate) fn use_rotated_key(&mut self, old: usize, new: usize) -> Result<(), Broken> {
        if !self.world.injects_faults || self.world.offices[old].retired {
            return Ok(());
        }
        let id = self.world.offices[new].id;
        let has_rotation = |at: usize| {
            let rows = &self.world.offices[at].disk.rows;
            rows.iter().any(|row| {
                matches!(&*row.statement, Some(Statement::Succeed(succeed)) if succeed.office == id)
            })
        };
        let mut peers = self.world.linked_with(old).into_iter();
        let has_spread = peers.any(|at| self.world.is_honest(at) && has_rotation(at));
        if self.world.offices[old].core.is_none() || !has_spread || !has_rotation(old) {
            self.world.after(500 * MILLISECOND, Happening::UseRotatedKey { old, new });
            return Ok(());
        }

        self.move_node(old, new)?;
        self.world.stats.rotated += 1;
        self.open(new)?;
        let office = self.world.offices[old].id;
        self.ask(new, Purpose::Remove, Command::Remove(Remove { office }));
        self.work(new)
    }

    /// Stops a node for good, and gives its disk to the office's new key.
    fn move_node(&mut self, old: usize, new: usize) -> Result<(), Broken> {
        self.crash(old)?;
        self.world.offices[old].retired = true;
        self.world.offices[new].admin = std::mem::take(&mut self.world.offices[old].admin);
        self.world.offices[new].disk = self.world.offices[old].disk.clone();
        self.world.offices[new].disk.forget_own_log();
        self.oracles.move_claims(old, new);
        self.world.apart.moved(old, new);
        self.oracles.move_deliveries(old, new);
        Ok(())
    }

    /// An admin replaces an office's key, while that office or another admin acts without knowing it.
    pub(crate) fn replace_key(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        let interval = self.world.scenario.faults.replace_every_seconds * SECOND;
        self.world.schedule_random(interval, Happening::ReplaceKey);
        let (Some(admin), Some(rival), Some(old)) =
            (self.world.some_admin(), self.world.some_admin(), self.world.some_running_office())
        else {
            return Ok(());
        };
        self.request_replacement(admin, old)?;
        match self.world.rng.below(6) {
            0 | 1 => self.rotate_at(old),
            2 => self.remove(rival, old),
            3 => self.request_replacement(rival, old),
            4 => self.remove(old, admin),
            _ => Ok(()),
        }
    }

    fn request_replacement(&mut self, admin: usize, old: usize) -> Result<(), Broken> {
        let office = self.world.offices[old].id;
        let signer = Signer::from_seed(&self.world.rng.bytes());
        let request = KeyRequest::new(office, &signer);
        let new = self.world.add_office(signer, Disk::default());
        self.oracles.promises.succeeded(office, request.key);
        self.request(admin, Purpose::ReplaceKey { old, new }, ReplaceKey { office, request }.into())
    }

    pub(crate) fn use_replacement(&mut self, old: usize, new: usize) -> Result<(), Broken> {
        if !self.world.injects_faults || self.world.offices[old].core.is_none() {
            return Ok(());
        }
        self.move_node(old, new)?;
        self.open(new)
    }

    /// An admin invites a newcomer. If none is running, this is tried again later.
    pub(crate) fn invite(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        let Some(admin) = self.world.some_admin() else {
            self.world.after(SECOND, Happening::Invite);
            return Ok(());
        };
        let signer = Signer::from_seed(&self.world.rng.bytes());
        let newcomer = self.world.add_office(signer, Disk::default());
        self.world.set_apart(newcomer);
        let ticket = TicketId(ticket_key(newcomer).office().0);
        let is_admin = self.world.scenario.admins > 1 && self.world.rng.chance(0.3);
        self.world.offices[newcomer].admin = is_admin;
        let invite = Invite {
            ticket,
            name: format!("Newcomer {newcomer}"),
            roles: if is_admin { vec![Role::Admin, Role::Office] } else { vec![Role::Office] },
            expires: i64::MAX,
        };
        self.ask(admin, Purpose::Invite { newcomer }, Command::Invite(invite));
        self.work(admin)
    }

    /// A newcomer asks a member that knows its ticket for admission, and repeats that until it has started.
    pub(crate) fn request_admission(&mut self, newcomer: usize) -> Result<(), Broken> {
        if self.world.offices[newcomer].started || !self.world.injects_faults {
            return Ok(());
        }
        self.world.after(3 * SECOND, Happening::RequestAdmission { newcomer });
        let key = ticket_key(newcomer);
        let ticket = TicketId(key.office().0);
        let sponsors: Vec<usize> = (0..self.world.offices.len())
            .filter(|at| {
                let office = &self.world.offices[*at];
                office.core.is_some()
                    && office.tickets.contains(&ticket)
                    && self.world.is_listening(*at)
            })
            .collect();
        let Some(at) = self.world.rng.pick(&sponsors).copied() else { return Ok(()) };
        let admit = Admit::new(&self.world.network, self.world.offices[newcomer].id, &key);
        self.ask(at, Purpose::Admit { newcomer }, Command::Admit(admit));
        self.work(at)
    }

    /// Handles the response to a membership change, and schedules the change's next step.
    pub(super) fn handle_membership_reply(
        &mut self,
        at: usize,
        purpose: Purpose,
        reply: Reply,
    ) -> Result<(), Broken> {
        match (purpose, reply) {
            (Purpose::Invite { newcomer }, Ok(_)) => {
                let delay = self.world.scenario.faults.join_after_ms * MILLISECOND;
                self.world.after(delay, Happening::RequestAdmission { newcomer });
            }
            (Purpose::Invite { .. }, Err(_)) => self.world.after(SECOND, Happening::Invite),
            (Purpose::Admit { newcomer }, Ok(_)) => self.start_newcomer(newcomer, at)?,
            (Purpose::Activate, Ok(_)) => self.world.stats.activations += 1,
            (Purpose::EditMember, Ok(_)) => self.world.stats.member_edits += 1,
            (Purpose::Remove, Ok(_)) => self.world.stats.removals += 1,
            (Purpose::ReplaceKey { old, new }, Ok(_)) => {
                // Until then the old key keeps writing, as a thief would.
                let delay = self.world.rng.below(3 * SECOND);
                self.world.after(delay, Happening::UseReplacement { old, new });
            }
            (Purpose::Succeed { old, new }, Ok(_)) => {
                self.world.after(0, Happening::UseRotatedKey { old, new });
            }
            (Purpose::Succeed { .. }, Err(error)) => {
                self.oracles.refused(&self.world, at, &error)?;
            }
            // A refused newcomer asks again. The other requests were based on a list of members that may be outdated.
            _ => {}
        }
        Ok(())
    }

    /// Starts an admitted newcomer with an empty disk. It knows its sponsor and the sponsor's members.
    pub(crate) fn start_newcomer(&mut self, newcomer: usize, sponsor: usize) -> Result<(), Broken> {
        if self.world.offices[newcomer].started {
            return Ok(());
        }
        let mut members = self.world.offices[sponsor].admits.clone();
        members.insert(self.world.offices[sponsor].id);
        members.remove(&self.world.offices[newcomer].id);
        self.world.offices[newcomer].bootstrap = members;
        // It may be unable to reach any other member.
        self.world.apart.remove(newcomer, sponsor);
        self.world.stats.joined += 1;
        self.open(newcomer)?;
        self.remove_sponsor(sponsor, newcomer)
    }
}

/// The key of the ticket for this newcomer.
pub(crate) fn ticket_key(newcomer: usize) -> Signer {
    let mut seed = [0xa5; 32];
    seed[..8].copy_from_slice(&(newcomer as u64).to_le_bytes());
    Signer::from_seed(&seed)
}
