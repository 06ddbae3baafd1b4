"""Evolution's data server with one calendar of a CalDAV server: does what it is told, a JSON array on each line."""

import json
import sys
import threading

import gi

gi.require_version("ECal", "2.0")
gi.require_version("EDataServer", "1.2")
gi.require_version("ICalGLib", "3.0")
from gi.repository import ECal, EDataServer, GLib, ICalGLib

user, password = sys.argv[1:]


def log_in(source, *_):
    credentials = EDataServer.NamedParameters()
    credentials.set("username", user)
    credentials.set("password", password)
    source.invoke_authenticate(credentials, None, lambda *_: None)


# Whoever asks for the password is answered in the loop of this thread.
threading.Thread(target=GLib.MainLoop().run, daemon=True).start()
# Its sources say nothing once it is gone.
registry = EDataServer.SourceRegistry.new_sync(None)
source = registry.ref_source("office")
source.connect("credentials-required", log_in)
client = ECal.Client.connect_sync(source, ECal.ClientSourceType.EVENTS, 30, None)
whole, flags = ECal.ObjModType.ALL, ECal.OperationFlags.NONE


def read(uid):
    return client.get_object_sync(uid, None, None)[1].as_ical_string()


def obey(what, *words):
    if what == "add":
        # It takes an event, without the calendar around it.
        text = words[0][words[0].index("BEGIN:VEVENT") : words[0].index("END:VCALENDAR")]
        event = ICalGLib.Component.new_from_string(text)
        return client.create_object_sync(event, flags, None)[1]
    if what == "invite":
        # A meeting with one guest, such as a room; times as 20360401T090000Z.
        uid, title, start, end, guest = words
        own = client.get_backend_property_sync("cal-email-address", None)[1] or f"{user}@example.org"
        lines = [f"UID:{uid}", f"SUMMARY:{title}", f"DTSTART:{start}", f"DTEND:{end}", f"ORGANIZER:mailto:{own}"]
        lines.append(f"ATTENDEE;CUTYPE=ROOM;PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:{guest}")
        return obey("add", "\n".join(["BEGIN:VEVENT", *lines, "END:VEVENT", "END:VCALENDAR"]))
    if what == "answer":
        # What a guest has answered, and the name that is shown: "DECLINED Room 1 (taken, next available ...)".
        uid, guest = words
        event, kind = ICalGLib.Component.new_from_string(obey("read", uid)), ICalGLib.PropertyKind.ATTENDEE_PROPERTY
        line = event.get_first_property(kind)
        while line.get_attendee() != f"mailto:{guest}":
            line = event.get_next_property(kind)
        return " ".join(line.get_parameter_as_string(it).strip('"') for it in ["PARTSTAT", "CN"])
    if what == "read":
        # It looks at the server now and then; here it is to look at once.
        client.refresh_sync(None)
        return read(words[0])
    if what == "edit":
        uid, old, new = words
        text = read(uid)
        if old not in text:
            raise ValueError(text)
        event = ICalGLib.Component.new_from_string(text.replace(old, new))
        return client.modify_object_sync(event, whole, flags, None)
    if what == "receive":
        # What a click on "Accept" does under an invitation that came by mail.
        invitation = ICalGLib.Component.new_from_string(words[0])
        return client.receive_objects_sync(invitation, flags, None)
    if what == "delete":
        return client.remove_object_sync(words[0], None, whole, flags, None)
    raise ValueError(what)


for line in sys.stdin:
    try:
        print(json.dumps({"done": obey(*json.loads(line))}), flush=True)
    except Exception as error:
        print(json.dumps({"failed": str(error)}), flush=True)
