"""The client against the real node in $XDG_DATA_HOME/fasti.

Run with `.ci/test --test publish_subscribe`, which starts that node.
"""

import json
import os
import queue
import threading
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, time, timedelta, timezone
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest import mock
from urllib.request import ProxyHandler, Request, build_opener

from flask import Flask, request
from sync_engine import (
    DeliveryTimeoutError,
    DeliveryWarning,
    Meeting,
    NetworkStatus,
    NodeUnavailableError,
    PublishWarning,
    RequestError,
    SyncEngine,
    SyncEngineError,
    discovery,
)
from werkzeug.serving import make_server

DATA_HOME = Path(os.environ["XDG_DATA_HOME"])
NODE = json.loads((DATA_HOME / "fasti/node.json").read_text())
# Never find a node that is installed on this machine.
discovery.SYSTEM_CONFIG = DATA_HOME / "fasti.toml"


def call(method, path, body=None, headers=None):
    headers = headers or {
        "Authorization": f"Bearer {NODE['token']}",
        "Content-Type": "application/json",
    }
    with build_opener(ProxyHandler({})).open(
        Request(NODE["http"] + path, body, headers, method=method)
    ) as response:
        return response.read()


def start(policy_id, day="2024-04-01"):
    return {"policy_id": policy_id, "start_date": day}


class NodeTest(unittest.TestCase):
    def serve(self, server):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def subscribe(self, name, url, **options):
        with warnings.catch_warnings(action="error", category=DeliveryWarning):
            system = SyncEngine().subscribe(name, url, **options)
        self.addCleanup(call, "DELETE", f"/v1/subscriptions/{system.id}")


