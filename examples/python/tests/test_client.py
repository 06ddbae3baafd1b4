"""The client against the real node in $XDG_DATA_HOME/fasti.

Run with `.ci/test --test publish_subscribe`, which starts that node.
"""

import json
import os
import queue
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest import mock
from urllib.request import ProxyHandler, Request, build_opener

from flask import Flask, request
from sync_engine import (
    DeliveryTimeoutError,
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
    headers = headers or {"Authorization": f"Bearer {NODE['token']}"}
    with build_opener(ProxyHandler({})).open(
        Request(NODE["http"] + path, body, headers, method=method)
    ) as response:
        return response.read()


def start(policy_id, day="2024-04-01"):
    return {"policy_id": policy_id, "start_date": day}


class ClientTest(unittest.TestCase):
    def serve(self, server):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_an_existing_callback_gets_the_payload_untouched_and_once(self):
        app, payloads = Flask("office"), queue.Queue()

        @app.post("/")
        def callback():
            payloads.put(request.get_json()["payload"])
            return {"status": "ok"}

        url, engine = self.serve(make_server("127.0.0.1", 0, app)), SyncEngine()
        first = engine.subscribe(name="NMB-Office-1", callback_url=url + "/old")
        self.addCleanup(call, "DELETE", f"/v1/subscriptions/{first.id}")
        with ThreadPoolExecutor() as pool:
            repeats = list(pool.map(engine.subscribe, ["NMB-Office-1"] * 4, [url] * 4))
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
            self.assertEqual(payloads.get_nowait(), payload)
        self.assertTrue(payloads.empty())

    def test_a_feed_is_refused_unless_it_is_declared_a_webhook(self):
        app = Flask("town")

        @app.get("/")
        def feed():
            return "BEGIN:VCALENDAR\r\nEND:VCALENDAR\r\n"

        url, engine = self.serve(make_server("127.0.0.1", 0, app)), SyncEngine()
        with self.assertRaisesRegex(RequestError, "serves an iCalendar feed"):
            engine.subscribe("Town", url)
        declared = engine.subscribe("Town", url, kind="webhook")
        call("DELETE", f"/v1/subscriptions/{declared.id}")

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
        with self.assertWarnsRegex(PublishWarning, "endDate.*end_date"):
            first = engine.publish_event(
                "policy_start", start("M") | {"endDate": "2025-01-01"}
            )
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


if __name__ == "__main__":
    unittest.main()
