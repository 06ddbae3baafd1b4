"""List occurrences with recurring-ical-events, for the events of whole files.

Each input line has a file's path and, by UID, a range in Unix seconds. Each output line has, by
UID, the sorted [start, end] pairs in that range. Dates and floating times count as UTC. Events
that the library cannot read are left out.
"""

import contextlib
import datetime
import json
import sys
import warnings
from pathlib import Path
from typing import Any

import icalendar
import recurring_ical_events


def seconds(value: datetime.date) -> int:
    if not isinstance(value, datetime.datetime):
        value = datetime.datetime.combine(value, datetime.time())
    return int((value if value.tzinfo else value.replace(tzinfo=datetime.UTC)).timestamp())


def occurrences(calendar: Any, events: list[Any], first: int, last: int) -> list[list[int]]:
    single = icalendar.Calendar(calendar)
    single.subcomponents = events
    # A wider range keeps the library's handling of floating times at the edges out of the result.
    margin = 2 * 86_400
    start, end = (
        datetime.datetime.fromtimestamp(second, datetime.UTC)
        for second in (first - margin, last + margin)
    )
    found = recurring_ical_events.of(single).between(start, end)
    pairs = ([seconds(event["DTSTART"].dt), seconds(event["DTEND"].dt)] for event in found)
    return sorted(pair for pair in pairs if first <= pair[0] < last)


def answer(path: Path, ranges: dict[str, list[int]]) -> dict[str, list[list[int]]]:
    # This forgets the zone definitions of earlier files.
    icalendar.use_zoneinfo()
    try:
        [calendar] = icalendar.Calendar.from_ical(path.read_bytes(), multiple=True)
    except Exception:  # noqa: BLE001 (malformed files raise many kinds of errors)
        return {}
    by_uid: dict[str, list[Any]] = {}
    for event in calendar.walk("VEVENT"):
        by_uid.setdefault(str(event.get("UID", "")).strip(), []).append(event)
    found = {}
    for uid in by_uid.keys() & ranges.keys():
        with contextlib.suppress(Exception):
            found[uid] = occurrences(calendar, by_uid[uid], *ranges[uid])
    return found


def main() -> None:
    warnings.simplefilter("ignore")
    for line in sys.stdin:
        case = json.loads(line)
        print(json.dumps(answer(Path(case["path"]), case["ranges"])))


if __name__ == "__main__":
    main()
