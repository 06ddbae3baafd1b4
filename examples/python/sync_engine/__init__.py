"""Publish policies to a Fasti network and subscribe to them."""

from .client import SyncEngine
from .errors import (
    DeliveryTimeoutError,
    NodeUnavailableError,
    PublishWarning,
    RequestError,
    SyncEngineError,
)
from .results import DeliveryStatus, Publication, Subscription, SystemStatus

__all__ = [
    "DeliveryStatus",
    "DeliveryTimeoutError",
    "NodeUnavailableError",
    "Publication",
    "PublishWarning",
    "RequestError",
    "Subscription",
    "SyncEngine",
    "SyncEngineError",
    "SystemStatus",
]
