"""office.py at three offices, compared with their calendar feeds after every step.

Usage: python test_office.py CORE_DIR BOSTON_DIR DENVER_DIR

Run with `.ci/test --test publish_subscribe`, which starts those nodes.
"""

import json
import os
import sqlite3
import subprocess
import sys
import time
import unittest
import warnings
from collections.abc import Callable
from contextlib import closing
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

from sync_engine import DeliveryTimeoutError, PublishWarning, SyncEngine

TODAY = datetime.now(UTC).date()
TIMEOUT_SECONDS = 60
OLD, NEW = "Meals up to $50", "Meals up to $75"

# Runs the example as it is, and records each request that it handles.
RECORDER = """
import flask, runpy, sys

@flask.request_finished.connect
def record(sender, response, **extra):
    if flask.request.method == "POST":
        with open(sys.argv[1] + ".calls", "ab") as file:
            file.write(flask.request.get_data() + b"\\n")

runpy.run_module("office", run_name="__main__")
"""

Schedule = dict[str, tuple[str, str]]


def day(offset: int) -> str:
    return (TODAY + timedelta(days=offset)).isoformat()


def eventually(read: Callable[[], object], expected: object) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while (found := read()) != expected:
        if time.monotonic() > deadline:
            raise AssertionError(f"{read}: expected {expected}, found {found}")
        time.sleep(0.1)


class Office:
    """A node, its feed of policies, and the example that subscribes to it."""

    def __init__(self, directory: Path) -> None:
        self.node = json.loads((directory / "node.json").read_text())
        self.engine = SyncEngine(directory=directory)
        self.database = directory.with_suffix(".db")
        self.feed = ""
        self.process = subprocess.Popen(
            [sys.executable, "-c", RECORDER, self.database],
            env=os.environ | {"FASTI_DIR": str(directory)},
        )

    def __repr__(self) -> str:
        return self.database.stem

    def call(self, method: str, path: str, body: object = None) -> str:
        headers = {
            "Authorization": f"Bearer {self.node['token']}",
            "Content-Type": "application/json",
        }
        data = None if body is None else json.dumps(body).encode()
        request = Request(self.node["http"] + path, data, headers, method=method)
        with build_opener(ProxyHandler({})).open(request) as response:
            return str(response.read(), "utf-8")

    def pending_deliveries(self) -> list[int]:
        listed = json.loads(self.call("GET", "/v1/subscriptions"))["subscriptions"]
        return [item["pending"] + item["dead"] for item in listed]

    def events(self) -> dict[str, dict[str, str]]:
        """Returns the iCalendar properties of each policy in the feed."""
        if not self.feed:
            created = self.call("POST", "/v1/feeds", {"calendar": "policies"})
            self.feed = json.loads(created)["path"]
        text, events = self.call("GET", self.feed).replace("\r\n ", ""), {}
        for block in text.split("BEGIN:VEVENT\r\n")[1:]:
            lines = (line.split(":", 1) for line in block.splitlines())
            event = {name.split(";")[0]: value for name, value in lines}
            events[event["UID"].removeprefix("policy-")] = event
        return events

    def calendar(self) -> Schedule:
        """Returns the first and last days of the adopted running and upcoming policies."""
        schedule = {}
        for policy_id, event in self.events().items():
            first = date.fromisoformat(event["DTSTART"])
            # DTEND is exclusive (RFC 5545, section 3.6.1).
            last = date.fromisoformat(event["DTEND"]) - timedelta(days=1)
            if event["STATUS"] == "CONFIRMED" and last >= TODAY:
                schedule[policy_id] = first.isoformat(), last.isoformat()
        return schedule

    def rows(self) -> Schedule:
        with closing(sqlite3.connect(self.database)) as database:
            rows = database.execute("SELECT id, start_date, end_date FROM policies")
            return {policy_id: (first, last) for policy_id, first, last in rows}

    def calls(self, policy_id: str) -> list[dict[str, Any]]:
        lines = Path(f"{self.database}.calls").read_text().split("\n")[:-1]
        calls = map(json.loads, lines)
        return [call for call in calls if call["payload"]["policy_id"] == policy_id]


