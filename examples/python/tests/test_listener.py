"""EventListener with signed requests, and behind the real node in $FASTI_DIR.

Run with `.ci/test --test publish_subscribe`, which starts that node.
"""

import base64
import hmac
import json
import multiprocessing
import os
import random
import re
import sqlite3
import tempfile
import threading
import time
import unittest
import warnings
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import chdir, closing, contextmanager
from pathlib import Path
from unittest import mock

from flask import Flask, request
from sync_engine import EventListener, PublishWarning, SyncEngine
from test_office import day, eventually
from test_two_way import call
from werkzeug.serving import make_server

KEY, OTHER_KEY = b"k" * 32, b"o" * 32
GUIDE = Path(__file__).parents[3] / "docs/receiving.md"


def secret(key=KEY):
    return "whsec_" + base64.b64encode(key).decode()


def signed(body, keys=(KEY,), age=0, message_id="m-1"):
    """Returns the arguments of `handle`."""
    timestamp = str(int(time.time()) - age)
    text = f"{message_id}.{timestamp}.".encode() + body
    digests = (base64.b64encode(hmac.digest(key, text, "sha256")) for key in keys)
    return body, {
        "Webhook-Id": message_id,
        "Webhook-Timestamp": timestamp,
        "Webhook-Signature": " ".join(f"v1,{digest.decode()}" for digest in digests),
    }


def message(version, kind="policy_update", uid="policy-P"):
    payload = {"policy_id": "P", "limit": version}
    fields = {"uid": uid, "version": version, "state": "settled", "event": {}}
    return json.dumps({"type": kind, "payload": payload, **fields}).encode()


def send(listener, version, kind="policy_update"):
    """Returns the reply's `applied`."""
    body, status = listener.handle(*signed(message(version, kind)))
    assert status == 200, body
    return json.loads(body).get("applied")


def guide(versioned):
    """Runs the guide's application in the working directory, and returns its names."""
    _, plain, versions = re.findall(r"```python\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    names = {"__name__": "guide"}
    exec(plain + versions if versioned else plain, names)  # noqa: S102
    return names


def stored_payloads():
    with closing(sqlite3.connect("schedule.db")) as database:
        rows = database.execute("SELECT uid, payload FROM policies")
        return {uid: json.loads(payload) for uid, payload in rows}


def send_from_new_listener(version):
    return send(guide(versioned=True)["listener"], version)


class Recorder:
    """A store that keeps its calls, and the last one for each policy or event."""

    def __init__(self):
        self.calls, self.last = [], {}

    def update(self, delivery):
        self.record("update", delivery)

    def cancel(self, delivery):
        self.record("cancel", delivery)

    def record(self, method, delivery):
        self.calls.append((method, delivery.version))
        state = method, delivery.status, delivery.payload.get("version")
        self.last[delivery.policy_id or delivery.uid] = state


class SignatureTest(unittest.TestCase):
    def setUp(self):
        self.store = Recorder()
        self.listener = EventListener(secret(), self.store)

    def test_the_example_of_standard_webhooks_verifies(self):
        # From the tests of the specification's reference libraries.
        listener = EventListener("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", self.store)
        headers = {
            "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
            "webhook-timestamp": "1614265330",
            "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
        }
        # It is authentic for five minutes either way, but it is no delivery.
        for offset, status in [(-301, 401), (-300, 422), (0, 422), (300, 422), (301, 401)]:
            with mock.patch("time.time", return_value=1614265330 + offset):
                reply = listener.handle(b'{"test": 2432232314}', headers)
                self.assertEqual(reply.status, status, offset)
                self.assertEqual(listener.handle(b'{"test": 2432232315}', headers).status, 401)

    def test_either_side_can_rotate_first(self):
        both = EventListener([secret(OTHER_KEY), secret()], self.store)
        self.assertEqual(both.handle(*signed(message(1))).status, 200)
        self.assertEqual(self.listener.handle(*signed(message(2), [OTHER_KEY, KEY])).status, 200)
        self.assertEqual(self.store.calls, [("update", 1), ("update", 2)])

    def test_an_unverified_request_reaches_no_store(self):
        body, headers = signed(message(1))
        requests = [
            (message(2), headers),
            signed(body, [OTHER_KEY]),
            signed(body, age=3600),
            signed(body, message_id="m.1"),
        ]
        for name in headers:
            requests.append((body, {key: headers[key] for key in headers if key != name}))
            requests += [(body, headers | {name: text}) for text in ["", "²\ud800", "9" * 5000]]
        for arguments in requests:
            self.assertEqual(self.listener.handle(*arguments).status, 401, arguments)
        self.assertEqual(self.store.calls, [])

    def test_only_a_delivery_reaches_the_store(self):
        for body in [b"", b"\xff", b"[]", b"{}", b'{"type": "policy_start", "payload": 1}']:
            self.assertEqual(self.listener.handle(*signed(body)).status, 422, body)
        reply = self.listener.handle(*signed(b'{"type": "fasti_test", "payload": {}}'))
        self.assertEqual(reply, ('{"status": "ok"}', 200))
        self.assertEqual(self.store.calls, [])

    def test_a_listener_needs_a_secret_and_one_store(self):
        for unusable in [None, "", [], "whsec_", "password", secret(b"short")]:
            with self.assertRaisesRegex(ValueError, "secret"):
                EventListener(unusable, self.store)
        with self.assertRaises(TypeError):
            EventListener(secret())
        with self.assertRaises(TypeError):
            EventListener(secret(), self.store, transaction=mock.Mock())


class DirectoryTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch.dict(os.environ, FASTI_SECRET=secret()))


