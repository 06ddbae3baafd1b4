//! Checks removals (invariant 7). `frontiers` calls [`Oracles::check_standing`] for each complete view, and the run ends
//! with [`Oracles::check_members`]. The expectations come from `stored_log`, which reads an office's disk.
//!
//! For example, Denver writes entries 1 to 5, and Boston removes Denver when it has only 1 to 3. Then 4 and 5 are cut off, and
//! must not count.
//!
//! A malicious member's forged titles each have a number, the forgery ID. A `group` has the indexes of honest offices that can
//! reach each other. They have the same entries in the end, so the first one's disk stands for all.

use std::collections::BTreeSet;

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::command::MemberView;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::{Role, Statement};

use crate::oracles::stored_log::{StoredLog, forgery_ids, office_keys, removal_targets};
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::lies::FORGED_PREFIX;

fn broken(detail: String) -> Result<(), Broken> {
    Err(Broken::new(Invariant::RemovedCountsForNothing, detail))
}

impl Oracles {
    /// Checks the verdicts of an office's first `entries`, and that its state, `shown`, has no forged value that is cut off,
    /// misnumbered or erased.
    pub(crate) fn check_standing(
        &self,
        world: &World,
        at: usize,
        entries: u64,
        shown: &str,
    ) -> Result<(), Broken> {
        let faults = &world.scenario.faults;
        if !faults.removes() && faults.liars == 0 {
            return Ok(());
        }

        let rows = &world.offices[at].disk.rows;
        let log = StoredLog {
            rows: &rows[..rows.len().min(entries as usize)],
            entry_index: &world.entry_index,
        };
        let cut = log.cut_off();
        let misnumbered = |place: usize| world.entry_index.misnumbered.has(log.rows[place].number);
        // An erasure's verdicts are set when its events are merged again.
        let has_pending_merges = world.offices[at].disk.has_pending_merges();
        let erased = log.erased();

        for (place, row) in log.rows.iter().enumerate() {
            // Removals and demotions are decided in order, and an earlier one keeps counting.
            let is_decided_in_order = match log.statement(place) {
                Some(Statement::Remove(_) | Statement::Replace(_)) => true,
                Some(Statement::Amend(amend)) => !amend.revoke.is_empty(),
                _ => false,
            };
            if is_decided_in_order {
                continue;
            }
            // Each text completes the message "office 1 lets entry ... of office 2".
            let wrong = match row.verdict {
                Verdict::Accepted if misnumbered(place) => Some("count, which has a wrong number"),
                Verdict::Accepted if cut.contains(&place) => {
                    Some("count, which a removal cuts off")
                }
                Verdict::Rejected(Rejection::Removed) if !cut.contains(&place) => {
                    Some("not count, which no removal cuts off")
                }
                Verdict::Rejected(Rejection::Malformed | Rejection::Misnumbered)
                    if !misnumbered(place) && row.statement.is_some() =>
                {
                    Some("not count, which is well-formed")
                }
                _ if has_pending_merges => None,
                Verdict::Accepted if erased.contains(&place) => Some("count, which was erased"),
                // An office that lacks the content may not have received the erasure yet.
                Verdict::Rejected(Rejection::Erased)
                    if !erased.contains(&place) && world.offices[at].disk.has_body(place) =>
                {
                    Some("not count, which nobody erased")
                }
                _ => None,
            };
            if let Some(wrong) = wrong {
                let hash = row.hash;
                let author = world.index_by_key.get(&log.author(place));
                return broken(format!(
                    "office {at} lets entry {hash:?} of office {author:?} {wrong}"
                ));
            }
        }

        let may_show: BTreeSet<u64> = (0..log.rows.len())
            .filter(|at| !cut.contains(at) && !misnumbered(*at) && !erased.contains(at))
            .flat_map(|at| log.forgery_ids(at))
            .collect();
        match forgery_ids(shown).into_iter().find(|forgery_id| !may_show.contains(forgery_id)) {
            Some(forgery_id) => broken(format!(
                "office {at} shows {FORGED_PREFIX}{forgery_id}, which doesn't count"
            )),
            None => Ok(()),
        }
    }

    /// Checks at the end that the removed offices are out and all others are in. An honest office's successful writes must
    /// count, unless it was removed or its admission was cut off.
    pub(crate) fn check_members(&mut self, world: &mut World) -> Result<(), Broken> {
        if !world.scenario.faults.removes() {
            return Ok(());
        }
        for group in world.groups() {
            let log = StoredLog {
                rows: &world.offices[group[0]].disk.rows,
                entry_index: &world.entry_index,
            };
            self.check_removals(world, &group, &log)?;
            // With demotions, `roles` checks seniority.
            if !world.scenario.faults.edits_members()
                && world.scenario.faults.replace_every_seconds == 0
            {
                self.check_seniority(world, &group, &log)?;
            }
            self.check_others_stay(world, &group, &log)?;
            self.check_writes_count(world, &group, &log)?;
            let (won, lost): (Vec<_>, Vec<_>) =
                replacements(&log).partition(|(at, _)| log.counts(*at));
            check_replacements(&log, &won)?;

            world.stats.replaced = world.stats.replaced.max(won.len() as u64);
            world.stats.replacements_lost = world.stats.replacements_lost.max(lost.len() as u64);
            let cut = log.cut_off();
            let stayed = (0..log.rows.len()).filter(|at| {
                !cut.contains(at) && log.forgery_ids(*at).next().is_some() && log.counts(*at)
            });
            world.stats.cut = world.stats.cut.max(cut.len() as u64);
            world.stats.stayed = world.stats.stayed.max(stayed.count() as u64);
        }
        Ok(())
    }

