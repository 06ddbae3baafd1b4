"""Fasti's side of the end-to-end comparison with NATS: offices' webhooks commit to SQLite.

The receivers do the same work as those of `nats_baseline.py`, and are timed in the same way.

Usage: webhooks.py DIRECTORY PUBLISHER RECEIVER..., where the last are the data directories of running
nodes. Prints one JSON object.
"""

import asyncio
import json
import multiprocessing
import sys
import time
from contextlib import suppress
from http.client import HTTPConnection
from multiprocessing.connection import Connection
from pathlib import Path
from urllib.parse import urlsplit

from nats_baseline import SINGLES, last_report, open_database, percentiles, publication


class Node:
    """A connection to a running node."""

    def __init__(self, directory: Path) -> None:
        address = json.loads((directory / "node.json").read_text())
        self.connection = HTTPConnection(urlsplit(address["http"]).netloc)
        self.headers = {
            "Authorization": f"Bearer {address['token']}",
            "Content-Type": "application/json",
        }

    def post(self, path: str, body: bytes) -> None:
        self.connection.request("POST", path, body, self.headers)
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise RuntimeError(f"{path} returned {response.status}: {text!r}")


async def serve(node: Path, file: Path, reports: Connection) -> None:
    """Subscribes at a node. Reports the time when it is ready, and after each commit."""
    database = open_database(file)

    async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(asyncio.IncompleteReadError, ConnectionError):
            while True:
                lines = (await reader.readuntil(b"\r\n\r\n")).lower().split(b"\r\n")
                lengths = [line[15:] for line in lines if line.startswith(b"content-length:")]
                body = await reader.readexactly(int(lengths[0]) if lengths else 0)
                if body:
                    policy = json.loads(body)["payload"]["policy_id"]
                    database.execute("REPLACE INTO policies VALUES (?, ?)", (policy, body))
                    reports.send(time.monotonic())
                writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")

    server = await asyncio.start_server(handle, "127.0.0.1", 0)
    subscription = {
        "name": "Schedule",
        "callback_url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/",
        "format": "plain",
        "options": {"effective": True},
    }
    await asyncio.to_thread(Node(node).post, "/v1/subscriptions", json.dumps(subscription).encode())
    reports.send(time.monotonic())
    await server.serve_forever()


def receiver(node: Path, file: Path, reports: Connection) -> None:
    asyncio.run(serve(node, file, reports))


def measure(directory: Path, publisher: Path, *nodes: Path) -> dict[str, float]:
    context = multiprocessing.get_context("spawn")
    pipes: list[Connection] = []
    for number, node in enumerate(nodes):
        ours, theirs = context.Pipe(duplex=False)
        arguments = (node, directory / f"receiver{number}.db", theirs)
        context.Process(target=receiver, args=arguments, daemon=True).start()
        pipes.append(ours)
    last_report(pipes)

    core = Node(publisher)
    delays = []
    for number in range(SINGLES):
        start = time.monotonic()
        core.post("/v1/publish", publication(number))
        delays.append(last_report(pipes) - start)
    return percentiles(delays)


if __name__ == "__main__":
    print(json.dumps(measure(*map(Path, sys.argv[1:]))))
