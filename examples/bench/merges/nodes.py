"""Merges cases on two real Fasti nodes, which are partitioned by stopping one of them."""

import json
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from cases import Case, Merge

TIMEOUT_SECONDS = 600
POLL_SECONDS = 0.1


class NodeError(Exception):
    """A node failed, refused a request, or disagreed with the other one."""


def merge_with_fasti(binary: Path, cases: Sequence[Case]) -> list[Merge]:
    """Publishes each case as a policy. The right side is the newer edit."""
    with tempfile.TemporaryDirectory(prefix="fasti-merges-") as directory:
        left = Node(binary, Path(directory, "left"))
        right = Node(binary, Path(directory, "right"))

        left.command("init", "--office", "Left")
        with left.running():
            invitation = left.command("member", "invite", "--office", "Right", "--json")
            right.command("join", json.loads(invitation)["ticket"])
            with right.running():
                left.publish("policy_start", [case.base for case in cases])
                _wait_for_same_entries(left, right)
            left.publish("policy_update", [case.left for case in cases])

        with right.running():
            right.publish("policy_update", [case.right for case in cases])
            with left.running():
                _wait_for_same_entries(left, right)
                return [
                    _agreed_merge(left, right, number, case)
                    for number, case in enumerate(cases)
                ]


class Node:
    """An office's data directory, and its node on the loopback interface."""

    def __init__(self, binary: Path, directory: Path) -> None:
        self._binary = binary
        self._directory = directory
        # A fixed port lets the nodes find each other after both have restarted.
        self._port = _free_port()

    def command(self, *arguments: str) -> bytes:
        """Runs a `fasti` command, and returns its output."""
        command = self._command_line(*arguments)
        return subprocess.run(command, capture_output=True, check=True, env={}).stdout

    @contextmanager
    def running(self) -> Iterator[None]:
        """Runs the node for the duration of a `with` block."""
        addresses = [f"--listen=/ip4/127.0.0.1/tcp/{self._port}", "--http=127.0.0.1:0"]
        # The Automerge document only records merges, and would slow the run.
        command = self._command_line("run", "--no-mdns", "--no-automerge", *addresses)
        log = self._directory.with_suffix(".log")
        with log.open("wb") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output, env={})

        def is_ready() -> bool:
            if process.poll() is not None:
                raise NodeError(f"a node exited:\n{log.read_text()}")
            try:
                self.request("GET", "/v1/status")
            except (FileNotFoundError, ConnectionError):
                return False
            return True

        try:
            _wait_until("a node to start", is_ready)
            yield
        finally:
            process.terminate()
            process.wait()

    def publish(self, event_type: str, texts: Sequence[str]) -> None:
        """Sets the text of each policy, whose ID is its position in the list."""
        for number, text in enumerate(texts):
            payload = {
                "policy_id": str(number),
                "start_date": "2024-04-01",
                "description": text,
            }
            body = json.dumps({"type": event_type, "payload": payload})
            self.request("POST", "/v1/publish", body)

    def merge(self, number: int) -> Merge:
        """The text that a policy shows, and whether the node lists a conflict for it."""
        terms = self.request("GET", f"/v1/policies/{number}/terms")
        listed = self.request("GET", f"/v1/conflicts?uid=policy-{number}")
        text = terms["payload"].get("description", "")
        return Merge(text, has_conflict=bool(listed["conflicts"]))

    def request(self, method: str, path: str, body: str | None = None) -> Any:
        """Returns the JSON body of a successful response."""
        endpoint = json.loads((self._directory / "node.json").read_bytes())
        address = urlsplit(endpoint["http"]).netloc
        headers = {
            "Authorization": f"Bearer {endpoint['token']}",
            "Content-Type": "application/json",
        }
        with closing(HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            content = response.read().decode()

        if response.status >= 300:
            raise NodeError(f"{method} {path} returned {response.status}: {content}")
        return json.loads(content)

    def _command_line(self, *arguments: str) -> list[str]:
        # Callers pass an empty environment, so that FASTI_URL cannot select another node.
        return [str(self._binary), *arguments, "--dir", str(self._directory)]


def _agreed_merge(left: Node, right: Node, number: int, case: Case) -> Merge:
    merge = left.merge(number)
    if merge != right.merge(number):
        raise NodeError(f"the nodes disagree on {case.path} in {case.commit}")
    return merge


def _wait_for_same_entries(left: Node, right: Node) -> None:
    def frontier(node: Node) -> Any:
        return node.request("GET", "/v1/status")["frontier"]

    _wait_until("the nodes to sync", lambda: frontier(left) == frontier(right))


def _wait_until(goal: str, is_reached: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not is_reached():
        if time.monotonic() > deadline:
            raise NodeError(f"waited {TIMEOUT_SECONDS} s for {goal}")
        time.sleep(POLL_SECONDS)


def _free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        port: int = listener.getsockname()[1]
    return port
