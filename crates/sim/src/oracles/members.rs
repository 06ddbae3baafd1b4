//! Checks removals (invariant 7). It computes the members and the effective entries from an office's disk, as
//! docs/protocol.md specifies them. It trusts the core only for the order in which removals are decided.
//!
//! An entry *counts* if the office accepts it. A removal *cuts off* the removed office's entries that it does not descend
//! from. A *mark* is the number in a title that a malicious member has forged.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_core::event::Leaf;
use fasti_core::row::{Rejection, Verdict};
use fasti_core::statement::{Role, Statement};
use fasti_core::{EntryHash, OfficeId};

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::{EntryIndex, StoredEntry};
use crate::world::lies::MARK;

/// An office's log. Its methods identify entries by their indexes in `rows`.
#[derive(Clone, Copy)]
struct Held<'a> {
    rows: &'a [Rc<StoredEntry>],
    entry_index: &'a EntryIndex,
}

impl Held<'_> {
    fn author(&self, at: usize) -> OfficeId {
        self.rows[at].entry.log.author
    }

    fn statement(&self, at: usize) -> Option<&Statement> {
        self.rows[at].statement.as_ref().as_ref()
    }

    fn counts(&self, at: usize) -> bool {
        self.rows[at].verdict == Verdict::Accepted
    }

    fn descends_from(&self, at: usize, old: usize) -> bool {
        self.entry_index.ancestors(self.rows[at].number).has(self.rows[old].number)
    }

    /// The statements of the entries that count, with their indexes.
    fn counting(&self) -> impl Iterator<Item = (usize, &Statement)> {
        let counting = (0..self.rows.len()).filter(|at| self.counts(*at));
        counting.filter_map(|at| Some((at, self.statement(at)?)))
    }

    /// The removals that count, each with its index and the removed key.
    fn removals(&self) -> Vec<(usize, OfficeId)> {
        let removal = |(at, statement): (usize, &Statement)| match statement {
            Statement::Remove(remove) => Some((at, remove.office)),
            _ => None,
        };
        let mut removals: Vec<_> = self.counting().filter_map(removal).collect();
        // A replacement revokes every key of the office that does not descend from it, unless that is revoked already.
        for (at, statement) in self.counting() {
            let Statement::Replace(replace) = statement else { continue };
            let keys = office_keys(self.rows, replace.office);
            for (key, admissions) in self.admissions() {
                let is_later = admissions
                    .iter()
                    .any(|admission| *admission == at || self.descends_from(*admission, at));
                let is_revoked = removals.iter().any(|(removal, removed)| {
                    let applies = || {
                        self.descends_from(at, *removal) || keys.contains(&self.author(*removal))
                    };
                    *removed == key && applies()
                });
                if keys.contains(&key) && !is_later && !is_revoked {
                    removals.push((at, key));
                }
            }
        }
        removals
    }

    /// Checks that an office never gets two keys from concurrent replacements. Returns how many won and how many lost.
    fn check_replacements(&self) -> Result<(u64, u64), Broken> {
        let all = (0..self.rows.len()).filter_map(|at| match self.statement(at) {
            Some(Statement::Replace(replace)) => Some((at, replace.office)),
            _ => None,
        });
        let (won, lost): (Vec<_>, Vec<_>) = all.partition(|(at, _)| self.counts(*at));
        for (later, office) in &won {
            let keys = office_keys(self.rows, *office);
            if won.iter().any(|(at, key)| {
                at < later && keys.contains(key) && !self.descends_from(*later, *at)
            }) {
                broken(format!("two concurrent replacements of {office:?} are effective"))?;
            }
        }
        Ok((won.len() as u64, lost.len() as u64))
    }

    /// The entries that count and admit each key.
    fn admissions(&self) -> BTreeMap<OfficeId, Vec<usize>> {
        let mut found: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, statement) in self.counting() {
            let office = match statement {
                Statement::Admit(admit) => admit.office,
                Statement::Succeed(succeed) => succeed.office,
                Statement::Replace(replace) => replace.request.key,
                Statement::Found(_) => self.author(at),
                _ => continue,
            };
            found.entry(office).or_default().push(at);
        }
        found
    }

    /// The entries that are cut off: those of a removed office that none of its removals descends from. Its activations
    /// stay. So do its admissions, unless it already knew of its removal.
    fn cut(&self) -> BTreeSet<usize> {
        let mut removals: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, office) in self.removals() {
            removals.entry(office).or_default().push(at);
        }
        let is_cut = |at: &usize| {
            let Some(removals) = removals.get(&self.author(*at)) else { return false };
            if matches!(self.statement(*at), Some(Statement::Activate(_))) {
                return false;
            }
            let stays = matches!(self.statement(*at), Some(Statement::Admit(_)))
                && !removals.iter().any(|removal| self.descends_from(*at, *removal));
            !stays && !removals.iter().any(|removal| self.descends_from(*removal, *at))
        };
        (0..self.rows.len()).filter(is_cut).collect()
    }

    /// The entries about erased events that do not descend from the erasure.
    fn erased(&self) -> BTreeSet<usize> {
        let mut erased = BTreeSet::new();
        for (erasure, statement) in self.counting() {
            let Statement::Erase(erase) = statement else { continue };
            erased.extend((0..self.rows.len()).filter(|at| {
                self.rows[*at].is_of_event()
                    && erase.events.contains(&self.rows[*at].entry.link.about)
                    && !self.descends_from(*at, erasure)
            }));
        }
        erased
    }

    /// The marks in an entry's edits.
    fn marks(&self, at: usize) -> impl Iterator<Item = u64> {
        let fields = match self.statement(at) {
            Some(Statement::Edit(edit)) => &edit.fields[..],
            _ => &[],
        };
        fields.iter().flat_map(|(_, leaf)| match leaf {
            Some(Leaf::Text(text)) => marks(text),
            _ => Vec::new(),
        })
    }
}

