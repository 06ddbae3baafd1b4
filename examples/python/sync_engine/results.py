"""The values that the client returns."""

from dataclasses import dataclass, field
from typing import Literal

from .effects import Effect


@dataclass(frozen=True)
class Subscription:
    """A callback that is registered at the node."""

    id: str
    name: str
    secret: str | None = field(repr=False)
    """The signing secret. Only the call that creates the subscription returns it."""


@dataclass(frozen=True)
class Outcome:
    """The result of a change to one field."""

    field: str
    """Its path in the payload, such as "limits/meals"."""
    outcome: Literal["applied", "pending", "conflict", "not_applied"]
    reason: str | None = None


@dataclass(frozen=True)
class Publication:
    """A publication that the node has stored durably."""

    uid: str
    entry: str
    etag: str
    warnings: tuple[str, ...]
    replayed: bool
    """Whether the node had already applied this request."""
    pending: bool = False
    """Whether calendars keep showing the approved version until this is approved."""
    effects: tuple[Effect, ...] = field(default=(), compare=False)
    """Up to 100 changes to terms, standings and duties. Empty if it was replayed."""
    omitted_effects: int = field(default=0, compare=False)
    dry_run: bool = False
    """Whether nothing was stored. Then `etag` is the current one, or empty."""
    outcomes: tuple[Outcome, ...] = field(default=(), compare=False)
    """Only a write-back or a publication with a time or `if_match` has them, unless it was replayed."""
    warning_codes: tuple[str, ...] = ()
    """The code of each warning. Match these, because the texts may change."""


@dataclass(frozen=True)
class SystemStatus:
    """Whether one system has confirmed all changes that its filter selects."""

    office: str
    name: str
    status: Literal["confirmed", "pending", "unknown"]
    dead: bool | None = field(default=False, compare=False)
    """Whether the delivery has failed for five days. None if only its office knows."""
    state: Literal["active", "failing", "paused", "gone"] = field(
        default="active", compare=False
    )
    """The state of its subscription."""

    def __str__(self) -> str:
        place = f"{self.name} at {self.office}"
        return place if self.state == "active" else f"{place} ({self.state})"


@dataclass(frozen=True)
class MissingSystem:
    """A system that is not sent a policy's last change, because of its start or filter."""

    office: str
    name: str
    certain: bool
    """False if only the system's office knows whether it got the policy anyway."""
    remedy: str
    """The command to run at that office."""


@dataclass(frozen=True)
class DeliveryStatus:
    """How far a policy's newest version has spread, as far as this node knows."""

    systems: tuple[SystemStatus, ...]
    pending_offices: tuple[str, ...]
    """Offices that have not acknowledged it, or have not reported on all systems."""
    awaits_approval: bool = field(default=False, compare=False)
    """Whether a change awaits approval. Systems that have confirmed may not have it."""
    missing: tuple[MissingSystem, ...] = field(default=(), compare=False)
    """Systems that get it only by a replay. They are not in `systems`."""

    @property
    def confirmed(self) -> int:
        """The number of systems that have confirmed it."""
        return sum(system.status == "confirmed" for system in self.systems)

    @property
    def complete(self) -> bool:
        """Whether it is adopted, every office has it, and every system has confirmed it."""
        if self.awaits_approval or self.pending_offices or self.missing:
            return False
        return self.confirmed == len(self.systems)

    def __str__(self) -> str:
        waiting = [f"office {office}" for office in self.pending_offices] + [
            str(system)
            for system in self.systems
            if system.status != "confirmed"
            and system.office not in self.pending_offices
        ]
        total = len(self.systems) + len(self.missing)
        summary = f"{self.confirmed} of {total} systems confirmed"
        if self.awaits_approval:
            summary += "; a change awaits approval"
        for missing in self.missing:
            summary += f"; missing in {missing.name} at {missing.office}"
            summary += f" (there, run: {missing.remedy})"
        return f"{summary}; waiting for {', '.join(waiting)}" if waiting else summary
