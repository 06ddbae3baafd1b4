"""Times, zones and recurrence patterns of Microsoft Graph. `microsoft_graph.py` says what is assumed."""

import re
from dataclasses import dataclass
from datetime import UTC, date, datetime
from itertools import islice, takewhile

from dateutil import rrule
from service import Invalid, Refusal, iana_zone, only, parsed, present

# Graph takes every Windows zone. These are the ones that tests use.
WINDOWS_ZONES = {
    "UTC": "UTC",
    "tzone://Microsoft/Utc": "UTC",
    # Outlook's own definitions, whose rules Graph does not show. Here they are Denver's, and a client may send them.
    "tzone://Microsoft/Custom": "America/Denver",
    "British Columbia Standard Time": "America/Vancouver",
    "Hawaiian Standard Time": "Pacific/Honolulu",
    "Pacific Standard Time": "America/Los_Angeles",
    "Mountain Standard Time": "America/Denver",
    "Central Standard Time": "America/Chicago",
    "Eastern Standard Time": "America/New_York",
    "GMT Standard Time": "Europe/London",
    "W. Europe Standard Time": "Europe/Berlin",
    "Romance Standard Time": "Europe/Paris",
    "FLE Standard Time": "Europe/Kyiv",
    "India Standard Time": "Asia/Kolkata",
    "China Standard Time": "Asia/Shanghai",
    "Tokyo Standard Time": "Asia/Tokyo",
    "AUS Eastern Standard Time": "Australia/Sydney",
    "West Pacific Standard Time": "Pacific/Port_Moresby",
    "Line Islands Standard Time": "Pacific/Kiritimati",
}
# The only IANA zones that Graph takes ("dateTimeTimeZone resource type"), by area.
IANA_ZONES = {
    "Africa": "Cairo Casablanca Johannesburg Lagos Nairobi Windhoek",
    "America": (
        "Anchorage Argentina/Buenos_Aires Asuncion Bahia Bogota Caracas Cayenne Chicago Chihuahua "
        "Cuiaba Denver Godthab Guatemala Halifax Indiana/Indianapolis La_Paz Los_Angeles Mexico_City "
        "Montevideo New_York Phoenix Regina Santa_Isabel Santiago Sao_Paulo St_Johns"
    ),
    "Asia": (
        "Almaty Amman Baghdad Baku Bangkok Beirut Colombo Damascus Dhaka Dubai Irkutsk Jerusalem "
        "Kabul Karachi Kathmandu Kolkata Krasnoyarsk Magadan Novosibirsk Riyadh Seoul Shanghai "
        "Singapore Taipei Tashkent Tbilisi Tehran Tokyo Ulaanbaatar Vladivostok Yakutsk Yangon "
        "Yekaterinburg Yerevan"
    ),
    "Atlantic": "Azores Cape_Verde Reykjavik",
    "Australia": "Adelaide Brisbane Darwin Hobart Perth Sydney",
    "Etc": "GMT GMT+11 GMT+12 GMT+2 GMT-12",
    "Europe": "Berlin Bucharest Budapest Istanbul Kaliningrad Kyiv London Moscow Paris Warsaw",
    "Indian": "Mauritius",
    "Pacific": "Apia Auckland Fiji Guadalcanal Honolulu Kiritimati Port_Moresby Tongatapu",
}
DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
INDEXES = {"first": 1, "second": 2, "third": 3, "fourth": 4, "last": -1}
# Each type of pattern, with its frequency and the fields it heeds.
PATTERNS = {
    "daily": (rrule.DAILY, []),
    "weekly": (rrule.WEEKLY, ["daysOfWeek", "firstDayOfWeek"]),
    "absoluteMonthly": (rrule.MONTHLY, ["dayOfMonth"]),
    "relativeMonthly": (rrule.MONTHLY, ["daysOfWeek", "index"]),
    "absoluteYearly": (rrule.YEARLY, ["month", "dayOfMonth"]),
    "relativeYearly": (rrule.YEARLY, ["month", "daysOfWeek", "index"]),
}
RANGES = {"noEnd": [], "endDate": ["endDate"], "numbered": ["numberOfOccurrences"]}
RECURRENCE = {
    "pattern": {
        **dict.fromkeys(["interval", "month", "dayOfMonth"], int),
        "type": tuple(PATTERNS),
        "daysOfWeek": [DAYS],
        "firstDayOfWeek": DAYS,
        "index": tuple(INDEXES),
    },
    "range": {
        **dict.fromkeys(["startDate", "endDate", "recurrenceTimeZone"], str),
        "type": tuple(RANGES),
        "numberOfOccurrences": int,
    },
}


