"""office.py at three offices, which edit, echo late, crash and are partitioned at random.

Usage: python test_two_way.py CORE_DIR BOSTON_DIR DENVER_DIR

Run with `.ci/test --test publish_subscribe`, which starts those nodes with fault
injection. FASTI_TEST_SEED repeats a run's choices, though not its timing.
"""

import json
import os
import random
import sqlite3
import subprocess
import sys
import time
import unittest
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from sync_engine import SyncEngine
from test_office import day, eventually

FIELDS = ["start_date", "end_date"]
ORIGINAL = day(0), day(999)
# The number of edits of each policy. With two, no third edit can close a conflict.
EDITS = {f"P{number}": 2 if number > 1 else 6 for number in range(10)}

# Runs the example, but echoes every delivery, and delays requests and their responses.
UNRULY = """
import flask, logging, office, random, sys, time

logging.getLogger("werkzeug").disabled = True
publish = office.SyncEngine.publish_event

def publish_late(*arguments, **options):
    time.sleep(random.choice([0, 0, 0, 0.05, 0.3]))
    result = publish(*arguments, **options)
    time.sleep(random.uniform(0, 0.03))
    return result

@flask.request_finished.connect
def echo(sender, **extra):
    if flask.request.method == "POST":
        policy_id = flask.request.get_json()["payload"]["policy_id"]
        office.app.test_client().patch(f"/policies/{policy_id}", json={})

office.SyncEngine.publish_event = publish_late
office.main(sys.argv[1])
"""


@dataclass
class Edit:
    """A change by an office's staff. No two edits have the same value."""

    office: str
    policy_id: str
    field: str
    replaced: str
    value: str
    made: float
    """Shortly before the edit, in milliseconds."""


def call(method: str, url: str, body: object = None, token: str = "") -> Any:
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    request = Request(url, data, headers, method=method)
    with build_opener(ProxyHandler({})).open(request) as response:
        return json.loads(response.read() or "null")


