"""Exchange's scheduling: every attendee and room has a separate copy of a meeting.

Documented:

- All copies have the same `iCalUId`, but their own `id`, `isOrganizer` and `responseStatus`. Deleting the organizer's
  copy cancels the meeting (Graph reference: "event resource type" and "Delete event").
- `accept`, `tentativelyAccept` and `decline` answer an invitation (Graph reference: "event: accept").
- By default a room replaces the subject with the organizer's name, drops the body and the private flag, and declines
  conflicts (Set-CalendarProcessing: DeleteSubject, AddOrganizerToSubject, DeleteComments, RemovePrivateProperty and
  AllowConflicts).
- The UID of an invitation from another system is wrapped in a global object ID ([MS-OXCICAL] 2.1.3.1.1.20.26).

Assumed:

- Invitations and responses arrive at once. A new time resets responses and invites again those who declined.
- Declining removes the copy. Deleting a copy, or answering for one occurrence, tells the organizer nothing.
- An attendee can edit their copy. The change stays in their mailbox until the next update overwrites it.
- A canceled meeting stays in a person's calendar with `isCancelled`, and leaves a room's calendar.
- Unanswered invitations show as tentative. Extended properties do not travel with an invitation.
- Rooms compare only the first occurrences of series.
"""

import secrets
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from microsoft_event import NEVER, PROPERTIES, Event, revision, timing
from service import Refusal

RESPONSES = {"accept": "accepted", "tentativelyaccept": "tentativelyAccepted", "decline": "declined"}


class Exchange:
    def __init__(self, calendar_of: Callable[[str], Any]) -> None:
        self.calendar_of = calendar_of
        # The organizer's calendar and serial, by global object ID.
        self.originals: dict[str, tuple[Any, bytes]] = {}

    def update(self, calendar: Any, old: Event | None, new: Event | None) -> None:
        """Sends the organizer's change to the attendees' mailboxes."""
        before, after = (event.guests if event else set() for event in (old, new))
        for address in before - after:
            self.cancel(address, old.global_id)
        if not after:
            return
        self.originals[new.global_id] = (calendar, new.serial)
        is_moved = not old or timing(old.fields) != timing(new.fields)
        for address in sorted(after):
            is_request = is_moved or address not in before
            earlier = "none" if is_request else attendee(old, address)["status"]["response"]
            self.record(new.global_id, address, self.deliver(address, new, is_request) or earlier)

    def invite(self, address: str, organizer: str, uid: str, changes: dict[str, Any]) -> None:
        """Delivers an invitation from another system."""
        meeting = replace(Event.create(organizer, changes), uid=wrapped(uid))
        copy = self.copy(address, meeting.global_id)
        self.deliver(address, meeting, not copy or timing(copy.fields) != timing(meeting.fields))

    def deliver(self, address: str, meeting: Event, is_request: bool) -> str | None:
        """Updates one mailbox's copy. Returns a room's automatic response."""
        calendar, old = self.calendar_of(address), self.copy(address, meeting.global_id)
        if not old and not is_request:
            return None
        is_room = attendee(meeting, address).get("type") == "resource"
        response = "accepted" if is_room else "notResponded" if is_request else old.response
        own = {PROPERTIES: {}, "transactionId": None, "showAs": "busy" if response == "accepted" else "tentative"}
        exceptions = meeting.exceptions
        if is_room:
            hidden = {"subject": meeting.owner.partition("@")[0], "body": "", "sensitivity": "normal"}
            own |= hidden
            exceptions = {day: fields | hidden for day, fields in exceptions.items()}
        cancelled = meeting.cancelled | (frozenset() if is_request else old.cancelled)
        copy = Event(
            serial=old.serial if old else secrets.token_bytes(16),
            owner=address,
            fields=meeting.fields | own | revision(),
            exceptions={day: fields for day, fields in exceptions.items() if day not in cancelled},
            cancelled=cancelled,
            uid=meeting.global_id,
            organizer=meeting.owner,
            response=response,
        )
        if is_room and is_request and any(overlaps(copy, other) for other in calendar.events.values()):
            self.cancel(address, meeting.global_id)
            return "declined"
        calendar.store(copy)
        return response if is_room else None

    def cancel(self, address: str, global_id: str) -> None:
        calendar, copy = self.calendar_of(address), self.copy(address, global_id)
        if copy and attendee(copy, address).get("type") == "resource":
            calendar.delete(copy)
        elif copy:
            calendar.store(replace(copy, fields=copy.fields | revision(), is_called_off=True))

    def respond(self, calendar: Any, event: Event, action: str) -> None:
        if not event.organizer:
            raise Refusal(400, "ErrorInvalidRequest", "The organizer cannot respond to their own meeting.")
        response = RESPONSES[action]
        if response == "declined":
            calendar.delete(event)
        elif not event.day:
            calendar.store(replace(event, fields=event.fields | revision(), response=response))
        if not event.day:
            self.record(event.global_id, event.owner, response)

    def record(self, global_id: str, address: str, response: str) -> None:
        """Writes a response to the organizer's copy."""
        calendar, serial = self.originals.get(global_id, (None, None))
        meeting = calendar.events.get(serial) if calendar else None
        if not meeting or attendee(meeting, address).get("status", {}).get("response") in (None, response):
            return
        status = {"status": {"response": response, "time": NEVER}}
        people = [one | status if one is attendee(meeting, address) else one for one in meeting.fields["attendees"]]
        calendar.store(replace(meeting, fields=meeting.fields | {"attendees": people} | revision()))

    def copy(self, address: str, global_id: str) -> Event | None:
        return next((event for event in self.calendar_of(address).events.values() if event.uid == global_id), None)


def attendee(event: Event, address: str) -> dict[str, Any]:
    return next((one for one in event.fields["attendees"] if one["emailAddress"]["address"].lower() == address), {})


def overlaps(one: Event, other: Event) -> bool:
    first, second = one.fields, other.fields
    return one.serial != other.serial and first["start"].utc < second["end"].utc and second["start"].utc < first["end"].utc


def wrapped(uid: str) -> str:
    prefix = "040000008200E00074C5B7101A82E008"
    if uid.startswith(prefix):
        return uid
    data = b"vCal-Uid\x01\x00\x00\x00" + uid.encode() + b"\x00"
    return prefix + (bytes(20) + len(data).to_bytes(4, "little") + data).hex().upper()
