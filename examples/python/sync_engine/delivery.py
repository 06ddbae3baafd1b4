"""The message that a node sends to a webhook, in either of its formats."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

CANCELLATIONS = ("policy_cancel", "event_cancel")
POLICY_UID_PREFIX = "policy-"


@dataclass(frozen=True)
class Delivery:
    """The whole state of a policy or another event, at one version."""

    uid: str
    version: int
    """Increases with each state of this UID. It needs a 64-bit column."""
    policy_id: str | None
    """None for an event that is no policy."""
    payload: Mapping[str, Any] = field(repr=False)
    """The policy's fields. Empty for other events. A cancellation may have none."""
    event: Mapping[str, Any] = field(repr=False)
    """The event in JSCalendar."""
    status: str | None
    """Why it does not bind this office, such as "cancelled" or "suspended", or None."""
    base: str | None = field(repr=False)
    """Identifies this delivery in a write-back."""
    message: Mapping[str, Any] = field(repr=False)
    """The whole request body."""

    @classmethod
    def from_json(cls, message: Mapping[str, Any]) -> Self:
        """Reads a CloudEvent or a plain message."""
        if "specversion" in message:
            data = message["data"]
            payload = data.get("fasti:payload", {})
        else:
            data = message
            # For other events, the plain payload only repeats the event.
            payload = data["payload"] if data["type"].startswith("policy_") else {}

        uid = data["uid"]
        status = payload.get("fasti:status")
        is_canceled = message["type"] in CANCELLATIONS or data["state"] == "cancelled"
        if status is None and is_canceled:
            status = "cancelled"

        policy_id = payload.get("policy_id")
        # In a CloudEvent, an erased policy has nothing but its UID.
        if policy_id is None and status and uid.startswith(POLICY_UID_PREFIX):
            policy_id = uid.removeprefix(POLICY_UID_PREFIX)

        return cls(
            uid=uid,
            version=int(data["version"]),
            policy_id=policy_id,
            payload=payload,
            event=data["event"],
            status=status,
            base=message.get("base"),
            message=message,
        )