/// The keys that any entry tries to remove or replace, whether it counts or not.
pub(crate) fn named(rows: &[Rc<StoredEntry>]) -> impl Iterator<Item = OfficeId> {
    rows.iter().flat_map(move |row| match &*row.statement {
        Some(Statement::Remove(remove)) => BTreeSet::from([remove.office]),
        Some(Statement::Replace(replace)) => {
            &office_keys(rows, replace.office) - &BTreeSet::from([replace.request.key])
        }
        _ => BTreeSet::new(),
    })
}

/// The keys that rotations and replacements with any verdict connect to this one.
fn office_keys(rows: &[Rc<StoredEntry>], key: OfficeId) -> BTreeSet<OfficeId> {
    let mut first_keys = BTreeMap::new();
    for row in rows {
        let (old, new) = match &*row.statement {
            Some(Statement::Succeed(succeed)) => (row.entry.log.author, succeed.office),
            Some(Statement::Replace(replace)) => (replace.office, replace.request.key),
            _ => continue,
        };
        let first = *first_keys.entry(old).or_insert(old);
        first_keys.insert(new, first);
    }
    let first = *first_keys.entry(key).or_insert(key);
    first_keys.into_iter().filter(|(_, other)| *other == first).map(|(key, _)| key).collect()
}

fn broken(detail: String) -> Result<(), Broken> {
    Err(Broken::new(Invariant::RemovedCountsForNothing, detail))
}

