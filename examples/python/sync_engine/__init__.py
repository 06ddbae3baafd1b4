"""Publish policies to a Fasti network, subscribe to them, and receive them."""

from .client import SyncEngine
from .delivery import Delivery
from .documents import Document
from .effects import Effect
from .errors import (
    DeliveryTimeoutError,
    DeliveryWarning,
    NodeUnavailableError,
    PublishWarning,
    RequestError,
    SyncEngineError,
)
from .listener import EventListener, Reply, Store, VersionedStore
from .network import NetworkStatus, OfficeContact
from .policies import (
    Evidence,
    Meeting,
    OfficeEvidence,
    PendingChange,
    Policy,
    PolicyReport,
    Reason,
    Rejection,
    Signature,
    SignOff,
    VersionReport,
)
from .results import (
    DeliveryStatus,
    MissingSystem,
    Outcome,
    Publication,
    Subscription,
    SystemStatus,
)
from .timeline import Duty, OfficeDuties, Period, SignOffRequest, Terms

__all__ = [
    "Delivery",
    "DeliveryStatus",
    "DeliveryTimeoutError",
    "DeliveryWarning",
    "Document",
    "Duty",
    "Effect",
    "EventListener",
    "Evidence",
    "Meeting",
    "MissingSystem",
    "NetworkStatus",
    "NodeUnavailableError",
    "OfficeContact",
    "OfficeDuties",
    "OfficeEvidence",
    "Outcome",
    "PendingChange",
    "Period",
    "Policy",
    "PolicyReport",
    "Publication",
    "PublishWarning",
    "Reason",
    "Rejection",
    "Reply",
    "RequestError",
    "SignOff",
    "SignOffRequest",
    "Signature",
    "Store",
    "Subscription",
    "SyncEngine",
    "SyncEngineError",
    "SystemStatus",
    "Terms",
    "VersionReport",
    "VersionedStore",
]
