"""Applies a node's deliveries to an application's store, under any web framework."""

import json
import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from . import signatures
from .delivery import Delivery


class Store(Protocol):
    """The application's copy of the schedule. Both methods must tolerate a repeat."""

    def update(self, delivery: Delivery, /) -> None:
        """Creates or replaces the record."""

    def cancel(self, delivery: Delivery, /) -> None:
        """Takes the record out of force, if there is one. `delivery.status` says why."""


class VersionedStore(Store, Protocol):
    """A store within a transaction. `update` and `cancel` also save `delivery.version`."""

    def stored_version(self, delivery: Delivery, /) -> int | None:
        """Returns the version that was last saved for the delivery's UID, if any."""


Transaction = Callable[[Delivery], AbstractContextManager[VersionedStore]]
"""Excludes other threads and processes from the delivery's UID, and commits on exit."""


class Headers(Protocol):
    """A dictionary, or a web framework's request headers."""

    def items(self) -> Iterable[tuple[str, str]]: ...


class Reply(NamedTuple):
    """The HTTP response. A Flask view can return it as it is."""

    body: str
    status: int


class EventListener:
    """Verifies each request, skips older versions, and calls `update` or `cancel`.

    `secret` is the subscription's signing secret, or a list of them during a rotation.

    Pass a `store` if the application keeps no versions. A slow request in another
    process can then overwrite a newer one, which the node repairs with repeats.

    Pass a `transaction` if it keeps them. The listener then compares and stores in one
    transaction, and its reply tells the node that it needs no repeats.

    A listener is safe to share between threads.
    """

    def __init__(
        self,
        secret: str | Sequence[str],
        store: Store | None = None,
        *,
        transaction: Transaction | None = None,
    ) -> None:
        if not secret:
            raise ValueError(
                "the secret is missing; only the first subscribe() returns it, "
                "and rotate_secret() returns a new one"
            )
        secrets = [secret] if isinstance(secret, str) else secret
        self._keys = [signatures.parse_secret(text) for text in secrets]

        self._writer: _UnversionedWriter | _VersionedWriter
        if store is not None and transaction is None:
            self._writer = _UnversionedWriter(store)
        elif transaction is not None and store is None:
            self._writer = _VersionedWriter(transaction)
        else:
            raise TypeError("pass either a store or a transaction")

    def handle(self, body: bytes, headers: Headers) -> Reply:
        """Handles a request's raw body, and blocks until the store has returned.

        The store's exceptions propagate, so the request fails and the node retries it.
        """
        lowercase = {name.lower(): value for name, value in headers.items()}
        try:
            signatures.verify(self._keys, body, lowercase)
        except signatures.SignatureError as error:
            return _reply(401, status="error", detail=str(error))

        try:
            message = json.loads(body)
            if message["type"] == "fasti_test":
                return _reply(200, status="ok")
            delivery = Delivery.from_json(message)
        except (AttributeError, KeyError, TypeError, ValueError):
            return _reply(422, status="error", detail="the body is not a Fasti delivery")

        applied = self._writer.write(delivery)
        if applied is None:
            return _reply(200, status="ok")
        return _reply(200, status="ok", applied=str(applied))


class _VersionedWriter:
    def __init__(self, transaction: Transaction) -> None:
        self._transaction = transaction

    def write(self, delivery: Delivery) -> int | None:
        """Returns the committed version, if it protects the record from older requests."""
        with self._transaction(delivery) as store:
            before = store.stored_version(delivery)
            if before is not None and before >= delivery.version:
                return before
            _apply(store, delivery)
            after = store.stored_version(delivery)

        # For example, a `cancel` that deletes the version with the record protects nothing.
        return after if after == delivery.version else None


@dataclass
class _Progress:
    """The newest version of one UID that this process has written."""

    version: int = 0
    lock: threading.Lock = field(default_factory=threading.Lock)


class _UnversionedWriter:
    def __init__(self, store: Store) -> None:
        self._store = store
        self._progress: dict[str, _Progress] = {}

    def write(self, delivery: Delivery) -> None:
        """Proves no version, because other processes and restarts do not share the record."""
        progress = self._progress.setdefault(delivery.uid, _Progress())
        with progress.lock:
            # The same version is written again: another process may have overwritten it.
            if delivery.version >= progress.version:
                _apply(self._store, delivery)
                progress.version = delivery.version


def _apply(store: Store, delivery: Delivery) -> None:
    if delivery.status is None:
        store.update(delivery)
    else:
        store.cancel(delivery)


def _reply(code: int, **fields: str) -> Reply:
    return Reply(json.dumps(fields), code)
