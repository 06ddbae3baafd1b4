//! Who belongs to the network, as people say it: founding, inviting, admitting, removing, and going on under a new key.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::disk::{Memory, Pages, Table, Write};
use crate::error::{CommandError, Who, only};
use crate::handlers::levels::check_supported;
use crate::ids::{Incarnation, LogId, NAME_BYTES_MAX, NetworkId, OfficeId, is_name};
use crate::ledger::Ledger;
use crate::level::{Activate, Level};
use crate::log::entry::{About, Body, Entry, Link, RULES, Signer, first_prev};
use crate::log::graph::Graph;
use crate::log::graph::bodies::Said;
use crate::log::row::{Header, Verdict};
use crate::log::writer::INCARNATION;
use crate::membership::roster::{TicketFault, is_sound};
use crate::state::rows::{ChangeRow, LAST_NUMBER, NUMBERING, change_place};
use crate::statement::{Admit, Found, Invite, Remove, Role, Statement, Succeed};
use crate::views;

/// Founds a network at [`Level::BASE`]: gives its id, and the first rows for the founder's disk.
///
/// # Errors
/// [`CommandError::Invalid`] if the name can't name an office.
pub fn found(
    signer: &Signer,
    name: &str,
    nonce: [u8; 16],
    wall: i64,
) -> Result<(NetworkId, Vec<Write>), CommandError> {
    found_at_level(signer, name, nonce, wall, Level::BASE)
}

/// Like [`found`], but the network starts at this feature level.
///
/// # Errors
/// [`CommandError::Invalid`] for an invalid name or an unsupported level.
pub fn found_at_level(
    signer: &Signer,
    name: &str,
    nonce: [u8; 16],
    wall: i64,
    level: Level,
) -> Result<(NetworkId, Vec<Write>), CommandError> {
    check_name(name)?;
    check_supported(level, Level::NEWEST)?;
    let found = Found { name: name.into(), nonce };
    let mut first = [0; 8];
    first.copy_from_slice(&nonce[..8]);
    let log =
        LogId { author: signer.office(), incarnation: Incarnation(u64::from_be_bytes(first)) };
    let activation = (level > Level::BASE).then_some(Statement::Activate(Activate { level }));
    let mut graph = Graph::default();
    let mut pages = Pages::new(Arc::new(Memory::default()));
    let (mut prev, mut changes) = (first_prev(None), Vec::new());
    for (seq, statement) in (1..).zip([Statement::Found(found)].into_iter().chain(activation)) {
        let (kind, statement) = statement.encode();
        let body = Ok(Body { salt: nonce, person: "".into(), statement });
        let (parents, about, counter) = (Vec::new(), About::NOTHING, 0);
        let link = Link { rules: RULES, parents, time: wall, kind, about, counter, body };
        let entry = Entry { log, seq, prev, link };
        let hash = entry.hash();
        let signature = Some(signer.sign(&hash.0));
        let parents = graph.tips().collect();
        let at = graph.append(&Header::of(hash, &entry, Verdict::Accepted), parents);
        graph.say(at, &Said { signature, about, body: entry.link.body });
        pages.put(Table::Statements, &at.to_be_bytes(), Vec::new());
        // Who follows all changes hears of all entries.
        changes.push(ChangeRow { entry: Some(at), uids: Some(Vec::new()) });
        prev = hash;
    }
    let network = NetworkId(graph.node(0).hash.0);
    pages.put_as(Table::Meta, INCARNATION.as_bytes(), &log.incarnation);
    pages.put_as(Table::Changes, &change_place(1).0, &changes);
    pages.put_as(Table::Meta, LAST_NUMBER.as_bytes(), &(changes.len() as u64));
    let mut numbering = [0; 8];
    numbering.copy_from_slice(&nonce[8..]);
    pages.put_as(Table::Meta, NUMBERING.as_bytes(), &u64::from_be_bytes(numbering));
    Ok((network, [graph.save()?, pages.take()?].concat()))
}

/// Checks a name for an office.
///
/// # Errors
/// [`CommandError::Invalid`]
pub fn check_name(name: &str) -> Result<(), CommandError> {
    if is_name(name) {
        Ok(())
    } else {
        let problem =
            format!("an office's name is 1 to {NAME_BYTES_MAX} bytes without control characters");
        Err(CommandError::Invalid { path: "name".into(), problem })
    }
}

