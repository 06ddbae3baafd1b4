"""Publish policies to a Fasti network and subscribe to them."""

from .client import SyncEngine
from .errors import (
    DeliveryTimeoutError,
    NodeUnavailableError,
    PublishWarning,
    RequestError,
    SyncEngineError,
)
from .policies import (
    Evidence,
    Meeting,
    OfficeEvidence,
    Policy,
    PolicyReport,
    Rejection,
    Signature,
    SignOff,
    VersionReport,
)
from .results import DeliveryStatus, Publication, Subscription, SystemStatus

__all__ = [
    "DeliveryStatus",
    "DeliveryTimeoutError",
    "Evidence",
    "Meeting",
    "NodeUnavailableError",
    "OfficeEvidence",
    "Policy",
    "PolicyReport",
    "Publication",
    "PublishWarning",
    "Rejection",
    "RequestError",
    "SignOff",
    "Signature",
    "Subscription",
    "SyncEngine",
    "SyncEngineError",
    "SystemStatus",
    "VersionReport",
]
