"""How fresh a node's view of the other offices is."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Self


@dataclass(frozen=True)
class OfficeContact:
    """Another office, as this node sees it."""

    name: str
    connected: bool
    """Whether it is reachable, directly or through another office."""
    up_to_date: bool
    """Whether it is reachable and has every change that this node has."""
    last_seen: datetime | None


@dataclass(frozen=True)
class NetworkStatus:
    """This node's contact with the other offices."""

    offices: tuple[OfficeContact, ...]

    @property
    def isolated(self) -> bool:
        """Whether no other office is reachable, so that reads may be outdated."""
        return bool(self.offices) and not any(o.connected for o in self.offices)

    @property
    def last_contact(self) -> datetime | None:
        """The last contact with any other office."""
        return max((o.last_seen for o in self.offices if o.last_seen), default=None)

    @classmethod
    def from_json(cls, status: Mapping[str, Any]) -> Self:
        """Reads the response of `/v1/status`."""
        return cls(
            tuple(
                OfficeContact(
                    member["name"],
                    member["connected"],
                    member["connected"] and member["acknowledged"],
                    _time(member["last_seen"]),
                )
                for member in sorted(status["members"], key=lambda m: m["name"])
                if not member["self"] and not member["unused_key"]
            )
        )


def _time(milliseconds: int | None) -> datetime | None:
    if milliseconds is None:
        return None
    return datetime.fromtimestamp(milliseconds / 1000, UTC)
