"""HTTP requests with retries."""

import json
import random
import ssl
import time
from collections.abc import Mapping
from contextlib import closing
from datetime import date
from http.client import HTTPConnection, HTTPException
from io import BytesIO
from typing import Any
from urllib.parse import urlsplit

from .discovery import Endpoint, Locator
from .errors import NodeUnavailableError, RequestError, SyncEngineError

RETRY_STATUSES = frozenset({408, 429, 500, 502, 503, 504, 507})
FIRST_BACKOFF_SECONDS = 0.1
MAX_BACKOFF_SECONDS = 2.0
ATTEMPT_TIMEOUT_SECONDS = 10.0


class Transport:
    """Sends requests until one is answered or time runs out."""

    def __init__(self, locator: Locator, retry_seconds: float) -> None:
        self._locator = locator
        self._retry_seconds = retry_seconds

    def request(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        *,
        repeatable: bool = True,
    ) -> dict[str, Any]:
        """Returns the response's JSON object.

        A request that is not `repeatable` is retried only if it cannot have been applied.
        """
        text = (
            None if body is None else json.dumps(body, default=_encode, allow_nan=False)
        )
        content = self.send(method, path, text, headers, repeatable=repeatable)
        return parse_object(200, content)

    def send(
        self,
        method: str,
        path: str,
        body: str | bytes | None = None,
        headers: Mapping[str, str] | None = None,
        *,
        repeatable: bool = True,
    ) -> bytes:
        """Like `request`, for bodies of any type."""
        headers = headers or {}
        deadline = time.monotonic() + self._retry_seconds
        backoff = FIRST_BACKOFF_SECONDS
        while True:
            connected = False
            try:
                endpoint = self._locator.locate()
                with closing(endpoint.connect(ATTEMPT_TIMEOUT_SECONDS)) as connection:
                    if connection.sock is None:
                        connection.connect()
                    connected = True
                    return _exchange(endpoint, connection, method, path, body, headers)
            except ssl.SSLCertVerificationError as error:
                raise SyncEngineError(
                    f"the node's certificate is not trusted; set SSL_CERT_FILE ({error})"
                ) from error
            except (OSError, HTTPException, RequestError) as error:
                must_wait = isinstance(error, RequestError) and _must_wait(error)
                is_refusal = isinstance(error, RequestError) and error.status not in RETRY_STATUSES
                if is_refusal and not must_wait:
                    raise
                if connected and not (repeatable or must_wait):
                    message = (
                        f"{method} {path} may or may not have been applied: {error}"
                    )
                    raise NodeUnavailableError(message, None) from error
                if time.monotonic() >= deadline:
                    message = f"{method} {path} failed after {self._retry_seconds:g} s: {error}"
                    raise NodeUnavailableError(
                        message, headers.get("Idempotency-Key")
                    ) from error
            time.sleep(random.uniform(backoff / 2, backoff))
            backoff = min(backoff * 2, MAX_BACKOFF_SECONDS)


def _must_wait(error: RequestError) -> bool:
    """Whether the node has applied nothing, and takes the same request later."""
    awaits_activation = error.problem.get("type") == "urn:fasti:problem:feature-inactive"
    return error.status == 429 or awaits_activation


def _exchange(
    endpoint: Endpoint,
    connection: HTTPConnection,
    method: str,
    path: str,
    body: str | bytes | None,
    headers: Mapping[str, str],
) -> bytes:
    prefix = urlsplit(endpoint.url).path.rstrip("/")
    common = {
        "Authorization": f"Bearer {endpoint.token}",
        "Content-Type": "application/json",
    }
    if isinstance(body, bytes):
        common["Content-Length"] = str(len(body))
    # A file is sent in blocks, so the timeout applies to each block.
    data = BytesIO(body) if isinstance(body, bytes) else body
    connection.request(method, prefix + path, data, {**common, **headers})
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise RequestError(response.status, parse_object(response.status, content))
    return content


def parse_object(status: int, content: bytes) -> dict[str, Any]:
    """Returns the JSON object in a response's body."""
    try:
        document = json.loads(content)
    except ValueError:
        document = None
    if not isinstance(document, dict):
        raise RequestError(
            status,
            {"detail": f"expected a JSON object, got {content[:80]!r}"},
        )
    return document


def _encode(value: object) -> str:
    if isinstance(value, date):
        return value.isoformat()
    raise TypeError(
        f"cannot publish a value of type {type(value).__name__}: convert it to JSON types"
    )
