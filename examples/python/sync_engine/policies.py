"""A policy's meeting, approval state and evidence."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from typing import Any, Literal, Self

from .effects import Effect, effects_in
from .timeline import OfficeDuties, SignOffRequest, Stage, Standing

Json = Mapping[str, Any]


@dataclass(frozen=True)
class Meeting:
    """A meeting that recurs between a policy's first and last day."""

    start: time
    time_zone: str
    """An IANA time zone, such as "America/Denver"."""
    length: timedelta
    rule: str
    """An RRULE (RFC 5545), such as "FREQ=WEEKLY;BYDAY=MO"."""
    title: str | None = None
    room: str | None = None
    """The name or ID of a resource to book."""
    skipped_days: Sequence[date] = ()

    def to_json(self) -> dict[str, Any]:
        """Returns the value of "fasti:meeting" in a payload."""
        minutes, seconds = divmod(self.length, timedelta(minutes=1))
        if seconds or self.start.second or self.start.microsecond:
            raise ValueError("a meeting's start and length must be whole minutes")
        if self.start.tzinfo is not None:
            raise ValueError("a meeting's start must be a local time; use time_zone")
        hours, minutes = divmod(minutes, 60)
        length = (f"{hours}H" if hours else "") + (f"{minutes}M" if minutes else "")
        fields = {
            "time": self.start.strftime("%H:%M"),
            "timeZone": self.time_zone,
            "duration": f"PT{length or '0M'}",
            "rule": self.rule,
            "title": self.title,
            "room": self.room,
            "except": [day.isoformat() for day in self.skipped_days],
        }
        return {name: value for name, value in fields.items() if value}


@dataclass(frozen=True)
class Signature:
    """The office, and the user if one was recorded, that signed a log entry."""

    office: str
    user: str | None
    time: datetime

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(json["name"], json.get("person"), _moment(json["time"]))


@dataclass(frozen=True)
class Rejection:
    """An approver's refusal of a proposal or a pending change."""

    version: str
    reason: str
    by: Signature


@dataclass(frozen=True)
class Reason:
    """An author's explanation of an edit or a decision."""

    text: str
    by: Signature
    decision: str | None
    """Such as "proposed" or "approved". None for an edit."""

    @classmethod
    def from_json(cls, json: Json) -> Self:
        by = Signature.from_json(json["by"])
        return cls(json["reason"], by, json.get("decision"))


@dataclass(frozen=True)
class PendingChange:
    """A change that can be approved or rejected separately."""

    name: str
    """A field such as `limit`, or an amendment's such as `2027-07-01/limit`."""
    label: str
    by: tuple[Signature, ...]

    @classmethod
    def from_json(cls, json: Json) -> Self:
        authors = tuple(map(Signature.from_json, json["by"]))
        return cls(json["name"], json["label"], authors)


@dataclass(frozen=True)
class Policy:
    """A policy's working copy and its approval state."""

    policy_id: str
    uid: str
    state: Literal[
        "draft",
        "proposed",
        "published",
        "approved",
        "rejected",
        "superseded",
        "withdrawn",
    ]
    etag: str
    version: str
    """A digest of `content`."""
    content: Json = field(repr=False)
    """The working copy in JSCalendar format, including any pending change."""
    approved_version: str | None
    pending: bool
    """Whether the working copy has a change that awaits approval."""
    changed_by: tuple[Signature, ...]
    disputed: bool
    rejections: tuple[Rejection, ...]
    stage: Stage
    """What approvers have decided. Prefer it to `state`."""
    pending_changes: tuple[PendingChange, ...] = ()
    effects: tuple[Effect, ...] = field(default=(), compare=False)
    """Up to 100 effects of the decision that returned this value."""
    omitted_effects: int = field(default=0, compare=False)
    warnings: tuple[str, ...] = field(default=(), compare=False)
    """Remarks about the decision, such as collisions."""
    reasons: tuple[Reason, ...] = ()
    """Those for the open work, the decisions in effect and the latest entry."""
    change_pending: bool = False
    """Like `pending`, but also true for a revoked policy that is proposed again."""
    standing: Standing | None = field(default=None, compare=False)
    """Whether it binds this office today. None in a report, which has its own."""
    warning_codes: tuple[str, ...] = field(default=(), compare=False)
    """The code of each warning."""

    @classmethod
    def from_json(cls, json: Json) -> Self:
        status = json.get("compliance") or json
        return cls(
            policy_id=json["policy"],
            uid=json["uid"],
            state=json["state"],
            etag=json["etag"],
            version=json["version"],
            content=json["content"],
            approved_version=next((item["version"] for item in json["approved"]), None),
            pending=json["changed"],
            changed_by=tuple(map(Signature.from_json, json.get("changed_by", ()))),
            disputed=json["disputed"],
            rejections=tuple(
                Rejection(
                    item["version"], item["reason"], Signature.from_json(item["by"])
                )
                for item in json.get("rejected", ())
            ),
            pending_changes=tuple(
                map(PendingChange.from_json, json.get("pending_changes", ()))
            ),
            effects=effects_in(json),
            omitted_effects=json.get("omitted_effects", 0),
            warnings=tuple(json.get("warnings", ())),
            warning_codes=tuple(json.get("warning_codes", ())),
            reasons=tuple(map(Reason.from_json, json.get("reasons", ()))),
            stage=status["stage"],
            change_pending=status.get("change_pending", False),
            standing=(json.get("terms") or {}).get("standing"),
        )


