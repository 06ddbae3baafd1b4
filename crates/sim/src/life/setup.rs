//! Creates the initial network: a founder and the members that it has admitted, all with the same log on their disks.

use fasti_base::disk::DiskError;
use fasti_base::ids::TicketId;
use fasti_base::time::Now;
use fasti_core::{Config, Core, Input};
use fasti_model::command::Call;
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{Admit, Invite, Role};
use fasti_write::found_at_level;

use crate::life::Life;
use crate::life::members::ticket_key;
use crate::mutation::Mutation;
use crate::oracles::{Broken, Invariant};
use crate::scenario::Scenario;
use crate::world::disk::Disk;
use crate::world::office::Lies;

impl Life {
    /// Founds the network, admits the members and starts everyone.
    pub(crate) fn set_up(&mut self) -> Result<(), Broken> {
        let count = self.world.scenario.offices;
        let signers: Vec<Signer> =
            (0..count).map(|_| Signer::from_seed(&self.world.rng.bytes())).collect();
        let disks = self.found(&signers)?;
        for (at, (signer, disk)) in signers.into_iter().zip(disks).enumerate() {
            self.world.add_office(signer, disk);
            self.world.offices[at].admin = at < self.world.scenario.admins;
        }
        for _ in 0..self.world.scenario.faults.liars.min(count - 1) {
            let honest: Vec<usize> = (1..count).filter(|at| self.world.is_honest(*at)).collect();
            if let Some(at) = self.world.rng.pick(&honest) {
                self.world.offices[*at].lies = Some(Lies::default());
                self.oracles.promises.breaks_word(self.world.offices[*at].id);
            }
        }
        for at in 0..count {
            self.world.set_apart(at);
        }
        self.world.keep_connected(|_, _, _| true);
        for at in 0..count {
            self.open(at)?;
            if self.world.scenario.systems.from_start {
                self.subscribe_to_all(at)?;
            }
        }
        Ok(())
    }

    /// The roles of a member from the start.
    fn roles(&self, at: usize) -> Vec<Role> {
        let Scenario { offices, admins, approvers, .. } = &self.world.scenario;
        let admin = (at < *admins).then_some(Role::Admin);
        let approver = (at + approvers >= *offices).then_some(Role::Approver);
        admin.into_iter().chain(approver).chain([Role::Office]).collect()
    }

    /// Each member's initial disk. It has the founder's log, which admits all of them.
    fn found(&mut self, signers: &[Signer]) -> Result<Vec<Disk>, Broken> {
        let broken = |detail: String| Broken::new(Invariant::HonestRunsAreQuiet, detail);
        let Some((founder, others)) = signers.split_first() else { return Ok(Vec::new()) };
        let now = Now { wall: 1_600_000_000_000, ..Now::default() };
        let level = self.world.scenario.level;
        let (network, writes) = found_at_level(founder, "Office 0", [7; 16], now.wall, level)
            .map_err(|error| broken(error.to_string()))?;
        self.world.network = network;
        let mut disk = Disk::default();
        disk.commit(&mut self.world.entry_index, &writes, Mutation::None).map_err(broken)?;
        let mut config = Config::new(network, founder.clone(), self.world.rng.bytes());
        config.verifier = self.world.memo.clone();
        let mut core = Core::open(config, disk.store.clone(), now)
            .map_err(|error| broken(error.to_string()))?;
        for (at, signer) in (1..).zip(others) {
            let key = ticket_key(at);
            let invite = Invite {
                ticket: TicketId(key.office().0),
                name: format!("Office {at}"),
                roles: self.roles(at),
                expires: i64::MAX,
            };
            let admit = Admit::new(&network, signer.office(), &key);
            core.handle(now, Input::Call(0, Call::new(invite)));
            core.handle(now, Input::Call(0, Call::new(admit)));
        }
        let mut writes = Vec::new();
        let _ = core.step(now).persist(|step| {
            writes = step.to_vec();
            Ok::<_, DiskError>(())
        });
        disk.commit(&mut self.world.entry_index, &writes, Mutation::None).map_err(broken)?;
        self.world.initial_entries = disk.rows.len();
        let copies = others.iter().map(|_| {
            let copy = disk.clone();
            copy.forget_own_log();
            copy
        });
        let copies: Vec<Disk> = copies.collect();
        Ok(std::iter::once(disk).chain(copies).collect())
    }
}