class ClientTest(NodeTest):
    def test_the_network_status_agrees_with_the_node(self):
        engine, status = SyncEngine(), json.loads(call("GET", "/v1/status"))
        self.assertEqual(engine.network_status().isolated, status["isolated"])
        away = {"name": "Erie", "self": False, "connected": False, "last_seen": 86400000}
        status["members"] = [status["members"][0] | away]
        network = NetworkStatus.from_json(status)
        self.assertTrue(network.isolated)
        self.assertFalse(network.offices[0].up_to_date)
        self.assertEqual(network.last_contact, datetime(1970, 1, 2, tzinfo=UTC))

    def test_a_publication_with_a_base_keeps_newer_fields(self):
        app, deliveries = Flask("office"), queue.Queue()

        @app.post("/")
        def callback():
            deliveries.put(request.get_json())
            return {"status": "ok"}

        url, engine = self.serve(make_server("127.0.0.1", 0, app)), SyncEngine()
        system = engine.subscribe("Both ways", url, start="now")
        self.addCleanup(call, "DELETE", f"/v1/subscriptions/{system.id}")
        engine.publish_event("policy_start", start("BASE") | {"budget": 1})
        first = deliveries.get(timeout=60)
        engine.subscribe("Both ways", url, two_way=True)
        engine.publish_event("policy_update", {"policy_id": "BASE", "budget": 2})
        second = deliveries.get(timeout=60)
        self.assertEqual(second["payload"]["fasti:base"], second["base"])
        stale = first["payload"] | {"start_date": "2024-05-01"}
        engine.publish_event("policy_update", stale, base=first["base"])
        terms = engine.policy("BASE").content["fasti:policy"]
        self.assertEqual(terms["start"], "2024-05-01")
        self.assertEqual(terms["payload"], {"budget": 2})

    def test_an_older_publication_does_not_overwrite_a_newer_one(self):
        engine, now = SyncEngine(), datetime.now(UTC)
        engine.publish_event("policy_start", start("LATE") | {"budget": 2}, time=now)
        # Its clock shows a later hour.
        earlier = (now - timedelta(minutes=5)).astimezone(timezone(timedelta(hours=10)))
        late = {"policy_id": "LATE", "budget": 1, "note": "a"}
        with self.assertWarnsRegex(PublishWarning, "later time"):
            result = engine.publish_event("policy_update", late, time=earlier)
        outcomes = {item.field: item.outcome for item in result.outcomes}
        self.assertEqual(outcomes, {"budget": "not_applied", "note": "applied"})
        self.assertEqual(result.warning_codes, ("not_applied",))
        terms = engine.policy("LATE").content["fasti:policy"]
        self.assertEqual(terms["payload"], {"budget": 2, "note": "a"})

    def test_a_time_without_a_zone_is_refused_before_anything_is_sent(self):
        engine = SyncEngine()
        with self.assertRaisesRegex(ValueError, "has no time zone"):
            engine.publish_event("policy_start", start("NAIVE"), time=datetime.now())
        with self.assertRaisesRegex(RequestError, "404"):
            engine.policy("NAIVE")

    def test_a_resend_keeps_a_later_change(self):
        engine = SyncEngine()
        record = start("NIGHTLY") | {"budget": 1, "cap": 1}
        engine.publish_event("policy_start", record)
        edit = b'{"fasti:policy": {"payload": {"budget": 2}}}'
        call("PATCH", "/v1/events/policy-NIGHTLY", edit)
        with self.assertWarnsRegex(PublishWarning, "changed since"):
            result = engine.publish_event("policy_start", record | {"cap": 2})
        outcomes = {item.field: item.outcome for item in result.outcomes}
        self.assertEqual(outcomes["budget"], "not_applied")
        terms = engine.policy("NIGHTLY").content["fasti:policy"]
        self.assertEqual(terms["payload"], {"budget": 2, "cap": 2})

    def test_a_late_system_holds_up_the_wait_until_it_has_the_policy(self):
        app, is_up, policies = Flask("office"), threading.Event(), set()

        @app.post("/<name>")
        def callback(name):
            if name == "late" and not is_up.is_set():
                return "down", 503
            policies.add((name, request.get_json()["payload"]["policy_id"]))
            return "ok"

        url, engine = self.serve(make_server("127.0.0.1", 0, app)), SyncEngine()
        self.subscribe("First", f"{url}/first")
        engine.publish_event("policy_start", start("EARLIER"))
        engine.wait_for_delivery("EARLIER")

        self.subscribe("Late", f"{url}/late")
        with self.assertRaisesRegex(DeliveryTimeoutError, "1 of 2 .* Late at Core"):
            engine.wait_for_delivery("EARLIER", timeout=0)
        is_up.set()
        self.assertEqual(engine.wait_for_delivery("EARLIER").confirmed, 2)
        self.assertIn(("late", "EARLIER"), policies)

    def test_a_system_that_is_not_sent_the_policy_fails_the_wait(self):
        url = self.serve(make_server("127.0.0.1", 0, Flask("office")))
        engine = SyncEngine()
        engine.publish_event("policy_start", start("UNSENT"))
        self.subscribe("Choosy", url, start="now")
        with self.assertRaisesRegex(DeliveryTimeoutError, "missing in Choosy") as raised:
            engine.wait_for_delivery("UNSENT", timeout=0, min_systems=0)
        self.assertFalse(raised.exception.status.complete)

    def test_an_existing_callback_gets_the_payload_untouched_and_once(self):
        app, payloads = Flask("office"), queue.Queue()

        @app.post("/")
        def callback():
            payloads.put(request.get_json()["payload"])
            return {"status": "ok"}

        url, engine = self.serve(make_server("127.0.0.1", 0, app)), SyncEngine()
        first = engine.subscribe(name="NMB-Office-1", callback_url=url + "/old", start="now")
        self.addCleanup(call, "DELETE", f"/v1/subscriptions/{first.id}")
        with ThreadPoolExecutor() as pool:
            subscribe = partial(engine.subscribe, "NMB-Office-1", start="now")
            repeats = list(pool.map(subscribe, [url] * 4))
        self.assertEqual(
            {(again.id, again.secret) for again in repeats}, {(first.id, None)}
        )
        self.assertTrue(first.secret.startswith("whsec_"))

        for policy_id in ["HB 1042", "2016/679", "Förder-1"]:
            payload = start(policy_id) | {
                "end_date": "",
                "state": "Colorado",
                "note": None,
            }
            engine.publish_event(event_type="policy_start", payload=payload)
            self.assertEqual(engine.wait_for_delivery(policy_id).confirmed, 1)
            self.assertEqual(payloads.get_nowait(), payload | {"end_date": None})
        self.assertTrue(payloads.empty())

    def test_a_subscription_has_the_node_s_defaults_and_keeps_its_options(self):
        url = self.serve(make_server("127.0.0.1", 0, Flask("office")))

        def options(name):
            return json.loads(call("GET", f"/v1/subscriptions/{name}"))["options"]

        body = {"name": "Api", "callback_url": url, "format": "plain"}
        call("POST", "/v1/subscriptions", json.dumps(body).encode())
        self.subscribe("Client", url)
        self.assertEqual(options("Client"), options("Api"))

        call("PATCH", "/v1/subscriptions/Api", b'{"options": {"headers": {"k": "v"}}}')
        self.subscribe("Api", url, working_copy=True, kind="webhook")
        SyncEngine().subscribe("Api", url, proposals=False)
        SyncEngine().subscribe("Api", url)
        kept = [options("Api")[name] for name in ["headers", "effective", "proposals"]]
        self.assertEqual(kept, [["k"], False, False])
        SyncEngine().subscribe("Api", url, working_copy=False)
        self.assertIsNot(options("Api").get("effective"), False)

    def test_a_publication_waits_for_an_activation(self):
        attempts = []

        class Proxy(BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                attempts.append(body)
                if len(attempts) == 1:
                    status, answer = 409, b'{"type": "urn:fasti:problem:feature-inactive"}'
                else:
                    status, answer = 201, call("POST", self.path, body, dict(self.headers))
                self.send_response(status)
                self.end_headers()
                self.wfile.write(answer)

        url = self.serve(HTTPServer(("127.0.0.1", 0), Proxy))
        with mock.patch.dict(os.environ, FASTI_URL=url, FASTI_TOKEN=NODE["token"]):
            published = SyncEngine().publish_event("policy_start", start("WAITING"))
        self.assertEqual((len(attempts), published.uid), (2, "policy-WAITING"))

    def test_a_retry_after_a_lost_response_keeps_the_edit_in_between(self):
        direct, attempts = SyncEngine(), []

        class Proxy(BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                attempts.append(call("POST", self.path, body, dict(self.headers)))
                if len(attempts) == 1:
                    direct.publish_event(
                        "policy_update", start("LOST", date(2024, 6, 1))
                    )
                elif len(attempts) == 2:
                    self.send_error(502)
                else:
                    self.send_response(201)
                    self.end_headers()
                    self.wfile.write(attempts[-1])

        url = self.serve(HTTPServer(("127.0.0.1", 0), Proxy))
        with mock.patch.dict(os.environ, FASTI_URL=url, FASTI_TOKEN=NODE["token"]):
            published = SyncEngine().publish_event("policy_start", start("LOST"))
        self.assertEqual((len(attempts), published.replayed), (3, True))
        event = json.loads(call("GET", "/v1/events/policy-LOST"))
        self.assertEqual(event["start"], "2024-06-01T00:00:00")

    def test_mistakes_are_reported(self):
        engine = SyncEngine()
        with self.assertRaisesRegex(RequestError, "endDate.*end_date"):
            engine.publish_event("policy_start", start("M") | {"endDate": "2025-01-01"})
        with self.assertRaisesRegex(RequestError, "ahead of this node's clock"):
            engine.publish_event(
                "policy_start", start("M"), time=datetime(2200, 1, 1, tzinfo=UTC)
            )
        first = engine.publish_event("policy_start", start("M"))
        engine.publish_event(
            "policy_start", start("M", "2024-05-01"), if_match=first.etag
        )
        with self.assertRaisesRegex(RequestError, "HTTP 412"):
            engine.publish_event("policy_start", start("M"), if_match=first.etag)
        with self.assertRaisesRegex(RequestError, "start_date.*YYYY-MM-DD"):
            engine.publish_event("policy_start", start("M", "04/01/2024"))
        with self.assertRaisesRegex(RequestError, "1 to 64 bytes"):
            engine.subscribe("", NODE["http"])
        with self.assertRaisesRegex(DeliveryTimeoutError, "expected at least 2"):
            engine.wait_for_delivery("M", timeout=0, min_systems=2)

    def test_a_missing_node_is_reported(self):
        with self.assertRaisesRegex(SyncEngineError, "set FASTI_DIR"):
            SyncEngine(directory=DATA_HOME / "missing").delivery_status("M")
        with self.assertRaisesRegex(SyncEngineError, "set FASTI_TOKEN"):
            SyncEngine(url=NODE["http"])
        stopped = SyncEngine(directory=DATA_HOME, retry_seconds=0)
        with self.assertRaisesRegex(NodeUnavailableError, "fasti run") as raised:
            stopped.publish_event("policy_start", start("M"), idempotency_key="k")
        self.assertEqual(raised.exception.idempotency_key, "k")


class PolicyTest(NodeTest):
    def setUp(self):
        # One token both writes and approves here.
        call("PUT", "/v1/four-eyes", b'{"on": false}')
        self.addCleanup(call, "PUT", "/v1/four-eyes", b'{"on": true}')
        self.engine = SyncEngine()

    def change(self, policy_id, title):
        with self.assertWarnsRegex(PublishWarning, "pending"):
            return self.engine.publish_event(
                "policy_update", {"policy_id": policy_id, "title": title}
            )

    def test_an_unapproved_change_fails_the_wait(self):
        engine = self.engine
        engine.publish_event("policy_start", start("WAIT"))
        engine.approve("WAIT")
        self.assertTrue(engine.wait_for_delivery("WAIT", min_systems=0).complete)
        self.change("WAIT", "Second")
        engine.propose_event("policy_start", start("PROPOSAL"))
        engine.draft(start("DRAFT"))
        for policy_id in ["WAIT", "PROPOSAL", "DRAFT"]:
            with self.assertRaisesRegex(DeliveryTimeoutError, "awaits approval") as raised:
                engine.wait_for_delivery(policy_id, timeout=0, min_systems=0)
            self.assertTrue(raised.exception.status.awaits_approval)

    def test_a_wait_for_approval_ends_with_the_decision(self):
        engine = self.engine

        def wait(policy_id, decide):
            """Decides during the first pause between two polls."""
            decisions = [partial(decide, policy_id)]
            with mock.patch("time.sleep", lambda _: decisions and decisions.pop()()):
                return engine.wait_for_delivery(policy_id, min_systems=0)

        reject = partial(engine.reject, reason="No budget")
        for policy_id in ["YES", "NO"]:
            engine.propose_event("policy_start", start(policy_id))
        self.assertTrue(wait("YES", engine.approve).complete)
        with self.assertRaisesRegex(SyncEngineError, "not adopted"):
            wait("NO", reject)

        self.change("YES", "Second")
        self.assertTrue(wait("YES", engine.approve).complete)
        self.change("YES", "Third")
        with self.assertRaisesRegex(SyncEngineError, "not adopted"):
            wait("YES", reject)

    def test_meetings_and_deadlines_reach_the_calendar(self):
        def agenda():
            query = "expand=true&version=effective&from=2031-03-01&to=2031-03-31"
            found = json.loads(call("GET", f"/v1/events?{query}"))
            titles = {view["uid"]: view["event"]["title"] for view in found["events"]}
            return [
                (titles[item["uid"]], item["start"], item["end"])
                for item in found["occurrences"]
                if item["uid"].startswith("fasti-part-")
            ]

        self.engine.publish_event(
            "policy_start",
            start("T/1", "2031-03-01") | {"end_date": "2031-03-20", "title": "Camps"},
            offices=["Core"],
            meeting=Meeting(
                time(9),
                "America/Denver",
                timedelta(minutes=90),
                "FREQ=WEEKLY;BYDAY=MO",
                title="Check-in",
                skipped_days=[date(2031, 3, 17)],
            ),
            deadlines={"Forms due": date(2031, 3, 5)},
            implement_by=date(2031, 3, 15),
        )
        sign_off = ("Sign-off due: Camps", "2031-03-15T00:00:00", "2031-03-16T00:00:00")
        # In UTC. Daylight saving time starts on March 9.
        self.assertEqual(
            agenda(),
            [
                ("Check-in", "2031-03-03T16:00:00", "2031-03-03T17:30:00"),
                ("Forms due: Camps", "2031-03-05T00:00:00", "2031-03-06T00:00:00"),
                ("Check-in", "2031-03-10T15:00:00", "2031-03-10T16:30:00"),
                sign_off,
            ],
        )
        self.engine.publish_event(
            "policy_update",
            {"policy_id": "T/1", "fasti:meeting": None},
            deadlines={"Forms due": None},
        )
        self.assertEqual(agenda(), [sign_off])
        terms = self.engine.effective_version("T/1")["fasti:policy"]
        self.assertEqual([office["name"] for office in terms["offices"]], ["Core"])
        self.assertEqual(terms["implementBy"], "2031-03-15")

    def test_invalid_terms_are_refused(self):
        with self.assertRaisesRegex(RequestError, "no member office.*Atlantis"):
            self.engine.publish_event("policy_start", start("X"), offices=["Atlantis"])
        for begins, length in [
            (time(9, 0, 30), 60),
            (time(9, tzinfo=UTC), 60),
            (time(9), 90),
        ]:
            meeting = Meeting(begins, "UTC", timedelta(seconds=length), "FREQ=DAILY")
            with self.assertRaises(ValueError):
                self.engine.publish_event("policy_start", start("X"), meeting=meeting)
        with self.assertRaisesRegex(RequestError, "HTTP 404"):
            self.engine.effective_version("X")

    def test_a_change_is_pending_until_it_is_decided(self):
        engine = self.engine
        first = engine.publish_event("policy_start", start("D/1") | {"title": "Old"})
        self.assertFalse(first.pending)
        self.assertEqual(engine.propose("D/1").state, "proposed")
        self.assertEqual(engine.effective_version("D/1")["status"], "tentative")
        self.assertEqual(engine.approve("D/1", if_match=first.etag).state, "approved")

        self.assertTrue(self.change("D/1", "New").pending)
        changed = engine.policy("D/1")
        self.assertEqual((changed.pending, changed.content["title"]), (True, "New"))
        self.assertEqual([author.office for author in changed.changed_by], ["Core"])
        self.assertEqual(engine.effective_version("D/1")["title"], "Old")
        with self.assertRaisesRegex(RequestError, "HTTP 412"):
            engine.approve("D/1", if_match=first.etag)
        with self.assertRaisesRegex(RequestError, "reason"):
            engine.reject("D/1", " ")

        rejected = engine.reject("D/1", "No budget", if_match=changed.etag)
        self.assertEqual((rejected.pending, rejected.content["title"]), (False, "Old"))
        self.assertEqual([item.reason for item in rejected.rejections], ["No budget"])
        self.assertEqual(engine.revoke("D/1").state, "withdrawn")
        self.assertEqual(engine.effective_version("D/1")["status"], "cancelled")

    def test_pending_changes_are_decided_separately(self):
        engine, july = self.engine, date(2030, 7, 1)
        engine.publish_event("policy_start", start("SEP"))
        engine.approve("SEP")
        self.change("SEP", "New")
        with self.assertWarnsRegex(PublishWarning, "pending"):
            engine.amend("SEP", july, {"limit": 75, "cap": 9})
        changes = engine.policy("SEP").pending_changes
        names = ["2030-07-01/cap", "2030-07-01/limit", "title"]
        self.assertEqual([change.name for change in changes], names)
        self.assertEqual(changes[0].by[0].office, "Core")
        with self.assertRaisesRegex(RequestError, "at least one"):
            engine.approve("SEP", only=[])

        engine.reject("SEP", "Too low", only=[names[0]])
        left = engine.approve("SEP", only=[july]).pending_changes
        self.assertEqual([change.name for change in left], ["title"])
        terms = engine.terms("SEP", on=july).payload
        self.assertEqual((terms["limit"], "cap" in terms), (75, False))
        self.assertNotEqual(terms["title"], "New")

    def test_an_approval_can_supersede_another_policy(self):
        for policy_id in ["S1", "S2"]:
            self.engine.publish_event("policy_start", start(policy_id))
        self.engine.approve("S1")
        self.engine.approve("S2", supersedes=["S1"])
        self.assertEqual(self.engine.policy("S1").state, "superseded")

    def test_a_lost_response_does_not_repeat_a_retraction(self):
        self.engine.publish_event("policy_start", start("W"))
        self.engine.approve("W")
        self.change("W", "New")
        self.engine.propose("W")

        class Proxy(BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                call("POST", self.path, body, dict(self.headers))
                self.send_error(502)

        url = self.serve(HTTPServer(("127.0.0.1", 0), Proxy))
        with self.assertRaisesRegex(NodeUnavailableError, "may or may not"):
            SyncEngine(url=url, token=NODE["token"]).retract("W")
        self.assertEqual(self.engine.policy("W").state, "approved")
        self.assertEqual(json.loads(call("GET", "/v1/policies/W"))["proposed"], [])

    def test_the_report_lists_sign_offs_by_version(self):
        engine, due = self.engine, date(2024, 5, 1)
        engine.publish_event("policy_start", start("R 1"), implement_by=due)
        first = engine.approve("R 1").approved_version
        [report] = engine.report("R 1")
        self.assertEqual(report.current.implement_by, due)
        self.assertTrue(report.current.offices[0].overdue)

        signed = engine.sign_off("R 1", note="Staff trained")
        self.assertEqual((signed.version, signed.repeated), (first, False))
        again = engine.sign_off("R 1", version=first, note="Again")
        self.assertEqual((again.note, again.repeated), ("Staff trained", True))
        self.change("R 1", "Second")
        second = engine.approve("R 1").approved_version

        [report] = engine.report("R 1")
        old, new = report.versions[-2:]
        self.assertEqual((old.version, new.version), (first, second))
        self.assertEqual(report.current, new)
        [before], [after] = old.offices, new.offices
        self.assertEqual((before.office, before.overdue), ("Core", False))
        self.assertEqual(before.signed_off.note, "Staff trained")
        self.assertEqual(before.signed_off.time, signed.by.time)
        self.assertEqual((after.signed_off, after.overdue), (None, False))
        self.assertEqual([duty.state for duty in report.offices[0].duties], ["late"])
        self.assertIn("R 1", [item.policy.policy_id for item in engine.report()])
        for as_of in [date(2020, 1, 1), datetime(2020, 1, 1, tzinfo=UTC)]:
            self.assertEqual(engine.report(as_of=as_of), ())


if __name__ == "__main__":
    unittest.main()
