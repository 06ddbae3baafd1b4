"""Compares exported VTIMEZONE definitions with zoneinfo. icalendar parses them, and dateutil expands their rules.

Each line of input has a `zone`, an `ics` file, and the years `from` and `to`. The answer lists the first times that differ.
"""

import json
import sys
from bisect import bisect_right
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from dateutil.rrule import rrulestr
from icalendar import Component

SECOND = timedelta(seconds=1)
# Finds the changes that a definition lacks.
STEP = timedelta(days=10)


def onsets(ics: str, end: datetime) -> list[tuple[datetime, timedelta]]:
    """Each change's time and new offset (RFC 5545, section 3.6.5)."""
    found = []
    for kind in ("STANDARD", "DAYLIGHT"):
        for rest in ics.split(f"BEGIN:{kind}")[1:]:
            part = Component.from_ical(f"BEGIN:{kind}{rest.partition(f'END:{kind}')[0]}END:{kind}")
            starts = [part["DTSTART"].dt]
            if "RRULE" in part:
                rule = rrulestr(part["RRULE"].to_ical().decode(), dtstart=starts[0])
                starts += rule.between(starts[0], end.replace(tzinfo=None))
            found += [((start - part["TZOFFSETFROM"].td).replace(tzinfo=UTC), part["TZOFFSETTO"].td) for start in starts]
    return sorted(found)


def differences(name: str, ics: str, start: datetime, end: datetime) -> list[str]:
    zone = ZoneInfo(name)
    # A file in UTC needs no definition.
    changes = onsets(ics, end + STEP) or [(start, timedelta(0))]
    times = [time for time, _ in changes]

    samples = [start + STEP * count for count in range((end - start) // STEP)]
    samples += [near for time in times if start < time < end for near in (time - SECOND, time)]
    wrong = [time for time in samples if changes[bisect_right(times, time) - 1][1] != time.astimezone(zone).utcoffset()]
    return [str(time) for time in sorted(wrong)[:3]]


for line in sys.stdin:
    case = json.loads(line)
    first, last = (datetime(case[side], 1, 1, tzinfo=UTC) for side in ("from", "to"))
    print(json.dumps(differences(case["zone"], case["ics"], first, last)))
