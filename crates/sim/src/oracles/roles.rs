//! Role changes (invariant 7), computed from the entries on a disk as docs/protocol.md specifies them. The core's
//! verdicts are trusted only for which admissions and demotions are effective.
//!
//! A demotion revokes the grants that it descends from. An entry's author has a role if the entry descends from a grant, and
//! every demotion of that grant descends from the entry. So a demotion also voids the entries that are concurrent with it.
//!
//! For example, Boston takes the approver role from Denver while Denver, unaware of that, approves a policy. Every office
//! must reject that approval. One that Boston had already seen stays. A *challenge* is an entry that tries to remove an
//! office or to revoke its admin role.

use std::collections::BTreeMap;
use std::rc::Rc;

use fasti_base::ids::OfficeId;
use fasti_model::command::StatusView;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::{Role, Statement};

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::{EntryIndex, StoredEntry};

/// Every role but the auditor's.
const WRITER_ROLES: [Role; 3] = [Role::Admin, Role::Approver, Role::Office];

/// For each office and role, the entries that grant it and the entries that revoke it, as indexes in `rows`.
struct Ledger<'a> {
    rows: &'a [Rc<StoredEntry>],
    entry_index: &'a EntryIndex,
    grants: BTreeMap<(OfficeId, Role), Vec<usize>>,
    demotions: BTreeMap<(OfficeId, Role), Vec<usize>>,
}

impl<'a> Ledger<'a> {
    fn new(rows: &'a [Rc<StoredEntry>], entry_index: &'a EntryIndex) -> Self {
        let mut ledger =
            Self { rows, entry_index, grants: BTreeMap::new(), demotions: BTreeMap::new() };
        let accepted = || {
            let accepted =
                rows.iter().enumerate().filter(|(_, row)| row.verdict == Verdict::Accepted);
            accepted.filter_map(|(at, row)| {
                Some((at, row.entry.log.author, (*row.statement).as_ref()?))
            })
        };
        for (at, _, statement) in accepted() {
            if let Statement::Amend(amend) = statement {
                for role in &amend.revoke {
                    ledger.demotions.entry((amend.office, *role)).or_default().push(at);
                }
            }
        }

        // Each invitation's author and roles. The roles apply only if that author is an admin for the admission.
        let mut tickets = BTreeMap::new();
        for (at, author, statement) in accepted() {
            let (office, mut roles) = match statement {
                Statement::Found(_) => (author, WRITER_ROLES.to_vec()),
                Statement::Invite(invite) => {
                    tickets.insert(invite.ticket, (author, invite.roles.clone()));
                    continue;
                }
                Statement::Admit(admit) => match tickets.get(&admit.ticket) {
                    Some((inviter, roles)) if ledger.has(*inviter, Role::Admin, at) => {
                        (admit.office, roles.clone())
                    }
                    _ => (admit.office, vec![Role::Office]),
                },
                Statement::Succeed(succeed) => {
                    let inherited =
                        WRITER_ROLES.into_iter().filter(|role| ledger.has(author, *role, at));
                    (succeed.office, inherited.collect())
                }
                Statement::Amend(amend) if ledger.has(author, Role::Admin, at) => {
                    (amend.office, amend.grant.clone())
                }
                _ => continue,
            };
            // Each role includes that of an ordinary office.
            if !roles.is_empty() {
                roles.push(Role::Office);
            }
            for role in roles {
                ledger.grants.entry((office, role)).or_default().push(at);
            }
        }
        ledger
    }

    fn founder(&self) -> OfficeId {
        self.rows[0].entry.log.author
    }

    fn precedes(&self, earlier: usize, later: usize) -> bool {
        earlier != later
            && self.entry_index.ancestors(self.rows[later].number).has(self.rows[earlier].number)
    }

    /// Each grant of a role, with the demotions that revoke it.
    fn grants(&self, office: OfficeId, role: Role) -> impl Iterator<Item = (usize, Vec<usize>)> {
        let demotions = self.demotions.get(&(office, role)).map_or(&[][..], Vec::as_slice);
        self.grants.get(&(office, role)).into_iter().flatten().map(move |grant| {
            (*grant, demotions.iter().copied().filter(|at| self.precedes(*grant, *at)).collect())
        })
    }

    /// Whether an office had a role for the entry at this index.
    fn has(&self, office: OfficeId, role: Role, at: usize) -> bool {
        self.grants(office, role).any(|(grant, demotions)| {
            self.precedes(grant, at)
                && demotions.iter().all(|demotion| self.precedes(at, *demotion))
        })
    }

