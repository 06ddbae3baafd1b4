"""The files that are part of a policy."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Self


@dataclass(frozen=True)
class Document:
    """A stored file, as a policy's "fasti:documents" names it."""

    name: str
    sha256: str
    size: int

    @classmethod
    def from_json(cls, json: Mapping[str, Any]) -> Self:
        return cls(json["name"], json["sha256"], json["size"])