    /// Checks that no office admits a removed one. The core decides the order of removals, but an uncontested one must
    /// count: one by an initial admin that no entry tries to remove.
    fn check_removals(
        &self,
        world: &World,
        group: &[usize],
        log: &StoredLog<'_>,
    ) -> Result<(), Broken> {
        let removals = log.removals();
        for (_, removed) in &removals {
            let admits = |at: &&usize| world.offices[**at].admits.contains(removed);
            if let Some(admitting) = group.iter().find(admits) {
                let removed = world.index_by_key.get(removed);
                return broken(format!(
                    "office {admitting} still admits office {removed:?}, which was removed"
                ));
            }
        }

        let targets: BTreeSet<OfficeId> = removal_targets(log.rows).collect();
        let admissions = log.admissions();
        let is_initial = |office: &OfficeId| {
            admissions
                .get(office)
                .is_some_and(|all| all.iter().any(|at| *at < world.initial_entries))
        };
        for at in 0..log.rows.len() {
            let Some(Statement::Remove(remove)) = log.statement(at) else { continue };
            let author = log.author(at);
            let rejected = log.rows[at].verdict == Verdict::Rejected(Rejection::Removed);
            if rejected && !targets.contains(&author) && is_initial(&author) {
                let by = world.index_by_key.get(&author);
                let whom = world.index_by_key.get(&remove.office);
                return broken(format!(
                    "office {by:?}, whom nobody removed, removed {whom:?}, and that doesn't count"
                ));
            }
        }
        Ok(())
    }

    /// Checks that each admitted office is still a member, unless an entry on any honest disk tries to remove it. Such an
    /// entry may not have spread: an office can leave while it is isolated, or be removed while it is unreachable.
    ///
    /// Only a group with an initial member is checked, because a removed sponsor's newcomers may know no other office.
    fn check_others_stay(
        &self,
        world: &World,
        group: &[usize],
        log: &StoredLog<'_>,
    ) -> Result<(), Broken> {
        let honest = (0..world.offices.len()).filter(|at| world.is_honest(*at));
        let targets: BTreeSet<OfficeId> =
            honest.flat_map(|at| removal_targets(&world.offices[at].disk.rows)).collect();
        let admissions = log.admissions();
        let unchallenged: Vec<usize> = (0..world.offices.len())
            .filter(|at| {
                let office = &world.offices[*at];
                let id = office.id;
                world.is_honest(*at)
                    && office.is_in_use()
                    && admissions.contains_key(&id)
                    && !targets.contains(&id)
            })
            .collect();

        let is_initial = |at: &usize| *at < world.scenario.offices && unchallenged.contains(at);
        // With impossible links, a member can be isolated, if all offices that could relay for it were removed.
        let is_in = |at: &usize| {
            group.contains(at) || group.iter().any(|member| world.admit_each_other(*member, *at))
        };
        match unchallenged.iter().find(|at| !is_in(at)) {
            Some(out) if group.iter().any(is_initial) => broken(format!(
                "office {out} was admitted and nobody removed it, but office {} has lost it",
                group[0]
            )),
            _ => Ok(()),
        }
    }

    /// Checks that the senior one stays if two initial admins remove each other concurrently, and no other entry tries to
    /// remove them. The senior one has the lower invitation, in the order of depth, time and hash.
    fn check_seniority(
        &self,
        world: &World,
        group: &[usize],
        log: &StoredLog<'_>,
    ) -> Result<(), Broken> {
        let removals: Vec<Removal> = (0..log.rows.len())
            .filter_map(|index| match log.statement(index) {
                Some(Statement::Remove(remove)) => {
                    Some(Removal { index, author: log.author(index), target: remove.office })
                }
                _ => None,
            })
            .collect();

        for removal in &removals {
            let pair = [removal.author, removal.target];
            let is_reverse = |other: &&Removal| [other.target, other.author] == pair;
            let Some(reverse) = removals.iter().find(is_reverse) else { continue };
            let Some(author_rank) = seniority(world, log, removal.author) else { continue };
            let Some(target_rank) = seniority(world, log, removal.target) else { continue };

            let has_no_third =
                removals.iter().filter(|other| pair.contains(&other.target)).count() == 2;
            let are_concurrent = !log.descends_from(removal.index, reverse.index)
                && !log.descends_from(reverse.index, removal.index);
            // Another office's removal is decided after its ancestors, which can move the junior admin's removal ahead.
            let is_reordered = removals.iter().any(|other| {
                let is_leaving = other.author == other.target;
                let knows_only_reverse = log.descends_from(other.index, reverse.index)
                    && !log.descends_from(other.index, removal.index);
                !is_leaving && !pair.contains(&other.author) && knows_only_reverse
            });
            let must_count =
                author_rank < target_rank && are_concurrent && has_no_third && !is_reordered;

            if must_count && !log.counts(removal.index) {
                let senior = world.index_by_key.get(&removal.author);
                let junior = world.index_by_key.get(&removal.target);
                return broken(format!(
                    "offices {senior:?} and {junior:?} removed each other, and to office {} the senior one, {senior:?}, is out",
                    group[0]
                ));
            }
        }
        Ok(())
    }

