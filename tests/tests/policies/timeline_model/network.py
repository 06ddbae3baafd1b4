"""The nodes that timeline_model.rs runs, their clock, and a subscriber of each kind at each node."""

import json
import threading
import time
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

OPENER = build_opener(ProxyHandler({}))
# Its days begin seven or six hours after those of UTC.
ZONE = "America/Denver"
SUBSCRIPTIONS = {"effective": {}, "approved": {"approved": True}, "working": {"options": {"effective": False}}}


class Network:
    def __init__(self, clock: Path) -> None:
        self.clock = clock
        self.today = ""
        self.offices: dict[str, list[str]] = {}
        self.feeds: dict[str, str] = {}
        self.deliveries: dict[tuple[str, str], Any] = {}  # The newest, by "office/subscription" and UID.
        deliveries, lock = self.deliveries, threading.Lock()

        class Subscriber(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                key = self.path[1:], body["uid"]
                with lock:
                    deliveries[key] = max(body, deliveries.get(key, body), key=lambda item: item["version"])
                self.send_response_only(204)
                self.end_headers()

        class Server(ThreadingHTTPServer):
            request_queue_size = 128

        self.server = Server(("127.0.0.1", 0), Subscriber)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.control("sync")

    def control(self, command: str) -> None:
        """Sends a command to timeline_model.rs, which replies with each running node's address and token."""
        print(command, flush=True)
        self.offices = json.loads(input())

    def advance(self, day: str) -> None:
        """Moves all clocks to the evening of a day, when it is already the next day in UTC."""
        offset = datetime.fromisoformat(f"{day}T20:00-07:00").timestamp() - time.time()
        staged = self.clock.with_suffix(".new")
        staged.write_text(f"{offset:+.0f}")
        staged.replace(self.clock)
        self.today = day

    def now(self) -> str:
        moment = datetime.fromtimestamp(time.time() + int(self.clock.read_text()), UTC)
        return moment.strftime("%Y-%m-%dT%H:%M:%S.%fZ")

    def subscribe(self, office: str) -> None:
        for name, version in SUBSCRIPTIONS.items():
            url = f"http://127.0.0.1:{self.server.server_port}/{office}/{name}"
            settings = {"kind": "webhook", "format": "plain", "start": "beginning", **version}
            self.send(office, "POST /v1/subscriptions", {"name": name, "callback_url": url, **settings})
        self.feeds[office] = self.send(office, "POST /v1/feeds", {"calendar": "policies"})["path"]

    def send(self, office: str, request: str, body: object = None) -> Any:
        (method, path), (url, token) = request.split(), self.offices[office]
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        # A user who enters an earlier value again means it, unlike a program that resends a record.
        headers["X-Requested-With"] = "fasti"
        data = None if body is None else json.dumps(body).encode()
        if isinstance(body, str):
            data, headers = body.encode(), headers | {"Content-Type": "application/xml", "Depth": "1"}
        try:
            with OPENER.open(Request(url + path, data, headers, method=method), timeout=60) as response:
                text = response.read().decode()
                return json.loads(text) if "json" in response.headers.get("Content-Type", "") else text
        except HTTPError as error:
            raise RuntimeError(f"{request} {body} at {office}: {error.read().decode()}") from None
