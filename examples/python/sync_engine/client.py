"""Publishing, subscribing, approvals, sign-offs and delivery status."""

import hashlib
import time
import uuid
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any, Literal, TypedDict, Unpack
from urllib.parse import quote, urlencode

from .discovery import Locator
from .documents import Document
from .effects import effects_in
from .errors import (
    DeliveryTimeoutError,
    DeliveryWarning,
    PublishWarning,
    RequestError,
    SyncEngineError,
)
from .network import NetworkStatus
from .policies import Meeting, Policy, PolicyReport, SignOff
from .results import (
    DeliveryStatus,
    MissingSystem,
    Outcome,
    Publication,
    Subscription,
    SystemStatus,
)
from .timeline import Terms
from .transport import Transport, parse_object

POLL_SECONDS = 0.2


class WriteOptions(TypedDict, total=False):
    """The arguments of `publish_event` that set no terms."""

    time: datetime | None
    idempotency_key: str | None
    if_match: str | None
    dry_run: bool
    reason: str | None
    confirm: bool


class TermOptions(WriteOptions, total=False):
    """Those, and the arguments that set terms."""

    offices: Sequence[str] | None
    meeting: Meeting | None
    deadlines: Mapping[str, date | None] | None
    implement_by: date | None
    documents: Sequence[Document] | None


