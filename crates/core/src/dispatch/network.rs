//! Requests about member offices, their keys, and this node's status.

use fasti_base::actor::Actor;
use fasti_model::command::{
    AcceptIntroduction, ActivateLevel, AddressNames, CheckAdmission, EditMember, FormerAddresses,
    FormerMembers, Handled, Handler, Introduce, Links, Members, Offices, OwnKeys, ReplaceKey,
    SkipCatchUp, StatusWithoutConflicts, UnusedTickets,
};
use fasti_outbox::unconfirmed;
use fasti_query::views;
use fasti_replication::statement::{Admit, Invite, Remove, Succeed};
use fasti_write::handlers::network::{levels, members};

use super::Dispatcher;
use crate::{introductions, topology};

impl Handler<Invite> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Invite) -> Handled<Invite> {
        members::invite(&mut self.transaction(actor), request)
    }
}

impl Handler<UnusedTickets> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: UnusedTickets) -> Handled<UnusedTickets> {
        Ok(views::unused_tickets(self.log, self.now.wall))
    }
}

impl Handler<Admit> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Admit) -> Handled<Admit> {
        members::admit(&mut self.transaction(actor), request)
    }
}

impl Handler<CheckAdmission> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: CheckAdmission) -> Handled<CheckAdmission> {
        self.check_admission()
    }
}

impl Handler<Remove> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Remove) -> Handled<Remove> {
        members::remove(&mut self.transaction(actor), request.office)
    }
}

impl Handler<EditMember> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditMember) -> Handled<EditMember> {
        members::edit(&mut self.transaction(actor), request)
    }
}

impl Handler<ActivateLevel> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ActivateLevel) -> Handled<ActivateLevel> {
        let gossip = self.gossip;
        levels::activate(&mut self.transaction(actor), gossip, request)
    }
}

impl Handler<Succeed> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Succeed) -> Handled<Succeed> {
        members::rotate_key(&mut self.transaction(actor), request)
    }
}

impl Handler<ReplaceKey> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ReplaceKey) -> Handled<ReplaceKey> {
        members::replace_key(&mut self.transaction(actor), request)
    }
}

impl Handler<OwnKeys> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: OwnKeys) -> Handled<OwnKeys> {
        Ok(self.log.roster().keys(&self.log.origin()))
    }
}

impl Handler<Introduce> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: Introduce) -> Handled<Introduce> {
        introductions::message(self.log, &query.peer, None)
    }
}

impl Handler<AcceptIntroduction> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: AcceptIntroduction) -> Handled<AcceptIntroduction> {
        self.introductions.accept(self.log, self.gossip, request, self.now.wall)
    }
}

impl Handler<Offices> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: Offices) -> Handled<Offices> {
        Ok(views::offices::all(self.log))
    }
}

impl Handler<Members> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: Members) -> Handled<Members> {
        Ok(views::members(self.log, self.gossip, actor, self.now.wall))
    }
}

impl Handler<FormerMembers> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: FormerMembers) -> Handled<FormerMembers> {
        Ok(views::former_members(self.log))
    }
}

impl Handler<FormerAddresses> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: FormerAddresses) -> Handled<FormerAddresses> {
        Ok(topology::former_addresses(self.log, self.gossip, self.pages))
    }
}

impl Handler<AddressNames> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: AddressNames) -> Handled<AddressNames> {
        let roster = self.log.roster();
        let keys = roster.members().keys().chain(roster.removed().keys());
        Ok(keys.map(|key| (*key, self.log.address_name_of(key))).collect())
    }
}

impl Handler<Links> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: Links) -> Handled<Links> {
        Ok(views::links(self.log, self.gossip))
    }
}

impl Handler<StatusWithoutConflicts> for Dispatcher<'_> {
    fn handle(
        &mut self,
        actor: &Actor,
        _: StatusWithoutConflicts,
    ) -> Handled<StatusWithoutConflicts> {
        let deliveries = unconfirmed::count(self.outbox);
        let retention = self.upkeep.retention_status(self.state());
        let local = (deliveries, retention);
        let mut status = views::status(self.state(), self.gossip, actor, self.now.wall, local);
        status.disputes = self.introductions.disputes.view(self.log, self.gossip, self.now.wall);
        if status.name.is_empty() {
            status.name = self.configured_name.to_owned();
        }
        Ok(status)
    }
}

impl Handler<SkipCatchUp> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: SkipCatchUp) -> Handled<SkipCatchUp> {
        self.end_catch_up();
        Ok(())
    }
}