class OfficeTest(unittest.TestCase):
    def setUp(self) -> None:
        warnings.simplefilter("ignore", PublishWarning)
        self.offices = [Office(Path(directory)) for directory in sys.argv[1:]]
        self.schedule: Schedule = {}
        for office in self.offices:
            self.addCleanup(office.process.wait)
            self.addCleanup(office.process.kill)
        for office in self.offices:
            eventually(office.pending_deliveries, [0])

    def publish(self, policy_id: str, first: int, last: int) -> None:
        """Publishes at Boston, which cannot approve."""
        days = {"start_date": day(first), "end_date": day(last)}
        payload = {"policy_id": policy_id, "title": "Travel", "description": OLD}
        self.offices[1].engine.publish_event("policy_start", payload | days)
        self.expect(policy_id, (first, last))

    def wait_for_delivery(self, policy_id: str) -> None:
        def states() -> int:
            lists = (office.call("GET", "/v1/policies") for office in self.offices)
            listed = (json.loads(text)["policies"] for text in lists)
            keys = ["etag", "state", "changed"]
            return len({str([p[key] for p in one for key in keys]) for one in listed})

        eventually(states, 1)
        for office in self.offices:
            eventually(office.pending_deliveries, [0])
        core = self.offices[0].engine
        if core.delivery_status(policy_id).awaits_approval:
            with self.assertRaisesRegex(DeliveryTimeoutError, "awaits approval"):
                core.wait_for_delivery(policy_id, timeout=0)
            return
        # The status lists the systems in the working copy's audience.
        terms = core.policy(policy_id).content["fasti:policy"]
        audience = terms.get("offices", self.offices)
        core.wait_for_delivery(policy_id, min_systems=len(audience))

    def expect(
        self,
        policy_id: str,
        days: tuple[int, int] | None,
        text: str = OLD,
        status: str | None = None,
    ) -> None:
        """Checks every office after a step. Other policies must be as before."""
        self.schedule.pop(policy_id, None)
        if days:
            self.schedule[policy_id] = day(days[0]), day(days[1])
        self.wait_for_delivery(policy_id)
        for office in self.offices:
            self.assertEqual(office.calendar(), self.schedule, office)
            self.assertEqual(office.rows(), self.schedule, office)
            self.assertIn(text, office.events()[policy_id]["DESCRIPTION"])
            call = office.calls(policy_id)[-1]
            found = map(call["payload"].get, ["title", "description", "fasti:status"])
            # A system gets no terms of a first proposal.
            terms = [None, None] if status == "not_applicable" else ["Travel", text]
            self.assertEqual(list(found), [*terms, status], call)
            self.assertNotIn(NEW if text == OLD else OLD, json.dumps(call))

    def test_databases_follow_the_calendars(self) -> None:
        core, boston, denver = (office.engine for office in self.offices)

        # Publication and approval.
        self.publish("A", -60, 300)
        boston.propose("A")
        self.expect("A", None, status="not_applicable")
        core.approve("A")
        self.expect("A", (-60, 300))

        # An unchanged publication makes no call.
        calls = [office.calls("A") for office in self.offices]
        echo = denver.publish_event("policy_update", calls[2][-1]["payload"])
        self.assertFalse(echo.pending)
        self.expect("A", (-60, 300))
        self.assertEqual([office.calls("A") for office in self.offices], calls)

        # An unapproved move, cancellation and change of audience, each rejected.
        for kind, fields in [
            ("policy_update", {"start_date": day(20)}),
            ("policy_cancel", {}),
            ("policy_update", {"fasti:offices": ["Boston"]}),
        ]:
            denver.publish_event(kind, {"policy_id": "A", **fields})
            self.expect("A", (-60, 300))
            core.reject("A", "Not agreed")
            self.expect("A", (-60, 300))

        # A text change, as the web UI makes it.
        self.offices[2].call("PATCH", "/v1/events/policy-A", {"description": NEW})
        self.expect("A", (-60, 300))
        core.approve("A")
        self.expect("A", (-60, 300), NEW)

        # A successor that has already started.
        self.publish("B", -10, 400)
        core.approve("B", supersedes=["A"])
        self.expect("A", None, NEW, "superseded")

        # A successor that starts in the future.
        self.publish("C", 30, 500)
        core.approve("C", supersedes=["B"])
        self.expect("B", (-10, 29))

        # A revocation, and a new approval.
        self.publish("D", -5, 50)
        core.approve("D")
        self.expect("D", (-5, 50))
        core.revoke("D")
        self.expect("D", None, status="cancelled")
        core.approve("D")
        self.expect("D", (-5, 50))

        # The rejection of a first proposal.
        self.publish("E", 10, 20)
        boston.propose("E")
        self.expect("E", None, status="not_applicable")
        core.reject("E", "No budget")
        self.expect("E", None, status="not_applicable")

        # An approved change of audience.
        boston.publish_event("policy_update", {"policy_id": "D"}, offices=["Boston"])
        self.expect("D", (-5, 50))
        core.approve("D")
        self.wait_for_delivery("D")
        for office, applies in zip(self.offices, [False, True, False], strict=True):
            self.assertEqual(office.rows(), office.calendar())
            self.assertEqual("D" in office.rows(), applies)
            status = office.calls("D")[-1]["payload"].get("fasti:status")
            self.assertEqual(status, None if applies else "not_applicable")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