class SyncEngine:
    """A client of one Fasti node. Safe to share between threads.

    Without arguments, it uses FASTI_URL and FASTI_TOKEN, then FASTI_DIR, then the
    default data directory. Requests are retried for `retry_seconds`.

    Create a token with `fasti token add NAME --scope integration`. With the scope
    `publisher`, publications are adopted without a separate approval.
    """

    def __init__(
        self,
        *,
        url: str | None = None,
        token: str | None = None,
        directory: str | Path | None = None,
        retry_seconds: float = 30.0,
    ) -> None:
        self._transport = Transport(Locator(url, token, directory), retry_seconds)

    def subscribe(
        self,
        name: str,
        callback_url: str,
        *,
        types: list[str] | None = None,
        approved: bool | None = None,
        start: str | None = None,
        kind: Literal["webhook"] | None = None,
        working_copy: bool | None = None,
        two_way: bool | None = None,
        proposals: bool | None = None,
    ) -> Subscription:
        """Makes the node POST policies to `callback_url` as {"type", "payload"}.

        The system gets the adopted terms of every policy that has not ended, and then
        each adopted change. `proposals=True` adds policies that await their first
        approval. `working_copy=True` adds every edit, approved or not.

        With `two_way=True`, each payload has "fasti:base". Publishing such a payload
        writes only the fields that differ from that delivery.

        Repeating the call updates the subscription with this name and keeps its queue,
        its secret, and any filter or option that is not given. `start` ("now",
        "beginning" or a date) chooses other existing policies for a new subscription,
        URL or filter.
        """
        settings = _given(
            callback_url=callback_url,
            format="plain",
            kind=kind,
            types=types,
            approved=approved,
            start=start,
        )
        effective = None if working_copy is None else not working_copy
        options = _given(effective=effective, proposals=proposals, two_way=two_way)
        try:
            found = self._transport.request(
                "POST",
                "/v1/subscriptions",
                settings | {"name": name, "options": options},
                {"Idempotency-Key": str(uuid.uuid4())},
            )
        except RequestError as error:
            if error.problem.get("path") != "name" or not self._is_subscribed(name):
                raise
            found = self._transport.request(
                "PATCH", _subscription_path(name), settings | {"set_options": options}
            )

        for message in found.get("warnings", ()):
            warnings.warn(message, DeliveryWarning, stacklevel=2)
        return Subscription(found["id"], found["name"], found.get("secret"))

    def rotate_secret(self, name: str) -> str:
        """Returns a subscription's new signing secret. The last one also signs for a day."""
        # A retry would end the secret that running listeners still use.
        path = f"{_subscription_path(name)}/rotate"
        return str(self._transport.request("POST", path, repeatable=False)["secret"])

    def publish_event(
        self,
        event_type: str,
        payload: Mapping[str, Any],
        *,
        offices: Sequence[str] | None = None,
        meeting: Meeting | None = None,
        deadlines: Mapping[str, date | None] | None = None,
        implement_by: date | None = None,
        documents: Sequence[Document] | None = None,
        base: str | None = None,
        time: datetime | None = None,
        idempotency_key: str | None = None,
        if_match: str | None = None,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Publication:
        """Publishes a policy event, and returns once the node has stored it.

        `offices` names the audience (empty means all), and `implement_by` is the due
        date for sign-offs. `deadlines` are merged by name, and a day of None removes
        one. Omitted terms stay as they are, and so do a meeting's title, room and skipped
        days. To remove the meeting or the due date, set "fasti:meeting" or
        "fasti:implement_by" to None in the payload. To remove only the meeting's room, set
        "fasti:meeting" to {"room": None}.

        `documents` come from `upload`, and replace the policy's whole list.

        With a delivery's `base`, here or as "fasti:base" in the payload, only the fields
        that differ from that delivery are written.

        `time` says when the change was made. Without a time zone, it raises ValueError.
        A change that is older than another one to the same field gets a warning instead
        of overwriting it. The result's `outcomes` say what happened to each field.

        Without a time or a base, a value that repeats this token's last one does not undo
        a later change. Its outcome is "not_applied".

        Retries within the call are applied once. To retry across calls or processes,
        pass your own `idempotency_key`. With `if_match`, the call fails with status 412
        unless the policy still has that ETag.

        With `dry_run`, the call returns its effects and warnings, and changes nothing.
        `reason` says why, in up to 2,000 bytes that all offices can read. It is not a term.

        A write that ends or rewrites something that it does not name fails with status
        409, and the error lists those effects. `confirm` accepts them.

        Every method that publishes or decides has these three arguments.
        """
        headers = {"Idempotency-Key": idempotency_key or str(uuid.uuid4())}
        headers |= _precondition(if_match)
        terms: dict[str, object] = {
            "fasti:offices": offices,
            "fasti:meeting": meeting and meeting.to_json(),
            "fasti:deadlines": None if deadlines is None else dict(deadlines),
            "fasti:implement_by": implement_by,
            "fasti:documents": documents and [asdict(file) for file in documents],
        }
        given = {name: value for name, value in terms.items() if value is not None}
        body = {"type": event_type, "payload": {**payload, **given}, "base": base}
        if time is not None:
            body["time"] = _instant(time)
        if reason is not None:
            body["reason"] = reason
        path = _write_path("/v1/publish", dry_run, confirm)
        written = self._transport.request("POST", path, body, headers)
        messages = tuple(written.get("warnings", ()))
        for message in messages:
            warnings.warn(message, PublishWarning, stacklevel=2)
        return Publication(
            written["uid"],
            written["entry"],
            written["etag"],
            messages,
            written.get("replayed", False),
            written.get("pending", False),
            effects_in(written),
            written.get("omitted_effects", 0),
            dry_run,
            tuple(
                Outcome(item["field"], item["outcome"], item.get("reason"))
                for item in written.get("outcomes", ())
            ),
            tuple(written.get("warning_codes", ())),
        )

    def upload(self, file: str | Path | bytes, name: str | None = None) -> Document:
        """Stores a file of up to 25 MiB. Publish it in `documents` within a day.

        `file` is a path, or the content itself, which needs a `name`.
        """
        if not isinstance(file, bytes):
            name, file = name or Path(file).name, Path(file).read_bytes()
        if not name:
            raise ValueError("content without a path needs a name")
        path = f"/v1/documents?{urlencode({'name': name})}"
        headers = {"Content-Type": "application/octet-stream"}
        content = self._transport.send("POST", path, file, headers)
        return Document.from_json(parse_object(201, content))

    def download(self, document: Document | str) -> bytes:
        """Returns the verified content of a document or a SHA-256, from any version.

        If this office is still fetching it, the call waits for `retry_seconds`.
        """
        sha256 = document.sha256 if isinstance(document, Document) else document
        content = self._transport.send("GET", f"/v1/documents/{quote(sha256, safe='')}")
        if hashlib.sha256(content).hexdigest() != sha256.lower():
            raise SyncEngineError(f"the download does not have the SHA-256 {sha256}")
        return content

    def documents(self, policy_id: str) -> tuple[Document, ...]:
        """Returns the documents of all versions. `terms` has those of one day."""
        found = self._transport.request("GET", f"{_path(policy_id)}/documents")
        return tuple(map(Document.from_json, found["documents"]))

    def policy(self, policy_id: str) -> Policy:
        """Returns a policy's working copy and approval state."""
        return Policy.from_json(self._transport.request("GET", _path(policy_id)))

    def effective_version(self, policy_id: str) -> dict[str, Any] | None:
        """Returns the JSCalendar event that this office's calendars show.

        It has the approved content while a change is pending, and includes labels and
        notes for readers. Returns None if the policy applies only to other offices.
        """
        uid = quote(self.policy(policy_id).uid, safe="")
        try:
            return self._transport.request("GET", f"/v1/events/{uid}?version=effective")
        except RequestError as error:
            if error.status == 404:
                return None
            raise

    def terms(
        self,
        policy_id: str,
        *,
        on: date | None = None,
        office: str | None = None,
        as_of: date | None = None,
    ) -> Terms:
        """Returns the terms and standing, by default for today and this office.

        With `as_of`, it answers as known at that time, like `report`.
        """
        query = _query(on=on, office=office, as_of=as_of)
        path = f"{_path(policy_id)}/terms?{query}"
        return Terms.from_json(self._transport.request("GET", path))

    def amend(
        self,
        policy_id: str,
        from_day: date,
        fields: Mapping[str, Any] | None = None,
        **options: Unpack[TermOptions],
    ) -> Publication:
        """Changes terms from a past or future day on. Earlier days keep theirs."""
        return self._update(policy_id, fields or {}, from_day, options)

    def remove_amendment(
        self, policy_id: str, day: date, **options: Unpack[WriteOptions]
    ) -> Publication:
        """Removes the amendment or stay that begins on `day`."""
        fields = {"fasti:amendments": {day.isoformat(): None}}
        return self._update(policy_id, fields, None, options)

    def suspend(
        self,
        policy_id: str,
        from_day: date | None = None,
        *,
        offices: Sequence[str] | None = None,
        **options: Unpack[WriteOptions],
    ) -> Publication:
        """Stays a policy, by default from today and at all offices.

        The offices of an earlier stay remain suspended.
        """
        if offices is not None and not offices:
            raise ValueError("offices is empty; omit it to suspend at all offices")
        fields = {"fasti:suspended": {"add": offices} if offices else True}
        return self._update(policy_id, fields, from_day, options)

    def resume(
        self,
        policy_id: str,
        from_day: date | None = None,
        **options: Unpack[WriteOptions],
    ) -> Publication:
        """Ends a stay at all offices, by default from today."""
        return self._update(policy_id, {"fasti:suspended": False}, from_day, options)

    def draft(
        self, payload: Mapping[str, Any], **options: Unpack[TermOptions]
    ) -> Publication:
        """Creates a policy that reaches no calendar or subscriber until approved."""
        draft = {**payload, "fasti:review": "draft"}
        return self.publish_event("policy_start", draft, **options)

    def propose_event(
        self,
        event_type: str,
        payload: Mapping[str, Any],
        **options: Unpack[TermOptions],
    ) -> Publication:
        """Like `publish_event`, but the preceding terms apply until it is approved."""
        proposal = {**payload, "fasti:review": "proposal"}
        return self.publish_event(event_type, proposal, **options)

    def propose(
        self,
        policy_id: str,
        *,
        if_match: str | None = None,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Policy:
        """Requests approval of the working copy."""
        return self._decide(policy_id, "propose", {}, if_match, dry_run, confirm, reason)

    def approve(
        self,
        policy_id: str,
        *,
        supersedes: Sequence[str] = (),
        if_match: str | None = None,
        only: Sequence[str | date] | None = None,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Policy:
        """Approves the working copy. Pass the ETag that was reviewed as `if_match`.

        `only` names some of `Policy.pending_changes`, or the days of amendments. The
        other changes stay pending.
        """
        body: dict[str, Any] = {"supersedes": supersedes}
        body |= _selection(only)
        if reason is not None:
            body["reason"] = reason
        return self._decide(policy_id, "approve", body, if_match, dry_run, confirm)

    def reject(
        self,
        policy_id: str,
        reason: str,
        *,
        if_match: str | None = None,
        only: Sequence[str | date] | None = None,
        dry_run: bool = False,
        confirm: bool = False,
    ) -> Policy:
        """Discards a pending change, or cancels a policy that was never approved.

        `only` works as for `approve`.
        """
        body = {"reason": reason, **_selection(only)}
        return self._decide(policy_id, "reject", body, if_match, dry_run, confirm)

    def retract(
        self,
        policy_id: str,
        *,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Policy:
        """Ends this office's proposal. It never ends the policy."""
        return self._decide(policy_id, "retract", {}, None, dry_run, confirm, reason)

    def reinstate(
        self,
        policy_id: str,
        *,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Policy:
        """Brings back a draft, proposal or change that another user retracted or discarded."""
        return self._decide(policy_id, "reinstate", {}, None, dry_run, confirm, reason)

    def revoke(
        self,
        policy_id: str,
        *,
        dry_run: bool = False,
        reason: str | None = None,
        confirm: bool = False,
    ) -> Policy:
        """Revokes the policy at every office from today on."""
        return self._decide(policy_id, "revoke", {}, None, dry_run, confirm, reason)

    def sign_off(
        self,
        policy_id: str,
        *,
        version: str | None = None,
        note: str = "",
        requests: Sequence[str | date] = (),
        dry_run: bool = False,
        confirm: bool = False,
    ) -> SignOff:
        """Records that this office has implemented a version, by default the current one.

        Each of `requests` is "original" or an amendment's day. By default, it answers
        those whose period has begun or that are due within 30 days.

        With `dry_run`, the call returns its warnings, and changes nothing.
        """
        if version is None:
            # A retry must not sign off a version that was approved in between.
            policy = self._transport.request("GET", _path(policy_id))
            adopted = next(iter(policy["approved"]), policy.get("adopted", policy))
            version = adopted["version"]
        body: dict[str, Any] = {"version": version, "note": note}
        if requests:
            body["requests"] = requests
        path = _write_path(f"{_path(policy_id)}/sign-off", dry_run, confirm)
        return SignOff.from_json(self._transport.request("POST", path, body))

    def retract_sign_off(self, policy_id: str, *, note: str = "") -> SignOff:
        """Retracts and returns this office's latest sign-off. Reports keep both acts."""
        # A retry would retract the sign-off before it too.
        path = f"{_path(policy_id)}/sign-off/retract"
        return SignOff.from_json(
            self._transport.request("POST", path, {"note": note}, repeatable=False)
        )

    def report(
        self, policy_id: str | None = None, *, as_of: date | None = None
    ) -> tuple[PolicyReport, ...]:
        """Returns the evidence for one policy or for all, by version and office.

        `as_of` is a datetime with a time zone, or a date in the network's time zone.
        """
        query = _query(policy=policy_id, as_of=as_of)
        report = self._transport.request("GET", f"/v1/report?{query}")
        return tuple(map(PolicyReport.from_json, report["policies"]))

    def network_status(self) -> NetworkStatus:
        """Returns when this node last heard from each other office."""
        return NetworkStatus.from_json(self._transport.request("GET", "/v1/status"))

    def delivery_status(self, policy_id: str) -> DeliveryStatus:
        """Returns the status, at all offices, of the newest version that this node has."""
        path = f"/v1/status?policy={quote(policy_id, safe='')}"
        policy = self._transport.request("GET", path)["policy"]
        offices = sorted(policy["offices"], key=lambda office: office["name"])
        dead = {
            (item["office"], item["system"]): item["certain"] or None
            for item in policy["dead"]
        }
        return DeliveryStatus(
            systems=tuple(
                SystemStatus(
                    office["name"],
                    system["name"],
                    system["status"],
                    dead.get((office["office"], system["name"]), False),
                    system["state"],
                )
                for office in offices
                for system in office["systems"]
            ),
            pending_offices=tuple(
                office["name"]
                for office in offices
                if not office["holds"] or office["more_systems"]
            ),
            awaits_approval=policy["awaits_approval"],
            missing=tuple(
                MissingSystem(
                    item["office_name"], item["system"], item["certain"], item["remedy"]
                )
                for item in policy.get("missing", ())
            ),
        )

    def wait_for_delivery(
        self, policy_id: str, *, timeout: float = 60.0, min_systems: int = 1
    ) -> DeliveryStatus:
        """Waits until the policy's latest change is adopted, and every system has it.

        At least `min_systems` must confirm, so that a missing subscription is not
        mistaken for success. After `timeout` seconds, DeliveryTimeoutError says what is
        lacking. If the change is rejected or discarded meanwhile, the call raises
        SyncEngineError.
        """
        deadline = time.monotonic() + timeout
        unapproved_version = None
        while True:
            status = self.delivery_status(policy_id)
            if status.complete and status.confirmed >= min_systems:
                break
            if status.awaits_approval:
                policy = self.policy(policy_id)
                if policy.version != policy.approved_version:
                    unapproved_version = policy.version
            if time.monotonic() >= deadline:
                reasons = self._explain_timeout(status, min_systems)
                raise DeliveryTimeoutError(f"{policy_id}: {reasons}", status)
            time.sleep(POLL_SECONDS)

        # A rejection also ends the wait for approval, and the systems keep the old terms.
        if unapproved_version and unapproved_version != self.policy(policy_id).approved_version:
            raise SyncEngineError(f"{policy_id}: a change that awaited approval was not adopted")
        return status

    def _explain_timeout(self, status: DeliveryStatus, min_systems: int) -> str:
        reasons = [str(status)]
        if len(status.systems) < min_systems:
            reasons.append(f"expected at least {min_systems}")

        awaited = set(status.pending_offices)
        awaited |= {system.office for system in status.systems if system.status != "confirmed"}
        for office in self.network_status().offices:
            if office.name in awaited and not office.connected:
                reasons.append(f"{office.name} is unreachable")
        return "; ".join(reasons)

    def _is_subscribed(self, name: str) -> bool:
        listed = self._transport.request("GET", "/v1/subscriptions")["subscriptions"]
        return any(subscription["name"] == name for subscription in listed)

    def _update(
        self,
        policy_id: str,
        fields: Mapping[str, Any],
        from_day: date | None,
        options: Mapping[str, Any],
    ) -> Publication:
        payload = {**fields, "policy_id": policy_id}
        if from_day is not None:
            payload["fasti:from"] = from_day
        return self.publish_event("policy_update", payload, **options)

    def _decide(
        self,
        policy_id: str,
        action: str,
        body: Mapping[str, Any],
        if_match: str | None,
        dry_run: bool,
        confirm: bool,
        reason: str | None = None,
    ) -> Policy:
        # Decisions have no idempotency key, so a retry could decide on another user's later work.
        path = _write_path(f"{_path(policy_id)}/{action}", dry_run, confirm, reason)
        headers = _precondition(if_match)
        return Policy.from_json(
            self._transport.request("POST", path, body, headers, repeatable=dry_run)
        )


def _selection(only: Sequence[str | date] | None) -> dict[str, list[str]]:
    if only is None:
        return {}
    names = [only] if isinstance(only, str) else only
    return {"only": [str(name) for name in names]}


def _path(policy_id: str) -> str:
    return f"/v1/policies/{quote(policy_id, safe='')}"


def _subscription_path(name: str) -> str:
    return f"/v1/subscriptions/{quote(name, safe='')}"


def _given(**fields: object) -> dict[str, object]:
    """Leaves out the fields that are None, so that the node's defaults apply."""
    return {name: value for name, value in fields.items() if value is not None}


def _write_path(path: str, dry_run: bool, confirm: bool, reason: str | None = None) -> str:
    query = _query(
        dry_run="true" if dry_run else None,
        confirm="true" if confirm else None,
        reason=reason,
    )
    return f"{path}?{query}" if query else path


def _instant(moment: datetime) -> str:
    """Returns RFC 3339 text. A server's own zone is often UTC, so it is no default."""
    if moment.utcoffset() is None:
        raise ValueError(
            f"the time {moment} has no time zone; give it one, as in "
            'datetime.now(UTC) or .replace(tzinfo=ZoneInfo("America/Denver"))'
        )
    return moment.astimezone(UTC).isoformat()


def _query(**parameters: str | date | None) -> str:
    return urlencode(
        {
            name: value.isoformat() if isinstance(value, date) else value
            for name, value in parameters.items()
            if value is not None
        }
    )


def _precondition(if_match: str | None) -> dict[str, str]:
    if if_match is None:
        return {}
    etag = if_match.strip('"')
    return {"If-Match": f'"{etag}"'}