class VersionTest(DirectoryTest):
    def test_without_versions_a_repeat_repairs_another_process_s_late_commit(self):
        first, second = (guide(versioned=False)["listener"] for _ in range(2))
        for listener, version, limit in [(first, 2, 2), (first, 1, 2), (second, 1, 1), (first, 2, 2)]:
            self.assertIsNone(send(listener, version))
            self.assertEqual(stored_payloads()["policy-P"]["limit"], limit)

    def test_a_failed_write_does_not_count_as_written(self):
        store = mock.Mock()
        store.update.side_effect = [OSError, None]
        listener = EventListener(secret(), store)
        with self.assertRaises(OSError):
            send(listener, 2)
        send(listener, 1)
        self.assertEqual(store.update.call_args.args[0].version, 1)

    def test_stored_versions_outlast_a_restart_and_a_cancellation(self):
        self.assertEqual([send_from_new_listener(version) for version in [7, 7, 6]], ["7"] * 3)
        self.assertEqual(stored_payloads()["policy-P"]["limit"], 7)
        self.assertEqual(send(guide(versioned=True)["listener"], 9, "policy_cancel"), "9")
        self.assertEqual(send_from_new_listener(8), "9")
        self.assertEqual(stored_payloads(), {})

    def test_a_repeat_of_a_stored_version_keeps_a_local_edit(self):
        names = guide(versioned=True)
        send(names["listener"], 7)
        names["execute"]("UPDATE policies SET payload = '\"edited\"'")
        send(names["listener"], 7)
        self.assertEqual(stored_payloads(), {"policy-P": "edited"})

    def test_a_version_that_was_not_committed_is_not_applied(self):
        store = mock.Mock()

        @contextmanager
        def transaction(delivery):
            yield store
            store.commit()

        listener = EventListener(secret(), transaction=transaction)
        # The cancellation deletes the version with the record, or leaves the old one.
        for after in [None, 1]:
            store.stored_version.side_effect = [1, after]
            self.assertIsNone(send(listener, 2, "policy_cancel"))

        store.stored_version.side_effect = [1, 2]
        store.commit.side_effect = OSError
        with self.assertRaises(OSError):
            send(listener, 2)

    def test_the_newest_version_wins_among_processes(self):
        versions = random.sample(range(1, 41), 40)
        with ProcessPoolExecutor(4, multiprocessing.get_context("spawn")) as pool:
            replies = list(pool.map(send_from_new_listener, versions))
        for version, applied in zip(versions, replies, strict=True):
            self.assertGreaterEqual(int(applied), version)
        self.assertEqual(stored_payloads()["policy-P"]["limit"], 40)

    def test_threads_write_one_policy_in_order(self):
        class Slow(Recorder):
            def update(self, delivery):
                time.sleep(random.uniform(0, 0.01))
                super().update(delivery)

        store = Slow()
        listener = EventListener(secret(), store)
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda version: send(listener, version), range(1, 41)))
        self.assertEqual(store.calls, sorted(store.calls))
        self.assertEqual(store.calls[-1], ("update", 40))


