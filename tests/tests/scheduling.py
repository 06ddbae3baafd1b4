"""python-caldav finds a room, books it and invites a colleague. Takes the server, and the passwords of ann and bob."""

import sys
from datetime import datetime, timezone

from caldav import DAVClient
from caldav.lib.vcal import create_ical

url, *passwords = sys.argv[1:]
ann, bob = (DAVClient(url, username=name, password=it).principal() for name, it in zip(["ann", "bob"], passwords))
calendar = ann.calendar(name="Calendar")
(room,) = ann.client.search_principals(name="Room 1")
address = room.get_vcal_address()
assert (str(address), address.params["cutype"]) == ("mailto:room-1@fasti.invalid", "ROOM"), address


def at(hour):
    return datetime(2090, 4, 1, hour, tzinfo=timezone.utc)


def invite(uid, guests):
    return calendar.save_with_invites(create_ical(objtype="VEVENT", uid=uid, summary=uid, dtstart=at(9), dtend=at(10)), guests)


def answers(event):
    event.load()
    return sorted(it.params["partstat"] for it in event.icalendar_component.attendees)


def inbox(person):
    return list(person.schedule_inbox().get_items())


first, second = invite("first", [room, bob]), invite("second", [room])
assert (answers(first), answers(second)) == (["ACCEPTED", "NEEDS-ACTION"], ["DECLINED"])
busy = ann.freebusy_request(at(0), at(23), [address])
assert "20900401T090000Z/20900401T100000Z" in busy[str(address)].data, busy

(request,) = inbox(bob)
request.accept_invite()
assert (answers(first), inbox(bob)) == (["ACCEPTED", "ACCEPTED"], [])

replies = inbox(ann)
assert [it.is_invite_reply() for it in replies] == [True] * 3, replies
(lost,) = [it for it in replies if it.id == "second"]
assert "next available 2090-04-01 10:00" in lost.icalendar_component["comment"], lost.data
for it in replies:
    it.delete()
assert inbox(ann) == []

first.delete()
assert [answers(it) for it in [second, *inbox(ann)]] == [["ACCEPTED"]] * 2