impl Ledger {
    pub(crate) fn invite(&mut self, time: i64, invite: Invite) -> Result<NetworkId, CommandError> {
        check_name(&invite.name)?;
        self.check_admin("invite")?;
        if !is_sound(&invite) {
            let problem = "roles are some of admin, approver, office, auditor; each once".into();
            return Err(CommandError::Invalid { path: "roles".into(), problem });
        }
        self.write(&Statement::Invite(invite), time)?;
        Ok(self.network)
    }

    pub(crate) fn admit(&mut self, time: i64, admit: Admit) -> Result<(), CommandError> {
        if self.roster().is_used_by(&admit.ticket, &admit.office)
            && self.roster().member(&admit.office).is_some()
            && admit.is_proved(&self.network, &*self.verifier)
        {
            return Ok(());
        }
        let tips: Vec<_> = self.graph.tips().collect();
        let context = self.context();
        match self.roster().check_admit(&context, &admit, &tips, time) {
            Ok(()) => {}
            // A member that lost its disk and kept its key: it is let in again, and nothing changes.
            Err(TicketFault::Member) => return Ok(()),
            Err(fault) => return Err(CommandError::Ticket(fault.as_str())),
        }
        self.write(&Statement::Admit(admit), time)?;
        Ok(())
    }

    pub(crate) fn remove(&mut self, time: i64, office: OfficeId) -> Result<(), CommandError> {
        let members = self.roster().members();
        let is_admin = |office: &OfficeId| {
            members.get(office).is_some_and(|member| member.roles.contains(&Role::Admin))
        };
        let own = self.office();
        if let Some(removed) = self.roster().removed().get(&office) {
            let how = views::was_removed(self, removed);
            return Err(CommandError::NotAllowed(format!("there is nothing to do: {how}")));
        }
        if !members.contains_key(&office) {
            return Err(CommandError::UnknownMember(office.to_string()));
        }
        if office != own && !is_admin(&own) && !self.roster().succeeds(&own, &office) {
            return Err(only(Who::Admins, "remove others"));
        }
        if office == own && is_admin(&own) {
            return Err(CommandError::NotAllowed(
                "an admin can't leave by itself, as nobody might be left who invites and removes; ask \
                 another admin, or invite one"
                    .into(),
            ));
        }
        let mut keys = BTreeSet::from([office]);
        // An office is removed with all its keys. Who got a new one removes the old one alone.
        if !self.roster().succeeds(&own, &office) {
            let tips: Vec<_> = self.graph.tips().collect();
            keys = self.roster().keys(&self.roster().origin(&self.graph, office, &tips));
            keys.retain(|key| *key != own && self.roster().member(key).is_some());
            keys.insert(office);
        }
        let may_remove = |key: &OfficeId| *key == own || self.roster().succeeds(&own, key);
        if !is_admin(&own) && !keys.iter().all(may_remove) {
            return Err(only(Who::Admins, "remove an office that has another key beside this one"));
        }
        for office in keys {
            self.write(&Statement::Remove(Remove { office }), time)?;
        }
        Ok(())
    }

    pub(crate) fn succeed(&mut self, time: i64, succeed: Succeed) -> Result<(), CommandError> {
        let own = self.office();
        let tips: Vec<_> = self.graph.tips().collect();
        if self.roster().has_successor(&self.graph, &own, &tips) {
            return Err(CommandError::Ticket(
                "this office has a new key already, which its node uses when it is started again",
            ));
        }
        let good = self.roster().known(&succeed.office).is_none()
            && succeed.is_proved(&self.network, &own, &*self.verifier);
        if !good {
            let problem = "the new key is known already, or did not sign".into();
            return Err(CommandError::Invalid { path: "office".into(), problem });
        }
        // A key that was left before is removed first: while it stands beside this one, no third has a place.
        for office in self.roster().old_keys(&own) {
            let remove = Statement::Remove(Remove { office });
            self.write(&remove, time)?;
        }
        self.write(&Statement::Succeed(succeed), time)?;
        Ok(())
    }
}