    /// The rows that remove an office or revoke its admin role, whether they are effective or not.
    fn challenges(&self) -> impl Iterator<Item = (usize, OfficeId)> {
        self.rows.iter().enumerate().filter_map(|(at, row)| match &*row.statement {
            Some(Statement::Remove(remove)) => Some((at, remove.office)),
            Some(Statement::Amend(amend)) if amend.revoke.contains(&Role::Admin) => {
                Some((at, amend.office))
            }
            _ => None,
        })
    }

    /// The founder is the most senior admin, so a concurrent challenge loses unless the founder builds on it.
    fn founder_may_lose(&self) -> bool {
        let founder = self.founder();
        let own = || (0..self.rows.len()).filter(|at| self.rows[*at].entry.log.author == founder);
        let has_rotated =
            own().any(|at| matches!(&*self.rows[at].statement, Some(Statement::Succeed(_))));
        let removes_or_demotes = |at: &usize| match &*self.rows[*at].statement {
            Some(Statement::Amend(amend)) => !amend.revoke.is_empty(),
            other => matches!(other, Some(Statement::Remove(_))),
        };
        let mut challenges = self.challenges().filter(|(_, office)| *office == founder);
        has_rotated
            || challenges.any(|(challenge, _)| {
                own().filter(removes_or_demotes).any(|at| self.precedes(challenge, at))
            })
    }
}

/// The role that an entry's author needs. `None` for the statements that this oracle does not check.
fn required_role(row: &StoredEntry) -> Option<Role> {
    match (*row.statement).as_ref()? {
        Statement::Amend(_) | Statement::Invite(_) | Statement::Erase(_) => Some(Role::Admin),
        Statement::Approval(Approval::Approve(_) | Approval::Reject(_)) => Some(Role::Approver),
        Statement::Edit(_) | Statement::Succeed(_) | Statement::Approval(Approval::Propose(_)) => {
            Some(Role::Office)
        }
        _ => None,
    }
}

impl Oracles {
    /// Entries are accepted exactly if their authors had the role, and members show the roles that remain.
    pub(crate) fn check_roles(
        &self,
        world: &mut World,
        at: usize,
        status: &StatusView,
    ) -> Result<(), Broken> {
        if !world.scenario.faults.edits_members() || status.entries == 0 {
            return Ok(());
        }
        let broken = |detail| {
            Err(Broken::new(Invariant::RemovedCountsForNothing, format!("office {at} {detail}")))
        };
        let rows = &world.offices[at].disk.rows;
        let ledger =
            Ledger::new(&rows[..rows.len().min(status.entries as usize)], &world.entry_index);

        let mut voided = 0;
        for (place, row) in ledger.rows.iter().enumerate() {
            let author = row.entry.log.author;
            let hash = row.hash;
            // The core decides the order of demotions, so only the founder's have a predictable verdict.
            if let Some(Statement::Amend(amend)) = &*row.statement
                && !amend.revoke.is_empty()
            {
                let has_lost = matches!(
                    row.verdict,
                    Verdict::Rejected(Rejection::Removed | Rejection::NotAllowed)
                );
                if has_lost && author == ledger.founder() && !ledger.founder_may_lose() {
                    return broken(format!("rejects the founder's demotion {hash:?}"));
                }
                continue;
            }

            let Some(role) = required_role(row) else { continue };
            match (row.verdict, ledger.has(author, role, place)) {
                (Verdict::Accepted, false) => {
                    return broken(format!("accepts {hash:?}, whose author was no {role}"));
                }
                (Verdict::Rejected(Rejection::NotAllowed), true) => {
                    return broken(format!("rejects {hash:?}, whose author had the role {role}"));
                }
                (Verdict::Rejected(Rejection::NotAllowed), false) => voided += 1,
                _ => {}
            }
        }

        for member in &status.members {
            for role in WRITER_ROLES {
                let expected =
                    ledger.grants(member.office, role).any(|(_, demotions)| demotions.is_empty());
                let is_shown = match role {
                    Role::Office => member.roles != [Role::Auditor],
                    role => member.roles.contains(&role),
                };
                if is_shown != expected {
                    return broken(format!(
                        "shows {} with the roles {:?}",
                        member.name, member.roles
                    ));
                }
            }
        }
        world.stats.lacked_role = world.stats.lacked_role.max(voided);
        Ok(())
    }
}
