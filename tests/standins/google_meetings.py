"""Google's scheduling: every attendee and room has a separate copy of a meeting.

Documented in the Events resource and the guide "Invite users to an event":

- `organizer.self` and `attendees[].self` mark the calendar that holds a copy, and are omitted when false.
- Copies have the organizer's `iCalUID`. The organizer's changes reach them, and only responses come back.
- A room is an attendee with `resource`.

Reported by users:

- A meeting that a room declined stays in the room's calendar, with the status `confirmed`.

Assumed:

- Copies have the organizer's `id`, and arrive at once. A new time resets responses and restores deleted copies.
- Deleting a copy or one of its instances declines it.
- An attendee's other edits stay in their copy until the next update overwrites them.
- Rooms decline conflicts, and compare only the first occurrences of series.
"""

from collections.abc import Callable
from typing import Any

import google_event as events
from service import only, without

Event = dict[str, Any]


class Scheduler:
    def __init__(self, calendar_of: Callable[[str], Any]) -> None:
        self.calendar_of = calendar_of
        # The organizer's calendar, by the ID of its meeting.
        self.originals: dict[str, Any] = {}
        # The events and instances that attendees deleted, as address and ID.
        self.deleted: set[tuple[str, str]] = set()

    def changed(self, calendar: Any, old: Event | None, new: Event) -> None:
        if new["organizer"].get("self"):
            self.update(calendar, old, new)
            return
        address, response = calendar.owner, response_of(new, calendar.owner)
        if new["status"] == "cancelled":
            self.deleted.add((address, new["id"]))
            response = "declined"
        if old and response != response_of(old, address):
            self.respond(new, address, response, response_of(old, address))

    def update(self, calendar: Any, old: Event | None, new: Event) -> None:
        """Sends the organizer's change to the attendees' calendars."""
        before, after = guests(old), guests(new)
        is_series_wide = "recurringEventId" not in new
        is_moved = is_series_wide and (not old or timing(old) != timing(new))
        for address in before - after:
            self.cancel(address, new["id"])
        if after:
            self.originals[new.get("recurringEventId", new["id"])] = calendar
        for address in sorted(after):
            is_request = is_series_wide and (is_moved or address not in before)
            if is_request:
                self.deleted.discard((address, new["id"]))
                record(calendar, new["id"], address, self.first_response(address, new), None)
            for event in [calendar.events[new["id"]], *calendar.exceptions.get(new["id"], {}).values()]:
                self.deliver(address, event)

    def invite(self, address: str, organizer: str, uid: str, body: Event) -> None:
        """Delivers an invitation from another system."""
        key = events.imported_id(uid)
        fixed = {"kind": "calendar#event", "id": key, "iCalUID": uid, "organizer": {"email": organizer}}
        self.deliver(address, fixed | events.settled(body, organizer))

    def deliver(self, address: str, event: Event) -> None:
        if {(address, event["id"]), (address, event.get("recurringEventId"))} & self.deleted:
            return
        people = [
            without(one, ["self"]) | ({"self": True} if one["email"] == address else {})
            for one in event.get("attendees", [])
        ]
        calendar = self.calendar_of(address)
        calendar.uids.add(event["iCalUID"])
        calendar.store(event | {"attendees": people, "organizer": without(event["organizer"], ["self"])})

    def cancel(self, address: str, key: str) -> None:
        calendar = self.calendar_of(address)
        for event in [calendar.events.get(key), *calendar.exceptions.get(key, {}).values()]:
            if event:
                calendar.store(event | {"status": "cancelled"})

    def first_response(self, address: str, meeting: Event) -> str:
        if not attendee(meeting, address).get("resource"):
            return "needsAction"
        start, end = span(meeting)
        for other in self.calendar_of(address).events.values():
            is_booked = other["status"] != "cancelled" and response_of(other, address) != "declined"
            if is_booked and other["iCalUID"] != meeting["iCalUID"] and start < span(other)[1] and span(other)[0] < end:
                return "declined"
        return "accepted"

    def respond(self, event: Event, address: str, response: str, earlier: str) -> None:
        record(self.calendar_of(address), event["id"], address, response, earlier)
        if calendar := self.originals.get(event.get("recurringEventId", event["id"])):
            record(calendar, event["id"], address, response, earlier)


def record(calendar: Any, key: str, address: str, response: str, earlier: str | None) -> None:
    """Writes a response to an event, and to those of its exceptions that had the earlier one."""
    exceptions = calendar.exceptions.get(key, {}).values()
    for event in [calendar.find(key), *(one for one in exceptions if earlier in (None, response_of(one, address)))]:
        if response_of(event, address) not in ("", response):
            people = [one | {"responseStatus": response} if one["email"] == address else one for one in event["attendees"]]
            calendar.store(event | {"attendees": people})


def guests(event: Event | None) -> set[str]:
    return {one["email"] for one in event.get("attendees", [])} - {event["organizer"]["email"]} if event else set()


def attendee(event: Event, address: str) -> dict[str, Any]:
    return next((one for one in event.get("attendees", []) if one["email"] == address), {})


def response_of(event: Event, address: str) -> str:
    return attendee(event, address).get("responseStatus", "")


def timing(event: Event) -> Event:
    return only(event, ("start", "end", "recurrence"))


def span(event: Event) -> tuple[float, float]:
    return events.moment(event["start"]).timestamp(), events.moment(event["end"]).timestamp()
