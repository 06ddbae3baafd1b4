"""An office's system: a Flask callback that keeps policies in SQLite.

Usage: python office.py DATABASE [PORT]

It listens on localhost only. Verify signatures (docs/receiving.md) before exposing it.
"""

import sqlite3
import sys
from contextlib import closing

from flask import Flask, request
from sync_engine import SyncEngine
from werkzeug.serving import make_server

app = Flask(__name__)


def execute(statement: str, *values: str | None) -> None:
    """Runs one statement and commits it."""
    with closing(sqlite3.connect(app.config["DATABASE"])) as database, database:
        database.execute(statement, values)


@app.post("/sync")
def sync() -> dict[str, str]:
    """Applies a delivery. Applying it twice has the same effect as once."""
    event_type = request.get_json()["type"]
    payload = request.get_json()["payload"]
    if event_type == "policy_cancel":
        execute("DELETE FROM policies WHERE id = ?", payload["policy_id"])
    elif event_type.startswith("policy_"):
        values = payload["policy_id"], payload["start_date"], payload.get("end_date")
        execute("REPLACE INTO policies VALUES (?, ?, ?)", *values)
    return {"status": "ok"}


def main(database: str = "office.db", port: str = "0") -> None:
    """Subscribes at the local node and serves the callback."""
    app.config["DATABASE"] = database
    execute(
        "CREATE TABLE IF NOT EXISTS policies (id PRIMARY KEY, start_date, end_date)"
    )
    server = make_server("127.0.0.1", int(port), app)
    callback_url = f"http://127.0.0.1:{server.port}/sync"
    SyncEngine().subscribe(
        name="Schedule", callback_url=callback_url, start="beginning"
    )
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