    /// Checks that each successful write of a remaining member counts.
    fn check_writes_count(
        &self,
        world: &World,
        group: &[usize],
        log: &StoredLog<'_>,
    ) -> Result<(), Broken> {
        let admissions = log.admissions();
        let removed: BTreeSet<OfficeId> = log.removals().into_iter().map(|(_, key)| key).collect();
        for (at, row) in log.rows.iter().enumerate() {
            let author = log.author(at);
            let is_in_group = world.index_by_key.get(&author).is_some_and(|at| group.contains(at));
            let was_reported_written = self.answered.contains(&row.number);
            let counts = match row.verdict {
                Verdict::Accepted => true,
                // The values that it cleared may be gone with their authors, and its content may be erased.
                Verdict::Rejected(Rejection::NoEffect | Rejection::Erased) => true,
                // `roles` checks these.
                Verdict::Rejected(Rejection::NotAllowed) => world.scenario.faults.edits_members(),
                _ => false,
            };
            // An office that was admitted again after its first sponsor's removal is a member from then on.
            let belongs = || {
                let mut all = admissions.get(&author).into_iter().flatten();
                !removed.contains(&author) && all.any(|admission| log.descends_from(at, *admission))
            };
            if is_in_group && was_reported_written && !counts && belongs() {
                return broken(format!(
                    "entry {:?} of office {:?} was answered for, and counts for nothing ({:?})",
                    row.hash,
                    world.index_by_key.get(&author),
                    row.verdict
                ));
            }
        }
        Ok(())
    }

    /// Checks that an admin remains, however the admins remove each other.
    pub(crate) fn check_admins(&self, at: usize, members: &[MemberView]) -> Result<(), Broken> {
        let is_admin = |member: &MemberView| member.roles.contains(&Role::Admin);
        if !members.is_empty() && !members.iter().any(is_admin) {
            return broken(format!("office {at} shows {} members and no admin", members.len()));
        }
        Ok(())
    }
}

/// An entry that tries to remove an office, whether it counts or not.
struct Removal {
    /// Its index in the log.
    index: usize,
    author: OfficeId,
    target: OfficeId,
}

/// An initial admin's rank. The lower one is the senior.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Seniority {
    Founder,
    /// With the time and hash of its invitation.
    Invited(i64, EntryHash),
}

/// `None` if the office is not one of the initial admins.
fn seniority(world: &World, log: &StoredLog<'_>, office: OfficeId) -> Option<Seniority> {
    let admission = log.admissions().get(&office)?.first().copied()?;
    let admit = match log.statement(admission) {
        Some(Statement::Admit(admit)) => admit,
        Some(Statement::Found(_)) => return Some(Seniority::Founder),
        _ => return None,
    };
    let invites_as_admin = |at: &usize| match log.statement(*at) {
        Some(Statement::Invite(invite)) => {
            invite.ticket == admit.ticket && invite.roles.contains(&Role::Admin)
        }
        _ => false,
    };
    let invite = &log.rows[(0..world.initial_entries).find(invites_as_admin)?];
    Some(Seniority::Invited(invite.entry.link.time, invite.hash))
}

/// The key replacements with any verdict, each with its index and the replaced key.
fn replacements(log: &StoredLog<'_>) -> impl Iterator<Item = (usize, OfficeId)> {
    (0..log.rows.len()).filter_map(|at| match log.statement(at) {
        Some(Statement::Replace(replace)) => Some((at, replace.office)),
        _ => None,
    })
}

/// Checks that an office never gets two keys from concurrent replacements. `won` are the replacements that count.
fn check_replacements(log: &StoredLog<'_>, won: &[(usize, OfficeId)]) -> Result<(), Broken> {
    for (later, office) in won {
        let keys = office_keys(log.rows, *office);
        let is_rival = |(earlier, key): &(usize, OfficeId)| {
            earlier < later && keys.contains(key) && !log.descends_from(*later, *earlier)
        };
        if won.iter().any(is_rival) {
            return broken(format!("two concurrent replacements of {office:?} are effective"));
        }
    }
    Ok(())
}
