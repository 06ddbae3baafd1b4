//! Requests about users, their addresses and their access.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_model::access::{CheckAccess, SetAccess};
use fasti_model::command::{
    HandOver, Handled, Handler, RemoteUsers, SetAccounts, SetPrivateVisibility, UserAddresses,
};
use fasti_write::handlers::meetings::hand_over;

use super::Dispatcher;

impl Handler<SetAccounts> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SetAccounts) -> Handled<SetAccounts> {
        let all = request.current.iter().chain(&request.removed);
        if self.calendars.people_mut().set_accounts(all) {
            self.calendars.cleanup_mut().note_destroyed();
        }
        self.calendars.directory_mut().set_accounts(request.current);
        Ok(())
    }
}

impl Handler<UserAddresses> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: UserAddresses) -> Handled<UserAddresses> {
        let directory = self.calendars.directory();
        Ok(query.addresses.iter().map(|address| directory.addresses_of(address).to_vec()).collect())
    }
}

impl Handler<RemoteUsers> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: RemoteUsers) -> Handled<RemoteUsers> {
        Ok(self.calendars.directory().remote_users().into_iter().cloned().collect())
    }
}

impl Handler<HandOver> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: HandOver) -> Handled<HandOver> {
        hand_over::hand_over(&mut self.transaction(actor), &request)
    }
}

impl Handler<SetAccess> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SetAccess) -> Handled<SetAccess> {
        self.outbox.set_token_expiries(request.token_expiries.clone());
        self.revocations.set_access(self.pages, request, self.recovery.is_catching_up(), self.now);
        Ok(())
    }
}

impl Handler<CheckAccess> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: CheckAccess) -> Handled<CheckAccess> {
        Ok(self.revocations.status(self.log, self.pages, self.recovery.is_catching_up(), self.now))
    }
}

impl Handler<SetPrivateVisibility> for Dispatcher<'_> {
    fn handle(
        &mut self,
        _: &Actor,
        request: SetPrivateVisibility,
    ) -> Handled<SetPrivateVisibility> {
        if self.calendars.people().backfill().is_some() {
            let problem =
                "it is still indexing the events of the previous release; try again in a minute";
            return Err(CommandError::Unavailable(problem.into()));
        }

        let old = self.calendars.people().visibility();
        self.revocations.note_visibility(self.pages, old, request.visibility);
        self.calendars.people_mut().set_visibility(request.visibility);
        Ok(())
    }
}
