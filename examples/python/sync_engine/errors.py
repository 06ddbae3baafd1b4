"""The client's exceptions and warnings."""

from collections.abc import Mapping
from typing import Any

from .results import DeliveryStatus


class SyncEngineError(Exception):
    """The base class of the client's exceptions."""


class NodeUnavailableError(SyncEngineError):
    """The node did not answer. A write may have been applied.

    Retry a publication with `idempotency_key`. After a decision, read the policy first.
    """

    def __init__(self, message: str, idempotency_key: str | None) -> None:
        super().__init__(message)
        self.idempotency_key = idempotency_key


class RequestError(SyncEngineError):
    """The node refused the request. `problem` is its RFC 9457 problem document."""

    def __init__(self, status: int, problem: Mapping[str, Any]) -> None:
        parts = [str(problem[name]) for name in ("detail", "hint") if name in problem]
        super().__init__(f"HTTP {status}: {'; '.join(parts)}")
        self.status = status
        self.problem = problem


class DeliveryTimeoutError(SyncEngineError, TimeoutError):
    """Not every system had the adopted policy in time. The nodes keep delivering."""

    def __init__(self, message: str, status: DeliveryStatus) -> None:
        super().__init__(message)
        self.status = status


class PublishWarning(UserWarning):
    """The publication was applied, but is pending approval or probably has a mistake."""


class DeliveryWarning(UserWarning):
    """The subscription was saved, but the node suspects a mistake in it."""