class NodeTest(DirectoryTest):
    def setUp(self):
        super().setUp()
        warnings.simplefilter("ignore", PublishWarning)
        self.engine = SyncEngine()
        self.node = json.loads(Path(os.environ["FASTI_DIR"], "node.json").read_text())
        self.api("PUT", "/v1/four-eyes", {"on": False})

    def api(self, method, path, body=None):
        return call(method, self.node["http"] + path, body, self.node["token"])

    def serve(self, app):
        server = make_server("127.0.0.1", 0, app)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.port}/sync"

    def subscribe(self, name, **fields):
        """Returns the store of a new listener."""
        app, store = Flask(name), Recorder()
        listener = EventListener(secret(), store)
        app.post("/sync")(lambda: listener.handle(request.get_data(), request.headers))
        subscription = {"name": name, "callback_url": self.serve(app), "secret": secret()}
        self.api("POST", "/v1/subscriptions", subscription | fields)
        self.addCleanup(self.api, "DELETE", f"/v1/subscriptions/{name}")
        return store

    def test_the_guide_s_application_gets_the_adopted_schedule(self):
        engine = self.engine
        adopted = {"policy_id": "G", "start_date": day(-5), "budget": 1}
        engine.publish_event("policy_start", adopted)
        engine.approve("G")
        engine.publish_event("policy_update", {"policy_id": "G", "budget": 999})
        engine.propose_event("policy_start", {"policy_id": "H", "start_date": day(5)})

        # The secret exists only once the URL does.
        names = {"app": Flask("not yet started")}
        url = self.serve(lambda *arguments: names["app"](*arguments))
        os.environ["FASTI_SECRET"] = engine.subscribe("Guide", url).secret
        self.addCleanup(self.api, "DELETE", "/v1/subscriptions/Guide")
        names |= guide(versioned=True)
        eventually(lambda: stored_payloads().get("policy-G"), adopted)

        self.assertNotEqual(engine.rotate_secret("Guide"), os.environ["FASTI_SECRET"])
        engine.approve("G")
        engine.wait_for_delivery("G")
        self.assertEqual(stored_payloads()["policy-G"]["budget"], 999)
        self.assertNotIn("policy-H", stored_payloads())
        self.assertTrue(self.api("POST", "/v1/subscriptions/Guide/test")["delivered"])

    def test_both_formats_tell_why_a_policy_does_not_bind(self):
        engine = self.engine
        stores = [
            self.subscribe(name, format=name, options={"proposals": True})
            for name in ["plain", "cloudevents"]
        ]

        def expect(policy_id, *state):
            eventually(lambda: [store.last.get(policy_id) for store in stores], [state] * 2)

        # In a CloudEvent, a publisher's `version` must not pass for Fasti's.
        fields = {"start_date": day(-5), "version": "v2"}
        engine.propose_event("policy_start", {"policy_id": "A/1", **fields})
        expect("A/1", "cancel", "proposed", "v2")
        engine.approve("A/1")
        expect("A/1", "update", None, "v2")
        engine.suspend("A/1")
        engine.approve("A/1")
        expect("A/1", "cancel", "suspended", "v2")

        for policy_id in "BCDE":
            engine.publish_event("policy_start", {"policy_id": policy_id, **fields})
            expect(policy_id, "update", None, "v2")
        engine.publish_event("policy_cancel", {"policy_id": "B"})
        expect("B", "cancel", "cancelled", "v2")
        engine.approve("C")
        engine.approve("D", supersedes=["C"])
        expect("C", "cancel", "superseded", "v2")
        self.api("POST", "/v1/erasures", {"events": ["policy-E"]})
        expect("E", "cancel", "cancelled", None)

    def test_an_ordinary_event_has_no_policy(self):
        types = ["event_update", "event_cancel"]
        stores = [self.subscribe(name, format=name, types=types) for name in ["plain", "cloudevents"]]
        event = {"title": "Kickoff", "start": f"{day(5)}T09:00:00", "timeZone": "Asia/Tokyo"}
        uid = self.api("POST", "/v1/events", event)["uid"]
        for store in stores:
            eventually(lambda store=store: store.last.get(uid), ("update", None, None))
        self.api("DELETE", f"/v1/events/{uid}")
        for store in stores:
            eventually(lambda store=store: store.last.get(uid), ("cancel", "cancelled", None))


if __name__ == "__main__":
    unittest.main()
