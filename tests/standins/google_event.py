"""One event of Google Calendar: its fields, times and recurrence. `google_calendar.py` says what is assumed."""

import base64
import re
from datetime import UTC, datetime, timedelta
from itertools import takewhile

from dateutil.rrule import rruleset, rrulestr
from service import Invalid, Refusal, checked, iana_zone, only, parsed, present, without

# Not UTC, so that a client that drops offsets is found out.
CALENDAR_ZONE = "America/Denver"

TIME = {"date": str, "dateTime": str, "timeZone": str}
PERSON = {"id": str, "email": str, "displayName": str, "self": bool}
ATTENDEE = {
    **PERSON,
    **dict.fromkeys(["optional", "organizer", "resource"], bool),
    "additionalGuests": int,
    "comment": str,
    "responseStatus": ("needsAction", "declined", "tentative", "accepted"),
}
WRITABLE = {
    **dict.fromkeys(["summary", "description", "location", "colorId"], str),
    **dict.fromkeys(["anyoneCanAddSelf", "guestsCanInviteOthers", "guestsCanModify", "guestsCanSeeOtherGuests"], bool),
    "start": TIME,
    "end": TIME,
    "recurrence": [str],
    "sequence": int,
    "status": ("confirmed", "tentative", "cancelled"),
    "transparency": ("opaque", "transparent"),
    "visibility": ("default", "public", "private", "confidential"),
    "attendees": [ATTENDEE],
    "extendedProperties": {"private": {str: str}, "shared": {str: str}},
    "reminders": {"useDefault": bool, "overrides": [{"method": ("email", "popup"), "minutes": int}]},
    "source": {"title": str, "url": str},
}
# Clients send back what they read, so these are no error.
FIXED = {
    **dict.fromkeys(["kind", "etag", "id", "iCalUID", "htmlLink", "created", "updated", "recurringEventId"], str),
    "eventType": ("default", "birthday", "focusTime", "outOfOffice", "workingLocation"),
    "creator": PERSON,
    "organizer": PERSON,
    "originalStartTime": TIME,
}
OMITTED = {
    "transparency": "opaque",
    "visibility": "default",
    "anyoneCanAddSelf": False,
    "guestsCanInviteOthers": True,
    "guestsCanModify": False,
    "guestsCanSeeOtherGuests": True,
}


def read(request):
    return checked(request.json(), WRITABLE | FIXED)


def imported_id(uid: str) -> str:
    return "_" + base64.b32hexencode(uid.encode()).decode().lower().rstrip("=")


def merged(old, patch):
    """Objects merge, null clears, all else replaces."""
    changes = {
        name: merged(old.get(name, {}), value) if isinstance(value, dict) else value for name, value in patch.items()
    }
    return present(old | changes)


def settled(fields, owner):
    """The writable fields as Google keeps them, if they make an event."""
    event = {"status": "confirmed", "sequence": 0} | merged({}, only(fields, WRITABLE))
    for side in ("start", "end"):
        event[side] = settled_time(event.get(side), side, bool(event.get("recurrence")))
    if ("date" in event["start"]) != ("date" in event["end"]):
        raise Invalid("Start and end must both be dates, or both be times.")
    if moment(event["end"]).timestamp() < moment(event["start"]).timestamp():
        raise Refusal(400, "timeRangeEmpty", "The event ends before it starts.")
    if event.get("recurrence"):
        parsed(starts, only(event, ["start", "recurrence"]))
    event["attendees"] = [settled_attendee(attendee, owner) for attendee in event.get("attendees", [])]
    event["reminders"] = settled_reminders(event.get("reminders", {"useDefault": True}))
    event["extendedProperties"] = settled_properties(event.get("extendedProperties", {}))
    for name, length_max in (("summary", 1024), ("location", 1024), ("description", 8192)):
        event[name] = event.get(name, "")[:length_max]
    return {name: value for name, value in event.items() if value not in ("", [], {}, OMITTED.get(name))}


def settled_time(time, side, in_series):
    if not time:
        raise Refusal(400, "required", f"The {side} is missing.")
    if ("date" in time) == ("dateTime" in time):
        raise Invalid(f"The {side} needs either date or dateTime.")
    zone_name = time.get("timeZone", CALENDAR_ZONE)
    own_zone = zone(zone_name)
    if "date" in time:
        if not re.fullmatch(r"\d{4}-\d\d-\d\d", time["date"]):
            raise Invalid(f"The {side} is no date.")
        return written(parsed(datetime.fromisoformat, time["date"]))
    at = timestamp(time["dateTime"], needs_offset=False)
    if "timeZone" not in time and (in_series or not at.tzinfo):
        raise Refusal(400, "required", f"The {side} needs a time zone.")
    return written(at.replace(tzinfo=at.tzinfo or own_zone), zone_name)


def settled_attendee(attendee, owner):
    if not re.fullmatch(r"[^@\s:]+@[^@\s]+", attendee.get("email") or ""):
        raise Invalid("An attendee needs a mail address.")
    attendee = attendee | dict.fromkeys(["self", "organizer"], attendee["email"] == owner)
    return {"responseStatus": "needsAction"} | {name: value for name, value in attendee.items() if value}