@dataclass(frozen=True)
class SignOff:
    """An office's record that it has implemented a policy version."""

    version: str
    by: Signature
    note: str | None
    repeated: bool
    """Whether the office had already signed off. The first sign-off is returned."""
    answered: tuple[SignOffRequest, ...] = ()
    open: tuple[SignOffRequest, ...] = ()
    """The requests that this office has yet to answer."""
    warnings: tuple[str, ...] = ()
    """Names the documents that it covers and this office lacks."""
    warning_codes: tuple[str, ...] = ()

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(
            version=json["version"],
            by=Signature.from_json(json["by"]),
            note=json["note"],
            repeated=json["repeated"],
            # The response to a retraction has neither list.
            answered=tuple(map(SignOffRequest.from_json, json.get("answered", ()))),
            open=tuple(map(SignOffRequest.from_json, json.get("open", ()))),
            warnings=tuple(json.get("warnings", ())),
            warning_codes=tuple(json.get("warning_codes", ())),
        )


@dataclass(frozen=True)
class Evidence:
    """A receipt, confirmation or sign-off, dated by its office's clock."""

    time: datetime
    cut_off: bool
    """Whether the office's removal voided it."""
    user: str | None
    note: str | None


@dataclass(frozen=True)
class OfficeEvidence:
    """One office's evidence for a policy version."""

    office: str
    received: Evidence | None
    confirmed: Evidence | None
    """The confirmation by all of its systems. None for an office without systems."""
    signed_off: Evidence | None
    overdue: bool
    auditor: bool
    removed: bool

    @classmethod
    def from_json(cls, json: Json) -> Self:
        return cls(
            office=json["name"],
            received=_evidence(json["received"]),
            confirmed=_evidence(json["confirmed"]),
            signed_off=_evidence(json["signed_off"]),
            overdue=json["overdue"],
            auditor=json["auditor"],
            removed=json["removed"],
        )


@dataclass(frozen=True)
class VersionReport:
    """A policy version, and the evidence from each office in its audience."""

    version: str
    title: str
    approved: bool
    current: bool
    by: Signature
    """The approval, or else the last edit."""
    implement_by: date | None
    offices: tuple[OfficeEvidence, ...]

    @classmethod
    def from_json(cls, json: Json) -> Self:
        due = json["implement_by"]
        return cls(
            version=json["version"],
            title=json["title"],
            approved=json["approved"],
            current=json["current"],
            by=Signature.from_json(json["by"]),
            implement_by=date.fromisoformat(due) if due else None,
            offices=tuple(map(OfficeEvidence.from_json, json["offices"])),
        )


@dataclass(frozen=True)
class PolicyReport:
    """A policy's versions, oldest first."""

    policy: Policy
    versions: tuple[VersionReport, ...]
    omitted_versions: int
    """The number of older unapproved versions, which an earlier report lists."""
    standing: Standing
    """The standing at the office that it binds most."""
    offices: tuple[OfficeDuties, ...]

    @property
    def current(self) -> VersionReport | None:
        """The adopted version. `standing` says whether it is in force."""
        return next((version for version in self.versions if version.current), None)

    @classmethod
    def from_json(cls, json: Json) -> Self:
        versions = tuple(map(VersionReport.from_json, json["versions"]))
        compliance = json["compliance"]
        return cls(
            policy=Policy.from_json(json),
            versions=versions,
            omitted_versions=json["omitted_versions"],
            standing=compliance["standing"],
            offices=tuple(map(OfficeDuties.from_json, compliance["offices"])),
        )


def _evidence(json: Json | None) -> Evidence | None:
    if json is None:
        return None
    return Evidence(
        _moment(json["time"]), json["cut_off"], json.get("person"), json.get("note")
    )


def _moment(milliseconds: int) -> datetime:
    return datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=milliseconds)
