"""An office's system: a Flask application that syncs policies in SQLite both ways.

Usage: python office.py DATABASE [PORT]

Fasti posts changes to /sync. Staff change a policy's dates with PATCH /policies/ID.
The table `policies` includes proposals, as calendars do. The view `schedule` does not.

It listens on localhost only. Verify signatures (docs/receiving.md) and authenticate
staff before exposing it.
"""

import json
import sqlite3
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import date, datetime
from typing import Any

from flask import Flask, abort, request
from sync_engine import RequestError, SyncEngine, SyncEngineError
from werkzeug.serving import make_server

SCHEMA = """
CREATE TABLE IF NOT EXISTS policies (id PRIMARY KEY, start_date, end_date);
CREATE TABLE IF NOT EXISTS deliveries (id PRIMARY KEY, version, base, status);
CREATE VIEW IF NOT EXISTS schedule AS
    SELECT policies.* FROM policies JOIN deliveries USING (id) WHERE status IS NULL;
CREATE TABLE IF NOT EXISTS outbox (number INTEGER PRIMARY KEY, record);
"""
SAVE = "REPLACE INTO policies VALUES (:policy_id, :start_date, :end_date)"
RECORD = """
SELECT id AS policy_id, start_date, end_date, base AS "fasti:base"
FROM policies JOIN deliveries USING (id) WHERE id = ?
"""
EDITED = "edited"  # In a queued record, the time of the edit.
RETRY_SECONDS = 1
UNCHANGED = "Nothing changed. An edit that awaits approval must be discarded in Fasti."

app = Flask(__name__)
edited = threading.Event()


@contextmanager
def transaction() -> Iterator[sqlite3.Connection]:
    """Commits at the end of the block, or rolls back after an exception."""
    connection = sqlite3.connect(app.config["DATABASE"], timeout=60)
    with closing(connection) as database, database:
        database.row_factory = sqlite3.Row
        database.execute("BEGIN IMMEDIATE")
        yield database


@app.post("/sync")
def sync() -> dict[str, str]:
    """Applies a delivery, unless it is a repeat or arrives after a newer one."""
    delivery = request.get_json()
    if not delivery["type"].startswith("policy_"):
        return {"status": "ok"}
    payload = delivery["payload"]
    key = payload["policy_id"], delivery["version"]
    with transaction() as database:
        newer = "SELECT 1 FROM deliveries WHERE id = ? AND version >= ?"
        if database.execute(newer, key).fetchone():
            return {"status": "ok"}
        row = *key, payload["fasti:base"], payload.get("fasti:status")
        database.execute("REPLACE INTO deliveries VALUES (?, ?, ?, ?)", row)
        if delivery["type"] == "policy_cancel":
            database.execute("DELETE FROM policies WHERE id = :policy_id", payload)
        else:
            database.execute(SAVE, payload | {"end_date": payload.get("end_date") or None})
    return {"status": "ok"}


@app.patch("/policies/<path:policy_id>")
def edit(policy_id: str) -> dict[str, Any]:
    """Changes dates. The same transaction queues the record, so a crash loses nothing."""
    changes = request.get_json()
    if not isinstance(changes, dict) or changes.keys() - {"start_date", "end_date"}:
        abort(400, "Expected an object with start_date, end_date or both.")
    with transaction() as database:
        before = dict(database.execute(RECORD, [policy_id]).fetchone() or abort(404))
        record = before | changes
        if not are_in_order(record["start_date"], record["end_date"] or "9999-12-31"):
            abort(422, "Expected days as YYYY-MM-DD, and no end before the start.")
        if record == before:
            return {"before": before, "after": record, "warning": UNCHANGED}
        database.execute(SAVE, record)
        queued = json.dumps(record | {EDITED: datetime.now().astimezone().isoformat()})
        database.execute("INSERT INTO outbox (record) VALUES (?)", [queued])
    edited.set()
    return {"before": before, "after": record}


def are_in_order(*days: object) -> bool:
    """Whether the days are valid and ascending."""
    try:
        return sorted(str(date.fromisoformat(str(day))) for day in days) == list(days)
    except ValueError:
        return False


def write_back(engine: SyncEngine) -> None:
    """Publishes the queued records in order. The base makes a repeat harmless."""
    while True:
        edited.clear()
        with transaction() as database:
            row = database.execute("SELECT * FROM outbox ORDER BY number").fetchone()
        if row is None:
            edited.wait()
            continue
        record = json.loads(row["record"])
        # With its time, an edit that waited here does not overwrite a newer one.
        when = datetime.fromisoformat(record.pop(EDITED)) if EDITED in record else None
        try:
            engine.publish_event("policy_update", record, time=when)
        except SyncEngineError as error:
            app.logger.error("Could not publish %s: %s", row["record"], error)
            # After a refusal, Fasti delivers its version again.
            if not (isinstance(error, RequestError) and error.status in (404, 422)):
                time.sleep(RETRY_SECONDS)
                continue
        with transaction() as database:
            database.execute("DELETE FROM outbox WHERE number = ?", [row["number"]])


def main(path: str = "office.db", port: str = "0") -> None:
    """Subscribes at the local node and serves the application."""
    app.config["DATABASE"] = path
    with transaction() as database:
        database.executescript(SCHEMA)
    server, engine = make_server("127.0.0.1", int(port), app), SyncEngine()
    url = f"http://127.0.0.1:{server.port}"
    engine.subscribe(
        name="Schedule",
        callback_url=f"{url}/sync",
        start="beginning",
        kind="webhook",
        two_way=True,
    )
    threading.Thread(target=write_back, args=[engine], daemon=True).start()
    print(url, flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