def settled_reminders(reminders):
    overrides = reminders.get("overrides")
    if not overrides:
        return {"useDefault": reminders.get("useDefault", False)}
    if reminders.get("useDefault"):
        raise Refusal(400, "cannotUseDefaultRemindersAndSpecifyOverride", "Default reminders or own ones, not both.")
    if len(overrides) > 5 or not all(one.get("method") and one.get("minutes") in range(40321) for one in overrides):
        raise Invalid("At most five reminders, each with a method and at most four weeks ahead.")
    return {"useDefault": False, "overrides": overrides}


def settled_properties(groups):
    groups = {
        name: {key: value[:1024] for key, value in group.items() if len(key) <= 44} for name, group in groups.items()
    }
    sizes = [len(key) + len(value) for group in groups.values() for key, value in group.items()]
    if len(sizes) > 300 or sum(sizes) > 32768:
        raise Invalid("Too many extended properties.")
    return {name: group for name, group in groups.items() if group}


def shown(event, answer_zone):
    """The event with the offsets of one zone, whatever its own `timeZone` says."""
    event = dict(event)
    for name in ("start", "end", "originalStartTime"):
        if "dateTime" in event.get(name, {}):
            text = moment(event[name]).astimezone(answer_zone).isoformat().replace("+00:00", "Z")
            event[name] = event[name] | {"dateTime": text}
    return event


def instance(master, start):
    """The instance of a series as it is while nobody has changed it."""
    length = absolute(moment(master["end"])) - absolute(moment(master["start"]))
    time = written(start, master["start"].get("timeZone"))
    return without(master, ["recurrence"]) | {
        "id": master["id"] + absolute(start).strftime("_%Y%m%dT%H%M%SZ" if start.tzinfo else "_%Y%m%d"),
        "recurringEventId": master["id"],
        "originalStartTime": time,
        "start": time,
        "end": written(absolute(start) + length, master["end"].get("timeZone")),
    }


def occurs(master, start):
    if "recurrence" not in master or ("date" in master["start"]) == bool(start.tzinfo):
        return False
    near = takewhile(lambda other: other <= start + timedelta(days=1), starts(master))
    return absolute(start) in map(absolute, near)


def starts(master):
    first = moment(master["start"])
    series = rruleset()
    series.rdate(first)
    for line in master["recurrence"]:
        head, _, value = line.partition(":")
        name, *parameters = head.split(";")
        if name in ("RRULE", "EXRULE"):
            (series.rrule if name == "RRULE" else series.exrule)(rule(value, first))
        elif name in ("RDATE", "EXDATE"):
            tzid = dict(parameter.split("=") for parameter in parameters).get("TZID")
            for text in value.split(","):
                if not re.fullmatch(r"\d{8}T\d{6}Z?" if first.tzinfo else r"\d{8}", text):
                    raise Invalid(f"{line} is not of the start's kind.")
                at = datetime.fromisoformat(text)
                if first.tzinfo and not at.tzinfo:
                    at = at.replace(tzinfo=zone(tzid) if tzid else first.tzinfo)
                (series.rdate if name == "RDATE" else series.exdate)(at)
        else:
            raise Invalid(f"{name} has no place in a recurrence.")
    return series


def rule(text, first):
    parts = dict(part.split("=") for part in text.split(";"))
    if parts.get("FREQ") not in ("DAILY", "WEEKLY", "MONTHLY", "YEARLY") or {"COUNT", "UNTIL"} <= parts.keys():
        raise Invalid(f"The rule {text} is not supported.")
    if int(parts.get("INTERVAL", 1)) < 1:
        raise Invalid("The interval must be positive.")
    if first.tzinfo:
        # Google takes a date here, dateutil doesn't.
        text = re.sub(r"(UNTIL=\d{8})(?!T)", r"\1T235959Z", text)
    return rrulestr(text, dtstart=first, ignoretz=not first.tzinfo)


def moment(time):
    """A time in its own zone; a date is a midnight without zone."""
    if "date" in time:
        return datetime.fromisoformat(time["date"])
    return datetime.fromisoformat(time["dateTime"]).astimezone(zone(time["timeZone"]))


def written(at, zone_name=None):
    if not at.tzinfo:
        return {"date": at.date().isoformat()}
    return {"dateTime": absolute(at).isoformat(timespec="seconds"), "timeZone": zone_name}


def absolute(at):
    # Within one zone, Python subtracts and compares by the wall clock.
    return at.astimezone(UTC) if at.tzinfo else at


def timestamp(text, needs_offset=True):
    found = re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(Z|[+-]\d\d:\d\d)?", text)
    if not found or needs_offset and not found[1]:
        raise Invalid(f"{text} is no time of RFC 3339.")
    return parsed(datetime.fromisoformat, text)


def zone(name):
    if not iana_zone(name):
        raise Invalid(f"{name} is no IANA time zone.")
    return iana_zone(name)
