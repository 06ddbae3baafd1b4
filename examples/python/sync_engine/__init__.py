"""Publish policies to a Fasti network and subscribe to them."""

from .client import SyncEngine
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
    "DeliveryStatus",
    "DeliveryTimeoutError",
    "DeliveryWarning",
    "Document",
    "Duty",
    "Effect",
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
    "RequestError",
    "SignOff",
    "SignOffRequest",
    "Signature",
    "Subscription",
    "SyncEngine",
    "SyncEngineError",
    "SystemStatus",
    "Terms",
    "VersionReport",
]
