"""A policy's terms over time, and each office's sign-off duties."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Literal, Self

from .documents import Document

Json = Mapping[str, Any]
Stage = Literal["draft", "proposed", "rejected", "published", "approved", "revoked"]
Standing = Literal[
    "in_force",
    "upcoming",
    "suspended",
    "superseded",
    "ended",
    "cancelled",
    "draft",
    "not_applicable",
]


@dataclass(frozen=True)
class Period:
    """Consecutive days with the same terms and standing."""

    first_day: date
    last_day: date | None
    standing: Standing
    superseded_by: str | None
    amendments: tuple[date, ...]
    """The days of the amendments that take effect with this period."""
    changes: Mapping[str, str]
    """The fields that those amendments set, as text for display."""

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(
            first_day=date.fromisoformat(json["from"]),
            last_day=_optional_day(json["until"]),
            standing=json["standing"],
            superseded_by=json["superseded_by"],
            amendments=tuple(map(date.fromisoformat, json["amendments"])),
            changes={change["name"]: change["text"] for change in json["changes"]},
        )


@dataclass(frozen=True)
class Terms:
    """The terms of a policy for one office on one day."""

    policy_id: str
    office: str
    on: date
    standing: Standing
    """Apply `payload` only if this is "in_force"."""
    payload: Json
    timeline: tuple[Period, ...]
    stage: Stage
    """What approvers have decided."""
    notes: tuple[str, ...] = ()
    """For a past day, says which deadlines or terms date from later."""

    @property
    def documents(self) -> tuple[Document, ...]:
        """The documents that apply on this day."""
        return tuple(map(Document.from_json, self.payload.get("fasti:documents") or ()))

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(
            policy_id=json["policy"],
            office=json["office"],
            on=date.fromisoformat(json["on"]),
            standing=json["standing"],
            payload=json["payload"],
            timeline=tuple(map(Period.from_json, json["timeline"])),
            notes=tuple(json.get("notes", ())),
            stage=json["stage"],
        )


@dataclass(frozen=True)
class SignOffRequest:
    """A request that offices sign off."""

    request: str
    """The day of the amendment that it is for, or "original"."""
    due: date

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(json["request"], date.fromisoformat(json["due"]))


@dataclass(frozen=True)
class Duty:
    """The state of one sign-off request at one office."""

    request: str
    due: date
    state: Literal["overdue", "missed", "open", "late", "signed", "not_required"]
    signed: date | None

    @classmethod
    def from_json(cls, json: Json) -> Self:
        due = date.fromisoformat(json["due"])
        return cls(json["request"], due, json["state"], _optional_day(json["signed"]))


@dataclass(frozen=True)
class OfficeDuties:
    """One office's standing and duties on the day of a report."""

    office: str
    standing: Standing
    duties: tuple[Duty, ...]

    @classmethod
    def from_json(cls, json: Json) -> Self:
        duties = tuple(map(Duty.from_json, json["duties"]))
        return cls(json["name"], json["standing"], duties)


def _optional_day(text: str | None) -> date | None:
    return date.fromisoformat(text) if text else None