@dataclass(frozen=True)
class Time:
    """What the clock shows, and the zone's name as the client spelled it."""

    wall: datetime
    zone_name: str

    @staticmethod
    def read(fields):
        text, name = fields.get("dateTime") or "", fields.get("timeZone")
        if not re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d{1,7})?)?(Z|[+-]\d\d:\d\d)?", text):
            raise Invalid(f"{text!r} is no dateTime.")
        at = parsed(datetime.fromisoformat, text)
        return Time.of(at.replace(tzinfo=at.tzinfo or zone(name)), name)

    @staticmethod
    def of(at, zone_name):
        return Time(at.astimezone(zone(zone_name)).replace(tzinfo=None), zone_name)

    @property
    def utc(self):
        return self.wall.replace(tzinfo=zone(self.zone_name)).astimezone(UTC)

    def seen(self, zone_name, all_day):
        """The clock in another zone. Whole days begin at midnight everywhere."""
        return self.wall if all_day else Time.of(self.utc, zone_name).wall


def zone(name):
    area, _, place = (name or "").partition("/")
    if name not in WINDOWS_ZONES and place not in IANA_ZONES.get(area, "").split():
        raise Refusal(400, "TimeZoneNotSupportedException", f"The time zone {name!r} is not supported.")
    return iana_zone(WINDOWS_ZONES.get(name, name))


def settled_recurrence(recurrence, zone_name):
    """A recurrence as it is answered: fillers stand in the fields that its types don't heed."""
    pattern, span = present(recurrence.get("pattern")), present(recurrence.get("range"))
    if "type" not in pattern or "type" not in span:
        raise Invalid("A recurrence needs a pattern and a range, each with a type.")
    if pattern.get("month", 0) not in range(13) or pattern.get("dayOfMonth", 0) not in range(32):
        raise Invalid("No such month or day.")
    heeded = ["type", "interval", *PATTERNS[pattern["type"]][1]]
    pattern = {"month": 0, "dayOfMonth": 0, "firstDayOfWeek": "sunday", "index": "first"} | only(pattern, heeded)
    if not all(map(pattern.get, heeded)) or pattern["interval"] < 1:
        raise Invalid(f"This pattern needs {', '.join(heeded)}.")
    if "daysOfWeek" in pattern:
        pattern["daysOfWeek"] = [day for day in DAYS[6:] + DAYS[:6] if day in pattern["daysOfWeek"]]
    zone_name = span.get("recurrenceTimeZone") or zone_name
    span = only(span, ["type", "startDate", *RANGES[span["type"]]])
    span = {"endDate": "0001-01-01", "numberOfOccurrences": 0, "recurrenceTimeZone": zone_name} | span
    for name in ("startDate", "endDate"):
        if parsed(date.fromisoformat, span.get(name)).isoformat() != span[name]:
            raise Invalid(f"The {name} is no date.")
    recurrence = {"pattern": pattern, "range": span}
    if span["numberOfOccurrences"] < 0 or not any(days(recurrence)):
        raise Refusal(400, "ErrorRecurrenceHasNoOccurrence", "The series has no occurrence.")
    return recurrence


def days(recurrence):
    pattern, span = recurrence["pattern"], recurrence["range"]
    frequency, heeded = PATTERNS[pattern["type"]]
    parts = {"wkst": DAYS.index(pattern["firstDayOfWeek"]), "bymonth": pattern["month"] or None}
    if "daysOfWeek" in heeded:
        parts["byweekday"] = [DAYS.index(day) for day in pattern["daysOfWeek"]]
    if "index" in heeded:
        parts["bysetpos"] = INDEXES[pattern["index"]]
    if "dayOfMonth" in heeded:
        # A short month has it on its last day, where iCalendar skips the month.
        parts |= {"bymonthday": [pattern["dayOfMonth"], -1], "bysetpos": 1}
    # Intervals count from the first day that fits.
    first = rrule.rrule(frequency, date.fromisoformat(span["startDate"]), **parts)[0]
    found = (at.date() for at in rrule.rrule(frequency, first, pattern["interval"], **parts))
    if span["type"] == "numbered":
        return islice(found, span["numberOfOccurrences"])
    return takewhile(lambda day: span["type"] == "noEnd" or day.isoformat() <= span["endDate"], found)