class Office:
    """A node and its system."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.database = directory, directory.with_suffix(".db")
        self.node = json.loads((directory / "node.json").read_text())
        self.key = self.api("/v1/status")["office"]
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-W", "ignore", "-c", UNRULY, self.database],
            env=os.environ | {"FASTI_DIR": str(self.directory)},
            stdout=subprocess.PIPE,
            text=True,
        )
        assert self.process.stdout
        self.url = self.process.stdout.readline().strip()

    def crash(self) -> None:
        self.process.kill()
        self.process.communicate()

    def api(self, path: str, method: str = "GET", body: object = None) -> Any:
        return call(method, self.node["http"] + path, body, self.node["token"])

    def select(self, table: str) -> dict[str, tuple[str, ...]]:
        with closing(sqlite3.connect(self.database, timeout=60)) as database:
            rows = database.execute(f"SELECT * FROM {table}")
            return {row[0]: row[1:] for row in rows}

    def traffic(self) -> tuple[int, str, int]:
        """Returns the number of queued messages, the frontier and the delivery count."""
        [system] = self.api("/v1/subscriptions")["subscriptions"]
        queued = system["pending"] + system["dead"] + len(self.select("outbox"))
        return queued, self.api("/v1/status")["frontier"], system["confirmed"]


class TwoWayTest(unittest.TestCase):
    def setUp(self) -> None:
        seed = int(os.environ.get("FASTI_TEST_SEED", random.randrange(10**9)))
        print(f"FASTI_TEST_SEED={seed}", flush=True)
        self.random = random.Random(seed)
        self.offices = [Office(Path(directory)) for directory in sys.argv[1:]]
        for office in self.offices:
            self.addCleanup(office.crash)
        self.unused_days = {day(offset) for offset in range(1, 999)}

    def is_quiet(self) -> bool:
        """Whether all queues are empty, and nothing moves between two readings."""
        first, second = ([one.traffic() for one in self.offices] for _ in range(2))
        return first == second and {state[:2] for state in first} == {(0, first[0][1])}

    def isolate(self, isolated: Office | None) -> None:
        for office in self.offices:
            others = [other for other in self.offices if other is not office]
            cut = [other.key for other in others if isolated in (office, other)]
            office.api("/v1/faults", "PUT", {"cut": cut})

    def edit(self, office: Office, policy_id: str) -> Edit:
        """Moves a day. The second edit of a policy can cross a first that it has not seen."""
        field = self.random.choice(FIELDS)
        while True:
            value = self.random.choice(sorted(self.unused_days))
            made = time.time() * 1000
            try:
                url = f"{office.url}/policies/{policy_id}"
                before = call("PATCH", url, {field: value})["before"]
            except HTTPError as error:
                with error:
                    self.assertEqual(error.code, 422)
                field = self.random.choice(FIELDS)
                continue
            self.unused_days.remove(value)
            return Edit(office.key, policy_id, field, before[field], value, made)

    def edit_with_faults(self) -> list[Edit]:
        steps = [name for name, count in EDITS.items() for _ in range(count)]
        for fault in ["crash"] * 3 + ["partition"] * 3 + ["heal"] * 2:
            steps.insert(self.random.randrange(len(steps)), fault)
        edits = []
        for step in steps:
            office = self.random.choice(self.offices)
            if step == "crash":
                office.crash()
                office.start()
            elif step in EDITS:
                edits.append(self.edit(office, step))
            else:
                self.isolate(office if step == "partition" else None)
            time.sleep(self.random.choice([0, 0, 0.1, 0.4]))
        self.isolate(None)
        return edits

    def test_traffic_stops_and_no_edit_is_lost(self) -> None:
        core = self.offices[0]
        engine = SyncEngine(directory=core.directory)
        for policy_id in EDITS:
            days = dict(zip(FIELDS, ORIGINAL, strict=True))
            engine.publish_event("policy_start", {"policy_id": policy_id, **days})
        eventually(self.is_quiet, True)
        edits = self.edit_with_faults()
        eventually(self.is_quiet, True)

        terms = {name: engine.policy(name).content["fasti:policy"] for name in EDITS}
        final = {name: (days["start"], days["end"]) for name, days in terms.items()}
        for office in self.offices:
            self.assertEqual(office.select("policies"), final)
        conflicts = core.api("/v1/conflicts")["conflicts"]
        for policy_id, days in final.items():
            uid = f"policy-{policy_id}"
            listed = str([one["choices"] for one in conflicts if one["uid"] == uid])
            history = core.api(f"/v1/events/{uid}/history")["edits"]
            for one in history:
                then = core.api(f"/v1/policies/{policy_id}/terms?as_of={one['entry']}")
                one["days"] = [then["payload"][field] for field in FIELDS]
            own = [edit for edit in edits if edit.policy_id == policy_id]
            with self.subTest(edits=own, final=days, listed=listed, history=history):
                self.check_policy(own, days, listed, history)

    def check_policy(
        self, edits: list[Edit], final: tuple[str, str], listed: str, history: list[Any]
    ) -> None:
        self.assertLessEqual(*final)

        def entry(edit: Edit) -> Any:
            own = [one for one in history if one["office"] == edit.office]
            found = [one for one in own if edit.value in one["days"]]
            return min(found, key=lambda one: one["time"], default=None)

        def written(edit: Edit) -> int:
            return int(entry(edit)["time"])

        lost = [edit for edit in edits if not entry(edit)]
        edits = [edit for edit in edits if entry(edit)]
        # No edit was written twice, and no echo or retry was written.
        self.assertEqual(len(history), 1 + len({entry(edit)["entry"] for edit in edits}))
        for edit in lost:
            newer = [other for other in edits if written(other) > edit.made]
            self.assertTrue(any(other.office != edit.office for other in newer), edit)
        newest = max(map(written, edits))
        for edit in edits:
            is_applied = final[FIELDS.index(edit.field)] == edit.value
            # A later edit of either day can settle a schedule conflict, and then writes both days.
            is_overwritten = any(other.replaced == edit.value for other in edits) or (
                len(edits + lost) > 2 and written(edit) < newest
            )
            self.assertTrue(is_applied or is_overwritten or edit.value in listed, edit)
        if len(edits + lost) == 2:
            last = max(edits, key=lambda edit: edit.made)
            self.assertIn(last.value, final, "the newer edit must win")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
