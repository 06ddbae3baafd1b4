//! Simulated admins, who change the roles and names of offices. `oracles::roles` checks the results.
//!
//! The main loop calls [`Life::edit_member`] at random intervals. `forge` signs the role changes of malicious members
//! (liars).

use fasti_model::command::EditMember;
use fasti_replication::statement::{Amend, Role, Statement};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::Broken;
use crate::world::{Happening, MILLISECOND};

impl Life {
    /// An office that is or was an admin edits a member, or two of them demote each other.
    pub(crate) fn edit_member(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        let interval = self.world.scenario.faults.edit_member_every_ms * MILLISECOND;
        self.world.schedule_random(interval, Happening::EditMember);
        let (Some(admin), Some(target)) =
            (self.world.some_admin(), self.world.some_running_office())
        else {
            return Ok(());
        };

        let office = self.world.offices[target].id;
        let mut edit = EditMember { office, name: None, role: None, approver: None };
        match self.world.rng.below(12) {
            0..3 => {
                edit.role = Some(Role::Admin);
                self.world.offices[target].admin = true;
            }
            3 => edit.role = Some(Role::Office),
            4 => edit.role = Some(Role::Auditor),
            5..9 => edit.approver = Some(self.world.rng.chance(0.5)),
            9 => edit.name = Some(format!("Name {}", self.world.rng.below(3))),
            _ => {
                edit.role = Some(Role::Office);
                let reverse = EditMember { office: self.world.offices[admin].id, ..edit.clone() };
                self.request(target, Purpose::EditMember, reverse.into())?;
            }
        }
        self.request(admin, Purpose::EditMember, edit.into())
    }

    /// A role change that a liar signs without its node. Often it promotes the liar itself.
    pub(crate) fn forged_amendment(&mut self, liar: usize) -> Statement {
        let anyone = self.world.some_office();
        let (target, grant, revoke) = match self.world.rng.below(4) {
            0 => (anyone, vec![], vec![Role::Admin]),
            1 => (anyone, vec![Role::Approver], vec![]),
            _ => (liar, vec![Role::Admin, Role::Approver], vec![]),
        };
        Statement::Amend(Amend { office: self.world.offices[target].id, name: None, grant, revoke })
    }
}
