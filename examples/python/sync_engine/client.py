"""Publishing, subscribing and delivery status."""

import time
import uuid
import warnings
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal
from urllib.parse import quote

from .discovery import Locator
from .errors import DeliveryTimeoutError, PublishWarning, RequestError
from .results import DeliveryStatus, Publication, Subscription, SystemStatus
from .transport import Transport

POLL_SECONDS = 0.2


class SyncEngine:
    """A client of one Fasti node. Safe to share between threads.

    Without arguments, it uses FASTI_URL and FASTI_TOKEN, then FASTI_DIR, then the
    default data directory. Requests are retried for `retry_seconds`.
    """

    def __init__(
        self,
        *,
        url: str | None = None,
        token: str | None = None,
        directory: str | Path | None = None,
        retry_seconds: float = 30.0,
    ) -> None:
        self._transport = Transport(Locator(url, token, directory), retry_seconds)

    def subscribe(
        self,
        name: str,
        callback_url: str,
        *,
        types: list[str] | None = None,
        approved: bool | None = None,
        start: str = "now",
        kind: Literal["webhook"] | None = None,
    ) -> Subscription:
        """Makes the node POST each publication to `callback_url` as {"type", "payload"}.

        Repeating the call updates the subscription with this name and keeps its queue,
        its secret and any filter that is not given. `start` ("now", "beginning" or a
        date) applies only to a new subscription.

        The node first sends a GET to `callback_url`, waits up to three seconds, and
        refuses a URL that serves a calendar. `kind="webhook"` skips this check.
        """
        given = {
            "callback_url": callback_url,
            "format": "plain",
            "kind": kind,
            "types": types,
            "approved": approved,
        }
        settings = {key: value for key, value in given.items() if value is not None}
        try:
            found = self._transport.request(
                "POST",
                "/v1/subscriptions",
                {"name": name, "start": start, **settings},
                {"Idempotency-Key": str(uuid.uuid4())},
            )
        except RequestError as error:
            if error.problem.get("path") != "name":
                raise
            existing = self._transport.request("GET", "/v1/subscriptions")[
                "subscriptions"
            ]
            ids = [other["id"] for other in existing if other["name"] == name]
            if not ids:
                raise
            found = self._transport.request(
                "PATCH", f"/v1/subscriptions/{ids[0]}", settings
            )
        return Subscription(found["id"], found["name"], found.get("secret"))

    def publish_event(
        self,
        event_type: str,
        payload: Mapping[str, Any],
        *,
        idempotency_key: str | None = None,
        if_match: str | None = None,
    ) -> Publication:
        """Publishes a policy event, and returns once the node has stored it.

        Retries within the call are applied once. To retry across calls or processes,
        pass your own `idempotency_key`. With `if_match`, the call fails with status 412
        unless the policy still has that ETag.
        """
        headers = {"Idempotency-Key": idempotency_key or str(uuid.uuid4())}
        if if_match is not None:
            etag = if_match.strip('"')
            headers["If-Match"] = f'"{etag}"'
        body = {"type": event_type, "payload": dict(payload)}
        written = self._transport.request("POST", "/v1/publish", body, headers)
        messages = tuple(written.get("warnings", ()))
        for message in messages:
            warnings.warn(message, PublishWarning, stacklevel=2)
        return Publication(
            written["uid"],
            written["entry"],
            written["etag"],
            messages,
            written.get("replayed", False),
        )

    def delivery_status(self, policy_id: str) -> DeliveryStatus:
        """Returns the status, at all offices, of the newest version that this node has."""
        path = f"/v1/status?policy={quote(policy_id, safe='')}"
        offices = self._transport.request("GET", path)["policy"]["offices"]
        offices.sort(key=lambda office: office["name"])
        return DeliveryStatus(
            systems=tuple(
                SystemStatus(office["name"], system["name"], system["status"])
                for office in offices
                for system in office["systems"]
            ),
            pending_offices=tuple(
                office["name"]
                for office in offices
                if not office["holds"] or office["more_systems"]
            ),
        )

    def wait_for_delivery(
        self, policy_id: str, *, timeout: float = 60.0, min_systems: int = 1
    ) -> DeliveryStatus:
        """Waits until every office has the policy and every system has confirmed it.

        At least `min_systems` must confirm, so that a missing subscription is not
        mistaken for success. Raises DeliveryTimeoutError after `timeout` seconds.
        """
        deadline = time.monotonic() + timeout
        while True:
            status = self.delivery_status(policy_id)
            if status.complete and status.confirmed >= min_systems:
                return status
            if time.monotonic() >= deadline:
                missing = (
                    f"; expected at least {min_systems}"
                    if len(status.systems) < min_systems
                    else ""
                )
                raise DeliveryTimeoutError(f"{policy_id}: {status}{missing}", status)
            time.sleep(POLL_SECONDS)
