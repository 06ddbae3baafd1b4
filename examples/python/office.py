"""Syncs an office's SQLite database both ways. Usage: python office.py DATABASE [PORT]

Fasti posts to /sync. Staff change dates with PATCH /policies/ID, and GET /edits lists the
edits that Fasti has not adopted. Authenticate staff before exposing it beyond localhost.
"""

import json
import sqlite3
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import UTC, date, datetime
from typing import Any

from flask import Flask, abort, request
from sync_engine import Delivery, EventListener, SyncEngine, errors
from werkzeug.serving import make_server

SCHEMA = """
CREATE TABLE IF NOT EXISTS policies (id PRIMARY KEY, start_date, end_date);
CREATE TABLE IF NOT EXISTS deliveries (id PRIMARY KEY, version, base);
CREATE TABLE IF NOT EXISTS outbox (number INTEGER PRIMARY KEY, record);
CREATE TABLE IF NOT EXISTS refused (record, reason);
CREATE TABLE IF NOT EXISTS secrets (secret);
"""
SAVE = "REPLACE INTO policies VALUES (:policy_id, :start_date, :end_date)"
SAVE_VERSION = "REPLACE INTO deliveries (id, version, base) VALUES (:policy_id, :version, :base)"
RECORD = """SELECT id AS policy_id, start_date, end_date, base AS "fasti:base"
FROM policies JOIN deliveries USING (id) WHERE id = ?"""
FORGET_ADOPTED = """DELETE FROM refused WHERE json_array(:policy_id, :start_date, :end_date)
= json_extract(record, '$.policy_id', '$.start_date', '$.end_date')"""
EDITS = "SELECT record, reason FROM refused UNION ALL SELECT record, 'queued' FROM outbox"

app = Flask(__name__)


class Database(sqlite3.Connection):
    """The listener's store. A canceled policy loses its row, and keeps its version."""

    def stored_version(self, delivery: Delivery) -> int | None:
        rows = self.execute("SELECT version FROM deliveries WHERE id = ?", [delivery.policy_id])
        return next((row["version"] for row in rows), None)

    def update(self, delivery: Delivery) -> None:
        for statement in (SAVE, FORGET_ADOPTED):
            self.execute(statement, {"end_date": None, **delivery.payload})
        self.execute(SAVE_VERSION, vars(delivery))

    def cancel(self, delivery: Delivery) -> None:
        self.execute("DELETE FROM policies WHERE id = ?", [delivery.policy_id])
        self.execute(SAVE_VERSION, vars(delivery))


@contextmanager
def transaction() -> Iterator[Database]:
    """Locks the database. Commits at the end of the block, unless that raises."""
    database = sqlite3.connect(app.config["DATABASE"], timeout=60, factory=Database)
    with closing(database), database:
        database.row_factory = sqlite3.Row
        database.execute("BEGIN IMMEDIATE")
        yield database


@app.patch("/policies/<path:policy_id>")
def edit(policy_id: str) -> dict[str, Any]:
    """Changes dates. The same transaction queues the record, so a crash loses nothing."""
    changes = request.get_json()
    if not isinstance(changes, dict) or changes.keys() - {"start_date", "end_date"}:
        abort(400, "Expected an object with start_date, end_date or both.")
    with transaction() as database:
        before = dict(database.execute(RECORD, [policy_id]).fetchone() or abort(404))
        record = before | changes
        if not has_valid_days(record["start_date"], record["end_date"]):
            abort(422, "Expected days as YYYY-MM-DD, and no end before the start.")
        if record != before:
            database.execute(SAVE, record)
            queued = json.dumps(record | {"edited": datetime.now(UTC).isoformat()})
            database.execute("INSERT INTO outbox (record) VALUES (?)", [queued])
    return {"before": before, "after": record}


@app.get("/edits")
def edits() -> list[dict[str, Any]]:
    with transaction() as database:
        return [json.loads(record) | {"reason": why} for record, why in database.execute(EDITS)]


def has_valid_days(start: object, end: object) -> bool:
    days = [start] if end is None else [start, end]
    try:
        return sorted(str(date.fromisoformat(str(day))) for day in days) == days
    except ValueError:
        return False


def publish(engine: SyncEngine, record: dict[str, Any]) -> str:
    """Returns why Fasti did not adopt the edit, or "". The base makes a repeat harmless."""
    # With its time, an edit that waited here does not overwrite a newer one.
    edited = datetime.fromisoformat(record.pop("edited"))
    while True:
        try:
            result = engine.publish_event("policy_update", record, time=edited)
            lost = [f"{o.field}: {o.reason}" for o in result.outcomes if o.outcome == "not_applied"]
            return "; ".join(lost) or ("it needs approval" if result.pending else "")
        except errors.SyncEngineError as error:
            # An unavailable node (503) or a bad token (401, 403) says nothing about the edit.
            if isinstance(error, errors.RequestError) and error.status not in (401, 403):
                return str(error)
            app.logger.error("Will publish %s again: %s", record["policy_id"], error)
            time.sleep(1)


def write_back(engine: SyncEngine) -> None:
    """Publishes the queued records in order, and keeps those that Fasti does not adopt."""
    while True:
        with transaction() as database:
            queued = database.execute("SELECT * FROM outbox ORDER BY number").fetchall()
        for number, record in queued:
            reason = publish(engine, json.loads(record))
            with transaction() as database:
                database.execute("DELETE FROM outbox WHERE number = ?", [number])
                if reason:
                    database.execute("INSERT INTO refused VALUES (?, ?)", [record, reason])
        time.sleep(0.2)


def main(path: str = "office.db", port: str = "0") -> None:
    app.config["DATABASE"] = path
    server, engine = make_server("127.0.0.1", int(port), app), SyncEngine()
    url = f"http://127.0.0.1:{server.port}"
    subscription = engine.subscribe(name="Schedule", callback_url=f"{url}/sync")
    with transaction() as database:
        database.executescript(SCHEMA)
        stored = next((row["secret"] for row in database.execute("SELECT * FROM secrets")), None)
        secret = subscription.secret or stored or engine.rotate_secret("Schedule")
        database.execute("REPLACE INTO secrets (rowid, secret) VALUES (1, ?)", [secret])
    listener = EventListener(secret, transaction=lambda delivery: transaction())
    app.post("/sync")(lambda: listener.handle(request.get_data(), request.headers))

    threading.Thread(target=write_back, args=[engine], daemon=True).start()
    print(url, flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
