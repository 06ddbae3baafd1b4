//! Requests that write, read and undo events, from the API and from calendar apps.

use fasti_base::actor::Actor;
use fasti_model::command::{
    AuthorTimes, Cancel, DeleteObject, Discard, EditCalendar, EditEvent, Event, Handled, Handler,
    MoveObject, OtherEditingOffices, Patch, Put, PutObject, Respond, Restore, Save, Split,
    Undelete, Undo, UndoEdit, UndoWithEffects,
};
use fasti_outbox::mailer;
use fasti_query::views;
use fasti_write::handlers::external::{attachments, caldav};
use fasti_write::handlers::meetings::{meeting_edits, split};
use fasti_write::handlers::{events, series, undo};
use fasti_write::interpret::Change;

use super::Dispatcher;

impl Handler<Put> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Put) -> Handled<Put> {
        let Put { uid, event, condition } = request;
        attachments::retry_without(&mut self.transaction(actor), &uid, event, |tx, event| {
            meeting_edits::write(tx, &uid, Change::Replace(event), &condition)
        })
    }
}

impl Handler<Patch> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Patch) -> Handled<Patch> {
        let tx = &mut self.transaction(actor);
        meeting_edits::write(tx, &request.uid, Change::Patch(request.patch), &request.condition)
    }
}

impl Handler<Cancel> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Cancel) -> Handled<Cancel> {
        let tx = &mut self.transaction(actor);
        events::write(tx, &request.uid, Change::Cancel, &request.condition)
    }
}

impl Handler<Discard> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Discard) -> Handled<Discard> {
        let tx = &mut self.transaction(actor);
        events::write(tx, &request.uid, Change::Remove, &request.condition)
    }
}

impl Handler<Save> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Save) -> Handled<Save> {
        meeting_edits::upload(&mut self.transaction(actor), request, false)
    }
}

impl Handler<Respond> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Respond) -> Handled<Respond> {
        events::respond(&mut self.transaction(actor), request)
    }
}

impl Handler<Split> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Split) -> Handled<Split> {
        split::split(&mut self.transaction(actor), request)
    }
}

impl Handler<EditEvent> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditEvent) -> Handled<EditEvent> {
        series::edit(&mut self.transaction(actor), request)
    }
}

impl Handler<Undelete> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Undelete) -> Handled<Undelete> {
        series::undelete(&mut self.transaction(actor), request)
    }
}

impl Handler<UndoEdit> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: UndoEdit) -> Handled<UndoEdit> {
        series::undo(&mut self.transaction(actor), &request.id)
    }
}

impl Handler<EditCalendar> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditCalendar) -> Handled<EditCalendar> {
        events::edit_calendar(&mut self.transaction(actor), &request.calendar, request.patch)
    }
}

impl Handler<PutObject> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: PutObject) -> Handled<PutObject> {
        let mails_invitations = request.object.has_attendees()
            && mailer::mails_invitations(self.outbox, self.step_context(), &request);
        caldav::put(&mut self.transaction(actor), request, mails_invitations)
    }
}

impl Handler<DeleteObject> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: DeleteObject) -> Handled<DeleteObject> {
        caldav::delete(&mut self.transaction(actor), request)
    }
}

impl Handler<MoveObject> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: MoveObject) -> Handled<MoveObject> {
        caldav::relocate(&mut self.transaction(actor), request)
    }
}

impl Handler<Restore> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Restore) -> Handled<Restore> {
        undo::restore(&mut self.transaction(actor), &request)
    }
}

impl Handler<Undo> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: Undo) -> Handled<Undo> {
        let (outcomes, has_more) = undo::undo(&mut self.transaction(actor), &request)?;
        let events = outcomes.into_iter().map(|outcome| outcome.event).collect();
        Ok((events, has_more))
    }
}

impl Handler<UndoWithEffects> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: UndoWithEffects) -> Handled<UndoWithEffects> {
        undo::undo(&mut self.transaction(actor), &request.undo)
    }
}

impl Handler<OtherEditingOffices> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: OtherEditingOffices) -> Handled<OtherEditingOffices> {
        Ok(undo::other_offices(self.log, &query))
    }
}

impl Handler<Event> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Event) -> Handled<Event> {
        views::event(self.state(), actor, &query.uid)
    }
}

impl Handler<AuthorTimes> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: AuthorTimes) -> Handled<AuthorTimes> {
        Ok(views::author_times(self.state(), &query.entries))
    }
}
