"""A clerk's edits in office.py, behind a proxy to the real node in $FASTI_DIR.

Run with `.ci/test --test publish_subscribe`, which starts that node.
"""

import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import threading
import unittest
from contextlib import closing
from pathlib import Path
from urllib.error import HTTPError

from flask import Flask, request
from sync_engine import SyncEngine
from test_office import day, eventually
from test_two_way import call
from werkzeug.serving import make_server

NODE = json.loads(Path(os.environ["FASTI_DIR"], "node.json").read_text())

# Runs the example as if each outage outlasted the client's own retries.
IMPATIENT = """
import functools, office, sys

office.SyncEngine = functools.partial(office.SyncEngine, retry_seconds=0)
office.main(sys.argv[1])
"""


class EditTest(unittest.TestCase):
    def setUp(self):
        self.failure, self.failures = None, []
        proxy = Flask("proxy")
        proxy.route("/<path:path>", methods=["GET", "POST", "PATCH"])(self.forward)
        self.proxy = make_server("127.0.0.1", 0, proxy)
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()
        self.addCleanup(self.proxy.server_close)
        self.addCleanup(self.proxy.shutdown)

        self.engine, self.policy_id = SyncEngine(), self._testMethodName[:40]
        self.publish("policy_start", start_date=day(30), end_date=day(90))
        self.database = Path(self.enterContext(tempfile.TemporaryDirectory()), "office.db")
        self.start_office()
        self.addCleanup(self.stop_office)
        eventually(self.row, (day(30), day(90)))

    def forward(self, path):
        """Responds to publications with the status `failure`, if that is set."""
        if path == "v1/publish" and (status := self.failure):
            self.failures.append(status)
            return {"detail": "the proxy's refusal"}, status
        try:
            body = request.get_json(silent=True)
            return call(request.method, f"{NODE['http']}/{path}", body, NODE["token"])
        except HTTPError as error:
            with error:
                return error.read(), error.code

    def start_office(self):
        node = {"FASTI_URL": f"http://127.0.0.1:{self.proxy.port}", "FASTI_TOKEN": "unused"}
        self.office = subprocess.Popen(
            [sys.executable, "-c", IMPATIENT, self.database],
            env=os.environ | node,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.url = self.office.stdout.readline().strip()

    def stop_office(self):
        self.office.kill()
        self.office.communicate()

    def publish(self, kind, **fields):
        self.engine.publish_event(kind, {"policy_id": self.policy_id, **fields})

    def edit(self, **fields):
        call("PATCH", f"{self.url}/policies/{self.policy_id}", fields)

    def row(self):
        with closing(sqlite3.connect(self.database, timeout=60)) as database:
            query = "SELECT start_date, end_date FROM policies WHERE id = ?"
            return database.execute(query, [self.policy_id]).fetchone()

    def listed(self):
        return [(edit["start_date"], edit["reason"]) for edit in call("GET", f"{self.url}/edits")]

    def adopted_start(self):
        return self.engine.terms(self.policy_id).payload["start_date"]

    def expect_refusal(self, start, reason):
        eventually(lambda: [(first, reason in why) for first, why in self.listed()], [(start, True)])

    def test_edits_wait_through_outages_and_restarts_and_apply_in_order(self):
        self.failure = 503
        for offset in [31, 30, 32]:
            self.edit(start_date=day(offset))
        for status in [503, 401, 403]:
            self.failure = status
            eventually(lambda status=status: self.failures.count(status) >= 2, True)
        self.stop_office()
        self.start_office()
        self.assertEqual(self.listed(), [(day(offset), "queued") for offset in [31, 30, 32]])

        self.failure = None
        eventually(self.listed, [])
        self.assertEqual(self.adopted_start(), day(32))
        self.engine.wait_for_delivery(self.policy_id)
        self.assertEqual(self.row(), (day(32), day(90)))
        conflicts = call("GET", f"{NODE['http']}/v1/conflicts", None, NODE["token"])["conflicts"]
        self.assertNotIn(f"policy-{self.policy_id}", [conflict["uid"] for conflict in conflicts])

    def test_a_refused_edit_stays_listed_and_blocks_no_other(self):
        statuses = {31: 404, 32: 409, 33: 422}
        expected = []
        for offset, self.failure in statuses.items():
            self.edit(start_date=day(offset))
            expected.append((day(offset), f"HTTP {self.failure}: the proxy's refusal"))
            eventually(self.listed, expected)

        self.failure = None
        self.stop_office()
        self.start_office()
        self.edit(start_date=day(40))
        eventually(self.adopted_start, day(40))
        eventually(self.listed, expected)

    def test_an_edit_that_lost_to_a_newer_one_is_listed(self):
        self.failure = 503
        self.edit(start_date=day(31))
        eventually(lambda: bool(self.failures), True)
        self.publish("policy_update", start_date=day(45))
        self.failure = None
        self.expect_refusal(day(31), "newer")
        eventually(self.row, (day(45), day(90)))

    def test_an_edit_is_listed_until_it_is_approved(self):
        call("PUT", f"{NODE['http']}/v1/four-eyes", {"on": False}, NODE["token"])
        self.engine.approve(self.policy_id)
        self.engine.wait_for_delivery(self.policy_id)
        self.edit(start_date=day(31))
        self.expect_refusal(day(31), "approval")
        eventually(self.row, (day(30), day(90)))

        self.engine.approve(self.policy_id)
        eventually(self.row, (day(31), day(90)))
        self.assertEqual(self.listed(), [])

    def test_a_cleared_last_day_is_null(self):
        self.publish("policy_update", end_date="")
        eventually(self.row, (day(30), None))
        with self.assertRaisesRegex(HTTPError, "422") as raised:
            self.edit(end_date="")
        raised.exception.close()

        self.publish("policy_update", end_date=day(60))
        eventually(self.row, (day(30), day(60)))
        self.edit(end_date=None)
        eventually(self.listed, [])
        self.engine.wait_for_delivery(self.policy_id)
        self.assertEqual(self.row(), (day(30), None))
        self.assertIsNone(self.engine.terms(self.policy_id).payload.get("end_date"))


if __name__ == "__main__":
    unittest.main()
