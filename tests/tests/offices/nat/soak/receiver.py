"""An office's system, which keeps the newest delivery of each event in SQLite.

Usage: python3 receiver.py DATABASE PORT

A GET returns the stored deliveries as a JSON array.
"""

import json
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

SCHEMA = """
PRAGMA synchronous = OFF;
CREATE TABLE events (uid TEXT PRIMARY KEY, version INTEGER, delivery TEXT);
"""
SAVE = """
INSERT INTO events VALUES (:uid, :version, :delivery)
ON CONFLICT (uid) DO UPDATE SET version = :version, delivery = :delivery WHERE version < :version
"""

database = sqlite3.connect(sys.argv[1])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        delivery = json.loads(body)["data"]
        is_about_an_event = "uid" in delivery
        if is_about_an_event:
            with database:
                database.execute(SAVE, delivery | {"delivery": json.dumps(delivery)})
        self.respond("{}")

    def do_GET(self) -> None:
        rows = database.execute("SELECT delivery FROM events")
        self.respond("[" + ",".join(delivery for (delivery,) in rows) + "]")

    def respond(self, text: str) -> None:
        body = text.encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Only errors are logged."""


class Server(HTTPServer):
    # A node sends up to 32 deliveries at once.
    request_queue_size = 64


database.executescript(SCHEMA)
Server(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
