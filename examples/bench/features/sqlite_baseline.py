"""The plain baselines of the `features` benchmark: the same inputs, in SQLite.

Usage: sqlite_baseline.py FUNCTION INPUTS DATABASE
"""

import json
import sqlite3
import sys
from collections.abc import Iterator
from pathlib import Path

SCHEMA = """
CREATE TABLE IF NOT EXISTS policies (id PRIMARY KEY, title, start, payload);
CREATE TABLE IF NOT EXISTS events (uid PRIMARY KEY, title, start, source);
"""
QUERIES = {
    "list_policies": "SELECT id, title, start FROM policies ORDER BY id",
    "export_policies": "SELECT payload FROM policies ORDER BY id",
    "search_policies": "SELECT id, title FROM policies WHERE payload LIKE '%POL00002%'",
    "list_events": "SELECT start, title, uid FROM events ORDER BY start",
    "export_events": "SELECT source FROM events",
}

Row = tuple[str, str, str, str]


def policies(inputs: Path) -> Iterator[Row]:
    for publication in json.loads((inputs / "policies.json").read_text()):
        payload = publication["payload"]
        yield payload["policy_id"], payload["title"], payload["start_date"], json.dumps(payload)


def events(inputs: Path) -> Iterator[Row]:
    unfolded = (inputs / "meetings.ics").read_text().replace("\n ", "")
    for source in unfolded.split("BEGIN:VEVENT\n")[1:]:
        fields = {}
        for line in source.splitlines():
            name, value = line.split(":", 1)
            fields[name.split(";")[0]] = value
        yield fields["UID"], fields["SUMMARY"], fields["DTSTART"], source


def main(function: str, inputs: Path, database: sqlite3.Connection) -> None:
    database.executescript(SCHEMA)
    if function in QUERIES:
        for row in database.execute(QUERIES[function]):
            print(*row)
        return

    if function == "backup":
        database.execute("VACUUM INTO ?", [str(inputs / "baseline.backup")])
        return

    writers = {"publish": ("policies", policies), "import": ("events", events)}
    table, rows = writers[function]
    with database:
        database.executemany(f"REPLACE INTO {table} VALUES (?, ?, ?, ?)", rows(inputs))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), sqlite3.connect(sys.argv[3]))
