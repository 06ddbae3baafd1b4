"""The baseline for `bench nats`: NATS JetStream delivers to receivers that commit to SQLite.

Each receiver is a process that commits every message (WAL, synchronous=FULL) and then acknowledges it.
Nothing is signed, and the broker keeps its default of not syncing each message.

Usage: nats_baseline.py URL DIRECTORY RECEIVERS [--no-burst]. Prints one JSON object.
"""

import asyncio
import json
import multiprocessing
import sqlite3
import statistics
import sys
import time
from multiprocessing.connection import Connection
from pathlib import Path

import nats
from nats.aio.msg import Msg

WARM_UP = 20
PUBLISHES = 300
BURST = 10_000
IN_FLIGHT = 64
SINGLES = WARM_UP + PUBLISHES
TIMEOUT_SECONDS = 300


def publication(number: int) -> bytes:
    payload = {
        "policy_id": f"YSP-{number}",
        "start_date": "2024-04-01",
        "end_date": "2024-12-31",
        "title": f"Youth Sports Funding {number}",
        "region": "west",
        "budget_eur": 250_000 + number,
    }
    return json.dumps({"type": "policy_start", "payload": payload}).encode()


def open_database(file: Path) -> sqlite3.Connection:
    database = sqlite3.connect(file, isolation_level=None)
    database.executescript(
        "PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL;"
        "CREATE TABLE policies (id TEXT PRIMARY KEY, body BLOB)"
    )
    return database


def percentiles(delays: list[float]) -> dict[str, float]:
    delays = sorted(delays[WARM_UP:])
    return {
        "p50_ms": round(statistics.median(delays) * 1000, 3),
        "p99_ms": round(delays[len(delays) * 99 // 100] * 1000, 3),
    }


async def consume(url: str, file: Path, reports: Connection) -> None:
    """Reports the time when it is ready, after each single message, and after the burst."""
    database = open_database(file)
    stored: set[str] = set()

    async def store(message: Msg) -> None:
        policy = json.loads(message.data)["payload"]["policy_id"]
        database.execute("REPLACE INTO policies VALUES (?, ?)", (policy, message.data))
        stored.add(policy)
        if len(stored) <= SINGLES or len(stored) == SINGLES + BURST:
            reports.send(time.monotonic())
        await message.ack()

    client = await nats.connect(url)
    await client.jetstream().subscribe("policies", durable=file.stem, cb=store, manual_ack=True)
    reports.send(time.monotonic())
    await asyncio.Event().wait()


def receiver(url: str, file: Path, reports: Connection) -> None:
    asyncio.run(consume(url, file, reports))


def last_report(pipes: list[Connection]) -> float:
    times: list[float] = []
    for pipe in pipes:
        if not pipe.poll(TIMEOUT_SECONDS):
            raise TimeoutError("a receiver did not report")
        times.append(pipe.recv())
    return max(times)


async def measure(url: str, directory: Path, receivers: int, burst: bool) -> dict[str, float]:
    client = await nats.connect(url)
    stream = client.jetstream()
    await stream.add_stream(name="POLICIES", subjects=["policies"])
    context = multiprocessing.get_context("spawn")
    pipes: list[Connection] = []
    for number in range(receivers):
        ours, theirs = context.Pipe(duplex=False)
        arguments = (url, directory / f"receiver{number}.db", theirs)
        context.Process(target=receiver, args=arguments, daemon=True).start()
        pipes.append(ours)
    last_report(pipes)

    delays = []
    for number in range(SINGLES):
        start = time.monotonic()
        await stream.publish("policies", publication(number))
        delays.append(last_report(pipes) - start)
    figures = percentiles(delays)

    async def publish_share(first: int) -> None:
        for number in range(SINGLES + first, SINGLES + BURST, IN_FLIGHT):
            await stream.publish("policies", publication(number))

    if burst:
        start = time.monotonic()
        await asyncio.gather(*(publish_share(first) for first in range(IN_FLIGHT)))
        figures["events_per_second"] = round(BURST / (last_report(pipes) - start))
    await client.close()
    return figures


if __name__ == "__main__":
    run = measure(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), "--no-burst" not in sys.argv)
    print(json.dumps(asyncio.run(run)))
