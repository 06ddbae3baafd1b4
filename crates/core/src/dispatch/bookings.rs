//! Requests about resources, their bookings, and collisions between events.

use fasti_base::actor::Actor;
use fasti_booking::BookingState;
use fasti_model::OfficeSchedules;
use fasti_model::bookings::{ResourceZones, ShiftedBookings};
use fasti_model::command::{
    Availability, BookRequest, CancelBooking, CollisionQuery, EditResource, Free, Handled, Handler,
    NewResource, PendingCollisions, Resources, RoomClashes,
};
use fasti_model::lists::ListBookings;
use fasti_query::views;
use fasti_state::rules::collisions;
use fasti_write::handlers::bookings::{self, Canceled};
use fasti_write::handlers::rooms::resources;

use super::Dispatcher;

impl Handler<NewResource> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: NewResource) -> Handled<NewResource> {
        let tx = &mut self.transaction(actor);
        let id = resources::add(tx, request)?;
        views::bookings::resource(tx.context(), &id)
    }
}

impl Handler<EditResource> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: EditResource) -> Handled<EditResource> {
        let tx = &mut self.transaction(actor);
        let id = resources::edit(tx, &request.resource, request.edit)?;
        views::bookings::resource(tx.context(), &id)
    }
}

impl Handler<Resources> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: Resources) -> Handled<Resources> {
        Ok(views::bookings::resources(self.context(actor)))
    }
}

impl Handler<BookRequest> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: BookRequest) -> Handled<BookRequest> {
        let tx = &mut self.transaction(actor);
        let uid = request.uid.clone();
        let resource = bookings::book(tx, request)?;
        Ok(views::bookings::of_event(tx.context(), &uid, resource))
    }
}

impl Handler<CancelBooking> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: CancelBooking) -> Handled<CancelBooking> {
        let tx = &mut self.transaction(actor);
        let extent = bookings::cancel(tx, &request.uid, request.resource.as_deref())?;
        let mut all = views::bookings::all_of_event(tx.context(), request.uid);
        if extent == Canceled::OwnPart {
            all.retain(|booking| booking.state == BookingState::Cancelled);
        }
        Ok(all)
    }
}

impl Handler<ListBookings> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: ListBookings) -> Handled<ListBookings> {
        views::bookings::list(self.context(actor), query)
    }
}

impl Handler<Free> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: Free) -> Handled<Free> {
        views::bookings::free(self.state(), &query)
    }
}

impl Handler<Availability> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Availability) -> Handled<Availability> {
        views::bookings::availability(self.context(actor), query)
    }
}

impl Handler<RoomClashes> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: RoomClashes) -> Handled<RoomClashes> {
        views::bookings::clashes(self.context(actor), &query.uid)
    }
}

impl Handler<ResourceZones> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: ResourceZones) -> Handled<ResourceZones> {
        Ok(views::room_zones::all(self.calendars))
    }
}

impl Handler<ShiftedBookings> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: ShiftedBookings) -> Handled<ShiftedBookings> {
        Ok(views::room_zones::shifted(self.state(), query.resource, self.now.wall))
    }
}

impl Handler<CollisionQuery> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: CollisionQuery) -> Handled<CollisionQuery> {
        Ok(collisions::in_agenda(self.state(), query, self.now.wall))
    }
}

impl Handler<OfficeSchedules> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: OfficeSchedules) -> Handled<OfficeSchedules> {
        Ok(collisions::meetings::schedules(self.state(), &query))
    }
}

impl Handler<PendingCollisions> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: PendingCollisions) -> Handled<PendingCollisions> {
        let record = views::policies::find(self.state(), actor, &query.policy)?;
        Ok(collisions::warnings::of_pending(&record, self.now.wall))
    }
}
