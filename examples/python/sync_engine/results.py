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
    missing_policies: int = field(default=0, compare=False)
    """The number of policies in force or upcoming that it gets only by a replay."""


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


@dataclass(frozen=True)
class SystemStatus:
    """Whether one system has confirmed all changes that its filter selects."""

    office: str
    name: str
    status: Literal["confirmed", "pending", "unknown"]
    dead: bool | None = field(default=False, compare=False)
    """Whether the delivery needs a replay. None if only the system's office knows."""


@dataclass(frozen=True)
class MissingSystem:
    """A system that subscribed after a policy's last change, or filtered it out."""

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
    """Systems that need a replay. They count in neither `systems` nor `complete`."""
    web_pages: tuple[str, ...] = field(default=(), compare=False)
    """Systems that confirmed it with a web page, which may be a login form."""

    @property
    def confirmed(self) -> int:
        """The number of systems that have confirmed it."""
        return sum(system.status == "confirmed" for system in self.systems)

    @property
    def complete(self) -> bool:
        """Whether every office has it and each of `systems` has confirmed it."""
        return not self.pending_offices and self.confirmed == len(self.systems)

    def __str__(self) -> str:
        waiting = [f"office {office}" for office in self.pending_offices] + [
            f"{system.name} at {system.office}"
            for system in self.systems
            if system.status != "confirmed"
            and system.office not in self.pending_offices
        ]
        total = len(self.systems) + len(self.missing)
        summary = f"{self.confirmed} of {total} systems confirmed"
        for system in self.web_pages:
            summary += f"; {system} responded with a web page"
        if self.awaits_approval:
            summary += "; a change awaits approval"
        for missing in self.missing:
            summary += f"; missing in {missing.name} at {missing.office}"
            summary += f" (there, run: {missing.remedy})"
        return f"{summary}; waiting for {', '.join(waiting)}" if waiting else summary
