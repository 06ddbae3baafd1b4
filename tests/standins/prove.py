"""Drives a stand-in with the official client of its service. Exits with 1 if a story fails.

This shows that the client and the stand-in understand each other, and that answers have only published fields and
types. It can't show that the real service behaves as the stand-in assumes.
"""

import argparse
import asyncio
import importlib
import inspect
import os
import subprocess
import sys
import traceback
from contextlib import contextmanager
from pathlib import Path

import requests


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", choices=["google", "microsoft"])
    service = parser.parse_args().service
    # Tests leave nothing in the source tree.
    sys.dont_write_bytecode = True
    os.environ["no_proxy"] = "127.0.0.1"
    proof = importlib.import_module(f"prove_{service}")
    stories = [story for name, story in vars(proof).items() if name.startswith("story_")]
    with started(service, "--page", "3") as stand_in:
        results = [passes(story, proof.Client(stand_in, story.__name__)) for story in stories]
    with started(service, "--token-lifetime", "0") as stand_in:
        results.append(passes(proof.an_expired_token_is_refused, proof.Client(stand_in, "late")))
    return 0 if all(results) else 1


@contextmanager
def started(*arguments):
    command = [sys.executable, Path(__file__).with_name("serve.py"), *arguments]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        yield StandIn(f"http://127.0.0.1:{int(server.stdout.readline())}")


class StandIn:
    def __init__(self, origin):
        self.origin = origin

    def control(self, **orders):
        requests.post(f"{self.origin}/control", json=orders).raise_for_status()

    @contextmanager
    def counting(self, **expected):
        before = requests.get(f"{self.origin}/control").json()
        yield
        after = requests.get(f"{self.origin}/control").json()
        assert {name: after[name] - before[name] for name in expected} == expected, (before, after)


def passes(story, client):
    try:
        if inspect.iscoroutine(result := story(client)):
            asyncio.run(result)
    except Exception:
        print("FAILED", story.__name__, traceback.format_exc(), flush=True)
        return False
    print("ok", story.__name__, flush=True)
    return True


if __name__ == "__main__":
    sys.exit(main())