/// The numbers of the marks in a text.
fn marks(text: &str) -> Vec<u64> {
    let number = |rest: &str| rest.split_once('.')?.0.parse().ok();
    text.split(MARK).skip(1).filter_map(number).collect()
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
        let held = Held {
            rows: &rows[..rows.len().min(entries as usize)],
            entry_index: &world.entry_index,
        };
        let cut = held.cut();
        let misnumbered = |place: usize| world.entry_index.misnumbered.has(held.rows[place].number);
        // An erasure's verdicts are set when its events are merged again.
        let has_pending_merges = world.offices[at].disk.has_pending_merges();
        let erased = held.erased();
        for (place, row) in held.rows.iter().enumerate() {
            // Removals and demotions are decided in order, and an earlier one keeps counting.
            let is_decided_in_order = match held.statement(place) {
                Some(Statement::Remove(_) | Statement::Replace(_)) => true,
                Some(Statement::Amend(amend)) => !amend.revoke.is_empty(),
                _ => false,
            };
            if is_decided_in_order {
                continue;
            }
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
                let author = world.places.get(&held.author(place));
                return broken(format!(
                    "office {at} lets entry {hash:?} of office {author:?} {wrong}"
                ));
            }
        }
        let may_show: BTreeSet<u64> = (0..held.rows.len())
            .filter(|at| !cut.contains(at) && !misnumbered(*at) && !erased.contains(at))
            .flat_map(|at| held.marks(at))
            .collect();
        match marks(shown).into_iter().find(|mark| !may_show.contains(mark)) {
            Some(mark) => broken(format!("office {at} shows {MARK}{mark}, which doesn't count")),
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
            let held =
                Held { rows: &world.offices[group[0]].disk.rows, entry_index: &world.entry_index };
            self.check_removals(world, &group, &held)?;
            // With demotions, `roles` checks seniority.
            if !world.scenario.faults.edits_members()
                && world.scenario.faults.replace_every_seconds == 0
            {
                self.check_seniority(world, &group, &held)?;
            }
            self.check_the_rest(world, &group, &held)?;
            self.check_answered(world, &group, &held)?;
            let (won, lost) = held.check_replacements()?;
            world.stats.replaced = world.stats.replaced.max(won);
            world.stats.replacements_lost = world.stats.replacements_lost.max(lost);
            let cut = held.cut();
            let stayed = (0..held.rows.len()).filter(|at| {
                !cut.contains(at) && held.marks(*at).next().is_some() && held.counts(*at)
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
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let removals = held.removals();
        let admits = |removed: &OfficeId| {
            group.iter().find(|at| world.offices[**at].admits.contains(removed))
        };
        if let Some((who, removed)) =
            removals.iter().find_map(|(_, removed)| Some((admits(removed)?, removed)))
        {
            let removed = world.places.get(removed);
            return broken(format!(
                "office {who} still admits office {removed:?}, which was removed"
            ));
        }
        let named: BTreeSet<OfficeId> = named(held.rows).collect();
        let admissions = held.admissions();
        let from_the_start = |office: &OfficeId| {
            admissions.get(office).is_some_and(|all| all.iter().any(|at| *at < world.base))
        };
        for at in 0..held.rows.len() {
            let Some(Statement::Remove(remove)) = held.statement(at) else { continue };
            let author = held.author(at);
            let rejected = held.rows[at].verdict == Verdict::Rejected(Rejection::Removed);
            if rejected && !named.contains(&author) && from_the_start(&author) {
                let by = world.places.get(&author);
                let whom = world.places.get(&remove.office);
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
    fn check_the_rest(
        &self,
        world: &World,
        group: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let honest = (0..world.offices.len()).filter(|at| world.is_honest(*at));
        let named: BTreeSet<OfficeId> =
            honest.flat_map(|at| named(&world.offices[at].disk.rows)).collect();
        let admissions = held.admissions();
        let unchallenged: Vec<usize> = (0..world.offices.len())
            .filter(|at| {
                let office = &world.offices[*at];
                let id = office.id;
                world.is_honest(*at)
                    && office.is_in_use()
                    && admissions.contains_key(&id)
                    && !named.contains(&id)
            })
            .collect();
        let from_the_start = |at: &usize| *at < world.scenario.offices && unchallenged.contains(at);
        // With impossible links, a member can be isolated, if all offices that could relay for it were removed.
        let is_in = |at: &usize| {
            group.contains(at) || group.iter().any(|member| world.admit_each_other(*member, *at))
        };
        match unchallenged.iter().find(|at| !is_in(at)) {
            Some(out) if group.iter().any(from_the_start) => broken(format!(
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
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let removes: Vec<(usize, OfficeId, OfficeId)> = (0..held.rows.len())
            .filter_map(|at| match held.statement(at) {
                Some(Statement::Remove(remove)) => Some((at, held.author(at), remove.office)),
                _ => None,
            })
            .collect();
        let rank = |office: OfficeId| {
            let admission = held.admissions().get(&office)?.first().copied()?;
            let admit = match held.statement(admission) {
                Some(Statement::Admit(admit)) => admit,
                Some(Statement::Found(_)) => return Some((0, 0, EntryHash([0; 32]))),
                _ => return None,
            };
            let mut invites = (0..world.base).filter(|at| {
                matches!(held.statement(*at),
                    Some(Statement::Invite(invite)) if invite.ticket == admit.ticket && invite.roles.contains(&Role::Admin))
            });
            let invite = &held.rows[invites.next()?];
            Some((1, invite.entry.link.time, invite.hash))
        };
        for (first, a, b) in &removes {
            let reverse = removes.iter().find(|(_, by, whom)| by == b && whom == a);
            let Some((second, ..)) = reverse else { continue };
            let has_no_third =
                removes.iter().filter(|(.., whom)| whom == a || whom == b).count() == 2;
            let are_concurrent =
                !held.descends_from(*first, *second) && !held.descends_from(*second, *first);
            // Another office's removal is decided after its ancestors, which can move the junior admin's removal ahead.
            let is_reordered = removes.iter().any(|(at, by, whom)| {
                let is_theirs = [a, b].contains(&by);
                let knows_only_second =
                    held.descends_from(*at, *second) && !held.descends_from(*at, *first);
                by != whom && !is_theirs && knows_only_second
            });
            let (Some(of_a), Some(of_b)) = (rank(*a), rank(*b)) else { continue };
            if has_no_third
                && !is_reordered
                && are_concurrent
                && of_a < of_b
                && !held.counts(*first)
            {
                let (a, b) = (world.places.get(a), world.places.get(b));
                return broken(format!(
                    "offices {a:?} and {b:?} removed each other, and to office {} the senior one, {a:?}, is out",
                    group[0]
                ));
            }
        }
        Ok(())
    }

    /// Checks that each successful write of a remaining member counts.
    fn check_answered(
        &self,
        world: &World,
        group: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let admissions = held.admissions();
        let removed: BTreeSet<OfficeId> = held.removals().into_iter().map(|(_, key)| key).collect();
        for (at, row) in held.rows.iter().enumerate() {
            let author = held.author(at);
            let honest = world.places.get(&author).is_some_and(|at| group.contains(at));
            let answered = self.answered.contains(&row.number);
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
                !removed.contains(&author)
                    && all.any(|admission| held.descends_from(at, *admission))
            };
            if honest && answered && !counts && belongs() {
                return broken(format!(
                    "entry {:?} of office {:?} was answered for, and counts for nothing ({:?})",
                    row.hash,
                    world.places.get(&author),
                    row.verdict
                ));
            }
        }
        Ok(())
    }

    /// Checks that an admin remains, however the admins remove each other.
    pub(crate) fn check_admins(
        &self,
        at: usize,
        members: &[fasti_core::command::MemberView],
    ) -> Result<(), Broken> {
        let is_admin =
            |member: &fasti_core::command::MemberView| member.roles.contains(&Role::Admin);
        if !members.is_empty() && !members.iter().any(is_admin) {
            return broken(format!("office {at} shows {} members and no admin", members.len()));
        }
        Ok(())
    }
}
