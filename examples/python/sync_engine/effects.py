"""What a write does to a policy, or how two versions differ."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Literal, Self


@dataclass(frozen=True)
class Effect:
    """A change to one term, standing or duty of a policy."""

    policy_id: str
    kind: Literal["term", "standing", "duty"]
    field: str
    """A payload field, "standing", or the name of a sign-off request."""
    offices: tuple[str, ...] | None
    """None for all offices."""
    from_day: date | None
    until: date | None
    before: str | None
    after: str | None
    pending: bool
    """Whether it applies only after an approval."""
    text: str

    def __str__(self) -> str:
        return self.text

    @classmethod
    def from_json(cls, json: Mapping[str, Any]) -> Self:
        return cls(
            policy_id=json["policy"],
            kind=json["kind"],
            field=json["field"],
            offices=None if json["offices"] is None else tuple(json["offices"]),
            from_day=json["from"] and date.fromisoformat(json["from"]),
            until=json["until"] and date.fromisoformat(json["until"]),
            before=json["before"],
            after=json["after"],
            pending=json["pending"],
            text=json["text"],
        )


def effects_in(json: Mapping[str, Any]) -> tuple[Effect, ...]:
    """Returns the effects in a response."""
    return tuple(map(Effect.from_json, json.get("effects", ())))
