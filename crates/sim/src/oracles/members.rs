//! Who belongs to the network and what counts of those who don't, as docs/protocol.md has it, found from the
//! entries on an office's disk without the core's help (apart from the order in which removals are decided):
//! the oracles of removals (invariant 7). Leaves what all must hold, members or not, to the others.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_core::event::Leaf;
use fasti_core::row::{Rejection, Verdict};
use fasti_core::statement::{Role, Statement};
use fasti_core::{EntryHash, OfficeId};

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::disk::{Kept, Shelf};
use crate::world::lies::MARK;

/// What lies on a disk.
#[derive(Clone, Copy)]
struct Held<'a> {
    rows: &'a [Rc<Kept>],
    shelf: &'a Shelf,
}

impl Held<'_> {
    fn author(&self, at: usize) -> OfficeId {
        self.rows[at].entry.log.author
    }

    fn said(&self, at: usize) -> Option<&Statement> {
        self.rows[at].said.as_ref().as_ref()
    }

    fn counts(&self, at: usize) -> bool {
        self.rows[at].verdict == Verdict::Accepted
    }

    fn lies_over(&self, at: usize, old: usize) -> bool {
        self.shelf.under(self.rows[at].number).has(self.rows[old].number)
    }

    /// What is said by entries that count, and where.
    fn counting(&self) -> impl Iterator<Item = (usize, &Statement)> {
        let counting = (0..self.rows.len()).filter(|at| self.counts(*at));
        counting.filter_map(|at| Some((at, self.said(at)?)))
    }

    /// Removals that count: where, and of whom.
    fn removals(&self) -> Vec<(usize, OfficeId)> {
        let removal = |(at, said): (usize, &Statement)| match said {
            Statement::Remove(remove) => Some((at, remove.office)),
            _ => None,
        };
        let mut removals: Vec<_> = self.counting().filter_map(removal).collect();
        // A replacement revokes every key of the office that does not descend from it, unless that is revoked already.
        for (at, said) in self.counting() {
            let Statement::Replace(replace) = said else { continue };
            let keys = office_keys(self.rows, replace.office);
            for (key, admissions) in self.admissions() {
                let is_later = admissions
                    .iter()
                    .any(|admission| *admission == at || self.lies_over(*admission, at));
                let is_revoked = removals.iter().any(|(removal, removed)| {
                    *removed == key
                        && (self.lies_over(at, *removal) || keys.contains(&self.author(*removal)))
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
        let all = (0..self.rows.len()).filter_map(|at| match self.said(at) {
            Some(Statement::Replace(replace)) => Some((at, replace.office)),
            _ => None,
        });
        let (won, lost): (Vec<_>, Vec<_>) = all.partition(|(at, _)| self.counts(*at));
        for (later, office) in &won {
            let keys = office_keys(self.rows, *office);
            if won
                .iter()
                .any(|(at, key)| at < later && keys.contains(key) && !self.lies_over(*later, *at))
            {
                broken(format!("two concurrent replacements of {office:?} are effective"))?;
            }
        }
        Ok((won.len() as u64, lost.len() as u64))
    }

    /// Where each office was admitted, by what counts.
    fn admissions(&self) -> BTreeMap<OfficeId, Vec<usize>> {
        let mut found: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, said) in self.counting() {
            let office = match said {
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

    /// What removals cut off: what its author wrote and none of those knew who removed it. Whom it let in stays, unless it
    /// knew then that it had been removed.
    fn cut(&self) -> BTreeSet<usize> {
        let mut removals: BTreeMap<OfficeId, Vec<usize>> = BTreeMap::new();
        for (at, office) in self.removals() {
            removals.entry(office).or_default().push(at);
        }
        let is_cut = |at: &usize| {
            let Some(removals) = removals.get(&self.author(*at)) else { return false };
            if matches!(self.said(*at), Some(Statement::Activate(_))) {
                return false;
            }
            let stays = matches!(self.said(*at), Some(Statement::Admit(_)))
                && !removals.iter().any(|removal| self.lies_over(*at, *removal));
            !stays && !removals.iter().any(|removal| self.lies_over(*removal, *at))
        };
        (0..self.rows.len()).filter(is_cut).collect()
    }

    /// What was said of events before somebody erased them, or without knowing of that.
    fn erased(&self) -> BTreeSet<usize> {
        let mut erased = BTreeSet::new();
        for (over, said) in self.counting() {
            let Statement::Erase(erase) = said else { continue };
            erased.extend((0..self.rows.len()).filter(|at| {
                self.rows[*at].is_of_event()
                    && erase.events.contains(&self.rows[*at].entry.link.about)
                    && !self.lies_over(*at, over)
            }));
        }
        erased
    }

    /// The marks in an entry's edits.
    fn marks(&self, at: usize) -> impl Iterator<Item = u64> {
        let fields = match self.said(at) {
            Some(Statement::Edit(edit)) => &edit.fields[..],
            _ => &[],
        };
        fields.iter().flat_map(|(_, leaf)| match leaf {
            Some(Leaf::Text(text)) => marks(text),
            _ => Vec::new(),
        })
    }
}

/// Whom anybody wished to remove, rightly or not.
pub(crate) fn named(rows: &[Rc<Kept>]) -> impl Iterator<Item = OfficeId> {
    rows.iter().flat_map(move |row| match &*row.said {
        Some(Statement::Remove(remove)) => BTreeSet::from([remove.office]),
        Some(Statement::Replace(replace)) => {
            &office_keys(rows, replace.office) - &BTreeSet::from([replace.request.key])
        }
        _ => BTreeSet::new(),
    })
}

/// The keys that rotations and replacements with any verdict connect to this one.
fn office_keys(rows: &[Rc<Kept>], key: OfficeId) -> BTreeSet<OfficeId> {
    let mut first_keys = BTreeMap::new();
    for row in rows {
        let (old, new) = match &*row.said {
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
    /// What an office shows, when it holds so many entries, is what may be seen by these (invariant 7): nothing that a
    /// removal cuts off, nor what can't be numbered as it is, and all the rest.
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
        let held = Held { rows: &rows[..rows.len().min(entries as usize)], shelf: &world.shelf };
        let cut = held.cut();
        let misnumbered = |place: usize| world.shelf.misnumbered.has(held.rows[place].number);
        // It is found when events are merged anew.
        let owes_refolds = world.offices[at].disk.owes_refolds();
        let erased = held.erased();
        for (place, row) in held.rows.iter().enumerate() {
            let wrong = match row.verdict {
                // Of removals it is decided one after the other: what counted first goes on counting.
                _ if matches!(
                    held.said(place),
                    Some(Statement::Remove(_) | Statement::Replace(_))
                ) =>
                {
                    None
                }
                _ if matches!(held.said(place), Some(Statement::Amend(amend)) if !amend.revoke.is_empty()) => {
                    None
                }
                Verdict::Accepted if misnumbered(place) => Some("count, which has a wrong number"),
                Verdict::Accepted if cut.contains(&place) => {
                    Some("count, which a removal cuts off")
                }
                Verdict::Rejected(Rejection::Removed) if !cut.contains(&place) => {
                    Some("not count, which no removal cuts off")
                }
                Verdict::Rejected(Rejection::Malformed | Rejection::Misnumbered)
                    if !misnumbered(place) && row.said.is_some() =>
                {
                    Some("not count, which is well-formed")
                }
                _ if owes_refolds => None,
                Verdict::Accepted if erased.contains(&place) => Some("count, which was erased"),
                // Whoever lacks what it says has yet to hear who erased it.
                Verdict::Rejected(Rejection::Erased)
                    if !erased.contains(&place) && world.offices[at].disk.has_body(place) =>
                {
                    Some("not count, which nobody erased")
                }
                _ => None,
            };
            if let Some(wrong) = wrong {
                let (hash, author) = (row.hash, world.places.get(&held.author(place)));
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

    /// At the end, who was removed is out, who was not is in, and what an honest office answered for counts unless
    /// it was removed, or its admission was cut off.
    pub(crate) fn check_members(&mut self, world: &mut World) -> Result<(), Broken> {
        if !world.scenario.faults.removes() {
            return Ok(());
        }
        for circle in world.circles() {
            let held = Held { rows: &world.offices[circle[0]].disk.rows, shelf: &world.shelf };
            self.check_removals(world, &circle, &held)?;
            // With demotions, `roles` checks seniority.
            if !world.scenario.faults.edits_members()
                && world.scenario.faults.replace_every_seconds == 0
            {
                self.check_seniority(world, &circle, &held)?;
            }
            self.check_the_rest(world, &circle, &held)?;
            self.check_answered(world, &circle, &held)?;
            let (won, lost) = held.check_replacements()?;
            world.stats.replaced = world.stats.replaced.max(won);
            world.stats.replacements_lost = world.stats.replacements_lost.max(lost);
            let cut = held.cut();
            let stayed = (0..held.rows.len()).filter(|at| {
                !cut.contains(at) && held.marks(*at).next().is_some() && held.counts(*at)
            });
            let (cut, stayed) = (cut.len() as u64, stayed.count() as u64);
            world.stats.cut = world.stats.cut.max(cut);
            world.stats.stayed = world.stats.stayed.max(stayed);
        }
        Ok(())
    }

    /// Who was removed is let in by nobody. The order of removals is the core's to find; but one that nobody could
    /// contest counts: that of an admin from the start whom nobody wished to remove.
    fn check_removals(
        &self,
        world: &World,
        circle: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let removals = held.removals();
        let admits =
            |gone: &OfficeId| circle.iter().find(|it| world.offices[**it].admits.contains(gone));
        if let Some((who, gone)) = removals.iter().find_map(|(_, gone)| Some((admits(gone)?, gone)))
        {
            let gone = world.places.get(gone);
            return broken(format!("office {who} still admits office {gone:?}, which was removed"));
        }
        let named: BTreeSet<OfficeId> = named(held.rows).collect();
        let admissions = held.admissions();
        let from_the_start = |it: &OfficeId| {
            admissions.get(it).is_some_and(|it| it.iter().any(|it| *it < world.base))
        };
        for at in 0..held.rows.len() {
            let Some(Statement::Remove(remove)) = held.said(at) else { continue };
            let author = held.author(at);
            let rejected = held.rows[at].verdict == Verdict::Rejected(Rejection::Removed);
            if rejected && !named.contains(&author) && from_the_start(&author) {
                let (by, whom) = (world.places.get(&author), world.places.get(&remove.office));
                return broken(format!(
                    "office {by:?}, whom nobody removed, removed {whom:?}, and that doesn't count"
                ));
            }
        }
        Ok(())
    }

    /// Whoever was admitted, and nobody wished to remove, is in. (It is not always heard of: nobody is told by who
    /// leaves while it is alone, nor who is removed while it can't be reached.) That is seen from where those from
    /// the start are: the newcomers of somebody who was removed may know nobody else.
    fn check_the_rest(
        &self,
        world: &World,
        circle: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let honest = (0..world.offices.len()).filter(|at| world.is_honest(*at));
        let named: BTreeSet<OfficeId> =
            honest.flat_map(|at| named(&world.offices[at].disk.rows)).collect();
        let admissions = held.admissions();
        let whole: Vec<usize> = (0..world.offices.len())
            .filter(|at| {
                let office = &world.offices[*at];
                let id = office.id;
                world.is_honest(*at)
                    && office.is_in_use()
                    && admissions.contains_key(&id)
                    && !named.contains(&id)
            })
            .collect();
        let from_the_start = |at: &usize| *at < world.scenario.offices && whole.contains(at);
        // Where links are missing, it may be in and yet hear of nothing: if all who could pass it on are out.
        let is_in = |at: &usize| {
            circle.contains(at) || circle.iter().any(|it| world.admit_each_other(*it, *at))
        };
        match whole.iter().find(|at| !is_in(at)) {
            Some(out) if circle.iter().any(from_the_start) => broken(format!(
                "office {out} was admitted and nobody removed it, but office {} has lost it",
                circle[0]
            )),
            _ => Ok(()),
        }
    }

    /// Of two admins from the start who removed each other without knowing, and whom nobody else wished to
    /// remove, the senior one stays: the one whose invitation is the lower in the order of depth, time and hash.
    fn check_seniority(
        &self,
        world: &World,
        circle: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let removes: Vec<(usize, OfficeId, OfficeId)> = (0..held.rows.len())
            .filter_map(|at| match held.said(at) {
                Some(Statement::Remove(remove)) => Some((at, held.author(at), remove.office)),
                _ => None,
            })
            .collect();
        let rank = |office: OfficeId| {
            let admission = held.admissions().get(&office)?.first().copied()?;
            let admit = match held.said(admission) {
                Some(Statement::Admit(admit)) => admit,
                Some(Statement::Found(_)) => return Some((0, 0, EntryHash([0; 32]))),
                _ => return None,
            };
            let mut invites = (0..world.base).filter(|at| {
                matches!(held.said(*at),
                    Some(Statement::Invite(it)) if it.ticket == admit.ticket && it.roles.contains(&Role::Admin))
            });
            let invite = &held.rows[invites.next()?];
            Some((1, invite.entry.link.time, invite.hash))
        };
        for (first, a, b) in &removes {
            let Some((second, ..)) = removes.iter().find(|it| (it.1, it.2) == (*b, *a)) else {
                continue;
            };
            let alone = removes.iter().filter(|it| [*a, *b].contains(&it.2)).count() == 2;
            let apart = !held.lies_over(*first, *second) && !held.lies_over(*second, *first);
            // Another removal counts after those under it, and brings the junior one's forward with it.
            let alone = alone
                && !removes.iter().any(|(at, by, whom)| {
                    let theirs = [a, b].contains(&by);
                    let forward = held.lies_over(*at, *second) && !held.lies_over(*at, *first);
                    by != whom && !theirs && forward
                });
            let (Some(of_a), Some(of_b)) = (rank(*a), rank(*b)) else { continue };
            if alone && apart && of_a < of_b && !held.counts(*first) {
                let (a, b) = (world.places.get(a), world.places.get(b));
                return broken(format!(
                    "offices {a:?} and {b:?} removed each other, and to office {} the senior one, {a:?}, is out",
                    circle[0]
                ));
            }
        }
        Ok(())
    }

    fn check_answered(
        &self,
        world: &World,
        circle: &[usize],
        held: &Held<'_>,
    ) -> Result<(), Broken> {
        let admissions = held.admissions();
        let removed: BTreeSet<OfficeId> = held.removals().into_iter().map(|it| it.1).collect();
        for (at, row) in held.rows.iter().enumerate() {
            let author = held.author(at);
            let honest = world.places.get(&author).is_some_and(|it| circle.contains(it));
            let answered = self.answered.contains(&row.number);
            // What it meant to clear may be gone with those who wrote it; and what it said may be erased.
            let counts = [
                Verdict::Accepted,
                Verdict::Rejected(Rejection::NoEffect),
                Verdict::Rejected(Rejection::Erased),
            ]
            .contains(&row.verdict)
            // `roles` checks these.
            || world.scenario.faults.edits_members() && row.verdict == Verdict::Rejected(Rejection::NotAllowed);
            // One that was admitted again, as its first sponsor was removed, belongs from then on.
            let belongs = || {
                let mut all = admissions.get(&author).into_iter().flatten();
                !removed.contains(&author) && all.any(|it| held.lies_over(at, *it))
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

    /// However they remove each other, an admin is left.
    pub(crate) fn check_admins(
        &self,
        at: usize,
        members: &[fasti_core::command::MemberView],
    ) -> Result<(), Broken> {
        let is_admin = |it: &fasti_core::command::MemberView| it.roles.contains(&Role::Admin);
        if !members.is_empty() && !members.iter().any(is_admin) {
            return broken(format!("office {at} shows {} members and no admin", members.len()));
        }
        Ok(())
    }
}
